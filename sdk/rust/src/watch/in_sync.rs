//! Waiting until all listeners of a database have told the same changes: a barrier in rounds.

use crate::database::Database;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;

impl Database {
    /// Waits until every open watch of this database and its clones has told all that this device
    /// had when this was called, and was asked for its next snapshot: Firestore's
    /// `onSnapshotsInSync`, as something to await before drawing.
    ///
    /// The watches must be polled meanwhile; one that is neither polled nor dropped is waited for.
    /// With the pod of another process, each of them reads its result again.
    pub async fn snapshots_in_sync(&self) {
        let barrier = self.sync_barrier();
        barrier.round.send_modify(|round| *round += 1);
        let round = *barrier.round.borrow();
        let members = barrier.members().clone();
        for mut arrived in members {
            // One that was dropped has nothing more to tell.
            let _ = arrived.wait_for(|arrived| *arrived >= round).await;
        }
    }
}

/// The newest round, and at which each listener has arrived.
#[derive(Default)]
pub(crate) struct SyncBarrier {
    round: watch::Sender<u64>,
    members: Mutex<Vec<watch::Receiver<u64>>>,
}

/// One listener's part in it.
pub(super) struct Member {
    /// A sender, which keeps the channel open: a watch may outlive its database.
    round: watch::Sender<u64>,
    caught_up: u64,
    arrived: watch::Sender<u64>,
}

impl SyncBarrier {
    /// Takes in a listener that has read nothing yet.
    pub(super) fn join(&self) -> Member {
        let mut members = self.members();
        let caught_up = *self.round.borrow();
        let (arrived, heard) = watch::channel(caught_up);
        members.retain(|member| member.has_changed().is_ok());
        members.push(heard);
        Member { round: self.round.clone(), caught_up, arrived }
    }

    fn members(&self) -> MutexGuard<'_, Vec<watch::Receiver<u64>>> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Member {
    /// The round for which it has yet to catch up, if there is one.
    pub(super) fn open_round(&self) -> Option<u64> {
        Some(*self.round.borrow()).filter(|round| *round > self.caught_up)
    }

    /// Resolves once there is one.
    pub(super) async fn called(&self) {
        let _ = self.round.subscribe().wait_for(|round| *round > self.caught_up).await;
    }

    /// It has taken all that was there when that round began.
    pub(super) fn caught_up(&mut self, round: Option<u64>) {
        self.caught_up = round.unwrap_or(self.caught_up);
    }

    /// All that it has taken is told.
    pub(super) fn arrive(&self) {
        let now = self.caught_up;
        self.arrived.send_if_modified(|arrived| std::mem::replace(arrived, now) != now);
    }
}
