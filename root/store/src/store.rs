//! The store that many threads share: appends meet in one write and one fdatasync.
//!
//! Whoever arrives while the disk is busy joins the batch that goes next, and the first of them
//! that finds the disk free writes for all (leader and followers). Reads take no part in that.
//! Segments are left to [`crate::Segments`]; which thread blocks is the caller's choice.

mod prepared;

pub use prepared::PreparedCompaction;

use crate::reserve::{Reserve, ReserveGuard};
use crate::segments::{Base, Encoded, Layout, Span, check_sizes, read, scan};
use crate::{
    BlockLocation, CompactError, Compacted, Disk, Front, Mark, Mended, OpenError, ReadError,
    Report, Section, SectionVisit, Segments, SegmentsConfig, StoreError,
};
use rhizome_block::Cid;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError, RwLock};

/// How many bytes may wait for the write that goes next. Appends wait beyond, so that a disk slower
/// than its writers costs time and not memory; 16 MiB is a tenth of a second of a slow disk.
pub const QUEUE_BYTES_MAX: usize = 16 << 20;

/// How much memory of a written batch is kept for the next one.
const SPARE_BYTES_MAX: usize = 4 << 20;

/// The blocks of one replica, or of many that share a disk. Clones share the store.
#[derive(Clone)]
pub struct Store {
    shared: Arc<Shared>,
    /// The generation of the marks it gives: they go into an index whose places are of that one.
    generation: u32,
    /// The end and the layout of a [`Store::frozen`] handle.
    frozen: Option<(Mark, Arc<Layout>)>,
}

struct Shared {
    disk: Arc<dyn Disk>,
    segments: Mutex<Segments>,
    #[cfg(not(target_family = "wasm"))]
    packs: crate::Packs,
    reserve: Arc<Reserve>,
    queue: Mutex<Queue>,
    written: Condvar,
    segment_bytes_max: u64,
    /// Held while segments are compacted: one at a time.
    compacting: Mutex<()>,
    /// Held by whoever visits, so that no file goes while it is read from end to end.
    visiting: RwLock<()>,
    /// A block was asked for that is damaged.
    met_damage: AtomicBool,
}

struct Queue {
    open: Encoded,
    outcome: Arc<Outcome>,
    spare: Encoded,
    writing: bool,
    end: Mark,
    layout: Arc<Layout>,
    failed: Option<Arc<str>>,
    /// How much was refused for want of room, until as much is taken.
    refused_bytes: usize,
}

/// What became of a batch.
type Outcome = OnceLock<Result<Base, StoreError>>;

impl Store {
    /// Opens the segments in `disk`, verifies and visits what lies after `since` (or everything),
    /// and cuts a torn tail.
    pub fn open(
        disk: Arc<dyn Disk>,
        config: SegmentsConfig,
        since: Option<Mark>,
        visit: &mut SectionVisit<'_>,
    ) -> Result<(Self, Report), OpenError> {
        let segment_bytes_max = config.segment_bytes_max;
        let (segments, report) = Segments::open(Arc::clone(&disk), config, since, visit)?;
        let queue = Queue {
            open: Encoded::default(),
            outcome: Arc::default(),
            spare: Encoded::default(),
            writing: false,
            end: segments.end(),
            layout: Arc::clone(segments.layout()),
            failed: segments.failed.clone(),
            refused_bytes: 0,
        };
        let shared = Shared {
            #[cfg(not(target_family = "wasm"))]
            packs: crate::Packs::open(Arc::clone(&disk), segment_bytes_max)?,
            reserve: segments.reserve(),
            disk,
            segments: Mutex::new(segments),
            queue: Mutex::new(queue),
            written: Condvar::new(),
            segment_bytes_max,
            compacting: Mutex::default(),
            visiting: RwLock::default(),
            met_damage: AtomicBool::default(),
        };
        let store = Self { shared: Arc::new(shared), generation: 0, frozen: None };
        Ok((store.renewed(), report))
    }

    /// The packs beside the segments.
    #[cfg(not(target_family = "wasm"))]
    #[must_use]
    pub fn packs(&self) -> &crate::Packs {
        &self.shared.packs
    }

    /// Lets journal appends use a part of a full disk's reserve, for an operation that frees space.
    pub fn borrow_reserve(&self) -> ReserveGuard {
        self.shared.reserve.open()
    }

