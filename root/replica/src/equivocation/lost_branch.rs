//! Quarantines the writes on the losing branch of a forked log that their author cannot reissue.
//!
//! A rolled-back author no longer has what it wrote after the image was taken. A device that drops
//! such a branch keeps it in an index row, which outlasts rewinding and pruning. Every device also
//! reads it from the proof of the fork, which covers a branch that only a host stored.

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::BaseLog;
use crate::checkpoints::log_tail::{LogTail, TAIL_EVENTS_MAX, fingerprint};
use crate::equivocation::forked_log::Fork;
use crate::removed::bring_back::QuarantinedRange;
use crate::replica::Replica;
use crate::rows::{self, order_rows, space};
use rhizome_block::{Cid, Codec};
use rhizome_log::{BodyPart, Clock, Event, EventId, LogId, Payload, Position, Run};
use rhizome_seal::EventKey;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Prefix of the rows that hold lost branches.
pub(crate) const LOST_BRANCHES: [u8; 2] = [space::ORDER, order_rows::LOST_BRANCH];

/// Writes that were acknowledged, and are not part of their log any more.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct LostBranch {
    /// The forked log.
    pub log: LogId,
    /// Its app.
    pub app: String,
    /// The last event that both branches share.
    pub after: u64,
    /// `false` if the fork point is unknown, so that a checkpoint may contain some of the writes.
    pub is_certain: bool,
    /// The first event of the branch.
    first: EventId,
    /// The writes that were not reissued, in log order.
    pub writes: Vec<LostWrite>,
}

/// One event of a [`LostBranch`].
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct LostWrite {
    /// Its sequence number.
    pub seq: u64,
    id: EventId,
    /// The position that its author had applied.
    pub seen: Position,
    /// Its contents.
    pub payload: Payload,
}

impl LostBranch {
    /// The name of the branch in the quarantine: its log, with an incarnation derived from its
    /// first event. It is the same on every device.
    #[must_use]
    pub fn alias(&self) -> LogId {
        let &[a, b, c, d, ..] = self.first.0.digest();
        LogId { incarnation: u32::from_be_bytes([a | 0x80, b, c, d]), ..self.log }
    }

    /// Its quarantine entry. [`crate::BringBack`] accepts the log that this names.
    #[must_use]
    pub fn range(&self) -> QuarantinedRange {
        let to = self.writes.last().map_or(self.after, |write| write.seq);
        QuarantinedRange { log: self.alias(), app: Some(self.app.clone()), after: self.after, to }
    }

    /// Like [`Replica::whole_payload`], for this branch.
    #[must_use]
    pub fn whole_payload(&self, seq: u64) -> Option<Payload> {
        let mut payload = self.payload(seq)?.clone();
        let read = |seq| Ok::<_, ()>(self.payload(seq).map(|part| part.body.clone()));
        if let Ok(Some(whole)) = BodyPart::join(&payload.body, seq, read) {
            payload.body = whole;
        }
        Some(payload)
    }

    pub(crate) fn payload(&self, seq: u64) -> Option<&Payload> {
        let at = self.writes.binary_search_by_key(&seq, |write| write.seq).ok()?;
        Some(&self.writes[at].payload)
    }

    fn key(&self) -> Vec<u8> {
        [&LOST_BRANCHES[..], &self.alias().to_bytes()].concat()
    }
}

