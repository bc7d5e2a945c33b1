//! Listings, saves, the trash and status read their results, and not the whole folder.

use super::cache::hosted;
use super::harness::{Device, FOLDER};
use crate::limits::metric;
use crate::spaces::run;
use crate::support::{PATIENCE, World, until};
use rhizome_api::files::{DeleteRequest, ListRequest, MoveRequest, PageRequest, PutRequest};
use rhizome_api::{FilesDelete, FilesList, FilesMove, FilesPut, FilesTrash};
use serde_json::json;

/// Fewer than the smaller folder has. Until its index is built, an operation reads more.
const READS_MAX: u64 = 200;

fn request<T: serde::de::DeserializeOwned>(mut fields: serde_json::Value) -> T {
    fields["folder"] = FOLDER.into();
    serde_json::from_value(fields).unwrap()
}

/// The documents that `operation` reads, once it has its index.
async fn reads(device: &Device, what: &str, operation: impl AsyncFn()) -> u64 {
    let count = || metric(device, "rhizome_documents_read_total");
    until(what, PATIENCE, async || {
        let before = count();
        operation().await;
        Some(count() - before).filter(|it| *it < READS_MAX).ok_or("it reads too much".to_owned())
    })
    .await
}

/// Replaces the file `log` with one that has a version in its text.
async fn save_log(device: &Device) {
    let listed = device.ask::<FilesList>(&request::<ListRequest>(json!({ "path": "" }))).await;
    let base = listed.entries.into_iter().find(|it| it.path == "log").unwrap().version;
    let put = json!({ "path": "log", "base": base, "data": base });
    device.ask::<FilesPut>(&request::<PutRequest>(put)).await;
}

async fn trash(device: &Device) -> Vec<String> {
    let page = device.ask::<FilesTrash>(&request::<PageRequest>(json!({ "path": "" }))).await;
    page.entries.into_iter().map(|entry| entry.path).collect()
}

/// Adds the files `from..to`, each with another size.
async fn grow(device: &Device, from: usize, to: usize) {
    for number in from..to {
        device.files.write(&format!("all/{}/{number}", number / 100), vec![1; 100 + number]);
    }
    device.upload().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_follow_the_results_and_not_the_folder() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    run(&laptop, &format!("config set metrics {}", laptop.listen));
    laptop.stop().await;
    laptop.go_online().await;
    for name in ["log", "deleted", "moved", "replaced", "unsent"] {
        laptop.files.write(name, name);
    }
    laptop.add(&[]);
    laptop.upload().await;
    for path in ["deleted", "replaced"] {
        laptop.ask::<FilesDelete>(&request::<DeleteRequest>(json!({ "path": path }))).await;
    }
    laptop.ask::<FilesMove>(&request::<MoveRequest>(json!({ "path": "moved", "to": "a" }))).await;
    laptop.ask::<FilesPut>(&request::<PutRequest>(json!({ "path": "replaced" }))).await;
    assert_eq!(trash(&laptop).await, ["deleted"]);

    let mut counts = Vec::new();
    for (from, to) in [(0, 500), (500, 1500)] {
        grow(&laptop, from, to).await;
        let list = reads(&laptop, "a listing", async || {
            let list = request::<ListRequest>(json!({ "path": "all/1" }));
            assert_eq!(laptop.ask::<FilesList>(&list).await.entries.len(), 100);
        });
        let list = list.await;
        let is_right = async || assert_eq!(trash(&laptop).await, ["deleted"]);
        let trash = reads(&laptop, "the trash", is_right).await;

        cloud.stop().await;
        let status = reads(&laptop, "status after a save", async || {
            laptop.files.write("unsent", crate::support::random::<32>());
            laptop.folder(&["wait"]);
            let status = run(&laptop, "status").to_string();
            assert!(status.contains(r#""paths":["unsent"]"#), "{status}");
        });
        counts.push([list, trash, status.await]);
        cloud.start().await;
        laptop.meets("cloud").await;
    }
    // Each attempt at status has left an ended version, which later operations read too.
    let is_flat = |at: usize| counts[0][at] > 0 && counts[1][at] <= counts[0][at] + 50;
    assert!((0..3).all(is_flat), "{counts:?}");

    let first = reads(&laptop, "a save", async || save_log(&laptop).await).await;
    for _ in 0..60 {
        save_log(&laptop).await;
    }
    let last = reads(&laptop, "a later save", async || save_log(&laptop).await).await;
    assert!(last <= first + 5, "{first} reads, and {last} after 60 saves");
    println!("listing, trash and status read {counts:?}; saves read {first} and {last}");
}
