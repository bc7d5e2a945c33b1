//! The `files.*` methods, and the storage of folders and versions that folder sync shares.
//!
//! These handlers never resolve concurrent versions: a pod that syncs the folder does that.

mod attachment;
pub(crate) mod browse;
pub(crate) mod content;
pub(crate) mod edit;
mod expire;
pub(crate) mod folders;
mod lifecycle;
mod lineage;
mod lookups;
mod notes;
mod packs;
mod protected;
pub(crate) mod restore;
mod versions;
pub(crate) mod withdraw;
mod writer;

pub use attachment::read_attachment;
pub use browse::{list, stat};
pub use content::{Chunks, read_bytes, read_chunk};
pub use edit::{check_movable, copy, delete, put_chunks, rename, set_modified};
pub use expire::{Expired, Expiry};
pub use folders::{
    all_folders, find_folder, folder_id, folder_info, folder_name, folder_named, folders,
    save_folder, stored_folder,
};
pub use lifecycle::{FolderChange, change_folder, is_unchanged_since};
pub(crate) use notes::check_bindable;
pub use notes::{check_only_holder, check_vault};
pub use rhizome_files::{APP, BlobRef, ExpiredVersion};
pub use versions::{Rejected, Stored, Versions};
pub use writer::{Writer, check_direct_write, device_name};

use rhizome_api::files::{Changed, Entry, Kind as EntryKind};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Kind, RelPath, Version};

/// The most paths that a [`Changed`] names.
const CHANGED_PATHS_MAX: usize = 1_000;

/// Parses the path of a file or a directory. A trailing slash is allowed.
///
/// # Errors
///
/// Fails with `INVALID` if it is empty or unsafe.
pub fn parse_path(text: &str) -> Result<RelPath, ApiError> {
    let trimmed = text.strip_suffix('/').filter(|rest| !rest.is_empty()).unwrap_or(text);
    RelPath::parse(trimmed).map_err(|error| invalid(format!("invalid path `{text}`: {error}")))
}

/// Like [`parse_path`], but an empty path is `None`: the whole folder.
///
/// # Errors
///
/// Fails with `INVALID` if it is unsafe.
pub fn parse_scope(text: &str) -> Result<Option<RelPath>, ApiError> {
    (!text.is_empty()).then(|| parse_path(text)).transpose()
}

/// Counts a changed path in a response.
pub fn note_change(changed: &mut Changed, path: &RelPath) {
    changed.changed += 1;
    if changed.paths.len() < CHANGED_PATHS_MAX {
        changed.paths.push(path.to_string());
    }
}

/// The API form of a version.
fn entry(version: &Version) -> Entry {
    let (kind, sha256) = match version.kind {
        Kind::File => (EntryKind::File, version.sha256.to_string()),
        Kind::Symlink => (EntryKind::Symlink, version.sha256.to_string()),
        Kind::Directory => (EntryKind::Directory, String::new()),
    };
    Entry {
        path: version.path.to_string(),
        kind,
        version: version.id.to_string(),
        parents: version.parents.iter().map(ToString::to_string).collect(),
        bytes: version.size,
        sha256,
        mtime_ms: version.mtime_ms,
        executable: version.executable,
        device: version.device.clone(),
        from_ms: version.from_ms,
        until_ms: (!version.is_current()).then_some(version.until_ms),
    }
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(Problem::INVALID, message.into())
}

fn no_such_path(path: &str) -> ApiError {
    ApiError::new(Problem::FILE_NOT_FOUND, format!("the folder has no file or directory `{path}`"))
}
