//! An identity about which much was decided links devices like any other.

use crate::recover::back_up;
use crate::support::folder::store;
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, export, household, is_long, laptop_and_phone, link,
    until,
};
use rhizome_api::device::LostRequest;
use rhizome_api::recovery::RestoreRequest;
use rhizome_api::{DeviceKind, DeviceLost, InviteCreate, RecoveryRestore};
use rhizome_block::peek_kind;
use rhizome_cluster::{Entry, EntryBody};
use rhizome_identity::link::ADMISSION_BYTES_MAX;
use rhizome_identity::{
    ADOPT_KEYS_BYTES_MAX, Adopt, Author, CHAIN_MAX, ControlBody, ControlLog, ControlRecord,
    ControlState, Device, DeviceKeys, Dormant, Genesis, KeyFile, RecoveryKit,
};
use rhizome_net::FRAME_BYTES_MAX;
use rhizome_replica::{Founding, found};
use rhizome_store::{Section, SegmentsConfig, Store, StoreFolder};
use serde_json::json;
use std::sync::Arc;

/// Has the first device of an identity decide things until its control log is so high.
pub async fn decide(
    node: &mut Node,
    height: fn(u64) -> u64,
    body: fn(&ControlState) -> ControlBody,
) {
    node.stop().await;
    let home = store(&node.dir).parent().unwrap().to_owned();
    let read = |name: &str| std::fs::read(home.join(name)).unwrap();
    let keys = KeyFile::from_bytes(&read("keys")).unwrap().0.device;
    let mut control = ControlLog::new(Genesis::from_bytes(&read("genesis")).unwrap());
    let folder = StoreFolder::open(&store(&node.dir)).unwrap();
    let disk = Arc::new(folder.segments_disk().unwrap());
    let opened = Store::open(disk, SegmentsConfig::default(), None, &mut |_, _, bytes| {
        if peek_kind(bytes) == Some("control") {
            // Two devices may have decided at once; then the order says which record stands.
            let _ = control.insert(ControlRecord::from_bytes(bytes).unwrap());
        } else if let Ok(Entry { body: EntryBody::Control { record }, .. }) = Entry::read(bytes) {
            let _ = control.commit(record);
        }
    });
    let segments = opened.unwrap().0;
    let (author, now) = (Author::Device(keys.device_id()), control.state().height());
    let mut records = Vec::new();
    for _ in now..height(now) {
        let record = control.draft(author, 0, None, body(control.state())).sign(&keys.signing);
        records.push((record.cid(), record.to_bytes()));
        control.insert(record).unwrap();
    }
    let sections: Vec<_> =
        records.iter().map(|(cid, bytes)| Section { cid: *cid, bytes }).collect();
    segments.append_durable(&sections).unwrap();
    drop((segments, folder));
    node.start().await;
}

/// A small record: the phone is away, or back.
pub fn comes_and_goes(state: &ControlState) -> ControlBody {
    let is_phone =
        |one: &Device| one.certificate.body().kind == rhizome_identity::DeviceKind::Phone;
    let (device, phone) = state.devices().find(|(_, one)| is_phone(one)).unwrap();
    ControlBody::Dormant(Dormant { device, dormant: !phone.dormant })
}

/// A large one, of which some dozens fill an admission: an empty identity is adopted.
fn adopts(state: &ControlState) -> ControlBody {
    let dice = state.height().to_le_bytes().repeat(8);
    let entropy = *dice.first_chunk().unwrap();
    let founding = Founding {
        kit: &RecoveryKit::from_entropy(entropy),
        keys: &DeviceKeys::from_bytes(dice.first_chunk().unwrap()),
        kind: rhizome_identity::DeviceKind::Laptop,
        name: "earlier",
        entropy,
        now_ms: 0,
    };
    let genesis = found(&founding).unwrap().to_bytes().into();
    let keys = vec![0; ADOPT_KEYS_BYTES_MAX].into();
    ControlBody::Adopt(Adopt { genesis, records: Vec::new(), heads: Vec::new(), keys })
}

