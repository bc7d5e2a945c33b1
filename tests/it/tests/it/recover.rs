//! Every device is lost; the words and a host that never could read bring everything back.

use crate::support::folder::corrupt_largest_block;
use crate::support::{
    Dice, Node, PATIENCE, World, add_peer, add_peer_unsettled, agree, export, household, link,
    three_that_order, try_link, until,
};
use rhizome_api::admin::InviteRequest;
use rhizome_api::cluster::ReformRequest;
use rhizome_api::device::LostRequest;
use rhizome_api::peer::TestRequest;
use rhizome_api::quarantine::{AcceptRequest, ListRequest};
use rhizome_api::recovery::{
    KitAnswer, RestoreAnswer, RestoreEvent, RestoreRequest, TestRequest as RehearsalRequest,
};
use rhizome_api::snapshot::ExportRequest;
use rhizome_api::{
    ApiError, ClusterReform, DeviceKind, DeviceLost, Durability, Empty, InviteCreate, PeerTest,
    Problem, QuarantineAccept, QuarantineList, RecoveryKit, RecoveryRestore, RecoveryTest, Secret,
    SnapshotCreate, SnapshotExport, TenantList,
};
use serde_json::json;
use std::time::Duration;

/// How many documents are as large as they may be: more than a message of the host takes.
const LARGE: usize = 6;

/// Writes texts that cannot be made much shorter.
async fn fill(laptop: &Node) {
    let mut dice = Dice::new("recover");
    for n in 0..LARGE {
        let text = (0..1_000_000).map(|_| char::from(b'0' + dice.below(64) as u8));
        laptop.set(&format!("large/{n}"), json!({ "text": text.collect::<String>() })).await;
    }
}

/// A laptop and its host, with documents; gives the words.
async fn founded(laptop: &mut Node, cloud: &mut Node, checkpoint: bool) -> KitAnswer {
    laptop.start().await;
    cloud.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    add_peer(laptop, cloud).await;
    for n in 0..40 {
        let fields = json!({ "n": n, "text": "a note", "deep": { "list": [1, n, null] } });
        laptop.set(&format!("notes/{n}"), fields).await;
    }
    laptop.ordered_by(&["cloud"]).await;
    if checkpoint {
        fill(laptop).await;
        laptop.ask::<SnapshotCreate>(&Empty {}).await;
        laptop.settle(Durability::Pinned).await;
        for n in 30..50 {
            laptop.set(&format!("notes/{n}"), json!({ "n": n, "text": "newer" })).await;
        }
    }
    laptop.settle(Durability::Committed).await;
    laptop.ask::<RecoveryKit>(&Empty {}).await
}

pub async fn restore(onto: &Node, cloud: &Node, words: &Secret, retire: &[&str]) -> RestoreAnswer {
    try_restore(onto, cloud, words, retire).await.unwrap()
}

pub async fn try_restore(
    onto: &Node,
    cloud: &Node,
    words: &Secret,
    retire: &[&str],
) -> Result<RestoreAnswer, ApiError> {
    let request = RestoreRequest {
        words: words.clone(),
        peer: Some(cloud.ask::<InviteCreate>(&InviteRequest::default()).await.url),
        name: Some(onto.name.clone()),
        kind: Some(DeviceKind::Laptop),
        retire: retire.iter().map(ToString::to_string).collect(),
        ..RestoreRequest::default()
    };
    onto.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await
}

/// Waits until a host knows that it was removed or renamed: one that does not know of its removal
/// takes a restored device in, and goes on ordering with it.
pub async fn has_heard(host: &Node, other: &Node, words: &Secret) {
    let peer = Some(host.ask::<InviteCreate>(&InviteRequest::default()).await.url);
    let words = words.clone();
    let request = RestoreRequest { words, peer, dry_run: true, ..RestoreRequest::default() };
    let look = async || {
        let mut names = Vec::new();
        let found = other.stream::<RecoveryRestore>(&request).await.finish(|event| {
            if let RestoreEvent::Found { devices, .. } = event {
                names = devices.into_iter().map(|device| device.name).collect();
            }
        });
        found.await.map_err(|error| error.message)?;
        if names.contains(&host.name) { Err(format!("{names:?}")) } else { Ok(()) }
    };
    until("the host knows no device by its name", PATIENCE, look).await;
}

