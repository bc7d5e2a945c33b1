//! One identity's membership in one space, with the state that only a pod has.

use crate::folder_lock::FolderLock;
use crate::platform::{into_identity, platform};
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::space::{self, Slot};
use rhizome_identity::IdentityId;
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use rhizome_replica::Replica;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::time::timeout;

type State = (Arc<Slot>, Arc<FolderLock>);

/// The state in memory, by identity and space.
#[derive(Default)]
pub(crate) struct Slots(Mutex<BTreeMap<[IdentityId; 2], State>>);

impl Slots {
    pub(crate) fn get(&self, identity: IdentityId, space: IdentityId) -> State {
        self.lock().entry([identity, space]).or_default().clone()
    }

    /// Wakes the tasks of an identity or a space.
    pub(crate) fn wake(&self, id: IdentityId) {
        let slots = self.lock();
        slots.iter().filter(|(key, _)| key.contains(&id)).for_each(|(_, (slot, _))| slot.wake());
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<[IdentityId; 2], State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Extends [`space::Membership`] with the space's folder and with recovery.
pub(crate) struct Membership {
    pub(crate) node: Node,
    pub(crate) identity: Arc<Identity>,
    pub(crate) folder: Arc<FolderLock>,
    shared: space::Membership,
}

impl Deref for Membership {
    type Target = space::Membership;

    fn deref(&self) -> &Self::Target {
        &self.shared
    }
}

impl Membership {
    pub(crate) fn new(node: &Node, identity: &Arc<Identity>, space: IdentityId) -> Self {
        Self::of(node, identity, space::Membership::new(platform(node, identity), space))
    }

    pub(crate) fn of(node: &Node, identity: &Arc<Identity>, shared: space::Membership) -> Self {
        let folder = node.state::<Slots>().get(identity.id(), shared.id()).1;
        Self { node: node.clone(), identity: Arc::clone(identity), folder, shared }
    }

    /// The replica, or why this device has none.
    pub(crate) fn ready(&self) -> Result<Arc<Identity>, ApiError> {
        self.replica()?.ok_or_else(|| self.not_ready())
    }

    /// Like [`Self::ready`], but a new device waits briefly for its enrollment.
    pub(crate) async fn when_ready(&self) -> Result<Arc<Identity>, ApiError> {
        self.when_opened().await.map(into_identity)
    }
}

/// Waits up to [`Timing::lost_voter`] for a condition, and returns whether it holds.
pub(crate) async fn soon(
    space: &Identity,
    done: impl Fn(&Replica) -> bool + Send + 'static,
) -> bool {
    matches!(timeout(Timing::get().lost_voter, space.handle.until(done)).await, Ok(Ok(())))
}

/// Waits until the voter has confirmed all control records, the last of which is `change`.
pub(crate) async fn confirmation(space: &Identity, change: &str) -> Result<(), ApiError> {
    if soon(space, space::is_confirmed).await {
        return Ok(());
    }
    let message = format!("{change} is saved, but not confirmed yet");
    Err(ApiError::new(Problem::NOT_CONFIRMED, message).hint("rhizome status"))
}
