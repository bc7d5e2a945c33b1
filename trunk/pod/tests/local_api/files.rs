//! The `files.*` methods without a disk. `tests/spec/scenarios/files.json` has the basic cases.

use crate::client::TestPod;
use crate::household::{create, link, until};
use data_encoding::{BASE64, HEXLOWER};
use rhizome_api::DeviceKind;
use rhizome_api::files::PART_BYTES;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};

const APP: &str = "org.rhizome.files";

/// The `until` of a current version.
const CURRENT: u64 = (1 << 53) - 1;

/// The folder `docs` of a pod.
struct Docs<'a> {
    pod: &'a TestPod,
    id: String,
}

/// The data of a response, or its error id.
async fn ask(pod: &TestPod, method: &str, request: Json) -> Result<Json, String> {
    let text = pod.ask(method, &request.to_string()).await.unwrap();
    let mut envelope: Json = serde_json::from_str(&text).unwrap();
    match envelope["error"]["id"].as_str() {
        Some(id) => Err(id.to_owned()),
        None => Ok(envelope["data"].take()),
    }
}

fn hex_id(number: u64) -> String {
    format!("{number:032x}")
}

fn paths(entries: &[Json]) -> Vec<&str> {
    entries.iter().map(|entry| entry["path"].as_str().unwrap()).collect()
}

/// The first version of an empty file, current from the time 1,000 to `until`.
fn empty_file(number: u64, path: &str, until: u64) -> (u64, Json) {
    let sha256 = HEXLOWER.encode(&Sha256::digest(b""));
    let fields = json!({
        "v": 1, "file": hex_id(number), "parents": [], "path": path, "kind": "file",
        "size": 0, "sha256": sha256, "from": 1_000, "until": until,
    });
    (number, fields)
}

impl<'a> Docs<'a> {
    async fn create(pod: &'a TestPod) -> Self {
        let folder = ask(pod, "files.create", json!({ "name": "docs" })).await.unwrap();
        Self { pod, id: folder["id"].as_str().unwrap().to_owned() }
    }

    async fn ask(&self, verb: &str, mut request: Json) -> Result<Json, String> {
        request["folder"] = "docs".into();
        ask(self.pod, &format!("files.{verb}"), request).await
    }

    /// Writes a small file, and returns its version id.
    async fn put(&self, path: &str, text: &str, base: Option<&Json>) -> Json {
        let request = json!({ "path": path, "data": BASE64.encode(text.as_bytes()), "base": base });
        self.ask("put", request).await.unwrap()["version"].take()
    }

    async fn read(&self, path: &str) -> Result<Vec<u8>, String> {
        let version = self.ask("stat", json!({ "path": path })).await?["version"].take();
        let (mut contents, mut offset) = (Vec::new(), json!(0));
        while !offset.is_null() {
            let mut range =
                self.ask("read", json!({ "version": version, "offset": offset })).await?;
            contents.extend(BASE64.decode(range["data"].as_str().unwrap().as_bytes()).unwrap());
            offset = range["next"].take();
        }
        Ok(contents)
    }

    /// The entries of all pages.
    async fn all(&self, verb: &str, mut request: Json) -> Vec<Json> {
        let mut entries = Vec::new();
        loop {
            let mut page = self.ask(verb, request.clone()).await.unwrap();
            entries.append(page["entries"].as_array_mut().unwrap());
            if page["next"].is_null() {
                return entries;
            }
            request["after"] = page["next"].take();
        }
    }

