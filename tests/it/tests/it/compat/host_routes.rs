//! A host still serves every released route of its public listener, sites and admin pages.

use super::http::{WEBSOCKET, response, send};
use super::recording::{call, run};
use crate::support::{Node, World, add_peer, lone_laptop};
use serde_json::json;
use std::fs;
use tokio::net::TcpStream;

const SITE: &[(&str, &str)] = &[("host", "blog.localhost")];
const RECORD: &[(&str, &str)] = &[("accept", "application/vnd.ipfs.ipns-record")];

/// The route, the request headers and the status. A missing route gives 404 or 405.
type Route = (&'static str, &'static [(&'static str, &'static str)], u16);

/// `ROOT` and `KEY` stand for those of a published site.
const PUBLIC: &[Route] = &[
    ("GET /v1/health", &[], 200),
    ("GET /v1/device", WEBSOCKET, 101),
    ("GET /v1/quic", WEBSOCKET, 101),
    ("POST /v1/tick", &[], 401),
    ("GET /app", &[], 308),
    ("GET /app/", &[], 200),
    ("GET /app/index.html", &[], 200),
    ("GET /.well-known/rhizome/ana", &[], 200),
    ("POST /.well-known/rhizome/ana", &[], 204),
    ("GET /.well-known/libp2p/protocols", &[], 200),
    ("GET /ipfs/ROOT?format=raw", &[], 200),
    ("GET /ipfs/ROOT?format=car", &[], 200),
    ("GET /ipns/KEY", RECORD, 200),
    ("GET /routing/v1/providers/ROOT", &[], 200),
    ("GET /routing/v1/peers/KEY", &[], 200),
    ("GET /routing/v1/ipns/KEY", RECORD, 200),
    ("PUT /routing/v1/ipns/KEY", &[], 400),
    ("POST /v1/mirror/join", &[], 401),
    ("POST /v1/mirror/report", &[], 401),
    ("POST /v1/mirror/watch", &[], 401),
    ("POST /v1/mirror/wanted", &[], 401),
    ("POST /v1/mirror/blocks/ROOT", &[], 401),
    ("GET /", SITE, 200),
    ("GET /_rhizome/site.json", SITE, 200),
    ("GET /_rhizome/ipfs/ROOT", SITE, 200),
    ("GET /_rhizome/sw.js", SITE, 200),
    ("GET /_rhizome/offload.js", SITE, 200),
    ("POST /v1/unknown", &[], 404),
];

const ADMIN_PAGES: &[&str] =
    &["audit", "domains", "health", "invitations", "mirrors", "sites", "tenants", "usage"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_serves_every_route() {
    let world = World::new();
    let (laptop, mut host) = (lone_laptop(&world).await, world.host("host").await);
    let (web, blog) = (host.listen.to_string(), world.dir().join("blog"));
    let token = world.dir().join("token");
    fs::write(&token, "0".repeat(32)).unwrap();
    fs::create_dir(&blog).unwrap();
    fs::write(blog.join("index.html"), "<h1>Blog</h1>").unwrap();
    fs::create_dir(&host.dir).unwrap();
    let config =
        format!("[pod]\nbrowsers = {web:?}\napp_dir = {blog:?}\ntick_token_file = {token:?}");
    fs::write(host.dir.join("config.toml"), config).unwrap();
    host.start().await;
    add_peer(&laptop, &host).await;
    run(&laptop, &["space", "handle", "ana"]);
    run(&laptop, &["site", "publish", blog.to_str().unwrap(), "--yes"]);
    let site = call(&host, "admin.site.list", json!({})).await["sites"][0].take();
    let [root, key] = ["root", "key"].map(|name| site[name].as_str().unwrap());
    let mut changed = Vec::new();
    for &(route, headers, status) in PUBLIC {
        let found = send(&web, &route.replace("ROOT", root).replace("KEY", key), headers, "").await;
        changed.extend((found.0 != status).then_some((route, found)));
    }
    assert!(changed.is_empty(), "{changed:#?}");
    assert_admin_pages(&host).await;
}

async fn assert_admin_pages(host: &Node) {
    let opened = call(host, "admin.open", json!({})).await;
    let address = format!("127.0.0.1:{}", opened["port"]);
    let origin = opened["url"].as_str().unwrap().trim_end_matches('/');
    let mut headers = vec![("host", origin.trim_start_matches("http://")), ("origin", origin)];
    let form = format!("code={}", opened["code"].as_str().unwrap());
    let stream = TcpStream::connect(&address).await.unwrap();
    let (signed_in, _) = response(stream, "POST /sign-in", &headers, &form).await;
    let cookie = signed_in.headers["set-cookie"].to_str().unwrap();
    headers.push(("cookie", cookie.split(';').next().unwrap()));
    for page in ADMIN_PAGES {
        assert_eq!(send(&address, &format!("GET /{page}"), &headers, "").await.0, 200, "{page}");
    }
    assert_eq!(send(&address, "GET /unknown", &headers, "").await.0, 404);
    assert_eq!(send(&address, "POST /sign-out", &headers, "").await.0, 303);
}
