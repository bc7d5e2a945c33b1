//! The files that hold a folder's local state, such as its agreed tree. Their owners define the
//! contents.

use crate::error::about;
use crate::platform::Dir;
use rhizome_folder::DiskError;
use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::path::Path;

/// Reads the file, or no bytes if there is none.
///
/// # Errors
///
/// Fails if it exists and is unreadable.
pub fn load(path: &Path) -> Result<Vec<u8>, DiskError> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        other => other.map_err(|error| about("read the sync state", error)),
    }
}

/// Like [`load`], as a stream.
pub(crate) fn open(path: &Path) -> Result<Box<dyn Read>, DiskError> {
    match File::open(path) {
        Ok(file) => Ok(Box::new(BufReader::new(file))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Box::new(io::empty())),
        Err(error) => Err(about("read the sync state", error)),
    }
}

/// Appends to the file durably.
///
/// # Errors
///
/// A failure may leave a prefix of `bytes`.
pub fn append(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    match File::options().append(true).open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => replace(path, bytes),
        opened => opened
            .and_then(|mut file| {
                file.write_all(bytes).and_then(|()| rhizome_system::sync_data(&file))
            })
            .map_err(|error| about("write the sync state", error)),
    }
}

/// Replaces or creates the file atomically and durably.
///
/// # Errors
///
/// A failure leaves the old file.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    replace_with(path, [bytes])
}

/// Like [`replace`], with the concatenated `parts`.
pub(crate) fn replace_with(
    path: &Path,
    parts: impl IntoIterator<Item = impl AsRef<[u8]>>,
) -> Result<(), DiskError> {
    (path.parent().zip(path.file_name()))
        .ok_or_else(|| io::Error::from(ErrorKind::InvalidFilename))
        .and_then(|(parent, name)| Dir::open(parent)?.replace_file_with(name, parts))
        .map_err(|error| about("write the sync state", error))
}
