//! The HTTP routes for other servers.

mod admission;
mod discovery;
mod inbox;
mod objects;

pub(super) use admission::Admission;
pub use objects::serve_page_object;

use super::Account;
use super::directory::{self, Stage};
use super::outbound::{Failure, header};
use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use rhizome_api::{ApiError, Problem};
use rhizome_host::domains::host_of;
use rhizome_node::Node;

/// An error response.
struct Refusal(StatusCode, String);

type Reply = Result<Response, Refusal>;

/// The routes that `DOMAIN` gains. They respond with 404 unless the operator has enabled it.
pub fn discovery_routes() -> Router<Node> {
    Router::new()
        .route("/.well-known/webfinger", get(discovery::webfinger))
        .route("/.well-known/host-meta", get(discovery::host_meta))
        .route("/.well-known/nodeinfo", get(discovery::nodeinfo_links))
}

/// The ActivityPub routes of `social.DOMAIN`.
pub fn router() -> Router<Node> {
    discovery_routes()
        .route("/nodeinfo/2.0", get(discovery::nodeinfo))
        .route("/actor", get(objects::instance))
        .route("/actor/outbox", get(objects::instance_outbox))
        .route("/actor/inbox", post(|| async { StatusCode::ACCEPTED }))
        .route("/users/{name}", get(objects::actor))
        .route("/users/{name}/{*rest}", get(objects::below_actor).post(inbox::receive))
}

/// For this host's own requests, which also resolve the URLs of web pages.
pub(super) fn local_router() -> Router<Node> {
    async fn redirect(uri: Uri) -> Redirect {
        let page = uri.path().trim_start_matches("/@");
        Redirect::to(&format!("/users/{}", page.replacen('/', "/posts/", 1)))
    }
    router().route("/@{name}", get(redirect)).route("/@{name}/{id}", get(redirect))
}

/// Whether a request asks for ActivityPub instead of a web page.
#[must_use]
pub fn wants_activity(headers: &HeaderMap) -> bool {
    ["activity+json", "ld+json"].iter().any(|kind| header(headers, "accept").contains(kind))
}

/// The enabled domain of a request to `DOMAIN` or `social.DOMAIN`.
fn domain(node: &Node, headers: &HeaderMap) -> Result<String, Refusal> {
    let host = host_of(header(headers, "host"));
    let domain = host.strip_prefix("social.").filter(|_| !node.has_domain(&host)).unwrap_or(&host);
    let is_enabled = node.has_domain(domain) && directory::recent(node)?.serves(node, domain);
    is_enabled.then(|| domain.to_owned()).ok_or_else(not_found)
}

/// An open or closing account. No other gives 410: that makes servers drop its followers, and the
/// owner may yet restore it.
fn account(node: &Node, headers: &HeaderMap, name: &str) -> Result<Account, Refusal> {
    let handle = format!("{}@{}", name.to_ascii_lowercase(), domain(node, headers)?);
    Account::active(node, &handle)?.ok_or_else(not_found)
}

fn open_account(node: &Node, headers: &HeaderMap, name: &str) -> Result<Account, Refusal> {
    let open = Some(account(node, headers, name)?).filter(|account| account.stage == Stage::Open);
    open.ok_or_else(|| refusal(StatusCode::GONE, "the account was deleted"))
}

fn respond(media_type: &'static str, body: String) -> Response {
    let headers = [
        ("content-type", media_type),
        ("x-content-type-options", "nosniff"),
        ("access-control-allow-origin", "*"),
        // The content depends on the signature.
        ("cache-control", "no-store"),
    ];
    (headers, body).into_response()
}

fn refusal(status: StatusCode, reason: impl std::fmt::Display) -> Refusal {
    Refusal(status, reason.to_string())
}

fn not_found() -> Refusal {
    refusal(StatusCode::NOT_FOUND, "not found")
}

fn blocked() -> Refusal {
    refusal(StatusCode::FORBIDDEN, "the sender is blocked")
}

fn excess() -> Refusal {
    refusal(StatusCode::TOO_MANY_REQUESTS, "too many requests")
}

fn unavailable() -> Refusal {
    refusal(StatusCode::SERVICE_UNAVAILABLE, "try again later")
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let Self(status, reason) = self;
        tracing::debug!(%status, reason, "refused a fediverse request");
        let retry = matches!(status.as_u16(), 429 | 503).then_some([("retry-after", "60")]);
        (status, retry, respond("text/plain; charset=utf-8", reason)).into_response()
    }
}

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        if error.id == Problem::TOO_LARGE.id {
            return excess();
        }
        tracing::warn!(%error, "cannot serve a fediverse request");
        unavailable()
    }
}

impl From<Failure> for Refusal {
    /// The sender is not told why: that would reveal what the host's network resolves.
    fn from(failure: Failure) -> Self {
        tracing::debug!(?failure, "cannot verify a fediverse request");
        match failure {
            Failure::Permanent(_) => {
                refusal(StatusCode::UNAUTHORIZED, "cannot verify the signature")
            }
            Failure::Transient(_) => unavailable(),
        }
    }
}
