//! Sets of blocks that are kept together: attachments and snapshots.
//!
//! A device offers its sets; the peer says which blocks it lacks, stores them, and acknowledges the
//! whole set once all of it is durable.
//!
//! In this folder:
//!
//! - `fetch`: who is asked for which blocks of a set
//! - `manifest`: the signed list of a set
//! - `offers`: which sets a peer is offered, and when
//! - `remote`: sets that cloud peers keep and this device does not
//! - `tree`: the block list of a large manifest

pub(crate) mod fetch;
pub(crate) mod manifest;
pub(crate) mod offers;
pub(crate) mod remote;
pub(crate) mod tree;

use crate::access::{Access, ReplicaError};
use crate::input::{CloseReason, Effect, Ticket};
use crate::peers::message::Message;
use crate::peers::support::Feature;
use crate::peers::transfer::{BYTES_SHIPPED, read_or_report};
use crate::pins::fetch::Fetch;
use crate::pins::manifest::{Manifest, ManifestError, PIN_BLOCKS_MAX, PinPurpose};
use crate::pins::tree::ManifestNode;
use crate::replica::Replica;
use crate::rows::{self, BlockRow, space};
use crate::stage::Staged;
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid, Codec, Gather};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_log::{ChainPosition, Overlay};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Most blocks asked for in one message.
pub const WANT_MAX: usize = 256;

/// Most sets that a host believes a peer to keep, besides those that are here.
pub(crate) const KEPT_MAX: usize = 1 << 17;

/// Most blocks the layer above may wait for.
pub(crate) const WANTED_MAX: usize = 65_536;

/// Blocks with the manifest that lists them, ready to be kept.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PinSet {
    /// What the set is for.
    pub purpose: PinPurpose,
    /// The place at which a checkpoint was cut: the order may have gone on while it was sealed.
    pub cut_at: Option<ChainPosition>,
    /// Where reading starts, sealed for devices.
    pub root: Vec<u8>,
    /// All blocks of the set, also those already stored.
    pub cids: Vec<Cid>,
    /// Those that may be missing here.
    pub blocks: Vec<Block>,
}

impl PinSet {
    /// The set of an attachment: where reading starts, its document says.
    #[must_use]
    pub const fn attachment(cids: Vec<Cid>, blocks: Vec<Block>) -> Self {
        Self { purpose: PinPurpose::Attachment, cut_at: None, root: Vec::new(), cids, blocks }
    }

    /// Whether a flat manifest is sure to list it. One for which that is not sure may still fit.
    #[must_use]
    pub const fn surely_fits(&self) -> bool {
        /// Bytes of a link in DAG-CBOR, and more than all else in a manifest but its root.
        const LINK: usize = 41;
        const REST: usize = 1024;
        self.cids.len() <= PIN_BLOCKS_MAX
            && self.cids.len() * LINK + self.root.len() + REST <= BLOCK_BYTES_READ_MAX
    }
}

impl Replica {
    /// Keeps a set made on this device.
    pub(crate) fn pin(
        &mut self,
        access: &mut Access<'_, '_>,
        ticket: Ticket,
        set: PinSet,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if !self.may_author_set(&self.device(), set.purpose) {
            let refused = match set.purpose {
                PinPurpose::Attachment => crate::CommandError::ReadOnly,
                _ => rhizome_identity::SpaceRule::NotOwner.into(),
            };
            effects.push(Effect::Rejected(ticket, refused));
            return Ok(());
        }
        if !is_whole(access, &set)? {
            effects.push(Effect::Rejected(ticket, crate::CommandError::BlocksDropped));
            return Ok(());
        }
        let blocks = set.cids.len();
        let seen = set.cut_at.unwrap_or(self.order.applied);
        let mut manifest = Manifest::new(set.purpose, seen, set.cids, set.root);
        let may_split = self.all_support(Feature::ManifestTree);
        let added = if may_split { manifest.split_if_large() } else { Vec::new() };
        let (links, manifest) = (manifest.blocks.len(), manifest.sign(self.keys.signing()));
        if links > PIN_BLOCKS_MAX || manifest.bytes.len() > BLOCK_BYTES_READ_MAX {
            let refused = crate::CommandError::TooManyBlocks { blocks };
            effects.push(Effect::Rejected(ticket, refused));
            return Ok(());
        }
        for block in set.blocks.into_iter().chain(added) {
            self.store_block(access, block)?;
        }
        self.stage_manifest(manifest, Some(ticket));
        Ok(())
    }

