//! Records as private files below `records/` in a pod's folder.

use crate::{Record, Records, Version, check_key};
use rhizome_store::{create_private_folder, sync_folder};
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use tempfile::NamedTempFile;

const FOLDER: &str = "records";

/// Keys that live directly in the pod's folder, where earlier versions read and write them.
const TOP_LEVEL: [&str; 2] = ["handles.json", "invitations.json"];

/// The records of a single node. Only one instance may write to a folder at a time.
#[derive(Debug)]
pub struct FileRecords {
    dir: PathBuf,
    writing: Mutex<()>,
}

impl FileRecords {
    /// The records of the pod in `dir`. Nothing is created before the first write.
    #[must_use]
    pub fn open(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), writing: Mutex::default() }
    }

    fn path(&self, key: &str) -> io::Result<PathBuf> {
        check_key(key)?;
        Ok(self.dir.join(if TOP_LEVEL.contains(&key) { "" } else { FOLDER }).join(key))
    }

    fn put(&self, key: &str, old: Option<&Version>, bytes: &[u8]) -> io::Result<Option<Version>> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        if self.get(key)?.map(|record| record.version).as_ref() != old {
            return Ok(None);
        }
        let path = self.path(key)?;
        let folder = path.parent().unwrap_or(&self.dir);
        if !folder.is_dir() {
            create_private_folder(folder)?;
            let mut ours = folder.ancestors().take_while(|above| above.starts_with(&self.dir));
            ours.try_for_each(sync_folder)?;
        }
        // Its name starts with a dot, so a leftover is never taken for a record.
        let mut draft = NamedTempFile::new_in(folder)?;
        draft.as_file_mut().write_all(bytes)?;
        rhizome_store::sync_file(draft.as_file())?;
        let mut draft = draft.into_temp_path();
        rhizome_store::rename(&draft, &path)?;
        draft.disable_cleanup(true);
        sync_folder(folder)?;
        Ok(Some(version(bytes)))
    }
}

impl Records for FileRecords {
    fn get(&self, key: &str) -> io::Result<Option<Record>> {
        let bytes = if_found(fs::read(self.path(key)?))?;
        Ok(bytes.map(|bytes| Record { version: version(&bytes), bytes }))
    }

    fn list(&self, prefix: &str) -> io::Result<Vec<String>> {
        let mut keys = Vec::new();
        if prefix.is_empty() {
            let present = TOP_LEVEL.into_iter().filter(|key| self.dir.join(key).exists());
            keys.extend(present.map(str::to_owned));
        } else {
            check_key(prefix.strip_suffix('/').unwrap_or_default())?;
        }
        let mut folders = vec![prefix.to_owned()];
        while let Some(folder) = folders.pop() {
            let entries = if_found(fs::read_dir(self.dir.join(FOLDER).join(&folder)))?;
            for entry in entries.into_iter().flatten() {
                let entry = entry?;
                let key = format!("{folder}{}", entry.file_name().to_string_lossy());
                match check_key(&key) {
                    Ok(()) if entry.file_type()?.is_dir() => folders.push(key + "/"),
                    Ok(()) => keys.push(key),
                    Err(_) => {}
                }
            }
        }
        keys.sort();
        Ok(keys)
    }

    fn create(&self, key: &str, bytes: &[u8]) -> io::Result<Option<Version>> {
        self.put(key, None, bytes)
    }

    fn replace(&self, key: &str, expected: &Version, bytes: &[u8]) -> io::Result<Option<Version>> {
        self.put(key, Some(expected), bytes)
    }

    fn delete(&self, key: &str) -> io::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.path(key)?;
        if_found(fs::remove_file(&path))?.and(path.parent()).map_or(Ok(()), sync_folder)
    }
}

fn version(bytes: &[u8]) -> Version {
    Version(blake3::hash(bytes).to_string())
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_keep_the_contract() {
        let dir = tempfile::tempdir().unwrap();
        crate::check_contract(&FileRecords::open(dir.path()));
    }

    #[test]
    fn a_listing_has_the_files_of_earlier_versions_and_no_leftovers() {
        let dir = tempfile::tempdir().unwrap();
        let records = FileRecords::open(dir.path());
        records.create("a/b", b"new").unwrap();
        for file in ["invitations.json", "config.toml", "records/a/.tmp1"] {
            fs::write(dir.path().join(file), "old").unwrap();
        }
        assert_eq!(records.list("").unwrap(), ["a/b", "invitations.json"]);
        assert_eq!(records.get("invitations.json").unwrap().unwrap().bytes, b"old");
    }
}
