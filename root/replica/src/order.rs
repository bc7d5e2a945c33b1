//! Placing: what this replica proposes, what it accepts as committed, what takes effect.
//!
//! In this folder:
//!
//! - `seal`: what trusted devices say the state is at one place of the order
//! - `seal_call`: how they agree on that place while it moves on
//! - `intermittent`: devices that lose their vote too often to get it back
//! - `late_seal`: how a device that was offline attests that place
//! - `past_groups`: Raft groups of orders that this device has left
//! - `reform`: how the order goes on when its voters are lost for good
//! - `slices`: applying a large backlog in bounded steps
//! - `voters`: who votes, and which part this device takes

mod intermittent;
mod late_seal;
pub(crate) mod past_groups;
pub(crate) mod reform;
pub(crate) mod seal;
pub(crate) mod seal_call;
pub(crate) mod slices;
pub(crate) mod voters;

use crate::access::{Access, ReplicaError};
use crate::control::belongs;
use crate::input::{Alarm, CloseReason, Effect, OrderCommand, OrderNews};
use crate::peers::Peer;
use crate::removed::given_up::is_given_up;
use crate::removed::quarantine::{Vouched, has_ended};
use crate::replica::{Replica, Role};
use crate::rows::{self, EntryRow, EventRow};
use rhizome_block::{
    SharedSort,
    planted::{Bug, planted},
};
use rhizome_cluster::{Certificate, CertificateError, Chain, Entry, EntryBody, Ready, Sequencer};
use rhizome_identity::{ControlBody, ControlRecord, DeviceId};
use rhizome_log::{ChainPosition, Dep, Head, Index, LogId, Position, RunSignature};
use std::collections::{BTreeMap, BTreeSet};

/// Most entries of one message and of one proposal: an entry is some 150 bytes, so this stays far
/// below a frame, and a follower stores in bounded steps.
pub(crate) const ENTRIES_MAX: usize = 1024;

/// So many bytes may be on their way to a voter for which events are proposed while they travel: a
/// slow line carries them in seconds, and hundreds of writers on a quick one stay below.
const BACKLOG_BYTES_MAX: usize = rhizome_log::BYTES_UNDER_WAY_MIN - 1;

impl Replica {
    /// Places what is staged or held and not placed yet, if this replica orders.
    pub(crate) fn place_staged(
        &mut self,
        access: &Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.is_rewinding() || self.lacks_base_record() {
            return Ok(());
        }
        match self.order.role {
            Role::Sequencer if self.may_place_alone(access)? => self.place_alone(access)?,
            Role::Voter { leading: true } if !self.awaits_inherited() => {
                let held = self.held_by_needed_voters(access)?;
                let bodies = self.unplaced(access, held.as_ref())?;
                if !bodies.is_empty() {
                    effects.push(Effect::Order(OrderCommand::Propose(bodies)));
                }
            }
            // One voter that may have forgotten what it placed would place something else there.
            Role::Sequencer | Role::Voter { .. } | Role::Follower => {}
        }
        Ok(())
    }

    /// Whether an earlier leader placed a record that has not been passed, and may end the
    /// generation: the places behind it are then the next one's. At one of the branch that is
    /// followed here, [`Self::unplaced`] stops by itself.
    fn awaits_inherited(&self) -> bool {
        let open = self.order.inherited.filter(|(i, _)| *i > self.order.applied.i);
        open.is_some_and(|(_, cid)| match self.control.record(&cid) {
            Some(record) => changes_voters(record) && self.height_of(&cid).is_none(),
            None => !self.knows_record(&cid),
        })
    }

    /// Whether the one voter knows where its order ends. Places that others sent in this batch
    /// may be void, or hand the order over: that shows once they are durable.
    fn may_place_alone(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        Ok(self.order.chain.end() == self.order.end
            && !self.may_lack_placed_entries()
            && !self.awaits_own_order(access)?
            && !self.has_handed_over(access)?)
    }

    /// Whether this sole voter may have been restored from a backup, and peers may hold more of its
    /// order. A cloud peer always allows for that, because it cannot repair a fork with a reform.
    fn awaits_own_order(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        let may_be_restored = self.is_cloud_peer(&self.device()) || self.was_overtaken(access)?;
        Ok(may_be_restored && (self.is_told_of_more() || self.is_isolated()))
    }

