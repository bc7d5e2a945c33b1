//! Records the requests of apps that can access the user's own collections or folders.
//!
//! An entry is written before the call, so that a cancelled request cannot hide a change, and again
//! with its outcome. It names documents, but holds none of their contents.

mod log;

pub(crate) use log::AuditLog;

use crate::apps::foreign;
use crate::methods;
use crate::reply::Reply;
use bytes::Bytes;
use rhizome_api::ApiError;
use rhizome_api::app::Grant;
use rhizome_api::operations::{AuditEntry, AuditLogAnswer, AuditLogRequest};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::Caller;
use rhizome_request::DEFAULT_APP;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// The request fields that identify data.
const RECORDED: [&str; 12] = [
    "app",
    "space",
    "path",
    "collection",
    "collections",
    "field",
    "pointer",
    "folder",
    "to",
    "words",
    "where",
    "stream",
];

/// Bounds on the size of an entry.
const CHARACTERS_MAX: usize = 300;
const PATHS_MAX: usize = 100;

/// The parts of a response that name documents or a change.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Outcome {
    #[serde(alias = "hits")]
    documents: Vec<Named>,
    paths: Vec<String>,
    event: Option<String>,
    written: Option<Box<Outcome>>,
}

#[derive(Deserialize)]
struct Named {
    path: String,
}

/// Like [`methods::answer`], and records the request if its grant is audited. A request that cannot
/// be recorded is refused.
pub async fn answer(caller: Caller, method: &str, body: Bytes) -> Reply {
    let Some(grant) = caller.grant().filter(|grant| is_audited(grant)) else {
        return methods::answer(caller, method, body).await;
    };
    let node = caller.node().clone();
    let mut entry = AuditEntry {
        at_ms: clock::now_ms(),
        actor: grant.app.clone(),
        action: truncate(method),
        details: details(&body),
        ..AuditEntry::default()
    };
    if let Err(error) = block_in_place(|| node.state::<AuditLog>().append(&mut entry)) {
        return Reply::refusal(method, &error);
    }
    let reply = methods::answer(caller, method, body).await;
    finish(&mut entry, &reply);
    // The request has taken effect, so its response must not become an error.
    if let Err(error) = block_in_place(|| node.state::<AuditLog>().append(&mut entry)) {
        tracing::error!(%error, entry.number, "cannot record the outcome of an app's request");
    }
    reply
}

pub(crate) async fn list(
    caller: &Caller,
    request: AuditLogRequest,
) -> Result<AuditLogAnswer, ApiError> {
    block_in_place(|| caller.node().state::<AuditLog>().page(&request))
}

fn is_audited(grant: &Grant) -> bool {
    let own = [DEFAULT_APP, rhizome_handlers::files::APP];
    own.into_iter().any(|app| foreign::names_app(&grant.access, app))
}

fn details(request: &[u8]) -> BTreeMap<String, String> {
    // The dispatcher refuses a malformed request, and the entry then gets that error.
    let request: Value = serde_json::from_slice(request).unwrap_or_default();
    let text = |name: &str| match &request[name] {
        Value::Null => None,
        Value::Array(items) if items.is_empty() => None,
        Value::String(app) if name == "app" && app == DEFAULT_APP => None,
        Value::String(text) => Some(truncate(text)),
        other => Some(truncate(&other.to_string())),
    };
    RECORDED.into_iter().filter_map(|name| Some((name.to_owned(), text(name)?))).collect()
}

fn finish(entry: &mut AuditEntry, reply: &Reply) {
    #[derive(Deserialize)]
    struct Response {
        data: Outcome,
    }
    entry.finished = true;
    let Reply::Envelope { json, error } = reply else { return };
    entry.error = error.as_ref().map(|error| truncate(&error.message));
    let Ok(Response { mut data }) = serde_json::from_slice(json) else { return };
    let Outcome { documents, mut paths, event, .. } = data.written.take().map_or(data, |it| *it);
    entry.details.extend(event.map(|event| ("change".to_owned(), event)));
    paths.extend(documents.into_iter().map(|document| document.path));
    paths.retain(|path| entry.details.get("path") != Some(path));
    let mut listed: Vec<_> = paths.iter().take(PATHS_MAX).map(|path| truncate(path)).collect();
    if paths.len() > PATHS_MAX {
        listed.push(format!("and {} more", paths.len() - PATHS_MAX));
    }
    if !listed.is_empty() {
        entry.details.insert("documents".to_owned(), listed.join(", "));
    }
}

pub(crate) fn truncate(text: &str) -> String {
    text.chars().take(CHARACTERS_MAX).collect()
}
