//! Directs requests and listeners for bound paths to their spaces.

use super::attachment;
use crate::access::{lookup, open, open_now};
use rhizome_api::binding::{Binding, allows_stale};
use rhizome_api::{ApiError, DataWait, DataWatch, FileSave, Method, Problem, word};
use rhizome_identity::IdentityId;
use rhizome_node::documents::receipt;
use rhizome_node::{Caller, Identity, Node};
use rhizome_space::binding::{self, all, space_of};
use rhizome_space::keyring::Entry;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The methods that can add an attachment reference to a document.
const WRITE_METHODS: &[&str] = &["data.batch", "data.save", "data.set", "data.update", "list.edit"];

/// How long a read that can use the private copy waits for this device's first enrollment.
const ENROLLMENT_WAIT: Duration = Duration::from_secs(3);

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

fn cached(node: &Node, person: &Identity) -> Result<Arc<[Binding]>, ApiError> {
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
    if !(binding::applies_to(method) || method == FileSave::NAME) || method == DataWatch::NAME {
        return Ok(caller);
    }
    let Some(person) = caller.identity().ok().filter(|it| !it.is_space()) else {
        return Ok(caller);
    };
    let (node, bindings) = (caller.node(), cached(caller.node(), &person)?);
    if bindings.is_empty() {
        return Ok(caller);
    }
    let request: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    if request["space"] == "" {
        return Ok(caller);
    }
    let space = match (request["receipt"].as_str(), binding::route(&bindings, &request)?) {
        (Some(written), _) if method == DataWait::NAME => {
            let author = receipt::read(written)?.0.author;
            let mut spaces = bindings.iter().flat_map(|it| open_now(node, &person, &it.space));
            spaces.find(|space| space.handle.device() == author)
        }
        (_, Some(id)) => Some(open_bound(node, &person, id).await?),
        _ => None,
    };
    // An upload names no document, so it may be stored on the other side of a binding.
    let blobs = attachment::references(&request);
    if WRITE_METHODS.contains(&method) && !blobs.is_empty() {
        let mut sources = vec![Arc::clone(&person)];
        sources.extend(bindings.iter().flat_map(|it| open_now(node, &person, &it.space)));
        let to: &Identity = space.as_ref().unwrap_or(&person);
        Box::pin(attachment::copy_missing(&blobs, &sources, to)).await?;
    }
    Ok(match space {
        Some(space) => caller.in_space(space),
        None => caller,
    })
}

/// One warning for each unavailable space that a read covers. If there are any, the request must
/// be answered from the private copy instead of being routed.
///
/// # Errors
///
/// Fails if the identity's index cannot be read.
pub async fn unread(caller: &Caller, method: &str, body: &[u8]) -> Result<Vec<String>, ApiError> {
    if allows_stale(method).is_none() || caller.grant().is_some() {
        return Ok(Vec::new());
    }
    let Some(person) = caller.identity().ok().filter(|it| !it.is_space()) else {
        return Ok(Vec::new());
    };
    let (node, bindings) = (caller.node(), cached(caller.node(), &person)?);
    if bindings.is_empty() {
        return Ok(Vec::new());
    }
    let request: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    let mut covered = binding::covered(&bindings, method, &request);
    if !covered.is_empty()
        && let Some(id) = binding::route(&bindings, &request)?
        && let Ok(membership) = lookup(node, &person, id, Entry::is_listed)
    {
        let has_failed = membership.slot.failure.borrow().is_some();
        if !has_failed {
            let _ = Box::pin(tokio::time::timeout(ENROLLMENT_WAIT, membership.when_ready())).await;
        }
    }
    covered.retain(|it| open_now(node, &person, &it.space).is_err());
    binding::stale_warnings(person.handle.index(), &covered)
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
        return Box::pin(open_bound(node, identity, id)).await;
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

async fn open_bound(
    node: &Node,
    person: &Arc<Identity>,
    id: &str,
) -> Result<Arc<Identity>, ApiError> {
    open(node, person, id).await.map_err(|error| match error.id == Problem::UNKNOWN_NAME.id {
        true => ApiError::new(Problem::PRECONDITION, "the path is bound to a space that you left")
            .hint(format!("rhizome space unbind {} PATH --no-merge", word(id))),
        false => error,
    })
}
