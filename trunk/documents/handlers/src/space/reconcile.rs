//! The background task that keeps this device enrolled in a space.

use super::Membership;
use super::sync::race;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::{ControlLog, DeviceKeys, Role, SpaceRule};
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_request::api_error::with_causes;
use rhizome_space::keyring::Entry;
use rhizome_space::sign_out::{has_signed_out, other_browsers};
use rhizome_space::{
    Device, Intent, Person, Step, describe, error, is_cut_off, may_be_cut_off, plan, plan_eviction,
};
use std::time::Duration;

const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// How often a healthy membership is checked, for example to reopen it after a disk failure.
const IDLE_INTERVAL: Duration = Duration::from_secs(600);

/// How long a rekey that is not urgent waits for the keyring to be confirmed.
const STORE_TIMEOUT: Duration = Duration::from_secs(1);

/// More steps than enrolling, registering and rekeying take together.
const STEPS_MAX: usize = 8;

/// After this time, a join that the voter does not know is no longer in progress on any device.
const PENDING_MS_MAX: u64 = 24 * 60 * 60 * 1000;

const KEY_NOT_STORED: &str =
    "a device that signed out keeps its access until this device's changes are confirmed";

impl Membership {
    /// Reconciles whenever the slot is woken, and retries after a failure. Never returns.
    pub async fn maintain(&self) {
        let (platform, slot, mut retry) = (self.platform(), self.slot(), RETRY_MIN);
        loop {
            // Boxed, so that an idle task does not keep the memory of a whole enrollment.
            let outcome = Box::pin(self.reconcile(&mut *slot.turn().await)).await;
            let outcome = outcome.and(platform.follow_voter(self).await);
            let pause = if outcome.is_ok() { IDLE_INTERVAL } else { retry };
            retry = if outcome.is_ok() { RETRY_MIN } else { (retry * 2).min(RETRY_MAX) };
            race(Box::pin(slot.woken()), platform.idle(pause)).await;
        }
    }

    /// Performs all due steps and records the outcome. `candidate` is the slot's locked turn.
    pub async fn reconcile(&self, candidate: &mut Option<DeviceKeys>) -> Result<(), ApiError> {
        let outcome = self.run_steps(candidate).await;
        let failure = outcome.as_ref().err().map(with_causes);
        self.slot().set_installing(false);
        if self.slot().record(failure.clone()) != failure && failure.is_some() {
            tracing::warn!(space = %self.id(), failure, "cannot update a space");
        }
        outcome
    }

    async fn run_steps(&self, candidate: &mut Option<DeviceKeys>) -> Result<(), ApiError> {
        let platform = self.platform();
        platform.prepare(self, candidate).await?;
        if platform.profile().is_page {
            self.read_newer_log().await?;
        }
        for _ in 0..STEPS_MAX {
            let entry = self.find_entry()?.filter(|_| !platform.identity().has_moved());
            let Some(entry) = entry else { return Ok(()) };
            if entry.left {
                return self.retire().await;
            }
            platform.promote_copy(self).await?;
            let person = self.person().await?;
            let person = person.with_connections(&platform.connected(&*platform.identity()));
            match self.next_step(person.clone(), entry.clone()).await? {
                None => return self.tidy(&person, &entry).await,
                Some(Step::Save(changed)) => self.save(&changed, Some(&entry)).await?,
                Some(Step::Rekey(rekey)) => {
                    if entry.is_known_to_signed_out(&person, &rekey.0.device_id())
                        && !self.is_keyring_stored().await
                    {
                        self.tidy(&person, &entry).await?;
                        return Err(ApiError::new(Problem::NOT_CONFIRMED, KEY_NOT_STORED));
                    }
                    self.rekey(rekey.0, rekey.1).await.map_err(|error| {
                        let message =
                            format!("removed devices still have access: {}", error.message);
                        ApiError { message, ..error }
                    })?;
                }
                Some(Step::Enroll { new_keys }) => {
                    let keys = match new_keys {
                        true => candidate.get_or_insert_with(|| platform.new_device_keys()).clone(),
                        false => platform.device_keys(&*self.opened().await?)?,
                    };
                    let device = Device { keys, kind: person.kind };
                    let enrolled = self.enroll_candidate(&entry, device, candidate).await;
                    let is_full = enrolled == Err(error::rule(SpaceRule::TooManyDevices));
                    if !(is_full && self.evict(&person, &entry).await?) {
                        enrolled?;
                    }
                }
            }
        }
        Err(ApiError::new(Problem::ABORTED, "the space's membership keeps changing"))
    }

