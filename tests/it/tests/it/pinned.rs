//! What is in a checkpoint elsewhere stays so, whoever joins; what is written later is not.

use crate::support::{World, add_peer, household, link};
use rhizome_api::data::SettleRequest;
use rhizome_api::{DataSettle, DeviceKind, Durability, Empty, ErrorCode, SnapshotCreate};
use serde_json::json;
use std::cell::Cell;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_joins_makes_nothing_less_safe_and_a_new_note_waits_for_a_checkpoint() {
    let world = World::new();
    let (laptop, phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.set("notes/one", json!({ "n": 1 })).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    let kept = laptop.status().await;
    assert_eq!(kept.durability.pinned, 1, "{:?}", kept.durability);

    link(&laptop, &phone, DeviceKind::Phone).await;
    laptop.settle(Durability::Pinned).await;
    let later = laptop.status().await;
    assert!(later.order.applied > kept.order.applied, "the phone has its place in the order");
    assert_eq!(later.durability.pinned, 1, "{:?}", later.durability);

    laptop.commit("notes/two", json!({ "n": 2 })).await;
    let soon =
        SettleRequest { app: None, own: false, level: Durability::Pinned, timeout_ms: Some(100) };
    let refused = laptop.client.ask::<DataSettle>(&soon).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::DeadlineExceeded, "{refused:?}");
    assert_eq!(laptop.status().await.durability.pinned, 1);
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    assert_eq!(laptop.status().await.durability.pinned, 2);
}

/// A change is always on its way: one is written before the last has come back with its place.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_that_never_pauses_keeps_no_checkpoint_from_being_cut() {
    let world = World::new();
    let (laptop, _, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    [&laptop, &cloud].iter().for_each(|node| node.cable.delay(Duration::from_millis(100)));
    let written = Cell::new(0);
    let app = async {
        loop {
            laptop.set(&format!("notes/{}", written.get()), json!({})).await;
            written.set(written.get() + 1);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let person = async {
        laptop.hears("notes/3").await;
        laptop.settle(Durability::Copied).await;
        laptop.settle(Durability::Committed).await;
        let before = written.get();
        assert!(laptop.ask::<SnapshotCreate>(&Empty {}).await.snapshot.documents >= before);
        laptop.prune(false).await
    };
    tokio::select! { () = app => {}, _ = person => {} }
    laptop.settle(Durability::Committed).await;
    assert!(laptop.hash().await.unwrap().documents >= written.get());
}
