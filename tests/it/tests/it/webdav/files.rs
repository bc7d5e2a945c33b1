//! WebDAV requests that must change nothing, or exactly one thing.

use super::{Account, with_folder};
use crate::spaces::run;
use crate::support::{PATIENCE, World, until};
use data_encoding::BASE64;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const SET_COLOUR: &str = r#"<propertyupdate xmlns="DAV:"><set><prop>
    <colour xmlns="urn:example">green</colour></prop></set></propertyupdate>"#;

/// Starts a PUT, and returns once the pod waits for its body.
async fn begin_put(account: &Account, name: &str, headers: &str) -> TcpStream {
    let Account { url, username, password, .. } = account;
    let (host, basic) =
        (url.authority(), BASE64.encode(format!("{username}:{password}").as_bytes()));
    let mut stream = TcpStream::connect(host).await.unwrap();
    let head = format!(
        "PUT {}{name} HTTP/1.1\r\nhost: {host}\r\nauthorization: Basic {basic}\r\n\
         connection: close\r\nexpect: 100-continue\r\n{headers}\r\n\r\n",
        url.path()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut interim = [0; 25];
    stream.read_exact(&mut interim).await.unwrap();
    assert_eq!(&interim, b"HTTP/1.1 100 Continue\r\n\r\n");
    stream
}

async fn finish(mut stream: TcpStream, body: &str, status: u16) {
    stream.write_all(body.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{response}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_overtaken_or_revoked_upload_stores_nothing() {
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    let first = account.send("PUT a.txt", &[], "first", 201).await;
    let etag = first.headers["etag"].to_str().unwrap();
    let slow =
        begin_put(&account, "a.txt", &format!("content-length: 4\r\nif-match: {etag}")).await;
    account.send("PUT a.txt", &[("if-match", etag)], "second", 204).await;
    let before = laptop.versions().await;
    finish(slow, "late", 412).await;

    for name in ["a.txt", "new.txt"] {
        let mut stream = begin_put(&account, name, "content-length: 3000000").await;
        stream.write_all(&vec![7; 2_500_000]).await.unwrap();
        stream.shutdown().await.unwrap();
        // The pod closes or resets the connection once it has given up.
        let _ = stream.read_to_end(&mut Vec::new()).await;
    }
    let finder = "transfer-encoding: chunked\r\nx-expected-entity-length: 9";
    finish(begin_put(&account, "a.txt", finder).await, "2\r\nab\r\n0\r\n\r\n", 400).await;
    assert_eq!(account.expect("GET a.txt", 200).await.body, "second");

    let running = begin_put(&account, "a.txt", "content-length: 4").await;
    run(&laptop, "app revoke files");
    finish(running, "", 401).await;
    assert_eq!(laptop.versions().await, before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_requests_change_nothing_and_deleted_files_can_be_restored() {
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    for path in ["dir/a.html", "repo/.envrc", "repo/b.txt", "code/a.js"] {
        laptop.files.write(path, "0123456789");
    }
    laptop.folder(&["wait"]);
    let before = laptop.versions().await;
    refusals(&account).await;
    let reader = Account::add(&laptop, "reader --folder docs --read-only");
    for method in ["PUT", "DELETE", "MKCOL", "MOVE", "COPY", "PROPPATCH", "LOCK"] {
        let to = [("destination", "/dav/files/docs/b")];
        reader.send(&format!("{method} dir/a.html"), &to, "", 403).await;
    }
    assert_eq!(laptop.versions().await, before);

    let page = reader.send("GET dir/a.html", &[("range", "bytes=2-4")], "", 206).await;
    assert_eq!(page.body, "234");
    assert!(page.headers["content-security-policy"].to_str().unwrap().starts_with("sandbox;"));
    assert_eq!(reader.expect("HEAD dir/a.html", 200).await.headers["content-length"], "10");
    let listing = reader.expect("PROPFIND dir/", 207).await.body;
    assert!(listing.contains(page.headers["etag"].to_str().unwrap()), "{listing}");

    account.send("PROPPATCH dir/a.html", &[], SET_COLOUR, 207).await;
    account.send("COPY dir", &[("destination", "/dav/files/docs/copy")], "", 201).await;
    assert!(account.expect("PROPFIND copy/", 207).await.body.contains(">green<"));
    laptop.files.receives("copy/a.html", "0123456789").await;
    account.expect("DELETE dir/a.html", 204).await;
    account.expect("PROPFIND dir/", 207).await;
    laptop.files.loses("dir/a.html").await;
    laptop.folder(&["restore", laptop.files.path("dir/a.html").to_str().unwrap()]);
    assert_eq!(account.expect("GET dir/a.html", 200).await.body, "0123456789");

    for metadata in [".DS_Store", "._a.txt", ".~lock.a.odt%23"] {
        account.expect(&format!("PUT {metadata}"), 201).await;
        account.expect(&format!("DELETE {metadata}"), 204).await;
    }
}

async fn refusals(account: &Account) {
    for line in [
        "PUT .rhizomeignore",
        "MKCOL .git",
        "PUT repo/.envrc",
        "DELETE repo",
        "DELETE .",
        "DELETE ..",
        "GET ../other/a",
    ] {
        account.expect(line, 403).await;
    }
    for (line, status) in [
        ("PUT a%2Fb", 400),
        ("PUT %FF", 400),
        ("PUT none/a", 409),
        ("PUT dir", 409),
        ("PATCH a", 405),
    ] {
        account.expect(line, status).await;
    }
    for (line, header, status) in [
        ("PUT dir/a.html", ("if-match", "\"stale\""), 412),
        ("PUT dir/a.html", ("if-match", "unquoted"), 412),
        ("PUT dir/a.html", ("if-none-match", "*"), 412),
        ("PUT dir/a.html", ("content-range", "bytes 0-0/10"), 400),
        ("PROPFIND .", ("depth", "infinity"), 403),
        ("MOVE dir/a.html", ("destination", "/dav/files/docs/dir"), 403),
        ("MOVE repo", ("destination", "/dav/files/docs/dir"), 403),
        ("MOVE dir", ("destination", "/dav/files/docs/../other/dir"), 403),
        ("MOVE dir", ("destination", "/dav/files/docs/.git"), 403),
        ("MOVE code", ("destination", "/dav/files/docs/.tool"), 403),
        ("COPY code", ("destination", "/dav/files/docs/.tool"), 403),
        ("PUT dir/a.html", ("x-oc-mtime", "soon"), 400),
        ("COPY dir", ("destination", "/dav/files/docs/"), 403),
    ] {
        account.send(line, &[header], "", status).await;
    }
    let deep = SET_COLOUR.replace("green", &("<a>".repeat(40) + &"</a>".repeat(40)));
    let (dtd, large) = (format!("<!DOCTYPE a>{SET_COLOUR}"), " ".repeat(2 << 20));
    for (body, status) in [(deep, 400), (dtd, 400), (large, 413)] {
        account.send("PROPPATCH dir/a.html", &[], &body, status).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn file_managers_use_hidden_names_keep_dates_and_see_the_free_space() {
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    let to = |path| [("destination", path)];
    for line in ["MKCOL .lock/", "MKCOL repo", "PUT repo/.gitignore", "PUT .a.sh.Xy12Zq"] {
        account.expect(line, 201).await;
    }
    account.send("MOVE .a.sh.Xy12Zq", &to("/dav/files/docs/a.sh"), "", 201).await;
    account.send("MOVE repo", &to("/dav/files/docs/project"), "", 201).await;
    account.expect("DELETE project", 204).await;

    let date = async || account.expect("HEAD a.txt", 200).await.headers["last-modified"].clone();
    let put = account.send("PUT a.txt", &[("x-oc-mtime", "1000000000")], "a", 201).await;
    assert_eq!(put.headers["x-oc-mtime"], "accepted");
    assert_eq!(date().await, "Sun, 09 Sep 2001 01:46:40 GMT");
    laptop.files.receives("a.txt", "a").await;
    account.send("PUT a.txt", &[("x-oc-mtime", "1000000001.5")], "a", 204).await;
    assert_eq!(date().await, "Sun, 09 Sep 2001 01:46:41 GMT");
    let windows = "<Win32LastModifiedTime xmlns='urn:schemas-microsoft-com:'>";
    for (open, name, time) in [
        ("<getlastmodified>", "getlastmodified", "Mon, 01 Feb 2010 10:00:00 GMT"),
        (windows, "Win32LastModifiedTime", "Tue, 02 Feb 2010 10:00:00 GMT"),
    ] {
        let body =
            SET_COLOUR.replace(r#"<colour xmlns="urn:example">green"#, &format!("{open}{time}"));
        let body = body.replace("colour", name);
        assert!(account.send("PROPPATCH a.txt", &[], &body, 207).await.body.contains("200 OK"));
        assert_eq!(date().await, time);
    }
    until("the date reaches the disk", PATIENCE, async || {
        let time = std::fs::metadata(laptop.files.path("a.txt")).unwrap().modified().unwrap();
        let seconds = time.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs();
        if seconds == 1_265_104_800 { Ok(()) } else { Err(seconds.to_string()) }
    })
    .await;
    laptop.folder(&["wait"]);
    assert_eq!(date().await, "Tue, 02 Feb 2010 10:00:00 GMT");

    let find = async |name: &str| {
        let body = format!("<propfind xmlns='DAV:'><prop><{name}/></prop></propfind>");
        let utf_16 = String::from_iter(body.chars().flat_map(|it| [it, '\0']));
        account.send("PROPFIND .", &[("depth", "0")], &utf_16, 207).await.body
    };
    let quota = find("quota-available-bytes").await;
    let free = quota.split("quota-available-bytes>").nth(1).unwrap().split('<').next().unwrap();
    assert!(free.parse::<u64>().unwrap() > 0, "{quota}");
    assert!(find("unknown").await.contains("404 Not Found"));
    assert_eq!(account.expect("OPTIONS .", 200).await.headers["dav"], "1, 2, 3");
}
