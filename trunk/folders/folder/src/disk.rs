//! The directory that a folder syncs, and the folder's local state, as the engine sees them.
//!
//! Paths are relative and in NFC; an implementation maps them to the local spelling. It never
//! follows a symbolic link, never enters another file system, and hides `.rhizome`. A path matches
//! only its exact spelling: on a case-insensitive disk that has `A`, the path `a` is absent.
//!
//! # Crashes
//!
//! Changes to files are durable after [`Disk::flush`]. Before that, a crash may undo any of them,
//! but each one entirely: a path has either its old or its new contents. The marker and the state
//! are durable when their methods return.

use crate::identity::Identity;
use crate::report::Reason;
use rhizome_files::{FolderId, Kind, RelPath, VersionId};
use std::io::Read;
use std::ops::ControlFlow;

/// The file system operations of one folder.
pub trait Disk {
    /// Reads `.rhizome/id` of the directory that is at the folder's path now. It is `None` if the
    /// directory or the marker is missing. Every round starts with this call.
    ///
    /// # Errors
    ///
    /// Fails if the marker is unreadable. The folder then pauses.
    fn marker(&mut self) -> Result<Option<Marker>, DiskError>;

    /// Writes the marker, atomically and durably. It creates `.rhizome`, but never the directory.
    ///
    /// # Errors
    ///
    /// Fails if the directory is missing or not writable.
    fn set_marker(&mut self, marker: Marker) -> Result<(), DiskError>;

    /// Opens the state file, or no bytes if there is none. The file is outside the directory, so
    /// that restoring the directory does not restore it.
    ///
    /// # Errors
    ///
    /// Fails if it exists and is unreadable.
    fn load_state(&mut self) -> Result<Box<dyn Read>, DiskError>;

    /// Appends to the state file, durably. A crash or an error may leave a prefix of `bytes`.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be written.
    fn append_state(&mut self, bytes: &[u8]) -> Result<(), DiskError>;

    /// Replaces or creates the state file with the concatenated `parts`, atomically and durably.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be written.
    fn replace_state(&mut self, parts: &mut dyn Iterator<Item = Vec<u8>>) -> Result<(), DiskError>;

    /// A new, empty scratch file outside the directory. A small folder never writes to it.
    fn scratch(&mut self) -> Box<dyn Scratch>;

    /// Visits `root` and everything below it, or the whole folder if `root` is `None`, in any
    /// order, until `visit` breaks. A scan of the whole folder first reloads the ignore rules.
    ///
    /// **The engine takes a path that is not visited as deleted**, unless it is below a
    /// [`Scanned::Skipped`] path. So report a directory as skipped if listing it fails at any
    /// point. If an ancestor of `root` is skipped, visit that ancestor. If `root` does not exist,
    /// or an ancestor is not a directory, visit nothing.
    ///
    /// # Errors
    ///
    /// Fails if the folder's own directory cannot be listed.
    fn scan(
        &mut self,
        root: Option<&RelPath>,
        visit: &mut dyn FnMut(Scanned) -> ControlFlow<()>,
    ) -> Result<(), DiskError>;

    /// What is at `path`, even if it is ignored, or `None` if nothing is.
    ///
    /// # Errors
    ///
    /// Fails if that cannot be determined, or if it is a special file.
    fn stat(&mut self, path: &RelPath) -> Result<Option<Found>, DiskError>;

    /// Whether the ignore rules match `path` or one of its ancestors. It need not exist.
    fn ignores(&mut self, path: &RelPath, kind: Kind) -> bool;

    /// Adds the text of an ignore file to the disk's own rules, in memory. Only a dry run calls it.
    fn assume_rules(&mut self, rules: &[u8]);

    /// Calls `consume` once with a file's contents or a link's target.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] if the stamp differs from `expected` before or after the call.
    fn read(
        &mut self,
        source: Source<'_>,
        expected: Stamp,
        consume: &mut dyn FnMut(&mut dyn Read),
    ) -> Result<(), DiskError>;

    /// Writes `contents` to a temporary file or link, which is durable after [`Disk::flush`] and
    /// survives restarts until it is placed or [cleared](Disk::clear_staged). The engine verifies
    /// the hash: on a mismatch, `contents` fails instead of ending.
    ///
    /// # Errors
    ///
    /// Fails if reading or writing fails, and then leaves nothing behind.
    fn stage(
        &mut self,
        id: StageId,
        attributes: Attributes,
        contents: &mut dyn Read,
    ) -> Result<(), DiskError>;

