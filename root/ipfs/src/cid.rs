//! CIDs of published content: version 1, SHA2-256, and one of three codecs.

use crate::error::{Error, malformed};
use cid::multihash::Multihash;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// Multihash code of SHA2-256.
const SHA2_256: u8 = 0x12;

/// Longest CID or IPNS name in text form. Decoding base 36 and base 58 takes quadratic time.
pub(crate) const TEXT_BYTES_MAX: usize = 128;

/// The encoding of a block, with its multicodec number.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
#[repr(u8)]
pub enum Codec {
    /// Bytes without links.
    Raw = 0x55,
    /// A protobuf node, used by UnixFS.
    DagPb = 0x70,
    /// DAG-CBOR.
    DagCbor = 0x71,
}

/// A content identifier. It serializes as a string in JSON and as a link in DAG-CBOR.
#[derive(Clone, Copy, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Cid {
    codec: Codec,
    digest: [u8; 32],
}

impl Cid {
    /// Length of the binary form.
    pub const BYTES: usize = 36;

    /// Hashes `bytes`.
    #[must_use]
    pub fn of(codec: Codec, bytes: &[u8]) -> Self {
        Self { codec, digest: *rhizome_block::Cid::of(rhizome_block::Codec::Raw, bytes).digest() }
    }

    /// The codec.
    #[must_use]
    pub const fn codec(&self) -> Codec {
        self.codec
    }

    /// The SHA2-256 digest.
    #[must_use]
    pub const fn digest(&self) -> &[u8; 32] {
        &self.digest
    }

    /// Whether `bytes` hash to this CID.
    #[must_use]
    pub fn names(&self, bytes: &[u8]) -> bool {
        Self::of(self.codec, bytes) == *self
    }

    /// The binary form.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; Self::BYTES] {
        let mut bytes = [0; Self::BYTES];
        bytes[..4].copy_from_slice(&[1, self.codec as u8, SHA2_256, 32]);
        bytes[4..].copy_from_slice(&self.digest);
        bytes
    }

    /// Parses the binary form, which must fill `bytes`.
    ///
    /// # Errors
    /// If the version, codec or hash function is unsupported.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Error> {
        const UNSUPPORTED: Error =
            malformed("CID", "expected sha2-256 with the codec raw, dag-pb or dag-cbor");
        let [1, code, SHA2_256, 32, digest @ ..] = bytes else { return Err(UNSUPPORTED) };
        let codecs = [Codec::Raw, Codec::DagPb, Codec::DagCbor];
        let codec = codecs.into_iter().find(|codec| *codec as u8 == *code).ok_or(UNSUPPORTED)?;
        Ok(Self { codec, digest: digest.try_into().map_err(|_| UNSUPPORTED)? })
    }

    fn to_generic(self) -> cid::Cid {
        let hash = Multihash::wrap(SHA2_256.into(), &self.digest).expect("32 bytes fit");
        cid::Cid::new_v1(self.codec as u64, hash)
    }
}

impl From<rhizome_block::Cid> for Cid {
    fn from(cid: rhizome_block::Cid) -> Self {
        let codec = match cid.codec() {
            rhizome_block::Codec::Raw => Codec::Raw,
            rhizome_block::Codec::DagCbor => Codec::DagCbor,
        };
        Self { codec, digest: *cid.digest() }
    }
}

impl fmt::Display for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_generic().fmt(f)
    }
}

impl fmt::Debug for Cid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Accepts any multibase, and converts a CIDv0 (`Qm…`) to version 1.
impl FromStr for Cid {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        const INVALID: Error = malformed("CID", "expected multibase text, such as bafy…");
        if text.len() > TEXT_BYTES_MAX {
            return Err(INVALID);
        }
        if text.starts_with("Qm") {
            let hash = cid::multibase::Base::Base58Btc.decode(text).map_err(|_| INVALID)?;
            return Self::from_bytes(&[&[1, Codec::DagPb as u8], &hash[..]].concat());
        }
        Self::from_bytes(&cid::multibase::decode(text).map_err(|_| INVALID)?.1)
    }
}

impl Serialize for Cid {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            self.to_generic().serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Cid {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            String::deserialize(deserializer)?.parse()
        } else {
            Self::from_bytes(&cid::Cid::deserialize(deserializer)?.to_bytes())
        }
        .map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY_DIRECTORY: &str = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354";

    #[test]
    fn version_0_is_converted() {
        let cid: Cid = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn".parse().unwrap();
        assert_eq!(cid.to_string(), EMPTY_DIRECTORY);
        assert_eq!(EMPTY_DIRECTORY.parse(), Ok(cid));
    }

    #[test]
    fn malformed_text_is_rejected() {
        let (suffixed, prefixed) = (format!("{EMPTY_DIRECTORY}aa"), format!("/{EMPTY_DIRECTORY}"));
        for text in ["", "b", "Qm", "é", "bafkqaaa", &suffixed, &prefixed, &"z".repeat(100_000)] {
            assert!(text.parse::<Cid>().is_err(), "{text}");
        }
    }
}
