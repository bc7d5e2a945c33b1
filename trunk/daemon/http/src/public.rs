//! The listener that faces the internet, with its own TLS or behind a reverse proxy.
//!
//! It serves the device channel and the phone app, never the local API. Before the listener starts,
//! features can change the public fields of [`PublicSite`].

pub(crate) mod acme;
mod certificate_files;
mod forwarded;
mod handles;
mod hosts;
mod limits;
mod on_demand_tls;
mod phone_app;
mod tick;
mod tunnel;

pub use certificate_files::CertificateFiles;
pub use hosts::host_name;

use crate::ports::DEVICE_PATH;
use crate::server::serve_limited;
use axum::Router;
use axum::extract::{ConnectInfo, State};
use axum::http::request::Parts;
use axum::middleware::map_request_with_state;
use axum::response::Response;
use axum::routing::get;
use forwarded::TrustedProxies;
use rhizome_identity::link::is_app_url;
use rhizome_node::peers::handshakes::Handshakes;
use rhizome_node::{Node, PodError, PodOptions, PodSettings};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::server::ResolvesServerCert;

/// Device handshakes from other computers.
static HANDSHAKES: Handshakes = Handshakes::new();

/// The configuration of the public listener.
pub struct PublicSite {
    /// Handlers get the client's address, not a trusted proxy's, from `ConnectInfo<SocketAddr>`.
    ///
    /// Any script on the phone app's origin can read the data of its users. Serve tenants' content
    /// and other pages under other host names, with [`PublicSite::mount`].
    pub routes: Router<Node>,
    /// Chooses a certificate by SNI. Without it, the listener speaks plain HTTP.
    pub certificates: Option<Arc<dyn ResolvesServerCert>>,
    proxies: TrustedProxies,
    mounts: Vec<(hosts::Matcher, Router<Node>)>,
}

impl PublicSite {
    /// The built-in routes, with the configured certificate.
    ///
    /// # Errors
    ///
    /// Fails if a setting is invalid or the certificate files cannot be used.
    pub fn new(options: &PodOptions, settings: &PodSettings) -> Result<Self, PodError> {
        if let Some(url) = settings.console_url.as_ref().filter(|url| !is_app_url(url)) {
            let reason = format!("expected an address like https://example.org/app/, got `{url}`");
            return Err(invalid("console_url", reason));
        }
        acme::check_settings(options, settings)?;
        let certificates: Option<Arc<dyn ResolvesServerCert>> =
            match (&settings.tls_cert, &settings.tls_key) {
                (None, None) => None,
                (Some(_), None) => return Err(invalid("tls_cert", "it requires `tls_key`")),
                (None, Some(_)) => return Err(invalid("tls_key", "it requires `tls_cert`")),
                _ if options.browsers.is_none() => {
                    return Err(invalid("tls_cert", "it requires `browsers`, the HTTPS address"));
                }
                (Some(chain), Some(key)) => Some(Arc::new(CertificateFiles::open(chain, key)?)),
            };
        Ok(Self {
            routes: phone_app::routes()
                .merge(tick::routes(options, settings)?)
                .merge(on_demand_tls::routes(options, settings))
                .merge(handles::routes())
                .merge(tunnel::routes())
                .merge(crate::health::routes())
                .route(DEVICE_PATH, get(open_device_channel)),
            certificates,
            mounts: Vec::new(),
            proxies: TrustedProxies::parse(&settings.trusted_proxies)?,
        })
    }

    /// Serves only `routes` under the host names that `matches` accepts; see [`host_name`]. The
    /// first matching mount wins. Domains and advertised names always get the main routes.
    pub fn mount(
        &mut self,
        matches: impl Fn(&Node, &str) -> bool + Send + Sync + 'static,
        routes: Router<Node>,
    ) {
        self.mounts.push((Box::new(matches), routes));
    }

    /// Listens until the node stops.
    pub(crate) async fn serve(self, node: &Node, address: SocketAddr) -> io::Result<()> {
        let listener = rhizome_net::listen_tcp(address).await?;
        let listening = listener.local_addr()?;
        let tls = acme::resolver(node, self.certificates);
        let tls = tls.map(|certificates| acceptor_for(certificates, &["h2", "http/1.1"]));
        let limiter = limits::limiter(node, self.proxies.clone());
        node.set_browser_address(listening, tls.is_some());
        tracing::info!(%listening, tls = tls.is_some(), "listening for browsers");
        let client_address = map_request_with_state(self.proxies, forwarded::set_client_address);
        let app = hosts::router(node, self.routes, self.mounts).layer(client_address);
        let stopping = node.clone();
        let stopped = async move { stopping.asked_to_stop().await };
        node.tasks().spawn(serve_limited(listener, tls, Some(limiter), app, stopped));
        Ok(())
    }
}

/// Accepts HTTP/1.1 over TLS with these certificates.
pub fn acceptor(certificates: Arc<dyn ResolvesServerCert>) -> TlsAcceptor {
    acceptor_for(certificates, &["http/1.1"])
}

fn acceptor_for(certificates: Arc<dyn ResolvesServerCert>, protocols: &[&str]) -> TlsAcceptor {
    let mut config = ServerConfig::builder_with_provider(Arc::new(rhizome_net::crypto_provider()))
        .with_safe_default_protocol_versions()
        .expect("ring supports the default TLS versions")
        .with_no_client_auth()
        .with_cert_resolver(certificates);
    config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    Arc::new(config).into()
}

async fn open_device_channel(
    State(node): State<Node>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    mut parts: Parts,
) -> Response {
    crate::device::open(node, from.ip(), &HANDSHAKES, &mut parts).await
}

fn invalid(name: &'static str, reason: impl Into<String>) -> PodError {
    PodError::Setting { name, reason: reason.into() }
}
