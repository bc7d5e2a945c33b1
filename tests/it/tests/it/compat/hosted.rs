//! A release's host keeps its tenants, handles and inboxes, on local disk and in a bucket.

use super::recording::{Recording, await_output, run, run_json};
use super::views::{TRIP, assert_host, assert_views, await_attachments};
use crate::support::minio::Minio;
use crate::support::{Node, folder, skip};
use data_encoding::HEXLOWER;
use rhizome_bucket::Bucket;
use rhizome_bucket::object_store::ObjectStoreExt;
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use tokio::task::block_in_place;

const CONTACTS: &[&str] = &["handle", "friends", "inbox"];

test_each_release!(
    after_first:
    handles_friends_and_the_inbox_keep_working,
    a_bucket_is_served_by_its_node_and_by_an_empty_one,
);

async fn handles_friends_and_the_inbox_keep_working(release: &str) {
    let mut recording = Recording::open(release, "handles").await;
    let (dir, renew) = (PathBuf::from(recording.unpacked("host")), renew_inbox(&mut recording));
    for (path, bytes) in folder::files(&dir) {
        if path.ends_with("inbox") {
            fs::write(dir.join(path), renew(&bytes)).unwrap();
        }
    }
    let host = recording.start("host").await;
    assert_host(&recording, &host).await;
    let ana = recording.start("ana").await;
    assert_tenants(&mut recording, &ana).await;
}

async fn a_bucket_is_served_by_its_node_and_by_an_empty_one(release: &str) {
    for has_cache in [true, false] {
        let Some(minio) = Minio::start() else { return skip("minio is not installed") };
        let mut recording = Recording::open(release, "bucket").await;
        let dir = PathBuf::from(recording.unpacked("host"));
        let file = dir.join("host-storage.json");
        let mut storage: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        storage["endpoint"] = minio.config().endpoint.into();
        if !has_cache {
            fs::remove_dir_all(&dir).unwrap();
            fs::create_dir(&dir).unwrap();
        }
        fs::write(file, storage.to_string()).unwrap();
        upload(&mut recording, &minio, storage["secret"].as_str().unwrap()).await;
        let host = recording.start("host").await;
        assert_host(&recording, &host).await;
        // Without the cache and Ana's device, all her data must come from the bucket.
        let ana = recording.start(if has_cache { "ana" } else { "new" }).await;
        if !has_cache {
            recording.restore(&ana, "recovery", &["--peer", &host.cable.local_addr().to_string()]);
        }
        assert_tenants(&mut recording, &ana).await;
    }
}

/// Compares both tenants' data, and then Ana invites Ben by his handle and pinned key.
async fn assert_tenants(recording: &mut Recording, ana: &Node) {
    let expected = recording.expected.clone();
    let handle = expected["ben"]["handle"]["handle"].as_str().unwrap();
    recording.assert_export(ana, "ana");
    assert_views(ana, &expected["ana"], &["attachments"]).await;
    assert_trip(ana, &expected["ana"]).await;
    await_output(ana, &["data", "get", "posts/1", "--space", handle], "hello").await;
    let ben = recording.start("ben").await;
    for (node, name) in [(ana, "ana"), (&ben, "ben")] {
        node.commit("notes/later", json!({})).await;
        assert_views(node, &expected[name], CONTACTS).await;
    }
    // The recorded invite expires after a week.
    run(&ben, &["space", "dismiss", expected["ben"]["inbox"][0]["id"].as_str().unwrap()]);
    run(ana, &["space", "invite", "Trip", "--to", handle]);
    let item = run_json(&ben, &["space", "inbox"])["items"][0].take();
    assert_eq!(item["verified"], true);
    run(&ben, &["space", "accept", item["id"].as_str().unwrap()]);
    assert_trip(&ben, &expected["ana"]).await;
}

async fn assert_trip(node: &Node, expected: &Value) {
    await_output(node, &[&["data", "export"], TRIP].concat(), "ticket").await;
    await_attachments(node, TRIP).await;
    assert_views(node, expected, &["space documents", "space attachments"]).await;
}

async fn upload(recording: &mut Recording, minio: &Minio, secret: &str) {
    let store = minio.config().connect().unwrap();
    for (key, bytes) in folder::files(recording.unpacked("objects").as_ref()) {
        store.put(&key.to_str().unwrap().into(), bytes.into()).await.unwrap();
    }
    let secret = HEXLOWER.decode(secret.as_bytes()).unwrap().try_into().unwrap();
    let renew = renew_inbox(recording);
    block_in_place(|| {
        let bucket = Bucket::new(store, secret);
        for inbox in bucket.list("records/inboxes").unwrap() {
            let key = format!("records/inboxes/{}", inbox.name);
            bucket.put(&key, &renew(&bucket.get(&key).unwrap().unwrap().bytes)).unwrap();
        }
    });
}

/// A host drops inbox items after 30 days. The returned function sets the recorded item's arrival
/// time in an encoded inbox to now, and changes no other byte.
fn renew_inbox(recording: &mut Recording) -> impl Fn(&[u8]) -> Vec<u8> + use<> {
    let now_ms = rhizome_pod::now_ms();
    let expected = &mut recording.expected["ben"]["inbox"][0]["received_ms"];
    let recorded = std::mem::replace(expected, now_ms.into()).as_u64().unwrap().to_be_bytes();
    move |inbox| match inbox.windows(8).position(|bytes| bytes == recorded) {
        Some(at) => [&inbox[..at], &now_ms.to_be_bytes(), &inbox[at + 8..]].concat(),
        None => inbox.to_vec(),
    }
}
