//! Requests for single blocks. Each goes to one peer at a time, so that a block is downloaded once.
//!
//! A peer that lacks a block responds with [`Message::Lacks`], and the next one is asked. An older
//! peer would not respond, so it is asked together with the next.

use crate::pins::cache::HAS_CACHE;
use crate::{Effect, Membership, Message, Peers, WANT_MAX};
use rhizome_block::Cid;
use rhizome_identity::{DeviceId, DeviceKind};
use std::collections::BTreeMap;

/// The peer from which each block is expected.
#[derive(Clone, Default)]
pub(crate) struct Requests(BTreeMap<Cid, DeviceId>);

impl Requests {
    pub(crate) fn contains(&self, cid: &Cid) -> bool {
        self.0.contains_key(cid)
    }

    pub(super) fn finish(&mut self, cid: &Cid) {
        if HAS_CACHE {
            self.0.remove(cid);
        }
    }

    /// Requests blocks. Repeating an outstanding request sends it to every other peer.
    pub(super) fn send(
        &mut self,
        members: &Membership,
        peers: &Peers,
        cids: &[Cid],
        effects: &mut Vec<Effect>,
    ) {
        for peer in peers.greeted() {
            let is_overdue =
                |cid: &&Cid| !HAS_CACHE || self.0.get(cid).is_some_and(|asked| *asked != peer);
            want(peer, &Vec::from_iter(cids.iter().filter(is_overdue).copied()), effects);
        }
        if HAS_CACHE {
            let new = Vec::from_iter(cids.iter().copied().filter(|cid| !self.contains(cid)));
            self.send_to(ranked(members, peers).first(), &new, effects);
        }
    }

    /// Requests from `peer` those of the blocks that are expected from no other.
    pub(super) fn send_idle(
        &mut self,
        peer: DeviceId,
        cids: impl Iterator<Item = Cid>,
        effects: &mut Vec<Effect>,
    ) {
        let cids = Vec::from_iter(cids.filter(|cid| !self.contains(cid)));
        self.0.extend(cids.iter().map(|cid| (*cid, peer)));
        want(peer, &cids, effects);
    }

    /// Asks the next peer for the blocks that `peer` lacks.
    pub(crate) fn note_lacking(
        &mut self,
        members: &Membership,
        peers: &Peers,
        peer: DeviceId,
        mut cids: Vec<Cid>,
        effects: &mut Vec<Effect>,
    ) {
        cids.retain(|cid| self.0.get(cid) == Some(&peer) && self.0.remove(cid).is_some());
        let next = ranked(members, peers).into_iter().skip_while(|one| *one != peer).nth(1);
        self.send_to(next.as_ref(), &cids, effects);
    }

    /// Asks other peers for the blocks that were expected from a disconnected or stalled one.
    pub(crate) fn note_gone(
        &mut self,
        members: &Membership,
        peers: &Peers,
        gone: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        if HAS_CACHE {
            let cids = Vec::from_iter(self.0.extract_if(.., |_, it| *it == gone).map(|it| it.0));
            self.send_to(ranked(members, peers).first(), &cids, effects);
        }
    }

    fn send_to(&mut self, peer: Option<&DeviceId>, cids: &[Cid], effects: &mut Vec<Effect>) {
        if let Some(peer) = peer {
            want(*peer, cids, effects);
            self.0.extend(cids.iter().map(|cid| (*cid, *peer)));
        }
    }
}

/// The connected peers, those that keep everything first.
fn ranked(members: &Membership, peers: &Peers) -> Vec<DeviceId> {
    let mut ranked = peers.greeted();
    ranked.sort_by_key(|peer| {
        let rank = match members.state().device(peer).map(|one| one.certificate.body().kind) {
            Some(DeviceKind::HomeServer) => 0,
            Some(DeviceKind::CloudPeer) => 1,
            Some(DeviceKind::Browser) | None => 3,
            Some(_) => 2,
        };
        (peers.get(peer).is_some_and(|one| one.is_stalled), rank)
    });
    ranked
}

fn want(peer: DeviceId, cids: &[Cid], effects: &mut Vec<Effect>) {
    for cids in cids.chunks(WANT_MAX) {
        effects.push(Effect::Send(peer, Message::WantBlocks { cids: cids.to_vec() }));
    }
}
