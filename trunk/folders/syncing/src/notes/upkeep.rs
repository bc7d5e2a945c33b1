//! From the notes to the engine: prepares each changed note for its file, and records its state.

use super::Vault;
use super::attachments::{
    ATTACHMENTS, linked_entry, linked_version, own_attachments, relink, versions_named,
};
use super::catalog::Linking;
use super::conflicts::{copy_of, is_lost_text, settle};
use super::conversion::{as_own_file, replaces};
use super::documents::Write;
use super::edit::{Target, removes_much};
use super::ledger::{State, has_landed};
use super::naming::{self, free_path, is_retitled, rank};
use super::note::{self, LOST_ATTACHMENTS, Note, PATH, VAULT, assign, items};
use super::saving::dated;
use super::targets::{self, Tie};
use crate::conflicts::Conflicts;
use crate::store::has_conflict_name;
use rhizome_doc::{Mutation, Record};
use rhizome_files::{FileId, IN_VAULT, RelPath, Version, VersionId};
use rhizome_folder::{Change, StoreError};
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_import::Embeds;
use rhizome_schema::{DocPath, Fields, Value};
use std::collections::{BTreeMap, BTreeSet};

/// A note needs a pass each to be repaired, settled, received, named, separated and linked.
const PASSES_MAX: usize = 10;

/// How often an ordinary file can have changed since it replaced a note, and still give way to it.
const ANCESTORS_MAX: usize = 1_000;

type Records = BTreeMap<DocPath, Option<Record>>;

/// What one pass will write.
#[derive(Default)]
struct Pass {
    writes: Vec<Write>,
    /// The attachments that become files.
    exports: BTreeMap<VersionId, Version>,
    /// The notes to read in the next pass.
    next: BTreeSet<DocPath>,
    /// The notes with attachments whose contents have not arrived.
    waiting: BTreeSet<DocPath>,
}

impl Vault {
    /// Reads the dirty notes, and turns Markdown versions into notes, or the reverse.
    pub(super) fn refresh(&mut self) -> Result<(), StoreError> {
        self.read_dirty(&BTreeSet::new())?;
        if self.settings.is_off() {
            self.release()?;
            self.read_dirty(&BTreeSet::new())?;
        } else {
            let replaced = self.absorb()?;
            if !replaced.is_empty() {
                self.read_dirty(&replaced)?;
            }
        }
        if self.separate_files()? {
            self.read_dirty(&BTreeSet::new())?;
        }
        self.files.store_kept(clock::now_ms())?;
        self.flush_ledger()
    }

    /// Prepares and records the dirty notes. Those in `replaced` keep their previous text.
    fn read_dirty(&mut self, replaced: &BTreeSet<DocPath>) -> Result<(), StoreError> {
        if self.files.take_listing_changed() {
            let outdated = self.catalog.linking().filter(|(_, path, Linking { embeds, links })| {
                links.as_ref().is_none_or(|links| *links != self.files.links(path, embeds))
            });
            self.dirty.extend(outdated.map(|(document, ..)| document.clone()));
        }
        if self.dirty.is_empty() {
            return Ok(());
        }
        let may_write = self.notes.may_write()?;
        let (mut records, mut next, mut waiting) =
            (Records::new(), self.dirty.clone(), BTreeSet::new());
        let mut contested = BTreeSet::new();
        for remaining in (0..PASSES_MAX).rev() {
            let documents = std::mem::take(&mut next);
            for document in &documents {
                let record = self.read_record(document)?;
                if record.iter().flat_map(|it| &it.conflicts).any(is_lost_text) {
                    contested.insert(document.clone());
                }
                records.insert(document.clone(), record);
            }
            let mut pass = Pass::default();
            for document in &documents {
                if let Some(record) = &records[document] {
                    self.prepare(document, record, may_write && remaining > 0, &mut pass)?;
                }
            }
            let add = |version| Change { add: vec![version], end: Vec::new() };
            self.files
                .commit(&Vec::from_iter(pass.exports.into_values().map(add)), clock::now_ms())?;
            self.notes.write(&pass.writes)?;
            next = pass.next;
            next.extend(pass.writes.into_iter().map(|write| write.document));
            self.dirty.extend(next.iter().cloned());
            waiting.append(&mut pass.waiting);
            if next.is_empty() {
                break;
            }
        }
        for (document, record) in &records {
            let is_required = replaced.contains(document) || contested.contains(document);
            let replaced = self.record_state(document, record.as_ref())?;
            let replaced = replaced.filter(|_| may_write && !self.settings.is_off());
            if let Some((replaced, record)) = replaced.zip(record.as_ref()) {
                let new = self.catalog.note(document, record);
                let is_required =
                    is_required || new.is_none_or(|new| removes_much(&replaced.base.note, &new));
                let file = FileId::of_note(document.id());
                self.files.keep_text(file, &replaced, record.changed_ms(), is_required);
            }
        }
        self.dirty = waiting;
        let mut copies = Conflicts::default();
        self.catalog.paths().filter(|it| has_conflict_name(it)).for_each(|it| copies.add(it));
        *lock(&self.conflict_copies) = copies;
        Ok(())
    }