    /// Moves a staged file to `path`, creating missing ancestors, and returns what it placed. The
    /// returned stamp must not include a later write by another program.
    ///
    /// With `replaces`, the file at `path` becomes a [`Displaced`] file. If it changed between the
    /// check and the swap, the call still succeeds, and that file counts as changed.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] unless `path` has the expected stamp, or is absent if `replaces` is
    /// `None`. After any error, `path` is as it was and the file is still staged.
    fn place(
        &mut self,
        id: StageId,
        path: &RelPath,
        replaces: Option<Expected>,
    ) -> Result<Found, DiskError>;

    /// Whether a file that was staged and flushed has not been placed. After a crash, this tells
    /// the engine which contents the user has seen, so it must be exact.
    ///
    /// # Errors
    ///
    /// Fails if that cannot be determined.
    fn is_staged(&mut self, id: StageId) -> Result<bool, DiskError>;

    /// Deletes all staged files.
    ///
    /// # Errors
    ///
    /// Fails if one remains.
    fn clear_staged(&mut self) -> Result<(), DiskError>;

    /// Turns a file or link into a [`Displaced`] file.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] unless `path` has the expected stamp.
    fn remove(&mut self, path: &RelPath, expected: Expected) -> Result<(), DiskError>;

    /// Renames a file or link, creating missing ancestors, and returns what is at `to`. The paths
    /// may differ only in case. It never replaces another file.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] unless `from` has the expected stamp and `to` is absent.
    fn rename(&mut self, from: &RelPath, to: &RelPath, expected: Stamp)
    -> Result<Found, DiskError>;

    /// Creates a directory and its missing ancestors. An existing directory is not an error.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] if a file or link is in the way.
    fn create_directory(&mut self, path: &RelPath) -> Result<(), DiskError>;

    /// Like [`Disk::create_directory`], but the last directory is private from the start.
    ///
    /// # Errors
    ///
    /// [`DiskError::Changed`] if a file or link is in the way.
    fn create_private_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.create_directory(path)
    }

    /// Removes all permissions of the group and of others from a file or directory. Returns whether
    /// that changed it, which it cannot on a disk without modes, or for another user's file.
    fn make_private(&mut self, _path: &RelPath) -> bool {
        false
    }

    /// Whether every new file is private here, as with a umask of 077.
    fn creates_private(&mut self) -> bool {
        false
    }

    /// Removes an empty directory. An absent one is not an error.
    ///
    /// # Errors
    ///
    /// [`DiskError::NotEmpty`] if it contains anything, even an ignored file.
    fn remove_directory(&mut self, path: &RelPath) -> Result<(), DiskError>;

    /// Makes all staged files and all changes to the directory durable. The engine calls it twice
    /// per batch of writes: after staging and after placing.
    ///
    /// # Errors
    ///
    /// Fails if any of them may not be durable.
    fn flush(&mut self) -> Result<(), DiskError>;

    /// Lists the files that [`Disk::place`] and [`Disk::remove`] displaced, also before a restart.
    ///
    /// # Errors
    ///
    /// Fails if they cannot be listed.
    fn displaced(&mut self) -> Result<Vec<Displaced>, DiskError>;

    /// Whether a file's modification time may lag behind its writes, as on Windows. The engine then
    /// hashes each displaced file before it discards it.
    fn may_hide_writes(&self) -> bool {
        false
    }

    /// Sets the modification time of a file that still has the size and time of `expected`. Returns
    /// whether it did.
    fn set_modified(&mut self, _path: &RelPath, _expected: Stamp, _mtime_ms: i64) -> bool {
        false
    }

    /// The space that is left on the disk, if that is known.
    fn free_bytes(&mut self) -> Option<u64> {
        None
    }

    /// Deletes a displaced file. This need not be durable.
    ///
    /// # Errors
    ///
    /// Fails if it remains.
    fn discard(&mut self, id: DisplacedId) -> Result<(), DiskError>;
}

/// A temporary file for the parts of a folder's trees that are not in memory. It need not be
/// durable, and is deleted when it is dropped.
pub trait Scratch: std::fmt::Debug + Send {
    /// Writes `bytes` at `offset`, which may be beyond the end.
    ///
    /// # Errors
    ///
    /// A failure may change that range, and no other. The engine then keeps the bytes in memory.
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError>;

    /// Fills `buffer` from a range that was written. The engine verifies the bytes.
    ///
    /// # Errors
    ///
    /// Fails if the range is unreadable. The engine then recovers as from a crash.
    fn read(&mut self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError>;

    /// Discards the contents.
    fn clear(&mut self);
}

/// The contents of `.rhizome/id`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Marker {
    /// The folder that the directory belongs to.
    pub folder: FolderId,
    /// Increases with the agreed tree, so that a directory restored from a backup is recognized.
    pub counter: u64,
}

