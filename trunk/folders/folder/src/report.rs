//! What the engine tells its caller: progress during a round, and the folder's state after it.

use crate::disk::DiskError;
use rhizome_files::RelPath;

/// Receives progress, and can cancel a round.
pub trait Observer {
    /// Called often, also within a large file. It must be cheap.
    fn progress(&mut self, _progress: Progress<'_>) {}

    /// Whether to end the round early. The next round continues its work.
    fn is_cancelled(&self) -> bool {
        false
    }
}

/// An observer that ignores progress and never cancels.
impl Observer for () {}

/// What a round is doing.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Progress<'a> {
    /// The scan in progress has found so many entries.
    Scanning(u64),
    /// So many more bytes of a local file were read.
    Reading(&'a RelPath, u64),
    /// So many more bytes of an incoming file were written.
    Writing(&'a RelPath, u64),
}

/// The result of a round.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Report {
    /// Why the folder does not sync, if it does not.
    pub pause: Option<Pause>,
    /// When to run the next round if nothing happens before, in Unix milliseconds. It is the
    /// round's own time if work remains. Also run one when the disk or the store changes.
    pub next_ms: u64,
    /// Whether the directory is still being matched against the folder's versions.
    pub joining: bool,
    /// The files and links that are in sync, or were until their latest change.
    pub files: u64,
    /// Their total size.
    pub bytes: u64,
    /// Local changes that are not saved yet, other than skipped and held ones.
    pub to_save: u64,
    /// Incoming changes that are not applied yet, including those whose contents have not arrived.
    pub to_write: u64,
    /// Local deletions that wait for a [`Decision`](crate::Decision).
    pub held_local: u64,
    /// Incoming deletions that wait for one.
    pub held_incoming: u64,
    /// The paths whose [`Reason::is_failure`]. See [`Engine::skipped`](crate::Engine::skipped).
    pub failed: u64,
    /// What this round did.
    pub done: Done,
}

impl Report {
    /// Whether the engine has nothing left to do by itself. Paths may still be skipped or held.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.pause.is_none() && self.to_save == 0 && self.to_write == 0
    }
}

/// Counts of one round's work.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Done {
    /// Local changes that became versions.
    pub saved: u64,
    /// Local deletions that ended versions.
    pub ended: u64,
    /// Files, links and directories that were written or renamed on the disk.
    pub written: u64,
    /// Those that were removed from the disk.
    pub removed: u64,
    /// Pairs of concurrent versions that became one.
    pub merged: u64,
    /// Conflict copies that were made.
    pub conflicts: u64,
}

/// Why a folder does not sync. The engine tries again by itself.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Pause {
    /// The directory or its marker is missing.
    #[error("the directory or its `.rhizome/id` is missing; the disk may not be mounted")]
    MarkerMissing,
    /// The directory, the marker or the state cannot be read or written.
    #[error("cannot access the directory or its sync state: {0}")]
    Disk(DiskError),
    /// The replica has not received the folder's history yet.
    #[error("this device has not received all of the folder's history yet")]
    Incomplete,
    /// This device no longer belongs to the identity or space.
    #[error("this device was removed from the identity or space")]
    Removed,
    /// The replica cannot be read or written.
    #[error("cannot access the folder's versions: {0}")]
    Store(String),
}

/// A path that is not in sync.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Skipped {
    /// The path, or the id of an invalid version. It may contain control characters.
    pub path: String,
    /// Why.
    pub reason: Reason,
}

