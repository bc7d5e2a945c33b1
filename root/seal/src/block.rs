//! Blocks sealed under a key of their own content, drawn in `docs/format/sealed-block.md`.
//!
//! The plaintext is compressed if that helps, framed, padded, and encrypted under a key that is a
//! keyed hash *of the padded frame*. So equal content gives an equal block within an epoch, which
//! is what lets snapshots share blocks, and a block has nothing in common with anybody else's.
//!
//! The nonce is zero. That is sound because a key never meets two messages: it is a function of the
//! whole message. (Were it a function of the uncompressed plaintext, two devices with two versions
//! of the compressor would encrypt two frames under one key and nonce, and give both away.)

use crate::cipher::{self, TAG_BYTES};
use crate::padding::padded;
use crate::secret::EpochSecret;
use hkdf::Hkdf;
use rhizome_block::{BLOCK_BYTES_MAX, BLOCK_BYTES_READ_MAX, Cid, Codec, Link, tree};
use ruzstd::decoding::FrameDecoder;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use sha2::Sha256;
use std::fmt;
use std::ops::Range;
use zeroize::Zeroizing;

/// Version of the frame.
const VERSION: u8 = 1;

/// The contents stand as they are.
const STORED: u8 = 0;

/// The contents are a Zstandard frame (RFC 8878).
const ZSTANDARD: u8 = 1;

/// Version, method, length of the plaintext, length of the contents.
const HEAD_BYTES: usize = 10;

/// Below this, a Zstandard frame costs more than it saves.
const COMPRESSED_BYTES_MIN: usize = 64;

/// Most large files are compressed already, so a sample of each such range is tried first.
const SAMPLED_BYTES: usize = 32 << 10;
const SAMPLE_BYTES: usize = 512;
const EAGER_SAMPLE_BYTES: usize = 2 << 10;

/// The compressor uses no entropy coding for a much smaller sample.
const SAMPLE_TOTAL_BYTES_MIN: usize = 4 << 10;

/// The sample must shrink by this fraction. A JPEG shrinks by up to 5 %, and compressing it takes
/// several times as long as encrypting and hashing it.
const SAVING_DIVISOR: usize = 16;

/// Largest window a Zstandard frame may ask memory for: that of the largest block.
const WINDOW_BYTES_MAX: u64 = BLOCK_BYTES_READ_MAX as u64;

/// Most bytes of a plaintext: what still fits a block of [`BLOCK_BYTES_MAX`] when nothing helps.
pub const BLOCK_PLAIN_BYTES_MAX: usize = tree::CHUNK_BYTES;

const _: () = assert!(
    padded(HEAD_BYTES + BLOCK_PLAIN_BYTES_MAX) + TAG_BYTES <= BLOCK_BYTES_MAX,
    "a full chunk fits a sealed block"
);

/// [`seal_block`] or a variant of it. A repair must use the one that created the lost block.
pub type SealBlock = fn(&EpochSecret, &[u8]) -> SealedBlock;

/// A sealed block with the key that opens it.
#[derive(Clone, Eq, PartialEq)]
pub struct SealedBlock {
    /// The name of `bytes`, codec raw.
    pub cid: Cid,
    /// The key. Secret.
    pub key: [u8; 32],
    /// The sealed bytes.
    pub bytes: Vec<u8>,
}

impl SealedBlock {
    /// What a parent keeps of it.
    #[must_use]
    pub const fn link(&self) -> Link {
        Link { cid: self.cid, key: self.key }
    }
}

impl fmt::Debug for SealedBlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SealedBlock({}, {} bytes)", self.cid, self.bytes.len())
    }
}

/// Bytes of a sealed block whose contents take `contents_bytes` after compression.
#[must_use]
pub const fn sealed_block_bytes(contents_bytes: usize) -> usize {
    padded(HEAD_BYTES + contents_bytes) + TAG_BYTES
}

/// Seals a block. The same plaintext in the same epoch gives the same block, as long as the
/// compressor stays the same; a block sealed by another version still opens.
///
/// # Panics
///
/// If the plaintext exceeds [`BLOCK_PLAIN_BYTES_MAX`].
#[must_use]
pub fn seal_block(secret: &EpochSecret, plaintext: &[u8]) -> SealedBlock {
    seal_sampled(secret, plaintext, shrinks_enough)
}

/// Encrypts a block as earlier releases did, which compressed it for any saving. Repairs need this
/// to recreate their blocks.
///
/// # Panics
///
/// As [`seal_block`].
#[must_use]
pub fn seal_block_eager(secret: &EpochSecret, plaintext: &[u8]) -> SealedBlock {
    seal_sampled(secret, plaintext, shrinks_at_all)
}

