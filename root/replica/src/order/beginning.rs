//! The checkpoint at which this journal starts, and reforms that continue from before it.
//!
//! Such a reform happens when an identity is restored from a backup that is older than the
//! checkpoint. To follow it, the replica would have to rewind into pruned history, and its
//! documents may exist nowhere else. So it stays as it is and reports that. The user must transfer
//! the documents (`docs/guide/lost.md`).

use crate::checkpoints::prune::stored_base;
use crate::control::fences::as_reform;
use crate::{Access, Base, CommandError, Membership, Order, Result, rows};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::Chain;
use rhizome_identity::{Author, ControlLog, ControlRecord, Device, DeviceId, Inserted};
use rhizome_log::ChainPosition;

/// The position and control record that the journal's checkpoint treats as final.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Beginning {
    seen: ChainPosition,
    control: Cid,
    /// The author of a winning reform that undoes it.
    overruled_by: Option<Author>,
    /// The end of the local order when peers turned out to follow one without this checkpoint.
    dead_end: Option<ChainPosition>,
}

impl From<&Base> for Beginning {
    fn from(base: &Base) -> Self {
        Self { seen: base.seen, control: base.control, overruled_by: None, dead_end: None }
    }
}

impl Order {
    /// The first order index that this journal can hold.
    pub(crate) fn first_position(&self) -> u64 {
        self.base_position().map_or(0, |seen| seen.i) + 1
    }

    /// The position of the checkpoint at which this journal starts.
    pub(crate) fn base_position(&self) -> Option<ChainPosition> {
        self.beginning.map(|beginning| beginning.seen)
    }

    pub(crate) fn is_overruled(&self, members: &Membership) -> bool {
        if self.beginning.is_some_and(|beginning| beginning.dead_end == Some(self.end)) {
            return true;
        }
        self.beginning.and_then(|beginning| beginning.overruled_by).is_some_and(|by| match by {
            // A reform cannot undo the removal of its signer.
            Author::Device(id) => members.committed_state().device(&id).is_none_or(Device::is_live),
            Author::Recovery | Author::Root => true,
        })
    }

    pub(crate) fn can_follow(&self, members: &Membership, log: &ControlLog) -> bool {
        let Some(Beginning { control, .. }) = self.beginning else { return true };
        let chain = log.chain_from(1);
        let drops_record = members.height_of(&control).is_some_and(|height| height > 0)
            && chain.iter().all(|record| record.cid() != control);
        let undoes = |record: &ControlRecord| {
            as_reform(record).is_some()
                && members.height_of(&record.cid()).is_none()
                && (drops_record || self.goes_back_too_far(record))
        };
        !chain.into_iter().any(undoes)
    }

    /// Whether a record is a reform that voids the position at which this journal starts.
    fn goes_back_too_far(&self, record: &ControlRecord) -> bool {
        let both = as_reform(record).zip(self.beginning);
        both.is_some_and(|(one, at)| {
            one.generation > at.seen.g && one.base.i <= at.seen.i && one.base != at.seen
        })
    }

    /// Notes that the checkpoint is on an order that the peers have abandoned. There is no proof of
    /// that, so the note lapses if the order advances after all.
    pub(crate) fn note_dead_end(&mut self) {
        if let Some(beginning) = &mut self.beginning {
            beginning.dead_end = Some(self.end);
        }
    }

    /// Notes a winning reform that this replica cannot follow.
    pub(crate) fn note_overruled(&mut self, reform: &ControlRecord) {
        tracing::error!(reform = %reform.cid(),
            "a reform is based on a position before the start of this journal");
        if let Some(beginning) = &mut self.beginning {
            beginning.overruled_by = Some(reform.author());
        }
    }

    /// Refuses a reform that would win at once and cannot be followed.
    pub(crate) fn check_followable(
        &mut self,
        members: &mut Membership,
        record: &ControlRecord,
        from: Option<DeviceId>,
    ) -> Result<(), CommandError> {
        if self.beginning.is_none() || as_reform(record).is_none() {
            return Ok(());
        }
        let mut tried = members.control().clone();
        match tried.insert(record.clone()) {
            Ok(Inserted::Placed { .. }) if !self.can_follow(members, &tried) => {
                if from.is_some() {
                    self.note_overruled(record);
                }
                Err(CommandError::Overrules)
            }
            // The reform is contested. A peer that knows that it still wins sends it again.
            Ok(Inserted::Placed { .. }) if tried.head() != members.control().head() => {
                self.beginning = self.beginning.map(|at| Beginning { overruled_by: None, ..at });
                Ok(())
            }
            // It would be inserted unchecked with its parent. A peer that has both resends it
            // later.
            Ok(Inserted::Waiting { .. }) if self.goes_back_too_far(record) => {
                members.keep_losing_record(record.clone(), from);
                Err(CommandError::Overrules)
            }
            _ => Ok(()),
        }
    }

    /// Loads the journal's base, and notes whether its committed control record is missing, or was
    /// when the base was first applied.
    pub(super) fn find_beginning(&mut self, members: &Membership, access: &Access) -> Result<()> {
        let Some(base) = stored_base(access)? else { return Ok(()) };
        let committed = members.committed_state().height();
        let is_final = members.height_of(&base.control).is_some_and(|height| height <= committed);
        self.missing_base_record = (!is_final).then_some(base.seen);
        self.beginning = Some((&base).into());
        Ok(())
    }

    /// Whether the order cannot be judged, because the base's control record is missing. A reform
    /// that continues from the base or later makes that record unnecessary.
    pub(crate) fn lacks_base_record(&self, members: &Membership) -> bool {
        self.missing_base_record.is_some_and(|seen| {
            let reform = members.newest_reform().and_then(as_reform);
            reform.is_none_or(|reform| reform.base.i < seen.i)
        })
    }

    pub(crate) fn note_unread(&mut self, access: &mut Access, manifest: Cid) {
        rows::put(access, rows::unread_key(), &manifest);
        self.unread = Some(manifest);
    }

    /// Starts the order at a checkpoint's base.
    pub(crate) fn start_at_base(&mut self, members: &mut Membership, base: &Base) {
        self.beginning = Some(base.into());
        if let Err(error) = members.commit(base.control) {
            tracing::error!(%error, "checkpoint base refers to a missing control record");
            self.missing_base_record = Some(base.seen);
        }
        self.chain = Chain::from(base.seen);
        (self.end, self.applied) = (base.seen, base.seen);
        self.base_of = base.generations.iter().copied().gather();
    }
}
