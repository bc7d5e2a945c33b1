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

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::BaseLog;
use crate::equivocation::evidence::Evidence;
use crate::input::{Alarm, Effect, Tick};
use crate::peers::message::Message;
use crate::removed::bring_back::{REWRITE_EVENTS_MAX, Rewrite};
use crate::removed::quarantine::has_ended;
use crate::replica::Replica;
use crate::rows;
use crate::stage::Staged;
use rhizome_block::{BLOCK_BYTES_READ_MAX, Gather};
use rhizome_identity::DeviceId;
use rhizome_log::{BodyPart, Dep, Event, EventId, Head, LogId, Payload, Run, RunSignature};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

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
    fn end(&self) -> u64 {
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

/// What a run says stands where, if its author signed it.
fn said(run: &Run) -> Option<BTreeMap<u64, EventId>> {
    let (events, _) = run.clone().unpack().ok()?;
    let before = run.prev.map(|prev| (run.first - 1, prev));
    Some(events.iter().map(|event| (event.header.seq, event.id)).chain(before).gather())
}

/// What a replica knows of forked logs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forks {
    /// The first event of each branch that does not stand.
    dropped: BTreeSet<EventId>,
    /// Logs that still show a branch which was dropped, until the segments are folded anew. Other
    /// runs show the same fork meanwhile, and nothing is to be written again twice.
    falling: BTreeSet<LogId>,
    /// What the order names and is not here, where something else is or was.
    sought: BTreeMap<LogId, Head>,
    /// What proves that a log was forked. The person was told of each.
    known: BTreeMap<LogId, Box<Fork>>,
    /// Logs of this device of which another branch stands, and where that begins.
    own: Vec<(LogId, u64)>,
    /// How far logs of this device go in any proof that was shown; only the first is kept.
    shown_to: BTreeMap<LogId, u64>,
    /// How far branches of this device went that fell to a checkpoint. No proof tells of them:
    /// nobody has the other events any more.
    overtaken: BTreeMap<LogId, u64>,
    /// Who said that it holds no more of a forked log of this device than is here.
    pub(crate) heard: BTreeSet<(LogId, DeviceId)>,
    /// Where logs end in the checkpoint at which this device is to begin.
    pub(crate) checkpointed: Vec<BaseLog>,
}

impl Forks {
    /// What an earlier run noted.
    pub(crate) fn open(access: &Access<'_, '_>) -> Result<Self, ReplicaError> {
        let dropped = rows::get(access.index, &rows::dropped_key())?;
        let known: Vec<(Vec<u8>, Evidence)> = rows::scan(access.index, &rows::FORKED)?;
        let overtaken: Option<Vec<(LogId, u64)>> = rows::get(access.index, &rows::overtaken_key())?;
        let mut forks = Self {
            dropped: dropped.unwrap_or_default(),
            known: known.into_iter().filter_map(|(_, one)| one.fork()).gather(),
            ..Self::default()
        };
        forks.overtaken.extend(overtaken.into_iter().flatten());
        Ok(forks)
    }

    /// Whether the author of a log signed two events for one place of it.
    pub(crate) fn is_known(&self, log: &LogId) -> bool {
        self.known.contains_key(log)
    }

    /// Whether any log is known to be forked.
    pub(crate) fn has_any(&self) -> bool {
        !self.known.is_empty() || !self.dropped.is_empty()
    }

    /// The proof of each known fork.
    pub(super) fn proofs(&self) -> impl Iterator<Item = &Fork> {
        self.known.values().map(|fork| &**fork)
    }

    /// The logs that one author forked.
    pub(crate) fn forked_by(&self, author: DeviceId) -> Vec<LogId> {
        self.known.keys().filter(|log| log.author == author).copied().collect()
    }

    /// The logs of one author of which a branch fell to a checkpoint here, and no proof is known.
    pub(crate) fn overtaken_of(&self, author: DeviceId) -> Vec<LogId> {
        let logs = self.overtaken.keys().filter(|log| log.author == author && !self.is_known(log));
        logs.copied().collect()
    }

    /// A branch of this device that went up to `held` falls to a checkpoint.
    fn overtake(&mut self, access: &mut Access<'_, '_>, log: LogId, held: u64) {
        let end = self.overtaken.entry(log).or_default();
        *end = held.max(*end);
        rows::put(access, rows::overtaken_key(), &self.overtaken.iter().collect::<Vec<_>>());
    }