    /// Appends `sections`, all or none, and returns where they lie once they are durable. Blocks
    /// for about one fdatasync.
    pub fn append_durable(
        &self,
        sections: &[Section<'_>],
    ) -> Result<Vec<BlockLocation>, StoreError> {
        self.append_and_report(sections, &mut |_| {})
    }

    /// [`Self::append_durable`], which may also call `written` before the sync. The blocks can be
    /// read from then on, but are lost if this fails. `written` must not use the store.
    ///
    /// # Errors
    ///
    /// Fails if the blocks could not be made durable.
    pub fn append_and_report(
        &self,
        sections: &[Section<'_>],
        written: &mut dyn FnMut(Vec<BlockLocation>),
    ) -> Result<Vec<BlockLocation>, StoreError> {
        check_sizes(sections)?;
        if sections.is_empty() {
            return Ok(Vec::new());
        }
        let mut queue = self.queue();
        while queue.open.len() >= QUEUE_BYTES_MAX {
            queue = self.wait(queue);
        }
        let mut locations = Vec::new();
        queue.open.push(sections, &mut locations);
        let outcome = Arc::clone(&queue.outcome);
        loop {
            if let Some(outcome) = outcome.get() {
                outcome.clone()?.settle(&mut locations);
                return Ok(locations);
            }
            let report = &mut |base: Base| {
                let mut settled = locations.clone();
                base.settle(&mut settled);
                written(settled);
            };
            queue = if queue.writing { self.wait(queue) } else { self.write_open(queue, report) };
        }
    }

    /// Appends a good copy of a block that is damaged. Later sections of one name win, so readers
    /// that scan find this one.
    pub fn repair(&self, cid: Cid, bytes: &[u8]) -> Result<BlockLocation, StoreError> {
        if !cid.names(bytes) {
            return Err(StoreError::Misnamed { cid });
        }
        let locations = self.append_durable(&[Section { cid, bytes }])?;
        metrics::counter!("rhizome_store_repairs_total").increment(1);
        Ok(locations[0])
    }

    /// Reads the block at `place` and checks its hash: against `expected`, or else against the
    /// name it was stored with.
    pub fn read(
        &self,
        location: BlockLocation,
        expected: Option<&Cid>,
    ) -> Result<Vec<u8>, ReadError> {
        #[cfg(not(target_family = "wasm"))]
        if let (Some(_), Some(cid)) = (location.pack(), expected) {
            return self.packs().read(location, cid);
        }
        match read(&*self.shared.disk, location, expected) {
            Err(ReadError::Damaged { .. }) if location.segment < self.queue().layout.first() => {
                Err(ReadError::Compacted { location })
            }
            read => read,
        }
    }

    /// Verifies and visits every section from `mark` to the end, and returns the end and what was
    /// found. Sections appended meanwhile are not visited. `visit` must neither visit nor compact.
    pub fn visit_from(
        &self,
        mark: Mark,
        visit: &mut SectionVisit<'_>,
    ) -> io::Result<(Mark, Report)> {
        let _visiting = self.shared.visiting.read().unwrap_or_else(PoisonError::into_inner);
        let (end, layout) = self.extent();
        let scanned = scan(&*self.shared.disk, &layout, mark, Some(end), visit)?;
        Ok((Mark { generation: self.generation, ..end }, scanned.report))
    }

    /// Whether damage may be what a power cut left of an unfinished write: sectors of zeros.
    pub fn is_hole(&self, damage: &crate::Damage) -> io::Result<bool> {
        crate::segments::is_hole(&*self.shared.disk, damage)
    }

    /// Rewrites everything that was appended so far: `first` in front, then the blocks for which
    /// `keep` says so, in their order; the others are gone. The disk must have room for what is
    /// kept. Others may append and read meanwhile, and `keep` may append, too.
    ///
    /// Afterwards the blocks lie elsewhere ([`ReadError::Compacted`]), and marks taken before do
    /// not count ([`Report::restarted`]). Whoever keeps places empties them, and builds them again
    /// with what [`Store::renewed`] returns. After an error nothing has changed.
    pub fn compact(
        &self,
        first: &[Section<'_>],
        keep: &mut dyn FnMut(BlockLocation, &Cid, &[u8]) -> bool,
    ) -> Result<Compacted, CompactError> {
        self.compact_mended(Front::of(first), &Mended::default(), keep)
    }

    /// The same where something was repaired: copies are written where they belong.
    pub fn compact_mended(
        &self,
        first: Front<'_>,
        mended: &Mended,
        keep: &mut dyn FnMut(BlockLocation, &Cid, &[u8]) -> bool,
    ) -> Result<Compacted, CompactError> {
        let _alone = self.shared.compacting.lock().unwrap_or_else(PoisonError::into_inner);
        let mut prepared = self.prepare_compaction(first, mended, keep)?;
        Ok(prepared.commit()?)
    }

    /// Lets the files end with what is in them, as whoever opens them with other programs expects.
    /// They are a little longer while they are written ([`Disk::preallocate`]), and after a crash.
    pub fn trim(&self) -> Result<(), StoreError> {
        self.change(Segments::trim)
    }

    /// This store for whoever builds places anew after a compaction: the marks it gives are of the
    /// present generation. Those of any other handle say that their places are out of date.
    #[must_use]
    pub fn renewed(&self) -> Self {
        let generation = self.queue().layout.generation();
        Self { shared: Arc::clone(&self.shared), generation, frozen: None }
    }

    /// Whether a replica has asked for a block that is damaged, since this was opened.
    #[must_use]
    pub fn met_damage(&self) -> bool {
        self.shared.met_damage.load(Ordering::Relaxed)
    }

    /// Where the first block lies.
    #[must_use]
    pub fn start(&self) -> Mark {
        let segment = self.extent().1.first();
        Mark { generation: self.generation, segment, offset: 0 }
    }

    /// How far the durable part reaches.
    #[must_use]
    pub fn end(&self) -> Mark {
        Mark { generation: self.generation, ..self.extent().0 }
    }

    /// Why the store takes no more appends, if so. Reads go on; opening it again looks what the
    /// disk holds.
    #[must_use]
    pub fn failed(&self) -> Option<Arc<str>> {
        self.queue().failed.clone()
    }

    /// Whether an append was refused for want of room, and none as large was taken since.
    #[must_use]
    pub fn is_full(&self) -> bool {
        #[cfg(not(target_family = "wasm"))]
        if self.packs().is_full() {
            return true;
        }
        self.queue().refused_bytes > 0
    }

    /// The end and the layout that this handle sees.
    fn extent(&self) -> (Mark, Arc<Layout>) {
        self.frozen.clone().unwrap_or_else(|| {
            let queue = self.queue();
            (queue.end, Arc::clone(&queue.layout))
        })
    }

    /// Writes the open batch for all that are in it.
    fn write_open<'a>(
        &'a self,
        mut queue: MutexGuard<'a, Queue>,
        report: &mut dyn FnMut(Base),
    ) -> MutexGuard<'a, Queue> {
        let spare = std::mem::take(&mut queue.spare);
        let mut batch = std::mem::replace(&mut queue.open, spare);
        let outcome = std::mem::take(&mut queue.outcome);
        queue.writing = true;
        drop(queue);

        let bytes = batch.len();
        let written = self.change(|segments| segments.write_and_report(&batch, report));
        batch.clear(SPARE_BYTES_MAX);

        let mut queue = self.queue();
        queue.writing = false;
        queue.spare = batch;
        match written {
            Err(StoreError::Full { .. }) => queue.refused_bytes = bytes.max(1),
            Ok(_) if bytes >= queue.refused_bytes => queue.refused_bytes = 0,
            _ => {}
        }
        let first = outcome.set(written).is_ok();
        assert!(first, "a batch is written once");
        self.shared.written.notify_all();
        queue
    }

    /// Changes the segments and tells everybody where they end now, and whether they failed.
    fn change<T>(&self, change: impl FnOnce(&mut Segments) -> T) -> T {
        let mut segments = self.shared.segments.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = change(&mut segments);
        let mut queue = self.queue();
        queue.end = segments.end();
        queue.layout = Arc::clone(segments.layout());
        queue.failed = segments.failed.clone();
        changed
    }

    fn wait<'a>(&self, queue: MutexGuard<'a, Queue>) -> MutexGuard<'a, Queue> {
        self.shared.written.wait(queue).unwrap_or_else(PoisonError::into_inner)
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.shared.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl rhizome_log::Blocks for Store {
    fn read(&self, location: BlockLocation, cid: &Cid) -> Result<Vec<u8>, rhizome_log::ReadError> {
        self.read(location, Some(cid)).map_err(|error| match error {
            ReadError::Damaged { .. } => {
                self.shared.met_damage.store(true, Ordering::Relaxed);
                rhizome_log::ReadError::Damaged { cid: *cid }
            }
            ReadError::Compacted { .. } => {
                rhizome_log::ReadError::Disk { cid: *cid, what: error.to_string() }
            }
            ReadError::Disk { source, .. } => {
                rhizome_log::ReadError::Disk { cid: *cid, what: source.to_string() }
            }
        })
    }

    fn read_each(
        &self,
        blocks: &[(BlockLocation, Cid)],
    ) -> Vec<Result<Vec<u8>, rhizome_log::ReadError>> {
        let span = Span::read(&*self.shared.disk, blocks);
        let read = |(location, cid): &(BlockLocation, Cid)| {
            let whole = span.as_ref().and_then(|span| span.block(*location, cid));
            whole.map_or_else(|| rhizome_log::Blocks::read(self, *location, cid), Ok)
        };
        blocks.iter().map(read).collect()
    }
}

#[cfg(test)]
mod tests;
