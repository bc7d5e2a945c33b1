//! IPNS records: signed, mutable pointers to content. Only V2 signatures and Ed25519 keys count.

mod name;

pub use name::Name;

use crate::Cid;
use crate::error::{Error, at_most, malformed};
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use jiff::Timestamp;
use prost::Message;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// The size limit in the IPNS specification.
pub const RECORD_BYTES_MAX: usize = 10 << 10;

const SIGNATURE_PREFIX: &[u8] = b"ipns-signature:";
const NS_PER_MS: u64 = 1_000_000;

/// The signed content of a record.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Record {
    /// The content path, usually `/ipfs/CID`.
    pub value: String,
    /// The version. A higher one replaces a lower one.
    pub sequence: u64,
    /// The end of its validity, in Unix milliseconds.
    pub expires_ms: u64,
    /// How long a resolver may cache it.
    pub ttl_ms: u64,
    /// Application data, signed under the key `_rhizome`.
    pub extension: Option<Vec<u8>>,
}

impl Record {
    /// The CID, if the value is exactly `/ipfs/CID`.
    #[must_use]
    pub fn root(&self) -> Option<Cid> {
        self.value.strip_prefix("/ipfs/")?.parse().ok()
    }

    /// Whether resolvers prefer this record to `other`.
    #[must_use]
    pub fn supersedes(&self, other: &Self) -> bool {
        (self.sequence, self.expires_ms) > (other.sequence, other.expires_ms)
    }

    /// Encodes and signs the record for [`Name::from_seed`] of the same seed.
    ///
    /// # Errors
    /// If the record is too large or expires after the year 9999.
    pub fn sign(&self, seed: &[u8; 32]) -> Result<Vec<u8>, Error> {
        let expires = i64::try_from(self.expires_ms)
            .ok()
            .and_then(|ms| Timestamp::from_millisecond(ms).ok())
            .ok_or(invalid("its expiry is out of range"))?;
        let signed = Signed {
            ttl_ns: self.ttl_ms.saturating_mul(NS_PER_MS),
            value: ByteBuf::from(self.value.as_str()),
            sequence: self.sequence,
            validity: ByteBuf::from(format!("{expires:.9}")),
            extension: self.extension.clone().map(ByteBuf::from),
            validity_type: 0,
        };
        let data = rhizome_block::encode(&signed).expect("bytes and integers are valid DAG-CBOR");
        let signature = SigningKey::from_bytes(seed).sign(&[SIGNATURE_PREFIX, &data].concat());
        let signature_v2 = signature.to_bytes().to_vec();
        let bytes = Envelope { signature_v2, data, ..Envelope::default() }.encode_to_vec();
        check_size(&bytes)?;
        Ok(bytes)
    }

    /// Decodes a record and checks its signature. The caller checks `expires_ms` and `sequence`.
    ///
    /// # Errors
    /// If the record is malformed, too large, or not signed by `name`.
    pub fn verify(name: &Name, bytes: &[u8]) -> Result<Self, Error> {
        check_size(bytes)?;
        let envelope = Envelope::decode(bytes).map_err(|_| invalid("cannot decode it"))?;
        let signature = Signature::from_slice(&envelope.signature_v2)
            .map_err(|_| invalid("it has no V2 signature"))?;
        if !envelope.public_key.is_empty() && envelope.public_key != name.protobuf_key() {
            return Err(invalid("its public key does not match the name"));
        }
        let message = [SIGNATURE_PREFIX, &envelope.data].concat();
        VerifyingKey::from_bytes(name.public_key())
            .and_then(|key| key.verify_strict(&message, &signature))
            .map_err(|_| invalid("its signature does not match the name"))?;
        // The specification allows unknown fields, which the strict decoder would reject.
        let signed: Signed = rhizome_block::decode_own(&envelope.data)
            .map_err(|_| invalid("cannot decode its signed data"))?;
        if envelope.contradicts(&signed) {
            return Err(invalid("its V1 fields differ from the signed data"));
        }
        let expires = str::from_utf8(&signed.validity)
            .ok()
            .and_then(|text| text.parse::<Timestamp>().ok())
            .filter(|_| signed.validity_type == 0)
            .ok_or(invalid("its validity is not an RFC 3339 time"))?;
        Ok(Self {
            value: String::from_utf8(signed.value.into_vec())
                .map_err(|_| invalid("its value is not UTF-8"))?,
            sequence: signed.sequence,
            expires_ms: expires.as_millisecond().try_into().unwrap_or(0),
            ttl_ms: signed.ttl_ns / NS_PER_MS,
            extension: signed.extension.map(ByteBuf::into_vec),
        })
    }
}

/// The DAG-CBOR map that the V2 signature covers.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Signed {
    #[serde(rename = "TTL")]
    ttl_ns: u64,
    value: ByteBuf,
    sequence: u64,
    validity: ByteBuf,
    #[serde(rename = "_rhizome", default, skip_serializing_if = "Option::is_none")]
    extension: Option<ByteBuf>,
    validity_type: u64,
}

/// The `IpnsEntry` message. Fields 1 to 6 serve V1 readers, and we do not write them.
#[derive(Clone, Message)]
struct Envelope {
    #[prost(bytes = "vec", tag = "1")]
    value: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    signature_v1: Vec<u8>,
    #[prost(uint64, tag = "3")]
    validity_type: u64,
    #[prost(bytes = "vec", tag = "4")]
    validity: Vec<u8>,
    #[prost(uint64, tag = "5")]
    sequence: u64,
    #[prost(uint64, tag = "6")]
    ttl_ns: u64,
    #[prost(bytes = "vec", tag = "7")]
    public_key: Vec<u8>,
    #[prost(bytes = "vec", tag = "8")]
    signature_v2: Vec<u8>,
    #[prost(bytes = "vec", tag = "9")]
    data: Vec<u8>,
}

impl Envelope {
    fn contradicts(&self, signed: &Signed) -> bool {
        let has_v1 = !self.value.is_empty() || !self.signature_v1.is_empty();
        let matches = self.value == *signed.value
            && self.validity == *signed.validity
            && self.validity_type == signed.validity_type
            && self.sequence == signed.sequence
            && self.ttl_ns == signed.ttl_ns;
        has_v1 && !matches
    }
}

fn check_size(bytes: &[u8]) -> Result<(), Error> {
    at_most("IPNS record size", bytes.len() as u64, RECORD_BYTES_MAX as u64)
}

const fn invalid(reason: &'static str) -> Error {
    malformed("IPNS record", reason)
}

#[cfg(test)]
mod tests;
