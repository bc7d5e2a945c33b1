//! Sets of blocks that cloud peers keep and this device does not.
//!
//! A device makes its own checkpoints and takes nobody else's; but whether one is kept, and how new
//! it is, every device should say. A cloud peer names the sets it keeps when it says hello and when
//! it has a new one; their lists are asked for like any block. All of it is asked for again when
//! the index is made anew.

use crate::peers::offers::NAMES_MAX;
use crate::pins::cache::HAS_CACHE;
use crate::{
    Access, Io, Manifest, Membership, Message, Peers, PinPurpose, Releases, ReplicaKeys, Result,
    rows,
};
use rhizome_block::{Block, Cid, Codec};
use rhizome_identity::DeviceId;
use std::ops::ControlFlow;

/// Most lists asked for at once: one can be as large as a block, and the newest are what counts.
const LISTS_MAX: usize = 16;

/// Notes that a peer stores these sets. Unknown manifests are fetched from a cloud peer.
pub(crate) fn learn_sets(
    keys: &ReplicaKeys,
    members: &Membership,
    releases: &Releases,
    io: &mut Io,
    device: DeviceId,
    sets: &[Cid],
) -> Result<()> {
    if !keys.can_read() {
        return Ok(());
    }
    let lists = members.is_cloud_peer(&device);
    let mut unknown = Vec::new();
    for cid in sets.iter().filter(|cid| !releases.is_released(members, cid)) {
        let kept = rows::kept_key(&device, cid);
        if io.access.index.get(&kept)?.is_none() {
            io.access.index.put(kept, Vec::new());
        }
        let known = io.access.index.get(&rows::pin_key(cid))?.is_some()
            || io.access.index.get(&rows::listed_key(cid))?.is_some();
        if lists && !known && unknown.len() < LISTS_MAX {
            unknown.push(*cid);
        }
    }
    if !unknown.is_empty() {
        io.send(device, Message::WantBlocks { cids: unknown });
    }
    Ok(())
}

/// Forgets a peer's acknowledgements of the attachments that its hello no longer names. It has
/// evicted them, or was restored from a backup.
pub(crate) fn forget_unnamed(
    peers: &Peers,
    access: &mut Access,
    device: DeviceId,
    is_complete: bool,
) -> Result<()> {
    let Some(named) = peers.get(&device).map(|peer| &peer.kept).filter(|_| HAS_CACHE) else {
        return Ok(());
    };
    // A full hello names the lowest CIDs, and the others follow.
    let last = named.last().filter(|_| !is_complete && named.len() >= NAMES_MAX);
    let (prefix, mut unnamed) = ([&[rows::space::KEPT], &device.0[..]].concat(), Vec::new());
    access.index.scan_prefix(&prefix, &mut |key, _| {
        let is_unnamed = |set: &Cid| !named.contains(set) && last.is_none_or(|last| set < last);
        unnamed.extend(Cid::from_bytes(&key[prefix.len()..]).ok().filter(is_unnamed));
        ControlFlow::Continue(())
    })?;
    for set in unnamed {
        let listed = access.index.get(&rows::listed_key(&set))?;
        let row = access.index.get(&rows::pin_key(&set))?.or(listed);
        let manifest = row.and_then(|row| Manifest::of_row(&row));
        if manifest.is_none_or(|manifest| manifest.purpose == PinPurpose::Attachment) {
            access.index.remove(rows::kept_key(&device, &set));
        }
    }
    Ok(())
}

/// Notes the manifest of a checkpoint that a peer stores. Returns whether the block was one.
pub(super) fn take_list(
    members: &Membership,
    peers: &Peers,
    access: &mut Access,
    device: DeviceId,
    block: &Block,
) -> Result<bool> {
    let keeps = peers.get(&device).is_some_and(|peer| peer.kept.contains(&block.cid));
    if block.cid.codec() != Codec::DagCbor || !keeps {
        return Ok(false);
    }
    let Ok(manifest) = Manifest::read(&block.bytes) else { return Ok(false) };
    let ours = members.state().was_custodian(&manifest.author);
    if !ours || manifest.purpose != PinPurpose::Snapshot {
        return Ok(false);
    }
    if access.index.get(&rows::pin_key(&block.cid))?.is_none() {
        access.index.put(rows::listed_key(&block.cid), block.bytes.clone());
    }
    Ok(true)
}
