//! A [`Disk`] whose durable state is a volume. Reads come from a complete local cache.

use crate::bucket::blocking;
use crate::envelope::corrupt;
use crate::manifest::{Extent, Operation};
use crate::volume::{Position, fenced};
use crate::{Volume, lock};
use rhizome_rate::TokenBucket;
use rhizome_store::Disk;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// A larger append is uploaded as a pack, so that packing need not copy it.
const INLINE_BYTES_MAX: usize = 256 << 10;

/// Unsynced appends beyond this are committed early, to bound memory.
const PENDING_BYTES_MAX: usize = 1 << 20;

/// Requests cost money, so small commits are limited to ten a second after a burst of 1,000.
/// The store batches the writes that arrive meanwhile.
const COMMITS_PER_S: u64 = 10;
const COMMITS_BURST: u64 = 1000;
const SMALL_COMMIT_BYTES: usize = 64 << 10;

/// Describes a cache that was closed cleanly, so that it can be reused without a download.
#[derive(Deserialize, Serialize)]
pub struct CacheStamp {
    position: Position,
    lengths: BTreeMap<String, u64>,
}

/// A disk on which a sync is one conditional PUT. The cache is synced only by [`Self::close`].
pub struct ObjectDisk {
    volume: Arc<Volume>,
    cache: Arc<dyn Disk>,
    /// The file lengths of a reused cache.
    reused: Option<BTreeMap<String, u64>>,
    pending: Mutex<Pending>,
}

struct Pending {
    operations: Vec<Operation>,
    bytes: usize,
    small_commits: TokenBucket,
    opened: Instant,
    is_closed: bool,
}

impl ObjectDisk {
    /// Downloads the volume into `cache`, unless `stamp` shows that the cache is current. The
    /// caller must durably discard its copy of the stamp first.
    ///
    /// # Errors
    ///
    /// Fails if the bucket or the cache fails, or the volume is corrupt.
    pub fn open(
        volume: Arc<Volume>,
        cache: Arc<dyn Disk>,
        stamp: Option<CacheStamp>,
    ) -> io::Result<Self> {
        let found = lengths(&*cache)?;
        let is_current =
            stamp.is_some_and(|it| it.lengths == found && volume.is_unchanged_since(&it.position));
        if !is_current {
            volume.download(&*cache)?;
        }
        let pending = Pending {
            operations: Vec::new(),
            bytes: 0,
            small_commits: TokenBucket::new(COMMITS_PER_S, COMMITS_BURST),
            opened: Instant::now(),
            is_closed: false,
        };
        Ok(Self { volume, cache, reused: is_current.then_some(found), pending: pending.into() })
    }

    /// Whether opening reused the cache.
    #[must_use]
    pub const fn is_reused(&self) -> bool {
        self.reused.is_some()
    }

    /// The claim through which it writes.
    #[must_use]
    pub fn volume(&self) -> &Volume {
        &self.volume
    }

    /// Commits, syncs the cache, and refuses further changes.
    ///
    /// # Errors
    ///
    /// Fails if the cache may differ from the volume.
    pub fn close(&self) -> io::Result<CacheStamp> {
        let mut pending = lock(&self.pending);
        let committed = self.commit(&mut pending);
        pending.is_closed = true;
        committed?;
        let lengths = lengths(&*self.cache)?;
        lengths.keys().try_for_each(|name| self.cache.sync(name))?;
        self.cache.sync_dir()?;
        Ok(CacheStamp { position: self.volume.position()?, lengths })
    }

    fn check(&self, pending: &Pending) -> io::Result<()> {
        if pending.is_closed || self.volume.is_stopped() { Err(fenced()) } else { Ok(()) }
    }

    /// Applies a change to the cache and queues it for the next commit.
    fn change(&self, operation: Operation, apply: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        // The lock is held during a commit, which can take long.
        let mut pending =
            self.pending.try_lock().unwrap_or_else(|_| blocking(|| lock(&self.pending)));
        self.check(&pending)?;
        apply()?;
        if let Operation::Append(_, extent) = &operation {
            pending.bytes += match extent {
                Extent::Inline(bytes) => bytes.len(),
                Extent::Pack(..) => SMALL_COMMIT_BYTES,
            };
        }
        pending.operations.push(operation);
        if pending.bytes > PENDING_BYTES_MAX { self.commit(&mut pending) } else { Ok(()) }
    }

    fn append_with(
        &self,
        name: &str,
        bytes: &[u8],
        append: &dyn Fn() -> io::Result<()>,
    ) -> io::Result<()> {
        let extent = match bytes.len() > INLINE_BYTES_MAX {
            true => self.volume.upload(bytes)?,
            false => Extent::Inline(bytes.to_vec().into()),
        };
        self.change(Operation::Append(name.to_owned(), extent), &|| {
            let len = self.cache.len(name)?;
            // A partial append would shift the cache's offsets against the volume's.
            append().inspect_err(|_| {
                self.cache.truncate(name, len).unwrap_or_else(|_| self.volume.stop());
            })
        })
    }

    fn commit(&self, pending: &mut Pending) -> io::Result<()> {
        self.check(pending)?;
        if pending.operations.is_empty() {
            return Ok(());
        }
        if std::mem::take(&mut pending.bytes) < SMALL_COMMIT_BYTES {
            std::thread::sleep(pending.small_commits.reserve(pending.opened.elapsed(), 1));
        }
        self.volume.commit(&std::mem::take(&mut pending.operations))
    }
}

fn lengths(disk: &dyn Disk) -> io::Result<BTreeMap<String, u64>> {
    disk.list()?.into_iter().map(|name| disk.len(&name).map(|len| (name, len))).collect()
}

impl Disk for ObjectDisk {
    fn create(&self, name: &str) -> io::Result<()> {
        self.change(Operation::Create(name.to_owned()), &|| self.cache.create(name))
    }

    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.append_with(name, bytes, &|| self.cache.append(name, bytes))
    }

    fn append_to_free_room(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.append_with(name, bytes, &|| self.cache.append_to_free_room(name, bytes))
    }

    fn sync(&self, _name: &str) -> io::Result<()> {
        self.sync_dir()
    }

    fn read_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.cache.read_at(name, offset, buffer)
    }

    fn len(&self, name: &str) -> io::Result<u64> {
        self.cache.len(name)
    }

    fn truncate(&self, name: &str, len: u64) -> io::Result<()> {
        if len >= self.cache.len(name)? {
            return Ok(());
        }
        // The store takes a corrupt last section for a torn write. The bucket's copy is intact.
        if self.reused.as_ref().and_then(|files| files.get(name)).is_some_and(|end| len < *end) {
            self.volume.stop();
            return Err(corrupt(format!("the cached copy of {name} is corrupt")));
        }
        self.change(Operation::Truncate(name.to_owned(), len), &|| self.cache.truncate(name, len))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.cache.list()
    }

    /// Commits at once. The store does not sync after deleting obsolete files, which would stay in
    /// the bucket until its next write.
    fn remove(&self, name: &str) -> io::Result<()> {
        self.change(Operation::Remove(name.to_owned()), &|| self.cache.remove(name))?;
        self.sync_dir()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let operation = Operation::Rename(from.to_owned(), to.to_owned());
        self.change(operation, &|| self.cache.rename(from, to))
    }

    fn sync_dir(&self) -> io::Result<()> {
        blocking(|| self.commit(&mut lock(&self.pending)))
    }
}
