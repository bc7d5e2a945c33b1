//! File versions as documents: their fields, paths and names.
//!
//! A synced folder is a [`Folder`] document and a collection of [`Version`] documents in the
//! reserved app [`APP`]. This crate defines both and validates what other devices wrote. It leaves
//! storage to `rhizome-handlers` and sync decisions to `rhizome-folder`. See
//! `docs/format/files.md`.
//!
//! [`pack`] has the thumbnails, dates and text that pods derive from files.
//!
//! [`safe_path()`] and [`unhidden`] check the paths that importers read and that documents name.

mod conflict;
mod decode;
mod expired;
mod folder;
mod hidden;
mod id;
pub mod media;
mod note_scope;
pub mod pack;
mod path;
mod safe_path;
mod version;

pub use conflict::{NAME_BYTES_MAX, conflict_path};
pub use decode::DecodeError;
pub use expired::{ExpiredVersion, Fingerprint};
pub use folder::{
    Folder, FolderName, FolderNameError, KEEP_DAYS_DEFAULT, KEEP_DAYS_MAX, distinguish,
};
pub use hidden::{is_hidden, unhidden};
pub use id::{Digest, FileId, FolderId, IdError, VersionId, derive as derive_id};
pub use note_scope::{IN_VAULT, NoteScope, VAULT_MARK};
pub use path::{PATH_BYTES_MAX, PathError, RelPath, STATE_DIRECTORY, nfc};
pub use rhizome_schema::BlobRef;
pub use safe_path::{UnsafePath, safe_path};
pub use version::{Kind, PARENTS_MAX, UNTIL_MAX, Version};

/// The reserved app that holds folders and their versions.
pub const APP: &str = "org.rhizome.files";

/// The collection of [`Folder`] documents.
pub const FOLDERS: &str = "folders";

/// The collection of the pod's own app whose documents are a vault's Markdown files.
pub const NOTES: &str = "notes";

/// The field of a note that lists the link targets which a share has merged into its text.
pub const RECEIVED_TARGETS: &str = "receivedTargets";

/// The field that is `true` in a note whose file only its owner may read.
pub const PRIVATE_NOTE: &str = "private";

/// The field `v` of folder and version documents.
pub const FORMAT_VERSION: i64 = 1;

#[cfg(test)]
mod tests;
