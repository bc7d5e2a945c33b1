//! Switches an identity to the newest merge rules once all its devices support them.
//!
//! The policy record permits writing in the new version, and stops older builds that are enrolled
//! later. Each event names its own rules. See `docs/decision/versions.md`.

use crate::{FOLD_VERSION, Feature, Membership, Peers};
use rhizome_identity::DeviceId;

impl Membership {
    pub(crate) fn peers_with_old_fold(&self, peers: &Peers) -> Vec<DeviceId> {
        if self.control.state().fold() < FOLD_VERSION {
            return Vec::new();
        }
        let lacking = peers.lacking(self, Feature::Fold2).into_iter();
        lacking.filter(|device| peers.is_connected(device)).collect()
    }
}
