//! The background tasks that keep this device in the identity's spaces.

use crate::folder::{Claim, take};
use crate::keyring;
use crate::membership::{Membership, command, person, soon};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_identity::{DeviceKeys, Role};
use rhizome_node::api_error::with_causes;
use rhizome_node::{Identity, Node};
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_space::keyring::Entry;
use rhizome_space::{Device, Intent, Person, Step, plan};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Minimum time between two reads of the keyring while the identity is being written.
const KEYRING_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum time between starting two spaces.
const START_INTERVAL: Duration = Duration::from_millis(100);

const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// How often a healthy membership is checked, for example to reopen it after a disk failure.
const IDLE_INTERVAL: Duration = Duration::from_secs(600);

/// More steps than enrolling, registering and rekeying take together.
const STEPS_MAX: usize = 8;

/// After this time, a join that the voter does not know is no longer in progress on any device.
const PENDING_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Starts and wakes a task for each entry of the keyring, until the identity closes.
pub(crate) async fn follow_keyring(node: Node, identity: Arc<Identity>) {
    let following = async {
        crate::restore::until_restored(&identity).await;
        let (mut pulse, mut started) = (identity.handle.pulse(), BTreeSet::new());
        let mut seen: Option<Arc<[Entry]>> = None;
        loop {
            drop(crate::binding::refresh(&node, &identity));
            let current = keyring::read(&node, &identity).ok();
            if let Some(entries) = current.filter(|entries| seen.as_ref() != Some(entries)) {
                let before = seen.replace(Arc::clone(&entries)).unwrap_or_default();
                let changed: Vec<_> = entries.iter().filter(|it| !before.contains(it)).collect();
                for entry in changed {
                    let membership = Membership::new(&node, &identity, entry.space());
                    match started.insert(membership.space) {
                        true => start(membership).await,
                        false => membership.slot.wake.notify_one(),
                    }
                }
                if let Err(error) = restore_entries(&node, &identity).await {
                    tracing::warn!(%error, "cannot restore a keyring entry");
                }
            }
            sleep(KEYRING_INTERVAL).await;
            let _ = pulse.changed().await;
        }
    };
    let _: Result<(), _> = identity.handle.while_open(following).await;
}

/// Puts back the entries of spaces on this disk: a crash or a stolen device may have lost them.
async fn restore_entries(node: &Node, identity: &Identity) -> Result<(), ApiError> {
    for home in node.home().spaces()? {
        let (entries, folder) = (keyring::cached(node, identity)?, home.folder_name());
        if !entries.iter().any(|entry| entry.id().ends_with(&folder))
            && let Some(claim) = Claim::read(&home)
            && claim.identity == identity.id().to_string()
        {
            keyring::write(node, identity, claim.entry.save(None)?).await?;
        }
    }
    Ok(())
}

/// Starts a task and gives it time to open its space. Opening all at once would take a thread each.
async fn start(membership: Membership) {
    let mut attempts = membership.slot.failure.subscribe();
    membership.node.tasks().spawn(maintain(membership));
    let _ = timeout(START_INTERVAL, attempts.changed()).await;
}

async fn maintain(membership: Membership) {
    let slot = &membership.slot;
    let maintaining = async {
        let mut retry = RETRY_MIN;
        loop {
            // Boxed, so that an idle task does not keep the memory of a whole enrollment.
            let outcome = Box::pin(membership.reconcile(&mut *slot.turn.lock().await)).await;
            let outcome = outcome.and(Box::pin(membership.follow_voter()).await);
            let pause = if outcome.is_ok() { IDLE_INTERVAL } else { retry };
            retry = if outcome.is_ok() { RETRY_MIN } else { (retry * 2).min(RETRY_MAX) };
            let _ = timeout(pause, slot.wake.notified()).await;
        }
    };
    let _: Result<(), _> = membership.identity.handle.while_open(maintaining).await;
}

impl Membership {
    /// Performs all due steps and records the outcome. `candidate` is the slot's locked `turn`.
    pub(crate) async fn reconcile(
        &self,
        candidate: &mut Option<DeviceKeys>,
    ) -> Result<(), ApiError> {
        let outcome = self.run_steps(candidate).await;
        let failure = outcome.as_ref().err().map(with_causes);
        self.slot.is_installing.store(false, Ordering::Relaxed);
        if self.slot.failure.send_replace(failure.clone()) != failure && failure.is_some() {
            tracing::warn!(space = %self.space, failure, "cannot update a space");
        }
        outcome
    }

