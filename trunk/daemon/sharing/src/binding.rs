//! Caches the bindings, and applies them to the pod's callers and listeners.

pub use rhizome_space::binding::is_within;

use crate::access::{spaces, unconfined};
use crate::platform::into_identity;
use rhizome_api::binding::Binding;
use rhizome_api::{ApiError, DataWatch, Method, policy};
use rhizome_doc::Scope;
use rhizome_identity::IdentityId;
use rhizome_node::{Caller, Identity, Node};
use rhizome_space::binding::{all, is_in_scope, space_of};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;

/// See [`SpacePlatform::transfer_lock`](rhizome_handlers::space::SpacePlatform::transfer_lock).
#[derive(Default)]
pub(crate) struct TransferLock(pub(crate) rhizome_handlers::space::Lock<()>);

/// The bindings of each identity, cached because every request consults them.
#[derive(Default)]
pub(crate) struct Bindings(watch::Sender<BTreeMap<IdentityId, Arc<[Binding]>>>);

/// Reads the identity's bindings again, and wakes listeners if they changed.
pub(crate) fn refresh(node: &Node, person: &Identity) -> Result<Arc<[Binding]>, ApiError> {
    let mut read = Ok(Arc::default());
    node.state::<Bindings>().0.send_if_modified(|cache| {
        read = all(person.handle.index()).map(Arc::from);
        read.clone().is_ok_and(|new| cache.insert(person.id(), Arc::clone(&new)) != Some(new))
    });
    read
}

pub(crate) fn cached(node: &Node, person: &Identity) -> Result<Arc<[Binding]>, ApiError> {
    let known = node.state::<Bindings>().0.borrow().get(&person.id()).cloned();
    known.map_or_else(|| refresh(node, person), Ok)
}

/// Returns the caller that handles an authorized request: in a space if its paths are bound.
///
/// # Errors
///
/// Fails if the space is unavailable or a batch crosses its boundary.
pub async fn route(caller: Caller, method: &str, body: &[u8]) -> Result<Caller, ApiError> {
    // A listener routes itself, because it must follow later changes.
    if !policy::of(method).follows_bindings() || method == DataWatch::NAME {
        return Ok(caller);
    }
    let Some((person, request)) = with_bindings(&caller, body)? else { return Ok(caller) };
    if request["space"] == "" {
        return Ok(caller);
    }
    let space = Box::pin(unconfined(caller.node(), &person).route(method, &request)).await?;
    Ok(match space {
        Some(space) => caller.in_space(into_identity(space)),
        None => caller,
    })
}

/// See [`rhizome_handlers::space::Spaces::unread`]. An app never reads the private copy.
///
/// # Errors
///
/// Fails if the identity's index cannot be read.
pub async fn unread(caller: &Caller, method: &str, body: &[u8]) -> Result<Vec<String>, ApiError> {
    if policy::of(method).allows_stale().is_none() || caller.grant().is_some() {
        return Ok(Vec::new());
    }
    let Some((person, request)) = with_bindings(caller, body)? else { return Ok(Vec::new()) };
    Box::pin(unconfined(caller.node(), &person).unread(method, &request)).await
}

/// See [`rhizome_handlers::space::Spaces::visible_bindings`].
///
/// # Errors
///
/// Fails if the keyring cannot be read.
pub fn list(caller: &Caller) -> Result<Vec<Binding>, ApiError> {
    spaces(caller)?.visible_bindings()
}

/// The replica that holds an app's `paths`: the space that they are bound to, or else `identity`.
///
/// # Errors
///
/// As for [`route`].
pub async fn holder(
    node: &Node,
    identity: &Arc<Identity>,
    app: &str,
    paths: &[&str],
) -> Result<Arc<Identity>, ApiError> {
    // Other members write a space's documents, so bindings stored there must have no effect.
    if !identity.is_space()
        && let bindings @ [_, ..] = &*cached(node, identity)?
        && let Some(id) = space_of(bindings, app, paths)?
    {
        let membership = unconfined(node, identity).bound(id)?;
        return Box::pin(membership.when_opened()).await.map(into_identity);
    }
    Ok(Arc::clone(identity))
}

/// Resolves once [`holder`] would no longer return the replica `from`.
pub async fn moved(node: &Node, identity: IdentityId, app: &str, paths: &[&str], from: IdentityId) {
    let from = (from != identity).then(|| from.to_string());
    let differs = |all: &Arc<[Binding]>| space_of(all, app, paths).ok() != Some(from.as_deref());
    let mut changes = node.state::<Bindings>().0.subscribe();
    let _ = changes.wait_for(|cache| cache.get(&identity).is_some_and(differs)).await;
}

/// The bindings whose documents a query of the identity itself may find.
///
/// # Errors
///
/// Fails if the keyring cannot be read.
pub fn in_scope(
    node: &Node,
    identity: &Identity,
    app: &str,
    scope: &Scope,
) -> Result<Vec<Binding>, ApiError> {
    let all = if identity.is_space() { Arc::default() } else { cached(node, identity)? };
    Ok(all.iter().filter(|it| is_in_scope(it, app, scope)).cloned().collect())
}

/// Resolves once [`in_scope`] would no longer return `known`.
pub async fn rebound(node: &Node, id: IdentityId, app: &str, scope: &Scope, known: &[Binding]) {
    let differs =
        |all: &Arc<[Binding]>| all.iter().filter(|it| is_in_scope(it, app, scope)).ne(known);
    let mut changes = node.state::<Bindings>().0.subscribe();
    let _ = changes.wait_for(|cache| cache.get(&id).is_some_and(differs)).await;
}

/// The identity and the parsed request, if the caller acts on an identity that has bindings.
fn with_bindings(caller: &Caller, body: &[u8]) -> Result<Option<(Arc<Identity>, Json)>, ApiError> {
    let Some(person) = caller.identity().ok().filter(|it| !it.is_space()) else { return Ok(None) };
    let has_bindings = !cached(caller.node(), &person)?.is_empty();
    Ok(has_bindings.then(|| (person, serde_json::from_slice(body).unwrap_or_default())))
}
