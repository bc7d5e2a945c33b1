//! Keeps the most recently decompressed pages alive. A page refers to its rows weakly.

use super::rows::Rows;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

/// WebAssembly never returns memory, so one scan must not decompress every document for good.
pub const CACHE_BYTES_MAX: usize = 4 << 20;

/// A first-in, first-out queue, with its total size.
#[derive(Debug, Default)]
pub struct Cache(Mutex<(VecDeque<Arc<Rows>>, usize)>);

impl Cache {
    /// Adds `rows`, even if they exceed the limit alone, and evicts the oldest pages.
    pub fn insert(&self, rows: Arc<Rows>) {
        let (queue, bytes) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *bytes += rows.bytes().len();
        while *bytes > CACHE_BYTES_MAX
            && let Some(oldest) = queue.pop_front()
        {
            *bytes -= oldest.bytes().len();
        }
        queue.push_back(rows);
    }
}
