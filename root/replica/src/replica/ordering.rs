//! Sequencing, accepting and applying entries, and attesting the result.

use crate::equivocation::forked_order::{conflicting_branches, request_order_from};
use crate::logs::read::pack_order;
use crate::order::Role;
use crate::rows::{self, EntryRow, space};
use crate::seals::SEALS_SENT_MAX;
use crate::seals::call::SealCall;
use crate::{
    Access, Alarm, CloseReason, Effect, Io, Message, OrderCommand, OrderNews, Replica, Result,
    SealError, SealStatus,
};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, SharedSort};
use rhizome_cluster::{Certificate, Entry, EntryBody, Ready};
use rhizome_identity::{ControlRecord, DeviceId};
use rhizome_log::{ChainPosition, Head, LogId, Position, RunSignature};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Most bytes in flight to a voter for events to be proposed before it has them. A slow connection
/// transfers that in seconds, and hundreds of writers on a fast one stay below it.
const BACKLOG_BYTES_MAX: usize = rhizome_log::BYTES_UNDER_WAY_MIN - 1;

impl Replica {
    /// A peer whose last hello named a position that conflicts with this order. If the two orders
    /// have different voters, neither accepts the other's certificates as proof, so this is the
    /// only sign.
    pub fn follows_another_order(&self, access: &Access) -> Result<Option<DeviceId>> {
        for (device, peer) in self.peers.iter() {
            if self.members.state().is_live(device)
                && self.order.contradicts(&self.members, access, &peer.order_end)?
            {
                return Ok(Some(*device));
            }
        }
        Ok(None)
    }

    /// The generation that the newest reform started, or 0. It ended the forks of earlier ones.
    #[must_use]
    pub fn reformed_generation(&self) -> u64 {
        self.members.reformed_generation()
    }

    /// Raises an alarm if the entries and their valid certificate prove that there are two orders.
    /// The peer then gets our entries, so that it can prove it too.
    fn prove_equivocation(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        entries: &[Entry],
        certificate: &Certificate,
    ) -> Result<bool> {
        let Self { members, order, peers, forks, .. } = self;
        let Some(proof) = conflicting_branches(members, order, io.access, entries, certificate)?
        else {
            return Ok(false);
        };
        let Some((ours, theirs)) = proof.differ_at() else { return Ok(false) };
        forks.note_equivocation(members, order, io.access, from, &proof, ours.g.min(theirs.g));
        if forks.note_dispute(theirs.c) {
            let (after, shown_by) = (proof.ours.after.i, from);
            let proof = Box::new(proof);
            io.effects.push(Effect::Alarm(Alarm::Equivocation { ours, theirs, shown_by, proof }));
            if let Some((entries, certificate)) = pack_order(io.access, after)?
                && peers.is_connected(&from)
            {
                io.send(from, Message::Order { entries, certificate });
            }
        }
        Ok(true)
    }

    /// Compares the position at which a peer's journal starts. If it conflicts with this order, the
    /// peer cannot use entries from the fork point on, so it gets the nearest certificate.
    pub(super) fn compare_base(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        theirs: &Certificate,
    ) -> Result<()> {
        if self.order.contradicts(&self.members, io.access, &theirs.seen)?
            && let Some(certificate) = first_certificate(io.access, theirs.seen.i)?
        {
            io.send(from, Message::Order { entries: Vec::new(), certificate });
        }
        self.compare_orders(io, from, &[], theirs)
    }

    /// Sequences or proposes all pending records and events, if this replica is the leader.
    pub(super) fn sequence_staged(&mut self, io: &mut Io) -> Result<()> {
        if self.order.is_rewinding() || self.order.lacks_base_record(&self.members) {
            return Ok(());
        }
        match self.order.role() {
            Role::Sequencer if self.may_sequence_alone(io.access)? => {
                let Self { keys, members, logs, order, batch, .. } = self;
                order.sequence_alone(keys, members, logs, batch, io.access)?;
            }
            Role::Voter { leading: true } if !self.order.awaits_inherited(&self.members) => {
                let held = self.held_by_needed_voters(io.access)?;
                let Self { members, logs, order, batch, .. } = self;
                let bodies =
                    order.unsequenced_entries(members, logs, batch, io.access, held.as_ref())?;
                if !bodies.is_empty() {
                    io.effects.push(Effect::Order(OrderCommand::Propose(bodies)));
                }
            }
            // A sole voter that has lost entries would assign their positions again.
            Role::Sequencer | Role::Voter { .. } | Role::Follower => {}
        }
        Ok(())
    }

