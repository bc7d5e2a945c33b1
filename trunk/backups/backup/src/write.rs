//! Writes a backup's blocks to a CAR file that gets its name only once it is verified.

use super::dag::damaged;
use super::verify::verify_file;
use super::{AGAIN, Events, LiveBackup};
use rhizome_api::backup::BackupEvent;
use rhizome_api::snapshot::ExportAnswer;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, car};
use rhizome_home::atomic_file::Draft;
use rhizome_node::Identity;
use std::collections::BTreeSet;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::Path;
use tokio::task::block_in_place;

/// Writes `backup` to a new file, omitting attachments that are damaged on this device.
pub(super) async fn write(
    identity: &Identity,
    mut backup: LiveBackup,
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    let attachments = backup.contents.attachments.len();
    // The root precedes the attachments, so that a truncated file has it. It must not link a
    // damaged attachment, so finding one costs a second pass.
    loop {
        let contents = &backup.contents;
        let dag = block_in_place(|| contents.to_blocks());
        let mut writer = Writer::create(&backup, path, events)?;
        writer.append(&car::header(&[dag[0].cid]))?;
        writer.put_essentials(&dag, contents.checkpoint).await?;
        let intact = writer.put_attachments(&contents.attachments).await?;
        if intact.len() < contents.attachments.len() {
            drop(writer);
            backup.contents.attachments = intact;
            continue;
        }
        let blocks = std::mem::take(&mut writer.written).len() as u64;
        let trailer = Block::raw([&AGAIN[..], &writer.bytes.to_be_bytes()].concat());
        writer.put_essentials(&dag, contents.checkpoint).await?;
        writer.put(&trailer.cid, &trailer.bytes)?;
        let (root, bytes) = (dag[0].cid.to_string(), writer.bytes);
        writer.finish(identity).await?;
        let mut left_out = (attachments - intact.len()) as u64 + backup.missing;
        if left_out > 0 && backup.lacks_only_overwritten().await? {
            left_out = 0;
        }
        let path = path.display().to_string();
        let mut answer =
            ExportAnswer { path, root, blocks, bytes, left_out, ..ExportAnswer::default() };
        if left_out > 0 {
            answer.holdings = backup.incomplete_folders().await;
        }
        return Ok(answer);
    }
}

/// The error for a destination that cannot be written.
#[must_use]
pub fn write_error(path: &Path, error: &io::Error) -> ApiError {
    let message = format!("cannot write the backup to {}", path.display());
    match error.kind() {
        ErrorKind::AlreadyExists => {
            ApiError::new(Problem::EXISTS, format!("{message}: it already exists"))
                .hint("choose another name")
        }
        _ => ApiError::new(Problem::of_unwritten(error), message).caused_by(error),
    }
}

struct Writer<'a> {
    backup: &'a LiveBackup,
    path: &'a Path,
    events: &'a Events,
    file: BufWriter<Draft>,
    bytes: u64,
    sections: u64,
    /// The blocks of the current copy.
    written: BTreeSet<Cid>,
}

impl<'a> Writer<'a> {
    fn create(
        backup: &'a LiveBackup,
        path: &'a Path,
        events: &'a Events,
    ) -> Result<Self, ApiError> {
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let draft = block_in_place(|| Draft::begin(folder.unwrap_or(Path::new("."))));
        let file = BufWriter::new(draft.map_err(|error| write_error(path, &error))?);
        Ok(Self { backup, path, events, file, bytes: 0, sections: 0, written: BTreeSet::new() })
    }

    /// Writes everything except attachments.
    async fn put_essentials(&mut self, dag: &[Block], checkpoint: Cid) -> Result<(), ApiError> {
        dag.iter().try_for_each(|block| self.put(&block.cid, &block.bytes))?;
        self.put_set(checkpoint).await
    }

    /// Returns the manifests of the intact attachments.
    async fn put_attachments(&mut self, manifests: &[Cid]) -> Result<Vec<Cid>, ApiError> {
        let mut intact = Vec::new();
        for manifest in manifests {
            match self.put_set(*manifest).await {
                Ok(()) => intact.push(*manifest),
                Err(error) if error.id == Problem::DAMAGED.id => {
                    tracing::warn!(%error, "omitting an attachment from the backup");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(intact)
    }

    /// Writes a manifest and its blocks.
    async fn put_set(&mut self, manifest: Cid) -> Result<(), ApiError> {
        let mut set = self.backup.set(manifest, &self.written)?;
        self.put(&manifest, &set.manifest().bytes)?;
        while let Some(blocks) = set.next_batch().await? {
            blocks.iter().try_for_each(|block| self.put(&block.cid, &block.bytes))?;
        }
        Ok(())
    }

    fn put(&mut self, cid: &Cid, block: &[u8]) -> Result<(), ApiError> {
        if !self.written.insert(*cid) {
            return Ok(());
        }
        let mut section = Vec::new();
        car::write_section(&mut section, cid, block);
        self.append(&section)?;
        self.sections += 1;
        if self.sections.is_multiple_of(super::PROGRESS_BLOCKS) {
            let progress = BackupEvent::Writing { blocks: self.sections, bytes: self.bytes };
            let _ = self.events.try_send(progress);
        }
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), ApiError> {
        self.bytes += bytes.len() as u64;
        block_in_place(|| self.file.write_all(bytes))
            .map_err(|error| write_error(self.path, &error))
    }

    async fn finish(self, identity: &Identity) -> Result<(), ApiError> {
        let Self { path, events, file, .. } = self;
        let draft = file.into_inner().map_err(|error| write_error(path, error.error()))?;
        let message = format!("the backup for {} failed verification", path.display());
        let failed = damaged(message).hint("check the destination disk, then run rhizome doctor");
        match verify_file(identity, draft.path(), events).await {
            Ok(verified) if verified.file_damaged => return Err(failed),
            Err(error) if error.id == Problem::DAMAGED.id => return Err(failed.caused_by(&error)),
            verified => verified?,
        };
        let kept = block_in_place(|| draft.keep([path.to_owned()]));
        kept.map(drop).map_err(|error| write_error(path, &error))
    }
}