/// Waits until everything has its place. Thousands of control records take minutes.
async fn catches_up(node: &Node) {
    let look = || async {
        let order = node.status().await.order;
        if order.committed_all { Ok(()) } else { Err(format!("{order:?}")) }
    };
    until("everything has its place", if is_long() { 10 * PATIENCE } else { PATIENCE }, look).await;
}

/// A laptop whose control log no admission holds, and a phone that is off and was removed last.
async fn after_years(world: &World) -> (Node, Node) {
    let (mut laptop, mut phone) = laptop_and_phone(world).await;
    phone.stop().await;
    if is_long() {
        decide(&mut laptop, |now| now + 8000, comes_and_goes).await;
        catches_up(&laptop).await;
    }
    let beyond = |now| now + (ADMISSION_BYTES_MAX / ADOPT_KEYS_BYTES_MAX) as u64;
    decide(&mut laptop, beyond, adopts).await;
    laptop.commit("notes/decided", json!({ "n": 1 })).await;
    let lost =
        LostRequest { device: "phone".into(), confirm: Some("phone".into()), ..Default::default() };
    assert!(laptop.ask::<DeviceLost>(&lost).await.done);
    (laptop, phone)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_was_removed_after_all_that_an_admission_holds_is_linked_again() {
    let world = World::new();
    let (laptop, mut phone) = after_years(&world).await;
    phone.start().await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    catches_up(&phone).await;
    phone.commit("notes/back", json!({ "n": 1 })).await;
    agree(&[&laptop, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn more_records_than_a_message_has_entries_are_ordered_at_once_and_reach_the_others() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    phone.stop().await;
    decide(&mut laptop, |now| now + 1100, comes_and_goes).await;
    laptop.commit("notes/decided", json!({ "n": 1 })).await;
    phone.start().await;
    agree(&[&laptop, &phone]).await;
}

/// No device that the first records name can be reached.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_came_after_all_that_an_admission_holds_links_another() {
    let world = World::new();
    let (mut laptop, _phone) = after_years(&world).await;
    let (mut desk, mut tablet) = (world.node("desk").await, world.node("tablet").await);
    desk.start().await;
    tablet.start().await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    catches_up(&desk).await;
    laptop.stop().await;
    link(&desk, &tablet, DeviceKind::Phone).await;
    catches_up(&tablet).await;
    tablet.hears("notes/decided").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_control_log_larger_than_a_frame_is_hosted_restored_and_linked() {
    let world = World::new();
    let (mut laptop, mut phone, cloud) = household(&world).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.stop().await;
    if is_long() {
        decide(&mut laptop, |now| now + CHAIN_MAX as u64 + 500, comes_and_goes).await;
        catches_up(&laptop).await;
    }
    decide(&mut laptop, |now| now + (FRAME_BYTES_MAX / ADOPT_KEYS_BYTES_MAX) as u64, adopts).await;
    add_peer(&laptop, &cloud).await;
    catches_up(&laptop).await;
    laptop.commit("notes/kept", json!({ "n": 1 })).await;
    crate::quota::has_all_changes(&laptop, "cloud").await;
    let (words, file) = back_up(&world, &laptop).await;
    let expected = export(&laptop).await.0;
    laptop.kill();

    let retire = vec!["laptop".to_owned()];
    let request = RestoreRequest { words, retire, ..RestoreRequest::default() };
    let peer = Some(cloud.ask::<InviteCreate>(&Default::default()).await.url);
    let from_host = RestoreRequest { peer, ..request.clone() };
    let from_file = RestoreRequest { file: Some(file), offline: true, ..request };
    for (name, request) in [("from-file", from_file), ("from-host", from_host)] {
        let mut restored = world.node(name).await;
        restored.start().await;
        restored.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
        assert_eq!(export(&restored).await.0, expected, "{name}");
        if request.peer.is_some() {
            let mut tablet = world.node("tablet").await;
            tablet.start().await;
            link(&restored, &tablet, DeviceKind::Phone).await;
            tablet.hears("notes/kept").await;
        }
    }
}
