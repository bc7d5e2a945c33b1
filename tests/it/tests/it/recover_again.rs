//! The first copy at hand was not the best one: another is tried on the same machine.

use crate::quota::limit;
use crate::recover::{back_up, restore, restore_file, try_restore};
use crate::support::{
    Node, PATIENCE, World, add_peer, add_peer_unsettled, household, laptop_and_phone, link, random,
    rhizome, try_link, until,
};
use rhizome_api::device::LostRequest;
use rhizome_api::import::ApplyRequest;
use rhizome_api::quarantine::ListRequest;
use rhizome_api::recovery::{RestoreRequest, TestRequest};
use rhizome_api::{
    DeviceKind, DeviceLost, Durability, Empty, ImportApply, QuarantineList, RecoveryKit,
    RecoveryRestore, RecoveryTest, SnapshotCreate,
};
use rhizome_block::{Codec, car};
use serde_json::json;

async fn sets_something_aside(node: &Node) {
    let look = async || {
        let list = node.ask::<QuarantineList>(&ListRequest::default()).await;
        if list.entries.is_empty() { Err("nothing".to_owned()) } else { Ok(()) }
    };
    until("what the lost device wrote is set aside", PATIENCE, look).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_given_up_unawares_and_its_successor_come_to_one_order() {
    let world = World::new();
    let (mut laptop, other, mut cloud) = household(&world).await;
    let mut next = world.host("next").await;
    next.start().await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    add_peer(&laptop, &next).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    laptop.is_copied_to("cloud").await;
    laptop.ordered_by(&["cloud"]).await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    cloud.stop().await;
    let (device, confirm) = ("cloud".to_owned(), Some("cloud".to_owned()));
    laptop.ask::<DeviceLost>(&LostRequest { device, confirm, ..LostRequest::default() }).await;
    laptop.commit("notes/later", json!({ "n": 2 })).await;
    laptop.is_copied_to("cloud-2").await;
    laptop.kill();
    next.stop().await;

    cloud.start().await;
    restore(&other, &cloud, &words, &["laptop"]).await;
    other.commit("notes/restored", json!({ "n": 3 })).await;
    next.start().await;
    restore(&other, &next, &words, &[]).await;
    other.commit("notes/together", json!({ "n": 4 })).await;
    other.is_copied_to("cloud-2").await;
    sets_something_aside(&other).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_came_after_the_backup_is_told_for_what_it_is() {
    for (forgets, helps) in [(false, "peer add"), (true, "--dir NEW")] {
        let world = World::new();
        let (mut laptop, other, cloud) = household(&world).await;
        laptop.commit("notes/before", json!({ "n": 1 })).await;
        let (words, file) = back_up(&world, &laptop).await;
        laptop.commit("notes/later", json!({ "n": 2 })).await;
        if forgets {
            laptop.ask::<SnapshotCreate>(&Empty {}).await;
            laptop.prune(true).await;
        }
        add_peer(&laptop, &cloud).await;
        laptop.is_copied_to("cloud").await;
        laptop.kill();

        restore_file(&other, &words, &file, &["laptop"]).await;
        let refused = try_restore(&other, &cloud, &words, &[]).await.unwrap_err();
        assert!(refused.hint.as_ref().is_some_and(|hint| hint.contains(helps)), "{refused:?}");
        if !forgets {
            add_peer_unsettled(&other, &cloud).await;
            sets_something_aside(&other).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_adds_the_attachments_that_a_full_host_lacked() {
    let world = World::new();
    let (mut laptop, other, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    limit(&cloud, 1 << 20).await;
    let notes = world.dir().join("notes");
    std::fs::create_dir(&notes).unwrap();
    let picture: Vec<u8> = (0..100).flat_map(|_| random::<20_000>()).collect();
    std::fs::write(notes.join("large.md"), "![](picture.png)").unwrap();
    std::fs::write(notes.join("picture.png"), picture).unwrap();
    let request = ApplyRequest { path: notes.display().to_string(), ..ApplyRequest::default() };
    laptop.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
    laptop.settle(Durability::Committed).await;
    crate::quota::has_all_changes(&laptop, "cloud").await;
    let (words, file) = back_up(&world, &laptop).await;
    laptop.kill();

    assert_eq!(restore(&other, &cloud, &words, &["laptop"]).await.attachments_missing, 1);
    let request = LostRequest { device: "cloud".into(), dry_run: true, ..LostRequest::default() };
    let cautions = other.ask::<DeviceLost>(&request).await.cautions;
    assert!(cautions.iter().any(|one| one.contains("missing 1 attachment")), "{cautions:?}");
    assert_eq!(restore_file(&other, &words, &file, &[]).await.attachments_missing, 0);
    let again = RestoreRequest { words, file: Some(file), ..RestoreRequest::default() };
    let refused = other.stream::<RecoveryRestore>(&again).await.finish(|_| {}).await.unwrap_err();
    assert!(refused.message.contains("already"), "{refused:?}");
}

/// The restore changes the keys, and the documents refer to what was sealed before.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_and_the_notes_bring_back_the_attachments_that_a_full_host_lacked() {
    let world = World::new();
    let (mut laptop, other, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    limit(&cloud, 1 << 20).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    let run = |node: &Node, words: &[&str]| {
        let done = rhizome(&node.dir, words).output().unwrap();
        (done.status.code().unwrap(), String::from_utf8(done.stdout).unwrap())
    };
    let noise = || (0..60).flat_map(|_| random::<20_000>()).collect::<Vec<u8>>();
    let long: String = noise().iter().map(|byte| format!("{byte:02x}")).collect();
    let (first, second) = (noise(), noise());
    let files = [
        ("notes/a.md", &b"![](a.png)"[..]),
        ("notes/a.png", &first),
        ("notes/b.md", b"![](b.png)"),
        ("notes/b.png", &second),
        ("notes/long.md", long.as_bytes()),
    ];
    std::fs::create_dir(at("notes")).unwrap();
    files.iter().for_each(|(name, bytes)| std::fs::write(at(name), bytes).unwrap());
    run(&laptop, &["import", "markdown", &at("notes")]);
    run(&laptop, &["export", &at("out")]);
    laptop.settle(Durability::Committed).await;
    crate::quota::has_all_changes(&laptop, "cloud").await;
    let words = laptop.ask::<RecoveryKit>(&Empty {}).await.words;
    laptop.kill();
    assert_eq!(restore(&other, &cloud, &words, &["laptop"]).await.attachments_missing, 3);
    let documents = run(&other, &["data", "export"]);

    std::fs::write(at("out/notes/notes/b.png"), &first).unwrap();
    std::fs::remove_file(at("out/notes/notes/long.md")).unwrap();
    let (exit, said) = run(&other, &["data", "import", &at("out/documents.jsonl")]);
    assert!(said.contains("Restored 1 missing attachment."), "{said}");
    assert!(exit == 9 && said.contains("2 attachments are still missing"), "{exit}: {said}");
    let (_, said) = run(&other, &["import", "markdown", &at("notes")]);
    assert!(said.contains("Restored 2 missing attachments") && !said.contains("still"), "{said}");

    assert_eq!(run(&other, &["data", "export"]), documents);
    assert_eq!(run(&other, &["export", &at("again")]).0, 0);
    for (name, bytes) in files {
        assert!(std::fs::read(at(&format!("again/notes/{name}"))).unwrap() == bytes, "{name}");
    }
}

/// Nothing in a backup says where the phone is.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_that_belongs_already_finds_the_restored_device_by_its_code() {
    let world = World::new();
    let (mut laptop, phone) = laptop_and_phone(&world).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    phone.hears("notes/before").await;
    let (words, file) = back_up(&world, &laptop).await;
    laptop.kill();
    phone.set("notes/phone", json!({ "n": 2 })).await;
    let mut other = world.node("other").await;
    other.start().await;
    restore_file(&other, &words, &file, &["laptop"]).await;

    try_link(&other, &phone, DeviceKind::Phone).await.unwrap_err();
    other.hears("notes/phone").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_was_given_up_for_linking_is_over() {
    let world = World::new();
    let (laptop, other, _cloud) = household(&world).await;
    laptop.commit("notes/before", json!({ "n": 1 })).await;
    let (words, file) = back_up(&world, &laptop).await;
    let mut bytes = std::fs::read(&file).unwrap();
    let sections = car::sections(&bytes, car::read_header(&bytes).unwrap().1).map(Result::unwrap);
    // Control records are raw blocks too, and without them the restore would not begin.
    let is_record = |start| rhizome_block::peek_kind(&bytes[start..]).is_some();
    let raw = sections.filter(|one| one.cid.codec() == Codec::Raw);
    let sealed: Vec<_> = raw.filter(|one| !is_record(one.start)).collect();
    sealed.iter().filter(|one| one.cid == sealed[0].cid).for_each(|one| bytes[one.start] ^= 1);
    std::fs::write(&file, bytes).unwrap();
    let request = RestoreRequest { words, file: Some(file), ..RestoreRequest::default() };
    other.stream::<RecoveryRestore>(&request).await.finish(|_| {}).await.unwrap_err();
    assert!(other.status().await.storage.restoring);
    let hint = other.get("notes/before").await.unwrap_err().hint.unwrap();
    assert!(hint.contains("documents may be missing"), "{hint}");
    let listed = rhizome(&other.dir, &["data", "ls"]).output().unwrap().stderr;
    assert!(String::from_utf8(listed).unwrap().contains("documents may be missing"));
    link(&laptop, &other, DeviceKind::Laptop).await;
    assert!(!other.status().await.storage.restoring);
    assert_eq!(other.get("notes/none").await.unwrap_err().hint.filter(|it| *it == hint), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rehearsal_asks_every_host_and_names_the_one_that_it_could_not() {
    let world = World::new();
    let (laptop, _other, mut cloud) = household(&world).await;
    let mut second = world.host("second").await;
    second.start().await;
    add_peer(&laptop, &cloud).await;
    add_peer(&laptop, &second).await;
    laptop.commit("notes/1", json!({})).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    let rehearse = async || {
        let rehearsal = laptop.stream::<RecoveryTest>(&TestRequest::default()).await;
        rehearsal.finish(|_| {}).await.map_err(|error| error.message)
    };
    let both_have_it = async || match rehearse().await? {
        answer if answer.others.iter().map(|one| one.whole).eq([true]) => Ok(()),
        answer => Err(format!("{answer:?}")),
    };
    until("both hosts bring everything back", PATIENCE, both_have_it).await;
    // It answers, so that nobody waits for silence.
    cloud.stop().await;
    std::fs::remove_dir_all(cloud.dir.join("identities")).unwrap();
    cloud.start().await;
    let answer = rehearse().await.unwrap();
    assert!(answer.complete && answer.others[0].untested.is_some(), "{answer:?}");
    let command = rhizome(&laptop.dir, &["recovery", "test"]).output().unwrap();
    assert_eq!(command.status.code(), Some(9), "{command:?}");
}
