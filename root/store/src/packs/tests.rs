//! Packs under rewrites, power loss, disk errors and corruption.

use super::*;
use crate::{Change, Crash, MemoryDisk, Section, SegmentsConfig, Store, WatchedDisk};
use rhizome_block::Block;
use rhizome_log::PackWriter;

/// Four of the blocks below fill a pack.
const PACK_BYTES: u64 = 3000;

type Stored = (Block, BlockLocation);

fn open(disk: impl Disk + 'static) -> Store {
    let config = SegmentsConfig { segment_bytes_max: PACK_BYTES };
    Store::open(Arc::new(disk), config, None, &mut |_, _, _| {}).unwrap().0
}

fn block(n: u8) -> Block {
    Block::raw(vec![n + 1; 700])
}

/// A disk with `count` packed blocks.
fn filled(count: u8) -> (MemoryDisk, Vec<Stored>) {
    let (disk, blocks) = (MemoryDisk::default(), Vec::from_iter((0..count).map(block)));
    let locations = open(disk.clone()).packs().append(&Vec::from_iter(&blocks)).unwrap();
    (disk, blocks.into_iter().zip(locations).collect())
}

fn pick(all: &[Stored], indexes: &[usize]) -> Vec<Stored> {
    indexes.iter().map(|at| all[*at].clone()).collect()
}

fn reclaim(store: &Store, live: &[Stored], which: Reclaim) -> io::Result<u64> {
    let mut usage = PackUsage::default();
    live.iter().for_each(|(_, location)| usage.add(*location));
    store.packs().reclaim(&usage, which, &mut |pack, mut cids| {
        cids.retain(|cid| live.iter().any(|(it, at)| it.cid == *cid && at.pack() == Some(pack)));
        Ok(cids)
    })
}

#[track_caller]
fn assert_readable(store: &Store, live: &[Stored]) {
    for (block, location) in live {
        assert_eq!(store.read(*location, Some(&block.cid)).unwrap(), block.bytes);
    }
}

fn blocks_per_pack(store: &Store) -> Vec<usize> {
    let packs = store.packs();
    packs.numbers().unwrap().into_iter().map(|pack| packs.verify(pack).unwrap().len()).collect()
}

/// Runs `work`, and returns the disks that a power loss before any change or at the end can leave.
fn power_losses(disk: &MemoryDisk, work: impl FnOnce(&Store)) -> Vec<MemoryDisk> {
    let moments = Arc::new(Mutex::new(Vec::new()));
    let (seen, watched) = (Arc::clone(&moments), disk.clone());
    let watch = move |_| {
        lock(&seen).push(watched.fork());
        Ok(())
    };
    work(&open(WatchedDisk::new(Arc::new(disk.clone()), Box::new(watch))));
    let mut outcomes = Vec::new();
    for moment in lock(&moments).iter().chain([disk]) {
        for mut pattern in 0..=u8::MAX {
            let crashed = moment.fork();
            crashed.crash(Crash::Picked(&mut || {
                pattern = pattern.rotate_left(1);
                pattern & 1 == 1
            }));
            outcomes.push(crashed);
        }
    }
    outcomes
}

#[test]
fn a_pack_matches_its_fixture() {
    let (disk, all) = filled(2);
    let name = pack_name(NUMBER_FIRST);
    disk.put(&name, rhizome_fixture::check("pack-1.car", &disk.bytes(&name).unwrap()));
    assert_readable(&open(disk), &all);
}

#[test]
fn only_packs_with_dead_blocks_are_rewritten_and_locations_stay_valid() {
    let (disk, all) = filled(16);
    disk.crash(Crash::Nothing);
    let (store, live) = (open(disk.clone()), pick(&all, &[0, 1, 2, 3, 5, 6, 7, 11]));
    assert_eq!(reclaim(&store, &all, Reclaim::All).unwrap(), 0);
    assert_eq!(reclaim(&store, &live, Reclaim::Sparse).unwrap(), 7 * 738 + 18);
    assert_eq!(blocks_per_pack(&store), [4, 4, 1]);
    assert_eq!(reclaim(&store, &live, Reclaim::All).unwrap(), 738);
    assert_eq!(blocks_per_pack(&store), [4, 3, 1]);
    assert_readable(&store, &live);
    let read_only = WatchedDisk::new(Arc::new(disk), Box::new(|change| panic!("{change:?}")));
    assert_eq!(reclaim(&open(read_only), &live, Reclaim::All).unwrap(), 0);
}

#[test]
fn power_loss_at_each_step_of_a_rewrite_loses_nothing() {
    let (disk, all) = filled(12);
    let live = pick(&all, &[1, 2, 3, 7]);
    let rewrite = |store: &Store| assert!(reclaim(store, &live, Reclaim::All).unwrap() > 0);
    for crashed in power_losses(&disk, rewrite) {
        let store = open(crashed.clone());
        assert_readable(&store, &live);
        reclaim(&store, &live, Reclaim::All).unwrap();
        assert_readable(&store, &live);
        assert_eq!((blocks_per_pack(&store), crashed.list().unwrap().len()), (vec![3, 1], 2));
    }
}

