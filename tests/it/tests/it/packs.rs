//! Packs on real pods: freeing space, a full disk, and repair.

use crate::collection::{assert_attachment, delete_and_forget, import, stored};
use crate::full::on_small_disk;
use crate::support::folder::{
    corrupt_largest_block, ends_of_sections, segment, store, store_files,
};
use crate::support::{Node, World, laptop_and_phone, lone_laptop, random};
use rhizome_api::data::SetRequest;
use rhizome_api::import::ApplyRequest;
use rhizome_api::status::DoctorRequest;
use rhizome_api::{DataSet, Doctor, Empty, ImportApply, LogVerify};
use serde_json::json;
use std::fs;
use std::os::unix::fs::MetadataExt;

const MIB: u64 = 1 << 20;

async fn assert_intact_after_rebuild(node: &Node) {
    assert!(node.ask::<Doctor>(&DoctorRequest { rebuild: true }).await.rebuilt);
    let damage = node.ask::<LogVerify>(&Empty {}).await.damage;
    assert!(damage.is_empty(), "{damage:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn freeing_one_attachment_rewrites_only_its_pack() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let (kept, picture) = import(&world, &laptop, "kept", 18 * MIB).await;
    let (deleted, _) = import(&world, &laptop, "deleted", MIB / 2).await;
    let packs = store_files(&laptop, "pack");
    let inodes = || Vec::from_iter(packs.iter().map(|pack| pack.metadata().unwrap().ino()));
    let (before, bytes) = (inodes(), stored(&laptop).await);
    delete_and_forget(&laptop, &deleted).await;
    assert_eq!(Vec::from_iter(before.iter().zip(inodes()).map(|(a, b)| *a == b)), [true, false]);
    assert!(stored(&laptop).await < bytes - MIB * 9 / 20);
    assert_intact_after_rebuild(&laptop).await;
    assert_attachment(&laptop, &kept, &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_import_returns_its_space_and_a_full_disk_can_be_freed() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, 256).await else { return };
    let (kept, picture) = import(&world, &laptop, "kept", 17 * MIB).await;
    let (deleted, _) = import(&world, &laptop, "deleted", 6 * MIB).await;

    // File contents stop at 24 MiB of free space, so the first file and half of the second fit.
    disk.fill(46 << 20);
    let (folder, before) = (world.dir().join("large"), stored(&laptop).await);
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("note.md"), "![](a.png) ![](b.png)").unwrap();
    for (name, bytes) in [("a.png", 2 * MIB), ("b.png", 26 * MIB)] {
        let noise = Vec::from_iter((0..bytes / 4096).map(|_| random::<4096>())).concat();
        fs::write(folder.join(name), noise).unwrap();
    }
    let request = ApplyRequest { path: folder.display().to_string(), ..ApplyRequest::default() };
    let answer = laptop.stream::<ImportApply>(&request).await.finish(|_| {}).await.unwrap();
    assert!(answer.failed[0].reason.contains("disk is full"), "{answer:?}");
    assert!(stored(&laptop).await < before + MIB / 4);

    // Ordinary writes stop at 16 MiB, which is less than a copy of the live data needs.
    disk.fill(15 << 20);
    let write = SetRequest { path: "notes/1".into(), fields: json!({}), ..SetRequest::default() };
    laptop.client.ask::<DataSet>(&write).await.unwrap_err();
    delete_and_forget(&laptop, &deleted).await;
    assert!(stored(&laptop).await < before - 5 * MIB);
    laptop.ask::<DataSet>(&write).await;
    assert_attachment(&laptop, &kept, &picture).await;
    laptop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrupt_or_missing_pack_is_reported_and_repaired_from_a_peer() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    let (path, picture) = import(&world, &laptop, "photos", 2 * MIB).await;
    laptop.is_copied_to("phone").await;
    let delete_pack: fn(&Node) = |node| fs::remove_file(&store_files(node, "pack")[0]).unwrap();
    for damage in [corrupt_largest_block, delete_pack] {
        laptop.stop().await;
        damage(&laptop);
        laptop.start().await;
        laptop.meets("phone").await;
        let [found] = laptop.repair().await.damage.try_into().unwrap();
        assert!(found.segment.ends_with(".pack") && found.repaired, "{found:?}");
        assert_eq!(found.from, ["phone"]);
    }
    phone.stop().await;
    assert_intact_after_rebuild(&laptop).await;
    assert_attachment(&laptop, &path, &picture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn corrupt_references_are_restored_without_a_peer() {
    for (is_pruned, loses_index) in [(false, false), (false, true), (true, false), (true, true)] {
        let world = World::new();
        let mut laptop = lone_laptop(&world).await;
        let (path, picture) = import(&world, &laptop, "photos", MIB / 8).await;
        if is_pruned {
            crate::collection::forget(&laptop).await;
        }
        laptop.stop().await;
        let file = if is_pruned { store_files(&laptop, "car").remove(0) } else { segment(&laptop) };
        let mut bytes = fs::read(&file).unwrap();
        for pair in ends_of_sections(&bytes).windows(2) {
            if rhizome_block::peek_kind(&bytes[pair[0] + 37..]) == Some("packed") {
                bytes[pair[1] - 1] ^= 1;
            }
        }
        fs::write(file, bytes).unwrap();
        if loses_index {
            fs::remove_dir_all(store(&laptop.dir).join("index")).unwrap();
        }
        laptop.start().await;
        let damage = laptop.repair().await.damage;
        assert!(loses_index || !damage.is_empty());
        assert!(damage.iter().all(|it| it.repaired), "{is_pruned} {loses_index}: {damage:?}");
        assert_intact_after_rebuild(&laptop).await;
        assert_attachment(&laptop, &path, &picture).await;
    }
}
