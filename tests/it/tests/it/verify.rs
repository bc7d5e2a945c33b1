//! `snapshot verify` reads a checkpoint again, here and at whoever holds it.

use crate::support::folder::corrupt_largest_block;
use crate::support::{PATIENCE, World, add_peer, household, lone_laptop, random, until};
use data_encoding::BASE64;
use rhizome_api::snapshot::VerifyRequest;
use rhizome_api::{Durability, Empty, IdentityList, SnapshotCreate, SnapshotVerify};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_comes_to_its_documents_and_its_holder_shows_blocks_of_it() {
    let world = World::new();
    let (laptop, _, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.commit("notes/one", json!({ "n": 1 })).await;
    let cut = laptop.ask::<SnapshotCreate>(&Empty {}).await.snapshot;
    laptop.settle(Durability::Pinned).await;
    laptop.commit("notes/later", json!({ "n": 2 })).await;

    let found = laptop.ask::<SnapshotVerify>(&VerifyRequest::default()).await;
    assert_eq!((&found.snapshot.id, found.root_matches), (&cut.id, true), "{found:?}");
    let [audit] = &found.holders[..] else { panic!("{found:?}") };
    assert!(audit.holder == "cloud" && audit.asked > 0 && audit.had == audit.asked, "{audit:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_block_of_a_checkpoint_is_named_and_the_log_says_whose_it_is() {
    let world = World::new();
    let mut laptop = lone_laptop(&world).await;
    laptop.commit("notes/one", json!({ "text": BASE64.encode(&random::<5_000>()) })).await;
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    laptop.stop().await;
    corrupt_largest_block(&laptop);

    laptop.start().await;
    let found = laptop.ask::<SnapshotVerify>(&VerifyRequest::default()).await;
    assert_eq!((found.root_matches, found.missing.len()), (false, 1), "{found:?}");

    let id = laptop.ask::<IdentityList>(&Empty {}).await.identities.remove(0).id;
    let is_told = async || {
        let log = std::fs::read_to_string(&laptop.log).unwrap();
        let told = |line: &str| line.contains("found corrupt segments") && line.contains(&id);
        log.lines().any(told).then_some(()).ok_or(log)
    };
    until("the log tells of it", PATIENCE, is_told).await;
}
