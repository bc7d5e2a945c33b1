//! The port for apps: the same questions as over the pod's socket, over HTTP on loopback, from web
//! pages and programs that were let in.
//!
//! Any page that a browser shows can send requests to this port, and a name that somebody else owns
//! can be made to lead here. So the name of the host, the origin of the page and the token are
//! checked, in this order, before anything of a request is used. There are no cookies: what a
//! browser sends by itself opens nothing.
//!
//! In this folder:
//!
//! - `apps`: who is let in, what they may ask, and web apps whose files are here
//! - `consent`: whoever is not let in may ask for it, and the person decides
//! - `pages`: apps whose files are here open at names of their own
//! - `socket`: many questions over one WebSocket
//! - `device`: browsers that are devices need no token: they prove their keys, and may do so at an
//!   address that other computers reach
//! - `port`: whether it is open
//! - `server`: connections, of which silent ones are closed

pub mod apps;
mod consent;
mod device;
mod pages;
mod port;
pub mod server;
mod socket;

pub use consent::Consent;
pub use pages::{is_of as is_page_of, url as page_url};
pub use port::{Door, Held};

use crate::local_api::methods;
use crate::local_api::{
    LINES_TYPE, REQUEST_BYTES_MAX, check_kind, check_no_query, discard, read, refuse,
};
use crate::peers::handshakes::Handshakes;
use crate::pod::Pod;
use crate::web::apps::{Admitted, Fate, confine, installed};
use crate::web::server::Callers;
use axum::Router;
use axum::body::{Body, BodyDataStream, Bytes};
use axum::extract::{ConnectInfo, FromRequestParts, Request, State, WebSocketUpgrade};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method as Verb, StatusCode, header};
use axum::response::Response;
use axum::routing::get;
use futures_util::{Stream, StreamExt, stream};
use rhizome_api::{ApiError, DataWatch, PATH_PREFIX, Problem, StreamLine};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

/// Where apps ask, if that port is free the first time.
const PORT: u16 = 7717;

/// Where a WebSocket is opened.
const SOCKET_PATH: &str = "/v1/socket";

/// Where an app that is not let in opens a WebSocket to ask for it.
const CONSENT_PATH: &str = "/v1/consent";

/// Where a browser that is a device, or is to become one, opens a WebSocket.
const DEVICE_PATH: &str = "/v1/device";

/// For a person who looks what is at this address. It tells nothing about this pod.
const WELCOME: &str = include_str!("web/welcome.html");

/// Handshakes of devices under way at once, from this computer and from others: strangers who begin
/// many keep nobody out who sits here.
static GREETED_HERE: Handshakes = Handshakes::new();
static GREETED_ELSEWHERE: Handshakes = Handshakes::new();

/// Most bytes that wait to leave a WebSocket: a few messages. Answers to the pings of somebody who
/// does not read would pile up there.
const UNSENT_BYTES_MAX: usize = 512 << 10;

/// How long a browser may remember that a page may ask.
const PREFLIGHT_SECONDS: &str = "600";

/// How long requests under way are waited for when nobody is expected any more.
const GRACE: Duration = Duration::from_millis(500);

/// A pod and where apps reach it.
#[derive(Clone)]
struct Desk {
    pod: Pod,
    port: u16,
}

/// Listens while an app is let in, may ask for it or is installed, or a browser may be a device,
/// until the pod ends.
pub async fn keep(pod: Pod) {
    if let Err(error) = installed::put_back(pod.inner.home.dir()) {
        tracing::error!(%error, "files of installed apps cannot be put back");
    }
    let has_installed = installed::names(pod.inner.home.dir()).is_ok_and(|names| !names.is_empty());
    if has_installed || !pod.inner.apps.kept().apps.is_empty() {
        pod.inner.door.open();
    }
    loop {
        tokio::select! {
            () = pod.inner.door.until(true) => {}
            () = pod.asked_to_stop() => return,
        }
        if let Err(error) = serve(&pod).await {
            tracing::error!(%error, "apps cannot reach this pod");
            return;
        }
    }
}

/// Resolves when nobody is expected any more, or the pod ends.
async fn unwanted(pod: Pod) {
    tokio::select! {
        () = pod.inner.door.until(false) => {}
        () = pod.asked_to_stop() => {}
    }
    pod.inner.web.send_replace(None);
}

