//! Packs: CAR files beside the journal, for the blocks of files, attachments and checkpoints.
//!
//! A block never leaves its pack, so a rewrite changes neither the journal nor the index. The
//! journal decides which blocks are live. See `docs/format/pack.md`.
//!
//! In this folder:
//!
//! - `write`: appending, repairing, and adopting journal segments
//! - `table`: finding a block whose offset has changed
//! - `reclaim`: returning the space of dead blocks

mod reclaim;
mod table;
mod write;

pub use reclaim::{PackUsage, Reclaim};
pub(crate) use write::remove_unless_adopted;

use crate::reserve::{Reserve, ReserveGuard};
use crate::segments::car;
use crate::{BlockLocation, Disk, Priority, ReadError};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Cid};
use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};
use table::{Table, TableCache};
use write::ActivePacks;

/// The largest pack. Its rewrite must fit into half of a disk's reserve.
pub const PACK_BYTES_MAX: u64 = 16 << 20;

/// Lower numbers belong to adopted segments.
const NUMBER_FIRST: u32 = 1_000_000_001;

/// The suffix of a rewritten pack before it replaces the old one.
const DRAFT_SUFFIX: &str = ".pack.new";

/// The packs of one store.
pub struct Packs {
    disk: Arc<dyn Disk>,
    bytes_max: u64,
    active: Mutex<ActivePacks>,
    /// Serializes rewrites and repairs.
    maintenance: Mutex<()>,
    /// Readers exclude the moment at which a pack is replaced or deleted.
    files: RwLock<()>,
    tables: TableCache,
    reserve: Reserve,
    /// The size of the last append that did not fit on the disk, until space returns.
    refused_bytes: AtomicUsize,
    reclaimed_bytes: AtomicU64,
    /// The packs in which a read found corruption.
    suspects: Mutex<BTreeSet<u32>>,
}

/// The file name of a pack.
#[must_use]
pub fn pack_name(pack: u32) -> String {
    format!("{pack:08}.pack")
}

/// The number of the pack with this file name.
#[must_use]
pub fn pack_number(name: &str) -> Option<u32> {
    name.strip_suffix(".pack")?.parse().ok().filter(|pack| pack_name(*pack) == name)
}

impl Packs {
    /// Reads no pack. Appends go to a new one, so a torn tail is just dead space.
    pub(crate) fn open(disk: Arc<dyn Disk>, bytes_max: u64) -> io::Result<Self> {
        let mut names = disk.list()?;
        let next = names.iter().filter_map(|name| pack_number(name)?.checked_add(1));
        let active = ActivePacks::new(next.fold(NUMBER_FIRST, u32::max));
        names.retain(|name| name.ends_with(DRAFT_SUFFIX));
        crate::segments::remove(&*disk, &names);
        Ok(Self {
            disk,
            bytes_max: bytes_max.min(PACK_BYTES_MAX),
            active: active.into(),
            maintenance: Mutex::default(),
            files: RwLock::default(),
            tables: TableCache::default(),
            reserve: Reserve::default(),
            refused_bytes: AtomicUsize::default(),
            reclaimed_bytes: AtomicU64::default(),
            suspects: Mutex::default(),
        })
    }

    /// Lets appends use a part of a full disk's reserve, for the checkpoint that a prune needs.
    pub fn borrow_reserve(&self) -> ReserveGuard {
        self.reserve.open()
    }

    /// The priority that an append has now.
    #[must_use]
    pub fn priority(&self) -> Priority {
        if self.reserve.is_open() { Priority::Freeing } else { Priority::Bulk }
    }

    /// The numbers of the stored packs.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be read.
    pub fn numbers(&self) -> io::Result<Vec<u32>> {
        Ok(self.disk.list()?.iter().filter_map(|name| pack_number(name)).collect())
    }

    /// Reads a whole pack, and returns its intact blocks in CID order. A missing pack has none.
    ///
    /// # Errors
    ///
    /// Fails if the disk cannot be read.
    pub fn verify(&self, pack: u32) -> io::Result<Vec<(Cid, BlockLocation)>> {
        // A failed append shortens the active pack.
        self.close(pack);
        let _files = self.reading();
        let table = in_file(pack, |name| Table::stored(&*self.disk, name))?;
        let sections = table.iter().flat_map(Table::sections);
        Ok(sections.map(|it| (it.cid, BlockLocation::in_pack(pack, it.offset, it.bytes))).collect())
    }

