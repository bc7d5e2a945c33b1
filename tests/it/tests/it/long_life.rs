//! Large and old identities restore, link devices, and pay only for what changed.
//!
//! `RHIZOME_LIFE_DOCUMENTS`, `RHIZOME_LIFE_RECORDS` and `RHIZOME_LIFE_APPS` set the size of the
//! long-life test. With `--nocapture` it prints the time and peak memory of each step.

use crate::long_control::{comes_and_goes, decide};
use crate::quota::limit;
use crate::recover::back_up;
use crate::support::folder::store;
use crate::support::{Node, PATIENCE, World, add_peer, household, is_long, link, random, until};
use rhizome_api::data::{BatchRequest, ExportAnswer, Merge, SettleRequest, Write};
use rhizome_api::device::LostRequest;
use rhizome_api::import::ApplyRequest;
use rhizome_api::recovery::{RestoreAnswer, RestoreRequest};
use rhizome_api::snapshot::Snapshot;
use rhizome_api::{
    DataBatch, DataExport, DataSettle, DeviceKind, DeviceLost, Durability, Empty, ImportApply,
    InviteCreate, RecoveryKit, RecoveryRestore, SnapshotCreate, SnapshotList,
};
use rhizome_block::{BLOCK_BYTES_MAX, car};
use rhizome_identity::{ChangeVoters, ControlBody, ControlState};
use serde_json::{Value as Json, json};
use std::time::Instant;

fn size(name: &str, quick: u64, nightly: u64) -> u64 {
    let chosen = std::env::var(format!("RHIZOME_LIFE_{name}")).ok();
    chosen.map_or(if is_long() { nightly } else { quick }, |text| text.parse().unwrap())
}

/// Prints each step's duration, and the peak memory of its pod where Linux reports it.
struct Progress(Instant);

impl Progress {
    fn step(&mut self, node: &Node, what: &str) {
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid()));
        let status = status.unwrap_or_default();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or("unknown");
        let seconds = std::mem::replace(&mut self.0, Instant::now()).elapsed().as_secs_f64();
        println!("{seconds:7.1} s  {}: {what}; peak memory {}", node.name, peak.trim());
    }
}

async fn batch(node: &Node, app: Option<String>, ops: Vec<Write>) {
    node.ask::<DataBatch>(&BatchRequest { app, ops, ..BatchRequest::default() }).await;
}

fn set(n: u64, fields: Json) -> Write {
    Write::Set { path: format!("items/{n:07}"), fields, merge: Merge::default() }
}

/// Writes documents of 1.2 kB, each of which takes a block in a checkpoint.
async fn write_notes(node: &Node, count: u64) {
    let text = || random::<1200>().iter().map(|n| char::from(b'a' + n % 26)).collect::<String>();
    for first in (0..count).step_by(500) {
        let numbers = first..count.min(first + 500);
        batch(node, None, numbers.map(|n| set(n, json!({ "text": text() }))).collect()).await;
    }
}

/// Waits without polling `status`, which reads every document after each change.
async fn settle(node: &Node, level: Durability) {
    let timeout_ms = Some(10 * PATIENCE.as_millis() as u64);
    node.ask::<DataSettle>(&SettleRequest { app: None, own: false, level, timeout_ms }).await;
}

async fn pinned_checkpoint(node: &Node) -> Snapshot {
    settle(node, Durability::Committed).await;
    let snapshot = node.ask::<SnapshotCreate>(&Empty {}).await.snapshot;
    settle(node, Durability::Pinned).await;
    let look = async || {
        let all = node.ask::<SnapshotList>(&Empty {}).await.snapshots;
        let is_pinned = all.iter().any(|one| one.id == snapshot.id && !one.pinned_by.is_empty());
        if is_pinned { Ok(()) } else { Err(format!("{all:?}")) }
    };
    until("the host has the checkpoint", PATIENCE, look).await;
    snapshot
}

async fn lose(node: &Node, device: &str) {
    let (device, confirm) = (device.to_owned(), Some(device.to_owned()));
    let request = LostRequest { device, confirm, ..LostRequest::default() };
    assert!(node.ask::<DeviceLost>(&request).await.done);
}

async fn export_hash(node: &Node) -> ExportAnswer {
    node.stream::<DataExport>(&Default::default()).await.finish(|_| {}).await.unwrap()
}

async fn restore(world: &World, name: &str, request: RestoreRequest) -> (Node, RestoreAnswer) {
    let mut node = world.node(name).await;
    node.start().await;
    let request = RestoreRequest { retire: vec!["laptop".to_owned()], ..request };
    let answer = node.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
    (node, answer)
}

async fn host_request(laptop: &Node, cloud: &Node) -> RestoreRequest {
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    let peer = Some(cloud.ask::<InviteCreate>(&Default::default()).await.url);
    RestoreRequest { words, peer, ..RestoreRequest::default() }
}

/// The size of every block in a pod's segments.
fn block_sizes(node: &Node) -> Vec<u64> {
    let mut sizes = Vec::new();
    for file in std::fs::read_dir(store(&node.dir).join("segments")).unwrap() {
        let bytes = std::fs::read(file.unwrap().path()).unwrap_or_default();
        let Ok((_, start)) = car::read_header(&bytes) else { continue };
        let sections = car::sections(&bytes, start).map_while(Result::ok);
        sizes.extend(sections.map(|section| section.range().len() as u64));
    }
    sizes
}

/// Dormancy changes, and a new generation with every fourth record.
fn routine(state: &ControlState) -> ControlBody {
    if !state.height().is_multiple_of(4) {
        return comes_and_goes(state);
    }
    let (generation, voters) = (state.generation() + 1, state.voters().to_vec());
    ControlBody::ChangeVoters(ChangeVoters { generation, voters, base: Default::default() })
}

