//! A [`Disk`] whose durable state is a volume. The journal has a complete local copy, and block
//! packs are read on demand.

use crate::bucket::blocking;
use crate::chunks::Chunks;
use crate::envelope::corrupt;
use crate::manifest::{Extent, Manifest, Operation, is_block_pack};
use crate::remote_packs::RemotePacks;
use crate::volume::{Position, fenced};
use crate::{PackCache, Volume, decode, encode, lock};
use rhizome_rate::TokenBucket;
use rhizome_store::Disk;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

/// A larger append to the journal is uploaded as a pack, so that packing need not copy it.
const INLINE_BYTES_MAX: usize = 256 << 10;

/// Unsynced appends beyond this are committed early, to bound memory.
const PENDING_BYTES_MAX: usize = 1 << 20;

/// The same for block packs: more than the blocks of one batch.
const STAGED_BYTES_MAX: usize = 24 << 20;

/// The associated data of a stamp's extents.
const STAMP_KEY: &str = "cache-stamp";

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
    /// The extents of the block packs, encrypted so that corruption is detected.
    block_packs: ByteBuf,
}

/// The local files of a volume.
pub struct LocalCache {
    /// Holds all files except the block packs.
    pub journal: Arc<dyn Disk>,
    /// The node's cache of block packs.
    pub packs: Arc<PackCache>,
    /// This volume's folder in that cache.
    pub pack_folder: PathBuf,
    /// Receives the size of the block packs at opening, and after each commit that changes it.
    pub on_resize: Box<dyn Fn(u64) + Send + Sync>,
}

/// A disk on which a sync uploads the new blocks, and then commits with one conditional PUT. The
/// journal's copy is synced only by [`Self::close`].
pub struct ObjectDisk {
    volume: Arc<Volume>,
    cache: Arc<dyn Disk>,
    packs: RemotePacks,
    pack_cache: Arc<PackCache>,
    on_resize: Box<dyn Fn(u64) + Send + Sync>,
    /// The file lengths of a reused cache.
    reused: Option<BTreeMap<String, u64>>,
    pending: Mutex<Pending>,
}

struct Pending {
    operations: Vec<Operation>,
    bytes: usize,
    /// The size of the block packs at the last commit.
    pack_bytes: u64,
    small_commits: TokenBucket,
    opened: Instant,
    is_closed: bool,
}

impl ObjectDisk {
    /// Downloads the volume's journal, unless `stamp` shows that the local copy is current. The
    /// caller must durably discard its copy of the stamp first.
    ///
    /// # Errors
    ///
    /// Fails if the bucket or the disk fails, the journal does not fit, or the volume is corrupt.
    pub fn open(
        volume: Arc<Volume>,
        local: LocalCache,
        stamp: Option<CacheStamp>,
    ) -> io::Result<Self> {
        let LocalCache { journal: cache, packs: pack_cache, pack_folder, on_resize } = local;
        let found = lengths(&*cache)?;
        let stamp =
            stamp.filter(|it| it.lengths == found && volume.is_unchanged_since(&it.position));
        let stamped = stamp.and_then(|it| volume.bucket().decrypt(STAMP_KEY, &it.block_packs).ok());
        let (files, reused) = match stamped.and_then(|it| decode::<Manifest>(&it).ok()) {
            Some(files) => (files, Some(found)),
            None => (volume.download(&*cache, &pack_cache)?, None),
        };
        let chunks =
            Chunks::open(Arc::clone(&volume), Arc::clone(&pack_cache), pack_folder, &files);
        let packs = RemotePacks::new(chunks, files);
        on_resize(packs.bytes());
        let pending = Mutex::new(Pending {
            operations: Vec::new(),
            bytes: 0,
            pack_bytes: packs.bytes(),
            small_commits: TokenBucket::new(COMMITS_PER_S, COMMITS_BURST),
            opened: Instant::now(),
            is_closed: false,
        });
        Ok(Self { volume, cache, packs, pack_cache, on_resize, reused, pending })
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
        let block_packs = self.volume.bucket().encrypt(STAMP_KEY, &encode(&self.packs.files()));
        let position = self.volume.position()?;
        Ok(CacheStamp { position, lengths, block_packs: block_packs.into() })
    }

    fn check(&self, pending: &Pending) -> io::Result<()> {
        if pending.is_closed || self.volume.is_stopped() { Err(fenced()) } else { Ok(()) }
    }

