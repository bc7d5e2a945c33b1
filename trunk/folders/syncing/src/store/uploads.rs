//! Encrypts file contents into file sets. Files of one block share a set, so that they cost one
//! signature, one group commit and one offer per thousand. A larger file has its own, so that
//! expiry can tell its blocks from the manifest alone.
//!
//! A file that the pod has no room for is only listed: the directory is the source of its blocks.

use super::{FILE_BYTES_MAX, blocks_of, store_error};
use rhizome_api::{ApiError, format};
use rhizome_block::tree::CHUNK_BYTES;
use rhizome_block::{Block, Cid};
use rhizome_files::BlobRef;
use rhizome_folder::StoreError;
use rhizome_node::Identity;
use rhizome_node::documents::attachments::{Sealer, Sealing};
use rhizome_node::file_cache::Room;
use rhizome_replica::PinSet;
use rhizome_store::has_room_for;
use std::io::{ErrorKind, Read};
use std::sync::{Arc, mpsc};
use std::thread;
use tokio::runtime;

/// A set ends at this many blocks. A peer acknowledges only whole sets.
const SET_BLOCKS_MAX: u64 = 1024;

/// A set ends at this many bytes, so that peers fetch it while the next one is encrypted.
const SET_BYTES_MAX: u64 = 12 << 20;

/// Listing a file needs this much on the pod's disk, for its tree nodes and its version.
const LISTING_BYTES: u64 = 1 << 20;

const BUFFER_BYTES: usize = 256 << 10;

/// A larger file is read and hashed while a second thread encrypts it.
const PIPELINED_BYTES_MIN: u64 = 2 << 20;

/// The chunks that wait for that thread.
const QUEUED_CHUNKS: usize = 4;

/// The path, not the reference, determines a file's type.
const MEDIA_TYPE: &str = "application/octet-stream";

/// The contents that were written since the last commit.
pub(super) struct Uploads {
    replica: Arc<Identity>,
    runtime: runtime::Handle,
    /// While it exists, the pod collects no attachment.
    sealer: Option<Sealer>,
    /// The sets of small files, by [`Target`].
    sets: [Option<OpenSet>; 2],
    /// The set of the last large file, which is stored while the next one is encrypted.
    previous: Option<OpenSet>,
    /// The failure of a set whose references the engine already has.
    failure: Option<StoreError>,
    buffer: Vec<u8>,
}

struct OpenSet {
    sealing: Sealing,
    blocks: u64,
    bytes: u64,
    target: Target,
}

/// Where the chunks of a set go.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Target {
    Store,
    /// They stay in the synced directory.
    Directory,
}

impl Uploads {
    pub fn new(replica: Arc<Identity>, runtime: runtime::Handle) -> Self {
        let (sealer, sets, previous, failure, buffer) = Default::default();
        Self { replica, runtime, sealer, sets, previous, failure, buffer }
    }

    /// Adds a file of `size` bytes. A host's quota does not apply: a full host refuses the set, and
    /// the cache evicts only sets that a host has acknowledged.
    pub fn write(&mut self, size: u64, contents: &mut dyn Read) -> Result<BlobRef, StoreError> {
        let fits = Room::of(&self.replica).holds(self.unwritten_bytes().saturating_add(size));
        self.add(Target::Store, fits, size, contents)
    }

    /// Whether the pod should store a second copy of a file of `size` bytes.
    pub fn has_room_for(&self, size: u64) -> bool {
        let bytes = self.unwritten_bytes().saturating_add(size);
        Room::of(&self.replica).fits(bytes, blocks_of(size) == 1)
    }

    /// Adds a file that stays in the directory, without storing its chunks.
    pub fn list(&mut self, size: u64, contents: &mut dyn Read) -> Result<BlobRef, StoreError> {
        let fits = has_room_for(&self.replica.home.store_dir(), LISTING_BYTES).unwrap_or(true);
        self.add(Target::Directory, fits, size, contents)
    }

    fn add(
        &mut self,
        target: Target,
        fits: bool,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        if size > FILE_BYTES_MAX {
            let limit = format::bytes(FILE_BYTES_MAX);
            return Err(StoreError::Content(format!("the file is larger than {limit}")));
        }
        match blocks_of(size) {
            _ if !fits => Err(StoreError::Full),
            1 => self.write_small(target, size, contents),
            _ => self.write_large(target, size, contents),
        }
    }

    fn write_large(
        &mut self,
        target: Target,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        let mut sealing = self.begin(target, PinSet::files)?;
        let written =
            self.pin_previous_during(|uploads| uploads.fill(&mut sealing, size, contents));
        if written.is_err() {
            sealing.abandon();
        }
        // After a failure of the store, finishing returns the cause.
        if !sealing.has_failed() {
            written?;
        }
        if size > SET_BYTES_MAX || sealing.has_failed() {
            return sealing.finish(MEDIA_TYPE, None).map_err(|error| store_error(&error));
        }
        let blob = sealing.end_file(MEDIA_TYPE, None);
        self.previous = Some(OpenSet { sealing, blocks: blocks_of(size), bytes: size, target });
        Ok(blob)
    }

