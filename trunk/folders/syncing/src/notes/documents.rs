//! Reads and writes the documents of `notes`, and their history.

use super::conflicts::{History, is_lost_deletion, is_lost_text};
use super::mtime::FILE_TIME;
use super::note::{self, TEXTS, assigns_text, revision};
use super::timeline::Timeline;
use crate::store::{Condition, store_error};
use rhizome_api::conflict::ResolveRequest;
use rhizome_api::data::VersionRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Conflict, Documents, HistoryEntry, Mutation, Record, Summary, Why};
use rhizome_engine::{HistoryReader, record_at_start};
use rhizome_files::{Folder, FolderId, NOTES};
use rhizome_folder::StoreError;
use rhizome_handlers::files::stored_folder;
use rhizome_handlers::write::WriteDone;
use rhizome_handlers::{EditGuard, Platform, conflict, history, write};
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_identity::DeviceId;
use rhizome_log::{OpenEvent, Overlay};
use rhizome_node::listeners::changes::Changes;
use rhizome_node::{Identity, api_error};
use rhizome_replica::{Access, Replica};
use rhizome_request::walk::Walk;
use rhizome_request::{DEFAULT_APP, conflict_id};
use rhizome_schema::{CollectionPath, DocPath, Fields, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::runtime;
use tokio::sync::Notify;

/// A batch is written once it would exceed this, which is well within one event.
const BATCH_BYTES: usize = 512 << 10;

/// The most notes in one batch. Reading a note's history decodes each of its batches.
const BATCH_NOTES_MAX: usize = 200;

/// The most events that one query of the replica reads. Writers wait meanwhile.
const LOOK_EVENTS_MAX: usize = 16;

/// The least time between two checks of the deleted notes.
const DELETED_PACE: Duration = Duration::from_secs(1);

/// Refusals that concern one note. After any other error, the folder pauses.
const NOTE_PROBLEMS: [Problem; 5] = [
    Problem::NOT_FOUND,
    Problem::EXISTS,
    Problem::INVALID,
    Problem::PRECONDITION,
    Problem::TOO_LARGE,
];

/// The collection `notes`, including the notes that the vault does not hold.
pub(super) struct Notes {
    replica: Arc<Identity>,
    runtime: runtime::Handle,
    collection: CollectionPath,
    changes: Changes,
    deleted: DeletedNotes,
    /// The replica's batch count when the deleted notes were last checked.
    batches: u64,
    is_dry_run: bool,
    names: BTreeMap<DeviceId, String>,
}

/// The number of conflicts that each deleted note had when it was last read. Listeners do not
/// report an edit that arrives for a deleted document. Clones share the list.
#[derive(Clone)]
pub(super) struct DeletedNotes {
    replica: Arc<Identity>,
    conflicts: Arc<Mutex<BTreeMap<DocPath, usize>>>,
}

/// Mutations for one note, which apply together.
pub(super) struct Write {
    pub document: DocPath,
    mutations: Vec<Mutation>,
    /// The revision that they were made for, if they would hide a later change of the text.
    revision: Option<u64>,
    /// The texts that they were made for, if they edit one or mark a save. Other devices take a
    /// save to have been merged with every change that precedes it.
    texts: Option<[Option<Value>; 2]>,
}

impl Write {
    /// `None` if there is nothing to write.
    pub fn new(
        document: &DocPath,
        record: Option<&Record>,
        mutations: Vec<Mutation>,
    ) -> Option<Self> {
        let revision = mutations.iter().any(assigns_text).then(|| record.map_or(0, revision));
        let is_save =
            |it: &Mutation| note::writes(it, |name, _| name == FILE_TIME || TEXTS.contains(&name));
        let texts = (revision.is_none() && mutations.iter().any(is_save)).then(|| texts_of(record));
        let document = document.clone();
        (!mutations.is_empty()).then_some(Self { document, mutations, revision, texts })
    }

    /// A copy without the mutations, if they expect anything of the note.
    fn expectation(&self) -> Option<Self> {
        let (document, revision, texts) =
            (self.document.clone(), self.revision, self.texts.clone());
        (revision.is_some() || texts.is_some()).then_some(Self {
            document,
            mutations: Vec::new(),
            revision,
            texts,
        })
    }

    /// Whether the note is still as the mutations expect it.
    fn fits(&self, record: Option<&Record>) -> bool {
        self.revision.is_none_or(|seen| seen == record.map_or(0, revision))
            && self.texts.as_ref().is_none_or(|seen| *seen == texts_of(record))
    }
}

/// Excludes the other edits of texts on this device.
pub(super) struct EditLock {
    replica: Arc<Identity>,
    runtime: runtime::Handle,
}

impl EditLock {
    pub fn acquire(&self) -> Result<Box<dyn EditGuard + '_>, StoreError> {
        self.runtime.block_on(self.replica.lock_edits()).map_err(|error| store_error(&error))
    }
}

