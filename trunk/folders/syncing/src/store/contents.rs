//! Tells which files can be read, and has the others downloaded or streamed.
//!
//! Blocks are read without the actor, so a large download does not delay other writes.

use super::downloads::Downloads;
use super::reader::Reader;
use super::streams::Streams;
use rhizome_api::ApiError;
use rhizome_block::tree::{TreeError, WINDOW, node_links};
use rhizome_block::{BLOCK_BYTES_MAX, Cid, Link};
use rhizome_files::BlobRef;
use rhizome_home::blocking::lock;
use rhizome_log::Overlay;
use rhizome_node::file_cache::{Holders, Placement, fetch_blocks, trim_if_due};
use rhizome_node::{Identity, api_error};
use rhizome_replica::{Access, ReplicaError, WANT_MAX, has_block, read_block};
use rhizome_seal::open_block;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::runtime;
use tokio::sync::Notify;

/// Peers offer every pin set by themselves. After this long without a block, missing ones are also
/// requested singly, because one damaged block withdraws its whole set.
const STALL_MIN: Duration = Duration::from_secs(5);

/// The wait doubles with each request that brings nothing, up to this.
const STALL_MAX: Duration = Duration::from_secs(3600);

/// The contents of one replica. Clones share the list of awaited blocks.
#[derive(Clone)]
pub(crate) struct Contents {
    replica: Arc<Identity>,
    runtime: runtime::Handle,
    awaited: Arc<Mutex<Awaited>>,
}

struct Awaited {
    /// The first missing blocks of each incomplete file, by its root. No list is empty.
    files: BTreeMap<Cid, Vec<Cid>>,
    /// When blocks last arrived or were requested.
    since: Instant,
    stall: Duration,
    /// Whether a file left `files` that the engine has not asked about since.
    has_news: bool,
    downloads: Downloads,
    streams: Streams,
    /// The blocks that were left to peers, once this round has needed them.
    remote: Option<Placement>,
}

impl Contents {
    /// `wake` is notified when a file can be streamed.
    pub fn new(replica: Arc<Identity>, runtime: runtime::Handle, wake: Arc<Notify>) -> Self {
        let (files, since, streams) = (BTreeMap::new(), Instant::now(), Streams::new(wake));
        let (downloads, remote) = Default::default();
        let awaited =
            Awaited { files, since, stall: STALL_MIN, has_news: false, downloads, streams, remote };
        Self { replica, runtime, awaited: Arc::new(Mutex::new(awaited)) }
    }

    pub fn begin_round(&self) {
        self.runtime.block_on(trim_if_due(&self.replica));
        // If the replica is closed, the round reports that.
        drop(self.runtime.block_on(lock(&self.awaited).downloads.begin_round(&self.replica)));
    }

    /// Requests the blocks that the round has found missing.
    pub fn end_round(&self) {
        let mut awaited = lock(&self.awaited);
        awaited.remote = None;
        let began = awaited.downloads.round_start();
        awaited.streams.end_round(&self.replica, &self.runtime, began);
        self.want(awaited.downloads.end_round(&self.replica));
    }

    /// Whether a file can be read now. If not, it is awaited.
    pub fn has(&self, blob: &BlobRef) -> Result<bool, ApiError> {
        // A dry run cannot wait for a later round, so its reader fetches the blocks.
        if lock(&self.awaited).downloads.is_dry_run() {
            return self.is_kept(blob);
        }
        self.has_blocks(blob).map_err(|error| api_error::replica(&error))
    }

    /// Whether a file is stored here, or was left to a peer that has acknowledged it.
    pub fn is_kept(&self, blob: &BlobRef) -> Result<bool, ApiError> {
        self.is_stored_or(blob, |holders| holders != Holders::Nobody)
    }

    /// Whether a file is stored here, or a known set lists it. If no device has that set, the
    /// folder's recovery rebuilds it from the directory.
    pub fn is_in_a_set(&self, blob: &BlobRef) -> Result<bool, ApiError> {
        self.is_stored_or(blob, |_| true)
    }

    fn is_stored_or(&self, blob: &BlobRef, accepts: fn(Holders) -> bool) -> Result<bool, ApiError> {
        let mut missing = Vec::new();
        let found = self.find_missing(Link { cid: blob.link, key: blob.key }, blob, &mut missing);
        found.map_err(|error| api_error::replica(&error))?;
        if missing.is_empty() {
            return Ok(true);
        }
        let mut awaited = lock(&self.awaited);
        let remote = match &mut awaited.remote {
            Some(remote) => remote,
            unread => unread.insert(self.runtime.block_on(Placement::of_remote(&self.replica))?),
        };
        Ok(remote.holders(&blob.link).is_some_and(accepts))
    }

