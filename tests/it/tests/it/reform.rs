//! The only device that orders is wiped: the laptop goes on, the phone follows, and a device that
//! had gone further comes back late and loses nothing.

use crate::support::{
    Node, PATIENCE, World, add_peer, add_peer_unsettled, agree, household, link, until,
};
use rhizome_api::cluster::ReformRequest;
use rhizome_api::device::{AwayRequest, KeepRequest, LostRequest};
use rhizome_api::recovery::TestRequest;
use rhizome_api::status::StateWord;
use rhizome_api::{
    ClusterReform, DeviceAway, DeviceKeep, DeviceKind, DeviceLost, Durability, Empty, Problem,
    RecoveryKit, RecoveryTest, Secret, SnapshotCreate, SnapshotList,
};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_order_goes_on_after_its_only_voter_is_lost_for_good() {
    let world = World::new();
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    let (mut old, mut cloud) = (world.node("old").await, world.host("cloud").await);
    for node in [&mut laptop, &mut phone, &mut old, &mut cloud] {
        node.start().await;
    }
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    link(&laptop, &old, DeviceKind::Phone).await;
    add_peer(&laptop, &cloud).await;
    for node in [&laptop, &phone, &old] {
        node.ordered_by(&["cloud"]).await;
        node.meets("cloud").await;
    }
    laptop.commit("notes/all", json!({ "n": 1 })).await;
    old.hears("notes/all").await;
    old.settle(Durability::Committed).await;

    // The old phone goes further along the order than the others ever hear.
    laptop.kill();
    phone.kill();
    old.commit("notes/ahead", json!({ "n": 2 })).await;
    old.kill();
    cloud.kill();
    std::fs::remove_dir_all(&cloud.dir).unwrap();
    laptop.start().await;
    phone.start().await;
    laptop.meets("phone").await;
    phone.set("notes/waits", json!({ "n": 3 })).await;
    laptop.hears("notes/waits").await;
    let status = laptop.status().await;
    assert_eq!(status.state.is, StateWord::OrderPending, "{:?}", status.state);
    let asked = status.order.waiting.iter().any(|one| one.action.contains("cluster reform"));
    assert!(asked, "{:?}", status.order.waiting);

    reform(&laptop).await;
    laptop.commit("notes/after", json!({ "n": 4 })).await;
    phone.commit("notes/phone", json!({ "n": 5 })).await;
    phone.ordered_by(&["laptop"]).await;
    agree(&[&laptop, &phone]).await;

    // Late, the old phone follows, and what it knew comes with it.
    old.start().await;
    laptop.hears("notes/ahead").await;
    old.commit("notes/late", json!({ "n": 6 })).await;
    for node in [&laptop, &phone, &old] {
        node.hears("notes/late").await;
        node.settle(Durability::Committed).await;
    }
    agree(&[&laptop, &phone, &old]).await;
    let again = ReformRequest { confirm: Some("laptop".to_owned()), ..ReformRequest::default() };
    let refused = laptop.client.ask::<ClusterReform>(&again).await.unwrap_err();
    assert_eq!(refused.id, Problem::PRECONDITION.id, "{refused:?}");
    for mut node in [laptop, phone, old] {
        node.stop().await;
    }
}

/// Shows the plan, refuses another name, and does it.
async fn reform(laptop: &Node) {
    let plan = ReformRequest { dry_run: true, ..ReformRequest::default() };
    let planned = laptop.ask::<ClusterReform>(&plan).await;
    assert_eq!((planned.voter.name.as_str(), planned.done), ("laptop", false));
    assert_eq!(planned.unreachable, ["cloud"]);
    let wrong = ReformRequest { confirm: Some("cloud".to_owned()), ..ReformRequest::default() };
    let refused = laptop.client.ask::<ClusterReform>(&wrong).await.unwrap_err();
    assert_eq!(refused.id, Problem::NAME_DIFFERS.id);
    let request = ReformRequest {
        revoke: vec!["cloud".to_owned()],
        confirm: Some("laptop".to_owned()),
        ..ReformRequest::default()
    };
    let done = laptop.ask::<ClusterReform>(&request).await;
    assert!(done.done && done.committed, "{done:?}");
}

