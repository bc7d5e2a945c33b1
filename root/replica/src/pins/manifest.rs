//! Manifests: signed public lists of blocks that are kept together.
//!
//! The blocks are plain links, so that whoever keeps them needs no keys. Drawn in
//! `docs/format/manifest.md`.

use crate::pins::tree::{self, ReadBlock};
use rhizome_block::{
    BLOCK_BYTES_READ_MAX, Block, CborError, Cid, Codec, Version, decode, encode, kind,
};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use rhizome_log::ChainPosition;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer, Serialize};
use serde_bytes::ByteBuf;

/// Most blocks of a flat manifest, so that a block of the greatest size that is read holds it.
pub const PIN_BLOCKS_MAX: usize = 50_000;

/// Most bytes of a link in a manifest: tag, length and CID.
const LINK_BYTES_MAX: usize = Cid::BYTES + 5;

const _: () = assert!(PIN_BLOCKS_MAX * LINK_BYTES_MAX + (40 << 10) < BLOCK_BYTES_READ_MAX);

/// A checkpoint with more blocks gets a tree, if all peers support it. These links take 21 kB.
const FLAT_BLOCKS_MAX: usize = 512;

/// A longer root is moved out of the manifest, into chunks of this size.
const ROOT_CHUNK_BYTES: usize = 512 << 10;

/// Bounds the memory that a root can claim: 128 MiB.
const ROOT_CHUNKS_MAX: usize = 256;

/// The `root` of a file set starts with these bytes. No CID does.
pub(crate) const FILE_SET_MARKER: &[u8] = b"files";

/// The `root` of a file set in which every block is a whole file starts with these bytes.
pub(crate) const SMALL_FILES_MARKER: &[u8] = b"files*";

/// Follows the stated size of a file set whose author did not store it.
pub(crate) const DIRECTORY_ONLY_SUFFIX: &[u8] = b":directory";

/// No pod writes a larger set of small files.
const SMALL_FILES_BYTES_MAX: u64 = 16 << 20;

const SIGN_DOMAIN: &str = "manifest";

kind! {
    /// Kind of a manifest.
    pub ManifestKind = "manifest"
}

/// What a set of blocks is for.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub enum PinPurpose {
    /// A file that documents refer to: every device wants it.
    Attachment,
    /// A state snapshot: cloud peers keep it, devices make their own.
    Snapshot,
}

/// The format version of a manifest.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(into = "u8")]
enum Layout {
    Flat = 1,
    Tree = 2,
}

impl From<Layout> for u8 {
    fn from(layout: Layout) -> Self {
        layout as Self
    }
}

impl<'de> Deserialize<'de> for Layout {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match u64::deserialize(deserializer)? {
            2 => Ok(Self::Tree),
            other => Version::<1>::deserialize(other.into_deserializer()).map(|_| Self::Flat),
        }
    }
}

/// The public list of a set, without its signature.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// Kind.
    pub k: ManifestKind,
    v: Layout,
    /// What the set is for.
    pub purpose: PinPurpose,
    /// The order its maker had applied.
    pub seen: ChainPosition,
    /// The manifest before it in a chain.
    pub prev: Option<Cid>,
    /// All blocks of an attachment. For a checkpoint, use [`Self::all_blocks`].
    pub blocks: Vec<Cid>,
    /// Where reading starts, sealed for devices.
    pub root: ByteBuf,
    /// The chunks of a long `root`, which is empty until [`Self::with_root`] has read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub root_chunks: Vec<Cid>,
    /// Who made it.
    pub author: DeviceId,
}

#[derive(Serialize, Deserialize)]
struct SignedManifest {
    k: ManifestKind,
    v: Layout,
    manifest: Manifest,
    sig: Signature,
}

