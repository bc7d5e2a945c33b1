//! Leases: guards that protect blocks from eviction while they are read or await their manifest.

use crate::Identity;
use rhizome_block::Cid;
use rhizome_home::blocking::lock;
use rhizome_replica::CachePolicy;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::Notify;

/// Influences the cache until it is dropped.
#[must_use]
pub struct Lease {
    leases: Arc<Leases>,
    id: u64,
}

pub(super) enum Hold {
    Blocks(Vec<Cid>),
    File(Cid),
    All,
    Selection,
    NoRoom,
}

/// The leases of one cache.
#[derive(Default)]
pub(super) struct Leases {
    holds: Mutex<BTreeMap<u64, Hold>>,
    changed: Notify,
}

impl Leases {
    pub fn add(self: &Arc<Self>, hold: Hold) -> Lease {
        let mut holds = lock(&self.holds);
        let id = holds.last_key_value().map_or(0, |(id, _)| id + 1);
        if matches!(hold, Hold::Selection) {
            self.notify();
        }
        holds.insert(id, hold);
        Lease { leases: Arc::clone(self), id }
    }

    pub fn has_selection(&self) -> bool {
        lock(&self.holds).values().any(|hold| matches!(hold, Hold::Selection))
    }

    pub fn policy(&self, limit_bytes: Option<u64>) -> CachePolicy {
        let mut policy = CachePolicy { limit_bytes, ..CachePolicy::default() };
        for hold in lock(&self.holds).values() {
            match hold {
                Hold::Blocks(cids) => policy.spared_blocks.extend(cids),
                Hold::File(root) => policy.spared_files.extend([root]),
                Hold::All => policy.spares_all = true,
                Hold::Selection => policy.has_selection = true,
                Hold::NoRoom => policy.lacks_room = true,
            }
        }
        policy
    }

    /// Schedules a check of the cache.
    pub fn notify(&self) {
        self.changed.notify_one();
    }

    pub async fn changed(&self) {
        self.changed.notified().await;
    }
}

impl Lease {
    /// Drops `leases` after a delay, for blocks that a later call will use.
    pub fn drop_after(leases: Vec<Self>, identity: &Identity, delay: Duration) {
        if leases.is_empty() {
            return;
        }
        let _runtime = identity.handle.runtime.enter();
        identity.tasks().spawn(async move {
            tokio::time::sleep(delay).await;
            drop(leases);
        });
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        lock(&self.leases.holds).remove(&self.id);
        self.leases.notify();
    }
}
