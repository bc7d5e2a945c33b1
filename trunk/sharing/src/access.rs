//! Finds the space that a request names, and checks an app's grant.

use crate::keyring;
use crate::membership::{Membership, SYNC_TIMEOUT};
use rhizome_api::app::Grant;
use rhizome_api::space::OWN_SPACES;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::IdentityId;
use rhizome_node::{Caller, Identity, Node};
use rhizome_space::keyring::{Entry, find};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The caller acting on the space with this name or id.
///
/// # Errors
///
/// Fails if the space is unknown, not granted to the app, or not available on this device.
pub async fn enter(caller: &Caller, space: &str) -> Result<Caller, ApiError> {
    Ok(caller.clone().in_space(usable(caller, space)?.when_ready().await?))
}

/// The replica of one of the identity's spaces, without checking a grant. A new device waits
/// briefly for its enrollment.
///
/// # Errors
///
/// Fails if the space is unknown or not available on this device.
pub async fn open(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<Arc<Identity>, ApiError> {
    lookup(node, identity, space, Entry::is_listed)?.when_ready().await
}

/// Like [`open`], without waiting.
///
/// # Errors
///
/// As for [`open`].
pub fn open_now(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
) -> Result<Arc<Identity>, ApiError> {
    lookup(node, identity, space, Entry::is_listed)?.ready()
}

/// The id of the space with this name or id.
///
/// # Errors
///
/// Fails if the caller has no such space.
pub fn id_of(caller: &Caller, space: &str) -> Result<IdentityId, ApiError> {
    Ok(usable(caller, space)?.space)
}

/// A space whose documents the caller may use. An app cannot tell other spaces from unknown ones.
pub(crate) fn usable(caller: &Caller, space: &str) -> Result<Membership, ApiError> {
    let found = lookup(caller.node(), &caller.person()?, space, |entry| may_use(caller, entry));
    match (found, caller.grant()) {
        (Err(error), Some(grant)) if error.id == Problem::UNKNOWN_NAME.id => {
            Err(refused(grant, &format!("use space `{space}`")))
        }
        // The user can still read and delete a copy that was kept for its unsent data.
        (Err(error), None) if error.id == Problem::UNKNOWN_NAME.id => {
            let left = lookup(caller.node(), &caller.person()?, space, |entry| entry.left);
            left.ok().filter(Membership::is_kept).ok_or(error)
        }
        (found, _) => found,
    }
}

/// A space whose membership the caller may change. An invite exposes the documents of all apps, so
/// an app manages only spaces that it created or joined.
pub(crate) fn manageable(caller: &Caller, space: &str) -> Result<Membership, ApiError> {
    let membership = usable(caller, space)?;
    match caller.grant() {
        Some(grant) if !is_own(grant, &membership.entry()?) => {
            Err(refused(grant, &format!("manage space `{space}`")))
        }
        _ => Ok(membership),
    }
}

/// The app to record in a new entry. Refuses an app that may not create or join spaces.
pub(crate) fn creator(caller: &Caller) -> Result<Option<String>, ApiError> {
    match caller.grant() {
        Some(grant) if !has(grant, OWN_SPACES) => Err(refused(grant, "create or join spaces")),
        grant => Ok(grant.map(|grant| grant.app.clone())),
    }
}

pub(crate) fn may_use(caller: &Caller, entry: &Entry) -> bool {
    let is_granted = |grant| has(grant, entry.id()) || is_own(grant, entry);
    entry.is_listed() && caller.grant().is_none_or(is_granted)
}

fn is_own(grant: &Grant, entry: &Entry) -> bool {
    has(grant, OWN_SPACES) && entry.app.as_ref() == Some(&grant.app)
}

fn has(grant: &Grant, space: &str) -> bool {
    grant.spaces.iter().any(|granted| granted == space)
}

fn refused(grant: &Grant, what: &str) -> ApiError {
    let message = format!("app {} does not have permission to {what}", grant.app);
    ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app grant --help")
}

pub(crate) fn lookup(
    node: &Node,
    identity: &Arc<Identity>,
    space: &str,
    is_visible: impl Fn(&Entry) -> bool,
) -> Result<Membership, ApiError> {
    let among =
        |all: &[Entry]| find(all.iter().filter(|it| is_visible(it)), space).map(Entry::space);
    let id = among(&keyring::cached(node, identity)?);
    let id = id.or_else(|_| among(&keyring::read(node, identity)?))?;
    Ok(Membership::new(node, identity, id))
}

impl Membership {
    /// The replica, or why this device has none.
    pub(crate) fn ready(&self) -> Result<Arc<Identity>, ApiError> {
        self.replica()?.ok_or_else(|| {
            let message = "this device is not enrolled in the space yet";
            let causes = self.slot.failure.borrow().iter().cloned().collect();
            ApiError { causes, ..ApiError::new(Problem::SPACE_NOT_READY, message) }
                .hint("try again when the space's cloud peer or owner is reachable")
        })
    }

    pub(crate) async fn when_ready(&self) -> Result<Arc<Identity>, ApiError> {
        let mut attempts = self.slot.failure.subscribe();
        if self.slot.is_installing.load(Ordering::Relaxed) || self.replica()?.is_none() {
            self.slot.wake.notify_one();
            let _ = tokio::time::timeout(SYNC_TIMEOUT, attempts.changed()).await;
        }
        self.ready()
    }
}