    /// Whether the sole voter knows where its order ends. Entries that peers sent in this batch may
    /// be void or change the voters, which shows only once they are durable.
    fn may_sequence_alone(&self, access: &Access) -> Result<bool> {
        Ok(self.order.chain().end() == self.order.end()
            && !self.damage.may_lack_placed_entries(&self.members)
            && !self.awaits_own_order(access)?
            && !self.order.has_handed_over(&self.members, access)?)
    }

    /// Whether this sole voter may have been restored from a backup, and peers may hold more of its
    /// order. A cloud peer always allows for that, because it cannot repair a fork with a reform.
    fn awaits_own_order(&self, access: &Access) -> Result<bool> {
        let may_be_restored = self.members.is_cloud_peer(&self.device())
            || self.order.was_overtaken(&self.members, &self.checkpoints, access)?;
        Ok(may_be_restored
            && (self.order.peer_announced_more(&self.members, &self.peers, &self.forks)
                || self.peers.is_isolated(&self.members)))
    }

    /// How far each log is stored by the slow voters that a majority currently needs. `None` if
    /// there is a majority without them.
    ///
    /// A voter acknowledges only entries whose events it stores, and none after one that it lacks.
    /// A host whose disk cannot take a proposal could not even vote to hand over its vote, and an
    /// import over a slow connection would delay every other commit for minutes.
    fn held_by_needed_voters(&self, access: &Access) -> Result<Option<BTreeMap<LogId, Head>>> {
        let voters = self.members.committed_state().voters();
        let others = voters.iter().filter(|voter| **voter != self.device());
        let here = |voter: &&DeviceId| self.peers.get(voter).filter(|peer| peer.greeted);
        let staged: usize = self.batch.blocks().iter().map(|block| block.bytes.len()).sum();
        let is_slow = |voter: &&DeviceId| {
            let backlog = here(voter).map(|peer| staged + peer.session.bytes_under_way());
            self.members.is_cloud_peer(voter) || backlog > Some(BACKLOG_BYTES_MAX)
        };
        let (slow, quick): (Vec<_>, Vec<_>) = others.partition(is_slow);
        let needed = (voters.len() / 2).saturating_sub(quick.iter().filter_map(here).count());
        if slow.is_empty() || needed == 0 {
            return Ok(None);
        }
        let mut heads = BTreeMap::new();
        for (log, state) in self.logs.iter() {
            let placed = state.row.placed.max(state.proposed);
            let held = slow.iter().filter_map(here).map(|peer| peer.session.theirs(log));
            let mut held: Vec<u64> = held.map(|seq| seq.min(state.row.signed)).collect();
            held.retain(|seq| *seq > placed);
            held.shared_sort();
            let Some(seq) = held.into_iter().nth_back(needed - 1) else { continue };
            // A range must end at a signed head, whatever a voter claims.
            let signature: Option<RunSignature> =
                rows::get(access.index, &rows::signature_key(log, seq))?;
            heads.extend(signature.map(|signature| (*log, signature.head)));
        }
        Ok(Some(heads))
    }

    /// Handles a notification from the Raft group.
    pub(super) fn order_news(&mut self, io: &mut Io, news: OrderNews) -> Result<()> {
        let Self { keys, members, logs, order, peers, .. } = self;
        match news {
            OrderNews::Inherited(record) => {
                order.set_inherited(record);
                Ok(())
            }
            OrderNews::Leading(leading) => {
                order.set_leading(logs, leading);
                Ok(())
            }
            OrderNews::Spread => peers.bridge_order(keys, members, order, io),
            OrderNews::Committed { entries, certificate } => {
                let me = keys.device();
                order.note_checked(&certificate);
                self.take_entries(io, me, &entries, certificate)
            }
        }
    }

