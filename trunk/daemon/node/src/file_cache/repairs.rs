//! Tracks the blocks of synced files that are corrupt on a peer or here, and helps to repair them.
//!
//! A peer that finds a corrupt block requests it. That withdraws its acknowledgement of this one
//! block, so the other small files of the set still count as stored. If this pod lacks the block, a
//! synced folder encrypts the file again, and the block is protected from eviction until the peer
//! repeats its request. No message announces a repair by a third device, so this pod keeps asking
//! for the block.

use super::{Lease, fetch_blocks};
use crate::{Identity, api_error};
use rhizome_api::ApiError;
use rhizome_block::tree::WINDOW;
use rhizome_block::{Block, Cid};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::DeviceId;
use rhizome_replica::{
    LOST_MAX, Manifest, Part, WANT_MAX, block_location, held_file_sets, listed_file_sets,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, Weak};
use std::time::Duration;
use tokio::time::sleep;

/// The file that keeps the requests across a restart. See `docs/format/mend.md`.
const NOTE: &str = "corrupt-blocks";

/// The pause between two probes doubles within these limits. A failed read makes the peer check its
/// whole store.
const PROBE_PAUSE_MIN: Duration = Duration::from_secs(2);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(6 * 60 * 60);

/// A peer that does not repeat its request within this time no longer needs the block.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(120);

type Requests = BTreeMap<Cid, Request>;

/// The peers that lack an intact copy of one block.
struct Request {
    peers: BTreeSet<DeviceId>,
    /// Those that were told that the block is here now. One that another device has repaired never
    /// repeats its request, and telling it again would keep interrupting its connection.
    notified: BTreeSet<DeviceId>,
    _lease: Lease,
}

impl Request {
    /// Returns whether the request is new.
    fn add(&mut self, peer: DeviceId) -> bool {
        self.notified.remove(&peer);
        self.peers.insert(peer)
    }

    /// The peers to tell that the block is here. Each is returned once.
    fn notify(&mut self) -> Vec<DeviceId> {
        self.peers.iter().copied().filter(|peer| self.notified.insert(*peer)).collect()
    }
}

/// The corrupt blocks that are not repaired yet.
#[derive(Default)]
pub(super) struct RepairRequests {
    /// The blocks that peers requested and did not get, each with those peers.
    peers: Mutex<Requests>,
    /// The file blocks that the last check found corrupt here.
    own: Mutex<BTreeSet<Cid>>,
}

/// The corrupt blocks of which this pod has no intact copy, at one moment.
#[derive(Clone, PartialEq)]
pub(super) struct Corruption {
    peers: BTreeMap<Cid, BTreeSet<DeviceId>>,
    own: BTreeSet<Cid>,
}

impl Corruption {
    /// Reads the index, and blocks its thread.
    pub(super) fn of(identity: &Identity) -> Self {
        let repairs = &identity.file_cache.repairs;
        let mut peers: BTreeMap<Cid, BTreeSet<DeviceId>> =
            lock(&repairs.peers).iter().map(|(cid, it)| (*cid, it.peers.clone())).collect();
        peers.retain(|cid, _| !is_stored(identity, cid));
        Self { peers, own: lock(&repairs.own).clone() }
    }

    /// Whether any of these blocks is corrupt on `peer`.
    pub(super) fn is_on(&self, peer: &DeviceId, blocks: &[Cid]) -> bool {
        blocks.iter().any(|cid| self.peers.get(cid).is_some_and(|peers| peers.contains(peer)))
    }

    /// Whether any of these blocks is corrupt here.
    pub(super) fn is_here(&self, blocks: &[Cid]) -> bool {
        blocks.iter().any(|cid| self.own.contains(cid))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.peers.is_empty() && self.own.is_empty()
    }

    /// Whether any block is corrupt here.
    pub(super) fn has_own(&self) -> bool {
        !self.own.is_empty()
    }
}

/// Notes a peer's request for intact copies.
pub(crate) fn note_request(identity: &Identity, peer: DeviceId, parts: &[Part]) {
    let block = |part: &Part| if let Part::Block { cid } = part { Some(*cid) } else { None };
    let cids = Vec::from_iter(parts.iter().take(WANT_MAX).filter_map(block));
    block_in_place(|| note_blocks(identity, peer, &cids));
}

fn note_blocks(identity: &Identity, peer: DeviceId, cids: &[Cid]) {
    let (cache, mut is_changed) = (&identity.file_cache, false);
    for cid in cids {
        let is_stored = is_stored(identity, cid);
        let mut requests = lock(&cache.repairs.peers);
        if is_stored {
            is_changed |= requests.get_mut(cid).is_some_and(|it| it.peers.remove(&peer));
        } else if requests.len() < LOST_MAX && add(identity, &mut requests, peer, *cid) {
            is_changed = true;
            cache.losses.send_modify(|count| *count += 1);
        }
    }
    if is_changed {
        save(identity);
    }
}

