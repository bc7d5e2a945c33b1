//! Prepares a picture for a model. No IO.

use image::ImageFormat;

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
    let decoded = rhizome_picture::decode(&file, PIXELS_MAX).ok()?;
    let (width, height) = decoded.dimensions();
    if is_small && width.max(height) <= SIDE_MAX && decoded.is_upright() {
        return Some(Picture { media_type, bytes: file });
    }
    let mut image = decoded.upright(SIDE_MAX);
    loop {
        let bytes = rhizome_picture::jpeg(&image, JPEG_QUALITY).ok()?;
        if bytes.len() <= BYTES_MAX {
            return Some(Picture { media_type: ImageFormat::Jpeg.to_mime_type(), bytes });
        }
        let side = image.width().max(image.height()) * 3 / 4;
        image = image.thumbnail(side, side);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use image::DynamicImage;
    use std::io::Cursor;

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
