//! Making a checkpoint while writes go on.
//!
//! The actor only names the place and the moment of the index. Documents are read and sealed on
//! another thread, and their blocks are kept piece by piece, with writes in between.

use crate::api_error;
use crate::identity::Identity;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_doc::DocumentError;
use rhizome_engine::{Checkpoint, Cut, Outline};
use rhizome_home::clock;
use rhizome_replica::{Access, Feature, LogStatus, Outcome, PinSet, Replica, block_bytes};
use rhizome_store::has_space_for;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{block_in_place, spawn_blocking};

/// How long a checkpoint waits for the order before it says who is waited for.
const SETTLE_WAIT: Duration = Duration::from_secs(10);

/// How often it is tried to cut one, where a place arrives each time before its change, or more is
/// written while the documents are read than an undo log holds.
const CUT_TRIES: usize = 8;

/// About how many bytes are kept at once: a write may wait until they are hashed and synced.
const PIECE_BYTES: usize = 1 << 20;

/// Creates and stores a checkpoint once the events in `held` have taken effect. Also returns the
/// CID of its manifest.
pub(super) async fn cut(
    identity: &Identity,
    held: Arc<[LogStatus]>,
) -> Result<(Cid, Checkpoint), ApiError> {
    let (set, checkpoint) = seal(identity, read_after(identity, held).await?).await?;
    Ok((keep(identity, set).await?, checkpoint))
}

/// Reads the confirmed documents once the events in `held` have taken effect.
pub(super) async fn read_after(
    identity: &Identity,
    held: Arc<[LogStatus]>,
) -> Result<Cut, ApiError> {
    for _ in 0..CUT_TRIES {
        await_order(identity, Arc::clone(&held)).await?;
        if let Some(cut) = read(identity).await? {
            return Ok(cut);
        }
    }
    let message = "cannot create a checkpoint: a concurrent write interrupted every attempt";
    Err(ApiError::new(Problem::ABORTED, message).hint("rhizome snapshot create"))
}

/// Waits until these logs have taken effect.
async fn await_order(identity: &Identity, held: Arc<[LogStatus]>) -> Result<(), ApiError> {
    let is_due = identity.handle.until(move |replica| {
        let has_all = || held.iter().all(|one| replica.is_committed(&one.log, one.held));
        replica.is_settled() || replica.has_applied_all() && has_all()
    });
    let Ok(due) = tokio::time::timeout(SETTLE_WAIT, is_due).await else {
        let message = "cannot create a checkpoint: some changes are not confirmed or received yet";
        let hint = "rhizome status; to save all local documents now: rhizome export FOLDER";
        return Err(ApiError::new(Problem::NOT_CONFIRMED, message).saved().hint(hint));
    };
    Ok(due?)
}

/// Reads the documents at the place where the replica stands. `None`: a change came in between.
async fn read(identity: &Identity) -> Result<Option<Cut>, ApiError> {
    let handle = identity.handle.clone();
    let outline = move |replica: &Replica, access: &Access<'_, '_>| {
        let outline = Outline::of(replica, access, &*handle.index.as_it_is())?;
        Some((outline, handle.committed_now()))
    };
    // Devices seal the place at which they stand, so they are asked before they move on.
    let Some((outline, moment)) = identity.handle.seal_and_look(outline).await? else {
        return Ok(None);
    };
    let index = Arc::clone(&identity.handle.index);
    let filled = spawn_blocking(move || outline.fill(&moment.of(&*index))).await;
    match filled.map_err(|error| api_error::internal(&error))? {
        Ok(cut) => Ok(Some(cut)),
        Err(DocumentError::Index(error)) if error.is_expired() => Ok(None),
        Err(error) => Err(api_error::documents(&error)),
    }
}

/// Seals a cut into blocks.
async fn seal(identity: &Identity, cut: Cut) -> Result<(PinSet, Checkpoint), ApiError> {
    let name = identity.home.meta()?.name;
    let (blocks, checkpoint) = spawn_blocking(move || cut.seal(name, clock::now_ms()))
        .await
        .map_err(|error| api_error::internal(&error))?
        .map_err(|error| api_error::internal(&error))?;
    let (root, nonce) = (checkpoint.clone(), clock::random());
    let set = identity.handle.look(move |replica, _| root.pin_set(blocks, replica.keys(), nonce));
    let set = set.await?.ok_or_else(|| {
        ApiError::new(Problem::NOT_PERMITTED, "cannot create a checkpoint: this device has no keys")
    })?;
    Ok((set, checkpoint))
}

/// Keeps a set, its manifest last. Pieces without one take room until history is dropped, so none
/// is kept of a set that may be refused.
async fn keep(identity: &Identity, mut set: PinSet) -> Result<Cid, ApiError> {
    let has_trees = identity.handle.look(|replica, _| replica.all_support(Feature::ManifestTree));
    if set.surely_fits() || has_trees.await? {
        block_in_place(|| check_room(identity, &set))?;
        let mut pieces = pieces(std::mem::take(&mut set.blocks));
        set.blocks = pieces.pop().unwrap_or_default();
        for piece in pieces {
            identity.handle.keep(piece).await?;
        }
    }
    match identity.handle.pin(set).await? {
        Outcome::Pinned { manifest } => Ok(manifest),
        _ => Err(ApiError::new(Problem::INTERNAL, "cannot save the checkpoint")),
    }
}

/// Fails if the disk says that it has no room for the blocks of a set that are not here yet.
fn check_room(identity: &Identity, set: &PinSet) -> Result<(), ApiError> {
    let stored = block_bytes(identity.handle.index(), &set.cids.iter().copied().collect());
    let stored = stored.map_err(|error| api_error::replica(&error))?;
    let all: u64 = set.blocks.iter().map(|block| block.bytes.len() as u64).sum();
    let new = all.saturating_sub(stored);
    let priority = identity.handle.store.packs().priority();
    if has_space_for(&identity.home.store_dir(), new, priority).unwrap_or(true) {
        return Ok(());
    }
    let megabytes = new.div_ceil(1_000_000);
    let message = format!("not enough disk space for a checkpoint of {megabytes} MB; free some up");
    Err(ApiError::new(Problem::DISK, message).hint("rhizome snapshot create"))
}

/// Blocks in pieces that end behind [`PIECE_BYTES`].
fn pieces(blocks: Vec<Block>) -> Vec<Vec<Block>> {
    let (mut pieces, mut bytes) = (Vec::<Vec<Block>>::new(), 0);
    for block in blocks {
        let size = block.bytes.len();
        match pieces.last_mut().filter(|_| bytes < PIECE_BYTES) {
            Some(piece) => piece.push(block),
            None => {
                pieces.push(vec![block]);
                bytes = 0;
            }
        }
        bytes += size;
    }
    pieces
}

#[cfg(test)]
mod tests;
