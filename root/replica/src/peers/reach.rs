//! Which devices are reached through which peer.
//!
//! Peers pass events and the order on, so a device behind a router needs no link of its own to
//! those that decide. But it must know whether they are there, or it would refuse a transaction
//! that can be confirmed. So each device tells its peers whom it is connected to.
//!
//! Only what a cloud peer tells is told further, and a cloud peer is told nothing: no word goes in
//! a circle, and a host does not learn who meets whom at home. It is a peer's word, and proves
//! nothing: it never says that anything is held or confirmed.

use crate::input::Effect;
use crate::peers::Peer;
use crate::peers::message::Message;
use crate::replica::Replica;
use rhizome_block::Gather;
use rhizome_identity::{Device, DeviceId};
use rhizome_log::ChainPosition;
use std::collections::{BTreeMap, BTreeSet};

/// Most devices that count of one message.
const REACHED_MAX: usize = 256;

impl Replica {
    /// A peer says whom it reaches now.
    pub(crate) fn reach_said(
        &mut self,
        device: DeviceId,
        reached: Vec<DeviceId>,
        order: u64,
        effects: &mut Vec<Effect>,
    ) {
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.reaches = reached.into_iter().take(REACHED_MAX).gather();
            peer.reached_order = order;
            self.tell_reach(effects);
        }
    }

    /// Events are refused here from now on, so nobody is reached through this device.
    pub(crate) fn note_no_room(&mut self, effects: &mut Vec<Effect>) {
        self.has_no_room = true;
        self.tell_reach(effects);
    }

    /// Tells whom this device reaches to each peer that holds keys, if that is news to it.
    pub(crate) fn tell_reach(&mut self, effects: &mut Vec<Effect>) {
        let (reached, order) = self.reached_for_others();
        for device in self.greeted() {
            let is_told = self.is_trusted(&device);
            let Some(peer) = self.peers.get_mut(&device).filter(|_| is_told) else { continue };
            let others = reached.iter().filter(|other| **other != device);
            let devices: Vec<DeviceId> = others.copied().collect();
            // Who waits for more of the order than is to come would never be current.
            if peer.reach_told != devices || peer.reached_order_told > order {
                peer.reached_order_told = order;
                peer.reach_told.clone_from(&devices);
                effects.push(Effect::Send(device, Message::Reach { devices, order }));
            }
        }
    }

    /// Whether the order has come, since `before`, as far as a peer held it at its hello.
    pub(crate) fn has_caught_up(&self, before: ChainPosition) -> bool {
        let news = before.i + 1..=self.order.end.i;
        self.peers.values().any(|peer| news.contains(&peer.order_end.i))
    }

    /// Who is reached, and how far the order goes there. A peer counts only once this device has
    /// caught up with it: who is told of a voter takes what it gets here for the newest.
    fn reached_for_others(&self) -> (BTreeSet<DeviceId>, u64) {
        let is_met = |peer: &Peer| peer.greeted && peer.order_end.i <= self.order.end.i;
        let (mut reached, mut order) = (BTreeSet::new(), self.order.end.i);
        for (device, peer) in self.peers.iter().filter(|(_, peer)| is_met(peer)) {
            reached.insert(*device);
            if !self.is_trusted(device) {
                reached.extend(&peer.reaches);
                order = order.max(peer.reached_order);
            }
        }
        let belongs = |device: &DeviceId| self.control.state().is_live(device);
        reached.retain(|device| !self.has_no_room && *device != self.device() && belongs(device));
        (reached, order)
    }

    /// Whether a device belongs, and holds keys.
    pub(crate) fn is_trusted(&self, device: &DeviceId) -> bool {
        self.control.state().device(device).is_some_and(|one| one.is_live() && one.holds_keys())
    }

    /// The peers that say that they reach a device.
    fn relays_to(&self, device: DeviceId) -> impl Iterator<Item = &DeviceId> {
        let reaches = move |peer: &Peer| peer.greeted && peer.reaches.contains(&device);
        self.peers.iter().filter(move |(_, peer)| reaches(peer)).map(|(relay, _)| relay)
    }

    /// Devices that are reached only through a peer, each with such a peer: a voter, if one does.
    #[must_use]
    pub fn relayed(&self) -> BTreeMap<DeviceId, DeviceId> {
        let state = self.control.state();
        let is_far = |(id, one): &(DeviceId, &Device)| one.is_live() && !self.is_near(id);
        let relay = |(device, _)| {
            let relays = self.relays_to(device);
            Some((device, *relays.min_by_key(|relay| !state.voters().contains(relay))?))
        };
        state.devices().filter(is_far).filter_map(relay).gather()
    }

    /// Whether it is this device, or one that said hello here.
    fn is_near(&self, device: &DeviceId) -> bool {
        *device == self.device() || self.peers.get(device).is_some_and(|peer| peer.greeted)
    }

    /// Whether this device votes, or is told by a voter itself whom that reaches.
    pub(crate) fn hears_whom_voters_reach(&self) -> bool {
        let (me, voters) = (self.device(), self.control.committed_state().voters());
        voters.contains(&me) || self.is_trusted(&me) && voters.iter().any(|one| self.is_near(one))
    }

    /// Whether a voter is within reach. Nobody passes on what voters say to each other: so one of
    /// them reaches another only through a third, which can lead both.
    #[must_use]
    pub fn reaches_voter(&self, voter: &DeviceId) -> bool {
        let voters = self.control.committed_state().voters();
        let serves = |relay: &DeviceId| voters.contains(relay) || !voters.contains(&self.device());
        self.is_near(voter) || self.relays_to(*voter).any(serves)
    }
}
