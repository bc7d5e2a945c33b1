//! Trying a checkpoint out before history is dropped for it.
//!
//! A device that lacks nothing need not take another's word: it folds the journal as it would be
//! into an index of its own, and goes on only if that shows all that it shows now. So neither a lie
//! nor records of a later version cost it a document.

use crate::index::SavedIndex;
use crate::opening;
use crate::replica::{Clock, Replica};
use crate::saved::Saving;
use rhizome_api::ApiError;
use rhizome_block::{Block, Cid};
use rhizome_doc::Documents;
use rhizome_engine::{Engine, Journal, JournalError};
use rhizome_log::{BlockLocation, Blocks, ChainPosition, LogId, ReadError};
use rhizome_replica::{Pruned, ReplicaKeys, Stored};
use rhizome_store::Store;

/// The journal after pruning, without a copy of any block. A block's offset is its number.
struct Draft<'a> {
    first: &'a [Block],
    /// Where the remaining blocks are in `store`.
    kept: Vec<(BlockLocation, Cid)>,
    store: &'a Store,
}

impl Draft<'_> {
    /// All blocks, without their bytes.
    fn outline(&self) -> Vec<Stored> {
        let first = self.first.iter().map(|block| (block.bytes.len() as u32, block.cid));
        let all = first.chain(self.kept.iter().map(|(place, cid)| (place.bytes, *cid)));
        let place = |offset, bytes| BlockLocation { segment: 1, offset, bytes };
        all.zip(0_u64..).map(|((bytes, cid), at)| (place(at, bytes), cid, Vec::new())).collect()
    }
}

impl Blocks for Draft<'_> {
    fn read(&self, place: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        let (at, damaged) = (place.offset as usize, ReadError::Damaged { cid: *cid });
        if let Some(block) = self.first.get(at) {
            return (block.cid == *cid).then(|| block.bytes.clone()).ok_or(damaged);
        }
        let kept = self.kept.get(at - self.first.len()).filter(|(_, other)| other == cid);
        Blocks::read(self.store, kept.ok_or(damaged)?.0, cid)
    }
}

impl Journal for Draft<'_> {
    fn append(&self, _: &[Block]) -> Result<Vec<BlockLocation>, JournalError> {
        Err(JournalError { what: "a dry run cannot write".into() })
    }

    fn mark(&self) -> Vec<u8> {
        Vec::new()
    }
}

/// What a device shows and holds, as far as dropping history must not change it.
#[derive(Eq, PartialEq)]
struct Shown {
    applied: ChainPosition,
    control: Cid,
    /// Of each log how far it is held, set aside and effective.
    logs: Vec<(LogId, [u64; 3])>,
    /// Of each app the hash over its documents, pending changes and conflicts included.
    apps: Vec<(String, [u8; 32])>,
}

impl Shown {
    fn of(engine: &Engine, index: &SavedIndex) -> Option<Self> {
        let (status, control) = (engine.replica().status(), engine.replica().control().head());
        let (mut logs, mut apps) = (Vec::new(), Vec::<(String, _)>::new());
        for one in status.logs.into_iter().filter(|one| one.held + one.quarantined > 0) {
            logs.push((one.log, [one.held, one.quarantined, one.effective]));
            if let Some(app) = one.app.filter(|app| apps.iter().all(|(other, _)| other != app)) {
                let hash = Documents::new(&app).state_hash(index).ok()?;
                apps.push((app, hash));
            }
        }
        Some(Self { applied: status.applied, control, logs, apps })
    }
}

impl Replica {
    /// Whether this device would be as it is with that journal.
    pub(crate) fn stays_the_same(&self, pruned: &Pruned) -> bool {
        let then = self.draft(pruned).and_then(|draft| self.shown_by(&draft));
        then.is_some() && then == Shown::of(&self.engine, &self.index)
    }

    /// Replays the journal, and rebuilds the index if the results differ. A checkpoint is read from
    /// the index, so forgetting history would make a fault in it permanent.
    pub(crate) fn verify_index(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        let applied = self.engine.replica().applied();
        let replayed = self.replay().filter(|replayed| replayed.applied == applied);
        if replayed.is_none() || replayed == Shown::of(&self.engine, &self.index) {
            return Ok(());
        }
        self.index.clear();
        self.saved = Saving::default();
        self.go_on_anew(clock)
    }

    /// `None` if the journal is corrupt: the index may then have the only copy of a document.
    fn replay(&self) -> Option<Shown> {
        let mut kept = Vec::new();
        let visited =
            self.store.visit_from(self.store.start(), &mut |place, cid, _| kept.push((place, cid)));
        visited.ok().filter(|(_, report)| report.damages_count == 0)?;
        self.shown_by(&Draft { first: &[], kept, store: &self.store })
    }

    fn draft<'a>(&'a self, pruned: &'a Pruned) -> Option<Draft<'a>> {
        let (mut kept, mut keep) = (Vec::new(), pruned.keep.clone());
        let visited = self.store.visit_from(self.store.start(), &mut |place, cid, bytes| {
            if keep.wants(&cid, bytes) {
                kept.push((place, cid));
            }
        });
        visited.ok().map(|_| Draft { first: &pruned.first, kept, store: &self.store })
    }

    fn shown_by(&self, draft: &Draft<'_>) -> Option<Shown> {
        let (index, genesis) = (self.index.empty(), self.genesis.clone());
        let keys = ReplicaKeys::trusted(genesis.root(), self.keys.clone());
        let mut engine = Engine::open(keys, genesis, &index).ok()?;
        opening::fold(&mut engine, &index, draft, draft.outline()).ok()?;
        Shown::of(&engine, &index)
    }
}
