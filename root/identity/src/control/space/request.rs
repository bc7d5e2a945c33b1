//! Requests signed by an invite, member or rescue key.
//!
//! A request names no parent record, so it stays valid while the control log grows. It cannot be
//! replayed: each one either introduces a key, which is never reused, or ends a membership.

use super::PublicKeys;
use crate::format::{Alg1, V1};
use crate::{
    DeviceCertificate, DeviceId, EpochId, IdentityId, RecordError, Signature, SignatureError,
    SigningKeys, Wrap, verify,
};
use serde::{Deserialize, Serialize};

const REQUEST_DOMAIN: &str = "space-request";

/// Maximum size of a request: a certificate, a name and three wraps of the largest size.
pub const SPACE_REQUEST_BYTES_MAX: usize = 16 * 1024;

rhizome_block::kind!(
    /// The kind text of a request.
    RequestKind = "space-request"
);

/// The change that a request asks for.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequestBody {
    /// Adds a member and its first device. Signed by an invite key.
    Join {
        /// The member key.
        key: PublicKeys,
        /// The rescue key.
        rescue: PublicKeys,
        /// The member's encrypted name.
        #[serde(with = "serde_bytes")]
        name_sealed: Vec<u8>,
        /// The first device, certified by the member key.
        device: DeviceCertificate,
    },
    /// Adds a device. Signed by the member key.
    Enroll {
        /// The device, certified by the member key.
        device: DeviceCertificate,
    },
    /// Replaces the member key. Signed by the member key or the rescue key.
    Rekey {
        /// The new member key.
        key: PublicKeys,
        /// The member's devices that stay. All others are cut off.
        keep: Vec<DeviceId>,
    },
    /// Ends the membership. Signed by the member key or the rescue key.
    Leave,
}

/// A signed request to change a membership.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct SpaceRequest {
    k: RequestKind,
    v: V1,
    alg: Alg1,
    key: DeviceId,
    body: RequestBody,
    epoch: EpochId,
    wraps: Vec<Wrap>,
    signature: Signature,
}

impl SpaceRequest {
    /// Signs a request. `wraps` hold the secret of `epoch` for each key that `body` introduces.
    #[must_use]
    pub fn sign(
        space: IdentityId,
        body: RequestBody,
        epoch: EpochId,
        wraps: Vec<Wrap>,
        keys: &SigningKeys,
    ) -> Self {
        let (key, signature) = (keys.device_id(), Signature([0; 64]));
        let unsigned =
            Self { k: RequestKind, v: V1, alg: Alg1, key, body, epoch, wraps, signature };
        Self { signature: keys.sign(REQUEST_DOMAIN, &unsigned.signed_bytes(space)), ..unsigned }
    }

    /// Decodes a request without checking its signature.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are oversized or malformed.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, RecordError> {
        if bytes.len() > SPACE_REQUEST_BYTES_MAX {
            return Err(RecordError::Size { bytes: bytes.len() });
        }
        rhizome_block::decode(bytes).map_err(|source| RecordError::Malformed { source })
    }

    /// The canonical encoding.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        rhizome_block::encode(self).expect("a request has a DAG-CBOR form")
    }

    /// The signing key.
    #[must_use]
    pub const fn key(&self) -> DeviceId {
        self.key
    }

    /// The requested change.
    #[must_use]
    pub const fn body(&self) -> &RequestBody {
        &self.body
    }

    /// Whether it wraps the secret of an epoch other than `current`.
    #[must_use]
    pub fn is_stale(&self, current: EpochId) -> bool {
        !self.wraps.is_empty() && self.epoch != current
    }

    /// The certificate of the device that it adds.
    #[must_use]
    pub const fn device(&self) -> Option<&DeviceCertificate> {
        match &self.body {
            RequestBody::Join { device, .. } | RequestBody::Enroll { device } => Some(device),
            RequestBody::Rekey { .. } | RequestBody::Leave => None,
        }
    }

    pub(super) fn wraps(&self) -> (EpochId, &[Wrap]) {
        (self.epoch, &self.wraps)
    }

    pub(super) fn verify(&self, space: IdentityId) -> Result<(), SignatureError> {
        verify(&self.key.0, REQUEST_DOMAIN, &self.signed_bytes(space), &self.signature)
    }

    fn signed_bytes(&self, space: IdentityId) -> Vec<u8> {
        let unsigned = Self { signature: Signature([0; 64]), ..self.clone() };
        [&space.0.to_bytes()[..], &unsigned.to_bytes()].concat()
    }
}
