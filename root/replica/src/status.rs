//! What a replica can say of itself: where data is, and who waits for whom.

use crate::access::{Access, ReplicaError};
use crate::control::belongs;
use crate::replica::{Replica, Role};
use crate::rows::{self, EntryRow, EventRow};
use rhizome_block::Gather;
use rhizome_cluster::EntryBody;
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, LogId};
use std::collections::{BTreeMap, BTreeSet};

/// One log.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LogStatus {
    /// Which.
    pub log: LogId,
    /// Name of its app, where this device can read.
    pub app: Option<String>,
    /// Last event held durably that counts, or will.
    pub held: u64,
    /// Events behind it that are set aside: a removed device wrote them.
    pub quarantined: u64,
    /// Last event confirmed by the order.
    pub placed: u64,
    /// Last event that took effect here.
    pub effective: u64,
    /// Devices that said they hold all of it. Those that are away since may hold less only if their
    /// disks were restored.
    pub held_by: Vec<DeviceId>,
    /// Last event that any of the others said it holds.
    pub copied: u64,
}

/// One connected device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PeerStatus {
    /// Which.
    pub device: DeviceId,
    /// Whether it said hello.
    pub greeted: bool,
    /// Events we hold and it does not, as far as it said.
    pub lacking: u64,
    /// Events it holds and we do not, as far as it said.
    pub ahead: u64,
    /// How far it holds the order.
    pub order_at: u64,
}

/// All of it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Status {
    /// The generation in force.
    pub generation: u64,
    /// End of the confirmed order here.
    pub end: ChainPosition,
    /// How far it took effect here.
    pub applied: ChainPosition,
    /// Whether this device orders alone.
    pub sequencer: bool,
    /// Whether this device leads a group of voters.
    pub leading: bool,
    /// The logs.
    pub logs: Vec<LogStatus>,
    /// The connected devices.
    pub peers: Vec<PeerStatus>,
    /// Events we hold and devices do not that are away, as far as they had said.
    pub parted: BTreeMap<DeviceId, u64>,
    /// Devices that have not followed a reform, connected or not. They count as holding nothing.
    pub left_behind: Vec<DeviceId>,
    /// Control records without a place in the order.
    pub control_waiting: u64,
    /// Devices to be met before this one trusts its disk again.
    pub tail_witnesses: BTreeSet<DeviceId>,
    /// Blocks that are still to come of the checkpoint at which this device is to begin.
    pub checkpoint_blocks_awaited: u64,
    /// Whether an event is damaged here that was not shown yet: what follows it waits for a copy.
    pub waits_for_copy: bool,
    /// The latest time that an event was stamped with, in milliseconds since 1970.
    pub latest_ms: u64,
}

impl Replica {
    /// What this replica knows of itself and its peers now.
    #[must_use]
    pub fn status(&self) -> Status {
        let peers = self.peers.iter().map(|(device, peer)| PeerStatus {
            device: *device,
            greeted: peer.greeted,
            lacking: self.events_lacking(|log| peer.session.theirs(log)),
            ahead: peer
                .session
                .announced()
                // What is of nobody who belongs is not waited for, nor another branch of a log.
                .filter(|(log, seq)| self.may_keep(log, **seq) && !self.forks.is_known(log))
                .map(|(log, seq)| seq.saturating_sub(self.held(log)))
                // A peer can announce any number.
                .fold(0, u64::saturating_add),
            order_at: peer.order_at,
        });
        let control = &self.control;
        let devices = control.state().devices().filter(|(_, one)| one.is_live()).map(|(id, _)| id);
        Status {
            generation: self.order.generation,
            end: self.order.end,
            applied: self.order.applied,
            sequencer: self.order.role == Role::Sequencer,
            leading: self.order.role == Role::Voter { leading: true },
            logs: self.logs.keys().map(|log| self.log_status(log)).collect(),
            peers: peers.collect(),
            parted: self
                .away()
                .map(|(device, held)| {
                    let theirs = |log: &LogId| held.get(log).copied().unwrap_or(0);
                    (*device, self.events_lacking(theirs))
                })
                .gather(),
            left_behind: devices.filter(|one| self.is_left_behind(one)).collect(),
            control_waiting: control.state().height() - control.committed_state().height(),
            tail_witnesses: self.tail_witnesses(),
            checkpoint_blocks_awaited: self.checkpoint_blocks_awaited() as u64,
            latest_ms: self.clock.ms(),
            waits_for_copy: self.waits_for_copy
                || self.lacks_base_record()
                || self.unread.is_some(),
        }
    }

