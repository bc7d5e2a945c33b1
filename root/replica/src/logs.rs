//! The event logs: how far each is stored, signed, decrypted, sequenced and applied.
//!
//! In this folder:
//!
//! - `write`: encrypting, chaining and signing local writes
//! - `large_write`: writes that span several events
//! - `incarnations`: which log takes an app's next write, so that no sequence number is reused
//! - `read`: reading stored events and entries, and packing them for a peer
//! - `decrypt`: decrypting durable events in causal order
//! - `apply`: proposing events for the order, and delivering those that take effect
//! - `rosters`: the members and roles that write rules see
//! - `knowledge`: what an author had seen at each event
//! - `clock_skew`: authors whose clocks are ahead
//! - `quarantine`: which events of removed devices count, and which are quarantined
//! - `bring_back`: restoring quarantined events
//! - `given_up`: removed devices whose events no longer wait or are waited for

pub(crate) mod apply;
pub(crate) mod bring_back;
pub(crate) mod clock_skew;
pub(crate) mod decrypt;
pub(crate) mod given_up;
pub(crate) mod incarnations;
pub(crate) mod knowledge;
pub(crate) mod large_write;
pub(crate) mod quarantine;
pub(crate) mod read;
mod rosters;
pub(crate) mod write;

use crate::batch::Staged;
use crate::control::{belongs, log_of};
use crate::rows::{self, EventRow, FloorRow, LogRow, space};
use crate::{Access, BaseLog, Batch, Forks, Membership, Order, ReplicaKeys, Result};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{EffectCursors, EntryBody, Ready};
use rhizome_identity::{DeviceId, LOG_HEADS_MAX, LogHead};
use rhizome_log::{Clock, Event, EventId, Head, Knowledge, LogId, LogTag, OpenEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// One log in memory.
#[derive(Clone, Debug)]
pub(crate) struct LogState {
    /// The state that is also in the index.
    pub row: LogRow,
    /// What the author knew, ready to share.
    pub knows: Arc<Knowledge>,
    /// The app's name, once an event has revealed it.
    pub app: Option<Arc<str>>,
    /// The last event that a staged entry or a pending proposal sequences.
    pub proposed: u64,
}

impl LogState {
    pub(crate) fn new(row: LogRow) -> Self {
        let knows = Arc::new(row.knowledge());
        let app = row.app.as_deref().map(Arc::from);
        let proposed = row.placed;
        Self { row, knows, app, proposed }
    }
}

/// The state of all logs.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Logs {
    device: DeviceId,
    logs: BTreeMap<LogId, LogState>,
    /// The logs of each app.
    tags: BTreeMap<LogTag, BTreeSet<LogId>>,
    cursors: EffectCursors,
    /// The greatest timestamp of any author.
    clock: Clock,
    /// Apps whose next local write starts a new incarnation, and its minimum.
    next_incarnations: BTreeMap<LogTag, u32>,
    /// The index has a row for `next_incarnations`.
    next_incarnations_stored: bool,
    /// The minimum incarnation for local writes; above zero if the journal is a copy.
    first_incarnation: u32,
    /// Logs whose row must be written with the next batch.
    dirty: BTreeSet<LogId>,
    /// Logs with staged local events that no signature covers yet, and their bytes.
    unsigned: BTreeMap<LogId, usize>,
    /// Events that this batch has decrypted and not delivered yet.
    fresh: Vec<OpenEvent>,
    rosters: rosters::Rosters,
    /// The current batch's events, so that they are sent without a disk read. Empty between
    /// batches, so that an idle replica keeps none.
    recent: BTreeMap<(LogId, u64), Event>,
    /// How far pending events depend on the logs of removed devices.
    vouched: BTreeMap<LogId, u64>,
    /// The control head for which `vouched` holds; `None` while no device is removed.
    vouched_at: Option<Cid>,
    /// Non-members whose events are dependencies of sequenced events.
    awaited_authors: BTreeSet<DeviceId>,
    /// A damaged event was never decrypted: nothing takes effect until it is repaired.
    waits_for_copy: bool,
    /// The last slice ended before all events were decrypted whose dependencies have arrived.
    is_opening: bool,
}