/// Imports four notes with a picture each, and deletes two of them.
async fn add_and_delete_attachments(world: &World, laptop: &Node) {
    let folder = world.dir().join("notes");
    std::fs::create_dir(&folder).unwrap();
    for n in 0..4 {
        std::fs::write(folder.join(format!("{n}.md")), format!("![]({n}.png)")).unwrap();
        std::fs::write(folder.join(format!("{n}.png")), random::<50_000>()).unwrap();
    }
    let request = ApplyRequest { path: folder.display().to_string(), ..ApplyRequest::default() };
    laptop.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
    let documents = crate::support::export(laptop).await.0.into_keys();
    let notes: Vec<_> = documents.filter(|(_, path)| path.starts_with("notes/")).collect();
    assert_eq!(notes.len(), 4);
    for (app, path) in notes.into_iter().take(2) {
        batch(laptop, Some(app), vec![Write::Delete { path }]).await;
    }
}

/// A laptop and its host after years of use.
async fn aged(world: &World, progress: &mut Progress) -> (Node, Node) {
    let (mut laptop, mut phone, cloud) = household(world).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.commit("calls/last", json!({ "n": 1 })).await;
    phone.stop().await;
    decide(&mut laptop, |now| now + size("RECORDS", 100, 20_000), routine).await;
    add_and_delete_attachments(world, &laptop).await;
    settle(&laptop, Durability::Committed).await;
    progress.step(&laptop, "committed the control records");
    lose(&laptop, "phone").await;
    add_peer(&laptop, &cloud).await;
    limit(&cloud, 1 << 40).await;
    laptop.ordered_by(&["cloud"]).await;
    progress.step(&cloud, "added");
    for n in 0..size("APPS", 3, 700) {
        // Long names make a checkpoint's root and base large sooner.
        batch(&laptop, Some(format!("org.example.a{n:0230}")), vec![set(0, json!({}))]).await;
    }
    let count = size("DOCUMENTS", 9_000, 100_000);
    for first in (0..count).step_by(5_000) {
        let end = count.min(first + 5_000);
        batch(&laptop, None, (first..end).map(|n| set(n, json!({ "n": n }))).collect()).await;
        settle(&laptop, Durability::Committed).await;
        if end == count || end.is_multiple_of(100_000) {
            progress.step(&laptop, &format!("wrote {end} documents"));
        }
    }
    (laptop, cloud)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_identity_restores_from_host_and_file_and_links_a_device() {
    let (world, mut progress) = (World::new(), Progress(Instant::now()));
    let (mut laptop, cloud) = aged(&world, &mut progress).await;
    let snapshot = pinned_checkpoint(&laptop).await;
    progress.step(&laptop, &format!("pinned a checkpoint of {} bytes", snapshot.bytes));
    let (words, file) = back_up(&world, &laptop).await;
    progress.step(&laptop, "wrote and verified a backup");
    let (expected, from_host) = (export_hash(&laptop).await, host_request(&laptop, &cloud).await);
    progress.step(&laptop, &format!("exported {} documents", expected.documents));
    laptop.kill();

    let from_file = RestoreRequest { words, file: Some(file), offline: true, ..Default::default() };
    for (name, request) in [("from-file", from_file), ("from-host", from_host)] {
        let (restored, answer) = restore(&world, name, request).await;
        progress.step(&restored, &format!("restored {} documents", answer.documents));
        assert_eq!((answer.attachments_missing, answer.file_damaged), (0, false), "{name}");
        assert_eq!(export_hash(&restored).await, expected, "{name}");
        assert!(block_sizes(&restored).into_iter().max().unwrap() <= BLOCK_BYTES_MAX as u64);
        progress.step(&restored, "exported the same");
        if name == "from-host" {
            let mut tablet = world.node("tablet").await;
            tablet.start().await;
            link(&restored, &tablet, DeviceKind::Phone).await;
            progress.step(&tablet, "linked");
            assert_eq!(export_hash(&tablet).await, expected);
            progress.step(&tablet, "exported the same");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_restores_after_the_author_of_its_two_newest_checkpoints_is_lost() {
    let world = World::new();
    let (mut laptop, mut second, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &second, DeviceKind::Laptop).await;
    write_notes(&laptop, if is_long() { 34_000 } else { 600 }).await;
    for (n, node) in [&laptop, &second, &second].into_iter().enumerate() {
        node.commit(&format!("marks/{n}"), json!({})).await;
        pinned_checkpoint(node).await;
    }
    laptop.hears("marks/2").await;
    second.kill();
    lose(&laptop, &second.name).await;
    laptop.commit("marks/last", json!({})).await;
    let (expected, request) = (export_hash(&laptop).await, host_request(&laptop, &cloud).await);
    laptop.kill();
    assert_eq!(export_hash(&restore(&world, "new", request).await.0).await, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_after_one_change_is_small_reports_its_size_and_replaces_history() {
    let world = World::new();
    let (laptop, phone, _) = household(&world).await;
    write_notes(&laptop, if is_long() { 41_000 } else { 2_500 }).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.commit("items/0000007", json!({ "text": "changed" })).await;
    let before: u64 = block_sizes(&laptop).iter().sum();
    let reported = laptop.ask::<SnapshotCreate>(&Empty {}).await.snapshot.new_bytes;
    let added = block_sizes(&laptop).iter().sum::<u64>() - before;
    println!("one change added {added} bytes, reported as {reported}");
    // The difference is the attestation.
    assert!(added < 100_000 && added.abs_diff(reported) < 1_000);

    let expected = export_hash(&laptop).await;
    assert!(laptop.prune(true).await > 0);
    link(&laptop, &phone, DeviceKind::Phone).await;
    assert_eq!(export_hash(&phone).await, expected);
}
