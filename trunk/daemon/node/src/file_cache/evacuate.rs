//! Before a device is removed, fetches the file contents that depend on it, or names the loss.

use super::{Holders, Lease, Placement, fetch_blocks, rebuild_blocks, unstored};
use crate::identity::facts::Facts;
use crate::peers::connections::PeerState;
use crate::{Identity, api_error};
use rhizome_api::format::counted;
use rhizome_api::{ApiError, DeviceKind, Problem};
use rhizome_block::tree::WINDOW;
use rhizome_block::{Block, Cid};
use rhizome_handlers::files::{Versions, all_folders};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::DeviceId;
use rhizome_replica::{Message, listed_file_sets};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The download stops with this much disk space left, so that the removal can still be written.
const RESERVE_BYTES: u64 = 64 << 20;

/// The download stops after this long without a block.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A link that has neither answered nor stalled by then counts as working.
const PROBE_TIMEOUT: Duration = Duration::from_secs(12);

/// How often a probed link is checked.
const PROBE_INTERVAL: Duration = Duration::from_millis(20);

/// Counts, by folder, the files whose contents only `leaving` has, if there are any.
///
/// # Errors
///
/// Fails if the replica cannot be read.
pub async fn last_copies(
    identity: &Identity,
    leaving: DeviceId,
) -> Result<Option<String>, ApiError> {
    let (placement, mut parts) = (Placement::of_remote(identity).await?, Vec::new());
    for folder in if placement.is_empty() { Vec::new() } else { all_folders(identity)? } {
        let (mut files, mut old) = (0, 0);
        Versions::new(identity, folder.id()).each(&mut |version| {
            if let Ok(version) = version
                && let Some(content) = &version.content
                && placement.holders(&content.link) == Some(Holders::One(leaving))
            {
                *(if version.is_current() { &mut files } else { &mut old }) += 1;
            }
        })?;
        if files + old > 0 {
            let old = counted(old, "old version", "old versions");
            parts.push(format!("{} and {old} in {}", counted(files, "file", "files"), folder.name));
        }
    }
    Ok((!parts.is_empty()).then(|| parts.join("; ")))
}

/// Says what removing `leaving` does to its [`last_copies`].
///
/// # Errors
///
/// Fails if the replica cannot be read.
pub async fn removal_caution(
    identity: &Identity,
    leaving: DeviceId,
) -> Result<Option<String>, ApiError> {
    let Some(what) = last_copies(identity, leaving).await? else { return Ok(None) };
    let facts = Facts::of(identity).await?;
    let is_connected = is_connected_host(&facts, leaving);
    // Noted before the probe, which closes a stalled link although the host may be alive.
    if is_connected {
        *lock(&identity.file_cache.announced) = Some(leaving);
    }
    let outcome = match is_connected && responds(identity, leaving).await? {
        true => "They are downloaded to this device first",
        false => "They are lost, unless a synced directory, another device or a backup has them",
    };
    let name = facts.name(&leaving);
    Ok(Some(format!("only {name} is known to store {what}. {outcome}")))
}

fn is_connected_host(facts: &Facts, device: DeviceId) -> bool {
    facts.is_connected(&device) && facts.members.get(&device).is_some_and(|it| !it.trusted)
}

