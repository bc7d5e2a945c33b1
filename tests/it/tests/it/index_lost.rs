//! The index can be made anew from the segments: losing it loses nothing.

use crate::support::folder::{files, lay_out, store};
use crate::support::{Node, World, add_peer, agree, export, laptop_and_phone, link};
use rhizome_api::data::{GetRequest, HashAnswer, HistoryAnswer, HistoryRequest};
use rhizome_api::status::DoctorRequest;
use rhizome_api::{AlarmList, DataGet, DataHistory, DeviceKind, Doctor, Durability, Empty};
use serde_json::json;

/// Everything a person could notice.
#[derive(Debug, PartialEq)]
struct ChainPosition {
    hash: HashAnswer,
    export: String,
    conflicts: u64,
    history: HistoryAnswer,
}

async fn look(node: &Node) -> ChainPosition {
    let path = "notes/shared".to_owned();
    let request = GetRequest { path: path.clone(), ..GetRequest::default() };
    let document = node.ask::<DataGet>(&request).await.document;
    let request = HistoryRequest { path, ..HistoryRequest::default() };
    ChainPosition {
        hash: node.hash().await.unwrap(),
        export: export(node).await.1.hash,
        conflicts: document.conflicts,
        history: node.ask::<DataHistory>(&request).await,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_that_is_lost_is_made_anew_and_nothing_is_missing() {
    let world = World::new();
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    laptop.start().await;
    phone.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop.set("notes/shared", json!({ "title": "first" })).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.hears("notes/shared").await;
    for n in 0..30 {
        laptop.set(&format!("notes/{n}"), json!({ "n": n, "more": { "deep": [n, "x"] } })).await;
    }
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    laptop.set("notes/shared", json!({ "title": "on the laptop" })).await;
    phone.set("notes/shared", json!({ "title": "on the phone" })).await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.mend());
    laptop.settle(Durability::Committed).await;
    phone.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    phone.stop().await;

    let before = look(&laptop).await;
    assert_eq!(before.conflicts, 1, "{before:#?}");
    laptop.stop().await;
    std::fs::remove_dir_all(store(&laptop.dir).join("index")).unwrap();
    laptop.start().await;
    assert_eq!(look(&laptop).await, before, "after the index was removed");

    let planted = store(&laptop.dir).join("index/planted");
    std::fs::write(&planted, "").unwrap();
    let answer = laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await;
    assert!(answer.rebuilt && !planted.exists(), "{answer:?}");
    assert_eq!(look(&laptop).await, before, "after it was made anew");

    // It is a whole replica still: it writes, and the others hear of it.
    phone.start().await;
    laptop.set("notes/after", json!({ "n": 1 })).await;
    phone.hears("notes/after").await;
    agree(&[&laptop, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_doubts_its_disk_does_so_with_a_new_index_too() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.stop().await;
    let segments = store(&laptop.dir).join("segments");
    let older = files(&segments);
    laptop.start().await;
    laptop.commit("notes/forgotten", json!({})).await;
    phone.hears("notes/forgotten").await;
    phone.stop().await;
    laptop.stop().await;
    std::fs::remove_dir_all(store(&laptop.dir).join("index")).unwrap();
    lay_out(&segments, &older);

    laptop.start().await;
    laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await;
    laptop.set("notes/alone", json!({})).await;
    phone.start().await;
    laptop.hears("notes/forgotten").await;
    laptop.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    let alarms = phone.ask::<AlarmList>(&Empty {}).await.alarms;
    assert!(alarms.is_empty(), "it signed a place twice: {alarms:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_of_another_identity_is_made_anew() {
    let world = World::new();
    let (mut ana, mut ben) = (world.node("ana").await, world.node("ben").await);
    for (node, name) in [(&mut ana, "Ana"), (&mut ben, "Ben")] {
        node.start().await;
        node.create(name, DeviceKind::Laptop).await;
        node.commit("notes/own", json!({ "by": name })).await;
        node.stop().await;
    }
    let index = |node: &Node| store(&node.dir).join("index");
    std::fs::remove_dir_all(index(&ana)).unwrap();
    std::fs::rename(index(&ben), index(&ana)).unwrap();
    ana.start().await;
    let request = GetRequest { path: "notes/own".to_owned(), ..GetRequest::default() };
    assert_eq!(json!(ana.ask::<DataGet>(&request).await.document.fields), json!({ "by": "Ana" }));
}

/// The index that all hosted identities share does not open any more.
fn damage_shared_index(cloud: &Node) {
    // A snapshot of the database, newer than all others.
    let snapshot = cloud.dir.join("hosting-index/snap.FFFFFFFFFFFFFFF0");
    std::fs::write(snapshot, [0x5a; 8192]).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_whose_index_is_damaged_makes_it_anew_and_serves() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    laptop.start().await;
    cloud.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    add_peer(&laptop, &cloud).await;
    laptop.set("notes/before", json!({ "n": 1 })).await;
    laptop.settle(Durability::Copied).await;
    cloud.kill();
    damage_shared_index(&cloud);
    cloud.start().await;
    laptop.set("notes/after", json!({ "n": 2 })).await;
    laptop.settle(Durability::Copied).await;
}
