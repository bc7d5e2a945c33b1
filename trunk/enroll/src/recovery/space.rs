//! Loads the backup of a space into a new replica. A member key decrypts it, instead of a kit.

use super::checkpoint::{read_documents, read_manifest_tree};
use super::replay_control;
use super::restore::{enter, take};
use super::source::Source;
use crate::backup::{Backup, unconfirmed};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, peek_kind};
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_identity::{ControlLog, ControlRecord, DeviceKeys, Genesis};
use rhizome_node::{Identity, snapshot};
use rhizome_replica::{Base, Manifest, PinPurpose, ReplicaKeys};
use serde_bytes::ByteBuf;
use std::path::Path;

/// An open backup of a space.
pub struct SpaceBackup {
    /// Its verified control log.
    pub control: ControlLog,
    records: Vec<ByteBuf>,
    file: Backup,
}

impl SpaceBackup {
    /// Opens a file.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, damaged, or not the backup of a space.
    pub fn open(path: &Path) -> Result<Self, ApiError> {
        let file = Backup::open(path, false)?;
        let genesis = of_kind(&file, "genesis").find_map(|it| Genesis::from_bytes(&it.bytes).ok());
        let genesis =
            genesis.filter(|it| it.is_space() && it.verify().is_ok()).ok_or_else(|| {
                ApiError::new(
                    Problem::INVALID,
                    format!("{} is not a backup of a space", path.display()),
                )
            })?;
        let records: Vec<_> = of_kind(&file, "control").map(|it| it.bytes.clone().into()).collect();
        Ok(Self { control: replay_control(genesis, &records, Problem::DAMAGED)?, records, file })
    }

    /// Fills the empty replica `space`, whose device `enrollment` admits.
    ///
    /// # Errors
    ///
    /// Fails if the backup is damaged, `member` does not decrypt it, or the disk is full.
    pub async fn load(
        mut self,
        space: &Identity,
        member: DeviceKeys,
        enrollment: ControlRecord,
    ) -> Result<(), ApiError> {
        let mut keys = ReplicaKeys::trusted(self.control.state().root(), member);
        keys.learn(self.control.state());
        let (attachments, mut checkpoints): (Vec<_>, Vec<_>) = of_kind(&self.file, "manifest")
            .filter_map(|block| Some((block.clone(), Manifest::read(&block.bytes).ok()?)))
            .partition(|(_, manifest)| manifest.purpose == PinPurpose::Attachment);
        let (block, manifest) = checkpoints.pop().ok_or_else(super::backup_check::no_checkpoint)?;
        let whole = manifest.clone().with_root(&mut |cid| self.file.bytes(cid))?;
        let checkpoint = Checkpoint::open(&keys, &whole).map_err(|it| snapshot::unreadable(&it))?;
        let proof =
            of_kind(&self.file, "certificate").find_map(|it| Certificate::read(&it.bytes).ok());
        let runs = std::mem::take(&mut self.file.unconfirmed);
        let mut source = Source::of_file(self.file, attachments);

        take(space, &self.records).await?;
        read_documents(&mut source, &checkpoint, Some(space), &mut |_| ()).await?;
        read_manifest_tree(&mut source, &manifest, Some(space)).await?;
        let base = Base { manifest: Some(block.cid), ..checkpoint.base };
        space.handle.keep(vec![block]).await?;
        enter(space, Some(enrollment), Some((base, proof))).await?;
        unconfirmed::restore(space, &runs, false).await?;
        source.read_attachments(Some(space)).await.map(drop)
    }
}

fn of_kind<'a>(file: &'a Backup, kind: &'a str) -> impl Iterator<Item = &'a Block> {
    file.records.iter().filter(move |block| peek_kind(&block.bytes) == Some(kind))
}
