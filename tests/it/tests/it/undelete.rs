//! Deletions can be undone in bulk: for 30 days on the device, and later with a host's history.

use crate::collection::{assert_attachment, forget, import, restore};
use crate::spaces::{admit, empty, eventually, person, refused, run};
use crate::support::SmallDisk;
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, export, folder, household, is_long, laptop_and_phone,
    link, lone_laptop, rhizome, skip, until,
};
use rhizome_api::{DataBatch, DeviceKind, Durability, Method, TextEdit, TextRead};
use rhizome_cluster::HistoryPolicy;
use rhizome_pod::{PodServer, now_ms};
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::task::block_in_place;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

async fn ask<M: Method>(node: &Node, request: Json) -> M::Answer {
    node.ask::<M>(&serde_json::from_value(request).unwrap()).await
}

/// Asserts a command's exit code, and that it prints each of `parts`.
#[track_caller]
fn prints(node: &Node, line: &str, exit: i32, parts: &[&str]) {
    let words: Vec<_> = line.split(' ').collect();
    let output = block_in_place(|| rhizome(&node.dir, &words).output().unwrap());
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let has_all = parts.iter().all(|part| text.contains(part));
    assert!(has_all && output.status.code() == Some(exit), "{line}: {}: {text}", output.status);
}

async fn delete_notes(node: &Node, count: u64) {
    let ops = (0..count).map(|n| json!({ "op": "delete", "path": format!("notes/{n}") }));
    ask::<DataBatch>(node, json!({ "ops": Vec::from_iter(ops), "wait": "committed" })).await;
}

async fn write_and_delete(node: &Node, path: &str) {
    node.set(path, json!({ "was": path })).await;
    run(node, &format!("data delete {path} --wait confirmed"));
}

async fn prune(node: &Node) {
    run(node, "snapshot create");
    node.prune(false).await;
}

