//! The index of a JavaScript replica: compressed pages of rows, in memory or in a file.
//!
//! Opening looks at no row, and saving compresses only the pages that changed. When it is saved,
//! and whether what was saved fits the log, is left to [`crate::saved`].

mod body;
mod cache;
mod file;
mod page;
mod rows;
mod snapshot;

pub use file::PageDisk;
pub use rows::{put_part, take_part};
pub use snapshot::IndexSnapshot;

use body::Body;
use cache::Cache;
use file::PageFile;
use page::Page;
use rhizome_log::{Index, IndexError, Visit, WriteBatch, is_empty_range};
use rows::Rows;
use std::ops::Bound;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

/// The most memory for the pending changes of an index with a file. With less, writes to random
/// keys rewrite each page more often.
const CHANGED_BYTES_MAX: usize = 8 << 20;

/// An [`Index`] for one thread. Clones share the rows.
#[derive(Clone, Debug)]
pub struct SavedIndex {
    /// In the order of their keys, without gaps: the first one begins at the empty key.
    pages: Arc<RwLock<Vec<Page>>>,
    cache: Arc<Cache>,
    /// An upper bound of the memory that pending changes take.
    changed_bytes: Arc<AtomicUsize>,
    /// The pages of the saved index and of later snapshots, whose extents must not be reused.
    retained: Arc<Mutex<Vec<Vec<Body>>>>,
    /// Whether it stands in for one that was made of more than the log holds now.
    pub(crate) knew_more: bool,
    /// Whether its pages moved into the file when it was read, so that it should be saved again.
    pub(crate) is_converted: bool,
}

impl Default for SavedIndex {
    fn default() -> Self {
        Self::with(None)
    }
}

fn empty_first_page() -> Page {
    Page::of(&Cache::default(), &[], Rows::default())
}

impl SavedIndex {
    /// An empty index that keeps its pages on `disk`, under keys derived from `entropy`.
    #[must_use]
    pub fn paged(disk: Box<dyn PageDisk>, entropy: [u8; 32]) -> Self {
        Self::with(Some(PageFile::new(disk, entropy)))
    }

    fn with(file: Option<Arc<PageFile>>) -> Self {
        Self {
            pages: Arc::new(RwLock::new(vec![empty_first_page()])),
            cache: Arc::new(Cache::new(file)),
            changed_bytes: Arc::default(),
            retained: Arc::default(),
            knew_more: false,
            is_converted: false,
        }
    }

    /// An empty index that shares this one's file.
    pub(crate) fn empty(&self) -> Self {
        Self::with(self.cache.file().cloned())
    }

    /// Whether its pages are in a file.
    pub(crate) fn is_paged(&self) -> bool {
        self.cache.file().is_some()
    }

    /// Fills an empty index from the chunks of a snapshot, without its header. `None` if they are
    /// malformed, or refer to a file that this index lacks.
    pub(crate) fn read(
        mut self,
        first: &[u8],
        rest: impl IntoIterator<Item = Vec<u8>>,
    ) -> Option<Self> {
        let mut pages = Vec::new();
        self.read_pages(first, &mut pages)?;
        for chunk in rest {
            self.read_pages(&chunk, &mut pages)?;
        }
        let rises = pages.is_sorted_by(|one, next| one.start < next.start);
        (pages.first()?.start.is_empty() && rises).then_some(())?;
        self.retain(&pages);
        // Only now, because a new extent must not take the place of one that a later page claims.
        for page in pages.iter_mut().filter(|_| self.cache.file().is_some()) {
            if let Body::Memory(bytes) = &page.body {
                page.body = Body::new(bytes, self.cache.file());
                self.is_converted = true;
            }
        }
        self.pages = Arc::new(RwLock::new(pages));
        Some(self)
    }

    fn read_pages(&self, mut bytes: &[u8], pages: &mut Vec<Page>) -> Option<()> {
        while !bytes.is_empty() {
            let start = take_part(&mut bytes)?;
            pages.push(Page::read(start, Body::read(take_part(&mut bytes)?, self.cache.file())?));
        }
        Some(())
    }

    /// Removes all rows.
    pub(crate) fn clear(&mut self) {
        *self.pages.write().unwrap_or_else(PoisonError::into_inner) = vec![empty_first_page()];
        self.knew_more = false;
    }