    fn lock_for_change(&self) -> io::Result<MutexGuard<'_, Pending>> {
        // The lock is held during a commit, which can take long.
        let pending = self.pending.try_lock().unwrap_or_else(|_| blocking(|| lock(&self.pending)));
        self.check(&pending).map(|()| pending)
    }

    /// Applies a change and queues it for the next commit. `apply` does it to the journal's copy.
    fn change(&self, operation: Operation, apply: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        let mut pending = self.lock_for_change()?;
        match operation.files().all(|file| is_block_pack(file)) {
            true => self.packs.apply(&operation)?,
            false => apply()?,
        }
        if let Operation::Append(_, extent) = &operation {
            pending.bytes += match extent {
                Extent::Inline(bytes) => bytes.len(),
                _ => SMALL_COMMIT_BYTES,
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
        if is_block_pack(name) {
            let mut pending = self.lock_for_change()?;
            let new_name = &|| self.volume.new_pack_name();
            self.packs.append(name, bytes, &mut pending.operations, new_name)?;
            let is_full = self.packs.staged_bytes() > STAGED_BYTES_MAX;
            return if is_full { self.commit(&mut pending) } else { Ok(()) };
        }
        let extent = match bytes.len() > INLINE_BYTES_MAX {
            true => self.volume.upload(bytes)?,
            false => Extent::Inline(bytes.to_vec().into()),
        };
        self.change(Operation::Append(name.to_owned(), extent), &|| {
            let len = self.cache.len(name)?;
            // A partial append would shift the cache's offsets against the volume's.
            let attempt = || {
                append().inspect_err(|_| {
                    self.cache.truncate(name, len).unwrap_or_else(|_| self.volume.stop());
                })
            };
            match attempt() {
                Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                    self.pack_cache.trim();
                    attempt()
                }
                appended => appended,
            }
        })
    }

    /// Turns a journal segment into a block pack, without uploading it again.
    fn adopt(&self, segment: &str, pack: &str) -> io::Result<()> {
        let mut pending = self.lock_for_change()?;
        self.cache.len(segment)?;
        pending.operations.push(Operation::Rename(segment.to_owned(), pack.to_owned()));
        self.commit(&mut pending)?;
        let adopted = self.volume.extents(pack).and_then(|extents| {
            self.packs.adopt(pack, extents);
            self.cache.remove(segment)
        });
        self.report_size(&mut pending);
        adopted.inspect_err(|_| self.volume.stop())
    }

    fn commit(&self, pending: &mut Pending) -> io::Result<()> {
        self.check(pending)?;
        if pending.operations.is_empty() {
            return Ok(());
        }
        if std::mem::take(&mut pending.bytes) + self.packs.staged_bytes() < SMALL_COMMIT_BYTES {
            std::thread::sleep(pending.small_commits.reserve(pending.opened.elapsed(), 1));
        }
        // The store has built on these appends, so they cannot be taken back.
        self.packs.upload().inspect_err(|_| self.volume.stop())?;
        self.volume.commit(&std::mem::take(&mut pending.operations))?;
        self.report_size(pending);
        Ok(())
    }

    fn report_size(&self, pending: &mut Pending) {
        let bytes = self.packs.bytes();
        if std::mem::replace(&mut pending.pack_bytes, bytes) != bytes {
            (self.on_resize)(bytes);
        }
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

    fn syncs_in_order(&self) -> bool {
        true
    }

    fn read_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        match is_block_pack(name) {
            true => self.packs.read_at(name, offset, buffer, Chunks::read),
            false => self.cache.read_at(name, offset, buffer),
        }
    }

    fn read_stored_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        match is_block_pack(name) {
            true => self.packs.read_at(name, offset, buffer, Chunks::read_stored),
            false => self.cache.read_at(name, offset, buffer),
        }
    }

    fn len(&self, name: &str) -> io::Result<u64> {
        if is_block_pack(name) { self.packs.len(name) } else { self.cache.len(name) }
    }

    fn truncate(&self, name: &str, len: u64) -> io::Result<()> {
        if len >= self.len(name)? {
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
        let mut names = self.cache.list()?;
        names.extend(self.packs.names());
        names.sort_unstable();
        Ok(names)
    }

    /// Commits at once. The store does not sync after deleting obsolete files, which would stay in
    /// the bucket until its next write.
    fn remove(&self, name: &str) -> io::Result<()> {
        self.change(Operation::Remove(name.to_owned()), &|| self.cache.remove(name))?;
        self.sync_dir()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        match (is_block_pack(from), is_block_pack(to)) {
            (false, true) => return self.adopt(from, to),
            (true, false) => return Err(io::Error::other("a block pack cannot join the journal")),
            _ => {}
        }
        let operation = Operation::Rename(from.to_owned(), to.to_owned());
        self.change(operation, &|| self.cache.rename(from, to))
    }

    fn sync_dir(&self) -> io::Result<()> {
        blocking(|| self.commit(&mut lock(&self.pending)))
    }
}
