//! The formats that results are derived from, and the request from a pod to its decoder process.
//!
//! The first bytes select the decoder, so no program guesses a format such as a playlist.

use crate::pack::{Entry, PackKind};
use serde::{Deserialize, Serialize};

/// The first argument of the decoder process. The second is its directory.
pub const COMMAND: &str = "derive-file";

/// The file in that directory with the [`Request`].
pub const REQUEST_FILE: &str = "request.json";

/// The file with the original.
pub const INPUT_FILE: &str = "input";

/// The file in which the decoder leaves the [`Entry`].
pub const ENTRY_FILE: &str = "entry.json";

/// The files in which it leaves the thumbnail, the preview and the text.
pub const RESULT_FILES: [&str; 3] = ["thumbnail", "preview", "text"];

/// The length of the beginning that [`Format::sniff`] needs.
pub const HEAD_BYTES: usize = 1024;

const HEIF_BRANDS: [&[u8; 4]; 10] =
    [b"heic", b"heix", b"hevc", b"hevx", b"heim", b"heis", b"mif1", b"msf1", b"avif", b"avis"];

/// What a decoder process is to do.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Request {
    /// The entry to complete. Unless its state is `Ok`, the input is only a beginning to date.
    pub entry: Entry,
    /// The file's name.
    pub name: String,
    /// Its modification time.
    pub mtime_ms: i64,
}

/// A format with a decoder.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Format {
    /// JPEG, PNG or WebP.
    Picture,
    /// HEIC or AVIF.
    Heif,
    /// Another picture, with the name of its ffmpeg demuxer.
    Still(&'static str),
    /// A video, with the name of its ffmpeg demuxer.
    Video(&'static str),
    /// PDF.
    Pdf,
    /// An Office Open XML or OpenDocument archive.
    Office,
}

impl Format {
    /// The format of a file that starts with `head`, if results of this kind can be derived.
    #[must_use]
    pub fn sniff(kind: PackKind, head: &[u8]) -> Option<Self> {
        let head = &head[..head.len().min(HEAD_BYTES)];
        let has = |at: usize, magic: &[u8]| head.get(at..).is_some_and(|it| it.starts_with(magic));
        if kind == PackKind::Text {
            let pdf = || head.windows(5).any(|it| it == b"%PDF-").then_some(Self::Pdf);
            return has(0, b"PK\x03\x04").then_some(Self::Office).or_else(pdf);
        }
        let has_packets = |first: usize, length: usize| {
            (0..5).all(|number| has(first + number * length, b"G")) && !has(first, b"GG")
        };
        let is_picture = has(0, b"\xff\xd8\xff")
            || has(0, b"\x89PNG\r\n\x1a\n")
            || has(0, b"RIFF") && has(8, b"WEBP");
        let is_movie = [b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip", b"pnot"]
            .iter()
            .any(|it| has(4, *it));
        let formats = [
            (is_picture, Self::Picture),
            (has(4, b"ftyp") && HEIF_BRANDS.iter().any(|it| has(8, *it)), Self::Heif),
            (is_movie, Self::Video("mov")),
            (has(0, b"GIF87a") || has(0, b"GIF89a"), Self::Still("gif")),
            (has(0, b"BM") && has(6, &[0; 4]), Self::Still("bmp_pipe")),
            (has(0, b"II*\0") || has(0, b"MM\0*"), Self::Still("tiff_pipe")),
            (has(0, b"\x1a\x45\xdf\xa3"), Self::Video("matroska")),
            (has(0, b"RIFF") && has(8, b"AVI "), Self::Video("avi")),
            (has(0, b"\0\0\x01\xba"), Self::Video("mpeg")),
            (has(0, b"\x30\x26\xb2\x75\x8e\x66\xcf\x11"), Self::Video("asf")),
            (has_packets(0, 188) || has_packets(4, 192), Self::Video("mpegts")),
        ];
        formats.into_iter().find_map(|(matches, format)| matches.then_some(format))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_bytes_select_the_decoder_and_a_playlist_has_none() {
        let media = |head: &[u8]| Format::sniff(PackKind::Media, head);
        assert_eq!(media(b"\xff\xd8\xff\xe0"), Some(Format::Picture));
        assert_eq!(media(b"\0\0\0\x18ftypheic"), Some(Format::Heif));
        assert_eq!(media(b"\0\0\0\x14ftypqt  "), Some(Format::Video("mov")));
        for other in [&b"#EXTM3U\n"[..], b"ffconcat version 1.0\n", b"%PDF-1.4", b"", &[b'G'; 999]]
        {
            assert_eq!(media(other), None);
        }
        assert_eq!(Format::sniff(PackKind::Text, b"\n%PDF-1.4"), Some(Format::Pdf));
    }
}
