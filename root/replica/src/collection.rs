//! Garbage collection of attachments, checkpoints and hosted history.
//!
//! A host cannot see references, so an admin device signs what may be deleted. The engine checks
//! references, and the driver chooses when to delete. See `docs/decision/history.md`.
//!
//! In this folder:
//!
//! - `release`: the signed format
//! - `exchange`: storing and replicating releases
//! - `garbage`: what the releases allow this replica to delete
//! - `survivors`: new manifests for the blocks of released file sets that are still in use

pub(crate) mod exchange;
pub(crate) mod garbage;
pub(crate) mod release;
pub(crate) mod survivors;

use crate::collection::release::SignedRelease;
use crate::rows::space;
use crate::{ExpiredFiles, Release, Result};
use rhizome_block::{Cid, Codec, Gather, SharedSort, decode_own};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Overlay};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// A stored release, without its base.
#[derive(Clone, Debug)]
pub(crate) struct Summary {
    pub author: DeviceId,
    pub checkpoint: Option<Cid>,
    pub seen: ChainPosition,
    pub forgets: bool,
    pub sets: BTreeSet<Cid>,
    /// Its survivors are sorted by set.
    pub files: Option<ExpiredFiles>,
}

impl Summary {
    fn new(release: Release, author: DeviceId) -> Self {
        let Release { checkpoint, seen, sets, forgets, mut files, .. } = release;
        if let Some(files) = &mut files {
            files.survivors.shared_sort_by(|a, b| a.set().cmp(b.set()));
        }
        Self { author, checkpoint, seen, forgets, sets: sets.gather(), files }
    }

    /// Whether it allows the deletion of the file sets that it names.
    pub(crate) const fn releases_files(&self) -> bool {
        self.forgets && !self.is_of_attachments() || self.files.is_some()
    }

    /// See [`Release::is_of_attachments`].
    pub(crate) const fn is_of_attachments(&self) -> bool {
        self.checkpoint.is_none() && self.files.is_none()
    }
}

/// The stored releases.
#[derive(Clone, Debug, Default)]
pub(crate) struct Releases {
    stored: BTreeMap<Cid, Summary>,
    /// Whether the manifest of some survivors may be missing.
    is_relisting_due: bool,
}

impl Releases {
    /// Loads the index rows, whose signatures were verified when they were written.
    pub(crate) fn open(index: &Overlay<'_>) -> Result<Self> {
        let mut releases = Self::default();
        index.scan_prefix(&[space::RELEASE], &mut |_, bytes| {
            if let Ok(SignedRelease { release, author, .. }) = decode_own(bytes) {
                releases
                    .stored
                    .insert(Cid::of(Codec::DagCbor, bytes), Summary::new(release, author));
            }
            ControlFlow::Continue(())
        })?;
        Ok(releases)
    }

    /// Whether one of the releases `ids` names `set`.
    pub(crate) fn any_names(&self, ids: &[Cid], set: &Cid) -> bool {
        ids.iter().any(|id| self.stored[id].sets.contains(set))
    }

    /// The order index up to which a host may have pruned. Cancelled releases count too.
    pub(crate) fn pruned_up_to(&self) -> Option<u64> {
        self.stored.values().filter(|one| one.forgets).map(|one| one.seen.i).max()
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = Cid> {
        self.stored.keys().copied()
    }
}
