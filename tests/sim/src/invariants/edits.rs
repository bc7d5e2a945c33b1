//! The contested documents follow the merge rules: a [model] recomputes them from the encrypted
//! events of the whole run, including pruned ones. Checked at the end.

mod model;

use self::model::{Document, Edit};
use super::events::{self, Opened};
use crate::book::{APP, SHARED, shared};
use crate::device::Device;
use crate::world::World;
use rhizome_doc::{Batch, Documents, Stamp};
use rhizome_identity::DeviceKind;
use rhizome_log::{ChainPosition, Clock, Dep, EventId, LogId};
use rhizome_replica::{Base, Replica};
use std::collections::BTreeMap;

/// The first byte of a batch under fold version 2 (`docs/format/batch.md`).
const FOLD_2_PREFIX: u8 = 2;

type Event = (LogId, u64);

/// The events that each checkpoint contains, in the order of their effect.
#[derive(Default)]
pub struct Histories(BTreeMap<ChainPosition, Vec<EventId>>);

impl Histories {
    /// Records the history of a checkpoint that `device` creates now.
    pub fn record(&mut self, device: &Device) {
        let position = device.replica().expect("the device is on").applied();
        self.0.insert(position, self.of(device));
    }

    /// The history of the device's base checkpoint, followed by the events that it applied itself.
    fn of(&self, device: &Device) -> Vec<EventId> {
        let base = device.look(Replica::standing).expect("the device is on");
        let base = base.expect("the index is in memory");
        let pruned = |base: &Base| self.0.get(&base.seen).expect("checkpoints are recorded");
        let mut history = base.as_ref().map(pruned).cloned().unwrap_or_default();
        let floors = base.iter().flat_map(|base| &base.logs);
        let floors: BTreeMap<_, _> =
            floors.filter_map(|log| Some((log.log, log.head?.seq))).collect();
        let logs = device.replica().expect("the device is on").status().logs;
        let applied = logs.iter().flat_map(|log| {
            let floor = floors.get(&log.log).copied().unwrap_or(0);
            (floor + 1..=log.effective).map(|seq| (log.log, seq))
        });
        history.extend(device.recorder().in_order(applied));
        history
    }
}

pub fn check(world: &World) {
    // `agreement` compares the other devices with this one.
    let live = world.live();
    let reader = live.into_iter().find(|at| world.devices[*at].kind != DeviceKind::CloudPeer);
    let Some(reader) = reader else { return };
    let device = &world.devices[reader];
    let mut edits = edits(world, &world.watch.histories.of(device));
    if !edits.iter().any(|(edit, _)| edit.is_fold_2) {
        // Under version 1 alone, the result must not depend on the agreed order.
        edits.sort_by_key(|(edit, _)| edit.stamp);
    }
    for path in (0..SHARED).map(shared) {
        let mut expected = Document::default();
        for (edit, batch) in &edits {
            let mutations = batch.ops.iter().filter(|mutation| mutation.path == path);
            mutations.for_each(|mutation| expected.apply(edit, &mutation.op));
        }
        let found = Documents::new(APP).get(device.index(), &path).expect("documents can be read");
        let found = found.map(|doc| (*doc.fields).clone());
        assert_eq!(found, expected.fields(), "{path} breaks the merge rules on device {reader}");
    }
}

/// The batches of a history, each with its stamp and its author's knowledge.
fn edits(world: &World, history: &[EventId]) -> Vec<(Edit, Batch)> {
    let events = decrypt(world, history);
    let clocks = clocks(&events);
    let mut known: BTreeMap<LogId, BTreeMap<LogId, u64>> = BTreeMap::new();
    let mut edits = BTreeMap::new();
    for (&(log, seq), event) in &events {
        let known = known.entry(log).or_default();
        for (log, seq) in event.deps.iter().map(|dep| (dep.log, dep.seq)).chain([(log, seq)]) {
            let head = known.entry(log).or_default();
            *head = seq.max(*head);
        }
        let Ok(batch) = Batch::from_body(&event.body) else { continue };
        let is_fold_2 = event.body.first() == Some(&FOLD_2_PREFIX);
        let clock = if is_fold_2 { event.hlc } else { clocks[&(log, seq)] };
        let edit = Edit { stamp: Stamp { clock, log, seq }, known: known.clone(), is_fold_2 };
        edits.insert(event.id, (edit, batch));
    }
    history.iter().filter_map(|id| edits.remove(id)).collect()
}

/// Decrypts the events of a history and their predecessors.
fn decrypt(world: &World, history: &[EventId]) -> BTreeMap<Event, Opened> {
    // A device may lack the secrets of events that precede its checkpoint.
    let keys: Vec<_> =
        world.devices.iter().filter_map(Device::replica).map(Replica::keys).collect();
    let mut events = BTreeMap::new();
    for id in history {
        let mut next = Some(*id);
        while let Some(id) = next {
            let event = world.devices.iter().find_map(|device| device.recorder().event(id));
            let event = event.expect("an applied event was stored");
            let (log, seq) = (event.header.log, event.header.seq);
            events.insert((log, seq), events::decrypt(&keys, &event));
            next = event.header.prev.filter(|_| !events.contains_key(&(log, seq - 1)));
        }
    }
    events
}

/// The effective clock of each event: later than its own log before it and what it depends on. Of
/// what stood on a branch of a forked log that was dropped, its author's word is all there is.
fn clocks(events: &BTreeMap<Event, Opened>) -> BTreeMap<Event, Clock> {
    let mut clocks: BTreeMap<Event, Clock> = BTreeMap::new();
    for wanted in events.keys() {
        // Causes go before what they caused, however long the way back to them is.
        let mut waiting = vec![*wanted];
        while let Some(at) = waiting.last().copied() {
            let (causes, after) = causes(events, at);
            let unknown = causes.iter().find(|cause| !clocks.contains_key(*cause));
            if let Some(unknown) = unknown {
                assert!(waiting.len() <= events.len(), "events wait for each other");
                waiting.push(*unknown);
                continue;
            }
            let known = causes.iter().map(|cause| clocks[cause].next());
            let known = known.chain(after.map(Clock::next)).max().unwrap_or_default();
            clocks.insert(at, known.max(events[&at].hlc));
            waiting.pop();
        }
    }
    clocks
}

/// What an event came after: the one before it in its log, and what it depends on and is there.
/// What it says itself of the rest comes with them.
fn causes(events: &BTreeMap<Event, Opened>, (log, seq): Event) -> (Vec<Event>, Option<Clock>) {
    let event = &events[&(log, seq)];
    let is_there =
        |dep: &&Dep| events.get(&(dep.log, dep.seq)).is_some_and(|there| there.id == dep.id);
    let there = event.deps.iter().filter(is_there).map(|dep| (dep.log, dep.seq));
    let there: Vec<Event> = there.chain((seq > 1).then(|| (log, seq - 1))).collect();
    let is_whole = event.deps.iter().all(|dep| is_there(&dep));
    (there, if is_whole { None } else { event.after })
}
