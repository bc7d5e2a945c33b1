//! Groups blocks into uploads of a bounded size.

use crate::PUT_BYTES_MAX;
use rhizome_block::Block;

/// Keeps progress moving when blocks are small.
const BLOCKS_MAX: usize = 256;

/// The blocks of the next upload.
#[derive(Debug, Default)]
pub struct Batch {
    blocks: Vec<Block>,
    bytes: usize,
}

impl Batch {
    /// Adds a block. If it does not fit, it starts a new batch, and the full one is returned.
    #[must_use]
    pub fn push(&mut self, block: Block) -> Option<Vec<Block>> {
        let fits =
            self.blocks.len() < BLOCKS_MAX && self.bytes + block.bytes.len() <= PUT_BYTES_MAX;
        let full = (!fits).then(|| self.take());
        self.bytes += block.bytes.len();
        self.blocks.push(block);
        full
    }

    /// Removes and returns the blocks.
    pub fn take(&mut self) -> Vec<Block> {
        std::mem::take(self).blocks
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_bounded_in_blocks_and_in_bytes() {
        for (bytes, fitting) in [(1, BLOCKS_MAX), (PUT_BYTES_MAX / 4, 4)] {
            let (mut batch, block) = (Batch::default(), Block::raw(vec![0; bytes]));
            assert!((0..fitting).all(|_| batch.push(block.clone()).is_none()));
            assert_eq!(batch.push(block).map(|full| full.len()), Some(fitting));
            assert_eq!(batch.take().len(), 1);
        }
    }
}
