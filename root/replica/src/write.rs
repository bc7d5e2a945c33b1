//! Local writes: sealed, chained and staged; acknowledged once they are durable.

use crate::access::{Access, ReplicaError};
use crate::control::command::CommandError;
use crate::input::{Effect, Tick, Ticket, Write};
use crate::replica::Replica;
use crate::rows::{self, EventRow, FloorRow};
use crate::stage::{Staged, StagedEvent};
use rhizome_block::Version;
use rhizome_block::planted::{Bug, planted};
use rhizome_identity::{EpochId, Role, SpaceRule};
use rhizome_log::{
    Clock, DEPS_MAX, Dep, Event, EventError, EventId, Head, LogId, LogTag, Payload, PayloadKind,
    RUN_BYTES_MAX, RunSignature, Slot,
};
use std::sync::Arc;

/// How far ahead of the time here a foreign clock moves ours at most (`design.md` 4).
pub(crate) const CLOCK_AHEAD_MS_MAX: u64 = 10 * 60 * 1000;

/// Most events staged in one batch, so that one run of them stays within the bounds of a run.
pub(crate) const BATCH_EVENTS_MAX: usize = rhizome_log::RUN_EVENTS_MAX;

impl Replica {
    pub(crate) fn write(
        &mut self,
        tick: Tick,
        access: &mut Access<'_, '_>,
        write: Write,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if planted(Bug::WriteWaits) && self.peers.is_empty() {
            return Ok(());
        }
        if let Err(error) = self.may_write() {
            effects.push(Effect::Rejected(write.ticket, error));
            return Ok(());
        }
        let tag = self.keys.log_tag(&write.app);
        let log = self.own_log(&tick.entropy, tag);
        if self.exceeds_log_quota(&log) {
            // `own_log` consumed the note that earlier incarnations must not be continued.
            self.next_incarnations.insert(tag, log.incarnation);
            effects.push(Effect::Rejected(write.ticket, SpaceRule::TooManyLogs.into()));
            return Ok(());
        }
        let first = self.held(&log) == 0;
        let hlc = self.next_clock(tick.now_ms);
        self.clock = self.clock.max(hlc);
        let deps = self.changed_heads(access, &log)?;
        let payload = Payload {
            k: PayloadKind,
            v: Version,
            app: first.then(|| write.app.clone()),
            after: self.clock_to_follow(access, &deps, hlc)?,
            deps,
            hlc,
            schema: write.schema,
            body: write.body,
        };
        let mut parts = self.split(payload).into_iter().peekable();
        while let Some(payload) = parts.next() {
            let ticket = parts.peek().is_none().then_some(write.ticket);
            match self.seal(tick, log, &payload) {
                Ok(event) => self.stage_own(event, payload, ticket),
                Err(source) => {
                    let refused = CommandError::Event { source: Arc::new(source) };
                    effects.push(Effect::Rejected(write.ticket, refused));
                    break;
                }
            }
        }
        Ok(())
    }

    /// Whether the record that brings the newest keys is only staged. The driver makes it durable
    /// before anything is written: a power cut may keep an event of an append and lose the record,
    /// and then nobody could ever open that event, or what is ordered behind it.
    #[must_use]
    pub fn has_staged_keys(&self) -> bool {
        let newest = self.keys.newest_epoch().map(|EpochId { record, .. }| record);
        let fresh = newest.filter(|record| !self.records.durable.contains(record));
        fresh.is_some_and(|record| self.blocks.iter().any(|block| block.cid == record))
    }

    pub(crate) fn may_write(&self) -> Result<(), CommandError> {
        if !self.keys.can_read() {
            return Err(CommandError::NoKeys);
        }
        if self.control.state().role_of(&self.device()) == Some(Role::Reader) {
            return Err(CommandError::ReadOnly);
        }
        match self.control.state().device(&self.device()) {
            Some(one) if one.is_live() => Ok(()),
            Some(_) => Err(CommandError::Removed),
            None => Err(CommandError::NotAdmitted),
        }
    }

    pub(crate) fn stage_own(&mut self, event: Event, payload: Payload, ticket: Option<Ticket>) {
        let (log, seq, id) = (event.header.log, event.header.seq, event.id);
        let bytes = event.body.len();
        let payload = Some(payload);
        let staged = StagedEvent { log, seq, id, payload, lacks_secret: false, ticket };
        self.stage_event(event, staged, None);
        let unsigned = self.unsigned.entry(log).or_default();
        *unsigned += bytes;
        if *unsigned >= RUN_BYTES_MAX / 2 {
            self.sign(log);
        }
    }

