//! Which events of a removed device count, and which are quarantined.
//!
//! A removal names the last accepted event of each of the device's logs. Events that were sequenced
//! before the removal also count. So do the dependencies of an event that counts, once both are
//! sequenced: honest devices build on what they know. Other events are stored and forwarded as
//! usual, but have no effect and are not delivered.
//!
//! What takes effect is a function of the committed prefix (`LogRow::allowed`). What is delivered
//! as pending also follows removals and events that are not sequenced yet.

use crate::control::belongs;
use crate::logs::LogState;
use crate::logs::given_up::is_given_up;
use crate::logs::knowledge::learn;
use crate::logs::read::read_event;
use crate::rows::{self, EventRow};
use crate::{Access, Logs, Membership, ReplicaKeys, Result};
use rhizome_block::planted::{Bug, planted};
use rhizome_cluster::Ready;
use rhizome_identity::{ControlState, DeviceId, Revoked};
use rhizome_log::{Delivery, Dep, EventId, Head, LogId, LogTag, OpenEvent, Payload};
use std::sync::Arc;

/// The state of the dependencies of waiting events.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Vouched {
    /// They are by live devices, or not sequenced yet.
    Nothing,
    /// Some quarantined ones count now, or are no longer awaited.
    Some,
    /// Some that would count are missing, and the order must wait for them.
    Missing,
}

/// Whether no event waits for a log's unsequenced events: its author's removal marks it as forked,
/// or its author was given up.
pub(crate) fn has_ended(state: &ControlState, log: &LogId) -> bool {
    let last = removal(state, &log.author).and_then(|revoked| last_of(revoked, log));
    last.is_some_and(|head| head.forked) || is_given_up(state, log)
}

/// The last accepted event of one log, as the removal names it.
fn named(revoked: &Revoked, log: &LogId) -> Option<Head> {
    let head = last_of(revoked, log)?;
    Some(Head { seq: head.seq, id: EventId(head.head) })
}

fn last_of<'a>(revoked: &'a Revoked, log: &LogId) -> Option<&'a rhizome_identity::LogHead> {
    let is = |head: &&rhizome_identity::LogHead| {
        (head.author, LogTag(head.tag), head.incarnation) == (log.author, log.tag, log.incarnation)
    };
    revoked.last.iter().find(is)
}

fn removal<'a>(state: &'a ControlState, author: &DeviceId) -> Option<&'a Revoked> {
    state.device(author)?.revoked.as_deref()
}

impl Logs {
    /// Whether some events may not count, because their authors were removed or never validly
    /// enrolled.
    fn removed_any(&self, members: &Membership) -> bool {
        members.state().devices().any(|(_, one)| !one.is_live())
            || !members.unauthorized_newcomers().is_empty()
            || self.holds_stranded_events(members)
    }

    /// How far a log takes effect by the committed prefix; `None` if its author was not removed.
    pub(super) fn allowed(&self, members: &Membership, log: &LogId) -> Option<u64> {
        let revoked = removal(members.committed_state(), &log.author)?;
        let allowed = self.logs.get(log).and_then(|state| state.row.allowed);
        let last = allowed.or_else(|| named(revoked, log));
        Some(last.map_or(0, |head| head.seq))
    }

    /// How far a log counts, given tentative removals too.
    fn limit(&self, members: &Membership, log: &LogId) -> Option<u64> {
        if let Some(allowed) = self.allowed(members, log) {
            return Some(allowed);
        }
        let placed = self.placed(log);
        if !belongs(members.state(), log, placed + 1) {
            // Its author was enrolled on a losing branch, and may never be enrolled again.
            return Some(placed);
        }
        let revoked = removal(members.state(), &log.author)?;
        Some(named(revoked, log).map_or(0, |head| head.seq).max(placed))
    }

    /// How far a log is delivered: the events that count, and the dependencies of valid pending
    /// ones.
    pub(crate) fn visible(&self, members: &Membership, log: &LogId) -> Option<u64> {
        let limit = self.limit(members, log)?;
        Some(self.vouched.get(log).map_or(limit, |vouched| limit.max(*vouched)))
    }

    /// The last event of a log that is not quarantined.
    pub(crate) fn counting(&self, members: &Membership, log: &LogId) -> u64 {
        let held = self.held(log);
        self.visible(members, log).map_or(held, |visible| held.min(visible))
    }

