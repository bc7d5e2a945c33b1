//! Restores a space from its backup.
//!
//! The backup becomes a read-only copy: a replica that decrypts with the member key, and whose
//! device is not in the control log. The device enrolls when it reaches the voter. An owner can
//! instead enroll it without the voter, and take over.

use crate::access::{lookup, manageable};
use crate::membership::{Membership, soon};
use crate::takeover::take_vote;
use rhizome_api::space::{Role, SpaceInfo};
use rhizome_api::{ApiError, Problem, word};
use rhizome_handlers::space::{command, person};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_home::earlier_keys::BACKUP_KEY_NOTE;
use rhizome_identity::{DeviceKeys, Genesis, IdentityId, SpaceRule};
use rhizome_node::identity::repair;
use rhizome_node::peers::is_live;
use rhizome_node::{Caller, Identity, Node};
use rhizome_replica::{Command, Replica, self_signed_record};
use rhizome_space::{Device, Intent, KEY_UNKNOWN, error};
use std::sync::Arc;
use std::time::Duration;

/// Exists while a backup is being loaded.
const RESTORING_NOTE: &str = "restoring";

/// Exists until the device of a loaded backup is enrolled.
const READ_ONLY_NOTE: &str = "read-only";

const READ_ONLY: &str = "it accepts writes once this device reaches its cloud peer or owner";

/// How often an identity's unfinished restore is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How many polls a refused device waits for a new member key: three seconds.
const KEY_POLLS_MAX: usize = 15;

/// An open backup of a space. `trunk/backups/backup` implements it for a file.
#[async_trait::async_trait]
pub trait SpaceSource: Send + Sync {
    /// The space's genesis.
    fn genesis(&self) -> &Genesis;

    /// The member key that decrypts the backup.
    fn key(&self) -> &DeviceKeys;

    /// Fills the empty replica `space`, which must have [`Self::key`]. Returns the number of
    /// unreadable documents.
    ///
    /// # Errors
    ///
    /// Fails if the backup is damaged or the disk is full.
    async fn load(&mut self, space: &Identity) -> Result<u64, ApiError>;

    /// Adds the attachments and unconfirmed changes that `space` lacks.
    ///
    /// # Errors
    ///
    /// Fails if the changes do not continue the replica's logs, or the disk is full.
    async fn add_to(&mut self, space: &Identity) -> Result<(), ApiError>;

    /// Whether the checkpoint has changes that `space` lacks.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed.
    async fn is_ahead_of(&self, space: &Identity) -> Result<bool, ApiError>;

    /// Decrypts every document.
    ///
    /// # Errors
    ///
    /// Fails if one is unreadable.
    async fn check_documents(&mut self) -> Result<(), ApiError>;
}

/// Restores a space whose voter is unreachable. An owner takes it over, and any other member gets
/// a read-only copy.
///
/// # Errors
///
/// Fails if the backup is damaged, the identity is not a member, or this device is enrolled.
pub async fn restore(caller: &Caller, backup: &mut dyn SpaceSource) -> Result<SpaceInfo, ApiError> {
    let membership = find(caller, backup.genesis().identity_id())?;
    let mut turn = membership.slot().turn().await;
    match membership.reconcile(&mut turn).await {
        _ if membership.replica()?.is_some() && !membership.is_read_only_copy() => {
            let message = "this device already has the space, so the backup was not used";
            return Err(ApiError::new(Problem::EXISTS, message).hint("rhizome space list"));
        }
        Err(error) if error.id == Problem::NOT_PERMITTED.id => return Err(error),
        _ => {}
    }
    membership.load(backup).await?;
    let mut info = membership.describe().await?;
    if info.role != Some(Role::Owner) {
        info.warnings.push(READ_ONLY.to_owned());
        return Ok(info);
    }
    membership.enroll_as_owner().await?;
    take_vote(&*membership.ready()?).await?;
    // A failure to host the space again becomes a warning.
    let _ = membership.reconcile(&mut turn).await;
    membership.describe_moved().await
}

/// The caller's member keys for a space, one of which decrypts its backup.
///
/// # Errors
///
/// Fails if the identity is not a member.
pub fn member_keys(caller: &Caller, space: IdentityId) -> Result<Vec<DeviceKeys>, ApiError> {
    Ok(find(caller, space)?.entry()?.keys())
}

fn find(caller: &Caller, space: IdentityId) -> Result<Membership, ApiError> {
    manageable(caller, &space.to_string())
        .map_err(|error| error.hint("restore the identity first: rhizome backup restore FILE"))
}

