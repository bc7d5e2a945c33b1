//! Reads single files of a volume without claiming it, so that the owner can keep working.

use super::{Ownership, Volume};
use crate::manifest::Extent;
use crate::{Bucket, encode};
use std::io::{self, ErrorKind, Write};

/// One state of a volume. Its files stay readable at least until the owner packs.
pub struct VolumeState {
    replayed: Ownership,
    /// The base of the stored head.
    base: u64,
}

/// A file of a [`VolumeState`].
pub struct VolumeFile {
    /// Its name.
    pub name: String,
    /// Its length.
    pub bytes: u64,
    /// Files with equal stamps have equal contents.
    pub stamp: [u8; 32],
}

impl VolumeState {
    /// A value that changes with every commit to the volume in `folder`. Downloads no log entry.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable or the volume does not exist.
    pub fn stamp(bucket: &Bucket, folder: &str) -> io::Result<[u8; 32]> {
        // The log first: packing replaces the head before it deletes an entry.
        let log = bucket.list(&format!("{folder}/log"))?;
        let log: Vec<_> = log.into_iter().map(|entry| (entry.name, entry.tag)).collect();
        let head = Ownership::read(bucket, folder)?.version.0;
        Ok(blake3::hash(&encode(&(folder, head, log))).into())
    }

    /// Reads a state that includes all commits before this call.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable, or the volume is corrupt.
    pub fn read(bucket: &Bucket, folder: &str) -> io::Result<Self> {
        Volume::with_state(bucket, folder, &|replayed, base| Ok(Self { replayed, base }))
    }

    /// Whether the owner has packed since, which may explain why a file is unreadable.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable.
    pub fn was_packed(&self) -> io::Result<bool> {
        Ok(Ownership::read(&self.replayed.bucket, &self.replayed.folder)?.head.base != self.base)
    }

    /// The files, in ascending order.
    pub fn files(&self) -> impl Iterator<Item = VolumeFile> {
        self.replayed.head.files.0.iter().map(|(name, extents)| VolumeFile {
            name: name.clone(),
            bytes: extents.iter().map(Extent::len).sum(),
            // Packs never change, and their names are unique.
            stamp: blake3::hash(&encode(extents)).into(),
        })
    }

    /// Downloads a file.
    ///
    /// # Errors
    ///
    /// Fails if there is no such file, if `target` or the bucket fails, or if a pack is corrupt.
    pub fn copy(&self, name: &str, target: &mut dyn Write) -> io::Result<()> {
        let extents = self.replayed.head.files.0.get(name).ok_or(ErrorKind::NotFound)?;
        self.replayed.read_extents(extents, &mut |bytes| target.write_all(bytes))
    }
}
