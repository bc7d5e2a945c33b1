//! Keeps the most recently decompressed pages alive. A page refers to its rows weakly.

use super::file::PageFile;
use super::rows::Rows;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

/// WebAssembly never returns memory, so one scan must not decompress every document for good.
pub const CACHE_BYTES_MAX: usize = 4 << 20;

/// The limit if the pages are in a file. The cache then has the pages of small rows too.
pub const PAGED_CACHE_BYTES_MAX: usize = 12 << 20;

/// A first-in, first-out queue, in front of the pages' file if there is one.
#[derive(Debug, Default)]
pub struct Cache {
    /// With its total size.
    queue: Mutex<(VecDeque<Arc<Rows>>, usize)>,
    file: Option<Arc<PageFile>>,
}

impl Cache {
    pub fn new(file: Option<Arc<PageFile>>) -> Self {
        Self { queue: Mutex::default(), file }
    }

    pub const fn file(&self) -> Option<&Arc<PageFile>> {
        self.file.as_ref()
    }

    /// Adds `rows`, even if they exceed the limit alone, and evicts the oldest pages.
    pub fn insert(&self, rows: Arc<Rows>) {
        let limit = if self.file.is_some() { PAGED_CACHE_BYTES_MAX } else { CACHE_BYTES_MAX };
        let (queue, bytes) = &mut *self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        *bytes += rows.bytes().len();
        while *bytes > limit
            && let Some(oldest) = queue.pop_front()
        {
            *bytes -= oldest.bytes().len();
        }
        queue.push_back(rows);
    }
}
