//! Making a checkpoint while writes go on.
//!
//! The actor only names the place and the moment of the index. Documents are read and sealed on
//! another thread, and their blocks are kept piece by piece, with writes in between.

use super::source::{Ending, Source};
use crate::api_error;
use crate::identity::Identity;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_engine::Checkpoint;
use rhizome_home::clock;
use rhizome_replica::{LogStatus, Outcome, PinSet, block_bytes};
use rhizome_store::has_space_for;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::block_in_place;

/// How long a checkpoint waits for the order before it says who is waited for.
const SETTLE_WAIT: Duration = Duration::from_secs(10);

/// How often it is tried to cut one, where a place arrives each time before its change, or more is
/// written while the documents are read than an undo log holds.
const CUT_TRIES: usize = 8;

/// Creates and stores a checkpoint once the events in `held` have taken effect. Also returns the
/// CID of its manifest.
pub(super) async fn cut(
    identity: &Identity,
    held: Arc<[LogStatus]>,
) -> Result<(Cid, Checkpoint), ApiError> {
    let mut attempts = Attempts::new(held);
    loop {
        let source = attempts.next_source(identity).await?;
        if !check_fits(identity, &source).await? {
            continue;
        }
        let mut pieces = source.pieces(identity.home.meta()?.name, clock::now_ms());
        while let Some(piece) = pieces.next_piece().await {
            identity.handle.keep(piece).await?;
        }
        // The next attempt reuses the stored blocks whose documents have not changed.
        let Some(ending) = pieces.finish().await? else { continue };
        let checkpoint = ending.checkpoint.clone();
        let set = pin_set(identity, ending, clock::random()).await?;
        return match identity.handle.pin(set).await? {
            Outcome::Pinned { manifest } => Ok((manifest, checkpoint)),
            _ => Err(ApiError::new(Problem::INTERNAL, "cannot save the checkpoint")),
        };
    }
}

/// The remaining attempts to create a checkpoint that includes the events in `held`.
pub(super) struct Attempts {
    held: Arc<[LogStatus]>,
    left: usize,
}

impl Attempts {
    pub(super) const fn new(held: Arc<[LogStatus]>) -> Self {
        Self { held, left: CUT_TRIES }
    }

    /// The confirmed documents, once the events have taken effect.
    pub(super) async fn next_source(
        &mut self,
        identity: &Identity,
    ) -> Result<Arc<Source>, ApiError> {
        while self.left > 0 {
            self.left -= 1;
            await_order(identity, Arc::clone(&self.held)).await?;
            if let Some(source) = Source::open(identity).await? {
                return Ok(source);
            }
        }
        let message = "cannot create a checkpoint: a concurrent write interrupted every attempt";
        Err(ApiError::new(Problem::ABORTED, message).hint("rhizome snapshot create"))
    }
}

/// Waits until these logs have taken effect.
async fn await_order(identity: &Identity, held: Arc<[LogStatus]>) -> Result<(), ApiError> {
    let is_due = identity.handle.until(move |replica| {
        let has_all = || held.iter().all(|one| replica.is_committed(&one.log, one.held));
        replica.is_settled() || replica.has_applied_all() && has_all()
    });
    let Ok(due) = tokio::time::timeout(SETTLE_WAIT, is_due).await else {
        let message = match identity.handle.look(|it, _| it.has_applied_all()).await? {
            true => "cannot create a checkpoint: some changes are not confirmed yet",
            false => "cannot create a checkpoint: this device has not received a confirmed change",
        };
        let hint = "rhizome status; to save all local documents now: rhizome export FOLDER";
        return Err(ApiError::new(Problem::NOT_CONFIRMED, message).saved().hint(hint));
    };
    Ok(due?)
}

/// The set that lists all blocks of a checkpoint, and carries the last of them.
pub(super) async fn pin_set(
    identity: &Identity,
    Ending { checkpoint, cids, rest }: Ending,
    nonce: [u8; 24],
) -> Result<PinSet, ApiError> {
    let set = identity.handle.look(move |it, _| checkpoint.pin_set(rest, it.keys(), nonce));
    set.await?.map(|set| PinSet { cids, ..set }).ok_or_else(|| {
        ApiError::new(Problem::NOT_PERMITTED, "cannot create a checkpoint: this device has no keys")
    })
}

/// Fails if the checkpoint is too large for the disk, since blocks without a
/// manifest stay until the next prune. A dry run decides doubtful cases; `false` means that a
/// concurrent change interrupted it.
async fn check_fits(identity: &Identity, source: &Arc<Source>) -> Result<bool, ApiError> {
    if check_room(identity, source.bytes_max()).is_ok() {
        return Ok(true);
    }
    let mut pieces = Arc::clone(source).pieces(identity.home.meta()?.name, clock::now_ms());
    let mut new = 0;
    while let Some(piece) = pieces.next_piece().await {
        new += new_bytes(identity, &piece)?;
    }
    let Some(ending) = pieces.finish().await? else { return Ok(false) };
    let set = pin_set(identity, ending, clock::random()).await?;
    check_room(identity, new + new_bytes(identity, &set.blocks)?).map(|()| true)
}

/// The size of the blocks that are not stored yet.
fn new_bytes(identity: &Identity, blocks: &[Block]) -> Result<u64, ApiError> {
    let cids = blocks.iter().map(|block| block.cid).collect();
    let stored = block_in_place(|| block_bytes(identity.handle.index(), &cids));
    let all: u64 = blocks.iter().map(|block| block.bytes.len() as u64).sum();
    Ok(all.saturating_sub(stored.map_err(|error| api_error::replica(&error))?))
}

/// Fails if the disk has no space for `new` bytes.
fn check_room(identity: &Identity, new: u64) -> Result<(), ApiError> {
    let priority = identity.handle.store.packs().priority();
    if has_space_for(&identity.home.store_dir(), new, priority).unwrap_or(true) {
        return Ok(());
    }
    let megabytes = new.div_ceil(1_000_000);
    let message = format!("not enough disk space for a checkpoint of {megabytes} MB; free some up");
    Err(ApiError::new(Problem::DISK, message).hint("rhizome snapshot create"))
}

#[cfg(test)]
mod tests;
