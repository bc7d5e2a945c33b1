//! Encrypts the planned files one at a time, and commits their versions in groups.

use super::Target;
use super::record::{self, Record, Written};
use crate::Job;
use crate::ledger::BatchRow;
use data_encoding::HEXLOWER;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Mutation;
use rhizome_files::{BlobRef, FileId, FolderId, Kind, RelPath, UNTIL_MAX, Version, VersionId};
use rhizome_handlers::files::{Stored, Versions, Writer, device_name, stored_folder};
use rhizome_handlers::write::Wait;
use rhizome_home::clock;
use rhizome_import::Source;
use rhizome_node::documents::attachments::Sealer;
use rhizome_node::file_cache::Room;
use rhizome_node::{Identity, api_error};
use rhizome_replica::PinSet;
use rhizome_takeout::{Item, Step, describe};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// The most files of a commit. Its record fits an event even with the longest paths.
const GROUP_FILES_MAX: usize = 64;

/// A commit follows after this many bytes, which bounds the work that a crash loses.
const GROUP_BYTES_MAX: u64 = 64 << 20;

/// The files since the last commit.
struct Group<'a> {
    job: &'a Job,
    batch: &'a BatchRow,
    device: String,
    record: Record,
    versions: Vec<Version>,
    bytes: u64,
    /// While it exists, the pod does not collect the contents.
    sealer: Option<Sealer>,
}

/// Performs the steps of `target`, and marks those that fail. `progress` receives the bytes that
/// each one stored.
pub fn write(
    job: &Job,
    source: &dyn Source,
    batch: &BatchRow,
    target: &mut Target,
    progress: &mut dyn FnMut(u64) -> Result<(), ApiError>,
) -> Result<(), ApiError> {
    let device = job.runtime.block_on(device_name(&*job.identity))?;
    let record = Record { folder: target.folder.id(), files: Vec::new() };
    let mut group =
        Group { job, batch, device, record, versions: Vec::new(), bytes: 0, sealer: None };
    let written =
        target.scan.items.iter().zip(&mut target.steps).try_for_each(|(item, planned)| {
            let (step, new) = planned;
            let (failure, bytes) = match &*step {
                Step::Store(path) => (group.store(source, item, *new, path)?, item.bytes),
                Step::Move(_, version, path) => (group.relocate(item, *version, path)?, 0),
                Step::Keep(..) | Step::Fail(_) => return Ok(()),
            };
            if let Some(reason) = failure {
                *step = Step::Fail(reason);
            }
            if group.versions.len() >= GROUP_FILES_MAX || group.bytes >= GROUP_BYTES_MAX {
                group.commit()?;
            }
            progress(bytes)
        });
    // An interrupted import keeps what it has stored.
    let committed = group.commit();
    written.and(committed)
}

/// A child of `parent` with another path and time.
pub fn moved(parent: &Version, path: &RelPath, mtime_ms: i64, device: &str) -> Version {
    Version {
        id: VersionId(clock::random()),
        parents: vec![parent.id],
        path: path.clone(),
        mtime_ms,
        device: device.to_owned(),
        from_ms: clock::now_ms(),
        ..parent.clone()
    }
}

/// Adds `versions`, and ends their parents and `ended`.
pub fn commit(
    identity: &Identity,
    folder: FolderId,
    versions: &[Version],
    ended: &[VersionId],
) -> Result<(), ApiError> {
    let mut writer = Writer::new(Versions::new(identity, folder), clock::now_ms());
    tokio::runtime::Handle::current().block_on(async {
        for version in versions {
            writer.push(std::slice::from_ref(version), &version.parents).await?;
        }
        writer.push(&[], ended).await?;
        writer.finish(Wait::of(None, None)).await
    })
}

