//! Where the packed blocks of a target are, and which packs to delete or rewrite. Pure.

use crate::pack::{PACK_BLOCKS_MAX, PACK_BYTES, PackEntry, PackName};
use rhizome_block::{Cid, car};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Each run adds a small pack. They are merged when there are more than this.
const SMALL_PACKS_MAX: usize = 8;

/// The indexes of a target's packs.
#[derive(Debug, Default)]
pub struct Catalog {
    packs: BTreeMap<PackName, Pack>,
    /// By pack number. Numbers are not reused.
    names: Vec<PackName>,
    /// The CID, pack number, start and end of each copy of a block.
    copies: BTreeSet<(Cid, u32, u32, u32)>,
}

#[derive(Debug)]
struct Pack {
    number: u32,
    bytes: usize,
    is_damaged: bool,
}

/// The steps that release the dead blocks of packs.
#[derive(Debug, Default, Eq, PartialEq)]
pub struct Sweep {
    /// The packs without a live block.
    pub delete: Vec<PackName>,
    /// The packs to delete after their live blocks are copied: their sizes, and those blocks.
    pub rewrite: Vec<(PackName, usize, Vec<PackEntry>)>,
}

/// What [`Catalog::sweep`] finds in one pack.
#[derive(Default)]
struct Usage {
    live: Vec<PackEntry>,
    live_bytes: usize,
    dead_bytes: usize,
    has_duplicate: bool,
}

impl Catalog {
    /// Adds a pack of `bytes` that is not in the catalog.
    pub fn add(&mut self, name: PackName, bytes: usize, entries: &[PackEntry]) {
        let number = self.names.len() as u32;
        self.names.push(name);
        let replaced = self.packs.insert(name, Pack { number, bytes, is_damaged: false });
        assert!(replaced.is_none(), "a pack is added once");
        let copy = |it: &PackEntry| (it.cid, number, it.range.start as u32, it.range.end as u32);
        self.copies.extend(entries.iter().map(copy));
    }

    /// Forgets the packs for whose name and size `keep` returns false.
    pub fn retain(&mut self, keep: impl Fn(PackName, usize) -> bool) {
        let before = self.packs.len();
        self.packs.retain(|name, pack| keep(*name, pack.bytes));
        if self.packs.len() < before {
            let numbers: BTreeSet<u32> = self.packs.values().map(|pack| pack.number).collect();
            self.copies.retain(|(_, number, ..)| numbers.contains(number));
        }
    }

    /// The size of a pack, if it is in the catalog.
    #[must_use]
    pub fn pack_bytes(&self, name: PackName) -> Option<usize> {
        self.packs.get(&name).map(|pack| pack.bytes)
    }

    /// Has the next sweep rewrite a pack.
    pub fn mark_damaged(&mut self, name: PackName) {
        self.packs.entry(name).and_modify(|pack| pack.is_damaged = true);
    }

    /// The packed blocks, once for each copy.
    pub fn cids(&self) -> impl Iterator<Item = Cid> {
        self.copies.iter().map(|(cid, ..)| *cid)
    }

    /// The pack and position of each copy of a block.
    pub fn locate(&self, cid: Cid) -> impl Iterator<Item = (PackName, Range<usize>)> {
        let copies = self.copies.range((cid, 0, 0, 0)..=(cid, u32::MAX, u32::MAX, u32::MAX));
        copies.map(|&(_, pack, start, end)| (self.names[pack as usize], start as _..end as _))
    }