    /// Whether the order ends at another device's checkpoint in this sole voter's own generation.
    /// It needed that checkpoint only if it had lost entries, and it may have lost later ones too.
    fn was_overtaken(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        let end = self.order.end;
        Ok(self.base_place() == Some(end)
            && end.g == self.order.generation
            && !self.prunes_with_peers
            && self.base_author(access)?.is_some_and(|author| author != self.device()))
    }

    /// Whether a connected device holds more of the order. The control records arrive first, and
    /// must not be sequenced before the entries that already name them.
    fn is_told_of_more(&self) -> bool {
        let has_more = |(device, peer): (&DeviceId, &Peer)| {
            let end = peer.hello.as_ref().map_or(&peer.order_end, |hello| &hello.order);
            end.i > self.order.end.i
                && !self.is_fenced(end)
                && self.control.state().is_custodian(device)
        };
        // Of another order, nothing more would come.
        let is_disputed = || self.has_two_orders() || self.reforms.is_disputed();
        self.peers.iter().any(has_more) && !is_disputed()
    }

    /// Whether no connected member has announced its order.
    ///
    /// [`Self::is_told_of_more`] holds only while the connection lasts. A restored host can
    /// lose it before the order arrives, and always does when it starts from a checkpoint. Waiting
    /// delays no commit, because no device could receive the entries. A space's host is exempt: it
    /// must commit a join before the new member connects.
    fn is_isolated(&self) -> bool {
        let has_announced = |(device, peer): (&DeviceId, &Peer)| {
            peer.greeted || peer.hello.is_some() && self.control.state().is_live(device)
        };
        !self.control.state().is_space() && !self.peers.iter().any(has_announced)
    }

    /// Whether the order that is here has left this one voter, though that has not taken effect:
    /// an index that is built anew stops at a damaged event.
    fn has_handed_over(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        let end = self.order.end;
        if self.order.applied == end || end.g != self.order.generation {
            return Ok(end.g > self.order.generation);
        }
        let last: Option<EntryRow> = rows::get(access.index, &rows::entry_key(end.i))?;
        let Some(EntryBody::Control { record }) = last.map(|row| row.body) else {
            return Ok(false);
        };
        let body = self.control.record(&record).map(ControlRecord::body);
        Ok(body.is_none_or(|body| matches!(body, ControlBody::ChangeVoters(_))))
    }

