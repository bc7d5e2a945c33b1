//! Adds blocks to packs, and turns journal segments into packs.

use super::{NUMBER_FIRST, Packs, in_file, lock, pack_name};
use crate::disk::is_full;
use crate::segments::{car, refusal};
use crate::{BlockLocation, Disk, Priority, StoreError};
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block};
use rhizome_log::{PackError, PackWriter};
use std::io::{self, ErrorKind};
use std::sync::atomic::Ordering;

/// Bounds the time to list a pack of small blocks.
const BLOCKS_MAX: usize = 4096;

/// Appends with a block of this size have their own pack. Checkpoints consist of small blocks and
/// die early, and erasing them should not copy large files.
const LARGE_BYTES_MIN: usize = 256 << 10;

/// The packs that receive appends.
pub(super) struct ActivePacks {
    next_number: u32,
    /// For small and for large blocks.
    by_size: [Option<ActivePack>; 2],
}

impl ActivePacks {
    pub(super) const fn new(next_number: u32) -> Self {
        Self { next_number, by_size: [None, None] }
    }

    /// The pack is closed unless the caller puts it back.
    fn take(&mut self, size: usize) -> ActivePack {
        self.by_size[size].take().unwrap_or_else(|| {
            self.next_number += 1;
            ActivePack { number: self.next_number - 1, bytes: 0, blocks: 0 }
        })
    }
}

/// Its file exists once it has a block.
struct ActivePack {
    number: u32,
    bytes: u64,
    blocks: usize,
}

impl ActivePack {
    /// Encodes the first blocks that fit, and adds their locations.
    fn encode(&self, blocks: &[&Block], bytes_max: u64, added: &mut Vec<BlockLocation>) -> Vec<u8> {
        let mut buffer = if self.bytes == 0 { car::HEADER.to_vec() } else { Vec::new() };
        let bytes: usize = blocks.iter().map(|it| car::HEAD_BYTES_MAX + it.bytes.len()).sum();
        buffer.reserve(bytes.min(bytes_max.saturating_sub(self.bytes) as usize));
        for (count, block) in (self.blocks..BLOCKS_MAX).zip(blocks) {
            let end = self.bytes + (buffer.len() + car::HEAD_BYTES_MAX + block.bytes.len()) as u64;
            if count > 0 && end > bytes_max {
                break;
            }
            let offset =
                self.bytes + car::put_section(&mut buffer, &block.cid, &block.bytes) as u64;
            added.push(BlockLocation::in_pack(self.number, offset, block.bytes.len() as u32));
        }
        buffer
    }
}

impl PackWriter for Packs {
    fn append(&self, blocks: &[&Block]) -> Result<Vec<BlockLocation>, PackError> {
        if let Some(block) = blocks.iter().find(|block| block.bytes.len() > BLOCK_BYTES_READ_MAX) {
            return Err(StoreError::TooLarge { cid: block.cid, bytes: block.bytes.len() }.into());
        }
        // On an ordered disk, the sync of the journal's references covers the blocks.
        let (priority, syncs) = (self.priority(), !self.disk.syncs_in_order());
        let size = usize::from(blocks.iter().any(|block| block.bytes.len() >= LARGE_BYTES_MIN));
        let (mut packs, mut locations) = (lock(&self.active), Vec::with_capacity(blocks.len()));
        while locations.len() < blocks.len() {
            let (mut active, done) = (packs.take(size), locations.len());
            let buffer = active.encode(&blocks[done..], self.bytes_max, &mut locations);
            if buffer.is_empty() {
                continue;
            }
            let end = Some(active.bytes).filter(|bytes| *bytes > 0);
            // After a failure the pack stays closed, because its end is uncertain.
            self.write(&pack_name(active.number), end, &buffer, priority, syncs)
                .map_err(refusal)?;
            active.bytes += buffer.len() as u64;
            active.blocks += locations.len() - done;
            packs.by_size[size] = Some(active);
        }
        Ok(locations)
    }

    fn repair(&self, pack: u32, block: &Block) -> Result<(), PackError> {
        let _maintenance = lock(&self.maintenance);
        self.close(pack);
        let found = in_file(pack, |name| self.disk.len(name).map(|len| (name.to_owned(), len)))?;
        let (name, end) = found.map_or((pack_name(pack), None), |(name, len)| (name, Some(len)));
        let mut buffer = if end.unwrap_or(0) == 0 { car::HEADER.to_vec() } else { Vec::new() };
        car::put_section(&mut buffer, &block.cid, &block.bytes);
        self.write(&name, end, &buffer, Priority::Freeing, true).map_err(refusal)?;
        self.tables.remove(&name);
        metrics::counter!("rhizome_store_repairs_total").increment(1);
        Ok(())
    }

    fn adopt(&self, segment: u32) -> Result<(), PackError> {
        if segment >= NUMBER_FIRST {
            return Err("the segment number is too high for a pack".into());
        }
        if !exists(&*self.disk, &adoption_marker(segment))? {
            self.disk.create(&adoption_marker(segment))?;
        }
        Ok(self.disk.sync_dir()?)
    }
}

impl Packs {
    /// Ensures that no new block is appended to this pack.
    pub(super) fn close(&self, pack: u32) {
        let mut packs = lock(&self.active);
        packs.next_number = packs.next_number.max(pack + 1);
        for active in &mut packs.by_size {
            active.take_if(|active| active.number == pack);
        }
    }

    /// Appends to a file that ends at `end`, or to a new file.
    fn write(
        &self,
        name: &str,
        end: Option<u64>,
        bytes: &[u8],
        priority: Priority,
        syncs: bool,
    ) -> io::Result<()> {
        if end.is_none() {
            self.disk.create(name)?;
        }
        let written = self.disk.append_with_priority(name, bytes, priority);
        if let Err(error) = written.and_then(|()| if syncs { self.disk.sync(name) } else { Ok(()) })
        {
            if is_full(&error) {
                self.refused_bytes.store(bytes.len(), Ordering::Relaxed);
            }
            metrics::counter!("rhizome_store_write_errors_total").increment(1);
            // If this fails too, the partial write is dead space until the pack is rewritten.
            let _ = end.map_or_else(|| self.disk.remove(name), |end| self.disk.truncate(name, end));
            return Err(error);
        }
        if bytes.len() >= self.refused_bytes.load(Ordering::Relaxed) {
            self.refused_bytes.store(0, Ordering::Relaxed);
        }
        metrics::counter!("rhizome_store_append_bytes_total").increment(bytes.len() as u64);
        if syncs && end.is_none() { self.disk.sync_dir() } else { Ok(()) }
    }
}

/// Deletes an obsolete file of the journal, or renames it if it is an adopted segment.
pub(crate) fn remove_unless_adopted(disk: &dyn Disk, name: &str) -> io::Result<()> {
    match car::segment_number(name) {
        Some(segment) if exists(disk, &adoption_marker(segment))? => {
            disk.rename(name, &pack_name(segment))?;
            disk.sync_dir()?;
            disk.remove(&adoption_marker(segment))
        }
        _ => disk.remove(name),
    }
}

fn adoption_marker(segment: u32) -> String {
    format!("{segment:08}.adopted")
}

fn exists(disk: &dyn Disk, name: &str) -> io::Result<bool> {
    match disk.len(name) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        found => found.map(|_| true),
    }
}