impl Logs {
    pub(crate) fn open(keys: &ReplicaKeys, members: &Membership, access: &Access) -> Result<Self> {
        let next: Option<Vec<(LogTag, u32)>> =
            rows::get(access.index, &rows::next_incarnations_key())?;
        let next_incarnations: BTreeMap<_, _> = next.into_iter().flatten().gather();
        let mut logs = Self {
            device: keys.device(),
            logs: BTreeMap::new(),
            tags: BTreeMap::new(),
            cursors: EffectCursors::default(),
            clock: Clock::default(),
            next_incarnations_stored: !next_incarnations.is_empty(),
            next_incarnations,
            first_incarnation: 0,
            dirty: BTreeSet::new(),
            unsigned: BTreeMap::new(),
            fresh: Vec::new(),
            rosters: rosters::Rosters::default(),
            recent: BTreeMap::new(),
            vouched: BTreeMap::new(),
            vouched_at: None,
            awaited_authors: BTreeSet::new(),
            waits_for_copy: false,
            is_opening: false,
        };
        logs.open_logs(keys, members, access)?;
        Ok(logs)
    }

    pub(crate) fn device(&self) -> DeviceId {
        self.device
    }

    pub(crate) fn get(&self, log: &LogId) -> Option<&LogState> {
        self.logs.get(log)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&LogId, &LogState)> {
        self.logs.iter()
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &LogId> + Clone {
        self.logs.keys()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &LogState> {
        self.logs.values()
    }

    pub(crate) fn of_app(&self, tag: LogTag) -> impl Iterator<Item = &LogId> {
        self.tags.get(&tag).into_iter().flatten()
    }

    /// The last sequenced event of `log`.
    pub(crate) fn placed(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.placed)
    }

    /// The last pruned event of `log`.
    pub(crate) fn floor(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.floor)
    }

