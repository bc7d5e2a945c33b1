//! The encryption and encoding of objects.
//!
//! A random salt makes every stored object unique. So an ETag never repeats, and a writer that
//! missed a response can recognize its own object.

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::{self, ErrorKind};

const VERSION: u8 = 1;
const SALT_BYTES: usize = 24;
const HEADER_BYTES: usize = 1 + SALT_BYTES;

/// The stored size of an empty object.
pub(crate) const OVERHEAD_BYTES: usize = HEADER_BYTES + 16;

/// A chunked object is encrypted in parts of this size, so that each can be read alone.
pub(crate) const CHUNK_BYTES: usize = 1 << 20;
pub(crate) const STORED_CHUNK_BYTES: usize = CHUNK_BYTES + OVERHEAD_BYTES;

/// The associated data of a chunk, which binds it to its position in its object.
pub(crate) fn chunk_key(key: &str, index: usize) -> String {
    format!("{key}#{index}")
}

pub(crate) fn encrypt(secret: &[u8; 32], key: &str, plain: &[u8]) -> Vec<u8> {
    let mut stored = Vec::with_capacity(plain.len() + OVERHEAD_BYTES);
    stored.push(VERSION);
    stored.extend(crate::random::<SALT_BYTES>());
    stored.extend_from_slice(plain);
    let (header, body) = stored.split_at_mut(HEADER_BYTES);
    let (cipher, nonce) = cipher(secret, header);
    let tag = cipher.seal_in_place_separate_tag(nonce, Aad::from(key), body);
    stored.extend_from_slice(tag.expect("objects are far below 256 GiB").as_ref());
    stored
}

pub(crate) fn decrypt(secret: &[u8; 32], key: &str, stored: &[u8]) -> io::Result<Vec<u8>> {
    let failed = || corrupt(format!("cannot decrypt {key}: wrong secret or corrupt object"));
    let (header, body) = stored.split_at_checked(HEADER_BYTES).ok_or_else(failed)?;
    if header[0] != VERSION {
        return Err(corrupt(format!("{key} has unsupported version {}", header[0])));
    }
    let ((cipher, nonce), mut plain) = (cipher(secret, header), body.to_vec());
    let len = cipher.open_in_place(nonce, Aad::from(key), &mut plain).map_err(|_| failed())?.len();
    plain.truncate(len);
    Ok(plain)
}

/// Each object has its own key, so the nonce can be constant.
fn cipher(secret: &[u8; 32], header: &[u8]) -> (LessSafeKey, Nonce) {
    let key = UnboundKey::new(&CHACHA20_POLY1305, blake3::keyed_hash(secret, header).as_bytes());
    (LessSafeKey::new(key.expect("a hash has 32 bytes")), Nonce::assume_unique_for_key([0; 12]))
}

pub(crate) fn corrupt(message: String) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, message)
}

/// Encodes a value as DAG-CBOR. Its maps must have string keys.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    serde_ipld_dagcbor::to_vec(value).expect("stored types have a DAG-CBOR form")
}

/// Decodes authenticated DAG-CBOR, which can be larger than a block.
///
/// # Errors
///
/// Fails if the bytes are not a `T`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    serde_ipld_dagcbor::from_slice(bytes)
        .map_err(|error| corrupt(format!("invalid object: {error}")))
}
