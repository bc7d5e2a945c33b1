//! The states of each note that the engine knows as versions, and may have written to disk. No IO.
//!
//! The engine's agreed tree names a state by its id. The ledger adds what a save needs: the text
//! and its `SharedVersion`. `docs/format/vault.md` describes the file.

use super::edit::Base;
use super::mtime;
use super::note::{self, Note, revision};
use rhizome_block::{Cid, Codec, kind};
use rhizome_doc::Record;
use rhizome_files::{BlobRef, Digest, FileId, Kind, UNTIL_MAX, Version, VersionId, derive_id};
use rhizome_folder::frame;
use rhizome_schema::DocPath;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

kind!(
    /// `k` of the ledger's header.
    LedgerKind = "vault-ledger"
);

/// The two newest states of a note, and the two that the engine used last.
const STATES_MAX: usize = 4;

/// How long a deleted note's states are kept for a deletion that the engine holds.
const DELETED_MS_MAX: u64 = 30 * 24 * 3_600_000;

/// How many evicted states are remembered. The engine asks about each replaced file ten minutes
/// later, and keeps it for the whole retention period if its version is unknown.
const EVICTED_MAX: usize = 4_096;

/// The file is rewritten when its appended records exceed its first size by this much.
const GROWTH_BYTES_MIN: usize = 1 << 20;

/// How far a state has come.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Phase {
    /// A file is being saved. After a crash, the note shows whether that happened.
    Saving,
    /// A file was saved, and the note has not been read since.
    Saved,
    /// The note is in this state.
    Current,
    /// The note has changed or was deleted.
    Ended,
}

/// One state of a note.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct State {
    pub id: VersionId,
    pub base: Base,
    file: FileId,
    parent: Option<VersionId>,
    phase: Phase,
    mtime_ms: i64,
    executable: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
    device: String,
    /// When the note was created.
    pub first_ms: u64,
    /// The time of the last change after which the note was in this state.
    pub seen_ms: u64,
    /// When the engine last used it, on the ledger's counter.
    used: u64,
}

/// The states of one note, oldest first.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
struct Entry {
    states: Vec<State>,
    /// The note's [`revision`] when it was last read.
    revision: u64,
    /// Whether this device adopted it from an import, and has not saved it since.
    is_imported: bool,
}

#[derive(Deserialize, Serialize)]
struct Header {
    k: LedgerKind,
    v: rhizome_block::Version<1>,
    since_ms: u64,
}

/// What to do to the ledger's file.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Output {
    Append(Vec<u8>),
    Replace(Vec<u8>),
}

/// All entries, and what the file and the engine have not been told yet.
#[derive(Default)]
pub(super) struct Ledger {
    /// When this device first synced the vault.
    since_ms: u64,
    entries: BTreeMap<DocPath, Entry>,
    documents: BTreeMap<VersionId, DocPath>,
    /// The latest evicted states, without their contents.
    evicted: VecDeque<Version>,
    counter: u64,
    unwritten: BTreeSet<DocPath>,
    unreported: BTreeSet<VersionId>,
    /// The bytes that may be appended before the file is rewritten.
    appendable: usize,
}

impl State {
    /// The state as the engine sees it.
    pub fn version(&self) -> Version {
        let bytes = self.base.note.bytes();
        let (sha256, size) = (Digest::of(&bytes), bytes.len() as u64);
        Version {
            id: self.id,
            file: self.file,
            parents: Vec::from_iter(self.parent),
            path: self.base.note.path.clone(),
            kind: Kind::File,
            content: (size > 0).then(|| placeholder(sha256, size)),
            size,
            sha256,
            mtime_ms: self.mtime_ms,
            executable: self.executable,
            private: self.private,
            device: self.device.clone(),
            from_ms: self.seen_ms,
            until_ms: if self.phase == Phase::Current { UNTIL_MAX } else { self.seen_ms },
        }
    }
}

/// The `content` of a version whose text is in a note and in no attachment.
pub(super) fn placeholder(sha256: Digest, bytes: u64) -> BlobRef {
    let (link, media_type) = (Cid::of(Codec::Raw, &sha256.0), "text/markdown".to_owned());
    BlobRef { link, key: [0; 32], bytes, depth: 0, media_type, name: None }
}

