//! Local writes: encrypted, chained and staged, and acknowledged once they are durable.

use crate::batch::{Staged, StagedEvent};
use crate::{Access, Batch, Logs, Membership, Order, Peers, ReplicaKeys, Result, Tick, Ticket};
use rhizome_block::Block;
use rhizome_block::planted::{Bug, planted};
use rhizome_identity::DeviceId;
use rhizome_log::{
    Clock, DEPS_MAX, Dep, Event, EventError, Head, LogId, Payload, RUN_BYTES_MAX, RunSignature,
    Slot,
};
use std::sync::Arc;

/// How far a peer's timestamps can advance this device's hybrid clock beyond the wall clock.
pub(crate) const CLOCK_AHEAD_MS_MAX: u64 = 10 * 60 * 1000;

/// Most events staged in one batch, so that one run of them stays within the bounds of a run.
pub(crate) const BATCH_EVENTS_MAX: usize = rhizome_log::RUN_EVENTS_MAX;

impl Logs {
    pub(crate) fn stage_own(
        &mut self,
        keys: &ReplicaKeys,
        peers: &Peers,
        batch: &mut Batch,
        event: Event,
        payload: Payload,
        ticket: Option<Ticket>,
    ) {
        let (log, seq, id) = (event.header.log, event.header.seq, event.id);
        let bytes = event.body.len();
        let payload = Some(payload);
        let staged = StagedEvent { log, seq, id, payload, lacks_secret: false, ticket };
        self.stage_event(peers, batch, event, staged, None);
        let unsigned = self.unsigned.entry(log).or_default();
        *unsigned += bytes;
        if *unsigned >= RUN_BYTES_MAX / 2 {
            self.sign(keys, batch, log);
        }
    }

    pub(crate) fn encrypt_event(
        &self,
        keys: &mut ReplicaKeys,
        order: &Order,
        tick: Tick,
        log: LogId,
        payload: &Payload,
    ) -> Result<Event, EventError> {
        let held = self.logs.get(&log).and_then(|state| state.row.held);
        let slot = Slot {
            log,
            seq: held.map_or(1, |head| head.seq + 1),
            prev: held.map(|head| head.id),
            epoch: keys.newest_epoch().ok_or(EventError::NoKey)?,
            seen: order.applied(),
        };
        let key = keys.event_key(&slot.epoch, &log.tag).ok_or(EventError::NoKey)?;
        slot.seal(&key, nonce(tick, &log, slot.seq), payload)
    }

    /// This device's next hybrid clock: the wall clock, or just after the greatest known timestamp
    /// unless that is far ahead.
    pub(crate) fn next_clock(&self, now_ms: u64) -> Clock {
        let limit = Clock::at_ms(now_ms.saturating_add(CLOCK_AHEAD_MS_MAX));
        let next = match self.clock.counter() < Clock::COUNTER_MAX {
            true => self.clock.next(),
            false => Clock::at_ms(self.clock.ms() + 1).max(self.clock),
        };
        Clock::at_ms(now_ms).max(next.min(limit))
    }

    /// Heads of the app's other logs that `log` does not depend on yet.
    pub(crate) fn changed_heads(
        &self,
        members: &Membership,
        access: &Access,
        log: &LogId,
    ) -> Result<Vec<Dep>> {
        let Some(others) = self.tags.get(&log.tag) else { return Ok(Vec::new()) };
        let knows = self.logs.get(log).map(|state| Arc::clone(&state.knows)).unwrap_or_default();
        let mut deps = Vec::new();
        for other in others.iter().filter(|other| *other != log) {
            let opened = self.logs.get(other).map_or(0, |state| state.row.opened);
            // Depending on a quarantined event would validate it.
            let opened = match self.vouched_at {
                Some(_) => {
                    self.visible(members, other).map_or(opened, |visible| opened.min(visible))
                }
                None => opened,
            };
            if opened > knows.get(other).copied().unwrap_or(0)
                && let Some(id) = self.event_id(access, other, opened)?
            {
                deps.push(Dep { log: *other, seq: opened, id });
            }
        }
        // The limit per event: the next event lists the oldest ones.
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
        access: &Access,
        deps: &[Dep],
        hlc: Clock,
    ) -> Result<Option<Clock>> {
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

    /// Signs this device's logs that end in mid-run, because a power cut or damage destroyed an
    /// event. The next write depends on the remaining events, and every device would wait for their
    /// signature.
    pub(crate) fn sign_unsigned_heads(&mut self, keys: &ReplicaKeys, batch: &mut Batch) {
        let me = self.device();
        let cut = self
            .logs
            .iter()
            .filter(|(log, state)| log.author == me && state.row.held_seq() > state.row.signed);
        let cut: Vec<LogId> = cut.map(|(log, _)| *log).collect();
        cut.into_iter().for_each(|log| self.sign(keys, batch, log));
    }

    /// Signs a log of this device up to its head.
    pub(crate) fn sign(&mut self, keys: &ReplicaKeys, batch: &mut Batch, log: LogId) {
        self.unsigned.remove(&log);
        if let Some(head) = self.logs.get(&log).and_then(|state| state.row.held) {
            let signature = RunSignature::sign(keys.signing_as(&log.author), log, head);
            self.stage_signature(batch, signature);
        }
    }

    pub(crate) fn stage_signature(&mut self, batch: &mut Batch, signature: RunSignature) {
        self.set_signed(signature.log, signature.head.seq);
        let block = signature.block();
        batch.push(Staged::Signature(signature), block);
    }

    /// Stages an event. `from` is the peer that sent it, and so does not need it.
    pub(crate) fn stage_event(
        &mut self,
        peers: &Peers,
        batch: &mut Batch,
        event: Event,
        staged: StagedEvent,
        from: Option<DeviceId>,
    ) {
        self.set_held(staged.log, Head { seq: staged.seq, id: staged.id });
        let body_cid = event.body_cid();
        if peers.devices().any(|peer| Some(*peer) != from) {
            self.recent.insert((staged.log, staged.seq), event.clone());
        }
        batch.push(Staged::Header, Block { cid: staged.id.0, bytes: event.header_bytes });
        batch.push(Staged::Body(Box::new(staged)), Block { cid: body_cid, bytes: event.body });
    }

    /// The timestamp for a new local event.
    pub(crate) fn advance_clock(&mut self, tick: Tick) -> Clock {
        let hlc = self.next_clock(tick.now_ms);
        self.clock = self.clock.max(hlc);
        hlc
    }

    /// Signs the head of each log that was written in this batch.
    pub(crate) fn sign_staged(&mut self, keys: &ReplicaKeys, batch: &mut Batch) {
        let unsigned: Vec<LogId> = self.unsigned.keys().copied().collect();
        unsigned.into_iter().for_each(|log| self.sign(keys, batch, log));
    }
}

/// A unique nonce: the step's fresh entropy, bound to the log and sequence number.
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