async fn serve(pod: &Pod) -> io::Result<()> {
    let known = pod.inner.apps.kept().port;
    let listener = match TcpListener::bind((Ipv4Addr::LOCALHOST, known.unwrap_or(PORT))).await {
        Err(error) if error.kind() == ErrorKind::AddrInUse => {
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?
        }
        listener => listener?,
    };
    let address = listener.local_addr()?;
    match known {
        // It is what apps and browsers know, and what installed apps keep their data by.
        Some(known) if known != address.port() => {
            tracing::warn!(%address, known, "another program has the port of the apps for now");
        }
        Some(_) => {}
        None => {
            if let Err(error) = pod.inner.apps.keep_port(address.port()) {
                tracing::warn!(%error, "the port of the apps may be another one after a restart");
            }
        }
    }
    pod.inner.web.send_replace(Some(address));
    let desk = Desk { pod: pod.clone(), port: address.port() };
    let app = Router::new().fallback(answer).with_state(desk);
    tokio::select! {
        () = server::serve(listener, Callers::Local, app, unwanted(pod.clone())) => {}
        // Whoever does not read on keeps nobody else from coming in again.
        () = async {
            let _ = pod.inner.web.subscribe().wait_for(Option::is_none).await;
            tokio::time::sleep(GRACE).await;
        } => {}
    }
    Ok(())
}

/// Serves browsers that are devices, and nobody else, where other computers reach this one. Returns
/// where it listens.
pub async fn serve_devices(pod: &Pod, address: SocketAddr) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind(address).await?;
    let listening = listener.local_addr()?;
    let (stopping, pod) = (pod.clone(), pod.clone());
    let app = Router::new().route(DEVICE_PATH, get(answer_device)).with_state(pod);
    let stopped = async move { stopping.asked_to_stop().await };
    tokio::spawn(server::serve(listener, Callers::Anybody, app, stopped));
    tracing::info!(%listening, "browsers are served");
    Ok(listening)
}

async fn answer_device(
    State(pod): State<Pod>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    device::open(pod, from.ip(), &GREETED_ELSEWHERE, &mut request.into_parts().0).await
}

/// Where apps ask, as they write it.
pub fn url(address: SocketAddr) -> String {
    format!("http://{address}")
}

async fn answer(State(door): State<Desk>, request: Request) -> Response {
    let (mut parts, body) = request.into_parts();
    if let Some(name) = pages::asked(&parts.headers, door.port) {
        return pages::serve(&door.pod, &name, parts).await;
    }
    if !door.is_named_by(&parts.headers) {
        discard(body).await;
        return forbidden("requests for another host are not answered here");
    }
    if parts.method == Verb::GET && parts.uri.path() == DEVICE_PATH {
        return device::open(door.pod, Ipv4Addr::LOCALHOST.into(), &GREETED_HERE, &mut parts).await;
    }
    if parts.method == Verb::GET && parts.uri.path() == "/" && pages::wants_page(&parts) {
        return consent::file(WELCOME, "text/html; charset=utf-8");
    }
    let origin = parts.headers.get(header::ORIGIN).cloned();
    let path = parts.uri.path().to_owned();
    if parts.method == Verb::GET && path == CONSENT_PATH {
        return consent::open(door.pod, &mut parts, origin).await;
    }
    if let Some(name) = path.strip_prefix(consent::PAGE_PATH) {
        return consent::decide(&door.pod, name, &parts, body).await;
    }
    // A page hears that it is not let in only from a connection that was opened: browsers keep the
    // status of any other to themselves.
    let is_known = origin.as_ref().is_none_or(|origin| door.knows(origin));
    if parts.method == Verb::GET && path == SOCKET_PATH {
        return match is_known {
            true => socket::open(door.pod, &mut parts, origin).await,
            false => socket::turn_away(&mut parts).await,
        };
    }
    if !is_known {
        discard(body).await;
        return forbidden("this page was not let in: rhizome app grant --origin …");
    }
    let answer = match (&parts.method, path.strip_prefix(PATH_PREFIX)) {
        (&Verb::OPTIONS, _) => allowed(),
        (&Verb::POST, Some(name)) => door.ask(name, &parts, origin.as_ref(), body).await,
        _ => {
            let message =
                format!("no `{} {path}` here; ask with POST {PATH_PREFIX}…", parts.method);
            refuse("", &ApiError::new(Problem::POD_NOT_UNDERSTOOD, message))
        }
    };
    readable_by(answer, origin)
}

