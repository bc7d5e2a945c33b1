//! The file that holds the compressed pages of a large index, encrypted.
//!
//! A page is never overwritten: a changed one gets a new extent. An extent is free once neither a
//! page nor a saved index refers to it, so a crash leaves the saved index whole.

use rhizome_log::IndexError;
use rhizome_seal::{EpochSecret, decrypt_block, seal_block_uncompressed};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A larger page takes several extents, because each is encrypted as one block.
const EXTENT_BYTES_MAX: usize = 512 << 10;

/// The size of an extent in a saved index: its offset, its length and its key.
pub const REFERENCE_BYTES: usize = 8 + 4 + 32;

/// A file with random access.
pub trait PageDisk: Send + Sync {
    /// Returns `false` if not all of `bytes` were written.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> bool;

    /// Fills as much of `buffer` as can be read.
    fn read_at(&self, offset: u64, buffer: &mut [u8]);

    /// Asks for the index to be rebuilt.
    fn report_corrupt(&self);
}

/// The allocator of a [`PageDisk`].
pub struct PageFile {
    disk: Box<dyn PageDisk>,
    /// Derives the keys of new extents. It is never stored.
    secret: EpochSecret,
    /// Ascending and not adjacent. The last range is endless.
    free: Mutex<Vec<Range<u64>>>,
}

/// An allocated range of a [`PageFile`]. Dropping it frees the range.
#[derive(Debug)]
pub struct Extent {
    file: Arc<PageFile>,
    range: Range<u64>,
    key: [u8; 32],
}

impl PageFile {
    /// All of the file is free, until extents are [claimed](Self::claim).
    pub fn new(disk: Box<dyn PageDisk>, entropy: [u8; 32]) -> Arc<Self> {
        let free = Mutex::new(std::iter::once(0..u64::MAX).collect());
        Arc::new(Self { disk, secret: EpochSecret::from_bytes(entropy), free })
    }

    /// `None` if the disk refuses.
    pub fn store(self: &Arc<Self>, bytes: &[u8]) -> Option<Vec<Extent>> {
        let store = |part| {
            let sealed = seal_block_uncompressed(&self.secret, part);
            let length = sealed.bytes.len() as u64;
            let start = self.free().iter().find(|free| free.end - free.start >= length)?.start;
            let extent = self.take(start..start + length, sealed.key)?;
            self.disk.write_at(start, &sealed.bytes).then_some(extent)
        };
        bytes.chunks(EXTENT_BYTES_MAX).map(store).collect()
    }

    /// Allocates the extent that a saved index names. `None` if it overlaps another.
    pub fn claim(self: &Arc<Self>, reference: &[u8]) -> Option<Extent> {
        let (start, rest) = reference.split_first_chunk()?;
        let (length, key) = rest.split_first_chunk()?;
        let start = u64::from_le_bytes(*start);
        let end = start.checked_add(u32::from_le_bytes(*length).into())?;
        self.take(start..end, key.try_into().ok()?)
    }

    fn take(self: &Arc<Self>, range: Range<u64>, key: [u8; 32]) -> Option<Extent> {
        let mut free = self.free();
        let at = free.partition_point(|free| free.end <= range.start);
        let around = free.get(at).filter(|it| it.start <= range.start && range.end <= it.end);
        let rest = [around?.start..range.start, range.end..around?.end];
        free.splice(at..=at, rest.into_iter().filter(|rest| !rest.is_empty()));
        Some(Extent { file: Arc::clone(self), range, key })
    }

    fn free(&self) -> MutexGuard<'_, Vec<Range<u64>>> {
        self.free.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for PageFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PageFile")
    }
}

impl Extent {
    /// Reads and decrypts the extent.
    pub fn read(&self) -> Result<Vec<u8>, IndexError> {
        let mut sealed = vec![0; (self.range.end - self.range.start) as usize];
        self.file.disk.read_at(self.range.start, &mut sealed);
        decrypt_block(&self.key, sealed, EXTENT_BYTES_MAX).map_err(|_| {
            self.file.disk.report_corrupt();
            IndexError { what: "an index page is corrupt; the index is being rebuilt".to_owned() }
        })
    }

    /// Appends the argument of [`PageFile::claim`].
    pub fn put_reference(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.range.start.to_le_bytes());
        bytes.extend_from_slice(&((self.range.end - self.range.start) as u32).to_le_bytes());
        bytes.extend_from_slice(&self.key);
    }
}

impl Drop for Extent {
    fn drop(&mut self) {
        let (mut free, mut range) = (self.file.free(), self.range.clone());
        let from = free.partition_point(|free| free.end < range.start);
        let to = free.partition_point(|free| free.start <= range.end);
        for adjacent in &free[from..to] {
            range = range.start.min(adjacent.start)..range.end.max(adjacent.end);
        }
        free.splice(from..to, [range]);
    }
}
