//! Finds the replica of the space that a request names.

use crate::membership::Membership;
use crate::platform::{into_identity, platform};
use rhizome_api::ApiError;
use rhizome_api::space::SpaceState;
use rhizome_handlers::space::Spaces;
use rhizome_identity::IdentityId;
use rhizome_node::{Caller, Identity, Node};
use rhizome_space::keyring::Entry;
use std::sync::Arc;

/// The caller acting on the space with this name or id.
///
/// # Errors
///
/// Fails if the space is unknown, not granted to the app, or not available on this device.
pub async fn enter(caller: &Caller, space: &str) -> Result<Caller, ApiError> {
    let replica = spaces(caller)?.usable(space)?.when_opened().await?;
    Ok(caller.clone().in_space(into_identity(replica)))
}

/// The replica of one of the identity's spaces, without checking a grant or waiting.
///
/// # Errors
///
/// Fails if the space is unknown or not available on this device.
pub fn open_now(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<Arc<Identity>, ApiError> {
    lookup(node, identity, space)?.ready()
}

/// Checks that the identity still has a space. The caller may hold its replica, whereas
/// [`open_now`] blocks while the replica is being closed, which waits for all holders.
///
/// # Errors
///
/// Fails if the space is unknown or was left.
pub fn check_listed(node: &Node, identity: &Arc<Identity>, space: &str) -> Result<(), ApiError> {
    lookup(node, identity, space).map(drop)
}

/// Whether the member was removed from a space. A new role or key only removes their devices, which
/// then enroll again. The caller must not hold the space's replica.
///
/// # Errors
///
/// Fails if the space is unknown or was left.
pub async fn is_removed(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<bool, ApiError> {
    Ok(lookup(node, identity, space)?.describe().await?.state == SpaceState::Removed)
}

/// The id of the space with this name or id.
///
/// # Errors
///
/// Fails if the caller has no such space.
pub fn id_of(caller: &Caller, space: &str) -> Result<IdentityId, ApiError> {
    Ok(spaces(caller)?.usable(space)?.id())
}

/// The spaces of the caller's identity, as far as its grant allows.
pub(crate) fn spaces(caller: &Caller) -> Result<Spaces<'_>, ApiError> {
    Ok(Spaces::new(platform(caller.node(), &caller.person()?), caller.grant()))
}

/// The spaces of an identity, without a grant's limits.
pub(crate) fn unconfined(node: &Node, identity: &Arc<Identity>) -> Spaces<'static> {
    Spaces::new(platform(node, identity), None)
}

/// See [`Spaces::manageable`].
pub(crate) fn manageable(caller: &Caller, space: &str) -> Result<Membership, ApiError> {
    Ok(Membership::of(caller.node(), &caller.person()?, spaces(caller)?.manageable(space)?))
}

/// One of the identity's spaces, without checking a grant.
pub(crate) fn lookup(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<Membership, ApiError> {
    let found = unconfined(node, identity).lookup(space, &Entry::is_listed)?;
    Ok(Membership::of(node, identity, found))
}
