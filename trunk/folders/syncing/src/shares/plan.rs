//! Decides which files to copy into a space, and which copies to end. No IO.
//!
//! A copy's version id is its original's, masked with the share's id. So the versions themselves
//! record what was delivered, and a version that a member wrote never counts as a copy.

use rhizome_files::{FileId, Kind, RelPath, Version, VersionId, conflict_path};
use std::collections::{BTreeMap, BTreeSet};

/// The device part of the conflict name that a copy gets if a member's file has its path.
const BESIDE: &str = "original";

/// A current file of the selection.
pub(super) struct Original {
    pub version: Version,
    /// Its path in the space's folder.
    pub path: RelPath,
    /// Whether the space has, or ever had, its copy.
    pub is_delivered: bool,
}

/// A current version in the space's folder.
pub(super) struct Present {
    pub version: Version,
    /// Whether it is a copy whose original is known to have ended, or one that this share takes
    /// over from a stopped share.
    pub is_outdated: bool,
    /// The `file` of that original, unless it has expired.
    pub original_file: Option<FileId>,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Step {
    Copy { original: Box<Version>, path: RelPath, replaces: Option<Box<Version>> },
    End(VersionId),
}

/// Maps the id of an original to that of its copy, and back.
pub(super) fn mask(share: FileId, id: VersionId) -> VersionId {
    VersionId(std::array::from_fn(|at| share.0[at] ^ id.0[at]))
}

/// The files at or below `root`, with their paths in the space. Hidden files and symbolic links
/// are left out. `None` is the whole folder.
pub(super) fn select(current: Vec<Version>, root: Option<&RelPath>) -> Vec<(RelPath, Version)> {
    let place = |version: Version| {
        let path = match root {
            Some(root) if version.path == *root => root.name(),
            Some(root) => version.path.below(root)?,
            None => version.path.as_str(),
        };
        let path = RelPath::parse(path).ok().filter(|path| !path.is_hidden())?;
        (version.kind == Kind::File).then_some((path, version))
    };
    current.into_iter().filter_map(place).collect()
}

/// Whether another directory has taken the name of the shared one: some of the `copied` files are
/// now elsewhere in the folder, and none is still selected.
pub(super) fn is_replaced(
    copied: &[FileId],
    selected: &BTreeSet<FileId>,
    current: &BTreeSet<FileId>,
) -> bool {
    !copied.iter().any(|it| selected.contains(it)) && copied.iter().any(|it| current.contains(it))
}

/// The deletions come first, because they free paths.
pub(super) fn plan(share: FileId, originals: Vec<Original>, present: &[Present]) -> Vec<Step> {
    let (outdated, kept): (Vec<_>, Vec<_>) = present.iter().partition(|it| it.is_outdated);
    let by_file: BTreeMap<_, _> =
        outdated.iter().filter_map(|it| Some((it.original_file?, &it.version))).collect();
    let by_path: BTreeMap<_, _> =
        outdated.iter().map(|it| (&it.version.path, &it.version)).collect();
    let mut unused: BTreeSet<_> = outdated.iter().map(|it| it.version.id).collect();
    let same: BTreeSet<_> = kept.iter().map(|it| (&it.version.path, it.version.sha256)).collect();
    let mut taken = Taken::default();
    kept.iter().for_each(|it| taken.add(&it.version.path, it.version.kind));

    let is_due = |it: &Original| !it.is_delivered && !same.contains(&(&it.path, it.version.sha256));
    let mut due = Vec::from_iter(originals.into_iter().filter(is_due).map(|it| (it, None)));
    let mut take = |old: Option<&&Version>| {
        old.filter(|old| unused.remove(&old.id)).map(|old| Box::new(Version::clone(old)))
    };
    for (original, replaces) in &mut due {
        *replaces = take(by_file.get(&original.version.file));
    }
    for (original, replaces) in due.iter_mut().filter(|it| it.1.is_none()) {
        *replaces = take(by_path.get(&original.path));
    }
    let mut steps = Vec::from_iter(unused.into_iter().map(Step::End));
    for (Original { version, path, .. }, replaces) in due {
        let path = taken.free(&path, mask(share, VersionId(version.file.0)));
        taken.add(&path, Kind::File);
        steps.push(Step::Copy { original: Box::new(version), path, replaces });
    }
    steps
}

/// The paths that a new file cannot have.
#[derive(Default)]
struct Taken {
    files: BTreeSet<RelPath>,
    directories: BTreeSet<RelPath>,
}

impl Taken {
    fn add(&mut self, path: &RelPath, kind: Kind) {
        self.directories.extend(path.ancestors());
        let set = if kind == Kind::Directory { &mut self.directories } else { &mut self.files };
        set.insert(path.clone());
    }

