//! What backups share with each other, and what they keep of an unreadable tenant.
#![cfg(unix)]

use super::*;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::PathBuf;

const OTHER: &str = "identities/b/store/segments";

/// A host with the tenants `a` and `b`, whose files are old enough to be stamped.
struct Scene {
    dir: TempDir,
    to: TempDir,
    stores: [Store; 2],
}

impl Scene {
    fn new() -> Self {
        let dir = host();
        let stores = [JOURNAL, OTHER].map(|journal| open(&dir.path().join(journal)).0);
        stores.iter().for_each(|store| (0..40).for_each(|number| append(store, number)));
        let scene = Self { dir, to: tempdir().unwrap(), stores };
        assert!((0..1000).any(|_| scene.back_up(1).copied_bytes == 0));
        scene
    }

    fn back_up(&self, keep: usize) -> Created {
        self.back_up_with(Options { keep: NonZeroUsize::new(keep), ..Options::default() })
    }

    fn back_up_with(&self, options: Options<'_>) -> Created {
        crate::backup::create(self.dir.path(), self.to.path(), options, &silent).unwrap()
    }

    /// Even root cannot read a link that leads nowhere.
    fn make_unreadable(&self, folder: &str) -> PathBuf {
        let link = self.dir.path().join(folder).join("zzz");
        symlink("nowhere", &link).unwrap();
        link
    }

    fn count(&self) -> usize {
        list(self.to.path()).unwrap().backups.len()
    }
}

fn first_segment(created: &Created) -> PathBuf {
    Path::new(&created.backup.summary.path).join(DATA).join(JOURNAL).join("00000001.car")
}

#[test]
fn only_a_changed_segment_is_copied() {
    let scene = Scene::new();
    let before = scene.back_up(2);
    append(&scene.stores[0], 40);
    let after = scene.back_up(2);
    assert!((1..after.backup.summary.bytes / 4).contains(&after.copied_bytes));
    let inode = |created| first_segment(created).metadata().unwrap().ino();
    assert_eq!(inode(&before), inode(&after));
    assert_eq!([&before, &after].map(|it| blocks_in(&it.backup.summary, JOURNAL)), [40, 41]);
}

#[test]
fn a_change_that_keeps_the_size_and_the_modification_time_is_copied() {
    let scene = Scene::new();
    let path = scene.dir.path().join(".gitignore");
    let modified = path.metadata().unwrap().modified().unwrap();
    fs::write(&path, "?\n").unwrap();
    fs::File::open(&path).unwrap().set_modified(modified).unwrap();
    let copy = Path::new(&scene.back_up(1).backup.summary.path).join("data/.gitignore");
    assert_eq!(fs::read(copy).unwrap(), b"?\n");
}

#[test]
fn a_lost_file_is_copied_again_and_a_full_backup_shares_no_damage() {
    let scene = Scene::new();
    fs::remove_file(first_segment(&scene.back_up(1))).unwrap();
    let segment = first_segment(&scene.back_up(1));
    verify(scene.to.path(), None, &silent).unwrap();
    fs::write(&segment, vec![1; segment.metadata().unwrap().len() as usize]).unwrap();
    assert!(verify(scene.to.path(), None, &silent).unwrap_err().hint.unwrap().contains("--full"));
    let full = scene.back_up_with(Options { is_full: true, ..Options::default() });
    assert_eq!(full.copied_bytes, verify(scene.to.path(), None, &silent).unwrap().summary.bytes);
}

#[test]
fn an_unreadable_tenant_keeps_its_last_copy_beyond_the_retention() {
    let scene = Scene::new();
    let good_ms = scene.back_up(1).backup.summary.created_ms;
    scene.stores.iter().for_each(|store| append(store, 40));
    let link = scene.make_unreadable("identities/a");
    for is_full in [false, true, false] {
        let options = Options { keep: NonZeroUsize::new(1), is_full, ..Options::default() };
        let Backup { summary, unreadable } = scene.back_up_with(options).backup;
        let named: Vec<_> = unreadable.iter().map(|it| (&*it.tenant, it.copy_ms)).collect();
        assert_eq!((named, scene.count()), (vec![("a", Some(good_ms))], 1));
        let target = tempdir().unwrap();
        restore(summary.path.as_ref(), None, target.path(), None, &|_| Ok(()), &silent).unwrap();
        assert_eq!([JOURNAL, OTHER].map(|it| open(&target.path().join(it)).1), [40, 41]);
    }
    fs::remove_file(link).unwrap();
    let Backup { summary, unreadable } = scene.back_up(1).backup;
    assert_eq!((unreadable.len(), blocks_in(&summary, JOURNAL)), (0, 41));
}