    /// Applies newly committed removals: the events that were sequenced before them count.
    pub(crate) fn note_removals(
        &mut self,
        members: &Membership,
        access: &Access,
        before: &ControlState,
    ) -> Result<()> {
        let after = members.committed_state();
        let gone = |log: &&LogId| {
            removal(before, &log.author).is_none() && removal(after, &log.author).is_some()
        };
        let logs: Vec<LogId> = self.logs.keys().filter(gone).copied().collect();
        for log in logs {
            let revoked = removal(members.committed_state(), &log.author);
            let last = revoked.and_then(|revoked| named(revoked, &log));
            let placed = self.placed(&log);
            let allowed = match last.filter(|last| last.seq >= placed) {
                Some(last) => Some(last),
                None => self.event_id(access, &log, placed)?.map(|id| Head { seq: placed, id }),
            };
            self.log_mut(log).row.allowed = allowed;
        }
        Ok(())
    }

    /// Notes that the order has sequenced a log up to `head`.
    pub(crate) fn note_sequenced(&mut self, members: &Membership, log: LogId, head: Head) {
        let removed = removal(members.committed_state(), &log.author);
        let last = removed.map(|revoked| named(revoked, &log));
        let state = self.log_mut(log);
        state.row.placed = state.row.placed.max(head.seq);
        state.proposed = state.proposed.max(head.seq);
        if let Some(last) = last {
            state.row.allowed = state.row.allowed.or(last);
        }
        let arrived = planted(Bug::ArrivalOrder).then(|| self.held(&log));
        let effective = arrived.unwrap_or_else(|| self.countable(members, &log));
        self.cursors.place(log, effective);
    }

    /// The last sequenced event of a log that may take effect.
    pub(super) fn countable(&self, members: &Membership, log: &LogId) -> u64 {
        let placed = self.placed(log);
        if planted(Bug::RemovedCounts) {
            return placed;
        }
        self.allowed(members, log).map_or(placed, |allowed| placed.min(allowed))
    }

    /// Validates the sequenced dependencies of waiting events. A dependency is `void` if a
    /// different event has its sequence number: a thief may name one in advance, and fill it after
    /// its removal.
    pub(super) fn vouch(
        &mut self,
        members: &Membership,
        access: &mut Access,
        void: &mut Vec<Dep>,
    ) -> Result<Vouched> {
        self.awaited_authors.clear();
        if !self.removed_any(members) {
            return Ok(Vouched::Nothing);
        }
        let mut vouched = Vouched::Nothing;
        for Ready { log, seq } in self.cursors.stuck() {
            for dep @ Dep { log, seq, id } in read_deps(access, &log, seq)? {
                if !belongs(members.committed_state(), &log, seq) {
                    self.awaited_authors.insert(log.author);
                }
                let Some(allowed) = self.allowed(members, &log).filter(|allowed| seq > *allowed)
                else {
                    continue;
                };
                if self.logs.get(&log).is_none_or(|state| state.row.placed < seq) {
                    continue;
                }
                if self.held(&log) < seq {
                    return Ok(Vouched::Missing);
                }
                if self.event_id(access, &log, seq)?.is_some_and(|there| there != id) {
                    if !void.contains(&dep) {
                        void.push(dep);
                        vouched = Vouched::Some;
                    }
                    continue;
                }
                tracing::info!(?log, allowed, seq, "accepting events from a removed device");
                self.log_mut(log).row.allowed = Some(Head { seq, id });
                self.cursors.place(log, seq);
                vouched = Vouched::Some;
            }
        }
        Ok(vouched)
    }

    /// Notes what a new event depends on, if it counts itself.
    pub(super) fn note_deps(
        &mut self,
        members: &Membership,
        access: &Access,
        log: &LogId,
        seq: u64,
        deps: &[Dep],
    ) -> Result<()> {
        if self.vouched_at.is_none() {
            return Ok(());
        }
        if self.visible(members, log).is_none_or(|visible| seq <= visible) {
            return self.vouch_known(members, access, deps.to_vec());
        }
        // A waiting event may depend on this one, so recompute.
        self.vouched_at = None;
        Ok(())
    }

    /// Follows dependencies into the logs of removed devices, transitively.
    fn vouch_known(
        &mut self,
        members: &Membership,
        access: &Access,
        mut todo: Vec<Dep>,
    ) -> Result<()> {
        while let Some(Dep { log, seq, id }) = todo.pop() {
            let Some(visible) = self.visible(members, &log).filter(|visible| seq > *visible) else {
                continue;
            };
            if self.event_id(access, &log, seq)? != Some(id) {
                continue;
            }
            self.vouched.insert(log, seq);
            for at in visible + 1..=seq {
                todo.extend(read_deps(access, &log, at)?);
            }
        }
        Ok(())
    }

