//! Files in synced folders, as every device and authorized app sees them.
//!
//! These methods act on version documents, not on a disk: see `docs/format/files.md`. `folder` is
//! a folder's name or id. A `path` is relative to the folder and separated by `/`; an empty one
//! means the whole folder.

use crate::Durability;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The length of every part of an upload, and the most that `files.read` returns at once.
pub const PART_BYTES: usize = 63 * 16 * 1024 - 64;

/// A folder of an identity or a space.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FolderInfo {
    /// The id, which is derived from the name.
    pub id: String,
    /// The name.
    pub name: String,
    /// Whether its Markdown files are the documents of `notes`.
    pub notes: bool,
    /// The retention of ended versions, in days.
    pub keep_days: u32,
}

/// The folders that the caller may read.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FoldersAnswer {
    /// Sorted by name.
    pub folders: Vec<FolderInfo>,
}

/// Creates a folder without syncing it to a disk. An existing folder is returned unchanged.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesCreateRequest")]
pub struct CreateRequest {
    /// The name.
    pub name: String,
}

/// What an entry is.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FileKind")]
pub enum Kind {
    /// A regular file.
    #[default]
    File,
    /// A directory.
    Directory,
    /// A symbolic link. Its contents are the target.
    Symlink,
}

/// One version of a file, or a directory.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FileEntry")]
pub struct Entry {
    /// The path.
    pub path: String,
    /// What it is.
    pub kind: Kind,
    /// The version id. Empty for a directory that exists only because it contains files.
    pub version: String,
    /// The versions that this one replaced.
    pub parents: Vec<String>,
    /// The length of the contents.
    pub bytes: u64,
    /// SHA-256 of the contents, in lowercase hex. Empty for a directory.
    pub sha256: String,
    /// The modification time.
    pub mtime_ms: i64,
    /// Whether the file is executable.
    pub executable: bool,
    /// The name of the device that wrote the version.
    pub device: String,
    /// When the version was written, by that device's clock.
    pub from_ms: u64,
    /// When it was replaced or deleted. Null while it is current.
    #[serde(default)]
    pub until_ms: Option<u64>,
}

/// Lists a directory.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesListRequest")]
pub struct ListRequest {
    /// The folder.
    pub folder: String,
    /// The directory. Defaults to the top of the folder.
    #[serde(default)]
    pub path: String,
    /// List every version below it, instead of its direct children.
    #[serde(default)]
    pub recursive: bool,
    /// List it as it was at this time.
    #[serde(default)]
    pub at_ms: Option<u64>,
    /// Maximum number of paths. Default 1,000, maximum 10,000.
    #[serde(default)]
    pub limit: Option<u64>,
    /// The `next` value of the previous page.
    #[serde(default)]
    pub after: Option<String>,
}

/// Lists the versions of a file, or the deleted files at or below a path.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesPageRequest")]
pub struct PageRequest {
    /// The folder.
    pub folder: String,
    /// The path. For `files.trash` it defaults to the whole folder.
    #[serde(default)]
    pub path: String,
    /// Maximum number of entries. Default 1,000, maximum 10,000.
    #[serde(default)]
    pub limit: Option<u64>,
    /// The `next` value of the previous page.
    #[serde(default)]
    pub after: Option<String>,
}

/// A page of entries.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesPage")]
pub struct Page {
    /// A listing is in path order, and repeats a path whose concurrent versions no pod has
    /// resolved yet. History and trash are newest first.
    pub entries: Vec<Entry>,
    /// The cursor of the next page, if there is one.
    #[serde(default)]
    pub next: Option<String>,
    /// In history and trash, the ids of the versions whose contents no device stores any more.
    /// Only a pod reports them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<String>,
    /// The ids of the versions that only their owner may access on a disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private: Vec<String>,
}

/// Looks up one path or one version.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct StatRequest {
    /// The folder.
    pub folder: String,
    /// The path. Required without `version`.
    #[serde(default)]
    pub path: String,
    /// A version id. With `path`, a unique prefix of an id in its history is enough.
    #[serde(default)]
    pub version: Option<String>,
    /// Look the path up as it was at this time.
    #[serde(default)]
    pub at_ms: Option<u64>,
}