impl DeletedNotes {
    /// Resolves when a deleted note has a new conflict, or the replica closes.
    pub async fn edited(&self) {
        let mut pulse = self.replica.handle.pulse();
        while block_in_place(|| self.changed()).is_empty() && pulse.changed().await.is_ok() {
            tokio::time::sleep(DELETED_PACE).await;
        }
    }

    fn changed(&self) -> Vec<DocPath> {
        let conflicts = lock(&self.conflicts);
        let changed = conflicts.iter().filter(|(document, known)| {
            let record = record(&self.replica, document).ok().flatten();
            record.is_some_and(|record| record.conflicts.len() != **known)
        });
        changed.map(|(document, _)| document.clone()).collect()
    }
}

impl Notes {
    pub fn open(
        replica: Arc<Identity>,
        runtime: runtime::Handle,
        wake: Arc<Notify>,
        is_dry_run: bool,
    ) -> Result<Self, ApiError> {
        let collection = rhizome_request::collection(NOTES)?;
        Ok(Self {
            changes: Changes::open(&replica, DEFAULT_APP, collection.clone(), wake),
            deleted: DeletedNotes { replica: Arc::clone(&replica), conflicts: Arc::default() },
            replica,
            runtime,
            collection,
            batches: 0,
            is_dry_run,
            names: BTreeMap::new(),
        })
    }

    pub fn replica(&self) -> &Identity {
        &self.replica
    }

    pub fn stored_folder(&self, id: FolderId) -> Result<Option<Folder>, StoreError> {
        stored_folder(&*self.replica, id).map_err(|error| store_error(&error))
    }

    pub fn deleted(&self) -> DeletedNotes {
        self.deleted.clone()
    }

    pub fn edit_lock(&self) -> EditLock {
        EditLock { replica: Arc::clone(&self.replica), runtime: self.runtime.clone() }
    }

    /// Whether this device may write. A dry run and a reader of a space may not.
    pub fn may_write(&self) -> Result<bool, StoreError> {
        let condition = self.runtime.block_on(Condition::of(&self.replica));
        Ok(!self.is_dry_run && !condition.map_err(|error| store_error(&error))?.is_read_only)
    }

    /// The documents that changed since the last call, and whether those are all that exist.
    pub fn changed(&mut self) -> Result<(Vec<DocPath>, bool), StoreError> {
        if let Some(changed) = self.changes.take() {
            let mut changed = Vec::from_iter(changed.into_keys());
            let batches = self.replica.handle.pulse().borrow().batches;
            if std::mem::replace(&mut self.batches, batches) != batches {
                changed.extend(self.deleted.changed());
            }
            return Ok((changed, false));
        }
        let (snapshot, mut all) = (self.changes.snapshot(), Vec::new());
        let walk = Walk::new(&snapshot, DEFAULT_APP, Some(&self.collection), None);
        let walked = walk.each_record(|document, _| {
            all.push(document);
            true
        });
        walked.inspect_err(|_| self.changes.reset()).map_err(|error| store_error(&error))?;
        Ok((all, true))
    }

    /// A document's record, also if it is deleted.
    pub fn record(&self, document: &DocPath) -> Result<Option<Record>, StoreError> {
        let record = self.replica.handle.current_record(DEFAULT_APP, document);
        record.map_err(|error| store_error(&error))
    }

    /// Notes the state in which a document was handled, so that a later conflict is noticed.
    pub fn watch(&self, document: &DocPath, record: Option<&Record>) {
        let mut conflicts = lock(&self.deleted.conflicts);
        match record.filter(|record| record.value.is_none()) {
            Some(record) => conflicts.insert(document.clone(), record.conflicts.len()),
            None => conflicts.remove(document),
        };
    }

    /// Whether the documents would accept these mutations now.
    pub fn allows(&self, mutations: &[Mutation]) -> bool {
        let (index, batch) = (Overlay::new(self.replica.index()), Batch::new(mutations.to_vec()));
        mutations.is_empty()
            || batch.to_body().is_ok() && Documents::new(DEFAULT_APP).check(&index, &batch).is_ok()
    }

    /// Writes in as few batches as possible. Returns the notes that changed meanwhile or refused
    /// their write.
    pub fn write(&self, writes: &[Write]) -> Result<BTreeSet<DocPath>, StoreError> {
        let (mut failed, mut batch, mut bytes) = (BTreeSet::new(), Vec::new(), 0);
        for write in writes {
            let size =
                Batch::new(write.mutations.clone()).to_body().map_or(BATCH_BYTES, |it| it.len());
            if bytes + size > BATCH_BYTES || batch.len() == BATCH_NOTES_MAX {
                self.write_batch(&std::mem::take(&mut batch), &mut failed)?;
                bytes = 0;
            }
            bytes += size;
            batch.push(write);
        }
        self.write_batch(&batch, &mut failed).map(|()| failed)
    }