    /// Fetches the control log if the keyring names a voter that the replica does not know. A rekey
    /// on the outdated log would fork it, and a page has no other way to follow the new voter.
    async fn read_newer_log(&self) -> Result<(), ApiError> {
        let Some(entry) = self.find_entry()?.filter(Entry::is_listed) else { return Ok(()) };
        let Some(space) = self.open().await? else { return Ok(()) };
        let voters = entry.voters();
        let is_outdated = space.look(move |it, _| {
            let state = it.control().state();
            state.is_live(&it.device()) && voters.keys().any(|id| state.device(id).is_none())
        });
        if !is_outdated.await? || !self.platform().connected(&*space).is_empty() {
            return Ok(());
        }
        match self.voters_log(&entry).await {
            Some(log) => self.take(&log).await,
            None => Ok(()),
        }
    }

    /// The voter's control log, if the voter is reachable and accepts one of the member's keys.
    async fn voters_log(&self, entry: &Entry) -> Option<ControlLog> {
        for key in entry.keys() {
            match self.petition(&key, &Intent::Read).await {
                Ok(log) => return Some(log),
                Err(error) if error.id == Problem::NOT_PERMITTED.id => {}
                // An unreachable voter must not delay a rekey. The next reconciliation tries again.
                Err(_) => break,
            }
        }
        None
    }

    async fn next_step(&self, person: Person, entry: Entry) -> Result<Option<Step>, ApiError> {
        let (space, tick) = (self.open().await?, self.platform().identity().tick());
        let Some(space) = space else { return Ok(plan(&person, &entry, None, tick)) };
        if space.look(|it, _| may_be_cut_off(it.control(), &it.device())).await?
            && let Some(log) = self.voters_log(&entry).await
            && is_cut_off(log.state(), &space.device())
        {
            return Ok(Some(Step::Enroll { new_keys: true }));
        }
        let step = space.look(move |it, _| {
            plan(&person, &entry, Some((it.control().state(), it.device())), tick)
        });
        step.await
    }

    /// Like [`Self::enroll`], and clears `candidate` unless a retry must use the same keys.
    ///
    /// # Errors
    ///
    /// Fails if the voter is unreachable or refuses, or the replica cannot be installed.
    pub async fn enroll_candidate(
        &self,
        entry: &Entry,
        device: Device,
        candidate: &mut Option<DeviceKeys>,
    ) -> Result<(), ApiError> {
        let enrolled = self.enroll(entry, device).await;
        // A precondition fails if these keys were enrolled and have been cut off since.
        if enrolled.as_ref().err().is_none_or(|it| it.id == Problem::PRECONDITION.id) {
            *candidate = None;
        }
        enrolled
    }

    /// Has the voter admit `device`, installs its replica, and waits briefly for the documents.
    pub async fn enroll(&self, entry: &Entry, device: Device) -> Result<(), ApiError> {
        for key in entry.keys() {
            match self.petition(&key, &Intent::Enroll(device.clone())).await {
                Err(error) if error.id == Problem::NOT_PERMITTED.id => {}
                Err(error) if error.id == Problem::PRECONDITION.id => {
                    // The voter's log may show that these keys were removed while stranded.
                    if self.open().await?.is_some() {
                        self.take(&self.petition(&key, &Intent::Read).await?).await?;
                    }
                    return Err(error);
                }
                Err(error) => return Err(error),
                Ok(log) => {
                    self.slot().set_installing(true);
                    let space = self.install(entry, &log, &device.keys).await?;
                    self.soon(&*space, Replica::is_current).await;
                    return Ok(());
                }
            }
        }
        let now_ms = self.platform().identity().tick().now_ms;
        if entry.is_pending() && now_ms.abs_diff(entry.created_ms) > PENDING_MS_MAX {
            return self.delete(entry).await;
        }
        let message = "the space refused this device: you were removed, or your key was replaced; \
                       if its owner restored an older copy, join again with a new link";
        Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome space rescue SPACE"))
    }

