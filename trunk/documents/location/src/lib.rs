//! Removes the metadata that can hold a location from photos, videos and other files.
//!
//! Metadata is overwritten in place, so a file keeps its length and its offsets, and can be
//! streamed. A photo or video keeps the parts that its format lists, and the data that its kept
//! pictures and tracks refer to; everything else is blanked. Of EXIF, only the orientation and the
//! capture time remain. `docs/format/links.md` has the lists.

mod boxes;
mod embedded;
mod fragments;
mod heif;
mod movie;
mod patches;
mod pictures;
mod positions;
mod ranges;
mod samples;
mod source;
mod tags;
#[cfg(test)]
mod tests;
mod webm;

pub use patches::Patches;
pub use source::Source;

use patches::Edits;
use source::File;

/// How much of a file decides its format.
const START_BYTES: u64 = 4096;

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
    /// The file exists to hold positions, as a GPS track does.
    #[error("it is a record of locations")]
    Positions,
    /// The file does not follow its format.
    #[error("its location cannot be removed, because the file is damaged")]
    Damaged,
    /// The source failed.
    #[error("it cannot be read")]
    Unreadable,
}

/// The changes that remove any location from a file. A file of an unknown format gets none.
///
/// # Errors
///
/// Fails if the name or the contents are those of a format that holds locations, and the file
/// cannot be cleaned.
pub async fn plan(
    name: &str,
    length: u64,
    source: &mut impl Source,
) -> Result<Patches, LocationError> {
    let name = name.to_ascii_lowercase();
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    if UNSUPPORTED.contains(&extension) {
        return Err(LocationError::Unsupported);
    }
    let (file, mut edits) = (&mut File::new(length, source), Edits::default());
    let is_audio = AUDIO.contains(&extension);
    match &file.read(0, length.min(START_BYTES)).await?[..] {
        [] => Ok(()),
        start if UNSUPPORTED_SIGNATURES.iter().any(|it| start.starts_with(it)) => {
            Err(LocationError::Unsupported)
        }
        [0xff, 0xd8, 0xff, ..] => pictures::jpeg(&file.read(0, length).await?, &mut edits),
        [0x89, b'P', b'N', b'G', ..] => pictures::png(&file.read(0, length).await?, &mut edits),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => {
            pictures::webp(&file.read(0, length).await?, &mut edits)
        }
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => {
            pictures::gif(&file.read(0, length).await?, &mut edits)
        }
        [0x1a, 0x45, 0xdf, 0xa3, ..] if extension != "mka" => webm::clean(file, &mut edits).await,
        start if movie::is_movie(start) || SUPPORTED.contains(&extension) => {
            movie::clean(file, is_audio, &mut edits).await
        }
        start if positions::is_track(&name, start) => Err(LocationError::Positions),
        start if positions::is_xmp(start) => Err(LocationError::Unsupported),
        start if start.starts_with(b"%PDF-") || extension == "pdf" => {
            embedded::clean_pdf(file, &mut edits).await
        }
        start if embedded::is_sound(extension, start) => embedded::check_sound(file, start).await,
        start if positions::is_json(start) && extension != "md" => {
            positions::clean_json(file, &mut edits).await
        }
        _ => Ok(()),
    }?;
    Ok(edits.finish())
}
