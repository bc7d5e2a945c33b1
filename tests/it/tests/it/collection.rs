//! Deleting frees space on devices, on hosts and in backups, and loses nothing that is in use.

use crate::quota::{has_all_changes, limit};
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, export, household, is_long, laptop_and_phone, link,
    random, until,
};
use rhizome_api::admin::InviteRequest;
use rhizome_api::data::{self, DeleteRequest, DeletedRequest};
use rhizome_api::device::AwayRequest;
use rhizome_api::file::{SaveEvent, SaveRequest};
use rhizome_api::import::ApplyRequest;
use rhizome_api::recovery::RestoreRequest;
use rhizome_api::snapshot::{ExportRequest, PruneRequest};
use rhizome_api::{
    DataDelete, DataDeleted, DataRestore, DeviceAway, DeviceKind, Durability, Empty, FileSave,
    ImportApply, InviteCreate, RecoveryKit, RecoveryRestore, SnapshotCreate, SnapshotExport,
    SnapshotPrune, TenantList,
};
use serde_json::json;
use std::ops::Range;

const MIB: u64 = 1 << 20;

/// Imports a note with a random attachment. Returns the note's path and the attachment.
pub async fn import(world: &World, node: &Node, name: &str, bytes: u64) -> (String, Vec<u8>) {
    let folder = world.dir().join(name);
    std::fs::create_dir(&folder).unwrap();
    let picture = Vec::from_iter((0..bytes / 4096).map(|_| random::<4096>())).concat();
    std::fs::write(folder.join(format!("{name}.md")), format!("{name} ![](a.png)")).unwrap();
    std::fs::write(folder.join("a.png"), &picture).unwrap();
    let (path, collection) = (folder.display().to_string(), Some(name.to_owned()));
    let request = ApplyRequest { path, collection, ..ApplyRequest::default() };
    node.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
    let mut paths = export(node).await.0.into_keys().map(|(_, path)| path);
    (paths.find(|path| path.starts_with(&format!("{name}/"))).unwrap(), picture)
}

pub async fn assert_attachment(node: &Node, path: &str, expected: &[u8]) {
    let to = tempfile::tempdir().unwrap();
    let request =
        SaveRequest { app: None, path: Some(path.into()), to: to.path().display().to_string() };
    let mut saved = Vec::new();
    let read = |SaveEvent::Saved { file, .. }| saved = std::fs::read(to.path().join(file)).unwrap();
    let answer = node.stream::<FileSave>(&request).await.finish(read).await.unwrap();
    assert!(saved == expected, "{answer:?}");
}

pub async fn delete_and_forget(node: &Node, path: &str) {
    node.ask::<DataDelete>(&DeleteRequest { path: path.into(), ..Default::default() }).await;
    forget(node).await;
}

pub async fn forget(node: &Node) {
    node.settle(Durability::Committed).await;
    node.ask::<SnapshotCreate>(&Empty {}).await;
    let release = async || {
        let answer = node.ask::<SnapshotPrune>(&PruneRequest { forget: true }).await;
        answer.released.then_some(()).ok_or(format!("{answer:?}"))
    };
    until("the history is released", PATIENCE, release).await;
}

pub async fn stored(node: &Node) -> u64 {
    node.status().await.storage.segment_bytes
}

async fn device_stores(node: &Node, expected: Range<u64>) {
    let look = async || {
        let bytes = stored(node).await;
        expected.contains(&bytes).then_some(()).ok_or(format!("{bytes} bytes"))
    };
    until(&format!("the device stores {expected:?}"), PATIENCE, look).await;
}

async fn host_stores(cloud: &Node, expected: Range<u64>) -> u64 {
    let look = async || {
        let bytes = cloud.ask::<TenantList>(&Empty {}).await.tenants[0].bytes;
        expected.contains(&bytes).then_some(bytes).ok_or(format!("{bytes} bytes"))
    };
    until(&format!("the host stores {expected:?}"), PATIENCE, look).await
}

