//! Where devices are reached: they tell each other, and each notes what it hears.

use crate::Node;
use crate::identity::Identity;
use crate::order::voters;
use crate::peers::{is_live, is_trusted, other_hosts, outdated};
use crate::quota::Quota;
use rhizome_block::{decode, encode};
use rhizome_channel::{ADDRESS_STREAM, Addresses, is_websocket};
use rhizome_home::{IdentityMeta, Told};
use rhizome_identity::DeviceId;
use rhizome_net::{Carrier, FrameReceiver, Link, PeerAddress, has_zone};
use rhizome_replica::{Access, Replica};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// Most devices whose addresses one message may tell.
pub(super) const DEVICES_MAX: usize = 256;

/// How large such a message may be: many short texts take far more memory than they have bytes, and
/// who sends them may be anybody.
const ADDRESSES_BYTES_MAX: usize = 128 << 10;

/// Most addresses of a device that are kept.
const ADDRESSES_MAX: usize = 8;

/// Most addresses that are kept beside those that a device tells.
const EARLIER_MAX: usize = 4;

/// So many of the addresses that others tell of a device are taken though there is no room.
const DISPLACING_MAX: usize = 2;

/// How long it may take to find out where a name leads.
const RESOLVED_WITHIN: Duration = Duration::from_secs(3);

/// Tells every connected device where devices are reached: there may be a new one.
pub fn tell_all(node: &Node, identity: &Arc<Identity>) {
    identity.refresh_browsers();
    for link in identity.pod_links() {
        node.tasks().spawn(tell_addresses(node.clone(), Arc::clone(identity), link));
    }
}

pub(super) async fn tell_addresses(node: Node, identity: Arc<Identity>, link: Link) {
    let Some(bytes) = told_addresses(&node, &identity, link.peer()).await else { return };
    if let Ok((mut sender, _)) = link.open(ADDRESS_STREAM).await
        && sender.send(&bytes).await.is_ok()
    {
        let _ = sender.finish().await;
    }
    other_hosts::tell(&identity, &link).await;
}

/// What a device is told of where this one and others are. One that is let in is told as the
/// control log changes; one that was removed, never.
pub async fn told_addresses(node: &Node, identity: &Identity, device: DeviceId) -> Option<Vec<u8>> {
    if !is_live(identity, device).await {
        return None;
    }
    let others = if identity.hosted || !identity.is_space() && !is_trusted(identity, device).await {
        BTreeMap::new()
    } else {
        let known = identity.home.meta().map(|meta| meta.addresses).unwrap_or_default();
        let look = move |replica: &Replica, _: &Access<'_, '_>| {
            let state = replica.control().state();
            // Members of a space learn where its hosts are, but not where other members are.
            let may_know = |id: DeviceId| {
                state.is_custodian(&device)
                    || state.role_of(&device).is_some() && state.role_of(&id).is_none()
            };
            let is_told =
                |id: &String| id.parse().is_ok_and(|id| state.is_live(&id) && may_know(id));
            known.into_iter().filter(|(id, _)| is_told(id)).collect()
        };
        identity.handle.look(look).await.unwrap_or_default()
    };
    let mut told = Addresses::new(node.addresses_for(&identity.home), others);
    told.quota_bytes = identity.quota.as_ref().map(Quota::bytes);
    told.full = identity.quota.as_ref().is_some_and(Quota::is_full);
    if is_trusted(identity, device).await {
        told.outdated = outdated::refused(identity).into_iter().take(DEVICES_MAX).collect();
    }
    encode(&told).ok()
}

/// Notes where a device says it can be reached, once it is known to belong to the identity: one
/// that was just admitted has yet to show the record that says so.
pub async fn hear_addresses(identity: Arc<Identity>, link: Link, mut receiver: FrameReceiver) {
    let Ok(Some(frame)) = receiver.receive().await else { return };
    let device = link.peer();
    if frame.len() > ADDRESSES_BYTES_MAX {
        return;
    }
    let mut told = match decode::<Addresses>(&frame) {
        Ok(told) => told,
        Err(error) => {
            tracing::warn!(peer = %device.short(), %error, "cannot decode peer addresses");
            return;
        }
    };
    let known = move |replica: &Replica| replica.control().state().is_live(&device);
    tokio::select! {
        known = identity.handle.until(known) => if known.is_ok() {
            identity.outdated_reports.set(device, told.outdated.iter().copied().collect());
            voters::hear_room(&identity, device, told.full).await;
            if !is_trusted(&identity, device).await {
                // A host knows of no other device, and could only mislead.
                told.others.clear();
            }
            // Not before: a stranger has no names looked up here.
            let is_there = *link.carrier() == Carrier::Udp
                && leads_there(&told.addresses, &link).await;
            make_room(&identity).await;
            note_addresses(&identity, device, told, is_there);
            identity.announced.send_if_modified(|devices| devices.insert(device));
        },
        _ = link.closed() => {}
    }
}

/// Waits until `device` has sent its addresses and they are saved.
pub async fn until_announced(identity: &Identity, device: DeviceId) {
    // The sender lives as long as the identity.
    let _ = identity.announced.subscribe().wait_for(|devices| devices.contains(&device)).await;
}

/// Whether an address from another computer can be used on this one.
pub fn is_portable(address: &str) -> bool {
    is_websocket(address) || address.parse::<PeerAddress>().is_ok() && !has_zone(address)
}

