//! Caches the results of scans over manifests, blocks and attachment references.
//!
//! Status needs several such scans. A write that adds or removes no attachment leaves them valid.

use rhizome_api::ApiError;
use rhizome_doc::ATTACHMENT_COUNTERS;
use rhizome_log::WriteBatch;
use rhizome_replica::space::{BLOCK, KEPT, LISTED, MANIFEST_NODE, PIN, RELEASE};
use std::any::Any;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Several times the number of scans that one status request needs.
const RESULTS_MAX: usize = 16;

/// Scan results of one index.
#[derive(Default)]
pub(crate) struct ScanCache(Mutex<State>);

#[derive(Default)]
struct State {
    revision: u64,
    /// Pairs of a key and its result, oldest first.
    results: VecDeque<Box<dyn Any + Send>>,
}

impl ScanCache {
    /// Whether a batch changes rows that cached scans may read.
    pub(crate) fn is_changed_by(batch: &WriteBatch) -> bool {
        batch.changes.iter().any(|(key, _)| {
            matches!(key[..], [BLOCK | KEPT | LISTED | MANIFEST_NODE | PIN | RELEASE, ..])
                || key.starts_with(&ATTACHMENT_COUNTERS)
        })
    }

    /// Whether a batch deletes a block, or changes the block list of a large checkpoint.
    pub(crate) fn may_resize_checkpoints(batch: &WriteBatch) -> bool {
        let mut changes = batch.changes.iter().map(|(key, value)| (&key[..], value));
        changes.any(|change| matches!(change, ([BLOCK, ..], None) | ([MANIFEST_NODE, ..], _)))
    }

    /// Drops all results. Call it after those rows have changed.
    pub(crate) fn invalidate(&self) {
        let mut state = self.lock();
        state.revision += 1;
        state.results.clear();
    }

    /// The cached result for `key`, or else that of `scan`. The key must name the scan and contain
    /// all of its inputs other than those rows.
    pub(crate) fn get<K, V>(
        &self,
        key: K,
        scan: impl FnOnce() -> Result<V, ApiError>,
    ) -> Result<Arc<V>, ApiError>
    where
        K: PartialEq + Send + 'static,
        V: Send + Sync + 'static,
    {
        if let Some(result) = self.find(&key) {
            return Ok(result);
        }
        let revision = self.revision();
        let result = Arc::new(scan()?);
        self.put(revision, key, Arc::clone(&result));
        Ok(result)
    }

    /// The cached result for `key`.
    pub(crate) fn find<K: PartialEq + 'static, V: 'static>(&self, key: &K) -> Option<Arc<V>> {
        let state = self.lock();
        let mut results = state.results.iter().filter_map(|it| it.downcast_ref::<(K, Arc<V>)>());
        results.find(|(known, _)| known == key).map(|(_, result)| Arc::clone(result))
    }

    /// The number of invalidations. Read it before a scan.
    pub(crate) fn revision(&self) -> u64 {
        self.lock().revision
    }

    /// Replaces the result for `key`, unless the rows have changed since `revision`.
    pub(crate) fn put<K, V>(&self, revision: u64, key: K, result: Arc<V>)
    where
        K: PartialEq + Send + 'static,
        V: Send + Sync + 'static,
    {
        let mut state = self.lock();
        if state.revision != revision {
            return;
        }
        state.results.retain(|it| it.downcast_ref::<(K, Arc<V>)>().is_none_or(|it| it.0 != key));
        if state.results.len() == RESULTS_MAX {
            state.results.pop_front();
        }
        state.results.push_back(Box::new((key, result)));
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_reused_unless_the_rows_changed_during_or_after_its_scan() {
        let cache = ScanCache::default();
        let get = |key: &'static str, value: u8| *cache.get(key, || Ok(value)).unwrap();
        assert_eq!([get("a", 1), get("a", 2), get("b", 3)], [1, 1, 3]);
        let overtaken = cache.get("c", || {
            cache.invalidate();
            Ok(4_u8)
        });
        assert_eq!([*overtaken.unwrap(), get("c", 5), get("a", 6)], [4, 5, 6]);
    }
}