    fn has_blocks(&self, blob: &BlobRef) -> Result<bool, ReplicaError> {
        let mut awaited = lock(&self.awaited);
        let mut missing = Vec::new();
        match awaited.files.get(&blob.link) {
            Some(known) if !self.is_stored(&known[0])? => missing.clone_from(known),
            _ => self.find_missing(Link { cid: blob.link, key: blob.key }, blob, &mut missing)?,
        }
        let was_empty = awaited.files.is_empty();
        if missing.is_empty() {
            if awaited.files.remove(&blob.link).is_some() {
                awaited.note_arrival();
            }
            awaited.downloads.note_complete(&self.replica, blob);
            return Ok(true);
        }
        let Awaited { downloads, streams, files, .. } = &mut *awaited;
        let is_download = downloads.contains(blob)
            || !downloads.is_on_demand()
            || !streams.contains(blob) && downloads.has_room_for(blob);
        // A stream also reaches the pins.
        if (!is_download || downloads.is_unanswered(blob)) && streams.poll(blob, missing[0]) {
            files.remove(&blob.link);
            return Ok(true);
        }
        if !is_download {
            return Ok(false);
        }
        awaited.downloads.note_missing(&self.replica, blob, &missing);
        awaited.files.insert(blob.link, missing);
        if was_empty {
            awaited.note_arrival();
        } else if awaited.since.elapsed() > awaited.stall && !awaited.downloads.is_on_demand() {
            self.request(&mut awaited);
        }
        Ok(false)
    }

    /// Whether any file is awaited.
    pub fn is_awaiting(&self) -> bool {
        !lock(&self.awaited).files.is_empty()
    }

    /// Whether [`Self::poll`] has found an arrival since the last call.
    pub fn take_arrivals(&self) -> bool {
        let mut awaited = lock(&self.awaited);
        std::mem::take(&mut awaited.has_news) | awaited.streams.take_news()
    }

    /// Whether an awaited file may be complete now. It then stops being awaited.
    pub fn poll(&self) -> bool {
        let mut awaited = lock(&self.awaited);
        let (mut is_progressing, before) = (false, awaited.files.len());
        awaited.files.retain(|_, missing| {
            // After an index error, the next round reports it.
            let arrived = missing.iter().take_while(|cid| self.is_stored(cid).unwrap_or(true));
            let arrived = arrived.count();
            is_progressing |= arrived > 0;
            missing.drain(..arrived);
            !missing.is_empty()
        });
        if is_progressing {
            awaited.note_arrival();
        }
        awaited.has_news |= awaited.files.len() < before;
        awaited.has_news
    }

    pub fn read(&self, blob: &BlobRef) -> Result<Reader, TreeError> {
        let first = lock(&self.awaited).streams.begin_read(blob);
        Reader::new(Arc::clone(&self.replica), &self.runtime, blob, first)
    }

    /// Lists up to [`WINDOW`] missing blocks. A malformed tree counts as complete, so that reading
    /// it reports the fault.
    fn find_missing(
        &self,
        root: Link,
        blob: &BlobRef,
        missing: &mut Vec<Cid>,
    ) -> Result<(), ReplicaError> {
        let mut stack = vec![(root, blob.depth)];
        // A hostile tree can repeat one node, and so have far more links than the file has blocks.
        let mut budget = 2 * super::blocks_of(blob.bytes.min(super::FILE_BYTES_MAX));
        while let Some((link, depth)) = stack.pop().filter(|_| missing.len() < WINDOW && budget > 0)
        {
            budget -= 1;
            if !self.is_stored(&link.cid)? {
                missing.push(link.cid);
            } else if let Some(below) = depth.checked_sub(1) {
                let children = self.block(&link.cid).ok().and_then(|sealed| {
                    let plain = open_block(&link.cid, &link.key, &sealed, BLOCK_BYTES_MAX).ok()?;
                    node_links(link.cid, &plain).ok()
                });
                stack.extend(children.into_iter().flatten().map(|child| (child, below)));
            }
        }
        Ok(())
    }

    /// Requests missing blocks, unless pin sets are being fetched.
    fn request(&self, awaited: &mut Awaited) {
        awaited.since = Instant::now();
        let handle = &self.replica.handle;
        if self.runtime.block_on(handle.look(|replica, _| replica.blocks_awaited())).ok() != Some(0)
        {
            return;
        }
        awaited.stall = STALL_MAX.min(awaited.stall * 2);
        self.want(awaited.files.values().flatten().copied().take(WANT_MAX).collect());
    }

    fn want(&self, cids: Vec<Cid>) {
        if cids.is_empty() {
            return;
        }
        let handle = &self.replica.handle;
        // Only the request matters: the worker notices the arrivals.
        let sent = async { tokio::time::timeout(Duration::ZERO, handle.want(cids)).await };
        drop(self.runtime.block_on(sent));
    }

    fn is_stored(&self, cid: &Cid) -> Result<bool, ReplicaError> {
        self.with_access(|access| has_block(access, cid))
    }

    fn block(&self, cid: &Cid) -> io::Result<Vec<u8>> {
        if let Ok(Some(block)) = self.with_access(|access| read_block(access, cid)) {
            return Ok(block);
        }
        let blocks = self.runtime.block_on(fetch_blocks(&self.replica, &[*cid]));
        let damaged = || io::Error::other("a block is damaged or missing on this device");
        blocks.map_err(io::Error::other)?.pop().flatten().ok_or_else(damaged)
    }

    fn with_access<T>(&self, read: impl FnOnce(&Access<'_, '_>) -> T) -> T {
        let handle = &self.replica.handle;
        read(&Access { index: &mut Overlay::new(handle.index()), blocks: handle.store() })
    }
}

impl Awaited {
    fn note_arrival(&mut self) {
        (self.since, self.stall) = (Instant::now(), STALL_MIN);
    }
}
