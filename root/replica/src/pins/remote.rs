//! Sets of blocks that cloud peers keep and this device does not.
//!
//! A device makes its own checkpoints and takes nobody else's; but whether one is kept, and how new
//! it is, every device should say. A cloud peer names the sets it keeps when it says hello and when
//! it has a new one; their lists are asked for like any block. All of it is asked for again when
//! the index is made anew.

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::peers::message::Message;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows;
use rhizome_block::{Block, Cid, Codec};
use rhizome_identity::DeviceId;

/// Most lists asked for at once: one can be as large as a block, and the newest are what counts.
const LISTS_MAX: usize = 16;

impl Replica {
    /// A peer keeps these sets. Of one that keeps checkpoints for others their lists are fetched.
    pub(crate) fn learn_sets(
        &self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        sets: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if !self.keys.can_read() {
            return Ok(());
        }
        let lists = self.is_cloud_peer(&device);
        let mut unknown = Vec::new();
        for cid in sets.iter().filter(|cid| !self.is_released(cid)) {
            let kept = rows::kept_key(&device, cid);
            if access.index.get(&kept)?.is_none() {
                access.index.put(kept, Vec::new());
            }
            let known = access.index.get(&rows::pin_key(cid))?.is_some()
                || access.index.get(&rows::listed_key(cid))?.is_some();
            if lists && !known && unknown.len() < LISTS_MAX {
                unknown.push(*cid);
            }
        }
        if !unknown.is_empty() {
            effects.push(Effect::Send(device, Message::WantBlocks { cids: unknown }));
        }
        Ok(())
    }

    /// Notes the list of a checkpoint that a peer said it keeps. Says whether it was one.
    pub(crate) fn take_list(
        &self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        block: &Block,
    ) -> Result<bool, ReplicaError> {
        let keeps = self.peers.get(&device).is_some_and(|peer| peer.kept.contains(&block.cid));
        if block.cid.codec() != Codec::DagCbor || !keeps {
            return Ok(false);
        }
        let Ok(manifest) = Manifest::read(&block.bytes) else { return Ok(false) };
        let ours = self.control.state().was_custodian(&manifest.author);
        if !ours || manifest.purpose != PinPurpose::Snapshot {
            return Ok(false);
        }
        if access.index.get(&rows::pin_key(&block.cid))?.is_none() {
            access.index.put(rows::listed_key(&block.cid), block.bytes.clone());
        }
        Ok(true)
    }
}
