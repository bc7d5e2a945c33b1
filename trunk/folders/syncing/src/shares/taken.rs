//! Finds a path for a copy that no other file of the space has. No IO.

use rhizome_files::{Kind, RelPath, VersionId, conflict_path};
use std::collections::BTreeSet;

/// The device part of the conflict name that a copy gets if a member's file has its path.
const BESIDE: &str = "original";

/// The paths that a new file cannot have.
#[derive(Default)]
pub(super) struct Taken {
    files: BTreeSet<RelPath>,
    directories: BTreeSet<RelPath>,
}

impl Taken {
    pub fn add(&mut self, path: &RelPath, kind: Kind) {
        self.directories.extend(path.ancestors());
        let set = if kind == Kind::Directory { &mut self.directories } else { &mut self.files };
        set.insert(path.clone());
    }

    /// `wanted`, or a conflict name that stays the same for one `tag`.
    pub fn free(&self, wanted: &RelPath, tag: VersionId) -> RelPath {
        let is_blocked = wanted.ancestors().any(|above| self.files.contains(&above));
        let top = RelPath::parse(wanted.name()).ok().filter(|_| is_blocked);
        let wanted = top.as_ref().unwrap_or(wanted);
        let (mut path, mut tag) = (wanted.clone(), u128::from_be_bytes(tag.0));
        while self.files.contains(&path) || self.directories.contains(&path) {
            path = conflict_path(wanted, BESIDE, VersionId(tag.to_be_bytes()));
            tag = tag.wrapping_add(1 << 96);
        }
        path
    }
}
