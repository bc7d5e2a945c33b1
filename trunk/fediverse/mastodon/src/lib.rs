//! What people and their apps use of a Fediverse account: the Mastodon client API with OAuth,
//! uploads, and the public web pages. `rhizome-social` stores the account and federates it.
//!
//! IO shell: serves HTTP requests from the host's records.

mod api;
mod local;
mod oauth;
mod pages;
mod params;
pub mod picture;
mod reply;
pub mod sessions;
pub mod uploads;

use axum::Router;
use axum::http::{HeaderMap, header};
use axum::routing::{any, get, post};
use reply::Failure;
use rhizome_node::Node;

/// The routes to serve on `social.DOMAIN`.
pub fn router() -> Router<Node> {
    let for_apps = Router::new()
        .route("/api/{*path}", any(api::serve))
        .route("/oauth/token", post(oauth::token))
        .route("/oauth/revoke", post(oauth::revoke))
        .route("/.well-known/oauth-authorization-server", get(oauth::metadata))
        .route("/media/{name}/{file}", get(uploads::serve))
        .route("/blank.png", get(uploads::blank))
        .route_layer(axum::middleware::from_fn(reply::allow_any_origin));
    let authorize = get(oauth::authorize).post(oauth::authorize);
    Router::new()
        .route("/oauth/authorize", authorize.clone())
        .route("/oauth/authorize/", authorize)
        .route("/@{name}", get(pages::profile))
        .route("/@{name}/{id}", get(pages::post))
        .route("/tags/{name}", get(pages::tag))
        .route("/social.css", get(pages::style))
        .merge(for_apps)
}

/// Reads bytes as a JSON body, a form and a client id. This is the entry point for fuzzing.
#[must_use]
pub fn is_request(bytes: &[u8]) -> bool {
    let params = params::Params::from_json(bytes);
    let params = params.unwrap_or_else(|| params::Params::from_form(bytes));
    !params.rows("fields_attributes").is_empty() || oauth::Client::named_in(&params).is_ok()
}

/// The account domain that a request is addressed to.
fn domain(node: &Node, headers: &HeaderMap) -> Result<String, Failure> {
    let host = rhizome_host::domains::host_of(params::header_text(headers, header::HOST.as_str()));
    rhizome_social::host::domain_of(node, &host).ok_or_else(Failure::not_found)
}
