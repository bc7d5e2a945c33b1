//! The encryption of a link. It uses only what browsers have built in, so the viewer is small.

use crate::protocol::{BlockName, LinkId};
use data_encoding::{BASE64, HEXLOWER};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::{hmac, pbkdf2};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::num::NonZeroU32;

/// The plaintext of a full block.
pub(crate) const CHUNK_BYTES: usize = 1 << 20;

/// Chunks are padded to a multiple of this, which hides exact sizes from the host.
const PADDING_BYTES: usize = 4096;

/// The nonce and the tag.
const OVERHEAD_BYTES: usize = NONCE_LEN + 16;

pub(crate) const BLOCK_BYTES_MAX: usize = CHUNK_BYTES + OVERHEAD_BYTES;

/// OWASP's recommendation for PBKDF2 with HMAC-SHA256.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("it is not zero");

/// A secret of 256 bits, in hexadecimal when it is serialized.
#[derive(Clone, Copy, Deserialize, Eq, PartialEq, Serialize)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct Key(pub(crate) [u8; 32]);

impl Key {
    pub(crate) fn derive(&self, parts: &[&[u8]]) -> Self {
        let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &self.0));
        parts.iter().for_each(|part| mac.update(part));
        Self(mac.sign().as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }

    /// The first 128 bits, in hexadecimal.
    pub(crate) fn name(&self) -> String {
        HEXLOWER.encode(&self.0[..16])
    }

    fn encrypt(&self, nonce: [u8; NONCE_LEN], context: &str, mut plain: Vec<u8>) -> Vec<u8> {
        let key = UnboundKey::new(&AES_256_GCM, &self.0).expect("the key has 256 bits");
        let unique = Nonce::assume_unique_for_key(nonce);
        LessSafeKey::new(key)
            .seal_in_place_append_tag(unique, Aad::from(context), &mut plain)
            .expect("a chunk is far below the limit of AES-GCM");
        [&nonce[..], &plain].concat()
    }

    fn decrypt(&self, context: &str, mut sealed: Vec<u8>) -> Option<Vec<u8>> {
        let key = UnboundKey::new(&AES_256_GCM, &self.0).expect("the key has 256 bits");
        let (nonce, rest) = sealed.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        Some(LessSafeKey::new(key).open_in_place(nonce, Aad::from(context), rest).ok()?.to_vec())
    }
}

impl From<Key> for String {
    fn from(key: Key) -> Self {
        HEXLOWER.encode(&key.0)
    }
}

impl TryFrom<String> for Key {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let bytes = HEXLOWER.decode(text.as_bytes()).ok().and_then(|it| it.try_into().ok());
        bytes.map(Self).ok_or("invalid key")
    }
}

/// An encrypted byte string. Its key gives the names of its blocks, and opens nothing else.
#[derive(Clone, Copy, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Object {
    pub(crate) key: Key,
    pub(crate) bytes: u64,
}

impl Object {
    pub(crate) fn block_count(self) -> u64 {
        self.bytes.div_ceil(CHUNK_BYTES as u64)
    }

    pub(crate) fn blocks(self) -> impl Iterator<Item = BlockName> {
        (0..self.block_count()).map(move |number| self.block(number))
    }

    pub(crate) fn chunk_bytes(self, number: u64) -> usize {
        (self.bytes - number * CHUNK_BYTES as u64).min(CHUNK_BYTES as u64) as usize
    }

    pub(crate) fn block(self, number: u64) -> BlockName {
        let name = self.key.derive(&[format!("name {number}").as_bytes()]).name();
        let bytes = self.chunk_bytes(number).next_multiple_of(PADDING_BYTES) + OVERHEAD_BYTES;
        BlockName::try_from(format!("{name}-{bytes}")).expect("the name is well-formed")
    }

    /// Encrypts a chunk. The nonce must be random.
    pub(crate) fn encrypt(
        self,
        number: u64,
        nonce: [u8; NONCE_LEN],
        mut chunk: Vec<u8>,
    ) -> Vec<u8> {
        assert_eq!(chunk.len(), self.chunk_bytes(number), "a chunk has the planned length");
        chunk.resize(chunk.len().next_multiple_of(PADDING_BYTES), 0);
        self.key.derive(&[b"cipher"]).encrypt(nonce, self.block(number).as_str(), chunk)
    }

    /// The chunk without its padding, unless the block is not this one.
    pub(crate) fn decrypt(self, number: u64, block: Vec<u8>) -> Option<Vec<u8>> {
        let padded = self.key.derive(&[b"cipher"]).decrypt(self.block(number).as_str(), block)?;
        Some(padded.get(..self.chunk_bytes(number))?.to_vec())
    }
}

/// The key of a link's head, which needs the key in the address and any password.
#[derive(Clone, Copy, Deserialize, Serialize)]
pub(crate) struct HeadKey {
    key: Key,
    iterations: u32,
}

impl HeadKey {
    /// Slow if there is a password.
    pub(crate) fn new(address_key: Key, password: Option<&str>) -> Self {
        let stretch = |password: &str| {
            let (salt, mut stretched) = (address_key.derive(&[b"salt"]).0, vec![0; 32]);
            let (algorithm, password) = (pbkdf2::PBKDF2_HMAC_SHA256, rhizome_files::nfc(password));
            pbkdf2::derive(algorithm, ITERATIONS, &salt, password.as_bytes(), &mut stretched);
            stretched
        };
        let key = address_key.derive(&[b"head", &password.map(stretch).unwrap_or_default()]);
        Self { key, iterations: password.map_or(0, |_| ITERATIONS.get()) }
    }

    pub(crate) fn has_password(self) -> bool {
        self.iterations > 0
    }

    /// What the viewer fetches first. The nonce must be random.
    pub(crate) fn head(self, id: &LinkId, nonce: [u8; NONCE_LEN], listing: Object) -> String {
        let sealed = self.key.encrypt(nonce, id.as_str(), json!(listing).to_string().into_bytes());
        json!({"v": 1, "iterations": self.iterations, "listing": BASE64.encode(&sealed)})
            .to_string()
    }

    /// The listing's object, unless the head is not this link's.
    pub(crate) fn open(self, id: &LinkId, head: &[u8]) -> Option<Object> {
        let head: serde_json::Value = serde_json::from_slice(head).ok()?;
        let sealed = BASE64.decode(head.get("listing")?.as_str()?.as_bytes()).ok()?;
        serde_json::from_slice(&self.key.decrypt(id.as_str(), sealed)?).ok()
    }
}
