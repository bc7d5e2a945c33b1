//! The requests and bytes that block packs cost, and what a store makes of the bucket's failures.

use super::counting::{Counting, Counts};
use super::{SECRET, claim, contents, local, take_over, write};
use crate::manifest::{Extent, Manifest, Operation};
use crate::*;
use futures_util::FutureExt;
use object_store::ObjectStoreExt;
use rhizome_block::Block;
use rhizome_store::{
    BlockLocation, Disk, MemoryDisk, PackUsage, PackWriter, ReadError, Reclaim, Section,
    SegmentsConfig, Store, pack_name,
};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::{fs, io};

const MIB: u64 = 1 << 20;

fn counted_bucket() -> (Arc<Counting>, Bucket) {
    let counting = Arc::new(Counting::default());
    let bucket = Bucket::new(Arc::clone(&counting) as _, SECRET);
    Volume::create(&bucket, "v", None).unwrap();
    (counting, bucket)
}

fn open_store(disk: &Arc<ObjectDisk>) -> Store {
    let disk = Arc::clone(disk) as Arc<dyn Disk>;
    Store::open(disk, SegmentsConfig::default(), None, &mut |_, _, _| {}).unwrap().0
}

/// A node that starts on the folder `dir`, as after a crash.
fn start(bucket: &Bucket, dir: &Path, cache_bytes: u64) -> Store {
    let pack_folder = dir.join("packs");
    let packs = Arc::new(PackCache::open(dir, cache_bytes, std::slice::from_ref(&pack_folder)));
    let local = LocalCache { packs, pack_folder, ..local(Arc::new(MemoryDisk::default())) };
    open_store(&Arc::new(ObjectDisk::open(claim(bucket), local, None).unwrap()))
}

fn blocks(count: u32, bytes: usize) -> Vec<Block> {
    (1..=count).map(|number| Block::raw(number.to_le_bytes().repeat(bytes / 4))).collect()
}

/// Stores blocks as the engine does: first in a pack, then a record in the journal.
fn store_batch(store: &Store, blocks: &[Block]) -> Vec<BlockLocation> {
    let locations = store.packs().append(&Vec::from_iter(blocks)).unwrap();
    let record = Block::raw(blocks[0].cid.to_bytes().to_vec());
    store.append_durable(&[Section { cid: record.cid, bytes: &record.bytes }]).unwrap();
    locations
}

fn read_all(store: &Store, blocks: &[Block], locations: &[BlockLocation]) {
    for (block, location) in blocks.iter().zip(locations) {
        assert!(store.read(*location, Some(&block.cid)).unwrap() == block.bytes);
    }
}

fn cached_files(dir: &Path) -> Vec<std::path::PathBuf> {
    fs::read_dir(dir.join("packs")).unwrap().map(|file| file.unwrap().path()).collect()
}

#[test]
fn a_takeover_downloads_no_block_and_a_read_only_its_chunks() {
    let [small, large] = [2, 20].map(|count| {
        let ((counting, bucket), blocks) = (counted_bucket(), blocks(count, 1_000_000));
        let locations = store_batch(&open_store(&take_over(&bucket)), &blocks);
        counting.take();
        let store = open_store(&take_over(&bucket));
        let takeover = counting.take();
        read_all(&store, &blocks[1..2], &locations[1..]);
        let read = counting.take();
        assert!(read.gets == 2 && read.get_bytes < 2 * MIB + 100, "{read:?}");
        takeover
    });
    assert!(large.get_bytes < 2000 && large.get_bytes < 2 * small.get_bytes, "{large:?}");
    assert_eq!(large.gets, small.gets);
}

#[test]
fn a_batch_of_blocks_costs_two_puts_and_no_block_is_uploaded_again() {
    for (count, bytes) in [(1, 40_000), (100, 40_000), (4, 1_000_000)] {
        let ((counting, bucket), blocks) = (counted_bucket(), blocks(3 * count, bytes));
        let disk = take_over(&bucket);
        let store = open_store(&disk);
        counting.take();
        blocks.chunks(count as usize).for_each(|batch| drop(store_batch(&store, batch)));
        let (stored, size) = (counting.take(), (blocks.len() * bytes) as u64);
        assert!(stored.puts == 6 && stored.put_bytes < size + size / 50, "{stored:?}");
        disk.volume().pack().unwrap();
        let packed = counting.take();
        assert!(packed.put_bytes + packed.get_bytes < 5000, "{packed:?}");
    }
}

