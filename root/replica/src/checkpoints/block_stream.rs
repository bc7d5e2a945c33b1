//! The first blocks of a rewritten journal. A backfilled history may be larger than the memory.

use rhizome_block::Block;

/// The next block of a stream, or why it cannot be read.
pub type StreamedBlock = Result<Block, Box<dyn std::error::Error + Send + Sync>>;

/// Blocks that are read on demand.
pub struct BlockStream {
    /// The number of blocks.
    pub count: u64,
    /// Their total size.
    pub bytes: u64,
    /// The blocks, in journal order.
    pub blocks: Box<dyn Iterator<Item = StreamedBlock> + Send>,
}

impl From<Vec<Block>> for BlockStream {
    fn from(blocks: Vec<Block>) -> Self {
        let bytes = blocks.iter().map(|block| block.bytes.len() as u64).sum();
        Self { count: blocks.len() as u64, bytes, blocks: Box::new(blocks.into_iter().map(Ok)) }
    }
}