    pub(crate) fn seal(
        &mut self,
        tick: Tick,
        log: LogId,
        payload: &Payload,
    ) -> Result<Event, EventError> {
        let held = self.logs.get(&log).and_then(|state| state.row.held);
        let slot = Slot {
            log,
            seq: held.map_or(1, |head| head.seq + 1),
            prev: held.map(|head| head.id),
            epoch: self.keys.newest_epoch().ok_or(EventError::NoKey)?,
            seen: self.order.applied,
        };
        let key = self.keys.event_key(&slot.epoch, &log.tag).ok_or(EventError::NoKey)?;
        slot.seal(&key, nonce(tick, &log, slot.seq), payload)
    }

    /// This device's log of an app: the newest incarnation, or a new one after a cut.
    pub(crate) fn own_log(&mut self, entropy: &[u8; 32], tag: LogTag) -> LogId {
        let author = self.device();
        let newest = self.newest_own(tag).map(|log| log.incarnation);
        let cut = self.next_incarnations.remove(&tag);
        let free = newest.map_or(0, |newest| newest.saturating_add(1)).max(cut.unwrap_or(0));
        let free = free.max(self.first_incarnation);
        let incarnation = match self.incarnation_skip(entropy, tag) {
            _ if planted(Bug::SequenceReused) => newest.unwrap_or(0),
            Some(skip) => free.saturating_add(skip),
            None if cut.is_some() => free.saturating_add(self.apart_from_original(entropy, tag)),
            None => newest.unwrap_or(0).max(self.first_incarnation),
        };
        LogId { author, tag, incarnation }
    }

    /// The newest incarnation of this device's log of an app, if it has one.
    pub(crate) fn newest_own(&self, tag: LogTag) -> Option<LogId> {
        let author = self.device();
        self.tags.get(&tag)?.iter().rfind(|log| log.author == author).copied()
    }

    /// The next hybrid clock of this device: the time here, or just after the greatest clock known,
    /// unless that runs far ahead.
    pub(crate) fn next_clock(&self, now_ms: u64) -> Clock {
        let limit = Clock::at_ms(now_ms.saturating_add(CLOCK_AHEAD_MS_MAX));
        let next = match self.clock.counter() < Clock::COUNTER_MAX {
            true => self.clock.next(),
            false => Clock::at_ms(self.clock.ms() + 1).max(self.clock),
        };
        Clock::at_ms(now_ms).max(next.min(limit))
    }

    /// Heads of the app's other logs that `log` does not depend on yet.
    fn changed_heads(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
    ) -> Result<Vec<Dep>, ReplicaError> {
        let Some(others) = self.tags.get(&log.tag) else { return Ok(Vec::new()) };
        let knows = self.logs.get(log).map(|state| Arc::clone(&state.knows)).unwrap_or_default();
        let mut deps = Vec::new();
        for other in others.iter().filter(|other| *other != log) {
            let opened = self.logs.get(other).map_or(0, |state| state.row.opened);
            // Nothing is built on what was set aside: that would make it count.
            let opened = match self.vouched_at {
                Some(_) => self.visible(other).map_or(opened, |visible| opened.min(visible)),
                None => opened,
            };
            if opened > knows.get(other).copied().unwrap_or(0)
                && let Some(id) = self.event_id(access, other, opened)?
            {
                deps.push(Dep { log: *other, seq: opened, id });
            }
        }
        // An event has room for so many: the next one names those that were written longest ago.
        while deps.len() > DEPS_MAX {
            let oldest = (0..deps.len()).min_by_key(|at| self.logs[&deps[*at].log].row.clock);
            deps.remove(oldest.unwrap_or(0));
        }
        Ok(deps)
    }