    fn read_record(&mut self, document: &DocPath) -> Result<Option<Record>, StoreError> {
        let record = self.notes.record(document)?;
        // Before the note is written again, because that could hide whether a save arrived.
        self.ledger
            .end_saves(document, |base| record.as_ref().is_some_and(|it| has_landed(base, it)));
        self.notes.watch(document, record.as_ref());
        let fields = record.as_ref().and_then(note::fields_of);
        let path = fields.and_then(note::stated_path).and_then(Result::ok);
        let is_outside =
            record.as_ref().is_some_and(|it| it.value.is_some() && !self.holds(document, it));
        self.outside.place(document, path.filter(|_| is_outside));
        let record = record.and_then(|record| self.view(document, record));
        let last = self.ledger.newest(document).map(|state| &state.base.note.path);
        self.catalog.update(document, record.as_ref().filter(|_| !is_outside), last);
        Ok(record)
    }

    /// Makes the note's state the engine's current version. Returns the state that it replaces.
    fn record_state(
        &mut self,
        document: &DocPath,
        record: Option<&Record>,
    ) -> Result<Option<State>, StoreError> {
        if record.is_none_or(|record| self.ledger.is_rolled_back(document, record)) {
            self.ledger.forget(document);
        }
        let Some(record) = record else { return Ok(None) };
        let (note, author) = (self.catalog.note(document, record), self.notes.author(record)?);
        Ok(self.ledger.observe(document, record, note, &author))
    }

    /// Plans the next write that a note needs, if any.
    fn prepare(
        &mut self,
        document: &DocPath,
        record: &Record,
        may_write: bool,
        pass: &mut Pass,
    ) -> Result<(), StoreError> {
        let mut mutations = Vec::new();
        if may_write {
            mutations = self.plan_repair(document, record)?;
            pass.next.extend(mutations.iter().map(|mutation| mutation.path.clone()));
        }
        if may_write && mutations.is_empty() && !record.conflicts.is_empty() {
            mutations = self.settle(document, record, pass)?;
        }
        if let Some(fields) = note::fields_of(record).filter(|_| may_write && mutations.is_empty())
        {
            mutations = self.receive(document, record, fields)?;
        }
        if let Some(fields) = note::fields_of(record).filter(|_| mutations.is_empty()) {
            mutations = self.name(document, record, fields, may_write);
            if let Some(current) = self.catalog.note(document, record).filter(|_| may_write) {
                let target = Target { document, record, current: &current };
                if mutations.is_empty() {
                    mutations = self.separate(target, pass)?;
                }
                if mutations.is_empty() && note::stated_path(fields).is_some_and(|it| it.is_ok()) {
                    self.export(target, pass)?;
                    mutations = self.link(target, fields)?;
                }
            }
        }
        pass.writes.extend(Write::new(document, Some(record), mutations));
        Ok(())
    }

    /// Settles conflicts: restores a deleted note that was edited, and copies losing texts.
    fn settle(
        &mut self,
        document: &DocPath,
        record: &Record,
        pass: &mut Pass,
    ) -> Result<Vec<Mutation>, StoreError> {
        let Some(history) = self.notes.history(document, record)? else { return Ok(Vec::new()) };
        let stated = history.lost.iter().find_map(|(_, it)| note::stated_path(it)?.ok());
        let last = self.ledger.newest(document).map(|state| &state.base.note.path);
        let known = self.catalog.path(document).or(last).cloned().or(stated);
        let path = known.unwrap_or_else(|| naming::fallback_path(document.id()));
        if record.value.is_some()
            && note::fields_of(record).is_none()
            && history.undeleted.is_none()
        {
            return Ok(Vec::new());
        }
        let settlement = settle(document, record, &path, history);
        let mut mutations = Vec::new();
        for (copy, note) in settlement.copies {
            if self.notes.record(&copy)?.is_none() {
                mutations.push(self.creation(&copy, None, &note, note::kept(Some(record))));
                pass.next.insert(copy);
            }
        }
        mutations.extend(settlement.mutation);
        Ok(mutations)
    }

