//! Pods that leave file contents to their host: the cache, fetching on demand, and losing the host.

use super::expiry::stored;
use super::growth::becomes;
use super::harness::{Device, Dir, FOLDER, converge, pair, single};
use crate::spaces::{eventually, refused, run};
use crate::support::{Node, PATIENCE, World, add_peer, folder, link, until};
use rhizome_api::DeviceKind;
use serde_json::{Value as Json, json};
use std::fs;

/// Incompressible bytes.
pub fn noise(seed: u64, bytes: usize) -> Vec<u8> {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    let next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_le_bytes()
    };
    std::iter::repeat_with(next).flatten().take(bytes).collect()
}

async fn host(world: &World, name: &str) -> Node {
    let mut host = world.host(name).await;
    host.start().await;
    host
}

/// A laptop without a cache, whose only peer is its host.
pub async fn hosted(world: &World) -> (Device, Node) {
    let (laptop, cloud) = tokio::join!(single(world), host(world, "cloud"));
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.folder(&["cache", "0"]);
    (laptop, cloud)
}

pub async fn evicts_all(device: &Device) {
    device.folder(&["wait"]);
    device.eventually(&["cache"], |it| it["cached_bytes"] == 0 && it["on_demand"] == true).await;
}

/// Leaves an evicted file to the host alone, by selecting only `other` and deleting the local file.
pub fn leave_to_host(device: &Device, path: &str, other: &str) {
    device.folder(&["only", FOLDER, other, "--force"]);
    device.folder(&["wait"]);
    device.files.remove(path);
}

/// Reads a file through the pod.
async fn assert_restores(world: &World, device: &Device, path: &str, contents: &[u8]) {
    let to = Dir::create(tempfile::tempdir_in(world.dir()).unwrap().keep());
    let path = format!("{FOLDER}/{path}");
    device.eventually(&["restore", &path, "--at", "0s", "--to", to.as_str()], |_| true).await;
    assert!(to.tree().values().any(|it| it.contents() == Some(contents)), "{path}");
}

fn remote(device: &Device) -> Json {
    device.folder(&["status", FOLDER])["folders"][0]["remote"].take()
}

