//! Libraries that are larger than their pods' disks, and pins as a source of lost files.

use super::cache::{evicts_all, hosted, noise};
use super::harness::{Device, Dir, FOLDER, Tree, unsynced_pair};
use crate::spaces::backups::{path, words};
use crate::spaces::{eventually, refused, run};
use crate::support::{PATIENCE, SmallDisk, World, add_peer, link, skip, until};
use rhizome_api::DeviceKind;
use serde_json::{Value as Json, json};
use std::fs::File;
use std::io::{Read, Write};
use std::sync::Arc;

const MIB: usize = 1 << 20;

/// The paths and sizes of some files.
type Library = Vec<(String, usize)>;

/// An empty pod on a disk of its own. Its directory is on another.
async fn small_pod(world: &World, name: &str, mebibytes: u32) -> Option<Device> {
    let place = Dir::create(world.dir().join(format!("{name}-disk")));
    let disk = SmallDisk::new(&place.root, mebibytes).map_err(|why| skip(&why)).ok()?;
    let mut pod = Device::new(world, world.node(name).await);
    pod.inhabit(&Arc::new(disk));
    pod.start().await;
    Some(pod)
}

fn library(video_bytes: usize, photos: usize, notes: usize) -> Library {
    let photos = (0..photos).map(|n| (format!("photo-{n}"), 3 * MIB));
    let notes = (0..notes).map(|n| (format!("scan-{n}"), 100_000 + n));
    photos.chain(notes).chain([("video".to_owned(), video_bytes)]).collect()
}

/// The contents of a library's files, in pieces that all differ.
fn pieces(library: &Library, seed: u64) -> impl Iterator<Item = (&str, Vec<u8>)> {
    let (base, mut number) = (noise(seed, MIB), 0_u64);
    let sizes = library.iter().flat_map(|(path, size)| {
        (0..*size).step_by(MIB).map(move |offset| (path.as_str(), MIB.min(size - offset)))
    });
    sizes.map(move |(path, size)| {
        number += 1;
        let mut piece = base[..size].to_vec();
        piece[..8].copy_from_slice(&number.to_le_bytes());
        (path, piece)
    })
}

fn write(dir: &Dir, library: &Library, seed: u64) {
    library.iter().for_each(|(path, _)| dir.write(path, ""));
    for (path, piece) in pieces(library, seed) {
        File::options().append(true).open(dir.path(path)).unwrap().write_all(&piece).unwrap();
    }
}

/// Waits until a directory has the library, byte for byte.
async fn has(dir: &Dir, library: &Library, seed: u64) {
    let compare = async || {
        let differs = |(path, size): &&(String, usize)| {
            dir.path(path).metadata().map(|it| it.len()).ok() != Some(*size as u64)
        };
        if let Some((path, _)) = library.iter().find(differs) {
            return Err(format!("{path} is missing"));
        }
        let mut open: Option<(&str, File)> = None;
        for (path, piece) in pieces(library, seed) {
            if open.as_ref().is_none_or(|it| it.0 != path) {
                open = Some((path, File::open(dir.path(path)).map_err(|it| it.to_string())?));
            }
            let mut found = vec![0; piece.len()];
            if open.as_mut().unwrap().1.read_exact(&mut found).is_err() || found != piece {
                return Err(format!("{path} differs"));
            }
        }
        Ok(())
    };
    until(&format!("{} has the library", dir.as_str()), 4 * PATIENCE, compare).await;
}

fn risks(status: &Json) -> Vec<&str> {
    let risks = status["safety"]["risks"].as_array().into_iter().flatten();
    risks.filter_map(|risk| risk["kind"].as_str()).collect()
}

async fn warns_of_overwriting(pod: &Device) {
    // After a rebuild, the pod lists its files one by one. Status names only the first hundred.
    let names_video = |it: &Json| {
        let risk = &it["safety"]["risks"][0];
        risks(it).first() == Some(&"directory-only")
            && risk["paths"]
                .as_array()
                .is_some_and(|it| it.len() == 100 || it.contains(&json!("video")))
    };
    let status = eventually(pod, "status", names_video).await;
    let risk = &status["safety"]["risks"][0];
    assert!(risk["hint"].as_str().unwrap().contains("cannot be undone"), "{risk}");
}

