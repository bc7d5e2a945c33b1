//! An owner continues a space whose voter is lost: from this device's copy, or from a backup.

use crate::access::manageable;
use crate::membership::{Membership, command, is_confirmed, person, soon};
use rhizome_api::space::{RestoreRequest, SpaceInfo, SpaceRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_enroll::recovery::SpaceBackup;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::{DeviceKeys, SpaceRule};
use rhizome_node::{Caller, Identity};
use rhizome_replica::{Command, ReformPlan, Replica, RevokeReason, self_signed_record};
use rhizome_space::{Device, Intent, error};
use std::collections::BTreeSet;
use std::path::Path;

/// Exists while a restore is in progress.
const RESTORING_NOTE: &str = "restoring";

const MOVED: &str = "the space has a new voter; check the member list, and send the members \
                     a new invite link so that they find it";

/// Makes this device the voter, without the agreement of the current one.
///
/// # Errors
///
/// Fails if the caller is not an owner, or the voter is reachable.
pub async fn reform(caller: &Caller, request: SpaceRequest) -> Result<SpaceInfo, ApiError> {
    let membership = manageable(caller, &request.space)?;
    let space = membership.when_ready().await?;
    if soon(&space, Replica::may_order).await {
        let error = ApiError::new(Problem::PRECONDITION, "the space's voter is reachable");
        return Err(error.hint("to move the space to your cloud peer: rhizome space host SPACE"));
    }
    take_vote(&space).await?;
    membership.describe_moved().await
}

/// Restores a space from its backup, unless its voter is reachable and has newer data.
///
/// # Errors
///
/// Fails if the file is unusable, the identity does not own the space, or this device has it.
pub async fn restore(caller: &Caller, request: RestoreRequest) -> Result<SpaceInfo, ApiError> {
    let backup = block_in_place(|| SpaceBackup::open(Path::new(&request.file)))?;
    let membership = manageable(caller, &backup.control.state().identity().to_string())
        .map_err(|error| error.hint("restore the identity first: rhizome backup restore FILE"))?;
    let mut turn = membership.slot.turn.lock().await;
    match membership.reconcile(&mut turn).await {
        _ if membership.replica()?.is_some() => {
            let message = "this device already has the space, so the backup was not used";
            return Err(ApiError::new(Problem::EXISTS, message).hint("rhizome space list"));
        }
        Err(error) if error.id == Problem::NOT_PERMITTED.id => return Err(error),
        _ => {}
    }
    let loaded = membership.load(backup).await;
    membership.discard_unfinished_restore()?;
    loaded?;
    // A failure to host the space again becomes a warning.
    let _ = membership.reconcile(&mut turn).await;
    membership.describe_moved().await
}

async fn take_vote(space: &Identity) -> Result<(), ApiError> {
    let (voter, revoked) = (space.handle.device(), BTreeSet::new());
    command(space, Command::Reform(ReformPlan { voter, revoked, reason: RevokeReason::Lost }))
        .await?;
    soon(space, is_confirmed).await;
    Ok(())
}

impl Membership {
    async fn load(&self, backup: SpaceBackup) -> Result<(), ApiError> {
        let (entry, state) = (self.entry()?, backup.control.state());
        let key = state.space().and_then(|it| entry.key(&it.member(&entry.member())?.key.signing));
        let key = key.ok_or_else(|| error::rule(SpaceRule::NotMember))?;
        let keys = DeviceKeys::from_bytes(&clock::random());
        let device = Device { keys: keys.clone(), kind: person(&self.identity).await?.kind };
        let request = Intent::Enroll(device).sign(state, &key, clock::tick())?;
        let enrollment = self_signed_record(&backup.control, request, &key, clock::now_ms());
        block_in_place(|| self.write_folder(&entry, backup.control.genesis(), &keys))?;
        self.home().write_note(RESTORING_NOTE, &[])?;
        let space = self.ready()?;
        backup.load(&space, key, enrollment).await?;
        self.home().remove_note(RESTORING_NOTE);
        take_vote(&space).await
    }

    pub(crate) fn discard_unfinished_restore(&self) -> Result<(), ApiError> {
        self.home().note(RESTORING_NOTE).map_or(Ok(()), |_| self.close(true))
    }

    async fn describe_moved(&self) -> Result<SpaceInfo, ApiError> {
        let mut info = self.describe().await?;
        info.warnings.push(MOVED.to_owned());
        Ok(info)
    }
}
