//! WebDAV over the versions of synced folders, at `/dav/files/FOLDER/PATH`.
//!
//! `dav-server` implements the protocol. It treats many storage errors as "absent" and starts some
//! changes that cannot finish, so this module validates a request first, and replaces the response
//! if the storage failed.

mod file;
mod filesystem;
mod location;
mod locks;
mod modified;
mod properties;
mod request;
mod storage;
mod upload;

pub(crate) use location::{PREFIX, servable_folder, serves, url_path};
pub(crate) use storage::folders;

use crate::Session;
use crate::response::{from_error, plain};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use dav_server::DavHandler;
use filesystem::Filesystem;
use futures_util::{StreamExt, TryStreamExt, stream};
use locks::Locks;
use request::Checked;
use rhizome_api::files::PART_BYTES;
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::lock;
use rhizome_identity::IdentityId;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

/// Replaces the library's list, which includes partial updates.
const COMPLIANCE: &str = "1, 2, 3";

/// The locks of each identity and space.
#[derive(Default)]
pub(crate) struct State(Mutex<BTreeMap<IdentityId, Arc<Locks>>>);

pub(crate) async fn handle(state: &State, session: &Session, request: Request) -> Response {
    let checked = match request::check(session, request).await {
        Ok(checked) => checked,
        Err(refusal) => return *refusal.0,
    };
    let locks = Arc::clone(lock(&state.0).entry(session.identity().id()).or_default());
    // A task, so that a disconnect cannot stop a MOVE after it has deleted its destination.
    match session.node().tasks().spawn(perform(session.clone(), locks, checked)).await {
        Ok(Some(result)) => result.unwrap_or_else(|error| from_error(&error)),
        Ok(None) => plain(StatusCode::SERVICE_UNAVAILABLE, "the pod is stopping"),
        Err(_) => plain(StatusCode::INTERNAL_SERVER_ERROR, "internal error; see the pod's log"),
    }
}

/// The response to `OPTIONS /`. It is the same for everybody, and Office sends no credentials.
pub(crate) fn top_options() -> Response {
    [("dav", COMPLIANCE), ("ms-author-via", "DAV"), ("allow", "OPTIONS, PROPFIND")].into_response()
}

async fn perform(
    session: Session,
    locks: Arc<Locks>,
    checked: Checked,
) -> Result<Response, ApiError> {
    let Checked { request, path, writes, intent, times } = checked;
    let _guard = if writes { Some(locks.writing.lock().await) } else { None };
    locks.expire(SystemTime::now()).await;
    let is_download = request.method() == Method::GET;
    let is_dated = intent.mtime_ms.is_some();
    let filesystem = Filesystem::new(session, intent);
    let handler = DavHandler::<()>::builder()
        .strip_prefix(PREFIX)
        .filesystem(Box::new(filesystem.clone()))
        .locksystem(locks.system())
        .methods(request::methods())
        .autoindex(false)
        .read_buf_size(PART_BYTES)
        .build_handler();
    let (mut parts, mut body) = handler.handle(request).await.into_parts();
    if let Some(token) = parts.headers.get("lock-token").and_then(|token| token.to_str().ok()) {
        locks.track(path.clone(), token).await?;
    }
    if let Some(compliance) = parts.headers.get_mut("dav") {
        *compliance = HeaderValue::from_static(COMPLIANCE);
    }
    if is_dated && parts.status.is_success() {
        parts.headers.insert(modified::HEADER, HeaderValue::from_static("accepted"));
    }
    // The library does its work while the body is read. A later error aborts a download.
    let body = if is_download {
        body.try_next().await.map(|first| match first {
            Some(first) => Body::from_stream(stream::iter([Ok(first)]).chain(body)),
            None => Body::empty(),
        })
    } else {
        let mut whole = body.map_ok(|bytes| bytes.to_vec()).try_concat().await;
        if let (StatusCode::MULTI_STATUS, Ok(xml)) = (parts.status, &mut whole) {
            let mut text = properties::with_status(&String::from_utf8_lossy(xml));
            if let Some(times) = times {
                filesystem.check()?;
                text = times.apply(&filesystem.session, &path, text).await?;
            }
            *xml = text.into_bytes();
        }
        whole.map(Body::from)
    };
    filesystem.check()?;
    let body = body.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?;
    Ok(Response::from_parts(parts, body))
}
