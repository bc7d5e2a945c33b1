//! The current versions of a folder, summarized and indexed by path, id and file.

use crate::by_path::ByPath;
use crate::paged::{PagedMap, path_of, take};
use crate::tree::ancestors;
use rhizome_files::{Digest, FileId, Kind, RelPath, Version, VersionId};
use std::collections::BTreeSet;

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

    /// Its bytes in a [`PagedMap`].
    pub fn pack(&self) -> Vec<u8> {
        let Self { id, file, kind, sha256, executable } = self;
        let kind = match kind {
            Kind::File => 0,
            Kind::Directory => 1,
            Kind::Symlink => 2,
        };
        [&id.0[..], &file.0, &sha256.0, &[kind, u8::from(*executable)]].concat()
    }

    /// Reverses [`Self::pack`], and advances `bytes`.
    pub fn unpack(bytes: &mut &[u8]) -> Self {
        let (id, file, sha256) = (VersionId(take(bytes)), FileId(take(bytes)), Digest(take(bytes)));
        let [kind, executable] = take(bytes);
        let kind = [Kind::File, Kind::Directory, Kind::Symlink][usize::from(kind)];
        Self { id, file, kind, sha256, executable: executable != 0 }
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
#[derive(Debug)]
pub(crate) struct Heads {
    by_path: ByPath,
    /// One byte for whether the version is private, and its path. The first is not part of
    /// [`Summary`], because the agreed tree stores that.
    by_id: PagedMap,
    /// The keys are a file id and a version id.
    by_file: PagedMap,
    /// Every version that is part of a contest, and possibly some that no longer are.
    contested: BTreeSet<VersionId>,
}

impl Heads {
    pub fn new(mut new_map: impl FnMut() -> PagedMap) -> Self {
        let (by_path, by_id, by_file) = (ByPath::new(new_map()), new_map(), new_map());
        Self { by_path, by_id, by_file, contested: BTreeSet::new() }
    }

    pub fn clear(&mut self) {
        self.by_path.clear();
        self.by_id.clear();
        self.by_file.clear();
        self.contested.clear();
    }

    /// Adds a version that is not present.
    pub fn insert(&mut self, path: &RelPath, head: Summary, is_private: bool) {
        assert!(!self.contains(head.id), "{} is a head", head.id);
        let value = [&[u8::from(is_private)], path.as_str().as_bytes()].concat();
        self.by_id.insert(&head.id.0, &value);
        self.by_file.insert([head.file.0, head.id.0].as_flattened(), &[]);
        self.by_path.insert(path, head);

        let mut suspects: Vec<_> = self.of_file(head.file).take(2).collect();
        suspects.push(head.id);
        for at in ancestors(path).chain([path.as_str()]) {
            let others = self.by_path.at(at).take(2);
            let is_suspect = |other: &Summary| at == path.as_str() || !other.is_directory();
            suspects.extend(others.filter(is_suspect).map(|other| other.id));
        }
        suspects.sort_unstable();
        suspects.dedup();
        suspects.retain(|id| self.contest(*id).is_some());
        self.contested.extend(suspects);
    }

    pub fn remove(&mut self, id: VersionId) -> Option<(RelPath, Summary)> {
        let (path, head) = self.get(id)?;
        self.by_id.remove(&id.0);
        self.by_path.remove(&path, id);
        self.by_file.remove([head.file.0, id.0].as_flattened());
        self.contested.remove(&id);
        Some((path, head))
    }

    pub fn is_private(&self, id: VersionId) -> bool {
        self.by_id.get(&id.0, |value| value[0] != 0) == Some(true)
    }

    /// The paths at and below `root`, or all of them, each with its versions in id order.
    pub fn within(
        &self,
        root: Option<&RelPath>,
    ) -> impl Iterator<Item = (RelPath, Vec<Summary>)> + use<'_> {
        self.by_path.within(root)
    }

    /// The versions at a path, in id order.
    pub fn at(&self, path: &str) -> Vec<Summary> {
        self.by_path.at(path).collect()
    }

    pub fn get(&self, id: VersionId) -> Option<(RelPath, Summary)> {
        let path = self.by_id.get(&id.0, |value| path_of(&value[1..]))?;
        let head = self.by_path.get(&path, id).expect("the indexes agree");
        Some((path, head))
    }

    pub fn contains(&self, id: VersionId) -> bool {
        self.by_id.get(&id.0, |_| ()).is_some()
    }

    /// Like [`Self::contains`], but it reads few pages if consecutive calls are in path order.
    pub fn contains_near(&self, id: VersionId, path: &RelPath) -> bool {
        self.by_path.get(path, id).is_some() || self.contains(id)
    }

    /// The current versions of a file, in id order.
    pub fn of_file(&self, file: FileId) -> impl Iterator<Item = VersionId> {
        let end = [&file.0[..], &[u8::MAX; 17]].concat();
        self.by_file.range(file.0.into(), Some(end), |key, _| VersionId(take(&mut &key[16..])))
    }

    pub fn has_below(&self, directory: &RelPath) -> bool {
        self.by_path.has_below(directory)
    }

    /// The contest to resolve first, of those that keep a version off the disk.
    pub fn contest(&self, id: VersionId) -> Option<Contest> {
        let (path, head) = self.get(id)?;
        let rivals = self.at(path.as_str());
        // Resolving a file may move it away from a contested path.
        if let Some(pair) = rivals.iter().take(2).chain([&head]).find_map(|one| self.fork(one)) {
            return Some(pair);
        }
        let is_directory = || rivals.iter().any(Summary::is_directory) || self.has_below(&path);
        match (rivals.iter().find(|rival| !rival.is_directory()), &rivals[..]) {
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
