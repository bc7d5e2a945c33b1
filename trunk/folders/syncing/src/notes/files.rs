//! The real versions of a vault's folder: its ordinary files, and earlier texts of its notes.

use super::attachments::Attached;
use super::ledger::State;
use super::note::{Note, may_be_note};
use rhizome_files::{Digest, FileId, Kind, RelPath, UNTIL_MAX, Version, VersionId};
use rhizome_folder::{Change, Lookup, Store, StoreError, Update};
use rhizome_import::{Embeds, VaultFiles};
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

/// The least time between two kept texts of one note. Its document's history has every change.
const KEEP_INTERVAL_MS: u64 = 10 * 60_000;

/// The folder's store, with a copy of its current versions.
pub(super) struct Files {
    store: Box<dyn Store + Send>,
    is_loaded: bool,
    current: BTreeMap<VersionId, Version>,
    /// The current versions that become notes if their contents are UTF-8.
    pending_notes: BTreeSet<VersionId>,
    /// The time and id of the version of each Markdown file that ended last.
    last_ended: BTreeMap<FileId, (u64, VersionId)>,
    invalid: BTreeMap<String, String>,
    /// The versions to report to the engine; `None` if it must read all of them.
    unreported: Option<BTreeSet<VersionId>>,
    /// The files that notes can link to. It is built on demand.
    listing: Option<(VaultFiles, BTreeMap<RelPath, VersionId>)>,
    is_listing_changed: bool,
    /// Earlier texts to store, with their contents.
    kept: Vec<(Version, Vec<u8>)>,
}

impl Files {
    pub fn new(store: Box<dyn Store + Send>) -> Self {
        Self {
            store,
            is_loaded: false,
            current: BTreeMap::new(),
            pending_notes: BTreeSet::new(),
            last_ended: BTreeMap::new(),
            invalid: BTreeMap::new(),
            unreported: None,
            listing: None,
            is_listing_changed: false,
            kept: Vec::new(),
        }
    }

    /// For the calls that a vault does not change. Commits go through [`Files::commit`].
    pub fn store(&mut self) -> &mut (dyn Store + Send) {
        &mut *self.store
    }

    /// Catches up with the store.
    pub fn poll(&mut self) -> Result<(), StoreError> {
        let mut updates = self.store.changes()?.filter(|_| self.is_loaded);
        if updates.is_none() {
            (self.is_loaded, self.unreported) = (false, None);
            let (mut all, last_ended) = (Vec::new(), &mut self.last_ended);
            self.store.current(&mut |update| all.push(update))?;
            last_ended.clear();
            self.store.ended(&mut |version| note_ended(last_ended, &version))?;
            self.current.clear();
            self.pending_notes.clear();
            self.invalid.clear();
            (self.is_loaded, self.listing, self.is_listing_changed) = (true, None, true);
            updates = Some(all);
        }
        for update in updates.into_iter().flatten() {
            match update {
                Update::Version(version) => self.learn(version.id, Some(*version)),
                Update::Gone(id) => self.learn(id, None),
                Update::Invalid { id, reason } => {
                    id.parse().into_iter().for_each(|id| self.learn(id, None));
                    self.invalid.insert(id, reason);
                    self.unreported = None;
                }
            }
        }
        Ok(())
    }

