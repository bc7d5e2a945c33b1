//! Reads the history that `overlap` needs, and turns its result into writes.

use super::Vault;
use super::conflicts::copy_of;
use super::documents::Write;
use super::edit::Target;
use super::note::kept;
use super::overlap::{Repair, count_known, latest_saves};
use super::timeline::includes;
use rhizome_doc::{HistoryEntry, Mutation, Record, Stamp};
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
                mutations.push(self.creation(&copy, existing.as_ref(), &note, kept(Some(record))));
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
        if !self.is_sequential(document, &saves, &changes)?
            && let Some(timeline) = self.notes.timeline(document, record, &changes)?
            && let Some(repair) = Repair::of(target, &timeline)
        {
            return Ok(Some(repair));
        }
        self.checked.insert(document, saves, &changes);
        Ok(None)
    }

    /// Whether each change since the last check, or since the only save, follows all `saves`.
    /// Such typing changes no branch, so the whole history need not be read.
    fn is_sequential(
        &self,
        document: &DocPath,
        saves: &[Stamp],
        changes: &[HistoryEntry],
    ) -> Result<bool, StoreError> {
        let unread = match (self.checked.unread(document, saves, changes), saves) {
            (Some(unread), _) => unread,
            (None, [save]) => self.unknown_to(document, save, changes)?,
            (None, _) => return Ok(false),
        };
        let events = self.notes.events(document, &unread)?;
        Ok(events.is_some_and(|all| all.iter().all(|it| count_known(it, saves) == saves.len())))
    }

    /// The changes in other logs that the author of `save` did not know.
    fn unknown_to(
        &self,
        document: &DocPath,
        save: &Stamp,
        changes: &[HistoryEntry],
    ) -> Result<Vec<HistoryEntry>, StoreError> {
        let (mut own, mut others): (Vec<_>, Vec<_>) =
            changes.iter().cloned().partition(|it| it.log == save.log);
        own.retain(|it| it.seq == save.seq && !others.is_empty());
        for event in self.notes.events(document, &own)?.into_iter().flatten() {
            others.retain(|it| !includes(&event.knows, it.log, it.seq));
        }
        Ok(others)
    }
}
