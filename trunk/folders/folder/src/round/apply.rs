//! Writes incoming versions to the disk. Renames and removals come first, in [`super::leave`].

use super::Round;
use crate::agreed::{Entry, Intent, Step};
use crate::content::{Failure, LocalFile, download};
use crate::disk::{Attributes, DiskError, Expected, Found, StageId, Stamp};
use crate::heads::Summary;
use crate::identity::Identity;
use crate::local::{Changed, Force, racy_until_ms};
use crate::plan::Apply;
use crate::report::{Pause, Reason};
use crate::scope::{IGNORE_FILE, is_journal, is_open_database};
use crate::state::State;
use crate::store::Lookup;
use crate::unwritten::Successors;
use rhizome_files::{FileId, Kind, RelPath, VersionId};
use std::collections::BTreeSet;

impl Round<'_> {
    pub(super) fn apply(&mut self) -> Result<(), Pause> {
        self.state.queue.wake_due(self.now_ms);
        if self.follow_incoming_moves() {
            return Ok(());
        }
        let (mut leaving, queue) = (Vec::new(), &mut self.state.queue);
        // The mode may have changed since these were planned.
        if !self.config.writes_disk() {
            queue.ready.append(&mut queue.arriving);
        }
        for path in std::mem::take(&mut self.state.queue.ready) {
            self.state.queue.held.remove(&path);
            match self.examine(&path) {
                None => {}
                Some(_) if !self.config.writes_disk() => self.decline(&path)?,
                Some(Apply::Write(_)) => drop(self.state.queue.arriving.insert(path)),
                Some(_) => leaving.push(path),
            }
        }
        self.leave(leaving)?;
        self.arrive()?;
        self.finish_moves();
        Ok(())
    }

    /// Plans a path, and handles the plans that do not touch the disk.
    pub(super) fn examine(&mut self, path: &RelPath) -> Option<Apply> {
        let plan = self.state.trees.apply(path, self.config.space);
        let entry = self.state.trees.agreed.get(path.as_str());
        match (plan, entry) {
            (Apply::Nothing, _) => drop(self.state.queue.waiting.remove(path)),
            (Apply::Blocked, _) => self.wait(path, None),
            (Apply::Keep, _) if !self.config.saves() => self.wait(path, None),
            (Apply::Adopt(head), Some(old)) if old.has_replaced(&head) && self.config.saves() => {
                self.force(path, Force::Save);
            }
            (Apply::Adopt(head), Some(old)) => {
                let entry = Entry::new(head, old.found(), old.racy).after(&old);
                self.agree(path, entry);
                self.follow_date(path, &old, head);
                self.tighten(path, head.id);
                self.state.queue.waiting.remove(path);
            }
            (Apply::Keep, _) => {
                self.force(path, Force::Save);
                self.state.queue.waiting.remove(path);
            }
            (Apply::Write(head), _) => match self.exclusion(path, head.kind) {
                None => return Some(Apply::Write(head)),
                // The selection itself says what it leaves out.
                Some(Reason::NotSelected) => drop(self.state.queue.waiting.remove(path)),
                reason => self.wait(path, reason),
            },
            (plan, _) => return Some(plan),
        }
        None
    }

    /// Applies the new modification time of a version with the same contents, which a WebDAV client
    /// or a Takeout import has set. The scan records the new stamp.
    pub(super) fn follow_date(&mut self, path: &RelPath, old: &Entry, head: Summary) {
        if self.config.writes_disk()
            && head.kind == Kind::File
            && let Ok(Lookup::Found(new)) = self.store.lookup(head.id)
            && new.parents.len() == 1
            && let Ok(Lookup::Found(before)) = self.store.lookup(old.version.id)
            && (before.file == new.file && before.mtime_ms != new.mtime_ms)
            && self.disk.set_modified(path, old.stamp, new.mtime_ms)
        {
            self.requests.touch(path.clone(), false);
        }
    }

    /// Why a version must not be written at `path`.
    pub(super) fn exclusion(&mut self, path: &RelPath, kind: Kind) -> Option<Reason> {
        if let Some(reason) = self.config.excludes(path, kind) {
            Some(reason)
        } else if self.disk.ignores(path, kind) {
            Some(Reason::Ignored)
        } else if kind == Kind::File && is_journal(self.disk, path) {
            Some(Reason::DatabaseJournal)
        } else {
            None
        }
    }

    /// Checks that the file at `path` may be replaced: its version has ended, it is no open
    /// database, and it has no write that its stamp hides.
    pub(super) fn check_replaceable(&mut self, path: &RelPath) -> Result<(), Failure> {
        let Some(entry) = self.state.trees.agreed.get(path.as_str()) else {
            return Ok(());
        };
        self.check_ended(path, &entry)?;
        if entry.version.kind == Kind::File && is_open_database(self.disk, path) {
            return Err(Failure::Skip(Reason::DatabaseInUse));
        }
        let heads = &self.state.trees.heads;
        let copy = heads.of_file(FileId::split_from(entry.version.id)).find_map(|id| heads.get(id));
        // The contents stay on the disk until their conflict copy is there.
        if let Some(copy) = copy.map(|(copy, _)| copy).filter(|copy| copy != path) {
            self.check_written(path, &copy)?;
        }
        let file = LocalFile::at(path, entry.found());
        if entry.racy && file.hash(self.disk, self.observer)? != entry.version.sha256 {
            self.force(path, Force::Rehash);
            return Err(Failure::Changed);
        }
        Ok(())
    }

    /// Checks that the version of `entry` has ended. If it has vanished, its file is saved again.
    pub(super) fn check_ended(&mut self, path: &RelPath, entry: &Entry) -> Result<(), Failure> {
        match self.store.lookup(entry.version.id)? {
            Lookup::Found(it) if it.is_current() && it.path == *path => {
                // The store is ahead, unless only the executable bit has to be written.
                let is_head = self.state.trees.heads.contains(it.id);
                if !is_head || entry.has(&Summary::of(&it)) {
                    return Err(Failure::Changed);
                }
            }
            Lookup::Found(it) if !it.is_current() => {}
            Lookup::Expired => {}
            Lookup::Found(_) | Lookup::Missing => {
                self.force(path, Force::Save);
                return Err(Failure::Changed);
            }
        }
        Ok(())
    }

    /// Lists a path whose step failed, and schedules another attempt.
    pub(super) fn put_off(&mut self, path: &RelPath, failure: Failure) -> Result<(), Pause> {
        match failure {
            Failure::Pause(pause) => return Err(pause),
            Failure::Cancelled => drop(self.state.queue.ready.insert(path.clone())),
            Failure::Skip(reason) => self.wait(path, Some(reason)),
            Failure::Changed => {
                self.requests.touch(path.clone(), false);
                self.wait(path, None);
            }
        }
        Ok(())
    }

    pub(super) fn wait(&mut self, path: &RelPath, reason: Option<Reason>) {
        self.state.queue.wait(path, reason, self.now_ms, &self.config.limits);
    }

    /// The unwritten resolutions, if a batch displaces a file at one of `paths`. They are taken
    /// before the batch, because a power loss may undo any of its writes.
    pub(super) fn successors<'a>(
        &mut self,
        mut paths: impl Iterator<Item = &'a RelPath>,
    ) -> Result<Successors, Pause> {
        let State { trees, unwritten, .. } = &mut *self.state;
        if !paths.any(|path| trees.agreed.get(path.as_str()).is_some()) {
            return Ok(Successors::default());
        }
        Ok(unwritten.successors(trees, self.config, self.store)?)
    }

    /// What [`Disk::place`](crate::Disk::place) or `remove` must find at `path`. `replacement` is
    /// the version that takes the path in the same step.
    pub(super) fn expect(
        &mut self,
        path: &RelPath,
        replacement: Option<VersionId>,
        successors: &Successors,
    ) -> Option<Expected> {
        let entry = self.state.trees.agreed.get(path.as_str())?;
        let check_ms = self.now_ms + self.config.limits.racy_ms;
        self.state.displaced_ms = self.state.displaced_ms.min(check_ms);
        let version = entry.version.id;
        let expected = Expected { stamp: entry.stamp, version, at_ms: self.now_ms };
        Some(if successors.awaits(version, replacement) { expected.stranded() } else { expected })
    }

    /// Records a file or directory that this round put on the disk.
    pub(super) fn arrived(&mut self, path: &RelPath, entry: Entry) {
        self.agree_written(path, entry);
        let queue = &mut self.state.queue;
        queue.waiting.remove(path);
        queue.ready.extend(queue.sources.remove(path));
        self.done.written += 1;
        if path.as_str() == IGNORE_FILE {
            self.requests.rescan();
        }
        for intent in self.directory_intents(path.parent()) {
            self.agree_written(&intent.path, intent.entry);
        }
        let trees = &mut self.state.trees;
        for parent in path.ancestors() {
            trees.local.remove_missing(&parent);
            if trees.agreed.get(parent.as_str()).is_none() {
                let created = Changed::new(DIRECTORY, Force::No, self.now_ms, &self.config.limits);
                trees.local.changed.entry(parent).or_insert(created);
            }
        }
    }

    /// Gives `path` an entry. A directory's identity is read at once: the user may rename or
    /// replace it before the next scan.
    fn agree_written(&mut self, path: &RelPath, mut entry: Entry) {
        if entry.version.is_directory()
            && let Ok(Some(found)) = self.disk.stat(path)
        {
            entry.identity = found.identity;
        }
        self.agree(path, entry);
    }

    /// Records the intents of `steps`, and of the directories that they and `directories` create.
    /// A directory without an entry would be saved as the user's, even after its deletion.
    pub(super) fn intend(
        &mut self,
        steps: &[Intent],
        directories: Vec<RelPath>,
    ) -> Result<(), Pause> {
        let parents = steps.iter().filter_map(|intent| intent.path.parent());
        let mut intents = self.directory_intents(parents.chain(directories));
        intents.extend_from_slice(steps);
        self.state.trees.agreed.header_mut().intents = intents;
        self.state.advance(self.disk)?;
        let intents = std::mem::take(&mut self.state.trees.agreed.header_mut().intents);
        self.create_private_directories(&intents);
        Ok(())
    }

    /// An intent for each directory at or above `paths` that has a version and is not on the disk.
    fn directory_intents(&self, paths: impl IntoIterator<Item = RelPath>) -> Vec<Intent> {
        let trees = &self.state.trees;
        let is_new = |path: &RelPath| trees.agreed.get(path.as_str()).is_none();
        let new = paths.into_iter().flat_map(|path| path.ancestors().chain([path])).filter(is_new);
        let intent = |path: RelPath| {
            let head = trees.heads.at(path.as_str()).into_iter().find(Summary::is_directory)?;
            let entry = Entry::new(head, DIRECTORY, false);
            trees.local.is_clean(&path).then_some(Intent { path, entry, step: Step::Directory })
        };
        new.collect::<BTreeSet<_>>().into_iter().filter_map(intent).collect()
    }

    /// Stages one batch of files, then places them.
    fn arrive(&mut self) -> Result<(), Pause> {
        let limits = self.config.limits;
        let (mut intents, mut directories, mut bytes) = (Vec::new(), Vec::new(), 0_u64);
        while intents.len() + directories.len() < limits.batch_files_max
            && bytes < limits.batch_bytes_max
            && !self.observer.is_cancelled()
            && let Some(path) = self.state.queue.arriving.pop_first()
        {
            match self.examine(&path) {
                None => {}
                Some(Apply::Write(head)) if head.is_directory() => directories.push((path, head)),
                Some(Apply::Write(head)) => match self.stage(&path, head) {
                    Ok(intent) => {
                        bytes = bytes.saturating_add(intent.entry.stamp.size);
                        intents.push(intent);
                    }
                    Err(failure) => self.put_off(&path, failure)?,
                },
                Some(_) => drop(self.state.queue.ready.insert(path)),
            }
        }
        if intents.is_empty() && directories.is_empty() {
            return Ok(());
        }
        let successors = self.successors(intents.iter().map(|intent| &intent.path))?;
        self.disk.flush()?;
        self.intend(&intents, directories.iter().map(|(path, _)| path.clone()).collect())?;
        for (path, head) in directories {
            match self.disk.create_directory(&path) {
                Ok(()) => self.arrived(&path, Entry::new(head, DIRECTORY, false)),
                Err(error) => self.put_off(&path, write_failure(error))?,
            }
        }
        for intent in intents {
            if let Err(failure) = self.place(&intent, &successors) {
                self.put_off(&intent.path, failure)?;
            }
        }
        self.disk.flush()?;
        self.state.advance(self.disk)?;
        Ok(self.disk.clear_staged()?)
    }

    fn stage(&mut self, path: &RelPath, head: Summary) -> Result<Intent, Failure> {
        let version = self.current(head.id)?.ok_or(Failure::Changed)?;
        self.check_replaceable(path)?;
        let (kind, size, mtime_ms) = (version.kind, version.size, version.mtime_ms);
        let executable = version.executable && !self.config.space;
        let id = StageId(u64::from_be_bytes(self.ids.draw()));
        let attributes = Attributes { kind, size, mtime_ms, executable, private: version.private };
        download(self.store, self.observer, &version, |contents| {
            self.disk.stage(id, attributes, contents).map_err(write_failure)
        })?;
        // After a crash, this stamp matches no file, so the file is read again.
        let stamp = Stamp { size, ..Stamp::default() };
        let (identity, executable) = (Identity::UNKNOWN, Some(executable));
        let found = Found { kind, stamp, identity, executable, private: None };
        let mut entry = Entry::new(head, found, false);
        let old = self.state.trees.agreed.get(path.as_str());
        if let Some(old) = old.filter(|old| version.parents == [old.version.id]) {
            entry = entry.after(&old);
        }
        Ok(Intent { path: path.clone(), entry, step: Step::Write(id) })
    }

    fn place(&mut self, intent: &Intent, successors: &Successors) -> Result<(), Failure> {
        let Intent { path, entry, step } = intent;
        let Step::Write(id) = step else { unreachable!("only writes are staged") };
        if is_open_database(self.disk, path) {
            return Err(Failure::Skip(Reason::DatabaseInUse));
        }
        let replaces = self.expect(path, Some(entry.version.id), successors);
        let found = self.disk.place(*id, path, replaces).map_err(write_failure)?;
        // Any later write moves the modification time away from the one that was set.
        let modified = Stamp { ctime_ns: 0, ..found.stamp };
        let racy = racy_until_ms(modified, self.now_ms, &self.config.limits).is_some();
        let (stamp, disk_executable) = (found.stamp, found.executable);
        self.arrived(path, Entry { stamp, disk_executable, racy, ..entry.clone() });
        Ok(())
    }
}

const DIRECTORY: Found = Found {
    kind: Kind::Directory,
    stamp: Stamp { size: 0, inode: 0, mtime_ns: 0, ctime_ns: 0 },
    identity: Identity::UNKNOWN,
    executable: None,
    private: None,
};

pub(super) fn write_failure(error: DiskError) -> Failure {
    match error {
        DiskError::Changed => Failure::Changed,
        error => Failure::Skip(Reason::of_write(error)),
    }
}
