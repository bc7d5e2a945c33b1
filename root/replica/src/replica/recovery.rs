//! Recovery from forked logs and damaged disks.

use crate::checkpoints::log_tail::{LogTail, TAIL_EVENTS_MAX, fingerprint};
use crate::damage::unvouched::missing;
use crate::equivocation::fork_point::may_follow_rollback;
use crate::equivocation::forked_log::was_reissued;
use crate::equivocation::lost_branch::keep_lost_branch;
use crate::logs::bring_back::{Rewrite, read_payload};
use crate::peers::Peer;
use crate::{
    Access, BaseLog, Effect, Fork, Io, LostBranch, Message, Missing, QuarantinedRange,
    REWRITE_EVENTS_MAX, RepairStatus, Replica, Result, Tick, Traces, rows,
};
use rhizome_block::{Gather, Version};
use rhizome_identity::DeviceId;
use rhizome_log::{
    Clock, Event, Gap, LogId, Payload, PayloadKind, Run, RunSignature, SessionInput,
};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

impl Replica {
    /// The valid events that cannot be applied, by log: those after a gap, and those with missing
    /// dependencies. They can be restored like quarantined events.
    pub fn stranded(&self, access: &Access) -> Result<Vec<QuarantinedRange>> {
        let (mut found, placed) = (Vec::new(), self.order.sequenced_but_unapplied(access)?);
        let logs: BTreeSet<LogId> =
            self.damage.logs_behind_gap().iter().chain(self.logs.ids()).copied().gather();
        for log in &logs {
            let (after, mut to) = (self.logs.opened_to(log), self.logs.held(log));
            let [from, end] = [to + 1, u64::MAX].map(|seq| rows::event_behind_gap_key(log, seq));
            access.index.scan(&from, Some(&end), &mut |key, _| {
                to = key.last_chunk().copied().map_or(to, u64::from_be_bytes);
                ControlFlow::Continue(())
            })?;
            // A removal that was decided after the damage ends at the gap, but sequenced events
            // count.
            let counting = self
                .logs
                .visible(&self.members, log)
                .map(|to| to.max(placed.get(log).copied().unwrap_or(0)));
            let to = counting.map_or(to, |counting| counting.min(to));
            let mut of_app = self.logs.of_app(log.tag);
            let app = of_app.find_map(|other| self.logs.get(other)?.row.app.clone());
            if after < to {
                found.push(QuarantinedRange { log: *log, app, after, to });
            }
        }
        Ok(found)
    }

    /// Resumes the events and entries after a gap that is now filled.
    pub(super) fn take_behind_gap(&mut self, io: &mut Io) -> Result<()> {
        if self.damage.logs_behind_gap().is_empty() && !self.damage.has_entries_behind_gap() {
            return Ok(());
        }
        // This device stands in for the sender, so drop the responses to it.
        let (me, mut produced) = (self.device(), Vec::new());
        self.damage.forget_passed(&self.logs, &self.order, io.access)?;
        for log in self.damage.logs_behind_gap().clone() {
            self.take_events_behind_gap(&mut Io::new(io.access, &mut produced), log)?;
        }
        if self.damage.has_entries_behind_gap() {
            self.take_entries_behind_gap(&mut Io::new(io.access, &mut produced))?;
        }
        io.effects.extend(produced.into_iter().filter(|effect| match effect {
            Effect::Send(to, _) | Effect::Close(to, _) => *to != me,
            _ => true,
        }));
        Ok(())
    }

    fn take_events_behind_gap(&mut self, io: &mut Io, log: LogId) -> Result<()> {
        let Some(run) =
            self.damage.unblocked_events(&self.keys, &self.members, &self.logs, io.access, log)?
        else {
            return Ok(());
        };
        self.take_events(io, self.device(), run.into())
    }

    fn take_entries_behind_gap(&mut self, io: &mut Io) -> Result<()> {
        let Some((entries, certificate)) =
            self.damage.unblocked_entries(&self.members, &self.logs, &self.order, io.access)?
        else {
            return Ok(());
        };
        self.take_entries(io, self.device(), &entries, certificate)
    }

    /// Notes that the disk may have lost data that this device signed. `known` lists the identity's
    /// devices according to other sources.
    pub fn suspect_missing_tail(&mut self, access: &mut Access, known: BTreeSet<DeviceId>) {
        self.damage.suspect_missing_tail(access, known);
    }

    /// The index row that records the suspicion, for an index that replaces a failed one.
    #[must_use]
    pub fn missing_tail_row(&self) -> Option<Vec<u8>> {
        self.damage.missing_tail_row()
    }

