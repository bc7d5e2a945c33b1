//! Deletes released data. Nothing else runs on the actor meanwhile, so no reference can appear
//! between the scan and the deletion. Ordinary requests use `background_prune` instead.

use super::ask::Reply;
use super::{Actor, Ask, PruneOutcome};
use crate::collection::Imports;
use crate::identity::handle::{AskError, Handle};
use crate::order;
use rhizome_block::Cid;
use rhizome_engine::{
    EngineError, PruneAt, PruneHooks, Sweep, release_expired_history, release_history,
};
use rhizome_log::Overlay;
use rhizome_replica::checkpoint_sync::{CertifiedCheckpoint, History};
use rhizome_replica::{
    Access, CloseReason, Command, DISCARD_SETS_MAX, Discard, JournalBase, JournalStart,
    PruneObstacle, Release, ReleaseObstacle, Replica,
};
use tokio::sync::oneshot;

/// A request that may rewrite the journal.
pub enum Collect {
    /// Prunes this device's history.
    Prune(PruneAt, Reply<PruneOutcome>),
    /// Applies releases.
    Sweep(Box<Sweep>, Imports, Reply<PruneOutcome>),
    /// Releases the history before a checkpoint, prunes it, and applies all releases.
    Forget(Imports, Reply<Forgotten>),
    /// The rest of a `Forget`, after its release.
    Released(Released, Imports, Reply<Forgotten>),
    /// Releases the history before a checkpoint that is older than the retention.
    Expire(Cid, Imports, Reply<Released>),
    /// Starts a new device's journal at a downloaded checkpoint.
    Start(Box<CertifiedCheckpoint>, Reply<PruneOutcome>),
    /// Replaces that checkpoint with the history before it, which the worker takes out.
    Backfill(Option<Box<History>>, Reply<PruneOutcome>),
}

impl Collect {
    pub(super) fn after_release(self, released: Released) -> Self {
        match self {
            Self::Forget(imports, reply) => Self::Released(released, imports, reply),
            other => other,
        }
    }

    /// Whether an import may have stored attachments whose documents are not written yet.
    pub(super) fn meets_import(&self) -> bool {
        matches!(self, Self::Sweep(_, imports, _) | Self::Forget(imports, _)
            | Self::Released(_, imports, _) | Self::Expire(_, imports, _) if imports.are_running())
    }

    pub(super) fn respond(self, outcome: PruneOutcome) {
        match self {
            Self::Prune(_, reply)
            | Self::Sweep(.., reply)
            | Self::Start(_, reply)
            | Self::Backfill(_, reply) => drop(reply.send(Ok(outcome))),
            Self::Forget(_, reply) => drop(reply.send(Ok((outcome, Ok(false))))),
            Self::Released(released, _, reply) => drop(reply.send(Ok((outcome, released)))),
            Self::Expire(.., reply) => drop(reply.send(Ok(Err(ReleaseObstacle::NotStored)))),
        }
    }
}

/// The releases to sign.
pub(super) type Releases = Result<Vec<Release>, ReleaseObstacle>;

/// Whether a release was signed.
type Released = Result<bool, ReleaseObstacle>;

/// The local result of forgetting history, and whether a release was signed.
pub type Forgotten = (PruneOutcome, Released);

impl Handle {
    pub(crate) async fn collect(
        &self,
        sweep: Sweep,
        imports: Imports,
    ) -> Result<PruneOutcome, AskError> {
        self.rewrite(|reply| Collect::Sweep(Box::new(sweep), imports, reply)).await
    }

    pub(crate) async fn prune_at(&self, at: PruneAt) -> Result<PruneOutcome, AskError> {
        self.rewrite(|reply| Collect::Prune(at, reply)).await
    }

    pub(crate) async fn forget_history(&self, imports: Imports) -> Result<Forgotten, AskError> {
        self.rewrite(|reply| Collect::Forget(imports, reply)).await
    }

    pub(crate) async fn release_expired(
        &self,
        checkpoint: Cid,
        imports: Imports,
    ) -> Result<Released, AskError> {
        self.rewrite(|reply| Collect::Expire(checkpoint, imports, reply)).await
    }

    pub(crate) async fn start_at(
        &self,
        checkpoint: CertifiedCheckpoint,
    ) -> Result<PruneOutcome, AskError> {
        self.rewrite(|reply| Collect::Start(Box::new(checkpoint), reply)).await
    }

    pub(crate) async fn add_history(&self, history: History) -> Result<PruneOutcome, AskError> {
        self.rewrite(|reply| Collect::Backfill(Some(Box::new(history)), reply)).await
    }

    async fn rewrite<T>(&self, request: impl FnOnce(Reply<T>) -> Collect) -> Result<T, AskError> {
        let (reply, response) = oneshot::channel();
        self.send(Ask::Collect(request(reply))).await?;
        response.await.map_err(|_| self.closed())?
    }
}