    pub(crate) fn signed(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.signed)
    }

    /// Sequenced events that wait for a dependency.
    pub(crate) fn stuck(&self) -> Vec<Ready> {
        self.cursors.stuck()
    }

    pub(crate) fn clock(&self) -> Clock {
        self.clock
    }

    pub(crate) fn first_incarnation(&self) -> u32 {
        self.first_incarnation
    }

    pub(crate) fn awaited_authors(&self) -> &BTreeSet<DeviceId> {
        &self.awaited_authors
    }

    pub(crate) fn waits_for_copy(&self) -> bool {
        self.waits_for_copy
    }

    pub(crate) fn is_opening(&self) -> bool {
        self.is_opening
    }

    pub(crate) fn signed_log_heads(&self, forks: &Forks) -> Vec<LogHead> {
        let signed = |(log, state): (&LogId, &LogState)| {
            let head = state.row.held.filter(|head| head.seq == state.row.signed)?;
            Some(LogHead {
                author: log.author,
                tag: log.tag.0,
                incarnation: log.incarnation,
                seq: head.seq,
                head: head.id.0,
                forked: forks.is_known(log),
            })
        };
        self.logs.iter().filter_map(signed).collect()
    }

    /// The heads of a device's logs, as many as fit into a record, so that a device cannot block
    /// its removal by starting many. In an omitted log, sequenced events count and the rest is
    /// quarantined.
    pub(crate) fn heads_of(&self, forks: &Forks, device: &DeviceId) -> Vec<LogHead> {
        let mut heads = self.signed_log_heads(forks);
        heads.retain(|head| head.author == *device);
        let placed = |head: &LogHead| self.logs.get(&log_of(head)).map_or(0, |one| one.row.placed);
        // Omit fully sequenced logs first, and forked ones last.
        let needless: [&dyn Fn(&LogHead) -> bool; 3] =
            [&|head| !head.forked && placed(head) >= head.seq, &|head| !head.forked, &|_| true];
        for is_needless in needless {
            let mut surplus = heads.len().saturating_sub(LOG_HEADS_MAX);
            heads.retain(|head| {
                let goes = surplus > 0 && is_needless(head);
                surplus -= usize::from(goes);
                !goes
            });
        }
        heads
    }

    fn open_logs(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        access: &Access,
    ) -> Result<()> {
        let found: Vec<(Vec<u8>, LogRow)> = rows::scan(access.index, &[space::LOG])?;
        for (key, row) in found {
            let Ok(bytes) = <[u8; LogId::BYTES]>::try_from(&key[1..]) else { continue };
            let log = LogId::from_bytes(&bytes);
            self.clock = self.clock.max(row.clock);
            let effective = row.effective;
            self.index_log(keys, log, row.app.as_deref());
            self.logs.insert(log, LogState::new(row));
            self.cursors.restore(log, self.countable(members, &log), effective);
        }
        Ok(())
    }

    /// Indexes a log by its tag, and an adopted log also by its app's tag in this identity.
    fn index_log(&mut self, keys: &ReplicaKeys, log: LogId, app: Option<&str>) {
        self.tags.entry(log.tag).or_default().insert(log);
        if let Some(app) = app.filter(|_| keys.is_adopted(log.tag)) {
            let tag = keys.log_tag(app);
            self.tags.entry(tag).or_default().insert(log);
        }
    }

    pub(crate) fn signed_heads(&self) -> Vec<(LogId, u64)> {
        let signed = |(log, state): (&LogId, &LogState)| (*log, state.row.signed);
        self.logs.iter().map(signed).filter(|(_, seq)| *seq > 0).collect()
    }

    /// The heads that can be sent now. Staged events are not indexed yet and would be skipped;
    /// sessions learn of their logs when the batch is durable.
    pub(crate) fn durable_heads(&self, batch: &Batch) -> Vec<(LogId, u64)> {
        let mut heads = self.signed_heads();
        for staged in batch.staged() {
            if let Staged::Signature(signature) = staged {
                heads.retain(|(log, _)| *log != signature.log);
            }
        }
        heads
    }

    /// Whether the record or events that an entry refers to are stored.
    pub(crate) fn has_named(&self, members: &Membership, body: &EntryBody) -> bool {
        match body {
            EntryBody::Control { record } => members.knows_record(record),
            EntryBody::Range { log, head, .. } => self.held(log) >= head.seq,
        }
    }

    fn log_mut(&mut self, log: LogId) -> &mut LogState {
        self.tags.entry(log.tag).or_default().insert(log);
        self.dirty.insert(log);
        self.logs.entry(log).or_insert_with(|| LogState::new(LogRow::empty()))
    }

    pub(crate) fn opened_to(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.opened)
    }

    pub(crate) fn held(&self, log: &LogId) -> u64 {
        self.logs.get(log).map_or(0, |state| state.row.held_seq())
    }

    /// How many valid events a peer lacks.
    pub(crate) fn events_lacking(
        &self,
        members: &Membership,
        theirs: impl Fn(&LogId) -> u64,
    ) -> u64 {
        self.logs.keys().map(|log| self.counting(members, log).saturating_sub(theirs(log))).sum()
    }

    pub(crate) fn all_committed(&self, members: &Membership, order: &Order) -> bool {
        let state = members.state();
        let placed = self.logs.iter().all(|(log, one)| {
            let held = one.row.held_seq();
            one.row.placed >= held || !belongs(state, log, held)
        });
        placed && order.applied() == order.end()
    }

    pub(crate) fn unplaced_since_ms(
        &self,
        members: &Membership,
        access: &Access,
    ) -> Result<Option<u64>> {
        let records = members.control().tentative().into_iter();
        let mut oldest = records.map(|record| record.clock() >> 16).min();
        for (log, one) in
            self.logs.iter().filter(|(log, one)| one.row.placed < self.counting(members, log))
        {
            let key = rows::event_key(log, one.row.placed + 1);
            let first: Option<EventRow> = rows::get(access.index, &key)?;
            let made_ms = first.map(|row| row.clock.ms()).filter(|ms| *ms > 0);
            oldest = oldest.into_iter().chain(made_ms).min();
        }
        Ok(oldest)
    }

    pub(crate) fn holds(&self, members: &Membership, body: &EntryBody) -> bool {
        match body {
            EntryBody::Control { record } => members.knows_record(record),
            EntryBody::Range { log, head, .. } => {
                self.logs.get(log).is_some_and(|state| state.row.signed >= head.seq)
            }
        }
    }

    /// The effective clock of an opened event.
    pub(crate) fn event_clock(
        &self,
        access: &Access,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<Clock>> {
        if self.is_floor(log, seq) {
            let floor: Option<FloorRow> = rows::get(access.index, &rows::floor_key(log))?;
            return Ok(floor.map(|floor| floor.clock));
        }
        let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, seq))?;
        Ok(row.map(|row| row.clock))
    }

    /// Whether an event is the last of its log that a checkpoint replaces.
    pub(crate) fn is_floor(&self, log: &LogId, seq: u64) -> bool {
        seq > 0 && self.logs.get(log).is_some_and(|state| state.row.floor == seq)
    }

    pub(crate) fn event_id(
        &self,
        access: &Access,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<EventId>> {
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

    pub(crate) fn set_held(&mut self, log: LogId, head: Head) {
        self.log_mut(log).row.held = Some(head);
    }

    pub(crate) fn set_signed(&mut self, log: LogId, seq: u64) {
        self.log_mut(log).row.signed = seq;
    }

    pub(crate) fn forget_recent(&mut self) {
        self.recent.retain(|_, _| planted(Bug::QueueUnbounded));
    }

    /// Writes the rows that changed in this batch.
    pub(crate) fn write_log_rows(&mut self, access: &mut Access) {
        for log in std::mem::take(&mut self.dirty) {
            if let Some(state) = self.logs.get(&log) {
                rows::put(access, rows::log_key(&log), &state.row);
            }
        }
        // A replica that restarts before its next write must still know which logs not to continue.
        let next = self.next_incarnations.iter();
        let next: Vec<(LogTag, u32)> =
            next.map(|(tag, incarnation)| (*tag, *incarnation)).collect();
        if !next.is_empty() {
            rows::put(access, rows::next_incarnations_key(), &next);
        } else if std::mem::take(&mut self.next_incarnations_stored) {
            access.index.remove(rows::next_incarnations_key());
        }
        self.next_incarnations_stored |= !next.is_empty();
    }

    /// Starts each log at its head in a checkpoint's base.
    pub(crate) fn load_base(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        access: &mut Access,
        base: Vec<BaseLog>,
    ) {
        let ends: Vec<_> = base.iter().map(BaseLog::end).collect();
        for one in base {
            let ((_, seq), knows) = (one.end(), one.knowledge(&ends));
            let floor = FloorRow { head: one.head, clock: one.clock, knows: knows.clone() };
            rows::put(access, rows::floor_key(&one.log), &floor);
            let row = LogRow {
                held: one.head,
                signed: seq,
                opened: seq,
                placed: one.placed,
                effective: seq,
                clock: one.clock,
                knows,
                app: one.app.clone(),
                floor: seq,
                allowed: one.allowed,
                shown: None,
                bytes: Some(0),
            };
            self.clock = self.clock.max(one.clock);
            self.index_log(keys, one.log, one.app.as_deref());
            self.logs.insert(one.log, LogState::new(row));
            self.cursors.restore(one.log, self.countable(members, &one.log), seq);
            self.dirty.insert(one.log);
        }
    }

    /// The lengths of the queues that are empty between batches.
    pub(crate) fn batch_queues(&self) -> [(&'static str, usize); 4] {
        [
            ("logs to sign", self.unsigned.len()),
            ("events to deliver", self.fresh.len()),
            ("events to send", self.recent.len()),
            ("rows of logs to write", self.dirty.len()),
        ]
    }
}
