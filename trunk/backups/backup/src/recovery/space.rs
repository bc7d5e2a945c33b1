//! The backup file of one space. A member key decrypts it, instead of a kit.

use super::checkpoint::{Came, read_documents, read_manifest_tree};
use super::folder::has_more;
use super::restore::enter;
use super::source::{Source, is_attachment, require_control};
use super::{deletions, replay_control};
use crate::{Backup, mark_absent, unconfirmed};
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::recovery::MassDeletion;
use rhizome_api::space::{RestoreRequest, SpaceInfo};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::{ControlLog, DeviceKeys, Genesis, IdentityId, SpaceRule};
use rhizome_log::Run;
use rhizome_node::identity::control::take_copied_records;
use rhizome_node::{Caller, Identity};
use rhizome_replica::{Base, Manifest, ReplicaKeys};
use rhizome_sharing::restore::{SpaceSource, member_keys, restore};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::path::Path;

/// An open backup of a space.
pub(super) struct SpaceBackup {
    control: ControlLog,
    records: Vec<ByteBuf>,
    key: DeviceKeys,
    manifest: (Block, Manifest),
    checkpoint: Checkpoint,
    proof: Option<Certificate>,
    runs: Vec<Run>,
    source: Source,
}

/// Restores a space whose voter is unreachable from its file.
///
/// # Errors
///
/// Fails if the file is unusable, the identity is not a member, or this device is enrolled.
pub async fn restore_space(
    caller: &Caller,
    request: RestoreRequest,
) -> Result<SpaceInfo, ApiError> {
    let keys_of = |id| member_keys(caller, id);
    let mut backup =
        block_in_place(|| SpaceBackup::open(Path::new(&request.file), false, keys_of))?;
    restore(caller, &mut backup).await
}

impl SpaceBackup {
    /// Opens a file with one of the member keys that `keys_of` returns for its space. If it may be
    /// `incomplete`, unreadable parts are skipped.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, damaged or not the backup of a space, or no key matches.
    pub fn open(
        path: &Path,
        incomplete: bool,
        keys_of: impl FnOnce(IdentityId) -> Result<Vec<DeviceKeys>, ApiError>,
    ) -> Result<Self, ApiError> {
        let mut file = Backup::open(path, incomplete)?;
        let genesis = file.of_kind("genesis").find_map(|it| Genesis::from_bytes(&it.bytes).ok());
        let genesis =
            genesis.filter(|it| it.is_space() && it.verify().is_ok()).ok_or_else(|| {
                let message = format!("{} is not a backup of a space", path.display());
                ApiError::new(Problem::INVALID, message)
            })?;
        let records: Vec<_> = file.of_kind("control").map(|it| it.bytes.clone().into()).collect();
        let control = replay_control(genesis, &records, Problem::DAMAGED)?;
        let (key, keys) = best_key(&control, &keys_of(control.state().identity())?)?;
        let (block, manifest, checkpoint) = file.checkpoint(&keys)?;
        require_control(&file, &control, &checkpoint)?;
        let attachments =
            file.of_kind("manifest").filter(|it| is_attachment(it)).map(|it| it.cid).collect();
        let proof = file.of_kind("certificate").find_map(|it| Certificate::read(&it.bytes).ok());
        let runs = std::mem::take(&mut file.unconfirmed);
        file.records = Vec::new();
        let mut source = Source::of_file(file, attachments);
        source.skips_damage = incomplete;
        let manifest = (block, manifest);
        Ok(Self { control, records, key, manifest, checkpoint, proof, runs, source })
    }

    pub(super) const fn control(&self) -> &ControlLog {
        &self.control
    }

    /// Reads the whole file, and adds the result to `report`.
    pub(super) async fn verify(&mut self, report: &mut HoldingReport) -> Result<(), ApiError> {
        let attachments = self.verify_documents(report).await?;
        let intact = self.source.read_attachments(None).await?;
        block_in_place(|| self.source.read_spares());
        mark_absent(report, attachments.difference(&intact).count() as u64, "attachment");
        self.report_damage(report);
        if self.source.is_damaged() {
            report.state = HoldingState::Damaged;
        }
        Ok(())
    }

