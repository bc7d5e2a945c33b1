//! Connections to the ports that strangers may reach. Whoever opens one and does not ask is sent
//! away, so that many who keep silent leave room for others.

use axum::extract::ConnectInfo;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::map_response;
use axum::response::Response;
use axum::serve::Listener;
use axum::{Extension, Router};
use hyper::server::conn::http1::Builder;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rhizome_node::peers::handshakes::Handshakes;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

/// How long the head of a request may take, and a connection between two requests stay idle.
const ASKED_WITHIN: Duration = Duration::from_secs(30);

/// Further public connections serve one request each. Idle browsers would otherwise fill the
/// [`Handshakes`], which then close the oldest connections: the running downloads.
const KEEP_ALIVE_MAX: usize = 128;

/// Who reaches a port.
#[derive(Clone, Copy, Eq, PartialEq)]
pub enum Callers {
    /// Those of this computer, which may follow many things for long.
    Local,
    /// Anybody. Each connection takes a descriptor that files need, so until it is a WebSocket it
    /// counts as one of some [`Handshakes`].
    Anybody,
}

/// Answers with `app`, which may ask for [`ConnectInfo`], until `end`; then whatever is under way.
pub async fn serve(
    listener: TcpListener,
    callers: Callers,
    app: Router,
    end: impl Future<Output = ()>,
) {
    serve_with_tls(listener, None, callers, app, end).await;
}

/// Like [`serve`], optionally over TLS. The TLS handshake counts against the connection limit.
pub async fn serve_with_tls(
    mut listener: TcpListener,
    tls: Option<TlsAcceptor>,
    callers: Callers,
    app: Router,
    end: impl Future<Output = ()>,
) {
    let handshakes = Arc::new(Handshakes::new());
    let (ending, mut open, mut end) = (watch::Sender::new(false), JoinSet::new(), pin!(end));
    loop {
        let (stream, from) = tokio::select! {
            accepted = Listener::accept(&mut listener) => accepted,
            () = &mut end => break,
        };
        while open.try_join_next().is_some() {}
        let mut app = app.clone().layer(Extension(ConnectInfo(from)));
        if callers == Callers::Anybody && open.len() >= KEEP_ALIVE_MAX {
            app = app.layer(map_response(without_keep_alive));
        }
        let answering = accept(stream, tls.clone(), app, ending.subscribe());
        let handshakes = Arc::clone(&handshakes);
        open.spawn(async move {
            match callers {
                Callers::Local => answering.await,
                Callers::Anybody => handshakes.run(from.ip(), answering).await.unwrap_or_default(),
            }
        });
    }
    drop(listener);
    ending.send_replace(true);
    while open.join_next().await.is_some() {}
}

async fn without_keep_alive(mut response: Response) -> Response {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// A plain or encrypted connection. Boxed, so that the HTTP server is compiled once.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

async fn accept(
    stream: TcpStream,
    tls: Option<TlsAcceptor>,
    app: Router,
    ending: watch::Receiver<bool>,
) {
    // Nagle's algorithm would delay small WebSocket messages by a round trip.
    let _ = stream.set_nodelay(true);
    let stream: Box<dyn Transport> = match tls {
        None => Box::new(stream),
        Some(tls) => match tokio::time::timeout(ASKED_WITHIN, tls.accept(stream)).await {
            Ok(Ok(stream)) => Box::new(stream),
            Ok(Err(error)) => return tracing::debug!(%error, "TLS handshake failed"),
            Err(_) => return,
        },
    };
    answer(stream, app, ending).await;
}

/// Answers over one connection until either side ends it.
async fn answer(stream: Box<dyn Transport>, app: Router, mut ending: watch::Receiver<bool>) {
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(ASKED_WITHIN);
    let (stream, app) = (TokioIo::new(stream), TowerToHyperService::new(app));
    let mut connection = pin!(builder.serve_connection(stream, app).with_upgrades());
    // Whoever goes in the middle of something has no answer to miss.
    tokio::select! {
        _ = &mut connection => return,
        _ = ending.wait_for(|ending| *ending) => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}
