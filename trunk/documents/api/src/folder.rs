//! Syncing folders with directories on the pod's computer. Their files are in [`crate::files`].
//!
//! `folder` is a folder's name or id, or the absolute path of its directory. Without a top-level
//! `space`, it may be any folder that this pod syncs, if only one matches.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Starts to sync a directory. If a folder with that name exists, the directory joins it.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderAddRequest")]
pub struct AddRequest {
    /// The absolute path of the directory. It is created if needed.
    pub dir: String,
    /// The folder's name. Defaults to the directory's.
    #[serde(default)]
    pub name: Option<String>,
    /// Sync its Markdown files with the documents of `notes`.
    #[serde(default)]
    pub notes: bool,
    /// Write only these paths to this disk. Defaults to all.
    #[serde(default)]
    pub only: Vec<String>,
    /// Report what the first sync would do, without changing anything.
    #[serde(default)]
    pub dry_run: bool,
    /// The directions in which it syncs. Defaults to its present mode, or else to `two-way`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<Mode>,
}

/// The directions in which a directory syncs.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FolderMode")]
pub enum Mode {
    /// Changes are sent and received.
    #[default]
    TwoWay,
    /// Local changes are sent, and the directory's files are never changed.
    SendOnly,
    /// Changes are received, and local ones are listed as unsaved.
    ReceiveOnly,
    /// Like `send-only`, but local deletions do not spread.
    UploadOnly,
}

impl Mode {
    /// Its name in JSON and in flags.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::TwoWay => "two-way",
            Self::SendOnly => "send-only",
            Self::ReceiveOnly => "receive-only",
            Self::UploadOnly => "upload-only",
        }
    }

    /// Whether it is the default.
    #[must_use]
    pub const fn is_two_way(&self) -> bool {
        matches!(self, Self::TwoWay)
    }

    /// Whether incoming changes never reach the directory.
    #[must_use]
    pub const fn only_sends(self) -> bool {
        matches!(self, Self::SendOnly | Self::UploadOnly)
    }
}

/// The folder that was added. Its first sync continues in the background.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderAddAnswer")]
pub struct AddAnswer {
    /// Its status.
    pub folder: FolderStatus,
    /// Whether the folder existed already.
    pub joined: bool,
    /// What the first sync would do. Present only in a dry run.
    #[serde(default)]
    pub preview: Option<Preview>,
}

/// What the first sync of a directory would do, in numbers of files.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderPreview")]
pub struct Preview {
    /// Files that would be saved as new versions.
    pub upload: u64,
    /// Their size.
    pub upload_bytes: u64,
    /// Files that would be written to the directory.
    pub download: u64,
    /// Their size.
    pub download_bytes: u64,
    /// Files that are the same on both sides.
    pub equal: u64,
    /// Files that match an older version, and would be updated.
    pub stale: u64,
    /// Files that were deleted elsewhere, and would wait for `folder.confirm`.
    pub deleted: u64,
    /// Files that differ on both sides, and would get a conflict copy.
    pub conflicts: u64,
    /// Files in the directory that differ from the folder, and would stay so because of the mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsynced: Option<u64>,
    /// Whether the directory and the folder both have files, but none in common, and have not
    /// synced before. Ask the user before adding it, unless the user chose the folder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unrelated: bool,
}

/// Names one folder.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FolderRequest {
    /// The folder.
    pub folder: String,
}

/// Requests the status of one folder, or of all that this pod syncs.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderStatusRequest")]
pub struct StatusRequest {
    /// The folder. Defaults to all.
    #[serde(default)]
    pub folder: Option<String>,
}

/// The status of some folders.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderListAnswer")]
pub struct ListAnswer {
    /// The identity's folders, then those of its spaces, each sorted by name.
    pub folders: Vec<FolderStatus>,
    /// The deleted folders that `folder.undelete` can restore. Only `folder.list` has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deleted: Vec<FolderStatus>,
}

