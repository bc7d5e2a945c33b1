//! Devices that hold keys compare what they come to; one that lies in a drawer is not waited for.

use crate::support::{Node, PATIENCE, World, add_peer, household, link, lone_laptop, until};
use rhizome_api::device::AwayRequest;
use rhizome_api::{DeviceAway, DeviceKind, DeviceList, Empty, SnapshotCreate, SnapshotList};
use serde_json::json;
use std::time::{Duration, Instant};

/// How long a checkpoint waits for the seals of devices that are connected.
const SEAL_WAIT: Duration = Duration::from_secs(2);

async fn is_away(node: &Node, name: &str) -> bool {
    let devices = node.ask::<DeviceList>(&Empty {}).await.devices;
    devices.iter().find(|device| device.name == name).is_some_and(|device| device.away)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_is_sealed_by_those_who_are_there_and_not_away_for_long() {
    let world = World::new();
    let (laptop, mut phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    for node in [&laptop, &phone] {
        node.ordered_by(&["cloud"]).await;
        node.meets("cloud").await;
    }
    laptop.commit("notes/one", json!({ "n": 1 })).await;
    phone.hears("notes/one").await;
    phone.settle(rhizome_api::Durability::Committed).await;
    // The command waits only a moment for seals, and names who is late.
    let asked = Instant::now();
    let first = laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert!(first.snapshot.sealed || asked.elapsed() >= SEAL_WAIT, "it did not wait: {first:?}");
    let is_sealed = async || {
        let snapshots = laptop.ask::<SnapshotList>(&Empty {}).await.snapshots;
        snapshots.last().filter(|one| one.sealed).map(drop).ok_or(format!("{snapshots:?}"))
    };
    until("both have sealed it", PATIENCE, is_sealed).await;
    let both = laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert_eq!((both.snapshot.sealed, both.unsealed_by), (true, vec![]));

    phone.stop().await;
    laptop.commit("notes/two", json!({ "n": 2 })).await;
    let alone = laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert_eq!((alone.snapshot.sealed, alone.unsealed_by), (false, vec!["phone".to_owned()]));
    let request = AwayRequest { device: "phone".to_owned(), back: false };
    assert!(laptop.ask::<DeviceAway>(&request).await.device.away);
    laptop.settle(rhizome_api::Durability::Committed).await;
    let without = laptop.ask::<SnapshotCreate>(&Empty {}).await;
    assert_eq!((without.snapshot.sealed, without.unsealed_by), (true, vec![]));
    let cloud = AwayRequest { device: "cloud".to_owned(), back: false };
    assert!(laptop.client.ask::<DeviceAway>(&cloud).await.is_err(), "who orders is not away");
    let itself = AwayRequest { device: "laptop".to_owned(), back: false };
    assert!(laptop.client.ask::<DeviceAway>(&itself).await.is_err(), "who is asked is not away");

    // It comes back with what it wrote meanwhile, and says by itself that it is here.
    phone.start().await;
    phone.commit("notes/three", json!({ "n": 3 })).await;
    laptop.hears("notes/three").await;
    let here = async || match is_away(&laptop, "phone").await {
        false => Ok(()),
        true => Err("it counts as away".to_owned()),
    };
    until("the phone counts as here", PATIENCE, here).await;
    let sealed = laptop.ask::<SnapshotList>(&Empty {}).await.snapshots;
    assert!(sealed.iter().any(|one| one.sealed), "{sealed:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_device_seals_each_checkpoint_while_it_is_written_to() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    laptop.commit("notes/0", json!({})).await;
    let write = async |path: &str| {
        for n in 0..u64::MAX {
            laptop.set(path, json!({ "n": n })).await;
        }
    };
    let writes = async { tokio::join!(write("notes/1"), write("notes/2"), write("notes/3")) };
    let checkpoints = async {
        for _ in 0..100 {
            let made = laptop.ask::<SnapshotCreate>(&Empty {}).await;
            assert!(made.snapshot.sealed, "{made:?}");
        }
    };
    tokio::select! {
        _ = writes => unreachable!("they go on"),
        () = checkpoints => {}
    }
}
