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

pub(crate) mod exchange;
pub(crate) mod garbage;
pub(crate) mod release;

use crate::collection::release::SignedRelease;
use crate::rows::space;
use crate::{Release, Result};
use rhizome_block::{Cid, Codec, Gather, decode_own};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Overlay};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// A stored release, without its base.
#[derive(Clone, Debug)]
pub(crate) struct Summary {
    pub author: DeviceId,
    pub checkpoint: Cid,
    pub seen: ChainPosition,
    pub forgets: bool,
    pub sets: BTreeSet<Cid>,
}

impl Summary {
    fn new(Release { checkpoint, seen, sets, forgets, .. }: Release, author: DeviceId) -> Self {
        Self { author, checkpoint, seen, forgets, sets: sets.gather() }
    }
}

/// The stored releases, by CID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Releases(BTreeMap<Cid, Summary>);

impl Releases {
    /// Loads the index rows, whose signatures were verified when they were written.
    pub(crate) fn open(index: &Overlay<'_>) -> Result<Self> {
        let mut releases = Self::default();
        index.scan_prefix(&[space::RELEASE], &mut |_, bytes| {
            if let Ok(SignedRelease { release, author, .. }) = decode_own(bytes) {
                releases.0.insert(Cid::of(Codec::DagCbor, bytes), Summary::new(release, author));
            }
            ControlFlow::Continue(())
        })?;
        Ok(releases)
    }

    /// Whether one of the releases `ids` names `set`.
    pub(crate) fn any_names(&self, ids: &[Cid], set: &Cid) -> bool {
        ids.iter().any(|id| self.0[id].sets.contains(set))
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = Cid> {
        self.0.keys().copied()
    }
}
