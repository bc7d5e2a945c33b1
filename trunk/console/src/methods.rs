//! The methods that the owner token may call: those whose policy allows it, and the console's own.

use crate::picker::Purpose;
use crate::{BackupJob, Site, changes, desktop, diff, folders, pins, remedies, session, vault};
use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderValue};
use futures_util::stream::{self, BoxStream, StreamExt};
use qrcode::QrCode;
use qrcode::render::svg;
use rhizome_api::policy::{self, Console};
use rhizome_api::{
    ApiError, DeviceLink, Envelope, FolderAdd, FolderExpire, Method, PinAdd, PinExport, PinHistory,
    Problem, SitePublish, schema_name,
};
use rhizome_home::client::IDENTITY_HEADER;
use rhizome_home::clock;
use rhizome_http::owner::caller_of;
use rhizome_node::Caller;
use rhizome_node::identity::usage;
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use rhizome_service::request::read_json;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::block_in_place;

const DIFF: &str = "console.diff";
const QR: &str = "console.qr";
const STORAGE: &str = "console.storage";
const EXPORT: &str = "console.export";
const WATCH: &str = "console.watch";
const PING: &str = "console.ping";
const LINK: &str = "console.link";
const LOGIN: &str = "console.login";
const FOLDER_PICK: &str = "console.folder.pick";
const FOLDER_ADD: &str = "console.folder.add";
const FOLDER_IS_VAULT: &str = "console.folder.is_vault";
const FOLDER_NOTES: &str = "console.folder.notes";
const SITE_PUBLISH: &str = "console.site.publish";
const PIN_HISTORY: &str = "console.pin.history";
const PIN_EXPORT: &str = "console.pin.export";
const PIN_BUCKET: &str = "console.pin.bucket";
const FOLDER_MODE: &str = "console.folder.mode";
const FOLDER_EXPIRE: &str = "console.folder.expire";
const VIDEO: &str = "console.video";
const BACKUP_READ: &str = "console.backup.read";
const BACKUP_CLOSE: &str = "console.backup.close";

/// A call that arrives in a subscription or through the tunnel.
#[derive(Deserialize)]
pub(crate) struct Call {
    method: String,
    /// The call fails if the pod has switched to another identity.
    identity: Option<String>,
    /// The request as JSON text, which keeps its numbers exact.
    body: String,
}

impl Call {
    pub(crate) async fn run(self, site: &Site) -> Reply {
        let Self { method, identity, body } = self;
        let reply = match caller_for(site, identity) {
            Ok(caller) => call(site, caller, &method, body.into()).await,
            Err(error) => Err(error),
        };
        reply.unwrap_or_else(|error| Reply::refusal(&method, &error))
    }
}

pub(crate) fn caller_for(site: &Site, identity: Option<String>) -> Result<Caller, ApiError> {
    let mut headers = HeaderMap::new();
    if let Some(identity) = identity {
        let value = HeaderValue::try_from(identity);
        let value = value.map_err(|error| ApiError::from_error(Problem::USAGE, &error))?;
        headers.insert(IDENTITY_HEADER, value);
    }
    caller_of(&site.node, &headers)
}

pub(crate) fn lines(reply: Reply) -> BoxStream<'static, Bytes> {
    match reply {
        Reply::Envelope { json, .. } => stream::iter([json]).boxed(),
        Reply::Lines(lines) => lines,
    }
}

pub(crate) fn names(site: &Site) -> Vec<&'static str> {
    let mut names: Vec<_> = policy::for_console().map(|(name, _)| name).collect();
    names.extend([DIFF, QR, STORAGE, WATCH, PING, LINK, FOLDER_PICK, FOLDER_ADD, SITE_PUBLISH]);
    names.extend([PIN_HISTORY, PIN_EXPORT, PIN_BUCKET, FOLDER_MODE, FOLDER_EXPIRE]);
    names.extend([FOLDER_IS_VAULT, FOLDER_NOTES, LOGIN, VIDEO]);
    names.extend(remedies::names());
    if site.console().backups.get().is_some() {
        names.extend([BACKUP_READ, BACKUP_CLOSE]);
    }
    names.extend(site.exporter().map(|_| EXPORT));
    names
}

