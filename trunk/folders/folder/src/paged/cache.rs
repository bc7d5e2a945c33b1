//! The pages of one map: a cache with clock eviction in front of a scratch file.

use super::page::Page;
use crate::disk::{DiskError, Scratch};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Names a page until it is removed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct PageId(u32);

#[derive(Debug)]
pub(super) struct Cache {
    scratch: Box<dyn Scratch>,
    /// Space in the scratch file is allocated in multiples of this.
    unit_bytes: usize,
    cached_max: usize,
    /// By page id.
    slots: Vec<Slot>,
    unused_ids: Vec<PageId>,
    /// The pages in memory, starting with the next candidate for eviction.
    cached: VecDeque<PageId>,
    /// The offsets of the unused extents, by their capacity.
    unused_extents: BTreeMap<usize, Vec<u64>>,
    /// The end of the last extent.
    end: u64,
}

#[derive(Debug, Default)]
struct Slot {
    page: Option<Arc<Page>>,
    /// The copy in the scratch file. A change of the page releases it.
    stored: Option<Extent>,
    /// Whether the page was used since it was last a candidate for eviction.
    is_used: bool,
}

/// The checksum stays in memory, so it also reveals a write that the disk has lost.
#[derive(Clone, Copy, Debug)]
struct Extent {
    offset: u64,
    len: u32,
    checksum: u32,
}

impl Cache {
    pub fn new(scratch: Box<dyn Scratch>, unit_bytes: usize, cached_max: usize) -> Self {
        let (slots, unused_ids, cached, unused_extents, end) = Default::default();
        let (unit_bytes, cached_max) = (unit_bytes.max(1), cached_max.max(1));
        Self { scratch, unit_bytes, cached_max, slots, unused_ids, cached, unused_extents, end }
    }

    /// Removes all pages.
    pub fn clear(&mut self) {
        (self.slots, self.unused_ids, self.cached, self.unused_extents) = Default::default();
        if std::mem::take(&mut self.end) > 0 {
            self.scratch.clear();
        }
    }

    pub fn add(&mut self, page: Page) -> PageId {
        let id = self.unused_ids.pop().unwrap_or_else(|| {
            self.slots.push(Slot::default());
            PageId(u32::try_from(self.slots.len() - 1).expect("a map has under 2^32 pages"))
        });
        self.admit(id, page);
        id
    }

    pub fn remove(&mut self, id: PageId) {
        self.release(id);
        self.slot(id).page = None;
        self.cached.retain(|other| *other != id);
        self.unused_ids.push(id);
    }

    pub fn get(&mut self, id: PageId) -> Result<&Arc<Page>, DiskError> {
        self.load(id).map(|page| &*page)
    }

    pub fn get_mut(&mut self, id: PageId) -> Result<&mut Page, DiskError> {
        self.load(id)?;
        self.release(id);
        self.load(id).map(Arc::make_mut)
    }

    fn load(&mut self, id: PageId) -> Result<&mut Arc<Page>, DiskError> {
        if let Slot { page: None, stored, .. } = *self.slot(id) {
            let extent = stored.expect("a page is in memory or stored");
            let mut bytes = vec![0; extent.len as usize];
            self.scratch.read(extent.offset, &mut bytes)?;
            if crc32fast::hash(&bytes) != extent.checksum {
                let message = "cannot read the folder's temporary index: checksum mismatch";
                return Err(DiskError::Other(message.to_owned()));
            }
            self.admit(id, Page::from_bytes(bytes));
        }
        let slot = self.slot(id);
        slot.is_used = true;
        Ok(slot.page.as_mut().expect("it was just loaded"))
    }

    fn admit(&mut self, id: PageId, page: Page) {
        while self.cached.len() >= self.cached_max
            && let Some(candidate) = self.cached.pop_front()
        {
            if std::mem::take(&mut self.slot(candidate).is_used) {
                self.cached.push_back(candidate);
            } else if self.evict(candidate).is_err() {
                // A folder must keep working on a full disk, so that the user can free space.
                self.cached.push_back(candidate);
                break;
            }
        }
        self.slot(id).page = Some(Arc::new(page));
        self.cached.push_back(id);
    }

    fn evict(&mut self, id: PageId) -> Result<(), DiskError> {
        if let Slot { page: Some(page), stored: None, .. } = self.slot(id) {
            let page = Arc::clone(page);
            let (len, checksum) = (page.bytes().len() as u32, crc32fast::hash(page.bytes()));
            let offset = self.allocate(len);
            self.slot(id).stored = Some(Extent { offset, len, checksum });
            self.scratch.write(offset, page.bytes()).inspect_err(|_| self.release(id))?;
        }
        self.slot(id).page = None;
        Ok(())
    }

    fn allocate(&mut self, len: u32) -> u64 {
        let capacity = self.capacity(len);
        self.unused_extents.get_mut(&capacity).and_then(Vec::pop).unwrap_or_else(|| {
            self.end += capacity as u64;
            self.end - capacity as u64
        })
    }

    fn release(&mut self, id: PageId) {
        if let Some(Extent { offset, len, .. }) = self.slot(id).stored.take() {
            self.unused_extents.entry(self.capacity(len)).or_default().push(offset);
        }
    }

    fn capacity(&self, len: u32) -> usize {
        (len as usize).max(1).next_multiple_of(self.unit_bytes)
    }

    fn slot(&mut self, id: PageId) -> &mut Slot {
        &mut self.slots[id.0 as usize]
    }
}