/// A folder, and how it syncs on this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FolderStatus {
    /// The id, which is unique within its identity or space.
    pub id: String,
    /// The name.
    pub name: String,
    /// The id of its space, if it is in one.
    #[serde(default)]
    pub space: Option<String>,
    /// The name of that space.
    #[serde(default)]
    pub space_name: Option<String>,
    /// Whether its Markdown files are the documents of `notes`.
    pub notes: bool,
    /// The retention of ended versions, in days.
    pub keep_days: u32,
    /// Why old versions cannot expire now, if this device has tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiry_waits: Option<String>,
    /// Its directory. Null if this device does not sync it.
    #[serde(default)]
    pub dir: Option<String>,
    /// The paths that are written to this disk. Empty means all.
    pub only: Vec<String>,
    /// The directions in which the directory syncs. Absent means `two-way`.
    #[serde(default, skip_serializing_if = "Mode::is_two_way")]
    pub mode: Mode,
    /// The contents that this pod leaves to its peers, if any. Only `folder.status` counts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remote: Option<RemoteFiles>,
    /// Its thumbnails and text, if it has files for that. Only `folder.status` reports them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub derived: Option<DerivedFiles>,
    /// What it is doing.
    pub state: State,
    /// Why it is paused, unless the user paused it.
    #[serde(default)]
    pub reason: Option<String>,
    /// What to do about that.
    #[serde(default)]
    pub hint: Option<String>,
    /// The scan or transfer in progress.
    #[serde(default)]
    pub progress: Option<Progress>,
    /// The number of files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The number of changes that are still to be saved or written.
    pub pending: u64,
    /// The number of conflict copies.
    pub conflicts: u64,
    /// The paths of up to 100 of them, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflict_paths: Vec<String>,
    /// Deletions that wait for `folder.confirm` or `folder.restore`.
    #[serde(default)]
    pub held: Option<HeldDeletions>,
    /// The first 1,000 paths that are not synced, failures first.
    pub skipped: Vec<Skipped>,
    /// The number of all such paths.
    pub skipped_count: u64,
    /// Whether changes are noticed at once. If not, the directory is scanned every minute.
    pub watching: bool,
    /// A risk of the directory's file system, and how to avoid it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_warning: Option<String>,
    /// When the last scan finished.
    #[serde(default)]
    pub scanned_ms: Option<u64>,
}

/// The files of a folder that lack a thumbnail or text. They sync like all others.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DerivedFiles {
    /// Files that this pod is about to decode.
    pub waiting: u64,
    /// Why it does not decode them now.
    #[serde(default)]
    pub paused: Option<String>,
    /// Files that their decoder refused.
    pub damaged: u64,
    /// Files that exceed a limit of size, memory or time.
    pub too_large: u64,
    /// The programs that other files need.
    pub missing_programs: Vec<MissingProgram>,
}

/// A program without which some files have no thumbnail or text.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct MissingProgram {
    /// `ffmpeg`, `heif-convert` or `pdftotext`.
    pub program: String,
    /// The Debian package that has it.
    pub package: String,
    /// The number of files that wait for it.
    pub files: u64,
}

/// The versions of a folder whose contents are fetched on demand. Backups and the directories of
/// other devices do not count as copies.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RemoteFiles {
    /// Files that are neither in this pod nor synced with its disk.
    pub files: u64,
    /// How many of those only one device is known to store.
    pub files_with_one_copy: u64,
    /// Ended versions that only one other device is known to store.
    pub old_with_one_copy: u64,
    /// Versions that no device is known to store.
    pub unavailable: u64,
}

/// Reads or sets the size of this pod's cache of file contents.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderCacheRequest")]
pub struct CacheRequest {
    /// The new size.
    #[serde(default)]
    pub limit_bytes: Option<u64>,
    /// Keep all files and versions in this pod instead.
    #[serde(default)]
    pub keep_all: bool,
}

/// The file contents in this pod, for all of its identities and spaces.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderCacheAnswer")]
pub struct CacheAnswer {
    /// The size of the cache. Null if the pod keeps everything.
    #[serde(default)]
    pub limit_bytes: Option<u64>,
    /// The contents in the cache. Files in transfer and last copies can exceed the limit.
    pub cached_bytes: u64,
    /// The contents that no limit applies to, such as those without a cloud peer.
    pub kept_bytes: u64,
    /// Whether any contents are fetched on demand.
    pub on_demand: bool,
}

/// What a folder is doing.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FolderState")]
pub enum State {
    /// This device does not sync it.
    #[default]
    Remote,
    /// The directory is being scanned.
    Scanning,
    /// Changes are being saved or written.
    Syncing,
    /// The directory and this pod agree, except for skipped paths and held deletions.
    Idle,
    /// The user paused it, or it cannot continue: see `reason`.
    Paused,
}

/// The progress of one phase of a sync.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderProgress")]
pub struct Progress {
    /// The phase.
    pub phase: Phase,
    /// Files done.
    pub done: u64,
    /// Files in all, or 0 if that is not known yet.
    pub total: u64,
    /// Bytes done.
    pub bytes: u64,
    /// Bytes in all, or 0 if that is not known yet.
    pub total_bytes: u64,
}

/// A phase of a sync.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FolderPhase")]
pub enum Phase {
    /// Listing and hashing the directory.
    #[default]
    Scanning,
    /// Saving changed files as versions.
    Uploading,
    /// Writing versions to the directory.
    Downloading,
}