impl Marker {
    /// The marker that `folder add` writes. It matches no state, so the directory joins afresh.
    #[must_use]
    pub const fn new(folder: FolderId) -> Self {
        Self { folder, counter: 0 }
    }
}

/// The metadata that changes when a file does. Times are Unix nanoseconds.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Stamp {
    /// The length of the contents, or of a link's target.
    pub size: u64,
    /// The inode number, or 0 if the file system has no stable ones.
    pub inode: u64,
    /// The modification time.
    pub mtime_ns: i64,
    /// The status change time, or the modification time if there is none.
    pub ctime_ns: i64,
}

/// A file, link or directory on the disk.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Found {
    /// What it is.
    pub kind: Kind,
    /// Its metadata. That of a directory is not used.
    pub stamp: Stamp,
    /// Which directory it is. [`Identity::UNKNOWN`] for a file or link.
    pub identity: Identity,
    /// Whether it is executable, or `None` if the file system does not store that.
    pub executable: Option<bool>,
    /// Whether its group and others have no permission, or `None` if that is unknown.
    pub private: Option<bool>,
}

/// One result of a scan.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Scanned {
    /// A path that can be synced.
    Found(RelPath, Found),
    /// The path and everything below it is unknown: it is not read, written or taken as deleted.
    /// This overrides an earlier `Found` of the same path.
    Skipped(RelPath, Reason),
    /// A name that is not a valid path, as lossy text relative to the folder.
    Unnamed(String, Reason),
}

/// A file to read.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Source<'a> {
    /// A file or link in the folder.
    Path(&'a RelPath),
    /// A displaced file or link.
    Displaced(DisplacedId),
}

/// Names a staged file. The engine draws it at random.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct StageId(pub u64);

/// Names a displaced file. The disk chooses it.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct DisplacedId(pub u64);

/// How to create a staged file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Attributes {
    /// [`Kind::File`], or [`Kind::Symlink`] if the contents are a link's target.
    pub kind: Kind,
    /// The length of the contents, for a check of the free space.
    pub size: u64,
    /// The modification time to set, in Unix milliseconds.
    pub mtime_ms: i64,
    /// Whether to make the file executable, if the file system can.
    pub executable: bool,
    /// Whether to give its group and others no permission, if the file system can.
    pub private: bool,
}

/// The file that a write displaces. The disk records these values with it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Expected {
    /// The stamp that it must have.
    pub stamp: Stamp,
    /// The version that it holds.
    pub version: VersionId,
    /// The current time, in Unix milliseconds, with [`Self::is_stranded`] in bit 62.
    pub at_ms: u64,
}

impl Expected {
    const STRANDED: u64 = 1 << 62;

    /// When the file was displaced, in Unix milliseconds.
    #[must_use]
    pub const fn time_ms(&self) -> u64 {
        self.at_ms & !Self::STRANDED
    }

    /// Whether the file left the folder before the resolution that carries its contents arrived.
    #[must_use]
    pub const fn is_stranded(&self) -> bool {
        self.at_ms & Self::STRANDED != 0
    }

    /// The same with [`Self::is_stranded`] set.
    #[must_use]
    pub const fn stranded(self) -> Self {
        Self { at_ms: self.at_ms | Self::STRANDED, ..self }
    }
}

/// A replaced or removed file. It is kept because a program may still have it open for writing.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Displaced {
    /// Its name.
    pub id: DisplacedId,
    /// Where it was.
    pub path: RelPath,
    /// The argument of the call that displaced it. The engine takes the file as changed if its
    /// size or modification time differs from this stamp's.
    pub expected: Expected,
    /// Its metadata now.
    pub found: Found,
}

/// Why a disk operation failed.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum DiskError {
    /// The path is not as the caller expected. The engine scans it again.
    #[error("the file changed during the operation")]
    Changed,
    /// The path or an ancestor differs from an existing name only in case or normalization.
    #[error("the name collides with another on this disk")]
    Collides,
    /// The file system cannot store this name or this kind of file.
    #[error("this disk cannot store the file: {0}")]
    DoesNotFit(String),
    /// The disk or the user's quota is full.
    #[error("the disk is full")]
    Full,
    /// The directory is not empty.
    #[error("the directory is not empty")]
    NotEmpty,
    /// Any other failure, with the system's message.
    #[error("{0}")]
    Other(String),
}