    /// Verifies and stages entries that a peer or the local voter reports as committed.
    pub(super) fn take_entries(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        entries: &[Entry],
        certificate: Certificate,
    ) -> Result<()> {
        if self.order.is_rewinding() {
            return Ok(());
        }
        if self.members.is_fenced(&certificate.seen) {
            // A stronger reform may continue after them, and then they are needed.
            self.peers.retry_later(from);
            self.peers.resend_control(&self.members, from, io.effects);
            return Ok(());
        }
        let end = self.order.chain().end();
        if certificate.seen.i <= end.i {
            return self.compare_orders(io, from, entries, &certificate);
        }
        if !self.order.accepts(&self.members, &mut self.peers, from, &certificate, io.effects) {
            return Ok(());
        }
        let mut chain = self.order.chain();
        let mut placed = Vec::new();
        for entry in entries.iter().filter(|entry| entry.i > end.i) {
            match chain.extend(entry.clone()) {
                Ok(entry) => placed.push(entry),
                Err(error) => {
                    tracing::debug!(peer = %from.short(), %error,
                        "received order entries with a gap");
                    if entry.i == end.i + 1 && entry.g < end.g {
                        // Not a gap: the local order started a generation at an earlier position.
                        self.order.note_stray_order(&self.members);
                    }
                    let Self { members, order, forks, .. } = self;
                    forks.note_further(members, order, from, entries, &certificate);
                    self.peers.retry_later(from);
                    return Ok(());
                }
            }
        }
        if chain.end() != certificate.seen && self.members.may_differ(&end, &certificate.seen) {
            self.peers.retry_later(from);
            self.peers.resend_control(&self.members, from, io.effects);
            return Ok(());
        }
        if chain.end() != certificate.seen {
            // The peer may be a victim of the equivocation too. Keep the connection, and retry once
            // the control log changes.
            self.peers.retry_later(from);
            self.order.note_stray_order(&self.members);
            if !self.prove_equivocation(io, from, entries, &certificate)? {
                request_order_from(&self.members, &self.order, &self.peers, io, from, end.i / 2)?;
            }
            return Ok(());
        }
        if !self.order.starts_with_reform(&self.members, io.access, &placed)? {
            // They may follow entries that this batch has only staged: the peer resends them later.
            self.peers.retry_later(from);
            self.peers.resend_control(&self.members, from, io.effects);
            return Ok(());
        }
        self.order.set_chain(chain);
        for entry in placed {
            self.batch.stage_entry(entry);
        }
        self.batch.stage_certificate(certificate);
        Ok(())
    }

    /// A certified position before our end must match ours. Only a mismatch needs verification.
    fn compare_orders(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        entries: &[Entry],
        certificate: &Certificate,
    ) -> Result<()> {
        if self.order.contradicts(&self.members, io.access, &certificate.seen)?
            && self.order.accepts(&self.members, &mut self.peers, from, certificate, io.effects)
            && !self.prove_equivocation(io, from, entries, certificate)?
        {
            let Self { members, order, peers, .. } = self;
            request_order_from(members, order, peers, io, from, certificate.seen.i / 2)?;
        }
        Ok(())
    }

    /// Applies certified entries as far as their events and records are stored. Returns the events
    /// that took effect.
    pub(super) fn apply_order(&mut self, io: &mut Io) -> Result<Vec<(Ready, Position)>> {
        let mut ready = Vec::new();
        self.order.begin_slice(self.logs.is_opening());
        if self.logs.is_opening() {
            // An event must be delivered before it takes effect.
            return Ok(ready);
        }
        if self.logs.waits_for_copy() || self.order.lacks_base_record(&self.members) {
            // What takes effect depends on the order alone, not on which disk is damaged.
            return Ok(ready);
        }
        while self.logs.take_effect(
            &self.keys,
            &self.members,
            &self.order,
            io.access,
            &mut ready,
        )? && self.order.applied().i < self.order.end().i
        {
            let next = self.order.applied().i + 1;
            let Some(row): Option<EntryRow> = rows::get(io.access.index, &rows::entry_key(next))?
            else {
                break;
            };
            if self.members.folds_otherwise()
                || self.seals.pauses_for_seal(&self.keys, &self.members, &self.order)
            {
                break;
            }
            if !self.may_apply(io, &row.body)?
                || self.order.ends_slice(&self.logs, io.access, &ready)?
            {
                break;
            }
            self.apply(io, &row)?;
        }
        self.logs.mark_effective(&ready);
        Ok(ready)
    }

