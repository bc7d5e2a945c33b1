//! Builds UnixFS blocks. Every function returns children before their parents.

use super::entity::{DIRECTORY, FILE, Metadata, SYMLINK};
use super::{CHUNK_BYTES, Link, hamt};
use crate::path::check_name;
use crate::{Block, Codec, Error};
use std::collections::BTreeMap;

/// Maximum number of children of a file node.
const WIDTH: usize = 1024;
/// A directory whose block would be larger than this is sharded.
const DIRECTORY_BYTES_MAX: usize = 256 << 10;

/// Builds a file chunk by chunk, without holding its content.
#[derive(Debug, Default)]
pub struct FileBuilder {
    /// Each chunk with its content size.
    leaves: Vec<(Link, u64)>,
}

impl FileBuilder {
    /// Appends a chunk. Other tools compute the same CID only if every chunk but the last has
    /// [`CHUNK_BYTES`].
    pub fn push(&mut self, chunk: Vec<u8>) -> Block {
        let size = chunk.len() as u64;
        let block = Block::new(Codec::Raw, chunk);
        self.leaves.push((Link { cid: block.cid, dag_bytes: size }, size));
        block
    }

    /// Returns the file's link, and the blocks that [`push`](Self::push) has not returned.
    #[must_use]
    pub fn finish(mut self) -> (Link, Vec<Block>) {
        let mut blocks = Vec::new();
        if self.leaves.is_empty() {
            blocks.push(self.push(Vec::new()));
        }
        let mut level = self.leaves;
        while level.len() > 1 {
            level = level.chunks(WIDTH).map(|children| parent(children, &mut blocks)).collect();
        }
        (level[0].0, blocks)
    }
}

fn parent(children: &[(Link, u64)], blocks: &mut Vec<Block>) -> (Link, u64) {
    let block_sizes: Vec<u64> = children.iter().map(|(_, size)| *size).collect();
    let size = block_sizes.iter().sum();
    let (link, block) = Metadata { file_size: Some(size), block_sizes, ..Metadata::of(FILE) }
        .with_links(children.iter().map(|(link, _)| (String::new(), *link)).collect());
    blocks.push(block);
    (link, size)
}

/// Builds a file that is in memory.
#[must_use]
pub fn file(bytes: &[u8]) -> (Link, Vec<Block>) {
    let mut builder = FileBuilder::default();
    let mut blocks: Vec<_> =
        bytes.chunks(CHUNK_BYTES).map(|it| builder.push(it.to_vec())).collect();
    let (link, parents) = builder.finish();
    blocks.extend(parents);
    (link, blocks)
}

/// Builds a symbolic link.
#[must_use]
pub fn symlink(target: &str) -> (Link, Block) {
    Metadata { data: Some(target.into()), ..Metadata::of(SYMLINK) }.with_links(Vec::new())
}

/// Builds a directory, sharded if it is large.
///
/// # Errors
/// If a name is not a single path segment, or two names in a sharded directory share a hash.
pub fn directory(entries: &BTreeMap<String, Link>) -> Result<(Link, Vec<Block>), Error> {
    entries.keys().try_for_each(|name| check_name(name))?;
    let (link, block) = Metadata::of(DIRECTORY).with_links(entries.clone().into_iter().collect());
    if block.bytes.len() <= DIRECTORY_BYTES_MAX {
        return Ok((link, vec![block]));
    }
    let mut blocks = Vec::new();
    let link = hamt::build(&entries.iter().collect::<Vec<_>>(), 0, &mut blocks)?;
    Ok((link, blocks))
}
