//! Small encrypted records for hosts and backups. Specified in `docs/format/car.md`.

use rhizome_block::{Block, Version, decode, encode};
use rhizome_replica::ReplicaKeys;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The stored form of a record of kind `K`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Sealed<K> {
    /// Its kind.
    pub k: K,
    /// Its version.
    pub v: Version<1>,
    /// The encrypted value.
    #[serde(with = "serde_bytes")]
    pub sealed: Vec<u8>,
}

/// Encrypts deterministically. Returns `None` if this device has no keys.
pub fn seal(kind: impl Serialize, keys: &ReplicaKeys, value: &impl Serialize) -> Option<Block> {
    let sealed = keys.seal_hosts(&encode(value).ok()?)?;
    Block::encode(&Sealed { k: kind, v: Version, sealed }).ok()
}

/// Returns `None` unless the block has the kind `K` and `keys` decrypt it.
#[must_use]
pub fn open<K, T>(keys: &ReplicaKeys, block: &[u8]) -> Option<T>
where
    K: DeserializeOwned + Serialize,
    T: DeserializeOwned + Serialize,
{
    decode(&keys.open_hosts(&decode::<Sealed<K>>(block).ok()?.sealed)?).ok()
}