/// Deletions that are held because there are unusually many, or because a directory joined.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct HeldDeletions {
    /// Files that are gone from this disk, and still exist on other devices.
    pub outgoing: u64,
    /// Files that were deleted elsewhere, and are still on this disk.
    pub incoming: u64,
    /// The first 100 of their paths.
    pub paths: Vec<String>,
}

/// A path that is not synced.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderSkipped")]
pub struct Skipped {
    /// The path within the folder. Invalid UTF-8 is replaced.
    pub path: String,
    /// Why.
    pub reason: String,
    /// Whether this is a failure, rather than a rule such as skipping sockets.
    pub failed: bool,
}

/// Scans now, and waits until each folder is idle or paused. It does not wait for other devices.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderWaitRequest")]
pub struct WaitRequest {
    /// The folder. Defaults to all that this pod syncs.
    #[serde(default)]
    pub folder: Option<String>,
    /// Fail with `RZ-0107` after this many milliseconds. By default there is no timeout.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
    /// Wait as a backup does: only while this device's changes are being saved, and at most ten
    /// minutes. `timeout_ms` does not apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_saving: bool,
}

/// Progress while waiting.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[schemars(rename = "FolderWaitEvent")]
pub enum WaitEvent {
    /// A scan or transfer advanced.
    Progress {
        /// The folder's name.
        folder: String,
        /// How far it is.
        progress: Progress,
    },
}

/// Selects the paths that are written to this disk. It deletes nothing on other devices.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct OnlyRequest {
    /// The folder.
    pub folder: String,
    /// Files and directories within the folder. Empty means all.
    pub paths: Vec<String>,
    /// Also leave out files that then have one copy, on a cloud peer.
    #[serde(default)]
    pub force: bool,
}

/// Sets the retention of ended versions, for all devices.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderKeepRequest")]
pub struct KeepRequest {
    /// The folder.
    pub folder: String,
    /// The number of days, from 1 to 36,500.
    pub days: u32,
}

/// Turns a vault on or off for all devices, and moves notes into or out of it.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderNotesRequest")]
pub struct NotesRequest {
    /// The folder.
    pub folder: String,
    /// `false` turns its notes into ordinary files, and `true` its Markdown files into notes. This
    /// device must sync the folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// The ids or document paths of notes to move into the vault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<String>,
    /// Also move in every note that is in no vault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub add_all: bool,
    /// The notes to take out. They stay notes, and their files go to the folder's trash.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remove: Vec<String>,
}

/// Changes a folder's name on all devices. Its id and its directories stay.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderRenameRequest")]
pub struct RenameRequest {
    /// The folder.
    pub folder: String,
    /// The new name.
    pub name: String,
}

/// Deletes a folder. Every device stops syncing it, and keeps the files on its disk.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderDeleteRequest")]
pub struct DeleteRequest {
    /// The folder. For `folder.purge`, it may be deleted already.
    pub folder: String,
    /// Report the result without changing anything.
    #[serde(default)]
    pub dry_run: bool,
}

/// The folder that was deleted.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderDeleteAnswer")]
pub struct DeleteAnswer {
    /// Its status before the deletion.
    pub folder: FolderStatus,
    /// The number of its files that are in no synced directory on this device.
    pub files_not_here: u64,
    /// The versions that were deleted. Only `folder.purge` deletes any.
    #[serde(default)]
    pub expired: Option<ExpireAnswer>,
    /// Whether nothing was changed.
    pub dry_run: bool,
}

/// Deletes ended versions for good, on all devices, without waiting for the retention.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderExpireRequest")]
pub struct ExpireRequest {
    /// The folder.
    pub folder: String,
    /// Only the versions of deleted files.
    #[serde(default)]
    pub trash: bool,
    /// Only the versions that ended at least this many milliseconds ago.
    #[serde(default)]
    pub older_than_ms: Option<u64>,
    /// Report the result without changing anything.
    #[serde(default)]
    pub dry_run: bool,
}

/// The versions that were deleted.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderExpireAnswer")]
pub struct ExpireAnswer {
    /// Their number.
    pub versions: u64,
    /// The size of the contents that no other version of the folder has.
    pub bytes: u64,
    /// Why this device may not delete versions. It still frees contents that expired earlier.
    #[serde(default)]
    pub refused: Option<String>,
    /// Why the space is not freed yet. The pod keeps trying.
    #[serde(default)]
    pub waiting: Option<String>,
    /// Whether nothing was changed.
    pub dry_run: bool,
}

/// Cancels held deletions: the files return to this disk, or to the other devices.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FolderRestoreRequest")]
pub struct RestoreRequest {
    /// The folder.
    pub folder: String,
    /// Only the deletions at or below this path. Defaults to all.
    #[serde(default)]
    pub path: String,
    /// Report the result without changing anything.
    #[serde(default)]
    pub dry_run: bool,
}
