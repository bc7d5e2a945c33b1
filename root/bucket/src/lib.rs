//! S3-compatible storage: the client, encrypted records and a fenced disk.
//!
//! A [`Bucket`] stores encrypted objects. A [`Volume`] is a set of files in it with a single
//! writer, and an [`ObjectDisk`] serves a volume from a local copy of its journal and a
//! [`PackCache`]. The layout is specified in `docs/format/bucket.md`. Which node should own a
//! volume is decided by `trunk/hosting/fleet`.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns requests, threads and timers")]

mod bucket;
mod chunks;
mod disk;
mod envelope;
pub mod fencing;
mod manifest;
mod pack_cache;
mod probe;
mod records;
mod remote_packs;
mod s3;
mod volume;

pub use bucket::{Bucket, Listed, is_absent};
pub use disk::{CacheStamp, LocalCache, ObjectDisk};
pub use envelope::{decode, encode};
pub use object_store;
pub use pack_cache::PackCache;
pub use records::BucketRecords;
pub use s3::{Credentials, S3Config, S3ConfigError};
pub use volume::{Damage, Ownership, Volume, VolumeFile, VolumeState};

use std::sync::{Mutex, MutexGuard, PoisonError};

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the system provides randomness");
    bytes
}

/// A random name of 32 hexadecimal digits.
#[must_use]
pub fn unique_name() -> String {
    format!("{:032x}", u128::from_le_bytes(random()))
}

#[cfg(test)]
mod tests;
