//! The marker `.rhizome/id`, which tells a synced directory from an empty mount point.

use crate::displaced::DisplacedFiles;
use crate::error::about;
use crate::platform::Dir;
use crate::root::{DISPLACED, Root, STAGING, Volume};
use crate::staging;
use rhizome_files::{STATE_DIRECTORY, VersionId};
use rhizome_folder::{DiskError, Marker};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

pub(crate) const MARKER_FILE: &str = "id";

const MAGIC: &str = "rhizome-folder";
const VERSION: &str = "1";
const BYTES_MAX: u64 = 4096;

/// Reads the marker of the directory at `path`, and changes nothing. It is `None` if the directory
/// or the marker is missing.
///
/// # Errors
///
/// Fails if the marker is unreadable or damaged.
pub fn read_marker(path: &Path) -> Result<Option<Marker>, DiskError> {
    open(path)?.map_or(Ok(None), |dir| read(&dir))
}

/// Deletes `.rhizome` from a directory that no longer syncs. Displaced files that a program changed
/// stay in it, because no version holds their contents.
///
/// # Errors
///
/// Fails if the marker remains.
pub fn remove_marker(path: &Path) -> Result<(), DiskError> {
    remove_marker_keeping(path, &|_| false)
}

/// Like [`remove_marker`], but also leaves the displaced files whose versions `keeps` accepts.
///
/// # Errors
///
/// Fails if the marker remains.
pub fn remove_marker_keeping(
    path: &Path,
    keeps: &dyn Fn(VersionId) -> bool,
) -> Result<(), DiskError> {
    let Some(dir) = open(path)? else { return Ok(()) };
    match remove(dir, keeps) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        other => other.map_err(|error| about("remove `.rhizome`", error)),
    }
}

fn remove(dir: Dir, keeps: &dyn Fn(VersionId) -> bool) -> io::Result<()> {
    let state = dir.child(STATE_DIRECTORY.as_ref())?;
    let root = Root { volume: Volume::probe(&dir, dir.own_status()?.device, false), dir };
    let mut displaced = DisplacedFiles::recover(&root)?;
    state.discard_file(MARKER_FILE.as_ref())?;
    staging::clear(&root)?;
    for file in displaced.list(&root)? {
        let (now, then) = (file.found.stamp, file.expected.stamp);
        if (now.size, now.mtime_ns) == (then.size, then.mtime_ns) && !keeps(file.expected.version) {
            displaced.discard(&root, file.id)?;
        }
    }
    // These fail for directories that still hold files.
    for area in [STAGING, DISPLACED] {
        let _ = state.remove_dir(area.as_ref());
    }
    let _ = root.dir.remove_dir(STATE_DIRECTORY.as_ref());
    Ok(())
}

/// Opens the top directory, unless it is missing.
pub(crate) fn open(path: &Path) -> Result<Option<Dir>, DiskError> {
    match Dir::open(path) {
        Err(error) if is_missing(&error) => Ok(None),
        other => other.map(Some).map_err(|error| about("open the directory", error)),
    }
}

pub(crate) fn read(dir: &Dir) -> Result<Option<Marker>, DiskError> {
    let state = dir.child(STATE_DIRECTORY.as_ref());
    let bytes = match state.and_then(|state| state.read_file(MARKER_FILE.as_ref(), BYTES_MAX)) {
        Err(error) if is_missing(&error) => Ok(None),
        other => other,
    };
    let marker = bytes.and_then(|bytes| bytes.as_deref().map(decode).transpose());
    marker.map_err(|error| about("read `.rhizome/id`", error))
}

/// Reads the marker of a read-only source from `file`. An empty directory has none, because it is
/// probably the mount point of a missing disk.
pub(crate) fn read_external(dir: &Dir, file: &Path) -> Result<Option<Marker>, DiskError> {
    if dir.names().map_err(|error| about("list the directory", error))?.is_empty() {
        return Ok(None);
    }
    let bytes = crate::state::load(file)?;
    let marker = (!bytes.is_empty()).then(|| decode(&bytes)).transpose();
    marker.map_err(|error| about("read the marker in the pod's folder", error))
}

pub(crate) fn write_external(file: &Path, marker: Marker) -> Result<(), DiskError> {
    crate::state::replace(file, encode(marker).as_bytes())
}

pub(crate) fn write(dir: &Dir, marker: Marker) -> io::Result<()> {
    if dir.find(STATE_DIRECTORY.as_ref())?.is_none() {
        dir.create_private_dir(STATE_DIRECTORY.as_ref())?;
        dir.child(STATE_DIRECTORY.as_ref())?.hide();
        dir.sync()?;
    }
    let (state, text) = (dir.child(STATE_DIRECTORY.as_ref())?, encode(marker));
    let size = state.find(MARKER_FILE.as_ref())?.map(|status| status.size);
    match state.replace_file(MARKER_FILE.as_ref(), text.as_bytes()) {
        // A full disk must not stop uploads. The marker has a fixed length within one sector, so
        // overwriting it needs no space.
        Err(error)
            if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
                && size == Some(text.len() as u64) =>
        {
            let mut file = state.update_file(MARKER_FILE.as_ref())?;
            file.write_all(text.as_bytes())?;
            rhizome_system::sync_data(&file)
        }
        other => other,
    }
}

fn is_missing(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

fn encode(marker: Marker) -> String {
    format!("{MAGIC} {VERSION} {} {:020}\n", marker.folder, marker.counter)
}

fn decode(bytes: &[u8]) -> io::Result<Marker> {
    let text = String::from_utf8_lossy(bytes);
    let marker = match text.split_ascii_whitespace().collect::<Vec<_>>()[..] {
        [MAGIC, VERSION, folder, counter] => folder.parse().ok().zip(counter.parse().ok()),
        [MAGIC, version, ..] if version != VERSION && version.parse::<u32>().is_ok() => {
            return Err(io::Error::other(format!("it has version {version}; upgrade Rhizome")));
        }
        _ => None,
    };
    let damaged = || io::Error::other("it is damaged; add the directory again to rewrite it");
    marker.map(|(folder, counter)| Marker { folder, counter }).ok_or_else(damaged)
}