    /// How far any branch of a forked log was seen to go.
    pub(crate) fn proven_to(&self, log: &LogId) -> u64 {
        let kept = self.known.get(log).map(|fork| fork.end());
        let others = self.shown_to.get(log).max(self.overtaken.get(log));
        kept.max(others.copied()).unwrap_or(0)
    }

    /// Whether an event begins a branch that does not stand.
    pub(crate) fn is_dropped(&self, id: &EventId) -> bool {
        self.dropped.contains(id)
    }

    /// The first event of each branch that does not stand.
    pub(crate) const fn dropped(&self) -> &BTreeSet<EventId> {
        &self.dropped
    }

    /// An event that a branch begins with does not stand.
    pub(crate) fn drop_from(&mut self, id: EventId) {
        self.dropped.insert(id);
    }

    /// A branch that had fallen stands again, in the place of another.
    pub(crate) fn exchange(&mut self, falls: EventId, stands: EventId) {
        self.dropped.remove(&stands);
        self.dropped.insert(falls);
    }

    /// Writes what no block of the segments tells.
    pub(crate) fn keep(&self, access: &mut Access<'_, '_>) {
        rows::put(access, rows::dropped_key(), &self.dropped);
    }
}

impl Replica {
    /// Whether an event that lies in the segments is of a branch of a forked log that fell.
    #[must_use]
    pub fn has_fallen(&self, access: &Access<'_, '_>, event: &Event) -> bool {
        let (log, seq) = (event.header.log, event.header.seq);
        self.forks.is_known(&log)
            && self.event_id(access, &log, seq).is_ok_and(|id| id != Some(event.id))
    }