    /// Delivers or retracts the events whose validity changed with the control log or new events. A
    /// removed device still sees its own.
    pub(super) fn align(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        access: &Access,
        retracted: &mut Vec<Delivery>,
    ) -> Result<()> {
        if self.vouched_at != Some(members.control().head()) {
            self.find_vouched(members, access)?;
        }
        let me = self.device();
        let concerned = |log: &&LogId| {
            log.author != me
                && (self.limit(members, log).is_some() || self.logs[log].row.shown.is_some())
        };
        if self.vouched_at.is_none() && self.logs.values().all(|state| state.row.shown.is_none()) {
            return Ok(());
        }
        let logs: Vec<LogId> = self.logs.keys().filter(concerned).copied().collect();
        for log in logs {
            self.align_log(keys, members, access, log, retracted)?;
        }
        Ok(())
    }

    /// Recomputes the dependencies of pending events, after the control log changed.
    fn find_vouched(&mut self, members: &Membership, access: &Access) -> Result<()> {
        self.vouched.clear();
        self.vouched_at = None;
        if !self.removed_any(members) {
            return Ok(());
        }
        self.vouched_at = Some(members.control().head());
        let waiting = |(log, state): (&LogId, &LogState)| {
            let to = self.limit(members, log).unwrap_or(u64::MAX).min(state.row.held_seq());
            (*log, state.row.effective, to)
        };
        let waiting: Vec<(LogId, u64, u64)> = self.logs.iter().map(waiting).collect();
        for (log, from, to) in waiting {
            for seq in from + 1..=to {
                let deps = read_deps(access, &log, seq)?;
                self.vouch_known(members, access, deps)?;
            }
        }
        Ok(())
    }

    fn align_log(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        access: &Access,
        log: LogId,
        retracted: &mut Vec<Delivery>,
    ) -> Result<()> {
        let row = &self.logs[&log].row;
        let (opened, shown) = (row.opened, row.shown.unwrap_or(row.opened));
        let visible = self.visible(members, &log).unwrap_or(opened).min(opened);
        if visible > shown {
            self.redeliver(keys, access, log, shown, visible)?;
        }
        for seq in (visible + 1..=shown).filter(|_| !planted(Bug::RemovedStaysShown)) {
            let fresh = self.fresh.len();
            self.fresh.retain(|event| (event.log, event.seq) != (log, seq));
            if self.fresh.len() == fresh {
                retracted.push(Delivery::Retracted { log, seq });
            }
        }
        let shown = Some(visible).filter(|visible| *visible < opened);
        if self.logs[&log].row.shown != shown {
            self.log_mut(log).row.shown = shown;
        }
        Ok(())
    }

    /// Delivers events that were withheld.
    fn redeliver(
        &mut self,
        keys: &mut ReplicaKeys,
        access: &Access,
        log: LogId,
        after: u64,
        to: u64,
    ) -> Result<()> {
        let Some(app) = self.logs[&log].app.clone() else { return Ok(()) };
        let mut knows = self.knowledge_at(access, &log, after)?;
        for seq in after + 1..=to {
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(&log, seq))?;
            let Some(row) = row else { continue };
            learn(&mut knows, &row.deps);
            let event = read_event(access, &row)?;
            let Some(payload) = event.and_then(|event| keys.open_event(&event)) else { continue };
            let Payload { hlc, schema, body, .. } = payload;
            let (id, clock, app, knows) = (row.id, row.clock, Arc::clone(&app), knows.clone());
            let knows = Arc::new(knows);
            self.fresh.push(OpenEvent { id, log, seq, app, hlc, clock, knows, schema, body });
        }
        Ok(())
    }

    /// Whether this replica of a space holds events of a device that never could write in it.
    fn holds_stranded_events(&self, members: &Membership) -> bool {
        let state = members.state();
        state.is_space() && self.logs.keys().any(|log| !state.is_author(&log.author))
    }
}

pub(crate) fn read_deps(access: &Access, log: &LogId, seq: u64) -> Result<Vec<Dep>> {
    let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, seq))?;
    Ok(row.map(|row| row.deps).unwrap_or_default())
}
