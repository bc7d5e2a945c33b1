//! A host's records, encrypted, under `records/`.

use crate::Bucket;
use rhizome_records::{Record, Records, Version, check_key};
use std::io;

/// [`Records`] that all nodes of a bucket share.
pub struct BucketRecords(pub Bucket);

impl BucketRecords {
    /// Reads records in parallel, and visits those that exist in order.
    ///
    /// # Errors
    ///
    /// Fails if `visit` or the bucket does, or a record does not decrypt.
    pub fn get_each(
        &self,
        keys: &[String],
        visit: &mut dyn FnMut(&str, &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let objects = keys.iter().map(|key| object_key(key)).collect::<io::Result<Vec<_>>>()?;
        self.0.get_each(&objects, &mut |at, read| match read {
            Ok(bytes) => visit(&keys[at], &bytes),
            // A second read tells a deleted record from a corrupt one.
            Err(_) => self.get(&keys[at])?.map_or(Ok(()), |it| visit(&keys[at], &it.bytes)),
        })
    }
}

fn object_key(key: &str) -> io::Result<String> {
    check_key(key)?;
    Ok(format!("records/{key}"))
}

impl Records for BucketRecords {
    fn get(&self, key: &str) -> io::Result<Option<Record>> {
        self.0.get(&object_key(key)?)
    }

    fn list(&self, prefix: &str) -> io::Result<Vec<String>> {
        let objects = self.0.list(&format!("records/{prefix}"))?;
        Ok(objects.iter().map(|object| format!("{prefix}{}", object.name)).collect())
    }

    fn create(&self, key: &str, bytes: &[u8]) -> io::Result<Option<Version>> {
        self.0.put_if(&object_key(key)?, None, bytes)
    }

    fn replace(&self, key: &str, version: &Version, bytes: &[u8]) -> io::Result<Option<Version>> {
        // MinIO accepts `If-Match` on a missing key, which would recreate a deleted record.
        if self.get(key)?.is_none() {
            return Ok(None);
        }
        self.0.put_if(&object_key(key)?, Some(version), bytes)
    }

    fn delete(&self, key: &str) -> io::Result<()> {
        self.0.delete(vec![object_key(key)?])
    }
}
