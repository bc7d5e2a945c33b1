//! A vault: a folder whose Markdown files are the documents of `notes`.
//!
//! [`Vault`] wraps the folder's [`Store`] and presents each state of a note as a version, so the
//! engine's scans, renames, safe writes and deletion guard serve notes too. These versions exist
//! only on this device. See `docs/decision/folders.md` and `docs/format/vault.md`.
//!
//! - Without IO: `note`, `edit`, `naming`, `attachments`, `conflicts`, `conversion`, `catalog`,
//!   `ledger`, `mtime`, `timeline`, `overlap`, `settings`, `targets`
//! - Storage: `documents` for the notes, `files` for the folder's real versions
//! - Directions: `saving` from the disk to the notes, `upkeep` from the notes to the engine
//! - Which notes it holds: `membership`, `adoption`, and `releasing` once it is turned off
//! - Both directions first separate overlapping saves: `repairing`

mod adoption;
mod attachments;
mod catalog;
mod conflicts;
mod conversion;
mod departed;
mod documents;
mod edit;
mod files;
mod ledger;
mod membership;
mod mtime;
mod naming;
mod note;
mod overlap;
mod releasing;
mod repairing;
mod saving;
mod settings;
mod targets;
#[cfg(test)]
mod tests;
mod timeline;
mod upkeep;

pub(crate) use note::is_movable;
pub(crate) use settings::VaultSettings;

use crate::conflicts::Conflicts;
use catalog::Catalog;
use documents::{DeletedNotes, Notes};
use files::Files;
use ledger::{Ledger, Output};
use rhizome_api::{ApiError, Problem};
use rhizome_directory::state;
use rhizome_files::{BlobRef, Digest, ExpiredVersion, RelPath, Version, VersionId};
use rhizome_folder::{Change, Lookup, Status, Store, StoreError, Update};
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Cursor, Read};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use tokio::runtime;
use tokio::sync::Notify;

/// The notes and the other files of one folder, as one store.
pub(crate) struct Vault {
    settings: VaultSettings,
    notes: Notes,
    files: Files,
    catalog: Catalog,
    /// The notes with a path that the vault does not hold, and might adopt.
    outside: Catalog,
    ledger: Ledger,
    /// Where the ledger is stored. A dry run has none.
    ledger_file: Option<PathBuf>,
    /// The notes to read again.
    dirty: BTreeSet<DocPath>,
    /// The contents that the engine wrote for its next commit.
    buffered: BTreeMap<Digest, Vec<u8>>,
    budget: saving::Budget,
    departed: departed::Departed,
    checked: overlap::Checked,
    conflict_copies: Arc<Mutex<Conflicts>>,
}

/// The parts of a vault that its worker reads between rounds.
#[derive(Clone)]
pub(crate) struct VaultWatch {
    deleted: DeletedNotes,
    conflict_copies: Arc<Mutex<Conflicts>>,
}

impl VaultWatch {
    /// Resolves when an edit of a deleted note arrives, which no listener reports.
    pub async fn deleted_note_edited(&self) {
        self.deleted.edited().await;
    }

    /// The notes that have a conflict name.
    pub fn conflict_copies(&self) -> Conflicts {
        lock(&self.conflict_copies).clone()
    }
}

impl Vault {
    /// Opens a vault of a replica. `wake` is notified whenever a note changes. Without
    /// `ledger_file` it writes nothing.
    pub fn open(
        replica: Arc<Identity>,
        settings: VaultSettings,
        runtime: runtime::Handle,
        wake: Arc<Notify>,
        inner: Box<dyn Store + Send>,
        ledger_file: Option<PathBuf>,
    ) -> Result<Self, ApiError> {
        let stored = ledger_file.as_deref().map(state::load).transpose();
        let stored = stored.map_err(|error| ApiError::from_error(Problem::LOCAL_FILE, &error))?;
        Ok(Self {
            settings,
            outside: Catalog::default(),
            notes: Notes::open(replica, runtime, wake, ledger_file.is_none())?,
            files: Files::new(inner),
            catalog: Catalog::default(),
            ledger: Ledger::load(&stored.unwrap_or_default(), clock::now_ms()),
            ledger_file,
            dirty: BTreeSet::new(),
            buffered: BTreeMap::new(),
            budget: saving::Budget::default(),
            departed: departed::Departed::default(),
            checked: overlap::Checked::default(),
            conflict_copies: Arc::default(),
        })
    }

    pub fn watch(&self) -> VaultWatch {
        let conflict_copies = Arc::clone(&self.conflict_copies);
        VaultWatch { deleted: self.notes.deleted(), conflict_copies }
    }

    /// Catches up with the replica.
    fn poll(&mut self) -> Result<(), StoreError> {
        self.files.poll()?;
        let (changed, is_complete) = self.notes.changed()?;
        self.dirty.extend(changed);
        if is_complete {
            self.dirty.extend(self.ledger.documents().cloned());
            self.dirty.extend(self.catalog.documents().cloned());
        }
        self.refresh()?;
        // A version precedes the change of a note that it causes, so the engine must not see the
        // note without it.
        self.files.poll()
    }

    fn flush_ledger(&mut self) -> Result<(), StoreError> {
        let Some(file) = &self.ledger_file else { return Ok(()) };
        let written = self.ledger.flush(|output| match output {
            Output::Append(bytes) => state::append(file, &bytes),
            Output::Replace(bytes) => state::replace(file, &bytes),
        });
        written.map_err(|error| StoreError::Unavailable(error.to_string()))
    }

