//! Hearing of another cloud peer through the one at which devices meet.
//!
//! Devices behind routers never talk to each other, and no host is told where another one is. So
//! each device leaves what it knows with its hosts, sealed ([`super::hosts`]), and is given what
//! others left. Otherwise a second host would be of no use on the day that the first one is gone.

use crate::identity::Identity;
use crate::peers::addresses::{DEVICES_MAX, is_portable, take_hearsay};
use crate::peers::{HOSTS_STREAM, hosts, identity_name, is_live, is_trusted};
use rhizome_block::{decode, encode};
use rhizome_identity::{Device, DeviceId};
use rhizome_net::{FrameReceiver, FrameSender, Link};
use rhizome_replica::Replica;
use rhizome_space::hosts::{RECORD_BYTES_MAX, RECORDS_MAX};
use serde_bytes::ByteBuf;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Semaphore;

/// The file in which a host keeps what was left with it: a list of blocks, the newest first.
const LEFT: &str = "hosts";

/// The cloud peers that belong.
pub(super) fn cloud_peers(replica: &Replica) -> Vec<DeviceId> {
    let devices = replica.control().state().devices();
    devices.filter(|(_, one)| one.is_live() && !one.holds_keys()).map(|(id, _)| id).collect()
}

/// A host tells a device what was left with it, also where it has been removed meanwhile: that may
/// be the last that the device hears here. A device leaves what it knows.
pub(super) async fn tell(identity: &Identity, link: &Link) {
    if !identity.hosted {
        return leave(identity, link).await;
    }
    let left = left(identity);
    if !left.is_empty() {
        send(link, &left).await;
    }
}

/// Leaves with a host the identity's name, and the cloud peers' addresses if it is one of several.
async fn leave(identity: &Identity, link: &Link) {
    let all = identity.handle.look(|replica, _| cloud_peers(replica)).await.unwrap_or_default();
    if !all.contains(&link.peer()) {
        return;
    }
    if let Some(name) = identity_name::seal(identity).await {
        send(link, &[name.bytes]).await;
    }
    if all.len() < 2 {
        return;
    }
    let Ok(known) = hosts::with_websockets(identity).await else { return };
    let sealed = identity.handle.look(move |replica, _| hosts::seal(replica.keys(), &known));
    if let Ok(Some(block)) = sealed.await {
        send(link, &[block.bytes]).await;
    }
}

async fn send(link: &Link, blocks: &[impl AsRef<[u8]>]) {
    if let Ok((mut sender, _)) = link.open(HOSTS_STREAM).await
        && sender.send_many(blocks).await.is_ok()
    {
        let _ = sender.finish().await;
    }
}

/// Hears what a device leaves here, or what a host says that others left. The stream stays open
/// until that is done, so the streams that a link may have bound how much is done at once.
pub(super) async fn hear(
    identity: Arc<Identity>,
    device: DeviceId,
    (_open, mut receiver): (FrameSender, FrameReceiver),
    reading: Arc<Semaphore>,
) {
    let _turn = reading.acquire().await;
    let mut blocks = Vec::new();
    while blocks.len() < RECORDS_MAX
        && let Ok(Some(frame)) = receiver.receive().await
        && frame.len() <= RECORD_BYTES_MAX
    {
        blocks.push(ByteBuf::from(frame.to_vec()));
    }
    if !identity.hosted {
        note(&identity, blocks).await;
    } else if is_trusted(&identity, device).await {
        hand_on(&identity, device, blocks.pop()).await;
    }
}

/// The records that a host sends to a connected browser.
pub async fn for_browser(identity: &Identity, device: DeviceId) -> Vec<ByteBuf> {
    let is_told = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        state.is_live(&device) && state.devices().filter(|(_, it)| !it.holds_keys()).count() > 1
    });
    if identity.hosted && is_told.await.unwrap_or(false) { left(identity) } else { Vec::new() }
}

/// Stores the record that a browser leaves with a host.
pub async fn receive_from_browser(identity: &Identity, device: DeviceId, record: &[u8]) {
    if identity.hosted
        && record.len() <= RECORD_BYTES_MAX
        && is_live(identity, device).await
        && is_trusted(identity, device).await
    {
        hand_on(identity, device, Some(record.to_vec().into())).await;
    }
}

/// Keeps a block, and tells who brought it all that was left; everybody, if it is news.
async fn hand_on(identity: &Identity, from: DeviceId, block: Option<ByteBuf>) {
    let (left, is_news) = keep(identity, block);
    if is_news {
        identity.refresh_browsers();
    }
    for link in identity.pod_links().into_iter().filter(|link| is_news || link.peer() == from) {
        if is_live(identity, link.peer()).await {
            let left = left.clone();
            identity.tasks().spawn(async move { send(&link, &left).await });
        }
    }
}

/// What was left here. What does not read is left again when its device connects.
pub(super) fn left(identity: &Identity) -> Vec<ByteBuf> {
    identity.home.note(LEFT).and_then(|bytes| decode(&bytes).ok()).unwrap_or_default()
}

/// All that was left here with this block, and whether it is new.
fn keep(identity: &Identity, block: Option<ByteBuf>) -> (Vec<ByteBuf>, bool) {
    static KEEPING: Mutex<()> = Mutex::new(());
    // What is guarded is a file, which is replaced whole: a panic cannot have torn it.
    let _alone = KEEPING.lock().unwrap_or_else(PoisonError::into_inner);
    let mut left = left(identity);
    let Some(block) = block.filter(|block| !left.contains(block)) else { return (left, false) };
    left.insert(0, block);
    left.truncate(RECORDS_MAX);
    let bytes = encode(&left).expect("bytes have a DAG-CBOR form");
    if let Err(error) = identity.home.write_note(LEFT, &bytes) {
        tracing::warn!(%error, "cannot save the addresses of other hosts");
    }
    (left, true)
}

/// Notes where others say that those cloud peers are which are not connected: behind what is known
/// of them, for who spoke last may have been away longest. What does not open yet is asked for
/// again when the control log changes.
async fn note(identity: &Identity, blocks: Vec<ByteBuf>) {
    let has_room = identity.home.meta().is_ok_and(|meta| meta.addresses.len() < DEVICES_MAX);
    let opened = identity.handle.look(move |replica, _| {
        // The record that lets one in may still be on its way. Ids can be made up, too.
        let may_belong = |host: &DeviceId| {
            replica.control().state().device(host).map_or(has_room, Device::is_live)
        };
        let told = blocks.iter().flat_map(|block| hosts::open(replica.keys(), block));
        let told = told.filter_map(|(host, at)| Some((host.parse().ok().filter(may_belong)?, at)));
        told.collect::<Vec<(DeviceId, Vec<String>)>>()
    });
    let Ok(mut told) = opened.await else { return };
    told.retain(|(host, _)| identity.link(host).is_none());
    let noted = identity.home.change_meta(|meta| {
        for (host, addresses) in told {
            let usable = addresses.into_iter().filter(|one| is_portable(one));
            take_hearsay(meta, &host.to_string(), usable);
        }
    });
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot save a peer address");
    }
    identity.wake.notify_one();
}