impl Group<'_> {
    /// Returns the reason if only this file failed.
    fn store(
        &mut self,
        source: &dyn Source,
        item: &Item,
        file: FileId,
        path: &RelPath,
    ) -> Result<Option<String>, ApiError> {
        let content = match (item.bytes > 0).then(|| self.encrypt(source, item)).transpose()? {
            Some(Err(reason)) => return Ok(Some(reason)),
            content => content.and_then(Result::ok),
        };
        let now_ms = clock::now_ms();
        let version = Version {
            id: VersionId(clock::random()),
            file,
            parents: Vec::new(),
            path: path.clone(),
            kind: Kind::File,
            content,
            size: item.bytes,
            sha256: item.sha256,
            mtime_ms: item.mtime_ms.unwrap_or(now_ms.cast_signed()),
            executable: false,
            private: item.is_private,
            device: self.device.clone(),
            from_ms: now_ms,
            until_ms: UNTIL_MAX,
        };
        self.record.files.push(Written::new(&item.source, &version, None));
        self.versions.push(version);
        self.bytes += item.bytes;
        Ok(None)
    }

    fn encrypt(
        &mut self,
        source: &dyn Source,
        item: &Item,
    ) -> Result<Result<BlobRef, String>, ApiError> {
        let Job { identity, runtime, .. } = self.job;
        if !Room::of(identity).holds(item.bytes) {
            let message = format!("cannot store {}: not enough disk space", item.source);
            let hint = "free some space, then run the same command to resume";
            return Err(ApiError::new(Problem::DISK, message).hint(hint));
        }
        identity.file_cache().note_stored(item.bytes);
        // A new one for each file, so that a key rotation takes effect at once.
        let sealer = self.sealer.insert(Sealer::new(Arc::clone(identity), runtime.clone())?);
        let (mut sealing, mut hash) = (sealer.begin_as(PinSet::files), Sha256::new());
        let read = source.stream(&item.source, item.bytes, &mut |piece| {
            hash.update(piece);
            sealing.push(piece);
        });
        let reason = match read {
            Ok(_) if hash.finalize()[..] == item.sha256.0 => {
                return sealing.finish("application/octet-stream", None).map(Ok);
            }
            Ok(_) => "the file changed while it was imported".to_owned(),
            Err(error) => describe(&error),
        };
        sealing.abandon();
        Ok(Err(reason))
    }

    /// Returns the reason if the photo cannot be moved.
    fn relocate(
        &mut self,
        item: &Item,
        id: VersionId,
        path: &RelPath,
    ) -> Result<Option<String>, ApiError> {
        let parent = match Versions::new(&*self.job.identity, self.record.folder).get(id)? {
            Stored::Version(parent) if parent.is_current() => parent,
            _ => return Ok(Some("its undated copy changed meanwhile; import again".to_owned())),
        };
        let mut version =
            moved(&parent, path, item.mtime_ms.unwrap_or(parent.mtime_ms), &self.device);
        version.private |= item.is_private;
        self.record.files.push(Written::new(&item.source, &version, Some(&*parent)));
        self.versions.push(version);
        Ok(None)
    }

    /// Writes the record before the versions, so that undo finds every file after a crash.
    fn commit(&mut self) -> Result<(), ApiError> {
        let (identity, folder) = (&*self.job.identity, self.record.folder);
        let (versions, fields) = (std::mem::take(&mut self.versions), self.record.to_fields());
        let _protects_contents = self.sealer.take();
        self.record.files.clear();
        self.bytes = 0;
        if versions.is_empty() {
            return Ok(());
        }
        if stored_folder(identity, folder)?.is_none_or(|folder| folder.is_deleted()) {
            let message = "cannot import files: their folder was deleted meanwhile";
            return Err(ApiError::new(Problem::PRECONDITION, message));
        }
        let id = format!("{:013}-{}", clock::now_ms(), HEXLOWER.encode(&clock::random::<4>()));
        let path = record::collection(&self.batch.id)?.doc(&id);
        let path = path.map_err(|error| api_error::invalid(&error))?;
        crate::undo::write(identity, vec![Mutation::set(path, fields)])?;
        commit(identity, folder, &versions, &[])
    }
}
