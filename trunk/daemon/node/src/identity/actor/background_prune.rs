//! Pruning on a worker thread, while the actor serves writes. See `docs/decision/storage.md`.
//!
//! The actor starts each step between two batches. Any error or unusual state before the
//! switch-over discards the work, and the blocking path handles the request instead. A backfill
//! uses the same steps to add history.
//!
//! In this folder:
//!
//! - `snapshot`: planning and copying, from a snapshot of the index
//! - `draft`: folding the new segments, and comparing the result with the live state
//! - `replay_check`: verifying the index before the history is forgotten
//! - `scratch_index`: the temporary index for that fold
//! - `split_index`: serving the new rows until they are on disk

mod draft;
mod replay_check;
mod scratch_index;
mod snapshot;
mod split_index;

use super::collect::{Collect, Releases};
use super::{Actor, Ask, PruneOutcome};
use draft::{Documents, Draft, check_ordinary};
use rhizome_block::Cid;
use rhizome_engine::{
    DiscardPlan, Engine, EngineError, PruneAt, ScanPoint, Sealing, Sweep, prune_start,
};
use rhizome_replica::{Input, JournalStart, PruneObstacle};
use rhizome_store::Compacted;
use snapshot::Snapshot;
use split_index::SplitIndex;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use tokio::sync::mpsc::WeakSender;

const THREAD_NAME: &str = "prune";

/// Why a request needs the blocking path.
type Fallback = Box<dyn std::error::Error + Send + Sync>;

/// The requests that rewrite the journal. They run one at a time.
pub(super) struct Pruner {
    asks: WeakSender<Ask>,
    scratch: PathBuf,
    pub(super) queue: VecDeque<Collect>,
    running: Option<(Collect, mpsc::Receiver<Result<Step, Fallback>>)>,
    /// A request whose background work was discarded.
    blocking: Option<Collect>,
}

/// The result of a step on the worker.
enum Step {
    /// The documents were scanned for references.
    Scanned(ScanPoint, Releases),
    /// The released sets to discard were chosen.
    Planned(ScanPoint, DiscardPlan),
    /// The new segments are folded, except for the latest appends.
    Folded(Box<Draft>),
    /// The old segments are deleted. The index is absent if its rows could not be saved.
    Merged(Compacted, Option<Arc<SplitIndex>>),
}

impl Pruner {
    pub(super) fn new(asks: WeakSender<Ask>, scratch: PathBuf) -> Self {
        // A crash may have left temporary indexes.
        if let Err(error) = std::fs::remove_dir_all(&scratch)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            tracing::warn!(%error, "cannot delete the temporary indexes");
        }
        Self { asks, scratch, queue: VecDeque::new(), running: None, blocking: None }
    }

    fn spawn(
        &mut self,
        request: Collect,
        step: impl FnOnce() -> Result<Step, Fallback> + Send + 'static,
    ) {
        let (sender, result) = mpsc::channel();
        let (asks, span) = (self.asks.clone(), tracing::Span::current());
        // Not tokio's pool: the actor may wait for the step while that pool is exhausted.
        let spawned = std::thread::Builder::new().name(THREAD_NAME.into()).spawn(move || {
            let result = catch_unwind(AssertUnwindSafe(|| span.in_scope(step)));
            let _ = sender.send(result.unwrap_or_else(|_| Err("the worker panicked".into())));
            // A full queue wakes the actor anyway.
            if let Some(asks) = asks.upgrade() {
                let _ = asks.try_send(Ask::PruneStep);
            }
        });
        match spawned {
            Ok(_) => self.running = Some((request, result)),
            Err(error) => self.fall_back(request, &error.into()),
        }
    }

    fn fall_back(&mut self, request: Collect, reason: &Fallback) {
        tracing::info!(%reason, "cannot rewrite the journal in the background");
        match request {
            Collect::Backfill(..) => {
                request.respond(PruneOutcome::Refused(reason.to_string().into()));
            }
            request => self.blocking = Some(request),
        }
    }
}

impl Actor {
    /// Advances the requests as far as possible without waiting for the worker.
    pub(super) fn advance_prunes(&mut self) -> Result<(), EngineError> {
        loop {
            let advanced = if let Some((request, result)) = self.pruner.running.take() {
                let Ok(step) = result.try_recv() else {
                    self.pruner.running = Some((request, result));
                    return Ok(());
                };
                self.after_step(request, step)
            } else if let Some(request) = self.pruner.blocking.take() {
                self.collect(request)
            } else if let Some(request) = self.pruner.queue.pop_front() {
                self.start_prune(request)
            } else {
                return Ok(());
            };
            advanced.or_else(|error| self.resume_after(error))?;
        }
    }

