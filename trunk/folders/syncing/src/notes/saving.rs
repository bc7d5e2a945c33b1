//! From the disk to the notes: applies the engine's commits.

use super::Vault;
use super::conflicts::copy_of;
use super::conversion::{as_own_file, replaces};
use super::documents::Write;
use super::edit::{Actor, Base, Saved, Target, is_similar};
use super::ledger::placeholder;
use super::mtime::{FILE_TIME, mark_saved};
use super::note::{self, BODY, DERIVED, Note, RECEIVED_FILES, changes_text, items, revision};
use rhizome_doc::{Mutation, Record};
use rhizome_files::{
    FileId, IN_VAULT, Kind, PRIVATE_NOTE, RECEIVED_TARGETS, Version, VersionId, derive_id,
};
use rhizome_folder::{Change, StoreError};
use rhizome_import::Embeds;
use rhizome_schema::{DOCUMENT_BYTES_MAX, DocPath, Fields, Value};
use std::collections::{BTreeMap, BTreeSet};

/// A note that was not saved for this long starts a new burst of saves.
const IDLE_MS: u64 = 10 * 60_000;

/// How many saves of a burst get a derived actor. Each actor makes a text slower for good, so an
/// editor that saves every few seconds continues with the device's own.
const DERIVED_SAVES_MAX: u32 = 8;

/// The last save and the length of the burst, for each note that was saved lately.
#[derive(Default)]
pub(super) struct Budget(BTreeMap<DocPath, (u64, u32)>);

/// The writes of one commit. Whatever replaces a file is durable before that file is removed.
#[derive(Default)]
struct Plan {
    now_ms: u64,
    own_actor: [u8; 16],
    files: Vec<Change>,
    saves: Vec<Write>,
    deletions: Vec<Write>,
    documents: BTreeSet<DocPath>,
}

/// The note that a saved file belongs to.
struct Origin {
    document: DocPath,
    /// What the file held before, if that is known.
    base: Option<Base>,
}

impl Budget {
    /// Counts a save, and chooses its actor.
    pub fn actor(&mut self, document: &DocPath, now_ms: u64, own: [u8; 16]) -> Actor {
        let (last_ms, saves) = self.0.entry(document.clone()).or_default();
        *saves = if now_ms.abs_diff(*last_ms) < IDLE_MS { saves.saturating_add(1) } else { 1 };
        *last_ms = now_ms;
        if *saves <= DERIVED_SAVES_MAX { Actor::Derived } else { Actor::Own(own) }
    }
}

