//! Damage and a lost index together: what is missing by that is said, comes back from whoever has
//! it, or is given up alone while all that came after it is salvaged.

use crate::support::folder::{
    corrupt_largest_block, ends_of_sections, files, lay_out, store, store_files,
};
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, binary, export, household, laptop_and_phone,
    lone_laptop, until,
};
use rhizome_api::data::UpdateRequest;
use rhizome_api::device::{AwayRequest, LostRequest};
use rhizome_api::import::ApplyRequest;
use rhizome_api::log::SalvageAnswer;
use rhizome_api::recovery::TestRequest;
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::status::{DoctorRequest, StateWord};
use rhizome_api::{
    DataUpdate, DeviceAway, DeviceLost, Doctor, Durability, Empty, ImportApply, LogSalvage,
    Problem, RecoveryTest, SnapshotCreate, SnapshotPrune,
};
use rhizome_block::peek_kind;
use serde_json::json;
use std::ops::Range;
use std::path::PathBuf;

const NOTES: usize = 4;

/// Writes notes, each confirmed before the next, and stops.
async fn write_notes(node: &mut Node) {
    for n in 0..NOTES {
        node.commit(&format!("notes/{n}"), json!({ "n": n, "text": "z".repeat(600) })).await;
    }
    node.stop().await;
}

/// Which of them are not shown.
async fn absent(node: &Node) -> Vec<usize> {
    let mut absent = Vec::new();
    for n in 0..NOTES {
        absent.extend(node.get(&format!("notes/{n}")).await.is_err().then_some(n));
    }
    absent
}

/// The largest segment of a stopped pod.
fn segment(node: &Node) -> PathBuf {
    let all = store_files(node, "car").into_iter();
    all.max_by_key(|file| file.metadata().unwrap().len()).unwrap()
}

/// The sections of the segment of a stopped pod.
fn sections(node: &Node) -> Vec<Range<usize>> {
    let ends = ends_of_sections(&std::fs::read(segment(node)).unwrap());
    ends.windows(2).map(|pair| pair[0]..pair[1]).collect()
}

/// The header of the event of a note.
fn header(node: &Node, note: usize) -> Range<usize> {
    let bytes = std::fs::read(segment(node)).unwrap();
    // A length of two bytes and a name stand before it.
    let is_header = |one: &Range<usize>| peek_kind(&bytes[one.start + 38..]) == Some("event");
    sections(node).into_iter().filter(is_header).nth_back(NOTES - 1 - note).unwrap()
}

fn damage(node: &Node, section: Range<usize>, change: fn(&mut [u8])) {
    let mut bytes = std::fs::read(segment(node)).unwrap();
    change(&mut bytes[section]);
    std::fs::write(segment(node), bytes).unwrap();
}

fn flip(section: &mut [u8]) {
    section[section.len() - 10] ^= 1;
}

fn lose_index(node: &Node) {
    std::fs::remove_dir_all(store(&node.dir).join("index")).unwrap();
}

fn one_given_up(salvaged: u64) -> SalvageAnswer {
    SalvageAnswer { given_up: 1, salvaged, lost: 1, ..SalvageAnswer::default() }
}

/// Imports a note with a picture, whose block is the largest there is.
async fn import_picture(world: &World, node: &Node) {
    let notes = world.dir().join("notes");
    if std::fs::create_dir(&notes).is_ok() {
        std::fs::write(notes.join("one.md"), "![](picture.png)").unwrap();
        std::fs::write(notes.join("picture.png"), crate::support::random::<20_000>()).unwrap();
    }
    let request = ApplyRequest { path: notes.display().to_string(), ..ApplyRequest::default() };
    node.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
}

fn run(node: &Node, words: &[&str]) -> std::process::Output {
    let mut command = std::process::Command::new(binary());
    command.arg("--dir").arg(&node.dir).args(words);
    tokio::task::block_in_place(|| command.output().unwrap())
}

/// What a command says beside its answer.
fn command(node: &Node, words: &[&str]) -> String {
    String::from_utf8_lossy(&run(node, words).stderr).into_owned()
}

