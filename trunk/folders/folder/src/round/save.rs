//! Turns local changes into versions.

use super::Round;
use crate::agreed::{EARLIER_MAX, Entry, Intent, Step};
use crate::content::{Failure, LocalFile};
use crate::disk::Found;
use crate::heads::Summary;
use crate::local::{Changed, racy_until_ms, to_ms};
use crate::notes::is_note_path;
use crate::order::{Turn, order};
use crate::plan::{RENAME_CANDIDATES_MAX, Save, Trees};
use crate::report::{Pause, Reason};
use crate::scope::{IGNORE_FILE, is_open_database};
use crate::store::{Change, Lookup, StoreError};
use crate::tree::ancestors;
use rhizome_files::{BlobRef, Digest, FileId, Kind, RelPath, UNTIL_MAX, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// The saves of one commit. The trees change only after it.
#[derive(Default)]
pub(super) struct Batch {
    changes: Vec<Change>,
    intents: Vec<Intent>,
    /// The paths of the intents.
    paths: BTreeSet<RelPath>,
    /// The old paths of notes whose files have moved while another file took their name, by new
    /// path. No editor saves that way, so the note goes with its file.
    renamed_notes: BTreeMap<RelPath, RelPath>,
    /// Directories that are as they were scanned, and whose ancestors are too.
    pub checked: BTreeSet<RelPath>,
}

impl Batch {
    pub fn changes_entry(&self, path: &RelPath) -> bool {
        self.paths.contains(path)
    }

    pub fn intend(&mut self, intent: Intent) {
        self.paths.insert(intent.path.clone());
        self.intents.push(intent);
    }

    /// Adds a directory's version to `change`, and that to the batch. `old` is its path's entry.
    pub fn push_directory(
        &mut self,
        version: Version,
        found: Found,
        old: Option<&Entry>,
        mut change: Change,
    ) {
        let mut entry = Entry::new(Summary::of(&version), found, false);
        if let Some(old) = old {
            entry = entry.after(old);
        }
        entry.earlier =
            version.parents.iter().chain(&entry.earlier).take(EARLIER_MAX).copied().collect();
        self.intend(Intent { path: version.path.clone(), entry, step: Step::Save { from: None } });
        change.add.insert(0, version);
        self.changes.push(change);
    }
}

impl Round<'_> {
    /// Saves one batch of the changes that are ready.
    pub(super) fn save(&mut self) -> Result<(), Pause> {
        let limits = self.config.limits;
        let changed = self.state.trees.local.changed.iter();
        let awaits_rules = self.awaits_rules();
        let changed = changed.filter(|(path, _)| !awaits_rules || path.as_str() == IGNORE_FILE);
        let ready = changed.filter(|(_, changed)| changed.ready_ms <= self.now_ms);
        let ready = ready.map(|(path, _)| path);
        let turns = order(&self.state.trees, ready, limits.batch_files_max, self.now_ms);
        let (mut batch, mut count, mut bytes) = (Batch::default(), 0, 0_u64);
        if self.config.notes {
            let moves = turns.iter().filter_map(|it| Some((it.moved_to.clone()?, it.path.clone())));
            batch
                .renamed_notes
                .extend(moves.filter(|(to, at)| is_note_path(to) && is_note_path(at)));
        }
        for Turn { path, moved_to, is_tied } in turns {
            let is_full = count >= limits.batch_files_max || bytes >= limits.batch_bytes_max;
            if is_full && !is_tied || self.observer.is_cancelled() {
                break;
            }
            // The next round sees the entry that this batch gives it.
            if batch.changes_entry(&path) {
                continue;
            }
            let mut changed = self.state.trees.local.changed[&path].clone();
            let turn = self.check_turn(moved_to.as_ref(), &mut changed);
            match turn.and_then(|()| self.prepare(&path, &mut changed, &mut batch)) {
                Ok(()) => {
                    (count, bytes) = (count + 1, bytes.saturating_add(changed.found.stamp.size));
                    self.state.trees.local.changed.remove(&path);
                    self.state.queue.wake_around(&path);
                    continue;
                }
                Err(Failure::Cancelled) => {}
                Err(Failure::Pause(pause)) => return Err(pause),
                Err(Failure::Skip(Reason::RateLimited)) => {
                    changed.failure = Some((Reason::RateLimited, self.now_ms));
                }
                Err(Failure::Skip(reason)) => changed.fail(reason, self.now_ms, &limits),
                Err(Failure::Changed) => {
                    changed.ready_ms = self.now_ms + limits.quiet_ms.max(1);
                    self.requests.touch(path.clone(), false);
                }
            }
            self.state.trees.local.changed.insert(path, changed);
        }
        // After the join, a file that a power loss renamed back would contest its old path.
        if self.done.conflicts > 0 {
            self.disk.flush()?;
        }
        self.publish(&batch.changes, batch.intents)?;

        self.state.trees.finish_joining();
        Ok(())
    }

    fn publish(&mut self, changes: &[Change], intents: Vec<Intent>) -> Result<(), Pause> {
        if intents.is_empty() {
            return Ok(());
        }
        self.state.trees.agreed.header_mut().intents = intents;
        self.state.advance(self.disk)?;
        self.commit(changes)?;
        for intent in std::mem::take(&mut self.state.trees.agreed.header_mut().intents) {
            if intent.step != Step::End {
                self.agree(&intent.path, intent.entry.clone());
            }
            self.state.trees.agreed.fulfil(intent);
            self.done.saved += 1;
        }
        Ok(())
    }

    /// Puts off a file while the one that it replaced is unsaved at the path that it `moved_to`.
    fn check_turn(&self, moved_to: Option<&RelPath>, changed: &mut Changed) -> Result<(), Failure> {
        let Trees { local, agreed, .. } = &self.state.trees;
        if let Some((to, moved)) = moved_to.and_then(|to| local.changed.get_key_value(to))
            && ![changed.found.kind, moved.found.kind].contains(&Kind::Directory)
            && moved.is_pending()
            // That one may wait for ever, for deletions that are held.
            && agreed.entries().below(to).next().is_none()
        {
            changed.ready_ms = moved.ready_ms;
            return Err(Failure::Cancelled);
        }
        Ok(())
    }

    /// Adds the versions of a changed path to the batch, if it needs any.
    fn prepare(
        &mut self,
        path: &RelPath,
        changed: &mut Changed,
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        self.check_readable(path, changed)?;
        if self.config.saves() {
            self.check_ancestors(path, batch)?;
        }
        let is_directory = changed.found.kind == Kind::Directory;
        if !(is_directory && self.save_directory(path, changed, batch)?)
            && let Some((change, intent)) =
                self.read_change(path, changed, batch.renamed_notes.get(path))?
        {
            // The file that took its name is new, which the next round sees.
            if let Step::Save { from: Some(from) } = &intent.step {
                batch.paths.insert(from.clone());
            }
            batch.changes.push(change);
            batch.intend(intent);
        }
        batch.checked.extend(is_directory.then(|| path.clone()));
        Ok(())
    }

    /// Plans a new file as a rename if it has the contents that were at the path that it `left`.
    fn plan_move(
        &self,
        plan: Save,
        path: &RelPath,
        sha256: Digest,
        left: Option<&RelPath>,
    ) -> Save {
        let agreed = &self.state.trees.agreed;
        let had_it = |from: &&RelPath| {
            agreed.get(from.as_str()).is_some_and(|it| it.version.holds(Kind::File, sha256))
        };
        let is_new = plan == Save::Create && agreed.get(path.as_str()).is_none();
        left.filter(|_| is_new).filter(had_it).cloned().map_or(plan, Save::Rename)
    }

    /// Reads a changed file. Returns its new version, or updates its entry if it needs none.
    fn read_change(
        &mut self,
        path: &RelPath,
        changed: &mut Changed,
        left: Option<&RelPath>,
    ) -> Result<Option<(Change, Intent)>, Failure> {
        let found = changed.found;
        let file = LocalFile::at(path, found);
        let is_directory = found.kind == Kind::Directory;
        let (sha256, mut content) = if is_directory || self.state.trees.may_be_known(path, changed)
        {
            (file.hash(self.disk, self.observer)?, None)
        } else {
            self.check_limits(path, changed)?;
            file.upload(self.disk, self.store, self.observer)?
        };
        let racy = racy_until_ms(found.stamp, self.now_ms, &self.config.limits).is_some();
        let old = self.state.trees.agreed.get(path.as_str());
        if changed.joining && !self.state.trees.agreed.header().joining {
            self.state.trees.agreed.header_mut().joining = true;
            self.state.read_versions(self.config, self.store)?;
        }
        if changed.joining {
            self.state.trees.recall_expired(file, sha256, self.store)?;
        }
        let plan = self.plan_save(path, changed, sha256);
        let plan = self.plan_move(plan, path, sha256, left);
        let is_unmatched = changed.joining && plan == Save::Create && old.is_none();
        let outdated = if is_unmatched { self.outdated_by(file)? } else { None };
        if is_unmatched && outdated.is_none() && self.give_way(file)? {
            return Ok(None);
        }
        let known = match (&plan, old) {
            (Save::Restamp, Some(old)) => {
                let Found { stamp, identity, executable: disk_executable, .. } = found;
                Entry { stamp, identity, disk_executable, racy: racy && !is_directory, ..old }
            }
            (Save::Adopt(head), _) => {
                self.forget_source(head);
                self.tighten(path, head.id);
                Entry::matched(*head, found, racy)
            }
            (Save::Stale(ended), _) => {
                Entry { unconfirmed: true, ..Entry::matched(*ended, found, racy) }
            }
            // A directory needs no version to hold the files that others write.
            (Save::Create, None) if is_directory && !self.config.saves() => return Ok(None),
            _ => {
                self.check_limits(path, changed)?;
                let from = if let Save::Rename(from) = &plan { from } else { path };
                if content.is_none() && found.stamp.size > 0 {
                    content = self.content_for(file, from, sha256)?;
                }
                let mut saved = self.new_version(path, changed, &plan, (sha256, content))?;
                if let Some(outdated) = outdated {
                    self.supersede(outdated, &mut saved.0, &mut saved.1);
                } else if !self.config.writes_disk() {
                    self.take_name(&mut saved.0)?;
                }
                return Ok(Some(saved));
            }
        };
        self.agree(path, known);
        Ok(None)
    }

    /// The user made the same rename as another device, so the old path is no deletion.
    fn forget_source(&mut self, head: &Summary) {
        let Trees { local, agreed, .. } = &self.state.trees;
        let is_source = |from: &&RelPath| {
            agreed.get(from.as_str()).is_some_and(|entry| entry.version.file == head.file)
        };
        let candidates = local.missing_with(head.sha256).take(RENAME_CANDIDATES_MAX);
        let sources: Vec<_> = candidates.filter(is_source).cloned().collect();
        sources.iter().for_each(|from| self.forget_missing(from));
    }

    fn check_readable(&mut self, path: &RelPath, changed: &mut Changed) -> Result<(), Failure> {
        // A directory is saved before the files in it, above all if it replaced a file.
        let Trees { agreed, local, .. } = &self.state.trees;
        let is_unsaved = |at: &str| {
            agreed.get(at).is_some_and(|entry| !entry.version.is_directory())
                || local.changed.get(at).is_some_and(Changed::is_pending)
        };
        if ancestors(path).any(is_unsaved) {
            changed.ready_ms = self.now_ms + self.config.limits.quiet_ms.max(1);
            return Err(Failure::Cancelled);
        }
        if changed.found.kind == Kind::Directory {
            let is_there = self.is_directory_at(path, changed.found.identity);
            return if is_there { Ok(()) } else { Err(Failure::Changed) };
        }
        // A file that replaced a directory waits for the deletion of the files that were in it.
        if self.state.trees.agreed.entries().below(path).next().is_some() {
            changed.ready_ms = self.now_ms + self.config.limits.quiet_ms.max(1);
            return Err(Failure::Cancelled);
        }
        if is_open_database(self.disk, path) {
            return Err(Failure::Skip(Reason::DatabaseInUse));
        }
        Ok(())
    }

    fn check_limits(&mut self, path: &RelPath, changed: &mut Changed) -> Result<(), Failure> {
        if let Some(reason) = self.config.save_refusal() {
            return Err(Failure::Skip(reason));
        }
        let mut limits = self.config.limits;
        // Saving a note stores only the edit, and editors save every few seconds all day.
        if self.config.notes && crate::notes::may_be_note(path, changed.found.stamp.size) {
            limits.versions_per_day_max = u32::MAX;
        }
        let allowed_ms = self.state.rates.allowed_ms(path, &limits);
        let is_flushed = to_ms(changed.found.stamp.ctime_ns) <= self.state.flushed_ms + 1;
        if allowed_ms > self.now_ms && !is_flushed {
            changed.ready_ms = allowed_ms;
            return Err(Failure::Skip(Reason::RateLimited));
        }
        Ok(())
    }

    /// Reuses the contents of the entry at `from` if they are equal and kept, or else uploads.
    fn content_for(
        &mut self,
        file: LocalFile<'_>,
        from: &RelPath,
        sha256: Digest,
    ) -> Result<Option<BlobRef>, Failure> {
        let entry = self.state.trees.agreed.get(from.as_str());
        if let Some(id) = entry.filter(|it| it.version.sha256 == sha256).map(|it| it.version.id)
            && let Some(version) = self.version(id)?
            && (version.sha256, version.size) == (sha256, file.found.stamp.size)
            && version.content.is_some()
            && self.store.can_reuse_content(&version)?
        {
            return Ok(version.content);
        }
        let (uploaded, content) = file.upload(self.disk, self.store, self.observer)?;
        if uploaded == sha256 { Ok(content) } else { Err(Failure::Changed) }
    }

    fn new_version(
        &mut self,
        path: &RelPath,
        changed: &Changed,
        plan: &Save,
        (sha256, content): (Digest, Option<BlobRef>),
    ) -> Result<(Change, Intent), StoreError> {
        let (found, limits) = (changed.found, &self.config.limits);
        let from = if let Save::Rename(from) = plan { Some(from.clone()) } else { None };
        let old_path = from.as_ref().unwrap_or(path);
        let old = self.state.trees.agreed.get(old_path.as_str());
        let parent = old.as_ref().map(|old| self.state.trees.parent(old_path, old));
        let mut version = Version { content, ..self.first_version(path, found, sha256) };
        let mut end: Vec<_> = parent.iter().map(|parent| parent.id).collect();
        let old = old.filter(|_| *plan != Save::Create);
        if let (Some(old), Some(parent)) = (&old, parent) {
            version.file = parent.file;
            version.executable = old.next_executable(&found);
            end.extend(self.surviving_ancestor(parent.id, old)?);
            version.parents = end.clone();
            if *plan == Save::Edit {
                let previous_ms = to_ms(old.stamp.ctime_ns) + limits.quiet_ms;
                self.state.rates.count(path, previous_ms, self.now_ms, limits);
            }
        }
        // Replacing a file with a directory, or the reverse, deletes it.
        let may_end = *plan != Save::Create || self.config.spreads_deletions();
        end.retain(|id| may_end && self.state.trees.heads.contains(*id));
        version.private = self.next_private(path, found, &version.parents)?;
        if let Some(from) = &from {
            self.state.trees.local.remove_missing(from);
            self.state.queue.wake_around(from);
        }
        let racy = racy_until_ms(found.stamp, self.now_ms, limits).is_some();
        let mut entry = Entry::new(Summary::of(&version), found, racy);
        if let Some(old) = &old {
            entry = entry.after(old);
        }
        let intent = Intent { path: path.clone(), entry, step: Step::Save { from } };
        Ok((Change { add: vec![version], end }, intent))
    }

    /// The first version of a new file, without its contents.
    pub(super) fn first_version(
        &mut self,
        path: &RelPath,
        found: Found,
        sha256: Digest,
    ) -> Version {
        Version {
            id: self.draw_version_id(),
            file: FileId(self.ids.draw()),
            parents: Vec::new(),
            path: path.clone(),
            kind: found.kind,
            content: None,
            size: if found.kind == Kind::Directory { 0 } else { found.stamp.size },
            sha256,
            mtime_ms: found.stamp.mtime_ns.div_euclid(1_000_000),
            executable: found.kind == Kind::File && found.executable == Some(true),
            private: false,
            device: self.config.device.clone(),
            from_ms: self.now_ms,
            until_ms: UNTIL_MAX,
        }
    }

    /// If `parent` has vanished, its newest ancestor that was on this disk and has not.
    fn surviving_ancestor(
        &mut self,
        parent: VersionId,
        entry: &Entry,
    ) -> Result<Option<VersionId>, StoreError> {
        if self.state.trees.heads.contains(parent) || self.store.lookup(parent)? != Lookup::Missing
        {
            return Ok(None);
        }
        for id in &entry.earlier {
            if self.store.lookup(*id)? != Lookup::Missing {
                return Ok(Some(*id));
            }
        }
        Ok(None)
    }
}