impl Vault {
    /// Applies the engine's changes. The caller then reads the changed notes again.
    pub(super) fn save(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError> {
        let lock = self.notes.edit_lock();
        let guard = lock.acquire()?;
        self.budget.0.retain(|_, (last_ms, _)| now_ms.abs_diff(*last_ms) < IDLE_MS);
        let mut plan = Plan { now_ms, own_actor: guard.actor(), ..Plan::default() };
        for change in changes {
            self.plan_change(change, &mut plan)?;
        }
        self.carry_out(&mut plan)
    }

    /// The mutation that creates a note, or brings a deleted one back with its other fields. It
    /// also gets the `extra` ones.
    pub(super) fn creation(
        &self,
        document: &DocPath,
        record: Option<&Record>,
        note: &Note,
        extra: Fields,
    ) -> Mutation {
        let mut fields =
            record.and_then(|_| self.notes.before_deletion(document)).unwrap_or_default();
        fields.retain(|name, _| name.ends_with("At") || !DERIVED.contains(&name.as_str()));
        fields.extend(note.to_fields());
        note.write_into(&mut fields);
        if Value::fields_size(&fields) > DOCUMENT_BYTES_MAX / 4 * 3 {
            fields.retain(|name, _| name == note::VAULT);
            note.write_into(&mut fields);
        }
        fields.retain(|name, _| ![FILE_TIME, PRIVATE_NOTE, IN_VAULT].contains(&name.as_str()));
        fields.extend(extra);
        if !self.settings.folder.holds_note(document.id(), &fields) {
            fields.insert(IN_VAULT.to_owned(), self.settings.id());
        }
        Mutation::set(document.clone(), fields)
    }

    /// The fields that a new note gets from its file: the time, the mode, and what a share has
    /// added to the note that it is a copy of.
    pub(super) fn file_fields(&self, version: &Version, note: &Note) -> Result<Fields, StoreError> {
        let mut fields = Fields::from([(FILE_TIME.to_owned(), Value::Int(version.mtime_ms))]);
        note::put(&mut fields, PRIVATE_NOTE, version.private.then_some(Value::Bool(true)));
        for document in self.catalog.receivers() {
            let Some(record) = self.notes.record(document)? else { continue };
            let Some(other) = note::fields_of(&record) else { continue };
            let is_received =
                |it: &String| items(other, RECEIVED_TARGETS).contains(&it.as_str().into());
            if Embeds::of(&note.text()).targets().iter().any(is_received)
                && is_similar(note, &Note::of(&note.path, other))
            {
                for name in [RECEIVED_TARGETS, RECEIVED_FILES] {
                    let both = [items(&fields, name), items(other, name)].concat();
                    fields.insert(name.to_owned(), Value::Array(both));
                }
            }
        }
        Ok(fields)
    }

    fn carry_out(&mut self, plan: &mut Plan) -> Result<(), StoreError> {
        let Plan { files, saves, deletions, documents, now_ms, .. } = std::mem::replace(
            plan,
            Plan { now_ms: plan.now_ms, own_actor: plan.own_actor, ..Plan::default() },
        );
        self.flush_ledger()?;
        self.files.commit(&files, now_ms)?;
        let failed = self.notes.write(&saves)?;
        for document in documents.difference(&failed) {
            self.ledger.end_saves(document, |_| true);
        }
        if let Some(document) = failed.first() {
            let message =
                format!("cannot save the note {document}: it changed or refused the edit");
            return Err(StoreError::Unavailable(message));
        }
        // A note that changed meanwhile is not deleted, and its file comes back.
        self.notes.write(&deletions)?.iter().for_each(|document| self.ledger.renew(document));
        Ok(())
    }

    fn plan_change(&mut self, change: &Change, plan: &mut Plan) -> Result<(), StoreError> {
        let (mut ended, end): (Vec<_>, Vec<_>) =
            change.end.iter().copied().partition(|id| self.ledger.find(*id).is_some());
        let mut add = Vec::new();
        for version in &change.add {
            let Some(bytes) = self.contents(version)? else {
                add.push(version.clone());
                continue;
            };
            // A file that becomes a note is first replaced by a version, which is atomic.
            let is_note = version.kind == Kind::File && end.is_empty() && !self.settings.is_off();
            let note = Note::parse(&version.path, &bytes).filter(|_| is_note);
            if let Some(note) = note {
                let document = self.plan_save(version, note, &ended, plan)?;
                ended.retain(|id| self.ledger.find(*id).is_some_and(|(of, _)| *of != document));
            } else if version.size == 0 {
                add.push(version.clone());
            } else {
                let (path, size) = (&version.path, version.size);
                let content = self.files.store().write(path, size, &mut bytes.as_slice())?;
                add.push(Version { content: Some(content), ..version.clone() });
            }
        }
        for id in ended {
            self.plan_deletion(id, plan)?;
        }
        let mut ordinary = Change { add: Vec::new(), end };
        for version in add {
            let Change { add, end } = self.as_ordinary(version);
            ordinary.add.extend(add);
            ordinary.end.extend(end);
        }
        plan.files.extend((ordinary != Change::default()).then_some(ordinary));
        Ok(())
    }

    /// The change that stores a file which is no note, but may have been one.
    fn as_ordinary(&self, version: Version) -> Change {
        let Some((document, state)) = version.parents.iter().find_map(|id| self.ledger.find(*id))
        else {
            return Change { add: vec![version], end: Vec::new() };
        };
        let parent = replaces(document, state.first_ms, &state.base.note);
        // The vault was turned off after this disk last saw the note.
        let is_released = |it: &&Version| it.file == version.file && it.parents.contains(&parent);
        match self.files.current().find(is_released).map(|it| vec![it.id]) {
            Some(end) => Change { add: vec![Version { parents: end.clone(), ..version }], end },
            None => as_own_file(version, Some(parent)),
        }
    }

    /// The contents of a new version, unless they are an attachment.
    fn contents(&self, version: &Version) -> Result<Option<Vec<u8>>, StoreError> {
        let Some(content) = &version.content else { return Ok(Some(Vec::new())) };
        if *content != placeholder(version.sha256, version.size) {
            return Ok(None);
        }
        let parents = version.parents.iter().filter_map(|id| Some(self.ledger.find(*id)?.1));
        let states = parents.chain(self.ledger.states(true)).chain(self.ledger.states(false));
        let mut known = states.map(|state| &state.base.note);
        let bytes = self.buffered.get(&version.sha256).cloned();
        let bytes = bytes.or_else(|| Some(known.find(|it| it.sha256() == version.sha256)?.bytes()));
        let missing = || StoreError::Unavailable(format!("the text of {} is gone", version.path));
        bytes.map(Some).ok_or_else(missing)
    }

    /// Deletes a note, unless it has changes that were not on this disk.
    fn plan_deletion(&mut self, id: VersionId, plan: &mut Plan) -> Result<(), StoreError> {
        let Some((document, state)) = self.ledger.find(id) else { return Ok(()) };
        let (document, seen) = (document.clone(), state.base.note.clone());
        let record = self.claim(&document, plan)?;
        let fields = record.as_ref().filter(|it| self.holds(&document, it));
        let fields = fields.and_then(note::fields_of);
        let is_seen = fields.is_some_and(|fields| {
            Note::of(&seen.path, fields) == seen
                && note::stated_path(fields).and_then(Result::ok).is_none_or(|it| it == seen.path)
        });
        // Deleting a note would also dismiss a losing edit that has no conflict copy yet.
        let is_settled = |it: &Record| !it.conflicts.iter().any(super::conflicts::is_lost_text);
        if is_seen && record.as_ref().is_some_and(is_settled) {
            let deletion = vec![Mutation::delete(document.clone())];
            plan.deletions.extend(Write::new(&document, record.as_ref(), deletion));
            self.departed.insert(document, seen, plan.now_ms);
        } else {
            self.ledger.renew(&document);
        }
        Ok(())
    }

    /// Reads a note that the plan will write. An earlier write to it is carried out first.
    fn claim(&mut self, document: &DocPath, plan: &mut Plan) -> Result<Option<Record>, StoreError> {
        if plan.documents.contains(document) {
            self.carry_out(plan)?;
        }
        plan.documents.insert(document.clone());
        self.dirty.insert(document.clone());
        self.notes.record(document)
    }

    /// Plans the save of one file. Returns its note.
    fn plan_save(
        &mut self,
        version: &Version,
        note: Note,
        ended: &[VersionId],
        plan: &mut Plan,
    ) -> Result<DocPath, StoreError> {
        let Origin { document, base } = self.origin(version, &note, ended, plan)?;
        let record = self.claim(&document, plan)?;
        let record = self.repaired(&document, record)?;
        let current = record.as_ref().and_then(|record| {
            let fields = record.value.as_deref()?;
            let stated = note::stated_path(fields).and_then(Result::ok);
            let path = stated.as_ref().or(self.catalog.path(&document)).unwrap_or(&note.path);
            Some((record, Note::of(path, fields)))
        });
        let admission = record.as_ref().and_then(|it| self.admission(&document, it));
        let saved = if let Some((record, current)) = &current {
            let target = Target { document: &document, record, current };
            let actor = self.budget.actor(&document, plan.now_ms, plan.own_actor);
            let base = base.or_else(|| {
                (current.texts == note.texts).then(|| Base::of(current.clone(), record))
            });
            let saved =
                base.and_then(|base| target.save(&base, &note, actor, &|it| self.notes.allows(it)));
            saved.map(|saved| dated(saved, target, version.mtime_ms))
        } else {
            let extra = self.file_fields(version, &note)?;
            let mutations = vec![self.creation(&document, record.as_ref(), &note, extra)];
            Some(Saved { mutations, base: Base::plain(note.clone()) })
        };
        let Saved { mut mutations, base } = match saved {
            Some(saved) => saved,
            None => {
                let (copy, copied) = copy_of(&document, &note, &version.device);
                let existing = self.claim(&copy, plan)?;
                plan.documents.insert(document.clone());
                let is_there = existing.as_ref().is_some_and(|it| it.value.is_some());
                let mut extra = self.file_fields(version, &note)?;
                extra.extend(note::kept(record.as_ref()));
                let creation =
                    (!is_there).then(|| self.creation(&copy, existing.as_ref(), &copied, extra));
                Saved { mutations: Vec::from_iter(creation), base: Base::plain(note) }
            }
        };
        mutations.extend(admission);
        // A disk that has not seen the note become private must not undo that.
        let parent = version.parents.iter().find_map(|id| self.ledger.find(*id));
        if let Some((record, _)) = &current
            && (version.private || parent.is_some_and(|(_, state)| state.private))
        {
            mutations.extend(note::set_private(&document, record, version.private));
        }
        plan.saves.extend(Write::new(&document, record.as_ref(), mutations));
        self.ledger.begin_save(&document, version, base);
        Ok(document)
    }

    /// Finds the note of a saved file: by its parent, by its file id, and then by its path.
    fn origin(
        &mut self,
        version: &Version,
        note: &Note,
        ended: &[VersionId],
        plan: &Plan,
    ) -> Result<Origin, StoreError> {
        let parent = version.parents.iter().find_map(|id| self.ledger.find(*id));
        // The engine gives a file a conflict name by ending it and adding a new one.
        let mut ended = ended.iter().filter_map(|id| self.ledger.find(*id));
        let renamed = || ended.find(|(_, state)| state.base.note.texts == note.texts);
        if let Some((document, state)) = parent.or_else(renamed)
            && !self.is_elsewhere(document)?
        {
            return Ok(Origin { document: document.clone(), base: Some(state.base.clone()) });
        }
        if let Some(document) = self.catalog.of_file(version.file).cloned()
            && !self.is_elsewhere(&document)?
        {
            let parent = version.parents.first().map(|id| self.files.find(*id)).transpose()?;
            let before = parent.flatten().map(|it| self.files.read_note(&it)).transpose()?;
            return Ok(Origin { document, base: before.flatten().map(Base::plain) });
        }
        if let Some((document, base)) = self.adopt(note, version.mtime_ms, &plan.documents)? {
            return Ok(Origin { document, base: Some(base) });
        }
        if let Some(document) = self.departed.take(note, plan.now_ms)
            && version.parents.is_empty()
            && self.notes.record(&document)?.is_some_and(|record| record.value.is_none())
        {
            return Ok(Origin { document, base: None });
        }
        // Devices that join with the same files create the same documents. New files do not: two
        // empty notes called Untitled are not the same note.
        let parts = [note.path.as_str().as_bytes(), &version.sha256.0];
        let shared = FileId(derive_id("rhizome joined note id v1", &parts));
        let is_old = u64::try_from(version.mtime_ms).is_ok_and(|ms| ms <= self.ledger.since_ms());
        let is_shared = is_old
            && version.size > 0
            && version.parents.is_empty()
            && self.catalog.of_file(shared).is_none()
            && !plan.documents.contains(&self.settings.document(shared));
        Ok(Origin {
            document: self.document_for(if is_shared { shared } else { version.file })?,
            base: None,
        })
    }

    /// The note that a new file continues, other than those in `claimed`, and the base of its save.
    pub(super) fn adopt(
        &self,
        note: &Note,
        mtime_ms: i64,
        claimed: &BTreeSet<DocPath>,
    ) -> Result<Option<(DocPath, Base)>, StoreError> {
        let Some(document) = self.catalog.at(&note.path).find(|it| !claimed.contains(it)) else {
            return self.adopt_outside(note, mtime_ms, claimed);
        };
        Ok(self.notes.record(document)?.and_then(|record| {
            let current = &self.catalog.note(document, &record)?;
            let target = Target { document, record: &record, current };
            Some((document.clone(), self.adoption(target, mtime_ms, note)?))
        }))
    }

    fn adoption(&self, target: Target<'_>, mtime_ms: i64, note: &Note) -> Option<Base> {
        let Target { document, record, current } = target;
        if current.texts == note.texts {
            return Some(Base::of(current.clone(), record));
        }
        let unchanged = Base::plain(note.clone());
        if revision(record) > 1 && unchanged.is_in(record) {
            return Some(unchanged);
        }
        // The user kept editing the file after importing it.
        let is_newer = u64::try_from(mtime_ms).is_ok_and(|ms| ms > record.created_ms);
        if !is_newer || !self.ledger.is_imported(document) {
            return None;
        }
        let imported = match record.shared.contains_key(note::field(BODY).names()) {
            true => Note::of(&current.path, &self.notes.original(document)?),
            false => current.clone(),
        };
        is_similar(&imported, note).then(|| Base::plain(imported))
    }
}

/// Adds the file's modification time to a save that changes the text.
pub(super) fn dated(mut saved: Saved, target: Target<'_>, mtime_ms: i64) -> Saved {
    if saved.mutations.iter().any(changes_text) {
        saved.mutations.push(mark_saved(target.document, target.record, mtime_ms));
    }
    saved
}
