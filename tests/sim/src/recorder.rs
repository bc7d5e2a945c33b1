//! Records the blocks that a device stores and the order in which it applies events.
//!
//! The record is outside the simulated disk, so it survives crashes, corruption and pruning. Only
//! invariants and the trace hash read it.

use rhizome_block::{Block, Cid, Codec};
use rhizome_engine::Engine;
use rhizome_log::{Delivery, Event, EventId, LogId, read_header};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

/// The record of one device.
#[derive(Default)]
pub(crate) struct Recorder {
    blocks: Arc<Mutex<BTreeMap<Cid, Vec<u8>>>>,
    deliveries: Arc<Mutex<Deliveries>>,
}

/// A replay delivers events again, so the latest delivery of each sequence number counts.
#[derive(Clone, Default)]
struct Deliveries {
    ids: BTreeMap<(LogId, u64), EventId>,
    ranks: BTreeMap<(LogId, u64), u64>,
    count: u64,
    /// Covers every append and delivery, in order.
    trace: blake3::Hasher,
}

impl Recorder {
    /// The record for a disk image of the device.
    pub fn fork(&self) -> Self {
        let deliveries = Arc::new(Mutex::new(lock(&self.deliveries).clone()));
        Self { blocks: Arc::clone(&self.blocks), deliveries }
    }

    /// Records the deliveries of a newly opened engine.
    pub fn attach(&self, engine: &mut Engine) {
        let recorded = Arc::clone(&self.deliveries);
        engine.observe(move |deliveries| {
            let mut recorded = lock(&recorded);
            deliveries.iter().for_each(|delivery| recorded.add(delivery));
        });
    }

    /// Records an append.
    pub fn store(&self, blocks: &[Block]) {
        lock(&self.blocks).extend(blocks.iter().map(|block| (block.cid, block.bytes.clone())));
        let trace = &mut lock(&self.deliveries).trace;
        for block in blocks {
            trace.update(block.cid.digest());
        }
    }

    /// A hash of all appends and deliveries so far.
    pub fn trace(&self) -> blake3::Hash {
        lock(&self.deliveries).trace.finalize()
    }

    /// An encrypted event that the device stored at any time.
    pub fn event(&self, id: EventId) -> Option<Event> {
        let blocks = lock(&self.blocks);
        let header = blocks.get(&id.0)?;
        let body = blocks.get(&Cid::from_digest(Codec::Raw, read_header(header).ok()?.ct_hash))?;
        Event::read(header.clone(), body.clone()).ok()
    }

    /// The ids of these events in the order of their effect, without those that were undecryptable.
    pub fn in_order(&self, events: impl Iterator<Item = (LogId, u64)>) -> Vec<EventId> {
        let recorded = lock(&self.deliveries);
        let ranked = events.filter_map(|event| {
            let id = *recorded.ids.get(&event)?;
            Some((*recorded.ranks.get(&event).expect("an effective event was delivered"), id))
        });
        ranked.collect::<BTreeMap<_, _>>().into_values().collect()
    }
}

impl Deliveries {
    fn add(&mut self, delivery: &Delivery) {
        if let Delivery::Pending(event) | Delivery::Effective { event, .. } = delivery {
            self.ids.insert((event.log, event.seq), event.id);
            self.trace.update(event.id.0.digest()).update(&event.clock.0.to_be_bytes());
        } else {
            self.trace.update(format!("{delivery:?}").as_bytes());
        }
        let effective = match delivery {
            Delivery::Effective { event, .. } => (event.log, event.seq),
            Delivery::PendingTookEffect { log, seq, .. } => (*log, *seq),
            Delivery::Pending(_) | Delivery::Retracted { .. } | Delivery::Roster(_) => return,
        };
        self.count += 1;
        self.trace.update(&self.count.to_be_bytes());
        self.ranks.insert(effective, self.count);
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().expect("a panic ends the run")
}
