//! Makes the thumbnail and the preview of a picture. Both are upright and have only pixels.

use crate::{Failure, program};
use rhizome_files::media::{INPUT_FILE, RESULT_FILES};
use rhizome_files::pack::{Entry, RESULT_BYTES_MAX};
use rhizome_picture::{DecodeError, Decoded, jpeg};
use std::fs;
use std::path::Path;

/// Phone cameras reach 200 megapixels.
const PIXELS_MAX: u64 = 210_000_000;

const THUMBNAIL_SIDE: u32 = 320;
const THUMBNAIL_QUALITY: u8 = 70;
const PREVIEW_SIDE: u32 = 1_600;

/// The first that fits a part is used. Only noise needs the others.
const PREVIEW_QUALITIES: [u8; 4] = [75, 45, 20, 5];

/// For JPEG, PNG and WebP.
pub(crate) fn derive(file: &[u8], entry: &mut Entry) -> Result<(), Failure> {
    write(decode(file)?, entry)
}

/// For HEIC and AVIF.
pub(crate) fn derive_heif(entry: &mut Entry) -> Result<(), Failure> {
    program::run("heif-convert", "heif-convert", &["-q", "92", INPUT_FILE, "converted.jpg"])?;
    // A file with several pictures gives numbered ones.
    let name = ["converted.jpg", "converted-1.jpg"].into_iter().find(|it| Path::new(it).exists());
    derive_converted(&fs::read(name.ok_or(Failure::Damaged)?)?, entry)
}

/// For the output of a program that has turned the picture.
pub(crate) fn derive_converted(file: &[u8], entry: &mut Entry) -> Result<(), Failure> {
    write(decode(file)?.already_upright(), entry)
}

fn decode(file: &[u8]) -> Result<Decoded, Failure> {
    rhizome_picture::decode(file, PIXELS_MAX).map_err(|error| match error {
        DecodeError::TooLarge => Failure::TooLarge,
        DecodeError::Unreadable(_) => Failure::Damaged,
    })
}

fn write(decoded: Decoded, entry: &mut Entry) -> Result<(), Failure> {
    (entry.width, entry.height) = Some(decoded.dimensions()).unzip();
    let image = decoded.upright(PREVIEW_SIDE);
    let previews = PREVIEW_QUALITIES.into_iter().map(|quality| jpeg(&image, quality));
    let preview = previews.flatten().find(|bytes| bytes.len() <= RESULT_BYTES_MAX);
    let (width, height) = (image.width(), image.height());
    let side = width.min(height);
    let mut square = image.crop_imm((width - side) / 2, (height - side) / 2, side, side);
    if side > THUMBNAIL_SIDE {
        square = square.thumbnail_exact(THUMBNAIL_SIDE, THUMBNAIL_SIDE);
    }
    fs::write(RESULT_FILES[0], jpeg(&square, THUMBNAIL_QUALITY).map_err(|_| Failure::Damaged)?)?;
    Ok(fs::write(RESULT_FILES[1], preview.ok_or(Failure::TooLarge)?)?)
}
