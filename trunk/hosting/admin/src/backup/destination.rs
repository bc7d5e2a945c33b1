//! Keeps backups from filling the host's disk, for example below an unplugged disk's mount point.

use super::folder::{Backups, LOCK};
use super::store::{Store, check_is_path};
use rhizome_api::{ApiError, Problem};
use rhizome_home::disk_space::FREE_BYTES_LOW;
use rhizome_home::platform::real_folder;
use rhizome_host::health::last_backup_in;
use rhizome_store::has_room_for;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Starts the name of an empty file in the host's folder, one for each destination. The host's
/// record is not enough: it has only the last backup, and only if the host was running.
pub(super) const MARKER: &str = "backed-up-to-";

/// Checks that `to` is new to the host in `dir`, or is still the folder that it used before.
///
/// # Errors
///
/// Fails if an earlier backup was written to `to` and no trace of it is there, and as
/// [`check_is_path`] does.
pub fn check_destination(dir: &Path, to: &Path) -> Result<(), ApiError> {
    check_is_path(to)?;
    let to = &real_folder(to);
    let has_backups = || Backups::inside(to).is_ok_and(|backups| !backups.names().is_empty());
    if to.is_file() || to.join(LOCK).exists() || has_backups() {
        return Ok(());
    }
    let was_used = marker(dir, to).exists()
        || last_backup_in(dir)?.is_some_and(|last| Path::new(&last.path).parent() == Some(to));
    if !was_used {
        return Ok(());
    }
    let message = format!(
        "cannot back up to {}: the earlier backups there have disappeared; is the disk connected?",
        to.display()
    );
    let hint = "connect the disk, or pass --new-folder to start again there";
    Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint))
}

/// Refuses to write `bytes` to `to` if the host in `dir` could run out of space. They may share a
/// disk unless one of them has enough: device numbers do not show it, as with subvolumes.
pub(super) fn check_space(dir: &Path, to: &Path, bytes: u64) -> io::Result<()> {
    let needed = bytes.saturating_add(FREE_BYTES_LOW);
    if has_room_for(dir, needed)? || has_room_for(to, needed)? {
        return Ok(());
    }
    Err(io::Error::new(ErrorKind::StorageFull, "the backup would fill the disk; use another one"))
}

/// Best effort, because the operator may have only read access to the host's folder.
pub(super) fn remember(dir: &Path, to: &Path) {
    if let Err(error) = File::create_new(marker(dir, to))
        && error.kind() != ErrorKind::AlreadyExists
    {
        tracing::warn!(%error, "cannot record the backup's destination");
    }
}

fn marker(dir: &Path, to: &Path) -> PathBuf {
    let to: PathBuf = to.components().collect();
    let hash = blake3::hash(to.as_os_str().as_encoded_bytes()).to_hex();
    dir.join(format!("{MARKER}{}", &hash[..16]))
}
