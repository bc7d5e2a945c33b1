//! Which notes a vault holds, and what a note needs when it enters one. See `docs/format/vault.md`.

use super::Vault;
use super::attachments::{ATTACHMENTS, carried_along, linked_version};
use super::conflicts::is_lost_deletion;
use super::naming::numbered;
use super::note::{self, KEPT, PATH, VAULT, assign, items, revision};
use rhizome_doc::{Mutation, Record};
use rhizome_files::{FileId, IN_VAULT, NoteScope, RelPath, derive_id};
use rhizome_folder::StoreError;
use rhizome_schema::{DocPath, Fields, Value};

impl Vault {
    /// A document as this vault sees it. A note that has left counts as deleted, and the conflicts
    /// of a deleted note are settled only by the vault that held it.
    pub(super) fn view(&self, document: &DocPath, record: Record) -> Option<Record> {
        if self.holds(document, &record) {
            return Some(record);
        }
        // The folder's trash may have a text of such a note, which restores it.
        let may_return = record.value.is_none() && self.is_own_id(document);
        (may_return || self.ledger.newest(document).is_some()).then(|| Record {
            value: None,
            conflicts: Vec::new(),
            ..record
        })
    }

    /// Whether a note is in this vault, or was when a contested deletion removed it.
    pub(super) fn holds(&self, document: &DocPath, record: &Record) -> bool {
        let is_held = |fields: &Fields| self.settings.folder.holds_note(document.id(), fields);
        let held_before = || match self.notes.before_deletion(document) {
            Some(before) => is_held(&before),
            None => is_held(&Fields::new()) || self.ledger.newest(document).is_some(),
        };
        match record.value.as_deref() {
            Some(fields) if is_held(fields) => true,
            Some(fields) if fields.contains_key(IN_VAULT) => false,
            // An app that replaces a note does not take it out.
            Some(_) if self.ledger.has_file(document) => true,
            Some(_) => record.conflicts.iter().any(is_lost_deletion) && held_before(),
            None => !record.conflicts.is_empty() && held_before(),
        }
    }

    /// Whether a note exists outside this vault, so that no file may change it.
    pub(super) fn is_elsewhere(&self, document: &DocPath) -> Result<bool, StoreError> {
        let record = self.notes.record(document)?;
        Ok(record.is_some_and(|it| it.value.is_some() && !self.holds(document, &it)))
    }

    /// The document that a file becomes.
    pub(super) fn document_for(&self, mut file: FileId) -> Result<DocPath, StoreError> {
        while self.is_elsewhere(&self.settings.document(file))? {
            file = FileId(derive_id("rhizome note successor v1", &[&file.0]));
        }
        Ok(self.settings.document(file))
    }

    /// The writes that a note needs before it gets a file, after it was moved here or replaced.
    pub(super) fn receive(
        &mut self,
        document: &DocPath,
        record: &Record,
        fields: &Fields,
    ) -> Result<Vec<Mutation>, StoreError> {
        let mut ops = Vec::new();
        if !fields.contains_key(VAULT) && fields.contains_key(IN_VAULT) {
            let mut foreign = Vec::new();
            for id in items(fields, ATTACHMENTS).iter().filter_map(linked_version) {
                foreign.extend((!self.files.is_known(id)?).then_some(id));
            }
            if !foreign.is_empty() {
                ops.push(assign(ATTACHMENTS, Some(carried_along(fields, &foreign))));
            }
            let path = self.path_on_arrival(document, fields);
            ops.extend(path.map(|path| assign(PATH, Some(path.as_str().into()))));
        } else if !fields.contains_key(VAULT) && revision(record) > 1 {
            let mut before = self.notes.before_replacement(document).unwrap_or_default();
            let dropped = KEPT.into_iter().chain([IN_VAULT]).filter(|it| !fields.contains_key(*it));
            ops.extend(dropped.filter_map(|name| Some(assign(name, Some(before.remove(name)?)))));
        }
        let has_vault = self.settings.folder.holds_note(document.id(), fields);
        if ops.is_empty() && !has_vault {
            ops.push(assign(IN_VAULT, Some(self.settings.id())));
        }
        // Only a note with a file is released by a former vault.
        let has_no_file = self.catalog.path(document).is_none() && fields.contains_key(PATH);
        if ops.is_empty() && has_no_file && self.settings.is_off() {
            ops.push(assign(IN_VAULT, Some(Value::Bool(false))));
        }
        Ok(Vec::from_iter((!ops.is_empty()).then(|| Mutation::update(document.clone(), ops))))
    }

    /// Another path for a moved note, if a file of the vault has its own.
    fn path_on_arrival(&mut self, document: &DocPath, fields: &Fields) -> Option<RelPath> {
        let stated = note::stated_path(fields)?.ok()?;
        let (catalog, files) = (&self.catalog, &mut self.files);
        let mut is_taken =
            |path: &RelPath| catalog.is_taken(path, document) || files.at(path).is_some();
        let stem = stated.as_str().rsplit_once('.')?.0;
        if !is_taken(&stated) {
            return None;
        }
        let path = numbered(stem, is_taken)?;
        self.catalog.place(document, Some(path.clone()));
        Some(path)
    }

    fn is_own_id(&self, document: &DocPath) -> bool {
        let own = [NoteScope::Main, NoteScope::Separate(self.settings.folder.id())];
        own.contains(&NoteScope::of(document.id()))
    }
}
