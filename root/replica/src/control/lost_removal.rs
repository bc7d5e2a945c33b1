//! A removal that lost: who belongs, and should not.
//!
//! Until the removal is said again (`reissue`) the device is back, and may have let others in. A
//! thief does just that. Whoever decided did not know of those, and they go with it.

use crate::replica::Replica;
use rhizome_identity::{Author, ControlBody, ControlRecord, Device, DeviceId};

impl Replica {
    /// Another device that belongs in spite of a removal that lost: the one that it names, or else
    /// one which that let in meanwhile.
    pub(super) fn still_belongs(&self, record: &ControlRecord) -> Option<DeviceId> {
        let ControlBody::RevokeDevice(revoke) = record.body() else { return None };
        let state = self.control.state();
        if revoke.device == self.device() {
            return None;
        }
        if state.is_live(&revoke.device) {
            return Some(revoke.device);
        }
        // A backup knows nothing of all who were linked after it, and honestly.
        if record.author() == Author::Recovery && self.speaks_for_kit().is_some() {
            return None;
        }
        let is_unknown = |id: &DeviceId| *id != self.device() && !self.was_given(record, id);
        let came_by_it = |id: &DeviceId| {
            let by = |id: &DeviceId| self.admitter_of(state.device(id)?).filter(|_| is_unknown(id));
            std::iter::successors(by(id), by).any(|by| by == revoke.device)
        };
        let readers = state.devices().filter(|(_, one)| one.is_live() && one.holds_keys());
        readers.map(|(id, _)| id).find(came_by_it)
    }

    /// The device that let another one in, unless the kit did.
    #[must_use]
    pub fn admitter_of(&self, device: &Device) -> Option<DeviceId> {
        match self.control.record(&device.admitted.record)?.author() {
            Author::Device(admitter) => Some(admitter),
            Author::Recovery | Author::Root => None,
        }
    }

    /// A device that belongs in spite of a removal by this one or the kit, which could not be said
    /// again: that may take the words once more.
    #[must_use]
    pub fn removal_undone(&self) -> Option<DeviceId> {
        let ours = |record: &&ControlRecord| match record.author() {
            Author::Device(author) => author == self.device(),
            Author::Recovery | Author::Root => true,
        };
        self.reissues.records().filter(ours).find_map(|record| self.still_belongs(record))
    }
}