    async fn run_steps(&self, candidate: &mut Option<DeviceKeys>) -> Result<(), ApiError> {
        self.discard_unfinished_restore()?;
        for _ in 0..STEPS_MAX {
            let entry = self.find_entry()?.filter(|_| !self.identity.handle.has_moved());
            let Some(entry) = entry else { return Ok(()) };
            if entry.left {
                return self.retire().await;
            }
            self.promote_copy().await?;
            let person = person(&self.identity).await?;
            match self.next_step(person.clone(), entry.clone()).await? {
                None => return self.tidy(&person, &entry).await,
                Some(Step::Save(changed)) => self.save(&changed, Some(&entry)).await?,
                Some(Step::Rekey(rekey)) => {
                    self.rekey(rekey.0, rekey.1).await.map_err(|error| {
                        let message =
                            format!("removed devices still have access: {}", error.message);
                        ApiError { message, ..error }
                    })?;
                }
                Some(Step::Enroll { new_keys }) => {
                    let random = || DeviceKeys::from_bytes(&clock::random());
                    let keys = match new_keys {
                        true => candidate.get_or_insert_with(random).clone(),
                        false => self.home().keys()?.device,
                    };
                    let enrolled = self.enroll(&entry, Device { keys, kind: person.kind }).await;
                    // A precondition fails if these keys were enrolled and have been cut off since.
                    if enrolled.as_ref().err().is_none_or(|it| it.id == Problem::PRECONDITION.id) {
                        *candidate = None;
                    }
                    enrolled?;
                }
            }
        }
        Err(ApiError::new(Problem::ABORTED, "the space's membership keeps changing"))
    }

    async fn next_step(&self, person: Person, entry: Entry) -> Result<Option<Step>, ApiError> {
        let Some(space) = self.replica()? else {
            return Ok(plan(&person, &entry, None, clock::tick()));
        };
        let step = space.handle.look(move |it, _| {
            plan(&person, &entry, Some((it.control().state(), it.device())), clock::tick())
        });
        Ok(step.await?)
    }

    pub(crate) async fn enroll(&self, entry: &Entry, device: Device) -> Result<(), ApiError> {
        for key in entry.keys() {
            match self.petition(&key, &Intent::Enroll(device.clone())).await {
                Err(error) if error.id == Problem::NOT_PERMITTED.id => {}
                Err(error) if error.id == Problem::PRECONDITION.id => {
                    // The voter's log may show that these keys were removed while stranded.
                    if let Some(space) = self.replica()? {
                        take(&space, &self.petition(&key, &Intent::Read).await?).await?;
                    }
                    return Err(error);
                }
                Err(error) => return Err(error),
                Ok(log) => {
                    self.slot.is_installing.store(true, Ordering::Relaxed);
                    let space = self.install(entry, &log, &device.keys).await?;
                    soon(&space, Replica::is_current).await;
                    return Ok(());
                }
            }
        }
        if entry.is_pending() && clock::now_ms().abs_diff(entry.created_ms) > PENDING_MS_MAX {
            return keyring::write(&self.node, &self.identity, entry.delete()?).await.map(drop);
        }
        let message = "the space refused this device: you were removed, or your key was replaced; \
                       if its owner restored an older copy, join again with a new link";
        Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome space rescue SPACE"))
    }

    /// Submits a rekey. An owner records it on this device, because the voter may be the lost one.
    pub(crate) async fn rekey(
        &self,
        credential: DeviceKeys,
        intent: Intent,
    ) -> Result<(), ApiError> {
        if let Some(space) = self.replica()? {
            let (credential, intent) = (credential.clone(), intent.clone());
            let signed = space.handle.look(move |replica, _| {
                let state = replica.control().state();
                let is_owner = state.role_of(&replica.device()) == Some(Role::Owner);
                is_owner.then(|| intent.sign(state, &credential, clock::tick()))
            });
            if let Some(request) = signed.await?.transpose()? {
                return command(&space, Command::Space(SpaceCommand::Submit(request.into()))).await;
            }
        }
        let log = self.petition(&credential, &intent).await?;
        match self.replica()? {
            Some(space) => take(&space, &log).await,
            None => Ok(()),
        }
    }

    /// Upkeep of an enrolled device: the rescue key, the cloud peer and the voter's addresses.
    async fn tidy(&self, person: &Person, entry: &Entry) -> Result<(), ApiError> {
        let space = self.ready()?;
        self.cancel_retirement();
        crate::reupload::sign_again(&space).await?;
        self.add_addresses(&space, entry)?;
        self.record_role(&space, entry).await?;
        crate::stranded::carry_lost_epoch(&space, entry).await?;
        if !entry.is_rescuable(person) {
            self.rewrap_rescue_key(person, entry).await?;
        }
        rhizome_node::order::voters::look_again(&space).await;
        let is_voter = self.voter(&space).await?.0 == space.handle.device();
        if entry.sponsor && is_voter && !person.hosts.is_empty() {
            self.sponsor(person, &space).await?;
        }
        let (voter, addresses) = self.voter(&space).await?;
        if voter == space.handle.device() || space.link(&voter).is_some() {
            self.update(|entry| entry.note_voter(voter, &addresses)).await?;
        }
        Ok(())
    }

    /// After a device brought the space into another identity. The earlier kit is still on that
    /// device, unless the user has written it down.
    async fn rewrap_rescue_key(&self, person: &Person, entry: &Entry) -> Result<(), ApiError> {
        let homes = self.node.home().identities()?;
        if let Some(key) = homes.iter().find_map(|home| entry.rescue_key(&home.kit().ok()??)) {
            self.update(|entry| entry.wrap_rescue(person, &key, &clock::random())).await?;
            self.claim(&self.entry()?)?;
        }
        Ok(())
    }
}