    /// Gives a note a path, or marks one that has a path as part of the vault.
    fn name(
        &mut self,
        document: &DocPath,
        record: &Record,
        fields: &Fields,
        may_write: bool,
    ) -> Vec<Mutation> {
        let update =
            |ops| Vec::from_iter(may_write.then(|| Mutation::update(document.clone(), ops)));
        let mark = assign(VAULT, Some(Value::Bool(true)));
        let is_moved = !self.ledger.has_file(document) && fields.contains_key(IN_VAULT);
        let is_new = match (note::stated_path(fields), self.ledger.newest(document)) {
            (Some(Ok(path)), _) if may_write && is_retitled(fields, document.id(), &path) => false,
            (Some(Ok(_)), known) if !fields.contains_key(VAULT) => {
                if known.is_none() {
                    self.ledger.set_imported(document);
                }
                return update(vec![mark]);
            }
            (Some(_), _) => return Vec::new(),
            // An app replaced the whole document, which keeps its file.
            (None, Some(state))
                if !is_moved && !self.catalog.is_taken(&state.base.note.path, document) =>
            {
                return update(vec![
                    assign(PATH, Some(state.base.note.path.as_str().into())),
                    mark,
                ]);
            }
            (None, _) => true,
        };
        let (catalog, files) = (&self.catalog, &mut self.files);
        let is_taken =
            |path: &RelPath| catalog.is_taken(path, document) || files.at(path).is_some();
        let Some(path) = free_path(fields, document.id(), is_taken) else { return Vec::new() };
        self.catalog.place(document, Some(path.clone()));
        if !may_write {
            return Vec::new();
        }
        let current = Note::of(&path, fields);
        let target = Target { document, record, current: &current };
        let mut mutations = if is_new { naming::complete(target, fields) } else { Vec::new() };
        mutations.push(naming::name(target, fields, &path));
        mutations
    }

    /// Of several notes on one path, the lowest [`rank`] keeps it. Each other one is deleted if its
    /// text is equal, and otherwise gets a conflict name. The engine cannot decide this: its ids
    /// for notes differ between devices, which could then each delete another of two equal notes.
    fn separate(
        &mut self,
        target: Target<'_>,
        pass: &mut Pass,
    ) -> Result<Vec<Mutation>, StoreError> {
        let Target { document, record, current } = target;
        let holders = self.ranked_holders(&current.path)?;
        let [first, others @ ..] = holders.as_slice() else { return Ok(Vec::new()) };
        if first == document {
            pass.next.extend(others.iter().cloned());
            return Ok(Vec::new());
        }
        let kept = self.notes.record(first)?;
        let kept = kept.as_ref().and_then(note::fields_of);
        let is_there = |fields: &&Fields| {
            note::stated_path(fields).and_then(Result::ok).is_none_or(|it| it == current.path)
        };
        let Some(kept) = kept.filter(is_there) else {
            pass.next.extend([first.clone(), document.clone()]);
            return Ok(Vec::new());
        };
        if Note::of(&current.path, kept).texts == current.texts && record.conflicts.is_empty() {
            // Its attachments must outlive it.
            let is_exported = self.export(target, pass)?;
            if is_exported || !pass.waiting.contains(document) {
                return Ok(Vec::from_iter(is_exported.then(|| Mutation::delete(document.clone()))));
            }
        }
        Ok(vec![self.move_aside(target)?])
    }

    /// The notes on a path, starting with the one that keeps it.
    fn ranked_holders(&self, path: &RelPath) -> Result<Vec<DocPath>, StoreError> {
        let holders = Vec::from_iter(self.catalog.at(path).cloned());
        if holders.len() < 2 {
            return Ok(holders);
        }
        let mut ranked = Vec::new();
        for holder in holders {
            let record = self.notes.record(&holder)?;
            ranked.push((rank(holder.id(), record.as_ref().and_then(note::fields_of)), holder));
        }
        ranked.sort();
        Ok(ranked.into_iter().map(|(_, holder)| holder).collect())
    }

