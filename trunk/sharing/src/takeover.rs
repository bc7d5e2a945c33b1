//! An owner continues a space whose voter is lost, from this device's copy.

use crate::access::manageable;
use crate::membership::{Membership, command, is_confirmed, soon};
use rhizome_api::space::{SpaceInfo, SpaceRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_node::{Caller, Identity};
use rhizome_replica::{Command, ReformPlan, Replica, RevokeReason};
use std::collections::BTreeSet;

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
    let _turn = membership.slot.turn.lock().await;
    membership.enroll_as_owner().await?;
    take_vote(&space).await?;
    membership.describe_moved().await
}

pub(crate) async fn take_vote(space: &Identity) -> Result<(), ApiError> {
    let (voter, revoked) = (space.handle.device(), BTreeSet::new());
    command(space, Command::Reform(ReformPlan { voter, revoked, reason: RevokeReason::Lost }))
        .await?;
    soon(space, is_confirmed).await;
    Ok(())
}

impl Membership {
    pub(crate) async fn describe_moved(&self) -> Result<SpaceInfo, ApiError> {
        let mut info = self.describe().await?;
        info.warnings.push(MOVED.to_owned());
        Ok(info)
    }
}
