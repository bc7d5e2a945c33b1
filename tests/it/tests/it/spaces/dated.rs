//! Pins that keep several dated backups.

use super::backups::{path, prints, says, words};
use super::{empty, person, reads, run, trip, write};
use crate::support::pin_blocks::{remove, stored};
use crate::support::{Node, World, random};
use rhizome_schema::Timestamp;
use serde_json::{Value as Json, json};
use std::fs;
use std::time::Duration;

fn history(node: &Node) -> Vec<Json> {
    run(node, "pin history disk")["backups"].as_array().unwrap().clone()
}

async fn write_large(node: &Node) {
    let text = data_encoding::BASE64.encode(&random::<60_000>());
    node.commit("notes/large", json!({ "text": text })).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_by_date_has_that_dates_data_although_the_host_has_later_changes() {
    let world = World::new();
    let ((ana, _ben, _cloud), mut new) = tokio::join!(trip(&world), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &ana).await);
    write_large(&ana).await;
    says(&ana, &format!("pin add disk {disk} --keep 0"), 2, "from 1 to");
    run(&ana, &format!("pin add disk {disk} --keep 3"));
    for city in ["Oslo", "Bern", "Riga"] {
        ana.commit("notes/city", json!({ "name": city })).await;
        write(&ana, "plan", city);
        let last = &run(&ana, "pin sync")["pins"][0]["last"];
        assert!(last["bytes_uploaded"].as_u64().unwrap() < 30_000, "{last}");
    }
    let backups = history(&ana);
    assert_eq!(backups.len(), 3);
    run(&ana, "pin remove disk");
    run(&ana, &format!("pin add disk {disk}"));
    assert_eq!(run(&new, &format!("pin history {disk} {kit}"))["backups"], json!(backups));

    let just_before = |backup: &Json| {
        let at = Timestamp::at_ms(backup["created_ms"].as_u64().unwrap() - 1);
        format!("pin restore {disk} {kit} --at {at}")
    };
    says(&new, &just_before(&backups[2]), 5, "no backup from that time");
    super::refused(&ana, &just_before(&backups[1]), 6, "has an identity");
    run(&new, &just_before(&backups[1]));
    // A space dials its host as soon as the restore ends.
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(run(&new, "data get notes/plan --space Trip")["document"]["fields"]["text"], "Oslo");
    assert_eq!(new.get("notes/city").await.unwrap()["name"], "Oslo");
    assert_eq!(new.get("notes/large").await.unwrap(), ana.get("notes/large").await.unwrap());

    let last = &run(&ana, &format!("pin add disk {disk} --keep 1"))["pins"][0]["last"];
    assert_eq!(history(&ana).len(), 1);
    run(&ana, "pin verify");
    assert_eq!(last["blocks"], stored(&disk).len());

    new.stop().await;
    fs::remove_file(new.dir.join("isolated")).unwrap();
    new.start().await;
    reads(&new, "plan", "Riga").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_earlier_backup_is_repaired_or_reported_and_displaces_no_other() {
    let world = World::new();
    let (ana, disk) = (person(&world, "Ana").await, path(&world, "disk"));
    write_large(&ana).await;
    run(&ana, &format!("pin add disk {disk} --keep 9"));
    let blocks = Vec::from_iter(stored(&disk).into_iter().map(|it| it.block));
    write_large(&ana).await;
    run(&ana, "pin sync");
    remove(&disk, blocks[0].cid);
    says(&ana, "pin sync", 0, "1 block was missing");
    assert!(stored(&disk).iter().any(|it| it.block == blocks[0]));

    // Only the target has the root of an earlier backup.
    let is_root = |bytes: &[u8]| rhizome_block::peek_kind(bytes) == Some("backup");
    remove(&disk, blocks.iter().find(|it| is_root(&it.bytes)).unwrap().cid);
    says(&ana, "pin sync", 9, "1 earlier backup cannot be repaired");
    let backups = history(&ana);
    assert_eq!(backups.iter().position(|it| it["damaged"] == true), Some(backups.len() - 1));
    for command in ["pin sync", "pin verify"] {
        assert!(!prints(&ana, command, 9).contains("missing or corrupt"));
        assert_eq!(history(&ana), backups);
    }
    run(&ana, &format!("pin add disk {disk} --keep 2"));
}