#[test]
fn power_loss_during_an_append_leaves_only_dead_space() {
    let (disk, live) = filled(2);
    let append = |store: &Store| drop(store.packs().append(&[&block(8), &block(9)]).unwrap());
    for crashed in power_losses(&disk, append) {
        let store = open(crashed);
        reclaim(&store, &live, Reclaim::Sparse).unwrap();
        assert_readable(&store, &live);
        assert_eq!(blocks_per_pack(&store), [2]);
    }
}

#[test]
fn a_disk_error_at_each_step_of_a_rewrite_loses_nothing() {
    for step in [Change::Create, Change::Append, Change::Sync, Change::Rename, Change::SyncDir] {
        let (disk, all) = filled(4);
        let fail = move |it| if it == step { Err(ErrorKind::StorageFull.into()) } else { Ok(()) };
        let store = open(WatchedDisk::new(Arc::new(disk.clone()), Box::new(fail)));
        let error = reclaim(&store, &all[2..], Reclaim::All).unwrap_err();
        assert!(error.to_string().contains("needs 1 MB"), "{error}");
        assert_readable(&store, &all[2..]);
        assert_eq!(disk.list().unwrap().len(), 1, "{step:?}");
    }
}

#[test]
fn an_adopted_segment_survives_power_loss_at_each_step_of_a_compaction() {
    let (disk, block) = (MemoryDisk::default(), block(0));
    let store = open(disk.clone());
    let at = store.append_durable(&[Section { cid: block.cid, bytes: &block.bytes }]).unwrap()[0];
    store.packs().adopt(at.segment).unwrap();
    let live = [(block, BlockLocation::in_pack(at.segment, at.offset, at.bytes))];
    let compact = |store: &Store| {
        store.compact(&[], &mut |_, _, _| false).unwrap();
        assert_eq!(blocks_per_pack(store), [1]);
    };
    for crashed in power_losses(&disk, compact) {
        assert_readable(&open(crashed), &live);
    }
}

#[test]
fn corruption_anywhere_is_detected_and_repaired_and_never_spreads() {
    let (original, all) = filled(4);
    let (name, live) = (pack_name(NUMBER_FIRST), &all[1..]);
    let length = original.bytes(&name).unwrap().len();
    for (offset, truncates) in (0..length).flat_map(|offset| [(offset, false), (offset, true)]) {
        let disk = original.fork();
        disk.rot(&name, |bytes| match truncates {
            true => bytes.truncate(offset),
            false => bytes[offset] ^= 1 << (offset % 8),
        });
        let store = open(disk);
        let mut readable = live.to_vec();
        readable.retain(|(block, at)| store.read(*at, Some(&block.cid)).is_ok());
        assert!(truncates || readable.len() >= 2, "at {offset}");
        reclaim(&store, live, Reclaim::All).unwrap();
        assert_readable(&store, &readable);
        let intact = store.packs().verify(NUMBER_FIRST).unwrap();
        for (block, _) in live.iter().filter(|it| intact.iter().all(|(cid, _)| *cid != it.0.cid)) {
            store.packs().repair(NUMBER_FIRST, block).unwrap();
        }
        assert_readable(&store, live);
        reclaim(&store, live, Reclaim::All).unwrap();
        assert_readable(&store, live);
    }
}

#[test]
fn a_block_that_is_stored_again_during_a_reclaim_goes_to_another_pack() {
    let store = open(MemoryDisk::default());
    store.packs().append(&[&block(0)]).unwrap();
    let mut live = Vec::new();
    let freed = store.packs().reclaim(&PackUsage::default(), Reclaim::All, &mut |_, _| {
        live.push((block(0), store.packs().append(&[&block(0)]).unwrap()[0]));
        Ok(Vec::new())
    });
    assert_eq!((freed.unwrap(), live.len()), (738 + 18, 1));
    assert_readable(&store, &live);
}

#[test]
fn small_blocks_are_erased_without_copying_large_ones() {
    let (disk, config) = (Arc::new(MemoryDisk::default()), SegmentsConfig::default());
    let store = Store::open(disk, config, None, &mut |_, _, _| {}).unwrap().0;
    let append = |block: Block| (block.clone(), store.packs().append(&[&block]).unwrap()[0]);
    let large = |n| Block::raw(vec![n; 300_000]);
    let all = [large(0), block(0), large(1), block(1)].map(append);
    assert_eq!(reclaim(&store, &pick(&all, &[0, 2]), Reclaim::All).unwrap(), 2 * 738 + 18);
    // The older of two active packs is closed for its rewrite too.
    let live = [all[2].clone(), append(block(2))];
    reclaim(&store, &live, Reclaim::All).unwrap();
    assert_readable(&store, &[large(2), block(3)].map(append));
    assert_readable(&store, &live);
    assert_eq!(blocks_per_pack(&store), [1, 2, 1]);
}

#[test]
fn an_unverified_read_never_returns_the_block_that_moved_to_its_offset() {
    let (disk, all) = filled(4);
    let store = open(disk);
    reclaim(&store, &pick(&all, &[0, 2, 3]), Reclaim::All).unwrap();
    let read = all.iter().map(|(block, at)| store.packs().read_unverified(*at, &block.cid));
    assert_eq!(Vec::from_iter(read), [Some(block(0).bytes), None, None, None]);
}