#[test]
fn packing_costs_the_same_for_ten_times_as_many_block_packs() {
    let [small, large] = [1, 10].map(|tables| {
        let (counting, bucket) = counted_bucket();
        let disk = take_over(&bucket);
        for name in (0..256 * tables).map(pack_name) {
            disk.create(&name).and_then(|()| disk.append(&name, b"block")).unwrap();
        }
        disk.sync_dir().and_then(|()| disk.volume().pack()).unwrap();
        disk.append(&pack_name(7), b"more").and_then(|()| write(&*disk, b"journal")).unwrap();
        counting.take();
        disk.volume().pack().unwrap();
        counting.take()
    });
    let requests = |it: Counts| (it.puts, it.gets, it.listed_objects);
    assert_eq!(requests(large), requests(small));
    // The head has 40 bytes for each table.
    assert!(large.put_bytes < small.put_bytes + 400 && large.get_bytes < small.get_bytes + 400);
}

#[test]
fn the_cache_is_bounded_survives_a_crash_and_hides_its_own_corruption() {
    let ((counting, bucket), dir) = (counted_bucket(), tempfile::tempdir().unwrap());
    let (blocks, restart) = (blocks(12, 1_000_000), |bytes| start(&bucket, dir.path(), bytes));
    let locations = store_batch(&restart(64 * MIB), &blocks);
    let gets = |store: Store| {
        counting.take();
        read_all(&store, &blocks, &locations);
        counting.take().gets
    };
    assert_eq!(gets(restart(64 * MIB)), 0);
    let files = cached_files(dir.path());
    fs::write(&files[0], b"torn").unwrap();
    fs::copy(&files[1], &files[2]).unwrap();
    fs::remove_file(&files[3]).unwrap();
    assert_eq!(gets(restart(64 * MIB)), 3);
    assert_eq!(gets(restart(64 * MIB)), 0);
    assert!((8..=12).contains(&gets(restart(4 * MIB))));
    let sizes = cached_files(dir.path()).into_iter().map(|file| file.metadata().unwrap().len());
    assert!((2 * MIB..=4 * MIB).contains(&sizes.sum()));
}

#[test]
fn deleted_blocks_leave_the_cache_also_after_another_node_deleted_them() {
    let ((_, bucket), dir) = (counted_bucket(), tempfile::tempdir().unwrap());
    let erase = |store: &Store| {
        let none_live = &mut |_, _| Ok(Vec::new());
        assert!(store.packs().reclaim(&PackUsage::default(), Reclaim::All, none_live).unwrap() > 0);
    };
    for is_elsewhere in [false, true] {
        let store = start(&bucket, dir.path(), 64 * MIB);
        store_batch(&store, &blocks(2, 1_000_000));
        assert_eq!(cached_files(dir.path()).len(), 2);
        if is_elsewhere {
            erase(&open_store(&take_over(&bucket)));
            start(&bucket, dir.path(), 64 * MIB);
        } else {
            erase(&store);
        }
        assert!(cached_files(dir.path()).is_empty());
    }
}

#[test]
fn a_failed_read_is_retried_and_is_never_damage_or_a_dead_block() {
    let ((counting, bucket), blocks) = (counted_bucket(), blocks(3, 1_000_000));
    let locations = store_batch(&open_store(&take_over(&bucket)), &blocks);
    let store = open_store(&take_over(&bucket));
    counting.failures.store(2, Ordering::SeqCst);
    read_all(&store, &blocks[..1], &locations);

    bucket.stop_retrying();
    counting.failures.store(usize::MAX, Ordering::SeqCst);
    assert!(matches!(store.read(locations[2], Some(&blocks[2].cid)), Err(ReadError::Disk { .. })));
    assert!(store.packs().verify(locations[2].pack().unwrap()).is_err());
    let all_live = &mut |_, cids| Ok(cids);
    assert!(store.packs().reclaim(&PackUsage::default(), Reclaim::All, all_live).is_err());
    counting.failures.store(0, Ordering::SeqCst);
    read_all(&store, &blocks, &locations);
}