    /// `wanted`, or a conflict name that stays the same for one `tag`.
    fn free(&self, wanted: &RelPath, tag: VersionId) -> RelPath {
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

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_files::{Digest, UNTIL_MAX};

    fn version(id: u8, file: u8, path: &str) -> Version {
        Version {
            id: VersionId([id; 16]),
            file: FileId([file; 16]),
            parents: Vec::new(),
            path: RelPath::parse(path).unwrap(),
            kind: Kind::File,
            content: None,
            size: 0,
            sha256: Digest([id; 32]),
            mtime_ms: 0,
            executable: false,
            private: false,
            device: String::new(),
            from_ms: 0,
            until_ms: UNTIL_MAX,
        }
    }

    fn original(id: u8, file: u8, path: &str) -> Original {
        let version = version(id, file, path);
        Original { path: version.path.clone(), version, is_delivered: false }
    }

    fn outdated(id: u8, file: Option<u8>, path: &str) -> Present {
        let original_file = file.map(|file| FileId([file; 16]));
        Present { version: version(id, id, path), is_outdated: true, original_file }
    }

    fn members(id: u8, path: &str) -> Present {
        Present { is_outdated: false, ..outdated(id, None, path) }
    }

    fn steps(originals: Vec<Original>, present: &[Present]) -> Vec<String> {
        let describe = |step| match step {
            Step::End(id) => format!("end {}", id.0[0]),
            Step::Copy { path, replaces: None, .. } => format!("add {path}"),
            Step::Copy { path, replaces: Some(old), .. } => format!("{} to {path}", old.id.0[0]),
        };
        plan(FileId([0; 16]), originals, present).into_iter().map(describe).collect()
    }

    #[test]
    fn edits_renames_and_deletions_follow() {
        let originals = vec![original(1, 1, "a"), original(2, 2, "b"), original(3, 3, "c")];
        let present =
            [outdated(7, Some(2), "a"), outdated(8, None, "c"), outdated(9, Some(4), "d")];
        assert_eq!(steps(originals, &present), ["end 9", "add a", "7 to b", "8 to c"]);
    }

    #[test]
    fn the_files_of_members_stay() {
        let originals = vec![original(1, 1, "a.txt"), original(2, 2, "b/c"), original(3, 3, "d")];
        let present = [members(7, "a.txt"), members(8, "b"), members(9, "d/e")];
        let expected = [
            "add a (conflict original 01010101).txt",
            "add c",
            "add d (conflict original 03030303)",
        ];
        assert_eq!(steps(originals, &present), expected);
    }

    #[test]
    fn a_deleted_copy_does_not_return_and_an_equal_file_is_not_doubled() {
        let deleted = Original { is_delivered: true, ..original(1, 1, "a") };
        assert!(steps(vec![deleted, original(2, 2, "b")], &[members(2, "b")]).is_empty());
    }

    #[test]
    fn the_selection_has_no_neighbours_hidden_files_or_links() {
        let mut all =
            ["t/a", "t/s/b", "t/.env", "t/.git/c", "t2/d", "t/link"].map(|it| version(1, 1, it));
        all[5].kind = Kind::Symlink;
        let paths = |root| {
            let selected = select(all.to_vec(), RelPath::parse(root).ok().as_ref());
            Vec::from_iter(selected.into_iter().map(|it| it.0.to_string()))
        };
        assert_eq!(paths("t"), ["a", "s/b"]);
        assert_eq!(paths("t/s/b"), ["b"]);
    }
}
