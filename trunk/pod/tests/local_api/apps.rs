//! Apps that are let in ask over loopback; pages and programs that are not get nothing.

mod files;
mod spaces;

use crate::client::{LIMIT, TestPod};
use crate::household::{ana, create, link, status, until};
use crate::identities::{choose, create_work};
use crate::ports;
use futures_util::{SinkExt, StreamExt};
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::{Method as Verb, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use rhizome_api::app::{
    Access, ConnectRequest, GrantAnswer, GrantRequest, InstallRequest, RevokeRequest,
    UninstallRequest,
};
use rhizome_api::device::LostRequest;
use rhizome_api::identity::UseRequest;
use rhizome_api::{
    AppConnect, AppGrant, AppInstall, AppList, AppRevoke, AppUninstall, DeviceKind, DeviceLost,
    Empty, IdentityUse,
};
use rhizome_channel::{Dialling, LINK_NAME};
use rhizome_identity::SigningKeys;
use serde_json::{Value as Json, json};
use std::net::Ipv4Addr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const PAGE: &str = "http://localhost:5173";

/// A pod whose apps know a port of its own. The usual one goes to whichever test's pod asks first,
/// also while this one is stopped.
async fn pod_with_a_port_of_its_own() -> TestPod {
    let mut pod = TestPod::new().await;
    pod.stop().await;
    let kept = json!({ "version": 1, "port": ports::reserved().port(), "apps": [] });
    std::fs::write(pod.dir.path().join("apps.json"), kept.to_string()).unwrap();
    pod.start().await;
    pod
}

/// Lets an app in for the collection `todos`.
async fn grant(pod: &TestPod, origin: Option<&str>) -> GrantAnswer {
    let access = Access { read: vec![], write: vec!["todos".into()] };
    let (app, origin) = ("org.example.todo".into(), origin.map(str::to_owned));
    let request = GrantRequest { app, origin, access, ..GrantRequest::default() };
    pod.call::<AppGrant>(&request).await.unwrap()
}

fn host(granted: &GrantAnswer) -> String {
    granted.address.strip_prefix("http://").unwrap().to_owned()
}

/// A question as a well-behaved app asks it.
fn question(granted: &GrantAnswer, method: &str) -> hyper::http::request::Builder {
    let origin = granted.grant.origin.as_deref();
    let request = Request::post(format!("/v1/{method}"))
        .header("host", host(granted))
        .header("content-type", "application/json")
        .header("authorization", format!("Bearer {}", granted.token.expose()));
    origin.into_iter().fold(request, |request, origin| request.header("origin", origin))
}

async fn send(
    granted: &GrantAnswer,
    request: hyper::http::request::Builder,
    body: &Json,
) -> Response<Incoming> {
    let stream = TcpStream::connect(host(granted)).await.unwrap();
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let request = request.body(Full::new(Bytes::from(body))).unwrap();
    sender.send_request(request).await.unwrap()
}

/// Sends the head of a question, and leaves its body for later.
async fn begin(granted: &GrantAnswer, body: &Json) -> TcpStream {
    let request = question(granted, "data.get").body(()).unwrap();
    let mut head = format!("POST {} HTTP/1.1\r\nconnection: close\r\n", request.uri());
    for (name, value) in request.headers() {
        head += &format!("{name}: {}\r\n", value.to_str().unwrap());
    }
    head += &format!("content-length: {}\r\n\r\n", body.to_string().len());
    let mut stream = TcpStream::connect(host(granted)).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    // By then the pod has looked at the token.
    tokio::time::sleep(Duration::from_millis(200)).await;
    stream
}

async fn call(who: &GrantAnswer, method: &str, request: &Json) -> Json {
    json_of(send(who, question(who, method), request).await).await
}

async fn json_of(response: Response<Incoming>) -> Json {
    serde_json::from_slice(&response.into_body().collect().await.unwrap().to_bytes()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_identity_lists_and_sends_away_its_own_apps() {
    let pod = TestPod::new().await;
    let private = grant(&pod, None).await.grant;
    create_work(&pod).await;
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps, []);
    let at_work = grant(&pod, None).await.grant;
    let which = RevokeRequest { which: private.app.clone() };
    assert_eq!(pod.call::<AppRevoke>(&which).await.unwrap().ended, [at_work]);
    choose(&pod, "ana").await;
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps, [private]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_hears_nothing_of_a_write_in_another_identity() {
    let pod = TestPod::new().await;
    let private = grant(&pod, None).await;
    let set = json!({ "path": "todos/1", "fields": {} });
    let written = call(&private, "data.set", &set).await;
    let wait = json!({ "receipt": written["data"]["receipt"], "level": "local" });
    create_work(&pod).await;
    let at_work = grant(&pod, None).await;
    assert_eq!(call(&at_work, "data.wait", &wait).await["error"]["id"], "RZ-0104");
    choose(&pod, "ana").await;
    assert_eq!(call(&private, "data.wait", &wait).await["ok"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_port_that_the_first_app_is_told_is_kept() {
    let pod = TestPod::new().await;
    let told = host(&grant(&pod, None).await);
    let kept = std::fs::read(pod.dir.path().join("apps.json")).unwrap();
    let kept: Json = serde_json::from_slice(&kept).unwrap();
    assert_eq!(format!("127.0.0.1:{}", kept["port"]), told);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_that_another_program_has_for_a_while_stays_that_of_the_apps() {
    let mut pod = pod_with_a_port_of_its_own().await;
    let page = grant(&pod, Some(PAGE)).await;
    pod.stop().await;
    let other = TcpListener::bind(host(&page)).await.unwrap();
    pod.start().await;
    assert_ne!(grant(&pod, None).await.address, page.address);
    pod.stop().await;
    drop(other);
    pod.start().await;
    assert_eq!(grant(&pod, None).await.address, page.address);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_is_let_in_uses_its_documents_until_it_is_sent_away() {
    let mut pod = pod_with_a_port_of_its_own().await;
    let page = grant(&pod, Some(PAGE)).await;
    let set = json!({ "path": "todos/1", "fields": { "text": "buy milk" } });
    let answer = send(&page, question(&page, "data.set"), &set).await;
    assert_eq!(answer.headers()["access-control-allow-origin"], PAGE);
    assert_eq!(json_of(answer).await["ok"], true);
    pod.stop().await;
    pod.start().await;

    let address = || async { pod.call::<AppList>(&Empty {}).await.unwrap().address };
    until("the pod opens its door", address).await;
    let listed = pod.call::<AppList>(&Empty {}).await.unwrap();
    assert_eq!(listed.apps, std::slice::from_ref(&page.grant));
    let get = json!({ "path": "todos/1" });
    let found = json_of(send(&page, question(&page, "data.get"), &get).await).await;
    assert_eq!(found["data"]["document"]["fields"]["text"], "buy milk", "after a restart: {found}");
    let beyond = json!({ "collection": "todos", "after": "a/a" });
    let refused = json_of(send(&page, question(&page, "data.ls"), &beyond).await).await;
    assert_eq!(refused["ok"], false, "what lies before `todos` is not listed: {refused}");
    let mistyped = json!({ "collection": "todos", "wher": [] });
    let refused = send(&page, question(&page, "data.query"), &mistyped).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST);
    assert!(json_of(refused).await["error"]["message"].as_str().unwrap().contains("`wher`"));
    let secrets = json!({ "path": "secrets/1" });
    let outside = send(&page, question(&page, "data.get"), &secrets).await;
    assert_eq!(outside.status(), StatusCode::FORBIDDEN);

    let follow = json!({ "path": "todos" });
    let mut stream = send(&page, question(&page, "data.watch"), &follow).await.into_body();
    assert!(stream.frame().await.unwrap().is_ok(), "the first result");
    let mut begun = begin(&page, &get).await;
    let which = page.grant.app.clone();
    pod.call::<AppRevoke>(&RevokeRequest { which }).await.unwrap();
    let end = tokio::time::timeout(LIMIT, stream.collect()).await.expect("what it followed ends");
    let end = String::from_utf8(end.unwrap().to_bytes().to_vec()).unwrap();
    let last: Json = serde_json::from_str(end.lines().last().expect("it is told why")).unwrap();
    assert_eq!((&last["event"], &last["error"]["id"]), (&json!("error"), &json!("RZ-0102")));
    begun.write_all(get.to_string().as_bytes()).await.unwrap();
    let mut answer = String::new();
    begun.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 403"), "the rest came too late: {answer}");
    let late = send(&page, question(&page, "data.get"), &get).await;
    assert_eq!(late.status(), StatusCode::FORBIDDEN);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_body_of_a_stranger_is_not_waited_for_without_end() {
    let pod = TestPod::new().await;
    let mut stranger = grant(&pod, None).await;
    stranger.token = rhizome_api::Secret("rz_app_00".to_owned());
    let mut stream = begin(&stranger, &json!({ "path": "todos/1" })).await;
    let mut answer = String::new();
    tokio::time::timeout(LIMIT, stream.read_to_string(&mut answer)).await.unwrap().unwrap();
    assert!(answer.starts_with("HTTP/1.1 403"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_was_not_let_in_is_refused_before_anything_is_read() {
    let pod = TestPod::new().await;
    let (page, program) = (grant(&pod, Some(PAGE)).await, grant(&pod, None).await);
    let get = json!({ "path": "todos/1" });
    let with = |granted: &GrantAnswer, name: &str, value: &str| {
        let mut request = question(granted, "data.get");
        let headers = request.headers_mut().unwrap();
        headers.remove(name);
        if !value.is_empty() {
            headers.insert(
                hyper::header::HeaderName::from_bytes(name.as_bytes()).unwrap(),
                value.parse().unwrap(),
            );
        }
        request
    };
    let token = |granted: &GrantAnswer| format!("Bearer {}", granted.token.expose());
    let at = |name: &str| host(&page).replace("127.0.0.1", name);
    for (what, request) in [
        ("a name that leads here", with(&page, "host", "evil.example:7717")),
        ("no name", with(&page, "host", "")),
        ("another port", with(&page, "host", "localhost:1")),
        ("a name with a dot behind it", with(&page, "host", &at("localhost."))),
        ("a name that begins like ours", with(&page, "host", &at("localhost.evil.example"))),
        ("every address", with(&page, "host", &at("0.0.0.0"))),
        ("ours as a number", with(&page, "host", &at("2130706433"))),
        ("a page that begins like ours", with(&page, "origin", &format!("{PAGE}.evil.example"))),
        ("another page", with(&page, "origin", "http://evil.example")),
        ("a page that hides", with(&page, "origin", "null")),
        ("the token of a page in a program", with(&page, "origin", "")),
        ("the token of a program in a page", with(&program, "origin", PAGE)),
        ("the token of another", with(&page, "authorization", &token(&program))),
        ("no token", with(&page, "authorization", "")),
        ("a wrong token", with(&page, "authorization", "Bearer rz_app_00")),
    ] {
        let answer = send(&page, request, &get).await;
        assert_eq!(answer.status(), StatusCode::FORBIDDEN, "{what}");
        assert!(json_of(answer).await["error"]["id"] == "RZ-0102", "{what}");
    }
    let form = with(&page, "content-type", "text/plain");
    for unread in [form, question(&page, "data.get?level=committed")] {
        assert_eq!(send(&page, unread, &get).await.status(), StatusCode::BAD_REQUEST);
    }

    let preflight = |origin: &str| {
        let request = Request::builder().method(Verb::OPTIONS).uri("/v1/data.get");
        request.header("host", host(&page)).header("origin", origin)
    };
    let asked = send(&page, preflight(PAGE), &Json::Null).await;
    assert_eq!(asked.headers()["access-control-allow-headers"], "authorization, content-type");
    let foreign = send(&page, preflight("http://evil.example"), &Json::Null).await;
    assert_eq!(foreign.status(), StatusCode::FORBIDDEN);
    assert!(!foreign.headers().contains_key("access-control-allow-origin"));
}

/// A WebSocket that a page opens.
async fn websocket(pod: &GrantAnswer, path: &str, page: &str) -> WebSocketStream<TcpStream> {
    let mut request = format!("ws://{}/v1/{path}", host(pod)).into_client_request().unwrap();
    request.headers_mut().insert("origin", page.parse().unwrap());
    let stream = TcpStream::connect(host(pod)).await.unwrap();
    tokio_tungstenite::client_async(request, stream).await.unwrap().0
}

/// A WebSocket of the page, on which it has shown a token.
async fn socket_of(page: &GrantAnswer, token: &str) -> WebSocketStream<TcpStream> {
    let mut socket = websocket(page, "socket", PAGE).await;
    socket.send(Message::text(json!({ "token": token }).to_string())).await.unwrap();
    socket
}

#[tokio::test(flavor = "multi_thread")]
async fn many_questions_share_one_websocket() {
    let pod = TestPod::new().await;
    let page = grant(&pod, Some(PAGE)).await;
    let mut stranger = socket_of(&page, "rz_app_00").await;
    assert!(matches!(stranger.next().await, Some(Ok(Message::Close(Some(_))))));

    let mut socket = socket_of(&page, page.token.expose()).await;
    let mut say = async |text: Json| socket.send(Message::text(text.to_string())).await.unwrap();
    say(json!({ "id": 1, "method": "data.watch", "request": { "path": "todos" } })).await;
    // Who follows something under an id goes on hearing of it.
    say(json!({ "id": 1, "method": "data.get", "request": { "path": "todos/1" } })).await;
    let set = json!({ "path": "todos/1", "fields": { "text": "buy milk" } });
    say(json!({ "id": 2, "method": "data.set", "request": set })).await;
    say(json!({ "id": 3, "method": "status" })).await;
    let (mut told, mut written, mut refused, mut taken) = (false, false, false, false);
    while !(told && written && refused && taken) {
        let next = tokio::time::timeout(LIMIT, socket.next()).await.unwrap().unwrap().unwrap();
        let message: Json = serde_json::from_str(next.to_text().unwrap()).unwrap();
        match message["id"].as_u64() {
            Some(1) if message["line"].is_null() => {
                taken = message["answer"]["error"]["id"] == "RZ-0002";
            }
            Some(1) => {
                let change = &message["line"]["changes"][0];
                told |= change["fields"]["text"] == "buy milk";
            }
            Some(2) => written = message["answer"]["ok"] == true,
            _ => refused = message["answer"]["error"]["id"] == "RZ-0102",
        }
    }
    let which = page.grant.id.clone();
    pod.call::<AppRevoke>(&RevokeRequest { which }).await.unwrap();
    let closed = async {
        while !matches!(socket.next().await, None | Some(Err(_) | Ok(Message::Close(_)))) {}
    };
    tokio::time::timeout(LIMIT, closed).await.expect("whoever is sent away hears so");
}

/// With one thread, what is cancelled has no time to end before the next question is read.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn what_is_followed_no_more_takes_no_room_from_questions() {
    let pod = TestPod::new().await;
    let page = grant(&pod, Some(PAGE)).await;
    let (mut say, mut heard) = socket_of(&page, page.token.expose()).await.split();
    let text = |said: Json| Message::text(said.to_string());
    let watch = |id| json!({ "id": id, "method": "data.watch", "request": { "path": "todos" } });
    let set =
        json!({ "id": 0, "method": "data.set", "request": { "path": "todos/1", "fields": {} } });
    for id in 1..=600 {
        say.send(text(watch(id))).await.unwrap();
        heard.next().await.unwrap().unwrap();
    }
    for id in 1..=600 {
        say.feed(text(json!({ "id": id, "cancel": true }))).await.unwrap();
    }
    say.send(text(set)).await.unwrap();
    let answer = loop {
        let next = heard.next().await.unwrap().unwrap();
        let message: Json = serde_json::from_str(next.to_text().unwrap()).unwrap();
        if message["id"] == 0 {
            break message;
        }
    };
    assert_eq!(answer["answer"]["ok"], true, "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_app_that_may_not_write_is_rationed_what_is_confirmed_everywhere() {
    let (laptop, _phone, _cloud, _) = ana().await;
    let writer = grant(&laptop, None).await;
    let access = Access { read: vec!["todos".into()], write: Vec::new() };
    let request = GrantRequest { app: writer.grant.app.clone(), access, ..<_>::default() };
    let reader = laptop.call::<AppGrant>(&request).await.unwrap();
    let barrier = json!({ "ops": [], "reads": [] });
    let ask = async |app| json_of(send(app, question(app, "data.batch"), &barrier).await).await;
    for _ in 0..1_000 {
        assert_eq!(ask(&reader).await["ok"], true);
    }
    assert_eq!(ask(&reader).await["error"]["id"], "RZ-0112");
    assert_eq!(ask(&writer).await["ok"], true);
}

/// Any page may call as a newcomer does. It must not know the pod again by the key that answers.
#[tokio::test(flavor = "multi_thread")]
async fn questions_of_one_websocket_take_effect_in_their_order() {
    let pod = TestPod::new().await;
    let program = grant(&pod, None).await;
    let stream = TcpStream::connect(host(&program)).await.unwrap();
    let address = format!("ws://{}/v1/socket", host(&program));
    let (mut socket, _) = tokio_tungstenite::client_async(address, stream).await.unwrap();
    let greeting = json!({ "token": program.token.expose() }).to_string();
    socket.send(Message::text(greeting)).await.unwrap();
    socket.next().await.unwrap().unwrap();
    // Nobody waits for an answer, and some questions take longer than others.
    let mut asked = 0;
    let mut ask = async |method: &str, request: Json| {
        asked += 1;
        let text = json!({ "id": asked, "method": method, "request": request }).to_string();
        // Text may come as bytes.
        let message = if asked % 2 == 0 { Message::text(text) } else { Message::binary(text) };
        socket.send(message).await.unwrap();
    };
    for n in 0..100 {
        let path = format!("todos/{n}");
        let long = "long ".repeat(if n % 3 == 0 { 10_000 } else { 1 });
        ask("data.set", json!({ "path": path, "fields": { "text": long } })).await;
        ask("data.update", json!({ "path": path, "fields": { "done": n } })).await;
        ask("data.get", json!({ "path": path })).await;
    }
    for _ in 0..asked {
        let answer = socket.next().await.unwrap().unwrap().into_data();
        let answer: Json = serde_json::from_slice(&answer).unwrap();
        assert_eq!(answer["answer"]["ok"], true, "{answer}");
        let id = answer["id"].as_u64().unwrap();
        if id.is_multiple_of(3) {
            let done = &answer["answer"]["data"]["document"]["fields"]["done"];
            assert_eq!(*done, json!(id / 3 - 1), "{answer}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_page_knows_a_pod_again() {
    let pod = TestPod::new().await;
    let page = grant(&pod, Some(PAGE)).await;
    let who_answers = async |n: u8| {
        let request = format!("ws://{}/v1/device", host(&page)).into_client_request().unwrap();
        let stream = TcpStream::connect(host(&page)).await.unwrap();
        let (mut socket, _) = tokio_tungstenite::client_async(request, stream).await.unwrap();
        let (dialling, call) = Dialling::begin(LINK_NAME, None, &[n; 32]);
        socket.send(Message::binary(call)).await.unwrap();
        let answer = socket.next().await.unwrap().unwrap().into_data();
        let (channel, _) = dialling.finish(&answer, &SigningKeys::from_secret([n; 32])).unwrap();
        channel.peer()
    };
    assert_ne!(who_answers(1).await, who_answers(2).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_calls_itself_a_newcomer_is_not_heard_at_length() {
    let pod = TestPod::new().await;
    let mut socket = websocket(&grant(&pod, None).await, "device", PAGE).await;
    let (dialling, call) = Dialling::begin(LINK_NAME, None, &[1; 32]);
    socket.send(Message::binary(call)).await.unwrap();
    let answer = socket.next().await.unwrap().unwrap().into_data();
    let (mut channel, last) = dialling.finish(&answer, &SigningKeys::from_secret([1; 32])).unwrap();
    let begun = channel.seal(0, &vec![0; 1 << 20]).unwrap().into_iter().take(4);
    for message in [last].into_iter().chain(begun) {
        // It may have hung up by now.
        let _ = socket.send(Message::binary(message)).await;
    }
    let closed = async { while let Some(Ok(_)) = socket.next().await {} };
    tokio::time::timeout(Duration::from_secs(30), closed).await.expect("it hangs up");
}

/// Asks for a file of an installed app, as a browser does.
async fn page(address: &str, verb: Verb, path: &str) -> (StatusCode, String) {
    load(address, verb, path, "*/*").await
}

async fn load(address: &str, verb: Verb, path: &str, accept: &str) -> (StatusCode, String) {
    let host = address.strip_prefix("http://").unwrap();
    let port = host.rsplit(':').next().unwrap().parse().unwrap();
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.unwrap();
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    let request = Request::builder().method(verb).uri(path);
    let request = request.header("host", host).header("accept", accept);
    let answer = sender.send_request(request.body(Full::new(Bytes::new())).unwrap()).await.unwrap();
    let (status, kind) = (answer.status(), answer.headers().get("content-type").cloned());
    let body = answer.into_body().collect().await.unwrap().to_bytes();
    let kind = kind.map(|kind| kind.to_str().unwrap().to_owned()).unwrap_or_default();
    (status, format!("{kind} {}", String::from_utf8_lossy(&body)))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_who_looks_what_is_there_is_told_and_programs_get_json() {
    let pod = TestPod::new().await;
    let address = grant(&pod, None).await.address;
    let (status, text) = load(&address, Verb::GET, "/", "text/html,*/*;q=0.8").await;
    assert_eq!(status, StatusCode::OK);
    assert!(text.starts_with("text/html") && text.contains("rhizome status"), "{text}");
    for (path, accept) in [("/", "*/*"), ("/v1/status", "text/html")] {
        let (status, text) = load(&address, Verb::GET, path, accept).await;
        assert!(status != StatusCode::OK && text.starts_with("application/json"), "{text}");
    }
    let elsewhere = address.replace("127.0.0.1", "rebinding.example");
    let (status, _) = load(&elsewhere, Verb::GET, "/", "text/html").await;
    assert_eq!(status, StatusCode::FORBIDDEN);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_installed_app_opens_at_a_name_of_its_own_also_after_a_restart() {
    let (mut pod, built) = (TestPod::new().await, tempfile::tempdir().unwrap());
    std::fs::create_dir(built.path().join("assets")).unwrap();
    std::fs::write(built.path().join("index.html"), "<h1>Todo</h1>").unwrap();
    std::fs::write(built.path().join("assets/app.js"), "go()").unwrap();
    std::fs::write(built.path().join(".env"), "SECRET=1").unwrap();
    let folder = built.path().to_string_lossy().into_owned();
    let request = InstallRequest { name: "todo".into(), folder, same_folder: true };
    pod.call::<AppInstall>(&request).await.unwrap();
    drop(built);
    pod.stop().await;
    pod.start().await;

    let opens =
        || async { pod.call::<AppList>(&Empty {}).await.unwrap().installed.remove(0).address };
    let todo = until("the pod opens its door by itself", opens).await;
    assert_eq!(
        page(&todo, Verb::GET, "/").await,
        (StatusCode::OK, "text/html <h1>Todo</h1>".into())
    );
    let (status, script) = page(&todo, Verb::GET, "/assets/app.js?v=1").await;
    assert!(status == StatusCode::OK && script.ends_with("javascript go()"), "{script}");
    for (verb, path, status) in [
        (Verb::GET, "/.env", StatusCode::NOT_FOUND),
        (Verb::GET, "/../apps.json", StatusCode::NOT_FOUND),
        (Verb::GET, "/%2e%2e/%2e%2e/apps.json", StatusCode::NOT_FOUND),
        (Verb::POST, "/v1/status", StatusCode::METHOD_NOT_ALLOWED),
        (Verb::GET, "/v1/socket", StatusCode::NOT_FOUND),
    ] {
        assert_eq!(page(&todo, verb, path).await.0, status, "{path}");
    }
    // Whoever goes to a place within the app gets its page; a picture that is missing is missing.
    let html = "text/html,*/*;q=0.8";
    let place = load(&todo, Verb::GET, "/board/5", html).await;
    assert_eq!(place, (StatusCode::OK, "text/html <h1>Todo</h1>".into()));
    assert_eq!(load(&todo, Verb::GET, "/board/5.png", html).await.0, StatusCode::NOT_FOUND);
    let other = todo.replace("todo", "other");
    assert_eq!(page(&other, Verb::GET, "/").await.0, StatusCode::NOT_FOUND);
    let foreign = todo.replace("todo.localhost", "todo.example.org");
    assert_eq!(page(&foreign, Verb::GET, "/").await.0, StatusCode::FORBIDDEN);

    grant(&pod, Some(&todo)).await;
    let other = grant(&pod, Some(PAGE)).await;
    pod.call::<AppUninstall>(&UninstallRequest { name: "todo".into() }).await.unwrap();
    assert_eq!(page(&todo, Verb::GET, "/").await.0, StatusCode::NOT_FOUND);
    let left = pod.call::<AppList>(&Empty {}).await.unwrap().apps;
    assert_eq!(
        left,
        std::slice::from_ref(&other.grant),
        "the next app of this name is not let in as the one before"
    );
    // A browser that shows the app from what it kept asks for its worker alone.
    let worker = Request::builder().uri("/sw.js").header("service-worker", "script");
    let worker = worker.header("host", todo.strip_prefix("http://").unwrap());
    let answer = send(&other, worker, &Json::Null).await;
    assert_eq!(answer.headers()["content-type"], "text/javascript");
    assert_eq!(answer.headers()["content-security-policy"], "frame-ancestors 'none'");
    let script = answer.into_body().collect().await.unwrap().to_bytes();
    assert!(String::from_utf8_lossy(&script).contains("registration.unregister()"));
}

/// Asks to be let in, as a page does.
async fn ask_in(pod: &GrantAnswer, page: &str, app: &str) -> WebSocketStream<TcpStream> {
    let mut socket = websocket(pod, "consent", page).await;
    let question = json!({ "app": app, "write": ["todos"], "code": app }).to_string();
    socket.send(Message::text(question)).await.unwrap();
    socket
}

/// What opens the page on which the person decides about an app that asks.
async fn consent_key(pod: &TestPod, app: &str) -> String {
    let request = ConnectRequest { code: Some(app.to_owned()) };
    let asking = pod.call::<AppConnect>(&request).await.unwrap().apps.remove(0);
    asking.page.expose().split_once('#').unwrap().1.to_owned()
}

/// Says something as that page does.
async fn on_consent_page(pod: &GrantAnswer, what: &str, said: Json) -> Json {
    let request = Request::post(format!("/consent/{what}")).header("host", host(pod));
    let request = request.header("origin", &pod.address).header("content-type", "application/json");
    json_of(send(pod, request, &said).await).await
}

#[tokio::test(flavor = "multi_thread")]
async fn no_room_is_made_for_a_long_frame_of_a_stranger() {
    let pod = TestPod::new().await;
    let granted = grant(&pod, Some(PAGE)).await;
    for path in ["socket", "consent", "device"] {
        let mut socket = websocket(&granted, path, "https://example.org").await;
        let stream = socket.get_mut();
        let head = [&[0x82, 0xff][..], &(15_u64 << 20).to_be_bytes(), &[0; 4]].concat();
        stream.write_all(&head).await.unwrap();
        // Sooner than whoever is silent is given up.
        let mut said = Vec::new();
        let closed = tokio::time::timeout(Duration::from_secs(8), stream.read_to_end(&mut said));
        assert!(closed.await.is_ok(), "{path} waits for it");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_asks_again_and_again_keeps_no_other_from_asking() {
    let pod = TestPod::new().await;
    let (granted, mut sockets) = (grant(&pod, None).await, Vec::new());
    for app in (0..16).map(|n| format!("org.example.greedy{n}")) {
        sockets.push(ask_in(&granted, "https://example.org", &app).await);
        consent_key(&pod, &app).await;
    }
    let mut more = ask_in(&granted, "https://example.org", "org.example.more").await;
    assert!(more.next().await.unwrap().unwrap().to_text().unwrap().contains("too many apps"));
    let _socket = ask_in(&granted, PAGE, "org.example.todo").await;
    tokio::time::timeout(LIMIT, consent_key(&pod, "org.example.todo")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_that_mistypes_what_it_wants_does_not_ask_for_everything() {
    let pod = TestPod::new().await;
    let mut socket = websocket(&grant(&pod, None).await, "consent", PAGE).await;
    let question = json!({ "app": "org.example.todo", "writes": ["todos"], "code": "1" });
    socket.send(Message::text(question.to_string())).await.unwrap();
    let told = tokio::time::timeout(LIMIT, socket.next()).await.unwrap().unwrap().unwrap();
    assert!(told.to_text().unwrap().contains("`writes`"), "{told}");
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_that_wait_for_their_turn_are_not_made_once_their_app_is_sent_away() {
    const EDITS: usize = 40;
    let pod = TestPod::new().await;
    let app = grant(&pod, None).await;
    let first = json!({ "path": "todos/1", "fields": { "text": "" } });
    send(&app, question(&app, "data.set"), &first).await;
    let changes = json!([{ "at": 0, "delete": 0, "insert": "x".repeat(20_000) }]);
    let edit = json!({ "path": "todos/1", "field": "text", "changes": changes });
    let ask = async |app: GrantAnswer, edit: Json| {
        json_of(send(&app, question(&app, "text.edit"), &edit).await).await["ok"] == true
    };
    let mut edits: JoinSet<_> = (0..EDITS).map(|_| ask(app.clone(), edit.clone())).collect();
    for _ in 0..3 {
        assert!(edits.join_next().await.unwrap().unwrap());
    }
    pod.call::<AppRevoke>(&RevokeRequest { which: app.grant.app }).await.unwrap();
    let before = std::iter::from_fn(|| edits.try_join_next()).count();
    let after = edits.join_all().await.into_iter().filter(|is_made| *is_made).count();
    assert!(after < EDITS / 2, "{before} before, and {after} after");
}

#[tokio::test(flavor = "multi_thread")]
async fn consent_is_about_the_identity_that_the_page_names_and_no_other() {
    let (pod, app) = (TestPod::new().await, "org.example.todo");
    let private = grant(&pod, Some(PAGE)).await;
    create_work(&pod).await;
    grant(&pod, None).await;
    let mut socket = ask_in(&private, PAGE, app).await;
    let key = consent_key(&pod, app).await;
    let asked = on_consent_page(&private, "asked", json!({ "key": key })).await["data"].clone();
    assert_eq!(asked["identity"]["name"], "work");
    assert_eq!(asked["known"]["used_from"], json!([""]), "the page is new to this one");

    let allow = json!({ "key": key, "identity": asked["identity"]["id"], "write": ["todos"] });
    choose(&pod, "ana").await;
    assert_eq!(on_consent_page(&private, "decided", allow.clone()).await["ok"], false);
    choose(&pod, "work").await;
    assert_eq!(on_consent_page(&private, "decided", allow).await["ok"], true);
    socket.next().await.unwrap().unwrap();
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps.len(), 2);
    choose(&pod, "ana").await;
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps, [private.grant]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_device_takes_back_the_apps_that_it_brought_and_no_others() {
    let (office, pod) = (TestPod::reachable(false).await, TestPod::new().await);
    create(&office, "office").await;
    let brought = grant(&pod, None).await.grant;
    pod.set("notes/diary", json!({})).await;
    assert_eq!(link(&office, &pod, "guest", DeviceKind::Laptop).await.adopted, 1);
    grant(&pod, None).await;
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps.len(), 2);
    let (device, confirm) = ("guest".to_owned(), Some("guest".to_owned()));
    let lost = LostRequest { device, confirm, ..LostRequest::default() };
    office.call::<DeviceLost>(&lost).await.unwrap();
    let its_own = until("its own identity has apps again", || async {
        pod.call::<IdentityUse>(&UseRequest { id: "ana".into() }).await.ok()?;
        Some(pod.call::<AppList>(&Empty {}).await.ok()?.apps).filter(|apps| !apps.is_empty())
    });
    assert_eq!(its_own.await, [brought]);
}

/// A guest with an app, which was removed by an office and has its own identity back.
async fn a_removed_guest() -> (TestPod, TestPod, GrantAnswer) {
    let (office, pod) = (TestPod::reachable(false).await, TestPod::new().await);
    create(&office, "office").await;
    let app = grant(&pod, None).await;
    pod.set("notes/diary", json!({})).await;
    link(&office, &pod, "guest", DeviceKind::Laptop).await;
    let (device, confirm) = ("guest".to_owned(), Some("guest".to_owned()));
    office.call::<DeviceLost>(&LostRequest { device, confirm, ..<_>::default() }).await.unwrap();
    let has_no_apps = || async { pod.call::<AppList>(&Empty {}).await.unwrap().apps.is_empty() };
    until("the app went back", || async { has_no_apps().await.then_some(()) }).await;
    (office, pod, app)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_that_went_back_comes_along_when_its_device_is_linked_again() {
    let (office, pod, app) = a_removed_guest().await;
    assert_eq!(link(&office, &pod, "guest", DeviceKind::Laptop).await.apart, None);
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps, [app.grant]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_identity_that_was_written_to_since_the_removal_keeps_its_documents_and_apps() {
    let (office, pod, _) = a_removed_guest().await;
    let joined = status(&pod).await.identity.unwrap().id;
    pod.call::<IdentityUse>(&UseRequest { id: "ana".into() }).await.unwrap();
    pod.set("notes/private", json!({})).await;
    pod.call::<IdentityUse>(&UseRequest { id: joined }).await.unwrap();
    assert_eq!(link(&office, &pod, "guest", DeviceKind::Laptop).await.documents, 1);
    assert_eq!(pod.call::<AppList>(&Empty {}).await.unwrap().apps, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_person_hears_whose_name_an_app_takes_and_nobody_asks_for_the_pods_own() {
    let pod = TestPod::new().await;
    let page = grant(&pod, Some(PAGE)).await;
    let set = json!({ "path": "todos/1", "fields": { "text": "buy milk" } });
    assert_eq!(json_of(send(&page, question(&page, "data.set"), &set).await).await["ok"], true);

    let mut own = ask_in(&page, "http://evil.example", "org.rhizome.pod").await;
    let refused = own.next().await.unwrap().unwrap().into_data();
    let refused: Json = serde_json::from_slice(&refused).unwrap();
    assert_eq!(refused["error"]["id"], "RZ-0102", "{refused}");

    let known = async |from: &str, app: &str| {
        let _socket = ask_in(&page, from, app).await;
        let key = consent_key(&pod, app).await;
        on_consent_page(&page, "asked", json!({ "key": key })).await["data"]["known"].clone()
    };
    let (evil, app) = ("http://evil.example", "org.example.todo");
    assert_eq!(known(evil, app).await, json!({ "documents": true, "used_from": [PAGE] }));
    assert_eq!(known(PAGE, app).await, json!({ "documents": false, "used_from": [] }));
    let new = known(evil, "org.example.new").await;
    assert_eq!(new, json!({ "documents": false, "used_from": [] }));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_hears_of_its_own_writes_alone() {
    let pod = TestPod::new().await;
    let (todo, request) = (grant(&pod, None).await, GrantRequest::default());
    let other = GrantRequest { app: "org.example.other".into(), ..request };
    let other = pod.call::<AppGrant>(&other).await.unwrap();
    let set = json!({ "path": "todos/1", "fields": {} });
    let written = json_of(send(&todo, question(&todo, "data.set"), &set).await).await;
    let wait = json!({ "receipt": written["data"]["receipt"], "level": "local" });
    assert_eq!(call(&todo, "data.wait", &wait).await["ok"], true);
    assert_eq!(call(&other, "data.wait", &wait).await["error"]["id"], "RZ-0104");
    let settle = json!({ "level": "local" });
    assert_eq!(call(&todo, "data.settle", &settle).await["data"]["events"], 1);
    assert_eq!(call(&other, "data.settle", &settle).await["data"]["events"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_only_reads_is_judged_and_writes_nothing() {
    let pod = TestPod::new().await;
    let todo = grant(&pod, None).await;
    let ask = async |method: &str, request: Json| {
        json_of(send(&todo, question(&todo, method), &request).await).await
    };
    let set = json!({ "path": "todos/1", "fields": {}, "wait": "committed" });
    assert_eq!(ask("data.set", set).await["ok"], true);
    let version = ask("data.get", json!({ "path": "todos/1" })).await;
    let version = version["data"]["document"]["version"].clone();
    let reads = |version: &Json| {
        json!({ "ops": [], "reads": [
        { "path": "todos/1", "version": version }, { "path": "todos/2" },
    ] })
    };
    assert_eq!(ask("data.batch", reads(&version)).await["ok"], true);
    let changed = ask("data.batch", reads(&Json::Null)).await;
    assert_eq!(changed["error"]["id"], "RZ-0109", "{changed}");
    assert_eq!(ask("data.settle", json!({ "level": "local" })).await["data"]["events"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_goes_on_when_its_documents_go_over_to_the_identity_that_its_device_joins() {
    let (laptop, phone) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    create(&phone, "phone").await;
    let page = grant(&phone, Some(PAGE)).await;
    let set = json!({ "path": "todos/1", "fields": { "text": "buy milk" } });
    assert_eq!(json_of(send(&page, question(&page, "data.set"), &set).await).await["ok"], true);
    let mut socket = socket_of(&page, page.token.expose()).await;
    assert!(socket.next().await.unwrap().unwrap().to_text().unwrap().contains("granted"));
    link(&laptop, &phone, "phone", DeviceKind::Phone).await;
    let last = tokio::time::timeout(LIMIT, socket.next()).await.unwrap();
    let Some(Ok(Message::Close(Some(closed)))) = last else { panic!("{last:?}") };
    assert_eq!(u16::from(closed.code), 1001, "it is to come back, and is not sent away");
    until("it finds what it wrote", || async {
        let get = json!({ "path": "todos/1" });
        let answer = json_of(send(&page, question(&page, "data.get"), &get).await).await;
        (answer["data"]["document"]["fields"]["text"] == "buy milk").then_some(())
    })
    .await;
}
