//! Offers listed file sets from the synced directories while none of their holders is connected.
//!
//! The peer fetches them like any other set, and `supply` answers its requests.

use super::directory_only;
use super::source::unstored;
use crate::identity::set_totals::{SetClass, SetKind};
use crate::peers::connections::PeerState;
use crate::{Identity, api_error};
use rhizome_api::ApiError;
use rhizome_block::{Block, Cid};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_replica::{Manifest, Message, PinSet, listed_file_sets, space};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// This many offers to one peer may be unanswered.
const OPEN_MAX: usize = 4;

/// An older offer no longer counts towards that limit, because a peer may ignore it.
const OPEN_TIMEOUT: Duration = Duration::from_secs(60);

/// The offers to each connected peer.
#[derive(Default)]
pub(super) struct Offers(Mutex<BTreeMap<DeviceId, Queue>>);

/// The offers on one connection.
#[derive(Default)]
struct Queue {
    connection: u64,
    /// The listed sets that were considered, whether or not they could be offered.
    considered: BTreeSet<Cid>,
    waiting: Vec<Arc<LocalSet>>,
    open: Vec<(Arc<LocalSet>, Instant)>,
}

/// A listed set, or a part of one, that this pod can supply.
struct LocalSet {
    manifest: Block,
    blocks: Vec<Cid>,
}

impl Queue {
    /// Opens as many offers as the limit allows.
    fn next_offers(&mut self) -> Vec<Message> {
        let open = self.open.iter().filter(|(_, since)| since.elapsed() < OPEN_TIMEOUT).count();
        let rest = self.waiting.len().saturating_sub(OPEN_MAX.saturating_sub(open));
        let sets = self.waiting.split_off(rest);
        let offer = |set: &Arc<LocalSet>| {
            let manifest = set.manifest.bytes.clone().into();
            Message::Offer { manifest }
        };
        let offers = sets.iter().map(offer).collect();
        self.open.extend(sets.into_iter().map(|set| (set, Instant::now())));
        offers
    }
}

/// Offers each connected peer the sets whose holders are absent, once per connection.
pub(super) async fn update(identity: &Identity) -> Result<(), ApiError> {
    if identity.file_cache.usage().listed_sets == 0 {
        return Ok(());
    }
    let (offers, peers) = (&identity.file_cache.offers.0, ready_pods(identity).await?);
    lock(offers).retain(|peer, queue| peers.get(peer) == Some(&queue.connection));
    if peers.is_empty() {
        return Ok(());
    }
    let devices = Vec::from_iter(peers.keys().copied());
    let listed = identity.handle.look(move |replica, _| {
        devices.into_iter().filter_map(|it| Some((it, replica.sets_listed_by(&it)?))).collect()
    });
    let listed: BTreeMap<_, _> = listed.await?;
    block_in_place(|| enqueue(identity, &peers, &listed))?;
    for peer in peers.into_keys() {
        close(identity, peer, |_, _| false, false).await?;
    }
    Ok(())
}

/// Starts a peer's offers again. Its hello means that it may take what it has declined.
pub(super) fn restart(identity: &Identity, peer: DeviceId) {
    let mut queues = lock(&identity.file_cache.offers.0);
    if let Some(queue) = queues.get_mut(&peer) {
        queue.waiting.clear();
        queue.considered = queue.open.iter().map(|(set, _)| set.manifest.cid).collect();
        identity.file_cache.leases.notify();
    }
}

/// Spares a peer the offers of the sets that it lists already.
pub(super) fn note_declined(identity: &Identity, peer: DeviceId, sets: &[Cid]) {
    let Some(connection) = identity.connections().id(&peer) else { return };
    if identity.file_cache.usage().listed_sets == 0 {
        return;
    }
    let mut queues = lock(&identity.file_cache.offers.0);
    let queue = queues.entry(peer).or_default();
    if queue.connection != connection {
        *queue = Queue { connection, ..Queue::default() };
    }
    queue.considered.extend(sets);
}

/// `listed` has the sorted sets that peers declined in their handshakes.
fn enqueue(
    identity: &Identity,
    peers: &BTreeMap<DeviceId, u64>,
    listed: &BTreeMap<DeviceId, Arc<[Cid]>>,
) -> Result<(), ApiError> {
    let offers = &identity.file_cache.offers.0;
    let is_unreachable = |sets: &SetClass| {
        let is_known = !sets.holders.is_empty() || sets.kind == SetKind::DirectoryOnly;
        sets.is_listed() && is_known && !sets.holders.iter().any(|it| is_ready(identity, it))
    };
    if !identity.set_classes()?.keys().any(is_unreachable) {
        return Ok(());
    }
    // A folder makes a new set of the files whose set has lost its last holder.
    for (cid, set) in unreachable_sets(identity, false)? {
        let lists =
            |peer: &DeviceId| listed.get(peer).is_some_and(|it| it.binary_search(&cid).is_ok());
        let is_done = |peer: &DeviceId| {
            lists(peer)
                || lock(offers).get(peer).is_some_and(|queue| queue.considered.contains(&cid))
        };
        if peers.keys().all(is_done) {
            continue;
        }
        let local = local_set(identity, cid, set, &BTreeSet::new())?.map(Arc::new);
        let mut queues = lock(offers);
        for (&peer, &connection) in peers.iter().filter(|(peer, _)| !lists(peer)) {
            let queue = queues.entry(peer).or_insert(Queue { connection, ..Queue::default() });
            if queue.considered.insert(cid) {
                queue.waiting.extend(local.clone());
            }
        }
    }
    Ok(())
}

