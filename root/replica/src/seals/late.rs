//! Late seals: a device that catches up attests the positions that it missed.
//!
//! A state can be hashed only while the replica is at its position. Peers therefore send their
//! seals before the order, and the replica pauses for one batch at the newest sealed positions.

use crate::{Membership, Order, ReplicaKeys, Seals};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

/// Maximum number of missed positions that are attested; each costs a read of all documents.
const TARGETS_MAX: usize = 4;

/// The positions to pause at. They are not stored, so a journal replay never pauses.
#[derive(Clone, Debug, Default)]
pub(crate) struct LateSeals {
    targets: BTreeSet<ChainPosition>,
    is_paused: bool,
}

impl Seals {
    pub(crate) const fn is_paused_for_seal(&self) -> bool {
        self.late.is_paused
    }

    /// Records that another device has sealed `seen`.
    pub(super) fn expect_seal_at(&mut self, order: &Order, seen: ChainPosition) {
        let targets = &mut self.late.targets;
        if seen.i >= order.applied().i && targets.insert(seen) && targets.len() > TARGETS_MAX {
            targets.pop_first();
        }
    }

    /// Decides whether to pause before the next entry is applied.
    pub(crate) fn pauses_for_seal(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
    ) -> bool {
        let at = order.applied();
        self.late.is_paused = self.late.targets.contains(&at)
            && self.may_seal(keys, members, &at)
            && !self.is_sealing(&at);
        self.late.is_paused
    }

    /// Ends the pause at the applied position.
    pub(crate) fn end_pause(&mut self, order: &Order) {
        self.late.targets.remove(&order.applied());
        self.late.is_paused = false;
    }
}