async fn is_told_damaged(node: &Node) -> bool {
    let answer = node.repair().await;
    // Shown if the test fails.
    eprintln!("{} after a repair: {answer:?}", node.name);
    let is_damaged = answer.damage.iter().any(|one| !one.repaired);
    assert_eq!(node.status().await.state.is == StateWord::NeedsAttention, is_damaged);
    is_damaged
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whichever_block_goes_bad_a_lone_device_says_what_is_missing_and_loses_one_change() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    let (whole, all) = (files(&laptop.dir), sections(&laptop));
    let mut told = 0;
    // A last one that is bad looks like a write that was never finished.
    for (at, section) in all[..all.len() - 1].iter().enumerate() {
        let mut node = world.node(&format!("trial-{at}")).await;
        lay_out(&node.dir, &whole);
        damage(&node, section.clone(), flip);
        lose_index(&node);
        node.start_here().await;
        let is_damaged = is_told_damaged(&node).await;
        assert_eq!(!absent(&node).await.is_empty(), is_damaged, "section {at}");
        told += usize::from(is_damaged);

        node.ask::<LogSalvage>(&Empty {}).await;
        assert!(absent(&node).await.len() <= usize::from(is_damaged), "section {at}");
        assert!(!is_told_damaged(&node).await, "section {at}");
        node.commit("notes/after", json!({})).await;
        node.stop().await;
    }
    assert!(told >= 2 * NOTES, "the header and the body of each event");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn zeros_that_later_writes_follow_are_no_power_cut_and_newer_edits_outlast_a_salvage() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    damage(&laptop, header(&laptop, 1), |section| section.fill(0));
    lose_index(&laptop);
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);
    assert_eq!(absent(&laptop).await, [1, 2, 3]);
    let to = world.dir().join("exported").display().to_string();
    assert_eq!(
        [["data", "export"], ["export", &to]].map(|words| run(&laptop, &words).status.code()),
        [Some(9); 2]
    );
    laptop.set("notes/3", json!({ "n": "newer" })).await;

    let salvaged = laptop.ask::<LogSalvage>(&Empty {}).await;
    assert_eq!(salvaged, one_given_up(2));
    laptop.settle(Durability::Committed).await;
    assert_eq!(absent(&laptop).await, [1]);
    assert_eq!(laptop.get("notes/3").await.unwrap(), json!({ "n": "newer" }));

    // It stays so, and is not done twice.
    let before = laptop.hash().await.unwrap();
    assert!(laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.rebuilt);
    assert!(!is_told_damaged(&laptop).await);
    assert_eq!(laptop.ask::<LogSalvage>(&Empty {}).await, SalvageAnswer::default());
    assert_eq!(laptop.hash().await.unwrap(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_is_not_built_anew_while_it_alone_has_documents() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    damage(&laptop, header(&laptop, 1), flip);
    laptop.start().await;
    let refused = laptop.client.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap_err();
    assert_eq!(refused.id, Problem::DAMAGED.id);
    assert_eq!(absent(&laptop).await, [0; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_is_not_built_anew_of_segments_that_cannot_be_read() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    laptop.start().await;
    // Reading it fails, whoever tries.
    std::fs::create_dir(segment(&laptop).with_file_name("unreadable")).unwrap();
    let refused = laptop.client.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap_err();
    assert_eq!(refused.id, Problem::DISK.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn zeros_over_the_last_write_are_no_power_cut_where_the_index_is_lost() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    damage(&laptop, header(&laptop, NOTES - 1), |section| section.fill(0));
    lose_index(&laptop);
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_lost_phone_wrote_is_salvaged_with_all_that_was_built_on_it() {
    for is_removed_first in [true, false] {
        let world = World::new();
        let (mut laptop, mut phone) = laptop_and_phone(&world).await;
        write_notes(&mut phone).await;
        laptop.stop().await;
        let damaged = header(&laptop, 1);
        laptop.start().await;
        let (path, fields) =
            ("notes/3".to_owned(), [("n".to_owned(), json!("of the laptop"))].into());
        laptop.ask::<DataUpdate>(&UpdateRequest { path, fields, ..Default::default() }).await;
        let confirm = Some("phone".to_owned());
        let lost = LostRequest { device: "phone".into(), confirm, ..Default::default() };
        if is_removed_first {
            laptop.ask::<DeviceLost>(&lost).await;
        }
        laptop.stop().await;
        damage(&laptop, damaged, flip);
        lose_index(&laptop);
        laptop.start().await;
        if !is_removed_first {
            laptop.ask::<DeviceLost>(&lost).await;
        }

        let salvaged = laptop.ask::<LogSalvage>(&Empty {}).await;
        assert_eq!(salvaged, one_given_up(3));
        laptop.commit("notes/after", json!({})).await;
        assert_eq!(absent(&laptop).await, [1]);
        assert_eq!(laptop.get("notes/3").await.unwrap()["n"], "of the laptop");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_given_up_that_a_device_may_have_which_is_away() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    write_notes(&mut laptop).await;
    laptop.start().await;
    let before = agree(&[&laptop, &phone]).await;
    phone.stop().await;
    laptop.ask::<DeviceAway>(&AwayRequest { device: "phone".into(), back: false }).await;
    laptop.stop().await;
    damage(&laptop, header(&laptop, 1), flip);
    lose_index(&laptop);
    laptop.start().await;
    let refused = laptop.client.ask::<LogSalvage>(&Empty {}).await.unwrap_err();
    assert_eq!(refused.message, "cannot salvage yet: phone may have an intact copy");
    assert_eq!(laptop.repair().await.away, ["phone"]);

    phone.start().await;
    laptop.meets("phone").await;
    assert!(!is_told_damaged(&laptop).await);
    assert_eq!(agree(&[&laptop, &phone]).await.export_hash, before.export_hash);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_of_an_attachment_is_missed_and_comes_back() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    import_picture(&world, &laptop).await;
    laptop.is_copied_to("phone").await;
    laptop.stop().await;
    phone.stop().await;
    corrupt_largest_block(&laptop);
    lose_index(&laptop);
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);

    phone.start().await;
    laptop.meets("phone").await;
    // The phone sends the attachment some time after it connects.
    let is_repaired = async || {
        let damage = laptop.repair().await.damage;
        if damage.iter().all(|one| one.repaired) { Ok(()) } else { Err(format!("{damage:?}")) }
    };
    until("the attachment is repaired", PATIENCE, is_repaired).await;
    assert!(!is_told_damaged(&laptop).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rehearsal_finds_an_attachment_that_is_damaged_at_the_host() {
    let world = World::new();
    let (mut laptop, mut cloud) = (lone_laptop(&world).await, world.host("cloud").await);
    cloud.start().await;
    add_peer(&laptop, &cloud).await;
    import_picture(&world, &laptop).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.is_copied_to("cloud").await;
    let rehearsed = async |laptop: &Node| {
        let rehearsal = laptop.stream::<RecoveryTest>(&TestRequest::default()).await;
        let answer = rehearsal.finish(|_| {}).await.map_err(|error| error.message)?;
        assert_eq!(answer.documents, 1, "what an import notes is no document");
        answer.attachments.map(|read| (read.asked, read.damaged)).ok_or("none is kept".to_owned())
    };
    assert_eq!(until("the host has all", PATIENCE, || rehearsed(&laptop)).await, (1, 0));
    // With a good copy on the laptop the host would repair its own, at times before it is read.
    for node in [&mut laptop, &mut cloud] {
        node.stop().await;
        corrupt_largest_block(node);
    }
    cloud.start().await;
    laptop.start().await;
    assert_eq!(rehearsed(&laptop).await, Ok((1, 1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attachment_of_which_nobody_has_a_copy_can_be_given_up() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    import_picture(&world, &laptop).await;
    laptop.stop().await;
    corrupt_largest_block(&laptop);
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);
    assert_eq!(laptop.ask::<LogSalvage>(&Empty {}).await.blocks, 1);
    assert!(!is_told_damaged(&laptop).await);
    assert!(laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.rebuilt);
    assert!(!is_told_damaged(&laptop).await);
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert!(laptop.ask::<SnapshotPrune>(&PruneRequest { forget: true }).await.needed.is_none());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_attachment_comes_back_from_its_file_also_after_it_was_given_up() {
    for gives_up in [false, true] {
        let world = World::new();
        let mut laptop = lone_laptop(&world).await;
        import_picture(&world, &laptop).await;
        laptop.stop().await;
        corrupt_largest_block(&laptop);
        laptop.start().await;
        assert!(is_told_damaged(&laptop).await);
        if gives_up {
            laptop.ask::<LogSalvage>(&Empty {}).await;
        }
        import_picture(&world, &laptop).await;
        assert!(!is_told_damaged(&laptop).await);
        let out = world.dir().join("out").display().to_string();
        assert!(run(&laptop, &["data", "files", "--to", &out]).status.success(), "{gives_up}");
    }
}

/// A lone device whose journal begins at a checkpoint of 300 documents, with a damaged block of it.
async fn with_a_damaged_checkpoint(world: &World) -> Node {
    let (mut laptop, ..) = household(world).await;
    for n in 0..300 {
        laptop
            .set(&format!("notes/{n}"), json!({ "random": crate::support::random::<32>() }))
            .await;
    }
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.ask::<SnapshotPrune>(&PruneRequest { forget: true }).await;
    laptop.stop().await;
    corrupt_largest_block(&laptop);
    laptop
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_that_is_cut_again_repairs_its_damaged_block() {
    let world = World::new();
    let mut laptop = with_a_damaged_checkpoint(&world).await;
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);
    laptop.client.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap_err();
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert!(!is_told_damaged(&laptop).await);
    assert!(laptop.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.rebuilt);
    assert_eq!(export(&laptop).await.0.len(), 300);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_block_of_a_checkpoint_takes_its_own_documents_and_an_export_warns() {
    let world = World::new();
    let mut laptop = with_a_damaged_checkpoint(&world).await;
    lose_index(&laptop);
    laptop.start().await;
    assert!(is_told_damaged(&laptop).await);
    // A node has 64 documents at most.
    assert!((300 - 64..300).contains(&export(&laptop).await.0.len()));
    let refused = laptop.client.ask::<LogSalvage>(&Empty {}).await.unwrap_err();
    assert_eq!(refused.id, Problem::DAMAGED.id);

    let said = command(&laptop, &["export", &world.dir().join("out").display().to_string()]);
    assert!(said.contains("documents may be missing"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_device_whose_store_is_gone_does_not_begin_empty() {
    let world = World::new();
    let (mut laptop, ..) = household(&world).await;
    write_notes(&mut laptop).await;
    let (here, away) = (store(&laptop.dir), world.dir().join("away"));
    std::fs::rename(&here, &away).unwrap();
    let said = command(&laptop, &["status"]);
    assert!(said.contains("store folder is missing"), "{said}");
    std::fs::rename(&away, &here).unwrap();
    laptop.start().await;
    assert_eq!(absent(&laptop).await, [0; 0]);
}
