//! Folding: the rows and documents that the journal's blocks stand for, when the index lacks them.

use crate::checkpoint::{self, TakeInError};
use crate::engine::{Engine, EngineError, split};
use crate::journal::Journal;
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Codec, peek_kind};
use rhizome_doc::DocumentError;
use rhizome_log::{BlockLocation, Index, Overlay};
use rhizome_replica::{Access, Base, Replay, Replica, Stored};

/// Folds blocks that lie in the same journal and are not the replica's: the log of a group of
/// voters.
pub type Others<'a> = dyn FnMut(&Replica, &mut Access<'_, '_>, BlockLocation, &[u8]) + 'a;

/// A fold under way, from the index's mark to the journal's end.
#[derive(Default)]
pub(crate) struct Fold {
    replay: Replay,
}

impl Engine {
    /// Folds all blocks that the journal holds beyond the index's mark, as
    /// [`rhizome_replica::arranged`] gives them. What comes of them is written after each
    /// `stretch` of so many, so that a long fold needs little memory.
    pub fn fold_all(
        &mut self,
        index: &dyn Index,
        journal: &dyn Journal,
        blocks: &[Stored],
        stretch: usize,
        others: &mut Others<'_>,
    ) -> Result<(), EngineError> {
        let mut fold = Fold::default();
        for blocks in blocks.chunks(stretch) {
            self.fold(&mut fold, index, journal, blocks, others)?;
        }
        self.finish_fold(fold, index, journal)
    }

    /// Folds the next stretch of blocks, oldest first, and writes what came of it.
    pub(crate) fn fold(
        &mut self,
        fold: &mut Fold,
        index: &dyn Index,
        journal: &dyn Journal,
        blocks: &[Stored],
        others: &mut Others<'_>,
    ) -> Result<(), EngineError> {
        self.stretch(fold, index, journal, blocks, others, false)
    }

    /// Ends a fold: what no signature covers is cut, and the index is folded up to the end.
    pub(crate) fn finish_fold(
        &mut self,
        mut fold: Fold,
        index: &dyn Index,
        journal: &dyn Journal,
    ) -> Result<(), EngineError> {
        self.stretch(&mut fold, index, journal, &[], &mut |_, _, _, _| {}, true)?;
        let mut overlay = Overlay::new(index);
        self.put_mark(&mut overlay, journal.mark());
        Ok(index.write(overlay.into_batch())?)
    }

    fn stretch(
        &mut self,
        fold: &mut Fold,
        index: &dyn Index,
        journal: &dyn Journal,
        blocks: &[Stored],
        others: &mut Others<'_>,
        at_end: bool,
    ) -> Result<(), EngineError> {
        let mut overlay = Overlay::new(index);
        let mut access = Access { index: &mut overlay, blocks: journal };
        for (place, cid, bytes) in blocks.iter().skip(planted(Bug::FoldStartsLate).into()) {
            self.replica.replay(&mut access, &mut fold.replay, *place, *cid, bytes)?;
            // Raw bytes are whatever another device chose, however much they look like a record.
            if cid.codec() == Codec::Raw {
                continue;
            }
            if matches!(peek_kind(bytes), Some("base" | "base-part"))
                && self.replica.keys().can_read()
            {
                take_base(&mut self.replica, &mut access, index, bytes)?;
            }
            others(&self.replica, &mut access, *place, bytes);
        }
        let effects = self.replica.finish_replay(&mut access, &mut fold.replay, at_end)?;
        let (deliveries, _) = split(effects);
        self.deliver(&mut overlay, &deliveries)?;
        Ok(index.write(overlay.into_batch())?)
    }
}

/// Reads the documents of the checkpoint at which the journal begins.
fn take_base(
    replica: &mut Replica,
    access: &mut Access<'_, '_>,
    index: &dyn Index,
    bytes: &[u8],
) -> Result<(), EngineError> {
    let base = match peek_kind(bytes) {
        // There is none until its last part was replayed.
        Some("base-part") => replica.standing(access)?,
        _ => Base::read(bytes).ok(),
    };
    let base = base.filter(|base| base.seen == replica.applied());
    let Some(manifest) = base.and_then(|base| base.manifest) else { return Ok(()) };
    match checkpoint::take_in(replica, access, index, manifest) {
        Ok(()) => {}
        // That is no damage that a repair would find: the next fold reads it again.
        Err(TakeInError::Replica(error)) => return Err(error.into()),
        Err(TakeInError::Document(error @ DocumentError::Index(_))) => return Err(error.into()),
        Err(error) => {
            let error = &error as &dyn std::error::Error;
            tracing::error!(error, "this journal's base checkpoint is incomplete");
            replica.note_unread(access, manifest);
        }
    }
    Ok(())
}
