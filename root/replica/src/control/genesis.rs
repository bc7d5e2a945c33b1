//! How an identity begins: its first record, first device and first keys.

use crate::keys::{seal_name, wrap_all};
use rhizome_identity::{
    DeviceKeys, DeviceKind, Genesis, GenesisError, NewIdentity, RecoveryKit, SealingPublic,
};
use rhizome_seal::{EpochSecret, Secret};

/// The fold version of new identities and spaces.
pub const FOLD_VERSION: u32 = 2;

/// The fold version with write rules. A space switches to it when an owner first sets some.
pub(crate) const FOLD_VERSION_RULES: u32 = 3;

/// The newest fold version that this build supports.
pub const FOLD_VERSION_MAX: u32 = FOLD_VERSION_RULES;

/// What a new identity is made from.
pub struct Founding<'a> {
    /// The kit; its words must reach the person.
    pub kit: &'a RecoveryKit,
    /// Keys of the first device.
    pub keys: &'a DeviceKeys,
    /// What the first device is.
    pub kind: DeviceKind,
    /// Its name.
    pub name: &'a str,
    /// Fresh random bytes.
    pub entropy: [u8; 32],
    /// Milliseconds since 1970.
    pub now_ms: u64,
}

/// Founds an identity: draws the first epoch's secret and the fixed secret, wraps both to the
/// first device and to the kit, and signs the genesis.
pub fn found(founding: &Founding<'_>) -> Result<Genesis, GenesisError> {
    found_with_salt_suffix(founding, &[])
}

/// Like [`found`], for an identity whose history has a retention by default.
///
/// # Errors
///
/// Fails if this kind of device cannot found an identity.
pub fn found_with_retention(founding: &Founding<'_>) -> Result<Genesis, GenesisError> {
    found_with_salt_suffix(founding, rhizome_identity::RETENTION_SALT_SUFFIX)
}

fn found_with_salt_suffix(founding: &Founding<'_>, suffix: &[u8]) -> Result<Genesis, GenesisError> {
    let draw = |what: &str| rhizome_seal::keyed_hash(&founding.entropy, what, &[]);
    let secret = EpochSecret::from_bytes(draw("rhizome first epoch v1"));
    let fixed = Secret::from_bytes(draw("rhizome fixed secret v1"));
    let root = founding.kit.root().public();
    let recipients: [SealingPublic; 2] =
        [founding.keys.sealing_public(), founding.kit.sealing_public()];
    let entropy = draw("rhizome founding wraps v1");
    let epoch_wraps = wrap_all(&root, &secret, &fixed, recipients, &entropy)
        .expect("both recipients are keys we derived");
    let mut salt = draw("rhizome salt v1");
    salt[32 - suffix.len()..].copy_from_slice(suffix);
    Genesis::found(NewIdentity {
        kit: founding.kit,
        keys: founding.keys,
        kind: founding.kind,
        name_sealed: seal_name(&secret, founding.name, &entropy),
        fold: FOLD_VERSION,
        epoch_wraps,
        salt,
        made_ms: founding.now_ms,
    })
}
