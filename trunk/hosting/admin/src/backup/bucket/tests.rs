//! Backups in a bucket in memory that loses or damages objects.

use super::{Backups, CATALOG, CATALOG_COPY, chunk_key, draft};
use crate::backup::scrub::{CYCLE_DAYS, DAY_MS};
use crate::backup::store::Store;
use crate::backup::tests::{host, silent};
use crate::backup::{Backup, Options, check_files, write};
use rhizome_api::ApiError;
use rhizome_bucket::Bucket;
use rhizome_bucket::object_store::memory::InMemory;
use std::fs;
use std::sync::Arc;
use tempfile::TempDir;

/// A host whose files `one` and `two` have the same chunk.
struct Scene {
    dir: TempDir,
    bucket: Bucket,
    /// What it writes does not decrypt.
    decay: Bucket,
}

impl Scene {
    fn new() -> Self {
        let (dir, objects) = (host(), Arc::new(InMemory::new()));
        for name in ["one", "two"] {
            fs::write(dir.path().join(name), "same").unwrap();
        }
        let bucket = Bucket::new(objects.clone(), [1; 32]);
        bucket.put(CATALOG, &super::Catalog::new([0; 32]).to_bytes()).unwrap();
        let scene = Self { dir, bucket, decay: Bucket::new(objects, [2; 32]) };
        assert!(scene.back_up(0).is_empty());
        scene
    }

    fn open(&self) -> Result<Backups, ApiError> {
        Backups::read(self.bucket.clone(), "s3://test".to_owned())
    }

    /// Returns the warnings.
    fn back_up(&self, now_ms: u64) -> Vec<String> {
        let writing = draft::begin_in(self.dir.path(), self.open().unwrap()).unwrap();
        write(self.dir.path(), writing, Options::default(), now_ms, &silent).unwrap().warnings
    }

    fn verify(&self) -> Result<Backup, ApiError> {
        let backups = self.open()?;
        check_files(&backups, &backups.names().pop().unwrap(), &silent)
    }

    fn damage_chunk(&self) {
        let backups = self.open().unwrap();
        let manifest = backups.manifest(&backups.names().pop().unwrap()).unwrap();
        self.decay.put(&chunk_key(&manifest.files["one"].chunks[0]), b"same").unwrap();
    }
}

#[test]
fn a_decayed_chunk_is_uploaded_again() {
    let scene = Scene::new();
    scene.damage_chunk();
    scene.verify().unwrap_err();
    assert_eq!(scene.back_up(1).len(), 1);
    scene.verify().unwrap();

    scene.damage_chunk();
    assert!(scene.back_up(2).is_empty(), "no file is due on the same day");
    assert_eq!(scene.back_up(CYCLE_DAYS * DAY_MS).len(), 1);
    scene.verify().unwrap();
}

#[test]
fn a_lost_or_damaged_catalog_is_read_and_rebuilt_from_its_copy() {
    let scene = Scene::new();
    // An interrupted run, which the copy does not count.
    scene.bucket.put(&chunk_key("leftover-7"), b"").unwrap();
    scene.bucket.delete(vec![CATALOG.to_owned()]).unwrap();
    scene.verify().unwrap();
    assert!(scene.back_up(1)[0].contains("rebuilt from its copy"));
    assert_eq!(scene.open().unwrap().catalog.committed(), 8);

    scene.decay.put(CATALOG, b"").unwrap();
    assert_eq!(scene.verify().unwrap().summary.created_ms, 1);
    assert_eq!((scene.back_up(2).len(), scene.back_up(3).len()), (1, 0));
    assert_eq!(scene.open().unwrap().names().len(), 4);

    scene.bucket.delete(vec![CATALOG.to_owned(), CATALOG_COPY.to_owned()]).unwrap();
    assert!(scene.verify().unwrap_err().hint.unwrap().contains("new prefix"));
}
