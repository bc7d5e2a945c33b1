//! Chooses the file sets to release once the documents of their versions are deleted.
//!
//! Contents that another app refers to become ordinary attachments, so that they stay protected
//! after this device has pruned the history with the reference.

use super::file_scan::{FILES_APP, FileScan, Found};
use crate::checkpoint::{Checkpoint, DOCUMENTS_MAX, supply};
use rhizome_block::prolly::Reader;
use rhizome_block::{BLOCK_BYTES_MAX, Cid};
use rhizome_doc::{Batch, Op};
use rhizome_log::ChainPosition;
use rhizome_replica::{
    Access, ExpiredFiles, KnownSets, Manifest, RELEASE_SETS_MAX, Release, ReleaseObstacle, Replica,
    ReplicaError, Survivors, known_sets, stored_bytes,
};

/// The survivors of a release must fit in a block together with its sets.
const SURVIVORS_BYTES_MAX: usize = BLOCK_BYTES_MAX / 2;

/// A slice decides about this many blocks.
const SLICE_BLOCKS: usize = 8192;

/// A slice reads this many blocks of a checkpoint.
const SLICE_CHECKPOINT_BLOCKS: usize = 8;

/// A shared set is relisted once one in this many of its files has expired, or once that frees
/// this many times the size of the new manifest.
const RELIST_RATIO: usize = 8;

/// The releases to sign, or why there can be none now.
type Planned = Result<Vec<Release>, ReleaseObstacle>;

/// Releases the file contents that nothing refers to any more. `urgent` is for a user who needs
/// the space now. See [`FileExpiry`] for the same in slices.
///
/// # Errors
///
/// The outer error means that the index or the journal cannot be read.
pub fn release_files(
    replica: &Replica,
    access: &Access<'_, '_>,
    urgent: bool,
) -> Result<Planned, ReplicaError> {
    let mut expiry = FileExpiry::start(replica, access, known_sets(access.index)?, urgent)?;
    loop {
        if let Some(planned) = expiry.advance(replica, access)? {
            return Ok(planned);
        }
    }
}

/// Plans the release of file sets, in slices between which the replica can take writes.
#[derive(Debug)]
pub struct FileExpiry {
    /// The position that all devices have attested; index 0 if there is none.
    seen: ChainPosition,
    urgent: bool,
    scan: FileScan,
    found: Found,
    /// The documents of other apps where their history starts. `None` until that is looked up.
    history: Option<Vec<Reader>>,
    undecided: KnownSets,
    releases: Vec<Release>,
    /// The size of the survivors in the last release.
    survivors_bytes: usize,
}

