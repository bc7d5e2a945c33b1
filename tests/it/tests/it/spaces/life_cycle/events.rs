//! The events. Each leaves the pod that Ana now uses in `Scene::ana`.

use super::super::{empty, eventually, person, refused, run};
use super::Scene;
use super::rows::{ROWS, Row, join_command};
use crate::support::{Node, PATIENCE, add_peer, folder, link, rhizome, until};
use rhizome_api::DeviceKind;
use serde_json::Value as Json;
use tokio::task::block_in_place;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Event {
    BackupRestore,
    PinRestore,
    KitRestore,
    ExportImport,
    DeviceLost,
    HostLost,
    HostRolledBack,
    LocalCopyMissing,
    Prune,
    Leave,
}

impl Event {
    /// Whether Ben is offline while the rows are read, so that they must come from the copy.
    pub fn stops_ben(self) -> bool {
        matches!(self, Self::BackupRestore | Self::PinRestore)
    }

    /// Returns what the commands reported as not covered.
    pub async fn perform(self, scene: &mut Scene) -> String {
        match self {
            Self::BackupRestore => return restore_copy(scene, "backup create", "backup").await,
            Self::PinRestore => return restore_copy(scene, "pin add disk", "pin").await,
            Self::KitRestore => return restore_from_host(scene).await,
            Self::ExportImport => return export_and_import(scene).await,
            Self::HostLost => return replace_host(scene).await,
            Self::LocalCopyMissing => return delete_spaces(scene).await,
            Self::DeviceLost => lose_laptop(scene).await,
            Self::HostRolledBack => roll_back_host(scene).await,
            Self::Prune => prune(scene).await,
            Self::Leave => leave(scene),
        }
        String::new()
    }
}

/// The holdings that a result lists as excluded, at any depth.
fn excluded(result: &Json) -> String {
    match result {
        Json::Object(_) if result["state"] == "excluded" => result["name"].to_string(),
        Json::Object(fields) => fields.values().map(excluded).collect(),
        Json::Array(items) => items.iter().map(excluded).collect(),
        _ => String::new(),
    }
}

async fn warnings(node: &Node) -> String {
    format!("{:?}", node.status().await.warnings)
}

/// Runs a command without `--yes`, and returns its exit code and all that it printed.
pub fn transcript(node: &Node, line: &str) -> (Option<i32>, String) {
    let words: Vec<_> = line.split(' ').collect();
    let output = block_in_place(|| rhizome(&node.dir, &words).output().unwrap());
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

async fn restore_copy(scene: &mut Scene, create: &str, noun: &str) -> String {
    let (copy, words) = (scene.path("copy.car"), scene.path("words"));
    let created = run(&scene.ana, &format!("{create} {copy}"));
    scene.cloud.kill();
    scene.ben.stop().await;
    scene.ana = empty(&scene.world, "new").await;
    run(
        &scene.ana,
        &format!("{noun} restore {copy} --words-file {words} --retire laptop --offline"),
    );
    excluded(&created)
}

async fn restore_from_host(scene: &mut Scene) -> String {
    let report = warnings(&scene.ana).await;
    scene.ana = empty(&scene.world, "new").await;
    let (host, words) = (scene.cloud.cable.local_addr(), scene.path("words"));
    let restore =
        format!("recovery restore --peer {host} --words-file {words} --retire laptop --yes");
    let (exit, printed) = transcript(&scene.ana, &restore);
    assert!(exit == Some(9) && printed.contains("Diary"), "{exit:?}: {printed}");
    report
}

async fn export_and_import(scene: &mut Scene) -> String {
    let out = scene.path("out");
    let exported = run(&scene.ana, &format!("export {out}"));
    scene.ana = person(&scene.world, "new").await;
    run(&scene.ana, &format!("data import {out}/documents.jsonl"));
    for space in ["Trip", "Diary", "Club"] {
        run(&scene.ana, &format!("space create {space} --local"));
        run(
            &scene.ana,
            &format!("data import {out}/spaces/{space}/documents.jsonl --space {space}"),
        );
    }
    run(&scene.ana, &format!("folder add {out}/folders/Papers"));
    run(&scene.ana, &format!("folder add {out}/folders/Archive"));
    run(&scene.ana, &format!("folder add {out}/spaces/Trip/folders/Photos --space Trip"));
    exported["excluded"].to_string()
}

async fn lose_laptop(scene: &mut Scene) {
    let phone = empty(&scene.world, "phone").await;
    link(&scene.ana, &phone, DeviceKind::Phone).await;
    let laptop = std::mem::replace(&mut scene.ana, phone);
    for row in ROWS.into_iter().filter(|row| ![Row::DeletedDocument, Row::Site].contains(row)) {
        until("the phone has synced", PATIENCE, async || row.read(scene)).await;
    }
    run(&scene.ana, "data settle");
    drop(laptop);
    run(
        &scene.ana,
        &format!("device lost laptop --confirm=laptop --words-file {}", scene.path("words")),
    );
}

async fn replace_host(scene: &mut Scene) -> String {
    let devices = scene.ana.devices().await;
    let old = devices.iter().find(|device| device.kind == DeviceKind::CloudPeer).unwrap();
    scene.cloud = scene.world.host("second").await;
    scene.cloud.start().await;
    // Without a restart, the laptop would take a minute to notice the dead connection.
    scene.ana.stop().await;
    scene.ana.start().await;
    add_peer(&scene.ana, &scene.cloud).await;
    let (exit, printed) = transcript(&scene.ana, &format!("peer remove {} --yes", old.id));
    assert_eq!(exit, Some(0), "{printed}");
    assert!(warnings(&scene.ana).await.contains("blog"));
    printed
}

async fn roll_back_host(scene: &mut Scene) {
    scene.cloud.stop().await;
    let image = folder::files(&scene.cloud.dir);
    scene.cloud.start().await;
    for path in ["plans/1", "plans/1 --space Trip"] {
        run(
            &scene.ana,
            &format!("data set {path} v=new again=true --wait committed --timeout 60s"),
        );
    }
    scene.cloud.stop().await;
    folder::put_back(&scene.cloud, &image);
    scene.cloud.start().await;
    scene.ana.stop().await;
    scene.ana.start().await;
}

async fn delete_spaces(scene: &mut Scene) -> String {
    let report = warnings(&scene.ana).await;
    scene.ana.stop().await;
    std::fs::remove_dir_all(scene.ana.dir.join("spaces")).unwrap();
    scene.ana.start().await;
    assert!(warnings(&scene.ana).await.contains("Diary: this device has no copy"));
    report
}

async fn prune(scene: &Scene) {
    // A replica prunes only history that a cloud peer holds.
    for flags in ["", " --space Trip"] {
        run(&scene.ana, &format!("snapshot create{flags}"));
        eventually(&scene.ana, &format!("snapshot prune{flags}"), |it| it["needed"].is_null())
            .await;
    }
}

fn leave(scene: &Scene) {
    for space in ["Trip", "Diary"] {
        let (exit, printed) = transcript(&scene.ana, &format!("space leave {space}"));
        assert!(exit != Some(0) && printed.contains(space), "{printed}");
    }
    refused(&scene.ana, "space leave Family", 6, "unbind");
    run(&scene.ana, "space leave Club");
    run(&scene.ana, &join_command(scene, "Club"));
}
