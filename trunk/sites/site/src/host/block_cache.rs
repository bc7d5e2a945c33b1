//! The most recently served site content: blocks from a bucket, or their compressed form.
//!
//! Blocks never change, and callers check that a block is public first, so nothing is invalidated.

use lru::LruCache;
use rhizome_home::blocking::lock;
use rhizome_ipfs::Cid;
use std::hash::Hash;
use std::sync::{Arc, Mutex};

/// The size of the cache in front of a bucket.
const BUCKET_BYTES_MAX: usize = 64 << 20;

/// The approximate memory of an entry apart from its content.
const ENTRY_BYTES: usize = 128;

pub(crate) struct BlockCache<K = Cid>(Mutex<Blocks<K>>);

struct Blocks<K> {
    by_use: LruCache<K, Arc<[u8]>>,
    bytes: usize,
    bytes_max: usize,
}

impl Default for BlockCache {
    fn default() -> Self {
        Self::new(BUCKET_BYTES_MAX)
    }
}

impl<K: Eq + Hash> BlockCache<K> {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self(Mutex::new(Blocks { by_use: LruCache::unbounded(), bytes: 0, bytes_max }))
    }

    pub(super) fn get(&self, key: &K) -> Option<Arc<[u8]>> {
        lock(&self.0).by_use.get(key).cloned()
    }

    /// Adds verified content.
    pub(super) fn insert(&self, key: K, content: Arc<[u8]>) {
        let (size, mut blocks) = (content.len() + ENTRY_BYTES, lock(&self.0));
        if blocks.by_use.put(key, content).is_none() {
            blocks.bytes += size;
        }
        while blocks.bytes > blocks.bytes_max
            && let Some((_, oldest)) = blocks.by_use.pop_lru()
        {
            blocks.bytes -= oldest.len() + ENTRY_BYTES;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_blocks_leave_a_full_cache() {
        let (cache, content) = (BlockCache::default(), Arc::<[u8]>::from(vec![0; 1 << 20]));
        let cid = |number: u8| Cid::of(rhizome_ipfs::Codec::Raw, &[number]);
        for number in (0..100).flat_map(|number| [number; 2]) {
            cache.insert(cid(number), Arc::clone(&content));
            assert!(cache.get(&cid(0)).is_some());
        }
        assert!((1..100).filter(|number| cache.get(&cid(*number)).is_some()).eq(38..100));
    }
}