/// A laptop, its cloud peer, a phone that was switched off before the laptop's last change, and the
/// words.
async fn with_a_phone_that_slept(world: &World) -> (Node, Node, Node, Secret) {
    let (laptop, mut phone, cloud) = household(world).await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    laptop.commit("notes/first", json!({})).await;
    phone.hears("notes/first").await;
    phone.ordered_by(&["cloud"]).await;
    phone.stop().await;
    laptop.commit("notes/late", json!({})).await;
    (laptop, phone, cloud, words)
}

fn by_the_phone(words: &Secret) -> ReformRequest {
    let (confirm, words) = (Some("phone".to_owned()), Some(words.clone()));
    ReformRequest { confirm, words, ..ReformRequest::default() }
}

async fn prune_without_the_phone(laptop: &Node) {
    laptop.ask::<DeviceAway>(&AwayRequest { device: "phone".to_owned(), back: false }).await;
    laptop.settle(Durability::Committed).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.prune(false).await;
}

/// Waits until status advises a restore, and no reform.
async fn hears_of_more(phone: &Node) {
    let look = || async {
        let state = phone.status().await.state;
        let is_so = state.action.as_ref().is_some_and(|told| told.contains("recovery restore"));
        if is_so { Ok(()) } else { Err(format!("{state:?}")) }
    };
    until("the phone hears that the host knows more", PATIENCE, look).await;
}

async fn is_told(node: &Node, reason: &str) {
    let look = || async {
        let state = node.status().await.state;
        let is_so = state.reason.as_ref().is_some_and(|told| told.starts_with(reason));
        if is_so { Ok(()) } else { Err(format!("{state:?}")) }
    };
    until(reason, PATIENCE, look).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_cannot_follow_a_reform_is_named_and_gets_no_vote() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud, words) = with_a_phone_that_slept(&world).await;
    prune_without_the_phone(&laptop).await;
    tokio::join!(laptop.stop(), cloud.stop());
    phone.start().await;
    let request = ReformRequest { revoke: vec!["cloud".to_owned()], ..by_the_phone(&words) };
    phone.ask::<ClusterReform>(&request).await;

    laptop.start().await;
    is_told(&phone, "laptop has not followed the reform").await;
    is_told(&laptop, "cannot sync: a restore or reform rolled the identity back").await;
    phone.commit("notes/after", json!({})).await;
    assert_eq!(phone.status().await.order.voters, ["phone"]);

    laptop.stop().await;
    let is_gone = || async {
        let devices = phone.devices().await;
        let laptop = devices.into_iter().find(|one| one.name == "laptop").unwrap();
        if laptop.connected { Err(format!("{laptop:?}")) } else { Ok(laptop) }
    };
    assert!(!until("the laptop is gone", PATIENCE, is_gone).await.holds_all);
    is_told(&phone, "laptop has not followed the reform").await;
}

