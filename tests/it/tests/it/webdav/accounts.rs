//! Who may use DAV, and over which listener.

use super::{Account, client, with_folder};
use crate::folders::harness::Dir;
use crate::spaces::{refused, run};
use crate::support::{Node, PATIENCE, World, lone_laptop, until};

/// Waits until a restarted pod answers at the account's URL.
async fn reachable(account: &Account) {
    let look = async || {
        account.client.get(account.url.clone()).send().await.map_err(|error| error.to_string())
    };
    assert!(until("DAV answers", PATIENCE, look).await.status().is_client_error());
}

/// The account at the app port of a restarted pod. Another test may have taken the earlier port.
async fn reconnect(node: &Node, account: &Account) -> Account {
    let list =
        crate::spaces::eventually(node, "app list", |list| list["address"].is_string()).await;
    let url = format!("{}{}", list["address"].as_str().unwrap(), account.url.path());
    Account { url: url.parse().unwrap(), ..account.clone() }
}

async fn only_its_own_origin_is_served(account: &Account) {
    let [http, https] = ["http", "https"].map(|it| format!("{it}://{}", account.url.authority()));
    for origin in [http.as_str(), &https, "null", "http://localhost"] {
        let status = if origin == account.url.origin().ascii_serialization() { 207 } else { 403 };
        account.send("PROPFIND .", &[("origin", origin)], "", status).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_follows_its_folder_through_a_rename_and_a_deletion() {
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    laptop.files.write("plan", "first");
    laptop.folder(&["wait"]);
    laptop.folder(&["rename", "docs", "papers"]);
    let other = Dir::create(world.dir().join("other"));
    laptop.folder(&["add", other.as_str(), "--name", "docs"]);
    for line in ["GET plan", "GET ../papers/plan"] {
        assert_eq!(account.expect(line, 200).await.body, "first");
    }
    laptop.folder(&["delete", "papers"]);
    assert!(!account.expect("PROPFIND ..", 207).await.body.contains("papers"));
    account.expect("GET plan", 403).await;
    laptop.folder(&["undelete", "papers"]);
    account.expect("GET plan", 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_password_opens_only_its_grant_until_it_is_revoked() {
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    let added = run(&laptop, "dav add book --contacts");
    let mut fields = Vec::from_iter(added.as_object().unwrap().keys());
    fields.sort();
    assert_eq!(fields, ["contacts_url", "password", "url", "username"]);
    assert!(run(&laptop, "dav add both")["calendar_url"].is_string());
    assert_eq!(run(&laptop, "app list")["apps"][0]["app"], "files");
    assert_eq!(account.password.len(), 26);
    let stored = std::fs::read_to_string(laptop.dir.join("apps.json")).unwrap();
    assert!(!stored.contains(&account.password));
    refused(&laptop, "dav add Book", 6, "in use");
    refused(&laptop, "dav add a:b", 2, "colon");
    refused(&laptop, "dav add org.rhizome.pod", 2, "reserved");
    refused(&laptop, "dav add a --folder missing", 5, "no folder");
    laptop.folder(&["add", Dir::create(world.dir().join("vault")).as_str(), "--notes"]);
    refused(&laptop, "dav add a --folder vault", 4, "holds the notes");

    let folders = account.expect("PROPFIND ..", 207).await.body;
    assert!(folders.contains("/docs/") && !folders.contains("vault"), "{folders}");
    account.expect(&format!("PROPFIND {}", added["contacts_url"].as_str().unwrap()), 403).await;
    only_its_own_origin_is_served(&account).await;
    account.send("PROPFIND .", &[("host", "other.invalid")], "", 403).await;
    for line in
        ["GET /.well-known/caldav", "PROPFIND /.well-known/carddav", "GET /.well-known/carddav/"]
    {
        assert_eq!(account.expect(line, 301).await.headers["location"], "/dav/");
    }
    let api = account.client.post(account.url.join("/v1/files.folders").unwrap());
    let response = api.bearer_auth(&account.password).send().await.unwrap();
    assert!(response.text().await.unwrap().contains("invalid token"));
    let token = run(&laptop, "app grant files")["token"].as_str().unwrap().to_owned();
    Account { password: token, ..account.clone() }.expect("PROPFIND .", 401).await;
    Account { username: "book".to_owned(), ..account.clone() }.expect("PROPFIND .", 401).await;

    let other = Account::add(&laptop, "other --calendars");
    other.expect("PROPFIND files/docs/", 403).await;
    run(&laptop, "app revoke files");
    assert!(account.expect("PROPFIND .", 401).await.headers.contains_key("www-authenticate"));
    let retry = async || {
        let request = account.client.get(account.url.clone()).basic_auth("files", Some("wrong"));
        let status = request.send().await.unwrap().status();
        if status == 429 { Ok(()) } else { Err(status.to_string()) }
    };
    until("failed sign-ins are limited", PATIENCE, retry).await;
    other.expect("PROPFIND files/", 207).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_for_a_space_does_not_reach_private_data() {
    let world = World::new();
    let (laptop, private) = with_folder(&world).await;
    private.send("PUT diary.txt", &[], "private", 201).await;
    run(&laptop, "space create Family --local");
    let shared = Dir::create(world.dir().join("shared"));
    laptop.folder(&["add", shared.as_str(), "--name", "docs", "--space", "Family"]);
    let family = Account::add(&laptop, "family --folder docs --space Family");
    family.expect("GET diary.txt", 404).await;
    family.send("PUT plan.txt", &[], "shared", 201).await;
    shared.receives("plan.txt", "shared").await;
    private.expect("GET plan.txt", 404).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_an_unfinished_restore_nor_a_host_is_served() {
    let world = World::new();
    let mut laptop = lone_laptop(&world).await;
    let account = Account::add(&laptop, "book --contacts");
    laptop.stop().await;
    let home = rhizome_pod::Home::open(&laptop.dir).unwrap().identities().unwrap().remove(0);
    home.change_meta(|meta| meta.restoring = Some("checkpoint".to_owned())).unwrap();
    laptop.start().await;
    let restoring = reconnect(&laptop, &account).await;
    for line in ["PROPFIND .", "PROPFIND files/"] {
        assert!(restoring.expect(line, 503).await.body.contains("restoring"));
    }
    laptop.stop().await;

    let mut host = world.host("cloud").await;
    host.place(&laptop.dir);
    host.start().await;
    reconnect(&host, &account).await.expect("PROPFIND .", 403).await;
    refused(&host, "dav add phone", 4, "never serves DAV");
    refused(&host, "dav listen 127.0.0.1:0", 4, "never serves DAV");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_https_listener_serves_only_dav_and_survives_a_restart() {
    let world = World::new();
    let (mut laptop, local) = with_folder(&world).await;
    assert_eq!(run(&laptop, "dav listen")["enabled"], false);
    // No other test binds this loopback address, so the port stays free during the restart.
    let ip = if cfg!(target_os = "linux") { "127.0.0.18" } else { "127.0.0.1" };
    let listening = run(&laptop, &format!("dav listen {ip}:0"));
    let url = format!("{}files/docs/", listening["urls"][0].as_str().unwrap()).parse().unwrap();
    let (generated, own) = (laptop.dir.join("dav-tls.pem"), world.dir().join("own.pem"));
    let root = reqwest::Certificate::from_pem(&std::fs::read(&generated).unwrap()).unwrap();
    let phone = Account { url, client: client(Some(root)), ..local.clone() };
    phone.send("PUT a.txt", &[], "over TLS", 201).await;
    for line in ["GET /", "POST /v1/status", "GET /v1/device", "GET /v1/consent"] {
        phone.expect(line, 404).await;
    }
    assert_eq!(phone.expect("OPTIONS /", 200).await.headers["dav"], "1, 2, 3");
    for (line, member) in [("PROPFIND /", ">/dav/<"), ("PROPFIND /dav", ">/dav/files/<")] {
        assert!(phone.expect(line, 207).await.body.contains(member));
    }
    only_its_own_origin_is_served(&phone).await;
    phone.send("GET a.txt", &[("host", "other.invalid")], "", 403).await;
    Account { password: "wrong".to_owned(), ..phone.clone() }.expect("GET a.txt", 401).await;

    laptop.stop().await;
    laptop.start().await;
    reachable(&phone).await;
    assert_eq!(run(&laptop, "dav listen"), listening);
    let with_own =
        format!("dav listen {} --cert {1} --key {1}", phone.url.authority(), own.display());
    refused(&laptop, &with_own, 2, "own.pem");
    assert_eq!(phone.expect("GET a.txt", 200).await.body, "over TLS");
    std::fs::rename(generated, own).unwrap();
    assert_eq!(run(&laptop, &with_own), listening);
    phone.expect("GET a.txt", 200).await;

    assert_eq!(run(&laptop, "dav listen --off")["enabled"], false);
    assert!(phone.client.get(phone.url).send().await.unwrap_err().is_connect());
    reconnect(&laptop, &local).await.expect("GET a.txt", 200).await;
}
