//! Interprets one block as a UnixFS node.

use super::Link;
use super::hamt::Shard;
use crate::error::{Error, malformed};
use crate::node::Node;
use crate::path::check_name;
use crate::{Block, Cid, Codec};
use prost::Message;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

const RAW: u32 = 0;
pub const DIRECTORY: u32 = 1;
pub const FILE: u32 = 2;
pub const SYMLINK: u32 = 4;
pub const SHARD: u32 = 5;

/// The UnixFS `Data` message. Mode and modification time are ignored.
#[derive(Message)]
pub struct Metadata {
    #[prost(uint32, required, tag = "1")]
    pub kind: u32,
    #[prost(bytes = "vec", optional, tag = "2")]
    pub data: Option<Vec<u8>>,
    #[prost(uint64, optional, tag = "3")]
    pub file_size: Option<u64>,
    #[prost(uint64, repeated, packed = "false", tag = "4")]
    pub block_sizes: Vec<u64>,
    #[prost(uint64, optional, tag = "5")]
    pub hash_type: Option<u64>,
    #[prost(uint64, optional, tag = "6")]
    pub fanout: Option<u64>,
}

impl Metadata {
    pub fn of(kind: u32) -> Self {
        Self { kind, ..Self::default() }
    }

    pub fn with_links(&self, links: Vec<(String, Link)>) -> (Link, Block) {
        Node { links, data: self.encode_to_vec() }.encode()
    }
}

/// A decoded and validated node.
pub enum Entity<'a> {
    File(File<'a>),
    Directory(BTreeMap<String, Link>),
    Shard(Shard),
    Symlink(String),
    /// A DAG-CBOR block.
    Other,
}

impl<'a> Entity<'a> {
    pub fn decode(cid: &Cid, bytes: &'a [u8]) -> Result<Self, Error> {
        let node = match cid.codec() {
            Codec::Raw => {
                let size = bytes.len() as u64;
                return Ok(Self::File(File { size, inline: bytes.into(), children: Vec::new() }));
            }
            Codec::DagCbor => return Ok(Self::Other),
            Codec::DagPb => Node::decode(bytes)?,
        };
        let metadata = Metadata::decode(&node.data[..]).ok().filter(|_| !node.data.is_empty());
        let metadata = metadata.ok_or(invalid("cannot decode its metadata"))?;
        match metadata.kind {
            RAW | FILE => File::new(metadata, &node.links).map(Self::File),
            DIRECTORY => {
                let mut entries = BTreeMap::new();
                for (name, link) in node.links {
                    insert_entry(&mut entries, name, link)?;
                }
                Ok(Self::Directory(entries))
            }
            SHARD => Shard::new(&metadata, node.links).map(Self::Shard),
            SYMLINK => String::from_utf8(metadata.data.unwrap_or_default())
                .map(Self::Symlink)
                .map_err(|_| invalid("link target is not UTF-8")),
            _ => Err(invalid("unsupported type")),
        }
    }
}

/// A file node: inline bytes, followed by the content of its children.
pub struct File<'a> {
    pub size: u64,
    pub inline: Cow<'a, [u8]>,
    children: Vec<(Cid, u64)>,
}

/// The requested part of a file node's child.
pub struct Part {
    pub cid: Cid,
    /// The child's size, according to its parent.
    pub size: u64,
    /// Offsets relative to the child.
    pub range: Range<u64>,
}

impl File<'_> {
    fn new(metadata: Metadata, links: &[(String, Link)]) -> Result<Self, Error> {
        let (inline, sizes) = (metadata.data.unwrap_or_default(), metadata.block_sizes);
        let size = sizes
            .iter()
            .try_fold(inline.len() as u64, |sum, size| sum.checked_add(*size))
            .filter(|sum| sizes.len() == links.len() && metadata.file_size.unwrap_or(*sum) == *sum)
            .ok_or(SIZE_MISMATCH)?;
        let children = links.iter().map(|(_, link)| link.cid).zip(sizes).collect();
        Ok(Self { size, inline: inline.into(), children })
    }

    /// The children that overlap `range`, in order.
    pub fn parts(&self, range: &Range<u64>) -> Vec<Part> {
        let mut offset = self.inline.len() as u64;
        let parts = self.children.iter().map(|&(cid, size)| {
            let relative = |at: u64| at.saturating_sub(offset).min(size);
            let range = relative(range.start)..relative(range.end);
            offset += size;
            Part { cid, size, range }
        });
        parts.filter(|part| !part.range.is_empty()).collect()
    }
}

pub const SIZE_MISMATCH: Error = invalid("file size does not match its chunks");

pub const fn invalid(reason: &'static str) -> Error {
    malformed("UnixFS node", reason)
}

pub fn insert_entry(
    entries: &mut BTreeMap<String, Link>,
    name: String,
    link: Link,
) -> Result<(), Error> {
    check_name(&name)?;
    entries.insert(name, link).map_or(Ok(()), |_| Err(invalid("duplicate directory entry")))
}
