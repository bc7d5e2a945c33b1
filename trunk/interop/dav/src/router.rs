//! The checks that every DAV request passes. Each listener checks `Host` before them.

use crate::response::{from_error, plain};
use crate::{Dav, ROOT, Session, groupware, webdav};
use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use data_encoding::BASE64;
use futures_util::{StreamExt, stream};
use rhizome_api::ErrorCode;
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_node::Node;
use rhizome_service::apps::{Apps, Fate};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};

/// Marks the requests of the HTTPS listener.
#[derive(Clone, Copy)]
pub(crate) struct Https;

pub(crate) fn routes() -> Router<Node> {
    let known = ["caldav", "caldav/", "carddav", "carddav/"].map(|it| format!("/.well-known/{it}"));
    let paths = ["/dav", ROOT, "/dav/{*path}"].into_iter().chain(known.iter().map(String::as_str));
    paths.fold(Router::new(), |router, path| router.route(path, any(serve)))
}

/// Adds `/`, which Windows probes before it mounts any path. On the app port, apps are there.
pub(crate) fn routes_with_top() -> Router<Node> {
    routes().route("/", any(serve))
}

async fn serve(
    State(node): State<Node>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    let (parts, body) = request.into_parts();
    let awaits_continue = parts.headers.contains_key(header::EXPECT);
    let shared = Arc::new(Mutex::new(body.into_data_stream().fuse()));
    let [body, unread] = [Arc::clone(&shared), shared].map(|shared| {
        Body::from_stream(stream::poll_fn(move |task| lock(&shared).poll_next_unpin(task)))
    });
    let mut response = respond(&node, from.ip(), Request::from_parts(parts, body)).await;
    // A client that is still sending would see a reset instead of the refusal.
    if !awaits_continue {
        rhizome_http::wire::discard(unread).await;
    }
    let for_status = match response.status() {
        StatusCode::UNAUTHORIZED => Some((header::WWW_AUTHENTICATE, "Basic realm=\"Rhizome\"")),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
            Some((header::RETRY_AFTER, "60"))
        }
        _ => None,
    };
    // A stored page must not run in the origin of the consent page.
    let always = [
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; frame-ancestors 'none'"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
        (header::CACHE_CONTROL, "private, no-cache"),
    ];
    for (name, value) in always.into_iter().chain(for_status) {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

async fn respond(node: &Node, from: IpAddr, request: Request) -> Response {
    let dav = match Dav::of(node) {
        Ok(dav) => dav,
        Err(error) => return from_error(&error),
    };
    if has_foreign_origin(&request) {
        return plain(StatusCode::FORBIDDEN, "web pages cannot use DAV");
    }
    if request.uri().path().starts_with("/.well-known/") {
        return (StatusCode::MOVED_PERMANENTLY, [(header::LOCATION, ROOT)]).into_response();
    }
    match (request.method().as_str(), request.uri().path()) {
        ("OPTIONS", "/") => return webdav::top_options(),
        (method, "/") if method != "PROPFIND" => return StatusCode::NOT_FOUND.into_response(),
        _ => {}
    }
    let apps = node.state::<Apps>();
    if apps.check().is_err() {
        return plain(StatusCode::SERVICE_UNAVAILABLE, "cannot read accounts: rhizome app list");
    }
    // Many clients send every request without credentials first, so that is not a failure.
    let Some((name, password)) = credentials(request.headers()) else { return unauthorized() };
    let account = apps.find_dav(&password).filter(|it| it.grant.app.eq_ignore_ascii_case(&name));
    let grant = account.as_ref().map(|account| account.grant.id.as_str());
    if !lock(&dav.throttle).admits(clock::now_ms(), rhizome_net::subscriber(from), grant) {
        return plain(StatusCode::TOO_MANY_REQUESTS, "too many failed sign-ins; wait a minute");
    }
    let Some(account) = account else { return unauthorized() };
    let handled = async {
        match Session::open(node, account.clone()).await {
            Ok(session) if webdav::serves(request.uri().path()) => {
                Box::pin(webdav::handle(&dav.webdav, &session, request)).await
            }
            Ok(session) => Box::pin(groupware::handle(&dav.groupware, &session, request)).await,
            Err(error) if error.code == ErrorCode::PermissionDenied => from_error(&error),
            Err(error) => plain(StatusCode::SERVICE_UNAVAILABLE, &error.message),
        }
    };
    tokio::select! {
        biased;
        Fate::SentAway = apps.gone(&account) => unauthorized(),
        response = handled => response,
    }
}

/// Thunderbird sends the server's own origin. A stored page cannot: its sandbox makes that `null`.
fn has_foreign_origin(request: &Request) -> bool {
    let scheme = if request.extensions().get::<Https>().is_some() { "https://" } else { "http://" };
    let host = request.headers().get(header::HOST).map(HeaderValue::as_bytes);
    let own = [scheme.as_bytes(), host.unwrap_or_default()].concat();
    request.headers().get_all(header::ORIGIN).iter().any(|origin| origin.as_bytes() != own)
}

fn unauthorized() -> Response {
    plain(StatusCode::UNAUTHORIZED, "sign in with a user name and password from `rhizome dav add`")
}

/// The user name and password of Basic authentication (RFC 7617).
fn credentials(headers: &HeaderMap) -> Option<(String, String)> {
    let (scheme, encoded) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let decoded = String::from_utf8(BASE64.decode(encoded.trim().as_bytes()).ok()?).ok()?;
    let (name, password) = decoded.split_once(':')?;
    scheme.eq_ignore_ascii_case("basic").then(|| (name.to_owned(), password.to_owned()))
}