    fn pin_previous_during(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let Some(previous) = self.previous.take() else { return work(self) };
        let (worked, pinned) = thread::scope(|scope| {
            let pinning = scope.spawn(move || previous.sealing.pin());
            (work(self), pinning.join().expect("pinning does not panic"))
        });
        self.note_failure(pinned).and(worked)
    }

    fn write_small(
        &mut self,
        target: Target,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        let is_full =
            |set: &OpenSet| set.blocks == SET_BLOCKS_MAX || set.bytes + size > SET_BYTES_MAX;
        if self.sets[target as usize].as_ref().is_some_and(is_full) {
            self.pin(target)?;
        }
        let mut set = match self.sets[target as usize].take() {
            Some(set) => set,
            None => {
                let sealing = self.begin(target, PinSet::small_files)?;
                OpenSet { sealing, blocks: 0, bytes: 0, target }
            }
        };
        let written = self.fill(&mut set.sealing, size, contents);
        if written.is_ok() {
            (set.blocks, set.bytes) = (set.blocks + 1, set.bytes + size);
        } else {
            set.sealing.discard_file();
        }
        let blob = written.map(|()| set.sealing.end_file(MEDIA_TYPE, None));
        if set.sealing.has_failed() && set.blocks == 0 {
            // No earlier file is in the set, so the others can still be committed.
            return set.sealing.pin().map_err(|error| store_error(&error)).and(blob);
        }
        self.sets[target as usize] = Some(set);
        blob
    }

    /// Makes all files durable. The result protects them until their versions are written.
    pub fn finish(&mut self) -> Result<Option<Sealer>, StoreError> {
        let pinned =
            self.pin_previous_during(|it| it.pin(Target::Store).and(it.pin(Target::Directory)));
        let (sealer, failure) = (self.sealer.take(), self.failure.take());
        self.buffer = Vec::new();
        pinned.and(failure.map_or(Ok(sealer), Err))
    }

    fn unwritten_bytes(&self) -> u64 {
        let open = self.sets.iter().flatten().chain(&self.previous);
        open.filter(|set| set.target == Target::Store).map(|set| set.bytes).sum()
    }

    fn begin(
        &mut self,
        target: Target,
        new_set: fn(Vec<Cid>, Vec<Block>) -> PinSet,
    ) -> Result<Sealing, StoreError> {
        // A new one for each set, so that a key rotation takes effect at once.
        let sealer = Sealer::new(Arc::clone(&self.replica), self.runtime.clone());
        let sealer = self.sealer.insert(sealer.map_err(|error| store_error(&error))?);
        Ok(match target {
            Target::Store => sealer.begin_as(new_set),
            Target::Directory => sealer.begin_directory_only(new_set),
        })
    }

    fn fill(
        &mut self,
        sealing: &mut Sealing,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<(), StoreError> {
        if size >= PIPELINED_BYTES_MIN {
            return fill_pipelined(sealing, size, contents);
        }
        self.buffer.resize(BUFFER_BYTES, 0);
        let mut total = 0;
        // The limit holds even if the file grows while it is read.
        while total <= size && !sealing.has_failed() {
            match contents.read(&mut self.buffer) {
                Ok(0) if total == size => return Ok(()),
                Ok(0) => break,
                Ok(count) => {
                    sealing.push(&self.buffer[..count]);
                    total += count as u64;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(StoreError::Content(error.to_string())),
            }
        }
        Err(interruption(sealing))
    }

    fn pin(&mut self, target: Target) -> Result<(), StoreError> {
        let pinned = self.sets[target as usize].take().map_or(Ok(()), |set| set.sealing.pin());
        self.note_failure(pinned)
    }

    fn note_failure(&mut self, pinned: Result<(), ApiError>) -> Result<(), StoreError> {
        pinned.map_err(|error| self.failure.insert(store_error(&error)).clone())
    }
}

fn fill_pipelined(
    sealing: &mut Sealing,
    size: u64,
    contents: &mut dyn Read,
) -> Result<(), StoreError> {
    let (sender, chunks) = mpsc::sync_channel::<Vec<u8>>(QUEUED_CHUNKS);
    // The limit holds even if the file grows while it is read.
    let mut contents = contents.take(size + 1);
    let read = thread::scope(|scope| {
        let sealing = &mut *sealing;
        scope.spawn(move || {
            while let Some(chunk) = chunks.recv().ok().filter(|_| !sealing.has_failed()) {
                sealing.push(&chunk);
            }
        });
        let (sender, mut total) = (sender, 0);
        loop {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            total += contents.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk)? as u64;
            if chunk.is_empty() || sender.send(chunk).is_err() {
                return Ok::<_, std::io::Error>(total);
            }
        }
    });
    let total = read.map_err(|error| StoreError::Content(error.to_string()))?;
    if total == size && !sealing.has_failed() { Ok(()) } else { Err(interruption(sealing)) }
}

fn interruption(sealing: &Sealing) -> StoreError {
    StoreError::Content(match sealing.has_failed() {
        true => "the pod cannot store the file".to_owned(),
        false => "the file changed while it was read".to_owned(),
    })
}
