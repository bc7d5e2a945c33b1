//! Everything that the engine knows about a folder: loading it, recovering from a crash, following
//! the store, and reporting on it.

use crate::agreed::{Agreed, Intent, Step, Write};
use crate::by_path::ByPath;
use crate::config::{Config, Limits};
use crate::disk::{Disk, DiskError, DisplacedId, Marker};
use crate::heads::{Heads, Summary};
use crate::identity::Identity;
use crate::ids::Ids;
use crate::local::Local;
use crate::moves::Moves;
use crate::paged::PagedMap;
use crate::plan::Trees;
use crate::queue::{Queue, Wait};
use crate::rate::Rates;
use crate::report::{Pause, Reason, Report, Skipped};
use crate::round::directories::Claim;
use crate::round::displaced::Watch;
use crate::store::{Lookup, Store, StoreError, Update};
use crate::tree::{below, covering};
use crate::unwritten::Unwritten;
use rhizome_files::{Kind, RelPath, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// A loaded folder.
#[derive(Debug)]
pub(crate) struct State {
    pub trees: Trees,
    pub queue: Queue,
    pub rates: Rates,
    pub moves: Moves,
    /// The ids that wait for their directories.
    pub claims: BTreeMap<Identity, Claim>,
    /// Resolutions that wait for contents, by the lower version.
    pub unresolved: BTreeMap<VersionId, Wait>,
    /// The paths of those versions as of the last round, so that a report reads no page.
    pub unresolved_paths: BTreeMap<VersionId, RelPath>,
    pub unwritten: Unwritten,
    pub displaced: BTreeMap<DisplacedId, Watch>,
    /// When to look at the displaced files.
    pub displaced_ms: u64,
    /// When the last full scan was, if there has been one.
    pub scanned_ms: Option<u64>,
    /// Changes up to this time are exempt from the rate limit.
    pub flushed_ms: u64,
    /// Whether the directory joins afresh although it had synced with this folder.
    pub was_synced: bool,
    /// Whether a join is waiting for the store to catch up.
    is_behind: bool,
    /// Why version documents are invalid, by id.
    invalid: BTreeMap<String, Reason>,
}

impl From<DiskError> for Pause {
    fn from(error: DiskError) -> Self {
        Self::Disk(error)
    }
}

impl From<StoreError> for Pause {
    fn from(error: StoreError) -> Self {
        Self::Store(error.to_string())
    }
}

impl State {
    pub fn new(agreed: Agreed, disk: &mut dyn Disk, limits: &Limits) -> Self {
        let mut new_map = || PagedMap::new(disk.scratch(), limits);
        let (ended, expired) = (ByPath::new(new_map()), new_map());
        let (heads, local) = (Heads::new(new_map), Local::default());
        Self {
            trees: Trees { heads, local, agreed, ended, expired },
            queue: Queue::default(),
            rates: Rates::default(),
            moves: Moves::default(),
            claims: BTreeMap::new(),
            unresolved: BTreeMap::new(),
            unresolved_paths: BTreeMap::new(),
            unwritten: Unwritten::default(),
            displaced: BTreeMap::new(),
            displaced_ms: 0,
            scanned_ms: None,
            flushed_ms: 0,
            was_synced: false,
            is_behind: false,
            invalid: BTreeMap::new(),
        }
    }

    /// Loads the agreed tree if it belongs to this marker, and otherwise joins afresh.
    pub fn load(
        config: &Config,
        marker: Marker,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        ids: &mut Ids,
    ) -> Result<Self, Pause> {
        let maps =
            |disk: &mut dyn Disk| [(); 2].map(|()| PagedMap::new(disk.scratch(), &config.limits));
        let stored = Agreed::decode(&mut disk.load_state()?, maps(disk))
            .map_err(|error| DiskError::Other(format!("cannot read the sync state: {error}")))?;
        // The marker is written first, so a crash can leave it one ahead.
        let stored = stored.filter(|agreed| {
            [agreed.header().folder, marker.folder] == [config.folder; 2]
                && matches!(marker.counter.checked_sub(agreed.header().counter), Some(0 | 1))
        });
        // A stored tree may belong to a first join that was interrupted.
        let was_synced = stored.is_none()
            && marker.folder == config.folder
            && marker != Marker::new(config.folder);
        let agreed = if let Some(mut agreed) = stored {
            // A failed round may have left changes that are visible but not durable.
            disk.flush()?;
            agreed.header_mut().counter = marker.counter;
            for intent in std::mem::take(&mut agreed.header_mut().intents) {
                match was_carried_out(&intent, &agreed, disk, store)? {
                    Some(true) => agreed.fulfil(intent),
                    Some(false) => {}
                    None => agreed.unjoin(intent),
                }
            }
            agreed
        } else {
            // A random start keeps the counters of earlier joins from matching by chance.
            let counter = 1 + (u64::from_be_bytes(ids.draw()) >> 16);
            disk.set_marker(Marker { folder: config.folder, counter })?;
            Agreed::new(config.folder, counter, maps(disk))
        };
        let mut state = Self { was_synced, ..Self::new(agreed, disk, &config.limits) };
        state.persist(disk)?;
        disk.clear_staged()?;
        state.read_versions(config, store)?;
        let racy = state.trees.agreed.entries().within(None).filter(|(_, _, entry)| entry.racy);
        state.trees.local.rechecks = racy.map(|(path, ..)| (path, 0)).collect();
        Ok(state)
    }

    /// The marker that the directory must have.
    pub fn marker(&self) -> Marker {
        let header = self.trees.agreed.header();
        Marker { folder: header.folder, counter: header.counter }
    }

    /// Brings the state file up to date.
    pub fn persist(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        match self.trees.agreed.take_write() {
            Some(Write::Append(bytes)) => disk.append_state(&bytes),
            Some(Write::Replace(mut frames)) => disk.replace_state(&mut frames),
            None => Ok(()),
        }
    }

    /// Advances the marker and stores the state, so that no earlier copy of the directory matches.
    pub fn advance(&mut self, disk: &mut dyn Disk) -> Result<(), Pause> {
        // Writing a marker into the mount point of a missing disk would make it look emptied.
        if disk.marker()? != Some(self.marker()) {
            return Err(Pause::MarkerMissing);
        }
        self.trees.agreed.header_mut().counter += 1;
        disk.set_marker(self.marker())?;
        Ok(self.persist(disk)?)
    }

    /// Reads all current versions, and the ended and expired ones if the folder is joining.
    pub fn read_versions(
        &mut self,
        config: &Config,
        store: &mut dyn Store,
    ) -> Result<(), StoreError> {
        self.trees.heads.clear();
        self.trees.ended.clear();
        self.trees.expired.clear();
        self.invalid.clear();
        store.current(&mut |update| {
            let unwanted = match &update {
                Update::Version(it) if self.is_unwanted(config, &it.path, it.kind) => {
                    Some(it.path.clone())
                }
                _ => None,
            };
            self.update(update);
            if let Some(path) = unwanted {
                self.queue.ready.remove(&path);
            }
        })?;
        if self.trees.agreed.header().joining {
            store.ended(&mut |version| self.remember(&version.path, Summary::of(&version)))?;
            let expired = &mut self.trees.expired;
            store.expired(&mut |it| expired.insert(it.fingerprint.as_bytes(), &it.id.0))?;
        }
        let Trees { heads, agreed, .. } = &self.trees;
        let entries = agreed.entries().within(None);
        let ended = entries.filter(|(path, _, entry)| !heads.contains_near(entry.version.id, path));
        self.queue.ready.extend(ended.map(|(path, ..)| path));
        Ok(())
    }

    /// Whether a version at `path` needs no examination, because this directory never gets it. Such
    /// versions can be most of a folder.
    pub fn is_unwanted(&self, config: &Config, path: &RelPath, kind: Kind) -> bool {
        (!config.writes_disk() || config.excludes(path, kind) == Some(Reason::NotSelected))
            && !self.queue.contains(path)
            && self.trees.agreed.get(path.as_str()).is_none()
    }

    /// Whether a join must wait, because it would compare files with outdated versions.
    pub fn awaits_history(
        &mut self,
        config: &Config,
        store: &mut dyn Store,
    ) -> Result<bool, StoreError> {
        let is_behind = self.trees.agreed.header().joining && store.is_behind()?;
        // The store's changes omit versions that both appeared and expired meanwhile.
        if std::mem::replace(&mut self.is_behind, is_behind) && !is_behind {
            self.read_versions(config, store)?;
        }
        Ok(is_behind)
    }

    /// Applies the store's changes.
    pub fn follow(&mut self, config: &Config, store: &mut dyn Store) -> Result<(), StoreError> {
        let Some(updates) = store.changes()? else { return self.read_versions(config, store) };
        updates.into_iter().for_each(|update| self.update(update));
        Ok(())
    }

    /// Records a version's present state.
    pub fn learn(&mut self, version: &Version) {
        let summary = Summary::of(version);
        if version.is_current()
            && self.trees.heads.get(version.id) == Some((version.path.clone(), summary))
            && self.trees.heads.is_private(version.id) == version.private
        {
            return;
        }
        self.forget(version.id);
        if !version.is_current() {
            return self.remember(&version.path, summary);
        }
        if self.trees.agreed.get(version.path.as_str()).is_none_or(|entry| !entry.has(&summary)) {
            self.queue.wake_around(&version.path);
            self.unwritten.add(version);
        }
        self.trees.heads.insert(&version.path, summary, version.private);
    }

    /// Records that a version is no longer current.
    pub fn forget(&mut self, id: VersionId) {
        if let Some((path, head)) = self.trees.heads.remove(id) {
            self.unwritten.remove(id);
            self.queue.wake_around(&path);
            self.remember(&path, head);
        }
    }

    /// The held deletions, each with whether it is incoming.
    pub fn held(&self) -> impl Iterator<Item = (&RelPath, bool)> {
        let Trees { local, agreed, .. } = &self.trees;
        let missing = agreed.header().local.is_holding().then(|| local.missing());
        let missing = missing.into_iter().flatten();
        let local = missing.filter(|(_, missing)| !missing.confirmed && !missing.is_directory);
        let incoming = self.queue.held.iter().map(|path| (path, true));
        local.map(|(path, _)| (path, false)).chain(incoming)
    }

    pub fn skipped(&self) -> Vec<Skipped> {
        list(self.reasons())
    }

    pub fn unsaved(&self) -> Vec<Skipped> {
        // A database can equal its saved version, and have newer changes in its write-ahead log.
        let (local, in_use) = (&self.trees.local, Reason::DatabaseInUse);
        let databases = local.logs.values().filter(|path| covering(&local.opaque, path).is_none());
        let reasons = databases.map(|path| (path.as_str(), &in_use)).chain(self.local_reasons());
        let failed =
            reasons.filter(|(_, why)| why.is_failure() || **why == Reason::OtherFileSystem);
        list(failed.chain(local.unselected.iter().map(|(path, why)| (path.as_str(), why))))
    }

    /// The counts of a report.
    pub fn report(&self) -> Report {
        let Trees { local, agreed, .. } = &self.trees;
        let is_holding = agreed.header().local.is_holding();
        let is_blocked = |path| is_holding && below(local.missing(), path).next().is_some();
        let changed =
            local.changed.iter().filter(|(path, it)| it.is_pending() && !is_blocked(path));
        let deleted = local.missing().values().filter(|missing| missing.confirmed || !is_holding);
        let waits = self.queue.waiting.values().chain(self.unresolved.values());
        let queued = self.queue.ready.len() + self.queue.arriving.len() + self.moves.deferred();
        let failed: BTreeSet<_> =
            self.reasons().filter(|(_, why)| why.is_failure()).map(|(path, _)| path).collect();
        Report {
            joining: agreed.header().joining,
            files: agreed.files(),
            bytes: agreed.bytes(),
            to_save: (changed.count() + deleted.count()) as u64,
            to_write: (queued + waits.filter(|wait| wait.is_for_content()).count()) as u64,
            held_local: self.held().filter(|(_, incoming)| !incoming).count() as u64,
            held_incoming: self.queue.held.len() as u64,
            failed: failed.len() as u64,
            ..Report::default()
        }
    }

    fn reasons(&self) -> impl Iterator<Item = (&str, &Reason)> {
        let waiting = self.queue.waiting.iter();
        let waiting = waiting.filter_map(|(path, wait)| Some((path, wait.reason.as_ref()?)));
        let unresolved = self.unresolved_paths.iter();
        let unresolved = unresolved
            .filter_map(|(id, path)| Some((path, self.unresolved.get(id)?.reason.as_ref()?)));
        let incoming = waiting.chain(unresolved).map(|(path, reason)| (path.as_str(), reason));
        let invalid = self.invalid.iter().map(|(id, reason)| (id.as_str(), reason));
        incoming.chain(self.local_reasons()).chain(invalid)
    }

    /// Why paths on the disk are not saved.
    fn local_reasons(&self) -> impl Iterator<Item = (&str, &Reason)> {
        let local = &self.trees.local;
        let changed = local.changed.iter();
        let changed = changed.filter_map(|(path, it)| Some((path, &it.failure.as_ref()?.0)));
        let names = local.unnamed.iter().map(|(name, reason)| (name.as_str(), reason));
        changed.chain(&local.opaque).map(|(path, reason)| (path.as_str(), reason)).chain(names)
    }

    fn update(&mut self, update: Update) {
        let id = match update {
            Update::Version(version) => {
                self.learn(&version);
                version.id
            }
            Update::Gone(id) => {
                self.forget(id);
                id
            }
            Update::Invalid { id, reason } => {
                id.parse().into_iter().for_each(|id| self.forget(id));
                self.invalid.insert(id, Reason::InvalidVersion(reason));
                return;
            }
        };
        if !self.invalid.is_empty() {
            self.invalid.remove(&id.to_string());
        }
    }

    fn remember(&mut self, path: &RelPath, ended: Summary) {
        if self.trees.agreed.header().joining {
            self.trees.ended.insert(path, ended);
        }
    }
}

/// Sorts by path. The last reason for a path wins.
fn list<'a>(reasons: impl Iterator<Item = (&'a str, &'a Reason)>) -> Vec<Skipped> {
    let by_path: BTreeMap<_, _> = reasons.collect();
    let skipped =
        |(path, reason): (&str, &Reason)| Skipped { path: path.to_owned(), reason: reason.clone() };
    by_path.into_iter().map(skipped).collect()
}

