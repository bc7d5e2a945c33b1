//! Sets of blocks that are kept together: attachments and snapshots.
//!
//! A device offers its sets; the peer says which blocks it lacks, stores them, and acknowledges the
//! whole set once all of it is durable.
//!
//! In this folder:
//!
//! - `cache`: file sets that a pod fetches on demand
//! - `fetch`: who is asked for which blocks of a set
//! - `manifest`: the signed list of a set
//! - `remote`: sets that cloud peers keep and this device does not
//! - `requests`: which peer is asked for a single block
//! - `tree`: the block list of a large manifest

pub(crate) mod cache;
pub(crate) mod fetch;
pub(crate) mod manifest;
pub(crate) mod remote;
mod requests;
pub(crate) mod tree;

use crate::damage::repair::stage_copy_of;
use crate::logs::read::{BYTES_SHIPPED, read_or_report};
use crate::pins::cache::HAS_CACHE;
use crate::pins::fetch::Fetch;
use crate::pins::remote::take_list;
use crate::pins::requests::Requests;
use crate::rows::{self, BlockRow, space};
use crate::{
    Access, Batch, CloseReason, Effect, Io, Manifest, ManifestNode, Membership, Message, Outcome,
    PIN_BLOCKS_MAX, Peers, PinPurpose, Releases, Result, Ticket,
};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid, Codec};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Overlay};
use serde_bytes::ByteBuf;
use std::collections::btree_map::Entry;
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

    /// The set for the contents of one synced file; see [`Manifest::is_file_set`].
    #[must_use]
    pub fn files(cids: Vec<Cid>, blocks: Vec<Block>) -> Self {
        Self { root: manifest::FILE_SET_MARKER.to_vec(), ..Self::attachment(cids, blocks) }
    }

    /// The set for synced files of one block each; see [`Manifest::has_small_files`].
    #[must_use]
    pub fn small_files(cids: Vec<Cid>, blocks: Vec<Block>) -> Self {
        Self { root: manifest::SMALL_FILES_MARKER.to_vec(), ..Self::attachment(cids, blocks) }
    }

    /// States the total size of a new file set's blocks, so that a host can tell whether it fits.
    /// Other sets stay as they are.
    pub fn state_bytes(&mut self, bytes: u64) {
        let markers = [manifest::FILE_SET_MARKER, manifest::SMALL_FILES_MARKER];
        if markers.contains(&self.root.as_slice()) {
            self.root.extend_from_slice(format!(":{bytes}").as_bytes());
        }
    }

    /// A set with the kind and the block list of an attachment's manifest, to be signed again.
    #[must_use]
    pub fn like(manifest: &Manifest) -> Self {
        let set = Self::attachment(manifest.blocks.clone(), Vec::new());
        Self { root: manifest.marker().to_vec(), ..set }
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

/// The blocks that this replica is fetching.
#[derive(Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Transfers {
    /// Single blocks that the engine waits for.
    wanted: BTreeSet<Cid>,
    /// Pin sets, by manifest.
    fetching: BTreeMap<Cid, Fetch>,
    /// The outstanding requests for `wanted` blocks.
    requests: Requests,
    /// Whether offered file sets are listed instead of fetched.
    is_on_demand: bool,
}

impl Transfers {
    #[cfg(test)]
    pub(crate) fn set_count(&self) -> usize {
        self.fetching.len()
    }

    pub(crate) fn wanted_count(&self) -> usize {
        self.wanted.len()
    }

    pub(crate) const fn requests(&mut self) -> &mut Requests {
        &mut self.requests
    }

    pub(crate) fn is_requested(&self, cid: &Cid) -> bool {
        self.requests.contains(cid)
    }

    /// Returns whether the engine was waiting for this block.
    pub(crate) fn note_arrived(&mut self, cid: &Cid) -> bool {
        self.requests.finish(cid);
        self.wanted.remove(cid)
    }

    pub(crate) fn cancel_fetch(&mut self, manifest: &Cid) {
        self.fetching.remove(manifest);
    }

