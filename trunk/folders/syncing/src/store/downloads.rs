//! Requests the files that a folder waits for, while its pod fetches on demand.
//!
//! The engine asks for all missing files in each round, and an arrival starts the next round. Only
//! a window of them is requested, so downloads never run far ahead of writing.

use rhizome_block::Cid;
use rhizome_block::tree::CHUNK_BYTES;
use rhizome_files::BlobRef;
use rhizome_node::file_cache::{Lease, Room};
use rhizome_node::{AskError, Identity};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The most bytes in flight, for one-block files and for larger ones each.
const WINDOW_BYTES: u64 = 32 << 20;

/// What a smaller file counts towards the window, which limits it to 4,096 files.
const FILE_BYTES_MIN: u64 = 8 << 10;

/// A larger file is leased even while it waits, so that an interrupted download resumes.
const RESUMED_BYTES_MIN: u64 = 16 << 20;

/// After this long without a block, a request goes to all peers.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The pause before blocks that no peer had are requested again doubles within these bounds.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// A download that the engine has not asked for during this time is no longer needed.
const UNWANTED_AFTER: Duration = Duration::from_secs(60);

/// A file stays leased this long after its round, because a merge needs three files at once.
const LINGER: Duration = Duration::from_secs(2);

/// The downloads of one folder.
#[derive(Default)]
pub(super) struct Downloads {
    /// When the current round began. `None` in a dry run, which has no rounds.
    round: Option<Instant>,
    is_on_demand: bool,
    /// The pod's room when the round began.
    room: Option<Room>,
    /// The size of the files that are on their way or were not written yet.
    reserved_bytes: u64,
    /// By the file's first block.
    files: BTreeMap<Cid, Download>,
    /// The bytes in flight, by [`Download::lane`].
    in_flight: [u64; 2],
    /// The blocks to request at the end of the round.
    unsent: Vec<Cid>,
    /// The files that this round may read.
    complete: Vec<Lease>,
}

struct Download {
    _lease: Lease,
    /// 0 for a file of one block, otherwise 1.
    lane: usize,
    file_bytes: u64,
    asked_at: Instant,
    /// The last request.
    cids: Vec<Cid>,
    sent_at: Instant,
    /// Its estimated size while it is in flight, otherwise 0.
    bytes: u64,
    retry: Duration,
}

impl Downloads {
    pub const fn is_on_demand(&self) -> bool {
        self.is_on_demand
    }

    pub const fn is_dry_run(&self) -> bool {
        self.round.is_none()
    }

    pub fn round_start(&self) -> Instant {
        self.round.unwrap_or_else(Instant::now)
    }

    pub fn contains(&self, blob: &BlobRef) -> bool {
        self.files.contains_key(&blob.link)
    }

    /// Whether the pod can store a file beside those that are on their way.
    pub fn has_room_for(&self, blob: &BlobRef) -> bool {
        let bytes = self.reserved_bytes.saturating_add(blob.bytes);
        self.room.is_none_or(|room| room.fits(bytes, blob.depth == 0))
    }

    /// Whether no peer had the blocks of a file's last request.
    pub fn is_unanswered(&self, blob: &BlobRef) -> bool {
        self.files.get(&blob.link).is_some_and(|file| file.retry > RETRY_MIN)
    }

    /// Frees the window of the requests that were answered or have timed out.
    pub async fn begin_round(&mut self, replica: &Identity) -> Result<(), AskError> {
        (self.round, self.room) = (Some(Instant::now()), Some(Room::of(replica)));
        let open = self.files.iter().filter(|(_, file)| file.bytes > 0);
        let mut open = BTreeMap::from_iter(open.map(|(root, file)| (*root, file.cids.clone())));
        let look = replica.handle.look(move |replica, _| {
            open.retain(|_, cids| cids.iter().any(|cid| replica.is_requested(cid)));
            (replica.is_on_demand(), open)
        });
        let (is_on_demand, open) = look.await?;
        if is_on_demand && !self.is_on_demand {
            // Nobody has checked yet whether these fit.
            self.files.retain(|_, file| !file.cids.is_empty());
        }
        self.reserved_bytes =
            self.files.values().map(|it| it.file_bytes).fold(0, u64::saturating_add);
        (self.is_on_demand, self.in_flight) = (is_on_demand, [0; 2]);
        for (root, file) in &mut self.files {
            if !open.contains_key(root) || replica.inflow.silence(file.sent_at) > TIMEOUT {
                file.bytes = 0;
            }
            self.in_flight[file.lane] += file.bytes;
        }
        Ok(())
    }

    /// Notes that the engine waits for a file, whose next missing blocks are `missing`.
    pub fn note_missing(&mut self, replica: &Identity, blob: &BlobRef, missing: &[Cid]) {
        let (lane, now) = (usize::from(blob.depth > 0), Instant::now());
        let bytes = blob.bytes.min((missing.len() * CHUNK_BYTES) as u64).max(FILE_BYTES_MIN);
        let may_send = self.is_on_demand && self.in_flight[lane] + bytes <= WINDOW_BYTES;
        if !may_send && blob.bytes < RESUMED_BYTES_MIN && !self.files.contains_key(&blob.link) {
            return;
        }
        if !self.contains(blob) {
            self.reserved_bytes = self.reserved_bytes.saturating_add(blob.bytes);
        }
        let file = self.files.entry(blob.link).or_insert_with(|| Download {
            _lease: replica.file_cache().lease_file(blob.link),
            lane,
            file_bytes: blob.bytes,
            asked_at: now,
            cids: Vec::new(),
            sent_at: now,
            bytes: 0,
            retry: RETRY_MIN,
        });
        file.asked_at = now;
        let is_repeat = file.cids == missing;
        if !may_send || file.bytes > 0 || is_repeat && now < file.sent_at + file.retry {
            return;
        }
        file.retry = if is_repeat { RETRY_MAX.min(file.retry * 2) } else { RETRY_MIN };
        (file.cids, file.sent_at, file.bytes) = (missing.to_vec(), now, bytes);
        self.in_flight[lane] += bytes;
        self.unsent.extend(missing);
    }

    /// Notes that all blocks of a file are stored, and that the engine may read it.
    pub fn note_complete(&mut self, replica: &Identity, blob: &BlobRef) {
        self.complete.push(replica.file_cache().lease_file(blob.link));
        if let Some(file) = self.files.remove(&blob.link) {
            self.in_flight[file.lane] -= file.bytes;
            replica.file_cache().note_stored(blob.bytes);
        }
    }

    /// Returns the blocks to request.
    pub fn end_round(&mut self, replica: &Identity) -> Vec<Cid> {
        let began = self.round_start();
        self.files.retain(|_, file| began < file.asked_at + UNWANTED_AFTER);
        Lease::drop_after(std::mem::take(&mut self.complete), replica, LINGER);
        std::mem::take(&mut self.unsent)
    }
}
