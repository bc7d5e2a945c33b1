//! Finds out which of the files that the pod has no room for can be streamed now.
//!
//! The engine must not wait for a file that no peer has. So one block of each is fetched in the
//! background, and a file counts as available once that block is in memory.

use rhizome_block::Cid;
use rhizome_block::tree::CHUNK_BYTES;
use rhizome_files::BlobRef;
use rhizome_home::blocking::lock;
use rhizome_node::Identity;
use rhizome_node::file_cache::read_blocks;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// The most bytes of blocks that are requested or in memory.
const WINDOW_BYTES: u64 = 32 << 20;

/// What a smaller block counts towards the window.
const BLOCK_BYTES_MIN: u64 = 8 << 10;

/// The pause before a file that nobody had is requested again doubles within these bounds.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// A file that the engine has not asked for during this time is no longer needed.
const UNWANTED_AFTER: Duration = Duration::from_secs(120);

/// The streamed files of one folder.
pub(super) struct Streams {
    shared: Arc<Mutex<Shared>>,
    wake: Arc<Notify>,
    /// The files to request at the end of the round, each with its block.
    unsent: Vec<(Cid, Cid)>,
    requests: JoinSet<()>,
    used_bytes: u64,
    /// Whether a file had to wait for the window.
    is_crowded: bool,
}

#[derive(Default)]
struct Shared {
    /// By the file's first block.
    files: BTreeMap<Cid, Stream>,
    has_news: bool,
}

struct Stream {
    state: State,
    /// What it counts towards the window, unless it is missing.
    bytes: u64,
    asked_at: Instant,
    retry: Duration,
    was_read: bool,
}

enum State {
    Requested,
    Ready(Cid, Vec<u8>),
    Missing { since: Instant },
}

impl Streams {
    /// `wake` is notified when a file becomes available.
    pub fn new(wake: Arc<Notify>) -> Self {
        let (shared, unsent, requests) = Default::default();
        Self { shared, wake, unsent, requests, used_bytes: 0, is_crowded: false }
    }

    pub fn contains(&self, blob: &BlobRef) -> bool {
        lock(&self.shared).files.contains_key(&blob.link)
    }

    /// Whether a file has become available since the last call.
    pub fn take_news(&self) -> bool {
        std::mem::take(&mut lock(&self.shared).has_news)
    }

    /// Whether a file can be streamed now. If not, its `missing` block is requested.
    pub fn poll(&mut self, blob: &BlobRef, missing: Cid) -> bool {
        let (mut shared, now) = (lock(&self.shared), Instant::now());
        let mut retry = RETRY_MIN;
        if let Some(file) = shared.files.get_mut(&blob.link) {
            file.asked_at = now;
            match file.state {
                State::Ready(..) => return true,
                State::Missing { since } if now >= since + file.retry => {
                    retry = RETRY_MAX.min(file.retry * 2);
                }
                State::Requested | State::Missing { .. } => return false,
            }
        }
        let bytes = blob.bytes.clamp(BLOCK_BYTES_MIN, CHUNK_BYTES as u64);
        if self.used_bytes + bytes <= WINDOW_BYTES {
            self.used_bytes += bytes;
            self.unsent.push((blob.link, missing));
            let state = State::Requested;
            let file = Stream { state, bytes, asked_at: now, retry, was_read: false };
            shared.files.insert(blob.link, file);
        } else {
            self.is_crowded = true;
        }
        false
    }

    /// The block that is in memory for a file, if it is streamed.
    pub fn begin_read(&self, blob: &BlobRef) -> Option<(Cid, Vec<u8>)> {
        let mut shared = lock(&self.shared);
        let file = shared.files.get_mut(&blob.link)?;
        let State::Ready(cid, bytes) = &file.state else { return None };
        file.was_read = true;
        Some((*cid, bytes.clone()))
    }

    /// Frees the window of the files that were read, and sends the round's requests.
    pub fn end_round(&mut self, replica: &Arc<Identity>, runtime: &Handle, began: Instant) {
        let mut shared = lock(&self.shared);
        let has_read = shared.files.values().any(|file| file.was_read);
        shared.files.retain(|_, file| !file.was_read && began < file.asked_at + UNWANTED_AFTER);
        let open = shared.files.values().filter(|it| !matches!(it.state, State::Missing { .. }));
        self.used_bytes = open.map(|file| file.bytes).sum();
        if has_read && std::mem::take(&mut self.is_crowded) {
            shared.has_news = true;
            self.wake.notify_one();
        }
        if !self.unsent.is_empty() {
            let (shared, wake) = (Arc::clone(&self.shared), Arc::clone(&self.wake));
            let files = std::mem::take(&mut self.unsent);
            while self.requests.try_join_next().is_some() {}
            self.requests.spawn_on(request(Arc::clone(replica), files, shared, wake), runtime);
        }
    }
}

async fn request(
    replica: Arc<Identity>,
    files: Vec<(Cid, Cid)>,
    shared: Arc<Mutex<Shared>>,
    wake: Arc<Notify>,
) {
    let cids = Vec::from_iter(files.iter().map(|(_, cid)| *cid));
    let read = replica.handle.while_open(Box::pin(read_blocks(&replica, &cids))).await;
    let blocks = read.ok().and_then(Result::ok).unwrap_or_else(|| vec![None; cids.len()]);
    let mut shared = lock(&shared);
    for ((root, cid), block) in files.into_iter().zip(blocks) {
        shared.has_news |= block.is_some();
        if let Some(file) = shared.files.get_mut(&root) {
            let missing = State::Missing { since: Instant::now() };
            file.state = block.map_or(missing, |bytes| State::Ready(cid, bytes));
        }
    }
    wake.notify_one();
}
