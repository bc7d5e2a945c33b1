//! The accounts that a node has in memory.

use super::keys::SigningKey;
use super::log::Log;
use super::refresh::Refreshes;
use lru::LruCache;
use rhizome_home::blocking::lock;
use rhizome_node::Node;
use std::sync::{Arc, Mutex, OnceLock};

/// The stored size of the unused accounts that stay loaded. Memory use is a few times that.
const IDLE_BYTES_MAX: usize = 16 << 20;

/// The key and the mostly empty tree nodes of a small account.
const OVERHEAD_BYTES: usize = 16 << 10;

pub(super) struct Cache(Mutex<LruCache<String, Arc<Loaded>>>);

pub(super) struct Loaded {
    pub(super) log: Log,
    pub(super) key: OnceLock<Arc<SigningKey>>,
    pub(super) refreshes: Refreshes,
}

impl Default for Cache {
    fn default() -> Self {
        Self(Mutex::new(LruCache::unbounded()))
    }
}

/// The folder of an account's records.
pub(super) fn prefix(id: &str) -> String {
    format!("social/accounts/{id}/")
}

/// A log that is not shared with requests, and so does not displace their accounts.
pub(super) fn detached(node: &Node, id: &str) -> Log {
    Log::new(Arc::clone(node.records()), prefix(id))
}

pub(super) fn get(node: &Node, id: &str) -> Arc<Loaded> {
    let mut all = lock(&node.state::<Cache>().0);
    if let Some(loaded) = all.get(id) {
        return Arc::clone(loaded);
    }
    evict(&mut all);
    let loaded = Arc::new(Loaded {
        log: detached(node, id),
        key: OnceLock::new(),
        refreshes: Refreshes::default(),
    });
    all.put(id.to_owned(), Arc::clone(&loaded));
    loaded
}

/// An account that is in memory. Its place in the eviction order does not change.
pub(super) fn peek(node: &Node, id: &str) -> Option<Arc<Loaded>> {
    lock(&node.state::<Cache>().0).peek(id).cloned()
}

pub(super) fn forget(node: &Node, id: &str) {
    lock(&node.state::<Cache>().0).pop(id);
}

/// Evicts accounts that have grown since the last one was loaded.
pub(super) fn trim(node: &Node) {
    evict(&mut lock(&node.state::<Cache>().0));
}

fn evict(all: &mut LruCache<String, Arc<Loaded>>) {
    let (mut total, mut evicted) = (0, Vec::new());
    for (id, loaded) in all.iter().filter(|(_, loaded)| Arc::strong_count(loaded) == 1) {
        evicted.extend((total > IDLE_BYTES_MAX).then(|| id.clone()));
        total += loaded.log.bytes() + OVERHEAD_BYTES;
    }
    evicted.iter().for_each(|id| drop(all.pop(id)));
}
