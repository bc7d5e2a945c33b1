//! A release's space, lenses, reducer, site, pin and backups open whole and keep working.

use super::http::{app_address, send};
use super::recording::{Recording, call, run};
use super::views::{assert_host, assert_views, await_page, await_shared};
use crate::support::{Node, folder, link, rhizome};
use rhizome_api::DeviceKind;
use serde_json::json;
use std::fs;
use std::path::Path;

const IDENTITY: &[&str] = &["attachments", "schemas", "lens", "reducer", "imports", "bindings"];
const SPACE: &[&str] = &["spaces", "space documents", "space attachments", "proposals"];
const DESK: &[&str] = &["bound document", "pruned history", "grants", "pins", "schedule"];

test_each_release!(
    after_first:
    each_member_opens_alone,
    members_continue_their_work_together,
    a_backup_and_a_pin_restore_with_their_space,
    a_host_backup_restores_its_tenant_and_site,
);

async fn each_member_opens_alone(release: &str) {
    let mut recording = Recording::open(release, "features").await;
    for name in ["desk", "travel", "ben"] {
        let node = recording.start(name).await;
        let expected = &recording.expected[name];
        await_shared(&node, "plans/rome", "plane").await;
        assert_views(&node, expected, SPACE).await;
        if name == "desk" {
            assert_views(&node, expected, DESK).await;
            assert_token_reads(&node, recording.expected["token"].as_str().unwrap()).await;
            run(&node, &["reducer", "verify", "total"]);
        }
        if name == "ben" {
            run(&node, &["log", "verify"]);
        } else {
            assert_views(&node, expected, IDENTITY).await;
            recording.assert_intact(&node, "desk");
            assert_views(&node, expected, IDENTITY).await;
        }
        recording.stop(node).await;
    }
}

async fn members_continue_their_work_together(release: &str) {
    let mut recording = Recording::open(release, "features").await;
    let cloud = recording.start("cloud").await;
    assert_host(&recording, &cloud).await;
    let (desk, _travel) = (recording.start("desk").await, recording.start("travel").await);
    let (ben, new) = (recording.start("ben").await, recording.start("new").await);
    let expected = &recording.expected;
    await_shared(&desk, "plans/unsent", "Ben").await;
    assert_views(&desk, &expected["ben"], &["space documents"]).await;
    let proposal = json!({ "space": "Trip", "id": expected["open proposal"] });
    call(&desk, "proposal.accept", proposal).await;
    await_shared(&ben, "plans/rome", "train").await;

    link(&desk, &new, DeviceKind::Phone).await;
    await_shared(&new, "plans/rome", "train").await;
    desk.is_copied_to("new").await;
    assert_identity(&recording, &new).await;

    assert_views(&desk, expected, &["site version 1"]).await;
    let blog = recording.unpacked("blog");
    fs::create_dir(&blog).unwrap();
    fs::write(format!("{blog}/index.html"), "later").unwrap();
    run(&desk, &["site", "publish", &blog, "--yes"]);
    await_page(&recording, "later").await;
    let listed = call(&cloud, "admin.site.list", json!({})).await;
    assert_eq!(listed["sites"][0]["key"], expected["cloud"]["sites"][0]["key"]);

    run(&desk, &["pin", "add", "again", &recording.unpacked("pin")]);
    run(&desk, &["pin", "verify", "again"]);
}

async fn a_backup_and_a_pin_restore_with_their_space(release: &str) {
    let mut recording = Recording::open(release, "features").await;
    // An empty host refuses at once, so the space's restore does not wait for a timeout.
    fs::remove_dir_all(recording.unpacked("cloud")).unwrap();
    fs::create_dir(recording.unpacked("cloud")).unwrap();
    let _reinstalled = recording.start("cloud").await;
    let (new, pinned) = (recording.start("new").await, recording.start("pinned").await);
    let restore = |node: &Node, noun: &str, source: &str| {
        recording.restore(node, noun, &[&recording.unpacked(source), "--offline"]);
    };
    std::thread::scope(|threads| {
        threads.spawn(|| restore(&new, "backup", "backup.car"));
        restore(&pinned, "pin", "pin");
    });
    let file = format!("{}.car", recording.expected["desk"]["spaces"][0][0].as_str().unwrap());
    let fetched = folder::outline(&pinned.dir).into_keys().find(|path| path.ends_with(&file));
    for (node, space) in [
        (new, recording.unpacked(&format!("backup.car.spaces/{file}"))),
        (pinned, fetched.unwrap().display().to_string()),
    ] {
        assert_identity(&recording, &node).await;
        run(&node, &["space", "restore", &space, "--yes"]);
        assert_views(&node, &recording.expected["desk"], SPACE).await;
    }
}

async fn a_host_backup_restores_its_tenant_and_site(release: &str) {
    let mut recording = Recording::open(release, "features").await;
    let (dir, backup) = (recording.unpacked("cloud"), recording.unpacked("host-backup"));
    fs::remove_dir_all(&dir).unwrap();
    let mut restore = rhizome(Path::new(&dir), &["admin", "backup", "restore", &backup]);
    let output = restore.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let (cloud, new) = (recording.start("cloud").await, recording.start("new").await);
    assert_host(&recording, &cloud).await;
    recording.restore(&new, "recovery", &["--peer", &cloud.cable.local_addr().to_string()]);
    assert_identity(&recording, &new).await;
}

async fn assert_identity(recording: &Recording, node: &Node) {
    recording.assert_export(node, "desk");
    assert_views(node, &recording.expected["desk"], IDENTITY).await;
}

async fn assert_token_reads(node: &Node, token: &str) {
    let (address, token) = (app_address(node).await, format!("Bearer {token}"));
    let (headers, request) = ([("authorization", token.as_str())], r#"{"path":"todos/milk"}"#);
    let (status, body) = send(&address, "POST /v1/data.get", &headers, request).await;
    assert!(status == 200 && body.contains("Milk"), "{status}: {body}");
}
