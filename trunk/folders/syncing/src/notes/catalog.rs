//! Finds notes by their path and by their file id. No IO.

use super::note::{self, Note};
use rhizome_doc::Record;
use rhizome_files::{FileId, Kind, RECEIVED_TARGETS, RelPath, Version, VersionId};
use rhizome_import::Embeds;
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};

/// What is known about some documents of `notes`.
#[derive(Default)]
pub(super) struct Catalog {
    /// Where each existing note has its file.
    paths: BTreeMap<DocPath, RelPath>,
    /// The same notes by their path in lower case.
    holders: BTreeMap<String, BTreeSet<DocPath>>,
    /// Includes deleted notes.
    files: BTreeMap<FileId, DocPath>,
    /// Why a note's path is not used.
    refusals: BTreeMap<DocPath, String>,
    is_refusal_changed: bool,
    linking: BTreeMap<DocPath, Linking>,
    /// The notes into which a share has merged links.
    receivers: BTreeSet<DocPath>,
}

/// The references of a note, so that a new file does not make every note be read again.
pub(super) struct Linking {
    pub embeds: Embeds,
    /// What they led to. `None` if the note names versions that have not arrived.
    pub links: Option<Vec<(String, VersionId)>>,
}

impl Catalog {
    /// Reads a document. A note without a usable path keeps its file, which was at `last`.
    pub fn update(&mut self, document: &DocPath, record: Option<&Record>, last: Option<&RelPath>) {
        let file = FileId::of_note(document.id());
        // A deleted note from another vault can have the file id of one of this vault.
        let other = self.files.get(&file).filter(|other| *other != document);
        let has_precedence = other.is_some_and(|it| self.path(it).is_some() || it > document);
        match record {
            Some(record) if record.value.is_none() && has_precedence => {}
            Some(_) => drop(self.files.insert(file, document.clone())),
            None if other.is_none() => drop(self.files.remove(&file)),
            None => {}
        }
        match record.and_then(note::fields_of).is_some_and(|it| it.contains_key(RECEIVED_TARGETS)) {
            true => self.receivers.insert(document.clone()),
            false => self.receivers.remove(document),
        };
        let (path, refusal) = match record.and_then(note::fields_of).map(note::stated_path) {
            None => (None, None),
            Some(Some(Ok(path))) => (Some(path), None),
            Some(other) => (self.path(document).or(last).cloned(), other.and_then(Result::err)),
        };
        let is_of_other_file = record.and_then(note::fields_of).is_some_and(note::is_of_other_file);
        let refusal = refusal.filter(|_| path.is_some() || !is_of_other_file);
        self.is_refusal_changed |= self.refusals.get(document) != refusal.as_ref();
        match refusal {
            Some(reason) => self.refusals.insert(document.clone(), reason),
            None => self.refusals.remove(document),
        };
        self.linking.remove(document);
        self.place(document, path);
    }

    /// Moves a note's file, or takes it away.
    pub fn place(&mut self, document: &DocPath, path: Option<RelPath>) {
        if let Some(old) = self.paths.remove(document) {
            let mut holders = self.holders.remove(&key(&old)).unwrap_or_default();
            holders.remove(document);
            self.holders.extend((!holders.is_empty()).then(|| (key(&old), holders)));
        }
        if let Some(path) = path {
            self.holders.entry(key(&path)).or_default().insert(document.clone());
            self.paths.insert(document.clone(), path);
        }
    }

    pub fn documents(&self) -> impl Iterator<Item = &DocPath> {
        self.files.values()
    }

    /// The notes that have a file.
    pub fn placed(&self) -> impl Iterator<Item = &DocPath> {
        self.paths.keys()
    }

    pub fn receivers(&self) -> impl Iterator<Item = &DocPath> {
        self.receivers.iter()
    }

    pub fn paths(&self) -> impl Iterator<Item = &RelPath> {
        self.paths.values()
    }

    pub fn path(&self, document: &DocPath) -> Option<&RelPath> {
        self.paths.get(document)
    }

    /// The note in a record, if it has a file.
    pub fn note(&self, document: &DocPath, record: &Record) -> Option<Note> {
        Some(Note::of(self.path(document)?, note::fields_of(record)?))
    }

    /// The notes with exactly this path, in id order.
    pub fn at<'a>(&'a self, path: &'a RelPath) -> impl Iterator<Item = &'a DocPath> {
        let holders = self.holders.get(&key(path)).into_iter().flatten();
        holders.filter(move |document| self.path(document) == Some(path))
    }

    /// Whether a note other than `document` has this path on a case-insensitive disk.
    pub fn is_taken(&self, path: &RelPath, document: &DocPath) -> bool {
        self.holders.get(&key(path)).into_iter().flatten().any(|holder| holder != document)
    }

    /// The document of a file, which may be deleted.
    pub fn of_file(&self, file: FileId) -> Option<&DocPath> {
        self.files.get(&file)
    }

    /// Whether a note has this version's path or file. The engine moves a note out of the way of a
    /// directory, which ends nothing.
    pub fn collides_with(&self, version: &Version) -> bool {
        let may_share_path = version.kind != Kind::Directory && note::is_note_path(&version.path);
        may_share_path && self.at(&version.path).next().is_some()
            || self.of_file(version.file).is_some_and(|document| self.path(document).is_some())
    }

    pub fn refusals(&self) -> impl Iterator<Item = (&DocPath, &str)> {
        self.refusals.iter().map(|(document, reason)| (document, reason.as_str()))
    }

    pub fn take_refusals_changed(&mut self) -> bool {
        std::mem::take(&mut self.is_refusal_changed)
    }

    pub fn set_linking(&mut self, document: &DocPath, linking: Linking) {
        self.linking.insert(document.clone(), linking);
    }

    /// The notes that a change of the folder's files can affect, with their paths.
    pub fn linking(&self) -> impl Iterator<Item = (&DocPath, &RelPath, &Linking)> {
        self.linking.iter().filter_map(|(it, linking)| Some((it, self.path(it)?, linking)))
    }
}

fn key(path: &RelPath) -> String {
    path.as_str().to_lowercase()
}
