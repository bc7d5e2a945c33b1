//! One identity's membership in one space, and its state in memory.

use crate::keyring;
use rhizome_api::space::{SpaceInfo, SpaceState};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_home::{addresses_of, clock};
use rhizome_identity::{DeviceId, DeviceKeys, IdentityId};
use rhizome_node::api_error::with_causes;
use rhizome_node::{AskError, Identity, Node};
use rhizome_replica::{Command, CommandError, Replica};
use rhizome_space::keyring::Entry;
use rhizome_space::{Person, describe, error};
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// How long a request waits for other devices before it continues without them.
pub(crate) const SYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a new key may take to reach a second device before it is used.
const COPY_TIMEOUT: Duration = Duration::from_secs(2);

const EARLIER_KIT: &str = "only the recovery kit of this device's earlier identity can rescue this \
                           membership; switch to the current kit with: rhizome space rescue";

/// The slots by identity and space.
#[derive(Default)]
pub(crate) struct Slots(Mutex<BTreeMap<[IdentityId; 2], Arc<Slot>>>);

impl Slots {
    /// Wakes the tasks of an identity or a space.
    pub(crate) fn wake(&self, id: IdentityId) {
        let slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        slots
            .iter()
            .filter(|(key, _)| key.contains(&id))
            .for_each(|(_, one)| one.wake.notify_one());
    }
}

#[derive(Default)]
pub(crate) struct Slot {
    /// Held while the membership changes. Keeps the keys of an unfinished enrollment, so that
    /// retries do not add a device each.
    pub(crate) turn: tokio::sync::Mutex<Option<DeviceKeys>>,
    /// The open replica. Locked while the folder is opened, replaced or deleted.
    pub(crate) replica: Mutex<Weak<Identity>>,
    /// Whether a replica exists but has yet to receive its documents.
    pub(crate) is_installing: AtomicBool,
    pub(crate) wake: Notify,
    /// Why the last reconciliation failed. Updated after each one.
    pub(crate) failure: watch::Sender<Option<String>>,
}

#[derive(Clone)]
pub(crate) struct Membership {
    pub(crate) node: Node,
    pub(crate) identity: Arc<Identity>,
    pub(crate) space: IdentityId,
    pub(crate) slot: Arc<Slot>,
}

impl Membership {
    pub(crate) fn new(node: &Node, identity: &Arc<Identity>, space: IdentityId) -> Self {
        let mut slots = node.state::<Slots>().0.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = Arc::clone(slots.entry([identity.id(), space]).or_default());
        Self { node: node.clone(), identity: Arc::clone(identity), space, slot }
    }

    pub(crate) fn find_entry(&self) -> Result<Option<Entry>, ApiError> {
        let entries = keyring::cached(&self.node, &self.identity)?;
        let id = self.space.to_string();
        Ok(entries.iter().find(|entry| entry.id() == id).cloned())
    }

    pub(crate) fn entry(&self) -> Result<Entry, ApiError> {
        let gone = || ApiError::new(Problem::UNKNOWN_NAME, "the space is not in the keyring");
        self.find_entry()?.ok_or_else(gone)
    }

    /// Stores the difference between two versions of the entry.
    pub(crate) async fn save(&self, entry: &Entry, before: Option<&Entry>) -> Result<(), ApiError> {
        if before == Some(entry) {
            return Ok(());
        }
        let done = keyring::write(&self.node, &self.identity, entry.save(before)?).await?;
        if !self.identity.links().is_empty() {
            // Best effort: a rekey must not wait for devices that are offline.
            let _ = self.identity.reached(&done, Durability::Copied, COPY_TIMEOUT).await;
        }
        Ok(())
    }

    pub(crate) async fn update(&self, change: impl FnOnce(&mut Entry)) -> Result<(), ApiError> {
        let before = self.entry()?;
        let mut entry = before.clone();
        change(&mut entry);
        self.save(&entry, Some(&before)).await
    }

    pub(crate) async fn describe(&self) -> Result<SpaceInfo, ApiError> {
        let entry = self.entry()?;
        let mut info = self.describe_replica(entry.clone()).await.unwrap_or_else(|error| {
            let (state, warnings) = (SpaceState::Unavailable, vec![with_causes(&error)]);
            SpaceInfo { state, warnings, ..describe(&entry, None, 0) }
        });
        let failure = self.slot.failure.borrow().clone();
        info.warnings.extend(failure.filter(|_| info.state != SpaceState::Unavailable));
        if person(&self.identity).await.is_ok_and(|person| !entry.is_rescuable(&person)) {
            info.warnings.push(EARLIER_KIT.to_owned());
        }
        Ok(info)
    }

    async fn describe_replica(&self, entry: Entry) -> Result<SpaceInfo, ApiError> {
        let Some(space) = self.replica()? else { return Ok(describe(&entry, None, 0)) };
        let info = space.handle.look(move |it, _| describe(&entry, Some(it), clock::now_ms()));
        let mut info = info.await?;
        info.connected = !space.links().is_empty();
        let advice = self.advice(&space).await?.into_iter();
        info.warnings
            .extend(advice.map(|it| format!("{} ({})", it.detail, it.action.unwrap_or_default())));
        Ok(info)
    }

    /// The voter of the space and its addresses.
    pub(crate) async fn voter(
        &self,
        space: &Identity,
    ) -> Result<(DeviceId, Vec<String>), ApiError> {
        let voter = space.handle.look(|it, _| it.control().state().voters().first().copied());
        Ok(match voter.await?.filter(|voter| *voter != space.handle.device()) {
            Some(voter) => (voter, addresses_of(&space.home.meta()?, &voter)),
            None => (space.handle.device(), self.node.told_addresses()),
        })
    }
}

/// Reads the identity. Fails if this device was removed from it.
pub(crate) async fn person(identity: &Identity) -> Result<Person, ApiError> {
    let read = identity.handle.look(|it, _| Person::of(it.control().state(), it.keys().signing()));
    read.await?.ok_or_else(|| error::command(&CommandError::Removed))
}

/// Runs a command on this device's replica of a space.
pub(crate) async fn command(space: &Identity, command: Command) -> Result<(), ApiError> {
    match space.handle.command(command).await {
        Ok(_) => Ok(()),
        Err(AskError::Refused(refusal)) => Err(error::command(&refusal)),
        Err(other) => Err(other.into()),
    }
}

/// Waits up to [`SYNC_TIMEOUT`] for a condition, and returns whether it holds.
pub(crate) async fn soon(
    space: &Identity,
    done: impl Fn(&Replica) -> bool + Send + 'static,
) -> bool {
    matches!(timeout(SYNC_TIMEOUT, space.handle.until(done)).await, Ok(Ok(())))
}

/// Waits until the voter has confirmed all control records, the last of which is `change`.
pub(crate) async fn confirmation(space: &Identity, change: &str) -> Result<(), ApiError> {
    if soon(space, is_confirmed).await {
        return Ok(());
    }
    let message = format!("{change} is saved, but not confirmed yet");
    Err(ApiError::new(Problem::NOT_CONFIRMED, message).hint("rhizome status"))
}

/// Whether the voter has confirmed all control records.
pub(crate) fn is_confirmed(replica: &Replica) -> bool {
    replica.control().head() == replica.control().committed_head()
}
