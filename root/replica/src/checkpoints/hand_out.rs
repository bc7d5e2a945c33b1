//! Hosts serve checkpoints: to devices that need pruned history, and to browsers, which keep their
//! journal in memory.
//!
//! The host is not trusted. The receiver reads the base from the encrypted root that a device
//! signed, and decides for itself whether to give up its local history for it.

use crate::checkpoints::prune::stored_checkpoints;
use crate::{Access, Base, Checkpoints, Logs, Membership, Order, Peers, ReplicaKeys, Result};
use rhizome_block::{Cid, decode_own};
use rhizome_identity::DeviceId;
use serde::Deserialize;

/// The part of a checkpoint's root that the replica understands.
#[derive(Deserialize)]
struct CheckpointRoot {
    base: Base,
}

impl Checkpoints {
    /// Reads the log heads of a complete checkpoint, unless a device has sent them. Returns whether
    /// they are known.
    pub(crate) fn load_checkpoint_heads(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        access: &Access,
        checkpoint: &Cid,
    ) -> Result<bool> {
        if !self.checkpointed.is_empty() {
            return Ok(true);
        }
        let base = checkpoint_base(keys, members, access, checkpoint)?;
        Ok(base.map(|base| self.checkpointed = base.logs).is_some())
    }
}

/// Whether a peer lacks entries or events that precede this journal.
pub(crate) fn is_stranded(logs: &Logs, order: &Order, peers: &Peers, device: &DeviceId) -> bool {
    peers.get(device).zip(order.base_position()).is_some_and(|(peer, base)| {
        let mut all = logs.iter();
        let lacks_events = all.any(|(log, state)| peer.session.theirs(log) < state.row.floor);
        peer.greeted && (peer.order_at < base.i || lacks_events)
    })
}

/// The base in the encrypted root of a complete checkpoint, if its control record is known.
pub(crate) fn checkpoint_base(
    keys: &ReplicaKeys,
    members: &Membership,
    access: &Access,
    checkpoint: &Cid,
) -> Result<Option<Base>> {
    let stored =
        stored_checkpoints(members, access)?.into_iter().find(|(cid, _)| cid == checkpoint);
    let root = stored.and_then(|(_, manifest)| keys.open_root(&manifest.root));
    let root = root.and_then(|root| decode_own::<CheckpointRoot>(&root).ok());
    let root = root.filter(|root| members.may_commit(&root.base.control));
    Ok(root.map(|root| Base { manifest: Some(*checkpoint), ..root.base }))
}
