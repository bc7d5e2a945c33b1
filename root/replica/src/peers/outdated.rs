//! Keeps a space's events from devices that cannot enforce its write rules.
//!
//! Such a device would show denied writes as pending for ever. It still gets the events that
//! precede the switch, because it asks for an update only once it has applied the order that far.

use crate::rows::{order_rows, space};
use crate::{Access, CloseReason, Feature, Io, Logs, Membership, Peers, Result};
use rhizome_identity::DeviceId;
use rhizome_log::LogId;

impl Peers {
    /// Whether `device` reads documents and is not known to enforce this space's write rules.
    pub(crate) fn is_outdated(&self, members: &Membership, device: &DeviceId) -> bool {
        members.has_write_rules()
            && !members.is_keyless(device)
            && !self.supports(device, Feature::WriteRules)
    }

    /// The last event of `log` that `device` may be sent.
    pub(crate) fn shipping_limit(
        &self,
        members: &Membership,
        access: &Access,
        device: &DeviceId,
        log: &LogId,
    ) -> Result<u64> {
        if !self.is_outdated(members, device) {
            return Ok(u64::MAX);
        }
        let row = access.index.get(&key(log))?;
        Ok(row.and_then(|row| row.first_chunk().copied()).map_or(0, u64::from_be_bytes))
    }

    /// Records how far each log was sequenced when the switch was committed.
    pub(crate) fn note_rules_switch(&self, members: &Membership, logs: &Logs, io: &mut Io) {
        for (log, state) in logs.iter() {
            io.access.index.put(key(log), state.row.placed.to_be_bytes().to_vec());
        }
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

fn key(log: &LogId) -> Vec<u8> {
    [&[space::ORDER, order_rows::BEFORE_RULES], log.to_bytes().as_slice()].concat()
}
