//! The value log beneath an index: garbage, crashes, damage, and readers while files go.

use crate::index::suite::{put, scan};
use crate::segments::tests::Random;
use crate::{Crash, Disk, FaultDisk, FlushIndex, MemoryDisk, SledIndex};
use rhizome_log::{Index, IndexError, MemoryIndex, WriteBatch};
use std::ops::Bound::{self, Unbounded};
use std::sync::Arc;

const ALL: (Bound<&[u8]>, Bound<&[u8]>) = (Unbounded, Unbounded);
const LARGE: &[u8] = &[7; 200];

/// What an index lies in. Both parts outlive it, so that it can be opened again.
struct Place {
    database: sled::Db,
    disk: MemoryDisk,
}

impl Place {
    fn new() -> Self {
        let database = sled::Config::new().temporary(true).open().unwrap();
        Self { database, disk: MemoryDisk::default() }
    }

    fn open(&self) -> Result<SledIndex, IndexError> {
        self.open_on(Arc::new(self.disk.clone()))
    }

    fn open_on(&self, disk: Arc<dyn Disk>) -> Result<SledIndex, IndexError> {
        SledIndex::over(self.database.clone(), disk, |_, _| None)
    }

    fn bytes(&self) -> u64 {
        self.disk.list().unwrap().iter().map(|name| self.disk.len(name).unwrap()).sum()
    }
}

/// Some of 500 rows, written anew with up to 8 kB or removed. Low keys change more often, so that
/// old files keep some live records.
fn churn(random: &mut Random) -> WriteBatch {
    let mut batch = WriteBatch::default();
    for _ in 0..40 {
        let highest = 1 + random.below(500);
        let key = (random.below(highest) as u16).to_be_bytes();
        match random.below(8) {
            0 => batch.remove(key),
            _ => {
                let len = random.below(8_000);
                batch.put(key, random.bytes(len));
            }
        }
    }
    batch
}

#[test]
fn files_of_both_versions_are_read_and_collected() {
    let v6 = &include_bytes!("../../../fixtures/values-6.bin")[..];
    let v7 = &include_bytes!("../../../fixtures/values-7.bin")[..];
    let (len6, len7) = (v6.len() as u8, v7.len() as u8);
    for (file, pointer, live) in [(v6, vec![1, 1, 0, len6], len6), (v7, vec![2, 1, 0, len7, 9], 9)]
    {
        let place = Place::new();
        place.disk.put("1.values", file.to_vec());
        let tree = place.database.open_tree(b"rows-6").unwrap();
        let manifest = vec![vec![1, file.len(), usize::from(live)]];
        tree.insert([0], rhizome_block::encode(&manifest).unwrap()).unwrap();
        tree.insert([2], [&b"\0\0\x03key"[..], &[pointer.len() as u8], &pointer].concat()).unwrap();
        let index = place.open().unwrap();
        assert_eq!(index.get(b"key").unwrap().unwrap(), [7; 97]);
        for _ in 0..4 {
            put(&index, &[(b"garbage", &Random(1).bytes(1 << 20))]);
        }
        assert_eq!(place.disk.bytes("1.values"), None);
        assert_eq!(place.open().unwrap().get(b"key").unwrap().unwrap(), [7; 97]);
        assert!(place.database.tree_names().iter().any(|name| name == b"rows-7"));
    }
}

#[test]
fn small_values_stay_in_their_page_and_similar_rows_are_compressed_together() {
    let (place, value) = (Place::new(), Random(1).bytes(200));
    let index = place.open().unwrap();
    put(&index, &[(b"small", &[7; 64])]);
    assert_eq!(place.bytes(), 0);
    let keys: Vec<[u8; 1]> = (0..100).map(|n| [n]).collect();
    put(&index, &keys.iter().map(|key| (&key[..], &value[..])).collect::<Vec<_>>());
    assert!(place.bytes() < 100 * 200 / 4, "{} bytes", place.bytes());
    assert!(keys.iter().all(|key| index.get(key).unwrap().unwrap() == value));
}

