//! Turns the notes of a former vault into ordinary files.
//!
//! The version is written first, and names the note that it replaces. It has the note's file id,
//! so the file keeps its history, and restores the same note if the vault is turned on again.

use super::Vault;
use super::conflicts::is_lost_text;
use super::conversion::replaces;
use super::documents::Write;
use rhizome_doc::{Mutation, Record};
use rhizome_files::{Digest, FileId, RelPath, UNTIL_MAX, Version, VersionId};
use rhizome_folder::{Change, StoreError};
use rhizome_home::clock;
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};

/// The most notes that are converted in one commit.
const COMMIT_NOTES_MAX: usize = 200;

impl Vault {
    /// Converts each note that needs no other write first. One whose path has another file is left
    /// to get a conflict name.
    pub(super) fn release(&mut self) -> Result<(), StoreError> {
        let placed = self.catalog.placed().filter(|it| !self.dirty.contains(it));
        let documents = Vec::from_iter(placed.cloned());
        if documents.is_empty() || !self.may_convert()? {
            return Ok(());
        }
        let contents: BTreeMap<RelPath, Digest> =
            self.files.current().map(|it| (it.path.clone(), it.sha256)).collect();
        let used = BTreeSet::from_iter(self.files.current().map(|it| it.file));
        for documents in documents.chunks(COMMIT_NOTES_MAX) {
            let (mut changes, mut deletions) = (Vec::new(), Vec::new());
            for document in documents {
                let Some(record) = self.notes.record(document)? else { continue };
                let Some((mut version, bytes)) = self.as_version(document, &record, &used) else {
                    continue;
                };
                match contents.get(&version.path) {
                    Some(there) if *there == version.sha256 => {}
                    Some(_) => continue,
                    None if self.files.is_known(version.id)? => continue,
                    None => {
                        if version.size > 0 {
                            let (store, bytes) = (self.files.store(), &mut bytes.as_slice());
                            version.content =
                                Some(store.write(&version.path, version.size, bytes)?);
                        }
                        changes.push(Change { add: vec![version], end: Vec::new() });
                    }
                }
                let deletion = vec![Mutation::delete(document.clone())];
                deletions.extend(Write::new(document, Some(&record), deletion));
            }
            self.files.commit(&changes, clock::now_ms())?;
            self.dirty.extend(deletions.iter().map(|it| it.document.clone()));
            self.notes.write(&deletions)?;
        }
        Ok(())
    }

    /// Whether this device may write, and the vault was not turned on or off during this round.
    pub(super) fn may_convert(&self) -> Result<bool, StoreError> {
        let stored = self.notes.stored_folder(self.settings.folder.id())?;
        let is_current = stored.is_none_or(|it| it.is_former_vault() == self.settings.is_off());
        Ok(is_current && self.notes.may_write()?)
    }

    /// The version that a note becomes, and its contents. `None` if the note is not settled.
    fn as_version(
        &self,
        document: &DocPath,
        record: &Record,
        used: &BTreeSet<FileId>,
    ) -> Option<(Version, Vec<u8>)> {
        let is_settled = self.ledger.has_read(document, record)
            && self.ledger.has_file(document)
            && !record.conflicts.iter().any(is_lost_text);
        let state = self.ledger.newest(document).filter(|_| is_settled)?;
        let (note, last) = (&state.base.note, state.version());
        let replaced = replaces(document, record.created_ms, note);
        let file = if used.contains(&last.file) { FileId::split_from(replaced) } else { last.file };
        let parents = Vec::from_iter(self.files.last_ended(file).into_iter().chain([replaced]));
        let id = VersionId::derived(file, &parents, &last.path, last.sha256);
        let (from_ms, until_ms) = (clock::now_ms(), UNTIL_MAX);
        Some((
            Version { id, file, parents, from_ms, until_ms, content: None, ..last },
            note.bytes(),
        ))
    }
}
