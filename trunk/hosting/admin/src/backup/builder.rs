//! Assembles a backup, and decides which files it shares with earlier ones.

use super::manifest::{Entry, Hashing, Manifest, Stamp, Unreadable, tenant_of};
use super::sections::SectionCheck;
use super::store::{Draft, Earlier, History};
use super::{Progress, describe};
use rhizome_api::ApiError;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

/// Writes the contents of a source's file.
pub(super) type Contents<'a> = &'a mut dyn FnMut(&mut dyn Write) -> io::Result<()>;

/// An [`ApiError`] from its methods is a failure of the destination, and ends the backup.
pub(super) struct Builder<'a> {
    draft: &'a mut dyn Draft,
    previous: Option<&'a Earlier>,
    manifest: Manifest,
    /// What is still in the draft after a discard. The next attempt takes what has not changed.
    discarded_files: BTreeMap<String, Entry>,
    discarded_folders: BTreeSet<String>,
    /// The tenants whose list of copies is unreadable.
    unlisted: BTreeSet<String>,
    added_bytes: u64,
    copied_bytes: u64,
    progress: Progress<'a>,
}

impl<'a> Builder<'a> {
    pub(super) fn new(
        draft: &'a mut dyn Draft,
        previous: Option<&'a Earlier>,
        now_ms: u64,
        progress: Progress<'a>,
    ) -> Self {
        previous.into_iter().for_each(|previous| draft.offer(&previous.manifest));
        Self {
            draft,
            previous,
            manifest: Manifest::new(now_ms),
            discarded_files: BTreeMap::new(),
            discarded_folders: BTreeSet::new(),
            unlisted: BTreeSet::new(),
            added_bytes: 0,
            copied_bytes: 0,
            progress,
        }
    }

    pub(super) const fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Never decreases.
    pub(super) const fn added_bytes(&self) -> u64 {
        self.added_bytes
    }

    /// Also adds the folders above it.
    pub(super) fn add_folder(&mut self, name: &str) {
        if self.manifest.folders.insert(name.to_owned())
            && let Some((parent, _)) = name.rsplit_once('/')
        {
            self.add_folder(parent);
        }
    }

    /// Adds a file of about `bytes`, and reads it only if its stamp is new. The inner error is the
    /// source's.
    pub(super) fn add_file(
        &mut self,
        name: &str,
        bytes: u64,
        stamp: Option<Stamp>,
        contents: Contents<'_>,
    ) -> Result<io::Result<()>, ApiError> {
        if stamp.as_ref().map_or(Ok(false), |stamp| self.reuse_file(name, stamp))? {
            return Ok(Ok(()));
        }
        self.forget(name)?;
        self.draft.begin(name, bytes)?;
        let mut writer = DraftWriter { draft: &mut *self.draft, failure: None };
        let mut hashing = Hashing::new(&mut writer);
        let mut check = SectionCheck::new(name, &mut hashing);
        let (read, is_corrupt) = (contents(&mut check), check.is_corrupt());
        let mut entry = hashing.entry();
        writer.failure.map_or(Ok(()), Err)?;
        if read.is_err() {
            return self.draft.remove(name).map(|()| read);
        }
        (entry.stamp, entry.is_corrupt) = (stamp, is_corrupt);
        self.draft.end(&mut entry)?;
        self.copied_bytes += entry.bytes;
        self.insert(name, entry);
        Ok(Ok(()))
    }

    pub(super) fn add_bytes(
        &mut self,
        name: &str,
        bytes: &[u8],
        stamp: Option<Stamp>,
    ) -> Result<(), ApiError> {
        let added = self.add_file(name, bytes.len() as u64, stamp, &mut |to| to.write_all(bytes));
        added.map(|read| read.expect("only the destination can fail"))
    }

    /// Adds a file if there is a copy with this stamp.
    pub(super) fn reuse_file(&mut self, name: &str, stamp: &Stamp) -> Result<bool, ApiError> {
        let is_current = |entry: &Entry| entry.stamp.as_ref() == Some(stamp);
        if self.discarded_files.get(name).is_some_and(is_current)
            && let Some(entry) = self.discarded_files.remove(name)
        {
            self.insert(name, entry);
            return Ok(true);
        }
        let Some(previous) = self.previous else { return Ok(false) };
        let entry = previous.manifest.files.get(name).filter(|entry| is_current(entry));
        entry.map_or(Ok(false), |entry| self.take_file(previous, name, entry))
    }

    /// Adds a whole folder if the previous backup has it with this stamp.
    pub(super) fn reuse_folder(&mut self, name: &str, stamp: &Stamp) -> Result<bool, ApiError> {
        let previous = self.previous.filter(|it| it.manifest.stamps.get(name) == Some(stamp));
        previous.map_or(Ok(false), |previous| self.take_folder(previous, name))
    }

    pub(super) fn stamp_folder(&mut self, name: &str, stamp: Stamp) {
        self.manifest.stamps.insert(name.to_owned(), stamp);
    }

    /// Takes a folder out of the backup.
    pub(super) fn discard(&mut self, folder: &str) {
        let files: Vec<_> = self.manifest.files_in(folder).map(|(name, _)| name.clone()).collect();
        let entries = files.iter().filter_map(|name| self.manifest.files.remove_entry(name));
        self.discarded_files.extend(entries);
        for name in self.manifest.folders_in(folder).cloned().collect::<Vec<_>>() {
            self.manifest.folders.remove(&name);
            self.discarded_folders.insert(name);
        }
        self.discarded_folders.insert(folder.to_owned());
        self.manifest.stamps.remove(folder);
    }

