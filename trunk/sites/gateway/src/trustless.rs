//! The trustless gateway protocol, shared by hosts and mirrors.
//!
//! Responses are never of a type that a browser renders: the host's origin also serves apps.

mod car_stream;
mod request;

pub use request::{ContentRequest, NameRequest};

use crate::Rejection;
use async_trait::async_trait;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{self, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_TYPE, ETAG, VARY};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use car_stream::CarStream;
use request::Format;
use rhizome_home::clock;
use rhizome_ipfs::ipns::{Name, Record};
use rhizome_ipfs::{Cid, Limits, Walk};
use rhizome_site::compression::gzip_block;
use std::sync::Arc;

/// The identity CID of the empty block, which clients request as a health check.
pub(crate) const PROBE: &str = "bafkqaaa";
/// A CAR header with [`PROBE`] as its root.
const PROBE_CAR: &[u8] = b"\x19\xa2eroots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00gversion\x01";

/// The blocks that one request may read.
#[async_trait]
pub trait Content: Send + Sync {
    /// Returns a verified block, or the response that explains its absence.
    async fn block(&self, cid: &Cid) -> Result<Bytes, Rejection>;

    /// Accounts for bytes that are about to be sent. It may delay or refuse them.
    async fn charge(&self, _bytes: u64) -> Result<(), Rejection> {
        Ok(())
    }

    /// Whether caches must not store the response.
    fn is_private(&self) -> bool {
        false
    }
}

/// Answers `GET` or `HEAD /ipfs/…`.
///
/// # Errors
///
/// Fails if the content is absent or exceeds a limit. A later failure aborts the CAR's body.
pub async fn serve_content(
    parts: &Parts,
    request: ContentRequest,
    content: Arc<dyn Content>,
) -> Result<Response, Rejection> {
    let content_type = [(CONTENT_TYPE, request.content_type())];
    let Some(root) = request.root else {
        let body = if request.format == Format::Car { PROBE_CAR } else { &[] };
        return Ok((content_type, body).into_response());
    };
    let (roots, mut payload) = load(root, &request, &content).await.map_err(|mut rejection| {
        if request.only_if_cached && rejection.status == StatusCode::NOT_FOUND {
            rejection.status = StatusCode::PRECONDITION_FAILED;
        }
        rejection
    })?;
    let target = roots.last().unwrap_or(&root);
    // Private blocks are encrypted, so they would not shrink.
    let is_gzip = !content.is_private() && payload.compress(&parts.headers, *target).await;
    let (etag, extension) = match payload {
        Payload::Block(_) => (format!("\"{target}.raw\""), "bin"),
        Payload::Car(_) => (format!("\"{root}.car.{}\"", request.fingerprint()), "car"),
    };
    let caching = match content.is_private() {
        true => "private, no-store",
        false => "public, max-age=29030400, immutable",
    };
    let (status, body) = match matches_etag(&parts.headers, &etag) {
        true => (StatusCode::NOT_MODIFIED, Body::empty()),
        false => (StatusCode::OK, payload.into_body(&parts.method, &*content).await?),
    };
    let headers = [
        (ETAG, if is_gzip { format!("W/{etag}") } else { etag }),
        (VARY, "Accept, Accept-Encoding".to_owned()),
        (CACHE_CONTROL, caching.to_owned()),
        (CONTENT_DISPOSITION, request.disposition(&format!("{target}.{extension}"))),
    ];
    let roots = roots.iter().map(Cid::to_string).collect::<Vec<_>>().join(",");
    let location = [("x-ipfs-path", parts.uri.path()), ("x-ipfs-roots", &roots)];
    let negotiated = request.location(&parts.uri).map(|url| [(header::CONTENT_LOCATION, url)]);
    let has_coding = is_gzip && status == StatusCode::OK;
    let coding = has_coding.then_some([(header::CONTENT_ENCODING, "gzip")]);
    Ok((status, content_type, headers, location, negotiated, coding, body).into_response())
}

enum Payload {
    Block(Bytes),
    Car(Box<CarStream>),
}

impl Payload {
    /// Replaces a block with its gzip encoding if that suits the client. Returns whether it did.
    async fn compress(&mut self, request: &HeaderMap, cid: Cid) -> bool {
        let Self::Block(bytes) = self else { return false };
        let Some(compressed) = gzip_block(request, cid, bytes).await else { return false };
        *bytes = compressed;
        true
    }

