//! Settles the conflicts of a note's document, so that its file and its fields agree. No IO.
//!
//! Every device computes the same result from the same record. Conflicts on fields that the file
//! does not determine are left to the user.

use super::attachments::{ATTACHMENTS, linked_version};
use super::edit::merge;
use super::mtime::FILE_TIME;
use super::note::{self, BODY, BYTE_ORDER_MARK, DERIVED, LOST_ATTACHMENTS, Note, PATH};
use super::note::{RECEIVED_FILES, TEXTS, VAULT, assign, put};
use rhizome_doc::{Conflict, Mutation, Record};
use rhizome_files::{
    FileId, NoteScope, PRIVATE_NOTE, RelPath, VersionId, conflict_path, derive_id,
};
use rhizome_schema::{DocPath, Fields, Value};

/// What the history knows about a contested note.
#[derive(Default)]
pub(super) struct History {
    /// The note as each losing author had it, with the name of that device.
    pub lost: Vec<(String, Fields)>,
    /// The note as it was created: an ancestor of every later text.
    pub original: Option<Fields>,
    /// The note before its deletion, if that removed only some fields.
    pub undeleted: Option<Fields>,
}

/// The outcome for one note.
#[derive(Debug, Default)]
pub(super) struct Settlement {
    /// Conflict copies, to create unless their documents ever existed.
    pub copies: Vec<(DocPath, Note)>,
    pub mutation: Option<Mutation>,
}

/// Whether the losing value is text of the note, or the whole note.
pub(super) fn is_lost_text(conflict: &Conflict) -> bool {
    conflict.lost.is_some() && conflict.field.first().is_none_or(|it| TEXTS.contains(&it.as_str()))
}

/// Whether a deletion lost against a concurrent write.
pub(super) fn is_lost_deletion(conflict: &Conflict) -> bool {
    conflict.field.is_empty() && conflict.lost.is_none()
}

/// The conflict copy of a note's text. Every device gives it the same document.
pub(super) fn copy_of(document: &DocPath, note: &Note, device: &str) -> (DocPath, Note) {
    let id = derive_id("rhizome note copy v1", &[document.id().as_bytes(), &note.sha256().0]);
    let path = conflict_path(&note.path, device, VersionId(id));
    let copy = note::document(NoteScope::of(document.id()).note_id(FileId(id)));
    (copy, Note { path, ..note.clone() })
}

/// Settles the conflicts of a note. `path` is where its file is, or was before a deletion.
pub(super) fn settle(
    document: &DocPath,
    record: &Record,
    path: &RelPath,
    mut history: History,
) -> Settlement {
    let is_revived = history.undeleted.is_some() && !history.lost.is_empty();
    let mut fields = match record.value.as_deref() {
        // Under the first merge rules, a save's time revives a deleted note without its text.
        Some(fields) if fields.contains_key(BODY) || !is_revived => fields.clone(),
        None if history.lost.is_empty() => return dismiss_on_deleted(document, record),
        _ => history.lost.remove(0).1,
    };
    for (name, value) in history.undeleted.take().unwrap_or_default() {
        fields.entry(name).or_insert(value);
    }
    let chosen = choose_path(record, &fields, history.original.as_ref());
    let before = Note::of(chosen.as_ref().unwrap_or(path), &fields);
    let (mut note, mut copies) = (before.clone(), Vec::new());
    let original = history.original.as_ref().map(|fields| Note::of(path, fields));
    for (device, lost) in &history.lost {
        let lost = Note::of(&note.path, lost);
        match original.as_ref().and_then(|original| merge(original, &note, &lost)) {
            Some(merged) => note = merged,
            None if lost.texts == note.texts => {}
            None => copies.push(copy_of(document, &lost, device)),
        }
    }
    let mut names = settled_fields(record);
    for at in (0..TEXTS.len()).filter(|&at| note.texts[at] != before.texts[at]) {
        fields.insert(TEXTS[at].to_owned(), note.texts[at].as_str().into());
        names.push(TEXTS[at]);
    }
    if let Some(path) = chosen {
        fields.insert(PATH.to_owned(), path.as_str().into());
    }
    let derived = note.to_fields();
    for name in DERIVED.into_iter().filter(|name| names.contains(name)) {
        // A time that the text does not state came from the console or an import.
        if derived.contains_key(name) || !name.ends_with("At") {
            put(&mut fields, name, derived.get(name).cloned());
        }
    }
    names.sort_unstable();
    names.dedup();
    let is_whole = record.value.is_none() || record.conflicts.iter().any(|it| it.field.is_empty());
    let ops = Vec::from_iter(names.iter().map(|&name| assign(name, fields.get(name).cloned())));
    let mutation = if is_whole {
        Some(Mutation::set(document.clone(), fields))
    } else {
        (!ops.is_empty()).then(|| Mutation::update(document.clone(), ops))
    };
    Settlement { copies, mutation }
}

/// The contested fields that the vault settles.
fn settled_fields(record: &Record) -> Vec<&'static str> {
    let is_contested = |name: &&str| on_field(record, name).next().is_some();
    let mut names = Vec::from_iter(TEXTS.into_iter().chain([PATH]).filter(is_contested));
    // Otherwise a title or a list of tags may have been typed, and the user decides.
    let derived = if names.is_empty() { &DERIVED[3..] } else { &DERIVED[..] };
    let own = [VAULT, BYTE_ORDER_MARK, FILE_TIME, LOST_ATTACHMENTS];
    names.extend(derived.iter().copied().chain(own).filter(is_contested));
    if is_contested(&ATTACHMENTS) && on_field(record, ATTACHMENTS).all(loses_only_links) {
        names.push(ATTACHMENTS);
    }
    names
}

/// Of concurrent renames the lowest path wins, so that clocks do not decide.
fn choose_path(record: &Record, fields: &Fields, original: Option<&Fields>) -> Option<RelPath> {
    let valid = |fields: &Fields| note::stated_path(fields)?.ok();
    let lost = on_field(record, PATH).filter_map(|conflict| conflict.lost.clone());
    let lost = lost.filter_map(|value| valid(&Fields::from([(PATH.to_owned(), value)])));
    let first = original.and_then(valid);
    lost.chain(valid(fields)).min_by_key(|path| (Some(path) == first.as_ref(), path.clone()))
}

/// Dismisses what the vault itself wrote to a note that was deleted concurrently.
fn dismiss_on_deleted(document: &DocPath, record: &Record) -> Settlement {
    let is_own = |conflict: &Conflict| match conflict.field.first().map(String::as_str) {
        Some(VAULT | FILE_TIME | LOST_ATTACHMENTS | RECEIVED_FILES | PRIVATE_NOTE) => true,
        Some(PATH) => on_field(record, VAULT).any(|mark| mark.stamp == conflict.stamp),
        Some(ATTACHMENTS) => loses_only_links(conflict),
        _ => false,
    };
    let mutation = record.kept(document).filter(|_| record.conflicts.iter().all(is_own));
    Settlement { copies: Vec::new(), mutation }
}

fn on_field<'a>(record: &'a Record, name: &'a str) -> impl Iterator<Item = &'a Conflict> {
    record.conflicts.iter().filter(move |it| it.field.first().is_some_and(|first| first == name))
}

fn loses_only_links(conflict: &Conflict) -> bool {
    match &conflict.lost {
        Some(Value::Array(entries)) => entries.iter().all(|it| linked_version(it).is_some()),
        other => other.is_none(),
    }
}