impl Desk {
    /// Whether a request names this computer as its host, and not a name that somebody else owns
    /// and made to lead here.
    fn is_named_by(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let ours = ["127.0.0.1", "localhost"].map(|name| format!("{name}:{}", self.port));
        host.is_some_and(|host| ours.iter().any(|one| one == host))
    }

    /// Whether any app was let in for pages of this origin.
    fn knows(&self, origin: &HeaderValue) -> bool {
        let kept = self.pod.inner.apps.kept();
        kept.apps.iter().any(|one| is_origin(one, Some(origin)))
    }

    async fn ask(
        &self,
        name: &str,
        Parts { headers, uri, .. }: &Parts,
        origin: Option<&HeaderValue>,
        body: Body,
    ) -> Response {
        let shown = headers.get(header::AUTHORIZATION).and_then(|shown| shown.to_str().ok());
        let token = shown.and_then(bearer).unwrap_or_default();
        let app = match admitted(&self.pod, token, origin).and_then(|app| {
            check_kind(headers)?;
            check_no_query(uri)?;
            Ok(app)
        }) {
            Ok(app) => app,
            Err(error) => {
                discard(body).await;
                return refuse(name, &error);
            }
        };
        match read(body, REQUEST_BYTES_MAX).await {
            Some(body) => ask(&self.pod, Arc::new(app), name, &body).await,
            None => {
                let message = format!("request is longer than {REQUEST_BYTES_MAX} bytes");
                refuse(name, &ApiError::new(Problem::TOO_LARGE, message))
            }
        }
    }
}

/// The app that shows this token, if it may ask from there.
fn admitted(pod: &Pod, token: &str, origin: Option<&HeaderValue>) -> Result<Admitted, ApiError> {
    if token.is_empty() {
        let message = "no token was sent: `Authorization: Bearer TOKEN` lets an app in";
        return Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app grant --help"));
    }
    let app = pod.inner.apps.find(token).filter(|app| is_origin(app, origin));
    app.ok_or_else(not_let_in)
}

fn not_let_in() -> ApiError {
    let message =
        "this token lets nobody in from there: it ended, or was granted with another --origin";
    ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app list")
}

/// What an app is told that is no longer let in as it was.
fn refusal(fate: Fate) -> ApiError {
    match fate {
        Fate::SentAway => not_let_in(),
        Fate::Moved => ApiError::new(
            Problem::ABORTED,
            "the documents went over to another identity; ask again",
        ),
    }
}

/// Whether an app asks from where it was let in: one page, or a program that is none.
fn is_origin(app: &Admitted, origin: Option<&HeaderValue>) -> bool {
    app.grant.origin.as_deref().map(str::as_bytes) == origin.map(HeaderValue::as_bytes)
}

/// Answers an app that was let in. What it asked and follows ends when it is sent away.
async fn ask(pod: &Pod, app: Arc<Admitted>, name: &str, body: &Bytes) -> Response {
    let asked = pod_of(pod, &app).and_then(|pod| Ok((pod, confine(&app.grant, name, body)?)));
    let response = match asked {
        Ok((asked, body)) => tokio::select! {
            biased;
            // What still waits for its turn is not done. One that only moved gets its answer: it
            // would ask again for what was done.
            Fate::SentAway = pod.inner.apps.gone(&app) => return refuse(name, &not_let_in()),
            response = methods::answer(asked, name, body) => response,
        },
        Err(error) => return refuse(name, &error),
    };
    if !is_stream(&response) {
        return response;
    }
    let pod = pod.clone();
    let gone = Box::pin(async move { pod.inner.apps.gone(&app).await });
    response.map(|body| Body::from_stream(until_gone(body.into_data_stream(), gone)))
}