    /// The name of the device that changed a record last.
    pub fn author(&mut self, record: &Record) -> Result<String, StoreError> {
        let log = record.pending_last.map(|stamp| stamp.log).or(record.last.map(|(log, _)| log));
        self.name(log.map_or(self.replica.device(), |log| log.author))
    }

    /// The note as it was created, if its history is here.
    pub fn original(&self, document: &DocPath) -> Option<Fields> {
        self.version(document, <[HistoryEntry]>::first)
    }

    /// The note as it was before its last deletion, if its history is here.
    pub fn before_deletion(&self, document: &DocPath) -> Option<Fields> {
        self.version(document, |changes| {
            let deletion = changes.iter().rposition(|it| it.summary == Summary::Delete)?;
            changes[..deletion].iter().rfind(|it| it.summary != Summary::Delete)
        })
    }

    /// The note as it was before a write last replaced all of it, if its history is here.
    pub fn before_replacement(&self, document: &DocPath) -> Option<Fields> {
        self.version(document, |changes| {
            let replacement = changes.iter().rposition(|it| it.summary == Summary::Set)?;
            changes[..replacement].last().filter(|it| it.summary != Summary::Delete)
        })
    }

    /// The note as it was at a time, if its history is here.
    pub fn at_time(&self, document: &DocPath, at_ms: u64) -> Option<Fields> {
        self.version(document, |changes| changes.iter().rfind(|it| it.hlc.ms() <= at_ms))
    }

    /// What is needed to settle a note's conflicts. `None` if a losing text cannot be rebuilt.
    pub fn history(
        &mut self,
        document: &DocPath,
        record: &Record,
    ) -> Result<Option<History>, StoreError> {
        // Each keystroke is a conflict of its own, and the last one of a field restores them all.
        let mut by_author = BTreeMap::<_, BTreeMap<_, _>>::new();
        for conflict in record.conflicts.iter().filter(|conflict| is_lost_text(conflict)) {
            by_author.entry(conflict.stamp.log).or_default().insert(&conflict.field, conflict);
        }
        let mut history = History { original: self.original(document), ..History::default() };
        for (log, conflicts) in by_author {
            let restoring = conflicts.into_values().map(|it| self.restoring(document, it));
            let Some(mutations) = restoring.collect::<Option<Vec<_>>>() else { return Ok(None) };
            let mut records = BTreeMap::from([(document.clone(), record.clone())]);
            let previewed = Documents::preview(&mut records, &Batch::new(mutations), 0).ok();
            let Some(fields) = previewed.and_then(|()| records.remove(document)?.value) else {
                return Ok(None);
            };
            history.lost.push((self.name(log.author)?, Arc::unwrap_or_clone(fields)));
        }
        if record.value.is_some() && record.conflicts.iter().any(is_lost_deletion) {
            history.undeleted = self.before_deletion(document);
        }
        Ok(Some(history))
    }

    /// The changes of a note that are on this device, oldest first.
    pub fn history_entries(&self, document: &DocPath) -> Result<Vec<HistoryEntry>, StoreError> {
        let changes = Documents::new(DEFAULT_APP).history(self.replica.index(), document);
        changes.map_err(|error| store_error(&api_error::documents(&error)))
    }

    /// The events of some changes of a note. `None` if one cannot be read.
    pub fn events(
        &self,
        document: &DocPath,
        changes: &[HistoryEntry],
    ) -> Result<Option<Vec<OpenEvent>>, StoreError> {
        let (mut events, mut reader) = (Vec::<OpenEvent>::new(), HistoryReader::default());
        while events.len() < changes.len() {
            let chunk = changes[events.len()..].iter().take(LOOK_EVENTS_MAX);
            let (chunk, path) = (Vec::from_iter(chunk.cloned()), document.as_str().to_owned());
            let mut lent = std::mem::take(&mut reader);
            let step = move |replica: &Replica, access: &Access<'_, '_>| {
                let mut read = Vec::new();
                for change in &chunk {
                    if !lent.prepare(replica, access, change) {
                        break;
                    }
                    read.push(lent.read(replica, access, (DEFAULT_APP, path.as_str()), change)?);
                }
                Some((read, lent))
            };
            let Some((read, returned)) = self.look(step)? else {
                tracing::warn!("cannot read a change in the history of a note");
                return Ok(None);
            };
            events.extend(read);
            reader = returned;
        }
        Ok(Some(events))
    }

