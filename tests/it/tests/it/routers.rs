//! Devices behind different routers reach only the cloud peer, and lack nothing for that.

use crate::quota::limit;
use crate::support::folder::{contains, searchable};
use crate::support::{Node, PATIENCE, World, add_peer, household, link, three_that_order, until};
use rhizome_api::cluster::ReformRequest;
use rhizome_api::data::GetRequest;
use rhizome_api::device::Device;
use rhizome_api::{ClusterReform, DataGet, DeviceKind, ReadLevel};
use serde_json::{Value as Json, json};

/// From now on these reach whom they dial, and are reached by nobody.
async fn hide(nodes: &mut [&mut Node]) {
    for node in nodes.iter_mut() {
        node.stop().await;
        node.cable.cut();
    }
    for node in nodes {
        node.start().await;
    }
}

async fn latest(node: &Node, path: &str) -> Result<Json, String> {
    let (path, level) = (path.to_owned(), ReadLevel::Latest);
    let request = GetRequest { path, level, ..GetRequest::default() };
    let answer = node.client.ask::<DataGet>(&request).await;
    answer.map(|answer| answer.document.fields).map_err(|error| error.id)
}

async fn device(node: &Node, name: &str) -> Device {
    node.devices().await.into_iter().find(|one| one.name == name).unwrap()
}

