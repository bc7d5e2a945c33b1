//! The local API: HTTP over the pod's private socket, `POST /v1/<method>` with JSON.
//!
//! Here bytes become requests and refusals.
//!
//! In this folder:
//!
//! - `methods`: which method does what, a file for each noun
//! - `streams`: answers of many lines
//! - `pipelining`: questions of one connection take effect in their order
//! - `client`: asking a pod that another process runs

pub mod client;
pub mod methods;
pub mod pipelining;
pub mod streams;

use crate::platform;
use crate::pod::Pod;
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method as Verb, StatusCode, Uri, header};
use axum::response::Response;
use futures_util::StreamExt;
use rhizome_api::{
    ApiError, Empty, Envelope, ErrorCode, Exit, Method, PATH_PREFIX, Problem, unknown_field,
};
use rhizome_schema::json::check_numbers;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The largest request: a batch of one event is 1.4 MiB, and JSON writes its bytes several times
/// longer; beyond that is a mistake.
pub const REQUEST_BYTES_MAX: usize = 8 << 20;

/// How much of a refused request is read and thrown away. A caller that is still writing when we
/// close never reads why; one that writes on beyond this does not want to know.
const DISCARDED_BYTES_MAX: usize = 64 << 20;

/// How long answers under way are waited for when the pod ends, so that a caller that does not
/// read cannot keep it.
const GRACE: Duration = Duration::from_secs(5);

/// How long a pod that ends still answers those who had reached it before its sign was taken away:
/// they cannot know whether what they asked was done.
const LAST_CALLS: Duration = Duration::from_millis(20);

/// What one line of a stream is.
pub const LINES_TYPE: HeaderValue = HeaderValue::from_static("application/x-ndjson");

/// The content type of an answer.
pub const JSON_TYPE: HeaderValue = HeaderValue::from_static("application/json");

/// The header that names the identity for which a request is meant.
const IDENTITY_HEADER: &str = "rhizome-identity";

#[derive(Clone)]
struct Desk {
    pod: Pod,
    token: Option<Arc<str>>,
}

/// Serves the local API until the pod is asked to end.
pub async fn serve(pod: Pod) -> io::Result<()> {
    let platform::Door { listener, token, sign } = platform::open_door(pod.dir()).await?;
    let desk = Desk { pod: pod.clone(), token: token.map(Arc::from) };
    let app = Router::new().fallback(answer).with_state(desk);
    let stopping = pod.clone();
    let served = axum::serve(listener, app).with_graceful_shutdown(async move {
        stopping.asked_to_stop().await;
        drop(sign);
        tokio::time::sleep(LAST_CALLS).await;
    });
    let ended = tokio::select! {
        ended = served => ended,
        () = async {
            pod.asked_to_stop().await;
            tokio::time::sleep(GRACE).await;
        } => Ok(()),
    };
    // Whoever sleeps between two tries to reach a device ends with the pod.
    for identity in pod.identities() {
        identity.wake.notify_one();
    }
    ended
}

async fn answer(State(desk): State<Desk>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let path = parts.uri.path();
    let Some(name) = path.strip_prefix(PATH_PREFIX).filter(|_| parts.method == Verb::POST) else {
        let message = format!("no `{} {path}` here; ask with POST {PATH_PREFIX}…", parts.method);
        discard(body).await;
        return refuse("", &ApiError::new(Problem::POD_NOT_UNDERSTOOD, message));
    };
    if let Err(error) = check(&parts.headers, desk.token.as_deref()).and(check_no_query(&parts.uri))
    {
        discard(body).await;
        return refuse(name, &error);
    }
    match read(body, REQUEST_BYTES_MAX).await {
        Some(body) => match meant(desk.pod, &parts.headers) {
            Ok(pod) => methods::answer(pod, name, body).await,
            Err(error) => refuse(name, &error),
        },
        None => {
            let message = format!("request is cut off or larger than {REQUEST_BYTES_MAX} bytes");
            refuse(name, &ApiError::new(Problem::TOO_LARGE, message))
        }
    }
}

/// The pod for a request. For one that names an identity it speaks of no other, whatever the person
/// chooses while it answers.
fn meant(pod: Pod, headers: &HeaderMap) -> Result<Pod, ApiError> {
    let Some(named) = headers.get(IDENTITY_HEADER) else { return Ok(pod) };
    let identity = pod.current()?;
    if *named != identity.id().to_string() {
        return Err(ApiError::new(Problem::ABORTED, "another identity was chosen meanwhile"));
    }
    Ok(pod.speaking_of(identity))
}

/// Reads the body of a request that is refused: whoever still writes when we close never reads why.
/// One that takes its time is not waited for, for it may be anybody's.
pub async fn discard(body: Body) {
    let _ = tokio::time::timeout(GRACE, read(body, 0)).await;
}