    /// Makes files of a note's attachments. Returns whether all of them were files already.
    fn export(&mut self, target: Target<'_>, pass: &mut Pass) -> Result<bool, StoreError> {
        let Target { document, record, .. } = target;
        let attachments = record.value.iter().flat_map(|it| own_attachments(document, it));
        let mut is_done = true;
        for attached in attachments {
            let id = attached.version();
            if self.files.is_known(id)? {
                continue;
            }
            is_done = false;
            if !pass.exports.contains_key(&id) {
                let author = self.notes.author(record)?;
                let version = self.files.version_of(&attached, &author, record.changed_ms())?;
                pass.exports.extend(version.map(|version| (id, version)));
            }
            let is_planned = pass.exports.contains_key(&id);
            if is_planned { &mut pass.next } else { &mut pass.waiting }.insert(document.clone());
        }
        Ok(is_done)
    }

    /// Makes attachments of the files that a note links to.
    fn link(&mut self, target: Target<'_>, fields: &Fields) -> Result<Vec<Mutation>, StoreError> {
        let Target { document, current, .. } = target;
        let (embeds, named) = (Embeds::of(&current.text()), versions_named(document, fields));
        if embeds.is_empty() && named.is_empty() && !fields.contains_key(LOST_ATTACHMENTS) {
            return Ok(Vec::new());
        }
        let mut known = Vec::new();
        for &id in &named {
            known.extend(self.files.is_known(id)?.then_some(id));
        }
        let (ties, found) = (self.ties(fields, &known)?, self.files.links(&current.path, &embeds));
        let follow = |(target, id): &(String, VersionId)| {
            let found = self.files.get(*id)?;
            let file = match ties.iter().find(|tie| tie.target == *target) {
                Some(tie) => tie.follow(found, |file| self.files.linkable(file))?,
                None => found,
            };
            Some((target.clone(), file))
        };
        let links = Vec::from_iter(found.iter().filter_map(follow));
        let entries = links.iter().filter_map(|(target, file)| linked_entry(target, file));
        let mut mutations = relink(document, fields, &Vec::from_iter(entries), &known);
        let ops = targets::record(fields, &embeds.targets(), &ties, &links);
        mutations.extend((!ops.is_empty()).then(|| Mutation::update(document.clone(), ops)));
        let is_by_name = links.iter().map(|(_, it)| it.id).eq(found.iter().map(|(_, id)| *id));
        let links = (known == named && is_by_name).then_some(found);
        self.catalog.set_linking(document, Linking { embeds, links });
        Ok(mutations)
    }

    /// The files that a note's targets have led to, as far as their versions are `known`.
    fn ties(&mut self, fields: &Fields, known: &[VersionId]) -> Result<Vec<Tie>, StoreError> {
        let mut ties = Vec::new();
        for entry in items(fields, ATTACHMENTS) {
            if let Some(id) = linked_version(entry).filter(|id| known.contains(id)) {
                ties.extend(Tie::read(entry, self.files.find(id)?.as_ref()));
            }
        }
        ties.extend(items(fields, LOST_ATTACHMENTS).iter().filter_map(|it| Tie::read(it, None)));
        Ok(ties)
    }

    /// Separates notes from the ordinary files that have their path or file id, in the same way on
    /// every device. Returns whether there were any.
    fn separate_files(&mut self) -> Result<bool, StoreError> {
        let mut colliding = self.colliding();
        colliding.retain(|it| self.settings.is_off() || !self.files.is_pending_note(it.id));
        if colliding.is_empty() || !self.notes.may_write()? {
            return Ok(false);
        }
        let (mut writes, mut changes) = (Vec::new(), Vec::new());
        for version in colliding {
            let Some(document) = self.catalog.at(&version.path).next().cloned() else {
                changes.push(as_own_file(version, None));
                continue;
            };
            self.dirty.insert(document.clone());
            let Some(record) = self.notes.record(&document)? else { continue };
            let stated = note::fields_of(&record).and_then(note::stated_path).and_then(Result::ok);
            let note = self.catalog.note(&document, &record);
            let Some(note) = note.filter(|note| stated.is_none_or(|path| path == note.path)) else {
                continue;
            };
            // A version that names this note is newer than any restore, whatever the clocks say.
            let is_named = version.parents.contains(&replaces(&document, record.created_ms, &note));
            if !is_named && self.is_restored_over(&version, &document, &record)? {
                changes.push(Change { add: Vec::new(), end: vec![version.id] });
                continue;
            }
            let is_replaced = is_named && !record.conflicts.iter().any(is_lost_text);
            let mutation = match is_replaced {
                true => Mutation::delete(document.clone()),
                false => self.move_aside(Target {
                    document: &document,
                    record: &record,
                    current: &note,
                })?,
            };
            writes.extend(Write::new(&document, Some(&record), vec![mutation]));
        }
        self.files.commit(&changes, clock::now_ms())?;
        self.notes.write(&writes).map(|_| true)
    }