    /// Discards an identity's folder, and records why.
    pub(super) fn give_up(&mut self, folder: &str, error: &ApiError) {
        self.discard(folder);
        self.manifest.unreadable.push(Unreadable {
            tenant: tenant_of(folder).unwrap_or(folder).to_owned(),
            folder: folder.to_owned(),
            error: describe(error),
            copy_ms: None,
        });
    }

    /// Gives up all copies of a tenant, current and removed, because it is unknown which exist.
    pub(super) fn give_up_tenant(&mut self, id: &str, error: &ApiError) {
        self.give_up(&format!("identities/{id}"), error);
        self.unlisted.insert(id.to_owned());
    }

    pub(super) fn has_given_up(&self, folder: &str) -> bool {
        self.manifest.unreadable.iter().any(|it| it.folder == folder)
    }

    /// Adds the last copy of each unreadable tenant, so that it outlives the earlier backups.
    /// Returns false if they must stay, because such a copy may be in them and was not added.
    pub(super) fn add_last_copies(&mut self, history: &History<'_>) -> Result<bool, ApiError> {
        let mut wanted: BTreeSet<usize> = (0..self.manifest.unreadable.len()).collect();
        let (mut at_risk, mut names) = (BTreeSet::new(), history.names());
        while !wanted.is_empty()
            && let Some(name) = names.next()
        {
            let Some(earlier) = history.read(name)? else {
                at_risk.extend(wanted.iter().copied());
                continue;
            };
            for at in wanted.clone() {
                let lost = self.manifest.unreadable[at].clone();
                let then = earlier.manifest.unreadable.iter().find(|it| it.tenant == lost.tenant);
                match self.take_tenant(history, &earlier, &lost)? {
                    Some(true) => {
                        let copy_ms = then.and_then(|it| it.copy_ms);
                        self.manifest.unreadable[at].copy_ms =
                            copy_ms.or(Some(earlier.manifest.created_ms));
                        at_risk.remove(&at);
                        wanted.remove(&at);
                    }
                    Some(false) => drop(at_risk.insert(at)),
                    // It was not a tenant yet.
                    None if then.is_none() => drop(wanted.remove(&at)),
                    None => {}
                }
            }
        }
        Ok(at_risk.is_empty())
    }

    /// Returns the manifest, and the size of the files that were read.
    pub(super) fn finish(self) -> Result<(Manifest, u64), ApiError> {
        let folders = self.discarded_folders.difference(&self.manifest.folders);
        self.discarded_files.keys().chain(folders).try_for_each(|name| self.draft.remove(name))?;
        Ok((self.manifest, self.copied_bytes))
    }

    /// `None` if `earlier` has no copy, and false if that is incomplete.
    fn take_tenant(
        &mut self,
        history: &History<'_>,
        earlier: &Earlier,
        lost: &Unreadable,
    ) -> Result<Option<bool>, ApiError> {
        let mut folders = earlier.manifest.folders_of(&lost.tenant);
        if folders.contains(&&lost.folder) && !self.unlisted.contains(&lost.tenant) {
            folders.retain(|folder| **folder == lost.folder);
        } else {
            // The tenant was removed or restored since, or its directory entry is unreadable.
            folders.retain(|folder| !self.manifest.folders.contains(*folder));
        }
        let mut is_complete = true;
        for folder in &folders {
            is_complete &= self.manifest.folders.contains(*folder)
                || self.is_usable(history, earlier, folder)?
                    && self.take_folder(earlier, folder)?;
        }
        Ok((!folders.is_empty()).then_some(is_complete))
    }

    /// Reads the files of a last copy, except those that the scrub left in the previous backup.
    fn is_usable(
        &self,
        history: &History<'_>,
        earlier: &Earlier,
        folder: &str,
    ) -> Result<bool, ApiError> {
        let scrubbed = self.previous.filter(|previous| previous.name == earlier.name);
        for (name, entry) in earlier.manifest.files_in(folder) {
            let is_trusted = scrubbed.is_some_and(|it| it.manifest.files.contains_key(name));
            if !is_trusted && !history.is_intact(&earlier.name, name, entry)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn take_folder(&mut self, earlier: &Earlier, folder: &str) -> Result<bool, ApiError> {
        earlier.manifest.folders_in(folder).for_each(|name| self.add_folder(name));
        for (name, entry) in earlier.manifest.files_in(folder) {
            if !self.take_file(earlier, name, entry)? {
                self.discard(folder);
                return Ok(false);
            }
        }
        if let Some(stamp) = earlier.manifest.stamps.get(folder) {
            self.stamp_folder(folder, stamp.clone());
        }
        Ok(true)
    }

    fn take_file(&mut self, from: &Earlier, name: &str, entry: &Entry) -> Result<bool, ApiError> {
        self.forget(name)?;
        let is_there = self.draft.reuse(&from.name, name, entry)?;
        if is_there {
            self.insert(name, entry.clone());
        }
        Ok(is_there)
    }

    /// Frees the name of a discarded file.
    fn forget(&mut self, name: &str) -> Result<(), ApiError> {
        self.discarded_files.remove(name).map_or(Ok(()), |_| self.draft.remove(name))
    }

    fn insert(&mut self, name: &str, entry: Entry) {
        if let Some((folder, _)) = name.rsplit_once('/') {
            self.add_folder(folder);
        }
        self.added_bytes += entry.bytes;
        self.manifest.files.insert(name.to_owned(), entry);
        (self.progress)("files backed up", self.manifest.files.len() as u64, self.added_bytes);
    }
}

/// Keeps a failure of the destination apart from those of the source.
struct DraftWriter<'a> {
    draft: &'a mut dyn Draft,
    failure: Option<ApiError>,
}

impl Write for DraftWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.draft.write(bytes).map(|()| bytes.len()).map_err(|error| {
            self.failure = Some(error);
            io::Error::other("the destination failed")
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