    /// Makes room for this device by cutting off one that signed out or is idle. Returns whether
    /// there was one. A browser that was erased offline has told no device.
    async fn evict(&self, person: &Person, entry: &Entry) -> Result<bool, ApiError> {
        let identity = &*self.platform().identity();
        // An outdated keyring lacks the newest devices, which the rekey would cut off too.
        if !self.soon(identity, Replica::is_current).await {
            return Ok(false);
        }
        if self.entry()? != *entry {
            return Ok(true);
        }
        let (mut idle, mut absent) = (Vec::new(), Vec::new());
        for (device, is_connected) in identity.look(|it, _| other_browsers(it)).await? {
            if has_signed_out(identity.index(), &device) {
                idle.push(device);
            } else if !is_connected {
                absent.push(device);
            }
        }
        idle.append(&mut absent);
        for key in entry.keys() {
            let log = match self.petition(&key, &Intent::Read).await {
                Err(error) if error.id == Problem::NOT_PERMITTED.id => continue,
                log => log?,
            };
            let (space, now_ms) = (log.state().space(), identity.tick().now_ms);
            let plan = space.and_then(|space| plan_eviction(person, entry, space, &idle, now_ms));
            let Some((changed, rekey)) = plan else { break };
            self.save(&changed, Some(entry)).await?;
            if !self.is_keyring_stored().await {
                break;
            }
            return self.petition(&key, &rekey).await.map(|_| true);
        }
        Ok(false)
    }

    /// Waits briefly until the identity's peers have a new member key. A rekey that is not urgent
    /// needs this: a full host refuses the key but not the rekey, and this device may be erased.
    async fn is_keyring_stored(&self) -> bool {
        let identity = &*self.platform().identity();
        identity.timeout(STORE_TIMEOUT, self.soon(identity, Replica::has_settled)).await
            == Some(true)
    }

    /// Submits a rekey. An owner records it on this device, because the voter may be the lost one.
    pub async fn rekey(&self, credential: DeviceKeys, intent: Intent) -> Result<(), ApiError> {
        if let Some(space) = self.open().await? {
            let (credential, intent, tick) = (credential.clone(), intent.clone(), space.tick());
            let signed = space.look(move |replica, _| {
                let state = replica.control().state();
                let is_owner = state.role_of(&replica.device()) == Some(Role::Owner);
                is_owner.then(|| intent.sign(state, &credential, tick))
            });
            if let Some(request) = signed.await?.transpose()? {
                let submit = Command::Space(SpaceCommand::Submit(request.into()));
                return self.run(&*space, submit).await;
            }
        }
        self.take(&self.petition(&credential, &intent).await?).await
    }

    /// Gives the replica, if there is one, the records of a newer control log.
    pub(super) async fn take(&self, log: &ControlLog) -> Result<(), ApiError> {
        let Some(space) = self.open().await? else { return Ok(()) };
        self.platform().take(&*space, log).await
    }

    /// Upkeep of an enrolled device: its role, the cloud peer and the voter's addresses.
    async fn tidy(&self, person: &Person, entry: &Entry) -> Result<(), ApiError> {
        let (platform, space) = (self.platform(), &*self.opened().await?);
        self.cancel_retirement().await?;
        self.add_addresses(space, entry).await?;
        // Copied to the keyring, for devices that lack the replica.
        let member = entry.clone();
        let read = space.look(move |it, _| {
            (describe(&member, Some(it), 0).role, it.control().state().height())
        });
        let (role, height) = read.await?;
        self.update(&|entry| entry.note_role(role, height)).await?;
        platform.upkeep(self, person, entry).await?;
        let is_voter = self.voter(space).await?.0 == space.device();
        if entry.sponsor && is_voter && !person.hosts.is_empty() {
            platform.sponsor(self, person, space).await?;
        }
        let (voter, addresses) = self.voter(space).await?;
        // A restored device finds the space only through the keyring, so any address beats none.
        let is_new = !entry.voters().contains_key(&voter);
        if is_new || voter == space.device() || platform.connected(space).contains(&voter) {
            self.update(&|entry| entry.note_voter(voter, &addresses)).await?;
        }
        Ok(())
    }
}