async fn hosted(world: &World) -> (Node, Node, Node) {
    let (laptop, other, cloud) = household(world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    (laptop, other, cloud)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn automatic_pruning_keeps_thirty_days_despite_a_clock_jump() {
    let world = World::new();
    let (mut laptop, phone, _cloud) = hosted(&world).await;
    let (notes, freed_bytes_min) = if is_long() { (800, 64 << 20) } else { (3, 0) };
    // An admin with a retention prunes only when that is over.
    run(&laptop, "snapshot retention forever");
    let policy = HistoryPolicy { freed_bytes_min, ..HistoryPolicy::default() };
    for n in 0..notes {
        laptop.set(&format!("notes/{n}"), json!({ "text": "x".repeat(100_000) })).await;
    }
    delete_notes(&laptop, notes).await;
    run(&laptop, "snapshot create");
    laptop.settle(Durability::Pinned).await;
    laptop.stop().await;
    let server = PodServer::start(laptop.options()).await.unwrap();
    let (pod, start_ms) = (server.pod().clone(), now_ms());
    let serving = tokio::spawn(server.serve());
    let on_day = async |day: u64| {
        pod.current().unwrap().maintain_history(policy, start_ms + day * DAY_MS).await.unwrap();
    };
    let schedule = folder::store(&laptop.dir).with_file_name("prune.json");
    let scheduled = async || {
        on_day(0).await;
        schedule.metadata().map_err(|error| error.to_string())
    };
    until("a prune is scheduled", PATIENCE, scheduled).await;

    write_and_delete(&laptop, "later/1").await;
    // The daily checkpoints supersede the scheduled one, and evict its attestation.
    for day in [400].into_iter().chain(1..=30) {
        laptop.commit("diary/today", json!({ "day": day })).await;
        on_day(day).await;
    }
    let local = "data undelete --since 1h --dry-run --no-fetch";
    prints(&laptop, local, 0, &[&format!("Would restore {} documents.", notes + 1)]);
    // The prune needs the host, which reconnects after old checkpoints are deleted.
    let pruned = async || {
        on_day(31).await;
        folder::store_files(&laptop, "compacted").pop().ok_or("no compaction".to_owned())
    };
    until("the history is pruned on day 31", PATIENCE, pruned).await;
    prints(&laptop, local, 9, &["Would restore 1 document.", "cannot restore notes/0"]);
    assert_eq!(run(&laptop, "data history diary/today")["entries"].as_array().unwrap().len(), 31);

    link(&laptop, &phone, DeviceKind::Phone).await;
    prints(&laptop, "data undelete notes", 0, &[&format!("Restored {notes} documents.")]);
    assert_eq!(phone.hears("notes/0").await["text"], "x".repeat(100_000));
    pod.ask_to_stop();
    serving.await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_warns_if_the_disk_cannot_wait_for_a_scheduled_prune() {
    let world = World::new();
    let place = world.dir().join("disk");
    std::fs::create_dir(&place).unwrap();
    let disk = match SmallDisk::new(&place, 200) {
        Ok(disk) => Arc::new(disk),
        Err(why) => return skip(&why),
    };
    let mut laptop = world.node("laptop").await;
    laptop.inhabit(&disk);
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    let warns = async || format!("{:?}", laptop.status().await).contains("31 more days");
    assert!(!warns().await);
    let schedule = folder::store(&disk.outside().join("laptop")).with_file_name("prune.json");
    std::fs::write(schedule, include_str!("../../../../trunk/daemon/node/fixtures/prune-v1.json"))
        .unwrap();
    assert!(warns().await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mass_deletion_is_listed_in_pages_and_undone_by_one_command() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    write_and_delete(&laptop, "old/1").await;
    let set = |n: u64| {
        let fields = json!({ "n": n, "list": [1.5, { "$bytes": "AQ==" }], "text": "oat milk" });
        json!({ "op": "set", "path": format!("notes/{n}"), "fields": fields })
    };
    ask::<DataBatch>(&laptop, json!({ "ops": Vec::from_iter((0..210).map(set)) })).await;
    let marks = json!([{ "at": 0, "length": 3, "name": "bold", "value": true }]);
    ask::<TextEdit>(&laptop, json!({ "path": "notes/1", "field": "text", "text": "oat cake" }))
        .await;
    ask::<TextEdit>(&laptop, json!({ "path": "notes/1", "field": "text", "marks": marks })).await;
    run(&laptop, "data set todos/1 n=1 --app org.example.todo");
    run(&laptop, "data set notes/0 recreated=true");
    let (before, since) = (export(&laptop).await.0, rhizome_schema::Timestamp::at_ms(now_ms()));
    run(&laptop, "data set notes/0 recreated=false");
    delete_notes(&laptop, 210).await;
    run(&laptop, "data delete todos/1 --app org.example.todo");
    run(&laptop, "data set notes/0 recreated=true");

    let list = "data ls notes --deleted --limit 200";
    let first = run(&laptop, list);
    let second = run(&laptop, &format!("{list} --after {}", first["next"].as_str().unwrap()));
    let listed = [&first, &second].into_iter().flat_map(|it| it["documents"].as_array().unwrap());
    assert_eq!(BTreeSet::from_iter(listed.map(|it| it["fields"]["n"].as_u64())).len(), 209);
    assert_eq!((&second["found"], &second["next"]), (&json!(209), &Json::Null));
    refused(&laptop, "data ls --deleted --after notes/1", 2, "not a cursor");
    prints(&laptop, "data undelete", 2, &["name a collection or a time"]);
    prints(&laptop, "data undelete --since 7", 2, &["such as 1h"]);

    prints(&laptop, "data undelete notes --dry-run", 0, &["notes/7\n", "Would restore 209"]);
    assert_eq!(export(&laptop).await.0.len(), 1);
    let undelete = format!("data undelete --since {since} --wait confirmed");
    prints(&laptop, &format!("{undelete} --json"), 0, &[r#""restored":210"#, r#""older":1"#]);
    assert_eq!(export(&laptop).await.0, before);
    let text = ask::<TextRead>(&laptop, json!({ "path": "notes/1", "field": "text" })).await;
    assert_eq!(json!(text.marks), marks);
    prints(&laptop, &undelete, 0, &["Restored 0 documents."]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_document_that_another_device_recreated_meanwhile_stays() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    write_and_delete(&laptop, "notes/0").await;
    write_and_delete(&laptop, "notes/1").await;
    agree(&[&laptop, &phone]).await;
    phone.stop().await;
    laptop.commit("notes/0", json!({ "new": true })).await;
    laptop.stop().await;
    phone.start().await;
    prints(&phone, "data undelete notes", 0, &["Restored 2"]);
    laptop.start().await;
    phone.settle(Durability::Committed).await;
    assert_eq!(phone.get("notes/0").await.unwrap(), json!({ "new": true }));
    assert_eq!(laptop.hears("notes/1").await["was"], "notes/1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pruned_and_a_newly_linked_device_fetch_the_history_of_their_host() {
    let world = World::new();
    let (mut laptop, phone, mut cloud) = hosted(&world).await;
    write_and_delete(&laptop, "notes/1").await;
    prune(&laptop).await;
    cloud.stop().await;
    prints(&laptop, "data fetch-history", 1, &["cannot fetch older history from cloud"]);
    link(&laptop, &phone, DeviceKind::Phone).await;
    cloud.start().await;
    for node in [&phone, &laptop] {
        node.meets("cloud").await;
        prints(node, "data ls --deleted", 0, &["none on this device", "data fetch-history"]);
        prints(node, "data history notes/1", 0, &["data fetch-history"]);
        prints(node, "data restore notes/1 checkpoint", 6, &["data fetch-history"]);
        prints(node, "data fetch-history", 0, &["has all history"]);
        assert_eq!(run(node, "data ls --deleted")["documents"][0]["fields"]["was"], "notes/1");
    }
    laptop.stop().await;
    std::fs::remove_dir_all(folder::store(&laptop.dir).join("index")).unwrap();
    laptop.start().await;
    prints(&laptop, "data undelete notes --no-fetch --wait confirmed", 0, &["Restored 1"]);
    agree(&[&laptop, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovered_device_restores_what_its_host_has_and_names_the_rest() {
    let world = World::new();
    let (laptop, fresh, cloud) = hosted(&world).await;
    // A host that is short of quota deletes forgotten history at once.
    crate::quota::limit(&cloud, 1 << 20).await;
    laptop.set("gone/1", json!({ "text": "x".repeat(600_000) })).await;
    run(&laptop, "data delete gone/1");
    forget(&laptop).await;
    let is_pruned = |it: &Json| it["tenants"][0]["bytes"].as_u64().unwrap() < 300_000;
    eventually(&cloud, "admin tenant list", is_pruned).await;
    prints(&laptop, "data undelete gone", 9, &["gone/1: its history was deleted permanently"]);
    let (path, picture) = import(&world, &laptop, "photos", 8192).await;
    run(&laptop, &format!("data delete {path}"));
    prune(&laptop).await;
    restore(laptop, &cloud, &fresh).await;
    let parts = ["Restored 1 document. 1 cannot be restored.\n", "cannot restore gone/1"];
    prints(&fresh, "data undelete --since 1h --wait confirmed", 9, &parts);
    assert_attachment(&fresh, &path, &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_is_fetched_after_a_recovery_that_replaced_the_voters() {
    let world = World::new();
    let (laptop, mut desk, cloud) = crate::support::three_that_order(&world).await;
    write_and_delete(&laptop, "notes/1").await;
    prune(&laptop).await;
    prints(&laptop, "data fetch-history", 0, &["has all history"]);
    desk.stop().await;
    laptop.commit("notes/2", json!({})).await;
    let fresh = empty(&world, "fresh").await;
    restore(laptop, &cloud, &fresh).await;
    prints(&fresh, "data undelete notes --no-fetch", 9, &["data fetch-history"]);
    prints(&fresh, "data undelete notes", 0, &["Restored 1"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bound_documents_are_restored_in_their_pruned_space() {
    let world = World::new();
    let ((ana, _, _cloud), ben) = tokio::join!(hosted(&world), person(&world, "Ben"));
    run(&ana, "space create Trip");
    admit(&ana, &ben);
    run(&ana, "data set mine/1 v=old");
    run(&ana, "space bind Trip mine");
    run(&ana, "data set shared/1 v=1 --space Trip");
    run(&ana, "data delete shared/1 --space Trip");
    write_and_delete(&ana, "mine/1").await;
    write_and_delete(&ana, "private/1").await;
    assert_eq!(run(&ana, "data ls --deleted")["found"], 2);
    run(&ana, "snapshot create --space Trip");
    eventually(&ana, "snapshot prune --space Trip", |it| it["needed"].is_null()).await;
    prints(&ana, "data ls --deleted --space Trip", 0, &["data fetch-history --space Trip"]);

    prints(&ana, "data undelete --since 1h", 0, &["Restored 2 documents.", "add --space Trip"]);
    let is_current = |it: &Json| it["document"]["fields"] == json!({ "was": "mine/1" });
    eventually(&ben, "data get mine/1 --space Trip", is_current).await;
    prints(&ben, "data undelete --since 1h --space Trip", 0, &["Restored 1 document."]);
    eventually(&ana, "data get shared/1 --space Trip", |_| true).await;
}
