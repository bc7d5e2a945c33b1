//! The slow parts of a prune, which a second engine runs on a snapshot of the index.

use super::Fallback;
use super::draft::{Documents, Draft, Plan, check_ordinary};
use crate::identity::actor::collect::Releases;
use crate::identity::actor::{Actor, Reopen};
use crate::identity::journal::{Fence, Segments};
use crate::order;
use rhizome_block::{Block, Cid};
use rhizome_engine::{
    BlockFilter, BlockVisitor, DiscardPlan, Engine, Journal, JournalError, PruneHooks, Rewrite,
    Sweep, release_expired_history, release_history,
};
use rhizome_log::{
    BlockLocation, Blocks, ChainPosition, Gap, Index, IndexError, Overlay, ReadError, Visit,
    WriteBatch,
};
use rhizome_replica::checkpoint_sync::History;
use rhizome_replica::{
    Access, BlockStream, JournalBase, JournalStart, Mends, PinPurpose, Replica, ReplicaError, space,
};
use rhizome_store::{CompactError, Front, Mark, Mended, Moment, PointInTime, PreparedCompaction};
use std::ops::Bound;
use std::path::PathBuf;
use std::sync::Arc;

/// A write that follows the snapshot could refer to them.
const DELETES_ATTACHMENTS: &str = "attachments may be deleted";

/// An identity between two batches.
pub(super) struct Snapshot {
    index: Arc<dyn Index>,
    moment: Moment,
    frozen: Segments,
    live: Segments,
    reopen: Reopen,
    scratch: PathBuf,
}

impl Snapshot {
    pub(super) fn take(actor: &Actor) -> Self {
        Self {
            index: actor.shown.as_it_is(),
            moment: actor.listeners.registry().barrier.all_rows(&*actor.index).into_moment(),
            frozen: Segments::new(actor.journal.store().frozen(), Fence::default()),
            live: actor.journal.clone(),
            reopen: Arc::clone(&actor.reopen),
            scratch: actor.pruner.scratch.clone(),
        }
    }

    /// Chooses the releases for the history before the checkpoint.
    pub(super) fn releases(self, start: &JournalStart) -> Result<Releases, Fallback> {
        let JournalBase::Checkpoint(checkpoint) = start.journal_base else {
            return Err("the journal would not start at a checkpoint".into());
        };
        self.scan(|replica, access| release_history(replica, access, checkpoint))
    }

    /// Chooses the releases for the history before a checkpoint that is older than the retention.
    pub(super) fn expired_releases(self, checkpoint: Cid) -> Result<Releases, Fallback> {
        self.scan(|replica, access| release_expired_history(replica, access, checkpoint))
    }

    fn scan<F>(self, choose: F) -> Result<Releases, Fallback>
    where
        F: FnOnce(&Replica, &Access<'_, '_>) -> Result<Releases, ReplicaError>,
    {
        let index = ReadOnly { rows: self.moment.of(&*self.index), end: self.frozen.store().end() };
        let engine = (self.reopen)(&index, &self.frozen)?;
        let access = Access { index: &mut Overlay::new(&index), blocks: &self.live };
        Ok(choose(engine.replica(), &access)?)
    }

    /// Chooses the released sets that need no journal rewrite.
    pub(super) fn plan_discard(self, sweep: &Sweep) -> Result<DiscardPlan, Fallback> {
        let index = ReadOnly { rows: self.moment.of(&*self.index), end: self.frozen.store().end() };
        Ok((self.reopen)(&index, &self.frozen)?.plan_discard(&index, &self.live, sweep)?)
    }

