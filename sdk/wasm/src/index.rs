//! The index of a replica without files of its own: pages of rows in memory.
//!
//! Opening looks at no row, and saving compresses only the pages that changed. When it is saved,
//! and whether what was saved fits the log, is left to [`crate::saved`].

mod page;
mod rows;

pub use rows::{put_part, take_part};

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
    /// Whether it stands in for one that was made of more than the log holds now.
    pub(crate) knew_more: bool,
}

impl Default for SavedIndex {
    fn default() -> Self {
        Self { pages: Arc::new(RwLock::new(vec![empty_first_page()])), knew_more: false }
    }
}

fn empty_first_page() -> Page {
    Page::of(Vec::new(), Rows::default())
}

impl SavedIndex {
    /// Reads what [`SavedIndex::save`] added; `None` if it is something else.
    pub(crate) fn read(mut bytes: &[u8]) -> Option<Self> {
        let mut pages = Vec::new();
        while !bytes.is_empty() {
            pages.push(Page::read(take_part(&mut bytes)?, take_part(&mut bytes)?));
        }
        let rises = pages.is_sorted_by(|one, next| one.start < next.start);
        let is_whole = pages.first()?.start.is_empty() && rises;
        is_whole.then(|| Self { pages: Arc::new(RwLock::new(pages)), knew_more: false })
    }

    /// Removes all rows.
    pub(crate) fn clear(&mut self) {
        *self.pages.write().unwrap_or_else(PoisonError::into_inner) = vec![empty_first_page()];
        self.knew_more = false;
    }

    /// Adds its pages to `bytes`, two parts for each: where it begins, and its rows.
    pub(crate) fn save(&mut self, bytes: &mut Vec<u8>) -> Result<(), IndexError> {
        let mut pages = self.pages.write().unwrap_or_else(PoisonError::into_inner);
        for at in (0..pages.len()).rev() {
            if pages[at].is_changed() {
                let mut rewritten = pages[at].rewritten()?;
                if at == 0 && rewritten.is_empty() {
                    rewritten.push(empty_first_page());
                }
                pages.splice(at..=at, rewritten);
            }
        }
        let parts = || pages.iter().flat_map(|page| [&page.start, &page.compressed]);
        bytes.reserve(parts().map(|part| size_of::<u32>() + part.len()).sum());
        parts().for_each(|part| put_part(bytes, part));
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
        Ok(pages[place_of(&pages, key)].get(key)?.map(<[u8]>::to_vec))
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
            if page.scan((from, to), reverse, visit)?.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        let mut pages = self.pages.write().unwrap_or_else(PoisonError::into_inner);
        for (key, value) in batch.changes {
            let at = place_of(&pages, &key);
            pages[at].change(key, value);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
