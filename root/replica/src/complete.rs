//! What happens once an append is durable: rows, deliveries, acknowledgements, news for peers.

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::knowledge::learn;
use crate::peers::message::Part;
use crate::removed::given_up::is_given_up;
use crate::replica::Replica;
use crate::rows::{self, EntryRow, EventRow, OrderRow};
use crate::stage::{Staged, StagedEvent};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::Ready;
use rhizome_log::{
    BlockLocation, Clock, Delivery, Dep, LogId, LogTag, OpenEvent, Payload, Position, RunSignature,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most bytes of an app's name: those are domain names, and every checkpoint repeats them.
pub const APP_BYTES_MAX: usize = 255;

/// Whether documents can be kept under a name. What a device says of others counts as nothing.
#[must_use]
pub fn is_app_name(app: &str) -> bool {
    (1..=APP_BYTES_MAX).contains(&app.len()) && !app.contains(char::is_control)
}

impl Replica {
    pub(crate) fn complete(
        &mut self,
        access: &mut Access<'_, '_>,
        locations: &[BlockLocation],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.appending = false;
        let (before, committed) = (self.order.end, self.control.committed_head());
        let mut locations = locations.iter().copied();
        let mut header = BlockLocation::default();
        let mut news = News::default();
        for staged in std::mem::take(&mut self.staged) {
            let location = match &staged {
                Staged::Command(..) => BlockLocation::default(),
                _ => locations.next().expect("the driver gives a location for each block"),
            };
            if let Staged::Header = staged {
                header = location;
                continue;
            }
            self.note(access, staged, header, location, &mut news)?;
        }
        self.deliver(access, effects)?;
        self.write_rows(access);
        effects.append(&mut news.done);
        if !news.arrived.is_empty() {
            effects.push(Effect::Arrived(std::mem::take(&mut news.arrived)));
        }
        if news.control || self.may_begin() {
            self.control_changed(effects);
        }
        // The order may have chosen another branch than the one that peers were sent.
        let applied_control = committed != self.control.committed_head();
        let control = news.control || applied_control;
        if control {
            self.greet_again(access, effects)?;
            self.greet_known(access, effects)?;
        }
        self.tell_peers(access, &news.moved, before, control, effects)?;
        // A change of voters can apply batches after its entry arrived. The entry was left to Raft
        // then, but this device or the peer may no longer be in the group.
        if applied_control && self.order.end == before && !self.is_rewinding() {
            self.sync_order(access, effects)?;
        }
        self.tell_kept(access, &news.kept, effects)?;
        self.sync_releases(access, &news, effects)?;
        if news.mended || news.control {
            self.begin_again(access, effects)?;
        }
        if news.mended || !news.kept.is_empty() {
            self.begin_if_whole(access, effects)?;
        }
        self.ship_again(access, &news.copied, news.copied_order, effects)?;
        self.show_newer_records(&self.greeted(), &news.newer_records, effects);
        self.tell_seals(&news.seals, effects);
        if !news.seals.is_empty() {
            self.compare_seals(effects);
        }
        self.take_behind_gap(access, effects)?;
        self.settle_missing_tail(access);
        self.weigh_losing_branches(access)?;
        self.pass_on_lost(effects);
        self.settle_reform(access)?;
        self.recent.retain(|_, _| planted(Bug::QueueUnbounded));
        Ok(())
    }

    /// Writes the rows of one durable block.
    pub(crate) fn note(
        &mut self,
        access: &mut Access<'_, '_>,
        staged: Staged,
        header: BlockLocation,
        location: BlockLocation,
        news: &mut News,
    ) -> Result<(), ReplicaError> {
        match staged {
            Staged::Header | Staged::Bare => {}
            Staged::Mend(block) => {
                access.index.put(rows::mend_key(&block.cid), block.bytes);
                news.mended = true;
            }
            Staged::Copy(part) => {
                news.copied_order |= matches!(part, Part::Entry { .. });
                news.copied
                    .extend(crate::damage::repair::note_copy(access, part, header, location)?);
            }
            Staged::Body(event) => self.note_event(access, *event, header, location, news)?,
            Staged::Signature(signature) => note_signature(access, &signature, news),
            Staged::Control { cid, height, bytes } => {
                access.index.put(rows::control_key(height, &cid), bytes);
                self.records.durable.insert(cid);
                news.control = true;
            }
            Staged::NewerRecord { n, bytes } => {
                access.index.put(rows::newer_record_key(n), bytes.clone());
                news.newer_records.push(bytes);
            }
            Staged::Entry(placed) => {
                let (cid, seen, i) = (placed.block.cid, placed.seen, placed.entry.i);
                let row = EntryRow { location, cid, seen, body: placed.entry.body };
                rows::put(access, rows::entry_key(i), &row);
            }
            Staged::Certificate(certificate) => {
                self.order.end = certificate.seen;
                rows::put(access, rows::certificate_key(certificate.seen.i), &certificate);
            }
            Staged::Base(base) => self.note_base(access, *base, &mut news.done)?,
            Staged::BasePart(bytes) => self.note_base_part(access, bytes, &mut news.done)?,
            Staged::Block(cid) => {
                crate::pins::tree::index_block(access, &cid, location)?;
                if self.wanted.remove(&cid) {
                    news.arrived.push(cid);
                }
            }
            Staged::Pin { manifest, bytes, ticket } => {
                access.index.put(rows::pin_key(&manifest), bytes);
                self.fetching.remove(&manifest);
                news.kept.push(manifest);
                let outcome = crate::control::command::Outcome::Pinned { manifest };
                news.done.extend(ticket.map(|ticket| Effect::Done(ticket, outcome)));
            }
            Staged::Release(block) => news.released |= self.note_release(access, block),
            Staged::Fork(log, bytes) => access.index.put(rows::forked_key(&log), bytes),
            Staged::Seal { bytes } => {
                if self.note_seal(access, bytes.clone()) {
                    news.seals.push(bytes);
                }
            }
            Staged::Command(ticket, outcome) => news.done.push(Effect::Done(ticket, outcome)),
        }
        Ok(())
    }

    fn note_event(
        &mut self,
        access: &mut Access<'_, '_>,
        event: StagedEvent,
        header: BlockLocation,
        body: BlockLocation,
        news: &mut News,
    ) -> Result<(), ReplicaError> {
        let StagedEvent { log, seq, id, payload, lacks_secret, ticket } = event;
        let deps = payload.as_ref().map(|payload| payload.deps.clone()).unwrap_or_default();
        self.note_deps(access, &log, seq, &deps)?;
        let bytes = u64::from(header.bytes) + u64::from(body.bytes);
        let counted = &mut self.log_mut(log).row.bytes;
        *counted = counted.map(|before| before + bytes);
        let upto = *counted;
        let row = EventRow { id, header, body, deps, clock: Clock::default(), lacks_secret, upto };
        news.done.extend(ticket.map(|ticket| Effect::Written { ticket, log, seq, id }));
        if !self.keys.can_read()
            || lacks_secret
            || !self.open_next(access, log, seq, row.clone(), payload)?
        {
            rows::put(access, rows::event_key(&log, seq), &row);
        }
        Ok(())
    }

    /// Opens an event if it is the next of its log and all it depends on is open.
    fn open_next(
        &mut self,
        access: &mut Access<'_, '_>,
        log: LogId,
        seq: u64,
        mut row: EventRow,
        payload: Option<Payload>,
    ) -> Result<bool, ReplicaError> {
        let state = self.log_mut(log);
        if state.row.opened + 1 != seq {
            return Ok(false);
        }
        let previous = state.row.clock;
        let opened = |log: &LogId| self.logs.get(log).map_or(0, |state| state.row.opened);
        let is_free = is_given_up(self.control.state(), &log);
        let waits = |dep: &&Dep| !is_free && opened(&dep.log) < dep.seq && !self.is_lost_cause(dep);
        for dep in row.deps.iter().filter(waits) {
            // Where another event stands, the order may not wait either.
            if self.event_id(access, &dep.log, dep.seq)?.is_none_or(|there| there == dep.id) {
                return Ok(false);
            }
        }
        let said = payload.as_ref().map(|payload| payload.effective_clock(previous));
        let mut clock = said.unwrap_or_else(|| previous.next());
        if planted(Bug::ArrivalClock) {
            clock = clock.max(self.clock.next());
        }
        row.clock = clock;
        rows::put(access, rows::event_key(&log, seq), &row);
        self.opened(log, seq, &row, payload);
        Ok(true)
    }

    /// Moves a log past an event that is open now, and keeps it for delivery.
    fn opened(&mut self, log: LogId, seq: u64, row: &EventRow, payload: Option<Payload>) {
        let app = payload
            .as_ref()
            .and_then(|payload| payload.app.as_deref())
            .filter(|app| is_app_name(app))
            .filter(|app| self.keys.log_tag(app) == log.tag || self.keys.is_adopted(log.tag))
            .map(Arc::<str>::from);
        let clock = row.clock;
        self.clock = payload.as_ref().map_or(self.clock, |payload| self.clock.max(payload.hlc));
        let state = self.log_mut(log);
        state.row.opened = seq;
        state.row.clock = clock;
        if let Some(app) = app {
            state.row.app = Some(app.to_string());
            state.app = Some(Arc::clone(&app));
            self.index_log(log, Some(&app));
        }
        let state = self.log_mut(log);
        if !row.deps.is_empty() {
            let knows = Arc::make_mut(&mut state.knows);
            learn(knows, &row.deps);
            state.row.knows = knows.iter().map(|(log, seq)| (*log, *seq)).collect();
        }
        if state.row.shown.is_some() {
            return;
        }
        let (Some(payload), Some(app)) = (payload, state.app.clone()) else { return };
        let knows = Arc::clone(&state.knows);
        let Payload { hlc, schema, body, .. } = payload;
        let id = row.id;
        self.fresh.push(OpenEvent { id, log, seq, app, hlc, clock, knows, schema, body });
    }

    /// Opens what waited for other logs of the same apps, from disk.
    fn open_waiting(&mut self, access: &mut Access<'_, '_>) -> Result<(), ReplicaError> {
        if !self.keys.can_read() {
            return Ok(());
        }
        let behind = self.logs.iter().filter(|(_, state)| state.row.opened < state.row.held_seq());
        let tags: BTreeSet<LogTag> = behind.map(|(log, _)| log.tag).gather();
        let logs: Vec<LogId> =
            tags.iter().filter_map(|tag| self.tags.get(tag)).flatten().copied().collect();
        loop {
            let mut moved = false;
            for log in &logs {
                while self.open_from_disk(access, *log)? {
                    moved = true;
                }
            }
            if !moved {
                return Ok(());
            }
        }
    }

    fn open_from_disk(
        &mut self,
        access: &mut Access<'_, '_>,
        log: LogId,
    ) -> Result<bool, ReplicaError> {
        let Some(state) = self.logs.get(&log) else { return Ok(false) };
        let (next, held) = (state.row.opened + 1, state.row.held_seq());
        if next > held {
            return Ok(false);
        }
        let Some(mut row): Option<EventRow> =
            rows::get(access.index, &rows::event_key(&log, next))?
        else {
            return Ok(false);
        };
        let Some(event) = self.read_event(access, &row)? else {
            self.waits_for_copy = true;
            return Ok(false);
        };
        if !self.knows_epoch(&event.header.epoch) {
            return Ok(false);
        }
        let key = self.keys.event_key(&event.header.epoch, &log.tag);
        let payload = key.and_then(|key| event.open(&key).ok());
        if std::mem::take(&mut row.lacks_secret) {
            row.deps = payload.as_ref().map(|payload| payload.deps.clone()).unwrap_or_default();
            rows::put(access, rows::event_key(&log, next), &row);
            let deps = row.deps.clone();
            self.note_deps(access, &log, next, &deps)?;
        }
        self.open_next(access, log, next, row, payload)
    }

    /// Delivers what opened and what took effect in this batch.
    pub(crate) fn deliver(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.waits_for_copy = false;
        self.open_waiting(access)?;
        let head = self.control.head();
        let ready = self.apply_order(access, effects)?;
        if head != self.control.head() {
            // The order chose another branch, by which less may be waited for.
            self.open_waiting(access)?;
        }
        if !ready.is_empty() && !self.vouched.is_empty() {
            // What vouched may have taken effect without what it named.
            self.vouched_at = None;
        }
        let mut deliveries = Vec::new();
        if self.keys.can_read() {
            self.align(access, &mut deliveries)?;
        }
        deliveries.extend(merge(std::mem::take(&mut self.fresh), &ready));
        if !deliveries.is_empty() {
            effects.push(Effect::Deliver(deliveries));
        }
        Ok(())
    }

    /// Writes the rows of everything that moved.
    pub(crate) fn write_rows(&mut self, access: &mut Access<'_, '_>) {
        for log in std::mem::take(&mut self.dirty) {
            if let Some(state) = self.logs.get(&log) {
                rows::put(access, rows::log_key(&log), &state.row);
            }
        }
        // Whoever starts again before it writes must still know where not to go on.
        let next = self.next_incarnations.iter();
        let next: Vec<(LogTag, u32)> =
            next.map(|(tag, incarnation)| (*tag, *incarnation)).collect();
        if !next.is_empty() {
            rows::put(access, rows::next_incarnations_key(), &next);
        } else if std::mem::take(&mut self.next_incarnations_stored) {
            access.index.remove(rows::next_incarnations_key());
        }
        self.next_incarnations_stored |= !next.is_empty();
        let row = OrderRow {
            end: self.order.end,
            applied: self.order.applied,
            control: self.control.committed_head(),
            bases: self.order.base_of.iter().map(|(g, base)| (*g, *base)).collect(),
        };
        rows::put(access, rows::order_key(), &row);
    }
}

/// What took effect in the batch it was opened in is delivered once.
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

fn note_signature(access: &mut Access<'_, '_>, signature: &RunSignature, news: &mut News) {
    let seq = signature.head.seq;
    rows::put(access, rows::signature_key(&signature.log, seq), signature);
    news.moved.insert(signature.log, seq);
}

/// What a batch brought, for those who wait.
#[derive(Default)]
pub(crate) struct News {
    /// Acknowledgements, in order.
    pub done: Vec<Effect>,
    /// Blocks the layer above waits for.
    pub arrived: Vec<Cid>,
    /// Sets of blocks that are whole now.
    pub kept: Vec<Cid>,
    /// Seals that are kept now.
    pub seals: Vec<Vec<u8>>,
    /// Control records of a later version.
    pub newer_records: Vec<Vec<u8>>,
    /// Whether a new release was stored.
    pub released: bool,
    /// Something is repaired.
    pub mended: bool,
    /// Logs with events that were damaged.
    pub copied: BTreeSet<LogId>,
    /// Entries of the order are whole again.
    pub copied_order: bool,
    /// Logs whose signed head moved.
    pub moved: BTreeMap<LogId, u64>,
    /// Whether a control record came in.
    pub control: bool,
}
