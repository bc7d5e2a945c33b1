//! Moves contents between the disk and the store, hashing them on the way.

use crate::disk::{Disk, DiskError, Found, Source};
use crate::report::{Observer, Pause, Progress, Reason};
use crate::store::{Store, StoreError};
use rhizome_block::Sha256;
use rhizome_files::{BlobRef, Digest, Kind, RelPath, Version};
use std::io::{self, Read};

/// Why one file's transfer did not finish.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The local file changed.
    Changed,
    /// The observer cancelled the round.
    Cancelled,
    /// This file cannot be transferred now.
    Skip(Reason),
    /// No file can.
    Pause(Pause),
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Content(why) => Self::Skip(Reason::Content(why)),
            StoreError::Full => Self::Skip(Reason::Full),
            StoreError::Unavailable(why) => Self::Pause(Pause::Store(why)),
        }
    }
}

/// A local file to read.
#[derive(Clone, Copy)]
pub(crate) struct LocalFile<'a> {
    pub source: Source<'a>,
    pub path: &'a RelPath,
    pub found: Found,
}

impl<'a> LocalFile<'a> {
    pub fn at(path: &'a RelPath, found: Found) -> Self {
        Self { source: Source::Path(path), path, found }
    }

    /// Hashes the file.
    pub fn hash(self, disk: &mut dyn Disk, observer: &mut dyn Observer) -> Result<Digest, Failure> {
        Ok(self.read(disk, observer, |_| Ok(None))?.0)
    }

    /// Hashes the file and stores its contents.
    pub fn upload(
        self,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
    ) -> Result<(Digest, Option<BlobRef>), Failure> {
        let size = self.found.stamp.size;
        self.read(disk, observer, |reader| match self.source {
            _ if size == 0 => Ok(None),
            Source::Path(path) => store.write_file(path, size, reader).map(Some),
            Source::Displaced(_) => store.write(self.path, size, reader).map(Some),
        })
    }

    /// Asks the store whether it would merge this file into the note at its path.
    pub fn would_merge(
        self,
        disk: &mut dyn Disk,
        store: &mut dyn Store,
        observer: &mut dyn Observer,
    ) -> Result<bool, Failure> {
        let (mtime_ms, mut merges) = (self.found.stamp.mtime_ns.div_euclid(1_000_000), false);
        self.read(disk, observer, |reader| {
            merges = store.would_merge(self.path, mtime_ms, reader)?;
            Ok(None)
        })?;
        Ok(merges)
    }

    fn read(
        self,
        disk: &mut dyn Disk,
        observer: &mut dyn Observer,
        mut sink: impl FnMut(&mut dyn Read) -> Result<Option<BlobRef>, StoreError>,
    ) -> Result<(Digest, Option<BlobRef>), Failure> {
        if self.found.kind == Kind::Directory {
            return Ok((Digest::of(b""), None));
        }
        let mut result = Err(Failure::Changed);
        let outcome = disk.read(self.source, self.found.stamp, &mut |inner| {
            let mut reader = Checked::new(inner, self.path, self.found.stamp.size, None, observer);
            let stored = sink(&mut reader);
            result = reader.finish(stored.map_err(Failure::from));
        });
        match outcome {
            Ok(()) => result,
            Err(DiskError::Changed) => Err(Failure::Changed),
            Err(error) => Err(Failure::Skip(Reason::Unreadable(error.to_string()))),
        }
    }
}

/// Passes a version's contents to `sink`, through a reader that fails unless they match its hash.
pub(crate) fn download<T>(
    store: &mut dyn Store,
    observer: &mut dyn Observer,
    version: &Version,
    sink: impl FnOnce(&mut dyn Read) -> Result<T, Failure>,
) -> Result<T, Failure> {
    if !is_available(store, version)? {
        return Err(Failure::Skip(Reason::ContentMissing));
    }
    let mut inner = if version.size == 0 { Box::new(io::empty()) } else { store.read(version)? };
    let expected = Some(version.sha256);
    let mut reader = Checked::new(&mut *inner, &version.path, version.size, expected, observer);
    let result = sink(&mut reader);
    Ok(reader.finish(result)?.1)
}

/// Reads a version's contents into memory. They count as damaged if they are too large to merge.
pub(crate) fn read_all(
    store: &mut dyn Store,
    observer: &mut dyn Observer,
    version: &Version,
) -> Result<Vec<u8>, Failure> {
    if version.size > crate::MERGE_BYTES_MAX {
        return Err(Failure::Skip(Reason::Content("they are too large".into())));
    }
    download(store, observer, version, |reader| {
        let mut bytes = Vec::new();
        let result = reader.read_to_end(&mut bytes).map(|_| bytes);
        result.map_err(|error| Failure::Skip(Reason::Content(error.to_string())))
    })
}

/// Whether a version's contents are on this device.
pub(crate) fn is_available(store: &mut dyn Store, version: &Version) -> Result<bool, StoreError> {
    Ok(version.size == 0 || store.has_content(version)?)
}

/// Hashes what it reads, checks its length, reports progress and stops when cancelled.
struct Checked<'a> {
    inner: &'a mut dyn Read,
    path: &'a RelPath,
    remaining: u64,
    /// The hash of incoming contents. `None` for a local file.
    expected: Option<Digest>,
    observer: &'a mut dyn Observer,
    hasher: Sha256,
    failure: Option<Failure>,
}

impl<'a> Checked<'a> {
    fn new(
        inner: &'a mut dyn Read,
        path: &'a RelPath,
        size: u64,
        expected: Option<Digest>,
        observer: &'a mut dyn Observer,
    ) -> Self {
        let hasher = Sha256::default();
        Self { inner, path, remaining: size, expected, observer, hasher, failure: None }
    }

    /// Reads the rest, and returns the hash with the consumer's result. A failure of the source
    /// takes precedence, because it also fails the consumer.
    fn finish<T>(mut self, result: Result<T, Failure>) -> Result<(Digest, T), Failure> {
        if result.is_ok() {
            // The reader records its own errors.
            let _ = io::copy(&mut self, &mut io::sink());
        }
        match self.failure {
            Some(failure) => Err(failure),
            None => Ok((Digest(self.hasher.finalize()), result?)),
        }
    }

    fn accept(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        let count = bytes.len() as u64;
        self.hasher.update(bytes);
        let hash = || Digest(self.hasher.clone().finalize());
        let is_wrong = match count {
            0 => self.remaining > 0 || self.expected.is_some_and(|expected| expected != hash()),
            _ => count > self.remaining,
        };
        match self.expected {
            None if is_wrong => return Err(Failure::Changed),
            Some(_) if is_wrong => {
                return Err(Failure::Skip(Reason::Content("they do not match their hash".into())));
            }
            None => self.observer.progress(Progress::Reading(self.path, count)),
            Some(_) => self.observer.progress(Progress::Writing(self.path, count)),
        }
        self.remaining -= count;
        if self.observer.is_cancelled() { Err(Failure::Cancelled) } else { Ok(()) }
    }
}

impl Read for Checked<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        if self.failure.is_none() {
            let reason = if self.expected.is_some() { Reason::Content } else { Reason::Unreadable };
            let result = match self.inner.read(buffer) {
                Ok(count) => self.accept(&buffer[..count]).map(|()| count),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => return Err(error),
                Err(error) => Err(Failure::Skip(reason(error.to_string()))),
            };
            match result {
                Ok(count) => return Ok(count),
                Err(failure) => self.failure = Some(failure),
            }
        }
        Err(io::Error::other("the transfer was interrupted"))
    }
}
