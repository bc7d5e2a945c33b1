//! The HTTPS listener for other devices. It serves DAV and nothing else.

mod certificate;
mod settings;

use crate::response::plain;
use crate::{Dav, ROOT, router};
use axum::Extension;
use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use rhizome_api::dav::{DavEnableRequest, DavListenRequest, DavListener};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_home::json_file::JsonFile;
use rhizome_http::public::{CertificateFiles, acceptor};
use rhizome_http::server::{Callers, serve_with_tls};
use rhizome_node::{Caller, Node};
use settings::{PemFiles, Settings};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

/// The pause between attempts to bind the saved address. A VPN may come up after the pod.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);

pub(crate) struct Listener {
    settings: JsonFile<Settings>,
    running: Mutex<Option<Running>>,
}

struct Running {
    address: SocketAddr,
    certificate: Arc<CertificateFiles>,
    task: JoinHandle<Option<()>>,
}

pub(crate) async fn listen(
    caller: &Caller,
    request: DavListenRequest,
) -> Result<DavListener, ApiError> {
    let invalid = |message: &str| ApiError::new(Problem::INVALID, message);
    let address = request.address.parse();
    let address = address.map_err(|_| invalid("invalid address: use the form 0.0.0.0:7718"))?;
    let files = match (request.cert, request.key) {
        (None, None) => None,
        (Some(cert), Some(key)) => Some(PemFiles { cert: cert.into(), key: key.into() }),
        _ => return Err(invalid("pass both a certificate and its key, or neither")),
    };
    let settings = Settings { enabled: true, address, files, ..Settings::default() };
    Dav::of(caller.node())?.listener.configure(caller.node(), settings).await
}

pub(crate) async fn enable(
    caller: &Caller,
    request: DavEnableRequest,
) -> Result<DavListener, ApiError> {
    let listener = &Dav::of(caller.node())?.listener;
    let settings = Settings { enabled: request.enabled, ..(*listener.settings.now()).clone() };
    listener.configure(caller.node(), settings).await
}

pub(crate) async fn status(caller: &Caller) -> Result<DavListener, ApiError> {
    let listener = &Dav::of(caller.node())?.listener;
    listener.settings.check()?;
    Ok(listener.reconcile(caller.node()).await)
}

/// Starts the listener if it was on when the pod stopped.
pub(crate) async fn resume(node: Node) {
    let Ok(Dav { listener, .. }) = Dav::of(&node) else { return };
    let Some(error) = listener.reconcile(&node).await.error else { return };
    tracing::warn!(error, "cannot start the DAV listener; retrying");
    while listener.reconcile(&node).await.error.is_some() {
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

impl Listener {
    pub(crate) fn open(dir: &Path) -> Self {
        Self { settings: JsonFile::open(dir), running: Mutex::default() }
    }

    /// Applies and saves new settings. If that fails, the previous ones stay in effect.
    async fn configure(&self, node: &Node, mut new: Settings) -> Result<DavListener, ApiError> {
        self.settings.check()?;
        let applied = async {
            let mut running = self.running.lock().await;
            Running::stop(&mut running).await;
            if new.enabled {
                new.address = running.insert(Running::start(node, &new).await?).address;
            }
            let saved = self.settings.change(|settings| *settings = new);
            if saved.is_err() {
                Running::stop(&mut running).await;
            }
            saved
        };
        let applied: Result<(), ApiError> = applied.await;
        let status = self.reconcile(node).await;
        applied.map(|()| status)
    }

    /// Starts the listener if it should run, and returns its state.
    async fn reconcile(&self, node: &Node) -> DavListener {
        let mut running = self.running.lock().await;
        let settings = self.settings.now();
        let mut status = DavListener { enabled: settings.enabled, ..DavListener::default() };
        if settings.enabled && running.is_none() {
            match Running::start(node, &settings).await {
                Ok(started) => *running = Some(started),
                Err(error) => status.error = Some(error.message),
            }
        }
        if let Some(Running { address, certificate, .. }) = &*running {
            let url = |address| format!("https://{address}{ROOT}");
            status.urls = addresses(*address).into_iter().map(url).collect();
            status.fingerprint = Some(certificate::fingerprint(certificate));
        }
        status
    }
}

impl Running {
    async fn start(node: &Node, settings: &Settings) -> Result<Self, ApiError> {
        let failed = |error: std::io::Error| {
            let message = format!("cannot listen on {}: {error}", settings.address);
            ApiError::new(Problem::ADDRESS, message)
        };
        let socket = rhizome_net::listen_tcp(settings.address).await.map_err(failed)?;
        let address = socket.local_addr().map_err(failed)?;
        let certificate = Arc::new(block_in_place(|| certificate::open(node.dir(), settings))?);
        let host_check = from_fn_with_state(Arc::clone(&certificate), check_host);
        let app = router::routes_with_top()
            .layer(host_check)
            .layer(Extension(router::Https))
            .with_state(node.clone());
        let (tls, stopping) = (Some(acceptor(certificate.clone())), node.clone());
        let stopped = async move { stopping.asked_to_stop().await };
        let task = node.tasks().spawn(serve_with_tls(socket, tls, Callers::Anybody, app, stopped));
        Ok(Self { address, certificate, task })
    }

    /// Closes the port and its connections.
    async fn stop(running: &mut Option<Self>) {
        if let Some(Self { task, .. }) = running.take() {
            task.abort();
            let _ = task.await;
        }
    }
}

/// The addresses at which clients reach a bound socket.
fn addresses(bound: SocketAddr) -> Vec<String> {
    match bound.ip().is_unspecified() {
        true => rhizome_home::platform::network_addresses(bound),
        false => vec![bound.to_string()],
    }
}

/// Accepts IP addresses and the certificate's names, which DNS rebinding cannot produce.
async fn check_host(
    State(certificate): State<Arc<CertificateFiles>>,
    request: Request,
    next: Next,
) -> Response {
    let host = request.headers().get(header::HOST);
    let authority = host.and_then(|host| Authority::try_from(host.as_bytes()).ok());
    let name = authority.as_ref().map_or("", |it| it.host().trim_matches(['[', ']']));
    if name.parse::<IpAddr>().is_err() && !certificate.covers(name) {
        return plain(StatusCode::FORBIDDEN, "the Host header does not match the certificate");
    }
    next.run(request).await
}
