//! Offering a peer the pin sets that it lacks: each once, and no faster than it can fetch them.
//!
//! A hello lists the peer's sets. After that only changes are examined, so the cost per set does
//! not depend on their number.

use crate::pins::cache::HAS_CACHE;
use crate::pins::remote::learn_sets;
use crate::pins::{KEPT_MAX, pins_held};
use crate::{
    Io, Manifest, Membership, Message, Peers, PinPurpose, Releases, ReplicaKeys, Result, rows,
};
use rhizome_block::Cid;
use rhizome_identity::{DeviceId, DeviceKind};
use std::collections::BTreeSet;
use std::sync::Arc;

/// This many offers may be unacknowledged, whatever their size.
const SETS_AT_ONCE: usize = 4;

/// More may be, up to this many blocks in total. A block can have a mebibyte, and stays in memory
/// while it is in flight.
const BLOCKS_AT_ONCE: usize = 64;

/// Most sets, and most logs, that one message names: a frame carries 4 MiB, a set takes some 41
/// bytes and a log 70.
pub(crate) const NAMES_MAX: usize = 32_768;

/// The offers to one peer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Offers {
    /// Sets that it may lack; the last is next.
    waiting: Vec<Cid>,
    /// Those that it was offered and has not acknowledged, and how many blocks each has.
    open: Vec<(Cid, usize)>,
    /// The sets held here that it has declined since its last hello.
    declined: BTreeSet<Cid>,
    /// The others that it declined in a comparison of digests, sorted.
    listed: Option<Arc<[Cid]>>,
}

impl Offers {
    pub(crate) fn listed(&self) -> Option<Arc<[Cid]>> {
        self.listed.clone()
    }

    /// Whether the peer has declined sets, and has all others.
    pub(crate) fn is_rest_declined(&self) -> bool {
        !self.declined.is_empty() && self.open.is_empty()
    }

    fn has_room_for(&self, blocks: usize) -> bool {
        self.open.len() < SETS_AT_ONCE
            || self.open.iter().map(|(_, blocks)| blocks).sum::<usize>() + blocks <= BLOCKS_AT_ONCE
    }
}

