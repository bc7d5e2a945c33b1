//! The child process that derives the thumbnail, date or text of one file.
//!
//! A pod starts it as `rhizome derive-file DIRECTORY`, with the files that
//! [`rhizome_files::media`] names. It limits itself first, and the programs that it starts inherit
//! those limits. It gets no key and no socket. See `docs/format/derived.md`.
#![expect(clippy::disallowed_methods, reason = "IO shell: reads files and starts programs")]

mod picture;
mod platform;
mod program;
mod text;
mod video;

use jiff::Timestamp;
use rhizome_files::RelPath;
use rhizome_files::media::{ENTRY_FILE, Format, HEAD_BYTES, INPUT_FILE, REQUEST_FILE, Request};
use rhizome_files::pack::{Dated, Entry, PackKind, State};
use rhizome_import::capture_date::{Date, Origin};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

/// The last second of the year 9998, so that every year has four digits.
const TIME_MS_MAX: i64 = 253_370_764_799_000;

/// Why a file has no results.
#[derive(Debug)]
enum Failure {
    Damaged,
    TooLarge,
    Missing(&'static str),
    /// The cause is not in the file, so nothing is recorded.
    Io(io::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// Limits this process, and performs the request in `directory`.
///
/// # Errors
///
/// Fails if the limits cannot be set or the directory cannot be used. A damaged file is no error.
pub fn run(directory: &Path) -> io::Result<()> {
    platform::limit_this_process()?;
    std::env::set_current_dir(directory)?;
    let Request { mut entry, name, mtime_ms } = serde_json::from_slice(&fs::read(REQUEST_FILE)?)?;
    let mut head = Vec::new();
    File::open(INPUT_FILE)?.take(HEAD_BYTES as u64).read_to_end(&mut head)?;
    let kind = RelPath::parse(&name).ok().and_then(|path| PackKind::of(&path));
    let format = kind.and_then(|kind| Format::sniff(kind, &head));
    let format = format.ok_or_else(|| io::Error::other("the file has no known format"))?;
    entry.video = matches!(format, Format::Video(_));
    let file = if entry.video { Vec::new() } else { fs::read(INPUT_FILE)? };
    if kind == Some(PackKind::Media) {
        (entry.taken, entry.dated) = Some(date(&file, &name, mtime_ms)).unzip();
    }
    // The pod keeps this date if a decoder crashes.
    save(&entry)?;
    if entry.state != State::Ok {
        return Ok(());
    }
    let derived = match format {
        Format::Picture => picture::derive(&file, &mut entry),
        Format::Heif => picture::derive_heif(&mut entry),
        Format::Still(demuxer) | Format::Video(demuxer) => video::derive(demuxer, &mut entry),
        Format::Pdf => text::derive_pdf(&mut entry),
        Format::Office => text::derive_office(&name, &file, &mut entry),
    };
    (entry.state, entry.program) = match derived {
        Ok(()) => (State::Ok, None),
        Err(Failure::Damaged) => (State::Damaged, None),
        Err(Failure::TooLarge) => (State::TooLarge, None),
        Err(Failure::Missing(name)) => (State::MissingProgram, Some(name.to_owned())),
        Err(Failure::Io(error)) => return Err(error),
    };
    save(&entry)
}

fn save(entry: &Entry) -> io::Result<()> {
    fs::write(ENTRY_FILE, serde_json::to_vec(entry)?)
}

fn date(file: &[u8], name: &str, mtime_ms: i64) -> (String, Dated) {
    match Date::of_file(file, name) {
        Some(date) if date.origin == Origin::Name => (date.text(), Dated::Name),
        Some(date) => (date.text(), Dated::Metadata),
        None => {
            let earliest_ms = -TIME_MS_MAX / 8;
            let time = Timestamp::from_millisecond(mtime_ms.clamp(earliest_ms, TIME_MS_MAX));
            (time.unwrap_or_default().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(), Dated::Mtime)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_files::{Digest, VersionId};

    #[test]
    fn every_modification_time_gives_a_valid_date() {
        assert_eq!(date(b"", "a.jpg", 86_400_999), ("1970-01-02T00:00:00Z".into(), Dated::Mtime));
        for mtime_ms in [i64::MIN, -1, i64::MAX] {
            let mut entry = Entry::new(Digest([0; 32]), VersionId([0; 16]), State::Ok);
            entry.taken = Some(date(b"", "a.jpg", mtime_ms).0);
            assert!(entry.suits(PackKind::Media), "{entry:?}");
        }
    }
}