    /// Merges all pending changes into their pages, which frees the removed rows.
    pub(crate) fn compact(&self) -> Result<(), IndexError> {
        let mut pages = self.pages.write().unwrap_or_else(PoisonError::into_inner);
        self.rewrite_changed(&mut pages, 0)
    }

    /// The current rows, serialized after `header`. Later writes do not affect them.
    pub(crate) fn snapshot(&self, header: Vec<u8>) -> Result<IndexSnapshot, IndexError> {
        self.compact()?;
        let pages = self.pages.read().unwrap_or_else(PoisonError::into_inner);
        self.retain(&pages);
        Ok(IndexSnapshot::new(header, &pages))
    }

    /// Frees the extents that only earlier snapshots need, because the last one was saved.
    pub fn note_saved(&self) {
        let mut retained = self.retained();
        let earlier = retained.len().saturating_sub(1);
        retained.drain(..earlier);
    }

    fn retain(&self, pages: &[Page]) {
        let in_file = pages.iter().map(|page| &page.body).filter(|it| matches!(it, Body::File(_)));
        self.retained().push(in_file.cloned().collect());
    }

    fn retained(&self) -> MutexGuard<'_, Vec<Vec<Body>>> {
        self.retained.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Rewrites the pages with the most pending changes, until the others are well below the limit.
    fn limit_changes(&self, pages: &mut Vec<Page>) -> Result<(), IndexError> {
        loop {
            let bytes: usize = pages.iter().map(Page::changed_bytes).sum();
            self.changed_bytes.store(bytes, Ordering::Relaxed);
            if bytes <= CHANGED_BYTES_MAX / 4 * 3 {
                return Ok(());
            }
            let mean = bytes / pages.iter().filter(|page| page.is_changed()).count();
            self.rewrite_changed(pages, mean)?;
        }
    }

    fn rewrite_changed(&self, pages: &mut Vec<Page>, bytes_min: usize) -> Result<(), IndexError> {
        for at in (0..pages.len()).rev() {
            if pages[at].is_changed() && pages[at].changed_bytes() >= bytes_min {
                self.rewrite(pages, at)?;
            }
        }
        Ok(())
    }

    fn rewrite(&self, pages: &mut Vec<Page>, at: usize) -> Result<(), IndexError> {
        let mut rewritten = pages[at].rewritten(&self.cache)?;
        if at == 0 && rewritten.is_empty() {
            rewritten.push(empty_first_page());
        }
        pages.splice(at..=at, rewritten);
        Ok(())
    }
}

/// The page in whose range a key lies.
fn place_of(pages: &[Page], key: &[u8]) -> usize {
    pages.partition_point(|page| page.start.as_slice() <= key) - 1
}

impl Index for SavedIndex {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        let pages = self.pages.read().unwrap_or_else(PoisonError::into_inner);
        pages[place_of(&pages, key)].get(&self.cache, key)
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        if is_empty_range(from, to) {
            return Ok(());
        }
        let pages = self.pages.read().unwrap_or_else(PoisonError::into_inner);
        let place = |bound, unbounded| match bound {
            Bound::Included(key) | Bound::Excluded(key) => place_of(&pages, key),
            Bound::Unbounded => unbounded,
        };
        let mut within = pages[place(from, 0)..=place(to, pages.len() - 1)].iter();
        while let Some(page) = if reverse { within.next_back() } else { within.next() } {
            if page.scan(&self.cache, (from, to), reverse, visit)?.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        let mut pages = self.pages.write().unwrap_or_else(PoisonError::into_inner);
        for (key, value) in batch.changes {
            let at = place_of(&pages, &key);
            let before = pages[at].changed_bytes();
            pages[at].change(&self.cache, key, value);
            let added = pages[at].changed_bytes().saturating_sub(before);
            // The batch must apply whole. A malformed page fails its next reader instead.
            if pages[at].is_overfull() {
                let _ = self.rewrite(&mut pages, at);
            }
            if self.is_paged()
                && self.changed_bytes.fetch_add(added, Ordering::Relaxed) > CHANGED_BYTES_MAX
                && self.limit_changes(&mut pages).is_err()
            {
                self.changed_bytes.store(0, Ordering::Relaxed);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod paged_tests;
#[cfg(test)]
mod tests;
