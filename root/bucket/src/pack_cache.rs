//! A node's cache of the chunks of block packs, for all its volumes.
//!
//! A file holds one chunk as the bucket stores it. Objects never change, and every read
//! authenticates the chunk, so the files need no sync and stay valid after a crash or a takeover.

use crate::lock;
use lru::LruCache;
use rhizome_store::{free_bytes, has_room_for};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fs, io};

/// The cache leaves this much of the disk to journals and the index, and half of the rest. A host
/// with under 64 MiB free counts as full.
const RESERVE_BYTES: u64 = 128 << 20;

/// A smaller file counts as this size, which bounds the number of files.
const FILE_BYTES_MIN: u64 = 64 << 10;

/// Decrypted chunks in memory. The store reads a chunk many times in a row.
const RECENT_CHUNKS: NonZeroUsize = NonZeroUsize::new(32).expect("it is not zero");

/// Evicts the least recently used chunks. A failure of the disk only causes misses.
pub struct PackCache {
    /// A folder on the same disk.
    dir: PathBuf,
    bytes_max: u64,
    files: Mutex<Files>,
    recent: Mutex<LruCache<PathBuf, Arc<Vec<u8>>>>,
}

struct Files {
    sizes: LruCache<PathBuf, u64>,
    bytes: u64,
}

impl Files {
    fn add(&mut self, path: PathBuf, bytes: u64) {
        let bytes = bytes.max(FILE_BYTES_MIN);
        self.bytes = self.bytes + bytes - self.sizes.put(path, bytes).unwrap_or(0);
    }
}

impl PackCache {
    /// Adopts the chunks in `folders`, which are on the disk of `dir`.
    pub fn open(dir: &Path, bytes_max: u64, folders: &[PathBuf]) -> Self {
        let dated = |file: fs::DirEntry| {
            let metadata = file.metadata().ok()?;
            Some((metadata.modified().ok(), file.path(), metadata.len()))
        };
        let mut found: Vec<_> = folders.iter().flat_map(|it| list(it)).filter_map(dated).collect();
        found.sort_unstable();
        let mut files = Files { sizes: LruCache::unbounded(), bytes: 0 };
        found.into_iter().for_each(|(_, path, bytes)| files.add(path, bytes));
        let (dir, recent) = (dir.to_owned(), LruCache::new(RECENT_CHUNKS).into());
        let cache = Self { dir, bytes_max, files: files.into(), recent };
        cache.trim();
        cache
    }

    /// The size of the cached chunks.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        lock(&self.files).bytes
    }

    /// Gives space back if other files have filled the disk.
    pub fn trim(&self) {
        self.evict_to(self.limit(0));
    }

    /// Deletes the chunks in `folder`.
    pub fn clear(&self, folder: &Path) {
        self.retain(folder, &|_| false);
    }

    /// Deletes the chunks in `folder`, except those with a wanted file name.
    pub(crate) fn retain(&self, folder: &Path, is_wanted: &dyn Fn(&str) -> bool) {
        let unwanted = list(folder).filter(|file| !is_wanted(&file.file_name().to_string_lossy()));
        unwanted.for_each(|file| self.remove(&file.path()));
    }

    /// Frees space for a journal of this size. Evicts nothing if that cannot succeed.
    pub(crate) fn make_room(&self, bytes: u64) -> io::Result<()> {
        if !has_room_for(&self.dir, bytes.saturating_sub(self.bytes()))? {
            let [needed, free] = [bytes, free_bytes(&self.dir)?].map(|it| it.div_ceil(1 << 20));
            let what = format!("the journal needs {needed} MiB, and the node has {free} MiB free");
            return Err(io::Error::new(io::ErrorKind::StorageFull, what));
        }
        self.evict_to(self.limit(bytes));
        Ok(())
    }

    pub(crate) fn read(&self, path: &Path) -> Option<Vec<u8>> {
        lock(&self.files).sizes.get(path)?;
        fs::read(path).ok()
    }

    pub(crate) fn write(&self, path: &Path, stored: &[u8]) {
        let bytes = stored.len() as u64;
        let Some(limit) = self.limit(0).checked_sub(bytes.max(FILE_BYTES_MIN)) else { return };
        self.evict_to(limit);
        // Not its parents: the tenant may have been deleted. The write reports a failure.
        let _ = path.parent().map(fs::create_dir);
        match fs::write(path, stored) {
            Ok(()) => lock(&self.files).add(path.to_owned(), bytes),
            Err(error) => {
                tracing::debug!(%error, "cannot cache a chunk");
                self.remove(path);
            }
        }
    }

    pub(crate) fn remove(&self, path: &Path) {
        lock(&self.recent).pop(path);
        let mut files = lock(&self.files);
        files.bytes -= files.sizes.pop(path).unwrap_or(0);
        drop(files);
        delete(path);
    }

    pub(crate) fn recent(&self, path: &Path) -> Option<Arc<Vec<u8>>> {
        lock(&self.recent).get(path).cloned()
    }

    pub(crate) fn remember(&self, path: PathBuf, plain: Vec<u8>) -> Arc<Vec<u8>> {
        let plain = Arc::new(plain);
        lock(&self.recent).put(path, Arc::clone(&plain));
        plain
    }

    /// The size that the cache may have once other files have grown by `growth`.
    fn limit(&self, growth: u64) -> u64 {
        let available = free_bytes(&self.dir).unwrap_or(0) + self.bytes();
        self.bytes_max.min(available.saturating_sub(RESERVE_BYTES + growth) / 2)
    }

    fn evict_to(&self, bytes_max: u64) {
        let (mut files, mut evicted) = (lock(&self.files), Vec::new());
        while files.bytes > bytes_max
            && let Some((path, bytes)) = files.sizes.pop_lru()
        {
            files.bytes -= bytes;
            evicted.push(path);
        }
        metrics::gauge!("rhizome_pack_cache_bytes").set(files.bytes as f64);
        drop(files);
        evicted.iter().for_each(|path| delete(path));
    }
}

fn list(folder: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}

fn delete(path: &Path) {
    if let Err(error) = fs::remove_file(path)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, "cannot delete a cached chunk");
    }
}
