//! Reads the history that `overlap` needs, and turns its result into writes.

use super::Vault;
use super::conflicts::copy_of;
use super::documents::Write;
use super::edit::Target;
use super::overlap::{Repair, count_known, latest_saves};
use rhizome_doc::{Mutation, Record};
use rhizome_folder::StoreError;
use rhizome_schema::DocPath;

impl Vault {
    /// The mutations that repair a note and create its conflict copies, if saves overlap.
    pub(super) fn plan_repair(
        &mut self,
        document: &DocPath,
        record: &Record,
    ) -> Result<Vec<Mutation>, StoreError> {
        let Some(current) = self.catalog.note(document, record) else { return Ok(Vec::new()) };
        let target = Target { document, record, current: &current };
        let Some(repair) = self.find_repair(target)? else { return Ok(Vec::new()) };
        let mut mutations = repair.mutations(target, &|it| self.notes.allows(it));
        for (author, note) in &repair.copies {
            let (copy, note) = copy_of(document, note, &self.notes.name(*author)?);
            let existing = self.notes.record(&copy)?;
            if existing.as_ref().is_none_or(|it| it.value.is_none()) {
                mutations.push(self.creation(&copy, existing.as_ref(), &note, None));
            }
        }
        Ok(mutations)
    }

    /// Repairs a note before a save, which would hide the overlap. Returns its record afterwards.
    pub(super) fn repaired(
        &mut self,
        document: &DocPath,
        record: Option<Record>,
    ) -> Result<Option<Record>, StoreError> {
        let Some(record) = record else { return Ok(None) };
        let mutations = self.plan_repair(document, &record)?;
        self.dirty.extend(mutations.iter().map(|mutation| mutation.path.clone()));
        let Some(write) = Write::new(document, Some(&record), mutations) else {
            return Ok(Some(record));
        };
        if !self.notes.write(&[write])?.is_empty() {
            let message = format!("cannot separate the overlapping edits of the note {document}");
            return Err(StoreError::Unavailable(message));
        }
        self.notes.record(document)
    }

    fn find_repair(&mut self, target: Target<'_>) -> Result<Option<Repair>, StoreError> {
        let Target { document, record, .. } = target;
        let saves = latest_saves(record);
        if saves.is_empty() || self.ledger.has_read(document, record) {
            return Ok(None);
        }
        let changes = self.notes.history_entries(document)?;
        // Typing that follows all saves changes no branch, and must not replay the whole history.
        let unread = self.checked.unread(document, &saves, &changes);
        let events = unread.map(|it| self.notes.events(document, &it)).transpose()?.flatten();
        let is_checked = events
            .is_some_and(|events| events.iter().all(|it| count_known(it, &saves) == saves.len()));
        if !is_checked
            && let Some(timeline) = self.notes.timeline(document, record, &changes)?
            && let Some(repair) = Repair::of(target, &timeline)
        {
            return Ok(Some(repair));
        }
        self.checked.insert(document, saves, &changes);
        Ok(None)
    }
}
