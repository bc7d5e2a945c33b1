//! Decides what happens to a joining file that equals no current or ended version at its path.
//!
//! It may equal an expired version. Earlier releases expire without fingerprints, so a file that
//! matches none may still be older than the current file. Saving it at that path would let a random
//! id choose which of the two keeps the name.

use crate::config::Config;
use crate::content::{Failure, LocalFile};
use crate::disk::Disk;
use crate::heads::{Heads, Summary};
use crate::notes::may_be_note;
use crate::paged::take;
use crate::plan::Trees;
use crate::report::Observer;
use crate::scope::IGNORE_FILE;
use crate::store::{Lookup, Store, StoreError};
use rhizome_files::{Digest, FileId, Fingerprint, Kind, VersionId};

/// What to do with the joining file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Collision {
    /// Save it at its path, where it becomes one file with the current one.
    Merge,
    /// Give it a conflict name before it is saved.
    Rename,
    /// It is empty, so the current file replaces it.
    Replace,
}

impl Collision {
    /// `None` unless two files want the path. Ignore rules do not collide, because they are united.
    pub fn of(
        file: LocalFile<'_>,
        heads: &Heads,
        config: &Config,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
    ) -> Result<Option<Self>, Failure> {
        let LocalFile { path, found, .. } = file;
        let current = heads.at(path.as_str());
        if found.kind == Kind::Directory
            || path.as_str() == IGNORE_FILE
            || current.iter().all(Summary::is_directory)
        {
            return Ok(None);
        }
        if found.kind == Kind::File && found.stamp.size == 0 {
            return Ok(Some(Self::Replace));
        }
        if let [head] = &current[..]
            && is_placeholder(head, store)?
        {
            return Ok(Some(Self::Merge));
        }
        let is_note =
            config.notes && found.kind == Kind::File && may_be_note(path, found.stamp.size);
        let merges = is_note && file.would_merge(disk, store, observer)?;
        Ok(Some(if merges { Self::Merge } else { Self::Rename }))
    }
}

impl Trees {
    /// If a joining file equals an expired version, lists that among the ended ones at its path.
    pub fn recall_expired(
        &mut self,
        file: LocalFile<'_>,
        sha256: Digest,
        store: &mut dyn Store,
    ) -> Result<(), StoreError> {
        let (path, kind) = (file.path, file.found.kind);
        let fingerprint = Fingerprint::of(path, kind, sha256);
        // Without its tombstone, the version would count as vanished, and be saved again.
        if let Some(id) =
            self.expired.get(fingerprint.as_bytes(), |mut id| VersionId(take(&mut id)))
            && self.stale(path, kind, sha256).is_none()
            && store.lookup(id)? == Lookup::Expired
        {
            // Its file is unknown, so a file that was moved counts as deleted.
            let version = Summary { id, file: FileId(id.0), kind, sha256, executable: false };
            self.ended.insert(path, version);
        }
        Ok(())
    }
}

/// Whether a file was created empty and has not changed. A file that a user emptied is newer than a
/// copy of its contents.
fn is_placeholder(head: &Summary, store: &mut dyn Store) -> Result<bool, StoreError> {
    Ok(head.holds(Kind::File, Digest::of(b""))
        && matches!(store.lookup(head.id)?, Lookup::Found(it) if it.parents.is_empty()))
}