#[test]
fn a_failed_upload_of_blocks_fails_the_journal_write_and_ends_the_claim() {
    let (counting, bucket) = counted_bucket();
    let (disk, block) = (take_over(&bucket), Block::raw(vec![1; 1000]));
    let store = open_store(&disk);
    store.packs().append(&[&block]).unwrap();
    bucket.stop_retrying();
    counting.failures.store(1, Ordering::SeqCst);
    assert!(store.append_durable(&[Section { cid: block.cid, bytes: &block.bytes }]).is_err());
    assert!(disk.volume().is_stopped() && contents(&*take_over(&bucket)).is_empty());
}

#[test]
fn a_lost_or_corrupt_object_is_damage_for_the_owner_only_and_can_be_repaired() {
    for is_lost in [true, false] {
        let ((counting, bucket), blocks) = (counted_bucket(), blocks(1, 500_000));
        let at = store_batch(&open_store(&take_over(&bucket)), &blocks)[0];
        let key = format!("v/packs/{}", bucket.list("v/packs").unwrap()[0].name);
        if is_lost {
            bucket.delete(vec![key]).unwrap();
        } else {
            counting
                .inner
                .put(&key.into(), vec![1; 600_000].into())
                .now_or_never()
                .unwrap()
                .unwrap();
        }
        let [former, owner] = [(); 2].map(|()| open_store(&take_over(&bucket)));
        assert!(matches!(former.read(at, Some(&blocks[0].cid)), Err(ReadError::Disk { .. })));
        assert!(matches!(owner.read(at, Some(&blocks[0].cid)), Err(ReadError::Damaged { .. })));
        assert!(former.packs().take_suspects().is_empty());
        assert_eq!(Vec::from_iter(owner.packs().take_suspects()), [at.pack().unwrap()]);
        owner.packs().repair(at.pack().unwrap(), &blocks[0]).unwrap();
        read_all(&open_store(&take_over(&bucket)), &blocks, &[at]);
    }
}

#[test]
fn a_check_downloads_each_chunk_once_and_caches_none() {
    let ((counting, bucket), dir) = (counted_bucket(), tempfile::tempdir().unwrap());
    let locations = store_batch(&open_store(&take_over(&bucket)), &blocks(5, 700_000));
    let store = start(&bucket, dir.path(), 64 * MIB);
    for _ in 0..2 {
        counting.take();
        assert_eq!(store.packs().verify(locations[0].pack().unwrap()).unwrap().len(), 5);
        assert_eq!(counting.take().gets, 4);
    }
    assert!(!dir.path().join("packs").exists());
}

#[test]
fn a_check_finds_the_loss_of_a_cached_object_and_a_rewrite_makes_the_pack_exportable() {
    let ((_, bucket), dir) = (counted_bucket(), tempfile::tempdir().unwrap());
    let (store, blocks) = (start(&bucket, dir.path(), 64 * MIB), blocks(3, 700_000));
    let locations = store_batch(&store, &blocks);
    let (packs, pack) = (store.packs(), locations[0].pack().unwrap());
    assert_eq!(packs.verify(pack).unwrap().len(), 3);
    bucket.delete(vec![format!("v/packs/{}", bucket.list("v/packs").unwrap()[0].name)]).unwrap();
    assert!(packs.verify(pack).unwrap().is_empty());

    let mut usage = PackUsage::default();
    for (block, location) in blocks.iter().zip(&locations) {
        let bytes = store.read(*location, Some(&block.cid)).unwrap();
        packs.repair(pack, &Block { cid: block.cid, bytes }).unwrap();
        usage.add(*location);
    }
    assert_eq!(packs.verify(pack).unwrap().len(), 3);
    let export = || VolumeState::read(&bucket, "v")?.copy(&pack_name(pack), &mut io::sink());
    for is_selected in [false, true] {
        let all_live = &mut |_, cids| Ok(cids);
        packs.reclaim_selected(&usage, Reclaim::All, &|_| is_selected, all_live).unwrap();
        assert_eq!(export().is_ok(), is_selected);
    }
    read_all(&open_store(&take_over(&bucket)), &blocks, &locations);
}

