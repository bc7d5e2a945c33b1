//! Volumes on an in-memory object store. `trunk/hosting/fleet/test` runs them on MinIO.

mod counting;
mod on_demand;

use crate::*;
use futures_util::FutureExt;
use object_store::ObjectStoreExt;
use object_store::memory::InMemory;
use rhizome_block::{Cid, Codec};
use rhizome_store::{Disk, MemoryDisk, Section, SegmentsConfig, Store};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::sync::Arc;

const SECRET: [u8; 32] = [7; 32];

fn bucket_in(store: &Arc<InMemory>) -> Bucket {
    let bucket = Bucket::new(Arc::clone(store) as _, SECRET);
    Volume::create(&bucket, "v", None).unwrap();
    bucket
}

fn bucket() -> Bucket {
    bucket_in(&Arc::default())
}

fn claim(bucket: &Bucket) -> Arc<Volume> {
    // The previous owner's packer can change the head meanwhile.
    (0..100).find_map(|_| Ownership::read(bucket, "v").unwrap().claim("node").unwrap()).unwrap()
}

/// Keeps chunks of block packs only in memory.
fn local(journal: Arc<dyn Disk>) -> LocalCache {
    let dir = std::env::temp_dir();
    let (packs, pack_folder) = (Arc::new(PackCache::open(&dir, 0, &[])), dir.join(unique_name()));
    LocalCache { journal, packs, pack_folder, on_resize: Box::new(drop) }
}

fn take_over(bucket: &Bucket) -> Arc<ObjectDisk> {
    Arc::new(ObjectDisk::open(claim(bucket), local(Arc::new(MemoryDisk::default())), None).unwrap())
}

fn write(disk: &dyn Disk, bytes: &[u8]) -> std::io::Result<()> {
    if disk.len("a").is_err() {
        disk.create("a")?;
    }
    disk.append("a", bytes)?;
    disk.sync("a")
}

fn contents(disk: &dyn Disk) -> BTreeMap<String, Vec<u8>> {
    let read = |name: String| {
        let mut bytes = vec![0; disk.len(&name).unwrap() as usize];
        disk.read_at(&name, 0, &mut bytes).unwrap();
        (name, bytes)
    };
    disk.list().unwrap().into_iter().map(read).collect()
}

#[test]
fn records_keep_the_contract() {
    bucket().probe().unwrap();
    rhizome_records::check_contract(&BucketRecords(bucket()));
}

#[test]
fn a_removal_frees_the_bucket_without_a_later_write() {
    let bucket = bucket();
    let disk = take_over(&bucket);
    write(&*disk, &vec![1; 300_000]).unwrap();
    assert_eq!(bucket.list("v/packs").unwrap().len(), 1);
    disk.remove("a").unwrap();
    disk.volume().pack().unwrap();
    assert_eq!(bucket.list("v/packs").unwrap().len(), 0);
}

#[test]
fn an_object_decrypts_only_unchanged_with_its_secret_and_key() {
    let stored = envelope::encrypt(&SECRET, "a", b"text");
    assert_eq!(envelope::decrypt(&SECRET, "a", &stored).unwrap(), b"text");
    assert!(envelope::decrypt(&SECRET, "b", &stored).is_err());
    assert!(envelope::decrypt(&[8; 32], "a", &stored).is_err());
    for at in 0..stored.len() {
        let mut changed = stored.clone();
        changed[at] ^= 2;
        assert!(envelope::decrypt(&SECRET, "a", &changed).is_err());
        assert!(envelope::decrypt(&SECRET, "a", &stored[..at]).is_err());
    }
}

#[test]
fn a_new_owner_sees_exactly_the_synced_state_after_random_operations() {
    for seed in 0..20_u8 {
        let (bucket, mut synced) = (bucket(), BTreeMap::new());
        let mut disk = take_over(&bucket);
        for step in 0..150 {
            let dice = *blake3::hash(&[seed, step]).as_bytes();
            let files = ["file0", "file1", "00000001.pack", "00000001.pack.new", "00000300.pack"];
            let [name, other] = [1, 2].map(|at| files[usize::from(dice[at]) % 5].to_owned());
            let may_rename = name != other && (name.starts_with('f') || other.starts_with('0'));
            match (dice[0] % 16, disk.len(&name)) {
                (_, Err(_)) => disk.create(&name).unwrap(),
                (0, _) => {
                    disk.remove(&name).unwrap();
                    synced = contents(&*disk);
                }
                (1, _) if may_rename => {
                    disk.rename(&name, &other).unwrap();
                    // Adopting a segment commits at once.
                    if name.starts_with('f') && other.starts_with('0') {
                        synced = contents(&*disk);
                    }
                }
                (2, Ok(len)) => disk.truncate(&name, len * u64::from(dice[3]) / 255).unwrap(),
                (3, _) => disk.append(&name, &dice.repeat(9_000)).unwrap(),
                (4, _) => disk.volume().pack().unwrap(),
                (5, _) => {
                    disk = take_over(&bucket);
                    assert!(contents(&*disk) == synced, "seed {seed}, step {step}");
                    let copy = MemoryDisk::default();
                    Volume::export(&bucket, "v", &copy).unwrap();
                    assert!(contents(&copy) == synced, "export of seed {seed}, step {step}");
                }
                (6..10, _) => {
                    disk.sync(&name).unwrap();
                    synced = contents(&*disk);
                }
                _ => disk.append(&name, &dice).unwrap(),
            }
        }
    }
}