/// Whether the step of an intent happened before the crash. The user may have changed the files
/// since. `None` if the disk cannot tell now, because a wrong answer could lose a change.
fn was_carried_out(
    intent: &Intent,
    agreed: &Agreed,
    disk: &mut dyn Disk,
    store: &mut dyn Store,
) -> Result<Option<bool>, Pause> {
    Ok(Some(match &intent.step {
        Step::Save { .. } => store.lookup(intent.entry.version.id)? != Lookup::Missing,
        Step::End => {
            !matches!(store.lookup(intent.entry.version.id)?, Lookup::Found(it) if it.is_current())
        }
        // The staged file is also gone if something emptied `.rhizome`.
        Step::Write(id) => {
            let old = agreed.get(intent.path.as_str());
            let is_untouched = match disk.stat(&intent.path) {
                Ok(Some(found)) => old.is_some_and(|old| old.matches(&found)),
                Ok(None) => old.is_none(),
                Err(_) => false,
            };
            !is_untouched && !disk.is_staged(*id)?
        }
        Step::Remove => {
            let Ok(found) = disk.stat(&intent.path) else { return Ok(None) };
            found.is_none()
        }
        Step::Directory => {
            let Ok(found) = disk.stat(&intent.path) else { return Ok(None) };
            found.is_some_and(|found| found.kind == Kind::Directory)
        }
        Step::Rename { from } => {
            let inode = intent.entry.stamp.inode;
            let (Ok(moved), Ok(left)) = (disk.stat(&intent.path), disk.stat(from)) else {
                return Ok(None);
            };
            moved
                .filter(|moved| moved.kind != Kind::Directory)
                .is_some_and(|moved| inode != 0 && moved.stamp.inode == inode || left.is_none())
        }
    }))
}
