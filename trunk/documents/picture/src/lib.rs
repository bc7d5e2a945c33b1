//! Decodes, turns and scales JPEG, PNG and WebP pictures. Only pixels survive, never metadata.

use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageError, ImageReader, Rgb, RgbImage};
use std::io::Cursor;

/// Why a file was not decoded.
#[derive(Debug, thiserror::Error)]
pub enum DecodeError {
    /// It has more pixels than the caller allows.
    #[error("the picture has too many pixels")]
    TooLarge,
    /// It is damaged, or has another format.
    #[error("the file is not a readable JPEG, PNG or WebP picture")]
    Unreadable(#[from] ImageError),
}

/// The pixels of a file as they are stored, and how to turn them.
pub struct Decoded {
    image: DynamicImage,
    orientation: Orientation,
}

/// Decodes a file into 8-bit RGB or RGBA. This takes CPU time, and up to 12 bytes per pixel.
///
/// # Errors
///
/// Fails unless the file is a JPEG, PNG or WebP picture of at most `pixels_max` pixels.
pub fn decode(file: &[u8], pixels_max: u64) -> Result<Decoded, DecodeError> {
    let reader = ImageReader::with_format(Cursor::new(file), image::guess_format(file)?);
    let mut decoder = reader.into_decoder()?;
    let (width, height) = decoder.dimensions();
    if !(1..=pixels_max).contains(&(u64::from(width) * u64::from(height))) {
        return Err(DecodeError::TooLarge);
    }
    let orientation = decoder.orientation()?;
    let image = DynamicImage::from_decoder(decoder)?;
    let image = match image.color().has_alpha() {
        true => image.into_rgba8().into(),
        false => image.into_rgb8().into(),
    };
    Ok(Decoded { image, orientation })
}

impl Decoded {
    /// Ignores the file's orientation, for a converter that has applied it but copied the tag.
    #[must_use]
    pub fn already_upright(self) -> Self {
        Self { orientation: Orientation::NoTransforms, ..self }
    }

    /// Whether the pixels are stored upright.
    #[must_use]
    pub fn is_upright(&self) -> bool {
        self.orientation == Orientation::NoTransforms
    }

    /// The width and height of the upright picture.
    #[must_use]
    pub fn dimensions(&self) -> (u32, u32) {
        use Orientation::{Rotate90, Rotate90FlipH, Rotate270, Rotate270FlipH};
        let (width, height) = (self.image.width(), self.image.height());
        match self.orientation {
            Rotate90 | Rotate270 | Rotate90FlipH | Rotate270FlipH => (height, width),
            _ => (width, height),
        }
    }

    /// The upright picture, scaled down if a side exceeds `side_max`.
    #[must_use]
    pub fn upright(self, side_max: u32) -> DynamicImage {
        let Self { mut image, orientation } = self;
        if image.width().max(image.height()) > side_max {
            image = image.thumbnail(side_max, side_max);
        }
        image.apply_orientation(orientation);
        image
    }
}

/// Encodes a picture as JPEG, on white if it has transparency.
///
/// # Errors
///
/// Fails if a side exceeds 65,535 pixels.
pub fn jpeg(image: &DynamicImage, quality: u8) -> Result<Vec<u8>, ImageError> {
    let mut bytes = Vec::new();
    let mut encoder = JpegEncoder::new_with_quality(&mut bytes, quality);
    match image.as_rgb8() {
        Some(opaque) => encoder.encode_image(opaque)?,
        None => encoder.encode_image(&on_white(image))?,
    }
    Ok(bytes)
}

/// JPEG has no transparency, and transparent pixels are usually black.
fn on_white(image: &DynamicImage) -> RgbImage {
    let image = image.to_rgba8();
    RgbImage::from_fn(image.width(), image.height(), |x, y| {
        let [red, green, blue, alpha] = image.get_pixel(x, y).0;
        let blend = |it: u8| 255 - (u16::from(255 - it) * u16::from(alpha) / 255) as u8;
        Rgb([red, green, blue].map(blend))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_picture_is_limited_scaled_down_and_never_enlarged() {
        let file = jpeg(&DynamicImage::new_rgba8(8, 4), 90).unwrap();
        assert!(matches!(decode(&file, 31), Err(DecodeError::TooLarge)));
        assert!(matches!(decode(&file[..20], 32), Err(DecodeError::Unreadable(_))));
        let sides = [4, 16].map(|side| decode(&file, 32).unwrap().upright(side).into_rgb8());
        assert_eq!(sides.each_ref().map(RgbImage::dimensions), [(4, 2), (8, 4)]);
        assert_eq!(sides[0].get_pixel(0, 0).0, [255; 3]);
    }
}