#[test]
fn a_previous_owner_can_neither_write_nor_pack_after_its_successor_packed() {
    let bucket = bucket();
    let owners = [b"1", b"2", b"3"].map(|bytes| {
        let disk = take_over(&bucket);
        write(&*disk, bytes).unwrap();
        disk
    });
    owners[2].volume().pack().unwrap();
    assert!(write(&*owners[0], b"stale").is_err());
    assert!(owners[1].volume().pack().is_err());
    assert_eq!(contents(&*take_over(&bucket))["a"], b"123");
}

#[test]
fn rewriting_a_pack_frees_its_objects_and_survives_a_takeover() {
    use rhizome_store::{PackUsage, PackWriter, Reclaim};
    let open = |disk| Store::open(disk, SegmentsConfig::default(), None, &mut |_, _, _| {});
    let blocks = [1, 2, 3].map(|byte| rhizome_block::Block::raw(vec![byte; 300_000]));
    for is_interrupted in [false, true] {
        let (bucket, mut usage) = (bucket(), PackUsage::default());
        let disk = take_over(&bucket);
        let (store, _) = open(Arc::clone(&disk) as Arc<dyn Disk>).unwrap();
        let [.., live] = blocks.each_ref().map(|block| {
            let location = store.packs().append(&[block]).unwrap()[0];
            disk.sync_dir().map(|()| location).unwrap()
        });
        usage.add(live);
        let freed = store.packs().reclaim(&usage, Reclaim::Sparse, &mut |_, _| {
            if is_interrupted {
                claim(&bucket);
            }
            Ok(vec![blocks[2].cid])
        });
        assert_eq!(freed.is_err(), is_interrupted);
        if !is_interrupted {
            disk.volume().pack().unwrap();
            assert_eq!(bucket.list("v/packs").unwrap().len(), 2, "the pack and its table");
        }
        let (successor, _) = open(take_over(&bucket)).unwrap();
        assert!(successor.read(live, Some(&blocks[2].cid)).unwrap() == blocks[2].bytes);
    }
}

#[test]
fn a_store_keeps_its_blocks_wherever_a_takeover_interrupts_compaction() {
    let blocks: Vec<Vec<u8>> = (0..12).map(|number| vec![number; 100]).collect();
    let open = |bucket: &Bucket| {
        let (config, mut found) = (SegmentsConfig { segment_bytes_max: 300 }, Vec::new());
        let opened =
            Store::open(take_over(bucket), config, None, &mut |_, _, it| found.push(it.to_vec()));
        (opened.unwrap().0, found)
    };
    for interrupted_at in 0..=12 {
        let bucket = bucket();
        let (store, _) = open(&bucket);
        for bytes in &blocks {
            store.append_durable(&[Section { cid: Cid::of(Codec::Raw, bytes), bytes }]).unwrap();
        }
        let compacted = store.compact(&[], &mut |_, _, bytes| {
            if bytes[0] == interrupted_at {
                claim(&bucket);
            }
            bytes[0] >= 4
        });
        assert_eq!(compacted.is_ok(), interrupted_at == 12);
        assert_eq!(open(&bucket).1, blocks[if compacted.is_ok() { 4 } else { 0 }..]);
    }
}

#[test]
fn removed_and_uncommitted_data_leaves_the_bucket() {
    let bucket = bucket();
    let stored = || bucket.list("v").unwrap().iter().filter(|it| !it.is_empty).count();
    claim(&bucket).upload(b"never committed").unwrap();
    let disk = take_over(&bucket);
    write(&*disk, &vec![1; 300_000]).unwrap();
    disk.remove("a").unwrap();
    write(&*disk, b"kept").unwrap();
    disk.volume().pack().unwrap();
    assert_eq!(stored(), 2, "the head and one pack");
    claim(&bucket).erase().unwrap();
    assert_eq!(stored(), 1);
}

#[test]
fn a_cache_is_reused_only_while_current_and_never_truncates_the_volume() {
    let (bucket, cache) = (bucket(), Arc::new(MemoryDisk::default()) as Arc<dyn Disk>);
    let open = |stamp| ObjectDisk::open(claim(&bucket), local(Arc::clone(&cache)), stamp).unwrap();
    let disk = open(None);
    write(&disk, b"1").unwrap();
    let stamp = disk.close().ok();
    write(&*take_over(&bucket), b"2").unwrap();
    let stamp = open(stamp).close().ok();
    assert_eq!(contents(&*cache)["a"], b"12");
    cache.truncate("a", 1).unwrap();
    let disk = open(open(stamp).close().ok());
    assert!(disk.is_reused());
    assert!(disk.truncate("a", 1).is_err());
    assert_eq!(contents(&open(disk.close().ok()))["a"], b"12");
}

