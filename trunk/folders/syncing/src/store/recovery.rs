//! Stores lost contents again, as after the loss or rollback of a cloud peer.
//!
//! The blocks are rebuilt from the synced directory. No new version is written, which could race an
//! edit or revive a deleted file. A file that the pod has no room for is only listed.

use rhizome_api::ApiError;
use rhizome_block::tree::{WINDOW, node_links};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Link};
use rhizome_files::{BlobRef, FolderId, VersionId};
use rhizome_handlers::files::{Stored, Versions};
use rhizome_node::Identity;
use rhizome_node::file_cache::{
    Room, corrupt_on_peers, directory_only, each_lacking, list_directory_only, offer_repairs,
    rebuild_blocks,
};
use rhizome_node::identity::facts::Facts;
use rhizome_replica::PinSet;
use rhizome_seal::open_block;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::runtime;
use tokio::sync::watch;

/// One step ends after this many files or bytes, so that the folder keeps syncing.
const STEP_FILES_MAX: usize = 1024;
const STEP_BYTES_MAX: u64 = 12 << 20;

/// The recovery of one folder. It blocks.
pub(crate) struct Recovery {
    replica: Arc<Identity>,
    folder: FolderId,
    losses: watch::Receiver<u64>,
    /// The count of `losses` at the last search.
    searched_at: u64,
    /// Whether that search found lost files.
    had_losses: bool,
    /// The versions to recover, each with whether a directory-only set lists it already.
    pending: Vec<(VersionId, bool)>,
}

/// The files of one block that a step has rebuilt.
#[derive(Default)]
struct SmallFiles {
    stored: Vec<Block>,
    /// The block sizes of those that do not fit.
    listed: BTreeMap<Cid, u64>,
}

impl Recovery {
    pub fn new(replica: Arc<Identity>, folder: FolderId) -> Self {
        let losses = replica.file_cache().losses();
        Self { replica, folder, losses, searched_at: 0, had_losses: false, pending: Vec::new() }
    }

    /// Changes when another search is due.
    pub fn losses(&self) -> watch::Receiver<u64> {
        self.losses.clone()
    }

    /// Looks for lost files if the cache has reported a possible loss. A full scan repeats the
    /// search until it finds none.
    pub fn search(&mut self, can_recover: bool, has_scanned: bool) -> Result<(), ApiError> {
        let count = *self.losses.borrow_and_update();
        let is_due = count != self.searched_at || has_scanned && self.had_losses;
        if !can_recover || !is_due || !self.pending.is_empty() {
            return Ok(());
        }
        (self.searched_at, self.had_losses) = (count, true);
        let mut files = Vec::new();
        let facts = runtime::Handle::current().block_on(Facts::of(&self.replica))?;
        let corrupt = corrupt_on_peers(&self.replica)?;
        each_lacking(&self.replica, &facts, self.folder, corrupt, &mut |version| {
            files.extend(version.content.map(|it| (version.id, it.link, version.size)));
        })?;
        self.had_losses = !files.is_empty();
        let listed = directory_only(&self.replica, &facts, &files.iter().map(|it| it.1).collect())?;
        let room = Room::of(&self.replica);
        files.retain(|(_, root, size)| !listed.contains_key(root) || fits(room, *size, *size));
        self.pending = files.iter().map(|it| (it.0, listed.contains_key(&it.1))).collect();
        Ok(())
    }

    /// Recovers some of the lost files. Returns whether more are pending.
    pub fn step(&mut self, is_cancelled: &dyn Fn() -> bool) -> Result<bool, ApiError> {
        if self.pending.is_empty() {
            return Ok(false);
        }
        let (runtime, handle) = (runtime::Handle::current(), &self.replica.handle);
        let (mut small, mut bytes) = (SmallFiles::default(), 0);
        // After an error, the rest waits for the next search.
        let mut pending = std::mem::take(&mut self.pending);
        while small.stored.len() + small.listed.len() < STEP_FILES_MAX
            && bytes < STEP_BYTES_MAX
            && !is_cancelled()
            && let Some((id, is_listed)) = pending.pop()
        {
            if let Stored::Version(version) = Versions::new(&*self.replica, self.folder).get(id)?
                && let Some(content) = &version.content
                && let stores = fits(Room::of(&self.replica), bytes + version.size, version.size)
                && (stores || !is_listed)
                && self.rebuild(content, stores, &mut small)?
            {
                bytes += version.size;
            }
        }
        let SmallFiles { stored, listed } = small;
        if !stored.is_empty() {
            let cids = BTreeSet::from_iter(stored.iter().map(|block| block.cid));
            runtime.block_on(handle.pin(PinSet::small_files(Vec::from_iter(cids), stored)))?;
        }
        if !listed.is_empty() {
            let set = sized(PinSet::small_files, &listed);
            runtime.block_on(list_directory_only(&self.replica, set))?;
        }
        self.replica.file_cache().note_stored(bytes);
        self.pending = pending;
        if self.pending.is_empty() {
            offer_repairs(&self.replica);
        }
        Ok(!self.pending.is_empty())
    }

    /// Pins or lists a file of several blocks, or adds a small one to `small`. Returns whether a
    /// directory had the file.
    fn rebuild(
        &self,
        content: &BlobRef,
        stores: bool,
        small: &mut SmallFiles,
    ) -> Result<bool, ApiError> {
        let (runtime, replica) = (runtime::Handle::current(), &*self.replica);
        let _lease = replica.file_cache().lease_all();
        let mut level = vec![Link { cid: content.link, key: content.key }];
        let mut sizes = BTreeMap::<Cid, u64>::new();
        for depth in (0..=content.depth).rev() {
            for links in std::mem::take(&mut level).chunks(WINDOW) {
                let wanted = Vec::from_iter(links.iter().map(|link| link.cid));
                let found = runtime.block_on(rebuild_blocks(replica, &wanted))?;
                for link in links {
                    let Some(block) = found.get(&link.cid) else { return Ok(false) };
                    if depth > 0 {
                        let Some(below) = children(link, block) else { return Ok(false) };
                        level.extend(below);
                    }
                }
                sizes.extend(found.iter().map(|(cid, bytes)| (*cid, bytes.len() as u64)));
                let blocks = found.into_iter().map(|(cid, bytes)| Block { cid, bytes });
                if content.depth == 0 {
                    match stores {
                        true => small.stored.extend(blocks),
                        false => small.listed.append(&mut sizes),
                    }
                    return Ok(true);
                }
                if stores || depth > 0 {
                    runtime.block_on(replica.handle.keep(blocks.collect()))?;
                }
            }
        }
        let set = sized(PinSet::files, &sizes);
        match stores {
            true => drop(runtime.block_on(replica.handle.pin(set))?),
            false => runtime.block_on(list_directory_only(replica, set))?,
        }
        Ok(true)
    }
}

/// Whether `bytes` more fit, of which the last file has `size`.
fn fits(room: Room, bytes: u64, size: u64) -> bool {
    room.fits(bytes, super::blocks_of(size) == 1)
}

fn sized(new_set: fn(Vec<Cid>, Vec<Block>) -> PinSet, sizes: &BTreeMap<Cid, u64>) -> PinSet {
    let mut set = new_set(sizes.keys().copied().collect(), Vec::new());
    set.state_bytes(sizes.values().sum());
    set
}

/// The links of an encrypted tree node.
pub(super) fn children(link: &Link, node: &[u8]) -> Option<Vec<Link>> {
    let plain = open_block(&link.cid, &link.key, node, BLOCK_BYTES_MAX).ok()?;
    node_links(link.cid, &plain).ok()
}
