//! Serves videos by range, so that a browser can seek without downloading them.
//!
//! A `<video>` element cannot send the owner token. The page exchanges the token for a random
//! address that reads one version of one file.

use crate::methods::caller_for;
use crate::{Site, session};
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use futures_util::stream;
use rhizome_api::files::{Entry, ReadAnswer};
use rhizome_api::{ApiError, FilesRead, FilesStat, Method, Problem};
use rhizome_http::wire::is_equal;
use rhizome_node::Caller;
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Older addresses stop working. A page plays one video at a time.
const OPEN_MAX: usize = 64;

/// The videos that have an address, newest first.
#[derive(Default)]
pub(crate) struct Videos(Mutex<VecDeque<Video>>);

#[derive(Clone)]
struct Video {
    secret: String,
    identity: String,
    /// The fields of a request that name the version.
    version: Value,
    bytes: u64,
    media_type: &'static str,
}

impl Videos {
    /// Serves `console.video`, and returns the address.
    pub(crate) async fn open(&self, caller: Caller, request: &Value) -> Result<String, ApiError> {
        let identity = caller.identity()?.id().to_string();
        let mut version = json!({ "folder": request["folder"], "version": request["version"] });
        if !request["space"].is_null() {
            version["space"] = request["space"].clone();
        }
        let Entry { path, bytes, .. } = call(caller, FilesStat::NAME, &version).await?;
        // The contents are untrusted, so the type is never one that a browser runs.
        let extension = path.rsplit('.').next().unwrap_or_default().to_lowercase();
        let is_webm = matches!(extension.as_str(), "webm" | "mkv");
        let media_type = if is_webm { "video/webm" } else { "video/mp4" };
        let secret = session::secret();
        let url = format!("/videos/{secret}");
        let mut open = self.lock();
        open.push_front(Video { secret, identity, version, bytes, media_type });
        open.truncate(OPEN_MAX);
        Ok(url)
    }

    fn find(&self, secret: &str) -> Option<Video> {
        self.lock().iter().find(|video| is_equal(&video.secret, secret)).cloned()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Video>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Responds with the requested range of a video.
pub(crate) fn serve(site: &Site, secret: &str, request: &HeaderMap) -> Result<Response, ApiError> {
    let Some(video) = site.videos.find(secret) else {
        return Ok(StatusCode::NOT_FOUND.into_response());
    };
    let (caller, size) = (caller_for(site, Some(video.identity))?, video.bytes);
    let headers = |length: u64| {
        let kind = [(header::CONTENT_TYPE, video.media_type), (header::ACCEPT_RANGES, "bytes")];
        (kind, [(header::CONTENT_LENGTH, length.to_string())])
    };
    let Some(asked) = request.get(header::RANGE) else {
        return Ok((headers(size), body(caller, video.version, 0..size)).into_response());
    };
    let Some(range) = asked.to_str().ok().and_then(|asked| select(asked, size)) else {
        let whole = [(header::CONTENT_RANGE, format!("bytes */{size}"))];
        return Ok((StatusCode::RANGE_NOT_SATISFIABLE, whole).into_response());
    };
    let part = [(header::CONTENT_RANGE, format!("bytes {}-{}/{size}", range.start, range.end - 1))];
    let (headers, body) = (headers(range.end - range.start), body(caller, video.version, range));
    Ok((StatusCode::PARTIAL_CONTENT, headers, part, body).into_response())
}

/// The first range of the header, unless it is invalid or outside the file.
fn select(header: &str, size: u64) -> Option<Range<u64>> {
    let ranges = http_range_header::parse_range_header(header).ok()?.validate(size).ok()?;
    let first = ranges.first()?;
    Some(*first.start()..size.min(first.end().saturating_add(1))).filter(|it| !it.is_empty())
}

/// Reads one chunk at a time, as fast as the browser takes them.
fn body(caller: Caller, version: Value, range: Range<u64>) -> Body {
    let chunks = stream::try_unfold(range, move |rest| {
        let (caller, request) = (caller.clone(), version.clone());
        async move {
            let chunk = next_chunk(caller, request, rest).await;
            chunk.map_err(|error| std::io::Error::other(error.message))
        }
    });
    Body::from_stream(chunks)
}

/// The start of `rest`, and what remains of it.
async fn next_chunk(
    caller: Caller,
    mut request: Value,
    rest: Range<u64>,
) -> Result<Option<(Bytes, Range<u64>)>, ApiError> {
    if rest.is_empty() {
        return Ok(None);
    }
    request["offset"] = rest.start.into();
    request["length"] = (rest.end - rest.start).into();
    let ReadAnswer { data, next } = call(caller, FilesRead::NAME, &request).await?;
    let bytes = BASE64.decode(data.as_bytes());
    let bytes = bytes.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
    Ok(Some((bytes.into(), next.unwrap_or(rest.end)..rest.end)))
}

async fn call<A: DeserializeOwned>(
    caller: Caller,
    name: &str,
    request: &Value,
) -> Result<A, ApiError> {
    #[derive(Deserialize)]
    struct Success<A> {
        data: A,
    }
    match answer(caller, name, request.to_string().into()).await {
        Reply::Envelope { error: Some(error), .. } => Err(error),
        Reply::Envelope { json, .. } => serde_json::from_slice(&json)
            .map(|Success { data }| data)
            .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error)),
        Reply::Lines(_) => unreachable!("`{name}` sends no events"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_clamped_to_the_file_or_refused() {
        for (range, part) in [("0-0", 0..1), ("4-", 4..10), ("-3", 7..10), ("8-99", 8..10)] {
            assert_eq!(select(&format!("bytes={range}"), 10), Some(part));
        }
        for (header, size) in [("bytes=10-", 10), ("bytes=5-2", 10), ("x", 10), ("bytes=0-", 0)] {
            assert_eq!(select(header, size), None, "{header}");
        }
    }
}