/// Returns whether the request is new.
fn add(identity: &Identity, requests: &mut Requests, peer: DeviceId, cid: Cid) -> bool {
    let vacant = || Request {
        peers: BTreeSet::new(),
        notified: BTreeSet::new(),
        _lease: identity.file_cache.lease(&[cid]),
    };
    requests.entry(cid).or_insert_with(vacant).add(peer)
}

/// Notes the blocks that a check left corrupt here, and that the `asked` peers could not supply.
/// Returns whether any belongs to a synced file.
pub(crate) fn note_check(
    identity: &Identity,
    corrupt: &BTreeSet<Cid>,
    asked: &BTreeSet<DeviceId>,
) -> Result<bool, ApiError> {
    let mut own = BTreeSet::new();
    if !corrupt.is_empty() {
        let held = block_in_place(|| {
            held_file_sets(identity.handle.index(), &mut |_, set, _| {
                own.extend(set.blocks.into_iter().filter(|cid| corrupt.contains(cid)));
            })
        });
        held.map_err(|error| api_error::replica(&error))?;
    }
    let cids = Vec::from_iter(own.iter().copied());
    *lock(&identity.file_cache.repairs.own) = own;
    for peer in asked.iter().filter(|_| !identity.hosted && !cids.is_empty()) {
        block_in_place(|| note_blocks(identity, *peer, &cids));
    }
    Ok(!cids.is_empty())
}

/// The peers with a corrupt block that this pod cannot supply.
pub(crate) fn corrupt_peers(identity: &Identity) -> BTreeSet<DeviceId> {
    let (requests, mut found) = (lock(&identity.file_cache.repairs.peers), BTreeSet::new());
    for (cid, Request { peers, .. }) in requests.iter() {
        if !peers.is_subset(&found) && !is_stored(identity, cid) {
            found.extend(peers.iter().copied());
        }
    }
    found
}

/// All blocks of the evicted sets that are corrupt on a peer.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn corrupt_on_peers(identity: &Identity) -> Result<BTreeSet<Cid>, ApiError> {
    let (requested, mut blocks) = (Corruption::of(identity).peers, BTreeSet::new());
    if requested.is_empty() {
        return Ok(blocks);
    }
    let listed = listed_file_sets(identity.handle.index(), &mut |_, set, _| {
        if set.blocks.iter().any(|cid| requested.contains_key(cid)) {
            blocks.extend(set.blocks);
        }
    });
    listed.map(|()| blocks).map_err(|error| api_error::replica(&error))
}

/// Reconnects to the peers whose blocks are stored here now, which makes them repeat their repair.
pub fn offer_repairs(identity: &Identity) {
    let mut requests = lock(&identity.file_cache.repairs.peers);
    let ready = requests.iter_mut().filter(|(cid, _)| is_stored(identity, cid));
    let peers = BTreeSet::from_iter(ready.flat_map(|(_, request)| request.notify()));
    drop(requests);
    for peer in peers {
        identity.connections().restart(&peer);
    }
}

/// Whether a block is stored here, and not known to be corrupt.
pub(super) fn is_stored(identity: &Identity, cid: &Cid) -> bool {
    let is_corrupt = lock(&identity.file_cache.repairs.own).contains(cid);
    !is_corrupt && matches!(block_location(identity.handle.index(), cid), Ok(Some(_)))
}

/// Restores the requests from before the last restart.
pub(crate) fn load(identity: &Identity) {
    let note = identity.home.note(NOTE).unwrap_or_default();
    let mut requests = lock(&identity.file_cache.repairs.peers);
    for (peer, cid) in String::from_utf8_lossy(&note).lines().filter_map(parse).take(LOST_MAX) {
        add(identity, &mut requests, peer, cid);
    }
}

fn parse(line: &str) -> Option<(DeviceId, Cid)> {
    let (peer, cid) = line.split_once(' ')?;
    Some((peer.parse().ok()?, cid.parse().ok()?))
}

/// Drops the requests without a peer, and stores the others.
fn save(identity: &Identity) {
    let (mut requests, mut lines) =
        (lock(&identity.file_cache.repairs.peers), Vec::<String>::new());
    requests.retain(|_, request| !request.peers.is_empty());
    for (cid, Request { peers, .. }) in requests.iter() {
        lines.extend(peers.iter().map(|peer| format!("{peer} {cid}\n")));
    }
    if lines.is_empty() {
        identity.home.remove_note(NOTE);
    } else if let Err(error) = identity.home.write_note(NOTE, lines.concat().as_bytes()) {
        tracing::warn!(%error, "cannot record the blocks that are corrupt on a peer");
    }
}

