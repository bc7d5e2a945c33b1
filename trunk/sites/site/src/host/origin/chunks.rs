//! Holds the verified chunk that each download is sending, without a mebibyte of memory for each.
//!
//! Downloads of the same range share a chunk. Chunks beyond a memory budget go to unlinked files:
//! reading and hashing a block again for each piece would multiply bucket requests and CPU time.

use axum::body::Bytes;
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::{lock, on_pool};
use rhizome_home::disk_space::FREE_BYTES_LOW;
use rhizome_ipfs::Cid;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, Weak};
use tokio::sync::{Semaphore, SemaphorePermit};

/// The bytes of all chunks in memory.
static MEMORY: Semaphore = Semaphore::const_new(16 << 20);

/// Concurrent reads of spooled chunks. Each takes a thread of the pool that tenants use too.
static SPOOL_READS: Semaphore = Semaphore::const_new(4);

/// A connection queues up to three pieces.
const PIECE_BYTES: usize = 16 << 10;

/// The chunks in use, by content and range.
static SHARED: Mutex<BTreeMap<Key, Weak<Chunk>>> = Mutex::new(BTreeMap::new());

type Key = (Whole, u64, u64);

/// What a chunk is a range of.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Whole {
    File(Cid),
    /// The compressed form of a file's chunk at this offset.
    Deflated(Cid, u64),
}

/// Part of a file, within one block.
pub(super) struct Chunk {
    key: Key,
    content: Content,
}

enum Content {
    Memory { bytes: Vec<u8>, _budget: Option<SemaphorePermit<'static>> },
    Spooled(Mutex<File>),
}

impl Chunk {
    /// Returns the chunk if it is in use, and otherwise calls `read`. Blocks.
    pub(super) fn open(
        spool_dir: &Path,
        whole: Whole,
        range: &Range<u64>,
        read: impl FnOnce() -> Result<Vec<u8>, ApiError>,
    ) -> Result<Arc<Self>, ApiError> {
        let key = (whole, range.start, range.end);
        if let Some(shared) = lock(&SHARED).get(&key).and_then(Weak::upgrade) {
            return Ok(shared);
        }
        let bytes = read()?;
        let budget = MEMORY.try_acquire_many(bytes.len() as u32).ok();
        let is_excess = budget.is_none() && bytes.len() > 2 * PIECE_BYTES;
        let content = match is_excess.then(|| spool(spool_dir, &bytes)).flatten() {
            Some(file) => Content::Spooled(Mutex::new(file)),
            None => Content::Memory { bytes, _budget: budget },
        };
        let chunk = Arc::new(Self { key, content });
        lock(&SHARED).insert(key, Arc::downgrade(&chunk));
        Ok(chunk)
    }

    /// The file offset after its last byte.
    pub(super) const fn end(&self) -> u64 {
        self.key.2
    }

    /// The next bytes from a file offset within the chunk.
    pub(super) async fn piece(self: Arc<Self>, offset: u64) -> Result<Bytes, ApiError> {
        if matches!(self.content, Content::Memory { .. }) {
            return self.read(offset).map(Bytes::from);
        }
        let permit = SPOOL_READS.acquire().await;
        on_pool(move || {
            let _permit = permit;
            self.read(offset).map(Bytes::from)
        })
        .await
    }

    /// All of its bytes. Blocks.
    pub(super) fn read_all(&self) -> Result<Vec<u8>, ApiError> {
        let mut bytes = Vec::with_capacity((self.end() - self.key.1) as usize);
        for offset in (self.key.1..self.end()).step_by(PIECE_BYTES) {
            bytes.append(&mut self.read(offset)?);
        }
        Ok(bytes)
    }

    /// Like [`Self::piece`], but blocks. A copy lets the chunk go while the piece is queued.
    pub(super) fn read(&self, offset: u64) -> Result<Vec<u8>, ApiError> {
        let (start, length) =
            (offset - self.key.1, PIECE_BYTES.min((self.end() - offset) as usize));
        match &self.content {
            Content::Memory { bytes, .. } => Ok(bytes[start as usize..][..length].to_vec()),
            Content::Spooled(file) => {
                let (mut file, mut piece) = (lock(file), vec![0; length]);
                let read =
                    file.seek(SeekFrom::Start(start)).and_then(|_| file.read_exact(&mut piece));
                read.map(|()| piece).map_err(|it| ApiError::from_error(Problem::LOCAL_FILE, &it))
            }
        }
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        let mut shared = lock(&SHARED);
        if shared.get(&self.key).is_some_and(|chunk| chunk.strong_count() == 0) {
            shared.remove(&self.key);
        }
    }
}

/// `None` if the disk fails or tenants need its space. The listener's limits then bound the memory.
fn spool(dir: &Path, bytes: &[u8]) -> Option<File> {
    fs4::available_space(dir).ok().filter(|free| *free > FREE_BYTES_LOW)?;
    let mut file = tempfile::tempfile_in(dir).ok()?;
    file.write_all(bytes).ok().map(|()| file)
}
