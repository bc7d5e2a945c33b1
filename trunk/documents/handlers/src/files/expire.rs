//! Deletes the documents of ended versions. Garbage collection then frees their contents.
//! Each leaves a fingerprint, by which a join recognizes an old copy of its file.

use super::{FolderChange, Versions, Writer, change_folder, notes, stored_folder};
use crate::Rows;
use crate::write::Wait;
use rhizome_api::ApiError;
use rhizome_doc::Record;
use rhizome_files::{APP, ExpiredVersion, Version, VersionId};
use rhizome_log::Position;
use rhizome_request::walk::Walk;
use std::collections::{BTreeMap, BTreeSet};

/// Selects ended versions. The default selects all of them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expiry {
    /// Only those whose last change was confirmed at or before this position.
    pub confirmed_by: Option<Position>,
    /// Only those that ended before this time, by their writer's clock.
    pub ended_before_ms: Option<u64>,
    /// Only those of deleted files.
    pub only_trash: bool,
    /// Current versions too. Deleting them deletes the folder permanently.
    pub whole_folder: bool,
}

/// The versions that an [`Expiry`] has selected.
#[derive(Debug, Default)]
pub struct Expired {
    /// Also the documents that a concurrent write left behind after an earlier expiry.
    documents: Vec<VersionId>,
    versions: Vec<ExpiredVersion>,
    bytes: u64,
    whole_folder: bool,
}

impl Expiry {
    /// Selects among a folder's versions. It never selects an invalid one.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn select(self, versions: Versions<'_>) -> Result<Expired, ApiError> {
        let (mut expired, mut selected) = (Expired::default(), Vec::new());
        expired.whole_folder = self.whole_folder;
        let (mut existing, mut retained) = (BTreeSet::new(), BTreeSet::new());
        if self.only_trash {
            notes::each(versions, &mut |note| existing.extend([note.file]))?;
        }
        versions.replica().blocking(|| {
            let index = versions.replica().snapshot(Rows::Documents);
            let walk = Walk::new(&*index, APP, Some(&versions.folder().versions()), None);
            walk.each_record(|path, record| {
                let fields = record.value.as_deref().filter(|it| !Versions::is_remnant(it));
                match fields.map(|fields| Versions::decode(&path, fields)) {
                    Some(Ok(it)) if self.selects(&it, &record) => {
                        selected.push((ExpiredVersion::of(&it), it.file, it.sha256.0, it.size));
                    }
                    Some(Ok(version)) => {
                        existing.extend(version.is_current().then_some(version.file));
                        retained.insert(version.sha256.0);
                    }
                    None if record.value.is_some() || !record.conflicts.is_empty() => {
                        expired.documents.extend(path.id().parse::<VersionId>().ok());
                    }
                    Some(Err(_)) | None => {}
                }
                true
            })
        })?;
        let mut sizes = BTreeMap::new();
        for (version, file, hash, size) in selected {
            if self.only_trash && existing.contains(&file) {
                retained.insert(hash);
            } else {
                expired.documents.push(version.id);
                expired.versions.push(version);
                sizes.insert(hash, size);
            }
        }
        sizes.retain(|hash, _| !retained.contains(hash));
        expired.bytes = sizes.into_values().fold(0, u64::saturating_add);
        Ok(expired)
    }

    fn selects(self, version: &Version, record: &Record) -> bool {
        let is_confirmed = |by| record.pending == 0 && record.at.is_some_and(|at| at <= by);
        (self.whole_folder || !version.is_current())
            && self.confirmed_by.is_none_or(is_confirmed)
            && self.ended_before_ms.is_none_or(|ms| version.until_ms < ms)
    }
}

impl Expired {
    /// These versions, current or ended. The ids in `unused` first get a tombstone, although they
    /// never had a document.
    #[must_use]
    pub fn of(unused: &[VersionId], versions: &[Version]) -> Self {
        Self {
            documents: unused.iter().copied().chain(versions.iter().map(|it| it.id)).collect(),
            versions: versions.iter().map(ExpiredVersion::of).collect(),
            ..Self::default()
        }
    }

    /// The number of versions.
    #[must_use]
    pub const fn versions(&self) -> u64 {
        self.versions.len() as u64
    }

    /// The size of the contents that no other version of the folder has.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Writes the fingerprints, or marks the folder as permanently deleted, and then deletes the
    /// documents. Returns whether there were any.
    ///
    /// # Errors
    ///
    /// Fails if the replica refuses a write. Earlier batches stay deleted.
    pub async fn delete(&self, versions: Versions<'_>) -> Result<bool, ApiError> {
        let mut writer = Writer::new(versions, 0);
        if self.whole_folder {
            self.purge(versions).await?;
        } else {
            for records in self.versions.chunks(ExpiredVersion::PER_DOCUMENT_MAX) {
                writer.add_expired(records).await?;
            }
        }
        for id in &self.documents {
            writer.delete(*id).await?;
        }
        writer.finish(Wait::of(None, None)).await.map(|()| !self.documents.is_empty())
    }

    /// A pod that saw a tombstone without the flag would remove the file from its disk. So the flag
    /// precedes the tombstones in this device's log, even if another device has written it.
    async fn purge(&self, versions: Versions<'_>) -> Result<(), ApiError> {
        let (replica, id) = (versions.replica(), versions.folder());
        if self.documents.is_empty() && stored_folder(replica, id)?.is_none_or(|it| it.purged) {
            return Ok(());
        }
        change_folder(replica, id, FolderChange::Purge).await
    }
}

impl Versions<'_> {
    /// Visits the records of expired versions. It skips documents that it cannot decode.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each_expired(self, visit: &mut dyn FnMut(ExpiredVersion)) -> Result<(), ApiError> {
        self.replica().blocking(|| {
            let index = self.replica().snapshot(Rows::Documents);
            let collection = ExpiredVersion::collection(self.folder());
            Walk::new(&*index, APP, Some(&collection), None).each(|_, record| {
                let records = record.value.and_then(|it| ExpiredVersion::from_fields(&it).ok());
                records.into_iter().flatten().for_each(&mut *visit);
                true
            })
        })
    }
}
