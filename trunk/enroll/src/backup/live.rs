//! The blocks of a backup on this device. Files and pins copy them.

use super::dag::damaged;
use super::{Contents, may_publish_checkpoint, records, settled_runs, unconfirmed};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_log::Run;
use rhizome_node::documents::totals::Totals;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::pins::{self, blocks_of};
use rhizome_node::{Identity, api_error, snapshot};
use rhizome_replica::{Base, Manifest};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::task::block_in_place;

/// The current state of an identity or a space.
pub struct LiveBackup {
    identity: Arc<Identity>,
    /// The blocks of a checkpoint that is not in the store.
    detached: BTreeMap<Cid, Vec<u8>>,
    /// Everything that the root links.
    pub contents: Contents,
    /// Number of attachments that this device lacks.
    pub missing: u64,
}

impl LiveBackup {
    /// Reuses the newest checkpoint if it is current and intact, and creates one otherwise.
    /// An identity passes its [`Plan::listing`](super::Plan::listing).
    ///
    /// # Errors
    ///
    /// Fails if the identity is partly restored, or no intact checkpoint can be created.
    pub async fn of(identity: &Arc<Identity>, listing: Option<&[u8]>) -> Result<Self, ApiError> {
        snapshot::refuse_half_restored(identity)?;
        let runs = settled_runs(identity).await?;
        if !may_publish_checkpoint(identity).await? {
            let (base, checkpoint, blocks) = snapshot::detached::cut(identity).await?;
            let detached = blocks.into_iter().map(|block| (block.cid, block.bytes)).collect();
            return Ok(Self { detached, ..Self::new(identity, checkpoint, &base, runs).await? });
        }
        if let Some(id) = snapshot::current(identity).await? {
            match Self::checked(identity, id, runs.clone(), listing).await {
                Err(error) if error.id == Problem::DAMAGED.id => {
                    tracing::warn!(%error, "retrying the backup with a new checkpoint");
                }
                backup => return backup,
            }
        }
        let id = snapshot::cut_confirmed(identity).await?.snapshot.id;
        Self::checked(identity, id, runs, listing).await
    }

    /// The blocks below a manifest, followed by the manifest itself.
    ///
    /// # Errors
    ///
    /// Fails if the manifest is damaged on this device.
    pub async fn set(&self, cid: Cid) -> Result<Vec<Cid>, ApiError> {
        let manifest = Manifest::read(&self.block(cid).await?.bytes)
            .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let mut blocks = match self.detached.contains_key(&cid) {
            true => self.detached.keys().copied().filter(|other| *other != cid).collect(),
            false => block_in_place(|| blocks_of(self.identity.handle.index(), &manifest))?,
        };
        blocks.push(cid);
        Ok(blocks)
    }

    /// Reads and verifies a block of a set.
    ///
    /// # Errors
    ///
    /// Fails if the block is missing or damaged on this device.
    pub async fn block(&self, cid: Cid) -> Result<Block, ApiError> {
        if let Some(bytes) = self.detached.get(&cid) {
            return Ok(Block { cid, bytes: bytes.clone() });
        }
        let block = self.identity.handle.block(cid).await?.map(|bytes| Block { cid, bytes });
        block.filter(Block::holds).ok_or_else(|| {
            damaged(format!("cannot back up block {cid}: it is missing or damaged on this device"))
                .hint("rhizome log verify")
        })
    }

    /// The stored checkpoint `id` and the events of `runs` after it. Also returns its manifest.
    pub(super) async fn at(
        identity: &Arc<Identity>,
        id: String,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
    ) -> Result<(Self, Manifest), ApiError> {
        let (snapshot, manifest, checkpoint) = snapshot::find(identity, Some(id)).await?;
        let cid = snapshot.id.parse::<Cid>().map_err(|error| api_error::internal(&error))?;
        let mut backup = Self::new(identity, cid, &checkpoint.base, runs).await?;
        backup.contents.records.extend(listing.map(<[u8]>::to_vec));
        Ok((backup, manifest))
    }

    async fn new(
        identity: &Arc<Identity>,
        checkpoint: Cid,
        base: &Base,
        runs: Vec<Run>,
    ) -> Result<Self, ApiError> {
        let (facts, index) = (Facts::of(identity).await?, identity.handle.index());
        let missing = block_in_place(|| Totals::of(identity, &facts)?.missing(index))?;
        let contents = Contents {
            records: records(identity, base.seen.i).await?,
            checkpoint,
            unconfirmed: block_in_place(|| unconfirmed::after(base, runs))?,
            attachments: block_in_place(|| pins::attachments(index))?.into_iter().collect(),
        };
        Ok(Self { identity: Arc::clone(identity), detached: BTreeMap::new(), contents, missing })
    }

    async fn checked(
        identity: &Arc<Identity>,
        id: String,
        runs: Vec<Run>,
        listing: Option<&[u8]>,
    ) -> Result<Self, ApiError> {
        let (backup, _) = Self::at(identity, id, runs, listing).await?;
        for cid in backup.set(backup.contents.checkpoint).await? {
            backup.block(cid).await?;
        }
        Ok(backup)
    }
}