    async fn into_body(self, method: &Method, content: &dyn Content) -> Result<Body, Rejection> {
        match self {
            // The router drops the body and keeps its length, if that is known.
            Self::Block(bytes) if method == Method::HEAD => Ok(bytes.into()),
            Self::Car(_) if method == Method::HEAD => {
                Ok(Body::from_stream(futures_util::stream::empty::<std::io::Result<Bytes>>()))
            }
            Self::Block(bytes) => content.charge(bytes.len() as u64).await.map(|()| bytes.into()),
            Self::Car(stream) => stream.into_body().await,
        }
    }
}

/// Resolves the path and reads the start of the response. Returns the CID of each path segment.
async fn load(
    root: Cid,
    request: &ContentRequest,
    content: &Arc<dyn Content>,
) -> Result<(Vec<Cid>, Payload), Rejection> {
    if request.format == Format::Car {
        let stream = CarStream::open(root, request.selection.clone(), content.clone()).await?;
        return Ok((stream.roots().to_vec(), Payload::Car(Box::new(stream))));
    }
    let limits = Limits { bytes: car_stream::PATH_BYTES_MAX, ..Limits::default() };
    let mut walk = Walk::new(root, request.selection.clone(), limits);
    loop {
        let bytes = content.block(&walk.wanted().expect("the target is still unread")).await?;
        if walk.target().is_some() {
            return Ok((walk.roots().to_vec(), Payload::Block(bytes)));
        }
        walk.feed(&bytes)?;
    }
}

fn matches_etag(headers: &HeaderMap, etag: &str) -> bool {
    request::list(headers, header::IF_NONE_MATCH)
        .any(|tag| tag == "*" || tag.trim_start_matches("W/") == etag)
}

/// Answers `GET /ipns/…` with the signed record, or redirects to the content that it names.
///
/// # Errors
///
/// Fails unless `signed` is an unexpired record of the requested name.
pub fn serve_name(request: &NameRequest, signed: Option<&[u8]>) -> Result<Response, Rejection> {
    let response = signed.and_then(|signed| match &request.content_suffix {
        None => record_response(&request.name, signed),
        Some(suffix) => {
            let root = unexpired(&request.name, signed)?.root()?;
            Some(Redirect::temporary(&format!("/ipfs/{root}{suffix}")).into_response())
        }
    });
    response.ok_or_else(|| Rejection::new(StatusCode::NOT_FOUND, "no valid record for this name"))
}

pub(crate) fn record_response(name: &Name, signed: &[u8]) -> Option<Response> {
    let record = unexpired(name, signed)?;
    let max_age = record.ttl_ms.min(record.expires_ms.saturating_sub(clock::now_ms())) / 1000;
    let headers = [
        (CONTENT_TYPE, Format::Record.media_type().to_owned()),
        (CACHE_CONTROL, format!("public, max-age={max_age}")),
        (ETAG, format!("\"{}\"", blake3::hash(signed))),
        (CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.ipns-record\"")),
    ];
    Some((headers, signed.to_vec()).into_response())
}

fn unexpired(name: &Name, signed: &[u8]) -> Option<Record> {
    Record::verify(name, signed).ok().filter(|record| record.expires_ms > clock::now_ms())
}

/// Middleware that lets any web page read the responses, errors included. No route uses cookies.
pub async fn cors(request: Request, next: Next) -> Response {
    let mut response = match *request.method() {
        Method::OPTIONS => {
            let allowed = [
                (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD, PUT, OPTIONS"),
                (header::ACCESS_CONTROL_ALLOW_HEADERS, "Authorization, *"),
                (header::ACCESS_CONTROL_MAX_AGE, "86400"),
            ];
            (StatusCode::NO_CONTENT, allowed).into_response()
        }
        _ => next.run(request).await,
    };
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, "*"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, "sandbox"),
    ];
    response.headers_mut().entry(VARY).or_insert(HeaderValue::from_static("Accept"));
    response
        .headers_mut()
        .extend(headers.map(|(name, text)| (name, HeaderValue::from_static(text))));
    response
}