    /// Whether the record or event that an entry refers to is stored and matches it.
    fn may_apply(&mut self, io: &mut Io, body: &EntryBody) -> Result<bool> {
        match body {
            EntryBody::Control { record } => Ok(self.members.knows_record(record)),
            EntryBody::Range { .. } if planted(Bug::NotHeldApplied) => Ok(true),
            EntryBody::Range { log, head, .. } => {
                if self.members.is_foreign_range(log, head.seq) {
                    return Ok(true);
                }
                if self.logs.held(log) < head.seq {
                    self.forks.expect_head(*log, *head);
                    return Ok(false);
                }
                if self.logs.lacks_epoch_secret(&self.keys, io.access, log, head.seq)? {
                    return Ok(false);
                }
                let floor = self.logs.floor(log);
                let same = head.seq <= floor
                    || self.logs.event_id(io.access, log, head.seq)?.is_none_or(|id| id == head.id);
                if !same && self.forks.note_dispute(*head.id.0.digest()) {
                    io.effects.push(Effect::Alarm(Alarm::Misplaced { log: *log, seq: head.seq }));
                }
                match same {
                    true => self.forks.found_branch(log),
                    false => self.forks.seek(&self.logs, &self.peers, io, *log, *head)?,
                }
                Ok(same)
            }
        }
    }

    fn apply(&mut self, io: &mut Io, row: &EntryRow) -> Result<()> {
        let Self { members, logs, order, .. } = self;
        order.advance(row);
        match &row.body {
            EntryBody::Range { log, head, .. } if members.is_foreign_range(log, head.seq) => {
                logs.reset_proposal(log);
            }
            EntryBody::Range { log, head, .. } => logs.note_sequenced(members, *log, *head),
            EntryBody::Control { record } => {
                let before = members.committed_state().clone();
                match members.commit(*record) {
                    Ok(lost) => {
                        members.note_reissues(lost.iter().cloned());
                        members.keep_losing_records(lost);
                    }
                    Err(error) => {
                        tracing::warn!(%error, "an ordered control record was superseded");
                    }
                }
                if members.committed_state().generation() != before.generation() {
                    order.note_generation(members, record, row.seen);
                }
                logs.note_removals(members, io.access, &before)?;
                self.control_changed(io.effects);
            }
        }
        Ok(())
    }

    /// Whether applying the order is paused. The driver calls [`Self::begin_seal`], and then steps
    /// [`crate::Input::Resume`] whether or not it attests the position.
    #[must_use]
    pub const fn is_paused_for_seal(&self) -> bool {
        self.seals.is_paused_for_seal()
    }

    /// Continues to apply the order.
    pub(super) fn resume_order(&mut self, io: &mut Io) -> Result<()> {
        self.seals.end_pause(&self.order);
        // Otherwise the order is applied when the staged blocks become durable.
        if self.batch.is_empty() { self.complete(io, &[]) } else { Ok(()) }
    }

    /// Whether a reform voided applied entries. The driver must call [`Replica::rewind`], remove
    /// every index row that does not outlast it, and replay the segments.
    #[must_use]
    pub fn rewinds(&self) -> bool {
        self.order.rewinds()
    }

    /// Stores the voided positions, before the index is cleared.
    pub fn rewind(&self, access: &mut Access) -> Result<()> {
        self.order.rewind(&self.members, &self.forks, access)
    }

    /// The newest reform, or else the genesis. Committed positions are final while it is the same.
    #[must_use]
    pub fn order_origin(&self) -> Cid {
        self.members
            .newest_reform()
            .map_or_else(|| self.members.control().genesis().identity_id().0, ControlRecord::cid)
    }

    /// The position that this device should attest now, if any. The driver derives the current
    /// state and returns it as [`crate::Input::Seal`]; the replica may continue meanwhile.
    pub fn begin_seal(&mut self) -> Option<ChainPosition> {
        self.seals.begin_seal(&self.keys, &self.members, &self.logs, &self.order)
    }

