//! The new device's decisions: whether to start from a checkpoint, and which journal replaces its
//! own once the history is complete.

use super::{Backfill, CertifiedCheckpoint, Offer};
use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::Base;
use crate::checkpoints::bootstrap::{JournalBase, JournalStart};
use crate::checkpoints::prune::Pruned;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows;
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_cluster::{Certificate, genesis_chain};
use rhizome_log::{ChainPosition, Index};

/// The verified history before the checkpoint at which a journal starts.
#[derive(Clone, Debug)]
pub struct History {
    /// The checkpoint, and where the history starts.
    pub offer: Offer,
    /// The blocks from [`Backfill::take`], in their order.
    pub blocks: Vec<Block>,
}

impl CertifiedCheckpoint {
    /// The manifest's block.
    #[must_use]
    pub fn manifest_block(&self) -> Block {
        Block { cid: Cid::of(Codec::DagCbor, &self.manifest), bytes: self.manifest.to_vec() }
    }
}

impl Replica {
    /// Whether this is a trusted device that has none of its identity's history yet.
    #[must_use]
    pub fn is_before_first_sync(&self) -> bool {
        self.keys.can_read()
            && self.order.end.i == 0
            && self.missing_tail.is_none()
            && !self.control.state().is_space()
    }

    /// Whether a majority of its generation's voters signed `certificate`.
    #[must_use]
    pub fn is_certified(&self, certificate: &Certificate) -> bool {
        !self.is_fenced(&certificate.seen) && self.verify_certificate(certificate).is_ok()
    }

    /// The manifest of a checkpoint, if a live pod signed it for a certified position.
    #[must_use]
    pub fn trusted_manifest(&self, checkpoint: &CertifiedCheckpoint) -> Option<Manifest> {
        Manifest::read(&checkpoint.manifest).ok().filter(|manifest| {
            manifest.purpose == PinPurpose::Snapshot
                && manifest.seen == checkpoint.certificate.seen
                && self.vouches_for_checkpoints(&manifest.author)
                && self.is_certified(&checkpoint.certificate)
        })
    }

    /// Whether both checkpoints of an offer are trusted, and there is history between them.
    #[must_use]
    pub fn trusts_offer(&self, Offer { checkpoint, origin }: &Offer) -> bool {
        let is_older =
            |it: &CertifiedCheckpoint| it.certificate.seen.i < checkpoint.certificate.seen.i;
        origin.iter().all(is_older)
            && origin.iter().chain([checkpoint]).all(|it| self.trusted_manifest(it).is_some())
    }

    /// The start of the journal at a downloaded checkpoint. `None` if it is not trusted, is no
    /// longer ahead, or has events of this device, which only a sync session can reconcile.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn start_at(
        &self,
        access: &Access<'_, '_>,
        checkpoint: &CertifiedCheckpoint,
    ) -> Result<Option<JournalStart>, ReplicaError> {
        let is_usable = |base: &Base| {
            base.seen.i > self.order.applied.i
                && self.base_place().is_none()
                && self.trusted_manifest(checkpoint).is_some()
                && base.logs.iter().all(|one| one.log.author != self.device())
        };
        Ok(self.base_of(access, checkpoint)?.filter(is_usable).map(|base| JournalStart {
            journal_base: JournalBase::Checkpoint(checkpoint.manifest_block().cid),
            seen: base.seen,
            certificate: Some(checkpoint.certificate.clone()),
        }))
    }

    /// Whether the journal starts at the offered checkpoint, and no admin has released the history
    /// before it.
    #[must_use]
    pub fn wants_history(&self, offer: &Offer) -> bool {
        let seen = offer.checkpoint.certificate.seen;
        self.base_place() == Some(seen) && self.forgotten_before().is_none_or(|it| it.i < seen.i)
    }

    /// The download of the history that `offer` describes. `None` if one of its checkpoints cannot
    /// be read here.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn backfill(
        &self,
        access: &Access<'_, '_>,
        offer: &Offer,
    ) -> Result<Option<Backfill>, ReplicaError> {
        let Some(end) = self.base_of(access, &offer.checkpoint)? else { return Ok(None) };
        let certificate = offer.checkpoint.certificate.clone();
        Ok(match &offer.origin {
            None => Some(Backfill::new((self.order_start(), &[]), &end.logs, certificate)),
            Some(origin) => self
                .base_of(access, origin)?
                .map(|origin| Backfill::new((origin.seen, &origin.logs), &end.logs, certificate)),
        })
    }

    /// The journal with `history` in place of its base. `None` if that history is not wanted, or
    /// the checkpoint at its start is incomplete.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn backfilled(
        &self,
        access: &Access<'_, '_>,
        History { offer, mut blocks }: History,
    ) -> Result<Option<Pruned>, ReplicaError> {
        let Some(base) = self.standing(access)?.filter(|_| self.wants_history(&offer)) else {
            return Ok(None);
        };
        let front = match &offer.origin {
            None => Some(self.records(access, &base.control)?),
            Some(origin) => match self.base_of(access, origin)? {
                Some(older) => self.front(access, &older, Some(&origin.certificate))?,
                None => None,
            },
        };
        let Some(mut first) = front else { return Ok(None) };
        let mut plan = self.unpruned(access)?;
        let replaced = base.journal_blocks();
        let replaced = replaced.iter().chain(&first).map(|block| block.cid);
        plan.keep.omit(replaced.chain([offer.checkpoint.certificate.block().cid]));
        // A replay holds back the newest entries until the next entry or control record. Repeating
        // a record after the order spares it from folding their events twice, first as pending.
        let is_event = |block: &Block| peek_kind(&block.bytes) == Some("event");
        let events = blocks.split_off(blocks.iter().position(is_event).unwrap_or(blocks.len()));
        blocks.extend(first.first().cloned());
        first.extend(blocks.into_iter().chain(events));
        Ok(Some(Pruned { first, ..plan }))
    }

    /// The position before the first entry.
    fn order_start(&self) -> ChainPosition {
        genesis_chain(&self.control.genesis().identity_id())
    }

    /// The base in the encrypted root of a stored checkpoint.
    fn base_of(
        &self,
        access: &Access<'_, '_>,
        checkpoint: &CertifiedCheckpoint,
    ) -> Result<Option<Base>, ReplicaError> {
        let base = self.checkpoint_base(access, &checkpoint.manifest_block().cid)?;
        Ok(base.filter(|base| base.seen == checkpoint.certificate.seen))
    }
}

/// The blocks of a checkpoint that are known to be missing. Storing a manifest node can add more.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn missing_blocks(index: &dyn Index, manifest: &Manifest) -> Result<Vec<Cid>, ReplicaError> {
    let mut missing = Vec::new();
    for cid in manifest.all_blocks_in(index)?.blocks {
        if index.get(&rows::block_key(&cid))?.is_none() {
            missing.push(cid);
        }
    }
    Ok(missing)
}
