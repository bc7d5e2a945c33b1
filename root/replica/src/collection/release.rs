//! Releases: signed permissions to delete data. Specified in `docs/format/release.md`.

use crate::checkpoints::base::Base;
use crate::collection::survivors::Survivors;
use rhizome_block::{BLOCK_BYTES_MAX, Block, CborError, Cid, Version, decode, encode, kind};
use rhizome_cluster::Certificate;
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use rhizome_log::ChainPosition;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer, Serialize};

/// Maximum number of sets per release: a third of a block.
pub const RELEASE_SETS_MAX: usize = 8192;

/// Maximum size of the base in a release, which must fit in a block together with the sets.
pub const RELEASE_BASE_BYTES_MAX: usize = BLOCK_BYTES_MAX / 2;

const SIGN_DOMAIN: &str = "release";

kind! {
    /// Kind of a release.
    pub ReleaseKind = "release"
}

/// Data that a checkpoint, or the expiry of file versions, has made unnecessary.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Release {
    /// The manifest of the retained checkpoint. `None` if it releases only `files` or attachments.
    pub checkpoint: Option<Cid>,
    /// The position of that checkpoint, or one at which the file versions had expired.
    pub seen: ChainPosition,
    /// The manifests of the released sets.
    pub sets: Vec<Cid>,
    /// Whether the user gave up the versions before `seen`. Only then are attachments released.
    pub forgets: bool,
    /// The redacted base at `seen` and its certificate, with which a host prunes its history.
    pub base: Option<(Base, Certificate)>,
    /// Present if `sets` are file sets that have expired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<ExpiredFiles>,
}

/// The part of a release that is specific to file sets.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize, Deserialize)]
pub struct ExpiredFiles {
    /// Whether the user asked for the space now, which also covers earlier releases.
    pub urgent: bool,
    /// The blocks of the released sets that are still in use.
    pub survivors: Vec<Survivors>,
}

fn known_version<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u8, D::Error> {
    match u64::deserialize(deserializer)? {
        2 => Ok(2),
        3 => Ok(3),
        other => Version::<1>::deserialize(other.into_deserializer()).map(|_| 1),
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SignedRelease {
    k: ReleaseKind,
    #[serde(deserialize_with = "known_version")]
    v: u8,
    pub release: Release,
    pub author: DeviceId,
    sig: Signature,
}

/// Why a block is not a valid release.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseError {
    /// The block cannot be decoded, or has an unknown version.
    #[error("cannot decode release")]
    Decode(#[from] CborError),
    /// It exceeds a limit, or its fields contradict each other.
    #[error("release is too large or inconsistent")]
    Invalid,
    /// The signature does not match.
    #[error("release is not signed by its author")]
    Signature,
}

impl Release {
    /// Signs and encodes the release.
    #[must_use]
    pub fn sign(self, keys: &SigningKeys) -> Block {
        let sig = keys.sign(SIGN_DOMAIN, &encode(&self).expect("a release has a DAG-CBOR form"));
        let (author, v) = (keys.device_id(), self.version());
        Block::encode(&SignedRelease { k: ReleaseKind, v, release: self, author, sig })
            .expect("a release has a DAG-CBOR form")
    }

    /// Decodes a release, and returns it with its author.
    ///
    /// # Errors
    ///
    /// Fails if the block is malformed or its signature is invalid.
    pub fn read(bytes: &[u8]) -> Result<(Self, DeviceId), ReleaseError> {
        let SignedRelease { v, release, author, sig, .. } = decode(bytes)?;
        let is_consistent = release.base.as_ref().is_none_or(|(base, certificate)| {
            release.forgets && base.seen == release.seen && certificate.seen == release.seen
        });
        let is_consistent = is_consistent
            && v == release.version()
            && match &release.files {
                Some(_) => release.checkpoint.is_none() && !release.forgets,
                None if v == 3 => release.forgets && release.base.is_none(),
                None => true,
            };
        if !is_consistent || bytes.len() > BLOCK_BYTES_MAX || release.sets.len() > RELEASE_SETS_MAX
        {
            return Err(ReleaseError::Invalid);
        }
        verify(&author.0, SIGN_DOMAIN, &encode(&release)?, &sig)
            .map_err(|_| ReleaseError::Signature)?;
        Ok((release, author))
    }

    /// Whether it names attachments and leaves the history, so that it needs no checkpoint.
    pub(crate) const fn is_of_attachments(&self) -> bool {
        self.version() == 3
    }

    const fn version(&self) -> u8 {
        match (&self.checkpoint, &self.files) {
            (_, Some(_)) => 2,
            (Some(_), None) => 1,
            (None, None) => 3,
        }
    }
}
