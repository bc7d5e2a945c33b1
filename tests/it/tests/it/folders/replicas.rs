//! Folders whose pod loses state, is rebuilt, restored, linked or removed.

use super::harness::{Device, FOLDER, conflict_copies, converge, pair, single};
use crate::spaces::{empty, eventually, person, refused, run};
use crate::support::{PATIENCE, World, folder, link, until};
use rhizome_api::DeviceKind;
use serde_json::Value as Json;
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_state_and_an_older_pod_delete_nothing() {
    let world = World::new();
    let (mut laptop, desk, _cloud) = pair(&world).await;
    for name in ["kept", "edited", "missing"] {
        laptop.files.write(name, name);
    }
    desk.files.receives("missing", "missing").await;

    // An index rebuild keeps the list and the agreed tree, so a deletion still counts.
    laptop.files.write("deleted", "deleted");
    laptop.upload().await;
    desk.files.receives("deleted", "deleted").await;
    laptop.folder(&["pause", FOLDER]);
    laptop.files.remove("deleted");
    laptop.folder(&["resume", FOLDER]);
    run(&laptop, "doctor --rebuild");
    desk.files.loses("deleted").await;

    // Without the agreed tree, an absent file is not a deletion and a stale one is updated.
    laptop.upload().await;
    laptop.folder(&["pause", FOLDER]);
    laptop.stop().await;
    let older_pod = folder::files(&laptop.dir);
    fs::remove_dir_all(laptop.dir.join("folder-state")).unwrap();
    laptop.files.remove("missing");
    desk.files.write("edited", "newer");
    desk.upload().await;
    laptop.go_online().await;
    laptop.folder(&["resume", FOLDER]);
    laptop.files.receives("missing", "missing").await;
    laptop.files.receives("edited", "newer").await;

    // The pod's folder goes back in time, and the directory does not.
    laptop.files.write("later", "later");
    laptop.upload().await;
    let known = laptop.versions().await;
    laptop.stop().await;
    folder::put_back(&laptop, &older_pod);
    laptop.go_online().await;
    // It is paused again. A scan before it has caught up would keep "edited" twice.
    let has_caught_up = async || {
        let versions = laptop.versions().await;
        known
            .keys()
            .all(|id| versions.contains_key(id))
            .then_some(())
            .ok_or(format!("{versions:?}"))
    };
    until("the laptop has caught up", PATIENCE, has_caught_up).await;
    laptop.folder(&["resume", FOLDER]);
    laptop.files.write("last", "last");
    desk.files.receives("last", "last").await;
    let tree = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!(Vec::from_iter(tree.keys()), ["edited", "kept", "last", "later", "missing"]);
    assert_eq!(tree["edited"].contents(), Some(&b"newer"[..]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_restored_from_a_backup_saves_newer_files_again() {
    let world = World::new();
    let mut laptop = single(&world).await;
    laptop.files.write("old", "in the backup");
    laptop.files.write("lost", "only in the backup");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    let [backup, words] = ["backup.car", "words"].map(|name| world.dir().join(name));
    fs::write(&words, run(&laptop, "recovery kit")["words"].as_str().unwrap()).unwrap();
    run(&laptop, &format!("backup create {}", backup.display()));
    // Backups and pins inside the folder are not synced: each would contain the earlier ones.
    run(&laptop, &format!("backup create {}", laptop.files.as_str()));
    run(&laptop, &format!("pin add disk {}", laptop.files.as_str()));
    laptop.files.write("new", "after the backup");
    laptop.folder(&["wait"]);
    assert_eq!(laptop.versions().await.len(), 3);
    let tree = laptop.files.tree();
    let copies = tree.keys().filter(|it| it.starts_with("rhizome-") && !it.contains('/'));
    assert_eq!(copies.inspect(|path| laptop.files.remove(path)).count(), 2);

    // A file that never stays quiet is not saved, and the status says so.
    let is_reported = async || {
        laptop.files.write("new", "after the backup");
        let warnings = laptop.status().await.warnings;
        let found = warnings.iter().any(|it| it.detail == "docs: 1 change is not saved yet");
        found.then_some(()).ok_or(format!("{warnings:?}"))
    };
    until("the status names the unsaved file", PATIENCE, is_reported).await;
    laptop.kill();
    laptop.files.remove("lost");

    let restored = Device { node: empty(&world, "new").await, files: laptop.files.clone() };
    let (backup, words) = (backup.display(), words.display());
    run(
        &restored,
        &format!("backup restore {backup} --words-file {words} --retire laptop --offline"),
    );
    assert_eq!(restored.add(&[])["joined"], true);
    restored.folder(&["wait"]);
    assert_eq!(Vec::from_iter(restored.files.tree().into_keys()), ["lost", "new", "old"]);
    assert_eq!(restored.versions().await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_follows_its_device_into_another_identity_and_pauses_on_removal() {
    let world = World::new();
    let (laptop, desk) = (single(&world).await, Device::new(&world, person(&world, "desk").await));
    desk.files.write("before", "before linking");
    desk.add(&[]);
    desk.folder(&["wait"]);
    link(&laptop, &desk, DeviceKind::Desktop).await;
    laptop.join(&[]).await;
    desk.files.write("after", "after linking");
    laptop.files.receives("before", "before linking").await;
    laptop.files.receives("after", "after linking").await;
    let tree = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!((tree.len(), conflict_copies(&tree).len()), (2, 0));
    assert_eq!(laptop.versions().await.len(), 2);

    let words = world.dir().join("words");
    fs::write(&words, run(&laptop, "recovery kit")["words"].as_str().unwrap()).unwrap();
    run(&laptop, &format!("device lost desk --confirm=desk --words-file {}", words.display()));
    let is_reported =
        |status: &Json| status["warnings"].to_string().contains("paused: this device");
    eventually(&desk, "status", is_reported).await;
    // Its directory can be released while another identity is selected.
    desk.create("Other", DeviceKind::Desktop).await;
    desk.folder(&["remove", desk.files.as_str()]);
    assert_eq!(desk.files.tree(), tree);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_directory_continues_and_overlaps_are_refused() {
    let world = World::new();
    let (mut laptop, _desk, _cloud) = pair(&world).await;
    let link = world.dir().join("link");
    std::os::unix::fs::symlink(&laptop.files.root, &link).unwrap();
    for dir in [link.join("inner"), laptop.dir.join("inner"), world.dir().to_owned()] {
        let error = laptop.attempt(&["folder", "add", dir.to_str().unwrap()]).unwrap_err();
        assert!(error.to_string().contains("overlaps"), "{error}");
    }
    assert!(laptop.files.tree().is_empty());

    // A moved directory continues its folder, and a copy does not silently become a new one.
    laptop.files.write("moving", "moving");
    laptop.folder(&["wait"]);
    let [moved, copy] = ["moved", "copy"].map(|name| world.dir().join(name));
    fs::rename(&laptop.files.root, &moved).unwrap();
    laptop.files.root = moved;
    assert_eq!(laptop.folder(&["add", laptop.files.as_str()])["folder"]["name"], FOLDER);
    laptop.folder(&["wait"]);
    assert_eq!(laptop.versions().await.len(), 1);
    fs::create_dir_all(copy.join(".rhizome")).unwrap();
    fs::copy(laptop.files.path(".rhizome/id"), copy.join(".rhizome/id")).unwrap();
    refused(&laptop, &format!("folder add {}", copy.display()), 2, "should join the folder docs");
}
