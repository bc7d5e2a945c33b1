//! Folders and backups written by a release open with all their contents, and accept writes.

use super::recording::{Recording, assert_contains, run, run_json};
use super::views::assert_views;
use crate::support::{Node, agree, link};
use rhizome_api::{DeviceKind, Durability, TextEdit, TextRead};
use serde_json::{Value, from_value, json};

test_each_release!(
    each_device_opens_alone_and_rebuilds_its_index,
    a_backup_restores,
    a_host_restores_its_tenant,
    an_unsent_change_reaches_the_host_and_another_device,
    pruned_history_opens_and_reaches_a_new_device,
    three_voters_resume_and_commit_without_one,
    an_import_is_listed_and_can_be_undone,
    attachments_move_to_packs_with_the_first_prune,
);

async fn each_device_opens_alone_and_rebuilds_its_index(release: &str) {
    // Alone, so that no peer can supply data that the device fails to read.
    for name in ["laptop", "phone"] {
        let mut recording = Recording::open(release, "household").await;
        let node = recording.start(name).await;
        let expected = &recording.expected[name];
        assert_history(&node, expected);
        let mut devices: Vec<_> =
            node.devices().await.into_iter().map(|device| (device.name, device.id)).collect();
        devices.sort();
        assert_eq!(json!(devices), expected["devices"]);
        // The pod may have added a checkpoint since it started.
        let (listed, recorded) = (run_json(&node, &["snapshot", "list"]), &expected["checkpoints"]);
        for recorded in recorded.as_array().unwrap() {
            let mut listed = listed["snapshots"].as_array().unwrap().iter();
            assert_contains(listed.find(|one| one["id"] == recorded["id"]).unwrap(), recorded);
        }
        assert_contents(&node, expected).await;
        recording.assert_intact(&node, name);
        assert_contents(&node, expected).await;
    }
}

async fn a_backup_restores(release: &str) {
    let mut recording = Recording::open(release, "household").await;
    let new = recording.start("new").await;
    recording.restore(&new, "recovery", &["--file", &recording.file("backup.car"), "--offline"]);
    recording.assert_export(&new, "backup");
    assert!(run(&new, &["backup", "verify", &recording.file("backup.car")]).contains("Verified"));
    assert_contents(&new, &recording.expected["laptop"]).await;
}

async fn a_host_restores_its_tenant(release: &str) {
    let mut recording = Recording::open(release, "household").await;
    let (host, new) = (recording.start("host").await, recording.start("new").await);
    let listed = run_json(&host, &["admin", "tenant", "list"]);
    assert_contains(&listed["tenants"], &recording.expected["tenants"]);
    recording.restore(&new, "recovery", &["--peer", &host.cable.local_addr().to_string()]);
    recording.assert_export(&new, "laptop");
    assert_contents(&new, &recording.expected["laptop"]).await;
}

async fn an_unsent_change_reaches_the_host_and_another_device(release: &str) {
    let mut recording = Recording::open(release, "household").await;
    let (_host, phone) = (recording.start("host").await, recording.start("phone").await);
    phone.is_copied_to("cloud").await;
    // With the phone stopped, the laptop can get the change only from the host.
    recording.stop(phone).await;
    let laptop = recording.start("laptop").await;
    assert_eq!(laptop.hears("values/unsent").await, json!({ "only": "on the phone" }));
    recording.assert_export(&laptop, "phone");
    let phone = recording.start("phone").await;
    run(&laptop, &["snapshot", "verify"]);
    let edit = json!({ "path": "shared/1", "field": "body", "text": "written later" });
    laptop.ask::<TextEdit>(&from_value(edit).unwrap()).await;
    laptop.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    assert_eq!(text(&phone).await["text"], "written later");
}

async fn pruned_history_opens_and_reaches_a_new_device(release: &str) {
    let mut recording = Recording::open(release, "pruned").await;
    let laptop = recording.start("laptop").await;
    assert_history(&laptop, &recording.expected["laptop"]);
    recording.assert_intact(&laptop, "laptop");
    let (_host, new) = (recording.start("host").await, recording.start("new").await);
    link(&laptop, &new, DeviceKind::Phone).await;
    agree(&[&laptop, &new]).await;
    recording.assert_export(&new, "laptop");
    laptop.commit("notes/new", json!({})).await;
}

async fn three_voters_resume_and_commit_without_one(release: &str) {
    let mut recording = Recording::open(release, "voters").await;
    let laptop = recording.start("laptop").await;
    recording.assert_export(&laptop, "laptop");
    let (desk, mut host) = (recording.start("desk").await, recording.start("host").await);
    recording.assert_export(&desk, "laptop");
    laptop.commit("notes/with-three", json!({})).await;
    desk.ordered_by(&["cloud", "desk", "laptop"]).await;
    host.stop().await;
    desk.commit("notes/with-two", json!({})).await;
    agree(&[&laptop, &desk]).await;
}

async fn an_import_is_listed_and_can_be_undone(release: &str) {
    let mut recording = Recording::open(release, "import").await;
    let laptop = recording.start("laptop").await;
    let expected = &recording.expected;
    recording.assert_intact(&laptop, "laptop");
    assert_views(&laptop, &expected["laptop"], &["attachments"]).await;
    assert_contains(&run_json(&laptop, &["import", "list"])["batches"], &expected["batches"]);
    run(&laptop, &["import", "undo", expected["last"].as_str().unwrap(), "--yes"]);
    recording.assert_export(&laptop, "undone");
}

async fn attachments_move_to_packs_with_the_first_prune(release: &str) {
    let mut recording = Recording::open(release, "import").await;
    let laptop = recording.start("laptop").await;
    crate::collection::forget(&laptop).await;
    let packs = crate::support::folder::store_files(&laptop, "pack");
    // Later releases write attachments to a pack at once, so no segment is left to adopt.
    let is_adopted = matches!(release, "d6b3d5f5" | "30379e53");
    let first = if is_adopted { "00000001.pack" } else { "1000000001.pack" };
    assert!(packs[0].ends_with(first), "{packs:?}");
    let adopted = std::fs::read(&packs[0]).unwrap();
    assert!(!crate::support::folder::contains(&adopted, b"event"), "the history is erased");
    recording.assert_intact(&laptop, "laptop");
    assert_views(&laptop, &recording.expected["laptop"], &["attachments"]).await;
}

/// Compares the data that an export omits: attachments, conflicts and text marks.
async fn assert_contents(node: &Node, expected: &Value) {
    assert_views(node, expected, &["attachments"]).await;
    let listed = run_json(node, &["conflict", "list"]);
    let documents = listed["documents"].as_array().unwrap().iter();
    let conflicts = documents.map(|one| json!([one["path"], one["lost"]])).collect();
    assert_contains(&conflicts, &expected["conflicts"]);
    assert_contains(&text(node).await, &expected["text"][0]);
}

fn assert_history(node: &Node, expected: &Value) {
    let history = run_json(node, &["data", "history", "history/1"]);
    assert_contains(&history["entries"], &expected["history"]);
}

async fn text(node: &Node) -> Value {
    let request = from_value(json!({ "path": "shared/1", "field": "body" })).unwrap();
    json!(node.ask::<TextRead>(&request).await)
}
