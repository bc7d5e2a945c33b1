//! A new device starts from a checkpoint, and fetches the history before it afterwards.

use crate::support::{Node, PATIENCE, World, add_peer, agree, household, link, random, until};
use data_encoding::BASE64;
use rhizome_api::data::HistoryRequest;
use rhizome_api::device::LostRequest;
use rhizome_api::{
    DataHistory, DeviceKind, DeviceLost, Durability, Empty, RecoveryKit, SnapshotCreate,
};
use serde_json::json;
use std::path::PathBuf;

/// Versions of one 64 kB document: 6 MB of history, and a small checkpoint.
pub const VERSIONS: u64 = 96;

/// The checkpoint takes a fraction of a second at this rate, and the history twenty seconds.
const SLOW_BYTES_PER_SECOND: u32 = 300_000;

pub async fn write_history(laptop: &Node) {
    for n in 0..VERSIONS {
        let noise = BASE64.encode(&random::<48_000>());
        laptop.commit("notes/long", json!({ "n": n, "noise": noise })).await;
    }
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
}

/// The number of versions that a device lists.
pub async fn versions(node: &Node) -> u64 {
    let request =
        HistoryRequest { path: "notes/long".into(), limit: Some(1_000), ..Default::default() };
    node.ask::<DataHistory>(&request).await.entries.len() as u64
}

/// The status line about missing history, if there is one.
async fn notice(node: &Node) -> Option<String> {
    node.status().await.warnings.into_iter().find(|it| it.what == "history").map(|it| it.detail)
}

fn spool(node: &Node) -> PathBuf {
    let identity = std::fs::read_dir(node.dir.join("identities")).unwrap().next().unwrap();
    identity.unwrap().path().join("history")
}

async fn ends_backfill(node: &Node, expected_versions: u64) {
    until("the backfill has ended", PATIENCE, async || notice(node).await.map_or(Ok(()), Err))
        .await;
    assert_eq!(versions(node).await, expected_versions);
    assert!(!spool(node).exists());
}

/// Links the phone while all connections are slow. It has the documents, but not their history.
pub async fn link_slowly(laptop: &Node, phone: &Node, others: &[&Node]) {
    [laptop, phone].iter().chain(others).for_each(|it| it.cable.rate(SLOW_BYTES_PER_SECOND));
    let joined = link(laptop, phone, DeviceKind::Phone).await;
    assert!(!joined.incomplete && joined.history_pending);
    assert_eq!(phone.get("notes/long").await.unwrap()["n"], VERSIONS - 1);
    assert!(notice(phone).await.is_some());
    assert_eq!(versions(phone).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_device_works_before_its_history_arrives_and_resumes_after_a_kill() {
    let world = World::new();
    let (laptop, mut phone, _) = household(&world).await;
    write_history(&laptop).await;
    laptop.commit("notes/after", json!({ "by": "laptop" })).await;
    link_slowly(&laptop, &phone, &[]).await;
    assert_eq!(phone.get("notes/after").await.unwrap(), json!({ "by": "laptop" }));
    phone.commit("notes/long", json!({ "by": "phone" })).await;

    let has_begun = async || match std::fs::metadata(spool(&phone)).unwrap().len() {
        1_000_000.. => Ok(()),
        bytes => Err(format!("{bytes} bytes")),
    };
    until("a part of the history is stored", PATIENCE, has_begun).await;
    phone.kill();
    let torn = std::fs::OpenOptions::new().append(true).open(spool(&phone));
    std::io::Write::write_all(&mut torn.unwrap(), b"\0\0\x10\0torn").unwrap();
    [&laptop, &phone].iter().for_each(|it| it.cable.rate(0));
    phone.start().await;
    ends_backfill(&phone, VERSIONS + 1).await;
    agree(&[&laptop, &phone]).await;

    // The phone now attests, which allows the laptop to prune.
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.prune(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_host_supplies_the_history_when_the_other_device_is_off() {
    let world = World::new();
    let (mut laptop, phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    write_history(&laptop).await;
    laptop.settle(Durability::Pinned).await;
    link_slowly(&laptop, &phone, &[&cloud]).await;
    phone.meets("cloud").await;
    laptop.stop().await;
    [&phone, &cloud].iter().for_each(|it| it.cable.rate(0));
    ends_backfill(&phone, VERSIONS).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_documents_stay_when_the_only_copy_of_the_history_is_lost() {
    let world = World::new();
    let (mut laptop, phone, _) = household(&world).await;
    write_history(&laptop).await;
    link_slowly(&laptop, &phone, &[]).await;
    let words = Some(laptop.ask::<RecoveryKit>(&Empty {}).await.words);
    laptop.stop().await;
    let device = "laptop".to_owned();
    let request =
        LostRequest { confirm: Some(device.clone()), device, words, ..LostRequest::default() };
    let plan = phone.ask::<DeviceLost>(&LostRequest { dry_run: true, ..request.clone() }).await;
    assert!(plan.cautions.iter().any(|text| text.contains("still downloading")), "{plan:?}");
    phone.ask::<DeviceLost>(&request).await;
    ends_backfill(&phone, 0).await;
    assert_eq!(phone.get("notes/long").await.unwrap()["n"], VERSIONS - 1);
}
