//! Filecoin piece CIDs, as specified by FRC-0069.
//!
//! The payload is padded with zeros to 127 × 2ⁿ bytes and split into leaves of 254 bits. The
//! commitment is the root of their binary Merkle tree, with SHA-256 truncated to 254 bits.

use data_encoding::BASE32_NOPAD;
use sha2::{Digest, Sha256};

/// Payload bytes in four leaves.
const QUAD_BYTES: usize = 127;

/// CIDv1, `raw`, `fr32-sha2-256-trunc254-padded-binary-tree`.
const V2_PREFIX: [u8; 4] = [0x01, 0x55, 0x91, 0x20];

/// CIDv1, `fil-commitment-unsealed`, `sha2-256-trunc254-padded`, 32 bytes.
const V1_PREFIX: [u8; 7] = [0x01, 0x81, 0xe2, 0x03, 0x92, 0x20, 0x20];

type Node = [u8; 32];

/// The commitment to a payload.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Piece {
    root: Node,
    height: u8,
    padding: u64,
}

impl Piece {
    /// The piece CID, which includes the payload's size.
    #[must_use]
    pub fn cid(&self) -> String {
        let mut size = Vec::new();
        leb128::write::unsigned(&mut size, self.padding).expect("writing to memory succeeds");
        size.push(self.height);
        format_cid(&[&V2_PREFIX, &[size.len() as u8 + 32], &size, &self.root])
    }

    /// The version 1 piece CID, which deals use together with [`Self::padded_bytes`].
    #[must_use]
    pub fn cid_v1(&self) -> String {
        format_cid(&[&V1_PREFIX, &self.root])
    }

    /// The size of the piece in a sector.
    #[must_use]
    pub const fn padded_bytes(&self) -> u64 {
        32 << self.height
    }
}

/// Computes a [`Piece`] from a stream, in logarithmic memory.
#[derive(Debug, Default)]
pub struct PieceHasher {
    quad: Vec<u8>,
    /// Heights and roots of the complete subtrees, tallest first.
    subtrees: Vec<(u8, Node)>,
    bytes: u64,
}

impl PieceHasher {
    /// Appends to the payload.
    pub fn update(&mut self, mut bytes: &[u8]) {
        self.bytes += bytes.len() as u64;
        while let Some((first, rest)) = bytes.split_at_checked(QUAD_BYTES - self.quad.len()) {
            self.quad.extend_from_slice(first);
            self.flush_quad();
            bytes = rest;
        }
        self.quad.extend_from_slice(bytes);
    }

    /// Pads the payload and returns its commitment.
    #[must_use]
    pub fn finish(mut self) -> Piece {
        if !self.quad.is_empty() || self.bytes == 0 {
            self.flush_quad();
        }
        while let [.., _, (height, _)] = self.subtrees[..] {
            self.push(height, zero_tree(height));
        }
        let (height, root) = self.subtrees[0];
        Piece { root, height, padding: ((QUAD_BYTES as u64) << (height - 2)) - self.bytes }
    }

    fn flush_quad(&mut self) {
        self.quad.resize(QUAD_BYTES + 1, 0);
        for bit in [0, 254, 508, 762] {
            let (bytes, shift) = (&self.quad[bit / 8..], bit % 8);
            let byte = |at: usize| (u16::from_le_bytes([bytes[at], bytes[at + 1]]) >> shift) as u8;
            let leaf = truncate(std::array::from_fn(byte));
            self.push(0, leaf);
        }
        self.quad.clear();
    }

    fn push(&mut self, mut height: u8, mut node: Node) {
        while let Some((_, left)) = self.subtrees.pop_if(|(last, _)| *last == height) {
            (height, node) = (height + 1, parent(&left, &node));
        }
        self.subtrees.push((height, node));
    }
}

fn zero_tree(height: u8) -> Node {
    (0..height).fold([0; 32], |node, _| parent(&node, &node))
}

fn parent(left: &Node, right: &Node) -> Node {
    truncate(Sha256::new().chain_update(left).chain_update(right).finalize().into())
}

const fn truncate(mut node: Node) -> Node {
    node[31] &= 0x3f;
    node
}

fn format_cid(parts: &[&[u8]]) -> String {
    format!("b{}", BASE32_NOPAD.encode(&parts.concat()).to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    fn piece(payload: &[u8], chunk_bytes: usize) -> Piece {
        let mut hasher = PieceHasher::default();
        payload.chunks(chunk_bytes).for_each(|chunk| hasher.update(chunk));
        hasher.finish()
    }

    /// Builds the whole tree from single bits.
    fn reference_root(payload: &[u8]) -> Node {
        let mut nodes = vec![[0; 32]; 4 * payload.len().div_ceil(127).next_power_of_two()];
        for bit in 0..payload.len() * 8 {
            let at = bit % 254;
            nodes[bit / 254][at / 8] |= ((payload[bit / 8] >> (bit % 8)) & 1) << (at % 8);
        }
        while nodes.len() > 1 {
            nodes = nodes.chunks(2).map(|pair| parent(&pair[0], &pair[1])).collect();
        }
        nodes[0]
    }

    #[test]
    fn any_chunking_gives_the_root_of_the_padded_tree() {
        for length in [0_u32, 1, 126, 127, 128, 508, 509, 5000] {
            let payload: Vec<u8> = (0..length).map(|at| (at * 151 % 257) as u8).collect();
            for chunk_bytes in [1, 127, 300] {
                assert_eq!(piece(&payload, chunk_bytes).root, reference_root(&payload), "{length}");
            }
        }
    }

    #[test]
    fn the_frc_0069_vectors_pass() {
        let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../shared/fixtures");
        let Ok(text) = std::fs::read(format!("{fixtures}/ipld/vectors/frc-0069-piece-cid.json"))
        else {
            let skip = "the_frc_0069_vectors_pass # SKIP ../shared/fixtures/ipld is missing";
            return writeln!(std::io::stderr(), "{skip}").unwrap();
        };
        let vectors: serde_json::Value = serde_json::from_slice(&text).unwrap();
        for vector in vectors["v2"].as_array().unwrap() {
            let runs: Vec<(u8, usize)> = serde_json::from_value(vector["runs"].clone()).unwrap();
            let payload: Vec<u8> = runs.into_iter().flat_map(|(byte, n)| vec![byte; n]).collect();
            let piece = piece(&payload, 100);
            assert_eq!(vector["cid"], piece.cid());
            assert!(vector.get("v1").is_none_or(|v1| *v1 == piece.cid_v1()));
        }
        for (vector, height) in vectors["v1_to_v2_only"].as_array().unwrap().iter().zip(30..) {
            let piece = Piece { root: zero_tree(height), height, padding: 0 };
            assert_eq!(vector["zero_piece"], format!("{}GiB", piece.padded_bytes() >> 30));
            assert_eq!(vector["v1"], piece.cid_v1());
            assert_eq!(vector["v2"], piece.cid());
        }
    }
}
