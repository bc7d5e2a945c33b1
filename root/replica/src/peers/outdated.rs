//! Keeps a space's events from devices that cannot enforce its write rules.
//!
//! Such a device would show denied writes as pending for ever. An older pod stays connected, so
//! that its own writes are still copied.

use crate::{CloseReason, Feature, Io, Membership, Peers};
use rhizome_identity::DeviceId;

impl Peers {
    /// Whether `device` reads documents and is not known to enforce this space's write rules.
    pub(crate) fn is_outdated(&self, members: &Membership, device: &DeviceId) -> bool {
        members.has_write_rules()
            && !members.is_keyless(device)
            && !self.supports(device, Feature::WriteRules)
    }

    /// Handles the peers that are connected when the switch is committed.
    pub(crate) fn note_rules_switch(&self, members: &Membership, io: &mut Io) {
        for device in self.devices().filter(|device| self.support_level(device) > 0) {
            self.close_outdated_browser(members, io, *device);
        }
    }

    /// An older browser cannot ask for an update, so it must at least not appear to be in sync.
    pub(crate) fn close_outdated_browser(&self, members: &Membership, io: &mut Io, peer: DeviceId) {
        if self.is_outdated(members, &peer) && members.is_browser(&peer) {
            io.close(peer, CloseReason::Anew);
        }
    }
}
