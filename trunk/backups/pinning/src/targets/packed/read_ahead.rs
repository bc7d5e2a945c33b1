//! Serves neighbouring blocks of a pack from one read.
//!
//! A read that follows a recent one fetches twice as much as that one. Any other read fetches only
//! its block, so that an audit's sample downloads nothing extra.

use super::PackStore;
use rhizome_api::ApiError;
use rhizome_pin::PackName;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::OnceCell;

/// With [`WINDOW_BYTES_MAX`], this bounds the cache at 32 MiB.
const WINDOWS_MAX: usize = 16;
const WINDOW_BYTES_MAX: usize = 2 << 20;

/// A read follows another if it starts at most this far after its end.
const GAP_BYTES_MAX: usize = 32 << 10;

/// The most recently used window comes first.
#[derive(Default)]
pub(super) struct ReadAhead(VecDeque<Arc<Window>>);

/// A range of a pack. Concurrent readers share one request for it.
pub(super) struct Window {
    pack: PackName,
    range: Range<usize>,
    bytes: OnceCell<Option<Vec<u8>>>,
}

impl ReadAhead {
    /// A window that contains `block`.
    pub fn window(&mut self, pack: PackName, block: &Range<usize>, bytes: usize) -> Arc<Window> {
        let precedes = |it: &Window| it.pack == pack && it.range.start <= block.start;
        let cached = self.0.iter().position(|it| precedes(it) && block.end <= it.range.end);
        let window = cached.and_then(|at| self.0.remove(at)).unwrap_or_else(|| {
            let near = |it: &Window| precedes(it) && block.start <= it.range.end + GAP_BYTES_MAX;
            let before = self.0.iter().filter(|it| near(it)).map(|it| it.range.len()).max();
            let ahead = before.map_or(0, |len| (2 * len).clamp(GAP_BYTES_MAX, WINDOW_BYTES_MAX));
            // It includes the byte before the block, because S3 refuses an empty range.
            let range = block.start - 1..(block.start + ahead).min(bytes).max(block.end);
            Arc::new(Window { pack, range, bytes: OnceCell::new() })
        });
        self.0.truncate(WINDOWS_MAX - 1);
        self.0.push_front(Arc::clone(&window));
        window
    }

    pub fn forget(&mut self, pack: PackName) {
        self.0.retain(|window| window.pack != pack);
    }
}

impl Window {
    /// The unverified bytes of `block`, or `None` if the pack is gone or has become shorter.
    pub async fn read(
        &self,
        store: &dyn PackStore,
        block: &Range<usize>,
    ) -> Result<Option<&[u8]>, ApiError> {
        let read = || store.read_pack(self.pack, self.range.clone());
        let bytes = self.bytes.get_or_try_init(read).await?.as_deref();
        let start = self.range.start;
        Ok(bytes.and_then(|bytes| bytes.get(block.start - start..block.end - start)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of requests and of bytes that reading these blocks of 4,000 bytes takes.
    fn cost(blocks: impl Iterator<Item = usize>) -> (usize, usize) {
        let pack = PackName::parse(&format!("1-{}", rhizome_block::Block::raw(Vec::new()).cid));
        let (mut read_ahead, mut ranges) = (ReadAhead::default(), Vec::new());
        for block in blocks.map(|n| 100 + n * 4040..4100 + n * 4040) {
            let range = read_ahead.window(pack.unwrap(), &block, 16 << 20).range.clone();
            assert!(range.start <= block.start && block.end <= range.end);
            ranges.push(range);
        }
        ranges.dedup();
        (ranges.len(), ranges.iter().map(ExactSizeIterator::len).sum())
    }

    #[test]
    fn sequential_reads_need_few_requests_and_scattered_ones_few_bytes() {
        let (requests, bytes) = cost(0..4000);
        assert!(requests < 20 && bytes < 17 << 20, "{requests}, {bytes}");
        assert_eq!(cost((0..16).map(|n| n * 200)), (16, 16 * 4001));
    }
}