impl Peers {
    /// Restarts the offers to a peer that has sent a hello. After a comparison of digests, the sets
    /// that it has `declined` are known, and it needs no list of ours.
    pub(crate) fn offer_all(
        &mut self,
        members: &Membership,
        releases: &Releases,
        io: &mut Io,
        device: DeviceId,
        declined: Option<Vec<Cid>>,
    ) -> Result<()> {
        let (mut held, mut offers) = (pins_held(io.access)?, Offers::default());
        if let Some(declined) = declined.filter(|_| HAS_CACHE) {
            let is_declined = |set: &mut Cid| declined.binary_search(set).is_ok();
            offers.declined.extend(held.extract_if(.., is_declined));
            let is_listed = |set: &Cid| !offers.declined.contains(set);
            offers.listed = Some(declined.into_iter().filter(is_listed).collect());
        } else {
            // These did not fit into our hello.
            for pins in held.chunks(NAMES_MAX).skip(1) {
                io.send(device, Message::Kept { pins: pins.to_vec() });
            }
        }
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.offers = offers;
        }
        // Offered first, because a full host accepts no other set.
        held.extend(releases.retained_checkpoint(members));
        self.offer(members, releases, io, device, &held)
    }

    /// Forgets that a peer announced these sets on this connection, so that they can be offered.
    pub(crate) fn doubt_kept(&mut self, device: &DeviceId, sets: &[Cid]) {
        if let Some(peer) = self.peers.get_mut(device) {
            for set in sets {
                peer.kept.remove(set);
            }
        }
    }

    /// Queues these sets ahead of the waiting ones, and offers as many as the limits allow.
    pub(crate) fn offer(
        &mut self,
        members: &Membership,
        releases: &Releases,
        io: &mut Io,
        device: DeviceId,
        sets: &[Cid],
    ) -> Result<()> {
        let valid = releases.release_ids(members);
        let kind = members.state().device(&device).map(|one| one.certificate.body().kind);
        // A browser keeps everything in memory, and reads no attachments.
        let peer = self.peers.get_mut(&device).filter(|_| kind != Some(DeviceKind::Browser));
        let Some(peer) = peer.filter(|peer| peer.greeted) else { return Ok(()) };
        let wants_all = kind == Some(DeviceKind::CloudPeer);
        let (offers, kept) = (&mut peer.offers, &peer.kept);
        let declined = &offers.declined;
        let is_done = |cid: &Cid| {
            kept.contains(cid) || declined.contains(cid) || releases.any_names(&valid, cid)
        };
        offers.open.retain(|(cid, _)| !is_done(cid));
        offers.waiting.extend(sets.iter().filter(|cid| !kept.contains(cid)));
        while let Some(cid) = offers.waiting.pop() {
            if is_done(&cid) || offers.open.iter().any(|(open, _)| *open == cid) {
                continue;
            }
            let Some(bytes) = io.access.index.get(&rows::pin_key(&cid))? else { continue };
            let is_wanted = |list: &Manifest| wants_all || list.purpose == PinPurpose::Attachment;
            let Some(list) = Manifest::of_row(&bytes).filter(is_wanted) else { continue };
            let blocks = if list.is_tree() { BLOCKS_AT_ONCE } else { list.blocks.len().max(1) };
            if !offers.has_room_for(blocks) {
                offers.waiting.push(cid);
                break;
            }
            offers.open.push((cid, blocks));
            io.send(device, Message::Offer { manifest: bytes.into() });
        }
        Ok(())
    }

    /// Withdraws the offers of sets with blocks that the peer requested and that are missing or
    /// damaged here, so that neither the peer nor other offers wait for them.
    pub(crate) fn withdraw_offers(
        &mut self,
        members: &Membership,
        releases: &Releases,
        io: &mut Io,
        device: DeviceId,
        lacking: &[Cid],
    ) -> Result<()> {
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        let before = peer.offers.open.len();
        for (cid, blocks) in std::mem::take(&mut peer.offers.open) {
            let row = io.access.index.get(&rows::pin_key(&cid))?;
            let list = row.and_then(|bytes| Manifest::of_row(&bytes));
            let list = list.map(|list| list.all_blocks(io.access)).transpose()?;
            if list.is_some_and(|list| !list.blocks.iter().any(|block| lacking.contains(block))) {
                peer.offers.open.push((cid, blocks));
            }
        }
        if peer.offers.open.len() < before {
            io.send(device, Message::Blocks { blocks: Vec::new() });
        }
        self.offer(members, releases, io, device, &[])
    }

    /// Notes that a peer does not hold these sets, and wants no offers of them.
    pub(crate) fn peer_declined(
        &mut self,
        members: &Membership,
        releases: &Releases,
        io: &mut Io,
        device: DeviceId,
        sets: &[Cid],
    ) -> Result<()> {
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        for set in sets {
            peer.kept.remove(set);
            let key = rows::kept_key(&device, set);
            if io.access.index.get(&key)?.is_some() {
                io.access.index.remove(key);
            }
            let is_offered = peer.offers.open.iter().any(|(open, _)| open == set);
            if is_offered || io.access.index.get(&rows::pin_key(set))?.is_some() {
                peer.offers.declined.insert(*set);
            }
        }
        self.offer(members, releases, io, device, &[])
    }

    /// Handles a peer's acknowledgement of complete sets.
    pub(crate) fn peer_kept(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        releases: &Releases,
        io: &mut Io,
        device: DeviceId,
        pins: Vec<Cid>,
    ) -> Result<()> {
        learn_sets(keys, members, releases, io, device, &pins)?;
        if let Some(peer) = self.peers.get_mut(&device) {
            for pin in pins {
                let has_room = keys.can_read() || peer.kept.len() < KEPT_MAX;
                if has_room || io.access.index.get(&rows::pin_key(&pin))?.is_some() {
                    peer.kept.insert(pin);
                }
            }
        }
        self.offer(members, releases, io, device, &[])
    }
}
