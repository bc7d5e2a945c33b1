//! Every released HTTP route is still served, and recorded app grants keep their permissions.

use super::recording::{Recording, assert_contains, call, run_json};
use crate::support::{Node, PATIENCE, World, lone_laptop, rhizome, until};
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use rhizome_api::{AppList, Empty};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

/// The origin of the recorded grant `page`.
const ORIGIN: (&str, &str) = ("origin", "http://localhost:5173");

const WEBSOCKET: &[(&str, &str)] = &[
    ("connection", "upgrade"),
    ("upgrade", "websocket"),
    ("sec-websocket-version", "13"),
    ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
];

test_each_release!(installed_apps_and_grants_keep_working);

async fn installed_apps_and_grants_keep_working(release: &str) {
    let mut recording = Recording::open(release, "apps").await;
    let laptop = recording.start("laptop").await;
    assert_grants(&recording, &laptop).await;
    assert_app_routes(&laptop).await;
}

async fn assert_app_routes(laptop: &Node) {
    let address = app_address(laptop).await;
    let own_origin = format!("http://{address}");
    let own = [("origin", own_origin.as_str())];
    for (route, headers, status) in [
        ("GET /v1/socket", WEBSOCKET, 101),
        ("GET /v1/consent", WEBSOCKET, 101),
        ("GET /v1/device", WEBSOCKET, 101),
        ("GET /", &[("accept", "text/html")], 200),
        ("GET /consent", &[], 200),
        ("GET /consent/page.js", &[], 200),
        // These two reject the empty body; a missing route would give 403 or 404.
        ("POST /consent/asked", &own, 400),
        ("POST /consent/decided", &own, 400),
        ("OPTIONS /v1/data.get", &[ORIGIN], 204),
    ] {
        assert_eq!(send(&address, route, headers, "").await.0, status, "{route}");
    }
    let host = address.replace("127.0.0.1", "todo.localhost");
    let installed = send(&address, "GET /", &[("host", &host)], "").await;
    assert_eq!(installed, (200, "<!doctype html><title>Installed</title>".to_owned()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_metrics_and_browser_ports_serve_their_routes() {
    let world = World::new();
    let mut pod = world.node("pod").await;
    // Only the port numbers of these two nodes are used.
    let (metrics, browsers) = (world.node("metrics").await, world.node("browsers").await);
    let [listen, metrics, browsers] = [&pod, &metrics, &browsers].map(|it| it.listen.to_string());
    let mut command = rhizome(&pod.dir, &["run", "--no-lan", "--listen", &listen]);
    command.args(["--metrics", &metrics, "--browsers", &browsers]);
    let log = std::fs::File::create(&pod.log).unwrap();
    command.stdout(log.try_clone().unwrap()).stderr(log);
    let mut process = tokio::process::Command::from(command).kill_on_drop(true).spawn().unwrap();
    pod.answers().await;
    let (status, text) = send(&metrics, "GET /metrics", &[], "").await;
    assert!(status == 200 && text.contains("rhizome_identities_open"), "{status}: {text}");
    assert_eq!(send(&metrics, "GET /v1/health", &[], "").await.0, 200);
    assert_eq!(send(&browsers, "GET /v1/device", WEBSOCKET, "").await.0, 101);
    process.kill().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_console_serves_every_route() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let opened = call(&laptop, "console.open", json!({})).await;
    let url = opened["url"].as_str().unwrap().trim_start_matches("http://");
    let (address, key) = url.split_once("/#key=").unwrap();
    let field = |(_, body): (u16, String), name: &str| {
        serde_json::from_str::<Value>(&body).unwrap()["data"][name].as_str().unwrap().to_owned()
    };
    let session = send(address, "POST /session", &[], &json!({ "key": key }).to_string()).await;
    let token = format!("Bearer {}", field(session, "token"));
    let headers = [("authorization", token.as_str())];
    let id = field(send(address, "POST /transfers", &headers, "{}").await, "id");
    for (route, body) in [
        ("GET /", ""),
        ("POST /v1/status", "{}"),
        ("PUT /transfers/ID/a.txt", "a"),
        ("GET /transfers/ID/a.txt", ""),
        ("DELETE /transfers/ID", ""),
    ] {
        assert_eq!(
            send(address, &route.replace("ID", &id), &headers, body).await.0,
            200,
            "{route}"
        );
    }
}

async fn assert_grants(recording: &Recording, laptop: &Node) {
    recording.assert_export(laptop, "laptop");
    assert_contains(&run_json(laptop, &["app", "list"])["apps"], &recording.expected["apps"]);
    let address = app_address(laptop).await;
    for (grant, origin, method, path, status) in [
        ("reader", None, "get", "todos/1", 200),
        ("reader", None, "get", "private/1", 403),
        ("reader", None, "delete", "todos/1", 403),
        ("revoked", None, "get", "todos/1", 403),
        ("page", None, "delete", "todos/1", 403),
        ("page", Some(ORIGIN), "delete", "todos/1", 200),
    ] {
        let token = format!("Bearer {}", recording.expected["tokens"][grant].as_str().unwrap());
        let headers: Vec<_> =
            [Some(("authorization", &*token)), origin].into_iter().flatten().collect();
        let (route, body) =
            (format!("POST /v1/data.{method}"), json!({ "path": path }).to_string());
        let (found, text) = send(&address, &route, &headers, &body).await;
        assert_eq!(found, status, "{grant}: {method} {path}: {text}");
    }
}

/// The `HOST:PORT` of the app port, once it is open.
pub async fn app_address(node: &Node) -> String {
    let open = || async { node.ask::<AppList>(&Empty {}).await.address.ok_or_else(String::new) };
    until("the app port opens", PATIENCE, open).await.replace("http://", "")
}

/// Like [`exchange`], over a new connection. The `host` header defaults to `address`.
pub async fn send(
    address: &str,
    route: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> (u16, String) {
    let stream = TcpStream::connect(address).await.unwrap();
    let host = headers.iter().all(|(name, _)| *name != "host").then_some(("host", address));
    exchange(stream, route, &[host.as_slice(), headers].concat(), body).await
}

/// Sends one request to `route` (`VERB /path`) and returns the response's status and body.
pub async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    route: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> (u16, String) {
    let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await.unwrap();
    tokio::spawn(connection);
    let (verb, path) = route.split_once(' ').unwrap();
    let mut request = hyper::Request::builder().method(verb).uri(path);
    for (name, value) in headers.iter().chain(&[("content-type", "application/json")]) {
        request = request.header(*name, *value);
    }
    let request = request.body(Full::new(Bytes::from(body.to_owned()))).unwrap();
    let (head, body) = sender.send_request(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    (head.status.as_u16(), String::from_utf8_lossy(&body).into_owned())
}