/// Reads a body to its end and keeps it if it is whole and no longer than `bytes_max`.
pub async fn read(body: Body, bytes_max: usize) -> Option<Bytes> {
    let mut parts = body.into_data_stream();
    let (mut kept, mut length) = (Vec::new(), 0);
    while let Some(part) = parts.next().await {
        let part = part.ok()?;
        length += part.len();
        match length {
            _ if length <= bytes_max => kept.extend_from_slice(&part),
            ..=DISCARDED_BYTES_MAX => kept = Vec::new(),
            _ => return None,
        }
    }
    (length <= bytes_max).then(|| kept.into())
}

/// Forms of web pages send no JSON.
pub fn check_kind(headers: &HeaderMap) -> Result<(), ApiError> {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let kind = kind.and_then(|kind| kind.split(';').next()).unwrap_or_default().trim();
    if kind.eq_ignore_ascii_case("application/json") {
        return Ok(());
    }
    let message = format!("request is of type `{kind}`, not application/json");
    Err(ApiError::new(Problem::USAGE, message))
}

/// Nobody would read `?dry_run=true`, and it would be done.
pub fn check_no_query(uri: &Uri) -> Result<(), ApiError> {
    let Some(query) = uri.query().filter(|query| !query.is_empty()) else { return Ok(()) };
    let message = format!("`?{query}` is not read; a request is all in its body");
    Err(ApiError::new(Problem::USAGE, message))
}

/// Web pages send an origin, and forms send no JSON: neither speaks to this socket.
fn check(headers: &HeaderMap, token: Option<&str>) -> Result<(), ApiError> {
    check_kind(headers)?;
    if headers.contains_key(header::ORIGIN) {
        let message = "web pages do not speak to the socket of a pod";
        return Err(ApiError::new(Problem::NOT_PERMITTED, message));
    }
    let shown = headers.get(header::AUTHORIZATION).and_then(|shown| shown.to_str().ok());
    let shown = shown.and_then(|shown| shown.strip_prefix("Bearer "));
    match token {
        Some(token) if !shown.is_some_and(|shown| is_equal(shown, token)) => {
            Err(ApiError::new(Problem::NOT_PERMITTED, "the secret of the pod was not shown"))
        }
        _ => Ok(()),
    }
}

/// Compares without telling by its time how much is right.
fn is_equal(a: &str, b: &str) -> bool {
    let wrong = a.bytes().zip(b.bytes()).fold(0, |wrong, (a, b)| wrong | (a ^ b));
    a.len() == b.len() && wrong == 0
}

/// An answer of one envelope.
pub fn envelope<A: serde::Serialize>(envelope: &Envelope<A>) -> Response {
    let status = envelope.error.as_ref().map_or(StatusCode::OK, status_of);
    let text = serde_json::to_vec(envelope).expect("answers have a JSON form");
    respond(status, JSON_TYPE, Body::from(text))
}

/// A refusal of the method called `name`.
pub fn refuse(name: &str, error: &ApiError) -> Response {
    envelope(&Envelope::<Empty>::refusal(name, error.clone()))
}

/// An answer of many lines.
pub fn lines(body: Body) -> Response {
    respond(StatusCode::OK, LINES_TYPE, body)
}

fn respond(status: StatusCode, kind: HeaderValue, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// The nearest word of HTTP; callers read the envelope.
fn status_of(error: &ApiError) -> StatusCode {
    if error.id == Problem::TOO_LARGE.id {
        return StatusCode::PAYLOAD_TOO_LARGE;
    }
    if error.code == ErrorCode::Unavailable {
        return StatusCode::SERVICE_UNAVAILABLE;
    }
    let exit = Exit::ALL.into_iter().find(|exit| exit.number() == error.exit);
    match exit.unwrap_or(Exit::Error) {
        Exit::Ok => StatusCode::OK,
        Exit::Usage => StatusCode::BAD_REQUEST,
        Exit::NotPermitted => StatusCode::FORBIDDEN,
        Exit::NotFound | Exit::Incompatible => StatusCode::NOT_FOUND,
        Exit::Conflict => StatusCode::CONFLICT,
        Exit::Unconfirmed => StatusCode::GATEWAY_TIMEOUT,
        Exit::Quota => StatusCode::INSUFFICIENT_STORAGE,
        Exit::Unreachable | Exit::Interrupted => StatusCode::SERVICE_UNAVAILABLE,
        Exit::Error | Exit::Damaged | Exit::Partial => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// Says in the log which call a line is about.
fn span<M: Method>() -> tracing::Span {
    tracing::error_span!("call", method = M::NAME)
}

/// Reads a request of a method; nothing at all counts as `{}`.
pub fn request_of<M: Method>(body: &Bytes) -> Result<M::Request, ApiError> {
    let request: Value = if body.is_empty() { json!({}) } else { read_json(body)? };
    check_numbers(&String::from_utf8_lossy(body))
        .map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    if let Some(unknown) = unknown_field::<M>(&request) {
        return Err(ApiError::new(Problem::USAGE, unknown.to_string()));
    }
    serde_json::from_value(request).map_err(|error| misshapen(&error))
}

/// Reads what is asked beside the methods.
pub fn read_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body).map_err(|error| misshapen(&error))
}

fn misshapen(error: &serde_json::Error) -> ApiError {
    ApiError::new(Problem::USAGE, "request is not of the method's form").caused_by(error)
}
