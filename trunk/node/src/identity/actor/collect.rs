//! Deletes released data. Nothing else runs on the actor meanwhile, so no reference can appear
//! between the scan and the rewrite.

use super::ask::Reply;
use super::{Actor, Ask, PruneOutcome};
use crate::identity::handle::{AskError, Handle};
use crate::order;
use rhizome_engine::{EngineError, PruneHooks, Sweep, release_history};
use rhizome_log::Overlay;
use rhizome_replica::{
    Access, Command, JournalBase, JournalStart, PruneObstacle, ReleaseObstacle, Replica,
};
use tokio::sync::oneshot;

/// A request that may rewrite the journal.
pub enum Collect {
    /// Applies releases.
    Sweep(Box<Sweep>, Reply<PruneOutcome>),
    /// Releases the history before a checkpoint, prunes it, and applies all releases.
    Forget(Reply<Forgotten>),
}

/// The local result of forgetting history, and whether a release was signed.
pub type Forgotten = (PruneOutcome, Result<bool, ReleaseObstacle>);

impl Handle {
    pub(crate) async fn collect(&self, sweep: Sweep) -> Result<PruneOutcome, AskError> {
        let (reply, response) = oneshot::channel();
        self.send(Ask::Collect(Collect::Sweep(Box::new(sweep), reply))).await?;
        response.await.map_err(|_| self.closed())?
    }

    pub(crate) async fn forget_history(&self) -> Result<Forgotten, AskError> {
        let (reply, response) = oneshot::channel();
        self.send(Ask::Collect(Collect::Forget(reply))).await?;
        response.await.map_err(|_| self.closed())?
    }
}

impl Actor {
    pub(super) fn collect(&mut self, request: Collect) -> Result<(), EngineError> {
        match request {
            Collect::Sweep(sweep, reply) => drop(reply.send(Ok(self.sweep(&sweep)?))),
            Collect::Forget(reply) => drop(reply.send(Ok(self.forget_history()?))),
        }
        Ok(())
    }

    fn forget_history(&mut self) -> Result<Forgotten, EngineError> {
        let start = match self.engine.prunable(&*self.index, &self.journal, true)? {
            Ok(start) => Some(start),
            Err(PruneObstacle::Nothing) => None,
            Err(obstacle) => return Ok((PruneOutcome::Needed(obstacle), Ok(false))),
        };
        let released = self.release(start.as_ref())?;
        let due = self.engine.replica().release_ids().into_iter().collect();
        Ok((self.sweep(&Sweep { due, start, checkpoint_bytes_min: 0 })?, released))
    }

    /// Releases the data before `start`, or before the start of an already pruned journal.
    fn release(
        &mut self,
        start: Option<&JournalStart>,
    ) -> Result<Result<bool, ReleaseObstacle>, EngineError> {
        let checkpoint = match start.map(|start| &start.journal_base) {
            Some(JournalBase::Checkpoint(manifest)) => Some(*manifest),
            _ => self.read(Replica::standing)?.and_then(|base| base.manifest),
        };
        let Some(checkpoint) = checkpoint else { return Ok(Ok(false)) };
        let releases = match self.read(|it, access| release_history(it, access, checkpoint))? {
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

    fn sweep(&mut self, sweep: &Sweep) -> Result<PruneOutcome, EngineError> {
        let generation = self.engine.replica().control().committed_state().generation();
        let is_obsolete = &order::needless(&*self.index, generation)?;
        let hooks = PruneHooks { is_obsolete, ..PruneHooks::default() };
        match self.engine.collect(&*self.index, &self.journal, sweep, hooks)? {
            Some(rewritten) => self.reopen_after(rewritten),
            None => Ok(PruneOutcome::Needed(PruneObstacle::Nothing)),
        }
    }

    fn read<T>(&self, read: impl FnOnce(&Replica, &Access<'_, '_>) -> T) -> T {
        let mut overlay = Overlay::new(&*self.index);
        read(self.engine.replica(), &Access { index: &mut overlay, blocks: &self.journal })
    }
}