#[test]
fn garbage_is_collected_and_power_cuts_meanwhile_lose_no_row() {
    let (place, model, mut random) = (Place::new(), MemoryIndex::default(), Random(3));
    for _ in 0..20 {
        let index = place.open().unwrap();
        for _ in 0..15 {
            let batch = churn(&mut random);
            model.write(batch.clone()).unwrap();
            index.write(batch).unwrap();
            assert!(place.bytes() < 7 << 20, "{} bytes for 2 MB of values", place.bytes());
        }
        place.disk.crash(Crash::Nothing);
        let index = place.open().unwrap();
        assert!(scan(&index, ALL, false, 999) == scan(&model, ALL, false, 999));
    }
}

#[test]
fn readers_find_every_row_while_its_value_moves() {
    let place = Place::new();
    let index = place.open().unwrap();
    let keys: Vec<[u8; 2]> = (0..50).map(|n| [1, n]).collect();
    put(&index, &keys.iter().map(|key| (&key[..], LARGE)).collect::<Vec<_>>());
    let mut rows = 0;
    let visit = &mut |key: &[u8], value: &[u8]| {
        assert_eq!(value, LARGE, "{key:?}");
        rows += 1;
        // The page that is being visited points into a file that goes now.
        while place.disk.bytes("1.values").is_some() {
            index.write_hidden(&[(b"garbage", Some(&Random(1).bytes(1 << 20)))]).unwrap();
        }
        std::ops::ControlFlow::Continue(())
    };
    rhizome_log::scan_prefix(&index, &[1], false, visit).unwrap();
    assert_eq!(rows, keys.len());
}

#[test]
fn every_flipped_bit_is_an_error_and_no_other_value() {
    let place = Place::new();
    let index = place.open().unwrap();
    put(&index, &[(b"key", LARGE)]);
    for bit in 0..place.bytes() as usize * 8 {
        let flip = || place.disk.rot("1.values", |bytes| bytes[bit / 8] ^= 1 << (bit % 8));
        flip();
        assert!(index.get(b"key").is_err(), "bit {bit}");
        assert!(index.scan(Unbounded, Unbounded, false, &mut |_, _| unreachable!()).is_err());
        flip();
    }
    assert_eq!(index.get(b"key").unwrap().unwrap(), LARGE);
}

#[test]
fn what_sled_does_not_know_is_cut_and_what_it_misses_is_an_error() {
    let place = Place::new();
    put(&place.open().unwrap(), &[(b"key", LARGE)]);
    let bytes = place.bytes();
    place.disk.append("1.values", b"a tail").unwrap();
    place.disk.put("2.values", b"a file".to_vec());
    assert_eq!(place.open().unwrap().get(b"key").unwrap().unwrap(), LARGE);
    assert_eq!(place.bytes(), bytes);

    place.disk.truncate("1.values", bytes - 1).unwrap();
    assert!(place.open().is_err());
    place.disk.remove("1.values").unwrap();
    assert!(place.open().is_err());
}

#[test]
fn a_write_that_the_disk_tears_changes_nothing_and_the_next_one_holds() {
    let place = Place::new();
    let disk = Arc::new(FaultDisk::new(Arc::new(place.disk.clone())));
    let index = place.open_on(disk.clone()).unwrap();
    put(&index, &[(b"a", LARGE)]);
    disk.faults().space_bytes = Some(10);
    assert!(index.write_hidden(&[(b"a", None), (b"b", Some(LARGE))]).is_err());
    disk.faults().space_bytes = None;
    put(&index, &[(b"c", LARGE)]);
    let rows = [b"a", b"c"].map(|key| (key.to_vec(), LARGE.to_vec()));
    assert_eq!(scan(&place.open().unwrap(), ALL, false, 9), rows);
}