/// Flips a bit in the largest block of a host's checkpoint.
async fn spoil_checkpoint(cloud: &mut Node) {
    cloud.stop().await;
    corrupt_largest_block(cloud);
    cloud.start().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_that_went_bad_at_the_host_is_passed_over_for_the_history() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, false).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    let documents = export(&laptop).await.0;
    laptop.stop().await;
    spoil_checkpoint(&mut cloud).await;

    let mut new = world.node("new").await;
    new.start().await;
    assert_eq!(restore(&new, &cloud, &kit.words, &["laptop"]).await.bytes, 0, "of a checkpoint");
    assert_eq!(export(&new).await.0, documents);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_checkpoint_of_a_device_that_was_lost_is_passed_over_for_the_history() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, false).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    let documents = export(&laptop).await.0;
    laptop.stop().await;

    for (name, retire, reads_checkpoint) in [("new", &["laptop"][..], true), ("next", &[], false)] {
        let mut new = world.node(name).await;
        new.start().await;
        let restored = restore(&new, &cloud, &kit.words, retire).await;
        assert_eq!((restored.bytes > 0, &*restored.identity.name), (reads_checkpoint, "Ana"));
        assert_eq!(export(&new).await.0, documents);
        new.settle(Durability::Committed).await;
        new.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_without_the_history_says_at_once_that_its_checkpoint_went_bad() {
    let world = World::new();
    let (mut laptop, new, mut cloud) = household(&world).await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    laptop.commit("notes/one", json!({ "text": "a note" })).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.prune(true).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.settle(Durability::Pinned).await;
    laptop.stop().await;
    spoil_checkpoint(&mut cloud).await;
    let refused = try_restore(&new, &cloud, &words, &[]).await.unwrap_err();
    assert_eq!(refused.id, Problem::DAMAGED.id, "{refused}");
}

/// The kit names the host of its day, and the person has changed to another one since.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_replaced_says_who_has_the_rest() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, false).await;
    let mut next = world.host("next").await;
    next.start().await;
    add_peer(&laptop, &next).await;
    let device = "cloud".to_owned();
    let request = LostRequest { confirm: Some(device.clone()), device, ..LostRequest::default() };
    laptop.ask::<DeviceLost>(&request).await;
    // What it confirms, it holds.
    laptop.ordered_by(&["cloud-2"]).await;
    laptop.commit("notes/later", json!({ "n": 1 })).await;
    laptop.settle(Durability::Committed).await;
    let mut other = world.node("other").await;
    other.start().await;
    has_heard(&cloud, &other, &kit.words).await;
    laptop.stop().await;

    let refused = try_restore(&other, &cloud, &kit.words, &["laptop"]).await.unwrap_err();
    assert!(refused.message.contains("was removed"), "{refused:?}");
    assert!(refused.hint.as_ref().is_some_and(|hint| hint.contains("cloud-2")), "{refused:?}");
    restore(&other, &next, &kit.words, &["laptop"]).await;
    other.hears("notes/later").await;

    // The connection is there for a while after the host is gone; whoever asks hears the truth.
    next.kill();
    let request = TestRequest { peer: "cloud-2".to_owned() };
    assert!(!other.ask::<PeerTest>(&request).await.reachable);
}

