//! A disk that takes no more: writes are refused with a clear error, reads go on, nothing that was
//! acknowledged is lost, and writing goes on once there is room.
//!
//! That a sync that failed is never tried again, and every place where a disk may fail, is shown
//! below the pod: `root/store/src/segments/tests/faults.rs`.

mod backups;

use crate::support::{
    Dice, Node, PATIENCE, SmallDisk, World, add_peer, is_long, link, random, skip, try_link, until,
};
use crate::voters::votes;
use data_encoding::BASE64;
use rhizome_api::data::{Direction, OrderBy, QueryRequest, SetRequest};
use rhizome_api::select::Selection;
use rhizome_api::{
    ApiError, DataQuery, DataSet, DeviceKind, Durability, Empty, ErrorCode, LogVerify,
    SnapshotCreate,
};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// What the disk holds: what a pod needs before it has anything, and some megabytes.
const DISK_MIB: u32 = 64;

/// What it holds where it must not be full again at once: the index takes several times what it is
/// of, for a while.
const LARGE_DISK_MIB: u32 = 256;

/// A refusal that takes longer is none.
const REFUSED_WITHIN: Duration = Duration::from_secs(30);

/// By then the index has tried to write down what it took: it does so every two seconds.
const INDEX_WRITTEN_WITHIN: Duration = Duration::from_secs(3);

/// A pod on a disk of its own, or a word why there is none.
pub async fn on_small_disk(world: &World, mebibytes: u32) -> Option<(Arc<SmallDisk>, Node)> {
    let place = world.dir().join("small");
    std::fs::create_dir(&place).unwrap();
    let disk = match SmallDisk::new(&place, mebibytes) {
        Ok(disk) => Arc::new(disk),
        Err(why) => {
            skip(&format!("no disk of our own here: {why}"));
            return None;
        }
    };
    let mut laptop = world.node("laptop").await;
    laptop.inhabit(&disk);
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    Some((disk, laptop))
}

async fn write(laptop: &Node, n: usize, bytes: usize) -> Result<(), ApiError> {
    let fields = json!({ "n": n, "text": "x".repeat(bytes) });
    let request = SetRequest { path: format!("notes/{n}"), fields, ..SetRequest::default() };
    let asked = tokio::time::timeout(REFUSED_WITHIN, laptop.client.ask::<DataSet>(&request)).await;
    asked.expect("a write hangs").map(drop)
}

