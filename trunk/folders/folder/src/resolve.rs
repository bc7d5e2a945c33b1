//! Resolves concurrent versions. The result depends only on the versions, never on the device or
//! its clock, so racing pods write the same documents.

use crate::store::Change;
use rhizome_files::{BlobRef, Digest, FileId, Kind, RelPath, UNTIL_MAX, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The most ancestors of one version that are searched for a common one.
const ANCESTORS_MAX: usize = 4096;

/// Two current versions of one file or at one path.
#[derive(Debug)]
pub(crate) struct Pair {
    pub lower: Version,
    pub higher: Version,
    /// Their nearest common ancestors. There are several only after racing resolutions.
    pub bases: Vec<Version>,
}

/// What happens to the contents of a [`Pair`].
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Contents {
    Lower,
    Higher,
    Merged { content: Option<BlobRef>, size: u64, sha256: Digest },
    Both,
}

impl Pair {
    /// Finds the common ancestors with `lookup`.
    pub fn new<E>(
        lower: Version,
        higher: Version,
        lookup: &mut dyn FnMut(VersionId) -> Result<Option<Version>, E>,
    ) -> Result<Self, E> {
        let is_equal = lower.has_same_contents(&higher)
            && (&lower.path, lower.executable) == (&higher.path, higher.executable);
        if is_equal {
            return Ok(Self { lower, higher, bases: Vec::new() });
        }
        let same_file = lower.file == higher.file;
        let mut ours = ancestry(&lower, same_file, &BTreeMap::new(), lookup)?;
        let theirs = ancestry(&higher, same_file, &ours, lookup)?;
        let common: Vec<_> = theirs.into_keys().filter(|id| ours.contains_key(id)).collect();
        let mut older = BTreeSet::new();
        let mut queue: Vec<_> = common.iter().flat_map(|id| &ours[id].parents).collect();
        while let Some(id) = queue.pop() {
            if older.insert(*id) {
                queue.extend(ours.get(id).into_iter().flat_map(|version| &version.parents));
            }
        }
        let nearest = common.iter().filter(|id| !older.contains(id));
        let bases = nearest.filter_map(|id| ours.remove(id)).collect();
        Ok(Self { lower, higher, bases })
    }

    /// Decides the contents, unless that takes a text merge against every base.
    pub fn contents(&self) -> Option<Contents> {
        let Self { lower, higher, bases } = self;
        let is_unchanged = |side| bases.iter().all(|base| base.has_same_contents(side));
        let is_text = |version: &Version| {
            version.kind == Kind::File && version.size <= crate::MERGE_BYTES_MAX
        };
        let both_directories = [lower.kind, higher.kind] == [Kind::Directory; 2];
        if both_directories || lower.has_same_contents(higher) {
            Some(Contents::Lower)
        } else if bases.is_empty() {
            Some(Contents::Both)
        } else if is_unchanged(higher) {
            Some(Contents::Lower)
        } else if is_unchanged(lower) {
            Some(Contents::Higher)
        } else if bases.iter().chain([lower, higher]).all(is_text) {
            None
        } else {
            Some(Contents::Both)
        }
    }

    /// The path of the result: a rename applies, and of two renames that of the lower id.
    pub fn path(&self) -> &RelPath {
        &self.side(|version| &version.path).path
    }

    /// The change that replaces the pair.
    pub fn resolve(&self, contents: Contents, now_ms: u64) -> Change {
        let Self { lower, higher, bases } = self;
        let mut result = Version {
            file: lower.file,
            parents: vec![lower.id, higher.id],
            path: self.path().clone(),
            executable: self.side(|version| &version.executable).executable,
            private: lower.private || higher.private,
            ..if contents == Contents::Higher { higher.clone() } else { lower.clone() }
        };
        if lower.kind == Kind::Directory && lower.file != higher.file {
            // Under either id, its links and shares would publish the other's files.
            result.file = FileId::split_from(lower.id);
        }
        let mut copy = None;
        match contents {
            Contents::Lower | Contents::Higher => {}
            Contents::Merged { content, size, sha256 } => {
                let mtime_ms = lower.mtime_ms.max(higher.mtime_ms);
                result = Version { content, size, sha256, mtime_ms, ..result };
            }
            Contents::Both => {
                let file = FileId::split_from(higher.id);
                let path = rhizome_files::conflict_path(self.path(), &higher.device, higher.id);
                let (parents, private) = (vec![higher.id], result.private);
                let version = Version { file, parents, path, private, ..higher.clone() };
                copy = Some(derived(version, now_ms));
            }
        }
        if copy.is_some() && bases.is_empty() && lower.file != higher.file {
            // Unrelated files: the one that keeps its path needs no new version.
            return Change { add: copy.into_iter().collect(), end: vec![higher.id] };
        }
        result.executable &= result.kind == Kind::File;
        let add = std::iter::once(derived(result, now_ms)).chain(copy).collect();
        Change { add, end: vec![lower.id, higher.id] }
    }

    /// The change that replaces a pair whose contents do not merge, if one of the two is empty. The
    /// other then keeps the name, and there is no conflict copy.
    pub fn drop_empty(&self, now_ms: u64) -> Option<Change> {
        let Self { lower, higher, bases } = self;
        let is_empty = |version: &Version| version.kind == Kind::File && version.size == 0;
        let contents = if is_empty(higher) && lower.size > 0 {
            Contents::Lower
        } else if is_empty(lower) && higher.size > 0 {
            Contents::Higher
        } else {
            return None;
        };
        Some(if !bases.is_empty() || lower.file == higher.file {
            self.resolve(contents, now_ms)
        } else if contents == Contents::Lower {
            Change { add: Vec::new(), end: vec![higher.id] }
        } else {
            // A stored change of 0.1.2 may concurrently end `higher` for a conflict copy. Without
            // a new version here, the path would then have no file.
            let kept = derived(Version { parents: vec![higher.id], ..higher.clone() }, now_ms);
            Change { add: vec![kept], end: vec![lower.id, higher.id] }
        })
    }

    /// The higher version if only it changed an attribute, and otherwise the lower.
    fn side<T: PartialEq>(&self, attribute: impl Fn(&Version) -> &T) -> &Version {
        let had = |side| self.bases.iter().any(|base| attribute(base) == attribute(side));
        if had(&self.lower) && !had(&self.higher) { &self.higher } else { &self.lower }
    }
}

/// Renames a file whose path is also a directory to its conflict name.
pub(crate) fn move_aside(file: &Version, now_ms: u64) -> Change {
    let moved = Version { parents: vec![file.id], path: file.conflict_path(), ..file.clone() };
    Change { add: vec![derived(moved, now_ms)], end: vec![file.id] }
}

/// The new file that keeps the contents of a version which loses its path.
pub(crate) fn conflict_copy(loser: Version, now_ms: u64) -> Version {
    let (file, parents) = (FileId::split_from(loser.id), vec![loser.id]);
    derived(Version { file, parents, path: loser.conflict_path(), ..loser }, now_ms)
}

/// Makes a version current, with the id that every device derives for it.
pub(crate) fn derived(version: Version, now_ms: u64) -> Version {
    Version { id: derived_id(&version), from_ms: now_ms, until_ms: UNTIL_MAX, ..version }
}

/// Whether an engine made this version, instead of reading it from a file in the folder.
pub(crate) fn is_derived(version: &Version) -> bool {
    version.id == derived_id(version)
}

fn derived_id(version: &Version) -> VersionId {
    VersionId::derived(version.file, &version.parents, &version.path, version.sha256)
}

/// `start` and its readable ancestors, nearest first, without going past those in `stop`.
fn ancestry<E>(
    start: &Version,
    same_file: bool,
    stop: &BTreeMap<VersionId, Version>,
    lookup: &mut dyn FnMut(VersionId) -> Result<Option<Version>, E>,
) -> Result<BTreeMap<VersionId, Version>, E> {
    let mut found = BTreeMap::new();
    let mut seen = BTreeSet::from([start.id]);
    let mut queue = VecDeque::from([start.clone()]);
    while let Some(version) = queue.pop_front() {
        for &parent in version.parents.iter().filter(|_| !stop.contains_key(&version.id)) {
            // A conflict copy is a new file: it must not merge back into its original.
            let is_copy = !same_file && version.file == FileId::split_from(parent);
            if !is_copy && seen.len() < ANCESTORS_MAX && seen.insert(parent) {
                queue.extend(lookup(parent)?);
            }
        }
        found.insert(version.id, version);
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(id: u8, parents: &[u8], path: &str, text: &str) -> Version {
        Version {
            id: VersionId([id; 16]),
            file: FileId([0; 16]),
            parents: parents.iter().map(|id| VersionId([*id; 16])).collect(),
            path: RelPath::parse(path).unwrap(),
            kind: Kind::File,
            content: None,
            size: text.len() as u64,
            sha256: Digest::of(text.as_bytes()),
            // The higher id has the later clock, which must not matter.
            mtime_ms: id.into(),
            executable: false,
            private: false,
            device: format!("d{id}"),
            from_ms: id.into(),
            until_ms: UNTIL_MAX,
        }
    }

    fn pair(history: &[Version], lower: Version, higher: Version) -> Pair {
        let mut lookup = |id| Ok::<_, ()>(history.iter().find(|it| it.id == id).cloned());
        Pair::new(lower, higher, &mut lookup).unwrap()
    }

    /// Resolves two children of `a.txt` with the text `base`, and compares the new versions.
    #[track_caller]
    fn check([lower, higher]: [(&str, &str); 2], expected: &[(&str, &str)]) {
        let lower = version(2, &[1], lower.0, lower.1);
        let pair =
            pair(&[version(1, &[], "a.txt", "base")], lower, version(3, &[1], higher.0, higher.1));
        let change = pair.resolve(pair.contents().unwrap_or(Contents::Both), 0);
        let added: Vec<_> = change.add.iter().map(|it| (it.path.as_str(), it.sha256)).collect();
        let expected = expected.iter().map(|(path, text)| (*path, Digest::of(text.as_bytes())));
        assert_eq!(added, expected.collect::<Vec<_>>());
        assert_eq!(change.end, [pair.lower.id, pair.higher.id]);
        let later = pair.resolve(pair.contents().unwrap_or(Contents::Both), 99);
        assert!(later.add.iter().map(|it| it.id).eq(change.add.iter().map(|it| it.id)));
    }

    #[test]
    fn equal_contents_become_one_version() {
        check([("a.txt", "new"), ("a.txt", "new")], &[("a.txt", "new")]);
    }

    #[test]
    fn a_rename_and_an_edit_both_apply() {
        check([("b.txt", "base"), ("a.txt", "new")], &[("b.txt", "new")]);
        check([("a.txt", "new"), ("b.txt", "base")], &[("b.txt", "new")]);
    }

    #[test]
    fn of_two_renames_the_lower_id_wins() {
        check([("z.txt", "base"), ("b.txt", "base")], &[("z.txt", "base")]);
    }

    #[test]
    fn of_two_edits_that_do_not_merge_the_higher_id_becomes_a_copy() {
        let expected = [("a.txt", "x"), ("a (conflict d3 03030303).txt", "y")];
        check([("a.txt", "x"), ("a.txt", "y")], &expected);
    }

    #[test]
    fn unrelated_files_on_one_path_both_stay() {
        let other = Version { file: FileId([5; 16]), ..version(3, &[], "a", "y") };
        let pair = pair(&[], version(2, &[], "a", "x"), other);
        let change = pair.resolve(pair.contents().unwrap(), 0);
        assert_eq!((change.add.len(), change.end), (1, vec![pair.higher.id]));
        assert_eq!(change.add[0].path.as_str(), "a (conflict d3 03030303)");
    }

    #[test]
    fn unrelated_directories_on_one_path_become_a_third() {
        let directory = |id| Version {
            file: FileId([id; 16]),
            kind: Kind::Directory,
            ..version(id, &[], "a", "")
        };
        let pair = pair(&[], directory(2), directory(3));
        let change = pair.resolve(pair.contents().unwrap(), 0);
        assert_eq!((change.add.len(), change.end.len()), (1, 2));
        assert!(![pair.lower.file, pair.higher.file].contains(&change.add[0].file));
    }

    #[test]
    fn contents_keep_their_path_when_an_older_pod_resolves_the_same_pair_by_id() {
        for (lower, higher) in [("", "text"), ("text", "")] {
            let other = Version { file: FileId([5; 16]), ..version(3, &[], "a", higher) };
            let pair = pair(&[], version(2, &[], "a", lower), other);
            let changes = [pair.drop_empty(0).unwrap(), pair.resolve(Contents::Both, 0)];
            let added = changes.iter().flat_map(|change| &change.add);
            let current = added
                .chain([&pair.lower, &pair.higher])
                .filter(|it| changes.iter().all(|change| !change.end.contains(&it.id)));
            let at_path: Vec<_> =
                current.filter(|it| it.path.as_str() == "a").map(|it| it.sha256).collect();
            assert_eq!(at_path, [Digest::of(b"text")]);
        }
    }

    #[test]
    fn a_conflict_copy_that_is_moved_back_does_not_merge_away() {
        let original = version(1, &[], "a", "mine");
        let copy =
            Version { file: FileId::split_from(original.id), ..version(3, &[1], "a", "mine") };
        let pair = pair(&[original], version(2, &[1], "a", "theirs"), copy);
        assert_eq!(pair.contents(), Some(Contents::Both));
    }

    #[test]
    fn only_the_nearest_common_ancestors_are_bases() {
        let history =
            [version(1, &[], "a", "1"), version(2, &[1], "a", "2"), version(3, &[1], "a", "3")];
        let bases = |lower: &[u8], higher: &[u8]| {
            let pair = pair(&history, version(8, lower, "a", "x"), version(9, higher, "a", "y"));
            pair.bases.iter().map(|base| base.id.0[0]).collect::<Vec<_>>()
        };
        assert_eq!(bases(&[2], &[3]), [1]);
        assert_eq!(bases(&[2], &[2, 3]), [2]);
        assert_eq!(bases(&[2, 3], &[2, 3]), [2, 3]);
    }

    #[test]
    fn files_over_the_size_limit_are_not_read_for_a_merge() {
        let large = Version { size: crate::MERGE_BYTES_MAX + 1, ..version(3, &[1], "a", "y") };
        let pair = pair(&[version(1, &[], "a", "base")], version(2, &[1], "a", "x"), large);
        assert_eq!(pair.contents(), Some(Contents::Both));
    }
}