    /// Waits for the worker and discards uncommitted work. It must precede any other replacement of
    /// the engine, the index or the segments.
    pub(super) fn interrupt_prune(&mut self) {
        let Some((request, result)) = self.pruner.running.take() else { return };
        match result.recv() {
            Ok(Ok(Step::Merged(compacted, index))) => self.finish_prune(request, compacted, index),
            _ => self.pruner.fall_back(request, &"the identity is reopening or closing".into()),
        }
    }

    fn start_prune(&mut self, mut request: Collect) -> Result<(), EngineError> {
        if let Collect::Backfill(history, _) = &mut request
            && let Some(history) = history.take()
        {
            let snapshot = Snapshot::take(self);
            self.pruner.spawn(request, move || snapshot.add_history(*history).map(Step::Folded));
            return Ok(());
        }
        if request.meets_import() {
            return self.collect(request);
        }
        if let Err(reason) = check_ordinary(&*self.index) {
            self.pruner.fall_back(request, &reason);
            return Ok(());
        }
        let point = ScanPoint::of(self.engine.replica());
        if let Collect::Expire(checkpoint, ..) = request {
            let snapshot = Snapshot::take(self);
            let step = move || Ok(Step::Scanned(point, snapshot.expired_releases(checkpoint)?));
            self.pruner.spawn(request, step);
            return Ok(());
        }
        let sweep = match (&request, self.background_start(&request)?) {
            (Collect::Sweep(sweep, ..), _) => Sweep::clone(sweep),
            (Collect::Released(..), start @ Some(_)) => {
                let due = self.engine.replica().release_ids().into_iter().collect();
                Sweep { due, start, ..Sweep::default() }
            }
            (Collect::Forget(..), Some(start)) => {
                let snapshot = Snapshot::take(self);
                let step = move || Ok(Step::Scanned(point, snapshot.releases(&start)?));
                self.pruner.spawn(request, step);
                return Ok(());
            }
            (_, start) => return self.start_copy(request, start),
        };
        let snapshot = Snapshot::take(self);
        self.pruner
            .spawn(request, move || Ok(Step::Planned(point, snapshot.plan_discard(&sweep)?)));
        Ok(())
    }

    /// Rewrites the journal, on the worker if there is a `start` for that.
    fn start_copy(
        &mut self,
        request: Collect,
        start: Option<JournalStart>,
    ) -> Result<(), EngineError> {
        let Some(start) = start else { return self.collect(request) };
        let (snapshot, sweeps) = (Snapshot::take(self), matches!(request, Collect::Released(..)));
        self.pruner.spawn(request, move || snapshot.copy(start, sweeps).map(Step::Folded));
        Ok(())
    }

    /// Whether the worker's finding that nothing needs these sets still holds.
    fn are_unused(
        &self,
        request: &Collect,
        point: &ScanPoint,
        sets: &[Cid],
    ) -> Result<bool, EngineError> {
        let unused = self.read(|replica, access| point.still_unused(replica, access, sets))?;
        Ok(unused == sets && !request.meets_import() && check_ordinary(&*self.index).is_ok())
    }

    /// The checkpoint to prune at, if the request can run in the background. Readers of a shared
    /// index do not wait for a switch-over.
    fn background_start(&self, request: &Collect) -> Result<Option<JournalStart>, EngineError> {
        if self.renewal.is_none() || matches!(request, Collect::Sweep(..) | Collect::Start(..)) {
            return Ok(None);
        }
        let at = match request {
            Collect::Prune(at, _) => *at,
            _ => PruneAt::Newest { forget: true },
        };
        Ok(self.read(|replica, access| prune_start(replica, access, at))?.ok())
    }

