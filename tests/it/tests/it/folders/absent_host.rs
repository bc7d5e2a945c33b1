//! Without its host, a pod reads evicted files from its own directory.

use super::cache::{evicts_all, hosted, leave_to_host, noise};
use super::expiry::stored;
use super::harness::{Device, Dir, converge, unsynced_pair};
use crate::spaces::backups::{path, prints, words};
use crate::spaces::{admit, attempt, empty, eventually, refused, run, trip};
use crate::support::{PATIENCE, World, add_peer_unsettled, until};
use serde_json::Value as Json;

const VIDEO_BYTES: usize = 3_000_000;

/// Adds a large file and two small ones, which share a set.
fn add_library(device: &Device, flags: &[&str]) {
    device.files.write("video", noise(1, VIDEO_BYTES));
    device.files.write("photo", noise(2, 5_000));
    device.files.write("plan", "first");
    device.add(flags);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evicted_files_are_backed_up_and_exported_without_filling_the_cache() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    let kit = words(&world, &laptop).await;
    add_library(&laptop, &[]);
    evicts_all(&laptop).await;
    run(&laptop, "data settle");
    cloud.stop().await;
    let [whole, partial, disk, out] =
        ["whole.car", "partial.car", "disk", "out"].map(|name| path(&world, name));
    prints(&laptop, &format!("backup create {whole}"), 0);
    assert!(std::fs::metadata(&whole).unwrap().len() > VIDEO_BYTES as u64);
    prints(&laptop, &format!("pin add disk {disk}"), 0);
    prints(&laptop, &format!("export {out}"), 0);
    assert_eq!(Dir { root: world.dir().join("out/folders/docs") }.tree(), laptop.files.tree());
    assert_eq!(laptop.folder(&["cache"])["cached_bytes"], 0);

    run(&laptop, "pin remove disk");
    // Only the host has the old text. That does not keep the rest of its set out of a backup.
    laptop.files.write("plan", "other");
    laptop.folder(&["wait"]);
    let text = prints(&laptop, &format!("backup create {partial}"), 9);
    assert!(text.contains("every current file, and lacks only 1 old or deleted version"), "{text}");
    assert!(text.contains("folder expire docs") && !text.contains(": rhizome status"), "{text}");
    laptop.stop().await;
    let new = Device::new(&world, empty(&world, "new").await);
    let restored =
        attempt(&new, &format!("backup restore {partial} {kit} --offline --retire cloud"));
    assert!(restored.as_ref().err().is_none_or(|error| error["exit"] == 9), "{restored:?}");
    new.add(&[]);
    new.files.receives("video", noise(1, VIDEO_BYTES)).await;
    new.files.receives("photo", noise(2, 5_000)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_pod_gets_evicted_files_directly() {
    let world = World::new();
    let (laptop, mut desk, mut cloud) = unsynced_pair(&world).await;
    desk.stop().await;
    laptop.folder(&["cache", "0"]);
    add_library(&laptop, &[]);
    evicts_all(&laptop).await;
    cloud.stop().await;
    desk.start().await;
    desk.join(&[]).await;
    assert_eq!(converge(&[&laptop.files, &desk.files]).await.len(), 3);
    // The desk has whole sets, so its own backups include the files.
    eventually(&desk, "status", |status| status["storage"]["attachments_missing"].is_null()).await;
    assert_eq!(laptop.folder(&["cache"])["cached_bytes"], 0);
    // It cannot know that the host has them too, and says what it waits for.
    let names_host = |status: &Json| {
        let hint = status["safety"]["risks"][0]["hint"].as_str();
        hint.is_some_and(|it| it.starts_with("no copy on cloud can be confirmed until it is back"))
    };
    eventually(&desk, "status", names_host).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_host_gets_evicted_files_while_their_holder_is_absent() {
    let world = World::new();
    let ((laptop, mut cloud), mut second) = tokio::join!(hosted(&world), world.host("second"));
    second.start().await;
    add_library(&laptop, &[]);
    evicts_all(&laptop).await;
    add_peer_unsettled(&laptop, &second).await;
    cloud.stop().await;
    let has_video = async || match stored(&second) {
        bytes if bytes > VIDEO_BYTES as u64 => Ok(()),
        bytes => Err(format!("{bytes} bytes")),
    };
    until("the new host stores the video", PATIENCE, has_video).await;
    assert_eq!(laptop.folder(&["cache"])["cached_bytes"], 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_member_exports_evicted_files() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    admit(&ana, &ben);
    let ben = Device::new(&world, ben);
    ben.folder(&["cache", "0"]);
    add_library(&ben, &["--space", "Trip"]);
    evicts_all(&ben).await;
    run(&ben, "data settle --space Trip");
    run(&ana, "space remove Trip Ben");
    eventually(&ben, "space show Trip", |space| space["state"] == "removed").await;
    let exported = attempt(&ben, &format!("export {}", path(&world, "out")));
    let folder = Dir::create(world.dir().join("out/spaces/Trip/folders/docs"));
    assert_eq!(folder.tree(), ben.files.tree(), "{exported:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_has_just_stalled_is_removed_only_when_the_command_is_repeated() {
    let world = World::new();
    let (laptop, mut cloud) = hosted(&world).await;
    add_library(&laptop, &[]);
    evicts_all(&laptop).await;
    laptop.files.write("plan", "the second");
    evicts_all(&laptop).await;
    run(&laptop, "data settle");
    cloud.kill();
    // A stalled link looks the same if the host is alive, so `--yes` does not give its files up.
    refused(&laptop, "peer remove cloud", 1, "repeat the command to give those files up");
    let removed = run(&laptop, "peer remove cloud").to_string();
    assert!(removed.contains("1 old version in docs. They are lost"), "{removed}");
    laptop.eventually(&["cache"], |it| it["kept_bytes"].as_u64() > Some(VIDEO_BYTES as u64)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_gets_the_evicted_files_of_a_space_directly_from_the_owner() {
    let world = World::new();
    let (ana, ben, mut cloud) = trip(&world).await;
    let [ana, ben] = [ana, ben].map(|node| Device::new(&world, node));
    ana.folder(&["cache", "0"]);
    add_library(&ana, &["--space", "Trip"]);
    evicts_all(&ana).await;
    run(&ana, "data settle --space Trip");
    cloud.stop().await;
    // Members dial only the voter, so the owner must take the vote.
    run(&ana, "space reform Trip");
    admit(&ana, &ben);
    ben.join(&["--space", "Trip"]).await;
    assert_eq!(converge(&[&ana.files, &ben.files]).await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_ends_and_names_the_files_that_only_the_absent_host_has() {
    let world = World::new();
    let (laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("old/large", noise(1, 400_000));
    laptop.files.write("old/small", noise(2, 5_000));
    laptop.files.write("new/plan", "first");
    laptop.add(&[]);
    evicts_all(&laptop).await;
    leave_to_host(&laptop, "old/large", "new");
    laptop.files.remove("old/small");
    cloud.stop().await;

    let exported = laptop.attempt(&["export", &path(&world, "out")]).unwrap_err();
    assert_eq!(exported["exit"], 9, "{exported}");
    assert!(exported["warnings"].to_string().contains("may be on cloud"), "{exported}");
    let missing = exported["data"]["missing"].as_array().unwrap();
    let paths = Vec::from_iter(missing.iter().map(|it| it["path"].as_str().unwrap()));
    assert_eq!(paths, ["folders/docs/old/large", "folders/docs/old/small"]);
    let folder = world.dir().join("out/folders/docs");
    assert_eq!(std::fs::read_to_string(folder.join("new/plan")).unwrap(), "first");
    assert!(!folder.join("old/large").exists() && !folder.join("old/small").exists());

    let backup = laptop.attempt(&["backup", "create", &path(&world, "backup.car")]).unwrap_err();
    let detail = &backup["data"]["holdings"][0]["detail"];
    assert_eq!(detail, "the backup lacks 2 current files: old/large, old/small", "{backup}");
}
