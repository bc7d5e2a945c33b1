//! Killed pods resume their folders, and large files stream.

use super::harness::{Device, Dir, conflict_copies, converge, pair, unsynced_pair};
use crate::spaces::backups::{path, words};
use crate::spaces::{empty, run};
use crate::support::{Node, PATIENCE, World, folder, is_long};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::task::block_in_place;

const MEBIBYTE: usize = 1 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kills_during_scan_transfer_and_write_lose_and_repeat_nothing() {
    let world = World::new();
    let (mut laptop, mut desk, _cloud) = unsynced_pair(&world).await;
    desk.stop().await;
    let count = if is_long() { 12_000 } else { 1_200 };
    for number in 0..count {
        laptop.files.write(&format!("{}/{number}.txt", number % 30), format!("file {number}"));
    }
    write_noise(&laptop.files.path("large.bin"), 24);
    let expected = laptop.files.tree();

    // The first scan, then an upload whose blocks are stored but not yet referenced.
    laptop.add(&[]);
    laptop.kill();
    let (store, before) = (segments(&laptop), used_bytes(&segments(&laptop)));
    laptop.spawn();
    kill_when(&mut laptop, || used_bytes(&store) > before + 8 * MEBIBYTE);
    laptop.go_online().await;
    laptop.upload().await;

    // The transfer, then the staging of files, then their placement.
    let (store, files) = (segments(&desk), desk.files.clone());
    desk.spawn();
    kill_when(&mut desk, || used_bytes(&store) > 8 * MEBIBYTE);
    desk.start().await;
    desk.join(&[]).await;
    kill_when(&mut desk, || entries(&files.path(".rhizome/tmp")) + entries(&files.root) > 1);
    assert_only_whole_files(&files, &laptop.files);
    desk.spawn();
    kill_when(&mut desk, || entries(&files.root) > 1);
    assert_only_whole_files(&files, &laptop.files);
    desk.go_online().await;

    assert_eq!(converge(&[&laptop.files, &desk.files]).await, expected);
    desk.upload().await;
    let versions = desk.versions().await;
    assert_eq!(versions.values().filter(|it| it["kind"] == "file").count(), count + 1);
    assert_eq!(conflict_copies(&desk.files.tree()), [""; 0]);
    assert_eq!(entries(&desk.files.path(".rhizome/tmp")), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_file_syncs_through_a_blind_host_survives_kills_and_restores_from_a_pin() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = pair(&world).await;
    desk.go_offline().await;
    laptop.files.write("tax-audit/whistleblower.txt", "the password is swordfish");
    laptop.upload().await;
    for (path, bytes) in folder::searchable(&cloud.dir) {
        for secret in ["tax-audit", "whistleblower", "swordfish", "org.rhizome.files"] {
            assert!(!folder::contains(&bytes, secret.as_bytes()), "{secret} in {}", path.display());
        }
    }

    let (video, mebibytes) = (world.dir().join("video.bin"), if is_long() { 5 << 10 } else { 20 });
    write_noise(&video, mebibytes);
    let part = (mebibytes / 3).min(256) * MEBIBYTE;
    laptop.stop().await;
    fs::hard_link(&video, laptop.files.path("video.bin")).unwrap();
    kill_after_storing(&mut laptop, part).await;
    laptop.folder(&["wait"]);
    laptop.attempt(&["data", "settle", "--level", "copied", "--timeout", "1h"]).unwrap();
    laptop.is_copied_to("cloud").await;
    assert_memory_is_bounded(&laptop, "upload");
    let (disk, kit) = (path(&world, "disk"), words(&world, &laptop).await);
    laptop.stop().await;
    fs::remove_dir_all(&laptop.dir).unwrap();

    kill_after_storing(&mut desk, part).await;
    assert_receives(&desk, &video).await;
    assert_memory_is_bounded(&desk, "download");
    run(&desk, &format!("pin add disk {disk}"));
    assert_memory_is_bounded(&desk, "download and pin");
    peak_memory(&cloud, "hosting");
    tokio::join!(desk.stop(), cloud.stop());
    for dir in [&desk.dir, &desk.files.root, &cloud.dir] {
        fs::remove_dir_all(dir).unwrap();
    }

    let new = Device::new(&world, empty(&world, "new").await);
    run(&new, &format!("pin restore {disk} {kit} --offline --retire cloud"));
    new.add(&[]);
    assert_receives(&new, &video).await;
    assert_memory_is_bounded(&new, "restore");
}

/// Starts a stopped pod, kills it once its store has grown by `bytes`, and starts it again.
async fn kill_after_storing(device: &mut Device, bytes: usize) {
    let store = segments(device);
    let limit = used_bytes(&store) + bytes;
    device.spawn();
    kill_when(device, || used_bytes(&store) > limit);
    device.go_online().await;
}

async fn assert_receives(device: &Device, video: &Path) {
    let size = fs::metadata(video).unwrap().len();
    device.eventually(&["wait"], |it| it["folders"][0]["bytes"].as_u64() > Some(size)).await;
    assert_same_bytes(&device.files.path("video.bin"), video);
}

/// Kills the pod as soon as `is_due` holds.
fn kill_when(device: &mut Device, is_due: impl Fn() -> bool) {
    let since = Instant::now();
    block_in_place(|| {
        while !is_due() {
            assert!(since.elapsed() < PATIENCE, "{} never got that far", device.name);
            std::thread::sleep(Duration::from_millis(2));
        }
    });
    device.kill();
}

fn assert_only_whole_files(partial: &Dir, source: &Dir) {
    let source = source.tree();
    for (path, entry) in partial.tree() {
        assert_eq!(source.get(&path), Some(&entry), "{path}");
    }
}

fn assert_memory_is_bounded(node: &Node, work: &str) {
    assert!(peak_memory(node, work) < Some(256 << 10), "{} used too much memory", node.name);
}

/// Prints and returns the pod's peak resident memory in KiB, where the system reports it.
fn peak_memory(node: &Node, work: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{}/status", node.pid())).ok()?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let kibibytes: u64 = peak.trim().trim_end_matches(" kB").parse().unwrap();
    println!("peak memory of {} ({work}): {} MiB", node.name, kibibytes >> 10);
    Some(kibibytes)
}

fn segments(device: &Device) -> std::path::PathBuf {
    folder::store(&device.dir).join("segments")
}

fn used_bytes(segments: &Path) -> usize {
    let files = fs::read_dir(segments).unwrap().flatten();
    files.filter_map(|file| file.metadata().ok()).map(|it| it.len() as usize).sum()
}

fn entries(dir: &Path) -> usize {
    fs::read_dir(dir).map_or(0, Iterator::count)
}

/// Writes mebibytes that neither compress nor repeat.
fn write_noise(path: &Path, mebibytes: usize) {
    let (mut file, mut chunk) = (File::create(path).unwrap(), vec![0; MEBIBYTE]);
    for _ in 0..mebibytes {
        getrandom::fill(&mut chunk).unwrap();
        file.write_all(&chunk).unwrap();
    }
}

/// Compares files of whole mebibytes.
fn assert_same_bytes(one: &Path, other: &Path) {
    let [mut one, mut other] = [one, other].map(|path| File::open(path).unwrap());
    let size = one.metadata().unwrap().len();
    assert_eq!(other.metadata().unwrap().len(), size);
    let (mut left, mut right) = (vec![0; MEBIBYTE], vec![0; MEBIBYTE]);
    for offset in (0..size).step_by(MEBIBYTE) {
        one.read_exact(&mut left).unwrap();
        other.read_exact(&mut right).unwrap();
        assert!(left == right, "the files differ after byte {offset}");
    }
}