    /// The devices that this one must still sync with before it trusts its disk again.
    #[must_use]
    pub fn tail_witnesses(&self) -> BTreeSet<DeviceId> {
        self.damage.tail_witnesses(&self.members)
    }

    /// The progress of the current repair.
    #[must_use]
    pub fn repairing(&self) -> Option<RepairStatus> {
        self.damage.repair_status()
    }

    /// Sends peers the events and entries that were unreadable before the repair.
    pub(super) fn ship_repaired(
        &mut self,
        io: &mut Io,
        logs: &BTreeSet<LogId>,
        order: bool,
    ) -> Result<()> {
        for device in if order { self.peers.greeted() } else { Vec::new() } {
            self.peers.ship_order(&self.keys, &self.members, &self.order, io, device)?;
        }
        for log in logs.iter().copied() {
            let held = self.logs.held(&log);
            let lacks = |(device, peer): (&DeviceId, &Peer)| {
                let after = peer.session.theirs(&log);
                (peer.greeted && after < held).then_some((*device, after))
            };
            for (device, after) in self.peers.iter().filter_map(lacks).collect::<Vec<_>>() {
                self.session_step(io, device, SessionInput::Wanted { log, after })?;
            }
        }
        Ok(())
    }

    /// The data that `gaps` destroyed. `holes` is all damage that a power cut can explain, repaired
    /// or not.
    pub fn missing(
        &self,
        access: &Access,
        traces: &Traces,
        gaps: &[Gap],
        holes: &[Gap],
    ) -> Result<Missing> {
        missing(&self.members, &self.logs, &self.order, access, traces, gaps, holes)
    }

    /// The last local event of a log that the checkpoint also contains. The caller has checked that
    /// the checkpoint's head is not held here.
    pub(crate) fn fork_point(
        &self,
        access: &Access,
        theirs: &BaseLog,
        tail: Option<&LogTail>,
    ) -> Result<u64> {
        let Self { keys, members, logs, order, damage, .. } = self;
        let (log, head) = theirs.end();
        let Some(row) = logs.get(&log).map(|state| &state.row) else { return Ok(0) };
        let mut shared = row.held_seq().min(head.saturating_sub(1));
        while shared > row.floor
            && let Some(expected) = tail.and_then(|tail| tail.get(shared))
        {
            if logs.event_id(access, &log, shared)?.is_some_and(|id| fingerprint(&id) == expected) {
                return Ok(shared);
            }
            shared -= 1;
        }
        // Early versions do not send the clock.
        let clock = Some(theirs.clock).filter(|clock| *clock != Clock::default());
        while shared > row.floor
            && clock.is_some()
            && logs.event_clock(access, &log, shared)? > clock
        {
            shared -= 1;
        }
        if shared == row.held_seq() && logs.stopped_writing_to(damage, &log) {
            return Ok(shared);
        }
        // Unsequenced events count as new, although they may have been sent after the image.
        let voided = clock.map_or(0, |_| order.last_voided(&log));
        shared = shared.min(row.placed.max(voided));
        while shared > row.floor
            && let Some(horizon) = tail.and_then(|tail| tail.horizon)
            && may_follow_rollback(keys, members, access, &log, shared, horizon)?
        {
            shared -= 1;
        }
        Ok(shared)
    }

    /// Whether a stored event is on the losing branch of a forked log.
    #[must_use]
    pub fn has_fallen(&self, access: &Access, event: &Event) -> bool {
        let (log, seq) = (event.header.log, event.header.seq);
        self.forks.is_known(&log)
            && self.logs.event_id(access, &log, seq).is_ok_and(|id| id != Some(event.id))
    }

    /// Handles a run that conflicts with the stored log at `seq`, and so proves a fork.
    pub(super) fn take_fork(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        seq: u64,
        (events, signature): (Vec<Event>, RunSignature),
    ) -> Result<()> {
        let log = signature.log;
        let heads = vec![(log, self.logs.held(&log))];
        io.send(from, Message::Heads { heads });
        let placed = self.logs.placed(&log);
        let first = events.first().map_or(0, |event| event.header.seq);
        if self.forks.seeks(&log) && seq < first && first > placed + 1 {
            // The run proves two branches, but not where they diverge.
            io.send(from, Message::Want { log, after: placed });
        }
        let after = seq.saturating_sub(1);
        let Some(ours) = self.logs.pack_run(io.access, &log, after)? else {
            // The local branch is not indexed yet. It will be when the peer resends its own.
            let again = Message::Want { log, after };
            io.effects.extend(self.batch.has_staged(&log).then_some(Effect::Send(from, again)));
            return Ok(());
        };
        let stands = self.forks.is_sought(&self.logs, &log, seq, &events);
        let proof = Fork { ours, theirs: Run::pack(events, signature) };
        let Some(at) = proof.at() else { return Ok(()) };
        self.forks.store_fork(&self.peers, &mut self.batch, log, at, proof, io.effects);
        if stands {
            self.forks.drop_branch(&self.keys, &self.logs, &mut self.order, io.access, log, seq)?;
        }
        Ok(())
    }

