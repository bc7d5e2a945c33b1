//! The console's routes.

use crate::{Site, assets, guard, methods, platform, subscription, transfers, tunnel, videos};
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, post};
use rhizome_api::import::ImportKind;
use rhizome_api::{ApiError, Problem, policy};
use rhizome_home::clock;
use rhizome_http::owner::caller_of;
use rhizome_http::wire::{self, METHOD_ROUTE, REQUEST_BYTES_MAX};
use rhizome_service::request::read_json;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::task::block_in_place;
use tower_http::services::ServeFile;

/// The limit for requests that hold only a key or a label.
const SMALL_BYTES_MAX: usize = 4096;

/// An uploaded file's modification time, which imports record.
const MODIFIED_HEADER: &str = "rhizome-modified-ms";

type Shared = State<Arc<Site>>;
type Outcome = Result<Response, Refusal>;

struct Refusal(ApiError);

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        Self(error)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        wire::refuse("console", &self.0)
    }
}

pub(crate) fn router(site: Arc<Site>) -> Router {
    let tunnel = tunnel::router(Arc::clone(&site), Arc::clone(&site.tunnel));
    Router::new()
        .route(METHOD_ROUTE, post(call))
        .route("/transfers", post(create_transfer))
        .route("/transfers/{id}", delete(remove_transfer))
        .route("/transfers/{id}/{*name}", get(download).put(upload))
        // Applies to the routes above only.
        .route_layer(from_fn_with_state(Arc::clone(&site), guard::owner_only))
        .route("/session", post(session))
        .route("/subscription", get(subscription::open))
        .route("/videos/{secret}", get(video))
        .with_state(site)
        .merge(tunnel)
        .fallback_service(get(assets::serve))
}

/// Signs in with a key or the token, and describes the backend.
async fn session(
    State(site): Shared,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    body: Body,
) -> Outcome {
    let request: Value = read_json(&json_body(&headers, body, SMALL_BYTES_MAX).await?)?;
    let sessions = &site.console().sessions;
    let key = request["key"].as_str().unwrap_or_default();
    let is_same_user = || platform::is_same_user(client, site.address);
    let has_key = sessions.redeem(key, clock::now_ms(), is_same_user)
        || block_in_place(|| site.restart.redeem(key));
    if !has_key && !guard::has_token(&site, &headers) {
        return Err(guard::signed_out().into());
    }
    block_in_place(|| site.restart.record_sign_in());
    Ok(done(json!({
        "token": sessions.token(),
        "tunnel": { "secret": site.restart.secret(), "epoch": site.tunnel.epoch() },
        "home": std::env::home_dir().as_deref().and_then(std::path::Path::to_str),
        "methods": methods::names(&site),
        "policies": BTreeMap::from_iter(policy::for_console()),
        "import_kinds": ImportKind::ALL,
    })))
}

async fn call(State(site): Shared, Path(name): Path<String>, request: Request) -> Outcome {
    let (parts, body) = request.into_parts();
    let body = json_body(&parts.headers, body, REQUEST_BYTES_MAX).await?;
    wire::check_no_query(&parts.uri)?;
    let caller = caller_of(&site.node, &parts.headers)?;
    Ok(wire::response(methods::call(&site, caller, &name, body).await?))
}

async fn create_transfer(State(site): Shared, headers: HeaderMap, body: Body) -> Outcome {
    let request: Value = read_json(&json_body(&headers, body, SMALL_BYTES_MAX).await?)?;
    let id = block_in_place(|| site.transfers.create(request["label"].as_str(), clock::now_ms()))?;
    Ok(done(json!({ "id": id })))
}

async fn remove_transfer(State(site): Shared, Path(id): Path<String>) -> Response {
    block_in_place(|| site.transfers.remove(&id));
    done(json!({}))
}

async fn upload(
    State(site): Shared,
    Path((id, name)): Path<(String, String)>,
    headers: HeaderMap,
    body: Body,
) -> Outcome {
    let file = site.transfers.resolve(&format!("{id}/{name}"))?;
    let modified_ms = headers.get(MODIFIED_HEADER).and_then(|ms| ms.to_str().ok()?.parse().ok());
    let written = file.write(body, modified_ms).await;
    written.map_err(|error| transfers::failed(&format!("cannot store {name}"), &error))?;
    Ok(done(json!({})))
}

async fn download(
    State(site): Shared,
    Path((id, name)): Path<(String, String)>,
    request: Request,
) -> Outcome {
    let file = site.transfers.resolve(&format!("{id}/{name}"))?;
    let read = ServeFile::new(&file.path).try_call(request.map(|_| ())).await;
    let mut response =
        read.map_err(|error| transfers::failed(&format!("cannot read {name}"), &error))?;
    // The content is untrusted: a browser must never render it in this origin.
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers.insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    Ok(response.map(Body::new))
}

async fn video(State(site): Shared, Path(secret): Path<String>, headers: HeaderMap) -> Outcome {
    Ok(videos::serve(&site, &secret, &headers)?)
}

async fn json_body(headers: &HeaderMap, body: Body, bytes_max: usize) -> Result<Bytes, ApiError> {
    let body = wire::read(body, bytes_max).await.ok_or_else(|| {
        ApiError::new(Problem::TOO_LARGE, format!("request is truncated or over {bytes_max} bytes"))
    })?;
    wire::check_kind(headers).map(|()| body)
}

fn done(data: Value) -> Response {
    wire::response(methods::success("console", data))
}
