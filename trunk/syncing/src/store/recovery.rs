//! Recovers lost contents from the synced directory, as after the loss or rollback of a cloud peer.
//!
//! Encryption is deterministic, so a file and the epoch secret of its time give the blocks that its
//! version refers to. No new version is written, which could race an edit or revive a deleted file.

use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{Builder, CHUNK_BYTES, WINDOW};
use rhizome_block::{Block, Cid};
use rhizome_files::{Digest, FolderId, Version, VersionId};
use rhizome_folder::{Disk, Source};
use rhizome_handlers::files::{Stored, Versions};
use rhizome_node::Identity;
use rhizome_node::file_cache::{corrupt_on_peers, offer_repairs};
use rhizome_node::identity::pins::kept_of;
use rhizome_replica::PinSet;
use rhizome_seal::{EpochSecret, SealBlock, seal_block, seal_block_eager, seal_block_uncompressed};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::runtime;
use tokio::sync::watch;

/// One step ends after this many files or bytes, so that the folder keeps syncing.
const STEP_FILES_MAX: usize = 1024;
const STEP_BYTES_MAX: u64 = 12 << 20;

/// The space that recovery leaves free on the pod's disk.
const RESERVE_BYTES: u64 = 64 << 20;

/// Folders compress their files, `files.put` does not, and earlier releases did for any saving.
const CIPHERS: [SealBlock; 3] = [seal_block, seal_block_uncompressed, seal_block_eager];

/// The recovery of one folder. It blocks.
pub(crate) struct Recovery {
    replica: Arc<Identity>,
    folder: FolderId,
    losses: watch::Receiver<u64>,
    /// The count of `losses` at the last search.
    searched_at: u64,
    /// Whether that search found lost files.
    had_losses: bool,
    pending: Vec<VersionId>,
}

/// A file in the directory that may have the contents of its version.
struct Candidate<'a> {
    disk: &'a mut dyn Disk,
    version: &'a Version,
    is_cancelled: &'a dyn Fn() -> bool,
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
        Versions::new(&*self.replica, self.folder).each(&mut |version| {
            let current = version.ok().filter(Version::is_current);
            files.extend(current.and_then(|it| Some((it.id, it.content?.link))));
        })?;
        let kept = kept_of(self.replica.handle.index(), files.iter().map(|(_, root)| *root))?;
        let kept = &kept - &corrupt_on_peers(&self.replica)?;
        self.pending = files.iter().filter(|it| !kept.contains(&it.1)).map(|it| it.0).collect();
        self.had_losses = !self.pending.is_empty();
        Ok(())
    }

    /// Recovers some of the lost files. Returns whether more are pending.
    pub fn step(
        &mut self,
        disk: &mut dyn Disk,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<bool, ApiError> {
        if self.pending.is_empty() {
            return Ok(false);
        }
        let (runtime, handle) = (runtime::Handle::current(), &self.replica.handle);
        let secrets = handle.look(|replica, _| Vec::from_iter(replica.keys().secrets().cloned()));
        let (mut secrets, mut small, mut bytes) = (runtime.block_on(secrets)?, Vec::new(), 0);
        // After an error, the rest waits for the next search.
        let mut pending = std::mem::take(&mut self.pending);
        while small.len() < STEP_FILES_MAX
            && bytes < STEP_BYTES_MAX
            && !is_cancelled()
            && let Some(id) = pending.pop()
        {
            if let Stored::Version(version) = Versions::new(&*self.replica, self.folder).get(id)? {
                let mut file = Candidate { disk: &mut *disk, version: &version, is_cancelled };
                if let Some(cipher) = file.find_key(&mut secrets) {
                    small.extend(self.store(&mut file, cipher, &secrets[0])?);
                    bytes += version.size;
                }
            }
        }
        if !small.is_empty() {
            let cids = BTreeSet::from_iter(small.iter().map(|block: &Block| block.cid));
            runtime.block_on(handle.pin(PinSet::small_files(Vec::from_iter(cids), small)))?;
        }
        self.replica.file_cache().note_stored(bytes);
        self.pending = pending;
        if self.pending.is_empty() {
            offer_repairs(&self.replica);
        }
        Ok(!self.pending.is_empty())
    }

    /// Pins a file of several blocks, or returns the only block of a small one.
    fn store(
        &self,
        file: &mut Candidate<'_>,
        cipher: SealBlock,
        secret: &EpochSecret,
    ) -> Result<Option<Block>, ApiError> {
        let (runtime, handle) = (runtime::Handle::current(), &self.replica.handle);
        let free = fs4::available_space(self.replica.home.dir());
        if free.is_ok_and(|free| free < file.version.size + RESERVE_BYTES) {
            return Err(ApiError::new(Problem::DISK, "the pod's disk is full"));
        }
        let _lease = self.replica.file_cache().lease_all();
        let (mut cids, mut blocks, mut stored) = (BTreeSet::new(), Vec::new(), Ok(()));
        let is_same = file.encrypt(cipher, secret, &mut |block| {
            cids.insert(block.cid);
            blocks.extend(stored.is_ok().then_some(block));
            if blocks.len() == WINDOW {
                stored = runtime.block_on(handle.keep(std::mem::take(&mut blocks))).map(drop);
            }
        });
        stored?;
        if !is_same || cids.len() == 1 {
            return Ok(blocks.pop().filter(|_| is_same));
        }
        runtime.block_on(handle.pin(PinSet::files(Vec::from_iter(cids), blocks)))?;
        Ok(None)
    }
}

