//! The other devices of an identity: answering whoever connects, and looking after the links.
//!
//! Which device is welcome is the replica's decision; here bytes move.
//!
//! In this folder:
//!
//! - `dial`: reaching the devices that are missing
//! - `dialer`: one connection attempt, over UDP or a WebSocket
//! - `path_probe`: whether a UDP path carries data after the handshake
//! - `punch`: hole punching through a host
//! - `lan`: finding them on the local network
//! - `addresses`: telling each other where devices are reached
//! - `hosts`: where the cloud peers are, sealed
//! - `other_hosts`: hearing that through one of them
//! - `former_hosts`: asking a removed one for its successor
//! - `successor`: meeting the host that has taken over a lost one's address
//! - `connection`: a connection, over QUIC or a WebSocket
//! - `session`: reading and writing its frames
//! - `connections`: which peers are ready, and waiting for them
//! - `run_verifier`: verifying large runs before they reach the actor
//! - `download_timer`: timing out the source of a download
//! - `side_streams`: those that travel on streams of their own
//! - `presence`: short-lived values in a space
//! - `inflow`: whether a long one is arriving
//! - `conversation`: what pods say beside the session, to host, link and recover
//! - `handshakes`: how many who have proven nothing are heard at once
//! - `outdated`: which devices need an update
//! - `last_seen`: when devices were last heard, and why one was not reached

pub mod addresses;
mod block_groups;
pub mod connection;
pub mod connections;
pub mod conversation;
pub mod dial;
pub mod dialer;
mod download_timer;
mod feature_streams;
mod former_hosts;
pub mod handshakes;
pub mod hosts;
pub mod identity_name;
pub mod inflow;
pub mod lan;
pub mod last_seen;
pub mod other_hosts;
pub mod outdated;
pub mod path_probe;
pub mod presence;
mod punch;
mod run_verifier;
pub mod session;
mod side_streams;
mod successor;

pub use rhizome_space::sealed_record;

use crate::Node;
use crate::identity::Identity;
use crate::identity::notices::{Notice, NoticeReceiver};
use crate::identity::{membership, repair};
use crate::limits;
use crate::order::voters;
use crate::storage::Forwarded;
use addresses::tell_all;
use rhizome_channel::HOSTS_STREAM;
use rhizome_identity::{DeviceId, DeviceKind, OtherProtocol};
use rhizome_net::Incoming;
use session::{NOT_OPENED, close, serve};
use std::sync::Arc;
use tracing::Instrument;

/// Kind of a stream that carries one call between voters.
pub const ORDER_STREAM: u8 = 2;

/// Kind of the stream on which one side sends the session's blocks.
pub const BLOCKS_STREAM: u8 = 8;

/// Answers whoever dials this process.
pub async fn accept(node: Node) {
    while let Some(incoming) = node.endpoint().accept().await {
        let node = node.clone();
        node.tasks().spawn(async move {
            if let Some(protocol) = incoming.refused {
                return note_refusal(&node, &incoming, protocol).await;
            }
            let incoming = match node.storage() {
                Some(storage) => storage.route(&node, incoming).await,
                None => Some(incoming),
            };
            let Some(incoming) = incoming else { return };
            match node.features().protocol_named(&incoming.name) {
                Some(protocol) => {
                    limits::meter_by_address(&node, &incoming.link);
                    protocol.accept(node.clone(), incoming).await;
                }
                None => answer(node, incoming).await,
            }
        });
    }
}

/// A peer with a newer protocol has told its own user. On a host with several nodes, only the
/// tenant's owner may write its files.
async fn note_refusal(node: &Node, incoming: &Incoming, protocol: OtherProtocol) {
    let home = node.by_name(&incoming.name).filter(|_| protocol == OtherProtocol::Older);
    let Some(home) = home.filter(|home| !limits::refuses(node, home)) else { return };
    if let Some(storage) = node.storage() {
        let owner = storage.forward(node, &home, incoming.link.remote_addr(), Forwarded::Browser);
        let Ok(None) = owner.await else { return };
    }
    outdated::note_refused(node, &incoming.name, incoming.peer).await;
}

async fn answer(node: Node, incoming: Incoming) {
    let Some(home) = node.by_name(&incoming.name) else { return };
    if limits::refuses(&node, &home) {
        return incoming.link.close(limits::OUT_OF_MEMORY_CODE, limits::OUT_OF_MEMORY);
    }
    match node.open(&home) {
        Ok(identity) => serve(node, identity, incoming.link, false).await,
        Err(error) if error.is_passing() => incoming.link.close(1, "identity is closing"),
        Err(_) => incoming.link.close(NOT_OPENED, "identity is not available"),
    }
}

