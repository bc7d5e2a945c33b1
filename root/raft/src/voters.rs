//! The sets of voters a generation goes through, as the control log tells them.
//!
//! The newest set is wanted. The one that the group is made of counts until it has changed over,
//! and so do those between, which it may have begun to change to. Older ones are remembered only to
//! recognise old membership entries. Deciding sets is left to the planner and the control log.

use crate::bounds::VOTER_SETS_MAX;
use crate::{Members, NodeId};
use rhizome_block::Cid;
use rhizome_cluster::{Ack, Certificate, CertificateError, VoterSet};
use rhizome_identity::{DeviceId, IdentityId};
use std::collections::{BTreeMap, BTreeSet};

/// One set with its node ids worked out.
#[derive(Clone, Debug)]
pub(crate) struct KnownSet {
    pub(crate) nodes: BTreeMap<DeviceId, NodeId>,
    pub(crate) ids: BTreeSet<NodeId>,
    pub(crate) devices: BTreeSet<DeviceId>,
    pub(crate) trusted: BTreeSet<DeviceId>,
}

impl KnownSet {
    pub(crate) fn new(identity: &IdentityId, generation: u64, set: &VoterSet) -> Self {
        let node = |(device, cid): (&DeviceId, &Cid)| {
            (*device, NodeId::of(identity, generation, device, cid))
        };
        let nodes: BTreeMap<_, _> = set.admitted.iter().map(node).collect();
        let ids = nodes.values().copied().collect();
        let devices = set.devices();
        let trusted = set.trusted.intersection(&devices).copied().collect();
        Self { nodes, ids, devices, trusted }
    }
}

/// All sets of the generation, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct Voters {
    identity: IdentityId,
    generation: u64,
    sets: Vec<KnownSet>,
    /// The sets that the group is made of, by its newest certified membership: two while it
    /// changes, none before the first one is certified.
    group: Vec<BTreeSet<NodeId>>,
}

impl Voters {
    /// Starts from the sets the control log names; the last is wanted.
    pub(crate) fn new(
        identity: IdentityId,
        generation: u64,
        history: &[VoterSet],
        wanted: &VoterSet,
    ) -> Self {
        let mut voters = Self { identity, generation, sets: Vec::new(), group: Vec::new() };
        for set in history {
            voters.want(set);
        }
        voters.want(wanted);
        voters
    }

    /// Follows the control log, which names these sets, oldest first: several may be new at once.
    /// A set that it names no more stays known, because the group may have begun to change to it.
    pub(crate) fn follow(&mut self, sets: &[VoterSet]) {
        let Some((wanted, before)) = sets.split_last() else { return };
        for set in before {
            let ids = KnownSet::new(&self.identity, self.generation, set).ids;
            if self.place_of(&ids).is_none() {
                self.want(set);
            }
        }
        self.want(wanted);
    }

    fn place_of(&self, ids: &BTreeSet<NodeId>) -> Option<usize> {
        self.sets.iter().position(|set| set.ids == *ids)
    }

    /// Takes a new set from the control log. The same set again changes nothing.
    pub(crate) fn want(&mut self, set: &VoterSet) {
        let known = KnownSet::new(&self.identity, self.generation, set);
        match self.sets.last_mut() {
            Some(last) if last.ids == known.ids => last.trusted = known.trusted,
            _ => self.sets.push(known),
        }
        if self.sets.len() > VOTER_SETS_MAX {
            self.sets.remove(0);
        }
    }

    /// The set the group is to change to.
    pub(crate) fn wanted(&self) -> &KnownSet {
        self.sets.last().expect("the first set comes with the configuration")
    }

    /// Whether the group is made of other sets than was noted last.
    pub(crate) fn is_news(&self, members: &Members) -> bool {
        self.group != members.configs
    }

    /// Notes what the group is made of, by its newest certified membership: what it was before
    /// counts no more.
    pub(crate) fn note(&mut self, members: &Members) {
        self.group.clone_from(&members.configs);
    }

    /// The sets whose word counts now.
    fn counted(&self) -> &[KnownSet] {
        let from = self.group.iter().map(|ids| self.place_of(ids).unwrap_or(0)).min();
        &self.sets[from.unwrap_or(0)..]
    }

    /// Node id of a device that votes now or is about to.
    pub(crate) fn node_of(&self, device: &DeviceId) -> Option<NodeId> {
        self.counted().iter().rev().find_map(|set| set.nodes.get(device)).copied()
    }

    /// Device of a node that votes or voted.
    pub(crate) fn device_of(&self, node: &NodeId) -> Option<DeviceId> {
        let find = |set: &KnownSet| {
            set.nodes.iter().find(|(_, id)| *id == node).map(|(device, _)| *device)
        };
        self.sets.iter().rev().find_map(find)
    }

    /// The devices to talk to: all whose word counts.
    pub(crate) fn peers(&self) -> BTreeSet<DeviceId> {
        self.counted().iter().flat_map(|set| set.devices.iter().copied()).collect()
    }

    /// The set that certifies while the group is `members`: the one it leaves while it changes.
    pub(crate) fn certifying(&self, members: Option<&Members>) -> &KnownSet {
        let config = members.and_then(|members| members.configs.first());
        let found = config.and_then(|ids| self.counted().iter().find(|set| set.ids == *ids));
        found.unwrap_or_else(|| self.wanted())
    }

