//! Pods with many sets: handshakes with digests, the cache's plans, and the paced scrub.

use super::cache::{evicts_all, hosted, noise};
use crate::limits::{metric, restart_with};
use crate::peer_move::host;
use crate::spaces::run;
use crate::support::folder::{corrupt_largest_block, corrupt_largest_block_in, store, store_files};
use crate::support::{Node, PATIENCE, World, until};
use rhizome_api::{Empty, LogVerify};
use serde_json::{Value as Json, json};
use std::fs;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

fn cursor_path(node: &Node) -> PathBuf {
    store(&node.dir).with_file_name("scrub.json")
}

/// Makes the scrub of a stopped pod due for so many days, from its first pack.
fn scrub_is_due(node: &Node, days: u64) {
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let counted_ms = (now_s - days * 86_400) * 1000;
    let cursor = json!({ "version": 1, "counted_ms": counted_ms, "due_bytes": 0, "next_pack": 0 });
    fs::write(cursor_path(node), cursor.to_string()).unwrap();
}

pub async fn becomes(what: &str, holds: impl Fn() -> bool) {
    until(what, PATIENCE, async || holds().then_some(()).ok_or(String::new())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_with_many_evicted_sets_reconnects_writes_without_plans_and_moves() {
    let world = World::new();
    let (mut laptop, _cloud) = hosted(&world).await;
    laptop.add(&[]);
    // Enough for digests.
    for n in 0..64 {
        laptop.files.write(&format!("{n}"), noise(n, 100));
        laptop.folder(&["wait"]);
    }
    evicts_all(&laptop).await;
    restart_with(&mut laptop.node, "").await;
    laptop.meets("cloud").await;
    laptop.files.write("later", "saved after the handshake");
    evicts_all(&laptop).await;

    let plans = || metric(&laptop, "rhizome_file_cache_plans_total");
    let before = plans();
    for n in 0..10 {
        laptop.commit("notes/one", json!({ "n": n })).await;
        laptop.folder(&["cache"]);
    }
    assert!(before > 0 && plans() <= before + 2, "{before} and {} plans", plans());

    let new = host(&world, "new").await;
    let invitation = run(&new, "admin invite create");
    run(&laptop, &format!("peer move {}", invitation["url"].as_str().unwrap()));
    let storage = laptop.status().await.storage;
    assert_eq!((storage.attachments, storage.attachments_missing), (65, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_reads_only_the_packs_that_are_due_and_repairs_what_it_finds() {
    let world = World::new();
    let (laptop, mut cloud) = hosted(&world).await;
    laptop.folder(&["cache", "all"]);
    laptop.add(&[]);
    // Each start begins a pack. The first exceeds the share of one day.
    for (n, bytes) in [(1, 4_500_000), (2, 50_000)] {
        laptop.files.write(&format!("{n}"), noise(n, bytes));
        laptop.upload().await;
        cloud.stop().await;
        cloud.start().await;
    }
    cloud.stop().await;
    // A block that arrives after the first pack is full begins a third one.
    let packs = store_files(&cloud, "pack");
    let (second, last) = (&packs[1], packs.last().unwrap().clone());
    corrupt_largest_block_in([last.clone()]);
    let corrupt = fs::read(&last).unwrap();

    scrub_is_due(&cloud, 1);
    cloud.start().await;
    let cursor =
        || serde_json::from_slice::<Json>(&fs::read(cursor_path(&cloud)).unwrap()).unwrap();
    becomes("the scrub ends", || cursor()["next_pack"] != 0 && cursor()["due_bytes"] == 0).await;
    let next = format!("{}.pack", cursor()["next_pack"]);
    assert!(second.ends_with(next) && fs::read(&last).unwrap() == corrupt);

    cloud.stop().await;
    scrub_is_due(&cloud, 2);
    cloud.start().await;
    becomes("the host repairs the pack", || fs::read(&last).unwrap() != corrupt).await;
    assert_eq!(cloud.ask::<LogVerify>(&Empty {}).await.damage.len(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_samples_its_evicted_blocks_and_restores_a_corrupt_one_from_its_directory() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("photo", noise(1, 300_000));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.stop().await;
    cloud.stop().await;
    corrupt_largest_block(&cloud);
    let packs = |cloud: &Node| Vec::from_iter(store_files(cloud, "pack").iter().flat_map(fs::read));
    let corrupt = packs(&cloud);
    scrub_is_due(&laptop, 1);
    cloud.start().await;
    laptop.start().await;
    becomes("the host gets the block again", || packs(&cloud) != corrupt).await;
    assert_eq!(cloud.repair().await.damage.iter().filter(|it| !it.repaired).count(), 0);
}
