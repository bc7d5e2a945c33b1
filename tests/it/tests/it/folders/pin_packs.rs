//! Folder pins pack their small blocks, and `recovery test` reads them.

use super::cache::noise;
use super::harness::{Device, Dir, single};
use crate::spaces::backups::{path, says, words};
use crate::spaces::{refused, run, write};
use crate::support::World;
use crate::support::folder::files;
use crate::support::pin_blocks::{corrupt, pack_name, remove, stored};
use rhizome_block::{Block, peek_kind, peek_version};
use serde_json::{Value as Json, json};
use std::fs;
use std::path::{Path, PathBuf};

/// A pod with this many small files, and its pin.
async fn pinned(world: &World, count: u8) -> (Device, String) {
    let (laptop, disk) = (single(world).await, path(world, "disk"));
    (0..count).for_each(|n| laptop.files.write(&format!("{n}"), noise(n.into(), 9000)));
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    run(&laptop, &format!("pin add disk {disk}"));
    (laptop, disk)
}

fn last(laptop: &Device, command: &str) -> Json {
    run(laptop, command)["pins"][0]["last"].take()
}

/// Largest first.
fn packs(disk: &str) -> Vec<PathBuf> {
    let mut packs = Vec::from_iter(files(disk.as_ref()));
    packs.retain(|(path, _)| pack_name(path).is_some());
    packs.sort_by_key(|(_, bytes)| std::cmp::Reverse(bytes.len()));
    packs.into_iter().map(|(path, _)| Path::new(disk).join(path)).collect()
}

/// The pin has each block of its backups once and intact, and no other.
#[track_caller]
fn assert_exact(disk: &str, run: &Json) {
    let blocks = stored(disk);
    assert!(blocks.iter().all(|it| it.block.holds()));
    assert_eq!(run["blocks"], blocks.len());
}

