//! File permissions and times, which differ between systems.

use std::fs::Metadata;
use std::io;
use std::path::Path;

pub(crate) use rhizome_home::platform::create_private_file as create_private;

/// Replaces a file atomically with the one that `write` creates. It keeps its owner, also if root
/// replaces it.
pub(crate) fn replace_keeping_owner(
    path: &Path,
    write: &dyn Fn(&Path) -> io::Result<()>,
) -> io::Result<()> {
    #[cfg(unix)]
    if let Ok(old) = path.metadata() {
        use std::fs;
        use std::os::unix::fs::{MetadataExt, lchown};
        let mut name = path.as_os_str().to_owned();
        name.push(".next");
        let new = Path::new(&name);
        write(new)?;
        let owned = match fs::symlink_metadata(new)?.uid() == old.uid() {
            true => Ok(()),
            false => lchown(new, Some(old.uid()), Some(old.gid())),
        };
        owned.and_then(|()| fs::rename(new, path)).inspect_err(|_| _ = fs::remove_file(new))?;
        return path.parent().map_or(Ok(()), rhizome_store::sync_folder);
    }
    write(path)
}

/// The file's number, and the Unix time in nanoseconds of its last change. On Unix, no program can
/// set that time back.
pub(crate) fn last_change(metadata: &Metadata) -> Option<(u64, u128)> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        let ns = i128::from(metadata.ctime()) * 1_000_000_000 + i128::from(metadata.ctime_nsec());
        Some((metadata.ino(), u128::try_from(ns).ok()?))
    }
    #[cfg(not(unix))]
    {
        Some((0, metadata.modified().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?.as_nanos()))
    }
}
