//! A reform that goes on from before the checkpoint at which this journal begins.
//!
//! That happens when an identity is brought back from a copy that is older than the checkpoint. To
//! follow it a replica would have to go back, and it has dropped what lies there; its documents may
//! be nowhere else. So it does not follow: it stays as it is, and says so. Taking the documents
//! over is a person's (`docs/guide/lost.md`).

use crate::checkpoints::base::{Base, BaseLog};
use crate::control::command::CommandError;
use crate::order::reform::as_reform;
use crate::replica::Replica;
use rhizome_block::{Cid, Gather};
use rhizome_identity::{Author, ControlLog, ControlRecord, Device, DeviceId, Inserted};
use rhizome_log::ChainPosition;
use std::collections::BTreeMap;

/// What the checkpoint at which a journal begins takes for final.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Beginning {
    seen: ChainPosition,
    control: Cid,
    /// Who signed a reform that undoes it, and would count.
    overruled_by: Option<Author>,
    /// The end of the local order when peers turned out to follow one without this checkpoint.
    dead_end: Option<ChainPosition>,
}

impl From<&Base> for Beginning {
    fn from(base: &Base) -> Self {
        Self { seen: base.seen, control: base.control, overruled_by: None, dead_end: None }
    }
}

impl Replica {
    /// The first place of the order that this journal can hold.
    pub(crate) fn first_place(&self) -> u64 {
        self.base_place().map_or(0, |seen| seen.i) + 1
    }

    /// The place of the checkpoint at which this journal begins.
    pub(crate) fn base_place(&self) -> Option<ChainPosition> {
        self.beginning.map(|beginning| beginning.seen)
    }

    /// Whether others go on from before where this journal begins, as far as this run has heard.
    #[must_use]
    pub fn is_overruled(&self) -> bool {
        if self.beginning.is_some_and(|beginning| beginning.dead_end == Some(self.order.end)) {
            return true;
        }
        self.beginning.and_then(|beginning| beginning.overruled_by).is_some_and(|by| match by {
            // A reform does not undo the removal of who signed it.
            Author::Device(id) => {
                self.control.committed_state().device(&id).is_none_or(Device::is_live)
            }
            Author::Recovery | Author::Root => true,
        })
    }

    /// Whether this replica can follow another control log of its identity: no reform that is news
    /// here undoes the checkpoint at which it begins.
    #[must_use]
    pub fn can_follow(&self, log: &ControlLog) -> bool {
        let Some(Beginning { control, .. }) = self.beginning else { return true };
        let chain = log.chain_from(1);
        let drops_record = self.height_of(&control).is_some_and(|height| height > 0)
            && chain.iter().all(|record| record.cid() != control);
        let undoes = |record: &ControlRecord| {
            as_reform(record).is_some()
                && self.height_of(&record.cid()).is_none()
                && (drops_record || self.goes_back_too_far(record))
        };
        !chain.into_iter().any(undoes)
    }

    /// Whether a record is a reform that makes void the place at which this journal begins.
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
            beginning.dead_end = Some(self.order.end);
        }
    }

    /// Whether the offered checkpoint lacks events that were pruned here and that no connected peer
    /// holds. It is then on another order, and starting from it would lose their documents.
    pub(super) fn would_lose_pruned_events(&self) -> bool {
        let offered: BTreeMap<_, _> = self.forks.checkpointed.iter().map(BaseLog::end).gather();
        self.keys.can_read()
            && self.logs.iter().any(|(log, state)| {
                let floor = state.row.floor;
                offered.get(log).copied().unwrap_or(0) < floor
                    && self.peers.values().all(|peer| peer.session.theirs(log) < floor)
            })
    }

    /// Notes that a reform which cannot be followed would count.
    pub(crate) fn note_overruled(&mut self, reform: &ControlRecord) {
        tracing::error!(reform = %reform.cid(),
            "a reform is based on a position before the start of this journal");
        if let Some(beginning) = &mut self.beginning {
            beginning.overruled_by = Some(reform.author());
        }
    }

    /// Refuses a reform that would count at once, and cannot be followed.
    pub(crate) fn check_followable(
        &mut self,
        record: &ControlRecord,
        from: Option<DeviceId>,
    ) -> Result<(), CommandError> {
        if self.beginning.is_none() || as_reform(record).is_none() {
            return Ok(());
        }
        let mut tried = self.control.clone();
        match tried.insert(record.clone()) {
            Ok(Inserted::Placed { .. }) if !self.can_follow(&tried) => {
                if from.is_some() {
                    self.note_overruled(record);
                }
                Err(CommandError::Overrules)
            }
            // Somebody contests it. Whoever knows that the other one wins says so again.
            Ok(Inserted::Placed { .. }) if tried.head() != self.control.head() => {
                self.beginning = self.beginning.map(|at| Beginning { overruled_by: None, ..at });
                Ok(())
            }
            // It would slip in with its parent, untried. Who has both sends it again after that.
            Ok(Inserted::Waiting { .. }) if self.goes_back_too_far(record) => {
                self.keep_losing_record(record.clone(), from);
                Err(CommandError::Overrules)
            }
            _ => Ok(()),
        }
    }
}
