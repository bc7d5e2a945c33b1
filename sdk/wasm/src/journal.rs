//! The store as the engine's journal.

use rhizome_block::{Block, Cid};
use rhizome_engine::{BlockFilter, BlockVisitor, Journal, JournalError, Rewrite};
use rhizome_log::{BlockLocation, Blocks, Gap, ReadError};
use rhizome_replica::{BlockStream, Mends};
use rhizome_store::{CompactError, Compacted, Damage, Front, Mended, Section, Store};

/// A store, to which an engine appends.
pub struct StoreJournal<'a>(pub &'a Store);

impl Blocks for StoreJournal<'_> {
    fn read(&self, place: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        Blocks::read(self.0, place, cid)
    }
}

impl Journal for StoreJournal<'_> {
    fn append(&self, blocks: &[Block]) -> Result<Vec<BlockLocation>, JournalError> {
        let appended = self.0.append_durable(&sections(blocks));
        appended.map_err(|error| JournalError { what: error.to_string().into() })
    }

    fn mark(&self) -> Vec<u8> {
        self.0.end().to_bytes()
    }
}

impl Rewrite for StoreJournal<'_> {
    type Summary = Compacted;
    type Error = CompactError;

    fn scan(&self, visit: &mut BlockVisitor<'_>) -> Result<Vec<Gap>, CompactError> {
        let visited = self.0.visit_from(self.0.start(), visit);
        let (_, report) = visited.map_err(|source| CompactError::Read { source })?;
        Ok(report.damages.iter().map(Damage::gap).collect())
    }

    fn rewrite(
        &self,
        first: BlockStream,
        repairs: Mends,
        keep: &mut BlockFilter<'_>,
    ) -> Result<Compacted, CompactError> {
        let mended =
            Mended { copies: repairs.copies(), passed: repairs.passed(), gaps: repairs.gaps };
        self.0.compact_mended(Front::new(first.count, first.bytes, first.blocks), &mended, keep)
    }
}

fn sections(blocks: &[Block]) -> Vec<Section<'_>> {
    blocks.iter().map(|block| Section { cid: block.cid, bytes: &block.bytes }).collect()
}
