//! A site's HTTP origin: its files, and below `/_rhizome/` what a verifying client needs.

mod chunks;
mod files;
mod range;

use super::address;
use super::catalog::{self, Row};
use super::compression::gzip_block;
use super::site::Site;
use axum::Router;
use axum::body::{Bytes, HttpBody};
use axum::extract::State;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use rhizome_api::site::SiteState;
use rhizome_home::clock;
use rhizome_ipfs::{Cid, Codec};
use rhizome_node::Node;
use std::sync::Arc;

/// Headers of every response, unless its handler sets another value.
const DEFAULT_HEADERS: [(&str, &str); 4] = [
    ("x-content-type-options", "nosniff"),
    // Revalidation makes updates and takedowns take effect at once.
    ("cache-control", "no-cache"),
    ("access-control-allow-origin", "*"),
    // Disables `document.domain`, which would join the origins of sibling sites.
    ("origin-agent-cluster", "?1"),
];

const VARY: [(&str, &str); 1] = [("vary", "Accept-Encoding")];
const GZIP: [(&str, &str); 1] = [("content-encoding", "gzip")];

/// The routes for the hosts that [`crate::is_site_host`] accepts.
pub fn router() -> Router<Node> {
    Router::new().fallback(serve)
}

async fn serve(State(node): State<Node>, request: Parts) -> Response {
    let (row, is_get) = (find(&node, &request), request.method == Method::GET);
    let mut response = route(node.clone(), row.clone(), request)
        .await
        .unwrap_or_else(|status| (status, format!("{status}\n")).into_response());
    for (name, value) in DEFAULT_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    // A streamed file has no exact size hint, and counts its chunks itself.
    if let (Ok(row), Some(bytes), true) = (row, response.body().size_hint().exact(), is_get) {
        row.count_served(&node, bytes);
    }
    response
}

fn find(node: &Node, request: &Parts) -> Result<Arc<Row>, StatusCode> {
    let host = header_text(request, "host").unwrap_or_default().to_ascii_lowercase();
    let host = host.split(':').next().unwrap_or_default().trim_end_matches('.');
    let (name, parent) = host.split_once('.').ok_or(StatusCode::NOT_FOUND)?;
    let rows = catalog::rows(node).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    if catalog::is_unreadable(node, name) {
        return Err(StatusCode::SERVICE_UNAVAILABLE);
    }
    let row = rows.get(name).filter(|row| address::is_below(&row.entry, parent));
    row.cloned().ok_or(StatusCode::NOT_FOUND)
}

async fn route(
    node: Node,
    row: Result<Arc<Row>, StatusCode>,
    request: Parts,
) -> Result<Response, StatusCode> {
    if !matches!(request.method, Method::GET | Method::HEAD) {
        return Ok((StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET, HEAD")]).into_response());
    }
    let path = request.uri.path();
    if let Some(asset) = rhizome_worker::asset(path) {
        let headers = [("content-type", asset.content_type), ("service-worker-allowed", "/")];
        let body = Bytes::from_static(asset.body.as_bytes());
        let body = negotiate(&request, Cid::of(Codec::Raw, &body), body).await;
        return Ok((headers, body).into_response());
    }
    let row = row?;
    let site = row.live(&node).ok_or_else(|| match catalog::state(&node, &row.entry) {
        SiteState::Published => StatusCode::SERVICE_UNAVAILABLE,
        SiteState::Incomplete => StatusCode::NOT_FOUND,
        SiteState::TakenDown => StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS,
        SiteState::Unpublished | SiteState::TenantRemoved => StatusCode::GONE,
    })?;
    if path == "/_rhizome/site.json" {
        return signed_root(&node, &site);
    }
    if let Some(cid) = path.strip_prefix("/_rhizome/ipfs/") {
        return block(&node, &site, cid, &request).await;
    }
    files::Files::new(node, site, row).serve(request).await
}

/// Without a valid record, workers uninstall themselves and the origin serves the files directly.
fn is_signed(site: &Site) -> bool {
    site.expires_ms > clock::now_ms()
}

fn signed_root(node: &Node, site: &Site) -> Result<Response, StatusCode> {
    if !is_signed(site) {
        return Err(StatusCode::NOT_FOUND);
    }
    let (record, mirrors) = (BASE64.encode(&site.record), site.mirrors(node));
    let body = serde_json::json!({"v": 1, "name": site.key, "record": record, "mirrors": mirrors});
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, body.to_string()).into_response())
}

async fn block(
    node: &Node,
    site: &Site,
    cid: &str,
    request: &Parts,
) -> Result<Response, StatusCode> {
    let cid = cid.parse().map_err(|_| StatusCode::BAD_REQUEST)?;
    site.blocks.get(&cid).ok_or(StatusCode::NOT_FOUND)?;
    let bytes = site.block(node, &cid).await.ok_or(StatusCode::SERVICE_UNAVAILABLE)?;
    let headers = [
        (header::CONTENT_TYPE, "application/vnd.ipld.raw"),
        (header::CONTENT_DISPOSITION, "attachment"),
        (header::CACHE_CONTROL, "public, max-age=31536000, immutable"),
    ];
    Ok((headers, negotiate(request, cid, bytes.into()).await).into_response())
}

/// A block in the content coding that the client accepts.
async fn negotiate(request: &Parts, cid: Cid, block: Bytes) -> Response {
    match gzip_block(&request.headers, cid, &block).await {
        Some(compressed) => (VARY, GZIP, compressed).into_response(),
        None => (VARY, block).into_response(),
    }
}

fn header_text<'a>(request: &'a Parts, name: &str) -> Option<&'a str> {
    request.headers.get(name)?.to_str().ok()
}
