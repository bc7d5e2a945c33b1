//! Who votes: the voters that the control log names, the part that this device takes among them,
//! and whom to have vote instead.
//!
//! Which devices suit voting is said by `rhizome_cluster::plan_voters`, running the group is left
//! to the driver.

use crate::order::Role;
use crate::{Effect, Logs, Membership, Order, OrderCommand};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::VoterSet;
use rhizome_identity::{ControlBody, ControlRecord, DeviceId};
use rhizome_log::ChainPosition;
use std::collections::BTreeSet;

/// How many past generations keep their starting position. Only the current one is needed, and the
/// list is written with every batch and every checkpoint.
const PAST_GENERATIONS_MAX: u64 = 16;

impl Order {
    /// Takes the role that the voters in force give this device.
    pub(crate) fn choose_role(
        &mut self,
        members: &Membership,
        logs: &mut Logs,
        effects: &mut Vec<Effect>,
    ) {
        let (generation, mut voters, base) = members.in_force();
        if let Some(base) = base.filter(|base| self.stands_at(*base, generation)) {
            self.base_of.insert(generation, base);
        }
        if base.is_some_and(|base| !self.stands_at(base, generation)) {
            // It sequences only once it has reached the reform's base.
            voters.remove(&members.device());
        }
        if !members.state().is_live(&members.device()) {
            // A non-member sequences nothing, whatever the voters were.
            voters.remove(&members.device());
        }
        let was = (self.role, self.generation);
        self.closing &= members.committed_state().height() < self.proposed_height(members);
        self.generation = generation;
        self.role = match (voters.contains(&members.device()), voters.len()) {
            (false, _) => Role::Follower,
            (true, 1) => Role::Sequencer,
            (true, _) => match self.role {
                Role::Voter { leading } if was.1 == generation => Role::Voter { leading },
                _ => Role::Voter { leading: false },
            },
        };
        if was != (self.role, generation) {
            logs.reset_proposals();
            (self.proposed_control, self.inherited) = (None, None);
        }
        if let Some(run) = self.group(members) {
            effects.push(Effect::Order(run));
        } else if matches!(was.0, Role::Voter { .. }) && !self.is_grouped() {
            effects.push(Effect::Order(OrderCommand::Stop));
        }
    }

    pub(crate) fn group(&self, members: &Membership) -> Option<OrderCommand> {
        let generation = self.generation;
        let begins = self.is_grouped() && self.base_of.contains_key(&generation);
        begins.then(|| self.run_order(members, generation))
    }

    pub(crate) fn parting(&self, members: &Membership) -> Option<OrderCommand> {
        let (me, generation) = (members.device(), self.generation);
        let (_, before) = members.voter_history().get(&generation)?.split_last()?;
        let leaves = self.role == Role::Follower
            && members.state().is_live(&me)
            && !self.must_abstain()
            && before.iter().any(|voters| voters.contains(&me))
            && self.base_of.contains_key(&generation);
        leaves.then(|| self.run_order(members, generation))
    }

    /// Whether this device runs in a Raft group. Two groups of one generation would share one log,
    /// so it abstains in such a generation.
    fn is_grouped(&self) -> bool {
        matches!(self.role, Role::Voter { .. }) && !self.must_abstain()
    }

    fn run_order(&self, members: &Membership, generation: u64) -> OrderCommand {
        let admitted = |device: &DeviceId| {
            members.state().device(device).map(|one| (*device, one.admitted.record))
        };
        let set = |voters: &BTreeSet<DeviceId>| VoterSet {
            admitted: voters.iter().filter_map(admitted).gather(),
            trusted: members.trusted_of(voters),
        };
        let sets = members.voter_history().get(&generation);
        OrderCommand::Run {
            generation,
            base: self.base_of.get(&generation).copied().unwrap_or_default(),
            sets: sets.into_iter().flatten().map(set).collect(),
            applied: self.applied,
        }
    }

    /// Notes where a generation starts: right after the change of voters, or at a reform's base.
    pub(crate) fn note_generation(
        &mut self,
        members: &Membership,
        record: &Cid,
        at: ChainPosition,
    ) {
        let generation = members.committed_state().generation();
        match members.control().record(record).map(ControlRecord::body) {
            Some(ControlBody::Reform(reform)) => {
                self.base_of.insert(generation, reform.base);
            }
            _ => {
                self.base_of.entry(generation).or_insert(at);
            }
        }
        self.base_of.retain(|past, _| past.saturating_add(PAST_GENERATIONS_MAX) >= generation);
    }
}
