//! Starting a peer from a checkpoint whose manifest tree it may be unable to read.
//!
//! At a first meeting, the peer's support statement is still in flight when its `Hello` arrives.
//! An empty repair request serves as a barrier: every version answers it, after any statement. A
//! peer that has sent none by then gets an equivalent flat manifest.

use crate::pins::{can_send_manifest, with_root};
use crate::{Access, Io, Manifest, Message, Peers, PinSet, ReplicaKeys, Result};
use rhizome_block::{Cid, Codec};
use rhizome_identity::DeviceId;

/// How far a connection is in finding a manifest for a peer without a known support level.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Probe {
    /// The peer has not needed a manifest tree.
    Unused,
    /// The barrier is in flight.
    Sent,
    /// The peer's level is final for this connection.
    Answered,
    /// The peer needs a flat manifest, and the checkpoint does not fit one.
    Blocked,
}

impl Peers {
    /// Whether `device` cannot be sent the base now. Each pruned log asks, so this must be cheap.
    pub(crate) fn is_base_deferred(&self, device: &DeviceId) -> bool {
        let probe = self.peers.get(device).map(|peer| peer.probe);
        matches!(probe, Some(Probe::Sent | Probe::Blocked))
    }

    /// The stored `manifest` in a version that `device` reads. `None`: not known yet, or too large.
    pub(crate) fn manifest_for(
        &mut self,
        keys: &ReplicaKeys,
        io: &mut Io,
        device: DeviceId,
        manifest: Vec<u8>,
    ) -> Result<Option<Vec<u8>>> {
        let tree = Manifest::of_row(&manifest).filter(|one| !can_send_manifest(self, &device, one));
        let Some(tree) = tree else { return Ok(Some(manifest)) };
        let next = match self.peers.get(&device).map(|peer| peer.probe) {
            Some(Probe::Unused) => {
                io.send(device, Message::Damaged { parts: Vec::new() });
                Probe::Sent
            }
            Some(Probe::Answered) => match flatten_manifest(keys, io.access, tree)? {
                None => Probe::Blocked,
                flat => return Ok(flat),
            },
            _ => return Ok(None),
        };
        self.peers.entry(device).and_modify(|peer| peer.probe = next);
        Ok(None)
    }

    /// Whether an empty `Copies` from `device` answers the barrier, which this then records.
    pub(crate) fn ends_probe(&mut self, device: &DeviceId) -> bool {
        let peer = self.peers.get_mut(device).filter(|peer| peer.probe == Probe::Sent);
        peer.map(|peer| peer.probe = Probe::Answered).is_some()
    }
}

fn flatten_manifest(
    keys: &ReplicaKeys,
    access: &Access,
    tree: Manifest,
) -> Result<Option<Vec<u8>>> {
    let (listing, tree) = (tree.all_blocks(access)?, with_root(access, tree)?);
    let is_data = |cid: &Cid| cid.codec() == Codec::Raw && !tree.root_chunks.contains(cid);
    let cids = listing.blocks.into_iter().filter(is_data).collect();
    let set = PinSet { root: tree.root.into_vec(), ..PinSet::attachment(cids, Vec::new()) };
    if !listing.unread.is_empty() || set.root.is_empty() || !set.surely_fits() {
        return Ok(None);
    }
    let flat = Manifest::new(tree.purpose, tree.seen, set.cids, set.root);
    Ok(Some(flat.sign(keys.signing()).bytes))
}
