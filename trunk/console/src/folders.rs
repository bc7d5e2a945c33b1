//! Changes a setting of a synced directory. The directory comes from the pod's own list, so a page
//! cannot name another one.

use crate::methods::lines;
use axum::body::Bytes;
use futures_util::StreamExt;
use rhizome_api::folder::{FolderStatus as Status, ListAnswer, State};
use rhizome_api::{ApiError, FolderAdd, FolderWait, Method, Problem};
use rhizome_node::Caller;
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use serde::Deserialize;
use serde_json::{Value, json};

/// The last line of `folder.wait`.
#[derive(Default, Deserialize)]
struct Outcome {
    data: Option<ListAnswer>,
    error: Option<ApiError>,
}

pub(crate) async fn set_mode(caller: Caller, request: &Value) -> Result<Reply, ApiError> {
    let (folder, mode) = (&request["folder"], &request["mode"]);
    if !folder.is_string() || !mode.is_string() {
        return Err(ApiError::new(Problem::USAGE, "`folder` and `mode` must be strings"));
    }
    add_again(caller, folder, "mode", mode.clone()).await
}

/// Adds a folder's directory again, with one changed field of the request.
pub(crate) async fn add_again(
    caller: Caller,
    folder: &Value,
    field: &str,
    value: Value,
) -> Result<Reply, ApiError> {
    let Status { name, dir, space, notes, state, reason, .. } =
        scanned(caller.clone(), folder).await?;
    // Adding an unmounted directory again would adopt its empty mount point.
    if dir.is_none() || state == State::Paused {
        let reason = reason.as_deref().unwrap_or("it is paused");
        let message = format!("cannot change the folder {name}: {reason}");
        return Err(ApiError::new(Problem::PRECONDITION, message));
    }
    let mut add = json!({ "dir": dir, "name": name, "notes": notes });
    add[field] = value;
    if let Some(space) = space {
        add["space"] = space.into();
    }
    Ok(answer(caller, FolderAdd::NAME, add.to_string().into()).await)
}

/// The folder's status after a new scan, which notices a missing disk.
async fn scanned(caller: Caller, folder: &Value) -> Result<Status, ApiError> {
    let body = json!({ "folder": folder, "only_saving": true }).to_string();
    let reply = answer(caller, FolderWait::NAME, body.into()).await;
    let last = lines(reply).fold(Bytes::new(), |_, line| async move { line }).await;
    let last: Outcome = serde_json::from_slice(&last).unwrap_or_default();
    let first = last.data.and_then(|it| it.folders.into_iter().next());
    let unread = || ApiError::new(Problem::INTERNAL, "cannot read the folder's status");
    first.ok_or_else(|| last.error.unwrap_or_else(unread))
}
