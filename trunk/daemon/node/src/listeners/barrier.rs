//! Keeps readers from seeing a part of a batch.
//!
//! They read the index at one point in time. That may be between a batch's write to the index and
//! its changes reaching the views; so a view waits here afterwards, mostly for microseconds, and
//! is then told nothing older than what it has read.

use super::lock;
use crate::file_cache::FileScans;
use crate::identity::scan_cache::ScanCache;
use crate::identity::set_totals::SetTotals;
use crate::identity::store_size::StoreSize;
use rhizome_doc::{
    AnswerError, COMMITTED_SPACE, COUNTER_SPACE, DocumentError, Documents, FOOTPRINT_MIN, Query,
    VIEW_SPACE,
};
use rhizome_log::{Index, IndexError, Visit, WriteBatch};
use rhizome_store::{Moment, PointInTime, Readers};
use std::ops::Bound;
use std::sync::{Arc, Condvar, Mutex};

/// How often a listener reads before it gives up. Each try that fails takes more writes than an
/// undo log holds; where those never stop, an error is better than reading for ever.
const TRIES_MAX: usize = 8;

/// Shared by an actor and its listeners.
#[derive(Default)]
pub(crate) struct Barrier {
    pub(crate) readers: Readers,
    writes: Mutex<Writes>,
    published: Condvar,
    /// It is here because every batch comes by.
    pub(crate) totals: SetTotals,
    /// The sizes of checkpoints, which new blocks of other sets do not change.
    pub(crate) checkpoint_scans: ScanCache,
    pub(crate) store_size: StoreSize,
    pub(crate) scans: Arc<ScanCache>,
    pub(crate) file_scans: FileScans,
}

#[derive(Default)]
struct Writes {
    begun: u64,
    published: u64,
    /// To wake nobody would cost every batch a call of the system.
    is_awaited: bool,
}

impl Barrier {
    /// The documents of all apps in `index`, as the last whole batch left them.
    pub(crate) fn all_documents<'a>(&self, index: &'a dyn Index) -> PointInTime<'a> {
        self.readers.begin(index).narrowed(vec![vec![VIEW_SPACE], vec![COUNTER_SPACE]])
    }

    /// Like [`Self::all_documents`], with the committed records beneath pending changes.
    pub(crate) fn with_committed<'a>(&self, index: &'a dyn Index) -> PointInTime<'a> {
        self.readers.begin(index).narrowed(vec![vec![VIEW_SPACE], vec![COMMITTED_SPACE]])
    }

    /// All rows likewise. Reading fails once the index is rebuilt.
    pub(crate) fn all_rows<'a>(&self, index: &'a dyn Index) -> PointInTime<'a> {
        self.readers.begin(index).perishable()
    }

    /// The committed documents likewise, for whoever reads them as those of one place of the order:
    /// an index that is built anew may stand at another.
    pub(crate) fn committed(&self, index: &dyn Index) -> Moment {
        let spaces = vec![vec![VIEW_SPACE], vec![COMMITTED_SPACE]];
        self.readers.begin(index).perishable().narrowed(spaces).into_moment()
    }

    /// What `query` reads in `index`, likewise.
    pub(crate) fn for_query<'a>(
        &self,
        index: &'a dyn Index,
        documents: &Documents,
        query: &Query,
    ) -> Result<PointInTime<'a>, DocumentError> {
        let now = self.readers.begin(index);
        let footprint = documents.footprint(&now, &query.scope)?;
        // Indexes of fields are not among what is built anew.
        let has_indexes = footprint.len() > FOOTPRINT_MIN;
        Ok(if has_indexes { now.perishable() } else { now }.narrowed(footprint))
    }

    /// Tells that the index was built anew, before anybody reads of it.
    pub(super) fn renewed(&self) {
        self.readers.renewed();
        self.invalidate();
    }

    /// Drops everything that was derived from the index.
    pub(super) fn invalidate(&self) {
        self.totals.invalidate();
        self.checkpoint_scans.invalidate();
        self.scans.invalidate();
        self.file_scans.invalidate();
    }

    /// Fails the reads in progress, because the rebuilt index may lack documents.
    pub(crate) fn expire_readers(&self) {
        self.readers.expire_all();
    }

    /// Reads for a listener, which nobody would ask again: at a later moment, if too much was
    /// written to keep the first.
    pub(super) fn read<T>(
        &self,
        index: &dyn Index,
        documents: &Documents,
        query: &Query,
        read: impl Fn(&dyn Index) -> Result<T, AnswerError>,
    ) -> Result<T, AnswerError> {
        let once = || read(&self.for_query(index, documents, query)?);
        for _ in 1..TRIES_MAX {
            match once() {
                Err(AnswerError::Document(DocumentError::Index(error))) if error.is_expired() => {}
                done => return done,
            }
        }
        once()
    }

    /// Returns once the views know of everything that the index holds now.
    pub(super) fn wait(&self) {
        let writes = lock(&self.writes);
        let begun = writes.begun;
        drop(self.published.wait_while(writes, |writes| {
            writes.is_awaited |= writes.published < begun;
            writes.published < begun
        }));
    }
}

/// The index for one batch: what is written to it counts as unpublished until this is dropped.
pub struct Publishing {
    pub(super) index: Arc<dyn Index>,
    pub(super) barrier: Arc<Barrier>,
}

impl Index for Publishing {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        self.index.get(key)
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        self.index.scan(from, to, reverse, visit)
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        lock(&self.barrier.writes).begun += 1;
        let changes_checkpoints = ScanCache::may_resize_checkpoints(&batch);
        let changes_scans = ScanCache::is_changed_by(&batch);
        let changes_files = changes_scans || FileScans::is_changed_by(&batch);
        let written = self.barrier.totals.write(&self.barrier.readers, &*self.index, batch);
        if changes_checkpoints {
            self.barrier.checkpoint_scans.invalidate();
        }
        if changes_scans {
            self.barrier.scans.invalidate();
        }
        if changes_files {
            self.barrier.file_scans.invalidate();
        }
        written
    }
}

impl Drop for Publishing {
    fn drop(&mut self) {
        let mut writes = lock(&self.barrier.writes);
        writes.published = writes.begun;
        if std::mem::take(&mut writes.is_awaited) {
            self.barrier.published.notify_all();
        }
    }
}