    /// Writes and folds the new segments. With `sweeps`, released checkpoints are dropped too.
    pub(super) fn copy(self, start: JournalStart, sweeps: bool) -> Result<Box<Draft>, Fallback> {
        tracing::info!(at = start.seen.i, "pruning history");
        self.draft(start.seen, |engine, index, journal| {
            let replica = engine.replica();
            let generation = replica.control().committed_state().generation();
            let is_obsolete = &order::needless(index, generation)?;
            let hooks = PruneHooks { is_obsolete, ..PruneHooks::default() };
            if !sweeps {
                return Ok(engine.prune(index, journal, &start, hooks)??);
            }
            let due = replica.release_ids().into_iter().collect();
            let access = Access { index: &mut Overlay::new(index), blocks: journal };
            let garbage = replica.garbage(&access, &due)?;
            if garbage.sets.values().any(|set| set.purpose != PinPurpose::Snapshot) {
                return Err(DELETES_ATTACHMENTS.into());
            }
            let sweep = Sweep { due, start: Some(start), ..Sweep::default() };
            Ok(engine.collect(index, journal, &sweep, hooks)?.ok_or("nothing to delete")??)
        })
    }

    /// Writes and folds new segments that start with `history`.
    pub(super) fn add_history(self, history: History) -> Result<Box<Draft>, Fallback> {
        let seen = history.offer.checkpoint.certificate.seen;
        tracing::info!(before = seen.i, "adding history");
        let mut draft = self.draft(seen, |engine, index, journal| {
            check_ordinary(index)?;
            Ok(engine.add_history(index, journal, history)??)
        })?;
        draft.documents = Documents::Unverified;
        Ok(draft)
    }

    fn draft<F>(self, seen: ChainPosition, rewrite: F) -> Result<Box<Draft>, Fallback>
    where
        F: FnOnce(&Engine, &dyn Index, &Uncommitted) -> Result<PreparedCompaction, Fallback>,
    {
        let end = self.frozen.store().end();
        let index = ReadOnly { rows: self.moment.of(&*self.index), end };
        let engine = (self.reopen)(&index, &self.frozen)?;
        let plan = Plan::new(seen, engine.replica(), &index)?;
        let compaction = rewrite(&engine, &index, &Uncommitted { live: self.live, end })?;
        let mut draft = Box::new(Draft::new(plan, compaction, self.reopen, &self.scratch));
        draft.carry_rows(&index)?;
        drop(index);
        draft.fold(&draft.preview())?;
        Ok(draft)
    }
}

/// An index snapshot that counts as folded up to `end`, and ignores writes.
struct ReadOnly<'a> {
    rows: PointInTime<'a>,
    end: Mark,
}

impl Index for ReadOnly<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        if key == [space::MARK] { Ok(Some(self.end.to_bytes())) } else { self.rows.get(key) }
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        self.rows.scan(from, to, reverse, visit)
    }

    fn write(&self, _: WriteBatch) -> Result<(), IndexError> {
        Ok(())
    }
}

/// A journal whose rewrite is only prepared. Blocks from `end` on postdate the plan, and stay.
struct Uncommitted {
    live: Segments,
    end: Mark,
}

impl Blocks for Uncommitted {
    fn read(&self, location: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        self.live.read(location, cid)
    }
}

impl Journal for Uncommitted {
    fn append(&self, _: &[Block]) -> Result<Vec<BlockLocation>, JournalError> {
        Err(JournalError { what: "a snapshot is read-only".into() })
    }

    fn packs(&self) -> Option<&dyn rhizome_log::PackWriter> {
        self.live.packs()
    }

    fn mark(&self) -> Vec<u8> {
        self.end.to_bytes()
    }
}

impl Rewrite for Uncommitted {
    type Summary = PreparedCompaction;
    type Error = CompactError;

    fn scan(&self, visit: &mut BlockVisitor<'_>) -> Result<Vec<Gap>, CompactError> {
        self.live.scan(visit)
    }

    /// Ignores repairs, so that any corrupt range fails the rewrite.
    fn rewrite(
        &self,
        first: BlockStream,
        _: Mends,
        keep: &mut BlockFilter<'_>,
    ) -> Result<PreparedCompaction, CompactError> {
        let keep = &mut |at: BlockLocation, cid: &Cid, bytes: &[u8]| {
            (at.segment, at.offset) >= (self.end.segment, self.end.offset) || keep(at, cid, bytes)
        };
        let first = Front::new(first.count, first.bytes, first.blocks);
        self.live.store().prepare_compaction(first, &Mended::default(), keep)
    }
}
