//! Serves the cards of handles, and takes deliveries for their inboxes.

use super::host_name;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::map_response;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use rhizome_api::Problem;
use rhizome_host::handles::{self, ITEM_BYTES_MAX, WELL_KNOWN_PATH};
use rhizome_node::Node;
use std::net::SocketAddr;
use std::time::Duration;

const BODY_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn routes() -> Router<Node> {
    let methods = get(card).post(deliver).layer(map_response(allow_any_origin));
    Router::new().route(&format!("{WELL_KNOWN_PATH}{{name}}"), methods)
}

/// Cards are public and deliveries carry no credentials, so any page may read the responses.
async fn allow_any_origin(response: Response) -> impl IntoResponse {
    ([(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")], response)
}

async fn card(State(node): State<Node>, Path(name): Path<String>, headers: HeaderMap) -> Response {
    let card = match handles::card(&node, &host_name(&headers), &name) {
        Ok(card) => card,
        Err(error) if error.id == Problem::UNKNOWN_NAME.id => {
            return StatusCode::NOT_FOUND.into_response();
        }
        Err(_) => return StatusCode::SERVICE_UNAVAILABLE.into_response(),
    };
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-cache")];
    (headers, serde_json::json!(card).to_string()).into_response()
}

async fn deliver(
    State(node): State<Node>,
    Path(name): Path<String>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    body: Body,
) -> StatusCode {
    let bytes = match tokio::time::timeout(BODY_TIMEOUT, to_bytes(body, ITEM_BYTES_MAX)).await {
        Ok(Ok(bytes)) => bytes,
        Ok(Err(_)) => return StatusCode::PAYLOAD_TOO_LARGE,
        Err(_) => return StatusCode::REQUEST_TIMEOUT,
    };
    match handles::deliver(&node, &host_name(&headers), &name, from.ip(), bytes.into()).await {
        Ok(()) => StatusCode::NO_CONTENT,
        Err(error) if error.id == Problem::UNKNOWN_NAME.id => StatusCode::NOT_FOUND,
        Err(error) if error.id == Problem::TOO_LARGE.id => StatusCode::TOO_MANY_REQUESTS,
        Err(error) => {
            tracing::warn!(%error, "cannot store an inbox item");
            StatusCode::SERVICE_UNAVAILABLE
        }
    }
}
