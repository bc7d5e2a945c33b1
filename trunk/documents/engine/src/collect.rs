//! Garbage collection: deletes the data that releases name, from packs or from the journal.
//!
//! A device never relies on a release alone. It deletes an attachment only if its own data does not
//! refer to it.
//!
//! In this folder:
//!
//! - `discard`: deleting packed sets without a rewrite
//! - `dormancy`: when an absent device stops blocking collection
//! - `file_expiry`: choosing the file sets to release
//! - `file_rescue`: finding released file sets that are still in use
//! - `file_scan`: scanning for file contents, in slices
//! - `references`: scanning the retained data for attachments
//! - `release`: choosing what to release
//! - `rescue`: publishing a released attachment again
//! - `retention`: how long ago a file version ended

mod discard;
mod dormancy;
mod file_expiry;
mod file_rescue;
mod file_scan;
mod references;
mod release;
mod rescue;
mod retention;

pub use discard::{DiscardPlan, ScanPoint};
pub use dormancy::{Absence, dormancy_candidates};
pub use file_expiry::{FileExpiry, release_files};
pub use file_scan::FILES_APP;
pub use release::{
    release_attachments, release_checkpoints, release_expired_history, release_history,
    release_history_of,
};
pub use rescue::Rescuer;
pub use retention::RetentionClock;

use crate::engine::{Engine, EngineError};
use crate::journal::Rewrite;
use crate::prune::{PruneHooks, PruneRefusal};
use rhizome_block::Cid;
use rhizome_log::{Index, Overlay};
use rhizome_replica::{Access, Garbage, JournalStart, PinPurpose, ReplicaError, block_bytes};
use std::collections::BTreeSet;

/// The driver's choices for one collection.
#[derive(Clone, Debug, Default)]
pub struct Sweep {
    /// The releases whose grace period has ended.
    pub due: BTreeSet<Cid>,
    /// Also prunes this device's history, at a result of [`Engine::prunable`].
    pub start: Option<JournalStart>,
    /// Old checkpoints alone justify a rewrite only if they use this many bytes.
    pub checkpoint_bytes_min: u64,
    /// Checkpoints that stay even if they are released, because prunes at them are scheduled.
    pub spared: Vec<Cid>,
}

impl Sweep {
    fn justifies_rewrite(
        &self,
        index: &dyn Index,
        garbage: &Garbage,
        blocks: &BTreeSet<Cid>,
    ) -> Result<bool, ReplicaError> {
        Ok(has_attachments(garbage)
            || block_bytes(index, blocks)? + manifest_bytes(garbage) >= self.checkpoint_bytes_min)
    }
}

/// The result of a rewrite, or `None` if there was nothing to delete.
pub type Swept<J> = Option<Result<<J as Rewrite>::Summary, PruneRefusal<<J as Rewrite>::Error>>>;

impl Engine {
    /// Rewrites the journal without the released data that [`Engine::plan_discard`] leaves. It is
    /// idempotent. After a rewrite the caller must reopen the engine, as after [`Engine::prune`].
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn collect<J: Rewrite>(
        &self,
        index: &dyn Index,
        journal: &J,
        sweep: &Sweep,
        hooks: PruneHooks<'_>,
    ) -> Result<Swept<J>, EngineError> {
        let mut overlay = Overlay::new(index);
        let access = Access { index: &mut overlay, blocks: journal };
        let garbage = self.garbage(&access, sweep)?;
        let start = sweep.start.as_ref().or(garbage.start.as_ref());
        let blocks = self.replica.exclusive_blocks(&access, &garbage.sets)?.unwrap_or_default();
        let is_worthwhile = sweep.justifies_rewrite(index, &garbage, &blocks)?;
        let plan = match start {
            Some(start) => self.pruned(index, journal, start)?,
            None if is_worthwhile && !blocks.is_empty() => Some(self.replica.unpruned(&access)?),
            None => return Ok(None),
        };
        let Some(mut plan) = plan else { return Ok(Some(Err(PruneRefusal::Incomplete))) };
        plan.keep.discard(blocks);
        self.save_lost_branches(index, journal)?;
        Ok(Some(self.rewrite(index, journal, plan, hooks.is_obsolete)))
    }

    /// The released data that this replica does not need.
    fn garbage(&self, access: &Access<'_, '_>, sweep: &Sweep) -> Result<Garbage, ReplicaError> {
        let mut garbage = self.replica.garbage(access, &sweep.due)?;
        garbage.sets.retain(|cid, _| !sweep.spared.contains(cid));
        self.spare_referenced(access, &mut garbage)?;
        Ok(garbage)
    }

    /// Removes the attachments from `garbage` that this device still needs.
    fn spare_referenced(
        &self,
        access: &Access<'_, '_>,
        garbage: &mut Garbage,
    ) -> Result<(), ReplicaError> {
        if !self.replica.keys().can_read() || !has_attachments(garbage) {
            return Ok(());
        }
        file_rescue::spare(&self.replica, access, garbage)?;
        if !garbage.sets.values().any(references::is_ordinary) {
            return Ok(());
        }
        let found = references::since(&self.replica, access, garbage.forgotten_before)?;
        let needed = references::only_in(access, &found.links, |it| garbage.sets.contains_key(it))?;
        garbage.sets.retain(|cid, manifest| {
            !references::is_ordinary(manifest) || !found.is_incomplete && !needed.contains_key(cid)
        });
        Ok(())
    }
}

fn has_attachments(garbage: &Garbage) -> bool {
    garbage.sets.values().any(|manifest| manifest.purpose == PinPurpose::Attachment)
}

fn manifest_bytes(garbage: &Garbage) -> u64 {
    garbage.sets.values().map(|one| (one.root.len() + one.blocks.len() * Cid::BYTES) as u64).sum()
}
