//! Rebuilds blocks that are evicted or corrupt from the files that they were made of.

use crate::Identity;
use rhizome_api::ApiError;
use rhizome_block::tree::WINDOW;
use rhizome_block::{Block, Cid};
use rhizome_home::blocking::block_in_place;
use rhizome_replica::block_location;
use rhizome_seal::EpochSecret;
use std::collections::{BTreeMap, BTreeSet};

/// Rebuilds the blocks of one identity or space from plain files. Its methods block.
pub trait BlockSource: Send + Sync {
    /// Those of `cids` that are the first block of a file that seems to be present. No contents
    /// are read, so [`Self::rebuild`] may still miss it.
    fn present(&self, replica: &Identity, cids: &[Cid]) -> BTreeSet<Cid>;

    /// The blocks that it can rebuild. Each must match its CID: other bytes must never leave.
    fn rebuild(
        &self,
        replica: &Identity,
        secrets: &[EpochSecret],
        cids: &[Cid],
    ) -> BTreeMap<Cid, Vec<u8>>;
}

/// Rebuilds those of the blocks whose files are in a synced directory, and stores nothing.
///
/// # Errors
///
/// Fails if the identity is closed.
pub async fn rebuild_blocks(
    identity: &Identity,
    cids: &[Cid],
) -> Result<BTreeMap<Cid, Vec<u8>>, ApiError> {
    let Some(source) = identity.file_cache.source.get().filter(|_| !cids.is_empty()) else {
        return Ok(BTreeMap::new());
    };
    let look = identity.handle.look(|replica, _| Vec::from_iter(replica.keys().secrets().cloned()));
    let secrets = look.await?;
    Ok(block_in_place(|| source.rebuild(identity, &secrets, cids)))
}

/// Those of the files, each named by its first block, that seem to be in a synced directory. It
/// blocks.
#[must_use]
pub fn present_files(identity: &Identity, roots: &[Cid]) -> BTreeSet<Cid> {
    identity.file_cache.source.get().map(|it| it.present(identity, roots)).unwrap_or_default()
}

/// Replaces those of the `corrupt` blocks whose files are in a synced directory, and returns them.
pub(crate) async fn repair_blocks(
    identity: &Identity,
    corrupt: Vec<Cid>,
) -> Result<BTreeSet<Cid>, ApiError> {
    let mut repaired = BTreeSet::new();
    for window in corrupt.chunks(WINDOW) {
        let mut blocks = Vec::new();
        for (cid, bytes) in rebuild_blocks(identity, window).await? {
            // If only the CID in front of a block is corrupt, storing it again changes nothing.
            if identity.handle.block(cid).await?.is_none() {
                repaired.insert(cid);
                blocks.push(Block { cid, bytes });
            }
        }
        if !blocks.is_empty() {
            identity.handle.keep(blocks).await?;
        }
    }
    if !repaired.is_empty() {
        // A failed read withdraws the offer of its set, and only a hello renews it.
        identity.connections().restart_all();
    }
    Ok(repaired)
}

/// Reads a block from the store, the last [`super::await_blocks`] or a synced directory. It asks
/// no peer.
///
/// # Errors
///
/// Fails if the identity is closed, or its store fails.
pub async fn local_block(identity: &Identity, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
    match identity.handle.block(cid).await? {
        None => match identity.file_cache.transit.recent(&cid) {
            None => Ok(rebuild_blocks(identity, &[cid]).await?.remove(&cid)),
            recent => Ok(recent),
        },
        stored => Ok(stored),
    }
}

/// Those of the blocks that are not in the store.
pub(crate) fn unstored(identity: &Identity, cids: &[Cid]) -> Vec<Cid> {
    let is_absent = |cid: &Cid| matches!(block_location(identity.handle.index(), cid), Ok(None));
    block_in_place(|| cids.iter().copied().filter(is_absent).collect())
}
