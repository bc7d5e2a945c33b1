//! Proposing events for the order, and delivering those that take effect.

use crate::control::belongs;
use crate::logs::LogState;
use crate::logs::given_up::is_given_up;
use crate::logs::quarantine::{Vouched, has_ended};
use crate::order::ENTRIES_MAX;
use crate::order::slices::push_ranges;
use crate::rows::{self, EventRow};
use crate::{Access, Batch, Logs, Membership, Order, ReplicaError, ReplicaKeys, Result};
use rhizome_block::Gather;
use rhizome_cluster::{EntryBody, Ready};
use rhizome_log::{Delivery, Dep, Head, LogId, OpenEvent, Position};
use std::collections::BTreeMap;

impl Logs {
    pub(crate) fn is_settled(&self, members: &Membership, order: &Order) -> bool {
        let known = members.state();
        let settled = |(log, state): (&LogId, &LogState)| {
            let held = state.row.held_seq();
            let due = self.allowed(members, log).map_or(held, |allowed| allowed.min(held));
            state.row.effective == due || !belongs(known, log, held)
        };
        !order.has_unread_checkpoint()
            && !order.lacks_base_record(members)
            && self.all_committed(members, order)
            && self.logs.iter().all(settled)
    }

    pub(crate) fn has_applied_all(&self, members: &Membership, order: &Order) -> bool {
        order.applied() == order.end() && self.has_applied_prefix(members, order)
            || self.is_settled(members, order)
    }

    /// Whether every event that the applied entries name has taken effect.
    pub(crate) fn has_applied_prefix(&self, members: &Membership, order: &Order) -> bool {
        let applied =
            |(log, state): (&LogId, &LogState)| state.row.effective == self.countable(members, log);
        let is_whole = !order.has_unread_checkpoint() && !order.lacks_base_record(members);
        is_whole && self.logs.iter().all(applied)
    }

    /// Proposes the ranges that a reform voided first, in their earlier order.
    pub(crate) fn resequence_voided(
        &mut self,
        members: &Membership,
        repeated: Vec<(LogId, Head)>,
        bodies: &mut Vec<EntryBody>,
    ) {
        for (log, head) in repeated {
            let known = belongs(members.state(), &log, head.seq);
            let Some(state) = self.logs.get_mut(&log).filter(|_| known) else { continue };
            let from = state.row.placed.max(state.proposed) + 1;
            if head.seq >= from && state.row.signed >= head.seq {
                bodies.push(EntryBody::Range { log, from, head });
                state.proposed = head.seq;
            }
        }
    }

    /// Collects the events that take effect at the applied position. Returns `false` if one of them
    /// is missing, in which case no later entry may be applied.
    pub(crate) fn take_effect(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        access: &mut Access,
        ready: &mut Vec<(Ready, Position)>,
    ) -> Result<bool> {
        if !keys.can_read() {
            return Ok(true);
        }
        self.rosters.note(members, ready.len());
        let (at, mut void) = (Position::from(order.applied()), Vec::new());
        // Events of a given-up device wait for sequenced dependencies until nothing else advances.
        let mut is_last_resort = false;
        loop {
            let state = members.committed_state();
            let placed = |log: &LogId| self.logs.get(log).map_or(0, |one| one.row.placed);
            // No event waits for the losing branch of a forked log, or for a given-up device.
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
            match self.vouch(members, access, &mut void)? {
                Vouched::Nothing if is_last_resort || self.cursors.stuck().is_empty() => {
                    return Ok(true);
                }
                Vouched::Nothing => is_last_resort = true,
                Vouched::Some => is_last_resort = false,
                Vouched::Missing => return Ok(false),
            }
        }
    }

    /// This batch's deliveries: retractions, the events in `ready`, then those still pending.
    pub(crate) fn take_deliveries(
        &mut self,
        keys: &mut ReplicaKeys,
        members: &Membership,
        access: &Access,
        ready: &[(Ready, Position)],
    ) -> Result<Vec<Delivery>> {
        if !ready.is_empty() && !self.vouched.is_empty() {
            // The vouching event may have taken effect without its dependency.
            self.vouched_at = None;
        }
        let mut deliveries = Vec::new();
        if keys.can_read() {
            self.align(keys, members, access, &mut deliveries)?;
            self.rosters.note(members, ready.len());
        }
        let retracted = deliveries.len();
        deliveries.extend(merge(std::mem::take(&mut self.fresh), ready));
        self.rosters.insert_into(&mut deliveries, retracted);
        Ok(deliveries)
    }

    /// Proposes each log's unsequenced events, up to its signed head or its head in `up_to`.
    pub(crate) fn propose_ranges(
        &mut self,
        members: &Membership,
        batch: &Batch,
        access: &Access,
        up_to: Option<&BTreeMap<LogId, Head>>,
        bodies: &mut Vec<EntryBody>,
    ) -> Result<()> {
        let known = members.state();
        for (log, state) in &mut self.logs {
            let from = state.row.placed.max(state.proposed) + 1;
            let signed = state.row.held.filter(|head| head.seq == state.row.signed);
            let Some(head) = up_to.map_or(signed, |heads| heads.get(log).copied()) else {
                continue;
            };
            // Its author was enrolled on a losing branch. It is sequenced once that is reissued.
            if !belongs(known, log, head.seq) {
                continue;
            }
            if head.seq >= from && bodies.len() < ENTRIES_MAX {
                push_ranges((access, batch.staged()), bodies, (*log, from, head))?;
                state.proposed = head.seq;
            }
        }
        Ok(())
    }

    /// Makes all unsequenced events eligible for a new proposal.
    pub(crate) fn reset_proposals(&mut self) {
        for state in self.logs.values_mut() {
            state.proposed = state.row.placed;
        }
    }

    pub(crate) fn reset_proposal(&mut self, log: &LogId) {
        if let Some(state) = self.logs.get_mut(log) {
            state.proposed = state.row.placed;
        }
    }

    pub(crate) fn mark_effective(&mut self, ready: &[(Ready, Position)]) {
        for (Ready { log, seq }, _) in ready {
            self.log_mut(*log).row.effective = *seq;
        }
    }

    /// How many events this batch has opened and not delivered yet.
    pub(crate) fn undelivered(&self) -> usize {
        self.fresh.len()
    }

    /// The size of those events.
    pub(crate) fn undelivered_bytes(&self) -> usize {
        self.fresh.iter().map(|event| event.body.len()).sum()
    }
}

fn deps_of(access: &Access, ready: Ready) -> Result<Vec<Dep>> {
    let row: Option<EventRow> = rows::get(access.index, &rows::event_key(&ready.log, ready.seq))?;
    Ok(row.map(|row| row.deps).unwrap_or_default())
}

/// An event that takes effect in the batch that decrypted it is delivered only once.
fn merge(fresh: Vec<OpenEvent>, ready: &[(Ready, Position)]) -> Vec<Delivery> {
    let places: BTreeMap<(LogId, u64), usize> =
        fresh.iter().enumerate().map(|(n, event)| ((event.log, event.seq), n)).gather();
    let mut fresh: Vec<Option<OpenEvent>> = fresh.into_iter().map(Some).collect();
    let mut deliveries = Vec::with_capacity(ready.len().max(fresh.len()));
    for &(Ready { log, seq }, at) in ready {
        deliveries.push(match places.get(&(log, seq)).and_then(|n| fresh[*n].take()) {
            Some(event) => Delivery::Effective { event, at },
            None => Delivery::PendingTookEffect { log, seq, at },
        });
    }
    deliveries.extend(fresh.into_iter().flatten().map(Delivery::Pending));
    deliveries
}
