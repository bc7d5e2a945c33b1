//! Offering a peer the sets that it lacks: each once, and no more at a time than it can fetch.
//!
//! A hello says what the peer holds. From then on only what changes is looked at, so a library of
//! any size costs the same for each of its pictures.

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::peers::message::Message;
use crate::peers::support::Feature;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows;
use rhizome_block::Cid;
use rhizome_identity::{DeviceId, DeviceKind};

/// So many sets may be offered and not acknowledged, however large they are.
const SETS_AT_ONCE: usize = 4;

/// More of them may, until they have so many blocks together. Each can be of a mebibyte, and is in
/// memory while it is on its way.
const BLOCKS_AT_ONCE: usize = 64;

/// Most sets, and most logs, that one message names: a frame carries 4 MiB, a set takes some 41
/// bytes and a log 70.
pub(crate) const NAMES_MAX: usize = 32_768;

/// What one peer is offered.
#[derive(Clone, Debug, Default)]
pub(crate) struct Offers {
    /// Sets that it may lack; the last is next.
    waiting: Vec<Cid>,
    /// Those that it was offered and has not acknowledged, and how many blocks each has.
    open: Vec<(Cid, usize)>,
}

impl Offers {
    fn has_room_for(&self, blocks: usize) -> bool {
        self.open.len() < SETS_AT_ONCE
            || self.open.iter().map(|(_, blocks)| blocks).sum::<usize>() + blocks <= BLOCKS_AT_ONCE
    }
}

impl Replica {
    /// Begins anew with a peer that said hello.
    pub(crate) fn offer_all(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let mut held = self.pins_held(access)?;
        // For these our own hello had no room.
        for pins in held.chunks(NAMES_MAX).skip(1) {
            effects.push(Effect::Send(device, Message::Kept { pins: pins.to_vec() }));
        }
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.offers = Offers::default();
        }
        // Offered first, because a full host accepts no other set.
        held.extend(self.retained_checkpoint());
        self.offer(access, device, &held, effects)
    }

    /// Offers a peer these sets before others that wait, and as many of those as there is room for.
    pub(crate) fn offer(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        sets: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let valid = self.release_ids();
        let kind = self.control.state().device(&device).map(|one| one.certificate.body().kind);
        let reads_trees = self.supports(&device, Feature::ManifestTree);
        // A page has all that it keeps in memory, and reads no attachments.
        let peer = self.peers.get_mut(&device).filter(|_| kind != Some(DeviceKind::Browser));
        let Some(peer) = peer.filter(|peer| peer.greeted) else { return Ok(()) };
        let wants_all = kind == Some(DeviceKind::CloudPeer);
        let (offers, kept) = (&mut peer.offers, &peer.kept);
        let is_done = |cid: &Cid| kept.contains(cid) || self.releases.any_names(&valid, cid);
        offers.open.retain(|(cid, _)| !is_done(cid));
        offers.waiting.extend(sets.iter().filter(|cid| !kept.contains(cid)));
        while let Some(cid) = offers.waiting.pop() {
            if is_done(&cid) || offers.open.iter().any(|(open, _)| *open == cid) {
                continue;
            }
            let Some(bytes) = access.index.get(&rows::pin_key(&cid))? else { continue };
            let is_wanted = |list: &Manifest| wants_all || list.purpose == PinPurpose::Attachment;
            let Some(list) = Manifest::of_row(&bytes).filter(is_wanted) else { continue };
            if list.is_tree() && !reads_trees {
                continue;
            }
            let blocks = if list.is_tree() { BLOCKS_AT_ONCE } else { list.blocks.len().max(1) };
            if !offers.has_room_for(blocks) {
                offers.waiting.push(cid);
                break;
            }
            offers.open.push((cid, blocks));
            effects.push(Effect::Send(device, Message::Offer { manifest: bytes.into() }));
        }
        Ok(())
    }

    /// A peer asked for blocks that are not whole here. It will not acknowledge the sets that have
    /// them, and others need not wait for that; nor is it to wait for those blocks.
    pub(crate) fn withdraw_offers(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        lacking: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        let before = peer.offers.open.len();
        for (cid, blocks) in std::mem::take(&mut peer.offers.open) {
            let row = access.index.get(&rows::pin_key(&cid))?;
            let list = row.and_then(|bytes| Manifest::of_row(&bytes));
            let list = list.map(|list| list.all_blocks(access)).transpose()?;
            if list.is_some_and(|list| !list.blocks.iter().any(|block| lacking.contains(block))) {
                peer.offers.open.push((cid, blocks));
            }
        }
        if peer.offers.open.len() < before {
            effects.push(Effect::Send(device, Message::Blocks { blocks: Vec::new() }));
        }
        self.offer(access, device, &[], effects)
    }
}
