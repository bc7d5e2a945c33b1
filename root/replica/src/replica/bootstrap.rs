//! Starting from a checkpoint: offering one to a peer, and accepting one.

use crate::checkpoints::base::base;
use crate::checkpoints::base_parts::add_base_part;
use crate::checkpoints::bootstrap::send_base;
use crate::checkpoints::follow::base_author;
use crate::checkpoints::hand_out::is_stranded;
use crate::checkpoints::prune::{
    certificate_at, is_certain_above, stored_base, stored_checkpoints,
};
use crate::{
    Access, Base, BaseLog, CloseReason, CommandError, Effect, Io, JournalBase, JournalStart,
    Manifest, Message, Outcome, PinPurpose, Replica, Result, Ticket, rows,
};
use rhizome_block::{Block, Cid, Codec, Gather};
use rhizome_cluster::Certificate;
use rhizome_identity::{ControlBody, ControlLog, ControlRecord, DeviceId, DeviceKind, Dormant};
use rhizome_log::ChainPosition;
use std::collections::BTreeMap;

/// A browser replaces its history with a host's checkpoint once it holds this many events.
const BROWSER_EVENTS_MAX: u64 = 10_000;

impl Replica {
    /// Whether every valid event has taken effect, so that a checkpoint would be complete. Events
    /// of non-members are ignored.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.logs.is_settled(&self.members, &self.order)
    }

    /// Whether every sequenced event has taken effect. The committed state is then a function of
    /// the order, whatever is still pending.
    #[must_use]
    pub fn has_applied_all(&self) -> bool {
        self.logs.has_applied_all(&self.members, &self.order)
    }

    /// The base of a checkpoint created now, if [`Self::has_applied_all`].
    pub fn base(&self, access: &Access) -> Result<Option<Base>> {
        base(&self.keys, &self.members, &self.logs, &self.order, access)
    }

    /// Starts from a base. The replica must have no entries and no logs.
    pub(super) fn begin_at(
        &mut self,
        ticket: Ticket,
        base: Base,
        proof: Option<Box<Certificate>>,
        effects: &mut Vec<Effect>,
    ) {
        if self.order.applied().i != 0 || self.logs.ids().next().is_some() {
            effects.push(Effect::Rejected(ticket, CommandError::NotEmpty));
            return;
        }
        let proof = proof.filter(|proof| proof.seen == base.seen);
        self.batch.stage_base(base);
        if let Some(proof) = proof {
            self.batch.stage_certificate(*proof);
        }
        let record = self.members.control().committed_head();
        self.batch.acknowledge_later(ticket, Outcome::Recorded { record });
    }

    /// Moves the state to a durable base.
    pub(super) fn note_base(&mut self, io: &mut Io, base: Base) -> Result<()> {
        if self.order.applied().i != 0 {
            return Ok(());
        }
        io.access.index.put(rows::base_key(), base.block().bytes);
        self.order.start_at_base(&mut self.members, &base);
        self.logs.load_base(&self.keys, &self.members, io.access, base.logs);
        self.control_changed(io.effects);
        Ok(())
    }

    /// Indexes a durable part, and moves to the base once it is complete.
    pub(super) fn note_base_part(&mut self, io: &mut Io, bytes: Vec<u8>) -> Result<()> {
        match add_base_part(io.access, bytes)? {
            Some(base) => self.note_base(io, base),
            None => Ok(()),
        }
    }

    /// Handles the base of a peer that has pruned what this replica lacks.
    pub(super) fn receive_base(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        base: &[u8],
        manifest: &[u8],
        certificate: Certificate,
    ) -> Result<()> {
        if self.members.is_untrusted_member(&from) {
            // Only owners vouch for a space's checkpoints.
            return Ok(());
        }
        let is_custodian = self.members.state().is_custodian(&from);
        let read = Base::read(base).ok().zip(Manifest::read(manifest).ok());
        let Some((base, list)) = read.filter(|(base, list)| {
            is_custodian
                && self.members.may_author_set(&list.author, list.purpose)
                && base.seen == certificate.seen
                && list.purpose == PinPurpose::Snapshot
        }) else {
            io.close(from, CloseReason::Misbehaved);
            return Ok(());
        };
        let has_control = self.members.may_commit(&base.control);
        if !self.may_start_at(io, from, &certificate, has_control)? {
            return Ok(());
        }
        self.checkpoints.set_offered_logs(base.logs.clone());
        let journal_base = if self.keys.can_read() {
            tracing::info!(peer = %from.short(),
                "peer has pruned its history; a checkpoint is required");
            let cid = Cid::of(Codec::DagCbor, manifest);
            let Self { peers, transfers, batch, .. } = self;
            transfers.fetch_set(
                peers,
                batch,
                io,
                from,
                Block { cid, bytes: manifest.to_vec() },
                &list,
            )?;
            JournalBase::Checkpoint(cid)
        } else {
            if self.order.applied().i > 0 {
                let (held, begins) = (self.order.applied().i, base.seen.i);
                tracing::warn!(held, begins, "history has a gap; dropping the history before it");
            }
            JournalBase::Blind(Box::new(base.blinded()))
        };
        let certificate = Some(certificate);
        self.checkpoints.expect_start(JournalStart { journal_base, seen: base.seen, certificate });
        self.begin_if_complete(io)
    }

    /// Whether the journal should start at a peer's checkpoint with this certificate.
    fn may_start_at(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        certificate: &Certificate,
        has_control: bool,
    ) -> Result<bool> {
        if self.order.is_rewinding() {
            return Ok(false);
        }
        if !self.wants_base(io.access, &certificate.seen)? {
            // A peer on another order may have nothing else left to send.
            return self.compare_base(io, from, certificate).map(|()| false);
        }
        if self.members.is_fenced(&certificate.seen) {
            self.peers.resend_control(&self.members, from, io.effects);
        } else if has_control
            && (self.members.is_certified_on_side_branch(certificate)
                || self.order.accepts(
                    &self.members,
                    &mut self.peers,
                    from,
                    certificate,
                    io.effects,
                ))
        {
            return Ok(true);
        }
        // A later control record may change the decision.
        self.peers.retry_later(from);
        Ok(false)
    }

    /// Whether the journal should start at the checkpoint for position `seen`.
    fn wants_base(&self, access: &Access, seen: &ChainPosition) -> Result<bool> {
        Ok(seen.i > self.order.applied().i || self.follows_pruning(access, seen)?)
    }

    /// Notes that the driver cannot read the documents of the journal's checkpoint, because they or
    /// their key are damaged. The journal restarts there once they are readable.
    pub fn note_unread(&mut self, access: &mut Access, manifest: Cid) {
        self.order.note_unread(access, manifest);
    }

    /// Asks the driver to start from the pending checkpoint, if it is complete. Called again after
    /// each repair or new pin set, because a damaged journal cannot be rewritten.
    pub(super) fn begin_if_complete(&mut self, io: &mut Io) -> Result<()> {
        let Some(journal_start) = self.checkpoints.pending_start().cloned() else { return Ok(()) };
        if !self.wants_base(io.access, &journal_start.seen)?
            || self.members.is_fenced(&journal_start.seen)
        {
            self.checkpoints.cancel_start();
            return Ok(());
        }
        let is_whole = match &journal_start.journal_base {
            JournalBase::Blind(_) => true,
            JournalBase::Checkpoint(cid) => {
                let Self { keys, members, checkpoints, .. } = self;
                io.access.index.get(&rows::pin_key(cid))?.is_some()
                    && checkpoints.load_checkpoint_heads(keys, members, io.access, cid)?
            }
        };
        if is_whole && self.would_lose_pruned_events() {
            tracing::error!("refused a checkpoint that lacks documents of this device");
            self.checkpoints.cancel_start();
            self.order.note_dead_end();
        } else if is_whole {
            io.effects.push(Effect::Begin(Box::new(journal_start.clone())));
            // A replica that has applied that position holds the checkpoint's events.
            if journal_start.seen.i > self.order.applied().i {
                self.note_overtaken(io.access)?;
            }
        }
        Ok(())
    }

    /// Sets whether this replica prunes the history that a peer has pruned. The driver must then
    /// compare the resulting documents first, because the checkpoint is only the peer's claim.
    pub const fn prune_with_peers(&mut self, prunes: bool) {
        self.checkpoints.prune_with_peers(prunes);
    }

    /// Sends a browser the journal's base, if this device created the checkpoint. A device that
    /// started from another's checkpoint, as in a recovery, has not verified it.
    pub(super) fn send_base_to_browser(&mut self, io: &mut Io, device: DeviceId) -> Result<()> {
        let kind = self.members.state().device(&device).map(|one| one.certificate.body().kind);
        if kind != Some(DeviceKind::Browser) {
            return Ok(());
        }
        match base_author(io.access)? == Some(self.device()) {
            true => send_base(&self.keys, &self.members, &self.order, &mut self.peers, io, device),
            false => Ok(()),
        }
    }

    /// Whether this replica prunes to the checkpoint at `seen`, which it has already passed.
    fn follows_pruning(&self, access: &Access, seen: &ChainPosition) -> Result<bool> {
        Ok(self.checkpoints.prunes_with_peers()
            && is_certain_above(&self.members, &self.order, &self.damage, seen.i)
            && !self.forks.has_two_orders(&self.members)
            && stored_base(access)?.map_or(0, |base| base.seen.i) < seen.i
            && self.order.position_at(&self.members, access, seen.i)? == Some(*seen))
    }

    /// On a host, sends a checkpoint to a peer that has just connected, if it can use one.
    pub(super) fn offer_checkpoint(&mut self, io: &mut Io, device: DeviceId) -> Result<()> {
        let Some(peer) = self.peers.get(&device).filter(|peer| !peer.base_sent) else {
            return Ok(());
        };
        if self.keys.can_read() || self.members.is_keyless(&device) {
            return Ok(());
        }
        let (is_browser, is_stranded) = (
            self.members.is_browser(&device),
            is_stranded(&self.logs, &self.order, &self.peers, &device),
        );
        let required = is_stranded || is_browser && peer.order_end.i == 0;
        let events = self.logs.values().map(|log| log.row.held_seq()).fold(0, u64::saturating_add);
        if !(required || is_browser && events >= BROWSER_EVENTS_MAX) {
            return Ok(());
        }
        let (mut chosen, mut last_resort) = (None, None);
        let is_recovering = is_stranded && peer.order_end.i == 0;
        for (cid, manifest) in stored_checkpoints(&self.members, io.access)? {
            let Some(certificate) = certificate_at(io.access, manifest.seen.i)? else { continue };
            if certificate.seen != manifest.seen {
                continue;
            }
            if !self.members.vouches_for_checkpoints(&manifest.author) {
                if is_recovering && self.members.may_recover_from(&device, &manifest.author) {
                    last_resort.get_or_insert((cid, certificate));
                }
                continue;
            }
            // The oldest one preserves the most history, and the newest needs the least memory.
            if is_stranded && chosen.is_none()
                || is_browser && self.is_attested_by_pods(io.access, &manifest)?
            {
                chosen = Some((cid, certificate));
            }
        }
        if let Some((cid, certificate)) = chosen.or(last_resort)
            && let Some(manifest) = io.access.index.get(&rows::pin_key(&cid))?
        {
            self.peers.mark_base_sent(device);
            let message = Message::Checkpoint { manifest: manifest.into(), certificate, required };
            io.send(device, message);
        }
        Ok(())
    }

    /// Whether a device whose checkpoints were trusted has been removed since the newest trusted
    /// checkpoint. A host that has pruned may then have none from which a new device can start.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn lacks_trusted_checkpoint(&self, access: &Access) -> Result<bool> {
        let members = &self.members;
        let removals = members.committed_state().devices().filter_map(|(id, device)| {
            let removal = members.control().record(&device.revoked.as_ref()?.record)?;
            let was_trusted = device.holds_keys() && members.vouched_for_checkpoints(&id);
            was_trusted.then(|| removal.seen().map_or(0, |seen| seen.i))
        });
        let Some(removed_at) = removals.max() else { return Ok(false) };
        Ok(!self.pins(access)?.values().any(|(set, _)| {
            set.purpose == PinPurpose::Snapshot
                && set.seen.i > removed_at
                && members.vouches_for_checkpoints(&set.author)
        }))
    }

    fn is_attested_by_pods(&self, access: &Access, manifest: &Manifest) -> Result<bool> {
        let missing = self.not_attested_since(access, &manifest.seen)?;
        Ok(missing.iter().all(|one| self.members.is_browser(one))
            && self.is_final(access, &manifest.seen)?)
    }

    /// Handles a checkpoint from a host.
    pub(super) fn take_checkpoint(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        (bytes, certificate): (&[u8], Certificate),
        required: bool,
    ) -> Result<()> {
        let manifest = Manifest::read(bytes).ok().filter(|manifest| {
            manifest.purpose == PinPurpose::Snapshot && manifest.seen == certificate.seen
        });
        let Some(manifest) = manifest else {
            io.close(from, CloseReason::Misbehaved);
            return Ok(());
        };
        let is_recovering = self.order.end().i == 0
            && self.members.may_recover_from(&self.device(), &manifest.author);
        if !(is_recovering || self.members.vouches_for_checkpoints(&manifest.author))
            || !self.gives_up_history(required)
        {
            // A control record or a release may change the decision.
            if required {
                self.peers.retry_later(from);
            }
            return self.compare_base(io, from, &certificate);
        }
        if !self.keys.can_read() || !self.may_start_at(io, from, &certificate, true)? {
            return Ok(());
        }
        let block = Block { cid: Cid::of(Codec::DagCbor, bytes), bytes: bytes.to_vec() };
        let (journal_base, seen) = (JournalBase::Checkpoint(block.cid), manifest.seen);
        self.transfers.fetch_set(&self.peers, &mut self.batch, io, from, block, &manifest)?;
        let certificate = Some(certificate);
        self.checkpoints.expect_start(JournalStart { journal_base, seen, certificate });
        self.checkpoints.set_offered_logs(Vec::new());
        self.begin_if_complete(io)
    }

    /// A host's claim to have pruned is not enough: it could erase the history of every device.
    fn gives_up_history(&self, required: bool) -> bool {
        let events = self.logs.values().map(|log| log.row.effective.saturating_sub(log.row.floor));
        let events: u64 = events.sum();
        if self.checkpoints.prunes_with_peers() {
            return required || events >= BROWSER_EVENTS_MAX;
        }
        let away = ControlBody::Dormant(Dormant { device: self.device(), dormant: true });
        let missed = self.members.control().chain_from(self.members.committed_state().height() + 1);
        required
            && (events == 0
                || missed.into_iter().any(|record: &ControlRecord| *record.body() == away)
                || self
                    .releases
                    .forgotten_before(&self.members)
                    .is_some_and(|seen| seen.i > self.order.applied().i))
    }

    /// Whether peers continue from a position before this journal's start, as far as the replica
    /// has learned since it was opened.
    #[must_use]
    pub fn is_overruled(&self) -> bool {
        self.order.is_overruled(&self.members)
    }

    /// Whether this replica can follow another control log of its identity: no reform that is new
    /// here undoes the checkpoint at which its journal starts.
    #[must_use]
    pub fn can_follow(&self, log: &ControlLog) -> bool {
        self.order.can_follow(&self.members, log)
    }

    /// Whether the offered checkpoint lacks events that were pruned here and that no connected peer
    /// holds. It is then on another order, and starting from it would lose their documents.
    fn would_lose_pruned_events(&self) -> bool {
        let offered: BTreeMap<_, _> =
            self.checkpoints.offered_logs().iter().map(BaseLog::end).gather();
        self.keys.can_read()
            && self.logs.iter().any(|(log, state)| {
                let floor = state.row.floor;
                offered.get(log).copied().unwrap_or(0) < floor
                    && self.peers.values().all(|peer| peer.session.theirs(log) < floor)
            })
    }
}
