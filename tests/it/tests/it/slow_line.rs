//! A line that is long or narrow makes things slow, and nothing else.

use crate::support::{
    Node, PATIENCE, World, add_peer, household, is_long, laptop_and_phone, link, lone_laptop,
    random, rhizome, three_that_order, until,
};
use data_encoding::BASE64;
use rhizome_api::device::LostRequest;
use rhizome_api::import::ApplyRequest;
use rhizome_api::recovery::TestRequest;
use rhizome_api::status::StateWord;
use rhizome_api::{
    DeviceKind, DeviceLost, Durability, Empty, ImportApply, RecoveryKit, RecoveryTest,
    SnapshotCreate,
};
use serde_json::json;
use std::time::Duration;

/// What a phone gets far from the next mast.
const BYTES_PER_SECOND: u32 = 25_000;

/// Imports a note with a picture that takes the line so many seconds.
async fn import_picture(world: &World, laptop: &Node, seconds: u32) -> Vec<u8> {
    let notes = world.dir().join("notes");
    std::fs::create_dir(&notes).unwrap();
    let picture: Vec<u8> =
        (0..seconds).flat_map(|_| random::<{ BYTES_PER_SECOND as usize }>()).collect();
    std::fs::write(notes.join("note.md"), "![](picture.png)").unwrap();
    std::fs::write(notes.join("picture.png"), &picture).unwrap();
    let request = ApplyRequest { path: notes.display().to_string(), ..ApplyRequest::default() };
    laptop.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
    picture
}

/// A laptop that has just imported such a note. Its phone has the note, and the picture is on its
/// way.
async fn picture_under_way(world: &World, seconds: u32) -> (Node, Node, Vec<u8>) {
    let (laptop, phone) = laptop_and_phone(world).await;
    let cables = [&laptop.cable, &phone.cable];
    let carried = || -> u64 {
        cables.iter().map(|cable| cable.counts()).map(|it| it.up_bytes + it.down_bytes).sum()
    };
    cables.iter().for_each(|cable| cable.rate(BYTES_PER_SECOND));
    let before = carried();
    let picture = import_picture(world, &laptop, seconds).await;

    let has_begun = async || match (carried() - before, phone.status().await.storage.documents) {
        (50_000.., 1..) => Ok(()),
        (bytes, documents) => Err(format!("{bytes} bytes and {documents} documents came")),
    };
    until("the picture is on its way", PATIENCE, has_begun).await;
    (laptop, phone, picture)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_overtakes_an_attachment() {
    let world = World::new();
    let (laptop, phone, _) = picture_under_way(&world, 150).await;
    laptop.set("lists/shopping", json!({ "milk": 1 })).await;
    phone.hears("lists/shopping").await;
    assert_eq!(phone.status().await.storage.attachments_missing, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_leaves_room_for_votes_in_a_router_that_holds_seconds() {
    let world = World::new();
    let (laptop, mut desk, cloud) = three_that_order(&world).await;
    desk.stop().await;
    laptop.commit("lists/before", json!({})).await;
    cloud.cable.rate(2 * BYTES_PER_SECOND);
    cloud.cable.buffer(10_000);
    let before = cloud.cable.counts().up_bytes;
    import_picture(&world, &laptop, 300).await;
    let has_filled = async || match cloud.cable.counts().up_bytes - before {
        600_000.. => Ok(()),
        bytes => Err(format!("{bytes} bytes came")),
    };
    until("the router has had time to fill", PATIENCE, has_filled).await;
    laptop.commit("lists/shopping", json!({ "milk": 1 })).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_does_not_wait_behind_minutes_of_changes() {
    let world = World::new();
    let (laptop, mut phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.meets("cloud").await;
    laptop.ordered_by(&["cloud"]).await;
    phone.stop().await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    cloud.cable.rate(2 * BYTES_PER_SECOND);
    for n in 0..60 {
        let text = BASE64.encode(&random::<{ 3 * BYTES_PER_SECOND as usize }>());
        laptop.set(&format!("notes/{n}"), json!({ "text": text })).await;
    }
    let device = "phone".to_owned();
    let request = LostRequest { confirm: Some(device.clone()), device, ..LostRequest::default() };
    laptop.ask::<DeviceLost>(&request).await;
    phone.start().await;
    let is_told = async || match phone.status().await.state {
        state if state.reason.as_ref().is_some_and(|why| why.contains("removed")) => Ok(()),
        state => Err(format!("{state:?}")),
    };
    until("the cloud peer sends the phone away", PATIENCE, is_told).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_said_to_be_on_its_way_over_a_line_that_is_cut() {
    let world = World::new();
    let (laptop, phone) = laptop_and_phone(&world).await;
    laptop.meets("phone").await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    laptop.set("lists/shopping", json!({ "milk": 1 })).await;
    let is_missed = async || match laptop.status().await.state {
        state if state.is == StateWord::WaitingForDevice => Ok(()),
        state => Err(format!("{state:?}")),
    };
    // A silent link ends by itself after a minute.
    until("the phone is missed", PATIENCE * 2 / 3, is_missed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_is_waited_for_as_long_as_it_arrives() {
    let world = World::new();
    // Longer than a file is waited for of which nothing comes.
    let (_laptop, phone, picture) = picture_under_way(&world, 26).await;
    let to = world.dir().join("files");
    let mut files = rhizome(&phone.dir, &["data", "files", "--to", to.to_str().unwrap()]);
    let said = tokio::task::block_in_place(|| files.output().unwrap());
    assert!(said.status.success(), "{said:?}");
    assert!(std::fs::read(to.join("picture.png")).unwrap() == picture);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_is_waited_for_as_long_as_it_arrives() {
    let world = World::new();
    let (laptop, mut cloud) = (lone_laptop(&world).await, world.host("cloud").await);
    cloud.start().await;
    add_peer(&laptop, &cloud).await;
    // In the long run one answer takes longer than a host may be silent.
    for n in 0..if is_long() { 75 } else { 2 } {
        let text = BASE64.encode(&random::<{ BYTES_PER_SECOND as usize / 2 }>());
        laptop.commit(&format!("notes/{n}"), json!({ "text": text })).await;
    }
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    cloud.cable.rate(BYTES_PER_SECOND / 2);
    let request = TestRequest { words: Some(words), pin: None };
    laptop.stream::<RecoveryTest>(&request).await.finish(|_| {}).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_voters_confirm_across_an_ocean() {
    let world = World::new();
    let (laptop, desk, cloud) = three_that_order(&world).await;
    for node in [&laptop, &desk, &cloud] {
        node.cable.delay(Duration::from_millis(120));
    }
    for (n, node) in [&laptop, &desk].into_iter().enumerate() {
        node.commit(&format!("notes/{n}"), json!({ "n": n })).await;
    }
}
