//! Forked logs: an author that signed two events for one place.
//!
//! Whoever is shown the second one has the proof: two runs with the author's signatures that cannot
//! be of one log. It keeps what it holds and takes no more of that log. Which of the two events
//! stands, the order says, because it names events by their hashes. A replica that holds the other
//! one looks for what the order names; only once the author's own signature shows it are the events
//! of the branch that lost *dropped*, since whoever orders may have made up a name. They stay in
//! the segments, and the driver folds these anew without them (`docs/decision/forked-logs.md`).
//!
//! Whether the author was hostile, or is a device that was restored from an old copy, is for the
//! person to say.

use crate::batch::Staged;
use crate::equivocation::lost_branch::keep_lost_branch;
use crate::logs::bring_back::read_payload;
use crate::logs::quarantine::has_ended;
use crate::{
    Access, Alarm, Batch, Effect, Evidence, Forks, Io, Logs, Membership, Message, Order, Peers,
    ReplicaKeys, Result,
};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Gather};
use rhizome_identity::DeviceId;
use rhizome_log::{BodyPart, Dep, Event, EventId, Head, LogId, Payload, Run};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Most forked logs of which the proof is kept and shown: an author has a few logs, and a proof may
/// be two long runs.
const KNOWN_MAX: usize = 16;

/// Two runs that one author signed and that cannot be of one log, to be checked by whoever reads
/// them.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Fork {
    /// What this replica holds.
    pub ours: Run,
    /// What it was shown.
    pub theirs: Run,
}

impl Fork {
    /// Where the longer of the two runs ends.
    pub(super) fn end(&self) -> u64 {
        self.ours.signature.head.seq.max(self.theirs.signature.head.seq)
    }

    /// Whether this proof has earlier events of both branches than `other`, and reaches as far.
    /// The quarantine reads the losing branch from the proof.
    fn extends(&self, other: &Self) -> bool {
        let start = |fork: &Self| fork.at().max(Some(fork.ours.first.max(fork.theirs.first)));
        self.end() >= other.end() && start(self) < start(other)
    }

    /// The first place for which the author signed two events, if it did.
    #[must_use]
    pub fn at(&self) -> Option<u64> {
        let (ours, theirs) = (said(&self.ours)?, said(&self.theirs)?);
        let differ = |(seq, id): (&u64, &EventId)| theirs.get(seq).is_some_and(|one| one != id);
        (self.ours.log == self.theirs.log)
            .then(|| ours.iter().find(|(seq, id)| differ((*seq, *id))).map(|(seq, _)| *seq))
            .flatten()
    }
}

/// The event id at each sequence number of a run, if its author signed it.
fn said(run: &Run) -> Option<BTreeMap<u64, EventId>> {
    let (events, _) = run.clone().unpack().ok()?;
    let before = run.prev.map(|prev| (run.first - 1, prev));
    Some(events.iter().map(|event| (event.header.seq, event.id)).chain(before).gather())
}

impl Forks {
    /// Loads the evidence of a forked log.
    pub(crate) fn read_fork(&mut self, bytes: &[u8]) -> Option<Staged> {
        let (log, fork) = Evidence::read(bytes).ok()?.fork()?;
        self.known.insert(log, fork);
        Some(Staged::Fork(log, bytes.to_vec()))
    }

    /// Sends a peer both branches of each forked log: it has one of them, or neither.
    pub(crate) fn send_fork_proofs(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        for Fork { ours, theirs } in self.proofs() {
            for run in [ours, theirs] {
                effects.push(Effect::Send(device, Message::Run { run: run.clone() }));
            }
        }
    }

    /// Whether a dependency will never arrive, because it was on the losing branch of a forked log.
    pub(crate) fn is_lost_cause(&self, members: &Membership, logs: &Logs, dep: &Dep) -> bool {
        dep.seq > logs.held(&dep.log)
            && (self.is_known(&dep.log) || has_ended(members.state(), &dep.log))
    }

    /// Whether events include or lead to the one that the order refers to, and fork after the
    /// sequenced ones.
    pub(crate) fn is_sought(&self, logs: &Logs, log: &LogId, seq: u64, events: &[Event]) -> bool {
        let Some(head) = self.sought.get(log) else { return false };
        let begins_there = events.iter().any(|event| event.header.seq == seq);
        let leads = |event: &Event| event.header.seq < head.seq;
        let placed = logs.placed(log);
        seq > placed
            && begins_there
            && (events.iter().any(|event| event.id == head.id) || events.last().is_some_and(leads))
    }

