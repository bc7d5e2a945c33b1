//! The later edit wins, not the later arrival: the documents that devices fight over are worked out
//! anew from the sealed events, by their clocks and authors alone, in no order, and compared with
//! what a device that reads has made of them. Asked of the healed world.

use super::events::{self, Opened};
use crate::book::{APP, SHARED, shared};
use crate::world::World;
use rhizome_doc::{Batch, Documents, Merge, Op, Stamp};
use rhizome_identity::DeviceKind;
use rhizome_log::{Clock, Dep, LogId};
use rhizome_replica::{Access, Replica};
use rhizome_schema::{DocPath, Fields, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

type Event = (LogId, u64);

pub fn check(world: &World) {
    let live = world.live();
    let reader = live.into_iter().find(|at| world.devices[*at].kind != DeviceKind::CloudPeer);
    let Some(reader) = reader else { return };
    let device = &world.devices[reader];
    let Some(reading) = device.replica() else { return };
    // This model has the first merge rules; `trunk/doc/src/rules/tests.rs` covers the second.
    if world.upgrades_fold || reading.control().genesis().fold() > 1 {
        return;
    }
    // Where a checkpoint stands for the history, somebody else may still hold all of it.
    let begins = |replica: &Replica, access: &Access<'_, '_>| replica.standing(access);
    let is_whole = |at: &usize| {
        let device = &world.devices[*at];
        let holds_all = matches!(device.look(begins), Some(Ok(None)));
        // What went bad at a cloud peer may be nowhere else.
        holds_all && device.survey().is_some_and(|damage| damage.lost.is_empty())
    };
    let Some(holder) = world.live().into_iter().find(is_whole) else { return };
    // Of what a checkpoint stands for a device may have lost the secrets.
    let keys = world.live().into_iter().filter_map(|at| world.devices[at].replica());
    let keys: Vec<_> = keys.map(Replica::keys).collect();
    let events = world.devices[holder].look(|replica, access| {
        let mut all = BTreeMap::new();
        for log in reading.status().logs {
            for event in events::opened_by(&keys, replica, access, &log.log, 0) {
                if event.seq <= log.effective {
                    all.insert((log.log, event.seq), event);
                }
            }
        }
        all
    });
    let events = events.unwrap_or_default();
    let clocks = clocks(&events);
    let mut edits = BTreeMap::new();
    for ((log, seq), event) in &events {
        let stamp = Stamp { clock: clocks[&(*log, *seq)], log: *log, seq: *seq };
        note(&mut edits, stamp, event);
    }
    let documents = Documents::new(APP);
    for n in 0..SHARED {
        let path = shared(n);
        let found = documents.get(device.index(), &path).expect("documents can be read");
        let found = found.map(|doc| (*doc.fields).clone());
        let meant = edits.remove(&path).and_then(Edits::outcome);
        assert_eq!(found, meant, "an earlier edit of {path} won on device {reader}");
    }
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

/// Assignments of one document.
#[derive(Default)]
struct Edits {
    /// The latest set or removal of all of it.
    whole: Option<(Stamp, Option<Fields>)>,
    /// The latest assignment of each field.
    fields: BTreeMap<String, (Stamp, Value)>,
}

fn note(edits: &mut BTreeMap<DocPath, Edits>, stamp: Stamp, event: &Opened) {
    let Ok(batch) = Batch::from_body(&event.body) else { return };
    for mutation in batch.ops {
        let edits = edits.entry(mutation.path).or_default();
        match mutation.op {
            Op::Delete => edits.all(stamp, None),
            Op::Set { value, merge: Merge::None, .. } => {
                edits.all(stamp, Some(Arc::unwrap_or_clone(value)));
            }
            Op::Set { value, .. } => {
                for (name, value) in Arc::unwrap_or_clone(value) {
                    let known = edits.fields.get(&name).is_some_and(|(known, _)| *known > stamp);
                    if !known {
                        edits.fields.insert(name, (stamp, value));
                    }
                }
            }
            Op::Update(_) => {}
        }
    }
}

impl Edits {
    fn all(&mut self, stamp: Stamp, value: Option<Fields>) {
        if self.whole.as_ref().is_none_or(|(known, _)| *known < stamp) {
            self.whole = Some((stamp, value));
        }
    }

    /// What is there in the end.
    fn outcome(self) -> Option<Fields> {
        let (since, whole) = self.whole.map_or((None, None), |(stamp, all)| (Some(stamp), all));
        let later = |(stamp, _): &(Stamp, Value)| since.is_none_or(|since| *stamp > since);
        let later = self.fields.into_iter().filter(|(_, edit)| later(edit));
        let later: Vec<(String, Value)> = later.map(|(name, (_, value))| (name, value)).collect();
        if whole.is_none() && later.is_empty() {
            return None;
        }
        let mut fields = whole.unwrap_or_default();
        fields.extend(later);
        Some(fields)
    }
}
