//! One identity's membership in one space: its keyring entry and its replica.

use super::{Freshness, Slot, SpacePlatform};
use crate::Platform;
use crate::write::{self, Wait};
use rhizome_api::space::{SpaceInfo, SpaceState};
use rhizome_api::{ApiError, Durability, Problem, word};
use rhizome_doc::{Batch, Mutation};
use rhizome_identity::{ControlLog, DeviceId, DeviceKeys, IdentityId};
use rhizome_replica::{Command, CommandError, Replica};
use rhizome_request::api_error::with_causes;
use rhizome_space::keyring::{Entry, find};
use rhizome_space::{KEYRING_APP, Person, derive_keys, describe, error};
use std::sync::Arc;
use std::time::Duration;

/// How long a new key may take to reach a second device before it is used.
const COPY_TIMEOUT: Duration = Duration::from_secs(2);

const EARLIER_KIT: &str = "only the recovery kit of this device's earlier identity can rescue this \
                           membership; switch to the current kit with: rhizome space rescue";

/// A membership, which the identity need not have yet.
///
/// Unless stated otherwise, its methods fail if the keyring lacks the space, or if the keyring or
/// the replica cannot be read or written.
#[derive(Clone)]
pub struct Membership {
    platform: Arc<dyn SpacePlatform>,
    space: IdentityId,
    slot: Arc<Slot>,
}

impl Membership {
    /// The membership of the platform's identity in `space`.
    #[must_use]
    pub fn new(platform: Arc<dyn SpacePlatform>, space: IdentityId) -> Self {
        Self { slot: platform.slot(space), platform, space }
    }

    /// The id of the space.
    #[must_use]
    pub const fn id(&self) -> IdentityId {
        self.space
    }

    /// The platform of the member's identity.
    #[must_use]
    pub fn platform(&self) -> &dyn SpacePlatform {
        &*self.platform
    }

    /// The state in memory.
    #[must_use]
    pub fn slot(&self) -> &Slot {
        &self.slot
    }

    /// The keyring entry, if there is one.
    pub fn find_entry(&self) -> Result<Option<Entry>, ApiError> {
        let (entries, id) = (self.platform.entries(Freshness::Cached)?, self.space.to_string());
        Ok(entries.iter().find(|entry| entry.id() == id).cloned())
    }

    /// The keyring entry.
    pub fn entry(&self) -> Result<Entry, ApiError> {
        let gone = || ApiError::new(Problem::UNKNOWN_NAME, "the space is not in the keyring");
        self.find_entry()?.ok_or_else(gone)
    }

    /// The space as a command-line argument: its name if that selects it, or else its id.
    pub fn argument(&self) -> Result<String, ApiError> {
        let (entry, all) = (self.entry()?, self.platform.entries(Freshness::Cached)?);
        let candidates = all.iter().filter(|it| it.is_listed() || entry.left);
        let is_usable = find(candidates, &entry.name).is_ok_and(|it| it.id() == entry.id())
            && !entry.name.starts_with('-');
        Ok(if is_usable { word(&entry.name).into_owned() } else { entry.id().to_owned() })
    }

    /// Stores the difference between two versions of the entry.
    pub async fn save(&self, entry: &Entry, before: Option<&Entry>) -> Result<(), ApiError> {
        if before == Some(entry) {
            return Ok(());
        }
        let identity = &*self.platform.identity();
        let done = self.platform.write_keyring(vec![entry.save(before)?]).await?;
        if !self.platform.connected(identity).is_empty() {
            // Best effort: a rekey must not wait for devices that are offline.
            let wait = Wait { level: Durability::Copied, limit: COPY_TIMEOUT };
            let _ = identity.replicated((done.log, done.seq), wait).await;
        }
        Ok(())
    }

    /// Changes the entry.
    pub async fn update(&self, change: &(dyn Fn(&mut Entry) + Sync)) -> Result<(), ApiError> {
        let before = self.entry()?;
        let mut entry = before.clone();
        change(&mut entry);
        self.save(&entry, Some(&before)).await
    }

    /// Deletes an entry from the keyring.
    pub async fn delete(&self, entry: &Entry) -> Result<(), ApiError> {
        self.platform.write_keyring(vec![entry.delete()?]).await.map(drop)
    }

    /// The replica, or why this device has none.
    pub async fn opened(&self) -> Result<Arc<dyn Platform>, ApiError> {
        self.open().await?.ok_or_else(|| self.not_ready())
    }

    /// Like [`Self::opened`], but a new device waits briefly for its enrollment.
    pub async fn when_opened(&self) -> Result<Arc<dyn Platform>, ApiError> {
        let attempt = self.slot.next_attempt();
        if !self.slot.is_installing()
            && let Some(space) = self.open().await?
        {
            return Ok(space);
        }
        self.slot.wake();
        let (identity, limit) = (self.platform.identity(), self.platform.profile().sync_timeout);
        identity.timeout(limit, attempt).await;
        self.opened().await
    }

    /// The error for a space that has no replica on this device.
    #[must_use]
    pub fn not_ready(&self) -> ApiError {
        let message = "this device is not enrolled in the space yet";
        let causes = Vec::from_iter(self.slot.failure());
        ApiError { causes, ..ApiError::new(Problem::SPACE_NOT_READY, message) }
            .hint("try again when the space's cloud peer or owner is reachable")
    }