    /// Whether the driver has yet to return the state at `seen`.
    #[must_use]
    pub fn is_sealing(&self, seen: &ChainPosition) -> bool {
        self.seals.is_sealing(seen)
    }

    /// Handles attestations and calls for them, of any author, that a peer sent.
    pub(crate) fn take_seals(
        &mut self,
        from: DeviceId,
        seals: &[ByteBuf],
        effects: &mut Vec<Effect>,
    ) {
        for bytes in seals.iter().take(SEALS_SENT_MAX) {
            let taken = match SealCall::is_one(bytes) {
                true => self.seals.take_call(&self.members, &self.peers, from, bytes, effects),
                false => self.seals.take_seal(&self.members, &self.order, &mut self.batch, bytes),
            };
            match taken {
                Ok(()) => {}
                Err(SealError::Version { version }) => {
                    tracing::warn!(peer = %from.short(), version,
                        "unsupported attestation version");
                }
                Err(error) => {
                    tracing::warn!(peer = %from.short(), %error, "refused an attestation");
                    effects.push(Effect::Close(from, CloseReason::Misbehaved));
                    return;
                }
            }
        }
    }

    /// How far the state is attested.
    #[must_use]
    pub fn seal_status(&self) -> SealStatus {
        self.seals.seal_status(&self.members, &self.order)
    }

    /// The state that a majority attested at `seen`, if any. A device that is not
    /// [awaited](Self::awaited_attesters) counts only if it has attested that position.
    #[must_use]
    pub fn sealed_at(&self, seen: &ChainPosition) -> Option<[u8; 32]> {
        let (mut attesters, awaited) = (self.members.attesters(), self.awaited_attesters());
        for device in self.silent_at(seen).iter().filter(|it| !awaited.contains(it)) {
            attesters.remove(device);
        }
        self.seals
            .agreed(&self.members, &attesters, seen.i)
            .filter(|(at, _)| at == seen)
            .map(|(_, state)| state)
    }

    /// The attesters that have not attested `seen`.
    #[must_use]
    pub fn silent_at(&self, seen: &ChainPosition) -> BTreeSet<DeviceId> {
        self.seals.silent_at(&self.members, seen)
    }

    /// The highest order index that `device` has attested within the local order, or 0.
    #[must_use]
    pub fn last_sealed_by(&self, device: &DeviceId) -> u64 {
        self.seals.last_sealed_by(&self.order, device)
    }

    /// Asks the peers to attest a position that this device has begun to attest, unless another
    /// device did so first. For a driver that derives the state after the batch that requested it.
    #[must_use]
    pub fn call_for_seals(&self, seen: ChainPosition) -> Vec<Effect> {
        self.seals.call_for_seals(&self.keys, &self.peers, seen)
    }

    /// Stops applying the order after the entry that commits `events_max` events of earlier
    /// batches, or [`crate::slice_bytes`] of them. The driver must then check [`Self::has_backlog`]
    /// after each batch, and must not replay blocks with this replica any more.
    pub const fn apply_in_slices(&mut self, events_max: usize) {
        self.order.limit_slices(Some(events_max));
    }

    /// Whether the driver must step [`crate::Input::Resume`] to apply the next slice. Other inputs
    /// may come first.
    #[must_use]
    pub const fn has_backlog(&self) -> bool {
        self.order.has_backlog()
    }

    /// The command that starts this device's Raft group, if it is in one.
    #[must_use]
    pub fn group(&self) -> Option<OrderCommand> {
        self.order.group(&self.members)
    }

    /// The command that keeps this device in the Raft group that it is leaving. The other voters
    /// may need its vote to complete the membership change.
    #[must_use]
    pub fn parting(&self) -> Option<OrderCommand> {
        self.order.parting(&self.members)
    }
}

/// The first certificate that covers order index `i`.
fn first_certificate(access: &Access, i: u64) -> Result<Option<Certificate>> {
    let mut first = None;
    let end = [space::CERTIFICATE + 1];
    access.index.scan(&rows::certificate_key(i), Some(&end), &mut |_, bytes| {
        first = Some(rows::parse(bytes));
        ControlFlow::Break(())
    })?;
    Ok(first.transpose()?)
}
