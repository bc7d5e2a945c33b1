//! Who votes: the voters that the control log names, the part that this device takes among them,
//! and whom to have vote instead.
//!
//! Which devices suit voting is said by `rhizome_cluster::plan_voters`, running the group is left
//! to the driver.

use crate::control::genesis::FOLD_VERSION;
use crate::input::{Effect, OrderCommand};
use crate::order::intermittent::intermittent;
use crate::peers::support::Feature;
use crate::replica::{Replica, Role};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Candidate, VoterPolicy, VoterSet, plan_stable_voters};
use rhizome_identity::{Capability, ChangeVoters, ControlBody, ControlRecord, Device, DeviceId};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

/// How many past generations keep their starting position. Only the current one is needed, and the
/// list is written with every batch and every checkpoint.
const PAST_GENERATIONS_MAX: u64 = 16;

impl Replica {
    /// Updates the voters of every generation. It rereads the chain only if another branch won.
    pub(crate) fn update_voter_history(&mut self) {
        let read_to = self.reforms.voters_read_to.replace(self.control.head());
        let height = read_to.and_then(|record| self.height_of(&record));
        let history = &mut self.order.voters;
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

    /// Takes the part in ordering that the committed voters give this device.
    pub(crate) fn choose_role(&mut self, effects: &mut Vec<Effect>) {
        let (generation, mut voters, base) = self.in_force();
        if let Some(base) = base.filter(|base| self.stands_at(*base, generation)) {
            self.order.base_of.insert(generation, base);
        }
        if base.is_some_and(|base| !self.stands_at(base, generation)) {
            // It orders once it stands where the reform goes on from.
            voters.remove(&self.device());
        }
        if !self.control.state().is_live(&self.device()) {
            // Removed, or not let in yet: it orders nothing, whatever the voters were.
            voters.remove(&self.device());
        }
        let was = (self.order.role, self.order.generation);
        self.order.closing &= self.control.committed_state().height() < self.proposed_height();
        self.order.generation = generation;
        self.order.role = match (voters.contains(&self.device()), voters.len()) {
            (false, _) => Role::Follower,
            (true, 1) => Role::Sequencer,
            (true, _) => match self.order.role {
                Role::Voter { leading } if was.1 == generation => Role::Voter { leading },
                _ => Role::Voter { leading: false },
            },
        };
        if was != (self.order.role, generation) {
            for state in self.logs.values_mut() {
                state.proposed = state.row.placed;
            }
            (self.order.proposed_control, self.order.inherited) = (None, None);
        }
        if let Some(run) = self.group() {
            effects.push(Effect::Order(run));
        } else if matches!(was.0, Role::Voter { .. }) && !self.is_grouped() {
            effects.push(Effect::Order(OrderCommand::Stop));
        }
    }

    /// The generation in force, its voters, and the base of a reform that has no place yet.
    fn in_force(&self) -> (u64, BTreeSet<DeviceId>, Option<ChainPosition>) {
        if let Some(reform) = self.governing() {
            let voters = reform.voters.iter().copied().gather();
            return (reform.generation, voters, Some(reform.base));
        }
        let state = self.control.committed_state();
        (state.generation(), state.voters().iter().copied().gather(), None)
    }

    /// What starts the group of voters that this device is part of, if there is one.
    #[must_use]
    pub fn group(&self) -> Option<OrderCommand> {
        let generation = self.order.generation;
        let begins = self.is_grouped() && self.order.base_of.contains_key(&generation);
        begins.then(|| self.run_order(generation))
    }

    /// What keeps this device in the group that it is leaving. The others have decided to do
    /// without it, and must still change over: for that they may need its vote.
    #[must_use]
    pub fn parting(&self) -> Option<OrderCommand> {
        let (me, generation) = (self.device(), self.order.generation);
        let (_, before) = self.order.voters.get(&generation)?.split_last()?;
        let leaves = self.order.role == Role::Follower
            && self.control.state().is_live(&me)
            && !self.must_abstain()
            && before.iter().any(|voters| voters.contains(&me))
            && self.order.base_of.contains_key(&generation);
        leaves.then(|| self.run_order(generation))
    }

    /// Whether this device orders together with others. Two groups of one generation would share
    /// one log: such a generation is left to others.
    fn is_grouped(&self) -> bool {
        matches!(self.order.role, Role::Voter { .. }) && !self.must_abstain()
    }

    fn run_order(&self, generation: u64) -> OrderCommand {
        let admitted = |device: &DeviceId| {
            self.control.state().device(device).map(|one| (*device, one.admitted.record))
        };
        let set = |voters: &BTreeSet<DeviceId>| VoterSet {
            admitted: voters.iter().filter_map(admitted).gather(),
            trusted: self.trusted_of(voters),
        };
        let sets = self.order.voters.get(&generation);
        OrderCommand::Run {
            generation,
            base: self.order.base_of.get(&generation).copied().unwrap_or_default(),
            sets: sets.into_iter().flatten().map(set).collect(),
            applied: self.order.applied,
        }
    }

    /// Notes where a generation begins: right after the record that changed the voters, or where a
    /// reform says.
    pub(crate) fn note_generation(&mut self, record: &Cid, at: ChainPosition) {
        let generation = self.control.committed_state().generation();
        match self.control.record(record).map(ControlRecord::body) {
            Some(ControlBody::Reform(reform)) => {
                self.order.base_of.insert(generation, reform.base);
            }
            _ => {
                self.order.base_of.entry(generation).or_insert(at);
            }
        }
        self.order
            .base_of
            .retain(|past, _| past.saturating_add(PAST_GENERATIONS_MAX) >= generation);
    }

    pub(crate) fn trusted_of(&self, voters: &BTreeSet<DeviceId>) -> BTreeSet<DeviceId> {
        let state = self.control.state();
        let trusted = |device: &&DeviceId| state.device(device).is_some_and(Device::holds_keys);
        voters.iter().filter(trusted).copied().gather()
    }

    /// The change to better voters than the present ones, if there are any
    /// ([`Command::PlanVoters`](crate::Command::PlanVoters)).
    pub(crate) fn change_of_voters(
        &self,
        present: &BTreeSet<DeviceId>,
        mut full: BTreeSet<DeviceId>,
        unheard: &BTreeSet<DeviceId>,
        policy: VoterPolicy,
        now_ms: u64,
    ) -> Option<ControlBody> {
        let state = self.control.state();
        full.extend(unheard.iter().filter(|host| !state.voters().contains(host)));
        if state.is_space() {
            return self.plan_space_voter(present, &full);
        }
        if state.fold() >= FOLD_VERSION {
            let outdated = self.lacking(Feature::Fold2).into_iter();
            full.extend(outdated.filter(|device| !state.voters().contains(device)));
        }
        let candidate = |(device, one): (DeviceId, &Device)| Candidate {
            device,
            kind: one.certificate.body().kind,
            present: device == self.device()
                || present.contains(&device) && !self.is_left_behind(&device),
            full: full.contains(&device),
        };
        let candidates: Vec<Candidate> = state
            .devices()
            .filter(|(_, one)| {
                one.is_live() && !one.dormant && one.certificate.may(Capability::Sequencer)
            })
            .map(candidate)
            .collect();
        let current: BTreeSet<DeviceId> = state.voters().iter().copied().gather();
        let voters =
            plan_stable_voters(&candidates, &current, &intermittent(&self.control, now_ms), policy);
        // A new generation gives an abstaining voter a fresh Raft id.
        let abstains = current.len() > 1 && voters.contains(&self.device()) && self.must_abstain();
        let is_unchanged = voters == current && !abstains;
        if is_unchanged || voters.is_empty() || !self.may_change_voters(&current, present) {
            return None;
        }
        let goes_on = !abstains && self.goes_on(&current, &voters);
        let generation = state.generation() + u64::from(!goes_on);
        let voters = voters.into_iter().collect();
        let base = self.order.applied;
        Some(ControlBody::ChangeVoters(ChangeVoters { generation, voters, base }))
    }

    /// Whether the new voters go on as the group of the present ones. They do not if most of them
    /// are new: these run the group only once the change is committed, and would be needed for it.
    /// Nor if one voted in this generation before and left: to its group it would be the same node
    /// with an older memory.
    fn goes_on(&self, current: &BTreeSet<DeviceId>, voters: &BTreeSet<DeviceId>) -> bool {
        let sets = self.order.voters.get(&self.control.state().generation());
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