    /// Keeps blocks whose manifest comes later, or is among them.
    pub(crate) fn keep(
        &mut self,
        access: &Access<'_, '_>,
        ticket: Ticket,
        blocks: Vec<Block>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        for block in blocks.into_iter().filter(Block::holds) {
            if block.cid.codec() == Codec::Raw || ManifestNode::read(&block.bytes).is_some() {
                self.store_block(access, block)?;
            } else if Manifest::read(&block.bytes).is_ok()
                && access.index.get(&rows::pin_key(&block.cid))?.is_none()
            {
                self.stage_manifest(block, None);
            }
        }
        if self.staged.is_empty() {
            effects.push(Effect::Done(ticket, crate::Outcome::Unchanged));
        } else {
            self.staged.push(Staged::Command(ticket, crate::Outcome::Unchanged));
        }
        Ok(())
    }

    /// Stores a block unless it is whole here. Whoever has its bytes in hand repairs it.
    fn store_block(&mut self, access: &Access<'_, '_>, block: Block) -> Result<(), ReplicaError> {
        let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&block.cid))?;
        match row {
            None => self.stage_block(block),
            Some(row) if read_or_report(access, row.location, &block.cid)?.is_none() => {
                self.stage_copy_of(block, row.location.into());
            }
            Some(_) => {}
        }
        Ok(())
    }

    fn stage_manifest(&mut self, block: Block, ticket: Option<Ticket>) {
        let (manifest, bytes) = (block.cid, block.bytes.clone());
        self.blocks.push(block);
        self.staged.push(Staged::Pin { manifest, bytes, ticket });
    }

    pub(crate) fn pins_held(&self, access: &Access<'_, '_>) -> Result<Vec<Cid>, ReplicaError> {
        let mut held = Vec::new();
        access.index.scan_prefix(&[space::PIN], &mut |key, _| {
            held.extend(Cid::from_bytes(&key[1..]).ok());
            ControlFlow::Continue(())
        })?;
        Ok(held)
    }

    pub(crate) fn manifests(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Vec<(Cid, Vec<u8>)>, ReplicaError> {
        let mut found = Vec::new();
        access.index.scan_prefix(&[space::PIN], &mut |key, bytes| {
            if let Ok(cid) = Cid::from_bytes(&key[1..]) {
                found.push((cid, bytes.to_vec()));
            }
            ControlFlow::Continue(())
        })?;
        Ok(found)
    }

    pub(crate) fn is_cloud_peer(&self, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        device.is_some_and(|one| one.certificate.body().kind == DeviceKind::CloudPeer)
    }

    /// Whether this is or was a device, and holds no keys.
    pub(crate) fn is_keyless(&self, device: &DeviceId) -> bool {
        self.control.state().device(device).is_some_and(|one| !one.holds_keys())
    }

    /// A peer has a set.
    pub(crate) fn offered(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        bytes: &[u8],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let block = Block { cid: manifest_cid(bytes), bytes: bytes.to_vec() };
        let state = self.control.state();
        // Its maker may be unknown since the identity came back from an older copy: whoever holds
        // keys vouches for that.
        let holds_keys = |device: &DeviceId| {
            let known = state.device(device).filter(|one| one.is_live());
            known.is_some_and(rhizome_identity::Device::holds_keys)
        };
        let manifest = match Manifest::read(bytes) {
            // A cloud peer makes no sets.
            Ok(manifest) if self.is_keyless(&manifest.author) => return Ok(()),
            Ok(manifest) if self.space_refuses_set(&device, &manifest) => {
                self.retry_after_control.insert(device);
                return Ok(());
            }
            Ok(manifest) if state.device(&manifest.author).is_some() => manifest,
            Ok(manifest) if holds_keys(&device) => manifest,
            Ok(_) => {
                self.retry_after_control.insert(device);
                return Ok(());
            }
            Err(ManifestError::Version { version }) => {
                // A peer that runs a newer program does nothing wrong; its set waits for ours.
                tracing::warn!(peer = %device.short(), version,
                    "peer offered a pin set with an unsupported version");
                return Ok(());
            }
            _ => {
                effects.push(Effect::Close(device, CloseReason::Misbehaved));
                return Ok(());
            }
        };
        if access.index.get(&rows::pin_key(&block.cid))?.is_some() {
            effects.push(Effect::Send(device, Message::Kept { pins: vec![block.cid] }));
            return Ok(());
        }
        // An older build would wait for an acknowledgement forever.
        if self.is_released(&block.cid) && self.supports(&device, crate::Feature::Release) {
            return Ok(());
        }
        if self.keys.can_read() && manifest.purpose == PinPurpose::Snapshot {
            return Ok(());
        }
        if !self.keys.can_read() {
            self.make_room_for_set();
        }
        self.fetch_set(access, device, block, &manifest, effects)
    }

    /// Fetches what is missing of a set from a peer that has it; others that have it may help.
    pub(crate) fn fetch_set(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        block: Block,
        manifest: &Manifest,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let set = block.cid;
        if !self.fetching.contains_key(&set) {
            let mut fetch = Fetch::new(block.bytes.clone(), manifest.is_tree());
            fetch.add(access, &manifest.links())?;
            if fetch.awaited() == 0 {
                self.stage_manifest(block, None);
                return Ok(());
            }
            self.fetching.insert(set, fetch);
        }
        self.add_holder(&set, device, effects);
        Ok(())
    }

    /// The layer above wants blocks: ask every peer that may have them.
    pub(crate) fn want(
        &mut self,
        access: &Access<'_, '_>,
        cids: Vec<Cid>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let mut here = Vec::new();
        let mut missing = Vec::new();
        for cid in cids {
            if has_block(access, &cid)? || access.index.get(&rows::pin_key(&cid))?.is_some() {
                here.push(cid);
            } else if self.wanted.len() < WANTED_MAX {
                self.wanted.insert(cid);
                missing.push(cid);
            }
        }
        if !here.is_empty() {
            effects.push(Effect::Arrived(here));
        }
        let peers = self.peers.iter().filter(|(_, peer)| peer.greeted).map(|(device, _)| *device);
        for device in peers {
            for cids in missing.chunks(WANT_MAX) {
                effects.push(Effect::Send(device, Message::WantBlocks { cids: cids.to_vec() }));
            }
        }
        Ok(())
    }

    /// Asks a peer for blocks to see whether it has them; those it lacks are never answered for.
    pub(crate) fn audit(&mut self, device: DeviceId, cids: Vec<Cid>, effects: &mut Vec<Effect>) {
        let Some(peer) = self.peers.get_mut(&device).filter(|peer| peer.greeted) else { return };
        peer.audited = cids.iter().copied().take(WANT_MAX).gather();
        effects.push(Effect::Send(device, Message::WantBlocks { cids }));
    }

    /// Asks a peer that just said hello for what is still wanted.
    pub(crate) fn want_again(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let cids: Vec<Cid> = self.wanted.iter().copied().take(WANT_MAX).collect();
        if !cids.is_empty() {
            effects.push(Effect::Send(device, Message::WantBlocks { cids }));
        }
    }

    pub(crate) fn send_blocks(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        cids: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (mut blocks, mut lacking) = (Vec::new(), Vec::new());
        let mut bytes = 0;
        let mut named = BTreeSet::new();
        for cid in cids.iter().take(WANT_MAX).filter(|cid| named.insert(**cid)) {
            let Some(block) = self.block(access, cid)? else {
                lacking.push(*cid);
                continue;
            };
            bytes += block.len();
            blocks.push((*cid, ByteBuf::from(block)));
            if bytes >= BYTES_SHIPPED {
                let blocks = std::mem::take(&mut blocks);
                effects.push(Effect::Send(device, Message::Blocks { blocks }));
                bytes = 0;
            }
        }
        if !blocks.is_empty() {
            effects.push(Effect::Send(device, Message::Blocks { blocks }));
        }
        if lacking.is_empty() {
            return Ok(());
        }
        self.withdraw_offers(access, device, &lacking, effects)
    }

    /// Reads a stored block or manifest.
    pub fn block(
        &self,
        access: &Access<'_, '_>,
        cid: &Cid,
    ) -> Result<Option<Vec<u8>>, ReplicaError> {
        if let Some(manifest) = access.index.get(&rows::pin_key(cid))? {
            return Ok(Some(manifest));
        }
        let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(cid))?;
        match row {
            Some(row) => read_or_report(access, row.location, cid),
            None => Ok(None),
        }
    }

    /// Completes a checkpoint's manifest from the blocks here; see [`Manifest::with_root`].
    ///
    /// # Errors
    ///
    /// Fails if the index or the disk is unreadable.
    pub fn with_root(
        &self,
        access: &Access<'_, '_>,
        manifest: Manifest,
    ) -> Result<Manifest, ReplicaError> {
        manifest.with_root(&mut |cid| self.block(access, cid))
    }

    /// Whether `device` is known to support the version of `manifest`.
    #[must_use]
    pub fn can_send_manifest(&self, device: &DeviceId, manifest: &Manifest) -> bool {
        !manifest.is_tree() || self.supports(device, Feature::ManifestTree)
    }

    pub(crate) fn take_blocks(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        blocks: Vec<(Cid, ByteBuf)>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if blocks.is_empty() {
            self.doubt_holder(&device, effects);
        }
        self.note_pace(&device, &blocks);
        let mut had = Vec::new();
        for (cid, bytes) in blocks {
            let block = Block { cid, bytes: bytes.into_vec() };
            if block.bytes.len() > BLOCK_BYTES_READ_MAX || !block.holds() {
                effects.push(Effect::Close(device, CloseReason::Misbehaved));
                return Ok(());
            }
            if self.peers.get_mut(&device).is_some_and(|peer| peer.audited.remove(&cid)) {
                had.push(cid);
            }
            if cid.codec() == Codec::DagCbor {
                self.take_node(access, &block)?;
            }
            let mut expected = self.wanted.contains(&cid);
            for fetch in self.fetching.values_mut() {
                expected |= fetch.came(&cid);
            }
            if !expected && self.take_list(access, device, &block)? {
                continue;
            }
            if expected && cid.codec() == Codec::Raw && !has_block(access, &cid)? {
                self.stage_block(block);
            }
        }
        if !had.is_empty() {
            effects.push(Effect::Audited(device, had));
        }
        self.finish_fetches();
        self.ask_for_blocks(device, effects);
        Ok(())
    }

    /// A peer acknowledges whole sets.
    pub(crate) fn peer_kept(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        pins: Vec<Cid>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.learn_sets(access, device, &pins, effects)?;
        if let Some(peer) = self.peers.get_mut(&device) {
            for pin in pins {
                let has_room = self.keys.can_read() || peer.kept.len() < KEPT_MAX;
                if has_room || access.index.get(&rows::pin_key(&pin))?.is_some() {
                    peer.kept.insert(pin);
                }
            }
        }
        self.offer(access, device, &[], effects)
    }

    /// Which peers acknowledged which sets, and what the sets are for: those kept here, and
    /// checkpoints that only cloud peers keep.
    pub fn pins(&self, access: &Access<'_, '_>) -> Result<KnownSets, ReplicaError> {
        known_sets(access.index)
    }
}

