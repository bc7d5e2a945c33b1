//! A folder as a zip archive.

use crate::platform::make_private;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use zip::DateTime;
use zip::write::{FullFileOptions, ZipWriter};

/// The id of the zip extra field that holds times in UTC.
const EXTENDED_TIMESTAMP: u16 = 0x5455;

/// Packs everything in `folder` into the new file `to`. Until that is whole it lies in `folder`,
/// and goes with it. Fails soon after `is_cancelled` returns true, even within a large file.
///
/// The files at or below a `private` path are private in the archive, and so is the archive then.
pub(super) fn pack(
    folder: &Path,
    to: &Path,
    private: &BTreeSet<PathBuf>,
    is_cancelled: &dyn Fn() -> bool,
) -> io::Result<()> {
    // As other new files; a temporary one would be its owner's alone.
    let mut draft = tempfile::Builder::new().make_in(folder, |at| File::create_new(at))?;
    let unfinished = draft.path().to_owned();
    if !private.is_empty() {
        // Some disks have no modes.
        drop(make_private(&unfinished));
    }
    let mut zip = ZipWriter::new(BufWriter::new(draft.as_file_mut()));
    let mut open = vec![(folder.to_owned(), String::new())];
    while let Some((folder, inside)) = open.pop() {
        let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let name = format!("{inside}{}", entry.file_name().to_string_lossy());
            if entry.file_type()?.is_dir() {
                open.push((entry.path(), format!("{name}/")));
                continue;
            }
            if entry.path() == unfinished {
                continue;
            }
            // A film may be longer than what archives held at first.
            let mut options = FullFileOptions::default().large_file(true);
            if entry.path().ancestors().any(|path| private.contains(path)) {
                options = options.unix_permissions(0o600);
            }
            let modified = entry.metadata()?.modified().ok();
            let since = modified.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
            if let Some(seconds) = since.and_then(|since| u32::try_from(since.as_secs()).ok()) {
                // Flag 1: only the modification time follows.
                options.add_extra_field(
                    EXTENDED_TIMESTAMP,
                    [&[1][..], &seconds.to_le_bytes()].concat(),
                    false,
                )?;
            }
            let date = modified.and_then(date).unwrap_or_default();
            zip.start_file(name, options.last_modified_time(date))?;
            io::copy(&mut Cancellable { file: File::open(entry.path())?, is_cancelled }, &mut zip)?;
        }
    }
    zip.finish()?.flush()?;
    rhizome_home::platform::sync_file(draft.as_file())?;
    draft.persist_noclobber(to).map(drop).map_err(|refused| refused.error)
}

struct Cancellable<'a> {
    file: File,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl Read for Cancellable<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if (self.is_cancelled)() {
            return Err(io::Error::other("the export was cancelled"));
        }
        self.file.read(buffer)
    }
}

/// A time as archives have it: without a zone, so in UTC, and from 1980 to 2107.
fn date(time: SystemTime) -> Option<DateTime> {
    let ms = u64::try_from(time.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()?;
    let moment = rhizome_api::format::moment(ms);
    let (year, rest) = moment.split_once('-')?;
    let mut parts = rest.split(['-', 'T', ':', 'Z', '.']);
    let mut next = || parts.next()?.parse().ok();
    DateTime::from_date_and_time(year.parse().ok()?, next()?, next()?, next()?, next()?, next()?)
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancelled_packing_leaves_no_archive() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, to) = (dir.path().join("files"), dir.path().join("all.zip"));
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("a.md"), "text").unwrap();
        assert!(pack(&folder, &to, &BTreeSet::new(), &|| true).is_err());
        assert_eq!((to.exists(), fs::read_dir(&folder).unwrap().count()), (false, 1));
    }
}
