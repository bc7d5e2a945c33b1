//! Reads blocks from the store, or else from a synced directory, a peer or a backup, in that order.

use super::{Room, backups, rebuild_blocks, transit, trim_if_due, unstored};
use crate::{Identity, api_error};
use rhizome_api::ApiError;
use rhizome_block::tree::WINDOW;
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Codec};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_log::Overlay;
use rhizome_replica::{Access, read_block, space};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a peer may send nothing before the others are asked.
const TIMEOUT: Duration = Duration::from_secs(20);

/// An identity that has just opened waits until this time for its first peer.
const CONNECT_MS: u64 = 5_000;

/// How long [`await_blocks`] waits for a peer to connect.
const OFFLINE_WAIT: Duration = Duration::from_secs(1);

/// The second attempt follows a timeout, a new connection, or an eviction before the lease.
const ATTEMPTS: usize = 2;

/// Returns the bytes of each block or known manifest, in order. `None` means that no intact copy is
/// on this device, a ready peer or a backup; an unreachable peer may have one. Pass about 16 MiB at
/// once. Blocks from a peer or a backup are stored if the disk has room for them.
///
/// # Errors
///
/// Fails if the identity is closed, or its store fails.
pub async fn fetch_blocks(
    identity: &Identity,
    cids: &[Cid],
) -> Result<Vec<Option<Vec<u8>>>, ApiError> {
    let lease = identity.file_cache.lease(cids);
    let (mut blocks, mut missing) = read_local(identity, cids).await?;
    if missing.is_empty() {
        return Ok(blocks);
    }
    let bytes_max = (missing.len().min(WINDOW) * BLOCK_BYTES_MAX) as u64;
    if !block_in_place(|| Room::of(identity)).fits(bytes_max, false) {
        fill(cids, &mut blocks, &read_remote(identity, missing).await?);
        return Ok(blocks);
    }
    let local_bytes = size(&blocks);
    for _ in 0..ATTEMPTS {
        if missing.is_empty() || !has_peer(identity).await? {
            break;
        }
        request(identity, missing).await?;
        missing = read_stored(identity, cids, &mut blocks).await?;
    }
    let found = Box::pin(backups::read(identity, missing)).await;
    if !found.is_empty() {
        fill(cids, &mut blocks, &found);
        let found = found.into_iter().map(|(cid, bytes)| Block { cid, bytes });
        identity.handle.keep(found.collect()).await?;
    }
    identity.file_cache.note_stored(size(&blocks) - local_bytes);
    drop(lease);
    trim_if_due(identity).await;
    Ok(blocks)
}

/// Like [`fetch_blocks`], but stores nothing.
///
/// # Errors
///
/// Fails if the identity is closed, or its store fails.
pub async fn read_blocks(
    identity: &Identity,
    cids: &[Cid],
) -> Result<Vec<Option<Vec<u8>>>, ApiError> {
    let (mut blocks, missing) = read_local(identity, cids).await?;
    if !missing.is_empty() {
        fill(cids, &mut blocks, &read_remote(identity, missing).await?);
    }
    Ok(blocks)
}

/// Reads the store and the synced directories. Also returns the CIDs that a peer may supply.
async fn read_local(
    identity: &Identity,
    cids: &[Cid],
) -> Result<(Vec<Option<Vec<u8>>>, Vec<Cid>), ApiError> {
    let mut blocks = vec![None; cids.len()];
    let mut missing = read_stored(identity, cids, &mut blocks).await?;
    let rebuilt = rebuild_blocks(identity, &missing).await?;
    missing.retain(|cid| !rebuilt.contains_key(cid));
    fill(cids, &mut blocks, &rebuilt);
    Ok((blocks, missing))
}

async fn read_remote(
    identity: &Identity,
    mut cids: Vec<Cid>,
) -> Result<BTreeMap<Cid, Vec<u8>>, ApiError> {
    let mut found = BTreeMap::new();
    if has_peer(identity).await? {
        found = Box::pin(transit::from_peers(identity, cids.clone())).await?;
        cids.retain(|cid| !found.contains_key(cid));
    }
    found.append(&mut Box::pin(backups::read(identity, cids)).await);
    Ok(found)
}

