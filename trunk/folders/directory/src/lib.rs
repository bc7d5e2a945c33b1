//! A synced directory on disk: scanning, watching, ignore rules and safe writes.
//!
//! [`Directory`] implements [`rhizome_folder::Disk`], and leaves all sync decisions to that crate.
//! `docs/format/folder-directory.md` describes the files that it keeps in `.rhizome`.

#![expect(clippy::disallowed_methods, reason = "IO shell: owns the files of a synced folder")]

mod directory;
mod displaced;
mod error;
mod flush;
mod marker;
mod names;
mod platform;
mod read;
mod root;
mod rules;
mod scan;
mod scratch;
mod staging;
pub mod state;
mod watch;
mod write;

#[cfg(test)]
mod tests;

pub use directory::Directory;
pub use flush::sync_paths;
pub use marker::{read_marker, remove_marker, remove_marker_keeping};
pub use root::may_lose_writes;
pub use rules::{DEFAULT_RULES, IGNORE_FILE};
pub use watch::Changes;