/// Sets by the names of their manifests, each with the peers that acknowledged it.
pub type KnownSets = BTreeMap<Cid, (Manifest, BTreeSet<DeviceId>)>;

/// [`Replica::pins`] from the index alone: it reads a manifest for each attachment, which no write
/// need wait for.
pub fn known_sets(index: &Overlay<'_>) -> Result<KnownSets, ReplicaError> {
    let mut sets = KnownSets::new();
    for space in [space::PIN, space::LISTED] {
        index.scan_prefix(&[space], &mut |key, bytes| {
            let set = Cid::from_bytes(&key[1..]).ok().zip(Manifest::of_row(bytes));
            sets.extend(set.map(|(cid, manifest)| (cid, (manifest, BTreeSet::new()))));
            ControlFlow::Continue(())
        })?;
    }
    index.scan_prefix(&[space::KEPT], &mut |key, _| {
        let parsed = key[1..]
            .split_first_chunk::<32>()
            .and_then(|(device, cid)| Some((DeviceId(*device), Cid::from_bytes(cid).ok()?)));
        if let Some((device, cid)) = parsed
            && let Some((_, holders)) = sets.get_mut(&cid)
        {
            holders.insert(device);
        }
        ControlFlow::Continue(())
    })?;
    Ok(sets)
}