/// Reads a range of a version's contents, fetching them from other devices if necessary.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesReadRequest")]
pub struct ReadRequest {
    /// The folder.
    pub folder: String,
    /// The version id, or `PACK.NUMBER` for a part of a pack of thumbnails or text.
    pub version: String,
    /// The position of the first byte.
    #[serde(default)]
    pub offset: u64,
    /// Maximum number of bytes.
    #[serde(default)]
    pub length: Option<u64>,
}

/// A range of contents. It ends at the next multiple of 1,032,128 bytes at the latest.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesReadAnswer")]
pub struct ReadAnswer {
    /// The bytes, in base64.
    pub data: String,
    /// The offset of the following byte. Null at the end of the file.
    #[serde(default)]
    pub next: Option<u64>,
}

/// Stores one part of a large file. Parts can be sent in any order, and sent again.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UploadRequest {
    /// The folder.
    pub folder: String,
    /// Exactly 1,032,128 bytes, in base64.
    pub data: String,
}

/// A stored part.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UploadAnswer {
    /// The token to pass to `files.put` on this device.
    pub part: String,
}

/// Writes a file, or creates a directory.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PutRequest {
    /// The folder.
    pub folder: String,
    /// The path.
    pub path: String,
    /// The version that the caller read and now replaces. Without it, the path must be free. If
    /// the file has changed since, both versions stay, and a pod that syncs the folder merges them
    /// or makes a conflict copy.
    #[serde(default)]
    pub base: Option<String>,
    /// The beginning of the contents: tokens from `files.upload`, in order.
    #[serde(default)]
    pub parts: Vec<String>,
    /// The rest of the contents, in base64: at most 1,032,128 bytes.
    #[serde(default)]
    pub data: String,
    /// Create a directory instead of a file.
    #[serde(default)]
    pub directory: bool,
    /// Store a photo or video without its location, or fail if that cannot be removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_location: bool,
    /// The modification time. Defaults to now.
    #[serde(default)]
    pub mtime_ms: Option<i64>,
    /// The durability level that the version must reach. Defaults to `local`.
    #[serde(default)]
    pub wait: Option<Durability>,
    /// Timeout for `wait`, in milliseconds.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
}

/// Moves or renames a file or a directory. It never replaces a file, and an interrupted request
/// can be repeated.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesMoveRequest")]
pub struct MoveRequest {
    /// The folder.
    pub folder: String,
    /// The current path.
    pub path: String,
    /// The new path.
    pub to: String,
}

/// Moves a file or a directory to the trash.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesDeleteRequest")]
pub struct DeleteRequest {
    /// The folder.
    pub folder: String,
    /// The path.
    pub path: String,
    /// Delete only this version, and fail if it is no longer current.
    #[serde(default)]
    pub base: Option<String>,
    /// Required for a directory that is not empty.
    #[serde(default)]
    pub recursive: bool,
}

/// Restores files by writing new versions. Files that were added or renamed later stay. Without
/// `version` and `at_ms`, it restores the deleted files at or below the path.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesRestoreRequest")]
pub struct RestoreRequest {
    /// The folder.
    pub folder: String,
    /// A file or a directory. Defaults to the whole folder, or to the path of `version`.
    #[serde(default)]
    pub path: String,
    /// The version to restore. With `path`, a unique prefix of an id in its history is enough.
    #[serde(default)]
    pub version: Option<String>,
    /// Restore the versions that were current at this time.
    #[serde(default)]
    pub at_ms: Option<u64>,
    /// Report the result without writing anything.
    #[serde(default)]
    pub dry_run: bool,
}

/// What a move, a deletion or a restore changed.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "FilesChanged")]
pub struct Changed {
    /// The number of files and directories that changed, or would in a dry run.
    pub changed: u64,
    /// The first 1,000 of their paths. For a move, the new ones.
    pub paths: Vec<String>,
    /// The number of files that a restore left alone, because they already had those contents.
    pub unchanged: u64,
    /// Whether this was a dry run.
    pub dry_run: bool,
}
