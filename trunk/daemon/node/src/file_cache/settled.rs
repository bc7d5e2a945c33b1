//! The inputs of a plan that changed nothing. While they stay the same, no new plan is needed, so
//! a document write reads no manifest.

use crate::Identity;
use rhizome_api::ApiError;
use rhizome_home::blocking::block_in_place;
use rhizome_replica::{CachePolicy, CacheStamp};

/// Everything that a plan depends on.
pub(super) struct Inputs {
    /// Counts the changes of sets and blocks.
    revision: u64,
    stamp: CacheStamp,
    policy: CachePolicy,
}

impl Inputs {
    /// Read them before the view and the rows.
    pub(super) async fn of(identity: &Identity, limit: Option<u64>) -> Result<Self, ApiError> {
        let (cache, handle) = (&identity.file_cache, &identity.handle);
        let revision = handle.listeners.barrier.scans.revision();
        let stamp = handle.look(|replica, _| replica.cache_stamp()).await?;
        let room = |_| block_in_place(|| super::Room::of(identity).bytes());
        let room_bytes = cache.source.get().map(room);
        Ok(Self {
            revision,
            stamp,
            policy: CachePolicy { room_bytes, ..cache.leases.policy(limit) },
        })
    }

    pub(super) const fn policy(&self) -> &CachePolicy {
        &self.policy
    }
}

/// The last plan, if it changed nothing.
pub(super) struct Settled {
    inputs: Inputs,
    lacking_bytes: u64,
}

impl Settled {
    pub(super) const fn new(inputs: Inputs, lacking_bytes: u64) -> Self {
        Self { inputs, lacking_bytes }
    }

    /// Every write changes the room. A plan asks only whether any is left, and whether the lacking
    /// blocks fit.
    pub(super) fn holds_for(&self, now: &Inputs) -> bool {
        let then = &self.inputs;
        let decisions = |room: i64| (room < 0, self.lacking_bytes > room.max(0).unsigned_abs());
        let room_bytes = then.policy.room_bytes;
        (then.revision, &then.stamp) == (now.revision, &now.stamp)
            && room_bytes.map(decisions) == now.policy.room_bytes.map(decisions)
            && then.policy == CachePolicy { room_bytes, ..now.policy.clone() }
    }
}