fn manifest_cid(bytes: &[u8]) -> Cid {
    Cid::of(rhizome_block::Codec::DagCbor, bytes)
}

/// Whether the blocks that were kept beforehand are here still: no manifest has protected them.
fn is_whole(access: &Access<'_, '_>, set: &PinSet) -> Result<bool, ReplicaError> {
    let brought: BTreeSet<Cid> = set.blocks.iter().map(|block| block.cid).gather();
    for cid in set.cids.iter().filter(|cid| !brought.contains(cid)) {
        if !has_block(access, cid)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether a block of an attachment or a checkpoint is stored.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn has_block(access: &Access<'_, '_>, cid: &Cid) -> Result<bool, ReplicaError> {
    Ok(access.index.get(&rows::block_key(cid))?.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_identity::SigningKeys;

    #[test]
    fn the_largest_set_that_surely_fits_has_a_manifest_that_is_read() {
        let cids = vec![Cid::of(Codec::Raw, b"block"); PIN_BLOCKS_MAX];
        let mut set = PinSet::attachment(cids, Vec::new());
        while set.surely_fits() {
            set.root.push(0);
        }
        set.root.pop().expect("most blocks leave room for a root");
        let seen = ChainPosition { g: u64::MAX, i: u64::MAX, c: [0; 32] };
        let manifest = Manifest::new(set.purpose, seen, set.cids, set.root);
        Manifest::read(&manifest.sign(&SigningKeys::from_secret([1; 32])).bytes).unwrap();
    }
}