    /// Whether a note was restored after its file had become `version`, such as by damage.
    fn is_restored_over(
        &mut self,
        version: &Version,
        document: &DocPath,
        record: &Record,
    ) -> Result<bool, StoreError> {
        if version.from_ms > record.created_ms {
            return Ok(false);
        }
        let (file, mut parent) = (FileId::of_note(document.id()), version.parents.first().copied());
        for _ in 0..ANCESTORS_MAX {
            let Some(id) = parent else { break };
            let Some(ancestor) = self.files.find(id)? else { break };
            if ancestor.file == file {
                let changes = self.notes.history_entries(document)?;
                let timeline = self.notes.timeline(document, record, &changes)?;
                return Ok(timeline.is_some_and(|it| it.is_restored()));
            }
            parent = ancestor.parents.first().copied();
        }
        Ok(false)
    }

    /// Gives a note a conflict name.
    fn move_aside(&mut self, target: Target<'_>) -> Result<Mutation, StoreError> {
        let Target { document, record, current } = target;
        let path = copy_of(document, current, &self.notes.author(record)?).1.path;
        let mark = assign(VAULT, Some(Value::Bool(true)));
        Ok(Mutation::update(document.clone(), vec![assign(PATH, Some(path.as_str().into())), mark]))
    }

    /// Turns the current versions that are notes into documents, and ends them. They come from a
    /// restore, an upload, a rename, or a folder that became a vault. Returns their notes.
    fn absorb(&mut self) -> Result<BTreeSet<DocPath>, StoreError> {
        let arrived = self.files.arrived_notes()?;
        if arrived.is_empty() || !self.may_convert()? {
            return Ok(BTreeSet::new());
        }
        let (mut writes, mut absorbed) = (Vec::new(), BTreeMap::new());
        for (version, note) in arrived {
            let own = self.catalog.of_file(version.file).cloned();
            if own.is_none()
                && let Some(write) = self.absorb_outside(&version, &note)?
                && !absorbed.contains_key(&write.document)
            {
                absorbed.insert(write.document.clone(), version.id);
                writes.push(write);
                continue;
            }
            let document = own.map_or_else(|| self.document_for(version.file), Ok)?;
            // Of concurrent versions of one file, each further one becomes a note of its own.
            let document = match absorbed.contains_key(&document) {
                true => self.document_for(FileId::split_from(version.id))?,
                false => document,
            };
            let record = self.notes.record(&document)?;
            let current =
                record.as_ref().and_then(|it| Some((it, self.catalog.note(&document, it)?)));
            let mutations = if let Some((record, current)) = &current {
                let target = Target { document: &document, record, current };
                let saved = target.replace(&note, &|it| self.notes.allows(it));
                let mut mutations = dated(saved, target, version.mtime_ms).mutations;
                let mode = note::set_private(&document, record, true);
                mutations.extend(mode.filter(|_| version.private));
                mutations
            } else {
                let extra = self.file_fields(&version, &note)?;
                vec![self.creation(&document, record.as_ref(), &note, extra)]
            };
            writes.extend(Write::new(&document, record.as_ref(), mutations));
            absorbed.insert(document, version.id);
        }
        self.dirty.extend(absorbed.keys().cloned());
        let failed = self.notes.write(&writes)?;
        absorbed.retain(|document, _| !failed.contains(document));
        let ends = absorbed.values().map(|id| Change { add: Vec::new(), end: vec![*id] });
        self.files.commit(&ends.collect::<Vec<_>>(), clock::now_ms())?;
        Ok(absorbed.into_keys().collect())
    }
}
