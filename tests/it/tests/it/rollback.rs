//! Recovery after a host or a device is restored from a disk image.

use crate::support::folder::{files, put_back};
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, household, laptop_and_phone, link, three_that_order,
    until,
};
use rhizome_api::cluster::ReformRequest;
use rhizome_api::{ClusterReform, DeviceKind, Durability};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_step_that_status_names_recovers_from_a_rolled_back_sole_voter_host() {
    let world = World::new();
    let (laptop, phone, cloud) = household(&world).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    add_peer(&laptop, &cloud).await;
    phone.ordered_by(&["cloud"]).await;
    stale_device_writes_first(phone, laptop, cloud).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_step_that_status_names_recovers_from_a_rolled_back_host_among_three_voters() {
    let world = World::new();
    let (laptop, desk, cloud) = three_that_order(&world).await;
    stale_device_writes_first(desk, laptop, cloud).await;
}

async fn stale_device_writes_first(mut stale: Node, mut recent: Node, mut cloud: Node) {
    stale.meets("cloud").await;
    stale.commit("notes/before", json!({})).await;
    agree(&[&stale, &recent]).await;
    stale.stop().await;
    cloud.stop().await;
    let image = files(&cloud.dir);
    cloud.start().await;
    recent.commit("notes/recent", json!({})).await;
    recent.stop().await;
    cloud.stop().await;
    put_back(&cloud, &image);
    cloud.start().await;
    stale.start().await;
    stale.commit("notes/stale", json!({})).await;
    recent.start().await;

    let is_guided = async || {
        let state = recent.status().await.state;
        let is_named = state.action.as_deref() == Some("rhizome cluster reform");
        is_named.then_some(()).ok_or_else(|| format!("{state:?}"))
    };
    until("status names the step", PATIENCE, is_guided).await;
    let request = ReformRequest { confirm: Some(recent.name.clone()), ..Default::default() };
    recent.ask::<ClusterReform>(&request).await;
    stale.hears("notes/recent").await;
    recent.hears("notes/stale").await;
    for node in [&stale, &recent] {
        node.commit(&format!("after/{}", node.name), json!({})).await;
    }
    agree(&[&stale, &recent]).await;
    for node in [&stale, &recent] {
        let reason = node.status().await.state.reason.unwrap_or_default();
        assert!(!reason.contains("conflicting"), "{reason}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_that_only_a_peer_kept_after_a_rollback_are_quarantined() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    let mut tablet = world.node("tablet").await;
    tablet.start().await;
    link(&phone, &tablet, DeviceKind::Phone).await;
    phone.commit("notes/before", json!({})).await;
    agree(&[&laptop, &phone, &tablet]).await;
    laptop.stop().await;
    phone.stop().await;
    let image = files(&phone.dir);
    phone.start().await;
    phone.set("notes/both", json!({ "n": "older" })).await;
    phone.set("notes/lost", json!({})).await;
    tablet.hears("notes/lost").await;
    tablet.stop().await;
    phone.stop().await;

    put_back(&phone, &image);
    laptop.start().await;
    phone.start().await;
    phone.commit("notes/both", json!({ "n": "newer" })).await;
    tablet.start().await;
    laptop.accepts(2).await;
    for node in [&laptop, &phone, &tablet] {
        node.hears("notes/lost").await;
        node.settle(Durability::Committed).await;
    }
    agree(&[&laptop, &phone, &tablet]).await;
    assert_eq!(tablet.get("notes/both").await.unwrap()["n"], "newer");
    assert_eq!(tablet.status().await.quarantine.waiting, 0);
}