async fn assert_nothing_missing(device: &Device) {
    let storage = device.status().await.storage;
    assert_eq!((storage.attachments_missing, storage.damaged), (0, false));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_larger_than_the_cache_sync_and_merge_and_are_not_reported_missing() {
    let world = World::new();
    let (mut laptop, desk, _cloud) = pair(&world).await;
    desk.folder(&["cache", "0"]);
    desk.files.write("work/text", "1\n2\n3\n4\n5\n");
    evicts_all(&desk).await;
    desk.folder(&["only", FOLDER, "work", "--force"]);
    let (large, other) = (noise(1, 18 << 20), noise(2, 1_500_000));
    laptop.files.write("work/large", &large);
    laptop.files.write("home/other", &other);
    laptop.upload().await;
    desk.files.receives("work/large", &large).await;
    evicts_all(&desk).await;
    assert_eq!((&remote(&desk)["files"], desk.files.path("home").exists()), (&json!(1), false));
    assert_restores(&world, &desk, "home/other", &other).await;

    // The desk neither counts as a copy nor appears to be downloading for ever.
    for devices in [laptop.devices().await, desk.devices().await] {
        assert!(devices.iter().any(|it| it.name == "desk" && !it.holds_all), "{devices:?}");
    }
    eventually(&laptop, "status", |status| !status.to_string().contains("copying")).await;

    // Only the desk can merge, and it has none of the three texts.
    laptop.files.receives("work/text", "1\n2\n3\n4\n5\n").await;
    desk.folder(&["pause", FOLDER]);
    laptop.files.write("work/text", "one\n2\n3\n4\n5\n");
    laptop.go_offline().await;
    desk.files.write("work/text", "1\n2\n3\n4\nfive\n");
    desk.folder(&["resume", FOLDER]);
    desk.files.receives("work/text", "one\n2\n3\n4\nfive\n").await;

    run(&desk, "data settle --level copied");
    run(&desk, "log verify");
    assert_nothing_missing(&desk).await;
    run(&desk, "doctor --rebuild");
    eventually(&desk, "status", |status| status["storage"]["attachments_missing"].is_null()).await;
    let total = Some((large.len() + other.len()) as u64);
    desk.eventually(&["cache", "all"], |it| it["kept_bytes"].as_u64() > total).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn last_copies_follow_a_move_and_are_downloaded_before_the_host_is_removed() {
    let world = World::new();
    let ((laptop, _cloud), second) = tokio::join!(hosted(&world), host(&world, "second"));
    let archived = noise(3, 1_500_000);
    laptop.files.write("old/scan", &archived);
    laptop.add(&[]);
    evicts_all(&laptop).await;
    refused(&laptop, "folder only docs new", 6, "one copy");
    laptop.folder(&["only", FOLDER, "new", "--force"]);
    laptop.folder(&["wait"]);
    laptop.files.remove("old/scan");
    assert_eq!(remote(&laptop)["files_with_one_copy"], 1);

    let invitation = run(&second, "admin invite create")["url"].take();
    let moved = run(&laptop, &format!("peer move {}", invitation.as_str().unwrap()));
    assert_nothing_missing(&laptop).await;
    evicts_all(&laptop).await;
    let removed = laptop.attempt(&["peer", "remove", moved["to"].as_str().unwrap()]).unwrap();
    assert!(removed.to_string().contains("1 file and 0 old versions in docs"), "{removed}");
    drop(second);
    assert_restores(&world, &laptop, "old/scan", &archived).await;
    assert_eq!(remote(&laptop), Json::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_return_from_the_directory_after_the_host_is_rolled_back_or_lost() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    cloud.stop().await;
    let image = folder::files(&cloud.dir);
    let large = noise(4, 1_500_000);
    laptop.files.write("large", &large);
    laptop.files.write("small", "first");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    let last_copies = laptop.folder(&["cache"]);
    assert!(last_copies["cached_bytes"].as_u64() > Some(1_500_000), "{last_copies}");
    cloud.start().await;
    evicts_all(&laptop).await;

    cloud.stop().await;
    folder::put_back(&cloud, &image);
    let before = stored(&cloud);
    cloud.start().await;
    let has_large = async || match stored(&cloud) {
        bytes if bytes > before + 1_400_000 => Ok(()),
        bytes => Err(format!("{bytes} bytes")),
    };
    until("the host stores the file again", PATIENCE, has_large).await;
    evicts_all(&laptop).await;
    laptop.files.write("small", "second");
    evicts_all(&laptop).await;

    cloud.stop().await;
    laptop.stop().await;
    laptop.start().await;
    assert_nothing_missing(&laptop).await;
    assert_restores(&world, &laptop, "small", b"second").await;
    let to = world.dir().join("offline");
    let history = laptop.folder(&["history", "docs/small"]);
    let (old, to) = (history["entries"][1]["version"].as_str().unwrap(), to.to_str().unwrap());
    let restore = ["folder", "restore", "docs/small", "--version", old, "--to", to];
    let failed = laptop.attempt(&restore).unwrap_err().to_string();
    assert!(failed.contains("no connected device"), "{failed}");
    let removed = run(&laptop, "peer remove cloud").to_string();
    assert!(removed.contains("2 files and 1 old version in docs. They are lost"), "{removed}");
    eventually(&laptop, "status", |status| status["storage"]["attachments_missing"] == 1).await;
    assert_restores(&world, &laptop, "large", &large).await;
    assert_restores(&world, &laptop, "small", b"second").await;
    assert_eq!(laptop.versions().await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evicted_files_follow_a_linked_pod_once_their_host_is_back() {
    let world = World::new();
    let ((mut laptop, mut cloud), desk) =
        tokio::join!(hosted(&world), crate::spaces::person(&world, "desk"));
    let (desk, archived) = (Device::new(&world, desk), noise(6, 300_000));
    laptop.files.write("scan", &archived);
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.folder(&["pause", FOLDER]);
    laptop.files.remove("scan");
    cloud.stop().await;
    assert!(link(&desk, &laptop, DeviceKind::Laptop).await.adopted > 0);
    let has_tried = async || {
        let log = std::fs::read_to_string(world.dir().join("laptop.log")).unwrap();
        if log.contains("unavailable attachment") { Ok(()) } else { Err(log) }
    };
    until("the first attempt to copy the file", PATIENCE, has_tried).await;

    // A restart retries at once, instead of after a minute.
    laptop.stop().await;
    cloud.start().await;
    laptop.start().await;
    assert_restores(&world, &desk, "scan", &archived).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrupt_pack_on_the_host_is_repaired_from_the_synced_directory() {
    let world = World::new();
    let (laptop, cloud) = hosted(&world).await;
    let large = noise(5, 1_500_000);
    laptop.files.write("large", &large);
    laptop.add(&[]);
    evicts_all(&laptop).await;
    folder::corrupt_largest_block(&cloud);
    let packs = || Vec::from_iter(folder::store_files(&cloud, "pack").iter().flat_map(fs::read));
    let corrupt = packs();
    assert!(cloud.repair().await.damage.iter().any(|it| !it.repaired));
    // The laptop keeps the block only until the host has fetched it, so a poll can miss that.
    becomes("the host gets the block again", || packs() != corrupt).await;
    evicts_all(&laptop).await;
    laptop.folder(&["pause", FOLDER]);
    laptop.files.remove("large");
    assert_restores(&world, &laptop, "large", &large).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_of_a_hosted_space_fetch_its_files_on_demand() {
    let world = World::new();
    let ((ana, mut cloud), ben) =
        tokio::join!(hosted(&world), crate::spaces::person(&world, "Ben"));
    let ben = Device::new(&world, ben);
    run(&ana, "space create Trip");
    (0..40).for_each(|n| ana.files.write(&format!("{n}"), noise(n, 3_000)));
    ana.add(&["--space", "Trip"]);
    evicts_all(&ana).await;
    let invite = run(&ana, "space invite Trip")["link"].take();
    run(&ben, &format!("space join {}", invite.as_str().unwrap()));
    ben.eventually(&["cache", "0"], |it| it["cached_bytes"] == 0 && it["on_demand"] == true).await;
    ben.join(&["--space", "Trip"]).await;
    ben.files.write("reply", "from Ben");
    ana.files.receives("reply", "from Ben").await;
    assert_eq!(converge(&[&ana.files, &ben.files]).await.len(), 41);
    evicts_all(&ben).await;
    evicts_all(&ana).await;
    let removed = run(&ana, "peer remove cloud").to_string();
    assert!(removed.contains("in docs of space Trip"), "{removed}");

    // After the host is lost, the files return from the directories.
    cloud.stop().await;
    run(&ana, "space reform Trip --anyway");
    ana.eventually(&["cache"], |it| it["kept_bytes"].as_u64() >= Some(120_000)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_that_is_corrupted_after_its_download_is_repaired_before_the_file_is_written() {
    let world = World::new();
    let (laptop, phone) = crate::support::laptop_and_phone(&world).await;
    let (laptop, phone) = (Device::new(&world, laptop), Device::new(&world, phone));
    (0..3).for_each(|n| laptop.files.write(&format!("{n}"), noise(n, 1_100_000)));
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    laptop.is_copied_to("phone").await;
    folder::corrupt_largest_block(&phone);
    phone.join(&[]).await;
    assert_eq!(converge(&[&laptop.files, &phone.files]).await.len(), 3);
}