impl Manifest {
    /// A manifest of this device.
    #[must_use]
    pub fn new(purpose: PinPurpose, seen: ChainPosition, blocks: Vec<Cid>, root: Vec<u8>) -> Self {
        Self {
            k: ManifestKind,
            v: Layout::Flat,
            purpose,
            seen,
            prev: None,
            blocks,
            root: ByteBuf::from(root),
            root_chunks: Vec::new(),
            author: DeviceId([0; 32]),
        }
    }

    /// Whether it lists the contents of files in synced folders. Unlike other attachments, these
    /// expire with their versions, and a pod may leave them to a cloud peer.
    #[must_use]
    pub fn is_file_set(&self) -> bool {
        self.purpose == PinPurpose::Attachment && self.root.starts_with(FILE_SET_MARKER)
    }

    /// Whether it is a file set in which every block is a whole file, and expires by itself.
    #[must_use]
    pub fn has_small_files(&self) -> bool {
        self.is_file_set() && self.root.starts_with(SMALL_FILES_MARKER)
    }

    /// The total size of a file set's blocks, if its author stated it; see
    /// [`crate::PinSet::state_bytes`].
    #[must_use]
    pub fn stated_bytes(&self) -> Option<u64> {
        let rest = self.root.strip_prefix(self.marker()).filter(|_| self.is_file_set())?;
        let rest = rest.strip_suffix(DIRECTORY_ONLY_SUFFIX).unwrap_or(rest);
        std::str::from_utf8(rest.strip_prefix(b":")?).ok()?.parse().ok()
    }

    /// The stated size of a file set, or else an estimate that is not too low.
    #[must_use]
    pub fn estimated_bytes(&self) -> u64 {
        let full = self.blocks.len() as u64 * rhizome_block::BLOCK_BYTES_MAX as u64;
        let estimate = if self.has_small_files() { full.min(SMALL_FILES_BYTES_MAX) } else { full };
        self.stated_bytes().unwrap_or(estimate)
    }

    /// Whether its author had no room for it, and rebuilds its blocks from a synced directory.
    #[must_use]
    pub fn is_directory_only(&self) -> bool {
        self.root.ends_with(DIRECTORY_ONLY_SUFFIX) && self.stated_bytes().is_some()
    }