    pub fn commit(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError> {
        if changes.is_empty() {
            return Ok(());
        }
        self.store.commit(changes, now_ms)?;
        for change in changes {
            for id in change.add.iter().map(|version| version.id).chain(change.end.clone()) {
                let version = self.find(id)?;
                self.learn(id, version);
            }
        }
        Ok(())
    }

    pub fn current(&self) -> impl Iterator<Item = &Version> {
        self.current.values()
    }

    pub fn get(&self, id: VersionId) -> Option<&Version> {
        self.current.get(&id)
    }

    /// The current version of a file that notes can link to.
    pub fn linkable(&self, file: FileId) -> Option<&Version> {
        self.current().find(|version| version.file == file && is_linkable(version))
    }

    /// The version of a Markdown file that ended last.
    pub fn last_ended(&self, file: FileId) -> Option<VersionId> {
        self.last_ended.get(&file).map(|(_, id)| *id)
    }

    /// A current or ended version.
    pub fn find(&mut self, id: VersionId) -> Result<Option<Version>, StoreError> {
        Ok(match self.store.lookup(id)? {
            Lookup::Found(version) => Some(*version),
            Lookup::Expired | Lookup::Missing => None,
        })
    }

    /// Whether a version exists here, or did.
    pub fn is_known(&mut self, id: VersionId) -> Result<bool, StoreError> {
        Ok(self.current.contains_key(&id) || self.store.lookup(id)? != Lookup::Missing)
    }

    pub fn invalid(&self) -> impl Iterator<Item = (String, &str)> {
        self.invalid.iter().map(|(id, reason)| (id.clone(), reason.as_str()))
    }

    pub fn take_unreported(&mut self) -> Option<BTreeSet<VersionId>> {
        self.unreported.replace(BTreeSet::new())
    }

    pub fn is_pending_note(&self, id: VersionId) -> bool {
        self.pending_notes.contains(&id)
    }

    /// The current versions that are notes, as far as their contents have arrived.
    pub fn arrived_notes(&mut self) -> Result<Vec<(Version, Note)>, StoreError> {
        let mut notes = Vec::new();
        for id in self.pending_notes.clone() {
            let version = self.current[&id].clone();
            if version.size == 0 || self.store.has_content(&version)? {
                match self.read_note(&version)? {
                    Some(note) => notes.push((version, note)),
                    None => self.keep_as_file(id),
                }
            }
        }
        Ok(notes)
    }

    /// Leaves a version to the engine, as an ordinary file.
    pub fn keep_as_file(&mut self, id: VersionId) {
        self.pending_notes.remove(&id);
        self.report(id);
    }

    /// Has the engine told about a version.
    pub fn report(&mut self, id: VersionId) {
        if let Some(unreported) = &mut self.unreported {
            unreported.insert(id);
        }
    }

    /// The contents of a version as a note, if they are here, intact and UTF-8.
    pub fn read_note(&mut self, version: &Version) -> Result<Option<Note>, StoreError> {
        if !is_markdown(version) || version.size > 0 && !self.store.has_content(version)? {
            return Ok(None);
        }
        let bytes = match version.size {
            0 => Ok(Vec::new()),
            size => self.store.read(version).and_then(|mut it| read_exactly(&mut it, size)),
        };
        match bytes {
            Ok(bytes) if Digest::of(&bytes) == version.sha256 => {
                Ok(Note::parse(&version.path, &bytes))
            }
            Ok(_) | Err(StoreError::Content(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Whether the files that notes can link to have changed since the last call.
    pub fn take_listing_changed(&mut self) -> bool {
        std::mem::take(&mut self.is_listing_changed)
    }

    /// The current file at a path that notes can link to.
    pub fn at(&mut self, path: &RelPath) -> Option<&Version> {
        let id = *self.listing().1.get(path)?;
        self.get(id)
    }

    /// The target and the version of each link of the note at `path` that leads to a file.
    pub fn links(&mut self, path: &RelPath, embeds: &Embeds) -> Vec<(String, VersionId)> {
        if embeds.is_empty() {
            return Vec::new();
        }
        let (files, ids) = self.listing();
        let links = files.resolve(path.as_str(), embeds).into_iter();
        links.filter_map(|(target, path)| Some((target, *ids.get(path.as_str())?))).collect()
    }

    /// The version that makes an attachment a file. `None` while its contents are not here.
    pub fn version_of(
        &mut self,
        attached: &Attached,
        device: &str,
        at_ms: u64,
    ) -> Result<Option<Version>, StoreError> {
        let id = attached.version();
        let mut version = Version {
            id,
            file: FileId::split_from(id),
            parents: Vec::new(),
            path: attached.path.clone(),
            kind: Kind::File,
            content: Some(attached.content.clone()),
            size: attached.content.bytes,
            sha256: Digest::of(b""),
            mtime_ms: i64::try_from(at_ms).unwrap_or_default(),
            executable: false,
            private: false,
            device: device.to_owned(),
            from_ms: at_ms,
            until_ms: UNTIL_MAX,
        };
        if version.size > 0 {
            let Some(sha256) = self.hash(&version)? else { return Ok(None) };
            version.sha256 = sha256;
        }
        // An app's attachment must not take the name of the user's file.
        if self.at(&version.path).is_some_and(|there| there.sha256 != version.sha256) {
            version.path = version.conflict_path();
        }
        Ok(Some(version))
    }

    /// Queues a note's replaced text as an ended version, if one is due or it `is_required`.
    pub fn keep_text(&mut self, file: FileId, replaced: &State, at_ms: u64, is_required: bool) {
        let last = self.last_ended.get(&file).copied();
        let is_due = match last {
            None => true,
            // Another device has kept the text that this very change replaced.
            Some((until_ms, _)) if is_required => until_ms != at_ms,
            // A state that was last seen earlier had been replaced by then.
            Some((until_ms, _)) => {
                replaced.seen_ms >= until_ms && at_ms.saturating_sub(until_ms) >= KEEP_INTERVAL_MS
            }
        };
        if !is_due {
            return;
        }
        let (state, parents) = (replaced.version(), Vec::from_iter(last.map(|(_, id)| id)));
        let version = Version {
            id: VersionId::derived(file, &parents, &state.path, state.sha256),
            file,
            parents,
            from_ms: last.map_or(replaced.first_ms, |(until_ms, _)| until_ms).min(at_ms),
            until_ms: at_ms.min(UNTIL_MAX - 1),
            ..state
        };
        note_ended(&mut self.last_ended, &version);
        self.kept.push((version, replaced.base.note.bytes()));
    }

    /// Stores the texts that [`Files::keep_text`] queued.
    pub fn store_kept(&mut self, now_ms: u64) -> Result<(), StoreError> {
        let mut changes = Vec::new();
        for (mut version, bytes) in self.kept.clone() {
            if version.size > 0 {
                match self.store.write(&version.path, version.size, &mut bytes.as_slice()) {
                    Ok(content) => version.content = Some(content),
                    Err(error @ StoreError::Unavailable(_)) => return Err(error),
                    Err(error) => {
                        tracing::warn!(%error, "cannot keep an earlier text of a note");
                        continue;
                    }
                }
            }
            changes.push(Change { add: vec![version], end: Vec::new() });
        }
        self.commit(&changes, now_ms)?;
        self.kept.clear();
        Ok(())
    }

    fn hash(&mut self, version: &Version) -> Result<Option<Digest>, StoreError> {
        if !self.store.has_content(version)? {
            return Ok(None);
        }
        let Ok(mut reader) = self.store.read(version) else { return Ok(None) };
        let (mut hasher, mut buffer) = (Sha256::new(), vec![0; 64 << 10]);
        loop {
            match reader.read(&mut buffer) {
                Ok(0) => return Ok(Some(Digest(hasher.finalize().into()))),
                Ok(count) => hasher.update(&buffer[..count]),
                Err(_) => return Ok(None),
            }
        }
    }

    fn listing(&mut self) -> &(VaultFiles, BTreeMap<RelPath, VersionId>) {
        self.listing.get_or_insert_with(|| {
            // In reverse, so that the lowest id has a contested path.
            let files = self.current.values().rev().filter(|version| is_linkable(version));
            let mut ids = BTreeMap::new();
            ids.extend(files.map(|version| (version.path.clone(), version.id)));
            (VaultFiles::new(ids.keys().map(RelPath::as_str)), ids)
        })
    }

    fn learn(&mut self, id: VersionId, version: Option<Version>) {
        if self.invalid.remove(&id.to_string()).is_some() {
            self.unreported = None;
        }
        version.iter().for_each(|version| note_ended(&mut self.last_ended, version));
        let (is_linkable_now, was_linkable) =
            (version.as_ref().is_some_and(is_linkable), self.get(id).is_some_and(is_linkable));
        let version = version.filter(Version::is_current);
        if version.is_some() && self.get(id) == version.as_ref() {
            return;
        }
        if is_linkable_now || was_linkable {
            (self.listing, self.is_listing_changed) = (None, true);
        }
        self.keep_as_file(id);
        self.current.remove(&id);
        if let Some(version) = version {
            self.pending_notes.extend(is_markdown(&version).then_some(id));
            self.current.insert(id, version);
        }
    }
}

/// Reads `contents` to their end, which must come after `size` bytes.
pub(super) fn read_exactly(contents: &mut dyn Read, size: u64) -> Result<Vec<u8>, StoreError> {
    let mut bytes = Vec::new();
    match contents.take(size + 1).read_to_end(&mut bytes) {
        Ok(count) if count as u64 == size => Ok(bytes),
        Ok(_) => Err(StoreError::Content("the file changed while it was read".to_owned())),
        Err(error) => Err(StoreError::Content(error.to_string())),
    }
}

fn is_markdown(version: &Version) -> bool {
    version.kind == Kind::File && may_be_note(&version.path, version.size)
}

/// Apps that can edit notes can read what notes link to, so hidden files are left out.
fn is_linkable(version: &Version) -> bool {
    version.kind == Kind::File && !version.path.is_hidden() && !is_markdown(version)
}

fn note_ended(last_ended: &mut BTreeMap<FileId, (u64, VersionId)>, version: &Version) {
    if !version.is_current() && is_markdown(version) {
        let ended = (version.until_ms, version.id);
        last_ended.entry(version.file).and_modify(|last| *last = ended.max(*last)).or_insert(ended);
    }
}
