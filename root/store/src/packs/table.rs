//! The sections of a pack by CID, derived from the file when an offset is outdated.

use super::lock;
use crate::Disk;
use crate::segments::{car, scan_file};
use rhizome_block::Cid;
use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};

/// The cached sections of one store: about 3 MB.
const CACHED_SECTIONS_MAX: usize = 1 << 16;

/// Bounds the search for a cached table.
const CACHED_TABLES_MAX: usize = 256;

/// The position of a block's data.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Section {
    pub cid: Cid,
    pub offset: u64,
    pub bytes: u32,
}

pub(super) struct Table {
    /// In CID order. A repaired block appears more than once.
    sections: Vec<Section>,
    file_bytes: u64,
    is_verified: bool,
}

impl Table {
    /// Reads only the section headers, unless they do not add up to the file.
    pub(super) fn from_headers(disk: &dyn Disk, name: &str) -> io::Result<Self> {
        let (file_bytes, mut sections) = (disk.len(name)?, Vec::new());
        let (mut end, mut buffer) = (car::HEADER.len() as u64, [0; car::HEAD_BYTES_MAX]);
        while end < file_bytes {
            let count = disk.read_at(name, end, &mut buffer)?;
            let Some(head) = car::read_head(&buffer[..count]) else { break };
            let offset = end + head.bytes as u64;
            sections.push(Section { cid: head.cid, offset, bytes: head.data_bytes as u32 });
            end = offset + head.data_bytes as u64;
        }
        if end != file_bytes {
            return Self::verified(disk, name);
        }
        sections.sort_unstable();
        Ok(Self { sections, file_bytes, is_verified: false })
    }

    /// Reads the whole file, and lists only intact sections.
    pub(super) fn verified(disk: &dyn Disk, name: &str) -> io::Result<Self> {
        Self::scan(disk, name, false)
    }

    /// Like [`Self::verified`], but a cache cannot hide a loss.
    pub(super) fn stored(disk: &dyn Disk, name: &str) -> io::Result<Self> {
        Self::scan(disk, name, true)
    }

    fn scan(disk: &dyn Disk, name: &str, bypasses_cache: bool) -> io::Result<Self> {
        let (file_bytes, mut sections) = (disk.len(name)?, Vec::new());
        scan_file(disk, name, file_bytes, bypasses_cache, &mut |at, cid, _| {
            sections.push(Section { cid, offset: at.offset, bytes: at.bytes });
        })?;
        sections.sort_unstable();
        Ok(Self { sections, file_bytes, is_verified: true })
    }

    pub(super) fn sections(&self) -> &[Section] {
        &self.sections
    }

    pub(super) fn copies(&self, cid: &Cid) -> impl Iterator<Item = &Section> {
        let first = self.sections.partition_point(|section| section.cid < *cid);
        self.sections[first..].iter().take_while(|section| section.cid == *cid)
    }
}

/// The most recently built tables, by file name.
#[derive(Default)]
pub(super) struct TableCache(Mutex<VecDeque<(String, Arc<Table>)>>);

impl TableCache {
    pub(super) fn get(
        &self,
        disk: &dyn Disk,
        name: &str,
        is_verified: bool,
    ) -> io::Result<Arc<Table>> {
        let file_bytes = disk.len(name)?;
        if let Some((_, table)) = lock(&self.0).iter().find(|(cached, _)| cached == name)
            && table.file_bytes == file_bytes
            && (table.is_verified || !is_verified)
        {
            return Ok(Arc::clone(table));
        }
        let build = if is_verified { Table::verified } else { Table::from_headers };
        let table = Arc::new(build(disk, name)?);
        let (mut tables, mut sections) = (lock(&self.0), table.sections.len());
        tables.truncate(CACHED_TABLES_MAX);
        tables.retain(|(cached, older)| {
            sections += older.sections.len();
            cached != name && sections <= CACHED_SECTIONS_MAX
        });
        tables.push_front((name.to_owned(), Arc::clone(&table)));
        Ok(table)
    }

    pub(super) fn remove(&self, name: &str) {
        lock(&self.0).retain(|(cached, _)| cached != name);
    }
}
