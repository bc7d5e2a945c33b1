//! What visitors fetch below `/link/`: the viewer, a link's head, and its blocks.

use super::entry::Entry;
use super::integrity::Stored;
use super::store::Store;
use super::{scrub, traffic};
use crate::protocol::{BlockName, LinkId};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::map_response;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use rhizome_api::link::LinkState;
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;
use rhizome_home::blocking::on_pool;
use rhizome_host::domains;
use rhizome_node::Node;
use std::borrow::Cow;
use tokio::sync::Semaphore;

/// Returns a file of the console's bundle by name. A build without the console has none.
#[derive(Clone, Copy)]
pub struct Viewer(pub fn(&str) -> Option<Cow<'static, [u8]>>);

const PAGE: &str = "link-viewer.html";

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// The other files of the viewer and its PDF reader. Some also exist with `.gz`.
const ASSETS: [(&str, &str); 7] = [
    ("link-viewer.js", SCRIPT),
    ("link-viewer.css", "text/css; charset=utf-8"),
    ("pdf.js", SCRIPT),
    ("jbig2_nowasm_fallback.js", SCRIPT),
    ("openjpeg_nowasm_fallback.js", SCRIPT),
    ("pdf-data.bin", "application/octet-stream"),
    ("licenses.txt", "text/plain; charset=utf-8"),
];

/// Without `allow-same-origin`, the page has an opaque origin. It can reach no storage, cookie or
/// service worker of the phone app, which is served under the same name.
const POLICY: &str = "sandbox allow-scripts allow-forms allow-downloads allow-popups \
    allow-popups-to-escape-sandbox; default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src blob: data:; media-src blob:; connect-src 'self'; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
    trusted-types 'none'";

const HEADERS: [(&str, &str); 5] = [
    // To the sandboxed page, its own server is another origin.
    ("access-control-allow-origin", "*"),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("x-robots-tag", "noindex"),
    ("cache-control", "no-store"),
];

/// Concurrent reads. Each needs a thread.
static READS: Semaphore = Semaphore::const_new(16);

pub(crate) fn routes() -> Router<Node> {
    Router::new()
        .route("/link/{name}", get(viewer))
        .route("/link/{id}/{name}", get(content))
        .route_layer(map_response(add_headers))
}

async fn add_headers(uri: Uri, request: HeaderMap, mut response: Response) -> Response {
    let host = request.get(header::HOST).and_then(|it| it.to_str().ok()).or_else(|| uri.host());
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, policy(host.unwrap_or_default()));
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

/// In WebKit, `'self'` matches no request of a sandboxed page, so the policy also names the host.
/// A reverse proxy may have changed the scheme and the port.
fn policy(host: &str) -> HeaderValue {
    let name = host.split(':').next().unwrap_or_default();
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    if name.is_empty() || !name.bytes().all(is_plain) {
        return HeaderValue::from_static(POLICY);
    }
    let sources = format!("'self' https://{name}:*/link/ http://{name}:*/link/");
    HeaderValue::from_str(&POLICY.replace("'self'", &sources)).expect("the policy is ASCII")
}

/// Where a tenant's links open.
pub(super) fn origin(node: &Node, tenant: &IdentityHome) -> Result<String, ApiError> {
    let refuse = |message| ApiError::new(Problem::PRECONDITION, message);
    node.state::<Viewer>().0(PAGE)
        .ok_or_else(|| refuse("the host was built without the viewer"))?;
    domains::ensure_loaded(node)?;
    let named = domains::of_tenant(node, tenant).and_then(|name| node.browser_address_at(&name));
    // Browsers decrypt only in a secure context.
    let secure = |address: String| {
        let address: Uri = address.parse().ok()?;
        let is_local = matches!(address.host()?, "127.0.0.1" | "localhost" | "[::1]");
        match address.scheme_str()? {
            "wss" => Some(format!("https://{}", address.authority()?)),
            _ => is_local.then_some(format!("http://{}", address.authority()?)),
        }
    };
    let origin = named.into_iter().chain(node.browser_addresses()).find_map(secure);
    origin.ok_or_else(|| refuse("the host has no HTTPS address, which links need"))
}

async fn viewer(
    State(node): State<Node>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<Response, StatusCode> {
    let read = |name: &str| node.state::<Viewer>().0(name).ok_or(StatusCode::NOT_FOUND);
    let Some((name, media_type)) = ASSETS.into_iter().find(|(asset, _)| *asset == name) else {
        // The page also explains an address that was cut off.
        let headers = [(header::CONTENT_TYPE, "text/html; charset=utf-8")];
        return Ok((headers, read(PAGE)?).into_response());
    };
    let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|it| it.to_str().ok());
    let headers = [(header::CONTENT_TYPE, media_type)];
    if accepted.is_some_and(|list| list.split(',').any(|coding| coding.trim() == "gzip"))
        && let Ok(compressed) = read(&format!("{name}.gz"))
    {
        return Ok((headers, [(header::CONTENT_ENCODING, "gzip")], compressed).into_response());
    }
    Ok((headers, read(name)?).into_response())
}

async fn content(
    State(node): State<Node>,
    Path((id, name)): Path<(String, String)>,
) -> Result<Response, StatusCode> {
    let id = LinkId::try_from(id).map_err(|_| StatusCode::NOT_FOUND)?;
    let block = (name != "head").then(|| BlockName::try_from(name)).transpose();
    let block = block.map_err(|_| StatusCode::NOT_FOUND)?;
    let permit = READS.acquire().await;
    let found = on_pool(move || {
        // The permit outlives the read even if the visitor disconnects.
        let _permit = permit;
        read(&node, &id, block.as_ref())
    });
    let bytes = found.await.map_err(|error| {
        tracing::warn!(%error, "cannot read a link");
        StatusCode::SERVICE_UNAVAILABLE
    })??;
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], bytes).into_response())
}

/// The head or a block, or else the status that refuses it.
fn read(
    node: &Node,
    id: &LinkId,
    block: Option<&BlockName>,
) -> Result<Result<Vec<u8>, StatusCode>, ApiError> {
    let Some(entry) = Entry::read(node, id)? else { return Ok(Err(StatusCode::NOT_FOUND)) };
    let store = Store { node, tenant: &entry.tenant()? };
    match entry.status(node, id, 0).state {
        LinkState::Active if store.home().is_some() => {}
        // The tenant was removed, or this node of a bucket has not heard of it yet.
        LinkState::Active => return Ok(Err(StatusCode::SERVICE_UNAVAILABLE)),
        LinkState::Expired => return Ok(Err(StatusCode::GONE)),
        LinkState::Disabled => return Ok(Err(StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS)),
        LinkState::Exhausted => return Ok(Err(StatusCode::TOO_MANY_REQUESTS)),
        _ => return Ok(Err(StatusCode::NOT_FOUND)),
    }
    // A head is not counted, or the id alone would be enough to use up the cap.
    let Some(block) = block else { return Ok(Ok(entry.head.unwrap_or_default().into_bytes())) };
    let bytes = match scrub::read(store, id, block)? {
        Ok(bytes) => bytes,
        Err(Stored::Missing) => return Ok(Err(StatusCode::NOT_FOUND)),
        Err(_) => return Ok(Err(StatusCode::SERVICE_UNAVAILABLE)),
    };
    traffic::add(node, id, entry.served_bytes, bytes.len() as u64);
    rhizome_host::site_traffic::add(node, *store.tenant, bytes.len() as u64);
    Ok(Ok(bytes))
}
