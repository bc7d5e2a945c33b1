//! Reads the blocks of a set in bounded batches, and hashes each once.

use super::dag::damaged;
use super::sets;
use super::spool::Spool;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_log::Overlay;
use rhizome_node::file_cache::{fetch_blocks, rebuild_blocks};
use rhizome_node::identity::pins::blocks_of;
use rhizome_node::{Identity, api_error};
use rhizome_replica::{Access, Manifest, read_block};
use std::sync::Arc;
use tokio::task::{JoinHandle, block_in_place, spawn_blocking};

/// Blocks per batch: up to 16 MiB.
const BATCH_BLOCKS: usize = 16;

/// The threads that read and hash one batch.
const THREADS: usize = 4;

/// After blocks of at most this mean size, a thread reads many ahead while the caller writes.
const SMALL_BYTES_MAX: usize = 16 << 10;

/// Reading ahead stops at either limit.
const AHEAD_BLOCKS: usize = 256;
const AHEAD_BYTES: usize = 4 << 20;

/// The unread blocks of a checkpoint or an attachment.
pub struct SetReader {
    identity: Arc<Identity>,
    spool: Arc<Spool>,
    manifest: Block,
    is_file_set: bool,
    unread: std::vec::IntoIter<Cid>,
    /// Reads the first blocks of `unread`.
    ahead: Option<JoinHandle<Vec<Block>>>,
}

impl SetReader {
    pub(super) fn open(
        identity: Arc<Identity>,
        spool: Arc<Spool>,
        cid: Cid,
        is_copied: impl Fn(&Cid) -> bool,
    ) -> Result<Self, ApiError> {
        let index = identity.handle.index();
        let (bytes, is_spooled) = match spooled(&spool, &cid)? {
            Some(bytes) => (bytes, true),
            None => (sets::manifest(index, cid)?.ok_or_else(|| absent(cid))?, false),
        };
        let manifest = Manifest::of_row(&bytes).ok_or_else(|| absent(cid))?;
        let mut unread = match is_spooled {
            true => manifest.list_with(&mut |node| spooled(&spool, node))?.blocks,
            false => blocks_of(index, &manifest)?,
        };
        unread.retain(|cid| !is_copied(cid));
        let (is_file_set, unread) = (manifest.is_file_set(), unread.into_iter());
        Ok(Self {
            identity,
            spool,
            manifest: Block { cid, bytes },
            is_file_set,
            unread,
            ahead: None,
        })
    }

    /// The set's manifest, which is in no batch.
    #[must_use]
    pub const fn manifest(&self) -> &Block {
        &self.manifest
    }

    pub(super) fn unread(&self) -> &[Cid] {
        self.unread.as_slice()
    }

    /// The next verified blocks. Evicted file contents come from a synced directory or a peer.
    ///
    /// # Errors
    ///
    /// Fails with [`Problem::DAMAGED`] if no intact copy of a block is available.
    pub async fn next_batch(&mut self) -> Result<Option<Vec<Block>>, ApiError> {
        if self.unread.as_slice().is_empty() {
            return Ok(None);
        }
        let mut blocks = match self.ahead.take() {
            Some(task) => task.await.map_err(|error| api_error::internal(&error))?,
            None => Vec::new(),
        };
        self.unread.by_ref().take(blocks.len()).for_each(drop);
        if blocks.is_empty() {
            blocks = self.read_batch().await?;
        }
        let bytes: usize = blocks.iter().map(|block| block.bytes.len()).sum();
        if bytes <= blocks.len() * SMALL_BYTES_MAX && self.unread.len() > 0 {
            let cids = self.unread.as_slice().iter().copied().take(AHEAD_BLOCKS).collect();
            let identity = Arc::clone(&self.identity);
            self.ahead = Some(spawn_blocking(move || read_ahead(&identity, cids)));
        }
        Ok(Some(blocks))
    }

    async fn read_batch(&mut self) -> Result<Vec<Block>, ApiError> {
        let cids: Vec<Cid> = self.unread.by_ref().take(BATCH_BLOCKS).collect();
        let spawn = |cids: &[Cid]| {
            let (identity, cids) = (Arc::clone(&self.identity), cids.to_vec());
            spawn_blocking(move || {
                Vec::from_iter(cids.into_iter().map(|cid| (cid, read_stored(&identity, &cid))))
            })
        };
        let tasks: Vec<_> = cids.chunks(cids.len().div_ceil(THREADS)).map(spawn).collect();
        let (mut blocks, mut remote) = (Vec::new(), Vec::new());
        for task in tasks {
            for (cid, bytes) in task.await.map_err(|error| api_error::internal(&error))? {
                match if bytes.is_some() { bytes } else { self.read_again(cid).await? } {
                    Some(bytes) => blocks.push(Block { cid, bytes }),
                    None if self.is_file_set => remote.push(cid),
                    None => return Err(absent(cid)),
                }
            }
        }
        let rebuilt = Box::pin(rebuild_blocks(&self.identity, &remote)).await?;
        remote.retain(|cid| !rebuilt.contains_key(cid));
        blocks.extend(rebuilt.into_iter().map(|(cid, bytes)| Block { cid, bytes }));
        if !remote.is_empty() {
            blocks.extend(self.fetch(remote).await?);
        }
        Ok(blocks)
    }

    /// The actor knows where a compaction moved a block, has damage repaired, and reports errors.
    async fn read_again(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        match block_in_place(|| spooled(&self.spool, &cid))? {
            None => Ok(self.identity.handle.block(cid).await?),
            bytes => Ok(bytes),
        }
    }

    async fn fetch(&self, cids: Vec<Cid>) -> Result<Vec<Block>, ApiError> {
        let fetched = Box::pin(fetch_blocks(&self.identity, &cids)).await?;
        let block = |(cid, bytes): (Cid, Option<Vec<u8>>)| match bytes {
            Some(bytes) => Ok(Block { cid, bytes }),
            None => Err(damaged(format!("cannot back up block {cid}: no connected peer has it"))),
        };
        cids.into_iter().zip(fetched).map(block).collect()
    }
}

/// Stops before the first unreadable block, which [`SetReader::read_batch`] then handles.
fn read_ahead(identity: &Identity, cids: Vec<Cid>) -> Vec<Block> {
    let (mut blocks, mut total) = (Vec::new(), 0);
    for cid in cids {
        let Some(bytes) = read_stored(identity, &cid) else { break };
        total += bytes.len();
        blocks.push(Block { cid, bytes });
        if total >= AHEAD_BYTES {
            break;
        }
    }
    blocks
}

/// Bypasses the actor, so that writes do not wait. The store checks the hashes.
fn read_stored(identity: &Identity, cid: &Cid) -> Option<Vec<u8>> {
    let handle = &identity.handle;
    let access = Access { index: &mut Overlay::new(handle.index()), blocks: handle.store() };
    read_block(&access, cid).ok().flatten()
}

fn spooled(spool: &Spool, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
    spool.get(cid).map_err(|error| {
        let message = "cannot read the backup's temporary file";
        ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
    })
}

fn absent(cid: Cid) -> ApiError {
    damaged(format!("cannot back up block {cid}: it is missing or damaged on this device"))
        .hint("rhizome log verify")
}
