//! Stores releases and replicates them, so that peers stop offering the released sets.

use crate::Feature;
use crate::access::{Access, ReplicaError};
use crate::checkpoints::bootstrap::JournalBase;
use crate::collection::release::{Release, ReleaseError, SignedRelease};
use crate::complete::News;
use crate::control::command::CommandError;
use crate::input::{CloseReason, Effect};
use crate::peers::message::Message;
use crate::replica::Replica;
use crate::rows::{self, space};
use crate::stage::Staged;
use rhizome_block::{Block, CborError, Cid, Codec, Gather, decode_own};
use rhizome_identity::{Capability, DeviceId};
use rhizome_log::{ChainPosition, Overlay};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Maximum number of stored releases. Evicting one is safe: its sets are merely retained.
pub(crate) const RELEASES_MAX: usize = 128;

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
    pub(crate) fn open(index: &Overlay<'_>) -> Result<Self, ReplicaError> {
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

/// The sets that devices for which `is_live` holds have released, read without the replica.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn released_sets(
    index: &Overlay<'_>,
    is_live: impl Fn(&DeviceId) -> bool,
) -> Result<BTreeSet<Cid>, ReplicaError> {
    let releases = Releases::open(index)?.0.into_values().filter(|one| is_live(&one.author));
    Ok(releases.flat_map(|one| one.sets).gather())
}

pub(super) fn release_key(id: &Cid) -> Vec<u8> {
    [&[space::RELEASE], id.to_bytes().as_slice()].concat()
}

impl Replica {
    /// Whether a valid release names the set with this manifest.
    #[must_use]
    pub fn is_released(&self, set: &Cid) -> bool {
        self.releases.0.values().any(|one| one.sets.contains(set) && self.is_valid(one))
    }

    /// The CIDs of the valid releases.
    #[must_use]
    pub fn release_ids(&self) -> Vec<Cid> {
        self.valid_releases().map(|(id, _)| *id).collect()
    }

    pub(crate) fn valid_releases(&self) -> impl Iterator<Item = (&Cid, &Summary)> {
        self.releases.0.iter().filter(|(_, one)| self.is_valid(one))
    }

    /// Removing the author, or voiding the position in a reform, cancels a release.
    fn is_valid(&self, release: &Summary) -> bool {
        self.may_sign_releases(&release.author) && !self.is_fenced(&release.seen)
    }

    pub(super) fn may_sign_releases(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        // A space does not wait for the attestations of all members.
        !state.is_space() && state.is_custodian(device) && state.may(device, Capability::Admin)
    }

    /// Signs and stages a release of this device.
    pub(crate) fn sign_release(&mut self, release: Release) -> Result<(), CommandError> {
        if !self.may_sign_releases(&self.device()) {
            return Err(CommandError::NoAdmin);
        }
        self.stage_release(release.sign(self.keys.signing()));
        Ok(())
    }

    fn stage_release(&mut self, block: Block) {
        if !self.releases.0.contains_key(&block.cid) {
            self.staged.push(Staged::Release(block.clone()));
            self.blocks.push(block);
        }
    }

    /// Indexes a durable release. Returns whether it is new and was retained.
    pub(crate) fn note_release(&mut self, access: &mut Access<'_, '_>, block: Block) -> bool {
        let Ok((release, author)) = Release::read(&block.bytes) else { return false };
        let start = self.journal_start.as_ref().map(|start| &start.journal_base);
        for set in &release.sets {
            if start != Some(&JournalBase::Checkpoint(*set)) {
                self.fetching.remove(set);
            }
            access.index.remove(rows::listed_key(set));
            for (device, _) in self.control.state().devices() {
                access.index.remove(rows::kept_key(&device, set));
            }
        }
        let is_new = self.releases.0.insert(block.cid, Summary::new(release, author)).is_none();
        access.index.put(release_key(&block.cid), block.bytes);
        self.evict_release(access);
        is_new && self.releases.0.contains_key(&block.cid)
    }

    /// Evicts a cancelled release, or else the oldest. The last one that forgets history stays,
    /// because a returning device needs it to accept a host's checkpoint.
    fn evict_release(&mut self, access: &mut Access<'_, '_>) {
        if self.releases.0.len() <= RELEASES_MAX {
            return;
        }
        let last = self.forgotten_before();
        let rank = |one: &Summary| (self.is_valid(one), Some(one.seen) == last, one.seen);
        if let Some((_, id)) = self.releases.0.iter().map(|(id, one)| (rank(one), *id)).min() {
            self.releases.0.remove(&id);
            access.index.remove(release_key(&id));
        }
    }

    /// The position before which the user has given up history.
    #[must_use]
    pub fn forgotten_before(&self) -> Option<ChainPosition> {
        self.valid_releases().filter(|(_, one)| one.forgets).map(|(_, one)| one.seen).max()
    }

    /// The checkpoint that replaces the forgotten history.
    pub(crate) fn retained_checkpoint(&self) -> Option<Cid> {
        let forgetting = self.valid_releases().filter(|(_, one)| one.forgets);
        forgetting.max_by_key(|(_, one)| one.seen).map(|(_, one)| one.checkpoint)
    }

    pub(crate) fn announce_releases(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let ids = self.release_ids();
        if !ids.is_empty() && self.supports(&device, Feature::Release) {
            effects.push(Effect::Send(device, Message::Releases { ids }));
        }
    }

    /// Announces new releases and withdraws the offers of their sets. The sets of releases that a
    /// control record has cancelled are offered again.
    pub(crate) fn sync_releases(
        &mut self,
        access: &Access<'_, '_>,
        news: &News,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let cancelled = self.releases.0.values().filter(|one| news.control && !self.is_valid(one));
        let sets: Vec<Cid> = cancelled.flat_map(|one| one.sets.iter().copied()).collect();
        if !news.released && sets.is_empty() {
            return Ok(());
        }
        for device in self.greeted() {
            self.announce_releases(device, effects);
            self.offer(access, device, &sets, effects)?;
        }
        // A checkpoint that was declined may be acceptable now.
        self.greet_again(access, effects)
    }

    pub(crate) fn request_releases(
        &self,
        access: &Access<'_, '_>,
        from: DeviceId,
        announced: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let mut ids = Vec::new();
        for id in announced.iter().take(RELEASES_MAX) {
            ids.extend(access.index.get(&release_key(id))?.is_none().then_some(*id));
        }
        if !ids.is_empty() {
            effects.push(Effect::Send(from, Message::WantReleases { ids }));
        }
        Ok(())
    }

    pub(crate) fn send_releases(
        &self,
        access: &Access<'_, '_>,
        to: DeviceId,
        ids: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        for id in ids.iter().take(RELEASES_MAX).copied().gather::<BTreeSet<Cid>>() {
            if let Some(bytes) = access.index.get(&release_key(&id))? {
                effects.push(Effect::Send(to, Message::Release { block: bytes.into() }));
            }
        }
        Ok(())
    }

    pub(crate) fn take_release(&mut self, from: DeviceId, bytes: &[u8], effects: &mut Vec<Effect>) {
        match Release::read(bytes) {
            Ok((_, author)) if self.may_sign_releases(&author) => {
                let cid = Cid::of(Codec::DagCbor, bytes);
                self.stage_release(Block { cid, bytes: bytes.to_vec() });
            }
            Ok(_) => {
                self.retry_after_control.insert(from);
            }
            Err(ReleaseError::Decode(CborError::Version { version })) => {
                tracing::warn!(peer = %from.short(), version, "unsupported release version");
            }
            Err(_) => effects.push(Effect::Close(from, CloseReason::Misbehaved)),
        }
    }
}
