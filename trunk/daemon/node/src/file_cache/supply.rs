//! Answers a peer's requests for evicted blocks from the synced directories.
//!
//! The blocks go straight to the connection. Storing them would overfill the cache, which evicts
//! nothing while the cloud peer is absent.

use super::source::{rebuild_blocks, unstored};
use super::{offers, room};
use crate::Identity;
use crate::peers::is_live;
use rhizome_api::ApiError;
use rhizome_block::tree::{CHUNK_BYTES, WINDOW};
use rhizome_block::{Cid, Codec};
use rhizome_identity::DeviceId;
use rhizome_replica::{Message, WANT_MAX};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Further requests go to the replica, which serves only stored blocks.
const QUEUED_MAX: usize = 1024;

/// The requests that wait for a directory.
pub(super) struct Requests {
    slots: Arc<Semaphore>,
    /// Held by the one request that is being answered.
    turn: tokio::sync::Mutex<()>,
}

impl Default for Requests {
    fn default() -> Self {
        Self { slots: Arc::new(Semaphore::new(QUEUED_MAX)), turn: tokio::sync::Mutex::default() }
    }
}

/// Sees a peer's message before the replica does. Returns `true` if it has taken the message over.
pub(crate) async fn intercept(identity: &Arc<Identity>, peer: DeviceId, message: &Message) -> bool {
    if identity.hosted {
        return false;
    }
    identity.file_cache.transit.observe(peer, message);
    if identity.file_cache.source.get().is_none() {
        return false;
    }
    match message {
        Message::WantBlocks { cids } => take_request(identity, peer, cids).await,
        Message::Offer { manifest } => {
            // If the identity is closed, the caller finds that out.
            drop(room::check_offer(identity, manifest).await);
            false
        }
        Message::Hello(_) => {
            offers::restart(identity, peer);
            false
        }
        Message::Kept { pins } | Message::Declined { pins } => {
            // A peer that declines a set has noted this pod as its holder.
            let withdraws = matches!(message, Message::Declined { .. });
            if withdraws {
                offers::note_declined(identity, peer, pins);
            }
            drop(offers::close(identity, peer, |set, _| pins.contains(set), withdraws).await);
            false
        }
        _ => false,
    }
}

async fn take_request(identity: &Arc<Identity>, peer: DeviceId, cids: &[Cid]) -> bool {
    let cids = &cids[..cids.len().min(WANT_MAX)];
    let mut absent = unstored(identity, cids);
    absent.retain(|cid| cid.codec() == Codec::Raw);
    if absent.is_empty() || !is_live(identity, peer).await {
        return false;
    }
    let slots = Arc::clone(&identity.file_cache.requests.slots);
    let (Ok(slot), Some(connection)) =
        (slots.try_acquire_owned(), identity.connections().id(&peer))
    else {
        return false;
    };
    let (replica, cids) = (Arc::clone(identity), cids.to_vec());
    identity.tasks().spawn(async move {
        if let Err(error) = answer(&replica, (peer, connection), cids, absent).await {
            tracing::debug!(%error, "cannot send blocks from a synced directory");
        }
        drop(slot);
    });
    true
}

/// Sends those of the `absent` blocks that can be rebuilt, and leaves the rest to the replica.
async fn answer(
    identity: &Identity,
    (peer, connection): (DeviceId, u64),
    mut cids: Vec<Cid>,
    mut absent: Vec<Cid>,
) -> Result<(), ApiError> {
    let _turn = identity.file_cache.requests.turn.lock().await;
    let (handle, mut sent) = (&identity.handle, Vec::new());
    for window in absent.chunks(WINDOW) {
        if identity.connections().id(&peer) != Some(connection) {
            return Ok(());
        }
        let mut rebuilt = rebuild_blocks(identity, window).await?;
        sent.extend(rebuilt.keys().copied());
        while !rebuilt.is_empty() {
            let (mut blocks, mut bytes) = (Vec::new(), 0);
            while bytes < CHUNK_BYTES
                && let Some((cid, block)) = rebuilt.pop_first()
            {
                bytes += block.len();
                blocks.push((cid, block.into()));
            }
            handle.send_to(peer, Message::Blocks { blocks }).await?;
        }
    }
    cids.retain(|cid| !sent.contains(cid));
    absent.retain(|cid| !sent.contains(cid));
    if !cids.is_empty() {
        handle.peer_said(peer, connection, Message::WantBlocks { cids }).await?;
    }
    let is_incomplete = |_: &Cid, blocks: &[Cid]| absent.iter().any(|cid| blocks.contains(cid));
    offers::close(identity, peer, is_incomplete, true).await
}
