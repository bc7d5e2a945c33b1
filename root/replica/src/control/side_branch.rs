//! Checkpoints that commit a branch of the control log which is losing on this device.
//!
//! The fork rule ranks only uncommitted records, so a record written offline can outrank those that
//! the voters have committed since. Their order entries normally correct that. Once the entries are
//! pruned, the checkpoint must do so, and the losing records are reissued as usual.

use crate::Membership;
use crate::control::fences::as_reform;
use rhizome_block::{Cid, Gather};
use rhizome_cluster::Certificate;
use rhizome_identity::{ControlBody, Device, DeviceId};

impl Membership {
    /// Whether a checkpoint may commit `record`. It cannot decide a fork with a reform on either
    /// branch, because reforms take precedence over the order.
    pub(crate) fn may_commit(&self, record: &Cid) -> bool {
        let mut ancestor = *record;
        loop {
            if let Some(fork) = self.height_of(&ancestor) {
                return ancestor == *record
                    || self.newest_reform().is_none_or(|reform| reform.height() <= fork);
            }
            match self.control.record(&ancestor) {
                Some(side) if as_reform(side).is_none() => ancestor = side.prev(),
                _ => return false,
            }
        }
    }

    /// Whether voters that were chosen on such a branch signed `certificate`. Devices that the
    /// local branch removes cannot do so alone.
    pub(crate) fn is_certified_on_side_branch(&self, certificate: &Certificate) -> bool {
        let is_removed = |id| self.control.state().device(id).is_some_and(|one| !one.is_live());
        self.control.side_records().into_iter().any(|record| {
            let ControlBody::ChangeVoters(change) = record.body() else { return false };
            let Some(state) = self.control.state_after(&record.cid()) else { return false };
            let voters = || change.voters.iter().copied();
            let is_trusted = |id: &DeviceId| state.device(id).is_some_and(Device::holds_keys);
            let trusted = voters().filter(is_trusted).gather();
            change.generation == certificate.seen.g
                && !certificate.acks.iter().all(|(signer, _)| is_removed(signer))
                && self.may_commit(&record.cid())
                && certificate.verify(&voters().gather(), &trusted).is_ok()
        })
    }
}