    /// The history of a note, given all its [`Notes::history_entries`]. `None` if it is unreadable.
    pub fn timeline(
        &self,
        document: &DocPath,
        record: &Record,
        changes: &[HistoryEntry],
    ) -> Result<Option<Timeline>, StoreError> {
        let Some(events) = self.events(document, changes)? else { return Ok(None) };
        let committed = changes.iter().filter(|change| change.at.is_some()).count() as u64;
        let start = if committed < record.changes {
            let key = document.key();
            self.look(move |replica, access| record_at_start(replica, access, DEFAULT_APP, key))?
        } else {
            None
        };
        Ok(Some(Timeline::new(document.clone(), start.unwrap_or_default(), events)))
    }

    fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Replica, &Access<'_, '_>) -> T + Send + 'static,
    ) -> Result<T, StoreError> {
        let replica: &dyn Platform = &*self.replica;
        self.runtime.block_on(replica.look(look)).map_err(|error| store_error(&error))
    }

    /// The write with which `conflict resolve` would restore a losing value.
    fn restoring(&self, document: &DocPath, lost: &Conflict) -> Option<Mutation> {
        let (path, take) = (document.as_str().to_owned(), Some(conflict_id(lost)));
        let request = ResolveRequest { path, take, ..ResolveRequest::default() };
        let revived = self.runtime.block_on(conflict::revived(&*self.replica, &request));
        // What an edit inserted is only a few characters, and no text of the note.
        revived.ok()?.or_else(|| lost.taken(document).filter(|_| lost.why != Why::Adrift))
    }

    fn version(
        &self,
        document: &DocPath,
        choose: impl FnOnce(&[HistoryEntry]) -> Option<&HistoryEntry>,
    ) -> Option<Fields> {
        let changes = Documents::new(DEFAULT_APP).history(self.replica.index(), document).ok()?;
        let event = choose(&changes)?.id.to_string();
        let request = VersionRequest { app: None, path: document.as_str().to_owned(), event };
        let version = self.runtime.block_on(history::version_in(&*self.replica, request)).ok()?;
        json::fields_from_tree(&version.fields).ok()
    }

    pub fn name(&mut self, device: DeviceId) -> Result<String, StoreError> {
        if let Some(name) = self.names.get(&device) {
            return Ok(name.clone());
        }
        let progress = self.runtime.block_on(self.replica.progress());
        let name = progress.map_err(|error| store_error(&error))?.name(&device);
        self.names.insert(device, name.clone());
        Ok(name)
    }

    /// A save that followed an unseen edit would look sequential, and their overlap would stay.
    /// So the replica checks the notes again as it appends.
    async fn append(&self, writes: &[&Write]) -> Result<WriteDone, ApiError> {
        let batch = Batch::new(writes.iter().flat_map(|write| write.mutations.clone()).collect());
        let expected = Vec::from_iter(writes.iter().filter_map(|write| write.expectation()));
        if expected.is_empty() {
            return write::save(&*self.replica, DEFAULT_APP, &batch).await;
        }
        let body = write::checked_body(&*self.replica, DEFAULT_APP, &batch)?;
        let done = self.replica.handle.write_if(DEFAULT_APP, body, move |index| {
            let record = |it: &Write| Documents::new(DEFAULT_APP).record(index, &it.document);
            expected.iter().all(|it| record(it).is_ok_and(|record| it.fits(record.as_ref())))
        });
        done.await?.ok_or_else(|| ApiError::new(Problem::PRECONDITION, "the note has changed"))
    }

    fn write_batch(
        &self,
        writes: &[&Write],
        failed: &mut BTreeSet<DocPath>,
    ) -> Result<(), StoreError> {
        let mut fresh = Vec::new();
        for &write in writes {
            if write.fits(self.record(&write.document)?.as_ref()) {
                fresh.push(write);
            } else {
                failed.insert(write.document.clone());
            }
        }
        if fresh.is_empty() {
            return Ok(());
        }
        let applied = self.runtime.block_on(self.append(&fresh)).and_then(|done| {
            write::took_effect(&*self.replica, DEFAULT_APP, (done.log, done.seq), Problem::EXISTS)
        });
        match (applied, fresh.as_slice()) {
            (Ok(()), _) => Ok(()),
            (Err(error), _) if NOTE_PROBLEMS.iter().all(|it| error.id != it.id) => {
                Err(store_error(&error))
            }
            (Err(error), [only]) => {
                tracing::warn!(%error, "cannot write a note of the vault");
                failed.insert(only.document.clone());
                Ok(())
            }
            (Err(_), _) => fresh.iter().try_for_each(|&write| self.write_batch(&[write], failed)),
        }
    }
}

fn texts_of(record: Option<&Record>) -> [Option<Value>; 2] {
    TEXTS.map(|name| record?.value.as_deref()?.get(name).cloned())
}

fn record(replica: &Identity, document: &DocPath) -> Result<Option<Record>, ApiError> {
    let record = Documents::new(DEFAULT_APP).record(replica.index(), document);
    record.map_err(|error| api_error::documents(&error))
}