    /// How far each log is held by those voters that may not hold more soon, and without which
    /// there is no majority now. `None`: there is one without them.
    ///
    /// A voter acknowledges only what it holds, and nothing behind what it lacks. Were more
    /// proposed than a host has room for, it could not even vote for handing its vote over; and
    /// behind an import that a slow line carries for minutes nobody's change would be confirmed.
    fn held_by_needed_voters(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Option<BTreeMap<LogId, Head>>, ReplicaError> {
        let voters = self.control.committed_state().voters();
        let others = voters.iter().filter(|voter| **voter != self.device());
        let here = |voter: &&DeviceId| self.peers.get(*voter).filter(|peer| peer.greeted);
        let staged: usize = self.blocks.iter().map(|block| block.bytes.len()).sum();
        let is_slow = |voter: &&DeviceId| {
            let backlog = here(voter).map(|peer| staged + peer.session.bytes_under_way());
            self.is_cloud_peer(voter) || backlog > Some(BACKLOG_BYTES_MAX)
        };
        let (slow, quick): (Vec<_>, Vec<_>) = others.partition(is_slow);
        let needed = (voters.len() / 2).saturating_sub(quick.iter().filter_map(here).count());
        if slow.is_empty() || needed == 0 {
            return Ok(None);
        }
        let mut heads = BTreeMap::new();
        for (log, state) in &self.logs {
            let placed = state.row.placed.max(state.proposed);
            let held = slow.iter().filter_map(here).map(|peer| peer.session.theirs(log));
            let mut held: Vec<u64> = held.map(|seq| seq.min(state.row.signed)).collect();
            held.retain(|seq| *seq > placed);
            held.shared_sort();
            let Some(seq) = held.into_iter().nth_back(needed - 1) else { continue };
            // A stretch ends where its author signed, whatever a voter says.
            let signature: Option<RunSignature> =
                rows::get(access.index, &rows::signature_key(log, seq))?;
            heads.extend(signature.map(|signature| (*log, signature.head)));
        }
        Ok(Some(heads))
    }

    fn place_alone(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
        let bodies = self.unplaced(access, None)?;
        if bodies.is_empty() {
            return Ok(());
        }
        let mut sequencer = Sequencer::new(self.order.chain.end(), self.order.generation);
        // A place that this device may have signed for a reform that lost is not signed again.
        let signed = self.reforms.void_to(self.order.generation).unwrap_or(0);
        for (before, body) in bodies.into_iter().enumerate() {
            // Entries travel with their certificate, and one message has room for no more.
            if before > 0 && before % ENTRIES_MAX == 0 && sequencer.end().i > signed {
                self.stage_certificate(sequencer.certify(self.keys.signing()));
            }
            let placed = sequencer.place(body);
            self.stage_entry(placed);
        }
        while sequencer.end().i <= signed
            && let Some(filler) = self.filler(self.order.generation)
        {
            let placed = sequencer.place(filler);
            self.stage_entry(placed);
        }
        self.order.chain = Chain::from(sequencer.end());
        let certificate = sequencer.certify(self.keys.signing());
        self.stage_certificate(certificate);
        Ok(())
    }

    /// What may be placed next: control records first, nothing after one that changes the voters.
    /// Of events no more than `up_to` names, if that is given.
    fn unplaced(
        &mut self,
        access: &Access<'_, '_>,
        up_to: Option<&BTreeMap<LogId, Head>>,
    ) -> Result<Vec<EntryBody>, ReplicaError> {
        let mut bodies = Vec::new();
        if self.order.closing {
            return Ok(bodies);
        }
        let committed = self.control.committed_state().height().max(self.proposed_height());
        // What leads to a reform is placed in one go: whoever begins that generation at that place
        // gives these records the same places, and no filler comes between them.
        let governs = self.governing().and(self.newest_reform()).map_or(0, ControlRecord::height);
        for record in self.control.iter_from(committed + 1) {
            bodies.push(EntryBody::Control { record: record.cid() });
            self.order.proposed_control = Some(record.cid());
            if changes_voters(record) && record.height() >= governs {
                self.order.closing = true;
                return Ok(bodies);
            }
        }
        self.place_repeated(&mut bodies);
        let known = self.control.state();
        for (log, state) in &mut self.logs {
            let from = state.row.placed.max(state.proposed) + 1;
            let signed = state.row.held.filter(|head| head.seq == state.row.signed);
            let Some(head) = up_to.map_or(signed, |heads| heads.get(log).copied()) else {
                continue;
            };
            // Its author was let in on a branch that lost; it has its turn once that is mended.
            if !belongs(known, log, head.seq) {
                continue;
            }
            if head.seq >= from && bodies.len() < ENTRIES_MAX {
                slices::push_ranges((access, &self.staged), &mut bodies, (*log, from, head))?;
                state.proposed = head.seq;
            }
        }
        Ok(bodies)
    }

    /// How far the control log is on its way into the order. Nothing of it is if what was proposed
    /// has lost to what an earlier leader left open: others will stand at those heights.
    pub(crate) fn proposed_height(&self) -> u64 {
        let record = self.order.proposed_control.and_then(|cid| self.control.record(&cid));
        record.map_or(0, ControlRecord::height)
    }

    /// What was ordered once and is to be ordered anew comes first, as it came before.
    fn place_repeated(&mut self, bodies: &mut Vec<EntryBody>) {
        for (log, head) in self.take_repeated() {
            let known = belongs(self.control.state(), &log, head.seq);
            let Some(state) = self.logs.get_mut(&log).filter(|_| known) else { continue };
            let from = state.row.placed.max(state.proposed) + 1;
            if head.seq >= from && state.row.signed >= head.seq {
                bodies.push(EntryBody::Range { log, from, head });
                state.proposed = head.seq;
            }
        }
    }

    /// Takes news of the group of voters.
    pub(crate) fn order_news(
        &mut self,
        access: &mut Access<'_, '_>,
        news: OrderNews,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        match news {
            OrderNews::Inherited(record) => {
                self.order.inherited = record;
                Ok(())
            }
            OrderNews::Leading(leading) => {
                self.order.inherited.take_if(|_| !leading);
                if let Role::Voter { .. } = self.order.role {
                    self.order.role = Role::Voter { leading };
                    self.forget_proposals();
                }
                Ok(())
            }
            OrderNews::Spread => self.bridge_order(access, effects),
            OrderNews::Committed { entries, certificate } => {
                let me = self.device();
                self.order.checked = Some(certificate.clone());
                self.take_entries(access, me, &entries, certificate, effects)
            }
        }
    }

    /// What was proposed and not committed may be lost with a leader: propose it again. A change of
    /// the voters that was lost holds nothing up.
    fn forget_proposals(&mut self) {
        if planted(Bug::NotProposedAgain) {
            return;
        }
        self.order.closing = false;
        self.order.proposed_control = None;
        for state in self.logs.values_mut() {
            state.proposed = state.row.placed;
        }
    }

    /// Takes entries that somebody calls committed.
    pub(crate) fn take_entries(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        entries: &[Entry],
        certificate: Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.is_rewinding() {
            return Ok(());
        }
        if self.is_fenced(&certificate.seen) {
            // A stronger reform may go on from behind them: then they are wanted after all.
            self.retry_after_control.insert(from);
            self.show_reform(from, effects);
            return Ok(());
        }
        let end = self.order.chain.end();
        if certificate.seen.i <= end.i {
            return self.compare_orders(access, from, entries, &certificate, effects);
        }
        if !self.accepts(from, &certificate, effects) {
            return Ok(());
        }
        let mut chain = self.order.chain;
        let mut placed = Vec::new();
        for entry in entries.iter().filter(|entry| entry.i > end.i) {
            match chain.extend(entry.clone()) {
                Ok(entry) => placed.push(entry),
                Err(error) => {
                    tracing::debug!(peer = %from.short(), %error,
                        "received order entries with a gap");
                    if entry.i == end.i + 1 && entry.g < end.g {
                        // No gap: the order that is here has begun a generation earlier than that.
                        self.note_stray_order();
                    }
                    self.note_further(from, entries, &certificate);
                    self.retry_after_control.insert(from);
                    return Ok(());
                }
            }
        }
        if chain.end() != certificate.seen && self.may_differ(&end, &certificate.seen) {
            self.retry_after_control.insert(from);
            self.show_reform(from, effects);
            return Ok(());
        }
        if chain.end() != certificate.seen {
            // Whoever shows it may have been lied to as this device was: the link stays, and it is
            // asked again once the control log says more.
            self.retry_after_control.insert(from);
            self.note_stray_order();
            if !self.prove(access, from, entries, &certificate, effects)? {
                self.go_back(access, from, end.i / 2, effects)?;
            }
            return Ok(());
        }
        if !self.begins_rightly(access, &placed)? {
            // It may go on what this batch has only begun with: it is sent again after that.
            self.retry_after_control.insert(from);
            self.show_reform(from, effects);
            return Ok(());
        }
        self.order.chain = chain;
        for entry in placed {
            self.stage_entry(entry);
        }
        self.stage_certificate(certificate);
        Ok(())
    }

    /// Whether voters may have been chosen that are not known here: later ones, or on another
    /// branch than the one this device believes in. The order that it can check says so.
    fn may_lack_voters(&self, generation: u64) -> bool {
        self.lacks_base_record()
            || !self.order.voters.contains_key(&generation)
            || self.control.head() != self.control.committed_head()
    }

    fn close_unless_me(&self, from: DeviceId, effects: &mut Vec<Effect>) {
        if from != self.device() {
            effects.push(Effect::Close(from, CloseReason::Misbehaved));
        }
    }

    /// Whether a majority of the voters of that generation signed.
    pub(crate) fn verify_certificate(
        &self,
        certificate: &Certificate,
    ) -> Result<(), CertificateError> {
        let empty = Vec::new();
        let sets = self.order.voters.get(&certificate.seen.g).unwrap_or(&empty);
        let mut result = certificate.verify(&BTreeSet::new(), &BTreeSet::new());
        let checked = self.order.checked.as_ref().filter(|one| *one == certificate);
        let checked = checked.map_or(&[][..], |one| &one.acks);
        for voters in sets.iter().rev() {
            result = certificate.verify_except(voters, &self.trusted_of(voters), checked);
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// A certified position below our end must be one we know. Only another one needs its proof.
    pub(crate) fn compare_orders(
        &mut self,
        access: &Access<'_, '_>,
        from: DeviceId,
        entries: &[Entry],
        certificate: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.contradicts(access, &certificate.seen)?
            && self.accepts(from, certificate, effects)
            && !self.prove(access, from, entries, certificate, effects)?
        {
            self.go_back(access, from, certificate.seen.i / 2, effects)?;
        }
        Ok(())
    }

    /// Whether a certificate holds. Whoever shows one that does not, without a good reason, is cut
    /// off.
    pub(crate) fn accepts(
        &mut self,
        from: DeviceId,
        certificate: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> bool {
        if planted(Bug::CertificateUnchecked) {
            return true;
        }
        let Err(error) = self.verify_certificate(certificate) else { return true };
        tracing::warn!(peer = %from.short(), %error, "refused a certificate");
        if self.may_lack_voters(certificate.seen.g) {
            self.retry_after_control.insert(from);
        } else {
            self.close_unless_me(from, effects);
        }
        false
    }

    /// Applies certified entries as far as what they name is held. Returns what took effect.
    pub(crate) fn apply_order(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<Vec<(Ready, Position)>, ReplicaError> {
        let mut ready = Vec::new();
        self.order.slices.begin();
        if self.waits_for_copy || self.lacks_base_record() {
            // What takes effect depends on the order alone, not on which disk is damaged.
            return Ok(ready);
        }
        while self.take_effect(access, &mut ready)? && self.order.applied.i < self.order.end.i {
            let next = self.order.applied.i + 1;
            let Some(row): Option<EntryRow> = rows::get(access.index, &rows::entry_key(next))?
            else {
                break;
            };
            if self.folds_otherwise() || self.pauses_for_seal() {
                break;
            }
            if !self.may_apply(access, &row.body, effects)?
                || self.order.slices.ends_after(ready.len(), self.fresh.len())
            {
                break;
            }
            self.apply(access, &row, effects)?;
        }
        for (Ready { log, seq }, _) in &ready {
            self.log_mut(*log).row.effective = *seq;
        }
        Ok(ready)
    }

    /// Notes what takes effect at the place the order is applied to. Nothing behind it may be
    /// applied (`false`) before all that takes effect there is here.
    fn take_effect(
        &mut self,
        access: &mut Access<'_, '_>,
        ready: &mut Vec<(Ready, Position)>,
    ) -> Result<bool, ReplicaError> {
        if !self.keys.can_read() {
            return Ok(true);
        }
        let (at, mut void) = (Position::from(self.order.applied), Vec::new());
        // Who is given up waits for what has a place, too, until nothing else moves.
        let mut is_last_resort = false;
        loop {
            let state = self.control.committed_state();
            let placed = |log: &LogId| self.logs.get(log).map_or(0, |state| state.row.placed);
            // Nobody waits for the other branch of a log that was forked, nor for who is given up.
            let comes = |dep: &Dep| dep.seq <= placed(&dep.log) || !has_ended(state, &dep.log);
            let comes = |dep: &Dep| comes(dep) && !void.contains(dep);
            let deps = |ready: Ready| {
                let is_free = is_given_up(state, &ready.log);
                let is_near = |dep: &Dep| !is_last_resort && dep.seq <= placed(&dep.log);
                let mut deps = deps_of(access, ready)?;
                deps.retain(|dep| comes(dep) && (!is_free || is_near(dep)));
                Ok::<_, ReplicaError>(deps)
            };
            ready.extend(self.cursors.advance(deps)?.into_iter().map(|ready| (ready, at)));
            match self.vouch(access, &mut void)? {
                Vouched::Nothing if is_last_resort || self.cursors.stuck().is_empty() => {
                    return Ok(true);
                }
                Vouched::Nothing => is_last_resort = true,
                Vouched::Some => is_last_resort = false,
                Vouched::Missing => return Ok(false),
            }
        }
    }

    /// Whether what an entry names is here and is what the entry says.
    fn may_apply(
        &mut self,
        access: &Access<'_, '_>,
        body: &EntryBody,
        effects: &mut Vec<Effect>,
    ) -> Result<bool, ReplicaError> {
        match body {
            EntryBody::Control { record } => Ok(self.knows_record(record)),
            EntryBody::Range { .. } if planted(Bug::NotHeldApplied) => Ok(true),
            EntryBody::Range { log, head, .. } => {
                if self.is_void(log, head.seq) {
                    return Ok(true);
                }
                if self.held(log) < head.seq {
                    self.expect_head(*log, *head);
                    return Ok(false);
                }
                if self.is_sealed(access, log, head.seq)? {
                    return Ok(false);
                }
                let floor = self.logs.get(log).map_or(0, |state| state.row.floor);
                let same = head.seq <= floor
                    || self.event_id(access, log, head.seq)?.is_none_or(|id| id == head.id);
                if !same && self.disputes(*head.id.0.digest()) {
                    effects.push(Effect::Alarm(Alarm::Misplaced { log: *log, seq: head.seq }));
                }
                match same {
                    true => self.found_branch(log),
                    false => self.seek(access, *log, *head, effects)?,
                }
                Ok(same)
            }
        }
    }

    /// Whether an event up to `seq` waits for the secret of its epoch: what it depends on is not
    /// known, so nothing may be said about its effect. Only a fold meets such events, where it
    /// reads them before the record that brought the secret; runs of unknown epochs are not taken.
    fn is_sealed(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<bool, ReplicaError> {
        if !self.keys.can_read() {
            return Ok(false);
        }
        let opened = self.logs.get(log).map_or(0, |state| state.row.opened);
        for at in opened + 1..=seq {
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, at))?;
            if row.is_some_and(|row| row.lacks_secret) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a placed stretch counts as nothing, because its author was not let in by then: it
    /// was, on a branch of the control log that lost. It is placed again once the author is.
    fn is_void(&self, log: &LogId, seq: u64) -> bool {
        !belongs(self.control.committed_state(), log, seq)
    }

    fn apply(
        &mut self,
        access: &Access<'_, '_>,
        row: &EntryRow,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.order.applied = row.seen;
        match &row.body {
            EntryBody::Range { log, head, .. } if self.is_void(log, head.seq) => {
                if let Some(state) = self.logs.get_mut(log) {
                    state.proposed = state.row.placed;
                }
            }
            EntryBody::Range { log, head, .. } => self.place_log(*log, *head),
            EntryBody::Control { record } => {
                self.order.control_at = row.seen.i;
                let before = self.control.committed_state().clone();
                match self.control.commit(*record) {
                    Ok(done) => {
                        self.note_reissues(done.lost.iter().cloned());
                        self.keep_losing_records(done.lost);
                    }
                    Err(error) => {
                        tracing::warn!(%error, "an ordered control record was superseded");
                    }
                }
                if self.control.committed_state().generation() != before.generation() {
                    self.note_generation(record, row.seen);
                }
                self.note_removals(access, &before)?;
                self.control_changed(effects);
            }
        }
        Ok(())
    }
}

/// The last place up to `end` that is reached from `from` over control records alone: none of them
/// changes a document, so a checkpoint cut at `from` holds everything up to there.
pub fn past_control(
    index: &dyn Index,
    from: ChainPosition,
    end: u64,
) -> Result<ChainPosition, ReplicaError> {
    let mut seen = from;
    while seen.i < end {
        let Some(bytes) = index.get(&rows::entry_key(seen.i + 1))? else { break };
        let row: EntryRow = rows::parse(&bytes)?;
        if !matches!(row.body, EntryBody::Control { .. }) {
            break;
        }
        seen = row.seen;
    }
    Ok(seen)
}

/// After such a record others may order: nothing is placed behind it in the same breath.
pub(crate) fn changes_voters(record: &ControlRecord) -> bool {
    matches!(record.body(), ControlBody::ChangeVoters(_) | ControlBody::Reform(_))
}

fn deps_of(access: &Access<'_, '_>, ready: Ready) -> Result<Vec<Dep>, ReplicaError> {
    let row: Option<EventRow> = rows::get(access.index, &rows::event_key(&ready.log, ready.seq))?;
    Ok(row.map(|row| row.deps).unwrap_or_default())
}
