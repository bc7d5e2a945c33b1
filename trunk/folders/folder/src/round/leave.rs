//! Renames and removes the files whose versions have ended.

use super::Round;
use super::apply::write_failure;
use crate::agreed::{Entry, Intent, Step};
use crate::content::Failure;
use crate::engine::Decision;
use crate::heads::Summary;
use crate::local::{Changed, Force};
use crate::plan::Apply;
use crate::report::{Pause, Reason};
use crate::unwritten::Successors;
use rhizome_files::RelPath;
use std::collections::{BTreeMap, BTreeSet};

/// The steps of one round, which the guard judges together.
#[derive(Default)]
struct Steps {
    /// By target.
    renames: BTreeMap<RelPath, Intent>,
    /// Files that continue at another path.
    superseded: Vec<RelPath>,
    deleted: Vec<RelPath>,
    directories: Vec<RelPath>,
}

impl Round<'_> {
    pub(super) fn leave(&mut self, paths: Vec<RelPath>) -> Result<(), Pause> {
        let mut steps = Steps::default();
        for path in paths {
            let result = match self.observer.is_cancelled() {
                true => Err(Failure::Cancelled),
                false => self.plan_leaving(&path, &mut steps),
            };
            if let Err(failure) = result {
                self.put_off(&path, failure)?;
            }
        }
        let deleted = self.guard_removals(steps.deleted);
        let renames: Vec<_> = steps.renames.into_values().collect();
        let removals = [steps.superseded, deleted, steps.directories].concat();
        if renames.is_empty() && removals.is_empty() {
            return Ok(());
        }
        let successors = self.successors(removals.iter())?;
        // A removal that was not recorded would look like the user's deletion.
        let removal = |path: &RelPath| {
            let entry = self.state.trees.agreed.get(path.as_str())?;
            Some(Intent { path: path.clone(), entry, step: Step::Remove })
        };
        let intents = renames.iter().cloned().chain(removals.iter().filter_map(removal));
        self.intend(&intents.collect::<Vec<_>>(), Vec::new())?;
        for intent in renames {
            self.rename(intent)?;
        }
        for path in removals {
            if let Err(failure) = self.remove(&path, &successors) {
                self.put_off(&path, failure)?;
            }
        }
        self.state.queue.wake(|wait| wait.reason == Some(Reason::Collides));
        self.disk.flush()?;
        self.state.advance(self.disk)
    }

    pub(super) fn decide_incoming(&mut self, decision: Decision) {
        if self.state.trees.agreed.header().incoming.is_holding() {
            self.state.trees.agreed.guard(true).reset();
        }
        for path in std::mem::take(&mut self.state.queue.held) {
            if decision == Decision::Confirm {
                self.state.queue.confirmed.insert(path.clone());
                self.state.queue.ready.insert(path);
            } else {
                self.force(&path, Force::Save);
            }
        }
    }

    fn plan_leaving(&mut self, path: &RelPath, steps: &mut Steps) -> Result<(), Failure> {
        self.check_replaceable(path)?;
        let plan = self.state.trees.apply(path, self.config.space);
        let Some(entry) = self.state.trees.agreed.get(path.as_str()) else {
            return Ok(());
        };
        match plan {
            Apply::Remove if entry.version.is_directory() => steps.directories.push(path.clone()),
            Apply::Remove => steps.deleted.push(path.clone()),
            Apply::Move(to, head) if self.may_rename(&entry, &to, &head, steps) => {
                let entry = Entry::new(head, entry.found(), entry.racy).after(&entry);
                let step = Step::Rename { from: path.clone() };
                steps.renames.insert(to.clone(), Intent { path: to, entry, step });
            }
            Apply::Move(to, _) => {
                // If the user moved the file from there to here, this is its only copy.
                if self.state.trees.agreed.get(to.as_str()).is_some()
                    && self.disk.stat(&to).map_err(write_failure)?.is_none()
                {
                    self.state.trees.local.changed.remove(&to);
                    self.forget_missing(&to);
                    return Err(Failure::Changed);
                }
                self.check_written(path, &to)?;
                steps.superseded.push(path.clone());
            }
            _ => drop(self.state.queue.ready.insert(path.clone())),
        }
        Ok(())
    }

    fn may_rename(&mut self, entry: &Entry, to: &RelPath, head: &Summary, steps: &Steps) -> bool {
        !steps.renames.contains_key(to)
            && !self.state.queue.reason(to).is_some_and(Reason::is_failure)
            && self.state.trees.can_rename(entry, to, head, self.config.space)
            && self.exclusion(to, head.kind).is_none()
    }

    /// Keeps the old file while its successor at `to` is on its way. If that cannot be written
    /// here at all, the old file goes: it may be the very thing that is in the way.
    pub(super) fn check_written(&mut self, old: &RelPath, to: &RelPath) -> Result<(), Failure> {
        self.state.queue.sources.insert(to.clone(), old.clone());
        let queue = &self.state.queue;
        if !matches!(self.state.trees.apply(to, self.config.space), Apply::Write(_)) {
            return Ok(());
        }
        match queue.reason(to) {
            None if queue.arriving.contains(to) => Err(Failure::Skip(Reason::ContentMissing)),
            Some(
                reason @ (Reason::ContentMissing
                | Reason::Content(_)
                | Reason::Full
                | Reason::Unwritable(_)),
            ) => Err(Failure::Skip(reason.clone())),
            _ => Ok(()),
        }
    }

    /// Holds the removals that need a decision, and returns the others.
    fn guard_removals(&mut self, paths: Vec<RelPath>) -> Vec<RelPath> {
        let is_forced = |changed: &Changed| changed.force != Force::No && changed.is_pending();
        let is_complete = !self.observer.is_cancelled()
            && !self.state.trees.local.changed.values().any(is_forced);
        let (agreed, queue) = (&mut self.state.trees.agreed, &mut self.state.queue);
        let is_confirmed = |path: &RelPath| queue.confirmed.contains(path);
        let (mut free, rest): (Vec<_>, Vec<_>) = paths.into_iter().partition(is_confirmed);
        let is_stale = |path: &RelPath| agreed.get(path.as_str()).is_some_and(|it| it.unconfirmed);
        let (mut held, mut rest): (BTreeSet<_>, BTreeSet<_>) = rest.into_iter().partition(is_stale);
        // A removal that failed has been counted.
        let count = rest.iter().filter(|path| queue.reason(path).is_none()).count() as u64;
        let files = agreed.files();
        let guard = agreed.guard(true);
        if (self.config.notes || self.config.space) && !rest.is_empty() {
            match guard.admits(self.now_ms, count, files, &self.config.limits) {
                true => guard.count(self.now_ms, count),
                false => held.append(&mut rest),
            }
        }
        held.iter().for_each(|path| drop(queue.waiting.remove(path)));
        queue.held.extend(held);
        if guard.is_holding() && queue.held.is_empty() && is_complete {
            guard.reset();
        }
        // A confirmation lasts until the removal succeeds or is no longer needed.
        let planned: BTreeSet<_> = free.iter().collect();
        queue.confirmed.retain(|path| {
            planned.contains(path) || queue.waiting.contains_key(path) || queue.ready.contains(path)
        });
        free.extend(rest);
        free
    }

    fn rename(&mut self, Intent { path, entry, step }: Intent) -> Result<(), Pause> {
        let Step::Rename { from } = step else { unreachable!("only renames are planned here") };
        match self.disk.rename(&from, &path, entry.stamp).map_err(write_failure) {
            Ok(found) => {
                // If the file was written meanwhile, the old stamp makes the next scan read it.
                let is_same = (found.stamp.size, found.stamp.mtime_ns)
                    == (entry.stamp.size, entry.stamp.mtime_ns);
                let stamp = if is_same { found.stamp } else { entry.stamp };
                let old = self.state.trees.agreed.get(from.as_str());
                self.left(&from);
                self.tighten(&path, entry.version.id);
                self.arrived(&path, Entry { stamp, ..entry });
                if let Some(old) = old {
                    self.follow_date(&path, &old, entry.version);
                }
                Ok(())
            }
            Err(Failure::Changed) => {
                self.requests.touch(path, false);
                self.put_off(&from, Failure::Changed)
            }
            // The next attempt writes the target and removes the source separately.
            Err(failure) => {
                self.wait(&from, None);
                self.put_off(&path, failure)
            }
        }
    }

    fn remove(&mut self, path: &RelPath, successors: &Successors) -> Result<(), Failure> {
        if self.observer.is_cancelled() {
            return Err(Failure::Cancelled);
        }
        let entry = self.state.trees.agreed.get(path.as_str());
        if entry.is_some_and(|entry| entry.version.is_directory()) {
            self.disk.remove_directory(path).map_err(write_failure)?;
        } else if let Some(expected) = self.expect(path, None, successors) {
            self.disk.remove(path, expected).map_err(write_failure)?;
        }
        self.left(path);
        self.done.removed += 1;
        Ok(())
    }

    fn left(&mut self, path: &RelPath) {
        self.state.trees.agreed.remove(path);
        self.state.queue.waiting.remove(path);
        self.state.queue.confirmed.remove(path);
        self.state.queue.wake_around(path);
    }
}