    /// Reissues this device's events from a losing branch before the segments are replayed. Such a
    /// branch arises if the device was restored from a backup after the original had continued.
    /// Events from before a removal and re-enrollment are reissued under the old device id, so that
    /// they are quarantined like all events of a removed device.
    pub(super) fn reissue_forked_events(&mut self, tick: Tick, access: &Access) -> Result<()> {
        for (log, first) in self.forks.take_reissues() {
            if self.batch.has_staged(&log) || self.has_staged_keys() {
                // Retry when the staged blocks are durable, still within this batch.
                self.forks.reissue_later(log, first);
            } else {
                self.reissue_events_from(tick, access, log, first)?;
            }
        }
        Ok(())
    }

    /// Finds events that a checkpoint seems to cover by sequence number, although it ends in a
    /// different event: their author was restored from a backup. They are dropped, and the author
    /// reissues them.
    ///
    /// No device has the events that would show where the branches diverge, so `fork_point`
    /// estimates that.
    pub(super) fn note_overtaken(&mut self, access: &mut Access) -> Result<()> {
        for theirs in self.checkpoints.offered_logs().to_vec() {
            let (log, Some(head)) = (theirs.log, theirs.head) else { continue };
            let is_own = self.keys.is_or_was(&log.author);
            let tail = theirs.tail(self.checkpoints.offered_logs().len());
            match self.logs.event_id(access, &log, head.seq)? {
                Some(id) if id == head.id => continue,
                other if !is_own => {
                    self.keep_contradicted(access, &theirs, tail.as_ref())?;
                    other.into_iter().for_each(|id| self.forks.drop_from(id));
                    continue;
                }
                _ => {}
            }
            let first = self.fork_point(access, &theirs, tail.as_ref())? + 1;
            self.keep_unverified(access, (&log, first - 1), tail.as_ref())?;
            if let Some(id) = self.logs.event_id(access, &log, first)?
                && !self.forks.is_dropped(&id)
            {
                tracing::warn!(
                    ?log,
                    first,
                    "checkpoint contains conflicting events from this device"
                );
                self.forks.reissue_later(log, first);
                self.forks.overtake(access, log, self.logs.held(&log));
                self.forks.drop_from(id);
            }
        }
        Ok(())
    }

    /// Reissues the events of one of this device's logs, from `first` on.
    fn reissue_events_from(
        &mut self,
        tick: Tick,
        access: &Access,
        log: LogId,
        first: u64,
    ) -> Result<()> {
        let app = self.logs.get(&log).and_then(|state| state.row.app.clone());
        let Some(app) = app.filter(|_| !was_reissued(&self.keys, &self.logs, access, &log, first))
        else {
            return Ok(());
        };
        let (mut at, held, mut after) = (first, self.logs.held(&log), None);
        while at <= held {
            let to = held.min(at + REWRITE_EVENTS_MAX as u64 - 1);
            let mut events = Vec::new();
            for seq in at..=to {
                events.extend(
                    read_payload(&self.keys, access, &log, seq)?.map(|payload| (seq, payload.body)),
                );
            }
            let counting = first - 1;
            let (app, by) = (app.as_str(), log.author);
            let rewrite = |events, after| Rewrite { app, by, from: log, counting, events, after };
            if let Ok(to) = self.rewrite_events(tick, access, &rewrite(&events, after), None)? {
                after = Some(to);
            } else {
                // One of them is too large: skip only that one.
                for one in events.chunks(1) {
                    match self.rewrite_events(tick, access, &rewrite(one, after), None)? {
                        Ok(to) => after = Some(to),
                        Err(error) => {
                            tracing::error!(%error, ?log, at = one[0].0,
                                "cannot reissue an event from a forked log");
                        }
                    }
                }
            }
            at = to + 1;
        }
        Ok(())
    }

