//! A removal that lost: who belongs, and should not.
//!
//! Until the removal is said again (`reissue`) the device is back, and may let others in. A thief
//! does just that. Whoever decided did not know of those, so they go before it.

use crate::input::{Effect, Tick};
use crate::replica::Replica;
use rhizome_block::{Cid, Gather};
use rhizome_identity::{Author, ControlBody, ControlRecord, Device, DeviceId, RevokeDevice};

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

impl Replica {
    /// The other device that a record removes, if that belongs all the same.
    pub(super) fn still_belongs(&self, record: &ControlRecord) -> Option<DeviceId> {
        let ControlBody::RevokeDevice(revoke) = record.body() else { return None };
        let belongs = self.control.state().is_live(&revoke.device);
        (belongs && revoke.device != self.device()).then_some(revoke.device)
    }

    /// Removes those whom the device of a removal that lost has let in, and of whom that did not
    /// know. No keys of the lost branch go along yet: the device itself is still given them.
    pub(super) fn remove_followers(
        &mut self,
        tick: Tick,
        record: &ControlRecord,
        effects: &mut Vec<Effect>,
    ) {
        let ControlBody::RevokeDevice(RevokeDevice { reason, .. }) = *record.body() else { return };
        for device in self.followers(record) {
            let entropy = rhizome_seal::keyed_hash(&tick.entropy, "rhizome follower v1", &device.0);
            let tick = Tick { entropy, ..tick };
            let Ok(epoch) = self.epoch_change_with(None, tick, &[device], &[]) else { return };
            let removal = RevokeDevice { device, last: self.heads_of(&device), epoch, reason };
            if self.say(tick, ControlBody::RevokeDevice(removal), record) {
                self.control_changed(effects);
            }
        }
    }

    /// Who reads, is unknown to a removal, and came by the device that it names, or by such a one.
    fn followers(&self, record: &ControlRecord) -> Vec<DeviceId> {
        let is_known = |id: &DeviceId| self.was_given(record, id);
        let judges = is_known(&self.device()) && !self.may_be_of_restore(record);
        let Some(named) = self.still_belongs(record).filter(|_| judges) else { return Vec::new() };
        let state = self.control.state();
        let by = |id: &DeviceId| self.admitter_of(state.device(id)?).filter(|_| !is_known(id));
        let follows = |id: &DeviceId| std::iter::successors(by(id), by).any(|by| by == named);
        let readers = state.devices().filter(|(_, one)| one.is_live() && one.holds_keys());
        readers.map(|(id, _)| id).filter(|id| *id != named && follows(id)).gather()
    }

    /// Whether the kit may have signed a record right after it let a device in. A backup knows
    /// nothing of those who were linked after it, and they are no thief's.
    fn may_be_of_restore(&self, record: &ControlRecord) -> bool {
        let by_kit = |record: &ControlRecord| record.author() == Author::Recovery;
        by_kit(record) && self.control.record(&record.prev()).is_none_or(by_kit)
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

    /// Removals that lost, since there has been a reform, and that nobody has said again. Whether
    /// they were a thief's only the person knows.
    #[must_use]
    pub fn removals_overruled(&self) -> Vec<OverruledRemoval> {
        let mut overruled = Vec::new();
        for record in self.reforms.lost().filter(|_| !self.reforms.bases.is_empty()) {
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