/// Reloads the cached keyring and bindings, which nothing follows during a restore.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn refresh(node: &Node, identity: &Identity) -> Result<(), ApiError> {
    crate::keyring::read(node, identity)?;
    crate::binding::refresh(node, identity).map(drop)
}

/// Returns this device's replica. If it has none, it enrolls with the space's voter.
///
/// # Errors
///
/// Fails if the voter is unreachable or refuses. `NOT_CONFIRMED` means that the voter has the
/// space, but cannot enroll a device yet.
pub async fn enroll(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<Arc<Identity>, ApiError> {
    let membership = lookup(node, identity, space)?;
    let mut turn = membership.slot().turn().await;
    membership.discard_unfinished_restore()?;
    if membership.replica()?.is_none() {
        let keys = turn.get_or_insert_with(|| DeviceKeys::from_bytes(&clock::random())).clone();
        let device = Device { keys, kind: person(&**identity).await?.kind };
        let enrolled = membership.enroll_restored(device).await;
        membership.slot().set_installing(false);
        let key = membership.entry()?.keys().into_iter().next();
        if enrolled.as_ref().is_err_and(|error| error.id == Problem::PEER_REFUSED.id)
            && let Some(key) = key
            && membership.petition(&key, &Intent::Read).await.is_ok()
        {
            let message = "its cloud peer or owner has it, and the pod keeps trying to enroll";
            let causes = enrolled.err().map(|error| error.message).into_iter().collect();
            return Err(ApiError { causes, ..ApiError::new(Problem::NOT_CONFIRMED, message) });
        }
        enrolled?;
        *turn = None;
    }
    membership.ready()
}

/// Loads a read-only copy, unless this device has the space. Returns the replica, and the number
/// of unreadable documents.
///
/// # Errors
///
/// Fails if the identity is not a member, the backup is damaged or the disk is full.
pub async fn load_copy(
    node: &Node,
    identity: &Arc<Identity>,
    backup: &mut dyn SpaceSource,
) -> Result<(Arc<Identity>, u64), ApiError> {
    let space = backup.genesis().identity_id().to_string();
    let membership = lookup(node, identity, &space)?;
    let _turn = membership.slot().turn().await;
    let missing = membership.load(backup).await?;
    Ok((membership.ready()?, missing))
}

/// Whether `space` is a completely loaded backup, and this device is not enrolled in it yet.
#[must_use]
pub fn is_loaded_copy(space: &Identity) -> bool {
    // In this order, because a load writes the second note first, and removes it last.
    space.home.note(READ_ONLY_NOTE).is_some() && space.home.note(RESTORING_NOTE).is_none()
}

/// The step that makes a read-only copy writable.
///
/// # Errors
///
/// Fails if the identity is not a member.
pub async fn next_step(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<String, ApiError> {
    let info = lookup(node, identity, space)?.describe().await?;
    let voter = if info.hosted { "its cloud peer" } else { "the device that ordered it" };
    Ok(match info.role {
        Some(Role::Owner) => {
            format!("if {voter} is permanently lost: rhizome space reform {}", word(&info.name))
        }
        _ => READ_ONLY.to_owned(),
    })
}

/// Checks that a new device could enroll after all of the identity's devices are lost.
///
/// # Errors
///
/// Fails with the reason why it could not.
pub async fn probe_enrollment(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<(), ApiError> {
    let membership = lookup(node, identity, space)?;
    let (entry, space) = (membership.entry()?, membership.ready()?);
    let control = space.handle.look(|replica, _| replica.control().clone()).await?;
    let state = control.state();
    if state.voters().iter().any(|voter| state.member_of(voter) == Some(entry.member())) {
        let name = word(&entry.name);
        let hint = format!("rhizome space host {name}, or rhizome backup schedule FOLDER");
        return Err(ApiError::new(Problem::PRECONDITION, "no cloud peer hosts it").hint(hint));
    }
    let member = state.space().and_then(|it| it.member(&entry.member()));
    let key = entry.key(&member.ok_or_else(|| error::rule(SpaceRule::NotMember))?.key.signing);
    let key = key.ok_or_else(|| ApiError::new(Problem::NOT_PERMITTED, KEY_UNKNOWN))?;
    membership.petition(&key, &Intent::Read).await.map(drop)
}

/// Waits for an identity's restore to end. An earlier rekey would cut off the lost device before
/// the backup has delivered its unconfirmed changes.
pub(crate) async fn until_restored(identity: &Identity) {
    while identity.is_half_restored() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Membership {
    /// Whether the replica came from a backup, and this device is not enrolled yet.
    pub(crate) fn is_read_only_copy(&self) -> bool {
        self.home().note(READ_ONLY_NOTE).is_some()
    }

    /// Enrolls the device of a read-only copy without the voter. The caller holds the slot's
    /// `turn`, and takes the vote next.
    pub(crate) async fn enroll_as_owner(&self) -> Result<(), ApiError> {
        if !self.is_read_only_copy() {
            return Ok(());
        }
        let (entry, space) = (self.entry()?, self.ready()?);
        let control = space.handle.look(|replica, _| replica.control().clone()).await?;
        let member = control.state().space().and_then(|it| it.member(&entry.member()));
        let key = member.filter(|it| it.is_owner()).and_then(|it| entry.key(&it.key.signing));
        let key = key.ok_or_else(|| error::rule(SpaceRule::NotOwner))?;
        let (keys, kind) = (space.home.keys()?.device, person(&*self.identity).await?.kind);
        let intent = Intent::Enroll(Device { keys, kind });
        let request = intent.sign(control.state(), &key, clock::tick())?;
        let record = self_signed_record(&control, request, &key, clock::now_ms());
        command(&*space, Command::Take(Box::new(record))).await?;
        self.home().remove_note(READ_ONLY_NOTE);
        Ok(())
    }

    /// Enrolls during an identity's restore. Retiring the lost device makes the member's other
    /// devices replace the key at this very moment, so a refusal waits briefly for the new one.
    async fn enroll_restored(&self, device: Device) -> Result<(), ApiError> {
        let mut tried = self.entry()?;
        let mut outcome = self.enroll(&tried, device.clone()).await;
        for _ in 0..KEY_POLLS_MAX {
            if outcome.as_ref().err().is_none_or(|it| it.id != Problem::NOT_PERMITTED.id) {
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            // No task refreshes the cached keyring before the restore has ended.
            crate::keyring::read(&self.node, &self.identity)?;
            let entry = self.entry()?;
            if entry != tried {
                outcome = self.enroll(&entry, device.clone()).await;
                tried = entry;
            }
        }
        outcome
    }

    /// Ends the read-only state after an enrollment. The backup's unconfirmed changes get time to
    /// be confirmed before a rekey cuts off their author.
    pub(crate) async fn promote_copy(&self) -> Result<(), ApiError> {
        if self.is_read_only_copy()
            && let Some(space) = self.replica()?
            && is_live(&space, space.handle.device()).await
        {
            self.home().remove_note(READ_ONLY_NOTE);
            soon(&space, Replica::all_committed).await;
        }
        Ok(())
    }

    pub(crate) fn discard_unfinished_restore(&self) -> Result<(), ApiError> {
        self.home().note(RESTORING_NOTE).map_or(Ok(()), |_| self.close(true))
    }

    /// Returns the number of unreadable documents. Only a read-only copy is ever replaced, if it is
    /// older or damaged.
    async fn load(&self, backup: &mut dyn SpaceSource) -> Result<u64, ApiError> {
        self.discard_unfinished_restore()?;
        if let Some(space) = self.replica()? {
            let is_whole = space.handle.look(|replica, _| replica.has_applied_all()).await?;
            if !self.is_read_only_copy() || is_whole && !backup.is_ahead_of(&space).await? {
                return backup.add_to(&space).await.map(|()| 0);
            }
            backup.check_documents().await?;
            drop(space);
            self.close(true)?;
        }
        self.slot().set_installing(true);
        let loaded = self.create_copy(backup).await;
        self.slot().set_installing(false);
        self.discard_unfinished_restore()?;
        loaded
    }

    async fn create_copy(&self, backup: &mut dyn SpaceSource) -> Result<u64, ApiError> {
        let (home, keys) = (self.home(), DeviceKeys::from_bytes(&clock::random()));
        block_in_place(|| self.write_folder(&self.entry()?, backup.genesis(), &keys))?;
        home.write_note(RESTORING_NOTE, &[])?;
        home.write_note(READ_ONLY_NOTE, &[])?;
        home.write_note(BACKUP_KEY_NOTE, &*backup.key().to_bytes())?;
        // A concurrent request may have opened the replica without that key.
        self.close(false)?;
        let missing = backup.load(&*self.ready()?).await?;
        if missing > 0 {
            // A rebuild and a check mark the replica as damaged, so it publishes no checkpoint.
            self.close(false)?;
            self.node.clear_space_index(&self.id())?;
            repair::heal(&self.ready()?, Duration::ZERO);
        }
        home.remove_note(RESTORING_NOTE);
        Ok(missing)
    }
}
