//! Merges log entries into packs, and deletes the objects that the head no longer needs.
//!
//! Packing reads the bucket instead of the cache, so local corruption cannot spread.

use super::{Head, Ownership, Tables, Volume, entries, fenced, head_key, log_key};
use crate::fencing::is_garbage;
use crate::manifest::{Extent, Manifest, Operation, is_block_pack};
use crate::{encode, lock};
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// These bound the requests and the memory of a replay.
const ENTRIES_MAX: u64 = 256;
const BYTES_MAX: usize = 8 << 20;

/// The commits since packing last started.
#[derive(Default)]
pub(super) struct Backlog {
    entries: u64,
    bytes: usize,
    frees_space: bool,
    has_packer: bool,
}

impl Backlog {
    /// A head of version 1 lists the block packs itself, and shrinks after the first commit.
    pub(super) fn of(head: &Head, next: u64) -> Self {
        let frees_space = head.files.0.keys().any(|file| is_block_pack(file));
        Self { entries: next - head.base, frees_space, ..Self::default() }
    }

    /// Returns whether packing is due, in which case the caller must do it.
    fn take(&mut self) -> bool {
        self.has_packer =
            self.entries >= ENTRIES_MAX || self.bytes >= BYTES_MAX || self.frees_space;
        if self.has_packer {
            *self = Self { has_packer: true, ..Self::default() };
        }
        self.has_packer
    }
}

impl Volume {
    /// Deletes all files, and ends the claim. The head and the fences stay.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable or another node has claimed the volume.
    pub fn erase(&self) -> io::Result<()> {
        let _packing = lock(&self.packing);
        let mut current = Ownership::read(&self.bucket, &self.folder)?;
        let (is_held, end) = (current.is_held_by(self), self.position()?.1);
        self.stop();
        let packs = self.bucket.list(&format!("{}/packs", self.folder))?;
        (current.head.base, current.head.files) = (end, Manifest::default());
        current.head.tables.clear();
        match is_held {
            true => self.publish(&current, packs.into_iter().map(|pack| pack.name).collect()),
            false => Err(fenced()),
        }
    }

    pub(super) fn pack_if_due(self: &Arc<Self>, operations: &[Operation], bytes: usize) {
        let mut backlog = lock(&self.backlog);
        backlog.entries += 1;
        backlog.bytes += bytes;
        backlog.frees_space |= operations.iter().any(|one| match one {
            Operation::Rename(_, replaced) => rhizome_store::pack_number(replaced).is_some(),
            other => matches!(other, Operation::Remove(_)),
        });
        if backlog.has_packer || !backlog.take() {
            return;
        }
        let volume = Arc::clone(self);
        let packer = std::thread::Builder::new().name("packer".to_owned()).spawn(move || {
            loop {
                if let Err(error) = volume.pack() {
                    tracing::warn!(volume = volume.folder, %error, "cannot pack the log");
                }
                if !lock(&volume.backlog).take() {
                    return;
                }
            }
        });
        backlog.has_packer = packer.is_ok();
    }

    pub(crate) fn pack(&self) -> io::Result<()> {
        let _packing = lock(&self.packing);
        let (mut current, candidates) = self.replay(Tables::Changed)?;
        for extent in current.head.files.0.values_mut().flatten() {
            if let Extent::Inline(bytes) = extent {
                *extent = self.upload(bytes)?;
            }
        }
        let block_packs = current.head.store_tables(self)?;
        let mut unused: BTreeSet<String> = candidates.into_iter().collect();
        for live in current.head.files.packs().chain(block_packs.packs()) {
            unused.remove(live);
        }
        self.publish(&current, unused)?;
        if !self.has_swept.load(Ordering::Relaxed) {
            self.sweep(current.head)?;
            self.has_swept.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Replaces the head, then deletes the `unused` packs and the entries that it covers.
    fn publish(&self, current: &Ownership, unused: BTreeSet<String>) -> io::Result<()> {
        let (key, head) = (head_key(&self.folder), encode(&current.head));
        self.bucket.put_if(&key, Some(&current.version), &head)?.ok_or_else(fenced)?;
        // If a deletion fails, the next packing looks for what is left of earlier claims.
        let has_swept = self.has_swept.swap(false, Ordering::Relaxed);
        let mut garbage: Vec<String> = unused.into_iter().map(|it| self.pack_key(&it)).collect();
        for (number, is_fence) in entries(&self.bucket, &self.folder)? {
            if is_garbage(number, is_fence, current.head.base) {
                garbage.push(log_key(&self.folder, number));
            }
        }
        self.bucket.delete(garbage)?;
        self.has_swept.store(has_swept, Ordering::Relaxed);
        Ok(())
    }

    /// Deletes what earlier owners left behind. It lists all packs, so a claim does it only once.
    /// An unknown pack of this or a later claim may be about to be committed, and stays.
    fn sweep(&self, mut head: Head) -> io::Result<()> {
        let fence_of = |name: &str| name.split_once('-')?.0.parse::<u64>().ok();
        let tables = head.load_tables(&self.bucket, &self.folder, &|_| true)?;
        let live: BTreeSet<&String> = head.files.packs().chain(&tables).collect();
        let mut stored = self.bucket.list(&format!("{}/packs", self.folder))?;
        stored.retain(|pack| fence_of(&pack.name).is_some_and(|fence| fence < self.fence));
        stored.retain(|pack| !live.contains(&pack.name));
        self.bucket.delete(stored.iter().map(|pack| self.pack_key(&pack.name)).collect())
    }
}