fn seal_sampled(secret: &EpochSecret, plaintext: &[u8], shrinks: fn(&[u8]) -> bool) -> SealedBlock {
    let is_promising = plaintext.len() < 2 * SAMPLED_BYTES || shrinks(plaintext);
    match is_promising.then(|| compress(plaintext)).flatten() {
        Some(compressed) => seal_frame(secret, plaintext, ZSTANDARD, &compressed),
        None => seal_block_uncompressed(secret, plaintext),
    }
}

/// Seals a block as it is, for a program that is to be small: it needs no compressor then.
///
/// # Panics
///
/// As [`seal_block`].
#[must_use]
pub fn seal_block_uncompressed(secret: &EpochSecret, plaintext: &[u8]) -> SealedBlock {
    seal_frame(secret, plaintext, STORED, plaintext)
}

fn seal_frame(secret: &EpochSecret, plaintext: &[u8], method: u8, contents: &[u8]) -> SealedBlock {
    assert!(plaintext.len() <= BLOCK_PLAIN_BYTES_MAX, "larger strings are cut into trees");
    let length = |bytes: &[u8]| u32::try_from(bytes.len()).expect("checked above").to_le_bytes();
    let mut bytes = Vec::with_capacity(sealed_block_bytes(contents.len()));
    bytes.extend_from_slice(&[VERSION, method]);
    bytes.extend_from_slice(&length(plaintext));
    bytes.extend_from_slice(&length(contents));
    bytes.extend_from_slice(contents);
    bytes.resize(padded(bytes.len()), 0);
    let key = frame_key(secret, &bytes);
    let tag = cipher::seal(&key, &[0; 24], &[], &mut bytes);
    bytes.extend_from_slice(&tag);
    SealedBlock { cid: Cid::of(Codec::Raw, &bytes), key, bytes }
}

/// The key of one padded frame.
fn frame_key(secret: &EpochSecret, frame: &[u8]) -> [u8; 32] {
    let mut key = Zeroizing::new([0; 32]);
    Hkdf::<Sha256>::new(None, secret.as_bytes())
        .expand(b"rhizome block v1", &mut *key)
        .expect("HKDF-SHA256 gives up to 8,160 bytes");
    *blake3::keyed_hash(&key, frame).as_bytes()
}

/// Why a sealed block does not open.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum OpenBlockError {
    /// The block is longer than any we read.
    #[error("block of {bytes} bytes exceeds {BLOCK_BYTES_READ_MAX}")]
    TooLarge {
        /// Its bytes.
        bytes: usize,
    },
    /// The bytes are not what their name says.
    #[error("block does not match its CID")]
    Name,
    /// The key does not open the block.
    #[error("cannot decrypt block: wrong key or corrupt data")]
    Tag,
    /// The frame is of a newer version or method.
    #[error("unsupported frame version {version} or compression method {method}")]
    Version {
        /// Its version.
        version: u8,
        /// Its method.
        method: u8,
    },
    /// The key's holder sealed something that breaks a rule of the format.
    #[error("invalid frame: {rule}")]
    Frame {
        /// The rule.
        rule: &'static str,
    },
    /// The plaintext is longer than the caller takes.
    #[error("plaintext has {bytes} bytes; the limit is {bytes_max}")]
    Inflated {
        /// Its bytes.
        bytes: usize,
        /// The caller's limit.
        bytes_max: usize,
    },
}

/// Opens a block: checks its name, its seal and its frame, and gives at most `bytes_max` bytes out.
pub fn open_block(
    cid: &Cid,
    key: &[u8; 32],
    bytes: &[u8],
    bytes_max: usize,
) -> Result<Vec<u8>, OpenBlockError> {
    if bytes.len() > BLOCK_BYTES_READ_MAX {
        return Err(OpenBlockError::TooLarge { bytes: bytes.len() });
    }
    if cid.codec() != Codec::Raw || !cid.names(bytes) {
        return Err(OpenBlockError::Name);
    }
    decrypt_block(key, bytes.to_vec(), bytes_max)
}

/// Decrypts a block whose CID was verified when it was read or stored. The tag detects later
/// corruption, but a key holder can forge it: bytes from a peer need [`open_block`].
///
/// # Errors
///
/// Fails if the tag or the frame is invalid, or the plaintext exceeds `bytes_max`.
pub fn decrypt_block(
    key: &[u8; 32],
    mut frame: Vec<u8>,
    bytes_max: usize,
) -> Result<Vec<u8>, OpenBlockError> {
    let tag = *frame.last_chunk::<TAG_BYTES>().ok_or(OpenBlockError::Tag)?;
    frame.truncate(frame.len() - TAG_BYTES);
    cipher::open(key, &[0; 24], &[], &mut frame, &tag).map_err(|_| OpenBlockError::Tag)?;
    read_frame(frame, bytes_max)
}