/// Probes the corrupt blocks ever more rarely, until the identity closes.
pub(crate) async fn run(weak: Weak<Identity>) {
    let Some(mut losses) = weak.upgrade().map(|it| it.file_cache.losses()) else { return };
    let mut pause = PROBE_PAUSE_MIN;
    loop {
        tokio::select! {
            () = sleep(pause) => {}
            changed = losses.changed() => {
                if changed.is_err() {
                    return;
                }
                pause = PROBE_PAUSE_MIN;
                continue;
            }
        }
        let Some(identity) = weak.upgrade().filter(|it| !it.is_closed()) else { return };
        if lock(&identity.file_cache.repairs.peers).is_empty() {
            pause = PROBE_PAUSE_MAX;
            continue;
        }
        let probed = probe(&identity, pause >= REPEAT_TIMEOUT).await;
        let probed = probed.inspect_err(|error| tracing::debug!(%error, "cannot probe blocks"));
        pause = match probed {
            Ok(true) => PROBE_PAUSE_MIN,
            _ => (pause * 2).min(PROBE_PAUSE_MAX),
        };
    }
}

/// Fetches the requested blocks that are not stored here. Returns whether any arrived.
async fn probe(identity: &Identity, has_timed_out: bool) -> Result<bool, ApiError> {
    let live = identity.handle.look(|replica, _| {
        let devices = replica.control().state().devices();
        BTreeSet::from_iter(devices.filter(|(_, it)| it.is_live()).map(|(id, _)| id))
    });
    let (live, mut has_arrived) = (live.await?, false);
    let missing = block_in_place(|| {
        forget_obsolete(identity, &live, has_timed_out)?;
        let Corruption { peers, own } = Corruption::of(identity);
        // This pod's own repair asks for the others.
        Ok::<_, ApiError>(Vec::from_iter(peers.into_keys().filter(|cid| !own.contains(cid))))
    })?;
    for cids in missing.chunks(WINDOW) {
        let blocks = fetch_available(identity, cids).await?;
        if !blocks.is_empty() {
            identity.handle.keep(blocks).await?;
            has_arrived = true;
        }
    }
    if has_arrived {
        block_in_place(|| offer_repairs(identity));
    }
    Ok(has_arrived)
}

/// Those of the blocks that this device or a ready peer has.
pub(super) async fn fetch_available(
    identity: &Identity,
    cids: &[Cid],
) -> Result<Vec<Block>, ApiError> {
    let fetched = fetch_blocks(identity, cids).await?;
    let found = cids.iter().zip(fetched);
    Ok(found.filter_map(|(cid, bytes)| Some(Block { cid: *cid, bytes: bytes? })).collect())
}

/// Forgets the requests of removed devices, those for blocks of no synced file, and, after the
/// timeout, those that this pod could serve.
fn forget_obsolete(
    identity: &Identity,
    live: &BTreeSet<DeviceId>,
    has_timed_out: bool,
) -> Result<(), ApiError> {
    let (index, requests) = (identity.handle.index(), &identity.file_cache.repairs.peers);
    let mut unused = BTreeSet::from_iter(lock(requests).keys().copied());
    let mut visit = |_: Cid, set: Manifest, _: &[DeviceId]| {
        set.blocks.iter().for_each(|cid| _ = unused.remove(cid));
    };
    listed_file_sets(index, &mut visit).map_err(|error| api_error::replica(&error))?;
    held_file_sets(index, &mut visit).map_err(|error| api_error::replica(&error))?;
    let mut is_changed = false;
    for (cid, Request { peers, .. }) in lock(requests).iter_mut() {
        let is_obsolete = unused.contains(cid) || (has_timed_out && is_stored(identity, cid));
        let before = peers.len();
        peers.retain(|peer| !is_obsolete && live.contains(peer));
        is_changed |= peers.len() < before;
    }
    if is_changed {
        save(identity);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::Codec;

    #[test]
    fn a_peer_is_notified_once_for_each_request() {
        let (peer, _lease) = (DeviceId([0; 32]), super::super::FileCache::default().lease(&[]));
        let mut request = Request { peers: BTreeSet::new(), notified: BTreeSet::new(), _lease };
        for _ in 0..2 {
            request.add(peer);
            assert_eq!([request.notify(), request.notify()], [vec![peer], vec![]]);
        }
    }

    #[test]
    fn a_stored_request_is_read_and_a_malformed_one_is_skipped() {
        let cid = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku";
        let line = format!("{} {cid}", "a".repeat(52));
        assert_eq!(parse(&line), Some((DeviceId([0; 32]), Cid::of(Codec::Raw, b""))));
        assert_eq!(parse(cid), None);
    }
}
