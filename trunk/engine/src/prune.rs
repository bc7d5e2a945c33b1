//! Pruning: which checkpoint may stand for the history below it, and what the journal is then.
//!
//! Writing the journal anew is the driver's, which owns it: it asks [`Engine::prunable`] or is told
//! where to begin ([`rhizome_replica::Effect::Begin`]), writes what [`Engine::pruned`] says,
//! empties the index with [`forget`], and opens the engine again by folding.

use crate::checkpoint::Checkpoint;
use crate::engine::{Engine, EngineError};
use crate::journal::Journal;
use crate::remove_rows::remove_rows;
use rhizome_log::{Gap, Index, IndexError, Overlay};
use rhizome_replica::{
    Access, Base, JournalBase, JournalStart, Keep, PruneObstacle, Pruned, Repair, outlasts_prune,
    space,
};
use std::collections::BTreeSet;

impl Engine {
    /// The newest checkpoint of this device that may stand for all history below it, or why the
    /// newest one may not. `forget`: the person does not want that history to be kept anywhere.
    pub fn prunable(
        &self,
        index: &dyn Index,
        journal: &dyn Journal,
        forget: bool,
    ) -> Result<Result<JournalStart, PruneObstacle>, EngineError> {
        let mut overlay = Overlay::new(index);
        let access = Access { index: &mut overlay, blocks: journal };
        let mut newest = Err(PruneObstacle::Nothing);
        for (manifest, list) in self.replica().checkpoints(&access)?.into_iter().rev() {
            // That of another device may be here because it was offered in place of a history.
            let is_own = list.author == self.replica().device();
            let checkpoint = Checkpoint::open(self.replica().keys(), &list).ok();
            let Some(checkpoint) = checkpoint.filter(|_| is_own) else { continue };
            let base = Base { manifest: Some(manifest), ..checkpoint.base };
            match self.replica().may_prune(&access, &base, forget)? {
                Err(PruneObstacle::Nothing) => break,
                Err(obstacle) if newest == Err(PruneObstacle::Nothing) => newest = Err(obstacle),
                Err(_) => {}
                Ok(()) => {
                    let certificate = self.replica().certificate_at(&access, base.seen.i)?;
                    if certificate.is_none() {
                        continue;
                    }
                    let journal_base = JournalBase::Checkpoint(manifest);
                    return Ok(Ok(JournalStart { journal_base, seen: base.seen, certificate }));
                }
            }
        }
        Ok(newest)
    }

    /// The gaps of a damaged journal of which nothing is needed where it begins at a checkpoint.
    pub fn needless_gaps(
        &self,
        index: &dyn Index,
        journal: &dyn Journal,
        damage: &Repair,
        keep: &Keep,
    ) -> Result<BTreeSet<Gap>, EngineError> {
        let mut overlay = Overlay::new(index);
        let access = Access { index: &mut overlay, blocks: journal };
        Ok(self.replica().needless_gaps(&access, damage, keep)?)
    }

    /// The journal as it is when it begins there. `None`: not all that it takes is here.
    pub fn pruned(
        &self,
        index: &dyn Index,
        journal: &dyn Journal,
        journal_start: &JournalStart,
    ) -> Result<Option<Pruned>, EngineError> {
        let mut overlay = Overlay::new(index);
        let access = Access { index: &mut overlay, blocks: journal };
        let base = match &journal_start.journal_base {
            JournalBase::Blind(base) => (**base).clone(),
            JournalBase::Checkpoint(manifest) => {
                let kept = self.replica().checkpoints(&access)?;
                let list = kept.iter().find(|(cid, _)| cid == manifest).map(|(_, list)| list);
                let keys = self.replica().keys();
                let Some(Ok(found)) = list.map(|list| Checkpoint::open(keys, list)) else {
                    return Ok(None);
                };
                Base { manifest: Some(*manifest), ..found.base }
            }
        };
        if base.seen != journal_start.seen {
            return Ok(None);
        }
        Ok(self.replica().pruned(&access, &base, journal_start.certificate.as_ref())?)
    }
}

/// Empties an index for good: what it was of is gone, or is another store by now.
pub fn wipe(index: &dyn Index) -> Result<(), IndexError> {
    remove_rows(index, &|_| true)
}

/// Empties an index whose places do not count any more, but for its mark, which says so: whoever
/// opens it before it is folded anew begins here again.
pub fn forget(index: &dyn Index) -> Result<(), IndexError> {
    remove_rows(index, &|key| key != [space::MARK] && !outlasts_prune(key))
}
