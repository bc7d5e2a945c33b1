//! Helps a peer whose copy of an evicted file is corrupt.
//!
//! The peer requests the block, which this pod lacks. A synced folder encrypts the file again, and
//! the block is protected from eviction until the peer repeats its request.

use super::Lease;
use crate::{Identity, api_error};
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::DeviceId;
use rhizome_replica::{LOST_MAX, Part, WANT_MAX, block_location, listed_file_sets};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

/// The blocks that peers need for a repair and did not get, each with the first such peer.
#[derive(Default)]
pub(super) struct RepairRequests(Mutex<BTreeMap<Cid, (DeviceId, Lease)>>);

/// Notes a peer's request for intact copies.
pub(crate) fn note_request(identity: &Identity, peer: DeviceId, parts: &[Part]) {
    let cache = &identity.file_cache;
    for part in parts.iter().take(WANT_MAX) {
        let Part::Block { cid } = part else { continue };
        let is_stored = block_in_place(|| is_stored(identity, cid));
        let mut requests = lock(&cache.repairs.0);
        if is_stored {
            requests.remove(cid);
        } else if requests.len() < LOST_MAX && !requests.contains_key(cid) {
            requests.insert(*cid, (peer, cache.lease(&[*cid])));
            cache.losses.send_modify(|count| *count += 1);
        }
    }
}

/// All blocks of the evicted sets that are corrupt on a peer.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn corrupt_on_peers(identity: &Identity) -> Result<BTreeSet<Cid>, ApiError> {
    let mut requested = BTreeSet::from_iter(lock(&identity.file_cache.repairs.0).keys().copied());
    requested.retain(|cid| !is_stored(identity, cid));
    let mut blocks = BTreeSet::new();
    if requested.is_empty() {
        return Ok(blocks);
    }
    let listed = listed_file_sets(identity.handle.index(), &mut |_, set, _| {
        if set.blocks.iter().any(|cid| requested.contains(cid)) {
            blocks.extend(set.blocks);
        }
    });
    listed.map(|()| blocks).map_err(|error| api_error::replica(&error))
}

/// Reconnects to the peers whose blocks are stored here now, which makes them repeat their repair.
pub fn offer_repairs(identity: &Identity) {
    let requests = lock(&identity.file_cache.repairs.0);
    let ready = requests.iter().filter(|(cid, _)| is_stored(identity, cid));
    let peers = BTreeSet::from_iter(ready.map(|(_, (peer, _))| *peer));
    drop(requests);
    for peer in peers {
        identity.connections().restart(&peer);
    }
}

fn is_stored(identity: &Identity, cid: &Cid) -> bool {
    matches!(block_location(identity.handle.index(), cid), Ok(Some(_)))
}
