//! The resolutions that are current and not on the disk yet.
//!
//! A version that a user saved is on that user's disk. A resolution may exist only in this pod,
//! with the edits that it merges, so a restore of the pod can destroy them. The displaced files
//! of its ancestors are then the last copies.

use crate::config::Config;
use crate::plan::Trees;
use crate::resolve::is_derived;
use crate::store::{Lookup, Store, StoreError};
use rhizome_files::{Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// The ids of those resolutions. It may still list some that have been written since.
#[derive(Debug, Default)]
pub(crate) struct Unwritten(BTreeSet<VersionId>);

/// For each version, the unwritten resolutions that carry its contents.
#[derive(Debug, Default)]
pub(crate) struct Successors(BTreeMap<VersionId, Vec<VersionId>>);

impl Unwritten {
    /// Considers a current version that the disk lacks.
    pub fn add(&mut self, version: &Version) {
        if !version.parents.is_empty() && is_derived(version) {
            self.0.insert(version.id);
        }
    }

    pub fn remove(&mut self, id: VersionId) {
        self.0.remove(&id);
    }

    /// Follows each resolution back to the versions that users saved. One outside the selection
    /// does not count, because it will never be written.
    pub fn successors(
        &mut self,
        trees: &Trees,
        config: &Config,
        store: &mut dyn Store,
    ) -> Result<Successors, StoreError> {
        let mut wanted = Vec::new();
        self.0.retain(|&id| {
            let Some((path, head)) = trees.heads.get(id) else { return false };
            let is_written = trees.agreed.get(path.as_str()).is_some_and(|it| it.version.id == id);
            if !is_written && config.excludes(&path, head.kind).is_none() {
                wanted.push(id);
            }
            !is_written
        });
        let mut successors = BTreeMap::<_, Vec<_>>::new();
        for resolution in wanted {
            let mut queue = vec![resolution];
            while let Some(id) = queue.pop() {
                let known = successors.entry(id).or_default();
                if known.last() != Some(&resolution) {
                    known.push(resolution);
                    if let Lookup::Found(version) = store.lookup(id)?
                        && is_derived(&version)
                    {
                        queue.extend(version.parents);
                    }
                }
            }
        }
        Ok(Successors(successors))
    }
}

impl Successors {
    /// Whether `version` is, or was resolved into, an unwritten version other than `except`.
    pub fn awaits(&self, version: VersionId, except: Option<VersionId>) -> bool {
        self.0.get(&version).is_some_and(|ids| ids.iter().any(|id| Some(*id) != except))
    }
}