    /// Plans to rewrite the packs that are damaged, share a live block, are over a quarter dead,
    /// or are among many small ones. If it `is_exact`, no dead block stays.
    #[must_use]
    pub fn sweep(&self, live: &BTreeSet<Cid>, is_exact: bool) -> Sweep {
        let mut usages: Vec<Usage> = self.names.iter().map(|_| Usage::default()).collect();
        let mut previous = None;
        for &(cid, number, start, end) in &self.copies {
            let (number, range) = (number as usize, start as usize..end as usize);
            let bytes = car::section_bytes(range.len());
            if !live.contains(&cid) {
                usages[number].dead_bytes += bytes;
                continue;
            }
            if let Some((_, other)) = previous.replace((cid, number)).filter(|it| it.0 == cid) {
                (usages[number].has_duplicate, usages[other].has_duplicate) = (true, true);
            }
            usages[number].live_bytes += bytes;
            usages[number].live.push(PackEntry { cid, range });
        }
        let has_many_small = usages.iter().filter(|it| it.is_small()).count() > SMALL_PACKS_MAX;
        let mut sweep = Sweep::default();
        for (name, pack) in &self.packs {
            let mut usage = std::mem::take(&mut usages[pack.number as usize]);
            let dead_bytes_max = if is_exact { 0 } else { usage.live_bytes / 3 };
            if usage.live.is_empty() {
                sweep.delete.push(*name);
            } else if pack.is_damaged
                || usage.has_duplicate
                || usage.dead_bytes > dead_bytes_max
                || (has_many_small && usage.is_small())
            {
                // Blocks that were uploaded together are read together.
                usage.live.sort_by_key(|entry| entry.range.start);
                sweep.rewrite.push((*name, pack.bytes, usage.live));
            }
        }
        sweep
    }
}

impl Usage {
    fn is_small(&self) -> bool {
        self.live_bytes < PACK_BYTES / 4 && (1..PACK_BLOCKS_MAX / 4).contains(&self.live.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PackBuilder;
    use rhizome_block::Block;

    fn block(n: u8) -> Block {
        Block::raw(vec![n; 100])
    }

    fn add(catalog: &mut Catalog, blocks: Range<u8>) -> PackName {
        let mut builder = PackBuilder::default();
        assert!(blocks.map(block).all(|block| builder.push(block).is_none()));
        let (name, pack) = builder.finish().unwrap();
        catalog.add(name, pack.len(), &name.scan(&pack));
        name
    }

    /// The number of packs that are deleted, and of those that are rewritten.
    fn sweep(catalog: &Catalog, live: Range<u8>, is_exact: bool) -> (usize, usize) {
        let sweep = catalog.sweep(&live.map(|n| block(n).cid).collect(), is_exact);
        (sweep.delete.len(), sweep.rewrite.len())
    }

    #[test]
    fn a_quarter_of_a_pack_may_be_dead_unless_the_sweep_is_exact() {
        let mut catalog = Catalog::default();
        add(&mut catalog, 0..8);
        let sweeps = [0..8, 0..6, 0..5, 0..0].map(|live| sweep(&catalog, live, false));
        assert_eq!(sweeps, [(0, 0), (0, 0), (0, 1), (1, 0)]);
        assert_eq!([0..8, 0..7].map(|live| sweep(&catalog, live, true)), [(0, 0), (0, 1)]);
    }

    #[test]
    fn damaged_packs_and_those_that_share_a_block_are_rewritten() {
        let mut catalog = Catalog::default();
        let [first, _, third] = [0..4, 3..6, 6..8].map(|blocks| add(&mut catalog, blocks));
        assert_eq!((catalog.locate(block(3).cid).count(), sweep(&catalog, 0..8, false).1), (2, 2));
        catalog.retain(|name, _| name != first);
        assert_eq!((catalog.locate(block(3).cid).count(), sweep(&catalog, 0..8, false).1), (1, 0));
        catalog.mark_damaged(third);
        assert_eq!(sweep(&catalog, 0..8, false), (0, 1));
    }

    #[test]
    fn many_small_packs_are_merged() {
        let mut catalog = Catalog::default();
        for n in 0..9 {
            assert_eq!(sweep(&catalog, 0..9, false), (0, 0));
            add(&mut catalog, n..n + 1);
        }
        assert_eq!(sweep(&catalog, 0..9, false), (0, 9));
    }
}