/// Forgets where those are that do not belong, once there is no room for one that may.
async fn make_room(identity: &Identity) {
    if identity.home.meta().is_ok_and(|meta| meta.addresses.len() >= DEVICES_MAX)
        && let Some(live) = live_ids(identity).await
        && let Err(error) =
            identity.home.change_meta(|meta| meta.addresses.retain(|id, _| live.contains(id)))
    {
        tracing::warn!(%error, "cannot remove old peer addresses");
    }
}

/// The devices that belong, as addresses are noted by them.
pub async fn live_ids(identity: &Identity) -> Option<BTreeSet<String>> {
    let live = identity.handle.look(|replica, _| {
        let live = replica.control().state().devices().filter(|(_, one)| one.is_live());
        live.map(|(device, _)| device.to_string()).collect()
    });
    live.await.ok()
}

/// Whether one of these addresses is the one at which the device is now.
async fn leads_there(addresses: &[String], link: &Link) -> bool {
    for address in addresses.iter().take(ADDRESSES_MAX) {
        let Ok(address) = address.parse::<PeerAddress>() else { continue };
        let found = tokio::time::timeout(RESOLVED_WITHIN, address.resolve()).await;
        if found.is_ok_and(|found| found.is_ok_and(|at| at.contains(&link.remote_addr()))) {
            return true;
        }
    }
    false
}

/// What a device says is only ever dialled, and whoever answers there must prove the device's key.
fn note_addresses(identity: &Identity, device: DeviceId, told: Addresses, is_there: bool) {
    let usable = |one: &String| is_portable(one);
    let addresses: Vec<String> =
        told.addresses.iter().filter(|one| usable(one)).take(ADDRESSES_MAX).cloned().collect();
    let me = identity.handle.device;
    let connected: BTreeSet<DeviceId> = identity.links().keys().copied().collect();
    let noted = identity.home.change_meta(|meta| {
        match told.quota_bytes {
            Some(bytes) => meta.quotas.insert(device.to_string(), Told { bytes, full: told.full }),
            None => meta.quotas.remove(&device.to_string()),
        };
        if !addresses.is_empty() {
            let known = meta.addresses.entry(device.to_string()).or_default();
            take_own_word(known, addresses, is_there);
        }
        for (other, addresses) in told.others.into_iter().take(DEVICES_MAX) {
            let Ok(id) = other.parse::<DeviceId>() else { continue };
            let is_missed = !connected.contains(&id) || !meta.addresses.contains_key(&other);
            if id != me && is_missed {
                take_hearsay(meta, &other, addresses.into_iter().filter(usable));
            }
        }
    });
    identity.wake.notify_one();
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot save a peer address");
    }
}

/// Takes what a device says of itself. Unless it `is_there`, where it was known to be counts on: it
/// may be wrong about its address. Names always do, for they follow it when that changes.
fn take_own_word(known: &mut Vec<String>, told: Vec<String>, is_there: bool) {
    let mut earlier = std::mem::replace(known, told);
    let is_name =
        |one: &String| !is_websocket(one) && !has_zone(one) && one.parse::<SocketAddr>().is_err();
    earlier.retain(|one| !known.contains(one) && (!is_there || is_name(one)));
    earlier.sort_by_key(|one| !is_name(one));
    known.extend(earlier.into_iter().take(EARLIER_MAX));
}

/// Whether addresses are noted that a device has not told itself: ids can be made up.
pub(super) fn has_room_for(meta: &IdentityMeta, device: &str) -> bool {
    meta.addresses.len() < DEVICES_MAX || meta.addresses.contains_key(device)
}

/// Takes what others say of a device that is missed: it may have moved. That is tried last.
pub(super) fn take_hearsay(
    meta: &mut IdentityMeta,
    device: &str,
    told: impl Iterator<Item = String>,
) {
    if !has_room_for(meta, device) {
        return;
    }
    for (rank, address) in told.take(ADDRESSES_MAX).enumerate() {
        let known = meta.addresses.entry(device.to_owned()).or_default();
        if known.contains(&address) {
            continue;
        }
        if known.len() >= ADDRESSES_MAX {
            // The first are the newest sightings or its own word, and names follow it.
            let mut later = known.iter().enumerate().skip(ADDRESSES_MAX / 2);
            let stale = later.find(|(_, one)| one.parse::<SocketAddr>().is_ok());
            let Some((stale, _)) = stale.filter(|_| rank < DISPLACING_MAX) else { continue };
            known.remove(stale);
        }
        known.push(address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(addresses: &[&str]) -> Vec<String> {
        addresses.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_name_stays_when_a_device_tells_its_address() {
        let mut known = list(&["192.0.2.1:7", "home.example:7", "wss://old.example"]);
        take_own_word(&mut known, list(&["192.0.2.2:7"]), true);
        assert_eq!(known, ["192.0.2.2:7", "home.example:7"]);
        take_own_word(&mut known, list(&["192.0.2.3:7"]), false);
        assert_eq!(known, ["192.0.2.3:7", "home.example:7", "192.0.2.2:7"]);
    }

    #[test]
    fn where_others_reach_a_device_that_is_missed_is_tried_too() {
        let mut meta = IdentityMeta::default();
        for port in [1, 1].into_iter().chain(2..100) {
            take_hearsay(&mut meta, "a", [format!("192.0.2.2:{port}")].into_iter());
        }
        let known = &meta.addresses["a"];
        assert_eq!(known.len(), ADDRESSES_MAX);
        assert_eq!(known[..2], ["192.0.2.2:1", "192.0.2.2:2"]);
        assert_eq!(known.last().unwrap(), "192.0.2.2:99");
    }
}
