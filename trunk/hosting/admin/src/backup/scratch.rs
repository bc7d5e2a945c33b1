//! Temporary folders in the host's `run`, which can hold a tenant's keys.
//!
//! A backup locks a file in its folder. A folder whose lock is free belongs to a killed backup.

use super::{failed, names, remove};
use rhizome_api::ApiError;
use rhizome_bucket::unique_name;
use rhizome_store::create_private_folder;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

const PREFIX: &str = "backup-";
const LOCK: &str = "lock";

/// Deleted on drop.
pub(super) struct Scratch {
    folder: PathBuf,
    _lock: File,
}

impl Scratch {
    pub(super) fn new(dir: &Path) -> Result<Self, ApiError> {
        loop {
            let folder = dir.join("run").join(format!("{PREFIX}{}", unique_name()));
            create_private_folder(&folder).map_err(failed("create", &folder))?;
            // Until it is locked, another backup can take the folder for stale and delete it.
            match open_lock(&folder).and_then(|file| file.lock().map(|()| file)) {
                Ok(_lock) if folder.join(LOCK).exists() => return Ok(Self { folder, _lock }),
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return Err(failed("lock", &folder)(error));
                }
                _ => {}
            }
        }
    }

    /// An unused path inside the folder.
    pub(super) fn path(&self) -> PathBuf {
        self.folder.join("files")
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // The next run tries again.
        let _ = remove(&self.folder);
    }
}

/// Best effort, because the operator may have only read access to the host's folder.
pub(super) fn remove_stale(dir: &Path) {
    let run = dir.join("run");
    let is_unique = |it: &str| it.len() == 32 && it.bytes().all(|byte| byte.is_ascii_hexdigit());
    for name in names(&run).unwrap_or_default() {
        let folder = run.join(&name);
        if name.strip_prefix(PREFIX).is_some_and(is_unique)
            && fs::symlink_metadata(&folder).is_ok_and(|it| it.is_dir())
            && let Err(error) = remove_if_unlocked(&folder)
        {
            tracing::warn!(%error, %name, "cannot delete the scratch folder of an earlier backup");
        }
    }
}

fn remove_if_unlocked(folder: &Path) -> io::Result<()> {
    let file = open_lock(folder)?;
    if file.try_lock().is_ok() {
        remove(folder)?;
    }
    Ok(())
}

fn open_lock(folder: &Path) -> io::Result<File> {
    File::options().create(true).read(true).append(true).open(folder.join(LOCK))
}
