//! Uploads a backup's new chunks, commits it, and deletes the chunks that no backup needs.

use super::catalog::{Catalog, Row, hash_of};
use super::{
    Backups, CATALOG, CATALOG_COPY, CHUNKS, chunk_key, is_lost, read_catalog, unavailable,
};
use crate::backup::describe;
use crate::backup::manifest::{Entry, Hashing, Manifest};
use crate::backup::scratch::Scratch;
use crate::backup::store::{Draft, Store, Writing};
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::Bucket;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A file that grows uploads at most this much of its old contents again.
const CHUNK_BYTES: usize = 4 << 20;

/// These bound the parallel uploads. The bytes must fit into the S3 client's timeout.
const BATCH_CHUNKS_MAX: usize = 16;
const BATCH_BYTES_MAX: usize = 16 << 20;

/// After this many batches, a run checks that no later one has started.
const CHECK_INTERVAL_BATCHES: u64 = 16;

pub(in crate::backup) fn begin(dir: &Path, file: &Path) -> Result<Writing, ApiError> {
    begin_in(dir, Backups::open(file)?)
}

pub(super) fn begin_in(dir: &Path, backups: Backups) -> Result<Writing, ApiError> {
    let draft = BucketDraft::new(dir, backups)?;
    Ok((Box::new(draft.backups.clone()), Box::new(draft)))
}

struct BucketDraft {
    backups: Backups,
    host: PathBuf,
    scratch: Option<Scratch>,
    /// All chunks in the bucket, and those of the batch.
    stored: BTreeSet<String>,
    /// The chunks that need no upload, by hash.
    verified: BTreeMap<String, String>,
    /// What interrupted runs have uploaded, by hash.
    leftovers: BTreeMap<String, String>,
    /// The chunks of the current file, and its remaining bytes.
    chunks: Vec<String>,
    buffer: Vec<u8>,
    batch: Vec<Upload>,
    batches: u64,
}

struct Upload {
    key: String,
    bytes: Vec<u8>,
    is_leftover: bool,
}

impl BucketDraft {
    fn new(dir: &Path, mut backups: Backups) -> Result<Self, ApiError> {
        let mut catalog = backups.catalog.clone();
        if backups.version.is_none() {
            let (bucket, url) = (&backups.bucket, &backups.url);
            let chunks = bucket.list(CHUNKS).map_err(|it| unavailable(url, &it))?;
            chunks.iter().for_each(|chunk| catalog.skip_run_of(&chunk.name));
            // A damaged object has no version that a conditional write could name.
            bucket.delete(vec![CATALOG.to_owned()]).map_err(|it| unavailable(url, &it))?;
        }
        catalog.start_run();
        replace_catalog(&mut backups, catalog)?;
        let listed = backups.bucket.list(CHUNKS).map_err(|it| unavailable(&backups.url, &it))?;
        let stored: BTreeSet<_> = listed.into_iter().map(|chunk| chunk.name).collect();
        let leftovers = stored.iter().filter(|chunk| backups.catalog.is_uncommitted(chunk));
        Ok(Self {
            leftovers: leftovers.map(|it| by_hash(it)).collect(),
            backups,
            host: dir.to_owned(),
            scratch: None,
            stored,
            verified: BTreeMap::new(),
            chunks: Vec::new(),
            buffer: Vec::new(),
            batch: Vec::new(),
            batches: 0,
        })
    }

    fn end_chunk(&mut self) -> Result<(), ApiError> {
        let bytes = std::mem::take(&mut self.buffer);
        let name = self.backups.catalog.chunk_name(&bytes);
        if let Some(known) = self.verified.get(hash_of(&name)) {
            self.chunks.push(known.clone());
            return Ok(());
        }
        let leftover = self.leftovers.remove(hash_of(&name));
        let (is_leftover, name) = (leftover.is_some(), leftover.unwrap_or(name));
        self.batch.push(Upload { key: chunk_key(&name), bytes, is_leftover });
        self.verified.extend([by_hash(&name)]);
        self.stored.insert(name.clone());
        self.chunks.push(name);
        let bytes: usize = self.batch.iter().map(|upload| upload.bytes.len()).sum();
        match self.batch.len() >= BATCH_CHUNKS_MAX || bytes >= BATCH_BYTES_MAX {
            true => self.upload_batch(),
            false => Ok(()),
        }
    }

    fn upload_batch(&mut self) -> Result<(), ApiError> {
        let (Backups { bucket, url, version, .. }, batch) = (&self.backups, &self.batch);
        let uploaded = std::thread::scope(|scope| {
            let threads: Vec<_> = batch.iter().map(|it| scope.spawn(|| it.run(bucket))).collect();
            threads.into_iter().try_for_each(|it| it.join().expect("an upload does not panic"))
        });
        uploaded.map_err(|it| unavailable(url, &it))?;
        self.batch.clear();
        self.batches += 1;
        if self.batches.is_multiple_of(CHECK_INTERVAL_BATCHES) {
            let current = bucket.get(CATALOG).map_err(|it| unavailable(url, &it))?;
            current
                .filter(|it| Some(&it.version) == version.as_ref())
                .ok_or_else(|| superseded(url))?;
        }
        Ok(())
    }

    /// Makes the copy of the catalog at least as new as this run's commit.
    fn copy_catalog(&self) -> Result<(), ApiError> {
        let Backups { bucket, url, catalog, .. } = &self.backups;
        let bytes = catalog.to_bytes();
        let is_written = match read_catalog(bucket, url, CATALOG_COPY) {
            Ok((copy, _)) if copy.committed() > catalog.committed() => Ok(false),
            Ok((_, version)) => {
                bucket.put_if(CATALOG_COPY, Some(&version), &bytes).map(|it| it.is_some())
            }
            Err(error) if is_lost(&error) => bucket.put(CATALOG_COPY, &bytes).map(|()| true),
            Err(error) => return Err(error),
        };
        is_written.map_err(|it| unavailable(url, &it))?.then_some(()).ok_or_else(|| superseded(url))
    }

