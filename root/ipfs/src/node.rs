//! The `dag-pb` codec, and the links of a block of any codec.

use crate::error::{Error, at_most, malformed};
use crate::unixfs::Link;
use crate::{BLOCK_BYTES_MAX, Block, Cid, Codec};
use ipld_core::serde::ExtractLinks;
use prost::Message;

/// Returns the CIDs that a block links to, in encoding order.
///
/// # Errors
/// If the block is oversized or malformed, or links to an unsupported CID.
pub fn links(cid: &Cid, bytes: &[u8]) -> Result<Vec<Cid>, Error> {
    check_size(bytes)?;
    match cid.codec() {
        Codec::Raw => Ok(Vec::new()),
        Codec::DagPb => Ok(Node::decode(bytes)?.links.iter().map(|(_, link)| link.cid).collect()),
        Codec::DagCbor => rhizome_block::decode_own::<ExtractLinks<64>>(bytes)
            .map_err(|_| malformed("dag-cbor block", "cannot decode it"))?
            .into_vec()
            .iter()
            .map(|link| Cid::from_bytes(&link.to_bytes()))
            .collect(),
    }
}

pub(crate) fn check_size(bytes: &[u8]) -> Result<(), Error> {
    at_most("block size", bytes.len() as u64, BLOCK_BYTES_MAX as u64)
}

/// A `dag-pb` node.
pub(crate) struct Node {
    pub links: Vec<(String, Link)>,
    pub data: Vec<u8>,
}

impl Node {
    /// Accepts only the canonical encoding, so that all implementations read the same links.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        const INVALID: Error = malformed("dag-pb block", "not a canonical protobuf node");
        check_size(bytes)?;
        // An empty link takes 2 bytes on the wire and 64 in memory: count before allocating.
        if PbLinkCount::decode(bytes).map_err(|_| INVALID)?.links.len() > bytes.len() / Cid::BYTES {
            return Err(INVALID);
        }
        let links = PbLinks::decode(bytes).map_err(|_| INVALID)?;
        let data = PbData::decode(bytes).map_err(|_| INVALID)?;
        if join(&links, &data) != bytes {
            return Err(INVALID);
        }
        let links = links.links.into_iter().map(|PbLink { hash, name, size }| {
            let link = Link { cid: Cid::from_bytes(&hash)?, dag_bytes: size.unwrap_or(0) };
            Ok((name.unwrap_or_default(), link))
        });
        Ok(Self {
            links: links.collect::<Result<_, Error>>()?,
            data: data.data.unwrap_or_default(),
        })
    }

    pub fn encode(self) -> (Link, Block) {
        let below = self.links.iter().map(|(_, link)| link.dag_bytes).fold(0, u64::saturating_add);
        let links = self.links.into_iter().map(|(name, link)| PbLink {
            hash: link.cid.to_bytes().to_vec(),
            name: Some(name),
            size: Some(link.dag_bytes),
        });
        let bytes = join(&PbLinks { links: links.collect() }, &PbData { data: Some(self.data) });
        let block = Block::new(Codec::DagPb, bytes);
        (Link { cid: block.cid, dag_bytes: below.saturating_add(block.bytes.len() as u64) }, block)
    }
}

/// `dag-pb` puts field 2 before field 1, so a node is encoded as two messages.
fn join(links: &PbLinks, data: &PbData) -> Vec<u8> {
    [links.encode_to_vec(), data.encode_to_vec()].concat()
}

#[derive(Message)]
struct PbLinks {
    #[prost(message, repeated, tag = "2")]
    links: Vec<PbLink>,
}

#[derive(Message)]
struct PbLinkCount {
    #[prost(message, repeated, tag = "2")]
    links: Vec<()>,
}

#[derive(Message)]
struct PbData {
    #[prost(bytes = "vec", optional, tag = "1")]
    data: Option<Vec<u8>>,
}

#[derive(Message)]
struct PbLink {
    #[prost(bytes = "vec", tag = "1")]
    hash: Vec<u8>,
    #[prost(string, optional, tag = "2")]
    name: Option<String>,
    #[prost(uint64, optional, tag = "3")]
    size: Option<u64>,
}
