//! Listening: the result of a query, then every change of it.
//!
//! What changed is taken only when the reader has room for it, so that a slow one skips states and
//! never sees one twice.

mod merged;

use merged::Merged;
use rhizome_api::data::{WatchEvent, WatchRequest};
use rhizome_api::{ApiError, Empty, Problem};
use rhizome_doc::Kind;
use rhizome_node::Caller;
use rhizome_node::api_error;
use rhizome_node::identity::Identity;
use rhizome_node::listeners::result_set::ResultSet;
use rhizome_request::{change_json, target_of};
use rhizome_sharing::binding::{holder, moved};
use std::sync::Arc;
use tokio::sync::mpsc;

/// Finds documents and tells every change from then on.
pub async fn watch(
    caller: &Caller,
    request: WatchRequest,
    events: mpsc::Sender<WatchEvent>,
) -> Result<Empty, ApiError> {
    let (node, mut named) = (caller.node(), caller.identity()?);
    let app = rhizome_request::app(request.app)?;
    let target = target_of(&request.path, &request.selection)?;
    let paths = Vec::from_iter(target.path());
    let mut identity = holder(node, &named, &app, &paths).await?;
    let mut subscription = Merged::open(caller, &identity, &app, &target).await?;
    let mut result = ResultSet::new(&app, &target).map_err(|error| api_error::query(&error))?;
    let mut is_first = true;
    loop {
        let gone = |_| ApiError::new(Problem::INTERRUPTED, "the client disconnected");
        let room = identity.handle.while_open(events.reserve()).await?.map_err(gone)?;
        let is_news = result.stage(subscription.take(&identity).await?, request.metadata);
        if std::mem::take(&mut is_first) || is_news {
            room.send(snapshot(&mut result, request.metadata));
        }
        tokio::select! {
            biased;
            () = caller.leaves(&named.handle) => named = successor(caller, &named)?,
            () = moved(node, named.id(), &app, &paths, identity.id()) => {}
            is_valid = subscription.changed(node, request.metadata) => {
                if is_valid? {
                    continue;
                }
            }
        }
        identity = holder(node, &named, &app, &paths).await?;
        subscription = Merged::open(caller, &identity, &app, &target).await?;
    }
}

fn snapshot(result: &mut ResultSet, metadata: bool) -> WatchEvent {
    let steps = result.advance();
    let told = steps.iter().filter(|(step, _)| metadata || step.kind != Kind::Metadata);
    let changes = told.map(|(step, far)| change_json(step, far.expect("it asks for no echo")));
    let (pending, from_cache) = (result.has_pending_writes(), result.is_from_cache());
    WatchEvent::Snapshot { changes: changes.collect(), pending, from_cache }
}

/// Where the documents are that left an identity.
fn successor(caller: &Caller, left: &Identity) -> Result<Arc<Identity>, ApiError> {
    let identity = caller.identity()?;
    if identity.id() == left.id() {
        // Whoever was let in to one identity must be let in to the other.
        let message = "the documents moved to another identity; restart the listener";
        return Err(ApiError::new(Problem::ABORTED, message));
    }
    Ok(identity)
}
