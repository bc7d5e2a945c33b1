//! The index at one moment, serialized in chunks so that saving never copies all of it.

use super::body::Body;
use super::page::Page;
use super::rows::put_part;

/// A chunk ends with the page that reaches this size.
pub const CHUNK_BYTES: usize = 1 << 20;

/// Yields the chunks of a saved index. Each has whole pages, and they may be concatenated.
#[derive(Debug)]
pub struct IndexSnapshot {
    header: Vec<u8>,
    /// Each page's first key, and the compressed rows that it shares with the index.
    pages: std::vec::IntoIter<(Vec<u8>, Body)>,
}

impl IndexSnapshot {
    /// `pages` must have no pending changes.
    pub(super) fn new(header: Vec<u8>, pages: &[Page]) -> Self {
        let shared = pages.iter().map(|page| (page.start.clone(), page.body.clone()));
        Self { header, pages: shared.collect::<Vec<_>>().into_iter() }
    }
}

impl Iterator for IndexSnapshot {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut chunk = std::mem::take(&mut self.header);
        while chunk.len() < CHUNK_BYTES
            && let Some((start, rows)) = self.pages.next()
        {
            put_part(&mut chunk, &start);
            rows.put(&mut chunk);
        }
        (!chunk.is_empty()).then_some(chunk)
    }
}
