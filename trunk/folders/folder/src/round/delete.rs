//! Turns missing files into deletions, subject to the mass deletion guard.

use super::Round;
use crate::agreed::{Entry, Intent, Step};
use crate::engine::Decision;
use crate::heads::Summary;
use crate::local::Missing;
use crate::plan::Trees;
use crate::report::Pause;
use crate::store::Change;
use crate::tree::below;
use rhizome_files::{Kind, RelPath, VersionId};
use std::collections::BTreeSet;

impl Round<'_> {
    pub(super) fn delete(&mut self) -> Result<(), Pause> {
        let (mut due, pending) = self.due_deletions();
        let agreed = &mut self.state.trees.agreed;
        let files = agreed.files();
        let guard = agreed.guard(false);
        if guard.is_holding() && pending == 0 {
            guard.reset();
        }
        if !due.is_empty() && !guard.admits(self.now_ms, pending, files, &self.config.limits) {
            let missing = self.state.trees.local.missing();
            due.retain(|path| missing[path].confirmed || self.version_to_end(path).is_none());
        }
        // Files go before their directories.
        due.reverse();
        for batch in due.chunks(self.config.limits.batch_files_max) {
            if self.observer.is_cancelled() {
                break;
            }
            self.end_versions(batch)?;
        }
        Ok(())
    }

    pub(super) fn decide_local(&mut self, decision: Decision) {
        let Trees { agreed, local, .. } = &mut self.state.trees;
        if !agreed.header().local.is_holding() {
            return;
        }
        agreed.guard(false).reset();
        if decision == Decision::Restore {
            // The files come back into whichever directory has their path now.
            self.state.claims.clear();
        }
        for (path, missing) in local.take_missing(None) {
            if decision == Decision::Confirm {
                let ready_ms = missing.ready_ms.max(self.now_ms + 1);
                local.insert_missing(path, Missing { confirmed: true, ready_ms, ..missing });
            } else {
                agreed.remove(&path);
                self.state.queue.wake_around(&path);
            }
        }
    }

    /// The missing paths that are due, in order, and the number of unconfirmed file deletions,
    /// due or not.
    fn due_deletions(&self) -> (Vec<RelPath>, u64) {
        let trees = &self.state.trees;
        if trees.local.missing().is_empty() {
            return (Vec::new(), 0);
        }
        // A new file of the same size may turn out to be a rename.
        let new = trees.local.changed.iter().filter(|(path, changed)| {
            changed.is_pending()
                && changed.found.kind != Kind::Directory
                && trees.agreed.get(path.as_str()).is_none()
                // A file that replaced a directory waits for these deletions.
                && below(trees.local.missing(), path).next().is_none()
        });
        let sizes: BTreeSet<_> = new.map(|(_, changed)| changed.found.stamp.size).collect();
        let found = trees.local.changed.values().filter(|changed| changed.is_pending());
        let identities = found.map(|changed| changed.found.identity).filter(|it| it.is_unique());
        let directories: BTreeSet<_> = identities.collect();
        let is_holding = trees.agreed.header().local.is_holding();
        let (mut due, mut pending) = (Vec::new(), 0);
        for (path, missing) in trees.local.missing() {
            let entry = trees.agreed.get(path.as_str()).expect("only agreed paths are missing");
            let is_file = !entry.version.is_directory();
            let may_be_renamed = is_file && sizes.contains(&entry.stamp.size)
                || directories.contains(&entry.identity);
            let is_due = missing.ready_ms <= self.now_ms && !may_be_renamed;
            let counts = is_file && !missing.confirmed && (is_holding || !may_be_renamed);
            pending += u64::from(counts && self.version_to_end(path).is_some());
            due.extend(is_due.then(|| path.clone()));
        }
        (due, pending)
    }

    /// The version that deleting `path` ends. Without one, the path is just forgotten, and a
    /// version that the user has not seen is written there, unless the directory only sends.
    fn version_to_end(&self, path: &RelPath) -> Option<VersionId> {
        let trees = &self.state.trees;
        let id = trees.parent(path, &trees.agreed.get(path.as_str())?).id;
        (trees.heads.contains(id) && self.config.spreads_deletions()).then_some(id)
    }

    fn end_versions(&mut self, paths: &[RelPath]) -> Result<(), Pause> {
        let (mut changes, mut counted) = (Vec::new(), 0);
        for path in paths {
            let id = self.version_to_end(path);
            let trees = &mut self.state.trees;
            let missing = trees.local.missing()[path];
            let entry = trees.agreed.get(path.as_str()).expect("only agreed paths are missing");
            let has_files = below(trees.local.missing(), path).next().is_some();
            // The scan is a second old, and may have run while the disk was away.
            if has_files || self.disk.stat(path) != Ok(None) {
                let ready_ms = self.now_ms + self.config.limits.quiet_ms.max(1);
                trees.local.insert_missing(path.clone(), Missing { ready_ms, ..missing });
                if !has_files {
                    self.requests.touch(path.clone(), false);
                }
                continue;
            }
            let Some(id) = id else {
                self.forget_missing(path);
                continue;
            };
            counted += u64::from(!entry.version.is_directory() && !missing.confirmed);
            let entry = Entry { version: Summary { id, ..entry.version }, ..entry };
            let intent = Intent { path: path.clone(), entry, step: Step::End };
            changes.push((intent, Change { add: Vec::new(), end: vec![id] }));
            trees.local.remove_missing(path);
        }
        if changes.is_empty() {
            return Ok(());
        }
        let (intents, changes): (Vec<_>, Vec<_>) = changes.into_iter().unzip();
        self.state.trees.agreed.guard(false).count(self.now_ms, counted);
        self.state.trees.agreed.header_mut().intents = intents;
        self.state.advance(self.disk)?;
        self.commit(&changes)?;
        for intent in std::mem::take(&mut self.state.trees.agreed.header_mut().intents) {
            self.forget_missing(&intent.path);
            self.done.ended += 1;
        }
        Ok(())
    }

    pub(super) fn forget_missing(&mut self, path: &RelPath) {
        self.state.trees.local.remove_missing(path);
        self.state.trees.agreed.remove(path);
        self.state.queue.wake_around(path);
    }
}