    /// Whether a majority of a set that counts signed. `own` is what this voter signed, and needs
    /// no checking.
    pub(crate) fn check(
        &self,
        certificate: &Certificate,
        own: Option<&Ack>,
    ) -> Result<(), CertificateError> {
        let own = own.filter(|own| own.seen == certificate.seen).map(|own| (own.device, own.sig));
        let mut last = Ok(());
        for set in self.counted().iter().rev() {
            last = certificate.verify_except(&set.devices, &set.trusted, own.as_slice());
            if last.is_ok() {
                return last;
            }
        }
        last
    }

    /// Whether the control log knows such a membership.
    pub(crate) fn knows(&self, members: &Members) -> bool {
        let known = |ids: &BTreeSet<NodeId>| self.sets.iter().any(|set| set.ids == *ids);
        let voted = |id: &NodeId| self.sets.iter().any(|set| set.ids.contains(id));
        (1..=2).contains(&members.configs.len())
            && members.configs.iter().all(known)
            && members.nodes.iter().all(voted)
            && members.configs.iter().flatten().all(|id| members.nodes.contains(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;
    use rhizome_block::Codec;
    use rhizome_log::ChainPosition;

    fn set(devices: &[u8]) -> VoterSet {
        let cid = Cid::of(Codec::DagCbor, b"admitted");
        let admitted = devices.iter().map(|n| (DeviceId([*n; 32]), cid)).collect();
        VoterSet { admitted, trusted: BTreeSet::from([DeviceId([1; 32])]) }
    }

    fn voters(wanted: &[u8]) -> Voters {
        let identity = IdentityId(Cid::of(Codec::DagCbor, b"genesis"));
        Voters::new(identity, 1, &[], &set(wanted))
    }

    #[test]
    fn an_own_signature_goes_unchecked_for_its_own_position_and_name_only() {
        let voters = testing::voters(&[1, 2, 3]);
        let seen = |i| ChainPosition { g: 1, i, c: [7; 32] };
        let ack = |n, i| Ack::sign(&testing::signing_keys(n), seen(i));
        let holds = |i, of_first: Ack, of_second: Ack| {
            let acks =
                vec![(testing::device(1), of_first.sig), (testing::device(2), of_second.sig)];
            voters.check(&Certificate::new(seen(i), acks), Some(&ack(1, 5))).is_ok()
        };
        assert!(holds(5, ack(1, 5), ack(2, 5)));
        assert!(!holds(6, ack(1, 5), ack(2, 6)), "moved to another position");
        assert!(!holds(5, ack(1, 5), ack(1, 5)), "shown as another voter's");
        assert!(!holds(5, ack(3, 5), ack(2, 5)), "forged in this voter's name");
    }

    #[test]
    fn the_set_before_counts_until_the_group_has_changed_over() {
        let mut voters = voters(&[1, 2, 3]);
        let old = voters.wanted().ids.clone();
        voters.follow(&[set(&[1, 2, 3]), set(&[1, 2, 4])]);
        assert!(voters.node_of(&DeviceId([3; 32])).is_some());
        let ids = voters.wanted().ids.clone();
        let nodes = old.union(&ids).copied().collect();
        voters.note(&Members { configs: vec![old, ids.clone()], nodes });
        assert!(voters.node_of(&DeviceId([3; 32])).is_some());
        voters.note(&Members { configs: vec![ids.clone()], nodes: ids });
        assert!(voters.node_of(&DeviceId([3; 32])).is_none());
    }

    #[test]
    fn whoever_is_in_the_group_counts_however_many_changes_are_wanted_since() {
        let mut voters = voters(&[1, 2, 3]);
        let ids = voters.wanted().ids.clone();
        voters.note(&Members { configs: vec![ids.clone()], nodes: ids });
        voters.follow(&[set(&[1, 2, 3]), set(&[1, 2, 4]), set(&[1, 2, 5])]);
        for n in 1..=5 {
            assert!(voters.node_of(&DeviceId([n; 32])).is_some(), "{n}");
        }
        let between = KnownSet::new(&voters.identity, 1, &set(&[1, 2, 4])).ids;
        let known = Members { configs: vec![between.clone()], nodes: between };
        assert!(voters.knows(&known), "the set between two that came at once is known");
        voters.follow(&[set(&[1, 2, 3])]);
        assert!(voters.knows(&known), "a decision that lost is remembered");
        assert_eq!(voters.wanted().devices, set(&[1, 2, 3]).devices());
    }

    #[test]
    fn a_membership_is_known_only_if_the_control_log_named_its_sets() {
        let mut voters = voters(&[1, 2, 3]);
        let old = voters.wanted().ids.clone();
        voters.follow(&[set(&[1, 2, 4])]);
        let new = voters.wanted().ids.clone();
        let nodes: BTreeSet<_> = old.union(&new).copied().collect();
        assert!(voters.knows(&Members { configs: vec![old.clone(), new], nodes: nodes.clone() }));
        let one = BTreeSet::from([*old.first().unwrap()]);
        assert!(!voters.knows(&Members { configs: vec![one], nodes: nodes.clone() }));
        assert!(!voters.knows(&Members { configs: vec![], nodes: nodes.clone() }));
        assert!(!voters.knows(&Members { configs: vec![old.clone()], nodes: BTreeSet::new() }));
        let stranger = nodes.into_iter().chain([NodeId([9; 32])]).collect();
        assert!(!voters.knows(&Members { configs: vec![old], nodes: stranger }));
    }
}