    fn after_step(
        &mut self,
        request: Collect,
        step: Result<Step, Fallback>,
    ) -> Result<(), EngineError> {
        match step {
            Ok(Step::Planned(point, DiscardPlan { discard, needs_rewrite })) => {
                if !self.are_unused(&request, &point, &discard.sets)? || !self.discard(discard)? {
                    self.pruner.fall_back(request, &"the planned sets were not discarded".into());
                } else if needs_rewrite {
                    let start = self.background_start(&request)?;
                    return self.start_copy(request, start);
                } else {
                    request.respond(PruneOutcome::Needed(PruneObstacle::Nothing));
                }
            }
            Ok(Step::Scanned(point, releases)) => {
                let sets = releases.iter().flatten().flat_map(|release| release.sets.clone());
                if !self.are_unused(&request, &point, &Vec::from_iter(sets))? {
                    self.pruner.fall_back(request, &"a write may refer to a released set".into());
                    return Ok(());
                }
                return self.finish_scan(request, releases);
            }
            Ok(Step::Folded(mut draft)) if draft.documents == Documents::Unverified => {
                let live = self.listeners.registry().barrier.committed(&*self.index);
                let (index, sealing) = (self.shown.as_it_is(), Sealing::of(self.engine.replica()));
                let journal = draft.preview();
                self.pruner.spawn(request, move || {
                    let sealing = sealing.ok_or("this device has no keys")?;
                    draft.verify(&journal, &sealing, &live.of(&*index))?;
                    Ok(Step::Folded(draft))
                });
            }
            Ok(Step::Folded(mut draft)) if draft.should_catch_up() => {
                let journal = draft.preview();
                let step = move || draft.fold(&journal).map(|_| Step::Folded(draft));
                self.pruner.spawn(request, step);
            }
            Ok(Step::Folded(draft)) => return self.switch_over(request, draft),
            Ok(Step::Merged(compacted, index)) => self.finish_prune(request, compacted, index),
            Err(reason) => self.pruner.fall_back(request, &reason),
        }
        Ok(())
    }

    fn switch_over(&mut self, request: Collect, mut draft: Box<Draft>) -> Result<(), EngineError> {
        // Raft writes its own rows: each record is folded now, or its row waits for the new index.
        self.shown.hide();
        let (engine, compacted) = match self.commit_draft(&request, &mut draft) {
            Ok(committed) => committed,
            Err(reason) => {
                self.shown.show(Arc::clone(&self.index));
                self.pruner.fall_back(request, &reason);
                return Ok(());
            }
        };
        if draft.documents == Documents::Different {
            tracing::error!("the checkpoint does not match its history; rebuilding the documents");
            drop(draft);
            request.respond(self.reopen_after(Ok(compacted))?);
            return Ok(());
        }
        let index = Arc::new(draft.index.over(Arc::clone(&self.index)));
        self.index = Arc::<SplitIndex>::clone(&index);
        (self.engine, self.journal) = (engine, self.journal.renewed());
        self.show_index();
        self.begin_anew();
        self.pruner.spawn(request, move || {
            drop(draft);
            let merged = index.merge().inspect_err(warn_unsaved);
            Ok(Step::Merged(compacted, merged.is_ok().then_some(index)))
        });
        self.batch(Vec::new(), Some(Input::Opened))
    }

    fn commit_draft(
        &self,
        request: &Collect,
        draft: &mut Draft,
    ) -> Result<(Engine, Compacted), Fallback> {
        if let Collect::Backfill(..) = request {
            let missing = self.engine.replica().missing_history();
            if missing.is_empty() || missing.end != draft.plan.seen.i {
                return Err("the history was released".into());
            }
            // Only a new device's first checkpoint is trusted less than the history.
            if draft.documents == Documents::Different && !self.awaits_history() {
                return Err("the history does not match this device's documents".into());
            }
        } else if self.background_start(request)?.is_none_or(|start| start.seen < draft.plan.seen) {
            return Err("the history is needed again".into());
        }
        self.engine.save_lost_branches(&*self.index, &self.journal)?;
        draft.commit(self.engine.replica(), &*self.index)
    }

    fn finish_prune(&mut self, request: Collect, done: Compacted, index: Option<Arc<SplitIndex>>) {
        if let Some(Ok(disk)) = index.map(|index| index.finish().inspect_err(warn_unsaved)) {
            self.index = disk;
            self.shown.show(Arc::clone(&self.index));
        }
        request.respond(PruneOutcome::Pruned(done));
    }
}

/// The split index stays in use, and the stale mark on disk causes a rebuild at the next open.
fn warn_unsaved(error: &rhizome_log::IndexError) {
    tracing::warn!(%error, "cannot save the index after pruning");
}

#[cfg(test)]
mod tests;