    /// Deletes those of `garbage` that none of the `older` backups refers to.
    fn sweep(&self, mut garbage: BTreeSet<String>, older: &[Row]) -> Result<(), ApiError> {
        for row in older {
            let manifest = self.backups.manifest(&row.name)?;
            manifest.chunks().chain(&row.manifest.chunks).for_each(|it| _ = garbage.remove(it));
        }
        let garbage = garbage.iter().filter(|chunk| self.backups.catalog.may_delete(chunk));
        let deleted = self.backups.bucket.delete(garbage.map(|it| chunk_key(it)).collect());
        deleted.map_err(|it| unavailable(&self.backups.url, &it))
    }
}

impl Draft for BucketDraft {
    fn scratch(&mut self) -> Result<PathBuf, ApiError> {
        Ok(self.scratch.insert(Scratch::new(&self.host)?).path())
    }

    fn offer(&mut self, earlier: &Manifest) {
        self.verified
            .extend(earlier.chunks().filter(|it| self.stored.contains(*it)).map(|it| by_hash(it)));
    }

    fn reuse(&mut self, _: &str, _: &str, entry: &Entry) -> Result<bool, ApiError> {
        Ok(entry.chunks.iter().all(|chunk| self.stored.contains(chunk)))
    }

    fn begin(&mut self, _: &str, _: u64) -> Result<(), ApiError> {
        self.chunks.clear();
        self.buffer.clear();
        Ok(())
    }

    fn write(&mut self, mut bytes: &[u8]) -> Result<(), ApiError> {
        while !bytes.is_empty() {
            let (first, rest) = bytes.split_at(bytes.len().min(CHUNK_BYTES - self.buffer.len()));
            self.buffer.extend_from_slice(first);
            bytes = rest;
            if self.buffer.len() == CHUNK_BYTES {
                self.end_chunk()?;
            }
        }
        Ok(())
    }

    fn end(&mut self, entry: &mut Entry) -> Result<(), ApiError> {
        if !self.buffer.is_empty() {
            self.end_chunk()?;
        }
        entry.chunks = std::mem::take(&mut self.chunks);
        Ok(())
    }

    /// The sweep deletes its chunks.
    fn remove(&mut self, _: &str) -> Result<(), ApiError> {
        Ok(())
    }

    fn commit(
        &mut self,
        name: &str,
        manifest: &Manifest,
        expired: &[String],
    ) -> Result<Option<String>, ApiError> {
        let (bytes, mut sink) = (manifest.to_bytes(), io::sink());
        let mut hashing = Hashing::new(&mut sink);
        hashing.write_all(&bytes).expect("a sink does not fail");
        let mut entry = hashing.entry();
        self.begin(name, entry.bytes)?;
        self.write(&bytes)?;
        self.end(&mut entry)?;
        self.upload_batch()?;

        let (mut catalog, mut garbage) = (self.backups.catalog.clone(), self.stored.clone());
        manifest.chunks().chain(&entry.chunks).for_each(|chunk| _ = garbage.remove(chunk));
        let mut older = catalog.rows().to_vec();
        older.retain(|row| !expired.contains(&row.name));
        if expired.is_empty() {
            // No older backup refers to these, so their manifests need not be read.
            garbage.retain(|chunk| catalog.is_uncommitted(chunk));
            older.clear();
        }
        let host = manifest.host().unwrap_or_default().to_owned();
        catalog.commit_run(Row { name: name.to_owned(), host, manifest: entry }, expired);
        replace_catalog(&mut self.backups, catalog)?;
        // Before the sweep, so that the copy never lists a backup whose chunks are deleted.
        if let Err(error) = self.copy_catalog() {
            let cause = describe(&error);
            return Ok(Some(format!("the catalog was not copied, and no chunk deleted: {cause}")));
        }
        let warning = |error| format!("unused chunks were not deleted: {}", describe(&error));
        Ok(self.sweep(garbage, &older).err().map(warning))
    }
}

impl Upload {
    /// Leaves the object in the bucket, and reads it back.
    fn run(&self, bucket: &Bucket) -> io::Result<()> {
        let is_stored =
            || bucket.get(&self.key).map(|it| it.is_some_and(|it| it.bytes == self.bytes));
        if self.is_leftover && is_stored().unwrap_or(false) {
            return Ok(());
        }
        bucket.put(&self.key, &self.bytes)?;
        let lost = || io::Error::other(format!("the server did not keep {}", self.key));
        is_stored()?.then_some(()).ok_or_else(lost)
    }
}

fn replace_catalog(backups: &mut Backups, catalog: Catalog) -> Result<(), ApiError> {
    let written = backups.bucket.put_if(CATALOG, backups.version.as_ref(), &catalog.to_bytes());
    let written = written.map_err(|it| unavailable(&backups.url, &it))?;
    backups.version = Some(written.ok_or_else(|| superseded(&backups.url))?);
    backups.catalog = catalog;
    Ok(())
}

fn by_hash(chunk: &str) -> (String, String) {
    (hash_of(chunk).to_owned(), chunk.to_owned())
}

fn superseded(url: &str) -> ApiError {
    ApiError::new(Problem::ABORTED, format!("another backup to {url} has taken over from this one"))
}
