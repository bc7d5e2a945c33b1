//! Finds where one of this device's logs diverges from a checkpoint, without the pruned events.
//!
//! Events up to the fork point are part of the checkpoint; [`super::forked_log`] rewrites the rest.
//! A result that is too high loses writes, and one that is too low applies them twice. It is exact
//! within the checkpoint's [`LogTail`]. Before the tail it is estimated from clocks, erring low.

use crate::access::{Access, ReplicaError};
use crate::checkpoints::base::BaseLog;
use crate::checkpoints::log_tail::{LogTail, fingerprint};
use crate::damage::behind_gap::find_event;
use crate::replica::Replica;
use rhizome_cluster::EntryBody;
use rhizome_log::{Clock, LogId};

impl Replica {
    /// The last local event of a log that the checkpoint also contains. The caller has checked that
    /// the checkpoint's head is not held here.
    pub(crate) fn fork_point(
        &self,
        access: &Access<'_, '_>,
        theirs: &BaseLog,
        tail: Option<&LogTail>,
    ) -> Result<u64, ReplicaError> {
        let (log, head) = theirs.end();
        let Some(row) = self.logs.get(&log).map(|state| &state.row) else { return Ok(0) };
        let mut shared = row.held_seq().min(head.saturating_sub(1));
        while shared > row.floor
            && let Some(expected) = tail.and_then(|tail| tail.get(shared))
        {
            if self.event_id(access, &log, shared)?.is_some_and(|id| fingerprint(&id) == expected) {
                return Ok(shared);
            }
            shared -= 1;
        }
        // Early versions do not send the clock.
        let clock = Some(theirs.clock).filter(|clock| *clock != Clock::default());
        while shared > row.floor
            && clock.is_some()
            && self.event_clock(access, &log, shared)? > clock
        {
            shared -= 1;
        }
        if shared == row.held_seq() && self.stopped_writing_to(&log) {
            return Ok(shared);
        }
        // Unsequenced events count as new, although they may have been sent after the image.
        let voided = clock.map_or(0, |_| self.last_voided(&log));
        shared = shared.min(row.placed.max(voided));
        while shared > row.floor
            && let Some(horizon) = tail.and_then(|tail| tail.horizon)
            && self.may_follow_rollback(access, &log, shared, horizon)?
        {
            shared -= 1;
        }
        Ok(shared)
    }

    /// Whether this device knew that it might lack events of `log`, and so reused no number there.
    pub(super) fn stopped_writing_to(&self, log: &LogId) -> bool {
        log.author == self.device()
            && (self.missing_tail.is_some() || log.incarnation < self.first_incarnation)
    }

    /// The last event of `log` whose position a reform voided, or 0.
    fn last_voided(&self, log: &LogId) -> u64 {
        let voided = self.reforms.void_bodies().filter_map(|body| match body {
            EntryBody::Range { log: of, head, .. } if of == log => Some(head.seq),
            _ => None,
        });
        voided.max().unwrap_or(0)
    }

    /// Whether a sequenced event may have been written after the rollback. Only a sole voter can
    /// sequence such an event.
    pub(super) fn may_follow_rollback(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
        horizon: Clock,
    ) -> Result<bool, ReplicaError> {
        let Some(row) = find_event(access, log, seq)? else { return Ok(false) };
        let Some(event) = self.read_event(access, &row)? else { return Ok(false) };
        let mut sets = self.order.voters.range(event.header.seen.g..).flat_map(|(_, sets)| sets);
        Ok(sets.any(|voters| voters.len() == 1 && voters.contains(&log.author))
            && self.payload(access, log, seq)?.is_some_and(|payload| payload.hlc > horizon))
    }
}
