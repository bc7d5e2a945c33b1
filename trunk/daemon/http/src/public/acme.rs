//! The listeners' part of ACME: certificates by SNI, and challenges over plain HTTP.

use super::{host_name, invalid};
use crate::server::{self, Callers};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Redirect;
use axum::routing::get;
use rhizome_host::{certificates, domains};
use rhizome_node::{Node, PodError, PodOptions, PodSettings};
use std::fmt;
use std::sync::Arc;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;

type Resolver = Arc<dyn ResolvesServerCert>;

struct AcmeResolver {
    node: Node,
    fallback: Option<Resolver>,
}

impl fmt::Debug for AcmeResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AcmeResolver").finish_non_exhaustive()
    }
}

impl ResolvesServerCert for AcmeResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let issued = hello.server_name().and_then(|name| certificates::resolve(&self.node, name));
        issued.or_else(|| self.fallback.as_ref()?.resolve(hello))
    }
}

pub(super) fn check_settings(options: &PodOptions, settings: &PodSettings) -> Result<(), PodError> {
    let Some(directory) = &settings.acme_directory else {
        return match settings.http.is_some() && settings.tls_cert.is_none() {
            true => Err(invalid("http", "it requires `acme_directory` or `tls_cert`")),
            false => Ok(()),
        };
    };
    if !directory.parse().is_ok_and(|url: Uri| url.scheme_str() == Some("https")) {
        return Err(invalid("acme_directory", format!("`{directory}` is not an https:// URL")));
    }
    if !options.host || options.browsers.is_none() || settings.http.is_none() {
        return Err(invalid("acme_directory", "it requires `host`, `browsers` and `http`"));
    }
    let Some(path) = &settings.acme_root else { return Ok(()) };
    CertificateDer::from_pem_file(path).map(drop).map_err(|error| {
        invalid("acme_root", format!("cannot read PEM file {}: {error}", path.display()))
    })
}

/// Puts the ACME certificates, if the host uses any, before the configured one.
pub(super) fn resolver(node: &Node, fallback: Option<Resolver>) -> Option<Resolver> {
    match node.settings().acme_directory {
        Some(_) => Some(Arc::new(AcmeResolver { node: node.clone(), fallback })),
        None => fallback,
    }
}

/// Starts the plain HTTP listener, if it is configured.
pub(crate) async fn listen(node: &Node) -> Result<(), PodError> {
    let Some(address) = node.settings().http else { return Ok(()) };
    let listener = rhizome_net::listen_tcp(address).await;
    let listener = listener
        .map_err(|error| invalid("http", format!("cannot listen on {address}: {error}")))?;
    let routes = Router::new().route("/.well-known/acme-challenge/{token}", get(challenge));
    let (app, stopping) = (routes.fallback(get(redirect)).with_state(node.clone()), node.clone());
    let stopped = async move { stopping.asked_to_stop().await };
    node.tasks().spawn(server::serve(listener, Callers::Anybody, app, stopped));
    Ok(())
}

async fn challenge(
    State(node): State<Node>,
    Path(token): Path<String>,
    headers: HeaderMap,
) -> Result<String, StatusCode> {
    let response = certificates::try_challenge_response(&node, &host_name(&headers), &token);
    response.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?.ok_or(StatusCode::NOT_FOUND)
}

/// Redirects to the same name, so the `Host` header can lead nowhere but where the client went.
async fn redirect(
    State(node): State<Node>,
    headers: HeaderMap,
    uri: Uri,
) -> Result<Redirect, StatusCode> {
    let name = rhizome_api::domain::parse_name(&host_name(&headers));
    let origin = domains::origin(&node, &name.map_err(|_| StatusCode::NOT_FOUND)?);
    let path = uri.path_and_query().map(ToString::to_string).filter(|it| it.starts_with('/'));
    Ok(Redirect::permanent(&(origin + &path.unwrap_or_default())))
}
