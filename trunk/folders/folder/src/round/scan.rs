//! Scans the disk, and records how it differs from the agreed tree.

use super::Round;
use super::directories::Suspects;
use crate::agreed::Agreed;
use crate::agreed::entries::EntrySet;
use crate::config::Config;
use crate::disk::{Disk, DiskError, Found, Scanned};
use crate::local::{Changed, Force, Missing};
use crate::notes::is_note_path;
use crate::plan::Trees;
use crate::report::{Observer, Pause, Progress, Reason};
use crate::scope::{database_of, is_journal};
use crate::tree::{ancestors, covering, take_within};
use rhizome_files::{Kind, RelPath};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The result of one scan.
#[derive(Default)]
pub(crate) struct Listing {
    /// The agreed paths that exist.
    present: EntrySet,
    pub changed: BTreeMap<RelPath, Found>,
    pub opaque: BTreeMap<RelPath, Reason>,
    logs: BTreeMap<RelPath, RelPath>,
    pub unnamed: BTreeMap<String, Reason>,
    /// The files that only the selection leaves out, and that do not resemble their entries.
    pub unselected: Vec<(RelPath, Found)>,
    /// The agreed directories and notes that are private. No stamp shows a change of a directory's
    /// mode, and notes of 0.2.0 were saved without theirs.
    private: Vec<(RelPath, Found)>,
}

