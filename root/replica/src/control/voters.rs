//! The voters of each generation, derived from the control log.

use crate::Membership;
use rhizome_block::Gather;
use rhizome_identity::{ControlBody, Device, DeviceId};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

impl Membership {
    /// Updates the voters of every generation. It rereads the chain only if another branch won.
    pub(super) fn update_voter_history(&mut self) {
        let read_to = self.voters_read_to.replace(self.control.head());
        let height = read_to.and_then(|record| self.height_of(&record));
        let history = &mut self.voters;
        if height.is_none() {
            let first: BTreeSet<_> = [self.control.genesis().device().device()].gather();
            *history = [(rhizome_identity::GENERATION_FIRST, vec![first])].gather();
        }
        for record in self.control.iter_from(height.unwrap_or(0) + 1) {
            let (generation, voters) = match record.body() {
                ControlBody::ChangeVoters(change) => (change.generation, &change.voters),
                ControlBody::Reform(reform) => (reform.generation, &reform.voters),
                _ => continue,
            };
            history.entry(generation).or_default().push(voters.iter().copied().gather());
        }
    }

    /// The generation in force, its voters, and the base of a reform that is not sequenced yet.
    pub(crate) fn in_force(&self) -> (u64, BTreeSet<DeviceId>, Option<ChainPosition>) {
        if let Some(reform) = self.governing() {
            let voters = reform.voters.iter().copied().gather();
            return (reform.generation, voters, Some(reform.base));
        }
        let state = self.control.committed_state();
        (state.generation(), state.voters().iter().copied().gather(), None)
    }

    pub(crate) fn trusted_of(&self, voters: &BTreeSet<DeviceId>) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let trusted = |device: &&DeviceId| state.device(device).is_some_and(Device::holds_keys);
        voters.iter().filter(trusted).copied().gather()
    }

    /// Whether the new voters continue the current Raft group. They do not if most are new: those
    /// join only once the change is committed, yet would be needed to commit it. Nor if one left
    /// earlier in this generation: Raft would see the same node with an older log.
    pub(crate) fn goes_on(
        &self,
        current: &BTreeSet<DeviceId>,
        voters: &BTreeSet<DeviceId>,
    ) -> bool {
        let sets = self.voters.get(&self.control.state().generation());
        let were: BTreeSet<DeviceId> = sets.into_iter().flatten().flatten().copied().gather();
        let stay = voters.intersection(current).count();
        let returns = voters.difference(current).any(|device| were.contains(device));
        current.len() > 1 && voters.len() > 1 && stay > voters.len() / 2 && !returns
    }

    /// Only the present voters can commit a change of voters, and one change at a time is enough.
    pub(crate) fn may_change_voters(
        &self,
        current: &BTreeSet<DeviceId>,
        present: &BTreeSet<DeviceId>,
    ) -> bool {
        let me = self.device();
        let here = current.iter().filter(|voter| **voter == me || present.contains(voter)).count();
        let committed = self.control.committed_state();
        let changing = committed.generation() != self.control.state().generation()
            || committed.voters() != self.control.state().voters();
        here > current.len() / 2 && !changing
    }
}