    /// The space as the API shows it. A broken replica is shown as unavailable.
    pub async fn describe(&self) -> Result<SpaceInfo, ApiError> {
        let entry = self.entry()?;
        let mut info = self.describe_replica(entry.clone()).await.unwrap_or_else(|error| {
            let (state, warnings) = (SpaceState::Unavailable, vec![with_causes(&error)]);
            SpaceInfo { state, warnings, ..describe(&entry, None, 0) }
        });
        info.warnings.extend(self.slot.failure().filter(|_| info.state != SpaceState::Unavailable));
        if self.person().await.is_ok_and(|person| !entry.is_rescuable(&person)) {
            info.warnings.push(EARLIER_KIT.to_owned());
        }
        Ok(info)
    }

    /// Tells the replica where the keyring says that voters are.
    pub async fn add_addresses(&self, space: &dyn Platform, entry: &Entry) -> Result<(), ApiError> {
        let (mut voters, connected) = (entry.voters(), self.platform.connected(space));
        voters.retain(|voter, _| *voter != space.device() && !connected.contains(voter));
        self.platform.dial(space, voters).await
    }

    async fn describe_replica(&self, entry: Entry) -> Result<SpaceInfo, ApiError> {
        let Some(space) = self.open().await? else { return Ok(describe(&entry, None, 0)) };
        let now_ms = space.tick().now_ms;
        let mut info = space.look(move |it, _| describe(&entry, Some(it), now_ms)).await?;
        info.connected = !self.platform.connected(&*space).is_empty();
        for it in self.platform.advice(self, &*space).await? {
            info.warnings.push(format!("{} ({})", it.detail, it.action.unwrap_or_default()));
        }
        Ok(info)
    }

    pub(super) fn open(&self) -> crate::Pending<'_, Option<Arc<dyn Platform>>> {
        self.platform.open(self)
    }

    /// Makes this device the one with `keys`, which `log` admits. Existing data is kept.
    pub(super) async fn install(
        &self,
        entry: &Entry,
        log: &ControlLog,
        keys: &DeviceKeys,
    ) -> Result<Arc<dyn Platform>, ApiError> {
        let can_resume = self.platform.profile().is_page && self.open().await?.is_some();
        self.platform.store(self, entry, log.genesis(), keys).await?;
        let space = self.opened().await?;
        self.platform.take(&*space, log).await?;
        if can_resume {
            // The page already has documents, so its requests and listeners do not wait for a sync.
            self.slot.set_installing(false);
            self.slot.record(None);
        }
        // Only now, because a device that dials without its own enrollment record is turned away.
        self.add_addresses(&*space, entry).await?;
        Ok(space)
    }

    /// The voter of the space and its addresses.
    pub async fn voter(&self, space: &dyn Platform) -> Result<(DeviceId, Vec<String>), ApiError> {
        let voter = space.look(|it, _| it.control().state().voters().first().copied()).await?;
        let voter = voter.unwrap_or_else(|| space.device());
        Ok((voter, self.platform.addresses(space, voter).await?))
    }

    pub(super) async fn person(&self) -> Result<Person, ApiError> {
        person(&*self.platform.identity()).await
    }

    /// Runs a command on the space's replica, durably.
    pub(super) async fn run(&self, space: &dyn Platform, order: Command) -> Result<(), ApiError> {
        command(space, order).await?;
        self.platform.flush(space).await
    }
}

impl dyn SpacePlatform + '_ {
    /// Writes a batch, durably on this device.
    pub(super) async fn write(
        &self,
        replica: &dyn Platform,
        app: &str,
        ops: Vec<Mutation>,
    ) -> Result<write::WriteDone, ApiError> {
        let done = write::save(replica, app, &Batch::new(ops)).await?;
        self.flush(replica).await.map(|()| done)
    }

    /// Changes the keyring, durably on this device.
    ///
    /// # Errors
    ///
    /// Fails if the identity refuses the write.
    pub async fn write_keyring(&self, ops: Vec<Mutation>) -> Result<write::WriteDone, ApiError> {
        let done = self.write(&*self.identity(), KEYRING_APP, ops).await?;
        self.entries(Freshness::Current).map(|_| done)
    }

    pub(super) fn new_device_keys(&self) -> DeviceKeys {
        derive_keys(&self.identity().tick().entropy, "device")
    }
}

/// Reads the identity.
///
/// # Errors
///
/// Fails if this device was removed from it.
pub async fn person(identity: &dyn Platform) -> Result<Person, ApiError> {
    let now_ms = identity.tick().now_ms;
    let read = identity.look(move |it, _| {
        let person = Person::of(it.control().state(), it.keys().signing())?;
        Some(person.with_sign_outs(it.control(), now_ms))
    });
    read.await?.ok_or_else(|| error::command(&CommandError::Removed))
}

/// Runs a command on this device's replica of a space.
///
/// # Errors
///
/// Fails if the rules of the space refuse it.
pub async fn command(space: &dyn Platform, command: Command) -> Result<(), ApiError> {
    space.command(command).await?.map(drop).map_err(|refusal| error::command(&refusal))
}

/// Whether the voter has confirmed all control records.
#[must_use]
pub fn is_confirmed(replica: &Replica) -> bool {
    replica.control().head() == replica.control().committed_head()
}