    /// Takes the versions to report to the engine, or `None` if it must read all of them. One that
    /// collides with a note is held back until the vault has separated the two.
    fn take_visible(&mut self) -> Option<BTreeSet<VersionId>> {
        let mut ids = self.files.take_unreported();
        for version in self.colliding() {
            ids.iter_mut().for_each(|ids| _ = ids.remove(&version.id));
            self.files.report(version.id);
        }
        ids
    }

    /// The current versions that have a note's path or file.
    fn colliding(&self) -> Vec<Version> {
        self.files.current().filter(|it| self.catalog.collides_with(it)).cloned().collect()
    }
}

impl Store for Vault {
    fn status(&mut self) -> Result<Status, StoreError> {
        self.buffered.clear();
        self.files.store().status()
    }

    fn is_behind(&mut self) -> Result<bool, StoreError> {
        self.files.store().is_behind()
    }

    fn current(&mut self, visit: &mut dyn FnMut(Update)) -> Result<(), StoreError> {
        self.poll()?;
        self.ledger.take_unreported();
        self.take_visible();
        self.catalog.take_refusals_changed();
        let files = self.files.current().filter(|it| !self.catalog.collides_with(it)).cloned();
        let notes = self.ledger.states(true).map(ledger::State::version);
        files.chain(notes).for_each(|version| visit(Update::Version(Box::new(version))));
        let refused = self.catalog.refusals().map(|(path, reason)| (path.to_string(), reason));
        for (id, reason) in refused.chain(self.files.invalid()) {
            visit(Update::Invalid { id, reason: reason.to_owned() });
        }
        Ok(())
    }

    fn ended(&mut self, visit: &mut dyn FnMut(Version)) -> Result<(), StoreError> {
        self.ledger.states(false).for_each(|state| visit(state.version()));
        self.files.store().ended(visit)
    }

    fn expired(&mut self, visit: &mut dyn FnMut(ExpiredVersion)) -> Result<(), StoreError> {
        self.files.store().expired(visit)
    }

    fn changes(&mut self) -> Result<Option<Vec<Update>>, StoreError> {
        self.poll()?;
        let is_refusal_changed = self.catalog.take_refusals_changed();
        let Some(files) = self.take_visible().filter(|_| !is_refusal_changed) else {
            return Ok(None);
        };
        let notes = self.ledger.take_unreported();
        let file = |id| (id, self.files.get(id).cloned());
        let note = |id| (id, self.ledger.find(id).map(|(_, state)| state.version()));
        let updates = files.into_iter().map(file).chain(notes.into_iter().map(note));
        let update = |(id, version): (VersionId, Option<Version>)| match version {
            Some(version) => Update::Version(Box::new(version)),
            None => Update::Gone(id),
        };
        Ok(Some(updates.map(update).collect()))
    }

    fn lookup(&mut self, id: VersionId) -> Result<Lookup, StoreError> {
        if self.ledger.is_saving(id) {
            self.poll()?;
        }
        self.ledger.touch(id);
        match self.ledger.version(id) {
            Some(version) => Ok(Lookup::Found(Box::new(version))),
            None => self.files.store().lookup(id),
        }
    }

    fn has_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        Ok(self.ledger.find(version.id).is_some() || self.files.store().has_content(version)?)
    }

    fn keeps_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        Ok(self.ledger.find(version.id).is_some() || self.files.store().keeps_content(version)?)
    }

    fn can_reuse_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        let is_note = self.ledger.find(version.id).is_some();
        Ok(is_note || self.files.store().can_reuse_content(version)?)
    }

    fn read(&mut self, version: &Version) -> Result<Box<dyn Read + '_>, StoreError> {
        self.ledger.touch(version.id);
        match self.ledger.find(version.id) {
            Some((_, state)) => Ok(Box::new(Cursor::new(state.base.note.bytes()))),
            None => self.files.store().read(version),
        }
    }

    fn write(
        &mut self,
        path: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        if self.settings.is_off() || !note::may_be_note(path, size) {
            return self.files.store().write(path, size, contents);
        }
        let bytes = files::read_exactly(contents, size)?;
        if std::str::from_utf8(&bytes).is_err() {
            return self.files.store().write(path, size, &mut bytes.as_slice());
        }
        let sha256 = Digest::of(&bytes);
        self.buffered.insert(sha256, bytes);
        Ok(ledger::placeholder(sha256, size))
    }

    fn write_file(
        &mut self,
        path: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        match !self.settings.is_off() && note::may_be_note(path, size) {
            true => self.write(path, size, contents),
            false => self.files.store().write_file(path, size, contents),
        }
    }

    fn commit(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError> {
        self.save(changes, now_ms)?;
        self.refresh()
    }

    fn would_merge(
        &mut self,
        path: &RelPath,
        mtime_ms: i64,
        contents: &mut dyn Read,
    ) -> Result<bool, StoreError> {
        let mut bytes = Vec::new();
        contents.read_to_end(&mut bytes).map_err(|error| StoreError::Content(error.to_string()))?;
        let Some(note) = note::Note::parse(path, &bytes) else { return Ok(false) };
        Ok(self.adopt(&note, mtime_ms, &BTreeSet::new())?.is_some())
    }
}
