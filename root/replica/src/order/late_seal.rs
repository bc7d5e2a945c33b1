//! Late seals: a device that catches up attests the positions that it missed.
//!
//! A state can be hashed only while the replica is at its position. Peers therefore send their
//! seals before the order, and the replica pauses for one batch at the newest sealed positions.

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::replica::Replica;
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

impl Replica {
    /// Whether applying the order is paused. The driver calls [`Self::begin_seal`], and then steps
    /// [`crate::Input::Resume`] whether or not it attests the position.
    #[must_use]
    pub const fn is_paused_for_seal(&self) -> bool {
        self.seals.late.is_paused
    }

    /// Records that another device has sealed `seen`.
    pub(super) fn expect_seal_at(&mut self, seen: ChainPosition) {
        let targets = &mut self.seals.late.targets;
        if seen.i >= self.order.applied.i && targets.insert(seen) && targets.len() > TARGETS_MAX {
            targets.pop_first();
        }
    }

    /// Decides whether to pause before the next entry is applied.
    pub(super) fn pauses_for_seal(&mut self) -> bool {
        let at = self.order.applied;
        self.seals.late.is_paused =
            self.seals.late.targets.contains(&at) && self.may_seal(&at) && !self.is_sealing(&at);
        self.seals.late.is_paused
    }

    /// Continues to apply the order.
    pub(crate) fn resume_order(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.seals.late.targets.remove(&self.order.applied);
        self.seals.late.is_paused = false;
        // Otherwise the order is applied when the staged blocks become durable.
        if self.staged.is_empty() { self.complete(access, &[], effects) } else { Ok(()) }
    }
}
