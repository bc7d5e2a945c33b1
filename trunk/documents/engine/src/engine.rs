//! The engine: one batch of work at a time, durable before anybody is told.

use crate::journal::{Journal, JournalError};
use crate::remove_rows::remove_rows;
use crate::sealing::Sealing;
use crate::turn::Turn;
use crate::voided::VoidedCheck;
use rhizome_block::Gather;
use rhizome_doc::{Change, Deferral, DocumentError, Documents, Rules};
use rhizome_identity::{DeviceId, Genesis};
use rhizome_log::{BlockLocation, Delivery, Index, IndexError, Overlay, ReadError, WriteBatch};
use rhizome_replica::{
    Access, Effect, Input, Replica, ReplicaError, ReplicaKeys, Tick, order_rows, outlasts_rewind,
    space,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// While it is there, the index is being emptied.
const REWINDING: &[u8] = &[space::ORDER, order_rows::REWINDING];

/// Refolding fewer pending events takes no longer than an ordinary slice of a backlog.
const DEFERRED_PENDING_MIN: usize = 1024;

/// A batch with fewer deliveries is live editing, which must be visible at once.
const BACKLOG_DELIVERIES_MIN: usize = 32;

/// Whether the last batch left views outdated ([`Engine::defer_refolds`]).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Views {
    /// All views are up to date.
    Current,
    /// Some are deferred, and the batch was part of a backlog.
    Merging,
    /// Some are deferred, and the backlog has paused or ended.
    Waiting,
}