impl Replica {
    /// The lost branches that this device can read and that still have writes.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn lost_branches(&self, access: &Access<'_, '_>) -> Result<Vec<LostBranch>, ReplicaError> {
        let mut branches = self.all_lost_branches(access)?;
        branches.retain(|branch| !branch.writes.is_empty());
        Ok(branches)
    }

    /// The lost branch that has this [alias](LostBranch::alias), if any.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn lost_branch(
        &self,
        access: &Access<'_, '_>,
        alias: &LogId,
    ) -> Result<Option<LostBranch>, ReplicaError> {
        if self.logs.contains_key(alias) {
            return Ok(None);
        }
        Ok(self.lost_branches(access)?.into_iter().find(|branch| branch.alias() == *alias))
    }

    /// Stores the lost branches before pruning drops the events that they are compared with.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn store_lost_branches(&self, access: &mut Access<'_, '_>) -> Result<(), ReplicaError> {
        for branch in self.all_lost_branches(access)? {
            rows::put(access, branch.key(), &branch);
        }
        Ok(())
    }

    /// Keeps events of a held branch that is about to be dropped.
    pub(crate) fn keep_lost_branch(
        &self,
        access: &mut Access<'_, '_>,
        log: &LogId,
        range: RangeInclusive<u64>,
        is_certain: bool,
    ) -> Result<(), ReplicaError> {
        if !self.keys.can_read() {
            return Ok(());
        }
        let events = range.filter_map(|seq| self.event(access, log, seq).transpose());
        if let Some(branch) = self.branch_of(&events.collect::<Result<Vec<_>, _>>()?) {
            rows::put(access, branch.key(), &LostBranch { is_certain, ..branch });
        }
        Ok(())
    }

    /// Keeps the events of another device that a checkpoint contradicts.
    pub(crate) fn keep_contradicted(
        &self,
        access: &mut Access<'_, '_>,
        theirs: &BaseLog,
        tail: Option<&LogTail>,
    ) -> Result<(), ReplicaError> {
        let ((log, head), held) = (theirs.end(), self.held(&theirs.log));
        let Some(id) = self.event_id(access, &log, held.min(head))? else { return Ok(()) };
        let expected = tail.and_then(|tail| tail.get(held));
        if held >= head || expected.is_some_and(|expected| expected != fingerprint(&id)) {
            let first = self.fork_point(access, theirs, tail)? + 1;
            self.keep_lost_branch(access, &log, first..=held, true)?;
        }
        Ok(())
    }

    /// Keeps this device's last events up to `shared` if only clocks say that a checkpoint has
    /// them: as a sole voter, it may have sequenced them after the rollback.
    pub(crate) fn keep_unverified(
        &self,
        access: &mut Access<'_, '_>,
        (log, shared): (&LogId, u64),
        tail: Option<&LogTail>,
    ) -> Result<(), ReplicaError> {
        if tail.is_some_and(|tail| tail.get(shared).is_some())
            || self.stopped_writing_to(log)
            || !self.may_follow_rollback(access, log, shared, Clock::default())?
        {
            return Ok(());
        }
        let floor = self.logs.get(log).map_or(0, |state| state.row.floor);
        let first = shared.saturating_sub(TAIL_EVENTS_MAX).max(floor) + 1;
        self.keep_lost_branch(access, log, first..=shared, false)
    }

    fn all_lost_branches(&self, access: &Access<'_, '_>) -> Result<Vec<LostBranch>, ReplicaError> {
        let stored: Vec<(Vec<u8>, LostBranch)> = rows::scan(access.index, &LOST_BRANCHES)?;
        let mut branches: Vec<_> = stored.into_iter().map(|(_, branch)| branch).collect();
        for fork in self.forks.proofs().filter(|_| self.keys.can_read()) {
            for run in [&fork.ours, &fork.theirs] {
                let Some(proven) = self.losing_side(access, fork, run)? else { continue };
                if branches.iter().all(|branch| branch.first != proven.first) {
                    branches.push(proven);
                }
            }
        }
        let mut listed = BTreeSet::new();
        for branch in &mut branches {
            self.remove_reissued(access, branch)?;
            branch.writes.retain(|write| listed.insert(write.id));
        }
        Ok(branches)
    }

    /// The events of `run` from the fork on, if the order has chosen another branch.
    fn losing_side(
        &self,
        access: &Access<'_, '_>,
        fork: &Fork,
        run: &Run,
    ) -> Result<Option<LostBranch>, ReplicaError> {
        let Some(row) = self.logs.get(&run.log).map(|state| &state.row) else { return Ok(None) };
        let at = fork.at().filter(|at| (row.floor + 1..=row.placed).contains(at));
        let (Some(at), Ok((mut events, _))) = (at, run.clone().unpack()) else { return Ok(None) };
        events.retain(|event| event.header.seq >= at);
        let at_fork = if at < run.first { run.prev } else { events.first().map(|event| event.id) };
        let has_lost = self.event_id(access, &run.log, at)? != at_fork;
        Ok(has_lost.then(|| self.branch_of(&events)).flatten())
    }

    fn branch_of(&self, events: &[Event]) -> Option<LostBranch> {
        let Event { id: first, header, .. } = events.first()?;
        let write = |event: &Event| {
            let secret = self.keys.secret_of(&event.header.epoch)?;
            let key = EventKey::derive(secret, &header.log.tag.0);
            let payload = event.open(&key).ok().filter(|payload| !payload.body.is_empty())?;
            let (seq, seen) = (event.header.seq, event.header.seen.into());
            Some(LostWrite { seq, id: event.id, seen, payload })
        };
        Some(LostBranch {
            log: header.log,
            app: self.logs.get(&header.log)?.row.app.clone()?,
            after: header.seq.checked_sub(1)?,
            is_certain: true,
            first: *first,
            writes: events.iter().filter_map(write).collect(),
        })
    }

    /// Removes the writes that count after all: a reform reinstated them, or their author reissued
    /// them at the start of a later incarnation, with the same clocks.
    fn remove_reissued(
        &self,
        access: &Access<'_, '_>,
        branch: &mut LostBranch,
    ) -> Result<(), ReplicaError> {
        let LostBranch { log, writes, .. } = branch;
        // Until a pending rewind or checkpoint takes effect, the log still shows the branch.
        if !self.is_rewinding() && self.journal_start.is_none() {
            let is_held = |write: &LostWrite| {
                self.event_id(access, log, write.seq).is_ok_and(|id| id == Some(write.id))
            };
            writes.retain(|write| !is_held(write));
        }
        let name = |payload: &Payload| (payload.hlc, Cid::of(Codec::Raw, &payload.body));
        let mut reissued = BTreeSet::new();
        let newest = writes.iter().map(|write| write.payload.hlc).max();
        let logs = self.tags.get(&log.tag).into_iter().flatten();
        for later in logs.filter(|one| one.author == log.author && **one > *log) {
            let floor = self.logs.get(later).map_or(0, |state| state.row.floor);
            for seq in floor + 1..=self.held(later) {
                let again = self.payload(access, later, seq)?;
                let Some(again) = again.filter(|again| Some(again.hlc) <= newest) else { break };
                reissued.insert(name(&again));
            }
        }
        writes.retain(|write| !reissued.contains(&name(&write.payload)));
        Ok(())
    }
}
