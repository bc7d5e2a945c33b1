//! Middleware that keeps other sites and programs out, and sets the security headers.

use crate::Site;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::Response;
use rhizome_api::{ApiError, Problem};
use rhizome_http::wire::{discard, forbidden, is_equal, refuse};
use std::net::SocketAddr;
use std::sync::Arc;

/// No inline or remote code, no remote content, no framing. Requiring Trusted Types while allowing
/// no policy disables `innerHTML` and its relatives.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' data:; media-src 'self' blob:; connect-src 'self'; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'; worker-src 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

const HEADERS: [(&str, &str); 7] = [
    ("content-security-policy", POLICY),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("x-dns-prefetch-control", "off"),
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Refuses other host names (DNS rebinding) and requests from other origins.
pub(crate) async fn same_origin(
    State(address): State<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let (host, headers) = (address.to_string(), request.headers());
    let is_ours = headers.get(header::HOST).is_some_and(|named| *named == host)
        && headers.get(header::ORIGIN).is_none_or(|origin| *origin == format!("http://{host}"));
    let mut response = if is_ours {
        next.run(request).await
    } else {
        discard(request.into_body()).await;
        forbidden(&format!("the console only accepts requests from http://{host}"))
    };
    for (name, value) in HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Refuses requests without the owner token.
pub(crate) async fn owner_only(
    State(site): State<Arc<Site>>,
    request: Request,
    next: Next,
) -> Response {
    if has_token(&site, request.headers()) {
        return next.run(request).await;
    }
    discard(request.into_body()).await;
    refuse("", &signed_out())
}

pub(crate) fn has_token(site: &Site, headers: &HeaderMap) -> bool {
    let shown = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let shown = shown.and_then(|value| value.strip_prefix("Bearer "));
    shown.is_some_and(|token| is_equal(token, site.console().sessions.token()))
}

pub(crate) fn signed_out() -> ApiError {
    ApiError::new(Problem::NOT_PERMITTED, "not signed in to the console").hint("rhizome open")
}
