//! Totals of the block sets and the referenced attachments, for status and planning.
//!
//! The first request scans the index. Each batch then adjusts the totals by the rows that it
//! changes. Nothing is stored, so a restart or a rebuild counts again.
//!
//! - `changes`: what a batch does to sets and references
//! - `classes`: the number of sets of each kind, author and list of holders
//! - `references`: the number of referenced attachments, and the missing ones

mod changes;
mod classes;
mod references;
#[cfg(test)]
mod tests;

pub(crate) use changes::SetState;
pub(crate) use classes::{SetClass, SetClasses, SetKind};
pub use references::AttachmentCounts;

use changes::{Changes, Touched};
use classes::SetCounts;
use references::References;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_doc::ATTACHMENT_COUNTERS;
use rhizome_home::blocking::lock;
use rhizome_log::{Index, IndexError, WriteBatch};
use rhizome_replica::space;
use rhizome_store::Readers;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// Most batches that wait for a scan to finish. Beyond, its result is used only once.
const QUEUED_MAX: usize = 4096;

/// A total that can be scanned, and then adjusted.
trait Tally: Sized {
    fn scan(index: &dyn Index) -> Result<Self, ApiError>;

    /// Returns `false` if it must be scanned again.
    fn apply(&mut self, changes: &Changes) -> bool;
}

#[derive(Default)]
enum Slot<T> {
    #[default]
    Absent,
    /// A scan is in progress, and does not see these batches.
    Scanning(Vec<Arc<Changes>>),
    Ready(T),
}

impl<T: Tally> Slot<T> {
    const fn is_absent(&self) -> bool {
        matches!(self, Self::Absent)
    }

    fn apply(&mut self, changes: &Arc<Changes>) {
        let is_valid = match self {
            Self::Absent => true,
            Self::Scanning(queued) => {
                queued.push(Arc::clone(changes));
                queued.len() <= QUEUED_MAX
            }
            Self::Ready(tally) => tally.apply(changes),
        };
        if !is_valid {
            *self = Self::Absent;
        }
    }
}

#[derive(Default)]
struct Slots {
    sets: Slot<SetCounts>,
    references: Slot<References>,
}

/// The totals of one index.
#[derive(Default)]
pub(crate) struct SetTotals {
    /// Locked during a write that concerns them, so that a scan starts between two batches.
    slots: Mutex<Slots>,
    /// Each is locked during the scan of one slot.
    scans: [Mutex<()>; 2],
}

impl SetTotals {
    /// Writes a batch through `readers`, and adjusts the totals.
    pub(crate) fn write(
        &self,
        readers: &Readers,
        index: &dyn Index,
        batch: WriteBatch,
    ) -> Result<(), IndexError> {
        let Some(mut touched) = Touched::by(&batch) else { return readers.write(index, batch) };
        let mut slots = lock(&self.slots);
        if touched.has_releases() {
            slots.sets = Slot::Absent;
        }
        if slots.references.is_absent() {
            touched.ignore_references();
        }
        let is_needed = !slots.sets.is_absent() || !slots.references.is_absent();
        let before =
            Some(&touched).filter(|it| is_needed && it.is_small()).map(|it| it.read(index));
        let written = readers.write(index, batch);
        let before = before.filter(|_| written.is_ok());
        match before.and_then(|before| touched.changes(before.ok()?, index).ok()).map(Arc::new) {
            Some(changes) => {
                slots.sets.apply(&changes);
                slots.references.apply(&changes);
            }
            None => *slots = Slots::default(),
        }
        written
    }

    /// Drops the totals. Call it after rows have changed other than by [`Self::write`].
    pub(crate) fn invalidate(&self) {
        *lock(&self.slots) = Slots::default();
    }

    /// The number of sets in each class.
    pub(crate) fn classes(
        &self,
        readers: &Readers,
        index: &dyn Index,
    ) -> Result<SetClasses, ApiError> {
        self.get(0, |slots| &mut slots.sets, (readers, index), |it| Some(it.classes()))
    }

    /// The held file sets that no peer has acknowledged, or `None` if there are too many to list.
    pub(crate) fn unacknowledged(
        &self,
        readers: &Readers,
        index: &dyn Index,
    ) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        self.get(0, |slots| &mut slots.sets, (readers, index), |it| Some(it.unacknowledged()))
    }

    /// The checkpoints that are held or listed.
    pub(crate) fn checkpoints(
        &self,
        readers: &Readers,
        index: &dyn Index,
    ) -> Result<Vec<(Cid, Arc<SetState>)>, ApiError> {
        self.get(0, |slots| &mut slots.sets, (readers, index), |it| Some(it.checkpoints()))
    }

    /// How many attachments are referenced, and how many of them are missing.
    pub(crate) fn attachments(
        &self,
        readers: &Readers,
        index: &dyn Index,
    ) -> Result<AttachmentCounts, ApiError> {
        self.get(1, |slots| &mut slots.references, (readers, index), References::counts)
    }

    /// `read` returns `None` if the tally must be scanned again, which never follows a scan.
    fn get<T: Tally, R>(
        &self,
        scan: usize,
        slot: fn(&mut Slots) -> &mut Slot<T>,
        (readers, index): (&Readers, &dyn Index),
        read: fn(&mut T) -> Option<R>,
    ) -> Result<R, ApiError> {
        let _scan = lock(&self.scans[scan]);
        let mut slots = lock(&self.slots);
        if let Slot::Ready(tally) = slot(&mut slots)
            && let Some(result) = read(tally)
        {
            return Ok(result);
        }
        *slot(&mut slots) = Slot::Scanning(Vec::new());
        let spaces = [space::PIN, space::LISTED, space::KEPT, space::RELEASE].map(|it| vec![it]);
        let prefixes = spaces.into_iter().chain([ATTACHMENT_COUNTERS.to_vec()]).collect();
        let moment = readers.begin(index).narrowed(prefixes);
        drop(slots);
        let scanned = T::scan(&moment);
        let mut slots = lock(&self.slots);
        let (waiting, mut tally) = (std::mem::take(slot(&mut slots)), scanned?);
        let result = read(&mut tally).expect("a scan leaves nothing in doubt");
        if let Slot::Scanning(queued) = waiting
            && queued.iter().all(|changes| tally.apply(changes))
        {
            *slot(&mut slots) = Slot::Ready(tally);
        }
        Ok(result)
    }
}