async fn assert_extracts(world: &World, laptop: &Device, disk: &str) {
    let (out, kit) = (path(world, "out"), words(world, laptop).await);
    run(laptop, &format!("pin extract {disk} docs --to {out} {kit}"));
    assert_eq!(Dir { root: out.into() }.tree(), laptop.files.tree());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_files_share_a_pack_and_many_runs_leave_few_packs() {
    let world = World::new();
    let (laptop, disk) = pinned(&world, 200).await;
    assert!(stored(&disk).len() > 200);
    assert_eq!(files(disk.as_ref()).len(), 3, "a pack, a root block and its marker");
    let large = packs(&disk).remove(0);
    for n in 0..12 {
        laptop.files.write(&format!("later{n}"), noise(300 + n, 90_000));
        last(&laptop, "pin sync");
        assert!(packs(&disk).len() <= 8);
        assert!(n > 0 || large.exists(), "a few dead blocks cause no rewrite");
    }
    assert_exact(&disk, &last(&laptop, "pin verify"));
    assert_extracts(&world, &laptop, &disk).await;
    run(&laptop, "pin remove disk --delete");
    assert!(files(disk.as_ref()).is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrupt_block_a_corrupt_index_and_a_truncated_or_lost_pack_are_repaired() {
    let world = World::new();
    let (laptop, disk) = pinned(&world, 40).await;
    corrupt(&stored(&disk)[0]);
    let verified = last(&laptop, "pin verify");
    assert_eq!(verified["blocks_damaged"], 1);
    assert!(verified["bytes_uploaded"].as_u64() < Some(30_000), "{verified}");
    assert_exact(&disk, &verified);

    let pack = packs(&disk).remove(0);
    let mut bytes = fs::read(&pack).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&pack, &bytes).unwrap();
    assert_extracts(&world, &laptop, &disk).await;
    let synced = last(&laptop, "pin sync");
    assert_eq!([&synced["blocks_damaged"], &synced["bytes_uploaded"]], [0, 0]);
    assert_exact(&disk, &synced);

    for kept in [Some(bytes.len() / 2), Some(0), None] {
        let pack = packs(&disk).remove(0);
        match kept {
            Some(len) => fs::write(&pack, &fs::read(&pack).unwrap()[..len]).unwrap(),
            None => fs::remove_file(pack).unwrap(),
        }
        let synced = last(&laptop, "pin sync");
        assert_ne!(synced["blocks_damaged"], 0);
        assert_exact(&disk, &synced);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pin_of_version_1_keeps_its_root_and_its_loose_blocks() {
    let world = World::new();
    let (laptop, disk) = pinned(&world, 20).await;
    let (mut root, blocks) = (String::new(), stored(&disk));
    let device = packs(&disk)[0].ancestors().nth(2).unwrap().to_owned();
    let roots = device.with_file_name("roots");
    [&device, &roots].iter().for_each(|folder| fs::remove_dir_all(folder).unwrap());
    for mut block in blocks.into_iter().map(|it| it.block) {
        if peek_kind(&block.bytes) == Some("pin") {
            assert_eq!(peek_version(&block.bytes), Some(2));
            block.bytes[9] = 1;
            block = Block { cid: rhizome_block::Cid::of(block.cid.codec(), &block.bytes), ..block };
            root = block.cid.to_string();
        }
        let path = format!("{:02x}/{}", block.cid.digest()[0], block.cid);
        Dir { root: device.clone() }.write(&path, block.bytes);
    }
    Dir { root: roots }.write(&format!("{}-{root}", device.file_name().unwrap().display()), "");

    let before = files(disk.as_ref());
    assert_eq!(last(&laptop, "pin verify")["root"], root);
    assert!(files(disk.as_ref()) == before);
    laptop.files.write("later", "text");
    assert!(last(&laptop, "pin sync")["bytes_uploaded"].as_u64() < Some(50_000));
    corrupt(stored(&disk).iter().find(|it| pack_name(&it.path).is_none()).unwrap());
    assert_exact(&disk, &last(&laptop, "pin verify"));
    assert_extracts(&world, &laptop, &disk).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recovery_test_reads_a_pin_and_reports_what_it_lacks() {
    let world = World::new();
    let (laptop, disk) = pinned(&world, 3).await;
    refused(&laptop, "recovery test --pin other", 5, "no pin is named");
    run(&laptop, "space create Trip");
    write(&laptop, "plan", "Rome");
    says(&laptop, "recovery test", 9, "the pin does not have it");
    laptop.files.write("film", noise(9, 1_500_000));
    laptop.folder(&["wait"]);
    says(&laptop, "recovery test --pin disk", 9, "1 of 4 attachments missing from the pin");
    run(&laptop, "pin sync");
    let tested = run(&laptop, "recovery test");
    assert_eq!([&tested["pin"], &tested["from"]], [&json!("disk"), &json!(disk)]);
    assert_eq!(tested["attachments"], json!({ "kept": 4, "asked": 4, "damaged": 0 }));
    assert_eq!(tested["holdings"][0]["state"], "included");
    assert!(!laptop.dir.join("recovery-test").exists());
    write(&laptop, "plan", "Naples");
    says(&laptop, "recovery test", 9, "later change");

    run(&laptop, &format!("backup schedule {}", path(&world, "files")));
    assert_eq!(run(&laptop, "recovery test")["pin"], Json::Null);
    run(&laptop, "pin sync");
    corrupt(&stored(&disk)[0]);
    says(&laptop, "recovery test --pin disk", 8, "1 of 4 attachments damaged on the pin");
    run(&laptop, "pin verify");
    let is_root = |block: &Block| peek_kind(&block.bytes) == Some("backup");
    remove(&disk, stored(&disk).iter().find(|it| is_root(&it.block)).unwrap().block.cid);
    says(&laptop, "recovery test --pin disk", 8, "rhizome pin verify disk");
    run(&laptop, "pin verify");
    run(&laptop, "recovery test --pin disk");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_recovery_test_samples_the_files_of_a_space() {
    let world = World::new();
    let (laptop, disk) = pinned(&world, 1).await;
    run(&laptop, "space create Trip");
    let maps = Dir::create(world.dir().join("maps"));
    maps.write("rome", noise(2, 700_000));
    laptop.folder(&["add", maps.as_str(), "--name", "maps", "--space", "Trip"]);
    laptop.folder(&["wait"]);
    run(&laptop, "pin sync");
    run(&laptop, "recovery test");
    corrupt(&stored(&disk)[0]);
    says(&laptop, "recovery test", 8, "damage in 1 of its attachments");
}
