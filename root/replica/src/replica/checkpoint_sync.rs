//! Both sides of [checkpoint sync](crate::checkpoint_sync).

use crate::checkpoint_sync::gap::origin_manifest;
use crate::checkpoint_sync::serve::{
    RESPONSE_BYTES, control_after, covered_checkpoints, leading_blocks, order_after, origin_from,
};
use crate::checkpoint_sync::start::{backfill, base_of, is_certified};
use crate::checkpoint_sync::{
    Backfill, CertifiedCheckpoint, Offer, OfferPolicy, Request, Response,
};
use crate::checkpoints::prune::{control_blocks, journal_prefix, stored_base};
use crate::rows::{self, BlockRow};
use crate::{
    Access, Base, JournalBase, JournalStart, Manifest, PinPurpose, Pruned, Replica, Result,
};
use rhizome_cluster::Certificate;
use rhizome_identity::DeviceId;
use std::ops::Range;

impl Replica {
    /// The order indexes before this journal, except for the history that an admin has released.
    #[must_use]
    pub fn missing_history(&self) -> Range<u64> {
        let start = self.releases.forgotten_before(&self.members).map_or(0, |seen| seen.i);
        start..self.order.base_position().map_or(0, |seen| seen.i)
    }

    /// The checkpoint at which the journal starts, if its certificate is stored.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn base_checkpoint(&self, access: &Access) -> Result<Option<CertifiedCheckpoint>> {
        let manifest = stored_base(access)?.and_then(|base| base.manifest);
        let mut covered =
            covered_checkpoints(&self.members, &self.order, access)?.into_iter().map(|(_, it)| it);
        Ok(covered.find(|it| Some(it.manifest_block().cid) == manifest))
    }

    /// The manifest of a checkpoint at which fetched history may start. Its author may have been
    /// removed, as after a recovery, so the driver must reject history that changes the documents.
    #[must_use]
    pub fn origin_manifest(&self, checkpoint: &CertifiedCheckpoint) -> Option<Manifest> {
        origin_manifest(&self.members, &self.order, checkpoint)
    }

    /// The response to a checkpoint sync request from `device`.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn serve_checkpoint_sync(
        &self,
        access: &Access,
        device: DeviceId,
        request: &Request,
        policy: OfferPolicy,
    ) -> Result<Response> {
        let Self { members, logs, order, .. } = self;
        let state = members.state();
        if !state.is_live(&device) || members.is_keyless(&device) {
            return Ok(Response::Unavailable);
        }
        let response = match request {
            Request::Offer | Request::Control { .. } if state.is_space() => None,
            Request::Origin { from } => origin_from(members, order, access, *from)?,
            Request::Offer => self.make_offer(access, policy)?.map(Box::new).map(Response::Offer),
            Request::Control { after } => Some(control_after(members, *after)),
            Request::Blocks { cids } => leading_blocks(access, cids)?,
            Request::Order { after } => order_after(members, order, access, device, *after)?,
            Request::Run { log, after, until } if after < until && *after < logs.held(log) => {
                let run = logs.pack_run_limited(access, log, *after, (RESPONSE_BYTES, *until))?;
                run.map(Box::new).map(Response::Run)
            }
            Request::Run { .. } => None,
        };
        Ok(response.unwrap_or(Response::Unavailable))
    }

    fn make_offer(&self, access: &Access, policy: OfferPolicy) -> Result<Option<Offer>> {
        let history_bytes = self.logs.values().map(|log| log.row.bytes).sum::<Option<u64>>();
        let sizes = policy.history_bytes_min..=policy.history_bytes_max;
        // A replica that knows of a forked log cannot add history in the background.
        let Some(history_bytes) =
            history_bytes.filter(|bytes| sizes.contains(bytes) && !self.forks.has_any())
        else {
            return Ok(None);
        };
        let mut usable = covered_checkpoints(&self.members, &self.order, access)?;
        usable.retain(|(manifest, _)| self.members.vouches_for_checkpoints(&manifest.author));
        let (origin, newer) = match (self.order.base_position(), usable.split_first()) {
            (Some(_), Some(((_, oldest), newer))) => (Some(oldest.clone()), newer),
            _ => (None, &usable[..]),
        };
        for (manifest, checkpoint) in newer.iter().rev() {
            let is_newer = origin.as_ref().is_none_or(|it| it.certificate.seen < manifest.seen);
            let is_attested =
                self.seals.is_attested_by_earlier_devices(&self.members, &manifest.seen);
            if is_newer && is_attested && self.is_final(access, &manifest.seen)? {
                let bytes_min = stored_bytes(access, manifest)? * policy.checkpoint_multiple_min;
                let offer = Offer { checkpoint: checkpoint.clone(), origin };
                return Ok((history_bytes >= bytes_min).then_some(offer));
            }
        }
        Ok(None)
    }

    /// Whether this is a trusted device that has none of its identity's history yet.
    #[must_use]
    pub fn is_before_first_sync(&self) -> bool {
        self.keys.can_read()
            && self.order.end().i == 0
            && !self.damage.has_missing_tail()
            && !self.members.state().is_space()
    }

    /// Whether a majority of its generation's voters signed `certificate`.
    #[must_use]
    pub fn is_certified(&self, certificate: &Certificate) -> bool {
        is_certified(&self.members, &self.order, certificate)
    }

    /// The manifest of a checkpoint, if a live pod or admin signed it for a certified position.
    #[must_use]
    pub fn trusted_manifest(&self, checkpoint: &CertifiedCheckpoint) -> Option<Manifest> {
        Manifest::read(&checkpoint.manifest).ok().filter(|manifest| {
            manifest.purpose == PinPurpose::Snapshot
                && manifest.seen == checkpoint.certificate.seen
                && self.members.vouches_for_checkpoints(&manifest.author)
                && is_certified(&self.members, &self.order, &checkpoint.certificate)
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
        access: &Access,
        checkpoint: &CertifiedCheckpoint,
    ) -> Result<Option<JournalStart>> {
        let Self { keys, members, order, .. } = self;
        let is_usable = |base: &Base| {
            base.seen.i > order.applied().i
                && order.base_position().is_none()
                && self.trusted_manifest(checkpoint).is_some()
                && base.logs.iter().all(|one| one.log.author != self.device())
        };
        Ok(base_of(keys, members, access, checkpoint)?.filter(is_usable).map(|base| JournalStart {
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
        self.order.base_position() == Some(seen)
            && self.releases.forgotten_before(&self.members).is_none_or(|it| it.i < seen.i)
    }

    /// The download of the history that `offer` describes. `None` if one of its checkpoints cannot
    /// be read here.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn backfill(&self, access: &Access, offer: &Offer) -> Result<Option<Backfill>> {
        backfill(&self.keys, &self.members, access, offer)
    }

    /// The journal without its base, for the offered history to follow its first blocks. `None` if
    /// that history is not wanted, or the checkpoint at its start is incomplete.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn backfilled(&self, access: &Access, offer: &Offer) -> Result<Option<Pruned>> {
        let Self { keys, members, .. } = self;
        let Some(base) = stored_base(access)?.filter(|_| self.wants_history(offer)) else {
            return Ok(None);
        };
        let front = match &offer.origin {
            None => Some(control_blocks(members, access, &base.control)?),
            Some(origin) => match base_of(keys, members, access, origin)? {
                Some(older) => journal_prefix(members, access, &older, Some(&origin.certificate))?,
                None => None,
            },
        };
        let Some(first) = front else { return Ok(None) };
        let mut plan = self.unpruned(access)?;
        let replaced = base.journal_blocks();
        let replaced = replaced.iter().chain(&first).map(|block| block.cid);
        plan.keep.omit(replaced.chain([offer.checkpoint.certificate.block().cid]));
        Ok(Some(Pruned { first, ..plan }))
    }
}

fn stored_bytes(access: &Access, manifest: &Manifest) -> Result<u64> {
    let mut bytes = 0;
    for cid in manifest.all_blocks(access)?.blocks {
        let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&cid))?;
        bytes += row.map_or(0, |row| u64::from(row.location.bytes));
    }
    Ok(bytes)
}
