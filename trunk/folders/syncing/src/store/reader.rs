//! Decrypts one file, from the pod's store or straight from its peers and backups.

use rhizome_api::ApiError;
use rhizome_block::tree::{TreeError, TreeRef, WINDOW, Walk, node_links};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Link};
use rhizome_files::BlobRef;
use rhizome_node::Identity;
use rhizome_node::file_cache::{fetch_blocks, read_blocks};
use rhizome_replica::block_location;
use rhizome_seal::{OpenBlockError, decrypt_block};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, Read};
use std::sync::{Arc, mpsc};
use tokio::runtime;
use tokio::task::JoinSet;

/// The blocks per request of a streamed file. Several requests are open at once.
const REQUEST_BLOCKS: usize = 4;

/// The tree nodes of a larger streamed file are stored, so that this pod can pass on any of its
/// chunks without encrypting all of them first.
const INDEXED_BYTES_MIN: u64 = 16 << 20;

type Fetched = (Vec<Cid>, Result<Vec<Option<Vec<u8>>>, ApiError>);

/// A larger stored file is decrypted by a second thread, while the first hashes and writes it.
const PIPELINED_BYTES_MIN: u64 = 2 << 20;

/// The chunks that the second thread may be ahead.
const QUEUED_CHUNKS: usize = 4;

/// Reads one file, holding at most a window of its chunks in memory.
pub(crate) struct Reader {
    chunks: Box<dyn Iterator<Item = io::Result<Vec<u8>>>>,
    chunk: Cursor<Vec<u8>>,
}

/// The decrypted chunks of a file.
struct Chunks {
    replica: Arc<Identity>,
    runtime: runtime::Handle,
    walk: Walk,
    /// Set if the file's blocks are not stored.
    ahead: Option<ReadAhead>,
    stores_nodes: bool,
}

/// The next blocks of a streamed file.
struct ReadAhead {
    ready: BTreeMap<Cid, Vec<u8>>,
    requested: BTreeSet<Cid>,
    requests: JoinSet<Fetched>,
}

impl Reader {
    /// A file with a `first` block is streamed.
    pub(super) fn new(
        replica: Arc<Identity>,
        runtime: &runtime::Handle,
        blob: &BlobRef,
        first: Option<(Cid, Vec<u8>)>,
    ) -> Result<Self, TreeError> {
        let link = Link { cid: blob.link, key: blob.key };
        let walk = Walk::new(TreeRef { link, bytes: blob.bytes, depth: blob.depth }, u64::MAX)?;
        let ahead = first.map(|first| ReadAhead {
            ready: BTreeMap::from([first]),
            requested: BTreeSet::new(),
            requests: JoinSet::new(),
        });
        let stores_nodes = ahead.is_some() && blob.bytes >= INDEXED_BYTES_MIN;
        let is_pipelined = ahead.is_none() && blob.bytes >= PIPELINED_BYTES_MIN;
        let mut chunks = Chunks { replica, runtime: runtime.clone(), walk, ahead, stores_nodes };
        if !is_pipelined {
            return Ok(Self { chunks: Box::new(chunks), chunk: Cursor::default() });
        }
        let (sender, queue) = mpsc::sync_channel(QUEUED_CHUNKS);
        // It ends with the reader. If it ends early, the engine finds the file too short.
        runtime.spawn_blocking(move || chunks.try_for_each(|chunk| sender.send(chunk).ok()));
        Ok(Self { chunks: Box::new(queue.into_iter()), chunk: Cursor::default() })
    }
}

impl Chunks {
    /// Skips hashing a block that was verified when it was stored. Its tag detects corruption, and
    /// the engine checks the file's hash.
    fn supply_packed(&mut self, cid: &Cid) -> bool {
        let handle = &self.replica.handle;
        let supplied = self.walk.supply(cid, &[], &mut |link, _| {
            let location = block_location(handle.index(), cid).ok().flatten();
            let packed = location.and_then(|it| handle.store().packs().read_unverified(it, cid));
            Ok(decrypt_block(&link.key, packed.ok_or(OpenBlockError::Tag)?, BLOCK_BYTES_MAX)?)
        });
        supplied.is_ok()
    }

    fn supply_fetched(&mut self, cid: Cid) -> io::Result<()> {
        let block = match &mut self.ahead {
            Some(ahead) => {
                ahead.take(&self.replica, &self.runtime, cid, self.walk.wanted(WINDOW))?
            }
            None => {
                let blocks = self.runtime.block_on(fetch_blocks(&self.replica, &[cid]));
                let damaged = || io::Error::other("a block is damaged or missing on this device");
                blocks.map_err(io::Error::other)?.pop().flatten().ok_or_else(damaged)?
            }
        };
        let mut is_node = false;
        // Both sources have verified the block's hash.
        let supplied = self.walk.supply(&cid, &block, &mut |link, sealed| {
            let plain = decrypt_block(&link.key, sealed.to_vec(), BLOCK_BYTES_MAX)?;
            is_node = self.stores_nodes && node_links(cid, &plain).is_ok();
            Ok(plain)
        });
        if is_node && supplied.is_ok() {
            // Without it, the first request for this file only takes longer.
            let kept = self.replica.handle.keep(vec![Block { cid, bytes: block }]);
            drop(self.runtime.block_on(kept));
        }
        supplied.map_err(io::Error::other)
    }
}

impl ReadAhead {
    /// Waits for `cid`, and requests the `upcoming` blocks meanwhile.
    fn take(
        &mut self,
        replica: &Arc<Identity>,
        runtime: &runtime::Handle,
        cid: Cid,
        mut upcoming: Vec<Cid>,
    ) -> io::Result<Vec<u8>> {
        upcoming.retain(|it| !self.ready.contains_key(it) && !self.requested.contains(it));
        for cids in upcoming.chunks(REQUEST_BLOCKS) {
            if cids.len() == REQUEST_BLOCKS || self.requested.len() < REQUEST_BLOCKS {
                self.request(replica, runtime, cids.to_vec());
            }
        }
        let unavailable = || io::Error::other("no connected device or pin has all of the file");
        loop {
            if let Some(block) = self.ready.remove(&cid) {
                return Ok(block);
            }
            if !self.requested.contains(&cid) {
                self.request(replica, runtime, vec![cid]);
            }
            let joined = runtime.block_on(self.requests.join_next()).ok_or_else(unavailable)?;
            let (cids, blocks) = joined.map_err(io::Error::other)?;
            for (cid, block) in cids.into_iter().zip(blocks.map_err(io::Error::other)?) {
                self.requested.remove(&cid);
                self.ready.insert(cid, block.ok_or_else(unavailable)?);
            }
        }
    }

    fn request(&mut self, replica: &Arc<Identity>, runtime: &runtime::Handle, cids: Vec<Cid>) {
        self.requested.extend(&cids);
        let replica = Arc::clone(replica);
        let fetch = async move {
            let read = replica.handle.while_open(Box::pin(read_blocks(&replica, &cids))).await;
            (cids, read.flatten())
        };
        self.requests.spawn_on(fetch, runtime);
    }
}

impl Iterator for Chunks {
    type Item = io::Result<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(chunk) = self.walk.next_chunk() {
                return Some(Ok(chunk));
            }
            let cid = self.walk.wanted(1).pop()?;
            if (self.ahead.is_some() || !self.supply_packed(&cid))
                && let Err(error) = self.supply_fetched(cid)
            {
                return Some(Err(error));
            }
        }
    }
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.chunk.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            let Some(chunk) = self.chunks.next() else { return Ok(0) };
            self.chunk = Cursor::new(chunk?);
        }
    }
}