    /// Whether events continue a dropped branch. If the order refers to it after all, it is
    /// restored.
    pub(crate) fn refuses_branch(
        &mut self,
        logs: &Logs,
        access: &mut Access,
        log: &LogId,
        events: &[Event],
    ) -> bool {
        let Some(first) = events.iter().find(|event| self.is_dropped(&event.id)) else {
            return false;
        };
        let id = first.id;
        if !self.is_sought(logs, log, first.header.seq, events) {
            return true;
        }
        self.dropped.remove(&id);
        self.keep(access);
        false
    }

    /// Asks every peer for the branch that leads to `head`, which the order refers to and the
    /// stored events do not lead to.
    pub(crate) fn seek(
        &mut self,
        logs: &Logs,
        peers: &Peers,
        io: &mut Io,
        log: LogId,
        head: Head,
    ) -> Result<()> {
        if self.sought.insert(log, head) == Some(head) {
            return Ok(());
        }
        for device in peers.greeted() {
            seek_log(logs, io, device, log)?;
        }
        Ok(())
    }

    /// Notes that the order refers to a missing event, which may be on another branch.
    pub(crate) fn expect_head(&mut self, log: LogId, head: Head) {
        self.sought.insert(log, head);
    }

    /// Notes that the event which the order refers to is stored.
    pub(crate) fn found_branch(&mut self, log: &LogId) {
        self.sought.remove(log);
    }

