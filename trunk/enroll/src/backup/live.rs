//! A backup that is read from the identity's store instead of written to a file.

use super::dag::damaged;
use super::{Contents, contents, settled_runs, spaces};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_log::Run;
use rhizome_node::identity::pins::blocks_of;
use rhizome_node::{Identity, Node, snapshot};
use rhizome_replica::Manifest;
use rhizome_space::keyring::{Entry, entries};
use std::sync::Arc;
use tokio::task::block_in_place;

/// The current state of an identity or a space.
pub struct LiveBackup {
    identity: Arc<Identity>,
    /// Everything that the root links.
    pub contents: Contents,
    /// Number of attachments that this device lacks.
    pub missing: u64,
}

impl LiveBackup {
    /// Reuses the newest checkpoint if it is current and intact, and creates one otherwise.
    ///
    /// # Errors
    ///
    /// Fails if the identity is partly restored, or no intact checkpoint can be created.
    pub async fn of(identity: &Arc<Identity>) -> Result<Self, ApiError> {
        snapshot::refuse_half_restored(identity)?;
        let runs = settled_runs(identity).await?;
        if let Some(id) = snapshot::current(identity).await? {
            match Self::at(identity, id, runs.clone()).await {
                Err(error) if error.id == Problem::DAMAGED.id => {
                    tracing::warn!(%error, "retrying the backup with a new checkpoint");
                }
                backup => return backup,
            }
        }
        Self::at(identity, snapshot::cut_confirmed(identity).await?.snapshot.id, runs).await
    }

    /// The id and backup of each space that the identity owns.
    ///
    /// # Errors
    ///
    /// Fails if the keyring is unreadable.
    pub async fn of_spaces(
        node: &Node,
        identity: &Identity,
    ) -> Result<Vec<(String, Result<Self, ApiError>)>, ApiError> {
        let mut backups = Vec::new();
        for entry in entries(identity.handle.index())?.into_iter().filter(Entry::is_listed) {
            let backup = match spaces::open_owned(node, &entry).await {
                Ok(None) => continue,
                Ok(Some(space)) => Self::of(&space).await,
                Err(error) => Err(error),
            };
            backups.push((entry.space().to_string(), backup));
        }
        Ok(backups)
    }

    /// The blocks below a manifest, followed by the manifest itself.
    ///
    /// # Errors
    ///
    /// Fails if the manifest is damaged on this device.
    pub async fn set(&self, cid: Cid) -> Result<Vec<Cid>, ApiError> {
        let manifest = Manifest::read(&self.block(cid).await?.bytes)
            .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let mut blocks = block_in_place(|| blocks_of(self.identity.handle.index(), &manifest))?;
        blocks.push(cid);
        Ok(blocks)
    }

    /// Reads and verifies a block of a set.
    ///
    /// # Errors
    ///
    /// Fails if the block is missing or damaged on this device.
    pub async fn block(&self, cid: Cid) -> Result<Block, ApiError> {
        let block = self.identity.handle.block(cid).await?.map(|bytes| Block { cid, bytes });
        block.filter(Block::holds).ok_or_else(|| {
            damaged(format!("cannot back up block {cid}: it is missing or damaged on this device"))
                .hint("rhizome log verify")
        })
    }

    async fn at(identity: &Arc<Identity>, id: String, runs: Vec<Run>) -> Result<Self, ApiError> {
        let (contents, _, missing) = contents(identity, id, runs).await?;
        let backup = Self { identity: Arc::clone(identity), contents, missing };
        for cid in backup.set(backup.contents.checkpoint).await? {
            backup.block(cid).await?;
        }
        Ok(backup)
    }
}
