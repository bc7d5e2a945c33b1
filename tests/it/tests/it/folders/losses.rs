//! Files with one copy or none: what `status` names, and how each condition ends.

use super::cache::{evicts_all, hosted, leave_to_host, noise};
use super::harness::{Device, FOLDER, single};
use crate::spaces::backups::{path, prints};
use crate::spaces::{empty, eventually, refused, run};
use crate::support::{Node, World, folder, link};
use rhizome_api::DeviceKind;
use serde_json::{Value as Json, json};

/// Waits until the risks are exactly `expected`, as pairs of a kind and paths.
pub async fn has_risks(device: &Device, level: &str, expected: &Json) -> Json {
    let pair = |risk: &Json| json!([risk["kind"], risk["paths"]]);
    let holds = |status: &Json| {
        let risks = status["safety"]["risks"].as_array().into_iter().flatten();
        status["safety"]["level"] == level && Json::Array(risks.map(pair).collect()) == *expected
    };
    eventually(device, "status", holds).await
}

/// Leaves `old/bad` and `old/good` on the host alone, and corrupts the first there.
async fn with_corrupt_file(world: &World) -> (Device, Node) {
    let (laptop, cloud) = hosted(world).await;
    laptop.files.write("old/bad", noise(1, 400_000));
    laptop.files.write("old/good", noise(2, 3_000));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.folder(&["only", FOLDER, "new", "--force"]);
    laptop.folder(&["wait"]);
    laptop.files.remove("old/bad");
    laptop.files.remove("old/good");
    folder::corrupt_largest_block(&cloud);
    refused(&cloud, "log verify", 8, "");
    (laptop, cloud)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forced_move_leaves_only_the_corrupt_file_behind() {
    let world = World::new();
    let ((laptop, _cloud), mut second) =
        tokio::join!(with_corrupt_file(&world), world.host("second"));
    second.start().await;
    let host_lacks = |status: &Json| status["devices"][1]["holds_all"].as_bool() == Some(false);
    eventually(&laptop, "status", host_lacks).await;
    laptop
        .eventually(&["status", FOLDER], |it| it["folders"][0]["remote"]["unavailable"] == 1)
        .await;

    let invitation = run(&second, "admin invite create")["url"].take();
    let command = format!("peer move {}", invitation.as_str().unwrap());
    refused(&laptop, &command, 6, "docs/old/bad is corrupt");
    let moved = run(&laptop, &format!("{command} --force"));
    let left = moved["left_behind"].to_string();
    assert!(left.contains("docs/old/bad") && !left.contains("old/good"), "{moved}");
    laptop.folder(&["only", FOLDER, "--all"]);
    laptop.files.receives("old/good", noise(2, 3_000)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restoring_a_lost_version_is_refused_and_keeps_the_good_one() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("plan", "first");
    laptop.add(&[]);
    evicts_all(&laptop).await;
    laptop.files.write("plan", "the second");
    evicts_all(&laptop).await;
    cloud.stop().await;
    laptop.stop().await;
    laptop.start().await;
    let history = laptop.folder(&["history", "docs/plan"]);
    let (good, old) = (&history["entries"][0]["version"], &history["entries"][1]["version"]);
    assert!(history["lost"].is_null(), "the host may return: {history}");

    run(&laptop, "peer remove cloud");
    laptop.eventually(&["history", "docs/plan"], |it| it["lost"] == json!([old])).await;
    // The verdict passes over the lost version, to the next thing that it checks.
    let is_passed_over = |status: &Json| {
        status["storage"]["attachments_missing"] == 1
            && status["safety"]["sentence"].to_string().contains("no other device has a copy")
    };
    eventually(&laptop, "status", is_passed_over).await;
    let restore = format!("folder restore docs/plan --version {}", old.as_str().unwrap());
    refused(&laptop, &restore, 1, "nothing was restored");
    let current = laptop.folder(&["history", "docs/plan"])["entries"][0].take();
    assert_eq!((&current["version"], &current["until_ms"]), (good, &Json::Null));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrupt_last_copy_is_lost_across_restarts_until_it_is_abandoned() {
    let world = World::new();
    let (mut laptop, mut cloud) = with_corrupt_file(&world).await;
    let both = json!([["lost", ["old/bad"]], ["one-copy", ["old/good"]]]);
    let status = has_risks(&laptop, "alarm", &both).await;
    let hint = status["safety"]["risks"][0]["hint"].as_str().unwrap();
    assert!(hint.contains("backup restore") && !hint.contains("folder add"), "{hint}");
    let mut holdings = status["holdings"].as_array().unwrap().iter();
    let docs = holdings.find(|it| it["kind"] == "folder").unwrap();
    assert_eq!((&docs["copies"], &docs["backup"]), (&json!("unknown"), &json!("missing")));

    cloud.stop().await;
    laptop.stop().await;
    laptop.start().await;
    has_risks(&laptop, "alarm", &both).await;
    assert_eq!(laptop.folder(&["abandon", FOLDER])["paths"], json!(["old/bad"]));
    has_risks(&laptop, "waiting", &json!([["one-copy", ["old/good"]]])).await;
    let trash = laptop.folder(&["trash", FOLDER]);
    assert_eq!(trash["lost"], json!([trash["entries"][0]["version"]]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_directory_leaves_one_copy_until_the_pod_keeps_everything() {
    let world = World::new();
    let (laptop, _cloud) = hosted(&world).await;
    laptop.files.write("scan", noise(3, 3_000));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    eventually(&laptop, "status", |status| status["safety"]["risks"].is_null()).await;

    assert_eq!(laptop.folder(&["remove", FOLDER])["remote"]["files_with_one_copy"], 1);
    let status = has_risks(&laptop, "waiting", &json!([["one-copy", ["scan"]]])).await;
    prints(&laptop, &format!("backup create {}", path(&world, "backup.car")), 0);
    let hint = status["safety"]["risks"][0]["hint"].as_str().unwrap();
    run(&laptop, hint.strip_prefix("rhizome ").unwrap());
    eventually(&laptop, "status", |status| status["safety"]["risks"].is_null()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cached_risks_follow_changes_that_store_no_block() {
    let world = World::new();
    let laptop = single(&world).await;
    laptop.files.write("a", "first");
    laptop.files.write("b", "second");
    laptop.add(&[]);
    has_risks(&laptop, "waiting", &json!([["one-copy", ["a", "b"]]])).await;
    std::fs::rename(laptop.files.path("a"), laptop.files.path("c")).unwrap();
    laptop.folder(&["wait"]);
    assert_eq!(run(&laptop, "status")["safety"]["risks"][0]["paths"], json!(["b", "c"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_in_no_known_set_is_lost_once_the_other_pod_has_answered() {
    let world = World::new();
    let (mut laptop, mut cloud) = hosted(&world).await;
    laptop.files.write("old/scan", noise(3, 3_000));
    laptop.add(&[]);
    evicts_all(&laptop).await;
    leave_to_host(&laptop, "old/scan", "new");
    cloud.stop().await;
    laptop.stop().await;
    laptop.start().await;
    run(&laptop, "peer remove cloud");

    let desk = Device::new(&world, empty(&world, "desk").await);
    link(&laptop, &desk, DeviceKind::Desktop).await;
    let status = has_risks(&desk, "alarm", &json!([["lost", ["old/scan"]]])).await;
    let hint = status["safety"]["risks"][0]["hint"].as_str().unwrap();
    assert!(hint.contains("rhizome folder add DIR --name docs"), "{hint}");
}
