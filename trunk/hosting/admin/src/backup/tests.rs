//! Backups of real stores that change during the copy.

use super::folder::{DATA, MANIFEST};
use super::manifest::Manifest;
use super::*;
use rhizome_block::{Cid, Codec};
use rhizome_home::Home;
use rhizome_store::{FileDisk, Section, SegmentsConfig, Store};
use std::cell::Cell;
use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use tempfile::{TempDir, tempdir};

mod incremental;
mod losses;
mod mishaps;

const JOURNAL: &str = "identities/a/store/segments";

pub(super) fn silent(_: &str, _: u64, _: u64) {}

fn create(
    dir: &Path,
    to: &Path,
    keep: Option<NonZeroUsize>,
    progress: Progress<'_>,
) -> Result<HostBackup, ApiError> {
    let created = super::create(dir, to, Options { keep, ..Options::default() }, progress);
    created.map(|created| created.backup.summary)
}

pub(super) fn host() -> TempDir {
    let dir = tempdir().unwrap();
    let home = Home::open(dir.path()).unwrap();
    home.transport_key(clock::random()).unwrap();
    home.mark_as_host().unwrap();
    dir
}

/// Opens an undamaged journal of the blocks 0, 1, 2…, and counts them.
fn open(folder: &Path) -> (Store, u32) {
    let (disk, mut count) = (Arc::new(FileDisk::open(folder).unwrap()), 0);
    let config = SegmentsConfig { segment_bytes_max: 16 << 10 };
    let (store, report) = Store::open(disk, config, None, &mut |_, _, bytes| {
        assert_eq!(bytes, block(count));
        count += 1;
    })
    .unwrap();
    assert_eq!(report.damages, []);
    (store, count)
}

/// Ends in zeros, like the preallocated space after it.
fn block(number: u32) -> Vec<u8> {
    number.to_le_bytes().repeat(500)
}

fn append(store: &Store, number: u32) {
    let bytes = &block(number);
    store.append_durable(&[Section { cid: Cid::of(Codec::Raw, bytes), bytes }]).unwrap();
}

fn blocks_in(backup: &HostBackup, journal: &str) -> u32 {
    open(&Path::new(&backup.path).join(DATA).join(journal)).1
}

/// Backs up 20 blocks, and runs `change` after the first, the second, … file is copied.
fn with_change_after_each_file(source: &str, copy: &str, change: impl Fn(&Path, &Store)) {
    for step in 1..=4 {
        let (dir, to, files) = (host(), tempdir().unwrap(), Cell::new(0));
        let (store, _) = open(&dir.path().join(source));
        (0..20).for_each(|number| append(&store, number));
        let backup = create(dir.path(), to.path(), None, &|_, _, _| {
            if files.replace(files.get() + 1) + 1 == step {
                change(dir.path(), &store);
            }
        });
        assert_eq!(blocks_in(&backup.unwrap(), copy), 20, "step {step}");
    }
}

#[test]
fn a_compaction_during_the_copy_loses_nothing() {
    with_change_after_each_file(JOURNAL, JOURNAL, |_, store| {
        store.compact(&[], &mut |_, _, _| true).unwrap();
    });
}

#[test]
fn a_pack_that_is_started_during_the_copy_is_included_with_its_references() {
    use rhizome_store::PackWriter;
    let (dir, to, files) = (host(), tempdir().unwrap(), Cell::new(0));
    let (store, _) = open(&dir.path().join(JOURNAL));
    (0..20).for_each(|number| append(&store, number));
    let backup = create(dir.path(), to.path(), None, &|_, _, _| {
        if let step @ 0..5 = files.replace(files.get() + 1) {
            store.packs().append(&[&rhizome_block::Block::raw(block(step).repeat(5))]).unwrap();
            append(&store, 20 + step);
        }
    });
    let (copy, blocks) = open(&Path::new(&backup.unwrap().path).join(DATA).join(JOURNAL));
    assert!(blocks > 21 && copy.packs().numbers().unwrap().len() >= blocks as usize - 20);
}

#[test]
fn a_tenant_whose_removal_is_undone_during_the_copy_is_included() {
    with_change_after_each_file("removed/a-1/store/segments", JOURNAL, |dir, _| {
        fs::rename(dir.join("removed/a-1"), dir.join("identities/a")).unwrap();
    });
}

#[test]
fn backups_under_load_contain_every_acknowledged_block() {
    let (dir, to, acknowledged) = (host(), tempdir().unwrap(), AtomicU32::new(0));
    let (store, _) = open(&dir.path().join(JOURNAL));
    std::thread::scope(|scope| {
        // Fewer changes to the folder than the copy has attempts.
        let writer = scope.spawn(|| {
            for number in 0..80 {
                append(&store, number);
                acknowledged.store(number + 1, Ordering::SeqCst);
                if number == 40 {
                    store.compact(&[], &mut |_, _, _| true).unwrap();
                }
            }
        });
        let mut is_last = false;
        while !is_last {
            is_last = writer.is_finished();
            let before = acknowledged.load(Ordering::SeqCst);
            let backup = create(dir.path(), to.path(), None, &silent).unwrap();
            assert!(blocks_in(&backup, JOURNAL) >= before);
            remove(backup.path.as_ref()).unwrap();
        }
    });
}

#[test]
fn an_append_that_overtakes_the_reader_leaves_no_hole() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, [1, 0, 0, 0]).unwrap();
    let (mut frozen, mut read) = (segments::freeze(file.reopen().unwrap()).unwrap().0, vec![0; 2]);
    frozen.read_exact(&mut read).unwrap();
    fs::write(&file, [1, 2, 3, 4, 5]).unwrap();
    frozen.read_to_end(&mut read).unwrap();
    assert_eq!(read, [1, 0, 0, 0]);
}

#[test]
fn retention_spares_the_backups_of_other_hosts() {
    let (ours, other, to) = (host(), host(), tempdir().unwrap());
    let paths = [&other, &ours, &ours, &ours].map(|dir| {
        std::thread::sleep(std::time::Duration::from_millis(2));
        create(dir.path(), to.path(), NonZeroUsize::new(2), &silent).unwrap().path
    });
    assert_eq!(paths.map(|path| Path::new(&path).exists()), [true, false, true, true]);
}

#[test]
fn a_manifest_of_version_1_is_read_and_invalid_ones_are_refused() {
    let fixture = include_str!("../../fixtures/host-backup-v1.json");
    let read = |text: &str| {
        Manifest::parse(text.as_bytes(), MANIFEST)
            .map(|it| it.summary(String::new()).summary)
            .map_err(|error| error.id)
    };
    assert_eq!(read(fixture).unwrap().identities, 1);
    for (old, new, problem) in [
        ("\"version\":1", "\"version\":3", Problem::FORMAT),
        ("\"identities\"", "\"../outside\"", Problem::DAMAGED),
        ("\"identities\"", "\"/outside\"", Problem::DAMAGED),
        ("}}", "", Problem::DAMAGED),
    ] {
        assert_eq!(read(&fixture.replace(old, new)).unwrap_err(), problem.id);
    }
}

#[test]
fn a_manifest_of_version_2_is_read_and_written() {
    let fixture = include_str!("../../fixtures/host-backup-v2.json").trim_end().as_bytes();
    let manifest = Manifest::parse(fixture, MANIFEST).unwrap();
    assert_eq!(manifest.to_bytes(), fixture);
    assert_eq!(manifest.summary(String::new()).unreadable[0].copy_ms, Some(1_772_373_731_000));
}
