//! Summaries of versions, in the order of their paths and ids.

use crate::heads::Summary;
use crate::paged::{PagedMap, path_of};
use rhizome_files::{RelPath, VersionId};

/// A key ends with a NUL and the version's id.
const SUFFIX_BYTES: usize = 1 + size_of::<VersionId>();

#[derive(Debug)]
pub(crate) struct ByPath(PagedMap);

impl ByPath {
    pub const fn new(map: PagedMap) -> Self {
        Self(map)
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn insert(&mut self, path: &RelPath, version: Summary) {
        self.0.insert(&key(path, version.id), &version.pack());
    }

    pub fn remove(&mut self, path: &RelPath, id: VersionId) {
        self.0.remove(&key(path, id));
    }

    pub fn get(&self, path: &RelPath, id: VersionId) -> Option<Summary> {
        self.0.get(&key(path, id), |mut value| Summary::unpack(&mut value))
    }

    pub fn at(&self, path: &str) -> impl Iterator<Item = Summary> + use<'_> {
        self.0.at(path, |_, mut value| Summary::unpack(&mut value))
    }

    pub fn has_below(&self, directory: &RelPath) -> bool {
        self.0.below(directory, |_, _| ()).next().is_some()
    }

    /// The paths at and below `root`, or all of them, each with at least one version.
    pub fn within(
        &self,
        root: Option<&RelPath>,
    ) -> impl Iterator<Item = (RelPath, Vec<Summary>)> + use<'_> {
        let records = self.0.within(root, |key, mut value| {
            (path_of(&key[..key.len() - SUFFIX_BYTES]), Summary::unpack(&mut value))
        });
        let mut records = records.peekable();
        std::iter::from_fn(move || {
            let (path, first) = records.next()?;
            let mut versions = vec![first];
            while let Some((_, version)) = records.next_if(|(next, _)| *next == path) {
                versions.push(version);
            }
            Some((path, versions))
        })
    }
}

fn key(path: &RelPath, id: VersionId) -> Vec<u8> {
    [path.as_str().as_bytes(), &[0], &id.0].concat()
}