/// A home server that decides, a phone that meets it only at the cloud peer, and that.
async fn on_the_way(world: &World) -> (Node, Node, Node) {
    let (mut home, mut phone) = (world.node("home").await, world.node("phone").await);
    let mut cloud = world.host("cloud").await;
    for node in [&mut home, &mut phone, &mut cloud] {
        node.start().await;
    }
    home.create("Ana", DeviceKind::HomeServer).await;
    add_peer(&home, &cloud).await;
    link(&home, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    phone.ordered_by(&["home"]).await;
    hide(&mut [&mut home, &mut phone]).await;
    (home, phone, cloud)
}

/// Waits until nobody says any more that it reaches a device.
async fn misses(node: &Node, name: &str) {
    let is_missed = || async {
        let seen = device(node, name).await;
        let is_gone = seen.heard_of.as_ref().is_none_or(|word| !word.connected);
        if is_gone { Ok(()) } else { Err(format!("{seen:?}")) }
    };
    until("the cloud peer names it no more", PATIENCE, is_missed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_on_its_way_asks_the_home_server_through_the_cloud_peer() {
    let world = World::new();
    let (mut home, phone, _cloud) = on_the_way(&world).await;
    home.commit("notes/a", json!({ "n": 1 })).await;
    let read = until("it reads the newest", PATIENCE, || latest(&phone, "notes/a")).await;
    assert_eq!(read, json!({ "n": 1 }));
    let seen = device(&phone, "home").await;
    let word = seen.heard_of.as_ref().map(|word| (word.by.as_str(), word.connected));
    assert_eq!((seen.connected, word), (false, Some(("cloud", true))), "{seen:?}");
    let reform = ReformRequest { confirm: Some("phone".to_owned()), ..ReformRequest::default() };
    let refusal = phone.client.ask::<ClusterReform>(&reform).await.unwrap_err();
    assert!(refusal.message.contains("quorum of voters is reachable"), "{refusal:?}");

    home.stop().await;
    misses(&phone, "home").await;
    assert_eq!(latest(&phone, "notes/a").await.unwrap_err(), "RZ-0113");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_is_reached_through_the_cloud_peer_is_not_called_behind() {
    let world = World::new();
    let (laptop, mut phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    // The laptop runs on, and remembers what the phone held.
    phone.stop().await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    phone.start().await;
    phone.commit("notes/a", json!({ "n": 1 })).await;
    laptop.hears("notes/a").await;
    let is_relayed = || async {
        let seen = device(&laptop, "phone").await;
        let is_relayed = seen.heard_of.as_ref().is_some_and(|word| word.connected);
        if is_relayed { Ok(seen) } else { Err(format!("{seen:?}")) }
    };
    assert_eq!(until("the cloud peer names it", PATIENCE, is_relayed).await.behind, None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_host_is_no_way_to_the_home_server() {
    let world = World::new();
    let (home, phone, cloud) = on_the_way(&world).await;
    limit(&cloud, 1 << 20).await;
    home.commit("notes/a", json!({ "n": 1 })).await;
    until("it reads the newest", PATIENCE, || latest(&phone, "notes/a")).await;
    for n in 0..20 {
        home.set(&format!("notes/{n}"), json!({ "text": "x".repeat(100_000) })).await;
    }
    misses(&phone, "home").await;
    assert_eq!(latest(&phone, "notes/a").await.unwrap_err(), "RZ-0113");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_that_meet_only_at_a_host_without_a_vote_are_told_what_helps() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = three_that_order(&world).await;
    let mut second = world.host("second").await;
    second.start().await;
    add_peer(&laptop, &second).await;
    desk.meets("cloud-2").await;
    cloud.stop().await;
    hide(&mut [&mut laptop, &mut desk]).await;
    laptop.set("notes/a", json!({ "n": 1 })).await;
    let is_told = || async {
        let waiting = laptop.status().await.order.waiting;
        let told = waiting.iter().find(|one| one.for_whom == "desk");
        let told = told.filter(|one| one.action.contains("cloud-2, which is not a voter"));
        told.map(|one| one.since_ms).ok_or(format!("{waiting:?}"))
    };
    let since_ms = until("it is told", PATIENCE, is_told).await;
    assert_eq!(is_told().await, Ok(since_ms), "it does not wait since now");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_remembers_whom_the_cloud_peer_reached() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    hide(&mut [&mut laptop, &mut phone]).await;
    let is_told = || async {
        let seen = device(&laptop, "phone").await;
        if seen.heard_of.is_some() { Ok(()) } else { Err(format!("{seen:?}")) }
    };
    until("the laptop is told of the phone", PATIENCE, is_told).await;

    cloud.stop().await;
    let is_noted = || async {
        let seen = device(&laptop, "phone").await;
        let word = seen.heard_of.clone().filter(|word| !word.connected);
        word.map(|word| (word, seen.last_heard_ms)).ok_or(format!("{seen:?}"))
    };
    let (word, heard_ms) = until("it is written down", PATIENCE, is_noted).await;
    assert_eq!(word.by, "cloud");
    assert!(Some(word.at_ms) > heard_ms, "nobody's word counts as having heard it: {word:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_on_its_way_hears_of_another_host_through_one_that_cannot_read_it() {
    let world = World::new();
    let (mut home, mut phone, mut cloud) = on_the_way(&world).await;
    let (mut tablet, mut second) = (world.node("tablet").await, world.host("second").await);
    tablet.start().await;
    home.cable.mend();
    link(&home, &tablet, DeviceKind::Phone).await;
    tablet.meets("cloud").await;
    tablet.stop().await;
    hide(&mut [&mut home, &mut phone]).await;

    second.start().await;
    phone.meets("cloud").await;
    let address = add_peer(&home, &second).await.peer.addresses.remove(0);
    phone.meets("cloud-2").await;

    // Nobody who knows it is there when the tablet comes back, and the host was restarted.
    for node in [&mut home, &mut phone, &mut cloud] {
        node.stop().await;
    }
    assert!(!searchable(&cloud.dir).values().any(|bytes| contains(bytes, address.as_bytes())));
    cloud.start().await;
    tablet.start().await;
    tablet.meets("cloud-2").await;

    // It moves, and is added again by one of them.
    let mut moved = world.host("moved").await;
    moved.place(&second.dir);
    second.stop().await;
    hide(&mut [&mut tablet]).await;
    moved.start().await;
    home.start().await;
    add_peer(&home, &moved).await;
    tablet.meets("cloud-2").await;
}