impl Ledger {
    /// Reads the file up to its first damaged record. Without a header, the ledger is empty.
    pub fn load(mut bytes: &[u8], now_ms: u64) -> Self {
        let mut records = std::iter::from_fn(|| {
            let (body, rest) = frame::split(bytes)?;
            bytes = rest;
            Some(body)
        });
        let header = records.next().and_then(|it| rhizome_block::decode_own::<Header>(it).ok());
        let Some(header) = header else { return Self { since_ms: now_ms, ..Self::default() } };
        let decoded = records.map_while(|it| rhizome_block::decode_own(it).ok());
        let mut entries = BTreeMap::<DocPath, Entry>::new();
        decoded.for_each(|(document, entry)| drop(entries.insert(document, entry)));
        entries.retain(|_, entry| {
            let is_recent = |last: &State| now_ms.saturating_sub(last.seen_ms) < DELETED_MS_MAX;
            entry.states.last().is_some_and(|last| last.phase != Phase::Ended || is_recent(last))
        });
        let mut ledger = Self { since_ms: header.since_ms, ..Self::default() };
        for (document, entry) in &entries {
            for state in &entry.states {
                ledger.documents.insert(state.id, document.clone());
                ledger.counter = ledger.counter.max(state.used);
            }
        }
        Self { entries, ..ledger }
    }

    /// Makes the changes since the last call durable through `write`.
    pub fn flush<E>(&mut self, write: impl FnOnce(Output) -> Result<(), E>) -> Result<(), E> {
        if self.unwritten.is_empty() {
            return Ok(());
        }
        let (mut bytes, removed) = (Vec::new(), Entry::default());
        for document in &self.unwritten {
            append(&mut bytes, &(document, self.entries.get(document).unwrap_or(&removed)));
        }
        // It stays zero if the write fails, because the file may then end in part of a record.
        let left = std::mem::take(&mut self.appendable).checked_sub(bytes.len());
        if left.is_none() {
            bytes.clear();
            let (k, v, since_ms) = (LedgerKind, rhizome_block::Version, self.since_ms);
            append(&mut bytes, &Header { k, v, since_ms });
            self.entries.iter().for_each(|entry| append(&mut bytes, &entry));
        }
        let appendable = left.unwrap_or(bytes.len() + GROWTH_BYTES_MIN);
        write(if left.is_some() { Output::Append(bytes) } else { Output::Replace(bytes) })?;
        self.appendable = appendable;
        self.unwritten.clear();
        Ok(())
    }

    pub const fn since_ms(&self) -> u64 {
        self.since_ms
    }

    pub fn documents(&self) -> impl Iterator<Item = &DocPath> {
        self.entries.keys()
    }

    /// The states that are current, or those that are ended.
    pub fn states(&self, is_current: bool) -> impl Iterator<Item = &State> {
        let phase = if is_current { Phase::Current } else { Phase::Ended };
        self.entries.values().flat_map(|entry| &entry.states).filter(move |it| it.phase == phase)
    }

    pub fn find(&self, id: VersionId) -> Option<(&DocPath, &State)> {
        let document = self.documents.get(&id)?;
        Some((document, self.entries.get(document)?.states.iter().find(|it| it.id == id)?))
    }

    /// A state as a version, also if it was evicted lately.
    pub fn version(&self, id: VersionId) -> Option<Version> {
        let evicted = || self.evicted.iter().rfind(|version| version.id == id).cloned();
        self.find(id).map(|(_, state)| state.version()).or_else(evicted)
    }

    /// The note's newest state.
    pub fn newest(&self, document: &DocPath) -> Option<&State> {
        self.entries.get(document)?.states.last()
    }

    /// Whether the note had a file when it was last read.
    pub fn has_file(&self, document: &DocPath) -> bool {
        let states = self.entries.get(document).map_or(&[][..], |entry| &entry.states);
        states.iter().any(|state| state.phase == Phase::Current)
    }

    pub fn is_saving(&self, id: VersionId) -> bool {
        self.find(id).is_some_and(|(_, state)| state.phase == Phase::Saving)
    }

    /// Whether the note was in this revision when it was last read.
    pub fn has_read(&self, document: &DocPath, record: &Record) -> bool {
        self.entries.get(document).is_some_and(|entry| entry.revision == revision(record))
    }