async fn with_a_host_without_history(world: &World) -> (Node, Node, Node, Secret) {
    let (laptop, phone, mut cloud, words) = with_a_phone_that_slept(world).await;
    prune_without_the_phone(&laptop).await;
    // Another host takes the place of the first, and begins at the checkpoint.
    let (device, confirm) = ("cloud".to_owned(), Some("cloud".to_owned()));
    let lost = LostRequest { device, confirm, ..LostRequest::default() };
    laptop.ask::<DeviceLost>(&lost).await;
    laptop.ordered_by(&["laptop"]).await;
    cloud.stop().await;
    let mut other = world.host("other").await;
    other.start().await;
    add_peer(&laptop, &other).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.settle(Durability::Pinned).await;
    (laptop, phone, other, words)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_away_phone_catches_up_from_a_new_hosts_checkpoint() {
    let world = World::new();
    let (mut laptop, mut phone, other, words) = with_a_host_without_history(&world).await;
    laptop.stop().await;
    phone.start().await;
    add_peer(&phone, &other).await;
    phone.hears("notes/late").await;
    phone.commit("notes/back", json!({})).await;
    let test = phone.stream::<RecoveryTest>(&TestRequest { words: Some(words), pin: None }).await;
    test.finish(|_| {}).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reform_that_a_cloud_peer_could_not_follow_is_refused_and_never_called_safe() {
    let world = World::new();
    let (mut laptop, mut phone, other, words) = with_a_host_without_history(&world).await;
    // A host does not hand out the checkpoint of a removed device.
    let mut desk = world.node("desk").await;
    desk.start().await;
    link(&laptop, &desk, DeviceKind::Phone).await;
    agree(&[&laptop, &desk]).await;
    laptop.stop().await;
    let (device, confirm) = ("laptop".to_owned(), Some("laptop".to_owned()));
    let lost = LostRequest { device, confirm, words: Some(words.clone()), ..Default::default() };
    desk.ask::<DeviceLost>(&lost).await;
    desk.settle(Durability::Committed).await;
    desk.stop().await;

    // The phone has not heard of this one.
    phone.start().await;
    add_peer_unsettled(&phone, &other).await;
    hears_of_more(&phone).await;
    let refused = phone.client.ask::<ClusterReform>(&by_the_phone(&words)).await.unwrap_err();
    assert_eq!(
        refused.message,
        "cannot reform: cloud has confirmed changes that this device is missing"
    );
    phone.ask::<ClusterReform>(&ReformRequest { anyway: true, ..by_the_phone(&words) }).await;
    is_told(&phone, "cloud has not followed the reform").await;
    let test = phone.stream::<RecoveryTest>(&TestRequest { words: Some(words), pin: None }).await;
    assert_eq!(test.finish(|_| {}).await.unwrap_err().id, Problem::PRECONDITION.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_that_a_reform_made_void_counts_for_nothing() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud, words) = with_a_phone_that_slept(&world).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    tokio::join!(laptop.stop(), cloud.stop());
    phone.start().await;
    phone.ask::<ClusterReform>(&by_the_phone(&words)).await;

    laptop.start().await;
    phone.hears("notes/late").await;
    agree(&[&laptop, &phone]).await;
    assert_eq!(laptop.ask::<SnapshotList>(&Empty {}).await.snapshots, []);
    assert_eq!(laptop.status().await.durability.pinned, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_that_a_reform_went_back_on_wants_attention_until_the_person_decides() {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = household(&world).await;
    let mut old = world.node("old").await;
    old.start().await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    link(&laptop, &old, DeviceKind::Phone).await;
    laptop.commit("notes/all", json!({})).await;
    agree(&[&laptop, &phone, &old]).await;
    let words = Some(laptop.ask::<RecoveryKit>(&Empty {}).await.words);
    phone.stop().await;
    old.stop().await;
    let (device, confirm) = ("old".to_owned(), Some("old".to_owned()));
    laptop.ask::<DeviceLost>(&LostRequest { device, confirm, ..LostRequest::default() }).await;
    laptop.settle(Durability::Committed).await;
    laptop.stop().await;
    cloud.stop().await;

    phone.start().await;
    let (revoke, confirm) = (vec!["laptop".to_owned()], Some("phone".to_owned()));
    let reform = ReformRequest { revoke, confirm, words, ..ReformRequest::default() };
    phone.ask::<ClusterReform>(&reform).await;
    cloud.start().await;
    let is_told = async || {
        let state = phone.status().await.state;
        let is_told = state.action.as_ref().is_some_and(|it| it.contains("device keep old"));
        is_told.then_some(()).ok_or_else(|| format!("{state:?}"))
    };
    until("it is told that the old phone is back", PATIENCE, is_told).await;
    phone.ask::<DeviceKeep>(&KeepRequest { device: "old".to_owned() }).await;
    assert!(is_told().await.is_err());
}
