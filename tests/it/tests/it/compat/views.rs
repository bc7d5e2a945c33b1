//! Reads from a running pod the values that the recording scripts saved in `expected.json`.

use super::http::send;
use super::recording::{
    Recording, assert_contains, assert_documents, await_output, call, run, run_json,
};
use crate::support::{Node, PATIENCE, folder, until};
use data_encoding::HEXLOWER;
use rhizome_block::{Cid, Codec};
use serde_json::{Value, json};

/// The flags that select the recorded space.
pub const TRIP: &[&str] = &["--space", "Trip"];

/// The recorded site's current page.
pub const PAGE: &str = "<h1>Version 2</h1>\n";

const KANBAN: &str = "org.example.kanban";

/// Compares the named views with their values in `expected`.
pub async fn assert_views(node: &Node, expected: &Value, names: &[&str]) {
    for &name in names {
        println!("{}: {name}", node.name);
        match name {
            "space documents" => assert_documents(node, TRIP, expected[name].as_str().unwrap()),
            "schemas" => {
                // A later release may add revisions of the built-in schema.
                let (mut found, recorded) = (view(node, name).await, &expected[name]);
                let is_recorded = |row: &Value| recorded.as_array().unwrap().contains(row);
                let all = found.as_array_mut().unwrap();
                all.retain(|row| row[0] != "org.rhizome.pod" || is_recorded(row));
                assert_contains(&found, recorded);
            }
            _ => assert_contains(&view(node, name).await, &expected[name]),
        }
    }
}

/// Compares a host's records and the site that it serves.
pub async fn assert_host(recording: &Recording, host: &Node) {
    await_page(recording, PAGE).await;
    let expected = &recording.expected[&host.name];
    assert_views(host, expected, &["sites"]).await;
    let quotas = |list: &Value| rows(&list["tenants"], &["id", "quota_bytes"]);
    assert_eq!(quotas(&run_json(host, &["admin", "tenant", "list"])), quotas(expected));
    // The other invitations are used, and a host forgets those after they expire.
    let unused = |list: &Value| {
        list["invitations"].as_array().unwrap().iter().find(|one| one["label"] == "Unused").cloned()
    };
    // The recorded invitation lasts ten years. After that, only revoking it still returns it.
    let listed = unused(&call(host, "admin.invite.list", json!({})).await);
    let revoked = call(host, "admin.invite.revoke", json!({ "invitation": "Unused" })).await;
    assert_contains(&revoked, &unused(expected).unwrap());
    let [created_ms, expires_ms] =
        ["created_ms", "expires_ms"].map(|key| revoked[key].as_u64().unwrap());
    assert_eq!(expires_ms - created_ms, 3650 * 24 * 60 * 60 * 1000);
    assert_eq!(listed, (expires_ms > rhizome_pod::now_ms()).then_some(revoked));
}

/// Waits until the recorded host serves `page` as the site's index.
pub async fn await_page(recording: &Recording, page: &str) {
    let poll = || async {
        let web = recording.expected["web"].as_str().unwrap();
        let (status, body) = send(web, "GET /", &[("host", "blog.localhost")], "").await;
        if body == page { Ok(()) } else { Err(format!("{status}: {body}")) }
    };
    until("the host serves the site", PATIENCE, poll).await;
}

/// Waits until the document at `path` in the space contains `text`.
pub async fn await_shared(node: &Node, path: &str, text: &str) {
    await_output(node, &[&["data", "get", path], TRIP].concat(), text).await;
}

/// Waits until `data files` with `flags` finds every attachment.
pub async fn await_attachments(node: &Node, flags: &[&str]) {
    let target = tempfile::tempdir().unwrap();
    let command = ["data", "files", "--to", target.path().to_str().unwrap()];
    await_output(node, &[&command, flags].concat(), "").await;
}

/// The files that a command writes to the folder that is appended to `arguments`.
pub fn written_files(node: &Node, arguments: &[&str]) -> Vec<Vec<u8>> {
    let target = tempfile::tempdir().unwrap();
    run(node, &[arguments, &[target.path().join("files").to_str().unwrap()]].concat());
    folder::files(target.path()).into_values().collect()
}

async fn view(node: &Node, name: &str) -> Value {
    let get = async |method: &str, request: Value, key: &str| {
        call(node, method, request).await[key].take()
    };
    let list = async |method: &str, key: &str| get(method, json!({}), key).await;
    match name {
        "attachments" => hashes(node, &["data", "files", "--to"]),
        "space attachments" => hashes(node, &[TRIP, &["data", "files", "--to"]].concat()),
        "site version 1" => hashes(node, &["site", "clone", "--at", "1", "blog"]),
        "schemas" => rows(&list("schema.list", name).await, &["app", "id", "cid"]),
        "spaces" => {
            rows(&list("space.list", name).await, &["id", "name", "state", "role", "members"])
        }
        "imports" => list("import.list", "batches").await,
        "bindings" => list("space.bindings", name).await,
        "grants" => list("app.list", "apps").await,
        "pins" => list("pin.list", name).await,
        "schedule" => json!([list("backup.list", name).await]),
        "sites" => list("admin.site.list", name).await,
        "handle" => run_json(node, &["space", "handle"]),
        "friends" => run_json(node, &["space", "friend"])[name].take(),
        "inbox" => run_json(node, &["space", "inbox"])["items"].take(),
        "bound document" => node.get("packing/list").await.unwrap(),
        "pruned history" => {
            let history = run_json(node, &["data", "history", "diary/1"]);
            history["entries"].as_array().unwrap().len().into()
        }
        "lens" => {
            let schemas = list("schema.list", "schemas").await;
            let schema = schemas.as_array().unwrap().iter().find(|one| one["app"] == KANBAN);
            let id = &schema.unwrap()["id"];
            let query = json!({ "app": KANBAN, "schema": id, "collection": "cards" });
            get("data.query", query, "documents").await
        }
        "reducer" => {
            let request = json!({ "app": "org.example.trip", "name": "total" });
            get("reducer.get", request, "states").await
        }
        "proposals" => {
            let listed = get("proposal.list", json!({ "space": "Trip", "all": true }), name).await;
            rows(&listed, &["id", "title", "author", "status"])
        }
        _ => panic!("unknown view: {name}"),
    }
}

fn hashes(node: &Node, arguments: &[&str]) -> Value {
    let sha256 = |bytes: &Vec<u8>| HEXLOWER.encode(&Cid::of(Codec::Raw, bytes).digest()[..]);
    let mut hashes: Vec<_> = written_files(node, arguments).iter().map(sha256).collect();
    hashes.sort();
    json!(hashes)
}

/// The values of `keys` in each object, sorted.
fn rows(objects: &Value, keys: &[&str]) -> Value {
    let row = |object: &Value| keys.iter().map(|key| object[key].clone()).collect();
    let mut rows: Vec<Value> = objects.as_array().unwrap().iter().map(row).collect();
    rows.sort_by_key(Value::to_string);
    rows.into()
}
