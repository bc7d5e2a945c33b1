//! Prepares a picture for a model. No IO.

use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageFormat, ImageReader, Rgb, RgbImage};
use std::io::Cursor;

/// Larger files are not read as pictures.
pub(crate) const FILE_BYTES_MAX: usize = 32 << 20;

/// In base64 this stays below 1 MB, the lowest limit of a tool result among common clients.
const BYTES_MAX: usize = 700 << 10;

/// Models scale larger pictures down anyway.
const SIDE_MAX: u32 = 1_568;

/// Bounds the memory for decoding. Phone cameras reach 50 megapixels.
const PIXELS_MAX: u64 = 64_000_000;

const JPEG_QUALITY: u8 = 85;

pub(crate) struct Picture {
    pub(crate) media_type: &'static str,
    pub(crate) bytes: Vec<u8>,
}

/// The format of a file that starts with `head`, if models accept it.
pub(crate) fn format(head: &[u8]) -> Option<ImageFormat> {
    use ImageFormat::{Gif, Jpeg, Png, WebP};
    image::guess_format(head).ok().filter(|it| matches!(it, Gif | Jpeg | Png | WebP))
}

/// The file itself, or an upright and smaller JPEG. `None` if it is damaged or too large: a
/// provider refuses the whole conversation over one invalid picture.
pub(crate) fn prepare(file: Vec<u8>) -> Option<Picture> {
    let format = format(&file)?;
    let (is_small, media_type) = (file.len() <= BYTES_MAX, format.to_mime_type());
    if format == ImageFormat::Gif {
        return (is_small && file.ends_with(b";")).then_some(Picture { media_type, bytes: file });
    }
    let mut decoder = ImageReader::with_format(Cursor::new(&file), format).into_decoder().ok()?;
    let ((width, height), orientation) = (decoder.dimensions(), decoder.orientation().ok()?);
    if !(1..=PIXELS_MAX).contains(&(u64::from(width) * u64::from(height))) {
        return None;
    }
    let mut image = DynamicImage::from_decoder(decoder).ok()?;
    if is_small && width.max(height) <= SIDE_MAX && orientation == Orientation::NoTransforms {
        return Some(Picture { media_type, bytes: file });
    }
    let mut side = SIDE_MAX.min(width.max(height));
    loop {
        image = image.thumbnail(side, side);
        let (mut upright, mut bytes) = (image.clone(), Vec::new());
        upright.apply_orientation(orientation);
        let mut encoder = JpegEncoder::new_with_quality(&mut bytes, JPEG_QUALITY);
        encoder.encode_image(&on_white(upright)).ok()?;
        if bytes.len() <= BYTES_MAX {
            return Some(Picture { media_type: ImageFormat::Jpeg.to_mime_type(), bytes });
        }
        side = side * 3 / 4;
    }
}

/// JPEG has no transparency, and transparent pixels are usually black.
fn on_white(image: DynamicImage) -> RgbImage {
    let image = image.into_rgba8();
    RgbImage::from_fn(image.width(), image.height(), |x, y| {
        let [red, green, blue, alpha] = image.get_pixel(x, y).0;
        let blend = |it: u8| 255 - (u16::from(255 - it) * u16::from(alpha) / 255) as u8;
        Rgb([red, green, blue].map(blend))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transparent_png(width: u32) -> Vec<u8> {
        let mut file = Cursor::new(Vec::new());
        DynamicImage::new_rgba8(width, 8).write_to(&mut file, ImageFormat::Png).unwrap();
        file.into_inner()
    }

    #[test]
    fn a_small_picture_stays_and_a_large_one_is_scaled_down() {
        let small = prepare(transparent_png(8)).unwrap();
        assert_eq!((small.media_type, small.bytes), ("image/png", transparent_png(8)));
        let large = prepare(transparent_png(2 * SIDE_MAX)).unwrap();
        let shown = image::load_from_memory(&large.bytes).unwrap().into_rgb8();
        assert_eq!((large.media_type, shown.dimensions()), ("image/jpeg", (SIDE_MAX, 4)));
        assert_eq!(shown.get_pixel(0, 0).0, [255; 3]);
    }

    #[test]
    fn a_damaged_picture_is_not_sent_as_one() {
        assert!(prepare(transparent_png(8)[..40].to_vec()).is_none());
        assert!(prepare(b"GIF89a is a format".to_vec()).is_none());
    }
}