    /// Asks a peer that has just connected for the missing branches.
    pub(crate) fn seek_from(
        &self,
        logs: &Logs,
        peers: &Peers,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<()> {
        // Events that are merely late arrive through the sync session.
        let is_astray =
            |(log, head): &(&LogId, &Head)| logs.held(log) >= head.seq || self.is_known(log);
        // A peer that stands by is asked when it resumes.
        let astray = self.sought.iter().filter(is_astray);
        let mut astray = astray.filter(|(log, _)| !peers.stands_by(&device, log));
        astray.try_for_each(|(log, _)| seek_log(logs, io, device, *log))
    }

    /// Repeats the request for a missing branch of `log`, unless the event has just been staged.
    pub(crate) fn seek_again(
        &self,
        logs: &Logs,
        io: &mut Io,
        device: DeviceId,
        log: LogId,
    ) -> Result<()> {
        let Some(head) = self.sought.get(&log) else { return Ok(()) };
        let differs = logs.event_id(io.access, &log, head.seq)?.is_some_and(|id| id != head.id);
        if differs || self.is_known(&log) { seek_log(logs, io, device, log) } else { Ok(()) }
    }

    /// Stores and sends the proof that `log` forks at `at`, if it is new or extends the known one.
    pub(crate) fn store_fork(
        &mut self,
        peers: &Peers,
        batch: &mut Batch,
        log: LogId,
        at: u64,
        proof: Fork,
        effects: &mut Vec<Effect>,
    ) {
        if log.author == peers.device() {
            self.shown_to.insert(log, self.proven_to(&log).max(proof.end()));
        }
        let is_new = self.known.len() < KNOWN_MAX && !self.is_known(&log);
        if is_new || self.known.get(&log).is_some_and(|known| proof.extends(known)) {
            let alarm = Alarm::ForkedLog { log, seq: at, proof: Box::new(proof) };
            if let Some(evidence) = Evidence::of(&alarm) {
                let block = evidence.block();
                let staged = self.read_fork(&block.bytes);
                // Two very long runs do not fit into a block, and are then forgotten on restart.
                if let Some(staged) = staged.filter(|_| block.bytes.len() <= BLOCK_BYTES_READ_MAX) {
                    batch.push(staged, block);
                }
            }
            effects.extend(is_new.then_some(Effect::Alarm(alarm)));
            peers.greeted().into_iter().for_each(|device| self.send_fork_proofs(device, effects));
        }
    }

    /// Drops the local branch of `log` from `seq` on, because the order refers to another.
    pub(crate) fn drop_branch(
        &mut self,
        keys: &ReplicaKeys,
        logs: &Logs,
        order: &mut Order,
        access: &mut Access,
        log: LogId,
        seq: u64,
    ) -> Result<()> {
        if let Some(ours) = logs.event_id(access, &log, seq)?
            && self.falling.insert(log)
        {
            tracing::warn!(author = %log.author.short(), seq,
                "log fork: a different event has this sequence number");
            self.own.extend(keys.is_or_was(&log.author).then_some((log, seq)));
            keep_lost_branch(keys, logs, access, &log, seq..=logs.held(&log), true)?;
            self.drop_from(ours);
            order.request_rewind();
        }
        Ok(())
    }

    /// Whether the order refers to an event of `log` that is not here.
    pub(crate) fn seeks(&self, log: &LogId) -> bool {
        self.sought.contains_key(log)
    }

    pub(crate) fn take_reissues(&mut self) -> Vec<(LogId, u64)> {
        std::mem::take(&mut self.own)
    }

    /// Queues this device's events from `first` on to be reissued.
    pub(crate) fn reissue_later(&mut self, log: LogId, first: u64) {
        self.own.push((log, first));
    }
}

/// The first sequence number at which events conflict with the stored log.
pub(crate) fn fork_in(
    logs: &Logs,
    access: &Access,
    log: &LogId,
    events: &[Event],
) -> Result<Option<u64>> {
    let held = logs.get(log).and_then(|state| state.row.held);
    for event in events {
        let (seq, prev) = (event.header.seq, event.header.prev);
        match held {
            None if seq == 1 && prev.is_some() => return Ok(Some(seq)),
            Some(held) if seq == held.seq + 1 && prev != Some(held.id) => {
                return Ok(Some(held.seq));
            }
            Some(held) if seq <= held.seq => {
                let known = logs.event_id(access, log, seq)?;
                if known.is_some_and(|known| known != event.id) {
                    // A run may start after the fork point.
                    let before = logs.event_id(access, log, seq.saturating_sub(1))?;
                    let parted = before.is_some() && before != prev && !logs.is_floor(log, seq - 1);
                    return Ok(Some(seq - u64::from(parted)));
                }
            }
            _ => {}
        }
    }
    Ok(None)
}

/// Whether the events were reissued before a crash. An equal clock is not enough: while a peer's
/// clock is far ahead, all writes of one millisecond get the same one.
pub(crate) fn was_reissued(
    keys: &ReplicaKeys,
    logs: &Logs,
    access: &Access,
    log: &LogId,
    first: u64,
) -> bool {
    let payload = |log: &LogId, seq: u64| read_payload(keys, access, log, seq).ok().flatten();
    let Some(lost) = payload(log, first) else { return false };
    let parts = BodyPart::split(lost.body.clone());
    let is_rewrite = |again: Payload| {
        again.hlc == lost.hlc
            && (again.body == lost.body || parts.first() == Some(&again.body))
            && again.deps.iter().all(|dep| dep.log != *log || dep.seq < first)
    };
    let later = logs.of_app(log.tag);
    let later = later.filter(|one| one.author == log.author && one.incarnation > log.incarnation);
    later.filter_map(|one| payload(one, 1)).any(is_rewrite)
}

/// Sends a peer the unsequenced head of each of this device's logs that it claims to have.
/// Announcements contain only sequence numbers, so it may have a different event.
pub(crate) fn send_unsequenced_heads(
    logs: &Logs,
    peers: &Peers,
    io: &mut Io,
    device: DeviceId,
) -> Result<()> {
    let Some(peer) = peers.get(&device) else { return Ok(()) };
    for (log, state) in logs.iter().filter(|(log, _)| log.author == logs.device()) {
        let head = state.row.signed;
        if head > state.row.placed && peer.session.theirs(log) == head {
            let run = logs.pack_run(io.access, log, head - 1)?;
            io.effects.extend(run.map(|run| Effect::Send(device, Message::Run { run })));
        }
    }
    Ok(())
}

/// Sends our branch of a log and requests the peer's, so that both sides get the evidence.
fn seek_log(logs: &Logs, io: &mut Io, device: DeviceId, log: LogId) -> Result<()> {
    let after = logs.placed(&log);
    let run = logs.pack_run(io.access, &log, after)?;
    io.effects.extend(run.map(|run| Effect::Send(device, Message::Run { run })));
    io.send(device, Message::Want { log, after });
    Ok(())
}
