//! The blocks that a compaction writes first. They may be larger than the memory.

use super::{CompactError, Section, StoreError, car, check_sizes};
use rhizome_block::Block;
use std::io;

type Blocks<'a> = Box<dyn Iterator<Item = Result<Block, SourceError>> + 'a>;
type SourceError = Box<dyn std::error::Error + Send + Sync>;

/// A stream of blocks of a known size. Any error fails the compaction.
pub struct Front<'a> {
    count: u64,
    bytes: u64,
    blocks: Blocks<'a>,
}

impl<'a> Front<'a> {
    /// `blocks` must yield exactly `count` blocks, with at most `bytes` in total.
    #[must_use]
    pub fn new(count: u64, bytes: u64, blocks: Blocks<'a>) -> Self {
        Self { count, bytes, blocks }
    }

    /// Blocks that are in memory.
    #[must_use]
    pub fn of(sections: &'a [Section<'a>]) -> Self {
        let bytes = sections.iter().map(|it| it.bytes.len() as u64).sum();
        let blocks = sections.iter().map(|it| Ok(Block { cid: it.cid, bytes: it.bytes.to_vec() }));
        Self::new(sections.len() as u64, bytes, Box::new(blocks))
    }

    /// An upper bound of the size in a segment.
    pub(super) const fn stored_bytes(&self) -> u64 {
        self.bytes + self.count * car::HEAD_BYTES_MAX as u64
    }

    /// The next block, verified.
    pub(super) fn next_block(&mut self) -> Result<Option<Block>, CompactError> {
        let unread = |error: SourceError| CompactError::Read { source: io::Error::other(error) };
        match self.blocks.next().transpose().map_err(unread)? {
            None if self.count == 0 => Ok(None),
            Some(block) if self.count > 0 && block.bytes.len() as u64 <= self.bytes => {
                check_sizes(&[Section { cid: block.cid, bytes: &block.bytes }])?;
                if !block.holds() {
                    return Err(StoreError::Misnamed { cid: block.cid }.into());
                }
                self.count -= 1;
                self.bytes -= block.bytes.len() as u64;
                Ok(Some(block))
            }
            _ => Err(unread("the first blocks do not have their declared size".into())),
        }
    }
}
