//! What a pin retains, and which of its backups a restore takes.

use super::backups::{lose_spaces, owner, path, prints, says, words};
use super::{empty, eventually, person, reads, run, write};
use crate::support::pin_blocks::{corrupt, stored};
use crate::support::{Node, World, export, laptop_and_phone, random};
use serde_json::json;

const DOCUMENTS: usize = 10;

/// Pins documents that have a block each, and flips a bit in one of those blocks.
async fn pin_and_damage(node: &Node, disk: &str) {
    for n in 0..DOCUMENTS {
        let text = data_encoding::BASE64.encode(&random::<8000>());
        node.commit(&format!("notes/{n}"), json!({ "text": text })).await;
    }
    run(node, &format!("pin add disk {disk}"));
    corrupt(&stored(disk)[0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_that_the_device_lost_stays_pinned_and_is_restored() {
    let world = World::new();
    let (mut ana, new) = tokio::join!(owner(&world), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &ana).await);
    run(&ana, &format!("pin add disk {disk}"));
    lose_spaces(&mut ana).await;
    for n in 0..2 {
        ana.commit("notes/late", json!({ "n": n })).await;
        says(&ana, "pin sync", 9, "Trip is missing");
    }
    ana.stop().await;
    let text = prints(&new, &format!("pin restore {disk} {kit} --offline --retire Ana"), 0);
    assert_eq!(new.get("notes/late").await.unwrap(), json!({ "n": 1 }));
    reads(&new, "plan", "Rome").await;
    says(&new, &format!("pin add disk {disk}"), 0, "Trip is in the backup");
    let file = text.lines().find_map(|line| line.strip_prefix("  rhizome space restore "));
    run(&new, &format!("space restore {}", file.unwrap()));
    write(&new, "plan", "Naples");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_takes_the_newest_data_and_not_the_latest_upload() {
    let world = World::new();
    let ((mut laptop, mut phone), new) =
        tokio::join!(laptop_and_phone(&world), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &laptop).await);
    phone.stop().await;
    laptop.commit("notes/late", json!({})).await;
    run(&laptop, &format!("pin add disk {disk}"));
    laptop.stop().await;
    phone.start().await;
    run(&phone, &format!("pin add disk {disk}"));
    phone.stop().await;
    assert_eq!(run(&new, &format!("pin restore {disk} {kit} --offline"))["documents"], 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_backup_of_a_removed_device_loses_even_if_it_is_later_and_further() {
    let world = World::new();
    let (stolen, mut second, new) =
        tokio::join!(person(&world, "Ana"), empty(&world, "second"), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &stolen).await);
    stolen.commit("notes/a", json!({})).await;
    run(&stolen, &format!("pin add disk {disk}"));
    run(&second, &format!("pin restore {disk} {kit} --offline --retire Ana"));
    run(&second, &format!("pin add disk {disk}"));
    second.stop().await;
    for n in 0..DOCUMENTS {
        stolen.commit(&format!("forged/{n}"), json!({})).await;
    }
    run(&stolen, "pin sync");
    says(&new, &format!("pin restore {disk} {kit} --offline"), 0, "another from removed device");
    assert_eq!(export(&new).await.0.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incomplete_restore_keeps_the_readable_documents_and_can_be_backed_up() {
    let world = World::new();
    let (mut ana, new) = tokio::join!(person(&world, "Ana"), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &ana).await);
    pin_and_damage(&ana, &disk).await;
    ana.stop().await;
    let restore = format!("pin restore {disk} {kit} --retire Ana");
    says(&new, &restore, 8, "--incomplete");
    says(&new, &format!("{restore} --incomplete --dry-run"), 9, "1 document is missing");
    says(&new, &format!("{restore} --incomplete"), 9, "1 document is missing");
    assert_eq!(export(&new).await.0.len(), DOCUMENTS - 1);
    new.commit("notes/new", json!({})).await;
    run(&new, "log verify");
    run(&new, &format!("pin add disk {disk}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incomplete_restore_counts_as_damaged_while_another_device_may_have_the_rest() {
    let world = World::new();
    let (ana, new) = tokio::join!(person(&world, "Ana"), empty(&world, "new"));
    let (disk, kit) = (path(&world, "disk"), words(&world, &ana).await);
    pin_and_damage(&ana, &disk).await;
    says(&new, &format!("pin restore {disk} {kit} --incomplete"), 9, "1 document is missing");
    assert_eq!(export(&new).await.0.len(), DOCUMENTS - 1);
    eventually(&new, "status", |status| status["storage"]["damaged"] == true).await;
}
