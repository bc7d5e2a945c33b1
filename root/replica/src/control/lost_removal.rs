//! A removal that lost: who belongs, and should not.
//!
//! Until the removal is said again (`reissue`) the device is back, and may let others in. A thief
//! does just that. Whoever decided did not know of those, so they go before it.

use crate::Membership;
use rhizome_block::{Cid, Gather};
use rhizome_identity::{Author, ControlBody, ControlRecord, Device, DeviceId};

/// A removal that a reform went back on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct OverruledRemoval {
    /// Who belongs again.
    pub device: DeviceId,
    /// Who had removed it; nobody for the recovery kit.
    pub by: Option<DeviceId>,
    /// By which record.
    pub record: Cid,
}

impl Membership {
    /// The other device that a record removes, if it is still a member.
    pub(super) fn still_belongs(&self, record: &ControlRecord) -> Option<DeviceId> {
        let ControlBody::RevokeDevice(revoke) = record.body() else { return None };
        let belongs = self.control.state().is_live(&revoke.device);
        (belongs && revoke.device != self.device()).then_some(revoke.device)
    }

    /// The devices with keys that a removal did not know and that its target enrolled, directly or
    /// indirectly.
    pub(crate) fn followers(&self, record: &ControlRecord) -> Vec<DeviceId> {
        let is_known = |id: &DeviceId| self.was_given(record, id);
        let judges = is_known(&self.device()) && !self.may_be_of_restore(record);
        let Some(named) = self.still_belongs(record).filter(|_| judges) else { return Vec::new() };
        let state = self.control.state();
        let by = |id: &DeviceId| self.admitter_of(state.device(id)?).filter(|_| !is_known(id));
        let follows = |id: &DeviceId| std::iter::successors(by(id), by).any(|by| by == named);
        let readers = state.devices().filter(|(_, one)| one.is_live() && one.holds_keys());
        readers.map(|(id, _)| id).filter(|id| *id != named && follows(id)).gather()
    }

    /// Whether the recovery kit may have signed a record right after it enrolled a device. A backup
    /// does not know the devices that were linked later, and they are not a thief's.
    fn may_be_of_restore(&self, record: &ControlRecord) -> bool {
        let by_kit = |record: &ControlRecord| record.author() == Author::Recovery;
        by_kit(record) && self.control.record(&record.prev()).is_none_or(by_kit)
    }

    pub(crate) fn admitter_of(&self, device: &Device) -> Option<DeviceId> {
        match self.control.record(&device.admitted.record)?.author() {
            Author::Device(admitter) => Some(admitter),
            Author::Recovery | Author::Root => None,
        }
    }

    pub(crate) fn removal_undone(&self) -> Option<DeviceId> {
        let ours = |record: &&ControlRecord| match record.author() {
            Author::Device(author) => author == self.device(),
            Author::Recovery | Author::Root => true,
        };
        self.reissues().filter(ours).find_map(|record| self.still_belongs(record))
    }

    pub(crate) fn removals_overruled(&self) -> Vec<OverruledRemoval> {
        let mut overruled = Vec::new();
        for record in self.lost().filter(|_| !self.bases.is_empty()) {
            let by = match record.author() {
                Author::Device(by) => Some(by),
                Author::Recovery | Author::Root => None,
            };
            for device in removed_by(record) {
                if self.control.state().is_live(&device) && device != self.device() {
                    overruled.push(OverruledRemoval { device, by, record: record.cid() });
                }
            }
        }
        overruled
    }
}

/// The devices that a record removes.
pub(crate) fn removed_by(record: &ControlRecord) -> Vec<DeviceId> {
    match record.body() {
        ControlBody::RevokeDevice(revoke) => vec![revoke.device],
        ControlBody::Reform(reform) => reform.revoked.iter().map(|one| one.device).gather(),
        _ => Vec::new(),
    }
}
