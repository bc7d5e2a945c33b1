//! Version documents that no pod would write. The owner plants them with `data set`.

use super::super::harness::{Device, Dir, Entry, FOLDER, single};
use super::{listed, read, status};
use crate::support::{World, random};
use data_encoding::HEXLOWER;
use serde_json::{Value as Json, json};
use std::os::unix::fs::symlink;

const EMPTY_SHA256: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hostile_versions_write_nothing_outside_the_folder() {
    let world = World::new();
    let mut laptop = single(&world).await;
    let outside = Dir::create(world.dir().join("outside"));
    laptop.files.write("real", "contents");
    symlink(&outside.root, laptop.files.path("link")).unwrap();
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    unsafe_paths_are_refused(&laptop, &outside).await;
    contents_with_another_hash_are_refused(&laptop).await;

    laptop.folder(&["remove", FOLDER]);
    laptop.attempt(&["space", "create", "Trip"]).unwrap();
    laptop.files = Dir::create(world.dir().join("shared"));
    laptop.add(&["--space", "Trip"]);
    a_space_writes_only_plain_files(&laptop).await;
    assert_eq!(outside.root.read_dir().unwrap().count(), 0);
}

async fn unsafe_paths_are_refused(laptop: &Device, outside: &Dir) {
    let absolute = format!("{}/absolute", outside.as_str());
    let paths = [&absolute, "../outside/up", "a/../../outside/up", ".rhizome/id", ".RHIZOME/new"];
    for path in paths.into_iter().chain(["link/through", "harmless"]) {
        plant(laptop, &[], &json!({ "path": path })).await;
    }
    laptop.files.receives("harmless", "").await;
    // The link makes way for the directory, as any file would.
    laptop.files.receives("link/through", "").await;
    assert_eq!(laptop.attempt(&["folder", "wait"]).unwrap_err()["exit"], 9);
    let skipped = status(laptop).await.skipped;
    let invalid = skipped.iter().filter(|it| it.failed && it.reason.contains("invalid version"));
    assert_eq!(invalid.count(), paths.len(), "{skipped:#?}");
    assert!(read(&laptop.files, ".rhizome/id").starts_with("rhizome-folder "));
    assert!(!laptop.files.path(".RHIZOME").exists());
}

async fn contents_with_another_hash_are_refused(laptop: &Device) {
    let real = laptop.versions().await.into_values().find(|it| it["path"] == "real").unwrap();
    let forged = json!({ "path": "forged", "content": real["content"], "size": real["size"] });
    plant(laptop, &[], &forged).await;
    listed(laptop, "forged", "hash").await;
    plant(laptop, &[], &json!({ "path": "later" })).await;
    laptop.files.receives("later", "").await;
    assert!(!laptop.files.path("forged").exists());
}

async fn a_space_writes_only_plain_files(laptop: &Device) {
    let space = ["--space", "Trip"];
    plant(laptop, &space, &json!({ "path": "link", "kind": "symlink" })).await;
    plant(laptop, &space, &json!({ "path": ".vscode/tasks.json" })).await;
    plant(laptop, &space, &json!({ "path": "script", "executable": true })).await;
    listed(laptop, "link", "do not sync in a space").await;
    listed(laptop, ".vscode/tasks.json", "do not sync in a space").await;
    laptop.files.receives("script", "").await;
    let plain = Entry::File { contents: Vec::new(), executable: false };
    assert_eq!(Vec::from_iter(laptop.files.tree()), [("script".to_owned(), plain)]);
}

/// Writes a current version of a new, empty file, with `fields` changed.
async fn plant(device: &Device, flags: &[&str], fields: &Json) {
    let id = || HEXLOWER.encode(&random::<16>());
    let mut version = json!({
        "v": 1, "file": id(), "parents": [], "kind": "file", "content": null, "size": 0,
        "sha256": EMPTY_SHA256, "mtime": 0, "executable": false, "device": "planted", "from": 1,
        "until": (1_u64 << 53) - 1,
    });
    version.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let path = format!("folders/{}/versions/{}", status(device).await.id, id());
    let words = ["data", "set", &path, &version.to_string(), "--app", "org.rhizome.files"];
    device.attempt(&[&words[..], flags].concat()).unwrap();
}