    pub fn is_imported(&self, document: &DocPath) -> bool {
        self.entries.get(document).is_some_and(|entry| entry.is_imported)
    }

    pub fn set_imported(&mut self, document: &DocPath) {
        self.entry(document).is_imported = true;
    }

    /// The states that became current or stopped being so since the last call.
    pub fn take_unreported(&mut self) -> BTreeSet<VersionId> {
        std::mem::take(&mut self.unreported)
    }

    /// Notes that the engine uses a state, which may therefore be on disk.
    pub fn touch(&mut self, id: VersionId) {
        let Some(entry) = self.documents.get(&id).and_then(|it| self.entries.get_mut(it)) else {
            return;
        };
        self.counter += 1;
        entry.states.iter_mut().filter(|it| it.id == id).for_each(|it| it.used = self.counter);
    }

    /// Records the intent to save `version`. It must be flushed before the note is written.
    pub fn begin_save(&mut self, document: &DocPath, version: &Version, base: Base) {
        let parent = version.parents.iter().copied().find(|id| self.documents.contains_key(id));
        parent.into_iter().for_each(|id| self.touch(id));
        self.counter += 1;
        let state = State {
            id: version.id,
            base,
            file: version.file,
            parent,
            phase: Phase::Saving,
            mtime_ms: version.mtime_ms,
            executable: version.executable,
            private: version.private,
            device: version.device.clone(),
            first_ms: version.from_ms,
            seen_ms: version.from_ms,
            used: self.counter,
        };
        self.push(document, state);
    }

    /// Ends the saves of a note that are in progress. Those that `has_landed` denies are dropped.
    pub fn end_saves(&mut self, document: &DocPath, has_landed: impl Fn(&Base) -> bool) {
        let is_saving = |state: &State| state.phase == Phase::Saving;
        if !self.entries.get(document).is_some_and(|entry| entry.states.iter().any(is_saving)) {
            return;
        }
        self.retain(document, |state| !is_saving(state) || has_landed(&state.base));
        let entry = self.entry(document);
        for state in entry.states.iter_mut().filter(|state| is_saving(state)) {
            (state.phase, entry.is_imported) = (Phase::Saved, false);
        }
    }

    /// Ends the current state of a note that the engine could not delete, so that the note gets a
    /// new version.
    pub fn renew(&mut self, document: &DocPath) {
        let states = self.entry(document).states.iter_mut();
        states.filter(|it| it.phase == Phase::Current).for_each(|it| it.phase = Phase::Ended);
    }

    /// Drops every state of a note, so that the engine saves its file again.
    pub fn forget(&mut self, document: &DocPath) {
        if self.entries.contains_key(document) {
            self.retain(document, |_| false);
            self.entries.remove(document);
        }
    }

    /// Whether a restore or a quarantine took back changes that are in the newest state.
    pub fn is_rolled_back(&self, document: &DocPath, record: &Record) -> bool {
        self.entries.get(document).is_some_and(|entry| {
            let is_gone = |last: &State| last.phase != Phase::Ended && !last.base.is_in(record);
            revision(record) < entry.revision && entry.states.last().is_some_and(is_gone)
        })
    }

