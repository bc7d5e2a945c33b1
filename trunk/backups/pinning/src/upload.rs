//! Uploads the blocks of the current backup that a target lacks.

use crate::Events;
use crate::head::Head;
use crate::targets::Target;
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::pin::PinEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_backup::{LiveBackup, Plan, in_space, mark_absent};
use rhizome_block::{Block, Cid};
use rhizome_node::api_error::with_causes;
use rhizome_node::limits::Bandwidth;
use rhizome_node::{Identity, Node};
use rhizome_pin::Batch;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use tokio::task::block_in_place;

pub(crate) struct Uploader<'a> {
    target: &'a dyn Target,
    events: &'a Events,
    /// The blocks that are at the target or in the batch.
    pub stored: BTreeSet<Cid>,
    batch: Batch,
    blocks: u64,
    pub bytes: u64,
    /// The pod's upload limit, if it applies to the target.
    pub limit: Option<Arc<Bandwidth>>,
}

impl<'a> Uploader<'a> {
    pub fn new(target: &'a dyn Target, stored: BTreeSet<Cid>, events: &'a Events) -> Self {
        Self { target, events, stored, batch: Batch::default(), blocks: 0, bytes: 0, limit: None }
    }

    /// Adds the identity and its spaces. Returns their head, without a time, and their reports.
    pub async fn add_identity(
        &mut self,
        node: &Node,
        identity: &Arc<Identity>,
        scratch: &Path,
    ) -> Result<(Head, Vec<HoldingReport>), ApiError> {
        let plan = Plan::of(node, identity).await?;
        let backup = LiveBackup::of(identity, plan.listing(), &self.stored, scratch).await?;
        let (root, mut left_out, mut reports) = self.add_backup(backup).await?;
        let mut spaces = BTreeMap::new();
        for (mut report, replica) in plan.steps().await {
            let before = left_out;
            if let Some(space) = replica {
                let backup = LiveBackup::of(&space, None, &self.stored, scratch).await;
                match backup {
                    Ok(backup) => {
                        let (root, missing, folders) = self.add_backup(backup).await?;
                        reports.extend(in_space(&report.name, folders));
                        spaces.insert(report.id.clone(), root);
                        mark_absent(&mut report, missing, "attachment");
                        left_out += missing;
                    }
                    Err(error) => report.mark(HoldingState::Missing, with_causes(&error)),
                }
            }
            left_out += u64::from(report.is_failure() && left_out == before);
            reports.push(report);
        }
        Ok((Head::new(root, spaces, left_out), reports))
    }

    pub async fn add(&mut self, block: Block) -> Result<(), ApiError> {
        if self.stored.insert(block.cid)
            && let Some(full) = self.batch.push(block)
        {
            self.put(full).await?;
        }
        Ok(())
    }

    pub async fn flush(&mut self) -> Result<(), ApiError> {
        let blocks = self.batch.take();
        self.put(blocks).await
    }

    async fn put(&mut self, blocks: Vec<Block>) -> Result<(), ApiError> {
        self.blocks += blocks.len() as u64;
        let bytes: usize = blocks.iter().map(|block| block.bytes.len()).sum();
        if let Some(limit) = &self.limit {
            limit.acquire(bytes).await;
        }
        self.bytes += bytes as u64;
        self.target.put(blocks).await?;
        let progress = PinEvent::Uploading { blocks: self.blocks, bytes: self.bytes };
        let _ = self.events.try_send(progress);
        Ok(())
    }

    /// Returns the backup's root, the number of attachments that it omits, and their folders.
    async fn add_backup(
        &mut self,
        mut backup: LiveBackup,
    ) -> Result<(Cid, u64, Vec<HoldingReport>), ApiError> {
        self.add_set(&backup, backup.contents.checkpoint).await?;
        for manifest in std::mem::take(&mut backup.contents.attachments) {
            match self.add_set(&backup, manifest).await {
                Ok(()) => backup.contents.attachments.push(manifest),
                Err(error) if error.id == Problem::DAMAGED.id => {
                    tracing::warn!(%error, "omitting an attachment from the pinned backup");
                    backup.missing += 1;
                }
                Err(error) => return Err(error),
            }
        }
        if backup.missing > 0 && backup.lacks_only_overwritten().await? {
            backup.missing = 0;
        }
        let blocks = block_in_place(|| backup.contents.to_blocks());
        let root = blocks[0].cid;
        for block in blocks {
            self.add(block).await?;
        }
        let folders =
            if backup.missing == 0 { Vec::new() } else { backup.incomplete_folders().await };
        Ok((root, backup.missing, folders))
    }

    async fn add_set(&mut self, backup: &LiveBackup, manifest: Cid) -> Result<(), ApiError> {
        let mut set = backup.set(manifest, &self.stored)?;
        while let Some(blocks) = set.next_batch().await? {
            for block in blocks {
                self.add(block).await?;
            }
        }
        self.add(set.manifest().clone()).await
    }
}