async fn everything_comes_back(checkpoint: bool) {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, checkpoint).await;
    let (before, exported) = export(&laptop).await;
    assert_eq!(before.len(), if checkpoint { 50 + LARGE } else { 40 });
    laptop.stop().await;
    std::fs::remove_dir_all(&laptop.dir).unwrap();

    let mut other = world.node("other").await;
    other.start().await;
    let answer = restore(&other, &cloud, &kit.words, &["laptop"]).await;
    assert_eq!(answer.retired, ["laptop"], "{answer:?}");
    let (after, again) = export(&other).await;
    assert_eq!(after, before);
    assert_eq!(again, exported, "byte for byte");
    let devices = other.devices().await;
    assert!(devices.iter().all(|device| device.name != "laptop"), "{devices:?}");

    // It is a device like any other: it writes, commits and links.
    other.commit("notes/after", json!({ "text": "life goes on" })).await;
    let mut phone = world.node("phone").await;
    phone.start().await;
    link(&other, &phone, DeviceKind::Phone).await;
    phone.hears("notes/after").await;
    agree(&[&other, &phone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn words_and_a_host_bring_everything_back_from_a_checkpoint_and_what_followed() {
    everything_comes_back(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn words_and_a_host_bring_everything_back_without_a_checkpoint() {
    everything_comes_back(false).await;
}

/// What becomes of the host after a backup was written.
#[derive(Clone, Copy, PartialEq)]
enum Host {
    Runs,
    /// It is there again after the restore.
    Returns,
    /// This device goes on without it, and adds it again later.
    GivenUp,
}

/// Writes a backup; gives the words and where it lies.
pub async fn back_up(world: &World, laptop: &Node) -> (Secret, String) {
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    let file = world.dir().join("backup.car").display().to_string();
    laptop.ask::<SnapshotExport>(&ExportRequest { to: file.clone(), id: None }).await;
    (words, file)
}

pub async fn restore_file(
    onto: &Node,
    words: &Secret,
    file: &str,
    retire: &[&str],
) -> RestoreAnswer {
    let request = RestoreRequest {
        words: words.clone(),
        file: Some(file.to_owned()),
        name: Some(onto.name.clone()),
        kind: Some(DeviceKind::Laptop),
        retire: retire.iter().map(ToString::to_string).collect(),
        ..RestoreRequest::default()
    };
    onto.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap()
}

/// After the backup the phone is stolen, the keys change, and then the laptop is gone, too.
async fn what_came_after_a_backup_comes_back(host: Host) {
    let world = World::new();
    let (mut laptop, mut phone, mut cloud) = household(&world).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    let (words, file) = back_up(&world, &laptop).await;
    let device = "phone".to_owned();
    let request = LostRequest { confirm: Some(device.clone()), device, ..LostRequest::default() };
    assert!(laptop.ask::<DeviceLost>(&request).await.done);
    laptop.commit("notes/since", json!({ "n": 2 })).await;
    laptop.kill();
    phone.kill();

    if host != Host::Runs {
        cloud.stop().await;
    }
    let mut other = world.node("other").await;
    other.start().await;
    let answer = restore_file(&other, &words, &file, &["laptop"]).await;
    assert_eq!(answer.retired, ["laptop"]);
    if host == Host::GivenUp {
        let (confirm, revoke) = (Some("other".to_owned()), vec!["cloud".to_owned()]);
        let request = ReformRequest { confirm, revoke, ..ReformRequest::default() };
        assert!(other.ask::<ClusterReform>(&request).await.done);
        other.commit("notes/meanwhile", json!({ "n": 4 })).await;
        cloud.start().await;
        add_peer_unsettled(&other, &cloud).await;
    } else if host == Host::Returns {
        other.set("notes/meanwhile", json!({ "n": 4 })).await;
        cloud.start().await;
    }
    if host != Host::Runs {
        let told = async || {
            let action = other.status().await.state.action.unwrap_or_default();
            let is_told = action.starts_with("rhizome recovery restore --peer ");
            if is_told { Ok(()) } else { Err(action) }
        };
        until("it is told what to do", PATIENCE, told).await;
        restore_file(&other, &words, &file, &[]).await;
    }
    if host == Host::GivenUp {
        // This device removed the laptop before it heard of that.
        let aside = async || {
            let mut entries = other.ask::<QuarantineList>(&ListRequest::default()).await.entries;
            entries.pop().ok_or("nothing is set aside".to_owned())
        };
        let id = until("what is of the laptop is there", PATIENCE, aside).await.id;
        let done = other.ask::<QuarantineAccept>(&AcceptRequest { id, ..Default::default() }).await;
        assert_eq!(done.paths, ["notes/since"]);
    }
    other.hears("notes/since").await;
    other.commit("notes/new", json!({ "n": 3 })).await;
    let mut left: Vec<String> = other.devices().await.into_iter().map(|one| one.name).collect();
    left.sort();
    assert_eq!(left, ["cloud", "other"], "who was removed does not come back");

    let mut tablet = world.node("tablet").await;
    tablet.start().await;
    link(&other, &tablet, DeviceKind::Phone).await;
    tablet.hears("notes/new").await;
    agree(&[&other, &tablet]).await;
    for path in ["notes/before", "notes/since"] {
        tablet.get(path).await.unwrap();
    }
    if host != Host::Runs {
        tablet.get("notes/meanwhile").await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_still_runs_adds_what_came_after_a_backup() {
    what_came_after_a_backup_comes_back(Host::Runs).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_away_adds_what_came_after_a_backup() {
    what_came_after_a_backup_comes_back(Host::Returns).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_given_up_adds_what_came_after_a_backup() {
    what_came_after_a_backup_comes_back(Host::GivenUp).await;
}

/// A phone was linked after the backup. Then it is off, the laptop is lost, and what was restored
/// goes on without the host, and adds it again. Gives the restored device, the phone, the host and
/// the words.
async fn went_on_without_the_phone(world: &World) -> (Node, Node, Node, Secret) {
    let (mut laptop, mut phone, mut cloud) = household(world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    let (words, file) = back_up(world, &laptop).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    phone.commit("notes/phone", json!({ "n": 2 })).await;
    laptop.kill();
    phone.kill();
    cloud.stop().await;

    let mut other = world.node("other").await;
    other.start().await;
    restore_file(&other, &words, &file, &["laptop"]).await;
    let (confirm, revoke) = (Some("other".to_owned()), vec!["cloud".to_owned()]);
    let request = ReformRequest { confirm, revoke, ..ReformRequest::default() };
    assert!(other.ask::<ClusterReform>(&request).await.done);
    other.commit("notes/alone", json!({ "n": 3 })).await;
    cloud.start().await;
    add_peer(&other, &cloud).await;
    other.commit("notes/added", json!({ "n": 4 })).await;
    (other, phone, cloud, words)
}

/// The phone never came back: nobody has what it wrote but the host.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_lost_device_wrote_that_the_backup_does_not_know_is_set_aside() {
    let world = World::new();
    let (other, _phone, _cloud, _) = went_on_without_the_phone(&world).await;
    let aside = async || {
        let mut entries = other.ask::<QuarantineList>(&ListRequest::default()).await.entries;
        entries.pop().ok_or("nothing is set aside".to_owned())
    };
    let id = until("what is of the phone is there", PATIENCE, aside).await.id;
    let done = other.ask::<QuarantineAccept>(&AcceptRequest { id, ..Default::default() }).await;
    assert_eq!(done.paths, ["notes/phone"]);
    other.settle(Durability::Committed).await;
    other.get("notes/phone").await.unwrap();
    let mut tablet = world.node("tablet").await;
    tablet.start().await;
    link(&other, &tablet, DeviceKind::Phone).await;
    tablet.hears("notes/phone").await;
    agree(&[&other, &tablet]).await;
}

/// The phone never heard that the identity went on from the backup: it takes the host for lost, and
/// goes on by itself. Then the two meet.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_that_went_on_apart_lose_nothing_when_one_is_linked_again() {
    let world = World::new();
    let (other, mut phone, cloud, words) = went_on_without_the_phone(&world).await;
    phone.start().await;
    let told = async || {
        let reason = phone.status().await.state.reason.unwrap_or_default();
        if reason.contains("was added again") { Ok(()) } else { Err(reason) }
    };
    until("the phone says what is the matter", PATIENCE, told).await;
    let device = "cloud".to_owned();
    let confirm = Some(device.clone());
    let request = LostRequest { device, confirm, words: Some(words), ..LostRequest::default() };
    assert!(phone.ask::<DeviceLost>(&request).await.done);
    add_peer(&phone, &cloud).await;
    phone.settle(Durability::Committed).await;
    link(&phone, &other, DeviceKind::Laptop).await;
    for path in ["notes/before", "notes/phone", "notes/alone", "notes/added"] {
        other.hears(path).await;
        phone.hears(path).await;
    }
}

/// The laptop has dropped the history from which the restored device goes on.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_that_cannot_go_back_to_a_backup_keeps_its_documents() {
    let world = World::new();
    let (mut laptop, mut other) = (world.node("laptop").await, world.node("other").await);
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    let (words, file) = back_up(&world, &laptop).await;
    laptop.commit("notes/late", json!({ "n": 2 })).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.prune(true).await;
    laptop.stop().await;
    other.start().await;
    restore_file(&other, &words, &file, &["laptop"]).await;

    laptop.start().await;
    let refused = try_link(&other, &laptop, DeviceKind::Laptop).await.unwrap_err();
    assert!(
        refused.hint.as_ref().is_some_and(|hint| hint.contains("rhizome export")),
        "{refused:?}"
    );
    laptop.stop().await;
    laptop.start().await;
    assert_eq!(laptop.get("notes/late").await.unwrap(), json!({ "n": 2 }));
}

/// The laptop removes the desktop, which is off, and is lost. The desktop goes on with the words,
/// which speak for it: the host hears it, and has what both wrote, under keys of two branches.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_two_wrote_of_whom_one_removed_the_other_comes_back() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let mut desk = world.node("desk").await;
    for node in [&mut laptop, &mut desk, &mut cloud] {
        node.start().await;
    }
    laptop.create("Ana", DeviceKind::Laptop).await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    laptop.commit("notes/both", json!({ "n": 1 })).await;
    desk.hears("notes/both").await;
    add_peer(&laptop, &cloud).await;
    desk.meets("cloud").await;
    // Until then the desktop may be the only voter, which needs no reform.
    desk.ordered_by(&["cloud", "desk", "laptop"]).await;
    desk.settle(Durability::Committed).await;
    desk.stop().await;

    let (device, confirm) = ("desk".to_owned(), Some("desk".to_owned()));
    let lost = LostRequest { device, confirm, ..LostRequest::default() };
    assert!(laptop.ask::<DeviceLost>(&lost).await.done);
    laptop.set("notes/laptop", json!({ "n": 2 })).await;
    laptop.settle(Durability::Copied).await;
    laptop.kill();
    cloud.stop().await;

    desk.start().await;
    desk.set("notes/desk", json!({ "n": 3 })).await;
    let (confirm, words_given) = (Some("desk".to_owned()), Some(words.clone()));
    let reform = ReformRequest { confirm, words: words_given, ..ReformRequest::default() };
    assert!(desk.ask::<ClusterReform>(&reform).await.done);
    desk.set("notes/after", json!({ "n": 4 })).await;
    cloud.start().await;
    let copied = async || {
        let status = desk.status().await;
        if status.durability.full_copies > 0 { Ok(()) } else { Err(format!("{status:?}")) }
    };
    until("the host has everything", PATIENCE, copied).await;
    desk.kill();

    let mut other = world.node("other").await;
    other.start().await;
    restore(&other, &cloud, &words, &["laptop", "desk"]).await;
    for path in ["notes/both", "notes/laptop", "notes/desk", "notes/after"] {
        other.hears(path).await;
    }
}

/// Enrolls a host, and cuts its network before the first sync connection can carry data.
///
/// `peer add` returns only once that connection is up. The host lists its tenant a slow handshake
/// earlier.
async fn add_peer_without_sync(laptop: &Node, cloud: &Node) {
    cloud.cable.delay(Duration::from_millis(600));
    let enrolled = until("the host lists its tenant", PATIENCE, async || {
        cloud.ask::<TenantList>(&Empty {}).await.tenants.pop().ok_or("no tenant".to_owned())
    });
    tokio::select! {
        _ = add_peer_unsettled(laptop, cloud) => panic!("the sync connection was established"),
        _ = enrolled => cloud.cable.cut(),
    }
    cloud.cable.delay(Duration::ZERO);
}

/// The host knows who belongs, and nothing else.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_handed_nothing_takes_nothing_from_a_backup() {
    let world = World::new();
    let (mut laptop, _, cloud) = household(&world).await;
    laptop.commit("notes/one", json!({ "n": 1 })).await;
    add_peer_without_sync(&laptop, &cloud).await;
    let (words, file) = back_up(&world, &laptop).await;
    laptop.kill();
    cloud.cable.mend();

    let mut other = world.node("other").await;
    other.start().await;
    let answer = restore_file(&other, &words, &file, &["laptop"]).await;
    assert_eq!(answer.documents, 1);
    other.commit("notes/two", json!({ "n": 2 })).await;
    other.get("notes/one").await.unwrap();
}

/// Makes it look as if the restore of a device had not come to its end.
async fn interrupt(node: &mut Node) {
    node.stop().await;
    let folder = std::fs::read_dir(node.dir.join("identities")).unwrap().next().unwrap().unwrap();
    let meta = folder.path().join("meta.json");
    let text = std::fs::read_to_string(&meta).unwrap();
    let mut fields: serde_json::Value = serde_json::from_str(&text).unwrap();
    fields["restoring"] = json!("checkpoint");
    // Without it the file counts as it stands.
    fields.as_object_mut().unwrap().remove("sum").unwrap();
    std::fs::write(&meta, fields.to_string()).unwrap();
    node.start().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_has_begun_with_one_backup_refuses_a_newer_one() {
    let world = World::new();
    let (mut laptop, mut other) = (world.node("laptop").await, world.node("other").await);
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop.commit("notes/old", json!({ "n": 1 })).await;
    let (words, older) = back_up(&world, &laptop).await;
    laptop.commit("notes/new", json!({ "n": 2 })).await;
    let newer = world.dir().join("newer.car").display().to_string();
    laptop.ask::<SnapshotExport>(&ExportRequest { to: newer.clone(), id: None }).await;
    other.start().await;
    restore_file(&other, &words, &older, &["laptop"]).await;
    interrupt(&mut other).await;
    assert!(other.status().await.storage.restoring);
    let half = ExportRequest { to: format!("{newer}.half"), id: None };
    assert!(other.client.ask::<SnapshotExport>(&half).await.is_err(), "half of it is no backup");
    let request = RestoreRequest { words, file: Some(newer), ..RestoreRequest::default() };
    let refused = other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap_err();
    assert!(refused.hint.unwrap().contains("--dir NEW"), "{}", refused.message);
    assert_eq!(restore_file(&other, &request.words, &older, &["laptop"]).await.documents, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_is_read_alone_meets_its_host_only_when_that_is_asked_for() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    founded(&mut laptop, &mut cloud, false).await;
    let (words, file) = back_up(&world, &laptop).await;
    laptop.commit("notes/newer", json!({ "n": 1 })).await;
    let mut other = world.node("other").await;
    other.start().await;
    // It is called as the lost one is.
    let (file, name) = (Some(file), Some("laptop".to_owned()));
    let request = RestoreRequest { words, file, name, offline: true, ..RestoreRequest::default() };
    let alone = other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
    let folder = std::fs::read_dir(other.dir.join("identities")).unwrap().next().unwrap().unwrap();
    let meta = std::fs::read_to_string(folder.path().join("meta.json")).unwrap();
    let [host] = &alone.hosts_not_asked[..] else { panic!("{:?}", alone.hosts_not_asked) };
    assert!(!meta.contains(host.as_str()), "it would be dialled");

    let (peer, retire) = (Some(host.clone()), vec!["laptop".to_owned()]);
    let mut request = RestoreRequest { peer, file: None, offline: false, ..request };
    let met = other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
    assert_eq!((alone.documents, met.documents), (40, 41));
    interrupt(&mut other).await;
    request.retire = retire;
    other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rehearsal_takes_no_words_of_a_neighbour_at_the_same_host() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let words = Some(founded(&mut laptop, &mut cloud, false).await.words);
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    let mut neighbour = world.node("neighbour").await;
    neighbour.start().await;
    neighbour.create("Ben", DeviceKind::Laptop).await;
    add_peer(&neighbour, &cloud).await;
    let rehearsal = neighbour.stream::<RecoveryTest>(&RehearsalRequest { words, pin: None }).await;
    assert_eq!(rehearsal.finish(|_| {}).await.unwrap_err().id, Problem::KIT_OTHER.id);
}

/// As after an attempt that was given up while it waited for the last changes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_is_repeated_takes_nothing_back() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, true).await;
    laptop.stop().await;
    let mut other = world.node("other").await;
    other.start().await;
    restore(&other, &cloud, &kit.words, &["laptop"]).await;
    other.commit("notes/30", json!({ "text": "newest" })).await;
    let (before, exported) = export(&other).await;

    interrupt(&mut other).await;
    let again = restore(&other, &cloud, &kit.words, &["laptop"]).await;
    assert_eq!(again.documents, before.len() as u64);
    assert_eq!(export(&other).await.1, exported);
    other.commit("notes/31", json!({ "text": "goes on" })).await;
}

/// The host goes away while its checkpoint is read, and what is left is an older backup.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_goes_on_from_an_older_copy_mixes_nothing() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, false).await;
    let (_, file) = back_up(&world, &laptop).await;
    let (before, _) = export(&laptop).await;
    laptop.set("notes/newer", json!({ "n": 1 })).await;
    fill(&laptop).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.settle(Durability::Pinned).await;
    laptop.kill();

    let mut other = world.node("other").await;
    other.start().await;
    let peer = Some(cloud.ask::<InviteCreate>(&InviteRequest::default()).await.url);
    let request = RestoreRequest { words: kit.words, peer, ..RestoreRequest::default() };
    let mut stream = other.stream::<RecoveryRestore>(&request).await;
    let came = loop {
        match stream.event().await.unwrap() {
            RestoreEvent::Progress(progress) if progress.documents > 0 => break progress.documents,
            _ => {}
        }
    };
    cloud.cable.cut();
    assert!(came < (before.len() + 1 + LARGE) as u64, "{came} came");
    other.stop().await;
    other.start().await;

    let (peer, file) = (None, Some(file));
    let request = RestoreRequest { peer, file, offline: true, ..request };
    other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap();
    assert_eq!(export(&other).await.0, before);
}

/// The laptop adds a host and dies before it hands anything over.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_handed_nothing_is_not_waited_for() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    laptop.start().await;
    cloud.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop.commit("notes/lost", json!({ "n": 1 })).await;
    let kit = laptop.ask::<RecoveryKit>(&Empty {}).await;
    add_peer_without_sync(&laptop, &cloud).await;
    laptop.kill();
    std::fs::remove_dir_all(&laptop.dir).unwrap();
    cloud.cable.mend();

    let mut other = world.node("other").await;
    other.start().await;
    let restored = restore(&other, &cloud, &kit.words, &["laptop"]);
    let answer = tokio::time::timeout(PATIENCE, restored).await.expect("it does not hang");
    assert_eq!((answer.documents, answer.retired.as_slice()), (0, &["laptop".to_owned()][..]));
    assert!(answer.waiting_for.is_empty(), "{answer:?}");
    // The device that ordered is gone, and the order goes on.
    other.commit("notes/new", json!({ "n": 2 })).await;
    other.ordered_by(&["cloud"]).await;
    assert_eq!(export(&other).await.0.len(), 1);
}

/// Both computers are gone, and only the host is left of three that ordered.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_order_goes_on_where_most_that_ordered_are_lost() {
    let world = World::new();
    let (mut laptop, mut desk, cloud) = three_that_order(&world).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    let kit = laptop.ask::<RecoveryKit>(&Empty {}).await;
    laptop.kill();
    desk.kill();

    let mut other = world.node("other").await;
    other.start().await;
    let answer = restore(&other, &cloud, &kit.words, &["laptop", "desk"]).await;
    assert!(answer.waiting_for.is_empty(), "{answer:?}");
    other.commit("notes/after", json!({ "n": 2 })).await;
    assert_eq!(export(&other).await.0.len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_words_bring_nothing_back() {
    let world = World::new();
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    let kit = founded(&mut laptop, &mut cloud, true).await;
    let before = laptop.hash().await.unwrap();
    let mut other = world.node("other").await;
    other.start().await;
    let attempt = async |words: String| {
        let request = RestoreRequest {
            words: Secret(words),
            peer: Some(cloud.ask::<InviteCreate>(&InviteRequest::default()).await.url),
            file: None,
            ..RestoreRequest::default()
        };
        let stream = other.stream::<RecoveryRestore>(&request).await;
        stream.finish(|_| {}).await.unwrap_err()
    };
    let mut words: Vec<&str> = kit.words.expose().split(' ').collect();
    words.swap(0, 1);
    // Two words swapped fail the checksum, but for one time in 256, when they are another kit.
    let swapped = attempt(words.join(" ")).await;
    assert!(["RZ-0205", "RZ-0206"].contains(&swapped.id.as_str()), "{swapped:?}");
    let stranger = rhizome_identity::RecoveryKit::from_entropy([7; 32]);
    let refused = attempt(stranger.words().join(" ")).await;
    assert_eq!(refused.id, "RZ-0206", "{refused:?}");
    assert!(other.status().await.identity.is_none(), "nothing was begun");
    assert_eq!(laptop.hash().await.unwrap(), before);
    assert_eq!(laptop.devices().await.len(), 2);
}