impl Actor {
    /// Handles a request on the actor, while writes wait.
    pub(super) fn collect(&mut self, request: Collect) -> Result<(), EngineError> {
        let (outcome, released) = match &request {
            Collect::Expire(checkpoint, imports, _) => {
                let releases = match imports.are_running() {
                    true => Err(ReleaseObstacle::Importing),
                    false => {
                        self.read(|it, access| release_expired_history(it, access, *checkpoint))?
                    }
                };
                return self.finish_scan(request, releases);
            }
            Collect::Prune(at, _) => (self.prune(*at)?, Ok(false)),
            Collect::Sweep(_, imports, _) if imports.are_running() => {
                (PruneOutcome::Refused(ReleaseObstacle::Importing.to_string().into()), Ok(false))
            }
            Collect::Sweep(sweep, ..) => (self.sweep(sweep)?, Ok(false)),
            Collect::Forget(imports, _) | Collect::Released(_, imports, _)
                if imports.are_running() =>
            {
                (self.prune(PruneAt::Newest { forget: true })?, Err(ReleaseObstacle::Importing))
            }
            Collect::Forget(..) => self.forget_history(true)?,
            Collect::Released(..) => self.forget_history(false)?,
            Collect::Start(checkpoint, _) => (self.start_at(checkpoint)?, Ok(false)),
            // Only the background path checks the result before it replaces the journal.
            Collect::Backfill(..) => {
                (PruneOutcome::Refused("the background rewrite failed".into()), Ok(false))
            }
        };
        request.after_release(released).respond(outcome);
        Ok(())
    }

    fn start_at(&mut self, checkpoint: &CertifiedCheckpoint) -> Result<PruneOutcome, EngineError> {
        match self.read(|replica, access| replica.start_at(access, checkpoint))? {
            Some(start) => self.begin(&start),
            None => Ok(PruneOutcome::Refused("the checkpoint no longer applies".into())),
        }
    }

    fn forget_history(&mut self, releases: bool) -> Result<Forgotten, EngineError> {
        let start = match self.engine.prunable(&*self.index, &self.journal, true)? {
            Ok(start) => Some(start),
            Err(PruneObstacle::Nothing) => None,
            Err(obstacle) => return Ok((PruneOutcome::Needed(obstacle), Ok(false))),
        };
        let released = if releases { self.release(start.as_ref())? } else { Ok(false) };
        let due = self.engine.replica().release_ids().into_iter().collect();
        Ok((self.sweep(&Sweep { due, start, ..Sweep::default() })?, released))
    }

    /// Releases the data before `start`, or before the start of an already pruned journal.
    fn release(&mut self, start: Option<&JournalStart>) -> Result<Released, EngineError> {
        let checkpoint = match start.map(|start| &start.journal_base) {
            Some(JournalBase::Checkpoint(manifest)) => Some(*manifest),
            _ => self.read(Replica::standing)?.and_then(|base| base.manifest),
        };
        let Some(checkpoint) = checkpoint else { return Ok(Ok(false)) };
        self.sign_releases(self.read(|it, access| release_history(it, access, checkpoint))?)
    }

    /// Signs the releases that a scan has chosen, and continues with the request.
    pub(super) fn finish_scan(
        &mut self,
        request: Collect,
        releases: Releases,
    ) -> Result<(), EngineError> {
        let released = self.sign_releases(releases)?;
        match request {
            Collect::Expire(.., reply) => drop(reply.send(Ok(released))),
            request => self.pruner.queue.push_front(request.after_release(released)),
        }
        Ok(())
    }

    fn sign_releases(&mut self, releases: Releases) -> Result<Released, EngineError> {
        let releases = match releases {
            Ok(releases) if !releases.is_empty() => releases.into_iter(),
            other => return Ok(other.map(|_| false)),
        };
        let ask = |one| Ask::Command(Command::Release(Box::new(one)), oneshot::channel().0);
        let before = self.engine.replica().release_ids();
        // Pruning alone may still succeed on a full disk, and make space for the release.
        self.turn(releases.map(ask).collect())?;
        let is_stored = self.engine.replica().release_ids() != before;
        Ok(if is_stored { Ok(true) } else { Err(ReleaseObstacle::NotStored) })
    }

    /// Forgets released sets, and returns whether that succeeded. Sessions restart, because peers
    /// still count on those sets.
    pub(super) fn discard(
        &mut self,
        Discard { sets, blocks }: Discard,
    ) -> Result<bool, EngineError> {
        let _reserve = self.journal.store().borrow_reserve();
        for sets in sets.chunks(DISCARD_SETS_MAX) {
            let discard = Box::new(Discard { sets: sets.to_vec(), blocks: blocks.clone() });
            let (reply, mut done) = oneshot::channel();
            self.turn(vec![Ask::Command(Command::Discard(discard), reply)])?;
            if !matches!(done.try_recv(), Ok(Ok(_))) {
                return Ok(false);
            }
        }
        for device in Vec::from_iter(self.peers.keys().copied().filter(|_| !sets.is_empty())) {
            self.hang_up(device, CloseReason::Anew);
        }
        Ok(true)
    }

    fn sweep(&mut self, sweep: &Sweep) -> Result<PruneOutcome, EngineError> {
        let plan = self.engine.plan_discard(&*self.index, &self.journal, sweep)?;
        // A rewrite may use more of a full disk's reserve than a discard record.
        if self.discard(plan.discard)? && !plan.needs_rewrite {
            return Ok(PruneOutcome::Needed(PruneObstacle::Nothing));
        }
        let generation = self.engine.replica().control().committed_state().generation();
        let is_obsolete = &order::needless(&*self.index, generation)?;
        let hooks = PruneHooks { is_obsolete, ..PruneHooks::default() };
        match self.engine.collect(&*self.index, &self.journal, sweep, hooks)? {
            Some(rewritten) => self.reopen_after(rewritten),
            None => Ok(PruneOutcome::Needed(PruneObstacle::Nothing)),
        }
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Replica, &Access<'_, '_>) -> T) -> T {
        let mut overlay = Overlay::new(&*self.index);
        read(self.engine.replica(), &Access { index: &mut overlay, blocks: &self.journal })
    }
}