#[test]
fn a_journal_that_does_not_fit_is_not_downloaded_and_not_tried_again() {
    let (counting, bucket) = counted_bucket();
    // The object does not exist, so only its size can cause the refusal.
    let huge = Operation::Append("a".to_owned(), Extent::Pack("0-huge".to_owned(), 1 << 60));
    claim(&bucket).commit(&[Operation::Create("a".to_owned()), huge]).unwrap();
    let (volume, journal) = (claim(&bucket), Arc::new(MemoryDisk::default()));
    journal.create("outdated").unwrap();
    let refuse = || {
        counting.take();
        let opened = ObjectDisk::open(Arc::clone(&volume), local(Arc::clone(&journal) as _), None);
        assert_eq!(opened.err().unwrap().kind(), io::ErrorKind::StorageFull);
        counting.take()
    };
    assert_eq!(refuse().gets, 4, "the head, two fences and one entry");
    assert_eq!(refuse(), Counts::default());
    assert!(journal.list().unwrap().is_empty());
}

#[test]
fn block_packs_of_version_1_are_read_on_demand_and_move_to_a_table() {
    #[derive(serde::Serialize)]
    struct HeadV1 {
        owner: Option<String>,
        claim: String,
        base: u64,
        files: Manifest,
    }
    let ((counting, bucket), dir) = (counted_bucket(), tempfile::tempdir().unwrap());
    let mut bytes: Vec<u8> = (0..3_000_000_u32).map(|at| (at % 251) as u8).collect();
    bucket.put("v/packs/0-old", &bytes).unwrap();
    bytes.truncate(2_500_000);
    let extents = vec![Extent::Pack("0-old".to_owned(), 2_500_000)];
    let files = Manifest(BTreeMap::from([(pack_name(1), extents)]));
    let head = HeadV1 { owner: None, claim: String::new(), base: 1, files };
    bucket.put("v/head", &encode(&head)).unwrap();
    let inline = Operation::Append(pack_name(1), Extent::Inline(b"logged".to_vec().into()));
    bucket.put(&format!("v/log/{:020}", 1), &encode(&[inline])).unwrap();
    bytes.extend(b"logged");

    let packs = Arc::new(PackCache::open(dir.path(), 64 * MIB, &[]));
    let memory = local(Arc::new(MemoryDisk::default()));
    let local = LocalCache { packs, pack_folder: dir.path().join("packs"), ..memory };
    let disk = ObjectDisk::open(claim(&bucket), local, None).unwrap();
    assert!(counting.take().get_bytes < 1000);
    assert!(contents(&disk)[&pack_name(1)] == bytes);
    assert_eq!(counting.take().gets, 1);
    let mut stored = vec![0; bytes.len()];
    for (offset, part) in (0..).step_by(900_000).zip(stored.chunks_mut(900_000)) {
        disk.read_stored_at(&pack_name(1), offset, part).unwrap();
    }
    assert!(stored == bytes && counting.take().gets == 1);
    disk.volume().pack().unwrap();
    assert!(counting.take().put_bytes < 1000);
    assert!(contents(&*take_over(&bucket))[&pack_name(1)] == bytes);
}

#[test]
fn a_cleanly_closed_volume_reopens_without_a_request() {
    let ((counting, bucket), journal) = (counted_bucket(), Arc::new(MemoryDisk::default()));
    let (volume, blocks) = (claim(&bucket), blocks(1, 1000));
    let open = |stamp| {
        let local = local(Arc::clone(&journal) as _);
        Arc::new(ObjectDisk::open(Arc::clone(&volume), local, stamp).unwrap())
    };
    let disk = open(None);
    let locations = store_batch(&open_store(&disk), &blocks);
    let stamp = disk.close().ok();
    counting.take();
    let store = open_store(&open(stamp));
    assert_eq!(counting.take(), Counts::default());
    read_all(&store, &blocks, &locations);
}
