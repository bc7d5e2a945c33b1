//! Finds the note outside the vault that a file was made from, or that was made from the file.
//!
//! Adopting a note writes its later edits to the disk, so an equal path is not enough.

use super::Vault;
use super::attachments::{ATTACHMENTS, linked_version};
use super::documents::Write;
use super::edit::{Actor, Base, Target, is_similar};
use super::note::{self, Note, VAULT, assign, field, items};
use super::saving::dated;
use crate::store::store_error;
use rhizome_api::ApiError;
use rhizome_doc::{FieldOp, Mutation, Record};
use rhizome_files::{APP, Folder, IN_VAULT, NoteScope, Version};
use rhizome_folder::StoreError;
use rhizome_handlers::files::all_folders;
use rhizome_home::platform::real_path;
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::{DocPath, Fields, Value};
use std::collections::BTreeSet;
use std::path::Path;

/// The collection in which imports record their batches. See `docs/format/import.md`.
const IMPORTS: &str = "imports";

/// A note's text when it last agreed with a directory.
struct Source {
    text: Note,
    /// Whether that is known to be the vault's directory.
    is_here: bool,
    at_ms: u64,
}

impl Vault {
    /// The outside note that a new file continues, and the base of its save.
    pub(super) fn adopt_outside(
        &self,
        note: &Note,
        mtime_ms: i64,
        claimed: &BTreeSet<DocPath>,
    ) -> Result<Option<(DocPath, Base)>, StoreError> {
        for document in self.outside.at(&note.path).filter(|it| !claimed.contains(it)) {
            let Some(record) = self.notes.record(document)? else { continue };
            let Some(current) = &self.outside.note(document, &record) else { continue };
            let target = Target { document, record: &record, current };
            let source = self.source(target).map_err(|error| store_error(&error))?;
            if let Some(base) = source.and_then(|source| source.base(target, note, mtime_ms)) {
                return Ok(Some((document.clone(), base)));
            }
        }
        Ok(None)
    }

    /// The write that merges a Markdown version into the outside note that it continues, if any.
    pub(super) fn absorb_outside(
        &self,
        version: &Version,
        note: &Note,
    ) -> Result<Option<Write>, StoreError> {
        let adopted = self.adopt_outside(note, version.mtime_ms, &BTreeSet::new())?;
        let Some((document, base)) = &adopted else { return Ok(None) };
        Ok(self.notes.record(document)?.and_then(|record| {
            let current = &self.outside.note(document, &record)?;
            let target = Target { document, record: &record, current };
            let saved = target.save(base, note, Actor::Derived, &|it| self.notes.allows(it))?;
            let mut mutations = dated(saved, target, version.mtime_ms).mutations;
            mutations.extend(self.admission(document, &record));
            mutations
                .extend(note::set_private(document, &record, true).filter(|_| version.private));
            Write::new(document, Some(&record), mutations)
        }))
    }

    /// The mutation that puts an adopted note into the vault. Its links are resolved again.
    pub(super) fn admission(&self, document: &DocPath, record: &Record) -> Option<Mutation> {
        let fields = record.value.as_deref().filter(|_| !self.holds(document, record))?;
        let mut ops = vec![
            assign(IN_VAULT, Some(self.settings.id())),
            assign(VAULT, Some(Value::Bool(true))),
        ];
        let links = items(fields, ATTACHMENTS).iter().filter(|it| linked_version(it).is_some());
        let links = Vec::from_iter(links.cloned());
        ops.extend((!links.is_empty()).then(|| (field(ATTACHMENTS), FieldOp::ArrayRemove(links))));
        Some(Mutation::update(document.clone(), ops))
    }

    /// `None` unless the note came from an import or from a vault that is deleted.
    fn source(&self, target: Target<'_>) -> Result<Option<Source>, ApiError> {
        let Target { document, record, current } = target;
        let Some(fields) = note::fields_of(record) else { return Ok(None) };
        let text_of = |fields: Option<Fields>| fields.map(|it| Note::of(&current.path, &it));
        if NoteScope::of_note(document.id(), fields).is_none() {
            let is_edited = note::revision(record) > 1;
            let original = is_edited.then(|| self.notes.original(document)).and_then(text_of);
            let (text, at_ms) = (original.unwrap_or_else(|| current.clone()), record.created_ms);
            let is_here = self.is_imported_here(document)?;
            let is_here = is_here.filter(|_| !fields.contains_key(IN_VAULT));
            return Ok(is_here.map(|is_here| Source { text, is_here, at_ms }));
        }
        let replica = self.notes.replica();
        let mut holders = all_folders(replica)?;
        holders.retain(|it| it.holds_note(document.id(), fields));
        let Some(former) = holders.last().filter(|_| holders.iter().all(Folder::is_deleted)) else {
            return Ok(None);
        };
        let deleted = replica.handle.current_record(APP, &former.id().document())?;
        let at_ms = deleted.map_or(0, |it| it.changed_ms());
        let then = (record.changed_ms() > at_ms).then(|| self.notes.at_time(document, at_ms));
        let text = then.and_then(text_of).unwrap_or_else(|| current.clone());
        Ok(Some(Source { text, is_here: former.name == self.settings.folder.name, at_ms }))
    }

    /// `None` if no import wrote the note, or only imports of other directories of this device.
    /// `false` if the source was an archive, has moved, or is on another device.
    fn is_imported_here(&self, document: &DocPath) -> Result<Option<bool>, ApiError> {
        let (replica, mut batches) = (self.notes.replica(), Vec::new());
        let imports = rhizome_request::collection(IMPORTS)?;
        Walk::new(replica.handle.index(), DEFAULT_APP, Some(&imports), None).each(|path, it| {
            batches.extend(it.value.map(|fields| (path, fields)));
            true
        })?;
        let (own, mut found) = (replica.handle.device().to_string(), None);
        for (batch, fields) in batches {
            let item = rhizome_request::document(&format!("{batch}/items/{}", document.id()))?;
            if replica.handle.current_record(DEFAULT_APP, &item)?.is_none() {
                continue;
            }
            let is_own = note::text(&fields, "device").is_none_or(|it| it.is_empty() || it == own);
            let path = note::text(&fields, "path").filter(|_| is_own).map(Path::new);
            match path.and_then(|path| real_path(path).ok()).filter(|path| path.is_dir()) {
                Some(dir) if dir == self.settings.dir => return Ok(Some(true)),
                Some(_) => {}
                None => found = Some(false),
            }
        }
        Ok(found)
    }
}

impl Source {
    /// The base of a save of `file`, if that continues the note. A directory that may be another
    /// one must have a text of the note exactly.
    fn base(self, target: Target<'_>, file: &Note, mtime_ms: i64) -> Option<Base> {
        if !self.is_here && file.texts.iter().all(|text| text.trim().is_empty()) {
            return None;
        }
        let base_of = |text: Note| match text.texts == target.current.texts {
            true => Base::of(target.current.clone(), target.record),
            false => Base::plain(text),
        };
        if file.texts == target.current.texts {
            return Some(base_of(file.clone()));
        }
        let is_newer = u64::try_from(mtime_ms).is_ok_and(|ms| ms > self.at_ms);
        let is_edited = self.is_here && is_newer && is_similar(&self.text, file);
        (file.texts == self.text.texts || is_edited).then(|| base_of(self.text))
    }
}