async fn hosted(world: &World, quota: u64) -> (Node, Node, Node) {
    let (laptop, other, cloud) = household(world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    limit(&cloud, quota).await;
    (laptop, other, cloud)
}

/// Loses the laptop, and restores its identity from the host.
pub async fn restore(mut laptop: Node, cloud: &Node, fresh: &Node) {
    laptop.settle(Durability::Committed).await;
    laptop.is_copied_to("cloud").await;
    let request = RestoreRequest {
        words: laptop.ask::<RecoveryKit>(&Empty {}).await.words,
        peer: Some(cloud.ask::<InviteCreate>(&InviteRequest::default()).await.url),
        name: Some("fresh".into()),
        retire: vec!["laptop".into()],
        ..RestoreRequest::default()
    };
    let documents = export(&laptop).await.0;
    laptop.stop().await;
    fresh.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
    assert!(export(fresh).await.0 == documents);
}

/// Restarts a pod as if its grace periods had started long ago.
async fn end_grace_periods(node: &mut Node) {
    let identity = node.dir.join("identities").read_dir().unwrap().next().unwrap().unwrap();
    let path = identity.path().join("collection.json");
    let read = async || std::fs::read(&path).map_err(|error| error.to_string());
    let bytes = until("the release has arrived", PATIENCE, read).await;
    node.stop().await;
    let packs = crate::support::folder::store_files(node, "pack");
    let size: u64 = packs.iter().map(|pack| pack.metadata().unwrap().len()).sum();
    assert!(size > MIB, "nothing is deleted during the grace period");
    let mut timers: serde_json::Value = serde_json::from_slice(&bytes).unwrap();
    for grace in timers["releases"].as_object_mut().unwrap().values_mut() {
        grace["received_ms"] = json!(0);
    }
    std::fs::write(path, timers.to_string()).unwrap();
    node.start().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_at_its_quota_deletes_an_attachment_and_carries_on() {
    let (world, unit) = (World::new(), if is_long() { MIB } else { MIB / 8 });
    let (laptop, fresh, cloud) = hosted(&world, 32 * unit).await;
    let (large, _) = import(&world, &laptop, "large", 25 * unit).await;
    host_stores(&cloud, 25 * unit..32 * unit).await;
    let (refused, picture) = import(&world, &laptop, "refused", 10 * unit).await;
    laptop.ordered_by(&["laptop"]).await;

    delete_and_forget(&laptop, &large).await;
    assert!(stored(&laptop).await < 14 * unit);
    host_stores(&cloud, 10 * unit..14 * unit).await;
    let to = world.dir().join("backup.car").display().to_string();
    let backup = laptop.ask::<SnapshotExport>(&ExportRequest { to, id: None }).await;
    assert!(backup.bytes < 12 * unit && backup.left_out == 0, "{backup:?}");
    restore(laptop, &cloud, &fresh).await;
    assert_attachment(&fresh, &refused, &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_whose_history_fills_its_quota_forgets_it_and_carries_on() {
    let world = World::new();
    let (laptop, fresh, cloud) = hosted(&world, 2 * MIB).await;
    laptop.commit("notes/kept", json!({})).await;
    // First the host is full but has every event; then it has refused some.
    for notes in [12, 15] {
        for n in 0..notes {
            laptop.commit("notes/long", json!({ "n": n, "text": "x".repeat(100_000) })).await;
        }
        let path = "notes/long".to_owned();
        laptop.ask::<DataDelete>(&DeleteRequest { path, ..Default::default() }).await;
        laptop.settle(Durability::Committed).await;
        limit(&cloud, MIB).await;
        laptop.ordered_by(&["laptop"]).await;
        forget(&laptop).await;
        host_stores(&cloud, 0..MIB / 4).await;
        laptop.commit("notes/after", json!({ "n": notes })).await;
        has_all_changes(&laptop, "cloud").await;
    }
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    restore(laptop, &cloud, &fresh).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writing_and_deleting_ten_times_the_quota_leaves_storage_flat() {
    let (world, quota) = (World::new(), if is_long() { 32 * MIB } else { MIB });
    let (laptop, _, cloud) = hosted(&world, quota).await;
    let mut sizes = Vec::new();
    for round in 0..16 {
        let (path, _) = import(&world, &laptop, &format!("round{round}"), quota * 5 / 8).await;
        host_stores(&cloud, quota * 5 / 8..quota).await;
        delete_and_forget(&laptop, &path).await;
        sizes.push([host_stores(&cloud, 0..MIB / 4).await, stored(&laptop).await]);
    }
    println!("host and device bytes after each round: {sizes:?}");
    assert!(sizes.concat().iter().all(|bytes| *bytes < MIB / 4), "{sizes:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_missed_a_checkpoint_does_not_block_pruning() {
    let world = World::new();
    let (laptop, mut phone) = laptop_and_phone(&world).await;
    phone.stop().await;
    laptop.commit("notes/before", json!({})).await;
    assert_eq!(laptop.ask::<SnapshotCreate>(&Empty {}).await.unsealed_by, ["phone"]);
    laptop.commit("notes/after", json!({})).await;
    phone.start().await;
    phone.hears("notes/after").await;
    laptop.prune(true).await;
    agree(&[&laptop, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_devices_and_a_host_with_space_delete_after_the_grace_period() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = hosted(&world, 1 << 30).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    let (kept, picture) = import(&world, &laptop, "kept", 8192).await;
    let (path, _) = import(&world, &laptop, "deleted", MIB).await;
    for name in ["phone", "cloud"] {
        laptop.is_copied_to(name).await;
    }
    delete_and_forget(&laptop, &path).await;
    laptop.settle(Durability::Pinned).await;
    end_grace_periods(&mut phone).await;
    device_stores(&phone, 0..MIB / 2).await;
    agree(&[&laptop, &phone]).await;
    laptop.stop().await;
    assert_attachment(&phone, &kept, &picture).await;
    phone.stop().await;
    end_grace_periods(&mut cloud).await;
    host_stores(&cloud, 0..MIB / 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_that_two_devices_upload_counts_once_against_the_quota() {
    let world = World::new();
    let (laptop, phone, cloud) = hosted(&world, 3 * MIB / 2).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    // The phone has the attachment long before the host, which then requests it from both.
    cloud.cable.rate(500_000);
    import(&world, &laptop, "photos", MIB).await;
    laptop.is_copied_to("cloud").await;
    cloud.cable.rate(0);
    // On each connection, these blocks follow the first attachment's.
    for node in [&laptop, &phone] {
        import(&world, node, &format!("by-{}", node.name), MIB / 16).await;
        node.is_copied_to("cloud").await;
    }
    laptop.ordered_by(&["cloud"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_returns_through_a_pruned_host_with_a_reference_to_a_released_attachment() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = hosted(&world, 2 * MIB).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    let (path, picture) = import(&world, &laptop, "photos", MIB).await;
    for name in ["phone", "cloud"] {
        laptop.is_copied_to(name).await;
    }
    agree(&[&laptop, &phone]).await;
    phone.stop().await;
    laptop.ask::<DeviceAway>(&AwayRequest { device: "phone".to_owned(), back: false }).await;
    laptop.commit("notes/meanwhile", json!({})).await;
    delete_and_forget(&laptop, &path).await;
    host_stores(&cloud, 0..MIB / 2).await;
    laptop.stop().await;
    cloud.stop().await;

    phone.start().await;
    phone.set("notes/copy", phone.get(&path).await.unwrap()).await;
    cloud.start().await;
    phone.hears("notes/meanwhile").await;
    host_stores(&cloud, MIB..2 * MIB).await;
    phone.settle(Durability::Committed).await;
    phone.is_copied_to("cloud").await;
    phone.stop().await;
    laptop.start().await;
    laptop.hears("notes/copy").await;
    assert_attachment(&laptop, "notes/copy", &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_released_attachment_that_only_the_host_still_has_is_fetched_when_it_is_referenced() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = hosted(&world, 1 << 30).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    let (path, picture) = import(&world, &laptop, "photos", MIB).await;
    for name in ["phone", "cloud"] {
        laptop.is_copied_to(name).await;
    }
    delete_and_forget(&laptop, &path).await;
    end_grace_periods(&mut phone).await;
    device_stores(&phone, 0..MIB / 2).await;
    laptop.stop().await;

    let deleted = phone.ask::<DataDeleted>(&DeletedRequest::default()).await.documents.remove(0);
    let (path, event) = (deleted.path, deleted.change.unwrap());
    let request = data::RestoreRequest { path: path.clone(), event, ..Default::default() };
    phone.ask::<DataRestore>(&request).await;
    device_stores(&phone, MIB..2 * MIB).await;
    phone.is_copied_to("cloud").await;
    end_grace_periods(&mut cloud).await;
    laptop.start().await;
    device_stores(&laptop, MIB..2 * MIB).await;
    laptop.hears(&path).await;
    assert_attachment(&laptop, &path, &picture).await;
}
