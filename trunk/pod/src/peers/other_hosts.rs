//! Hearing of another cloud peer through the one at which devices meet.
//!
//! Devices behind routers never talk to each other, and no host is told where another one is. So
//! each device leaves what it knows with its hosts, sealed ([`super::hosts`]), and is given what
//! others left. Otherwise a second host would be of no use on the day that the first one is gone.

use crate::identity::Identity;
use crate::peers::addresses::ADDRESSES_MAX;
use crate::peers::hosts::{self, Hosts};
use crate::peers::{HOSTS_STREAM, is_live, is_trusted};
use rhizome_block::{decode, encode};
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, FrameSender, Link, PeerAddress};
use rhizome_replica::Replica;
use serde_bytes::ByteBuf;
use std::sync::{Arc, Mutex, PoisonError};

/// The file in which a host keeps what was left with it: a list of blocks, the newest first.
const LEFT: &str = "hosts";

/// How many are kept. Devices that know the same leave the same bytes.
const LEFT_MAX: usize = 8;

/// How long each may be: it is kept beside any quota.
const BLOCK_BYTES_MAX: usize = 8 << 10;

/// The cloud peers that belong.
fn cloud_peers(replica: &Replica) -> Vec<DeviceId> {
    let devices = replica.control().state().devices();
    devices.filter(|(_, one)| one.is_live() && !one.holds_keys()).map(|(id, _)| id).collect()
}

/// Leaves with a host where the cloud peers are, if it is one of several. It answers with what
/// others left.
pub(super) async fn leave(identity: &Identity, link: &Link) {
    let all = identity.handle.look(|replica, _| cloud_peers(replica)).await.unwrap_or_default();
    if identity.hosted || all.len() < 2 || !all.contains(&link.peer()) {
        return;
    }
    let Ok(known) = hosts::known(identity).await else { return };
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
    _open: FrameSender,
    mut receiver: FrameReceiver,
) {
    let mut blocks = Vec::new();
    while blocks.len() < LEFT_MAX
        && let Ok(Some(frame)) = receiver.receive().await
        && frame.len() <= BLOCK_BYTES_MAX
    {
        blocks.push(ByteBuf::from(frame.to_vec()));
    }
    if !identity.hosted {
        note(&identity, blocks).await;
    } else if is_trusted(&identity, device).await {
        hand_on(&identity, device, blocks.pop()).await;
    }
}

/// Keeps a block, and tells who brought it all that was left; everybody, if it is news.
async fn hand_on(identity: &Identity, from: DeviceId, block: Option<ByteBuf>) {
    let (left, is_news) = keep(identity, block);
    for link in identity.pod_links().into_iter().filter(|link| is_news || link.peer() == from) {
        if is_live(identity, link.peer()).await {
            let left = left.clone();
            tokio::spawn(async move { send(&link, &left).await });
        }
    }
}

/// All that was left here with this block, and whether it is new.
fn keep(identity: &Identity, block: Option<ByteBuf>) -> (Vec<ByteBuf>, bool) {
    static KEEPING: Mutex<()> = Mutex::new(());
    // What is guarded is a file, which is replaced whole: a panic cannot have torn it.
    let _alone = KEEPING.lock().unwrap_or_else(PoisonError::into_inner);
    // What does not read is left again when its device connects.
    let left = identity.home.note(LEFT).and_then(|bytes| decode(&bytes).ok());
    let mut left: Vec<ByteBuf> = left.unwrap_or_default();
    let Some(block) = block.filter(|block| !left.contains(block)) else { return (left, false) };
    left.insert(0, block);
    left.truncate(LEFT_MAX);
    let bytes = encode(&left).expect("bytes have a DAG-CBOR form");
    if let Err(error) = identity.home.write_note(LEFT, &bytes) {
        tracing::warn!(%error, "cannot keep where other hosts are");
    }
    (left, true)
}

/// Notes where cloud peers are of which no address is known here. What does not open yet, or names
/// one that does not belong yet, is asked for again when the control log changes.
async fn note(identity: &Identity, blocks: Vec<ByteBuf>) {
    let opened = identity.handle.look(move |replica, _| {
        let told: Vec<Hosts> = blocks.iter().map(|one| hosts::open(replica.keys(), one)).collect();
        let with_addresses = |id: &DeviceId| (id.to_string(), addresses_in(&told, id));
        cloud_peers(replica).iter().map(with_addresses).collect::<Hosts>()
    });
    let Ok(told) = opened.await else { return };
    let noted = identity.home.change_meta(|meta| {
        for (host, addresses) in told.into_iter().filter(|(_, addresses)| !addresses.is_empty()) {
            meta.addresses.entry(host).or_insert(addresses);
        }
    });
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot note an address");
    }
    identity.wake.notify_one();
}

/// Wherever somebody says that a host is: who spoke last may have been away longest.
fn addresses_in(told: &[Hosts], host: &DeviceId) -> Vec<String> {
    let mut addresses = Vec::new();
    for address in told.iter().filter_map(|hosts| hosts.get(&host.to_string())).flatten() {
        if address.parse::<PeerAddress>().is_ok() && !addresses.contains(address) {
            addresses.push(address.clone());
        }
    }
    addresses.truncate(ADDRESSES_MAX);
    addresses
}