impl FileExpiry {
    /// Starts to decide about `sets`.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn start(
        replica: &Replica,
        access: &Access<'_, '_>,
        mut sets: KnownSets,
        urgent: bool,
    ) -> Result<Self, ReplicaError> {
        let (seen, mut found) =
            (replica.attested_by_all(access)?.unwrap_or_default(), Found::default());
        // Contents are stored before their version, so a newer set may still get a reference.
        sets.retain(|_, (manifest, _)| manifest.is_file_set() && manifest.seen.i < seen.i);
        let scan = FileScan::start(replica, access, seen.i, &mut found)?;
        let (history, releases, survivors_bytes) = Default::default();
        Ok(Self { seen, urgent, scan, found, history, undecided: sets, releases, survivors_bytes })
    }

    /// Does one slice of the work, and returns the result after the last.
    ///
    /// # Errors
    ///
    /// Fails if the index or the journal cannot be read.
    pub fn advance(
        &mut self,
        replica: &Replica,
        access: &Access<'_, '_>,
    ) -> Result<Option<Planned>, ReplicaError> {
        if let Err(obstacle) = replica.may_sign_release() {
            return Ok(Some(Err(obstacle)));
        }
        // A device that has not attested a deletion may still use that version.
        let mut is_unsettled = self.scan.is_outdated(replica, access)?;
        let inspect = &mut |body: &[u8]| is_unsettled |= deletes(body);
        let is_scanned = self.scan.advance(replica, access, &mut self.found, inspect)?;
        if is_unsettled {
            return Ok(Some(Err(ReleaseObstacle::Unsettled)));
        }
        if self.found.is_incomplete() {
            return Ok(Some(Err(ReleaseObstacle::Unreadable)));
        }
        match &self.history {
            _ if !is_scanned => {}
            _ if self.undecided.is_empty() => return self.finish(replica, access).map(Some),
            None => self.open_history(replica, access)?,
            Some(readers) if readers.is_empty() => self.decide_slice(replica, access)?,
            Some(_) => {
                let is_read = self.read_checkpoint(replica, access).is_some();
                self.found.others.is_incomplete |= !is_read;
            }
        }
        Ok(None)
    }

    /// Extends the scan to all the history of other apps that this device stores.
    fn open_history(
        &mut self,
        replica: &Replica,
        access: &Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        let Some(base) = replica.standing(access)? else {
            self.scan.add_history(replica, &Default::default());
            self.history = Some(Vec::new());
            return Ok(());
        };
        let heads = base.logs.iter().filter_map(|log| Some((log.log, log.head?.seq)));
        self.scan.add_history(replica, &heads.collect());
        let mut checkpoints = replica.checkpoints(access)?.into_iter();
        let first = checkpoints.find(|(_, manifest)| manifest.seen.i >= base.seen.i);
        let first = first.and_then(|(_, it)| Checkpoint::open(replica.keys(), &it).ok());
        self.history = first.and_then(|checkpoint| {
            let others = checkpoint.apps.into_iter().filter(|(app, _)| app != FILES_APP);
            others.map(|(_, root)| Reader::new(root, DOCUMENTS_MAX).ok()).collect()
        });
        self.found.others.is_incomplete |= self.history.is_none();
        Ok(())
    }

    /// Returns `None` if a block is unreadable.
    fn read_checkpoint(&mut self, replica: &Replica, access: &Access<'_, '_>) -> Option<()> {
        let readers = self.history.as_mut()?;
        let reader = readers.last_mut()?;
        for cid in reader.wanted(SLICE_CHECKPOINT_BLOCKS) {
            for entry in supply(reader, &cid, &replica.block(access, &cid).ok()??).ok()? {
                self.found.others.add_checkpoint_entry(&entry.value);
            }
        }
        readers.pop_if(|reader| reader.is_done());
        Some(())
    }

    fn decide_slice(
        &mut self,
        replica: &Replica,
        access: &Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        let mut blocks = 0;
        while blocks < SLICE_BLOCKS
            && let Some((set, (manifest, _))) = self.undecided.pop_first()
        {
            blocks += manifest.blocks.len();
            if replica.is_released(&set) || !self.is_worth_releasing(access, &manifest)? {
                continue;
            }
            let mut survivors = Vec::new();
            for (usage, permanent) in [(Usage::OtherApp, true), (Usage::Version, false)] {
                let has_usage = |block: &Cid| self.usage(block) == usage;
                let is_whole = !manifest.has_small_files();
                if manifest.blocks.iter().any(has_usage) && (permanent || !is_whole) {
                    let (keys, old) = (replica.keys().signing(), (set, &manifest));
                    let survives = |block: &Cid| is_whole || has_usage(block);
                    survivors.push(Survivors::sign(keys, self.seen, old, permanent, survives));
                }
            }
            self.add(Some(set), survivors);
        }
        Ok(())
    }

    fn is_worth_releasing(
        &self,
        access: &Access<'_, '_>,
        manifest: &Manifest,
    ) -> Result<bool, ReplicaError> {
        let all = &manifest.blocks;
        let unused = Vec::from_iter(all.iter().filter(|it| self.usage(it) == Usage::None));
        if unused.len() == all.len() || all.iter().any(|it| self.usage(it) == Usage::OtherApp) {
            return Ok(true);
        }
        if unused.is_empty() || !manifest.has_small_files() {
            return Ok(false);
        }
        let freed = unused.iter().map(|block| stored_bytes(access, block));
        Ok(self.urgent
            || unused.len() * RELIST_RATIO >= all.len()
            || freed.sum::<Result<u64, _>>()? >= (all.len() * Cid::BYTES * RELIST_RATIO) as u64)
    }

    fn usage(&self, block: &Cid) -> Usage {
        if self.found.others.links.contains(block) {
            Usage::OtherApp
        } else if self.found.versions.links.contains(block) {
            Usage::Version
        } else {
            Usage::None
        }
    }

    /// Adds a set and its survivors to one release.
    fn add(&mut self, set: Option<Cid>, survivors: Vec<Survivors>) {
        let bytes: usize = survivors.iter().map(Survivors::bytes_max).sum();
        self.survivors_bytes += bytes;
        match self.releases.last_mut() {
            Some(Release { sets, files: Some(files), .. })
                if sets.len() < RELEASE_SETS_MAX && self.survivors_bytes <= SURVIVORS_BYTES_MAX =>
            {
                sets.extend(set);
                files.survivors.extend(survivors);
            }
            _ => {
                self.survivors_bytes = bytes;
                self.releases.push(Release {
                    checkpoint: None,
                    seen: self.seen,
                    sets: Vec::from_iter(set),
                    forgets: false,
                    base: None,
                    files: Some(ExpiredFiles { urgent: self.urgent, survivors }),
                });
            }
        }
    }

    fn finish(
        &mut self,
        replica: &Replica,
        access: &Access<'_, '_>,
    ) -> Result<Planned, ReplicaError> {
        // Even an empty release makes the earlier ones urgent.
        if self.urgent && replica.releases(access)?.iter().any(|it| !it.is_urgent) {
            self.add(None, Vec::new());
        }
        if self.releases.is_empty() {
            return Ok(Ok(Vec::new()));
        }
        Ok(replica.may_release(access, &self.seen)?.map(|()| std::mem::take(&mut self.releases)))
    }
}

/// The strongest reference to a block.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Usage {
    None,
    Version,
    OtherApp,
}

fn deletes(body: &[u8]) -> bool {
    Batch::from_body(body).is_ok_and(|batch| batch.ops.iter().any(|it| matches!(it.op, Op::Delete)))
}