/// Changes rows that no event stands for (documents of a checkpoint, an index of fields), and
/// returns what to do once they are written.
pub type Edit = Box<dyn FnOnce(&mut Overlay<'_>) -> Edited + Send>;

/// Tells whoever asked for an [`Edit`].
pub type Edited = Box<dyn FnOnce() + Send>;

/// Receives deliveries before they are applied to the documents.
type Observer = Box<dyn Fn(&[Delivery]) + Send + Sync>;

/// One piece of work of a batch.
#[expect(clippy::large_enum_variant, reason = "nearly all are inputs; a box each would cost more")]
pub enum Work {
    /// For the replica.
    Input(Input),
    /// For the index.
    Edit(Edit),
}

/// What a batch came to. Everything in it is durable.
#[derive(Default)]
pub struct Done {
    /// What the driver must do, in this order; appends and deliveries are done already.
    pub effects: Vec<Effect>,
    /// Documents that changed, with the name of their app.
    pub changes: Vec<(Arc<str>, Change)>,
}

/// Why a batch could not be finished.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EngineError {
    /// The replica cannot go on.
    #[error("replica operation failed")]
    Replica(#[from] ReplicaError),
    /// The index cannot be used.
    #[error("index operation failed")]
    Index(#[from] IndexError),
    /// The documents cannot be moved forward.
    #[error("document operation failed")]
    Documents(#[from] DocumentError),
    /// The disk does not take writes. The engine must be opened again before it goes on.
    #[error("{why}")]
    Journal {
        /// What the disk said.
        why: JournalError,
        /// What tells those who asked what became of it, as far as it was written before.
        answers: Vec<Effect>,
    },
    /// The journal took everything, and the index did not, or holds what is damaged.
    #[error("index operation failed")]
    Unindexed {
        /// Why.
        source: Box<EngineError>,
        /// What tells those who asked what became of it.
        answers: Vec<Effect>,
    },
}

impl EngineError {
    /// Whether the index is what failed, or what it holds. What the journal holds is as it was.
    #[must_use]
    pub fn is_of_index(&self) -> bool {
        matches!(
            self,
            Self::Index(_)
                | Self::Unindexed { .. }
                | Self::Documents(DocumentError::Index(_) | DocumentError::Damaged { .. })
                | Self::Replica(ReplicaError::Index(_) | ReplicaError::Row(_))
        )
    }

    /// The answers to what was written all the same, and to whatever was decided with it: they hold
    /// once the engine is open again.
    #[must_use]
    pub fn take_answers(&mut self) -> Vec<Effect> {
        match self {
            Self::Journal { answers, .. } | Self::Unindexed { answers, .. } => {
                std::mem::take(answers)
            }
            _ => Vec::new(),
        }
    }

    /// The same, with the answers among what was decided before it and is in the journal.
    pub(crate) fn after(self, decided: Vec<Effect>) -> Self {
        let mut answers: Vec<Effect> = decided.into_iter().filter(is_answer).collect();
        match self {
            Self::Journal { why, answers: later } => {
                answers.extend(later);
                Self::Journal { why, answers }
            }
            Self::Unindexed { source, answers: later } => {
                answers.extend(later);
                Self::Unindexed { source, answers }
            }
            error if error.is_of_index() => Self::Unindexed { source: Box::new(error), answers },
            error => error,
        }
    }
}

impl From<JournalError> for EngineError {
    fn from(why: JournalError) -> Self {
        Self::Journal { why, answers: Vec::new() }
    }
}

/// One replica and the documents of its apps.
pub struct Engine {
    pub(crate) replica: Replica,
    pub(crate) documents: BTreeMap<Arc<str>, Documents>,
    /// The merge rules that new batches name.
    pub(crate) rules: Rules,
    pub(crate) voided_check: VoidedCheck,
    refolded: usize,
    may_defer: bool,
    views: Views,
    observer: Option<Observer>,
}

impl Engine {
    /// Opens the replica from the rows of `index`. What the journal holds beyond the index's mark
    /// must then be folded: [`Engine::fold_all`].
    pub fn open(
        keys: ReplicaKeys,
        genesis: Genesis,
        index: &dyn Index,
    ) -> Result<Self, ReplicaError> {
        if index.get(REWINDING)?.is_some() {
            empty(index)?;
        }
        let mut overlay = Overlay::new(index);
        let mut access = Access { index: &mut overlay, blocks: &NoBlocks };
        let replica = Replica::open(keys, genesis, &mut access)?;
        let apps: BTreeSet<String> =
            replica.status().logs.into_iter().filter_map(|log| log.app).gather();
        let documents = apps.iter().map(|app| (Arc::from(app.as_str()), Documents::new(app)));
        let documents = documents.gather();
        Ok(Self {
            documents,
            replica,
            rules: Rules::V2,
            voided_check: VoidedCheck::default(),
            refolded: 0,
            may_defer: false,
            views: Views::Current,
            observer: None,
        })
    }

    /// Whether what was ordered does not count any more ([`Replica::rewinds`]): call
    /// [`Engine::rewind_to_end`].
    #[must_use]
    pub fn rewinds(&self) -> bool {
        self.replica.rewinds()
    }

    /// Empties the index, but for what the journal does not tell.
    pub fn rewind(&self, index: &dyn Index) -> Result<(), EngineError> {
        let mut overlay = Overlay::new(index);
        let mut access = Access { index: &mut overlay, blocks: &NoBlocks };
        self.replica.rewind(&mut access)?;
        // Its end is vouched for all the same: nothing but the order is doubtful.
        overlay.put(vec![space::MARK], Vec::new());
        overlay.put(REWINDING.to_vec(), Vec::new());
        index.write(overlay.into_batch())?;
        Ok(empty(index)?)
    }

    /// The replica.
    #[must_use]
    pub fn replica(&self) -> &Replica {
        &self.replica
    }

    /// After bytes of the journal were lost or cut: no log of this device goes on where it was.
    pub fn start_new_incarnations(&mut self) {
        self.replica.start_new_incarnations();
    }

    /// Says from which incarnation on a journal writes that is a copy ([`Replica::write_from`]).
    pub const fn write_from(&mut self, incarnation: u32) {
        self.replica.write_from(incarnation);
    }

    /// Writes under other merge rules until the engine is reopened, to test stored histories.
    pub const fn write_under(&mut self, rules: Rules) {
        self.rules = rules;
    }

    /// Passes every delivery to `observer`, including those of a replay, so that a test can check
    /// the documents against a model.
    pub fn observe(&mut self, observer: impl Fn(&[Delivery]) + Send + Sync + 'static) {
        self.observer = Some(Box::new(observer));
    }

    /// Bounds the events that take effect in one batch ([`Replica::apply_in_slices`]).
    pub const fn apply_in_slices(&mut self, events_max: usize) {
        self.replica.apply_in_slices(events_max);
    }

    /// An estimate of how many pending events the next batch refolds, from the recent ones.
    #[must_use]
    pub const fn refolded(&self) -> usize {
        self.refolded
    }

    /// Sets whether the next batch may skip the refold of documents with long offline histories.
    /// Unless [`Self::views`] are then current, the driver must soon run a batch that may not.
    pub const fn defer_refolds(&mut self, may_defer: bool) {
        self.may_defer = may_defer;
    }

    /// The state of the views after the last batch.
    #[must_use]
    pub const fn views(&self) -> Views {
        self.views
    }

    /// See [`Replica::set_compared_sets_min`].
    pub const fn set_compared_sets_min(&mut self, count: usize) {
        self.replica.set_compared_sets_min(count);
    }

    /// Says whether it drops the history that peers have dropped, as a page does.
    pub const fn prune_with_peers(&mut self, prunes: bool) {
        self.replica.prune_with_peers(prunes);
    }

    /// After a journal was read whose end nobody can vouch for: what this device signed is not
    /// taken for granted until the others were heard, of whom `known` are known from elsewhere.
    pub fn suspect_missing_tail(
        &mut self,
        index: &dyn Index,
        known: BTreeSet<DeviceId>,
    ) -> Result<(), IndexError> {
        let mut overlay = Overlay::new(index);
        let mut access = Access { index: &mut overlay, blocks: &NoBlocks };
        self.replica.suspect_missing_tail(&mut access, known);
        index.write(overlay.into_batch())
    }

    /// Does `work` as one batch, and seals the place that it comes to if that is asked for. `tick`
    /// gives each step its time and randomness. After an error the engine must be dropped and
    /// opened again.
    pub fn batch(
        &mut self,
        tick: &mut dyn FnMut() -> Tick,
        index: &dyn Index,
        journal: &dyn Journal,
        work: Vec<Work>,
    ) -> Result<Done, EngineError> {
        let mut done = self.batch_without_seal(tick, index, journal, work)?;
        loop {
            match self.seal(tick, index, journal) {
                Ok(Some(next)) => {
                    done.effects.extend(next.effects);
                    done.changes.extend(next.changes);
                }
                Ok(None) => return Ok(done),
                Err(error) => return Err(error.after(done.effects)),
            }
        }
    }

    /// The same for a driver that has another thread for seals, and calls [`Engine::begin_seal`]
    /// after each batch. It must also [resume](Replica::is_paused_for_seal) the order.
    pub fn batch_without_seal(
        &mut self,
        tick: &mut dyn FnMut() -> Tick,
        index: &dyn Index,
        journal: &dyn Journal,
        work: Vec<Work>,
    ) -> Result<Done, EngineError> {
        let mut overlay = Overlay::new(index);
        let mut edited = Vec::new();
        let mut turn = Turn::new(self, tick, journal);
        let stepped = work.into_iter().try_for_each(|one| match one {
            Work::Input(input) => turn.take(&mut overlay, input),
            Work::Edit(edit) => {
                edited.push(edit(&mut overlay));
                Ok(())
            }
        });
        let delivered = stepped
            .and_then(|()| turn.finish(&mut overlay))
            .map(|deliveries| turn.engine.deliver(&mut overlay, &deliveries));
        turn.await_sync()?;
        let effects = turn.effects;
        let changes = match delivered? {
            Ok(changes) => changes,
            Err(error) => return Err(EngineError::from(error).after(effects)),
        };
        let written = write(self, index, journal, overlay);
        if let Err(error) = written.and_then(|()| self.track_confirmed(index, journal)) {
            return Err(error.after(effects));
        }
        edited.into_iter().for_each(|tell| tell());
        Ok(Done { effects, changes })
    }

    /// What is to be sealed now, if anything. The driver owes [`Input::Seal`] for it.
    pub fn begin_seal(&mut self) -> Option<Sealing> {
        self.replica.begin_seal()?;
        Sealing::of(&self.replica)
    }

    /// Derives the state and signs it if requested, and resumes an order that paused for that.
    fn seal(
        &mut self,
        tick: &mut dyn FnMut() -> Tick,
        index: &dyn Index,
        journal: &dyn Journal,
    ) -> Result<Option<Done>, EngineError> {
        let mut work = Vec::new();
        if let Some(sealing) = self.begin_seal() {
            work.push(Work::Input(Input::Seal(sealing.seen, Some(sealing.state(index)?))));
        }
        if self.replica.is_paused_for_seal() && !self.rewinds() {
            work.push(Work::Input(Input::Resume));
        }
        (!work.is_empty()).then(|| self.batch_without_seal(tick, index, journal, work)).transpose()
    }

    /// Hands deliveries to the documents of their apps.
    pub(crate) fn deliver(
        &mut self,
        overlay: &mut Overlay<'_>,
        deliveries: &[Delivery],
    ) -> Result<Vec<(Arc<str>, Change)>, DocumentError> {
        if let Some(observer) = &self.observer {
            observer(deliveries);
        }
        for app in apps_in(deliveries) {
            self.documents.entry(Arc::clone(&app)).or_insert_with(|| Documents::new(&app));
        }
        let (mut changed, mut refolded) = (Vec::new(), 0);
        let may_begin = deliveries.len() >= BACKLOG_DELIVERIES_MIN;
        let (device, may_defer) = (self.replica.device(), std::mem::take(&mut self.may_defer));
        let deferral = Deferral { device, pending_min: DEFERRED_PENDING_MIN, may_begin };
        self.views = Views::Current;
        for (app, documents) in &self.documents {
            // File versions expire according to the views.
            let deferral = (may_defer && **app != *crate::FILES_APP).then_some(deferral);
            let delivered = documents.deliver_deferring(overlay, deliveries, deferral)?;
            refolded += delivered.refolded;
            if delivered.is_deferred {
                self.views = if may_begin { Views::Merging } else { Views::Waiting };
            }
            changed.extend(delivered.changes.into_iter().map(|change| (Arc::clone(app), change)));
        }
        rhizome_doc::save_roster(overlay, deliveries);
        if !deliveries.is_empty() {
            self.refolded = refolded.max(self.refolded / 2);
        }
        Ok(changed)
    }
}

/// Whether somebody on this device is told what became of what it asked for.
pub(crate) fn is_answer(effect: &Effect) -> bool {
    matches!(effect, Effect::Written { .. } | Effect::Done(..) | Effect::Rejected(..))
}

/// Deliveries, and everything else, each in its order.
pub(crate) fn split(effects: Vec<Effect>) -> (Vec<Delivery>, Vec<Effect>) {
    let mut deliveries = Vec::new();
    let mut others = Vec::with_capacity(effects.len());
    for effect in effects {
        match effect {
            Effect::Deliver(news) => deliveries.extend(news),
            effect => others.push(effect),
        }
    }
    (deliveries, others)
}

/// Writes rows, documents and the mark as one batch, unless nothing changed.
fn write(
    engine: &Engine,
    index: &dyn Index,
    journal: &dyn Journal,
    mut overlay: Overlay<'_>,
) -> Result<(), EngineError> {
    if overlay.is_empty() {
        return Ok(());
    }
    engine.put_mark(&mut overlay, journal.mark());
    let batch: WriteBatch = overlay.into_batch();
    let written = index.write(batch);
    written.map_err(|error| EngineError::Index(error).after(Vec::new()))
}

/// Removes every row that does not outlast a rewind. One that is interrupted goes on when the index
/// is opened again.
fn empty(index: &dyn Index) -> Result<(), IndexError> {
    let goes = |key: &[u8]| key != REWINDING && key != [space::MARK] && !outlasts_rewind(key);
    remove_rows(index, &goes)?;
    let mut batch = WriteBatch::default();
    batch.remove(REWINDING.to_vec());
    index.write(batch)
}

fn apps_in(deliveries: &[Delivery]) -> BTreeSet<Arc<str>> {
    let app = |delivery: &Delivery| match delivery {
        Delivery::Pending(event) | Delivery::Effective { event, .. } => {
            Some(Arc::clone(&event.app))
        }
        Delivery::PendingTookEffect { .. } | Delivery::Retracted { .. } | Delivery::Roster(_) => {
            None
        }
    };
    deliveries.iter().filter_map(app).gather()
}

/// While a replica is opened from its rows, no block is read.
struct NoBlocks;

impl rhizome_log::Blocks for NoBlocks {
    fn read(&self, _: BlockLocation, cid: &rhizome_block::Cid) -> Result<Vec<u8>, ReadError> {
        Err(ReadError::Damaged { cid: *cid })
    }
}