    /// Creates version documents directly, as an import does.
    async fn import(&self, versions: impl IntoIterator<Item = (u64, Json)>) {
        let set = |(number, fields)| {
            let path = format!("folders/{}/versions/{}", self.id, hex_id(number));
            json!({ "op": "set", "path": path, "fields": fields })
        };
        let ops = Vec::from_iter(versions.into_iter().map(set));
        ask(self.pod, "data.batch", json!({ "app": APP, "ops": ops })).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_uploaded_in_parts_is_read_on_another_device() {
    let (laptop, desk) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    // Both create the folder before they are linked, and it becomes one.
    create(&desk, "desk").await;
    let (here, there) = (Docs::create(&laptop).await, Docs::create(&desk).await);
    there.put("earlier.txt", "from the desk", None).await;
    link(&laptop, &desk, "desk", DeviceKind::Laptop).await;

    let contents: Vec<u8> = (0..2 * PART_BYTES + 7).map(|at| (at % 251) as u8).collect();
    let mut parts = Vec::new();
    for part in contents.as_chunks::<PART_BYTES>().0 {
        let stored = here.ask("upload", json!({ "data": BASE64.encode(part) })).await;
        parts.push(stored.unwrap()["part"].take());
    }
    let data = BASE64.encode(&contents[2 * PART_BYTES..]);
    let entry = here.ask("put", json!({ "path": "a.bin", "parts": parts, "data": data })).await;
    let entry = entry.unwrap();
    assert_eq!(entry["sha256"], HEXLOWER.encode(&Sha256::digest(&contents)));
    // One part and no rest is a tree of one block.
    here.ask("put", json!({ "path": "b.bin", "parts": [parts[1]] })).await.unwrap();

    let read = until("the files arrive", || async { there.read("b.bin").await.ok() }).await;
    assert!(read == contents[PART_BYTES..2 * PART_BYTES]);
    assert!(there.read("a.bin").await.unwrap() == contents);
    let range = json!({ "version": entry["version"], "offset": PART_BYTES - 2, "length": 5 });
    let expected = BASE64.encode(&contents[PART_BYTES - 2..PART_BYTES]);
    assert_eq!(there.ask("read", range).await, Ok(json!({ "data": expected, "next": PART_BYTES })));
    let earlier = until("the file arrives", || async { here.read("earlier.txt").await.ok() }).await;
    assert_eq!(earlier, b"from the desk");
    let folders = ask(&laptop, "files.folders", json!({})).await.unwrap();
    assert_eq!(folders["folders"].as_array().unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_never_ends_a_version_that_its_author_has_not_seen() {
    let pod = TestPod::new().await;
    let docs = Docs::create(&pod).await;
    let base = docs.put("a.txt", "one", None).await;
    let theirs = docs.put("a.txt", "two", Some(&base)).await;
    let ours = docs.put("a.txt", "three", Some(&base)).await;
    let current = docs.all("list", json!({ "limit": 1 })).await;
    assert!(current.len() == 2 && current.iter().all(|entry| entry["parents"] == json!([base])));

    let delete = async |base| docs.ask("delete", json!({ "path": "a.txt", "base": base })).await;
    assert_eq!(delete(&base).await.unwrap_err(), "RZ-0108");
    delete(&ours).await.unwrap();
    assert_eq!(docs.ask("stat", json!({ "path": "a.txt" })).await.unwrap()["version"], theirs);
    assert_eq!(docs.all("trash", json!({})).await.len(), 0, "the file still exists");
}

#[tokio::test(flavor = "multi_thread")]
async fn large_directories_are_listed_and_moved_completely() {
    let pod = TestPod::new().await;
    let docs = Docs::create(&pod).await;
    // More than one query's worth of documents, and more than one batch of moves.
    let many = (0..1_100).map(|n| empty_file(n, &format!("big/{n:04}"), CURRENT));
    let others = [("big.txt", CURRENT), ("big0", CURRENT), ("gone/a", 2_000), ("z/y/x", CURRENT)];
    let others = (2_000..).zip(others).map(|(n, (path, until))| empty_file(n, path, until));
    let hostile = [empty_file(3_000, "../out", CURRENT), (3_001, json!({ "path": ["x"] }))];
    docs.import(many.chain(others).chain(hostile)).await;

    for limit in [1, 1_000] {
        let top = docs.all("list", json!({ "limit": limit })).await;
        assert_eq!(paths(&top), ["big.txt", "big", "big0", "z"]);
    }
    let earlier = docs.all("list", json!({ "at_ms": 1_500 })).await;
    assert_eq!(paths(&earlier), ["big.txt", "big", "big0", "gone", "z"]);
    assert_eq!(docs.all("list", json!({ "recursive": true, "limit": 2_000 })).await.len(), 1_103);

    let moved = docs.ask("move", json!({ "path": "big", "to": "z/y" })).await.unwrap();
    assert_eq!((&moved["changed"], &moved["paths"][999]), (&json!(1_100), &json!("z/y/0999")));
    let listed = docs.all("list", json!({ "path": "z/y", "limit": 400 })).await;
    let expected = (0..1_100).map(|n| format!("z/y/{n:04}")).chain(["z/y/x".to_owned()]);
    assert_eq!(paths(&listed), Vec::from_iter(expected));
    assert_eq!(paths(&docs.all("trash", json!({})).await), ["gone/a"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn restoring_a_folder_to_a_time_removes_no_file_and_no_version() {
    let pod = TestPod::new().await;
    let docs = Docs::create(&pod).await;
    let names = ["deleted", "edited", "renamed", "same"];
    docs.import((0..).zip(names).map(|(n, path)| empty_file(n, path, CURRENT))).await;
    docs.ask("delete", json!({ "path": "deleted" })).await.unwrap();
    docs.put("edited", "later", Some(&hex_id(1).into())).await;
    docs.ask("move", json!({ "path": "renamed", "to": "other" })).await.unwrap();
    docs.put("new", "later", None).await;

    let before = docs.all("list", json!({})).await;
    for dry_run in [true, false] {
        assert_eq!(docs.all("list", json!({})).await, before);
        let restored = docs.ask("restore", json!({ "at_ms": 1_500, "dry_run": dry_run })).await;
        let expected =
            json!({ "changed": 3, "paths": names[..3], "unchanged": 1, "dry_run": dry_run });
        assert_eq!(restored, Ok(expected));
    }
    let after = docs.all("list", json!({})).await;
    assert_eq!(paths(&after), ["deleted", "edited", "new", "other", "renamed", "same"]);
    let history = docs.all("history", json!({ "path": "edited", "limit": 1 })).await;
    assert_eq!(Vec::from_iter(history.iter().map(|entry| &entry["bytes"])), [0, 5, 0]);
    assert_eq!(docs.ask("restore", json!({ "at_ms": 1_500 })).await.unwrap()["changed"], 0);
    assert_eq!(docs.ask("restore", json!({ "at_ms": 500 })).await.unwrap_err(), "RZ-0880");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_data_methods_read_versions_but_cannot_change_them() {
    let pod = TestPod::new().await;
    let docs = Docs::create(&pod).await;
    let version = docs.put("unusual.txt", "text", None).await;
    let path = format!("folders/{}/versions/{}", docs.id, version.as_str().unwrap());
    let history = ask(&pod, "data.history", json!({ "app": APP, "path": path })).await.unwrap();
    for (method, mut request) in [
        ("data.delete", json!({ "path": path })),
        ("data.delete", json!({ "path": format!("folders/{}", docs.id) })),
        ("data.set", json!({ "path": path, "fields": {} })),
        ("data.update", json!({ "path": path, "fields": { "until": 1 } })),
        ("data.batch", json!({ "ops": [{ "op": "delete", "path": path }], "reads": [] })),
        ("data.restore", json!({ "path": path, "event": history["entries"][0]["event"] })),
    ] {
        request["app"] = APP.into();
        assert_eq!(ask(&pod, method, request).await, Err("RZ-0102".to_owned()), "{method}");
    }
    assert_eq!(docs.read("unusual.txt").await.unwrap(), b"text");
    assert_eq!(ask(&pod, "data.search", json!({ "words": "unusual" })).await.unwrap()["found"], 0);
    docs.put("unusual.old", "text", None).await;
    docs.ask("delete", json!({ "path": "unusual.old" })).await.unwrap();
    let request = json!({ "words": "unusual", "ranked": true });
    let ranked = ask(&pod, "data.search", request).await.unwrap();
    assert_eq!(ranked["found"], 1, "ranked search finds current files by name");
    assert_eq!(ranked["documents"][0]["file"], json!({ "folder": docs.id, "path": "unusual.txt" }));

    // The published schema describes the documents.
    let schemas = ask(&pod, "schema.list", json!({})).await.unwrap();
    let schema = schemas["schemas"].as_array().unwrap().iter().find(|one| one["app"] == APP);
    let request = json!({ "app": APP, "schema": schema.unwrap()["id"], "path": path });
    let read = ask(&pod, "data.get", request).await.unwrap();
    assert_eq!(read["document"]["fields"]["until"], CURRENT);
}
