//! What a store needs that differs between operating systems: reading and writing at a position,
//! and locking a file.
//!
//! It leaves names, formats and order of writes to its callers.

use crate::disk::is_write_protected;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;

pub use rhizome_system::sync_folder;
pub(crate) use rhizome_system::{
    create_private_file as create_file, create_private_folder as create_folder,
};

/// Why a lock file could not be taken.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LockError {
    /// Another process, or another place in this one, holds it.
    #[error("it is in use by another process")]
    Held,
    /// The disk refused.
    #[error("cannot access the lock file")]
    Disk {
        /// What the disk said.
        source: io::Error,
    },
}

/// Opens `path` for reading and writing, or for reading where writing is forbidden, so that a
/// read-only disk can still be read.
pub(crate) fn open_file(path: &Path) -> io::Result<File> {
    let opened = OpenOptions::new().read(true).write(true).open(path);
    match opened {
        Err(error) if is_write_protected(&error) => OpenOptions::new().read(true).open(path),
        opened => opened,
    }
}

/// Bytes that may still be written to the disk of `folder`.
///
/// # Errors
///
/// Fails if the free space cannot be measured.
pub fn free_bytes(folder: &Path) -> io::Result<u64> {
    fs4::available_space(folder)
}

/// Bytes that the disk of `folder` has.
pub(crate) fn total_bytes(folder: &Path) -> io::Result<u64> {
    fs4::total_space(folder)
}

/// Whether this process may open no more than `spare` further files, as far as the system says.
#[must_use]
pub fn is_short_of_descriptors(spare: u64) -> bool {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, getrlimit};
        use std::os::fd::AsRawFd;
        // The lowest number that is free is given out, so all below it are in use.
        match (File::open("/"), getrlimit(Resource::Nofile).current) {
            (Ok(lowest), Some(limit)) => {
                u64::from(lowest.as_raw_fd().unsigned_abs()).saturating_add(spare) >= limit
            }
            (Ok(_), None) => false,
            (Err(error), _) => is_out_of_descriptors(&error),
        }
    }
    #[cfg(not(unix))]
    {
        let _ = spare;
        false
    }
}

/// Whether something failed because this process, or the system, has too many files open.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    /// `ENFILE` and `EMFILE`, the same on every Unix.
    const NUMBERS: [i32; 2] = [23, 24];
    cfg!(unix) && error.raw_os_error().is_some_and(|number| NUMBERS.contains(&number))
}

/// Whether an open file is in some folder, as far as the system says.
pub(crate) fn has_name(file: &File) -> bool {
    // Whoever is told a file's times has Linux note them at the next write: 60 µs for each sync.
    #[cfg(target_os = "linux")]
    let names = {
        use rustix::fs::{AtFlags, StatxFlags, statx};
        statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::NLINK).ok().map(|found| found.stx_nlink)
    };
    #[cfg(all(unix, not(target_os = "linux")))]
    let names = file.metadata().ok().map(|found| std::os::unix::fs::MetadataExt::nlink(&found));
    #[cfg(not(unix))]
    let names = file.metadata().ok().map(|_| 1);
    names != Some(0)
}

/// Fills as much of `buffer` as the file holds from `offset` on; returns how much that was.
pub(crate) fn read_at(file: &File, mut offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match system::read_some_at(file, offset, &mut buffer[filled..]) {
            Ok(0) => break,
            Ok(bytes) => {
                filled += bytes;
                offset += bytes as u64;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

/// Writes all of `bytes` at `offset`.
pub(crate) fn write_at(file: &File, mut offset: u64, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match system::write_some_at(file, offset, bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => {
                bytes = &bytes[written..];
                offset += written as u64;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Takes the lock file `path`, creating it first. The lock lasts as long as the returned file; the
/// operating system releases it when the process dies, however it dies.
pub(crate) fn lock_file(path: &Path) -> Result<File, LockError> {
    let file = match create_file(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => open_file(path),
        created => created,
    };
    let file = file.map_err(|source| LockError::Disk { source })?;
    system::try_lock(&file)?;
    Ok(file)
}

/// Gives a lock back. Closing the file is not enough while another thread starts a process: that
/// has a copy of every descriptor for a moment, and with it the lock.
pub(crate) fn unlock_file(file: &File) {
    // If it fails, closing does it a little later.
    let _ = file.unlock();
}

fn try_lock(file: &File) -> Result<(), LockError> {
    match file.try_lock() {
        Ok(()) => Ok(()),
        Err(std::fs::TryLockError::WouldBlock) => Err(LockError::Held),
        Err(std::fs::TryLockError::Error(source)) => Err(LockError::Disk { source }),
    }
}

#[cfg(unix)]
mod system {
    pub(super) use super::try_lock;
    use std::fs::File;
    use std::io;
    use std::os::unix::fs::FileExt;

    pub(super) fn read_some_at(file: &File, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        file.read_at(buffer, offset)
    }

    pub(super) fn write_some_at(file: &File, offset: u64, bytes: &[u8]) -> io::Result<usize> {
        file.write_at(bytes, offset)
    }
}

#[cfg(windows)]
mod system {
    pub(super) use super::try_lock;
    use std::fs::File;
    use std::io;
    use std::os::windows::fs::FileExt;

    pub(super) fn read_some_at(file: &File, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        match file.seek_read(buffer, offset) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(0),
            read => read,
        }
    }

    pub(super) fn write_some_at(file: &File, offset: u64, bytes: &[u8]) -> io::Result<usize> {
        file.seek_write(bytes, offset)
    }
}
