//! The mirror's blocks: one file each, named by CID, within a disk cap.

use crate::{file_error, lock};
use rhizome_api::ApiError;
use rhizome_home::blocking::block_in_place;
use rhizome_ipfs::Cid;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;
use std::sync::Mutex;
use tokio::sync::Notify;

/// File systems allocate whole pages, so the cap counts them.
const PAGE_BYTES: u64 = 4096;
/// The block being written. There is one writer.
const DRAFT: &str = "draft";

pub struct Blocks {
    folder: PathBuf,
    disk_bytes: u64,
    index: Mutex<Index>,
    /// Signals that a block turned out to be corrupt or gone.
    pub lost: Notify,
}

#[derive(Default)]
struct Index {
    sizes: BTreeMap<Cid, u64>,
    used_bytes: u64,
    /// The blocks of the version being served, stored or not.
    current: BTreeSet<Cid>,
    /// Stored blocks of other versions.
    stale: Vec<Cid>,
}

impl Index {
    fn insert(&mut self, cid: Cid, size: u64) {
        self.remove(&cid);
        self.sizes.insert(cid, size);
        self.used_bytes += footprint(size);
    }

    fn remove(&mut self, cid: &Cid) {
        self.used_bytes -= self.sizes.remove(cid).map_or(0, footprint);
    }
}

impl Blocks {
    pub fn open(folder: PathBuf, disk_bytes: u64) -> Result<Self, ApiError> {
        let blocks = Self { folder, disk_bytes, index: Mutex::default(), lost: Notify::new() };
        blocks.io(|| {
            fs::create_dir_all(&blocks.folder)?;
            for entry in fs::read_dir(&blocks.folder)? {
                let entry = entry?;
                if let Ok(cid) = entry.file_name().to_string_lossy().parse() {
                    lock(&blocks.index).insert(cid, entry.metadata()?.len());
                }
            }
            Ok(())
        })?;
        Ok(blocks)
    }

    pub fn contains(&self, cid: &Cid) -> bool {
        lock(&self.index).sizes.contains_key(cid)
    }

    pub fn is_current(&self, cid: &Cid) -> bool {
        lock(&self.index).current.contains(cid)
    }

    /// The stored bytes of the current version, and whether that is all of it.
    pub fn coverage(&self) -> (u64, bool) {
        let index = lock(&self.index);
        let mut sizes = index.current.iter().map(|cid| index.sizes.get(cid));
        (sizes.clone().flatten().sum(), sizes.all(|size| size.is_some()))
    }

    /// Reads and verifies a block. A corrupt one is deleted, so that it is downloaded again.
    pub fn get(&self, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
        if !self.contains(cid) {
            return Ok(None);
        }
        let bytes =
            self.io(|| Ok(if_found(fs::read(self.path(cid)))?.filter(|it| cid.names(it))))?;
        if bytes.is_none() {
            self.delete(cid)?;
            self.lost.notify_one();
        }
        Ok(bytes)
    }

    /// Stores a verified block, deleting stale ones to make space. Returns whether it fits.
    pub fn put(&self, cid: Cid, bytes: &[u8], durable: bool) -> Result<bool, ApiError> {
        let size = bytes.len() as u64;
        while lock(&self.index).used_bytes + footprint(size) > self.disk_bytes {
            let Some(stale) = lock(&self.index).stale.pop() else { return Ok(false) };
            self.delete(&stale)?;
        }
        self.io(|| {
            let draft = self.folder.join(DRAFT);
            let mut file = File::create(&draft)?;
            file.write_all(bytes)?;
            if durable {
                rhizome_home::platform::sync_file(&file)?;
            }
            fs::rename(draft, self.path(&cid))
        })?;
        lock(&self.index).insert(cid, size);
        Ok(true)
    }

    /// Makes the names of the stored blocks durable.
    pub fn sync(&self) -> Result<(), ApiError> {
        self.io(|| rhizome_store::sync_folder(&self.folder))
    }

    /// Switches to the version with these blocks.
    pub fn set_current(&self, current: BTreeSet<Cid>) {
        let mut index = lock(&self.index);
        index.stale = index.sizes.keys().filter(|cid| !current.contains(cid)).copied().collect();
        index.current = current;
    }

    /// Deletes all stale blocks, and current ones beyond a cap that was lowered.
    pub fn prune(&self) -> Result<(), ApiError> {
        loop {
            let mut index = lock(&self.index);
            // File chunks sort before the nodes that link to them.
            let excess = index.sizes.keys().next().filter(|_| index.used_bytes > self.disk_bytes);
            let excess = excess.copied();
            let Some(cid) = index.stale.pop().or(excess) else { return Ok(()) };
            drop(index);
            self.delete(&cid)?;
        }
    }

    fn delete(&self, cid: &Cid) -> Result<(), ApiError> {
        self.io(|| if_found(fs::remove_file(self.path(cid))))?;
        lock(&self.index).remove(cid);
        Ok(())
    }

    fn path(&self, cid: &Cid) -> PathBuf {
        self.folder.join(cid.to_string())
    }

    fn io<T>(&self, work: impl FnOnce() -> io::Result<T>) -> Result<T, ApiError> {
        block_in_place(work).map_err(|error| file_error(&self.folder, &error))
    }
}

const fn footprint(size: u64) -> u64 {
    size.next_multiple_of(PAGE_BYTES)
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_ipfs::Codec;

    #[test]
    fn only_stale_blocks_make_way_for_new_ones() {
        let dir = tempfile::tempdir().unwrap();
        let blocks = Blocks::open(dir.path().to_owned(), 2 * PAGE_BYTES).unwrap();
        let cids = [0, 1, 2].map(|byte| Cid::of(Codec::Raw, &[byte]));
        let put = |byte: u8| blocks.put(cids[usize::from(byte)], &[byte], false).unwrap();
        blocks.set_current(cids.into());
        assert_eq!(([0, 1, 2].map(put), blocks.coverage()), ([true, true, false], (2, false)));
        blocks.set_current([cids[1], cids[2]].into());
        assert_eq!((put(2), blocks.coverage()), (true, (2, true)));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);

        let lowered = Blocks::open(dir.path().to_owned(), PAGE_BYTES).unwrap();
        lowered.set_current(cids.into());
        lowered.prune().unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