    /// The greatest effective clock among opened events that is not behind `hlc`, nor
    /// [far](Clock::FAR) ahead.
    pub(crate) fn clock_to_follow(
        &self,
        access: &Access<'_, '_>,
        deps: &[Dep],
        hlc: Clock,
    ) -> Result<Option<Clock>, ReplicaError> {
        let mut newest = None;
        for Dep { log, seq, .. } in deps {
            let row = self.logs.get(log).map(|state| &state.row);
            let clock = match row.filter(|row| row.opened == *seq) {
                Some(row) => Some(row.clock),
                None => self.event_clock(access, log, *seq)?,
            };
            let is_near = |clock: &Clock| *clock >= hlc && clock.0 - hlc.0 < Clock::FAR.0;
            newest = newest.max(clock.filter(is_near));
        }
        Ok(newest)
    }

    /// The effective clock of an opened event.
    pub(crate) fn event_clock(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<Clock>, ReplicaError> {
        if self.is_floor(log, seq) {
            let floor: Option<FloorRow> = rows::get(access.index, &rows::floor_key(log))?;
            return Ok(floor.map(|floor| floor.clock));
        }
        let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, seq))?;
        Ok(row.map(|row| row.clock))
    }

    /// Whether an event is the last of its log that a checkpoint stands for.
    pub(crate) fn is_floor(&self, log: &LogId, seq: u64) -> bool {
        seq > 0 && self.logs.get(log).is_some_and(|state| state.row.floor == seq)
    }

    pub(crate) fn event_id(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<EventId>, ReplicaError> {
        let head = self.logs.get(log).and_then(|state| state.row.held);
        if let Some(head) = head.filter(|head| head.seq == seq) {
            return Ok(Some(head.id));
        }
        if self.is_floor(log, seq) {
            let floor: Option<FloorRow> = rows::get(access.index, &rows::floor_key(log))?;
            return Ok(floor.and_then(|floor| floor.head).map(|head| head.id));
        }
        let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, seq))?;
        Ok(row.map(|row| row.id))
    }

    /// Signs what this device staged, places what may be placed, and hands out the append.
    pub(crate) fn flush(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.save_branch(tick, access)?;
        self.pad_forked_logs(tick, access)?;
        if self.control.state().is_space() {
            self.maintain_space(tick, access, effects)?;
        } else {
            self.reissue(tick, effects);
            self.settle_unauthorized_newcomers(tick, effects);
        }
        let unsigned: Vec<LogId> = self.unsigned.keys().copied().collect();
        unsigned.into_iter().for_each(|log| self.sign(log));
        self.place_staged(access, effects)?;
        self.review_holders(tick.now_ms, effects);
        if !self.blocks.is_empty() {
            self.appending = true;
            effects.push(Effect::Append(std::mem::take(&mut self.blocks)));
        }
        Ok(())
    }

    /// Signs where a log of this device ends within a run: a power cut or damage took an event
    /// of that and left its signature. What is written next builds on those that are left, and
    /// would wait for them on every device.
    pub(crate) fn sign_what_is_left(&mut self) {
        let me = self.device();
        let cut = self
            .logs
            .iter()
            .filter(|(log, state)| log.author == me && state.row.held_seq() > state.row.signed);
        let cut: Vec<LogId> = cut.map(|(log, _)| *log).collect();
        cut.into_iter().for_each(|log| self.sign(log));
    }

    /// Signs a log of this device up to its head.
    pub(crate) fn sign(&mut self, log: LogId) {
        self.unsigned.remove(&log);
        if let Some(head) = self.logs.get(&log).and_then(|state| state.row.held) {
            let signature = RunSignature::sign(self.keys.signing_as(&log.author), log, head);
            self.stage_signature(signature);
        }
    }

    pub(crate) fn stage_signature(&mut self, signature: RunSignature) {
        let Head { seq, .. } = signature.head;
        self.log_mut(signature.log).row.signed = seq;
        self.blocks.push(signature.block());
        self.staged.push(Staged::Signature(signature));
    }
}

/// 24 bytes that no other event gets: fresh randomness of the step, bound to the place.
fn nonce(tick: Tick, log: &LogId, seq: u64) -> [u8; 24] {
    if planted(Bug::NonceReused) {
        return [u8::try_from(seq).unwrap_or(u8::MAX); 24];
    }
    let mut input = [0; LogId::BYTES + 8];
    input[..LogId::BYTES].copy_from_slice(&log.to_bytes());
    input[LogId::BYTES..].copy_from_slice(&seq.to_be_bytes());
    let hash = rhizome_seal::keyed_hash(&tick.entropy, "rhizome event nonce v1", &input);
    *hash.first_chunk::<24>().expect("a hash has 32 bytes")
}
