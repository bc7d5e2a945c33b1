//! Chooses a router by the `Host` header, so that unrelated content never shares an origin.

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use rhizome_api::domain::parse_name;
use rhizome_host::domains::host_of;
use rhizome_node::Node;
use std::sync::Arc;

pub(super) type Matcher = Box<dyn Fn(&Node, &str) -> bool + Send + Sync>;

struct Hosts {
    node: Node,
    main: Router,
    mounts: Vec<(Matcher, Router)>,
    advertised: Vec<String>,
}

/// The requested host name, in lower case and without the port. Empty if there is none.
#[must_use]
pub fn host_name(headers: &HeaderMap) -> String {
    host_of(headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default())
}

pub(super) fn router(
    node: &Node,
    main: Router<Node>,
    mounts: Vec<(Matcher, Router<Node>)>,
) -> Router {
    let bind = |routes: Router<Node>| routes.with_state(node.clone());
    Router::new().fallback(dispatch).with_state(Arc::new(Hosts {
        node: node.clone(),
        main: bind(main),
        mounts: mounts.into_iter().map(|(matches, routes)| (matches, bind(routes))).collect(),
        advertised: node.options().advertise.iter().map(|address| host_of(address)).collect(),
    }))
}

async fn dispatch(State(hosts): State<Arc<Hosts>>, request: Request) -> Response {
    let (Hosts { node, main, mounts, advertised }, name) = (&*hosts, host_name(request.headers()));
    let is_main = node.has_domain(&name) || advertised.contains(&name);
    let mounted = mounts.iter().find(|(matches, _)| !is_main && matches(node, &name));
    // A former site's service worker may still control its origin.
    let is_foreign = || !is_main && parse_name(&name).is_ok() && !node.domains().is_empty();
    if mounted.is_none() && request.uri().path().starts_with("/app") && is_foreign() {
        return StatusCode::NOT_FOUND.into_response();
    }
    let routes = mounted.map_or(main, |(_, routes)| routes).clone();
    let is_head = request.method() == Method::HEAD;
    let mut response = TowerToHyperService::new(routes).call(request).await.into_response();
    if is_head && !response.headers().contains_key(header::CONTENT_LENGTH) {
        // The inner router has emptied a streamed body. The outer one must not report length 0.
        let unsized_body = futures_util::stream::empty::<std::io::Result<Bytes>>();
        *response.body_mut() = Body::from_stream(unsized_body);
    }
    response
}
