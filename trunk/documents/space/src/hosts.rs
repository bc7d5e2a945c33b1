//! The addresses of an identity's or a space's hosts, encrypted for its devices.
//!
//! Devices leave this record with a host, which tells the others about its successor without being
//! able to read it. Specified in `docs/format/car.md`.

use crate::sealed_record;
use rhizome_block::{Block, kind};
use rhizome_replica::ReplicaKeys;
use std::collections::BTreeMap;

/// How many records a host keeps. Devices that know the same addresses leave the same bytes.
pub const RECORDS_MAX: usize = 8;

/// Maximum size of a record, which a host stores outside the quota.
pub const RECORD_BYTES_MAX: usize = 8 << 10;

kind! {
    /// Kind of the record.
    pub HostsKind = "hosts"
}

/// The addresses of each host, by the text of its id.
pub type Hosts = BTreeMap<String, Vec<String>>;

/// Encrypts the record. Returns `None` if this device has no keys.
#[must_use]
pub fn seal(keys: &ReplicaKeys, hosts: &Hosts) -> Option<Block> {
    sealed_record::seal(HostsKind, keys, hosts)
}

/// Decrypts a record. The result is empty if these keys do not open it.
#[must_use]
pub fn open(keys: &ReplicaKeys, block: &[u8]) -> Hosts {
    sealed_record::open::<HostsKind, _>(keys, block).unwrap_or_default()
}
