//! Counts the documents that handlers read, which shows whether their work follows their results.

use rhizome_doc::VIEW_SPACE;
use rhizome_log::{Index, IndexError, Visit, WriteBatch};
use std::ops::Bound;
use std::sync::atomic::{AtomicU64, Ordering};

/// A snapshot that adds its reads to a metric when it is dropped.
pub(super) struct Counted<I> {
    index: I,
    documents: AtomicU64,
}

impl<I> Counted<I> {
    pub(super) const fn new(index: I) -> Self {
        Self { index, documents: AtomicU64::new(0) }
    }

    fn count(&self, key: &[u8]) {
        self.documents.fetch_add(u64::from(key.first() == Some(&VIEW_SPACE)), Ordering::Relaxed);
    }
}

impl<I: Index> Index for Counted<I> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        self.count(key);
        self.index.get(key)
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        self.index.scan(from, to, reverse, &mut |key, value| {
            self.count(key);
            visit(key, value)
        })
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        self.index.write(batch)
    }
}

impl<I> Drop for Counted<I> {
    fn drop(&mut self) {
        metrics::counter!("rhizome_documents_read_total").increment(*self.documents.get_mut());
    }
}
