//! Search inside files in a pod (`docs/format/search.md`).
//!
//! A folder's `catalog` follows its versions and derived text. `plan` compares it with the stored
//! `segment`s of the text index, which a `folder` updates before each query. `method` runs the
//! query over all folders that the caller may read.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns timers and tasks")]

mod catalog;
mod excerpt;
mod folder;
mod format;
mod method;
mod plan;
mod reader;
mod segment;

use rhizome_node::Features;

/// Registers `files.search`.
pub fn register(features: &mut Features) {
    features.add_state(folder::Folders::default());
    rhizome_node::add_methods! { features;
        plain FilesSearch => method::search;
    }
}