    /// The lost branches that this device can read and that still have writes.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn lost_branches(&self, access: &Access) -> Result<Vec<LostBranch>> {
        let Self { keys, logs, order, forks, checkpoints, .. } = self;
        let mut branches = forks.all_lost_branches(keys, logs, order, checkpoints, access)?;
        branches.retain(|branch| !branch.writes.is_empty());
        Ok(branches)
    }

    /// The lost branch that has this [alias](LostBranch::alias), if any.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn lost_branch(&self, access: &Access, alias: &LogId) -> Result<Option<LostBranch>> {
        if self.logs.get(alias).is_some() {
            return Ok(None);
        }
        Ok(self.lost_branches(access)?.into_iter().find(|branch| branch.alias() == *alias))
    }

    /// Stores the lost branches before pruning drops the events that they are compared with.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn store_lost_branches(&self, access: &mut Access) -> Result<()> {
        let Self { keys, logs, order, forks, checkpoints, .. } = self;
        for branch in forks.all_lost_branches(keys, logs, order, checkpoints, access)? {
            rows::put(access, branch.key(), &branch);
        }
        Ok(())
    }

    /// Keeps the events of another device that a checkpoint contradicts.
    fn keep_contradicted(
        &self,
        access: &mut Access,
        theirs: &BaseLog,
        tail: Option<&LogTail>,
    ) -> Result<()> {
        let ((log, head), held) = (theirs.end(), self.logs.held(&theirs.log));
        let Some(id) = self.logs.event_id(access, &log, held.min(head))? else { return Ok(()) };
        let expected = tail.and_then(|tail| tail.get(held));
        if held >= head || expected.is_some_and(|expected| expected != fingerprint(&id)) {
            let first = self.fork_point(access, theirs, tail)? + 1;
            keep_lost_branch(&self.keys, &self.logs, access, &log, first..=held, true)?;
        }
        Ok(())
    }

    /// Keeps this device's last events up to `shared` if only clocks say that a checkpoint has
    /// them: as a sole voter, it may have sequenced them after the rollback.
    fn keep_unverified(
        &self,
        access: &mut Access,
        (log, shared): (&LogId, u64),
        tail: Option<&LogTail>,
    ) -> Result<()> {
        let Self { keys, members, logs, damage, .. } = self;
        if tail.is_some_and(|tail| tail.get(shared).is_some())
            || logs.stopped_writing_to(damage, log)
            || !may_follow_rollback(keys, members, access, log, shared, Clock::default())?
        {
            return Ok(());
        }
        let floor = logs.floor(log);
        let first = shared.saturating_sub(TAIL_EVENTS_MAX).max(floor) + 1;
        keep_lost_branch(keys, logs, access, log, first..=shared, false)
    }

    /// Pads this device's forked logs up to the events that others depend on.
    pub(super) fn pad_forked_logs(&mut self, tick: Tick, access: &Access) -> Result<()> {
        let me = self.device();
        for log in [self.forks.forked_by(me), self.forks.overtaken_of(me)].concat() {
            self.forks.note_heard(&self.logs, &self.peers, log);
            if self.has_all_of(&log) {
                let missing = self
                    .forks
                    .awaited(&self.logs, access, &log)?
                    .saturating_sub(self.logs.held(&log));
                self.pad(tick, log, missing.min(REWRITE_EVENTS_MAX as u64));
            }
        }
        Ok(())
    }

    /// Whether no peer has more events of one of this device's logs.
    fn has_all_of(&self, log: &LogId) -> bool {
        self.logs.held(log) > 0
            && self.order.applied() == self.order.end()
            && !self.damage.has_missing_tail()
            && !self.order.is_rewinding()
            && self.members.may_write(&self.keys).is_ok()
            && !self.has_staged_keys()
            && self.forks.has_heard_all(&self.members, log)
    }

    /// Appends events without a body or dependencies.
    fn pad(&mut self, tick: Tick, log: LogId, events: u64) {
        let Self { keys, logs, order, peers, batch, .. } = self;
        for _ in 0..events {
            let payload = Payload {
                k: PayloadKind,
                v: Version,
                app: None,
                after: None,
                deps: Vec::new(),
                hlc: logs.next_clock(tick.now_ms),
                schema: None,
                body: Vec::new(),
            };
            match logs.encrypt_event(keys, order, tick, log, &payload) {
                Ok(event) => logs.stage_own(keys, peers, batch, event, payload, None),
                Err(error) => return tracing::warn!(%error, ?log, "cannot pad a forked log"),
            }
        }
    }
}
