//! Version 2 of the genesis, which founds a space.
//!
//! The root key is the founder's first member key, and the recovery keys are its rescue key.
//! Neither has the authority of a recovery kit.

use super::{Alg1, GENESIS_DOMAIN, Genesis, GenesisError, GenesisKind};
use crate::{
    DeviceCertificate, DeviceId, DeviceKeys, PublicKeys, SealingPublic, Signature, SigningPublic,
    Wrap,
};
use serde::{Deserialize, Serialize};

/// The field `v` of a genesis.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "u64", into = "u64")]
pub(super) enum GenesisVersion {
    Identity = 1,
    Space = 2,
}

impl From<GenesisVersion> for u64 {
    fn from(version: GenesisVersion) -> Self {
        version as Self
    }
}

impl TryFrom<u64> for GenesisVersion {
    type Error = String;

    fn try_from(version: u64) -> Result<Self, String> {
        match version {
            1 => Ok(Self::Identity),
            2 => Ok(Self::Space),
            _ => Err(format!("unsupported format version {version}")),
        }
    }
}

/// The fields that version 2 adds.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(super) struct SpaceFields {
    #[serde(with = "serde_bytes")]
    name_sealed: Vec<u8>,
    #[serde(with = "serde_bytes")]
    owner_name_sealed: Vec<u8>,
    pub owner_sealing: SealingPublic,
}

/// The inputs of a space's genesis.
#[derive(Clone, Debug)]
pub struct NewSpace<'a> {
    /// The space's name, encrypted under the first epoch.
    pub name_sealed: Vec<u8>,
    /// The founder's member key.
    pub owner: &'a DeviceKeys,
    /// The founder's name, encrypted under the first epoch.
    pub owner_name_sealed: Vec<u8>,
    /// The founder's rescue key.
    pub rescue: PublicKeys,
    /// The first device, certified by the member key as [`crate::Author::Root`].
    pub device: DeviceCertificate,
    /// Version of the fold rules.
    pub fold: u32,
    /// The first epoch secret, wrapped to the device, member and rescue keys.
    pub epoch_wraps: Vec<Wrap>,
    /// Random bytes that make the id unique.
    pub salt: [u8; 32],
}

impl Genesis {
    /// Founds a space with one owner, whose device is the voter.
    ///
    /// # Errors
    ///
    /// Fails if keys repeat, the certificate or wraps are invalid, or the names are too long.
    pub fn found_space(new: NewSpace<'_>) -> Result<Self, GenesisError> {
        let mut genesis = Self {
            k: GenesisKind,
            v: GenesisVersion::Space,
            alg: Alg1,
            root: new.owner.signing.public(),
            recovery_sign: SigningPublic(new.rescue.signing.0),
            recovery_seal: new.rescue.sealing,
            device: new.device,
            fold: new.fold,
            epoch_wraps: new.epoch_wraps,
            salt: new.salt,
            space: Some(Box::new(SpaceFields {
                name_sealed: new.name_sealed,
                owner_name_sealed: new.owner_name_sealed,
                owner_sealing: new.owner.sealing_public(),
            })),
            signature: Signature([0; 64]),
        };
        genesis.signature = new.owner.signing.sign(GENESIS_DOMAIN, &genesis.signed_bytes());
        Self::from_bytes(&genesis.to_bytes())
    }

    /// Whether it founds a space rather than an identity.
    #[must_use]
    pub const fn is_space(&self) -> bool {
        self.space.is_some()
    }

    /// The space's name, encrypted like a device name.
    #[must_use]
    pub fn space_name_sealed(&self) -> Option<&[u8]> {
        Some(&self.space.as_ref()?.name_sealed)
    }

    /// The founder's member key, rescue key and encrypted name.
    pub(crate) fn founder(&self) -> Option<(PublicKeys, PublicKeys, &[u8])> {
        let space = self.space.as_ref()?;
        Some((
            PublicKeys { signing: DeviceId(self.root.0), sealing: space.owner_sealing },
            PublicKeys { signing: DeviceId(self.recovery_sign.0), sealing: self.recovery_seal },
            &space.owner_name_sealed,
        ))
    }
}
