//! Small named records with conditional writes: the state that the nodes of a host share.
//!
//! All calls block. A write is atomic, and durable when it returns.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns the record files")]

mod contract;
mod files;

pub use contract::check_contract;
pub use files::FileRecords;

use std::io;

/// The longest file name on common file systems.
const SEGMENT_BYTES_MAX: usize = 255;

/// Identifies a record's content, like an ETag. Equal content may have an equal version.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Version(pub String);

/// A stored value.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Record {
    /// The content.
    pub bytes: Vec<u8>,
    /// The condition for [`Records::replace`].
    pub version: Version,
}

/// A linearizable key-value store. Keys pass [`check_key`], and no key is a folder of another.
///
/// # Errors
///
/// Every method fails on an invalid key or a storage error. A failed write may have taken effect.
pub trait Records: Send + Sync {
    /// Reads a record, if it exists.
    fn get(&self, key: &str) -> io::Result<Option<Record>>;

    /// All keys below `prefix`, sorted. The prefix is empty or ends with `/`.
    fn list(&self, prefix: &str) -> io::Result<Vec<String>>;

    /// Writes a new record. Returns `None` if the key exists.
    fn create(&self, key: &str, bytes: &[u8]) -> io::Result<Option<Version>>;

    /// Overwrites a record. Returns `None` if it was changed or deleted since `expected`.
    fn replace(&self, key: &str, expected: &Version, bytes: &[u8]) -> io::Result<Option<Version>>;

    /// Deletes a record, if it exists.
    fn delete(&self, key: &str) -> io::Result<()>;
}

/// Checks that a key is safe as a relative path and as an object name.
///
/// # Errors
///
/// Fails unless it is segments of `a-z0-9._@-` joined by `/`, none of which starts with a dot.
pub fn check_key(key: &str) -> io::Result<()> {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'@' | b'-');
    let is_valid = |segment: &str| {
        (1..=SEGMENT_BYTES_MAX).contains(&segment.len())
            && !segment.starts_with('.')
            && segment.bytes().all(is_allowed)
    };
    if key.split('/').all(is_valid) {
        return Ok(());
    }
    Err(io::Error::new(io::ErrorKind::InvalidInput, format!("invalid record key {key:?}")))
}
