//! Switches an identity to the newest merge rules once all its devices support them.
//!
//! The policy record permits writing in the new version, and stops older builds that are enrolled
//! later. Each event names its own rules. See `docs/decision/versions.md`.

use crate::control::genesis::FOLD_VERSION_RULES;
use crate::{FOLD_VERSION, Feature, Membership, Peers};
use rhizome_identity::DeviceId;

impl Membership {
    /// Whether this is a space whose switch to write rules is committed.
    pub(crate) fn has_write_rules(&self) -> bool {
        let state = self.control.committed_state();
        state.fold() >= FOLD_VERSION_RULES && state.is_space()
    }

    /// Whether `device` is known to apply this space's order, as its voter must.
    pub(crate) fn follows_space_fold(&self, peers: &Peers, device: &DeviceId) -> bool {
        self.control.state().fold() < FOLD_VERSION_RULES
            || peers.supports(device, Feature::WriteRules)
    }

    pub(crate) fn peers_with_old_fold(&self, peers: &Peers) -> Vec<DeviceId> {
        if self.control.state().fold() < FOLD_VERSION {
            return Vec::new();
        }
        let lacking = peers.lacking(self, Feature::Fold2).into_iter();
        lacking.filter(|device| peers.is_connected(device)).collect()
    }
}