impl Listing {
    /// Scans `root`, unless the observer cancels.
    pub fn scan(
        root: Option<&RelPath>,
        config: &Config,
        agreed: &Agreed,
        disk: &mut dyn Disk,
        observer: &mut dyn Observer,
    ) -> Result<Option<Self>, DiskError> {
        let (mut listing, mut count, mut is_cancelled) = (Self::default(), 0, false);
        disk.scan(root, &mut |scanned| {
            listing.add(scanned, config, agreed);
            count += 1;
            observer.progress(Progress::Scanning(count));
            is_cancelled |= observer.is_cancelled();
            if is_cancelled { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        let Self { changed, opaque, logs, .. } = &mut listing;
        let journals = changed
            .iter()
            .filter(|(path, found)| found.kind == Kind::File && is_journal(disk, path));
        for (path, found) in journals {
            opaque.insert(path.clone(), Reason::DatabaseJournal);
            if found.stamp.size > 0 && path.as_str().ends_with("-wal") {
                logs.extend(database_of(path).map(|database| (path.clone(), database)));
            }
        }
        changed.retain(|path, _| covering(opaque, path).is_none());
        Ok((!is_cancelled).then_some(listing))
    }

    fn add(&mut self, scanned: Scanned, config: &Config, agreed: &Agreed) {
        let is_top = |path: &RelPath| {
            path.parent().is_none_or(|parent| config.excludes(&parent, Kind::Directory).is_none())
        };
        match scanned {
            Scanned::Found(path, found) => match config.excludes(&path, found.kind) {
                Some(reason) => {
                    if found.kind != Kind::Directory
                        && !config.is_barred_by_space(&path, found.kind)
                        && !agreed.get(path.as_str()).is_some_and(|it| it.resembles(&found))
                    {
                        self.unselected.push((path.clone(), found));
                    }
                    self.opaque.extend(is_top(&path).then_some((path, reason)));
                }
                None => {
                    let entry = agreed.entries().get(path.as_str());
                    entry.iter().for_each(|(id, _)| self.present.insert(*id));
                    if !entry.is_some_and(|(_, entry)| entry.matches(&found)) {
                        self.changed.insert(path, found);
                    } else if found.private == Some(true)
                        && (found.kind == Kind::Directory || config.notes && is_note_path(&path))
                    {
                        self.private.push((path, found));
                    }
                }
            },
            Scanned::Skipped(path, reason) => {
                let reason = config.excludes(&path, Kind::Directory).unwrap_or(reason);
                self.opaque.extend(is_top(&path).then_some((path, reason)));
            }
            Scanned::Unnamed(name, reason) => {
                if RelPath::parse(&name).map_or(true, |path| is_top(&path)) {
                    self.unnamed.insert(name, reason);
                }
            }
        }
    }
}

impl Round<'_> {
    /// Runs the scans that are requested or due. One that is cancelled stays requested.
    pub(super) fn scan(&mut self) -> Result<(), Pause> {
        let mut suspects = Suspects::default();
        self.scan_requested(&mut suspects)?;
        // A file that is missing from one scan may be in another.
        self.renew_suspects(&suspects);
        Ok(())
    }

    fn scan_requested(&mut self, suspects: &mut Suspects) -> Result<(), Pause> {
        if self.requests.everything || self.full_scan_ms() <= self.now_ms {
            self.requests.everything = true;
            if !self.scan_root(None, suspects)? {
                return Ok(());
            }
            self.requests.everything = false;
            self.requests.touched.clear();
            self.state.scanned_ms = Some(self.now_ms);
            self.state.displaced_ms = self.now_ms;
            self.state.rates.prune(self.now_ms);
            self.state.queue.wake(|_| true);
            self.state.unresolved.values_mut().for_each(|wait| wait.retry_ms = self.now_ms);
        }
        while let Some((path, ())) = self.requests.touched.pop_first() {
            let Some(root) = self.root_for(&path) else {
                if self.scan_unselected(&path)? {
                    continue;
                }
                self.requests.touch(path, false);
                return Ok(());
            };
            if !self.scan_root(Some(&root), suspects)? {
                self.requests.touch(path, false);
                return Ok(());
            }
            take_within(&mut self.requests.touched, Some(&root));
            if self.state.queue.reason(&path) == Some(&Reason::DatabaseInUse) {
                self.state.queue.ready.insert(path);
            }
        }
        let now_ms = self.now_ms;
        let mut due = std::mem::take(&mut self.requests.written);
        let rechecks = self.state.trees.local.rechecks.extract_if(.., |_, at_ms| *at_ms <= now_ms);
        due.extend(rechecks.map(|(path, _)| path));
        due.iter().for_each(|path| self.force(path, Force::Rehash));
        Ok(())
    }

    /// What to scan for a touched path: its topmost ancestor that is not a known directory.
    fn root_for(&self, path: &RelPath) -> Option<RelPath> {
        let Trees { local, agreed, .. } = &self.state.trees;
        let is_known = |at: &str| match local.changed.get(at) {
            Some(changed) => changed.found.kind == Kind::Directory,
            None => {
                agreed.get(at).is_some_and(|entry| entry.version.is_directory())
                    && !local.opaque.contains_key(at)
                    && !local.missing().contains_key(at)
            }
        };
        let Some(top) = ancestors(path).find(|at| !is_known(at)) else { return Some(path.clone()) };
        let is_excluded = local.opaque.get(top).is_some_and(Reason::is_exclusion);
        RelPath::parse(top).ok().filter(|_| !is_excluded)
    }

    /// Returns whether the scan finished.
    fn scan_root(
        &mut self,
        root: Option<&RelPath>,
        suspects: &mut Suspects,
    ) -> Result<bool, Pause> {
        let agreed = &self.state.trees.agreed;
        let listing = Listing::scan(root, self.config, agreed, self.disk, self.observer)?;
        let Some(listing) = listing else { return Ok(false) };
        let Listing { present, mut changed, opaque, logs, unnamed, unselected, private } = listing;
        let readable = private.into_iter().filter(|(path, _)| covering(&opaque, path).is_none());
        changed.extend(readable.filter(|(path, found)| self.became_private(path, *found)));
        self.record_unselected(root, unselected)?;
        let local = &mut self.state.trees.local;
        take_within(&mut local.opaque, root);
        local.opaque.extend(opaque);
        take_within(&mut local.logs, root);
        local.logs.extend(logs);
        let prefix = root.map_or(String::new(), |root| format!("{root}/"));
        local.unnamed.retain(|name, _| !name.starts_with(&prefix));
        local.unnamed.extend(unnamed);

        self.record_missing(root, &present, suspects);
        self.record_changed(root, changed);
        self.queue_differences(root);
        Ok(true)
    }

    /// Queues the paths at which the current versions and the agreed tree differ.
    fn queue_differences(&mut self, root: Option<&RelPath>) {
        let state = &*self.state;
        let Trees { heads, agreed, .. } = &state.trees;
        let changed = heads.within(root).filter(|(path, heads)| {
            match (&heads[..], agreed.get(path.as_str())) {
                ([head], Some(entry)) => !entry.has(head),
                _ => !heads.iter().all(|head| state.is_unwanted(self.config, path, head.kind)),
            }
        });
        let entries = agreed.entries().within(root).map(|(path, ..)| path);
        let ended = entries.filter(|path| heads.at(path.as_str()).is_empty());
        let paths = changed.map(|(path, _)| path).chain(ended);
        let paths = Vec::from_iter(paths.filter(|path| !state.queue.waiting.contains_key(path)));
        self.state.queue.ready.extend(paths);
    }

    fn record_missing(
        &mut self,
        root: Option<&RelPath>,
        present: &EntrySet,
        suspects: &mut Suspects,
    ) {
        let Trees { local, agreed, .. } = &mut self.state.trees;
        let before = local.take_missing(root);
        let (mut toggled, mut forgotten) = (Vec::new(), Vec::new());
        let Suspects { shrunk, back } = suspects;
        for (path, id, entry) in agreed.entries().within(root) {
            let (path, kind) = (&path, entry.version.kind);
            if let Some((_, reason)) = covering(&local.opaque, path) {
                toggled.extend(
                    (reason.is_exclusion() && !entry.detached).then(|| (path.clone(), true)),
                );
            } else if present.contains(id) {
                toggled.extend(entry.detached.then(|| (path.clone(), false)));
                back.extend(before.get(path).filter(|it| it.is_directory).map(|_| path.clone()));
                if entry.racy {
                    local.rechecks.entry(path.clone()).or_insert(self.now_ms);
                }
            } else if entry.detached
                || self.config.excludes(path, kind).is_some()
                || self.disk.ignores(path, kind)
            {
                forgotten.push(path.clone());
            } else {
                let ready_ms = self.now_ms + self.config.limits.quiet_ms;
                let (sha256, is_directory) = (entry.version.sha256, kind == Kind::Directory);
                let new =
                    Missing { sha256, is_directory, ready_ms, confirmed: false, searched: false };
                local.insert_missing(path.clone(), before.get(path).copied().unwrap_or(new));
                if !is_directory && !before.contains_key(path) {
                    shrunk.extend(path.ancestors());
                }
            }
        }
        toggled.iter().for_each(|(path, detached)| agreed.set_detached(path, *detached));
        forgotten.iter().for_each(|path| agreed.remove(path));
    }

    fn record_changed(&mut self, root: Option<&RelPath>, found: BTreeMap<RelPath, Found>) {
        let Trees { local, agreed, .. } = &mut self.state.trees;
        let is_joining = agreed.header().joining && self.state.scanned_ms.is_none();
        let mut before = take_within(&mut local.changed, root);
        for (path, found) in found {
            let mut changed = Changed::new(found, Force::No, self.now_ms, &self.config.limits);
            changed.joining = is_joining || agreed.header().is_unjoined(&path);
            if let Some(old) = before.remove(&path) {
                changed.force = old.force;
                if old.found == found || [old.found.kind, found.kind] == [Kind::Directory; 2] {
                    changed.joining = old.joining;
                    if old.failure.is_none() {
                        changed.ready_ms = old.ready_ms;
                    }
                }
            }
            local.changed.insert(path, changed);
        }
        // The rest look unchanged, or are gone.
        for (path, old) in before {
            let entry = agreed.get(path.as_str()).filter(|_| local.is_clean(&path));
            if let Some(entry) = entry.filter(|_| old.force != Force::No) {
                let new = Changed::new(entry.found(), old.force, self.now_ms, &self.config.limits);
                let is_same = old.found == new.found && old.failure.is_none();
                local.changed.insert(path, if is_same { old } else { new });
            }
        }
    }
}
