//! Renaming, deleting and undeleting folders. No disk ever loses a file to them.

use super::cache::{evicts_all, hosted};
use super::expiry::{Calendar, noise, shrink_below, store_less_than, stored};
use super::harness::{Device, Dir, FOLDER, converge, pair, single};
use crate::quota::limit;
use crate::spaces::{admit, refused, run, trip};
use crate::support::{PATIENCE, World, until};
use rhizome_api::DataSearchRanked;
use rhizome_api::search::SearchRequest;
use serde_json::Value as Json;
use std::time::Duration;

fn names<'a>(list: &'a Json, key: &str) -> Vec<&'a str> {
    let folders = list[key].as_array().into_iter().flatten();
    folders.map(|folder| folder["name"].as_str().unwrap()).collect()
}

async fn lists(device: &Device, folders: &[&str], deleted: &[&str]) {
    let holds =
        |list: &Json| names(list, "folders") == folders && names(list, "deleted") == deleted;
    device.eventually(&["list"], holds).await;
}

async fn search(device: &Device, words: &str) -> u64 {
    let request =
        SearchRequest { words: words.to_owned(), ranked: true, ..SearchRequest::default() };
    device.ask::<DataSearchRanked>(&request).await.found
}

/// Waits until the pod has let go of its directory, without any request that could prompt it.
async fn stops_syncing(device: &Device) {
    let is_released = async || match device.files.path(".rhizome/id").exists() {
        true => Err("the directory has a marker".to_owned()),
        false => Ok(()),
    };
    until("the pod stops syncing", PATIENCE, is_released).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renamed_folder_keeps_syncing_and_frees_its_name() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = pair(&world).await;
    laptop.files.write("plan", "first");
    desk.files.receives("plan", "first").await;
    let id = laptop.folder(&["rename", FOLDER, "papers"])["id"].take();
    lists(&desk, &["papers"], &[]).await;
    desk.files.write("plan", "second");
    laptop.files.receives("plan", "second").await;
    assert_eq!(desk.folder(&["history", "papers/plan"])["entries"].as_array().unwrap().len(), 2);
    refused(&laptop, "folder rename papers a/b", 2, "no slashes");

    // A directory with the old name may be a copy of the renamed folder.
    let other = Dir::create(world.dir().join(FOLDER));
    other.write("new", "unrelated");
    refused(&laptop, &format!("folder add {}", other.as_str()), 2, "--name papers");
    assert_ne!(laptop.folder(&["add", other.as_str(), "--name", FOLDER])["folder"]["id"], id);
    lists(&desk, &[FOLDER, "papers"], &[]).await;
    refused(&desk, "folder rename docs papers", 6, "another folder is named");

    // Both devices give one name to different folders.
    desk.go_offline().await;
    laptop.folder(&["rename", "papers", "work"]);
    laptop.go_offline().await;
    cloud.stop().await;
    desk.start().await;
    desk.folder(&["rename", FOLDER, "work"]);
    cloud.start().await;
    laptop.go_online().await;
    let both = |list: &Json| names(list, "folders").iter().all(|it| it.starts_with("work"));
    let list = laptop.eventually(&["list"], both).await;
    let shown = names(&list, "folders");
    assert!(shown[0] == "work" && shown[1].starts_with("work ("), "{shown:?}");
    lists(&desk, &shown, &[]).await;
    let out = world.dir().join("export");
    laptop.attempt(&["export", out.to_str().unwrap()]).unwrap();
    let exported = Dir::create(out.join("folders")).tree();
    assert!(shown.iter().all(|name| exported.contains_key(*name)), "{exported:#?}");
    assert!(!converge(&[&laptop.files, &desk.files]).await.contains_key("new"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_folder_leaves_every_list_but_no_disk_and_comes_back_whole() {
    let world = World::new();
    let (laptop, desk, _cloud) = pair(&world).await;
    laptop.files.write("plan", "first");
    laptop.files.write("old/letter", "Dear Ben");
    let tree = converge(&[&laptop.files, &desk.files]).await;
    laptop.folder(&["wait"]);
    assert_eq!(search(&laptop, "letter").await, 1);
    assert_eq!(laptop.folder(&["delete", FOLDER, "--dry-run"])["files_not_here"], 0);
    let unconfirmed = laptop.command(&["folder", "delete", FOLDER, "--no-input"]).output().unwrap();
    assert!(!unconfirmed.status.success());
    lists(&laptop, &[FOLDER], &[]).await;

    laptop.folder(&["delete", FOLDER]);
    for device in [&laptop, &desk] {
        stops_syncing(device).await;
        lists(device, &[], &[FOLDER]).await;
        assert_eq!(device.files.tree(), tree);
        assert!(device.status().await.holdings.iter().all(|it| it.kind != "folder"));
    }
    assert_eq!(search(&laptop, "letter").await, 0);
    assert_eq!(laptop.folder(&["expire", FOLDER])["versions"], 0, "current files stay");

    // The name is free, so undeleting has to wait for it.
    laptop.add(&[]);
    refused(&laptop, "folder undelete docs", 6, "another folder is named");
    laptop.folder(&["delete", FOLDER, "--permanently"]);
    assert_eq!(laptop.folder(&["undelete", FOLDER])["files"], 2);
    laptop.files.remove("old");
    laptop.add(&[]);
    desk.eventually(&["list"], |it| {
        it["folders"][0]["id"] == laptop.folder(&["list"])["folders"][0]["id"]
    })
    .await;
    desk.add(&[]);
    assert_eq!(converge(&[&laptop.files, &desk.files]).await, tree);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_that_misses_a_permanent_deletion_keeps_its_files_and_the_space_returns() {
    let world = World::new();
    let (laptop, mut desk, cloud) = pair(&world).await;
    limit(&cloud, 6 << 20).await;
    laptop.files.write("video", noise(3500));
    laptop.files.write("plan", "first");
    converge(&[&laptop.files, &desk.files]).await;
    desk.go_offline().await;
    desk.files.write("plan", "edited offline");
    let trees = [laptop.files.tree(), desk.files.tree()];

    let waiting = laptop.attempt(&["folder", "delete", FOLDER, "--permanently"]).unwrap_err();
    assert!(waiting["exit"] == 9 && waiting.to_string().contains("desk"), "{waiting}");
    assert!(laptop.versions().await.is_empty() && stored(&laptop) > 3 << 20);
    refused(&laptop, "folder undelete docs", 6, "deleted permanently");
    desk.go_online().await;
    stops_syncing(&desk).await;
    lists(&desk, &[], &[]).await;
    for device in [&laptop, &desk] {
        device.eventually(&["expire", FOLDER], |_| true).await;
    }
    shrink_below(&[&laptop, &desk, &cloud], 2 << 20).await;
    assert_eq!([laptop.files.tree(), desk.files.tree()], trees);

    // The new folder has another id, so no tombstone applies to it.
    assert_eq!(desk.add(&[])["joined"], false);
    desk.folder(&["wait"]);
    assert_eq!(desk.files.tree(), trees[1]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_writer_renames_and_an_owner_deletes_a_shared_folder_whose_space_returns_by_itself() {
    let (world, in_trip) = (World::new(), ["--space", "Trip"]);
    let (ana, ben, mut cloud) = trip(&world).await;
    admit(&ana, &ben);
    let [mut ana, mut ben] = [ana, ben].map(|node| Device::new(&world, node));
    let calendar = Calendar::take_over([&mut ana.node, &mut ben.node, &mut cloud]).await;
    ana.files.write("video", noise(3500));
    ana.add(&in_trip);
    ben.join(&in_trip).await;
    let tree = converge(&[&ana.files, &ben.files]).await;
    ben.folder(&["rename", FOLDER, "rome"]);
    ben.folder(&["pause", "rome"]);
    refused(&ben, "folder delete rome --yes", 4, "only an owner");
    lists(&ana, &["rome"], &[]).await;
    ana.folder(&["keep", "rome", "2d"]);
    ana.folder(&["delete", "rome"]);
    lists(&ben, &[], &["rome"]).await;
    stops_syncing(&ben).await;
    refused(&ben, "folder undelete rome", 4, "only an owner");

    // A clock that jumps by weeks counts as one day.
    calendar.advance().await;
    assert_eq!(names(&ana.folder(&["list"]), "deleted"), ["rome"]);
    let is_freed = async || {
        calendar.advance().await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        store_less_than(&[&ana, &ben, &cloud], 2 << 20)
    };
    until("the folder expires", PATIENCE, is_freed).await;
    lists(&ben, &[], &[]).await;
    assert_eq!([ana.files.tree(), ben.files.tree()], [tree.clone(), tree]);
    for pod in &calendar.pods {
        pod.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_a_vault_leaves_its_notes() {
    let world = World::new();
    let device = single(&world).await;
    device.files.write("diary.md", "Dear diary\n");
    device.files.write("scan.pdf", "unlinked");
    device.add(&["--notes"]);
    device.folder(&["wait"]);
    device.folder(&["remove", FOLDER]);
    let tree = device.files.tree();
    assert_eq!(device.folder(&["delete", FOLDER, "--permanently"])["files_not_here"], 1);
    assert!(run(&device, "data search diary").to_string().contains("Dear diary"));
    assert_eq!(device.files.tree(), tree);
    device.add(&["--notes"]);
    device.folder(&["wait"]);
    assert_eq!(device.files.tree(), tree);
    assert_eq!(run(&device, "data query notes").to_string().matches("Dear diary").count(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_is_complete_without_the_unreachable_files_of_a_deleted_folder() {
    let world = World::new();
    let (laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("video", noise(1500));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.folder(&["remove", FOLDER]);
    run(&laptop, "data settle");
    cloud.stop().await;
    let back_up =
        |name| laptop.attempt(&["backup", "create", world.dir().join(name).to_str().unwrap()]);
    assert_eq!(back_up("before.car").unwrap_err()["exit"], 9);
    assert_eq!(laptop.folder(&["delete", FOLDER])["files_not_here"], 1);
    back_up("after.car").unwrap();
    assert_eq!(laptop.status().await.storage.attachments_missing, 0);
}
