//! Entry names and times, which the zip format leaves without an encoding or a time zone.

use std::io::{Read, Seek};

use encoding_rs::{Encoding, WINDOWS_1252};
use zip::{ExtraField, ZipArchive};

use crate::text::{first_non_latin_word, guess};

/// How many names are sampled to find the encoding.
const SAMPLES_MAX: usize = 1_000;

/// Milliseconds from 1601, where NTFS times start, to 1970.
const NTFS_EPOCH_MS: u64 = 11_644_473_600_000;

/// Guesses the encoding of names that are not UTF-8. `None` means the zip default, code page 437.
pub(super) fn name_encoding<R: Read + Seek>(archive: &ZipArchive<R>) -> Option<&'static Encoding> {
    let name = |at| Some(archive.by_index_data(at).ok()?.name_raw().to_vec());
    let legacy = (0..archive.len()).filter_map(name).filter(|it| std::str::from_utf8(it).is_err());
    let legacy: Vec<_> = legacy.take(SAMPLES_MAX).collect();
    let sample = legacy.join(&b' ');
    // Windows writes Latin names in code page 437, which the detector does not know: it reads
    // `Müller` as Shift_JIS. Only other scripts have whole words outside ASCII.
    first_non_latin_word(&sample).map(|_| guess(&sample)).filter(|it| *it != WINDOWS_1252)
}

/// The modification time from an entry's UTC extra field, if it has one.
pub(super) fn utc_ms<R: Read + Seek>(archive: &mut ZipArchive<R>, index: usize) -> Option<u64> {
    archive.by_index_raw(index).ok()?.extra_data_fields().find_map(|field| match field {
        ExtraField::ExtendedTimestamp(times) => Some(u64::from(times.mod_time()?) * 1_000),
        ExtraField::Ntfs(times) => (times.mtime() / 10_000).checked_sub(NTFS_EPOCH_MS),
        _ => None,
    })
}