fn read_frame(mut frame: Vec<u8>, bytes_max: usize) -> Result<Vec<u8>, OpenBlockError> {
    let must = |holds: bool, rule| if holds { Ok(()) } else { Err(OpenBlockError::Frame { rule }) };
    let (head, rest) =
        frame.split_first_chunk().ok_or(OpenBlockError::Frame { rule: "header is missing" })?;
    let [version, method, p0, p1, p2, p3, c0, c1, c2, c3]: [u8; HEAD_BYTES] = *head;
    if version != VERSION || method > ZSTANDARD {
        return Err(OpenBlockError::Version { version, method });
    }
    let plain_bytes = u32::from_le_bytes([p0, p1, p2, p3]) as usize;
    let contents_bytes = u32::from_le_bytes([c0, c1, c2, c3]) as usize;
    if plain_bytes > bytes_max {
        return Err(OpenBlockError::Inflated { bytes: plain_bytes, bytes_max });
    }
    must(contents_bytes <= rest.len(), "contents extend past the end of the frame")?;
    let (contents, zeros) = rest.split_at(contents_bytes);
    must(padded(HEAD_BYTES + contents_bytes) == frame.len(), "padding has the wrong length")?;
    must(zeros.iter().all(|byte| *byte == 0), "padding must be zeros")?;
    if method == ZSTANDARD {
        must(
            contents_bytes < plain_bytes,
            "compressed contents must be smaller than the plaintext",
        )?;
        let plain = decompress(contents, plain_bytes);
        return plain
            .ok_or(OpenBlockError::Frame { rule: "contents are not a valid Zstandard frame" });
    }
    must(contents_bytes == plain_bytes, "uncompressed contents must have the plaintext length")?;
    frame.truncate(HEAD_BYTES + contents_bytes);
    frame.drain(..HEAD_BYTES);
    Ok(frame)
}

/// The Zstandard frame of `plaintext`, if that is shorter once padded.
fn compress(plaintext: &[u8]) -> Option<Vec<u8>> {
    if plaintext.len() < COMPRESSED_BYTES_MIN || crate::UNSEALED {
        return None;
    }
    let compressed = compress_to_vec(plaintext, CompressionLevel::Fastest);
    let helps = sealed_block_bytes(compressed.len()) < sealed_block_bytes(plaintext.len());
    // Whoever seals a block may drop the original, so what does not come back is not used.
    let whole = || decompress(&compressed, plaintext.len()).is_some_and(|plain| plain == plaintext);
    (helps && whole()).then_some(compressed)
}

/// Samples the end of each range, because a file's header is not typical of it.
fn shrinks_enough(plaintext: &[u8]) -> bool {
    let bytes = SAMPLE_BYTES.max(SAMPLE_TOTAL_BYTES_MIN / (plaintext.len() / SAMPLED_BYTES));
    let (before, after) = compress_sample(plaintext, SAMPLED_BYTES - bytes..SAMPLED_BYTES);
    after <= before - before / SAVING_DIVISOR
}

fn shrinks_at_all(plaintext: &[u8]) -> bool {
    let (before, after) = compress_sample(plaintext, 0..EAGER_SAMPLE_BYTES);
    after < before
}

/// The size of a sample before and after compression. It has these bytes of each range.
fn compress_sample(plaintext: &[u8], bytes: Range<usize>) -> (usize, usize) {
    let samples = plaintext.as_chunks::<SAMPLED_BYTES>().0.iter().map(|part| &part[bytes.clone()]);
    let sample = samples.collect::<Vec<_>>().concat();
    (sample.len(), compress_to_vec(&sample[..], CompressionLevel::Fastest).len())
}

/// The contents of one Zstandard frame, which must be exactly `plain_bytes` long.
fn decompress(contents: &[u8], plain_bytes: usize) -> Option<Vec<u8>> {
    let mut plain = vec![0; plain_bytes];
    let mut decoder = FrameDecoder::new();
    decoder.set_max_window_size(WINDOW_BYTES_MAX);
    let written = decoder.decode_all(contents, &mut plain).ok()?;
    (written == plain_bytes).then_some(plain)
}

#[cfg(test)]
mod tests;