    /// Fetches a set's missing blocks from a peer that has it. Other holders may help.
    pub(crate) fn fetch_set(
        &mut self,
        peers: &Peers,
        batch: &mut Batch,
        io: &mut Io,
        device: DeviceId,
        block: Block,
        manifest: &Manifest,
    ) -> Result<()> {
        let set = block.cid;
        if let Entry::Vacant(vacant) = self.fetching.entry(set) {
            let mut fetch = Fetch::new(block.bytes.clone(), manifest.is_tree());
            fetch.add(io.access, &manifest.links())?;
            if fetch.awaited() == 0 {
                batch.stage_manifest(block, None);
                return Ok(());
            }
            vacant.insert(fetch);
        }
        self.add_holder(peers, &set, device, io.effects);
        Ok(())
    }

    /// Requests blocks for the engine.
    pub(crate) fn request_blocks(
        &mut self,
        members: &Membership,
        peers: &Peers,
        io: &mut Io,
        cids: Vec<Cid>,
    ) -> Result<()> {
        if HAS_CACHE && self.wanted.len() + cids.len() > WANTED_MAX {
            // Blocks that no peer has must not crowd out the others.
            self.wanted.retain(|cid| self.requests.contains(cid));
        }
        let mut here = Vec::new();
        let mut missing = Vec::new();
        for cid in cids {
            if has_block(io.access, &cid)? || io.access.index.get(&rows::pin_key(&cid))?.is_some() {
                here.push(cid);
            } else if self.wanted.len() < WANTED_MAX {
                self.wanted.insert(cid);
                missing.push(cid);
            }
        }
        if !here.is_empty() {
            io.effects.push(Effect::Arrived(here));
        }
        self.requests.send(members, peers, &missing, io.effects);
        Ok(())
    }

    /// Requests the blocks that are still wanted from a peer that has just connected.
    pub(crate) fn want_again(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let cids: Vec<Cid> = self.wanted.iter().copied().take(WANT_MAX).collect();
        if HAS_CACHE {
            self.requests.send_idle(device, cids.into_iter(), effects);
        } else if !cids.is_empty() {
            effects.push(Effect::Send(device, Message::WantBlocks { cids }));
        }
    }

    pub(crate) fn take_blocks(
        &mut self,
        members: &Membership,
        peers: &mut Peers,
        batch: &mut Batch,
        io: &mut Io,
        device: DeviceId,
        blocks: Vec<(Cid, ByteBuf)>,
    ) -> Result<()> {
        if blocks.is_empty() {
            self.doubt_holder(peers, &device, io.effects);
        }
        self.note_pace(peers, &device, &blocks);
        let mut had = Vec::new();
        for (cid, bytes) in blocks {
            let block = Block { cid, bytes: bytes.into_vec() };
            if block.bytes.len() > BLOCK_BYTES_READ_MAX || !block.holds() {
                io.close(device, CloseReason::Misbehaved);
                return Ok(());
            }
            if peers.pass_audit(device, &cid) {
                had.push(cid);
            }
            if cid.codec() == Codec::DagCbor {
                self.take_node(batch, io.access, &block)?;
            }
            let mut expected = self.wanted.contains(&cid);
            for fetch in self.fetching.values_mut() {
                expected |= fetch.came(&cid);
            }
            if !expected && take_list(members, peers, io.access, device, &block)? {
                continue;
            }
            if expected && cid.codec() == Codec::Raw && !has_block(io.access, &cid)? {
                batch.stage_block(block);
            }
        }
        if !had.is_empty() {
            io.effects.push(Effect::Audited(device, had));
        }
        self.finish_fetches(batch);
        self.ask_for_blocks(peers, device, io.effects);
        Ok(())
    }
}

/// Stores blocks whose manifest comes later, or is among them.
pub(crate) fn store_blocks(
    batch: &mut Batch,
    io: &mut Io,
    ticket: Ticket,
    blocks: Vec<Block>,
) -> Result<()> {
    for block in blocks.into_iter().filter(Block::holds) {
        if block.cid.codec() == Codec::Raw || ManifestNode::read(&block.bytes).is_some() {
            store_block(batch, io.access, block)?;
        } else if Manifest::read(&block.bytes).is_ok()
            && io.access.index.get(&rows::pin_key(&block.cid))?.is_none()
        {
            batch.stage_manifest(block, None);
        }
    }
    batch.acknowledge(ticket, Outcome::Unchanged, io.effects);
    Ok(())
}

