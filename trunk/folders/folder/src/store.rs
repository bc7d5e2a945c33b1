//! The versions of one folder and their contents, as the engine sees them.
//!
//! A store only keeps what it is given. The engine chooses ids and parents, resolves concurrent
//! versions, and verifies contents.

use crate::report::Pause;
use rhizome_files::{BlobRef, ExpiredVersion, RelPath, Version, VersionId};
use std::io::Read;

/// The replica's view of one folder.
pub trait Store {
    /// Whether the folder can sync now. Every round starts with this call, so it must be cheap.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed.
    fn status(&mut self) -> Result<Status, StoreError>;

    /// Whether a connected peer has history that this replica is still receiving. Only a join asks,
    /// in each of its rounds. It may wait for a peer that is connecting.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed.
    fn is_behind(&mut self) -> Result<bool, StoreError>;

    /// Visits every current version, and every invalid document, in any order. Afterwards,
    /// [`Store::changes`] reports what changed since this call began.
    ///
    /// # Errors
    ///
    /// Fails unless it visited all of them.
    fn current(&mut self, visit: &mut dyn FnMut(Update)) -> Result<(), StoreError>;

    /// Visits every ended version, in any order. The engine calls it only to join a folder.
    ///
    /// # Errors
    ///
    /// Fails unless it visited all of them.
    fn ended(&mut self, visit: &mut dyn FnMut(Version)) -> Result<(), StoreError>;

    /// Visits the records that expiry left, in any order. The engine calls it only to join a
    /// folder, after [`Store::ended`].
    ///
    /// # Errors
    ///
    /// Fails unless it visited all of them.
    fn expired(&mut self, visit: &mut dyn FnMut(ExpiredVersion)) -> Result<(), StoreError>;

    /// The present state of each version that changed since the last call, or `None` if the store
    /// has lost track and the engine must call [`Store::current`] again.
    ///
    /// The result never contains only part of a batch, and is never older than a commit that has
    /// returned. It may repeat updates, and may include or omit the engine's own changes.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read.
    fn changes(&mut self) -> Result<Option<Vec<Update>>, StoreError>;

    /// Reads one version, current or ended. It sees every commit that has returned.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read. Never report that as [`Lookup::Missing`].
    fn lookup(&mut self, id: VersionId) -> Result<Lookup, StoreError>;

    /// Whether all of a version's contents are on this device. If they are not, the store starts
    /// fetching them, and does not wait. It is not called for empty contents.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read.
    fn has_content(&mut self, version: &Version) -> Result<bool, StoreError>;

    /// Whether a version's contents are on this device or could be fetched, without fetching them.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read.
    fn keeps_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        self.has_content(version)
    }

    /// Whether a new version of a file with the same contents can refer to those of `version`.
    ///
    /// # Errors
    ///
    /// Fails if the replica cannot be read.
    fn can_reuse_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        self.keeps_content(version)
    }

    /// Streams a version's contents. It is not called for empty contents.
    ///
    /// # Errors
    ///
    /// [`StoreError::Content`] if they cannot be read.
    fn read(&mut self, version: &Version) -> Result<Box<dyn Read + '_>, StoreError>;

    /// Stores contents of `size` bytes for a version at `path`, reading `contents` to its end. They
    /// need only be durable once a commit refers to them, which may never happen. It is not called
    /// for empty contents.
    ///
    /// # Errors
    ///
    /// [`StoreError::Content`] if `contents` fails or is too large, [`StoreError::Full`] if there
    /// is no space for it. The engine then continues with other files.
    fn write(
        &mut self,
        path: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError>;

    /// Like [`Store::write`], for the file that is at `path` on the disk. A store without room may
    /// rely on that file instead of copying it.
    ///
    /// # Errors
    ///
    /// As for [`Store::write`].
    fn write_file(
        &mut self,
        path: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        self.write(path, size, contents)
    }

    /// Applies `changes` in order, durably, in as few batches as the replica allows. Each change is
    /// atomic; an error or a crash may leave any prefix applied. Ended versions get `now_ms` as
    /// their `until`, unless it is lower already.
    ///
    /// Afterwards, also after a restart, [`Store::lookup`] finds each added version by its id.
    ///
    /// # Errors
    ///
    /// Fails unless all changes are durable. The engine then recovers as from a crash.
    fn commit(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError>;

    /// Whether a commit would merge this new file into the note at its path, instead of making a
    /// conflict copy. It reads `contents` to their end, and stores nothing. Only a join asks.
    ///
    /// # Errors
    ///
    /// As for [`Store::write`].
    fn would_merge(
        &mut self,
        _path: &RelPath,
        _mtime_ms: i64,
        contents: &mut dyn Read,
    ) -> Result<bool, StoreError> {
        let read = std::io::copy(contents, &mut std::io::sink());
        read.map(|_| false).map_err(|error| StoreError::Content(error.to_string()))
    }
}

/// Whether a store can be synced with.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Status {
    /// It can.
    Ready,
    /// It cannot, usually because of [`Pause::Incomplete`] or [`Pause::Removed`].
    Paused(Pause),
}

/// The state of one version document.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Update {
    /// A valid version, current or ended.
    Version(Box<Version>),
    /// The document is no longer current: it ended, was deleted or vanished. The engine finds out
    /// which with [`Store::lookup`].
    Gone(VersionId),
    /// The document is not a valid version. It is listed and otherwise ignored.
    Invalid {
        /// The document's id.
        id: String,
        /// What is wrong with it.
        reason: String,
    },
}

/// What a store knows about a version id.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Lookup {
    /// The version, current or ended.
    Found(Box<Version>),
    /// Its tombstone: the version ended and expired.
    Expired,
    /// Nothing, or an invalid document. A restore or a quarantine makes versions vanish.
    Missing,
}

/// Versions to add and to end, atomically.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Change {
    /// At most two new versions. Adding a version that exists must not make it current again.
    pub add: Vec<Version>,
    /// The versions to end, which were current a moment ago. A parent that is not listed here is
    /// not written. Skip one whose document no longer exists.
    pub end: Vec<VersionId>,
}

/// Why a store operation failed.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum StoreError {
    /// One file's contents cannot be read or stored. Other files are not affected.
    #[error("{0}")]
    Content(String),
    /// The pod's disk is full.
    #[error("the pod's disk is full")]
    Full,
    /// The replica cannot be read or written. The folder pauses and tries again.
    #[error("{0}")]
    Unavailable(String),
}