/// Everything that was acknowledged is read.
async fn all_there(laptop: &Node, written: &[usize]) {
    for n in written {
        let found = laptop.get(&format!("notes/{n}")).await;
        let found = found.unwrap_or_else(|error| panic!("note {n} is not read: {error:?}"));
        assert_eq!(found["n"], json!(n));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_stops_writes_and_nothing_else() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    let mut dice = Dice::new("a full disk");
    // From now on it keeps an index, which is compared below.
    let order = vec![OrderBy { field: "n".to_owned(), dir: Direction::default() }];
    let selection = Selection { order, ..Selection::default() };
    let in_order = QueryRequest { collection: "notes".to_owned(), selection, ..Default::default() };
    laptop.ask::<DataQuery>(&in_order).await;
    let mut written = Vec::new();
    for n in 0..50 {
        write(&laptop, n, 1000).await.unwrap();
        written.push(n);
    }
    for round in 1..=if is_long() { 20 } else { 3 } {
        // Sometimes the segments end at the reserve, sometimes nothing is left for the index.
        disk.fill(dice.below(8 << 20) as usize);
        let mut refused = 0;
        for n in (0..).map(|n| round * 10_000 + n).take(600) {
            match write(&laptop, n, 20_000).await {
                Ok(()) => written.push(n),
                Err(error) => {
                    assert_eq!((error.id.as_str(), error.exit), ("RZ-0302", 10), "{error:?}");
                    assert_eq!(error.code, ErrorCode::ResourceExhausted);
                    refused += 1;
                }
            }
            if refused == 20 {
                break;
            }
        }
        assert_eq!(refused, 20, "the disk is not full");
        let refused = async {
            for n in 0..20 {
                write(&laptop, round * 10_000 + 1_000 + n, 200_000).await.unwrap_err();
            }
        };
        let asked = async {
            loop {
                laptop.status().await;
            }
        };
        // Whoever only asks is answered, also in one batch with a write that is refused.
        tokio::select! { () = refused => {}, () = asked => {} }
        all_there(&laptop, &written).await;
        assert!(laptop.hash().await.unwrap().indexes_ok);
        laptop.status().await;
        if round % 3 == 2 {
            // Nor is anything lost to a process that dies there and then.
            laptop.kill();
            disk.free();
            laptop.start().await;
            all_there(&laptop, &written).await;
        } else {
            disk.free();
        }
        let n = round * 100_000;
        let look = || async { write(&laptop, n, 1000).await.map_err(|error| error.message) };
        until("there is room again", PATIENCE, look).await;
        written.push(n);
        all_there(&laptop, &written).await;
    }
    laptop.kill();
    laptop.start().await;
    all_there(&laptop, &written).await;
    let verified = laptop.ask::<LogVerify>(&Empty {}).await;
    assert!(verified.damage.is_empty(), "{verified:?}");
    println!("{} writes acknowledged beside a full disk, all found", written.len());
    laptop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_voter_whose_disk_was_full_votes_again() {
    let world = World::new();
    let Some((disk, laptop)) = on_small_disk(&world, LARGE_DISK_MIB).await else { return };
    let (mut desktop, mut cloud) = (world.node("desktop").await, world.host("cloud").await);
    desktop.start().await;
    cloud.start().await;
    link(&laptop, &desktop, DeviceKind::Desktop).await;
    add_peer(&laptop, &cloud).await;
    votes(&laptop, 3).await;
    desktop.commit("notes/before", json!({ "n": 1 })).await;
    disk.fill(0);
    for n in 0..600 {
        write(&desktop, n, 20_000).await.unwrap();
    }
    desktop.settle(Durability::Committed).await;
    let refused = write(&laptop, 1000, 1000).await;
    assert!(refused.is_err(), "the disk is not full");
    disk.free();
    cloud.kill();
    desktop.commit("notes/after", json!({ "n": 2 })).await;
    laptop.hears("notes/after").await;
}

/// A write is refused for want of room.
async fn is_refused(laptop: &Node, n: usize) {
    let refused = write(laptop, n, 1000).await.unwrap_err();
    assert_eq!((refused.id.as_str(), refused.exit), ("RZ-0302", 10), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn when_others_take_all_room_reads_go_on_and_so_does_a_restart() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    let mut written: Vec<usize> = (0..400).collect();
    for n in &written {
        write(&laptop, *n, 1000).await.unwrap();
    }
    // At once, while the index still has something to write down: soon it cannot.
    disk.fill(0);
    let since = std::time::Instant::now();
    while since.elapsed() < INDEX_WRITTEN_WITHIN {
        all_there(&laptop, &written).await;
    }
    is_refused(&laptop, 1000).await;
    all_there(&laptop, &written).await;

    laptop.kill();
    // What a pod has to say goes to the same disk, unless somebody says otherwise.
    let log = std::mem::replace(&mut laptop.log, "/dev/full".into());
    laptop.start().await;
    all_there(&laptop, &written).await;
    is_refused(&laptop, 2000).await;
    all_there(&laptop, &written).await;

    disk.free();
    laptop.log = log;
    write(&laptop, 3000, 1000).await.unwrap();
    written.push(3000);
    all_there(&laptop, &written).await;
    assert!(laptop.hash().await.unwrap().indexes_ok);
    laptop.kill();
    laptop.start().await;
    all_there(&laptop, &written).await;
    laptop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_that_starts_on_a_disk_that_takes_nothing_says_so_and_loses_nothing() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    for n in 0..50 {
        write(&laptop, n, 1000).await.unwrap();
    }
    let written: Vec<usize> = (0..50).collect();
    laptop.stop().await;
    disk.protect(true);
    laptop.spawn();
    let ended = laptop.end().await;
    let said = std::fs::read_to_string(&laptop.log).unwrap();
    assert_eq!(ended.code(), Some(10), "{said}");
    assert!(said.contains("RZ-0302"), "{said}");
    disk.protect(false);
    laptop.start().await;
    all_there(&laptop, &written).await;
    write(&laptop, 50, 1000).await.unwrap();
    laptop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_whose_disk_was_full_serves_again_without_a_restart() {
    let world = World::new();
    let place = world.dir().join("small");
    std::fs::create_dir(&place).unwrap();
    let disk = match SmallDisk::new(&place, LARGE_DISK_MIB) {
        Ok(disk) => Arc::new(disk),
        Err(why) => return skip(&format!("no disk of our own here: {why}")),
    };
    let (mut laptop, mut cloud) = (world.node("laptop").await, world.host("cloud").await);
    cloud.inhabit(&disk);
    laptop.start().await;
    cloud.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    add_peer(&laptop, &cloud).await;
    for n in 0..200 {
        write(&laptop, n, 20_000).await.unwrap();
    }
    laptop.settle(Durability::Copied).await;
    disk.fill(0);
    for n in 200..400 {
        write(&laptop, n, 20_000).await.unwrap();
    }
    tokio::time::sleep(INDEX_WRITTEN_WITHIN).await;
    disk.free();
    write(&laptop, 400, 1_000).await.unwrap();
    laptop.settle(Durability::Copied).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_without_room_for_the_documents_is_told_when_it_joins() {
    let world = World::new();
    let place = world.dir().join("small");
    std::fs::create_dir(&place).unwrap();
    let disk = match SmallDisk::new(&place, DISK_MIB) {
        Ok(disk) => Arc::new(disk),
        Err(why) => return skip(&format!("no disk of our own here: {why}")),
    };
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    phone.inhabit(&disk);
    laptop.start().await;
    phone.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    write(&laptop, 0, 1_000).await.unwrap();
    disk.fill(1 << 20);
    let refused = try_link(&laptop, &phone, DeviceKind::Phone).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::ResourceExhausted, "{refused:?}");
    disk.free();
    phone.hears("notes/0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_that_has_filled_the_disk_can_be_dropped() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    for _ in 0..100 {
        write(&laptop, 1, 20_000).await.unwrap();
    }
    laptop.ask::<SnapshotCreate>(&Empty {}).await;
    disk.fill((DISK_MIB as usize) << 20 >> 4);
    while write(&laptop, 2, 20_000).await.is_ok() {}
    assert!(laptop.prune(true).await > 1 << 20);
    write(&laptop, 3, 20_000).await.unwrap();
    all_there(&laptop, &[1, 3]).await;
    laptop.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_that_does_not_fit_takes_none_of_the_room_that_is_left() {
    let world = World::new();
    let Some((disk, mut laptop)) = on_small_disk(&world, DISK_MIB).await else { return };
    for n in 0..40 {
        let text = BASE64.encode(&random::<100_000>());
        laptop.set(&format!("notes/{n}"), json!({ "text": text })).await;
    }
    tokio::time::sleep(INDEX_WRITTEN_WITHIN).await;
    // A sixteenth of the disk is kept for the index; then two of its four megabytes would fit.
    disk.fill(((DISK_MIB as usize) << 20 >> 4) + 2_500_000);
    let refused = laptop.client.ask::<SnapshotCreate>(&Empty {}).await.unwrap_err();
    assert!(refused.message.contains("disk space for a checkpoint"), "{refused:?}");
    write(&laptop, 40, 100_000).await.unwrap();
    laptop.stop().await;
}
