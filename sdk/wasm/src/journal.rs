//! The store as the engine's journal.

use rhizome_block::{Block, Cid};
use rhizome_engine::{Journal, JournalError};
use rhizome_log::{BlockLocation, Blocks, Index, ReadError};
use rhizome_replica::{Inventory, Mends, Repair};
use rhizome_store::{Damage, Mended, Section, Store};
use std::io;

/// A store, to which an engine appends.
pub struct StoreJournal<'a>(pub &'a Store);

impl Blocks for StoreJournal<'_> {
    fn read(&self, place: BlockLocation, cid: &Cid) -> Result<Vec<u8>, ReadError> {
        Blocks::read(self.0, place, cid)
    }
}

impl Journal for StoreJournal<'_> {
    fn append(&self, blocks: &[Block]) -> Result<Vec<BlockLocation>, JournalError> {
        let sections: Vec<Section<'_>> =
            blocks.iter().map(|block| Section { cid: block.cid, bytes: &block.bytes }).collect();
        let appended = self.0.append_durable(&sections);
        appended.map_err(|error| JournalError { what: error.to_string().into() })
    }

    fn mark(&self) -> Vec<u8> {
        self.0.end().to_bytes()
    }
}

/// What an index vouches for and is not whole here, and where the segments are damaged.
pub fn damage(store: &Store, index: &dyn Index) -> io::Result<Repair> {
    let mut inventory = Inventory::of(index).map_err(io::Error::other)?;
    let (_, report) =
        store.visit_from(store.start(), &mut |at, cid, _| inventory.found(at, &cid))?;
    let gaps = report.damages.iter().map(Damage::gap).collect();
    Ok(Repair { lost: inventory.lost(index).map_err(io::Error::other)?, gaps })
}

/// What was repaired, by the mends among all blocks.
pub fn mended(store: &Store) -> io::Result<Mended> {
    let mut mends = Mends::default();
    store.visit_from(store.start(), &mut |place, cid, bytes| mends.meet(place, &cid, bytes))?;
    store.visit_from(store.start(), &mut |place, cid, _| mends.seek(place, &cid))?;
    Ok(Mended { copies: mends.copies(), passed: mends.passed(), gaps: mends.gaps })
}