    /// The packs in which a read has found corruption since the last call.
    pub fn take_suspects(&self) -> BTreeSet<u32> {
        std::mem::take(&mut *lock(&self.suspects))
    }

    pub(crate) fn is_full(&self) -> bool {
        self.refused_bytes.load(Ordering::Relaxed) > 0
    }

    /// Reads a block and verifies its hash.
    pub(crate) fn read(&self, location: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        let pack = location.pack().expect("the store passes only locations in packs");
        let _files = self.reading();
        let found = in_file(pack, |name| self.find(name, location, cid));
        let found = found.map_err(|source| ReadError::Disk { location, source })?;
        found.flatten().ok_or_else(|| {
            metrics::counter!("rhizome_store_damaged_reads_total").increment(1);
            lock(&self.suspects).insert(pack);
            ReadError::Damaged { cid: Some(*cid), location }
        })
    }

    /// Reads a block at its original offset without hashing it, for a caller that detects
    /// corruption itself. After `None` or corruption, use [`crate::Store::read`], which finds
    /// moved blocks and reports errors.
    #[must_use]
    pub fn read_unverified(&self, location: BlockLocation, cid: &Cid) -> Option<Vec<u8>> {
        let (name, _files) = (pack_name(location.pack()?), self.reading());
        self.read_unmoved(&name, location, cid).ok()?
    }

    /// Tries the original offset, then the section headers, then a scan that skips corrupt bytes.
    fn find(&self, name: &str, hint: BlockLocation, cid: &Cid) -> io::Result<Option<Vec<u8>>> {
        if let Some(data) = self.read_unmoved(name, hint, cid)?.filter(|data| cid.names(data)) {
            return Ok(Some(data));
        }
        for is_verified in [false, true] {
            for section in self.tables.get(&*self.disk, name, is_verified)?.copies(cid) {
                if let Some(data) = self.read_at(name, section.offset, section.bytes, cid)? {
                    return Ok(Some(data));
                }
            }
        }
        // Only the section header may be corrupt.
        self.read_at(name, hint.offset, hint.bytes, cid)
    }

    fn read_at(
        &self,
        name: &str,
        offset: u64,
        bytes: u32,
        cid: &Cid,
    ) -> io::Result<Option<Vec<u8>>> {
        Ok(self.read_range(name, offset, bytes)?.filter(|data| cid.names(data)))
    }

    /// The unverified data at a block's original offset, if the section there has its CID.
    fn read_unmoved(
        &self,
        name: &str,
        at: BlockLocation,
        cid: &Cid,
    ) -> io::Result<Option<Vec<u8>>> {
        let mut stored = [0; Cid::BYTES];
        self.disk.read_at(name, at.offset.saturating_sub(Cid::BYTES as u64), &mut stored)?;
        if stored[..] != cid.to_bytes()[..] {
            return Ok(None);
        }
        self.read_range(name, at.offset, at.bytes)
    }

    fn read_range(&self, name: &str, offset: u64, bytes: u32) -> io::Result<Option<Vec<u8>>> {
        let mut data = vec![0; BLOCK_BYTES_READ_MAX.min(bytes as usize)];
        let count = self.disk.read_at(name, offset, &mut data)?;
        metrics::counter!("rhizome_store_read_bytes_total").increment(count as u64);
        Ok((count == data.len()).then_some(data))
    }

    fn reading(&self) -> RwLockReadGuard<'_, ()> {
        self.files.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Calls `access` with the name of a pack's file; `None` if there is no such file. An adopted
/// segment has its old name until the compaction ends, which may be between two attempts.
fn in_file<T>(pack: u32, access: impl Fn(&str) -> io::Result<T>) -> io::Result<Option<T>> {
    for name in [pack_name, car::segment_name, pack_name] {
        match access(&name(pack)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            result => return result.map(Some),
        }
    }
    Ok(None)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