    /// The first place at which events are not one chain with what is held.
    pub(crate) fn fork_in(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        events: &[Event],
    ) -> Result<Option<u64>, ReplicaError> {
        let held = self.logs.get(log).and_then(|state| state.row.held);
        for event in events {
            let (seq, prev) = (event.header.seq, event.header.prev);
            match held {
                None if seq == 1 && prev.is_some() => return Ok(Some(seq)),
                Some(held) if seq == held.seq + 1 && prev != Some(held.id) => {
                    return Ok(Some(held.seq));
                }
                Some(held) if seq <= held.seq => {
                    let known = self.event_id(access, log, seq)?;
                    if known.is_some_and(|known| known != event.id) {
                        // A run may begin behind the place where the branches part.
                        let before = self.event_id(access, log, seq.saturating_sub(1))?;
                        let parted =
                            before.is_some() && before != prev && !self.is_floor(log, seq - 1);
                        return Ok(Some(seq - u64::from(parted)));
                    }
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Takes a run that is no continuation of what is held from `seq` on: the proof of a fork.
    pub(crate) fn take_fork(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        seq: u64,
        (events, signature): (Vec<Event>, RunSignature),
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let log = signature.log;
        let heads = vec![(log, self.held(&log))];
        effects.push(Effect::Send(from, Message::Heads { heads }));
        let placed = self.logs.get(&log).map_or(0, |state| state.row.placed);
        let first = events.first().map_or(0, |event| event.header.seq);
        if self.forks.sought.contains_key(&log) && seq < first && first > placed + 1 {
            // It shows that there are two branches, and not where they part.
            effects.push(Effect::Send(from, Message::Want { log, after: placed }));
        }
        let after = seq.saturating_sub(1);
        let Some(ours) = self.pack_run(access, &log, after)? else {
            // The branch that is here is not in the index yet: it is when the other comes again.
            let again = Message::Want { log, after };
            effects.extend(self.has_staged(&log).then_some(Effect::Send(from, again)));
            return Ok(());
        };
        let stands = self.is_sought(&log, seq, &events);
        let proof = Fork { ours, theirs: Run::pack(events, signature) };
        let Some(at) = proof.at() else { return Ok(()) };
        if log.author == self.device() {
            self.forks.shown_to.insert(log, self.forks.proven_to(&log).max(proof.end()));
        }
        let is_new = self.forks.known.len() < KNOWN_MAX && !self.forks.is_known(&log);
        if is_new || self.forks.known.get(&log).is_some_and(|known| proof.extends(known)) {
            let alarm = Alarm::ForkedLog { log, seq: at, proof: Box::new(proof) };
            if let Some(evidence) = Evidence::of(&alarm) {
                let block = evidence.block();
                let staged = self.read_fork(&block.bytes);
                // Two very long runs have no room in a block: then a later start knows them not.
                if let Some(staged) = staged.filter(|_| block.bytes.len() <= BLOCK_BYTES_READ_MAX) {
                    self.staged.push(staged);
                    self.blocks.push(block);
                }
            }
            effects.extend(is_new.then_some(Effect::Alarm(alarm)));
            self.greeted().into_iter().for_each(|device| self.show_forks(device, effects));
        }
        if stands
            && let Some(ours) = self.event_id(access, &log, seq)?
            && self.forks.falling.insert(log)
        {
            tracing::warn!(author = %log.author.short(), seq,
                "log fork: a different event has this sequence number");
            self.forks.own.extend(self.keys.is_or_was(&log.author).then_some((log, seq)));
            self.keep_lost_branch(access, &log, seq..=self.held(&log), true)?;
            self.forks.drop_from(ours);
            self.reforms.fold_anew();
        }
        Ok(())
    }

    /// Takes in what proves that a log was forked.
    pub(crate) fn read_fork(&mut self, bytes: &[u8]) -> Option<Staged> {
        let (log, fork) = Evidence::read(bytes).ok()?.fork()?;
        self.forks.known.insert(log, fork);
        Some(Staged::Fork(log, bytes.to_vec()))
    }

    /// Shows a peer both branches of what was forked: it has one of them, or neither.
    pub(crate) fn show_forks(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        for Fork { ours, theirs } in self.forks.proofs() {
            for run in [ours, theirs] {
                effects.push(Effect::Send(device, Message::Run { run: run.clone() }));
            }
        }
    }

    /// Whether an event builds on one of a forked log that never comes: it stood on the other
    /// branch.
    pub(crate) fn is_lost_cause(&self, dep: &Dep) -> bool {
        dep.seq > self.held(&dep.log)
            && (self.forks.is_known(&dep.log) || has_ended(self.control.state(), &dep.log))
    }

    /// Whether events are what the order names, or lead there, and nothing before them is doubted.
    fn is_sought(&self, log: &LogId, seq: u64, events: &[Event]) -> bool {
        let Some(head) = self.forks.sought.get(log) else { return false };
        let begins_there = events.iter().any(|event| event.header.seq == seq);
        let leads = |event: &Event| event.header.seq < head.seq;
        let placed = self.logs.get(log).map_or(0, |state| state.row.placed);
        seq > placed
            && begins_there
            && (events.iter().any(|event| event.id == head.id) || events.last().is_some_and(leads))
    }

    /// Whether events continue a branch that does not stand. One that the order names after all
    /// does.
    pub(crate) fn refuses_branch(
        &mut self,
        access: &mut Access<'_, '_>,
        log: &LogId,
        events: &[Event],
    ) -> bool {
        let Some(first) = events.iter().find(|event| self.forks.is_dropped(&event.id)) else {
            return false;
        };
        let id = first.id;
        if !self.is_sought(log, first.header.seq, events) {
            return true;
        }
        self.forks.dropped.remove(&id);
        self.forks.keep(access);
        false
    }

    /// The order names `head`, and what is here does not lead there: asks everybody for what does.
    pub(crate) fn seek(
        &mut self,
        access: &Access<'_, '_>,
        log: LogId,
        head: Head,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.forks.sought.insert(log, head) == Some(head) {
            return Ok(());
        }
        for device in self.greeted() {
            self.seek_log(access, device, log, effects)?;
        }
        Ok(())
    }

    /// The order names an event that is not here yet: what comes may be of another branch.
    pub(crate) fn expect_head(&mut self, log: LogId, head: Head) {
        self.forks.sought.insert(log, head);
    }

    /// What this device wrote on a branch of its own log that does not stand, it writes again
    /// before the segments are folded anew: it was put back to an earlier state, and its copy had
    /// gone on. What it wrote before it was removed and linked again it writes as the device that
    /// it was, so that it is set aside like all that a removed device wrote.
    pub(crate) fn save_branch(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        for (log, first) in std::mem::take(&mut self.forks.own) {
            if self.has_staged(&log) || self.has_staged_keys() {
                // Once what this batch has staged is durable, and still within the batch.
                self.forks.own.push((log, first));
            } else {
                self.save_from(tick, access, log, first)?;
            }
        }
        Ok(())
    }

    /// Finds events that a checkpoint would be taken to stand for by their numbers, though it ends
    /// in one that is not here: their author was put back, and its copy had gone on. They fall, and
    /// the author writes them again.
    ///
    /// Nobody has the events that would show where the branches part ([`Self::fork_point`]).
    pub(crate) fn note_overtaken(
        &mut self,
        access: &mut Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        for theirs in self.forks.checkpointed.clone() {
            let (log, Some(head)) = (theirs.log, theirs.head) else { continue };
            let is_own = self.keys.is_or_was(&log.author);
            let tail = theirs.tail(self.forks.checkpointed.len());
            match self.event_id(access, &log, head.seq)? {
                Some(id) if id == head.id => continue,
                other if !is_own => {
                    self.keep_contradicted(access, &theirs, tail.as_ref())?;
                    self.forks.dropped.extend(other);
                    continue;
                }
                _ => {}
            }
            let first = self.fork_point(access, &theirs, tail.as_ref())? + 1;
            self.keep_unverified(access, (&log, first - 1), tail.as_ref())?;
            if let Some(id) = self.event_id(access, &log, first)?
                && !self.forks.is_dropped(&id)
            {
                tracing::warn!(
                    ?log,
                    first,
                    "checkpoint contains conflicting events from this device"
                );
                self.forks.own.push((log, first));
                self.forks.overtake(access, log, self.held(&log));
                self.forks.drop_from(id);
            }
        }
        Ok(())
    }

    /// Writes the events of one log of this device again, from `first` on.
    fn save_from(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
        log: LogId,
        first: u64,
    ) -> Result<(), ReplicaError> {
        let app = self.logs.get(&log).and_then(|state| state.row.app.clone());
        let Some(app) = app.filter(|_| !self.was_saved(access, &log, first)) else { return Ok(()) };
        let (mut at, held, mut after) = (first, self.held(&log), None);
        while at <= held {
            let to = held.min(at + REWRITE_EVENTS_MAX as u64 - 1);
            let mut events = Vec::new();
            for seq in at..=to {
                events.extend(self.payload(access, &log, seq)?.map(|payload| (seq, payload.body)));
            }
            let counting = first - 1;
            let (app, by) = (app.as_str(), log.author);
            let rewrite = |events, after| Rewrite { app, by, from: log, counting, events, after };
            if let Ok(to) = self.rewrite_events(tick, access, &rewrite(&events, after), None)? {
                after = Some(to);
            } else {
                // One of them does not fit: it alone stays behind.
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

    /// Whether that was done before a crash. An equal clock is not enough: while a peer's clock is
    /// far ahead, all writes of one millisecond get the same one.
    fn was_saved(&self, access: &Access<'_, '_>, log: &LogId, first: u64) -> bool {
        let payload = |log: &LogId, seq: u64| self.payload(access, log, seq).ok().flatten();
        let Some(lost) = payload(log, first) else { return false };
        let parts = BodyPart::split(lost.body.clone());
        let is_rewrite = |again: Payload| {
            again.hlc == lost.hlc
                && (again.body == lost.body || parts.first() == Some(&again.body))
                && again.deps.iter().all(|dep| dep.log != *log || dep.seq < first)
        };
        let later = self.tags.get(&log.tag).into_iter().flatten();
        let later =
            later.filter(|one| one.author == log.author && one.incarnation > log.incarnation);
        later.filter_map(|one| payload(one, 1)).any(is_rewrite)
    }

    /// What the order names is here.
    pub(crate) fn found_branch(&mut self, log: &LogId) {
        self.forks.sought.remove(log);
    }

    /// Shows somebody who said hello the last event of each log of this device that it is said to
    /// hold, and that has no place. Heads are told by number: it may hold another one there.
    pub(crate) fn show_unplaced_heads(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get(&device) else { return Ok(()) };
        for (log, state) in self.logs.iter().filter(|(log, _)| log.author == self.device()) {
            let head = state.row.signed;
            if head > state.row.placed && peer.session.theirs(log) == head {
                let run = self.pack_run(access, log, head - 1)?;
                effects.extend(run.map(|run| Effect::Send(device, Message::Run { run })));
            }
        }
        Ok(())
    }

    /// Asks somebody who said hello for what is sought.
    pub(crate) fn seek_from(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        // What merely has not come yet is under way as always.
        let is_astray =
            |(log, head): &(&LogId, &Head)| self.held(log) >= head.seq || self.forks.is_known(log);
        let mut logs = self.forks.sought.iter().filter(is_astray);
        logs.try_for_each(|(log, _)| self.seek_log(access, device, *log, effects))
    }

    /// Shows what the author signed to this replica, and asks for what it signed to others: each
    /// side then has the proof.
    fn seek_log(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        log: LogId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let after = self.logs.get(&log).map_or(0, |state| state.row.placed);
        let run = self.pack_run(access, &log, after)?;
        effects.extend(run.map(|run| Effect::Send(device, Message::Run { run })));
        effects.push(Effect::Send(device, Message::Want { log, after }));
        Ok(())
    }
}