/// Ends the open offers that `is_ended` selects by their manifest and blocks, and sends the next.
///
/// With `withdraws`, the peer stops fetching those sets and counting this pod as their holder.
pub(super) async fn close(
    identity: &Identity,
    peer: DeviceId,
    is_ended: impl Fn(&Cid, &[Cid]) -> bool + Send,
    withdraws: bool,
) -> Result<(), ApiError> {
    let messages = lock(&identity.file_cache.offers.0).get_mut(&peer).map(|queue| {
        let ended = queue.open.extract_if(.., |(set, _)| is_ended(&set.manifest.cid, &set.blocks));
        let pins = Vec::from_iter(ended.map(|(set, _)| set.manifest.cid));
        let withdrawal = (withdraws && !pins.is_empty()).then_some(Message::Declined { pins });
        Vec::from_iter(withdrawal.into_iter().chain(queue.next_offers()))
    });
    for message in messages.unwrap_or_default() {
        identity.handle.send_to(peer, message).await?;
    }
    Ok(())
}

/// New manifests for what this pod has of those `sets` that it cannot read whole now. One edited
/// file would otherwise keep all other small files of its set out of a backup. The
/// backup has the `copied` blocks already. It blocks.
///
/// # Errors
///
/// Fails if the index or the device's keys are unreadable.
pub fn partial_sets(
    identity: &Identity,
    sets: &[Cid],
    copied: &BTreeSet<Cid>,
) -> Result<Vec<Block>, ApiError> {
    let (sets, mut parts) = (BTreeSet::from_iter(sets), Vec::new());
    for (cid, set) in unreachable_sets(identity, true)? {
        if sets.contains(&cid) && set.has_small_files() {
            let manifest = local_set(identity, cid, set, copied)?.map(|local| local.manifest);
            parts.extend(manifest.filter(|manifest| manifest.cid != cid));
        }
    }
    Ok(parts)
}

/// The connections of the pods and hosts that can take offers. Browsers are offered nothing.
async fn ready_pods(identity: &Identity) -> Result<BTreeMap<DeviceId, u64>, ApiError> {
    let look = identity.handle.look(|replica, _| {
        let state = replica.control().state();
        let pods = state
            .devices()
            .filter(|(_, it)| it.is_live() && it.certificate.body().kind != DeviceKind::Browser);
        Vec::from_iter(pods.map(|(id, _)| id))
    });
    let pods = look.await?.into_iter().filter(|pod| is_ready(identity, pod));
    Ok(pods.filter_map(|pod| Some((pod, identity.connections().id(&pod)?))).collect())
}

fn is_ready(identity: &Identity, device: &DeviceId) -> bool {
    identity.connections().state(device) == PeerState::Ready
}

/// The listed sets whose holders are all absent. `with_lost` adds those that have no holder left.
fn unreachable_sets(
    identity: &Identity,
    with_lost: bool,
) -> Result<Vec<(Cid, Manifest)>, ApiError> {
    let (mut ready, mut sets) = (identity.connections().devices(), Vec::new());
    ready.retain(|device| is_ready(identity, device));
    let released = directory_only::released(identity)?;
    let scanned = listed_file_sets(identity.handle.index(), &mut |cid, set, holders| {
        let is_known = !holders.is_empty()
            || (with_lost || set.is_directory_only()) && !released.contains(&cid);
        if is_known && !holders.iter().any(|holder| ready.contains(holder)) {
            sets.push((cid, set));
        }
    });
    scanned.map(|()| sets).map_err(|error| api_error::replica(&error))
}

/// The files of a listed set that are cached, `copied` or in a directory. If some are not, the
/// others get a manifest of this device, which is the same each time.
fn local_set(
    identity: &Identity,
    cid: Cid,
    mut set: Manifest,
    copied: &BTreeSet<Cid>,
) -> Result<Option<LocalSet>, ApiError> {
    let Some(source) = identity.file_cache.source.get() else { return Ok(None) };
    let mut present = source.present(identity, &set.blocks);
    present.extend(set.blocks.iter().filter(|block| copied.contains(block)));
    let count = set.blocks.len();
    if set.has_small_files() {
        let absent = BTreeSet::from_iter(unstored(identity, &set.blocks));
        set.blocks.retain(|block| present.contains(block) || !absent.contains(block));
    }
    let blocks = set.blocks.clone();
    if present.is_empty() {
        return Ok(None);
    }
    if blocks.len() < count {
        set.root = PinSet::like(&set).root.into();
        let manifest = set.sign(&identity.home.keys()?.device.signing);
        return Ok(Some(LocalSet { manifest, blocks }));
    }
    let row = identity.handle.index().get(&[&[space::LISTED], &cid.to_bytes()[..]].concat());
    let row = row.map_err(|error| api_error::index(&error))?;
    Ok(row.map(|bytes| LocalSet { manifest: Block { cid, bytes }, blocks }))
}
