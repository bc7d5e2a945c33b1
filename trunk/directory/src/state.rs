//! The file that holds a folder's agreed tree. The engine defines its contents.

use crate::error::about;
use crate::platform::Dir;
use rhizome_folder::DiskError;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

pub(crate) fn load(path: &Path) -> Result<Vec<u8>, DiskError> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        other => other.map_err(|error| about("read the sync state", error)),
    }
}

pub(crate) fn append(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    match File::options().append(true).open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => replace(path, bytes),
        opened => opened
            .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_data()))
            .map_err(|error| about("write the sync state", error)),
    }
}

pub(crate) fn replace(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    let parts = path.parent().zip(path.file_name());
    parts
        .ok_or_else(|| io::Error::from(ErrorKind::InvalidFilename))
        .and_then(|(parent, name)| Dir::open(parent)?.replace_file(name, bytes))
        .map_err(|error| about("write the sync state", error))
}