    pub(super) const fn source(&self) -> &Source {
        &self.source
    }

    /// Reads only the documents. Returns the first block of each attachment that they refer to.
    pub(super) async fn verify_documents(
        &mut self,
        report: &mut HoldingReport,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let came = self.read(None).await?;
        report.documents = came.documents;
        mark_absent(report, came.missing, "document");
        Ok(came.attachments)
    }

    pub(super) fn report_damage(&self, report: &mut HoldingReport) {
        mark_absent(report, self.source.records_missing(), "backup record");
        if self.source.is_damaged() {
            report.mark(report.state, "its file is truncated or damaged");
        }
    }

    /// Number of changes that `space` has and the backup lacks.
    pub(super) async fn lag(&self, space: &Identity) -> Result<u64, ApiError> {
        let logs = space.handle.look(|replica, _| replica.status().logs).await?;
        let covered = |log| unconfirmed::last_seq(&self.checkpoint.base, &self.runs, log);
        Ok(logs.iter().map(|it| it.held.saturating_sub(covered(&it.log))).sum())
    }

    pub(super) fn deletions(&mut self, space: &Identity) -> Result<Option<MassDeletion>, ApiError> {
        deletions::find(space, self.source.file().map(|file| (file, &self.checkpoint)))
    }

    async fn read(&mut self, target: Option<&Identity>) -> Result<Came, ApiError> {
        let came = read_documents(&mut self.source, &self.checkpoint, target, &mut |_| ()).await?;
        read_manifest_tree(&mut self.source, &self.manifest.1, target).await?;
        Ok(came)
    }
}

#[async_trait::async_trait]
impl SpaceSource for SpaceBackup {
    fn genesis(&self) -> &Genesis {
        self.control.genesis()
    }

    fn key(&self) -> &DeviceKeys {
        &self.key
    }

    async fn load(&mut self, space: &Identity) -> Result<u64, ApiError> {
        take_copied_records(space, &self.records).await?;
        let missing = self.read(Some(space)).await?.missing;
        let (mut block, manifest) = self.manifest.clone();
        if !self.control.state().was_custodian(&manifest.author) {
            // Peers accept only an owner's checkpoint, and this device may become an owner's.
            block = manifest.sign(&space.home.keys()?.device.signing);
        }
        let base = Base { manifest: Some(block.cid), ..self.checkpoint.base.clone() };
        space.handle.keep(vec![block]).await?;
        enter(space, None, Some((base, self.proof.clone()))).await?;
        self.add_to(space).await.map(|()| missing)
    }

    async fn add_to(&mut self, space: &Identity) -> Result<(), ApiError> {
        self.source.read_attachments(Some(space)).await?;
        unconfirmed::restore(space, &self.runs, self.source.skips_damage).await
    }

    async fn is_ahead_of(&self, space: &Identity) -> Result<bool, ApiError> {
        has_more(&self.checkpoint, space).await
    }

    async fn check_documents(&mut self) -> Result<(), ApiError> {
        self.read(None).await.map(drop)
    }
}

/// The key that decrypts the most epochs. A removed member has no current key.
fn best_key(
    control: &ControlLog,
    candidates: &[DeviceKeys],
) -> Result<(DeviceKeys, ReplicaKeys), ApiError> {
    let state = control.state();
    let key = state.epochs().rev().find_map(|epoch| {
        candidates.iter().find(|key| epoch.wraps.contains_key(&key.sealing_public()))
    });
    let key = key.ok_or_else(|| rhizome_space::error::rule(SpaceRule::NotMember))?;
    let mut keys = ReplicaKeys::trusted(state.root(), key.clone());
    keys.learn(state);
    Ok((key.clone(), keys))
}