#[test]
fn a_missing_log_entry_is_an_error_instead_of_a_shorter_history() {
    let bucket = bucket();
    let disk = take_over(&bucket);
    (0..3).for_each(|_| write(&*disk, b"x").unwrap());
    bucket.delete(vec![format!("v/log/{:020}", 2)]).unwrap();
    let opened = ObjectDisk::open(claim(&bucket), local(Arc::new(MemoryDisk::default())), None);
    assert!(opened.err().unwrap().to_string().ends_with("02 is missing"));
    assert!(Volume::export(&bucket, "v", &MemoryDisk::default()).is_err());
    assert_eq!(Volume::inspect(&bucket, "v").unwrap(), Some(Damage::LostEntry(2)));
}

#[test]
fn numbers_that_claims_skipped_can_be_closed() {
    let bucket = bucket();
    write(&*take_over(&bucket), b"kept").unwrap();
    for number in [3, 5] {
        bucket.put(&format!("v/log/{number:020}"), &[]).unwrap();
    }
    assert_eq!(Volume::inspect(&bucket, "v").unwrap(), Some(Damage::Gaps(vec![2, 4])));
    Volume::close_gaps(&bucket, "v", &[2, 4]).unwrap();
    let disk = take_over(&bucket);
    assert_eq!(contents(&*disk)["a"], b"kept");
    disk.volume().pack().unwrap();
    assert_eq!(Volume::inspect(&bucket, "v").unwrap(), None);
    assert_eq!(Volume::inspect(&bucket, "other").unwrap(), Some(Damage::NoHead));
}

#[test]
fn an_export_has_every_earlier_commit_while_the_owner_writes_and_packs() {
    let bucket = bucket();
    let disk = take_over(&bucket);
    for round in 0..50 {
        write(&*disk, b"x").unwrap();
        let copy = MemoryDisk::default();
        std::thread::scope(|scope| {
            scope.spawn(|| disk.volume().pack().and_then(|()| write(&*disk, b"y")).unwrap());
            Volume::export(&bucket, "v", &copy).unwrap();
        });
        let copied = &contents(&copy)["a"];
        assert!(copied.len() > 2 * round && contents(&*disk)["a"].starts_with(copied));
    }
}

/// The table has the first block pack, and the log adds the second.
fn sample_volume() -> BTreeMap<String, ByteBuf> {
    let store = Arc::default();
    let bucket = bucket_in(&store);
    let disk = take_over(&bucket);
    let add_pack = |number| {
        disk.create(&rhizome_store::pack_name(number)).unwrap();
        disk.append(&rhizome_store::pack_name(number), b"blocks").unwrap();
    };
    add_pack(1);
    write(&*disk, b"packed, cut").unwrap();
    disk.volume().pack().unwrap();
    disk.truncate("a", 8).unwrap();
    disk.append("a", b"logged").unwrap();
    disk.rename("a", "b").unwrap();
    add_pack(2);
    write(&*disk, b"new").unwrap();
    let read = |object: Listed| {
        let key = format!("v/{}", object.name);
        let bytes = async { store.get(&key.as_str().into()).await?.bytes().await }.now_or_never();
        (key, bytes.unwrap().unwrap().to_vec().into())
    };
    bucket.list("v").unwrap().into_iter().map(read).collect()
}

fn read_fixture(name: &str) -> BTreeMap<String, Vec<u8>> {
    let stored = rhizome_fixture::read(name, || encode(&sample_volume()));
    let store = Arc::new(InMemory::new());
    let objects: BTreeMap<String, ByteBuf> = decode(&stored).unwrap();
    for (key, bytes) in objects {
        store.put(&key.into(), bytes.into_vec().into()).now_or_never().unwrap().unwrap();
    }
    let files = contents(&*take_over(&bucket_in(&store)));
    assert_eq!((&*files["a"], &*files["b"]), (&b"new"[..], &b"packed, logged"[..]));
    files
}

#[test]
fn version_1_is_read() {
    assert_eq!(read_fixture("volume-v1.cbor").len(), 2);
}

#[test]
fn version_2_is_read() {
    let files = read_fixture("volume-v2.cbor");
    assert_eq!([&files["00000001.pack"], &files["00000002.pack"]], [b"blocks"; 2]);
}

#[test]
fn a_head_is_refused_by_readers_of_other_versions() {
    let bucket = bucket();
    let head = bucket.get("v/head").unwrap().unwrap().bytes;
    let fields: BTreeMap<String, serde::de::IgnoredAny> = decode(&head).unwrap();
    assert!(!fields.contains_key("files"), "version 1 requires this field");
    bucket.put("v/head", &encode(&BTreeMap::from([("version", 3)]))).unwrap();
    let error = Ownership::read(&bucket, "v").err().unwrap();
    assert!(error.to_string().ends_with("unsupported version 3"));
}
