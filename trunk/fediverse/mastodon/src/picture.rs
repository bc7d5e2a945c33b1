//! Re-encodes pictures, so that only their pixels are published.

use data_encoding::HEXLOWER;
use image::codecs::png::PngEncoder;
use image::{DynamicImage, ImageError, ImageFormat};
use rhizome_activity::Media;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_picture::DecodeError;

/// The largest file that is decoded.
pub const INPUT_BYTES_MAX: usize = 16 << 20;

/// The largest result. It fits in one frame between a device and its host.
pub const BYTES_MAX: usize = 3 << 20;

pub(crate) const PIXELS_MAX: u64 = 40_000_000;
const SIDE_MAX: u32 = 2_880;
const JPEG_QUALITY: u8 = 88;

/// A picture without metadata, under a new random file name.
pub struct Picture {
    /// Its entry in a post or profile.
    pub media: Media,
    /// The file.
    pub bytes: Vec<u8>,
}

impl Picture {
    /// Decodes a file, turns it upright, and scales it down if necessary. This takes CPU time.
    ///
    /// # Errors
    ///
    /// Fails unless the file is a JPEG, PNG or WebP picture within the limits.
    pub fn new(file: &[u8], description: &str) -> Result<Self, ApiError> {
        let format = image::guess_format(file).map_err(|it| unreadable(&it))?;
        let mut image = decode(file)?;
        let is_png = format == ImageFormat::Png || image.color().has_alpha();
        let mut side = SIDE_MAX;
        let bytes = loop {
            if image.width().max(image.height()) > side {
                image = image.thumbnail(side, side);
            }
            let bytes = encode(&image, is_png).map_err(|it| unreadable(&it))?;
            if bytes.len() <= BYTES_MAX {
                break bytes;
            }
            side = image.width().max(image.height()) * 3 / 4;
        };
        let (location, small) = (new_name(is_png), image.thumbnail_exact(16, 16).into_rgba8());
        let media = Media {
            media_type: media_type(&location).unwrap_or_default().to_owned(),
            location,
            description: description.to_owned(),
            preview: None,
            blurhash: blurhash::encode(4, 4, 16, 16, small.as_raw()).ok(),
            width: image.width(),
            height: image.height(),
            focus: None,
        };
        Ok(Self { media, bytes })
    }
}

/// The media type of a file name that [`Picture::new`] could have chosen.
#[must_use]
pub fn media_type(name: &str) -> Option<&'static str> {
    let (stem, extension) = name.split_once('.')?;
    match (HEXLOWER.decode(stem.as_bytes()).ok()?.len(), extension) {
        (16, "png") => Some("image/png"),
        (16, "jpg") => Some("image/jpeg"),
        _ => None,
    }
}

pub(crate) fn new_name(is_png: bool) -> String {
    format!("{}.{}", HEXLOWER.encode(&clock::random::<16>()), if is_png { "png" } else { "jpg" })
}

/// A grey PNG, because clients require every account to have an avatar and a header.
pub(crate) fn blank() -> Vec<u8> {
    let grey = image::RgbImage::from_pixel(8, 8, image::Rgb([160, 170, 165]));
    encode(&grey.into(), true).expect("PNG supports RGB")
}

fn decode(file: &[u8]) -> Result<DynamicImage, ApiError> {
    let too_large =
        || ApiError::new(Problem::TOO_LARGE, "a picture can have at most 16 MiB and 40 megapixels");
    if file.len() > INPUT_BYTES_MAX {
        return Err(too_large());
    }
    match rhizome_picture::decode(file, PIXELS_MAX) {
        Ok(decoded) => Ok(decoded.upright(SIDE_MAX)),
        Err(DecodeError::TooLarge) => Err(too_large()),
        Err(DecodeError::Unreadable(error)) => Err(unreadable(&error)),
    }
}

fn encode(image: &DynamicImage, is_png: bool) -> Result<Vec<u8>, ImageError> {
    if !is_png {
        return rhizome_picture::jpeg(image, JPEG_QUALITY);
    }
    let mut bytes = Vec::new();
    image.write_with_encoder(PngEncoder::new(&mut bytes)).map(|()| bytes)
}

fn unreadable(error: &ImageError) -> ApiError {
    ApiError::new(Problem::INVALID, "the file is not a readable JPEG, PNG or WebP picture")
        .caused_by(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_photo_is_turned_upright_and_loses_its_exif_data() {
        let plain = encode(&DynamicImage::new_rgb8(4, 2), false).unwrap();
        // One TIFF entry: orientation 6, a quarter turn.
        let exif = b"Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0Oslo";
        let marker = [0xff, 0xe1, 0, exif.len() as u8 + 2];
        let photo = [&plain[..2], &marker[..], &exif[..], &plain[2..]].concat();
        let Picture { media, bytes } = Picture::new(&photo, "").unwrap();
        assert_eq!((media.width, media.height, &*media.media_type), (2, 4, "image/jpeg"));
        assert!(!bytes.windows(4).any(|it| it == b"Oslo" || it == b"Exif"));
    }
}
