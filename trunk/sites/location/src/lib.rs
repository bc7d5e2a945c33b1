//! Removes the metadata that can hold a location from photos and videos.
//!
//! Metadata is overwritten in place, so a file keeps its length and its offsets, and can be
//! streamed. Each format lists the parts to keep; everything else is blanked. Of EXIF, only the
//! orientation and the capture time remain. `docs/format/links.md` has the lists.

mod boxes;
mod heif;
mod movie;
mod patches;
mod pictures;
#[cfg(test)]
mod tests;
mod webm;

pub use patches::Patches;

/// The most bytes that are read at once: a whole picture, or the index of a video.
const READ_BYTES_MAX: u64 = 256 << 20;

/// Extensions whose formats are understood.
const SUPPORTED: [&str; 17] = [
    "jpg", "jpeg", "jpe", "png", "webp", "heic", "heif", "hif", "avif", "mp4", "m4v", "mov", "qt",
    "3gp", "3g2", "mp", "webm",
];

/// Extensions of sound in an MP4 container, which keeps its titles and chapters.
const AUDIO: [&str; 4] = ["m4a", "m4b", "m4p", "m4r"];

/// Extensions of other formats in which cameras store locations.
const UNSUPPORTED: [&str; 23] = [
    "jxl", "tif", "tiff", "dng", "cr2", "cr3", "nef", "nrw", "arw", "raf", "orf", "rw2", "pef",
    "crw", "xmp", "mts", "m2ts", "mkv", "avi", "wmv", "asf", "flv", "ogv",
];

/// How such formats start, whatever the file is called: TIFF and the RAW formats that are built on
/// it, other RAW formats, JPEG XL, JPEG 2000 and Photoshop.
const UNSUPPORTED_SIGNATURES: [&[u8]; 15] = [
    b"II*\0",
    b"MM\0*",
    b"II+\0",
    b"MM\0+",
    b"IIRO\x08",
    b"IIRS\x08",
    b"MMOR\0",
    b"IIU\0",
    b"FUJIFILMCCD",
    b"FOVb",
    b"\0MRM",
    b"\0\0\0\x18ftypcrx ",
    b"\0\0\0\x0cJXL ",
    b"\0\0\0\x0cjP  ",
    b"8BPS\0",
];

/// Why a location cannot be removed.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum LocationError {
    /// The format, or this variant of it, is not understood.
    #[error("its location cannot be removed from this format")]
    Unsupported,
    /// The file does not follow its format.
    #[error("its location cannot be removed, because the file is damaged")]
    Damaged,
    /// The reader failed.
    #[error("it cannot be read")]
    Unreadable,
}

/// Returns exactly the requested number of bytes from an offset, or `None` after a failure.
pub type Reader<'a> = &'a mut dyn FnMut(u64, usize) -> Option<Vec<u8>>;

/// The changes that remove any location from a file. Other than photos and videos get none.
///
/// # Errors
///
/// Fails if the name or the contents are those of a photo or video that cannot be cleaned.
pub fn plan(name: &str, length: u64, reader: Reader) -> Result<Patches, LocationError> {
    let extension = name.rsplit_once('.').map(|(_, it)| it.to_ascii_lowercase());
    let extension = extension.as_deref().unwrap_or_default();
    if UNSUPPORTED.contains(&extension) {
        return Err(LocationError::Unsupported);
    }
    let (mut file, mut patches) = (File { length, reader }, Patches::default());
    let is_media = SUPPORTED.contains(&extension);
    match &file.read(0, length.min(12))?[..] {
        start if UNSUPPORTED_SIGNATURES.iter().any(|it| start.starts_with(it)) => {
            Err(LocationError::Unsupported)
        }
        [0xff, 0xd8, 0xff, ..] => pictures::jpeg(&file.read(0, length)?, &mut patches),
        [0x89, b'P', b'N', b'G', ..] => pictures::png(&file.read(0, length)?, &mut patches),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P'] => {
            pictures::webp(&file.read(0, length)?, &mut patches)
        }
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => {
            pictures::gif(&file.read(0, length)?, &mut patches)
        }
        [0x1a, 0x45, 0xdf, 0xa3, ..] if extension != "mka" => webm::clean(&mut file, &mut patches),
        [0, _, _, _, b'f', b't', b'y', b'p', ..] if !AUDIO.contains(&extension) => {
            movie::clean(&mut file, &mut patches)
        }
        [] => Ok(()),
        _ if is_media => movie::clean(&mut file, &mut patches),
        _ => Ok(()),
    }?;
    Ok(patches)
}

struct File<'a> {
    length: u64,
    reader: Reader<'a>,
}

impl File<'_> {
    fn read(&mut self, offset: u64, bytes: u64) -> Result<Vec<u8>, LocationError> {
        if offset.checked_add(bytes).is_none_or(|end| end > self.length) {
            return Err(LocationError::Damaged);
        }
        if bytes > READ_BYTES_MAX {
            return Err(LocationError::Unsupported);
        }
        (self.reader)(offset, bytes as usize).ok_or(LocationError::Unreadable)
    }
}