#[test]
fn a_tenant_that_is_removed_and_unreadable_keeps_its_last_copy() {
    let scene = Scene::new();
    fs::create_dir(scene.dir.path().join("removed")).unwrap();
    fs::rename(scene.dir.path().join("identities/a"), scene.dir.path().join("removed/a-1"))
        .unwrap();
    scene.make_unreadable("removed/a-1");
    for _ in 0..2 {
        let summary = scene.back_up(1).backup.summary;
        assert!(!Path::new(&summary.path).join("data/removed/a-1").exists());
        let target = tempdir().unwrap();
        restore(summary.path.as_ref(), None, target.path(), None, &|_| Ok(()), &silent).unwrap();
        assert_eq!(open(&target.path().join(JOURNAL)).1, 40);
    }
}

#[test]
fn nothing_is_deleted_while_the_last_copy_of_an_unreadable_tenant_is_damaged() {
    let scene = Scene::new();
    fs::remove_file(first_segment(&scene.back_up(1))).unwrap();
    scene.make_unreadable("identities/a");
    for count in [2, 3] {
        let created = scene.back_up(1);
        assert_eq!((created.backup.unreadable[0].copy_ms, scene.count()), (None, count));
        assert_eq!(created.warnings, [RETENTION_SUSPENDED]);
    }
}

#[test]
fn an_unreadable_file_of_the_host_itself_fails_the_backup() {
    let scene = Scene::new();
    scene.make_unreadable("");
    assert!(create(scene.dir.path(), scene.to.path(), NonZeroUsize::new(1), &silent).is_err());
    verify(scene.to.path(), None, &silent).unwrap();
}

/// Changes a file's contents, but not its size.
fn decay(path: &Path) {
    fs::write(path, vec![1; path.metadata().unwrap().len() as usize]).unwrap();
}

#[test]
fn decay_is_found_within_a_cycle_and_copied_again() {
    let scene = Scene::new();
    let (dir, first) = (scene.dir.path(), scene.back_up(1));
    decay(&first_segment(&first));
    let mut warnings = Vec::new();
    for quarter in 1..=4 {
        let days = quarter * scrub::CYCLE_DAYS / 4;
        let now_ms = first.backup.summary.created_ms + days * scrub::DAY_MS;
        let writing = store::begin(dir, scene.to.path()).unwrap();
        warnings.extend(write(dir, writing, Options::default(), now_ms, &silent).unwrap().warnings);
    }
    assert!(warnings.len() == 1 && warnings[0].contains("00000001.car"), "{warnings:?}");
    verify(scene.to.path(), None, &silent).unwrap();
}

#[test]
fn the_backup_after_a_failed_verification_shares_no_damage() {
    let scene = Scene::new();
    for names_the_backup in [false, true] {
        let before = scene.back_up(1);
        decay(&first_segment(&before));
        let backup = Path::new(&before.backup.summary.path);
        let path = if names_the_backup { backup } else { scene.to.path() };
        verify(path, None, &silent).unwrap_err();
        let after = scene.back_up(1);
        let bytes = first_segment(&after).metadata().unwrap().len();
        assert_eq!((after.copied_bytes, after.warnings.len()), (bytes, 1));
        verify(scene.to.path(), None, &silent).unwrap();
        assert!(names(scene.to.path()).unwrap().iter().all(|it| !it.contains("damaged")));
    }
}

#[test]
fn a_decayed_last_copy_is_not_shared() {
    let scene = Scene::new();
    decay(&first_segment(&scene.back_up(1)));
    verify(scene.to.path(), None, &silent).unwrap_err();
    scene.make_unreadable("identities/a");
    for count in [2, 3] {
        assert_eq!((scene.back_up(1).backup.unreadable[0].copy_ms, scene.count()), (None, count));
        verify(scene.to.path(), None, &silent).unwrap();
    }
}