    /// Notes what a device holds that is not connected any more.
    pub(crate) fn part_from(&mut self, device: DeviceId) {
        let Some(peer) = self.peers.remove(&device).filter(|peer| peer.greeted) else { return };
        if self.is_fenced(&peer.order_end) {
            self.parted_behind.insert(device, peer.order_end);
            return;
        }
        let held = self.logs.keys().map(|log| (*log, peer.session.theirs(log)));
        self.parted.insert(device, held.gather());
    }

    /// What devices hold that are not connected, and are not removed either.
    fn away(&self) -> impl Iterator<Item = (&DeviceId, &BTreeMap<LogId, u64>)> {
        let state = self.control.state();
        self.parted.iter().filter(|(device, _)| state.is_live(device))
    }

    /// How many events are here that somebody does not hold, as far as they count.
    fn events_lacking(&self, theirs: impl Fn(&LogId) -> u64) -> u64 {
        self.logs.keys().map(|log| self.counting(log).saturating_sub(theirs(log))).sum()
    }

    fn log_status(&self, log: &LogId) -> LogStatus {
        let state = &self.logs[log];
        let held = self.counting(log);
        let here = self.peers.iter().filter(|(_, peer)| !self.is_fenced(&peer.order_end));
        let here = here.map(|(device, peer)| (device, peer.session.theirs(log)));
        let away = self.away().map(|(device, all)| (device, *all.get(log).unwrap_or(&0)));
        let others: Vec<(&DeviceId, u64)> = here.chain(away).collect();
        let holders = others.iter().filter(|(_, theirs)| *theirs >= held);
        LogStatus {
            log: *log,
            app: state.row.app.clone(),
            held,
            quarantined: state.row.held_seq() - held,
            placed: state.row.placed.min(held),
            effective: state.row.effective,
            held_by: holders.map(|(device, _)| **device).collect(),
            copied: others.iter().map(|(_, theirs)| held.min(*theirs)).max().unwrap_or(0),
        }
    }

    /// Whether everything held here that is of a device of the identity has a place in the order
    /// and took effect.
    #[must_use]
    pub fn all_committed(&self) -> bool {
        let state = self.control.state();
        let placed = self.logs.iter().all(|(log, one)| {
            let held = one.row.held_seq();
            one.row.placed >= held || !belongs(state, log, held)
        });
        placed && self.order.applied == self.order.end
    }

    /// When the oldest change here was made that has no place in the order, in milliseconds since
    /// 1970 by the clock of its device. Events that cannot be opened here say no time.
    pub fn unplaced_since_ms(&self, access: &Access<'_, '_>) -> Result<Option<u64>, ReplicaError> {
        let records = self.control.tentative().into_iter();
        let mut oldest = records.map(|record| record.clock() >> 16).min();
        for (log, one) in self.logs.iter().filter(|(log, one)| one.row.placed < self.counting(log))
        {
            let key = rows::event_key(log, one.row.placed + 1);
            let first: Option<EventRow> = rows::get(access.index, &key)?;
            let made_ms = first.map(|row| row.clock.ms()).filter(|ms| *ms > 0);
            oldest = oldest.into_iter().chain(made_ms).min();
        }
        Ok(oldest)
    }

    /// Whether what is written now can get its place soon, as far as this device can tell: most
    /// voters are within reach. One is enough where it is not known whom that one reaches.
    #[must_use]
    pub fn may_order(&self) -> bool {
        let voters = self.control.committed_state().voters();
        let reached = voters.iter().filter(|voter| self.reaches_voter(voter)).count();
        if self.hears_whom_voters_reach() { reached > voters.len() / 2 } else { reached > 0 }
    }

