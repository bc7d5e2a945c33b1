//! A folder's [`Store`] in a pod: versions are documents, and contents are attachments.
//!
//! Every method blocks, so it must not run on a thread of the async runtime.

mod condition;
mod contents;
mod downloads;
mod reader;
mod recovery;
mod source;
mod streams;
mod uploads;

pub(crate) use condition::Condition;
pub(crate) use contents::Contents;
pub(crate) use recovery::Recovery;
pub(crate) use source::DirectoryBlocks;

use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{CHUNK_BYTES, FANOUT};
use rhizome_files::{APP, BlobRef, ExpiredVersion, FolderId, RelPath, Version, VersionId};
use rhizome_folder::{Change, Lookup, Status, Store, StoreError, Update};
use rhizome_handlers::files::{Stored, Versions, Writer, stored_folder};
use rhizome_handlers::write::Wait;
use rhizome_home::blocking::lock;
use rhizome_node::Identity;
use rhizome_node::api_error::with_causes;
use rhizome_node::listeners::changes::Changes;
use rhizome_request::walk::Walk;
use rhizome_schema::{DocPath, Fields};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::sync::{Arc, Mutex};
use tokio::runtime;
use tokio::sync::Notify;
use uploads::Uploads;

/// The largest file: its blocks must fit into one manifest.
const FILE_BYTES_MAX: u64 = 50_000_000_000;

const _: () = assert!(blocks_of(FILE_BYTES_MAX) <= rhizome_replica::PIN_BLOCKS_MAX as u64);

/// The versions of one folder in an identity or a space.
pub(crate) struct PodStore {
    replica: Arc<Identity>,
    folder: FolderId,
    runtime: runtime::Handle,
    changes: Changes,
    /// Wakes the worker when a folder is renamed or deleted.
    _folder_changes: Changes,
    contents: Contents,
    uploads: Uploads,
    condition: Condition,
    /// The version documents that have conflicts to dismiss.
    contested: BTreeSet<VersionId>,
    conflict_copies: ConflictCopies,
}

/// The current versions that have a conflict name, with their paths. Clones share the map.
pub(crate) type ConflictCopies = Arc<Mutex<BTreeMap<VersionId, RelPath>>>;

impl PodStore {
    /// `wake` is notified whenever a version changes.
    pub fn open(
        replica: Arc<Identity>,
        folder: FolderId,
        runtime: runtime::Handle,
        wake: Arc<Notify>,
    ) -> Self {
        Self {
            _folder_changes: Changes::open(
                &replica,
                APP,
                folder.document().collection(),
                Arc::clone(&wake),
            ),
            changes: Changes::open(&replica, APP, folder.versions(), Arc::clone(&wake)),
            contents: Contents::new(Arc::clone(&replica), runtime.clone(), wake),
            uploads: Uploads::new(Arc::clone(&replica), runtime.clone()),
            condition: Condition::default(),
            contested: BTreeSet::new(),
            conflict_copies: ConflictCopies::default(),
            replica,
            folder,
            runtime,
        }
    }

    pub fn contents(&self) -> Contents {
        self.contents.clone()
    }

    pub fn conflict_copies(&self) -> ConflictCopies {
        Arc::clone(&self.conflict_copies)
    }

