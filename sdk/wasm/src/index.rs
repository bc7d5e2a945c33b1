//! The index of a replica without files of its own: pages of rows in memory.
//!
//! Opening looks at no row, and saving compresses only the pages that changed. When it is saved,
//! and whether what was saved fits the log, is left to [`crate::saved`].

mod cache;
mod page;
mod rows;
mod snapshot;

pub use rows::{put_part, take_part};
pub use snapshot::IndexSnapshot;

use cache::Cache;
use page::Page;
use rhizome_log::{Index, IndexError, Visit, WriteBatch, is_empty_range};
use rows::Rows;
use std::ops::Bound;
use std::sync::{Arc, PoisonError, RwLock};

/// An [`Index`] in memory. Clones share the rows.
#[derive(Clone, Debug)]
pub struct SavedIndex {
    /// In the order of their keys, without gaps: the first one begins at the empty key.
    pages: Arc<RwLock<Vec<Page>>>,
    cache: Arc<Cache>,
    /// Whether it stands in for one that was made of more than the log holds now.
    pub(crate) knew_more: bool,
}

impl Default for SavedIndex {
    fn default() -> Self {
        Self::of(vec![empty_first_page()])
    }
}

fn empty_first_page() -> Page {
    Page::of(&[], Rows::default())
}

impl SavedIndex {
    fn of(pages: Vec<Page>) -> Self {
        Self { pages: Arc::new(RwLock::new(pages)), cache: Arc::default(), knew_more: false }
    }

    /// Reads the chunks of a snapshot, without its header; `None` if they are malformed.
    pub(crate) fn read(first: &[u8], rest: impl IntoIterator<Item = Vec<u8>>) -> Option<Self> {
        let mut pages = Vec::new();
        read_pages(first, &mut pages)?;
        for chunk in rest {
            read_pages(&chunk, &mut pages)?;
        }
        let rises = pages.is_sorted_by(|one, next| one.start < next.start);
        let is_whole = pages.first()?.start.is_empty() && rises;
        is_whole.then(|| Self::of(pages))
    }

    /// Removes all rows.
    pub(crate) fn clear(&mut self) {
        *self.pages.write().unwrap_or_else(PoisonError::into_inner) = vec![empty_first_page()];
        self.knew_more = false;
    }

    /// Merges all pending changes into their pages, which frees the removed rows.
    pub(crate) fn compact(&self) -> Result<(), IndexError> {
        let mut pages = self.pages.write().unwrap_or_else(PoisonError::into_inner);
        for at in (0..pages.len()).rev() {
            if pages[at].is_changed() {
                self.rewrite(&mut pages, at)?;
            }
        }
        Ok(())
    }

    /// The current rows, serialized after `header`. Later writes do not affect them.
    pub(crate) fn snapshot(&self, header: Vec<u8>) -> Result<IndexSnapshot, IndexError> {
        self.compact()?;
        let pages = self.pages.read().unwrap_or_else(PoisonError::into_inner);
        Ok(IndexSnapshot::new(header, &pages))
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

fn read_pages(mut bytes: &[u8], pages: &mut Vec<Page>) -> Option<()> {
    while !bytes.is_empty() {
        pages.push(Page::read(take_part(&mut bytes)?, take_part(&mut bytes)?));
    }
    Some(())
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
            pages[at].change(&self.cache, key, value);
            if pages[at].is_overfull() {
                // The batch must apply whole. A malformed page fails its next reader instead.
                let _ = self.rewrite(&mut pages, at);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