/// The lines of a stream; once the app is sent away one that says so, and no other.
fn until_gone(
    lines: BodyDataStream,
    gone: impl Future<Output = Fate> + Unpin,
) -> impl Stream<Item = Result<Bytes, axum::Error>> {
    stream::unfold(Some((lines, gone)), async |open| {
        let (mut lines, mut gone) = open?;
        tokio::select! {
            biased;
            fate = &mut gone => {
                let last = StreamLine::<DataWatch>::Failed(refusal(fate)).to_text();
                Some((Ok((last.expect("errors have a JSON form") + "\n").into()), None))
            }
            line = lines.next() => Some((line?, Some((lines, gone)))),
        }
    })
}

/// The token of a header `Authorization: Bearer …`. Schemes have no case (RFC 9110, 11.1).
fn bearer(shown: &str) -> Option<&str> {
    let (scheme, token) = shown.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// The pod for an app that is still let in, by the identity that is spoken about now. It speaks of
/// no other, whatever the person chooses while it answers.
fn pod_of(pod: &Pod, app: &Admitted) -> Result<Pod, ApiError> {
    if let Some(fate) = pod.inner.apps.fate(app) {
        return Err(refusal(fate));
    }
    let identity = pod.current()?;
    if identity.id().to_string() == app.identity {
        let (mut pod, access) = (pod.speaking_of(identity), &app.grant.access);
        pod.for_reader = access.write.is_empty() && !access.is_all();
        return Ok(pod);
    }
    let message = "another identity let this app in";
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome identity use NAME"))
}

fn is_stream(response: &Response) -> bool {
    response.headers().get(header::CONTENT_TYPE) == Some(&LINES_TYPE)
}

/// Begins a WebSocket whose messages have so many bytes at most. Frames are bounded, too: room for
/// one is made before it counts as a message.
async fn websocket(parts: &mut Parts, bytes_max: usize) -> Result<WebSocketUpgrade, String> {
    let upgrade = WebSocketUpgrade::from_request_parts(parts, &()).await;
    let upgrade = upgrade.map_err(|refusal| refusal.body_text())?;
    let upgrade = upgrade.max_write_buffer_size(UNSENT_BYTES_MAX);
    Ok(upgrade.max_message_size(bytes_max).max_frame_size(bytes_max))
}

fn forbidden(message: &str) -> Response {
    refuse("", &ApiError::new(Problem::NOT_PERMITTED, message))
}

/// What a browser asks before it lets a page ask.
fn allowed() -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "POST"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type"),
        (header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS),
        (HeaderName::from_static("access-control-allow-private-network"), "true"),
    ];
    let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}

/// Lets the page that asked read the answer, and no other.
fn readable_by(mut response: Response, origin: Option<HeaderValue>) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::VARY, HeaderValue::from_static("origin"));
    if let Some(origin) = origin {
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PodOptions;
    use futures_util::future::select_all;
    use std::future::pending;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    #[tokio::test(flavor = "multi_thread")]
    async fn who_reaches_it_from_elsewhere_may_be_a_device_and_ask_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let browsers = Some((Ipv4Addr::LOCALHOST, 0).into());
        let options = PodOptions { dir: dir.path().to_owned(), browsers, ..PodOptions::default() };
        let pod = Pod::start(options).await.unwrap();
        let [told] = &pod.browser_addresses()[..] else { panic!("it says where it is") };
        let address = told.strip_prefix("ws://").unwrap();
        for (line, status) in [
            ("GET / HTTP/1.1", "404"),
            ("POST /v1/status HTTP/1.1", "404"),
            ("GET /v1/socket HTTP/1.1", "404"),
            ("GET /v1/device HTTP/1.1", "403"),
        ] {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = format!("{line}\r\nhost: {address}\r\nconnection: close\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await.unwrap();
            assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{line}: {answer}");
        }
        pod.stop().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn strangers_who_open_many_connections_lose_some() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(server::serve(listener, Callers::Anybody, Router::new(), pending()));
        let mut streams = Vec::new();
        for _ in 0..300 {
            streams.push(TcpStream::connect(address).await.unwrap());
        }
        // Sooner than whoever is silent is sent away.
        let closed = select_all(streams.iter_mut().map(|stream| Box::pin(stream.read_u8())));
        assert!(tokio::time::timeout(Duration::from_secs(20), closed).await.is_ok());
    }
}