impl Candidate<'_> {
    /// Finds the cipher and the secret that give the version's blocks. The secret moves to the
    /// front, where the next file tries it first.
    fn find_key(&mut self, secrets: &mut [EpochSecret]) -> Option<SealBlock> {
        let mut hash = Sha256::new();
        let is_read = self.read(&mut |piece| hash.update(piece));
        if !is_read || Digest(hash.finalize().into()) != self.version.sha256 {
            return None;
        }
        CIPHERS.into_iter().find(|cipher| {
            let at = secrets.iter().position(|secret| self.encrypt(*cipher, secret, &mut drop));
            at.inspect(|at| secrets.swap(0, *at)).is_some()
        })
    }

    /// Passes on the encrypted blocks, and returns whether they are those of the version.
    fn encrypt(
        &mut self,
        cipher: SealBlock,
        secret: &EpochSecret,
        take: &mut dyn FnMut(Block),
    ) -> bool {
        let mut builder = Builder::default();
        let seal = &mut |plain: &[u8]| {
            let sealed = cipher(secret, plain);
            let link = sealed.link();
            take(Block { cid: sealed.cid, bytes: sealed.bytes });
            link
        };
        let root: Option<Cid> = self.version.content.as_ref().map(|content| content.link);
        self.read(&mut |piece| builder.push(piece, seal))
            && Some(builder.finish(seal).link.cid) == root
    }

    /// Returns whether the file has the version's size and was read to its end.
    fn read(&mut self, take: &mut dyn FnMut(&[u8])) -> bool {
        let Version { path, size, kind, .. } = self.version;
        let found = self.disk.stat(path).ok().flatten();
        let Some(found) = found.filter(|it| (it.kind, it.stamp.size) == (*kind, *size)) else {
            return false;
        };
        let (mut buffer, mut total) = (vec![0; (*size).min(CHUNK_BYTES as u64) as usize], 0);
        let read = self.disk.read(Source::Path(path), found.stamp, &mut |reader| {
            while total <= *size
                && !(self.is_cancelled)()
                && let Ok(count @ 1..) = reader.read(&mut buffer)
            {
                take(&buffer[..count]);
                total += count as u64;
            }
        });
        read.is_ok() && total == *size
    }
}
