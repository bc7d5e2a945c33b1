//! What the segments need of a disk.
//!
//! A [`Disk`] is one folder of files that grow at their end. [`FileDisk`] has real ones.
//! [`MemoryDisk`] forgets what was not synced when it crashes, [`FaultDisk`] fails on demand, and
//! [`WatchedDisk`] asks before every change; they serve tests and the simulator. In a browser the
//! page gives the disk (`sdk/wasm`). What the files mean is left to `segments`.

mod fault;
#[cfg(not(target_family = "wasm"))]
mod file;
mod memory;
mod watched;

pub use fault::{FaultDisk, Faults, Flip};
#[cfg(not(target_family = "wasm"))]
pub use file::{FileDisk, has_room_for, has_space_for, is_short_of_room};
pub use memory::{Crash, MemoryDisk};
pub use watched::{Change, Watch, WatchedDisk};

use std::io;

/// How close to a full disk an append may go, compared with an ordinary one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Priority {
    /// File contents stop earlier, so that documents can still be written and deleted.
    Bulk,
    /// The records that free space stop later, but leave enough for the rewrite that follows.
    Freeing,
}

/// One folder of files that grow at their end.
///
/// Nothing is durable before [`Disk::sync`] of its file and, for a file made, removed or renamed
/// since, [`Disk::sync_dir`].
pub trait Disk: Send + Sync {
    /// Makes an empty file; fails if there is one of that name.
    fn create(&self, name: &str) -> io::Result<()>;

    /// Writes `bytes` after the last byte. After an error any part of them may be there.
    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// The same for a file that takes the place of larger ones: a disk that keeps room in reserve
    /// lends some of it, or no room could be made once it is full.
    fn append_to_free_room(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.append(name, bytes)
    }

    /// Like [`Self::append`], but stops earlier or later on a disk that keeps a reserve.
    fn append_with_priority(&self, name: &str, bytes: &[u8], _: Priority) -> io::Result<()> {
        self.append(name, bytes)
    }

    /// Lets the file end at `len` already, with zeros behind what is appended. An append within
    /// them changes bytes alone and not how long the file is, so that a sync writes less. Nobody
    /// sees them before a crash; then they are part of the file. [`Disk::truncate`] takes them
    /// back.
    ///
    /// A disk that gains nothing by it does nothing.
    fn preallocate(&self, _name: &str, _len: u64) -> io::Result<()> {
        Ok(())
    }

    /// Makes everything written to the file durable. After an error nothing is known about it.
    fn sync(&self, name: &str) -> io::Result<()>;

    /// Writes the file's cached bytes to the device, so that a later sync does not delay the syncs
    /// of other files. It promises no durability, but an error counts as a failed sync.
    fn write_back(&self, _name: &str) -> io::Result<()> {
        Ok(())
    }

    /// Whether a sync makes all earlier changes durable, also those to other files and to names.
    fn syncs_in_order(&self) -> bool {
        false
    }

    /// Fills as much of `buffer` as the file holds from `offset` on; returns how much that was.
    fn read_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize>;

    /// Like [`Self::read_at`], but bypasses any cache of a remote disk, for an integrity check.
    fn read_stored_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.read_at(name, offset, buffer)
    }

    /// Bytes in the file.
    fn len(&self, name: &str) -> io::Result<u64>;

    /// Drops all bytes from `len` on.
    fn truncate(&self, name: &str, len: u64) -> io::Result<()>;

    /// The names of all files, ascending.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Removes the file.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Renames a file, replacing one that has the new name.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Makes names durable.
    fn sync_dir(&self) -> io::Result<()>;
}

/// Whether the disk, or its permissions, forbid writing.
pub(crate) fn is_write_protected(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied)
}

/// Whether the disk, or the owner's share of it, is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

#[cfg(test)]
mod tests;