/// Whether a connected host still answers. The link to a dead one lasts for a minute, but it stalls
/// within seconds of a request, and is then closed.
async fn responds(identity: &Identity, host: DeviceId) -> Result<bool, ApiError> {
    let Some(link) = identity.link(&host) else { return Ok(false) };
    // Without a session, as during a move, nothing can be asked.
    if !matches!(identity.connections().state(&host), PeerState::Ready | PeerState::Stalled) {
        return Ok(link.ended().is_none());
    }
    let (received, started) = (link.received_bytes(), Instant::now());
    identity.handle.send_to(host, Message::WantBlocks { cids: Vec::new() }).await?;
    while link.received_bytes() == received && started.elapsed() < PROBE_TIMEOUT {
        if link.ended().is_some() {
            return Ok(false);
        }
        if link.is_stalled() {
            identity.connections().restart(&host);
            return Ok(false);
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
    Ok(true)
}

/// If `leaving` is a connected cloud peer, stores its file sets that no other cloud peer or home
/// server has. It downloads only the files that are in no synced directory. The caller keeps the
/// result until the removal, so that nothing is evicted again.
///
/// # Errors
///
/// Fails if blocks remain, or the peer has stopped answering since the removal was planned. It
/// succeeds if a repeated attempt gets no further from the peer, which could otherwise prevent its
/// own removal.
pub async fn evacuate(identity: &Identity, leaving: DeviceId) -> Result<Lease, ApiError> {
    let (cache, facts) = (&identity.file_cache, Facts::of(identity).await?);
    let lease = cache.lease_all();
    let was_announced = lock(&cache.announced).take() == Some(leaving);
    let disconnected = || {
        let name = facts.name(&leaving);
        let message = format!("{name} was not removed: it disconnected before sending your files");
        ApiError::new(Problem::FILE_UNAVAILABLE, message)
            .hint("wait for it, or repeat the command to give those files up")
    };
    if !is_connected_host(&facts, leaving) {
        return if was_announced { Err(disconnected()) } else { Ok(lease) };
    }
    // A trim that is running may not have seen the lease.
    drop(cache.limit.lock().await);
    let keeps_all = |kind| matches!(kind, DeviceKind::CloudPeer | DeviceKind::HomeServer);
    let keepers = facts.others().filter(|it| it.id != leaving && keeps_all(it.kind));
    let (keepers, mut sets) = (Vec::from_iter(keepers.map(|it| it.id)), Vec::new());
    let salvaged = super::salvage_sets(identity, leaving).await?;
    let scanned = block_in_place(|| {
        listed_file_sets(identity.handle.index(), &mut |cid, set, holders| {
            if holders.contains(&leaving) && !holders.iter().any(|it| keepers.contains(it)) {
                sets.push((cid, set.blocks));
            }
        })
    });
    scanned.map_err(|error| api_error::replica(&error))?;
    sets.retain(|(cid, _)| !salvaged.contains(cid));
    if !sets.is_empty() && !responds(identity, leaving).await? {
        return Err(disconnected());
    }
    let (mut left, mut progressed) = (0, Instant::now());
    for (cid, blocks) in sets {
        left += fetch_set(identity, cid, &blocks, &mut progressed).await?;
    }
    if left == cache.unfetched.swap(left, Ordering::Relaxed) || left == 0 {
        return Ok(lease);
    }
    let (name, left) = (facts.name(&leaving), counted(left, "block", "blocks"));
    let message = format!("{name} was not removed: it did not send {left} of your synced files");
    let hint = "repeat the command to resume; if nothing more arrives, those files are given up";
    Err(ApiError::new(Problem::FILE_UNAVAILABLE, message).hint(hint))
}

/// Stores a set, and returns the number of its blocks that did not arrive.
async fn fetch_set(
    identity: &Identity,
    cid: Cid,
    blocks: &[Cid],
    progressed: &mut Instant,
) -> Result<u64, ApiError> {
    let mut left = blocks.len();
    for cids in blocks.chunks(WINDOW) {
        if progressed.elapsed() > STALL_TIMEOUT {
            break;
        }
        if fs4::available_space(identity.home.dir()).is_ok_and(|free| free < RESERVE_BYTES) {
            let message = "cannot remove the cloud peer: its files do not fit on this disk";
            let hint = "free disk space, or copy them to a new one: rhizome peer move INVITATION";
            return Err(ApiError::new(Problem::DISK, message).hint(hint));
        }
        // Blocks from a synced directory are not downloaded, but the set needs them in the store.
        let rebuilt = rebuild_blocks(identity, &unstored(identity, cids)).await?;
        let rebuilt = Vec::from_iter(rebuilt.into_iter().map(|(cid, bytes)| Block { cid, bytes }));
        if !rebuilt.is_empty() {
            identity.handle.keep(rebuilt).await?;
        }
        if let count @ 1.. = fetch_blocks(identity, cids).await?.iter().flatten().count() {
            (left, *progressed) = (left - count, Instant::now());
        }
    }
    if left == 0
        && let Some(bytes) = fetch_blocks(identity, &[cid]).await?.pop().flatten()
    {
        identity.handle.keep(vec![Block { cid, bytes }]).await?;
    }
    Ok(left as u64)
}
