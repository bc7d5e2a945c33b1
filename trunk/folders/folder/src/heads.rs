//! The current versions of a folder, summarized and indexed by path, id and file.

use crate::tree::{ancestors, below};
use rhizome_files::{Digest, FileId, Kind, RelPath, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// The part of a version that planning needs. The rest is looked up when a file changes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Summary {
    pub id: VersionId,
    pub file: FileId,
    pub kind: Kind,
    pub sha256: Digest,
    pub executable: bool,
}

impl Summary {
    pub fn of(version: &Version) -> Self {
        let Version { id, file, kind, sha256, executable, .. } = *version;
        Self { id, file, kind, sha256, executable }
    }

    pub fn is_directory(&self) -> bool {
        self.kind == Kind::Directory
    }

    pub fn holds(&self, kind: Kind, sha256: Digest) -> bool {
        self.kind == kind && (self.is_directory() || self.sha256 == sha256)
    }
}

/// Current versions that cannot all be on one disk.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Contest {
    /// Two versions of one file, or at one path, in id order.
    Pair(VersionId, VersionId),
    /// A file or link whose path is also a directory.
    InTheWay(VersionId),
}

/// The current versions.
#[derive(Debug, Default)]
pub(crate) struct Heads {
    /// Each list is in id order and not empty.
    by_path: BTreeMap<RelPath, Vec<Summary>>,
    by_id: BTreeMap<VersionId, RelPath>,
    by_file: BTreeSet<(FileId, VersionId)>,
    /// Every version that is part of a contest, and possibly some that no longer are.
    contested: BTreeSet<VersionId>,
    /// Not part of [`Summary`], because the agreed tree stores that.
    private: BTreeSet<VersionId>,
}

impl Heads {
    /// Adds a version that is not present.
    pub fn insert(&mut self, path: &RelPath, head: Summary) {
        assert!(self.by_id.insert(head.id, path.clone()).is_none(), "{} is a head", head.id);
        self.by_file.insert((head.file, head.id));
        let list = self.by_path.entry(path.clone()).or_insert_with(|| Vec::with_capacity(1));
        list.insert(list.partition_point(|other| other.id < head.id), head);

        let mut suspects: Vec<_> = self.of_file(head.file).take(2).collect();
        suspects.push(head.id);
        for at in ancestors(path).chain([path.as_str()]) {
            let others = self.at(at).iter().take(2);
            let is_suspect = |other: &&Summary| at == path.as_str() || !other.is_directory();
            suspects.extend(others.filter(is_suspect).map(|other| other.id));
        }
        suspects.sort_unstable();
        suspects.dedup();
        suspects.retain(|id| self.contest(*id).is_some());
        self.contested.extend(suspects);
    }

    pub fn remove(&mut self, id: VersionId) -> Option<(RelPath, Summary)> {
        let path = self.by_id.remove(&id)?;
        let list = self.by_path.get_mut(&path).expect("the indexes agree");
        let head = list.remove(list.partition_point(|other| other.id < id));
        if list.is_empty() {
            self.by_path.remove(&path);
        }
        self.by_file.remove(&(head.file, id));
        self.contested.remove(&id);
        self.private.remove(&id);
        Some((path, head))
    }

    /// Records that a version that is present is private.
    pub fn mark_private(&mut self, id: VersionId) {
        self.private.insert(id);
    }

    pub fn is_private(&self, id: VersionId) -> bool {
        self.private.contains(&id)
    }

    pub fn paths(&self) -> &BTreeMap<RelPath, Vec<Summary>> {
        &self.by_path
    }

    pub fn at(&self, path: &str) -> &[Summary] {
        self.by_path.get(path).map_or(&[], Vec::as_slice)
    }

    pub fn get(&self, id: VersionId) -> Option<(&RelPath, Summary)> {
        let path = self.by_id.get(&id)?;
        let list = self.at(path.as_str());
        Some((path, list[list.partition_point(|other| other.id < id)]))
    }

    pub fn contains(&self, id: VersionId) -> bool {
        self.by_id.contains_key(&id)
    }

    /// The current versions of a file, in id order.
    pub fn of_file(&self, file: FileId) -> impl Iterator<Item = VersionId> {
        let all = (file, VersionId([0; 16]))..=(file, VersionId([u8::MAX; 16]));
        self.by_file.range(all).map(|(_, id)| *id)
    }

    pub fn has_below(&self, directory: &RelPath) -> bool {
        below(&self.by_path, directory).next().is_some()
    }

    /// The contest to resolve first, of those that keep a version off the disk.
    pub fn contest(&self, id: VersionId) -> Option<Contest> {
        let (path, head) = self.get(id)?;
        let rivals = self.at(path.as_str());
        // Resolving a file may move it away from a contested path.
        if let Some(pair) = rivals.iter().take(2).chain([&head]).find_map(|one| self.fork(one)) {
            return Some(pair);
        }
        let is_directory = || rivals.iter().any(Summary::is_directory) || self.has_below(path);
        match (rivals.iter().find(|rival| !rival.is_directory()), rivals) {
            (Some(file), _) if is_directory() => {
                Some(self.fork(file).unwrap_or(Contest::InTheWay(file.id)))
            }
            (_, [lower, higher, ..]) => Some(Contest::Pair(lower.id, higher.id)),
            _ => None,
        }
    }

    /// The contests to resolve. One may be listed several times.
    pub fn contests(&mut self) -> Vec<Contest> {
        let suspects = self.contested.iter();
        let found = suspects.filter_map(|id| Some((*id, self.contest(*id)?)));
        let contests;
        (self.contested, contests) = found.unzip();
        contests
    }

    fn fork(&self, head: &Summary) -> Option<Contest> {
        let mut ids = self.of_file(head.file);
        Some(Contest::Pair(ids.next()?, ids.next()?))
    }
}