pub(crate) async fn call(
    site: &Site,
    caller: Caller,
    name: &str,
    body: Bytes,
) -> Result<Reply, ApiError> {
    let access = policy::of(name).console;
    if access == Console::Yes {
        let reply = answer(caller, name, body).await;
        return Ok(match name {
            DeviceLink::NAME => desktop::announce_link_requests(site.node.home().dir(), reply),
            _ => reply,
        });
    }
    // Only an object: serde would also read a request, and its path, from an array.
    let request = Value::Object(read_json(&body)?);
    if name == rhizome_api::RecoveryRestore::NAME && !request["folders_to"].is_null() {
        site.console().picker.check(Purpose::Sync, text(&request, "folders_to")?)?;
    }
    if let Some((method, request)) = remedies::translate(name, &request) {
        return Ok(answer(caller, method, request.to_string().into()).await);
    }
    let backups = site.console().backups.get();
    match (access, name) {
        (Console::File(pointer), _) => call_with_file(site, caller, name, pointer, request).await,
        (_, PIN_HISTORY) => {
            let body = pins::history(&request)?.to_string();
            Ok(answer(caller, PinHistory::NAME, body.into()).await)
        }
        (_, PIN_EXPORT) => {
            let request = pins::export(&request)?;
            call_with_file(site, caller, PinExport::NAME, "/to", request).await
        }
        (_, FOLDER_IS_VAULT) => {
            let dir = text(&request, "dir")?;
            if vault::synced_folder(&caller, dir).await?.is_none() {
                site.console().picker.check(Purpose::Sync, dir)?;
            }
            let is_vault = block_in_place(|| vault::is_vault(dir.as_ref()));
            Ok(success(name, json!({ "is_vault": is_vault })))
        }
        (_, FOLDER_NOTES) => vault::show_in_notes(caller, text(&request, "dir")?).await,
        (_, PIN_BUCKET) => {
            let body = pins::add_bucket(&request)?.to_string();
            Ok(answer(caller, PinAdd::NAME, body.into()).await)
        }
        (_, VIDEO) => {
            Ok(success(name, json!({ "url": site.videos.open(caller, &request).await? })))
        }
        (_, FOLDER_MODE) => folders::set_mode(caller, &request).await,
        (_, FOLDER_EXPIRE) => Ok(answer(caller, FolderExpire::NAME, body).await),
        (_, BACKUP_READ) if let Some(backups) = backups => {
            Ok(success(name, backups.read(&caller, &site.console().picker, request).await?))
        }
        (_, BACKUP_CLOSE) if let Some(backups) = backups => {
            backups.send(BackupJob::Close).await.map(|()| success(name, json!({})))
        }
        _ => call_own(site, caller, name, request).await,
    }
}

async fn call_own(
    site: &Site,
    caller: Caller,
    name: &str,
    request: Value,
) -> Result<Reply, ApiError> {
    let data = match (name, site.exporter()) {
        (WATCH, _) => return Ok(changes::watch(site.node.clone())),
        (PING, _) => json!({}),
        (LINK, _) => {
            let (key, _) = site.console().sessions.issue(clock::now_ms(), false);
            json!({ "url": session::link(site.address, &key) })
        }
        (LOGIN, _) => desktop::login(site.node.home().dir(), request["enabled"].as_bool()).await?,
        (FOLDER_PICK, _) => {
            let purpose = match request["purpose"].as_str() {
                Some("backup") => Purpose::Backup,
                Some("site") => Purpose::Site,
                _ => Purpose::Sync,
            };
            let dir = site.console().picker.pick(purpose).await?;
            json!({ "dir": dir })
        }
        (FOLDER_ADD, _) => {
            site.console().picker.check(Purpose::Sync, text(&request, "dir")?)?;
            return Ok(answer(caller, FolderAdd::NAME, request.to_string().into()).await);
        }
        (SITE_PUBLISH, _) => {
            site.console().picker.check(Purpose::Site, text(&request, "folder")?)?;
            let mut request = request;
            // The dialog does not show hidden files, so the user has not chosen them.
            request["hidden"] = false.into();
            return Ok(answer(caller, SitePublish::NAME, request.to_string().into()).await);
        }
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
        (EXPORT, Some(exporter)) => {
            let file = site.transfers.resolve(text(&request, "to")?)?;
            json!({ "complete": exporter.run(&site.node, file).await? })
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
    name: &str,
    pointer: &str,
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