    /// Makes `note` the current state, or ends the last one if the note is gone. Returns the state
    /// whose file contents or path this replaces.
    pub fn observe(
        &mut self,
        document: &DocPath,
        record: &Record,
        note: Option<Note>,
        device: &str,
    ) -> Option<State> {
        let (file, seen_ms) = (FileId::of_note(document.id()), record.changed_ms());
        let entry = self.entries.get(document);
        let states = entry.map_or(&[][..], |entry| &entry.states);
        let last = states.last().filter(|last| last.phase != Phase::Ended);
        let private = note::is_private(record);
        let is_same_file = last.is_some_and(|it| Some(&it.base.note) == note.as_ref());
        let is_kept =
            is_same_file && last.is_some_and(|it| (it.file, it.private) == (file, private));
        let is_read = self.has_read(document, record);
        if last.is_none() && note.is_none()
            || is_kept && is_read && last.is_some_and(|last| last.phase == Phase::Current)
        {
            return None;
        }
        let current = states.iter().find(|state| state.phase == Phase::Current);
        let replaced = current.filter(|it| Some(&it.base.note) != note.as_ref()).cloned();
        let previous = states.last().map(|last| (last.id, last.executable));
        // An app that rewrites the document can repeat the old time, which would hide the change.
        let is_stale = |time_ms: &i64| {
            states.last().zip(note.as_ref()).is_some_and(|(last, note)| {
                last.mtime_ms == *time_ms && last.base.note.texts != note.texts
            })
        };
        let stated_ms = mtime::stated_ms(record).filter(|time_ms| !is_stale(time_ms));
        let used = last.filter(|_| is_same_file).map_or(0, |last| last.used);

        let entry = self.entries.entry(document.clone()).or_default();
        entry.revision = revision(record);
        for state in entry.states.iter_mut().filter(|state| state.phase != Phase::Ended) {
            self.unreported.insert(state.id);
            state.phase = Phase::Ended;
        }
        self.unwritten.insert(document.clone());
        match (note, entry.states.last_mut()) {
            (None, last) => last.into_iter().for_each(|last| last.seen_ms = seen_ms),
            (Some(note), Some(last)) if is_kept => {
                (last.base, last.seen_ms) = (Base::of(note, record), seen_ms);
                (last.first_ms, last.phase) = (record.created_ms, Phase::Current);
            }
            (Some(note), _) => {
                let parent = previous.map(|(id, _)| id);
                let state = State {
                    id: state_id(file, parent, &note),
                    base: Base::of(note, record),
                    file,
                    parent,
                    phase: Phase::Current,
                    mtime_ms: stated_ms.or(i64::try_from(seen_ms).ok()).unwrap_or_default(),
                    executable: previous.is_some_and(|(_, executable)| executable),
                    private,
                    device: device.to_owned(),
                    first_ms: record.created_ms,
                    seen_ms,
                    used,
                };
                self.unreported.insert(state.id);
                self.push(document, state);
            }
        }
        replaced
    }

    fn entry(&mut self, document: &DocPath) -> &mut Entry {
        self.unwritten.insert(document.clone());
        self.entries.entry(document.clone()).or_default()
    }

    /// Adds a state, and evicts the least recently used one if there are too many.
    fn push(&mut self, document: &DocPath, state: State) {
        let id = state.id;
        self.retain(document, |other| other.id != id);
        self.documents.insert(id, document.clone());
        let states = &mut self.entry(document).states;
        states.push(state);
        if states.len() > STATES_MAX {
            let older = states[..states.len() - 2].iter().filter(|it| it.phase == Phase::Ended);
            let Some(evicted) = older.min_by_key(|it| it.used).map(State::version) else { return };
            self.retain(document, |state| state.id != evicted.id);
            self.evicted.drain(..self.evicted.len().saturating_sub(EVICTED_MAX - 1));
            self.evicted.push_back(Version { content: None, ..evicted });
        }
    }

    fn retain(&mut self, document: &DocPath, keeps: impl Fn(&State) -> bool) {
        let states = std::mem::take(&mut self.entry(document).states);
        let (kept, dropped): (Vec<_>, Vec<_>) = states.into_iter().partition(keeps);
        for state in dropped {
            self.documents.remove(&state.id);
            self.unreported.extend((state.phase == Phase::Current).then_some(state.id));
        }
        self.entry(document).states = kept;
    }
}

/// Whether the save that led to `base` reached the note.
pub(super) fn has_landed(base: &Base, record: &Record) -> bool {
    note::fields_of(record).is_some_and(|fields| {
        note::text(fields, note::PATH) == Some(base.note.path.as_str())
            && Note::of(&base.note.path, fields).has_bom == base.note.has_bom
            && base.is_in(record)
    })
}

fn state_id(file: FileId, parent: Option<VersionId>, note: &Note) -> VersionId {
    let parent = parent.map_or([0; 16], |id| id.0);
    let parts = [&file.0, &parent, note.path.as_str().as_bytes(), &note.sha256().0];
    VersionId(derive_id("rhizome note state v1", &parts))
}

fn append(bytes: &mut Vec<u8>, record: &impl Serialize) {
    frame::append(bytes, &rhizome_block::encode(record).expect("the types have no floats"));
}
