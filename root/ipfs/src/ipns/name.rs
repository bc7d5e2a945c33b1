//! IPNS names and libp2p peer ids: an Ed25519 public key inside an identity multihash.

use crate::cid::TEXT_BYTES_MAX;
use crate::error::{Error, malformed};
use cid::multibase::{self, Base};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// CID version 1, codec `libp2p-key`.
const CID_PREFIX: &[u8] = &[1, 0x72];
/// Identity hash of 36 bytes.
const MULTIHASH_PREFIX: &[u8] = &[0, 36];
/// libp2p's `PublicKey` message: type Ed25519, 32 bytes.
const KEY_PREFIX: &[u8] = &[0x08, 1, 0x12, 32];

/// An IPNS name. It is displayed in base 36 (`k51…`), which fits a DNS label.
#[derive(Clone, Copy, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Name([u8; 32]);

impl Name {
    /// The name that an Ed25519 secret key signs for.
    #[must_use]
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        Self(SigningKey::from_bytes(seed).verifying_key().to_bytes())
    }

    /// The name of an Ed25519 public key.
    #[must_use]
    pub const fn from_public_key(key: [u8; 32]) -> Self {
        Self(key)
    }

    /// The Ed25519 public key.
    #[must_use]
    pub const fn public_key(&self) -> &[u8; 32] {
        &self.0
    }

    /// The name as a base 58 peer id (`12D3…`).
    #[must_use]
    pub fn peer_id(&self) -> String {
        Base::Base58Btc.encode([MULTIHASH_PREFIX, KEY_PREFIX, &self.0].concat())
    }

    pub(super) fn protobuf_key(&self) -> Vec<u8> {
        [KEY_PREFIX, &self.0].concat()
    }

    fn parse(text: &str) -> Option<Self> {
        let multihash = match text {
            _ if text.len() > TEXT_BYTES_MAX => return None,
            _ if text.starts_with('1') => Base::Base58Btc.decode(text).ok()?,
            _ => multibase::decode(text).ok()?.1.strip_prefix(CID_PREFIX)?.to_vec(),
        };
        multihash
            .strip_prefix(MULTIHASH_PREFIX)?
            .strip_prefix(KEY_PREFIX)?
            .try_into()
            .ok()
            .map(Self)
    }
}

impl FromStr for Name {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Self::parse(text).ok_or(malformed("IPNS name", "expected an Ed25519 key, such as k51…"))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = [CID_PREFIX, MULTIHASH_PREFIX, KEY_PREFIX, &self.0].concat();
        f.write_str(&multibase::encode(Base::Base36Lower, bytes))
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}