fn fill(cids: &[Cid], blocks: &mut [Option<Vec<u8>>], found: &BTreeMap<Cid, Vec<u8>>) {
    for (cid, block) in cids.iter().zip(blocks).filter(|(_, block)| block.is_none()) {
        *block = found.get(cid).cloned();
    }
}

/// Fetches blocks, and waits for those that no peer has yet, because they may be on their way. Each
/// miss halves the next wait, so that an export of many lost files ends.
///
/// # Errors
///
/// As for [`fetch_blocks`].
pub async fn await_blocks(identity: &Identity, cids: &[Cid]) -> Result<(), ApiError> {
    let blocks = fetch_blocks(identity, cids).await?;
    let (absent, mut missing, mut passing) = (unstored(identity, cids), Vec::new(), Vec::new());
    for (cid, block) in cids.iter().zip(blocks) {
        match block {
            None => missing.push(*cid),
            Some(bytes) if absent.contains(cid) => passing.push((*cid, bytes)),
            Some(_) => {}
        }
    }
    if !passing.is_empty() {
        transit::remember(identity, passing);
    }
    if missing.is_empty() {
        return Ok(());
    }
    let mut wait = identity.patience.wait(Instant::now());
    if identity.connections().is_empty() {
        wait = wait.min(OFFLINE_WAIT);
    }
    tokio::select! {
        result = identity.handle.want(missing) => result?,
        () = identity.inflow.silent_for(wait) => identity.patience.missed(Instant::now()),
    }
    Ok(())
}

fn size(blocks: &[Option<Vec<u8>>]) -> u64 {
    blocks.iter().flatten().map(|block| block.len() as u64).sum()
}

/// Fills the gaps in `blocks`, and returns the CIDs that a peer may supply.
async fn read_stored(
    identity: &Identity,
    cids: &[Cid],
    blocks: &mut [Option<Vec<u8>>],
) -> Result<Vec<Cid>, ApiError> {
    let (handle, mut missing) = (&identity.handle, Vec::new());
    block_in_place(|| {
        let access = Access { index: &mut Overlay::new(handle.index()), blocks: handle.store() };
        for (cid, block) in cids.iter().zip(&mut *blocks).filter(|(_, block)| block.is_none()) {
            *block = read_block(&access, cid).ok().flatten();
        }
    });
    for (cid, block) in cids.iter().zip(blocks).filter(|(_, block)| block.is_none()) {
        // The actor knows where a compaction moved the block, and reports errors and damage.
        *block = handle.block(*cid).await?;
        match cid.codec() {
            _ if block.is_some() => {}
            Codec::Raw => missing.push(*cid),
            _ => {
                let row = handle.index().get(&[&[space::LISTED], &cid.to_bytes()[..]].concat());
                *block = row.map_err(|error| api_error::index(&error))?;
            }
        }
    }
    Ok(missing)
}

async fn has_peer(identity: &Identity) -> Result<bool, ApiError> {
    let left_ms = CONNECT_MS.saturating_sub(clock::now_ms().abs_diff(identity.opened_ms));
    if left_ms > 0 && identity.handle.look(|replica, _| replica.is_on_demand()).await? {
        identity.connections().any_ready(Instant::now() + Duration::from_millis(left_ms)).await;
    }
    Ok(!identity.connections().expected().is_empty())
}

/// Resolves once the blocks are stored, every peer has said that it lacks them, or on timeout.
async fn request(identity: &Identity, cids: Vec<Cid>) -> Result<(), ApiError> {
    let handle = &identity.handle;
    let (stored, asked) = (handle.want(cids.clone()), cids);
    // The actor receives this after the request, which is polled first.
    let answered = async {
        identity.connections().settled().await;
        handle.until(move |replica| !asked.iter().any(|it| replica.is_requested(it))).await
    };
    tokio::select! {
        biased;
        result = stored => result?,
        result = answered => result?,
        () = identity.inflow.silent_for(TIMEOUT) => {}
    }
    Ok(())
}