async fn syncs_and_restores(disk_mebibytes: u32, library: &Library) {
    let world = World::new();
    let Some(mut laptop) = small_pod(&world, "laptop", disk_mebibytes).await else { return };
    let Some(mut desk) = small_pod(&world, "desk", disk_mebibytes).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    write(&laptop.files, library, 1);
    laptop.add(&[]);
    desk.join(&[]).await;
    laptop.folder(&["wait"]);
    has(&desk.files, library, 1).await;
    warns_of_overwriting(&laptop).await;
    warns_of_overwriting(&desk).await;

    let (pin, kit) = (path(&world, "pin"), words(&world, &laptop).await);
    run(&laptop, &format!("pin add disk {pin}"));
    eventually(&laptop, "status", |it| risks(it).is_empty()).await;
    desk.stop().await;
    laptop.stop().await;
    for pod in [&laptop, &desk] {
        std::fs::remove_dir_all(&pod.files.root).unwrap();
    }

    let Some(new) = small_pod(&world, "new", disk_mebibytes).await else { return };
    let out = Dir::create(world.dir().join("out"));
    run(&new, &format!("pin extract {pin} {FOLDER} --to {} {kit}", out.as_str()));
    has(&out, library, 1).await;
    std::fs::remove_dir_all(&out.root).unwrap();
    run(&new, &format!("pin restore {pin} --all-lost --folders-to {} {kit}", new.files.as_str()));
    has(&Dir { root: new.files.path(FOLDER) }, library, 1).await;
    assert_eq!(run(&new, "pin list")["pins"][0]["read_only"], true);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_library_and_a_file_larger_than_the_pods_sync_and_are_pinned_and_restored() {
    match std::env::var_os("RHIZOME_LONG") {
        Some(_) => syncs_and_restores(256, &library(600 * MIB, 125, 520)).await,
        None => syncs_and_restores(80, &library(84 * MIB, 6, 60)).await,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_in_only_one_directory_stops_the_replacement_of_its_pod() {
    let (world, library) = (World::new(), library(84 * MIB, 0, 0));
    let Some(laptop) = small_pod(&world, "laptop", 80).await else { return };
    let Some(desk) = small_pod(&world, "desk", 80).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    let (plan, loss) = ("device replace laptop --dry-run", "only a directory on laptop");
    eventually(&desk, plan, |it| it["losses"].to_string().contains(loss)).await;
    refused(&desk, &format!("device replace laptop {}", words(&world, &laptop).await), 6, loss);

    desk.join(&[]).await;
    has(&desk.files, &library, 1).await;
    eventually(&desk, plan, |it| it["losses"] == json!([])).await;
}

/// Overwrites every file with other bytes of the same size, and returns the time before that.
async fn overwrite(pod: &Device, library: &Library) -> String {
    let before = rhizome_api::format::moment(pod.status().await.now_ms + 1000);
    let after = pod.status().await.now_ms + 2000;
    eventually(pod, "status", |it| it["now_ms"].as_u64() > Some(after)).await;
    write(&pod.files, library, 2);
    pod.folder(&["wait"]);
    before
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overwriting_every_file_is_undone_from_a_pin_that_has_run_again() {
    let (world, library) = (World::new(), library(20 * MIB, 2, 150));
    let Some(mut laptop) = small_pod(&world, "laptop", 72).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    // The pin never gets this file's first version, which is no failure.
    laptop.files.write("scan-148", "edited");
    let library = Vec::from_iter(library.into_iter().filter(|it| it.0 != "scan-148"));
    write(&laptop.files, &library, 1);
    run(&laptop, &format!("pin add disk {}", path(&world, "pin")));
    eventually(&laptop, "status", |it| risks(it).is_empty()).await;

    let before = overwrite(&laptop, &library).await;
    run(&laptop, "pin sync");
    laptop.folder(&["restore", FOLDER, "--at", &before]);
    has(&laptop.files, &library, 1).await;

    // Nor does the version that no pin has fail a test, a restore, or the restored pod's pins.
    let (pin, kit) = (path(&world, "pin"), words(&world, &laptop).await);
    run(&laptop, "pin sync");
    run(&laptop, &format!("recovery test --pin disk {kit}"));
    laptop.stop().await;
    let Some(new) = small_pod(&world, "new", 72).await else { return };
    run(&new, &format!("pin restore {pin} --all-lost --folders-to {} {kit}", new.files.as_str()));
    has(&Dir { root: new.files.path(FOLDER) }, &library, 1).await;
    run(&new, &format!("pin add disk {pin}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pin_from_while_a_folder_was_deleted_is_no_copy_of_its_files() {
    let (world, library) = (World::new(), library(20 * MIB, 0, 0));
    let Some(laptop) = small_pod(&world, "laptop", 72).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    assert_eq!(laptop.status().await.storage.attachments_missing, 0);
    run(&laptop, &format!("folder delete {FOLDER} --yes"));
    run(&laptop, &format!("pin add disk {}", path(&world, "pin")));
    laptop.folder(&["undelete", FOLDER]);
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    warns_of_overwriting(&laptop).await;
    run(&laptop, "pin sync");
    eventually(&laptop, "status", |it| risks(it).is_empty()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overwriting_is_undone_from_the_files_that_another_pod_displaced() {
    let (world, library) = (World::new(), library(20 * MIB, 1, 3));
    let Some(laptop) = small_pod(&world, "laptop", 64).await else { return };
    let Some(desk) = small_pod(&world, "desk", 64).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    desk.join(&[]).await;
    has(&desk.files, &library, 1).await;

    let before = overwrite(&laptop, &library).await;
    has(&desk.files, &library, 2).await;
    laptop.folder(&["restore", FOLDER, "--at", &before]);
    has(&laptop.files, &library, 1).await;
    has(&desk.files, &library, 1).await;

    desk.folder(&["remove", FOLDER]);
    let kept = std::fs::read_dir(desk.files.path(".rhizome/displaced")).unwrap();
    assert!(kept.flatten().any(|it| it.metadata().unwrap().len() == 20 * MIB as u64));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conflicting_files_that_no_pod_stores_both_reach_both_disks() {
    let world = World::new();
    let Some(mut laptop) = small_pod(&world, "laptop", 64).await else { return };
    let Some(mut desk) = small_pod(&world, "desk", 64).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    laptop.files.write("photo", noise(1, 2 * MIB));
    laptop.add(&[]);
    desk.join(&[]).await;
    desk.files.receives("photo", noise(1, 2 * MIB)).await;
    desk.stop().await;
    laptop.files.write("photo", noise(2, 2 * MIB));
    laptop.folder(&["wait"]);
    laptop.stop().await;
    desk.files.write("photo", noise(3, 2 * MIB));
    desk.start().await;
    desk.folder(&["wait"]);
    laptop.start().await;
    let edits = [2, 3].map(|seed| noise(seed, 2 * MIB));
    let has_both =
        |tree: &Tree| edits.iter().all(|edit| tree.values().any(|it| it.contents() == Some(edit)));
    laptop.files.until("both edits", has_both).await;
    desk.files.until("both edits", has_both).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_host_gets_the_files_that_the_pod_has_no_room_for_after_a_rebuild() {
    let (world, library) = (World::new(), library(20 * MIB, 1, 3));
    let Some(laptop) = small_pod(&world, "laptop", 64).await else { return };
    laptop.create("Ana", DeviceKind::Laptop).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    run(&laptop, "doctor --rebuild");
    warns_of_overwriting(&laptop).await;

    let mut cloud = world.host("cloud").await;
    cloud.start().await;
    add_peer(&laptop, &cloud).await;
    eventually(&laptop, "status", |it| risks(it).is_empty()).await;
    let before = overwrite(&laptop, &library).await;
    laptop.folder(&["restore", FOLDER, "--at", &before]);
    has(&laptop.files, &library, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_pod_repairs_from_its_pin_what_a_lost_host_had() {
    let (world, library) = (World::new(), library(3 * MIB, 0, 3));
    let (laptop, mut cloud) = hosted(&world).await;
    write(&laptop.files, &library, 1);
    laptop.add(&[]);
    evicts_all(&laptop).await;
    let pin = path(&world, "pin");
    run(&laptop, &format!("pin add disk {pin}"));
    laptop.folder(&["remove", FOLDER]);
    std::fs::remove_dir_all(&laptop.files.root).unwrap();
    std::fs::rename(&pin, path(&world, "unplugged")).unwrap();
    cloud.stop().await;
    run(&laptop, "peer remove cloud");
    run(&laptop, "doctor --rebuild");
    assert_eq!(laptop.status().await.storage.attachments_missing, 4);

    std::fs::rename(path(&world, "unplugged"), &pin).unwrap();
    run(&laptop, "pin sync");
    assert_eq!(laptop.status().await.storage.attachments_missing, 0);
    run(&laptop, "pin remove disk");
    laptop.add(&[]);
    has(&laptop.files, &library, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn incoming_deletions_free_a_full_directory_at_once() {
    let world = World::new();
    let disk = match SmallDisk::new(&Dir::create(world.dir().join("disk")).root, 30) {
        Ok(disk) => disk,
        Err(why) => return skip(&why),
    };
    let (laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    laptop.files.write("old", noise(1, 20 * MIB));
    laptop.add(&[]);
    super::hazards::restart_under(&mut desk, &disk.command("env".as_ref())).await;
    desk.files = Dir { root: disk.inside().join("docs") };
    desk.join(&[]).await;
    let seen = Dir { root: disk.outside().join("docs") };
    let library = vec![("new".to_owned(), 20 * MIB)];
    seen.until("the old file arrives", |tree| tree.contains_key("old")).await;
    laptop.files.remove("old");
    write(&laptop.files, &library, 2);
    has(&seen, &library, 2).await;
}
