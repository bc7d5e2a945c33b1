//! File, power and memory calls that differ between Linux, macOS and Windows.
//!
//! Each function has the same meaning on every system. It leaves names, formats and the order of
//! writes to its callers. Calls that exist only on Windows are in the module `windows`.
#![expect(clippy::disallowed_methods, reason = "IO shell: wraps system calls")]

#[cfg(any(windows, test))]
mod access_list;
mod platform;
#[cfg(test)]
mod tests;

#[cfg(windows)]
pub use platform::windows;

use platform::system;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Identifies one state of a file, also if a program has set its modification time back.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct LastChange {
    /// The inode number or file id.
    pub file: u64,
    /// When its contents or metadata last changed.
    pub at: SystemTime,
}

/// Makes a file's contents and metadata durable. Use it instead of [`File::sync_all`], which fails
/// on macOS if the file system cannot flush the drive, as on some SMB shares.
///
/// # Errors
///
/// Fails if the disk reports an error. Windows needs a file that is open for writing.
pub fn sync_file(file: &File) -> io::Result<()> {
    system::or_weaker_sync(file, file.sync_all())
}

/// Like [`sync_file`], but may leave out the file's times.
///
/// # Errors
///
/// Fails if the disk reports an error.
pub fn sync_data(file: &File) -> io::Result<()> {
    system::or_weaker_sync(file, file.sync_data())
}

/// Syncs one file of a batch. It is durable after the next [`sync_file`] or [`sync_folder`] on the
/// same disk, so that macOS flushes the drive's cache once per batch.
///
/// # Errors
///
/// Fails if the disk reports an error.
pub fn write_back(file: &File) -> io::Result<()> {
    system::write_back(file)
}

/// Makes the names in a folder durable.
///
/// # Errors
///
/// Fails if the folder is missing, or the disk reports an error.
pub fn sync_folder(path: &Path) -> io::Result<()> {
    system::sync_folder(path)
}

/// Like [`std::fs::rename`]. On Windows it retries for about a second while another program, such
/// as a virus scanner, has one of the files open.
///
/// # Errors
///
/// Returns the error of the last attempt.
pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    system::rename(from.as_ref(), to.as_ref())
}

/// Like [`Path::canonicalize`], in the spelling of [`plain_path`].
///
/// # Errors
///
/// Fails if the path does not exist.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    path.canonicalize().map(plain_path)
}

/// Removes the `\\?\` prefix of Windows, unless the path would then name another file.
#[must_use]
pub fn plain_path(path: PathBuf) -> PathBuf {
    system::plain_path(path)
}

/// The current state of the file at `path`. It does not follow a link.
///
/// # Errors
///
/// Fails if the file is missing or inaccessible.
pub fn last_change(path: &Path) -> io::Result<LastChange> {
    system::last_change(path)
}

/// Whether users other than the owner and the administrators have access to a file or folder.
///
/// # Errors
///
/// Fails if its permissions are unreadable.
pub fn is_open_to_others(path: &Path) -> io::Result<bool> {
    system::is_open_to_others(path)
}

/// Creates a file that must not exist, for reading and writing, and for its owner alone.
///
/// # Errors
///
/// Fails if it exists or cannot be created, but not if the disk stores no permissions.
pub fn create_private_file(path: &Path) -> io::Result<File> {
    system::create_private_file(File::options().read(true).write(true).create_new(true), path)
}

/// Creates a folder and its missing ancestors, for their owner alone.
///
/// # Errors
///
/// Fails if one cannot be created, but not if the disk stores no permissions.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    system::create_private_folder(path)
}

/// Whether the computer may run on a battery. True if the system does not report it.
#[must_use]
pub fn has_battery() -> bool {
    system::has_battery()
}

/// The bytes of memory that this process occupies.
#[must_use]
pub fn memory_used() -> Option<u64> {
    system::memory_used()
}

/// The bytes of memory that the computer has.
#[must_use]
pub fn memory_total() -> Option<u64> {
    system::memory_total()
}