    /// Whether enough of those that decide are left to confirm anything without these devices, and
    /// without those that are removed and not confirmed to be.
    #[must_use]
    pub fn may_order_without(&self, lost: &BTreeSet<DeviceId>) -> bool {
        // Other voters may be planned already: they begin once those that decide now place that.
        let (voters, state) = (self.control.committed_state().voters(), self.control.state());
        let is_left = |id: &&DeviceId| !lost.contains(*id) && state.is_live(id);
        voters.iter().filter(is_left).count() > voters.len() / 2
    }

    /// Whether nothing can have been confirmed that this device does not know: no other has a vote.
    #[must_use]
    pub fn decides_alone(&self) -> bool {
        self.order.role == Role::Sequencer
            && !self.may_lack_placed_entries()
            && self.order.applied == self.order.end
    }

    /// Whether all that the devices that decide have confirmed took effect here, as far as they
    /// said. Out of their reach nobody can tell, so then it is `false`.
    #[must_use]
    pub fn is_current(&self) -> bool {
        let applied = self.order.applied;
        applied == self.order.end
            && self.may_order()
            && self.peers.values().all(|peer| peer.order_at.max(peer.reached_order) <= applied.i)
    }

    /// Whether all that this device wrote has taken effect.
    #[must_use]
    pub fn has_settled(&self) -> bool {
        let me = self.device();
        let mut own = self.logs.iter().filter(|(log, _)| log.author == me);
        own.all(|(_, one)| one.row.effective >= one.row.held_seq())
    }

    /// How far this device has written each of its logs.
    #[must_use]
    pub fn own_heads(&self) -> Vec<(LogId, u64)> {
        let own = self.logs.keys().filter(|log| log.author == self.device());
        own.map(|log| (*log, self.held(log))).collect()
    }

    /// Whether logs have taken effect up to these heads, as far as they are still held.
    #[must_use]
    pub fn has_settled_up_to(&self, heads: &[(LogId, u64)]) -> bool {
        let left = heads.iter().map(|(log, seq)| (log, self.held(log).min(*seq)));
        left.filter(|(_, seq)| *seq > 0).all(|(log, seq)| self.is_committed(log, seq))
    }

    /// How many connected devices said that they hold a log up to `seq`.
    #[must_use]
    pub fn copies(&self, log: &LogId, seq: u64) -> usize {
        self.peers.values().filter(|peer| peer.session.theirs(log) >= seq).count()
    }

    /// Whether what an entry names is here, durably and signed.
    #[must_use]
    pub fn holds(&self, body: &EntryBody) -> bool {
        match body {
            EntryBody::Control { record } => self.knows_record(record),
            EntryBody::Range { log, head, .. } => {
                self.logs.get(log).is_some_and(|state| state.row.signed >= head.seq)
            }
        }
    }

    /// Whether the order was applied here up to `seen`, with that very hash.
    #[must_use]
    pub fn has_applied(&self, access: &Access<'_, '_>, seen: &ChainPosition) -> bool {
        if seen.i >= self.order.applied.i {
            return *seen == self.order.applied;
        }
        let row: Result<Option<EntryRow>, _> = rows::get(access.index, &rows::entry_key(seen.i));
        seen.i == 0 || row.is_ok_and(|row| row.is_some_and(|row| row.seen == *seen))
    }

    /// Whether as much of the order took effect here as had at the device that let this one in.
    /// That device signed it, so no peer makes a newcomer take less for all.
    #[must_use]
    pub fn is_as_far_as_its_admission(&self) -> bool {
        let me = self.control.state().device(&self.device());
        let seen = me.and_then(|me| self.control.record(&me.admitted.record)?.seen());
        // A reform may have made that place void.
        seen.is_none_or(|seen| (seen.g, seen.i) <= (self.order.applied.g, self.order.applied.i))
    }

    /// Whether a log is confirmed up to `seq`.
    #[must_use]
    pub fn is_committed(&self, log: &LogId, seq: u64) -> bool {
        self.logs.get(log).is_some_and(|state| state.row.effective >= seq)
    }
}