    fn versions(&self) -> Versions<'_> {
        Versions::new(&*self.replica, self.folder)
    }

    /// Fails once the folder is deleted. Call it after reading versions: the mark precedes the
    /// folder's tombstones, which the engine would take for deletions of the files.
    fn check_exists(&self) -> Result<(), StoreError> {
        match stored_folder(&*self.replica, self.folder).map_err(|error| unavailable(&error))? {
            Some(folder) if folder.is_deleted() => {
                self.changes.reset();
                Err(StoreError::Unavailable("the folder was deleted".to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Racing devices write one resolution with different times and device names.
    fn dismiss_conflicts(&mut self) -> Result<(), ApiError> {
        if self.contested.is_empty() || self.condition.is_read_only {
            return Ok(());
        }
        let mut writer = Writer::new(self.versions(), 0);
        self.runtime.block_on(async {
            for id in &self.contested {
                writer.dismiss_conflicts(*id).await?;
            }
            writer.finish(Wait::of(None, None)).await
        })?;
        self.contested.clear();
        Ok(())
    }
}

impl Store for PodStore {
    fn status(&mut self) -> Result<Status, StoreError> {
        let condition = self.runtime.block_on(Condition::of(&self.replica));
        self.condition = condition.map_err(|error| unavailable(&error))?;
        // Contents of the last round that no commit followed would otherwise block collection.
        self.uploads.finish()?;
        Ok(self.condition.pause.clone().map_or(Status::Ready, Status::Paused))
    }

    fn is_behind(&mut self) -> Result<bool, StoreError> {
        self.runtime.block_on(Condition::is_behind(&self.replica)).map_err(|it| unavailable(&it))
    }

    fn current(&mut self, visit: &mut dyn FnMut(Update)) -> Result<(), StoreError> {
        let (snapshot, mut copies) = (self.changes.snapshot(), BTreeMap::new());
        let walk = Walk::new(&snapshot, APP, Some(&self.folder.versions()), None);
        let walked = walk.each(|path, record| {
            if !record.conflicts.is_empty() {
                self.contested.extend(path.id().parse::<VersionId>().ok());
            }
            match update_of(&path, record.value.as_deref(), &mut copies) {
                Some(Update::Version(version)) if !version.is_current() => {}
                update => update.into_iter().for_each(&mut *visit),
            }
            true
        });
        *lock(&self.conflict_copies) = copies;
        walked.inspect_err(|_| self.changes.reset()).map_err(|error| unavailable(&error))?;
        self.check_exists()
    }

    fn ended(&mut self, visit: &mut dyn FnMut(Version)) -> Result<(), StoreError> {
        let walked = self.versions().each(&mut |version| {
            version.into_iter().filter(|version| !version.is_current()).for_each(&mut *visit);
        });
        walked.map_err(|error| unavailable(&error))
    }

    fn expired(&mut self, visit: &mut dyn FnMut(ExpiredVersion)) -> Result<(), StoreError> {
        self.versions().each_expired(visit).map_err(|error| unavailable(&error))
    }

    fn changes(&mut self) -> Result<Option<Vec<Update>>, StoreError> {
        let Some(changed) = self.changes.take() else { return Ok(None) };
        self.check_exists()?;
        let mut updates = Vec::with_capacity(changed.len());
        for (path, document) in changed {
            if document.as_ref().is_some_and(|document| document.conflicts > 0) {
                self.contested.extend(path.id().parse::<VersionId>().ok());
            }
            let fields = document.as_ref().map(|document| &*document.fields);
            updates.extend(update_of(&path, fields, &mut lock(&self.conflict_copies)));
        }
        if let Err(error) = self.dismiss_conflicts() {
            tracing::warn!(%error, "cannot dismiss the conflicts of file versions");
        }
        Ok(Some(updates))
    }

    fn lookup(&mut self, id: VersionId) -> Result<Lookup, StoreError> {
        Ok(match self.versions().get(id).map_err(|error| unavailable(&error))? {
            Stored::Version(version) => Lookup::Found(version),
            Stored::Tombstone => self.check_exists().map(|()| Lookup::Expired)?,
            Stored::Rejected(_) | Stored::Absent => Lookup::Missing,
        })
    }

    fn has_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        let Some(blob) = &version.content else { return Ok(true) };
        self.contents.has(blob).map_err(|error| unavailable(&error))
    }

    fn keeps_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        let Some(blob) = &version.content else { return Ok(true) };
        self.contents.is_kept(blob).map_err(|error| unavailable(&error))
    }

    fn can_reuse_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        let Some(blob) = &version.content else { return Ok(true) };
        self.contents.is_in_a_set(blob).map_err(|error| unavailable(&error))
    }

    fn read(&mut self, version: &Version) -> Result<Box<dyn Read + '_>, StoreError> {
        let Some(blob) = &version.content else { return Ok(Box::new(std::io::empty())) };
        let reader = self.contents.read(blob);
        Ok(Box::new(reader.map_err(|error| StoreError::Content(error.to_string()))?))
    }

    fn write(
        &mut self,
        _: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        self.replica.file_cache().note_stored(size);
        self.uploads.write(size, contents)
    }

    fn write_file(
        &mut self,
        path: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        match self.uploads.has_room_for(size) {
            true => self.write(path, size, contents),
            false => self.uploads.list(size, contents),
        }
    }

    fn commit(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError> {
        let _protects_contents = self.uploads.finish()?;
        self.check_exists()?;
        // A file must reach the trash before `folder expire` can free a full disk.
        let only_deletes = changes.iter().all(|change| change.add.is_empty());
        let _reserve = only_deletes.then(|| self.replica.handle.store().borrow_reserve());
        let mut writer = Writer::new(self.versions(), now_ms);
        let written = self.runtime.block_on(async {
            for change in changes {
                writer.push(&change.add, &change.end).await?;
            }
            writer.finish(Wait::of(None, None)).await
        });
        written.map_err(|error| store_error(&error))
    }
}

/// Decodes a document, and notes in `copies` whether it is a current conflict copy.
fn update_of(
    path: &DocPath,
    fields: Option<&Fields>,
    copies: &mut BTreeMap<VersionId, RelPath>,
) -> Option<Update> {
    let id = path.id().parse().ok();
    if let Some(id) = &id {
        copies.remove(id);
    }
    let Some(fields) = fields.filter(|it| !Versions::is_remnant(it)) else {
        return id.map(Update::Gone);
    };
    Some(match Versions::decode(path, fields) {
        Ok(version) => {
            copies.extend(is_conflict_copy(&version).then(|| (version.id, version.path.clone())));
            Update::Version(Box::new(version))
        }
        Err(rejected) => Update::Invalid { id: rejected.id, reason: rejected.error.to_string() },
    })
}

/// Whether a version is current and still has the name that a conflict gave it.
pub(crate) fn is_conflict_copy(version: &Version) -> bool {
    version.is_current() && has_conflict_name(&version.path)
}

pub(crate) fn has_conflict_name(path: &RelPath) -> bool {
    path.name().contains(" (conflict ")
}

/// An upper bound for the blocks of a file: its chunks, and the nodes above them.
const fn blocks_of(bytes: u64) -> u64 {
    match bytes.div_ceil(CHUNK_BYTES as u64) {
        0 | 1 => 1,
        chunks => chunks + chunks.div_ceil(FANOUT as u64) + 1,
    }
}

fn unavailable(error: &ApiError) -> StoreError {
    StoreError::Unavailable(with_causes(error))
}

/// The error for a failed write.
pub(crate) fn store_error(error: &ApiError) -> StoreError {
    let is_full = error.id == Problem::DISK.id && with_causes(error).contains("space");
    if is_full { StoreError::Full } else { unavailable(error) }
}