async fn run_control_hooks(node: &Node, identity: &Arc<Identity>) {
    for hook in node.hooks() {
        match identity.is_space() {
            true => hook.space_changed(node, identity),
            false => hook.control_changed(node, identity).await,
        }
    }
}

/// Looks after an open identity: hears its notices and keeps its links up.
pub fn attend(node: Node, identity: Arc<Identity>, notices: NoticeReceiver) {
    let _within = identity.handle.span.clone().entered();
    node.tasks().spawn(hear(node.clone(), Arc::clone(&identity), notices).in_current_span());
    node.tasks().spawn(download_timer::run(identity.handle.ask.clone()));
    let keeps_all = node.options().keep_history && !identity.hosted;
    let collection = crate::collection::run(Arc::downgrade(&identity), keeps_all);
    node.tasks().spawn(collection.in_current_span());
    if !identity.hosted {
        crate::file_cache::repairs::load(&identity);
        let probes = crate::file_cache::repairs::run(Arc::downgrade(&identity));
        node.tasks().spawn(probes.in_current_span());
        if identity.is_damaged() {
            // A power cut may leave half a write that nobody waits for. No person need hear of it.
            repair::heal(&identity, repair::LINK_PAUSE);
        }
        let retention = crate::snapshot::retention::keep(Arc::downgrade(&identity), keeps_all);
        node.tasks().spawn(retention.in_current_span());
        let refetch = crate::collection::refetch::run(Arc::downgrade(&identity));
        node.tasks().spawn(refetch.in_current_span());
        let cache = crate::file_cache::run(node.clone(), Arc::downgrade(&identity));
        node.tasks().spawn(cache.in_current_span());
        let repairs = crate::file_cache::backups::run(node.clone(), Arc::downgrade(&identity));
        node.tasks().spawn(repairs.in_current_span());
        crate::checkpoint_sync::spawn_backfill(&identity);
        node.tasks().spawn(dial::keep_connected(node, identity).in_current_span());
    }
}

/// Does what the actor of an identity gives notice of, until it ends.
async fn hear(node: Node, identity: Arc<Identity>, mut notices: NoticeReceiver) {
    expect_browsers(&node, &identity).await;
    run_control_hooks(&node, &identity).await;
    let mut _asking = former_hosts::ask(&node, &identity);
    while let Some(notice) = notices.recv().await {
        match notice {
            Notice::ControlChanged => {
                _asking = former_hosts::ask(&node, &identity);
                identity.wake.notify_one();
                crate::order::reconsider(&identity).await;
                membership::come_back(&identity).await;
                run_control_hooks(&node, &identity).await;
                node.identities_moved().notify_one();
                expect_browsers(&node, &identity).await;
                voters::relieve(&identity).await;
                tell_all(&node, &identity);
            }
            Notice::Order(command) => crate::order::command(&identity, command).await,
            Notice::Repeat => crate::order::repeat(&identity).await,
            Notice::Alarm(alarm) => identity.raise(alarm),
            Notice::Damaged => repair::heal(&identity, repair::READ_PAUSE),
            Notice::Close(device, connection, reason, sender) => {
                // Its stream ends once the link is known to be closed for this reason, or the
                // other side would end it for none.
                close(&identity, &device, connection, reason);
                drop(sender);
            }
        }
    }
    // Whoever is woken must find it closed: the queue of an actor that failed goes last.
    identity.handle.ask.closed().await;
    crate::identity::close::release(&identity).await;
}

/// Opens the door for browsers once one is a device of this identity.
async fn expect_browsers(node: &Node, identity: &Identity) {
    let has_browser = identity.handle.look(|replica, _| {
        let mut devices = replica.control().state().devices();
        devices.any(|(_, one)| one.is_live() && one.certificate.body().kind == DeviceKind::Browser)
    });
    if !identity.hosted && has_browser.await.unwrap_or(false) {
        node.local_port().keep_open();
    }
}

/// Whether a device holds keys and, in a space, belongs to an owner.
pub async fn is_trusted(identity: &Identity, device: DeviceId) -> bool {
    let look =
        identity.handle.look(move |replica, _| replica.control().state().was_custodian(&device));
    look.await.unwrap_or(false)
}

/// Whether a device belongs to the identity.
pub async fn is_live(identity: &Identity, device: DeviceId) -> bool {
    let look = identity.handle.look(move |replica, _| replica.control().state().is_live(&device));
    look.await.unwrap_or(false)
}
