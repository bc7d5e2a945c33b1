//! What backups keep when the host itself loses data.

use super::*;
use rhizome_block::{Block, encode};
use rhizome_replica::PackedRef;
use rhizome_store::{PackWriter, pack_name};
use std::path::PathBuf;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A stopped host whose tenant has one block in a pack, and its first backup.
struct Scene {
    dir: TempDir,
    to: TempDir,
    block: Cid,
    pack: PathBuf,
}

impl Scene {
    fn new() -> Self {
        let (dir, block) = (host(), Block::raw(vec![7; 5000]));
        let (store, _) = open(&dir.path().join(JOURNAL));
        let location = store.packs().append(&[&block]).unwrap()[0];
        let Block { cid, bytes } = PackedRef::block(block.cid, location).unwrap();
        store.append_durable(&[Section { cid, bytes: &bytes }]).unwrap();
        drop(store);
        let pack = dir.path().join(JOURNAL).join(pack_name(location.pack().unwrap()));
        let scene = Self { dir, to: tempdir().unwrap(), block: block.cid, pack };
        assert_eq!(scene.back_up(0), (false, 0, 1));
        scene
    }

    /// Whether the run found damage, and the numbers of its warnings and of all backups.
    fn back_up(&self, day: u64) -> (bool, usize, usize) {
        let (dir, to) = (self.dir.path(), self.to.path());
        let options = Options { keep: NonZeroUsize::new(1), ..Options::default() };
        let writing = store::begin(dir, to).unwrap();
        let created = write(dir, writing, options, (20_000 + day) * DAY_MS, &silent).unwrap();
        (created.found_damage, created.warnings.len(), list(to).unwrap().backups.len())
    }

    fn holds_the_first_backup_for_30_days(&self, is_damage: bool) {
        assert_eq!(self.back_up(1), (is_damage, 1, 2));
        assert_eq!(self.back_up(30), (false, 1, 2));
        assert_eq!(list(self.to.path()).unwrap().backups[0].summary.created_ms, 20_000 * DAY_MS);
        assert_eq!(self.back_up(31), (false, 0, 1));
    }
}

#[test]
fn the_backup_from_before_a_corrupt_pack_or_segment_is_held() {
    for is_pack in [true, false] {
        let scene = Scene::new();
        let segment = scene.dir.path().join(JOURNAL).join("00000001.car");
        let path = if is_pack { &scene.pack } else { &segment };
        let mut bytes = fs::read(path).unwrap();
        bytes[30] ^= 1;
        fs::write(path, bytes).unwrap();
        scene.holds_the_first_backup_for_30_days(true);
    }
}

#[test]
fn the_backup_from_before_a_missing_pack_is_held() {
    let scene = Scene::new();
    fs::remove_file(&scene.pack).unwrap();
    scene.holds_the_first_backup_for_30_days(true);
}

#[test]
fn the_backup_from_before_a_vanished_tenant_is_held() {
    let scene = Scene::new();
    fs::remove_dir_all(scene.dir.path().join("identities/a")).unwrap();
    scene.holds_the_first_backup_for_30_days(false);
}

#[test]
fn a_pack_whose_blocks_were_discarded_is_no_loss() {
    #[derive(Serialize)]
    struct Record {
        k: &'static str,
        v: u8,
        n: u8,
        sets: Vec<Cid>,
        blocks: Vec<Cid>,
    }
    let scene = Scene::new();
    let record = Record { k: "discard", v: 1, n: 0, sets: vec![], blocks: vec![scene.block] };
    let bytes = &encode(&record).unwrap();
    let disk = Arc::new(FileDisk::open(&scene.dir.path().join(JOURNAL)).unwrap());
    let (store, _) = Store::open(disk, SegmentsConfig::default(), None, &mut |_, _, _| {}).unwrap();
    store.append_durable(&[Section { cid: Cid::of(Codec::DagCbor, bytes), bytes }]).unwrap();
    drop(store);
    fs::remove_file(&scene.pack).unwrap();
    assert_eq!(scene.back_up(1), (false, 0, 1));
}
