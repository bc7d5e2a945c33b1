//! Equivocation: a device signed two different things for one place.
//!
//! In this folder:
//!
//! - `fork_point`: where a log of this device diverges from a checkpoint
//! - `forked_log`: two events for one place of a log
//! - `forked_order`: two entries for one place of the order
//! - `lost_branch`: the quarantine for writes on a branch that lost
//! - `padding`: what keeps events from waiting for a branch that does not stand
//! - `restored_backup`: a device that did so because it was put back to an earlier state
//! - `evidence`: the proof, in a form that anybody can check
//!
//! `damage/missing_tail.rs` and `logs/incarnations.rs` keep a restored device from equivocating.

pub(crate) mod evidence;
pub(crate) mod fork_point;
pub(crate) mod forked_log;
pub(crate) mod forked_order;
pub(crate) mod lost_branch;
pub(crate) mod padding;
pub(crate) mod restored_backup;

use crate::equivocation::restored_backup::RestoredBackup;
use crate::{Access, Evidence, Fork, Result, rows};
use rhizome_block::Gather;
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, EventId, Head, LogId};
use std::collections::{BTreeMap, BTreeSet};

/// What a replica knows of forked logs and orders.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forks {
    /// The first event of each losing branch.
    dropped: BTreeSet<EventId>,
    /// Logs that still contain a dropped branch, until the segments are replayed. Further runs may
    /// show the same fork meanwhile, and no event may be reissued twice.
    falling: BTreeSet<LogId>,
    /// Heads that the order refers to and that are missing, or conflict with a stored event.
    sought: BTreeMap<LogId, Head>,
    /// The evidence of each forked log. Each has raised an alarm.
    known: BTreeMap<LogId, Box<Fork>>,
    /// This device's logs whose branch lost, and the first event to reissue.
    own: Vec<(LogId, u64)>,
    /// How far this device's logs reach in any evidence received; only the first evidence is
    /// stored.
    shown_to: BTreeMap<LogId, u64>,
    /// How far this device's branches reached that lost to a checkpoint. There is no evidence of
    /// them, because the other events are pruned.
    overtaken: BTreeMap<LogId, u64>,
    /// The devices that announced no more of one of this device's forked logs than is stored here.
    heard: BTreeSet<(LogId, DeviceId)>,
    /// Hashes of the positions and events for which an alarm was raised.
    disputed: BTreeSet<[u8; 32]>,
    /// The newest generation in which two orders were proven to diverge. Reopening forgets it
    /// if the local order has advanced since.
    forked_generation: Option<u64>,
    /// What a peer holds of the order that this device signed before it was restored from a backup.
    restored_backup: Option<RestoredBackup>,
}

impl Forks {
    /// Loads the stored evidence and dropped branches, for an order that ends at `end`.
    pub(crate) fn open(access: &Access, end: ChainPosition) -> Result<Self> {
        let proven: Option<(u64, ChainPosition)> =
            rows::get(access.index, &rows::two_orders_key())?;
        let dropped = rows::get(access.index, &rows::dropped_key())?;
        let known: Vec<(Vec<u8>, Evidence)> = rows::scan(access.index, &rows::FORKED)?;
        let overtaken: Option<Vec<(LogId, u64)>> = rows::get(access.index, &rows::overtaken_key())?;
        let mut forks = Self {
            dropped: dropped.unwrap_or_default(),
            known: known.into_iter().filter_map(|(_, one)| one.fork()).gather(),
            forked_generation: proven.filter(|(_, at)| *at == end).map(|(forked, _)| forked),
            ..Self::default()
        };
        forks.overtaken.extend(overtaken.into_iter().flatten());
        Ok(forks)
    }

    /// Whether the author of a log signed two events with one sequence number.
    pub(crate) fn is_known(&self, log: &LogId) -> bool {
        self.known.contains_key(log)
    }

    /// Whether any log is known to be forked.
    pub(crate) fn has_any(&self) -> bool {
        !self.known.is_empty() || !self.dropped.is_empty()
    }

    /// The proof of each known fork.
    pub(super) fn proofs(&self) -> impl Iterator<Item = &Fork> {
        self.known.values().map(|fork| &**fork)
    }

    /// The logs that one author forked.
    pub(crate) fn forked_by(&self, author: DeviceId) -> Vec<LogId> {
        self.known.keys().filter(|log| log.author == author).copied().collect()
    }

    /// The logs of one author with a branch that lost to a checkpoint, and no evidence.
    pub(crate) fn overtaken_of(&self, author: DeviceId) -> Vec<LogId> {
        let logs = self.overtaken.keys().filter(|log| log.author == author && !self.is_known(log));
        logs.copied().collect()
    }

    /// Notes that a branch of this device, which reached `held`, lost to a checkpoint.
    pub(crate) fn overtake(&mut self, access: &mut Access, log: LogId, held: u64) {
        let end = self.overtaken.entry(log).or_default();
        *end = held.max(*end);
        rows::put(access, rows::overtaken_key(), &self.overtaken.iter().collect::<Vec<_>>());
    }

    /// How far any branch of a forked log was seen to go.
    pub(crate) fn proven_to(&self, log: &LogId) -> u64 {
        let kept = self.known.get(log).map(|fork| fork.end());
        let others = self.shown_to.get(log).max(self.overtaken.get(log));
        kept.max(others.copied()).unwrap_or(0)
    }

    /// Whether an event starts a losing branch.
    pub(crate) fn is_dropped(&self, id: &EventId) -> bool {
        self.dropped.contains(id)
    }

    /// The first event of each losing branch.
    pub(crate) const fn dropped(&self) -> &BTreeSet<EventId> {
        &self.dropped
    }

    /// Drops the branch that starts with this event.
    pub(crate) fn drop_from(&mut self, id: EventId) {
        self.dropped.insert(id);
    }

    /// Restores a dropped branch, and drops the other one.
    pub(crate) fn exchange(&mut self, falls: EventId, stands: EventId) {
        self.dropped.remove(&stands);
        self.dropped.insert(falls);
    }

    /// Stores the dropped branches, which no block records.
    pub(crate) fn keep(&self, access: &mut Access) {
        rows::put(access, rows::dropped_key(), &self.dropped);
    }
}
