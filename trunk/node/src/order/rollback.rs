//! Keeps a voter that was restored from a backup from forming a majority with a stale one.
//!
//! Raft assumes that no voter forgets an entry. A restored voter therefore exchanges no Raft
//! messages until it has synced with all other devices, and so knows the newest certificate. It
//! then talks only to that certificate's signers, whose logs are complete, until its own is too.

use crate::identity::Identity;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_log::ChainPosition;
use rhizome_replica::{Access, OrderCommand, Replica};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

/// The note that marks an identity's folder as restored, until its Raft log has caught up.
pub const RESTORED_NOTE: &str = "rolled-back";

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Restricts a voter's Raft traffic. Empty unless the voter was restored.
#[derive(Default)]
pub(super) struct Rollback(Mutex<Option<Restriction>>);

struct Restriction {
    peers: Peers,
    /// The newest position that this voter's own Raft log is known to contain.
    committed: Option<ChainPosition>,
}

enum Peers {
    None,
    Signers(Vec<DeviceId>),
    /// This generation has certified nothing that could be lost.
    All,
}

impl Rollback {
    /// Applies the restriction if the folder has the note. Call it before starting a group.
    pub(super) fn check(identity: &Arc<Identity>) {
        let mut restriction = identity.order.rollback.lock();
        if restriction.is_none() && identity.home.dir().join(RESTORED_NOTE).exists() {
            *restriction = Some(Restriction { peers: Peers::None, committed: None });
            identity.tasks().spawn(lift(Arc::downgrade(identity)));
        }
    }

    pub(super) fn allows(&self, peer: &DeviceId) -> bool {
        self.lock().as_ref().is_none_or(|restriction| match &restriction.peers {
            Peers::None => false,
            Peers::Signers(signers) => signers.contains(peer),
            Peers::All => true,
        })
    }

    pub(super) fn committed(&self, position: ChainPosition) {
        if let Some(restriction) = &mut *self.lock() {
            restriction.committed = Some(position);
        }
    }

    /// Returns whether the restriction has ended.
    fn update(&self, end: ChainPosition, peers: Peers) -> bool {
        let mut restriction = self.lock();
        let committed = restriction.as_ref().and_then(|it| it.committed);
        let has_caught_up = committed.is_some_and(|at| at.g == end.g && at.i >= end.i);
        *restriction = (!has_caught_up).then_some(Restriction { peers, committed });
        has_caught_up
    }

    fn lock(&self) -> MutexGuard<'_, Option<Restriction>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn lift(identity: Weak<Identity>) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let Some(identity) = identity.upgrade() else { return };
        let Ok(newest) = identity.handle.look(newest_certified).await else { return };
        if newest.is_some_and(|(end, peers)| identity.order.rollback.update(end, peers)) {
            return block_in_place(|| identity.home.remove_note(RESTORED_NOTE));
        }
    }
}

/// The end of the order and the voters that hold it, once all other devices were consulted.
fn newest_certified(replica: &Replica, access: &Access<'_, '_>) -> Option<(ChainPosition, Peers)> {
    if replica.missing_tail_row().is_some() {
        return None;
    }
    let end = replica.status().end;
    let Some(OrderCommand::Run { base, .. }) = replica.group().or_else(|| replica.parting()) else {
        return None;
    };
    if end.i <= base.i {
        return Some((end, Peers::All));
    }
    let certificate = replica.certificate_at(access, end.i).ok()??;
    Some((end, Peers::Signers(certificate.acks.iter().map(|ack| ack.0).collect())))
}