    /// The start of `root` that determines an attachment's kind. Empty for an ordinary one.
    pub(crate) fn marker(&self) -> &'static [u8] {
        match (self.is_file_set(), self.has_small_files()) {
            (_, true) => SMALL_FILES_MARKER,
            (true, false) => FILE_SET_MARKER,
            (false, false) => &[],
        }
    }

    /// Whether it has version 2, which lists its blocks in a tree.
    #[must_use]
    pub fn is_tree(&self) -> bool {
        self.v == Layout::Tree
    }

    /// The blocks that it links directly.
    #[must_use]
    pub fn links(&self) -> Vec<Cid> {
        [&self.root_chunks[..], &self.blocks].concat()
    }

    /// Converts a large checkpoint's manifest to version 2, and returns the blocks that this adds.
    pub fn split_if_large(&mut self) -> Vec<Block> {
        let (mut added, is_root_long) = (Vec::new(), self.root.len() > ROOT_CHUNK_BYTES);
        let is_large = is_root_long || self.blocks.len() > FLAT_BLOCKS_MAX;
        let is_readable = self.root.len() <= ROOT_CHUNKS_MAX * ROOT_CHUNK_BYTES;
        if self.purpose != PinPurpose::Snapshot || !is_large || !is_readable {
            return added;
        }
        if is_root_long {
            let root = std::mem::take(&mut self.root);
            added.extend(root.chunks(ROOT_CHUNK_BYTES).map(|chunk| Block::raw(chunk.to_vec())));
            self.root_chunks = added.iter().map(|chunk| chunk.cid).collect();
        }
        self.v = Layout::Tree;
        self.blocks = tree::build(std::mem::take(&mut self.blocks), &mut added);
        added
    }

    /// Fills `root` from its chunks, if it has any. A missing chunk leaves it empty, and the
    /// checkpoint then fails to open.
    ///
    /// # Errors
    ///
    /// Returns the first error of `read`.
    pub fn with_root<E>(mut self, read: &mut ReadBlock<'_, E>) -> Result<Self, E> {
        if self.root.is_empty() {
            let chunks: Option<Vec<_>> =
                self.root_chunks.iter().map(read).collect::<Result<_, E>>()?;
            self.root = chunks.unwrap_or_default().concat().into();
        }
        Ok(self)
    }

    /// Signs it and names it.
    #[must_use]
    pub fn sign(mut self, keys: &SigningKeys) -> Block {
        self.author = keys.device_id();
        let sig = self.signature(keys);
        self.with_signature(sig)
    }

    pub(crate) fn signature(&self, keys: &SigningKeys) -> Signature {
        keys.sign(SIGN_DOMAIN, &encode(self).expect("a manifest has a DAG-CBOR form"))
    }

    /// Encodes it without checking the signature.
    pub(crate) fn with_signature(self, sig: Signature) -> Block {
        let signed = SignedManifest { k: ManifestKind, v: self.v, manifest: self, sig };
        Block::encode(&signed).expect("a manifest has a DAG-CBOR form")
    }

    /// Reads a signed manifest and checks its author's signature.
    pub fn read(bytes: &[u8]) -> Result<Self, ManifestError> {
        let signed: SignedManifest = decode(bytes).map_err(|source| match source {
            CborError::Version { version } => ManifestError::Version { version },
            source => ManifestError::Malformed { source },
        })?;
        let manifest = signed.manifest;
        if signed.v != manifest.v {
            // Only the inner version is signed.
            return Err(ManifestError::Signature);
        }
        let chunks_max = if manifest.is_tree() { ROOT_CHUNKS_MAX } else { 0 };
        if manifest.blocks.len() > PIN_BLOCKS_MAX
            || manifest.root_chunks.len() > chunks_max
            || bytes.len() > BLOCK_BYTES_READ_MAX
        {
            return Err(ManifestError::TooMany { blocks: manifest.blocks.len() });
        }
        let has_nodes = manifest.is_tree() && manifest.purpose == PinPurpose::Snapshot;
        let mut raw = manifest.blocks.iter().filter(|_| !has_nodes).chain(&manifest.root_chunks);
        if let Some(cid) = raw.find(|cid| cid.codec() != Codec::Raw) {
            return Err(ManifestError::Unsealed { cid: *cid });
        }
        let bytes = encode(&manifest).map_err(|source| ManifestError::Malformed { source })?;
        verify(&manifest.author.0, SIGN_DOMAIN, &bytes, &signed.sig)
            .map_err(|_| ManifestError::Signature)?;
        Ok(manifest)
    }

    /// Reads one out of the index, where only those lie whose signature was checked. To check it
    /// again would be most of what it takes to look through a library.
    #[must_use]
    pub fn of_row(bytes: &[u8]) -> Option<Self> {
        decode::<SignedManifest>(bytes).ok().map(|signed| signed.manifest)
    }
}

/// Why bytes are no manifest.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ManifestError {
    /// Not the format.
    #[error("manifest is malformed")]
    Malformed {
        /// What the decoder said.
        source: CborError,
    },
    /// Another version.
    #[error("unsupported manifest version {version}")]
    Version {
        /// Its version.
        version: u64,
    },
    /// Beyond [`PIN_BLOCKS_MAX`], or longer than a block.
    #[error("manifest of {blocks} blocks is too long")]
    TooMany {
        /// How many it lists.
        blocks: usize,
    },
    /// A block of it is not sealed. What we keep for others lies beside our own records, and what
    /// is no raw block would be read as one of them when the index is built anew.
    #[error("manifest lists {cid}, which is not an encrypted block")]
    Unsealed {
        /// Which.
        cid: Cid,
    },
    /// Its author did not sign it.
    #[error("manifest is not signed by its author")]
    Signature,
}