/// Stores a block unless an intact copy exists, which repairs a damaged one.
pub(crate) fn store_block(batch: &mut Batch, access: &Access, block: Block) -> Result<()> {
    let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&block.cid))?;
    match row {
        None => batch.stage_block(block),
        Some(row) if read_or_report(access, row.location, &block.cid)?.is_none() => {
            stage_copy_of(batch, block, row.location.into());
        }
        Some(_) => {}
    }
    Ok(())
}

pub(crate) fn pins_held(access: &Access) -> Result<Vec<Cid>> {
    let mut held = Vec::new();
    access.index.scan_prefix(&[space::PIN], &mut |key, _| {
        held.extend(Cid::from_bytes(&key[1..]).ok());
        ControlFlow::Continue(())
    })?;
    Ok(held)
}

pub(crate) fn stored_manifests(access: &Access) -> Result<Vec<(Cid, Vec<u8>)>> {
    let mut found = Vec::new();
    access.index.scan_prefix(&[space::PIN], &mut |key, bytes| {
        if let Ok(cid) = Cid::from_bytes(&key[1..]) {
            found.push((cid, bytes.to_vec()));
        }
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

pub(crate) fn send_blocks(
    members: &Membership,
    peers: &mut Peers,
    releases: &Releases,
    io: &mut Io,
    device: DeviceId,
    cids: &[Cid],
) -> Result<()> {
    let (mut blocks, mut lacking) = (Vec::new(), Vec::new());
    let mut bytes = 0;
    let mut named = BTreeSet::new();
    for cid in cids.iter().take(WANT_MAX).filter(|cid| named.insert(**cid)) {
        let Some(block) = read_block(io.access, cid)? else {
            lacking.push(*cid);
            continue;
        };
        bytes += block.len();
        blocks.push((*cid, ByteBuf::from(block)));
        if bytes >= BYTES_SHIPPED {
            let blocks = std::mem::take(&mut blocks);
            io.send(device, Message::Blocks { blocks });
            bytes = 0;
        }
    }
    if !blocks.is_empty() {
        io.send(device, Message::Blocks { blocks });
    }
    if lacking.is_empty() {
        return Ok(());
    }
    io.send(device, Message::Lacks { cids: lacking.clone() });
    peers.withdraw_offers(members, releases, io, device, &lacking)
}

/// Reads a stored block or manifest without the replica. A damaged one yields `None`.
///
/// # Errors
///
/// Fails if the index or the disk is unreadable.
pub fn read_block(access: &Access, cid: &Cid) -> Result<Option<Vec<u8>>> {
    if let Some(manifest) = access.index.get(&rows::pin_key(cid))? {
        return Ok(Some(manifest));
    }
    let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(cid))?;
    match row {
        Some(row) => read_or_report(access, row.location, cid),
        None => Ok(None),
    }
}

pub(crate) fn with_root(access: &Access, manifest: Manifest) -> Result<Manifest> {
    manifest.with_root(&mut |cid| read_block(access, cid))
}

/// Sets by the names of their manifests, each with the peers that acknowledged it.
pub type KnownSets = BTreeMap<Cid, (Manifest, BTreeSet<DeviceId>)>;

/// [`crate::Replica::pins`] from the index alone: it reads a manifest for each attachment, which no
/// write need wait for.
pub fn known_sets(index: &Overlay<'_>) -> Result<KnownSets> {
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

/// Whether a block of an attachment or a checkpoint is stored.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn has_block(access: &Access, cid: &Cid) -> Result<bool> {
    Ok(access.index.get(&rows::block_key(cid))?.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_identity::SigningKeys;

    #[test]
    fn a_stated_size_does_not_change_the_kind_of_a_set() {
        let read = |mut set: PinSet| {
            set.state_bytes(1_234);
            let seen = ChainPosition { g: 0, i: 0, c: [0; 32] };
            let manifest = Manifest::new(set.purpose, seen, set.cids, set.root);
            (manifest.is_file_set(), manifest.has_small_files(), manifest.stated_bytes())
        };
        assert_eq!(read(PinSet::files(Vec::new(), Vec::new())), (true, false, Some(1_234)));
        assert_eq!(read(PinSet::small_files(Vec::new(), Vec::new())), (true, true, Some(1_234)));
        assert_eq!(read(PinSet::attachment(Vec::new(), Vec::new())), (false, false, None));
    }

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
