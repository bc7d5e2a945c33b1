//! Listing spaces, and an owner's changes to invites and members.

use crate::access::{manageable, may_use, usable};
use crate::keyring;
use crate::membership::{Membership, command, is_confirmed, soon};
use rhizome_api::space::{
    InviteAnswer, InviteRequest, ListAnswer, RemoveRequest, RenameRequest, RoleRequest, SpaceInfo,
    SpaceRequest, UNCONFIRMED, UninviteRequest,
};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_home::clock;
use rhizome_identity::SpaceRule;
use rhizome_node::Caller;
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_space::error::{self, checked_name};
use rhizome_space::{InviteLink, owner};

/// Lists the spaces that the caller may use.
///
/// # Errors
///
/// Fails if the keyring cannot be read. A broken space is listed as unavailable.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let (node, identity, mut spaces) = (caller.node(), caller.person()?, Vec::new());
    for entry in keyring::read(node, &identity)?.iter() {
        if may_use(caller, entry) {
            spaces.push(Membership::new(node, &identity, entry.space()).describe().await?);
        }
    }
    Ok(ListAnswer { spaces })
}

/// Describes one space.
///
/// # Errors
///
/// Fails if the caller has no such space.
pub async fn show(caller: &Caller, request: SpaceRequest) -> Result<SpaceInfo, ApiError> {
    let membership = usable(caller, &request.space)?;
    let mut info = membership.describe().await?;
    if info.members.iter().any(|member| !member.me) {
        let unsent = membership.unsent(&*membership.ready()?).await;
        let warning = unsent.map(|unsent| unsent.map(|it| it.to_string()));
        info.warnings.extend(warning.unwrap_or_else(|error| Some(error.message)));
    }
    Ok(info)
}

/// Renames a space for this member.
///
/// # Errors
///
/// Fails if the name is invalid or taken.
pub async fn rename(caller: &Caller, request: RenameRequest) -> Result<SpaceInfo, ApiError> {
    let (membership, name) = (manageable(caller, &request.space)?, checked_name(&request.name)?);
    let all = keyring::read(caller.node(), &membership.identity)?;
    if all.iter().any(|it| it.is_listed() && it.name == name && it.space() != membership.space) {
        return Err(ApiError::new(Problem::EXISTS, format!("space `{name}` already exists")));
    }
    membership.update(|entry| entry.name = name).await?;
    membership.describe().await
}

/// Creates an invite, and waits briefly until the voter has it.
///
/// # Errors
///
/// Fails if the caller is not an owner, or the space has too many invites.
pub async fn invite(caller: &Caller, request: InviteRequest) -> Result<InviteAnswer, ApiError> {
    let membership = manageable(caller, &request.space)?;
    let space = membership.when_ready().await?;
    let voter = membership.voter(&space).await?;
    let link = InviteLink::new(space.id(), &membership.entry()?.name, voter, clock::random());
    let (open, invite) = owner::invite(&request, &link, clock::now_ms())?;
    command(&space, Command::Space(open)).await?;
    let key = link.keys().device_id();
    let is_open = move |it: &Replica| {
        it.control().committed_state().space().is_some_and(|space| space.invite(&key).is_some())
    };
    let confirmed = soon(&space, is_open).await;
    Ok(InviteAnswer { link: Secret(link.to_url(request.base_url.as_deref())), invite, confirmed })
}

/// Revokes an invite.
///
/// # Errors
///
/// Fails if the caller is not an owner, or the invite is not open.
pub async fn uninvite(caller: &Caller, request: UninviteRequest) -> Result<SpaceInfo, ApiError> {
    change(caller, &request.space, |info| owner::uninvite(info, &request.invite)).await
}

/// Changes a member's role.
///
/// # Errors
///
/// Fails if the caller is not an owner, or the member is a more senior one.
pub async fn role(caller: &Caller, request: RoleRequest) -> Result<SpaceInfo, ApiError> {
    change(caller, &request.space, |info| owner::set_role(info, &request.member, request.role))
        .await
}

/// Removes a member and rotates the keys.
///
/// # Errors
///
/// As for [`role`].
pub async fn remove(caller: &Caller, request: RemoveRequest) -> Result<SpaceInfo, ApiError> {
    change(caller, &request.space, |info| owner::remove(info, &request.member)).await
}

async fn change(
    caller: &Caller,
    space: &str,
    build: impl Fn(&SpaceInfo) -> Result<SpaceCommand, ApiError>,
) -> Result<SpaceInfo, ApiError> {
    let membership = manageable(caller, space)?;
    let space = membership.when_ready().await?;
    // A pod that has just started may not know the member or their latest changes yet.
    let is_online = soon(&space, Replica::is_current).await;
    match command(&space, Command::Space(build(&membership.describe().await?)?)).await {
        Err(error) if error == error::rule(SpaceRule::Unchanged) => {}
        outcome => outcome?,
    }
    let confirmed = is_online && soon(&space, is_confirmed).await;
    drop(space);
    let mut info = membership.describe().await?;
    info.warnings.extend((!confirmed).then(|| UNCONFIRMED.to_owned()));
    Ok(info)
}
