//! The methods that the owner token may call.
//!
//! They are listed one by one: a new local API method may take a file path, and a page must not
//! reach any file outside its transfers. The exception is `backup.schedule`, which takes a folder:
//! it only adds encrypted files there, under names of its own.

use crate::{Site, diff, export, markdown};
use axum::body::Bytes;
use futures_util::StreamExt;
use qrcode::QrCode;
use qrcode::render::svg;
use rhizome_api::{ApiError, Envelope, Problem, schema_name};
use rhizome_node::Caller;
use rhizome_node::identity::usage;
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use rhizome_service::request::read_json;
use serde_json::{Value, json};
use tokio::task::block_in_place;

/// Local API methods that are passed on unchanged.
const FORWARDED: &[&str] = &[
    "status",
    "doctor",
    "identity.create",
    "identity.list",
    "identity.use",
    "identity.rename",
    "device.link",
    "device.link.confirm",
    "device.join",
    "device.rename",
    "device.lost",
    "peer.add",
    "peer.list",
    "peer.test",
    "space.create",
    "space.list",
    "space.show",
    "space.invite",
    "space.uninvite",
    "space.join",
    "space.role",
    "space.remove",
    "space.leave",
    "space.rename",
    "space.host",
    "space.handle",
    "space.send",
    "space.inbox",
    "space.accept",
    "space.dismiss",
    "space.friend",
    "space.bind",
    "space.unbind",
    "space.bindings",
    "proposal.list",
    "proposal.show",
    "proposal.accept",
    "proposal.reject",
    "data.ls",
    "data.deleted",
    "data.trash",
    "data.get",
    "data.set",
    "data.update",
    "data.save",
    "data.delete",
    "data.batch",
    "data.query",
    "data.search",
    "data.history",
    "data.history.fetch",
    "data.version",
    "data.restore",
    "text.read",
    "text.edit",
    "log.tail",
    "log.repair",
    "app.grant",
    "app.connect",
    "app.list",
    "app.revoke",
    "app.uninstall",
    "site.list",
    "site.history",
    "site.rollback",
    "site.unpublish",
    "schema.list",
    "reducer.list",
    "conflict.list",
    "conflict.resolve",
    "quarantine.list",
    "quarantine.show",
    "quarantine.accept",
    "quarantine.discard",
    "snapshot.create",
    "backup.list",
    "backup.schedule",
    "backup.unschedule",
    "pin.list",
    "pin.sync",
    "pin.verify",
    "recovery.kit",
    "recovery.confirm",
    "recovery.test",
    "import.undo",
    "import.list",
];

/// Local API methods with a JSON pointer to the field that names a file. The page passes
/// `TRANSFER/NAME` there.
const WITH_FILE: &[(&str, &str)] = &[
    ("import.plan", "/path"),
    ("import.apply", "/path"),
    ("import.preview", "/source/path"),
    ("import.run", "/source/path"),
    ("file.save", "/to"),
    ("file.store", "/from"),
    ("snapshot.export", "/to"),
    ("backup.create", "/to"),
    ("recovery.restore", "/file"),
];

const MARKDOWN: &str = "console.markdown";
const DIFF: &str = "console.diff";
const QR: &str = "console.qr";
const STORAGE: &str = "console.storage";
const EXPORT: &str = "console.export";

pub(crate) fn names(site: &Site) -> Vec<&'static str> {
    let mut names = [FORWARDED, &[MARKDOWN, DIFF, QR, STORAGE]].concat();
    names.extend(WITH_FILE.iter().map(|(name, _)| *name));
    names.extend(site.console().export_program.get().map(|_| EXPORT));
    names
}

pub(crate) async fn call(
    site: &Site,
    caller: Caller,
    name: &str,
    body: Bytes,
) -> Result<Reply, ApiError> {
    if FORWARDED.contains(&name) {
        return Ok(answer(caller, name, body).await);
    }
    // Only an object: serde would also read a request, and its path, from an array.
    let request = Value::Object(read_json(&body)?);
    if let Some(method) = WITH_FILE.iter().find(|(method, _)| *method == name) {
        return call_with_file(site, caller, *method, request).await;
    }
    let data = match (name, site.console().export_program.get()) {
        (MARKDOWN, _) => json!(block_in_place(|| text(&request, "text").map(markdown::parse))?),
        (DIFF, _) => {
            let (before, after) = (text(&request, "before")?, text(&request, "after")?);
            json!(block_in_place(|| diff::words(before, after)))
        }
        (QR, _) => {
            let code = QrCode::new(text(&request, "text")?);
            let code = code.map_err(|error| ApiError::from_error(Problem::TOO_LARGE, &error))?;
            json!({ "svg": code.render::<svg::Color<'_>>().build() })
        }
        (STORAGE, _) => {
            let identity = caller.identity()?;
            let bytes = block_in_place(|| usage::attachment_bytes(identity.handle.index()))?;
            json!({ "attachment_bytes": bytes })
        }
        (EXPORT, Some(program)) => {
            let file = site.transfers.resolve(text(&request, "to")?)?;
            json!({ "complete": export::run(program, site.node.dir(), &file.path).await? })
        }
        _ => {
            let message = format!("`{name}` is not available in the console");
            return Err(ApiError::new(Problem::NOT_PERMITTED, message));
        }
    };
    Ok(success(name, data))
}

async fn call_with_file(
    site: &Site,
    caller: Caller,
    (name, pointer): (&str, &str),
    mut request: Value,
) -> Result<Reply, ApiError> {
    let (outer, field) = pointer.rsplit_once('/').unwrap_or(("", pointer));
    let parent = request.pointer_mut(outer).filter(|parent| parent.is_object());
    let parent = parent
        .ok_or_else(|| ApiError::new(Problem::USAGE, format!("`{outer}` must be an object")))?;
    if parent[field].is_null() {
        return Ok(answer(caller, name, request.to_string().into()).await);
    }
    let file = site.transfers.resolve(text(parent, field)?)?;
    parent[field] = file.path.to_string_lossy().into();
    Ok(match answer(caller, name, request.to_string().into()).await {
        // The stream keeps the folder until the method ends.
        Reply::Lines(lines) => Reply::Lines(Box::pin(lines.inspect(move |_| {
            let _keep = &file;
        }))),
        reply => reply,
    })
}

pub(crate) fn success(name: &str, data: Value) -> Reply {
    let (schema, data) = (schema_name(name), Some(data));
    Reply::envelope(Envelope { schema, ok: true, data, error: None, warnings: Vec::new() })
}

fn text<'a>(request: &'a Value, field: &str) -> Result<&'a str, ApiError> {
    let invalid = || ApiError::new(Problem::USAGE, format!("`{field}` must be a string"));
    request[field].as_str().ok_or_else(invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_method_exists() {
        for name in FORWARDED.iter().chain(WITH_FILE.iter().map(|(name, _)| name)) {
            assert!(rhizome_api::METHOD_NAMES.contains(name), "{name}");
        }
    }
}