/// Why a path is not in sync.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Reason {
    /// An ignore rule matches it.
    #[error("matches an ignore rule")]
    Ignored,
    /// It is outside the selected paths.
    #[error("not selected on this device")]
    NotSelected,
    /// It is a device, socket or pipe.
    #[error("not a regular file, directory or symbolic link")]
    Special,
    /// It is a mount point.
    #[error("on another file system")]
    OtherFileSystem,
    /// It cannot be read or listed.
    #[error("cannot be read: {0}")]
    Unreadable(String),
    /// It cannot be written or removed.
    #[error("cannot be written: {0}")]
    Unwritable(String),
    /// Its name is not UTF-8, or is not a valid path for another reason.
    #[error("invalid name: {0}")]
    InvalidName(String),
    /// Its name differs from another only in case or normalization.
    #[error("the name differs from another only in case or Unicode normalization")]
    Collides,
    /// This file system cannot store it.
    #[error("this disk cannot store it: {0}")]
    DoesNotFit(String),
    /// There is no space for it.
    #[error("not enough disk space")]
    Full,
    /// The pod cannot store or read its contents, or they do not match their hash.
    #[error("cannot transfer the contents: {0}")]
    Content(String),
    /// Its contents have not arrived.
    #[error("waiting for the contents from another device")]
    ContentMissing,
    /// It is a SQLite database that is open.
    #[error("the SQLite database is in use; it syncs once it is closed")]
    DatabaseInUse,
    /// It is the `-wal`, `-shm` or `-journal` file of a SQLite database.
    #[error("a temporary file of a SQLite database")]
    DatabaseJournal,
    /// It is a link or has a hidden name, and the folder is in a space.
    #[error("symbolic links and hidden names do not sync in a space")]
    NotInSpaces,
    /// It was changed locally, and this device may not write to the space.
    #[error("changed on this device, which can only read the space; move it out of the folder")]
    ReadOnly,
    /// It was changed locally, and the directory only receives.
    #[error("changed in a receive-only directory; move it out of the folder")]
    ReceiveOnly,
    /// It was changed, moved or deleted elsewhere, and the directory only sends.
    #[error("changed or deleted on another device; this directory only sends")]
    ChangedElsewhere,
    /// It changes so often that its next version is delayed.
    #[error("changes too often; its next version is delayed")]
    RateLimited,
    /// It was deleted elsewhere, but contains files that are not synced.
    #[error("deleted on another device, but contains files that are not synced")]
    NotEmpty,
    /// A version document is invalid, for example because its path leaves the folder.
    #[error("invalid version: {0}")]
    InvalidVersion(String),
}

impl Reason {
    /// Whether the user expects the path to sync and it does not, as opposed to being left out on
    /// purpose or being on its way.
    #[must_use]
    pub fn is_failure(&self) -> bool {
        match self {
            Self::Ignored
            | Self::NotSelected
            | Self::Special
            | Self::OtherFileSystem
            | Self::ContentMissing
            | Self::DatabaseJournal
            | Self::NotInSpaces
            | Self::RateLimited
            | Self::ChangedElsewhere
            | Self::NotEmpty => false,
            Self::Unreadable(_)
            | Self::Unwritable(_)
            | Self::InvalidName(_)
            | Self::Collides
            | Self::DoesNotFit(_)
            | Self::Full
            | Self::Content(_)
            | Self::DatabaseInUse
            | Self::ReadOnly
            | Self::ReceiveOnly
            | Self::InvalidVersion(_) => true,
        }
    }

    /// Whether rules or the selection leave the path out. Its deletion then does not propagate,
    /// even after the rules change back.
    pub(crate) fn is_exclusion(&self) -> bool {
        matches!(
            self,
            Self::Ignored | Self::NotSelected | Self::NotInSpaces | Self::DatabaseJournal
        )
    }

    /// The reason for a failed write.
    pub(crate) fn of_write(error: DiskError) -> Self {
        match error {
            DiskError::Collides => Self::Collides,
            DiskError::DoesNotFit(why) => Self::DoesNotFit(why),
            DiskError::Full => Self::Full,
            DiskError::NotEmpty => Self::NotEmpty,
            DiskError::Changed | DiskError::Other(_) => Self::Unwritable(error.to_string()),
        }
    }
}

/// What syncing would do, from [`Engine::preview`](crate::Engine::preview).
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Preview {
    /// The files and links that would change, by path.
    pub actions: Vec<Planned>,
    /// How many are equal on both sides.
    pub unchanged: u64,
    /// The paths that would not sync.
    pub skipped: Vec<Skipped>,
}

/// One line of a [`Preview`].
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Planned {
    /// The file or link.
    pub path: RelPath,
    /// What would happen to it.
    pub action: Action,
    /// The size of the contents concerned.
    pub bytes: u64,
}

/// What joining a folder would do to a path.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Action {
    /// The local file is new and would be saved.
    Upload,
    /// The file exists only in the folder and would be written.
    Download,
    /// The local file is an earlier version and would be updated or renamed.
    Update,
    /// The contents differ, and both would stay.
    Conflict,
    /// The local file was deleted from the folder. Its removal would wait for a decision.
    Hold,
}
