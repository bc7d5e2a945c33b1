//! Where good copies of damaged blocks belong.
//!
//! A copy is appended, so it lies behind everything that was written since, while folding the
//! segments depends on their order. A mend goes with the copies of one append and says in which
//! place each belongs; [`arranged`] puts them there before the segments are folded, so
//! that an index built anew is the one that was there before the damage. Drawn in
//! `docs/format/mend.md`.

use rhizome_block::{
    Block, CborError, Cid, Codec, Gather, SharedSort, Version, decode, kind, peek_kind,
};
use rhizome_log::{BlockLocation, Gap, Spot};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;

const VERSION: u8 = 1;

kind! {
    /// Kind of a mend.
    pub MendKind = "mend"
}

/// A copy and where it belongs.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Moved {
    /// The block: its last whole copy in the segments.
    pub cid: Cid,
    /// Where it belongs: behind everything that begins there.
    pub spot: Spot,
}

/// What stands in front of copies.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Mend {
    /// Kind.
    pub k: MendKind,
    /// Version.
    pub v: Version<VERSION>,
    /// The copies that belong elsewhere, in their order there.
    pub blocks: Vec<Moved>,
    /// Damage of which nothing is missing any more.
    pub gaps: Vec<Gap>,
}

impl Mend {
    /// A mend of these blocks and gaps.
    #[must_use]
    pub const fn new(blocks: Vec<Moved>, gaps: Vec<Gap>) -> Self {
        Self { k: MendKind, v: Version, blocks, gaps }
    }

    /// Reads a stored mend.
    pub fn read(bytes: &[u8]) -> Result<Self, CborError> {
        decode(bytes)
    }

    /// The block that is stored.
    #[must_use]
    pub fn block(&self) -> Block {
        Block::encode(self).expect("a mend has a DAG-CBOR form")
    }

    /// Reads a block of a segment, if it is a mend.
    #[must_use]
    pub fn of(cid: &Cid, bytes: &[u8]) -> Option<Self> {
        let is_mend = cid.codec() == Codec::DagCbor && peek_kind(bytes) == Some("mend");
        is_mend.then(|| Self::read(bytes).ok()).flatten()
    }
}

/// A block as it lies in the segments.
pub type Stored = (BlockLocation, Cid, Vec<u8>);

/// What the mends of a journal say: every block is met in its order ([`Mends::meet`]), then every
/// one is looked at again ([`Mends::seek`]).
///
/// Copies stand directly behind the mend that names them. The same block may come again among
/// others that were sent with it: there it is none, and stays. Only if a mend was damaged itself,
/// and is written again, does nothing stand behind it: then whatever has the name counts as a copy.
#[derive(Debug, Default)]
pub struct Mends {
    /// Damage of which nothing is missing any more.
    pub gaps: BTreeSet<Gap>,
    /// Where each block belongs of which there are copies, and in which order. Of a copy that was
    /// damaged later there is a copy, too; the first place is the right one.
    belongs: BTreeMap<Cid, (Spot, usize)>,
    /// How many were named.
    named: usize,
    /// What the last mend names and did not come yet.
    due: VecDeque<Cid>,
    /// What did not stand behind a mend that names it.
    apart: BTreeSet<Cid>,
    /// Where whole copies lie.
    lie: BTreeMap<Cid, BTreeSet<BlockLocation>>,
}

impl Mends {
    /// What these blocks say.
    #[must_use]
    pub fn of(blocks: &[Stored]) -> Self {
        let mut mends = Self::default();
        blocks.iter().for_each(|(location, cid, bytes)| mends.meet(*location, cid, bytes));
        blocks.iter().for_each(|(location, cid, _)| mends.seek(*location, cid));
        mends
    }

    /// The next block.
    pub fn meet(&mut self, location: BlockLocation, cid: &Cid, bytes: &[u8]) {
        if let Some(mend) = Mend::of(cid, bytes) {
            self.apart.extend(self.due.drain(..));
            self.due = mend.blocks.iter().map(|moved| moved.cid).collect();
            self.gaps.extend(mend.gaps);
            for Moved { cid, spot } in mend.blocks {
                self.named += 1;
                let first = self.belongs.entry(cid).or_insert((spot, self.named));
                *first = (*first).min((spot, self.named));
            }
        } else if let Some(at) = self.due.iter().position(|due| due == cid) {
            self.apart.extend(self.due.drain(..at));
            self.due.pop_front();
            self.lie.entry(*cid).or_default().insert(location);
        } else {
            self.apart.extend(self.due.drain(..));
        }
    }

    /// Whether the blocks that were met need [`Self::seek`].
    #[must_use]
    pub fn must_seek(&self) -> bool {
        !self.apart.is_empty() || !self.due.is_empty()
    }

    /// Looks at a block for the second time.
    pub fn seek(&mut self, location: BlockLocation, cid: &Cid) {
        self.apart.extend(self.due.drain(..));
        if self.apart.contains(cid) && self.belongs[cid].0 <= location.into() {
            self.lie.entry(*cid).or_default().insert(location);
        }
    }

    /// Where each copy belongs, in their order there, and where it lies whole for the last time.
    #[must_use]
    pub fn copies(&self) -> Vec<(Spot, BlockLocation, Cid)> {
        let last = |(cid, lie): (&Cid, &BTreeSet<BlockLocation>)| {
            lie.last().map(|location| (self.belongs[cid], *location, *cid))
        };
        let mut copies: Vec<_> = self.lie.iter().filter_map(last).collect();
        copies.shared_sort_by_key(|(order, ..)| *order);
        copies.into_iter().map(|((spot, _), lies, cid)| (spot, lies, cid)).collect()
    }

    /// What does not count where it lies: copies, and what reads well again.
    #[must_use]
    pub fn passed(&self) -> BTreeSet<Spot> {
        let all = self.lie.iter().flat_map(|(cid, lie)| {
            lie.iter().map(|location| Spot::from(*location)).chain([self.belongs[cid].0])
        });
        all.gather()
    }
}

/// Blocks of the segments from `begin` on, with each copy where it belongs.
///
/// What belongs before `begin` is left out if an index is folded up to there (`known`), which knows
/// it; otherwise it belongs in front of everything.
#[must_use]
pub fn arranged(blocks: Vec<Stored>, begin: Spot, known: bool) -> Vec<Stored> {
    let mut arrangement = Arrangement::new(&Mends::of(&blocks), begin, known);
    let (passed, rest): (Vec<Stored>, Vec<Stored>) =
        blocks.into_iter().partition(|(location, ..)| arrangement.skips(*location));
    let read = &mut |location, _: &Cid| {
        let at = passed.partition_point(|(other, ..)| *other < location);
        Ok::<_, Infallible>(passed[at].2.clone())
    };
    let mut arranged = Vec::with_capacity(rest.len());
    for next in rest.into_iter().map(Some).chain([None]) {
        while let Ok(Some(copy)) = arrangement.copy_before(next.as_ref().map(|it| it.0), read) {
            arranged.push(copy);
        }
        arranged.extend(next);
    }
    arranged
}

/// [`arranged`] for a driver that streams the blocks.
pub struct Arrangement {
    /// The remaining copies: where each belongs, and where it is stored.
    copies: std::vec::IntoIter<(Spot, BlockLocation, Cid)>,
    passed: BTreeSet<Spot>,
    begin: Spot,
}

impl Arrangement {
    /// `mends` has seen all blocks from `begin` on. See [`arranged`] for `known`.
    #[must_use]
    pub fn new(mends: &Mends, begin: Spot, known: bool) -> Self {
        let mut copies = mends.copies();
        copies.retain(|(spot, ..)| *spot >= begin || !known);
        Self { copies: copies.into_iter(), passed: mends.passed(), begin }
    }

    /// Whether the block at `location` is folded elsewhere or not at all.
    #[must_use]
    pub fn skips(&self, location: BlockLocation) -> bool {
        self.passed.contains(&location.into())
    }

    /// The next copy to fold before the block at `next`, or before the end.
    ///
    /// # Errors
    ///
    /// Fails if `read` does.
    pub fn copy_before<E>(
        &mut self,
        next: Option<BlockLocation>,
        read: &mut impl FnMut(BlockLocation, &Cid) -> Result<Vec<u8>, E>,
    ) -> Result<Option<Stored>, E> {
        let Some(&(spot, location, cid)) = self.copies.as_slice().first() else { return Ok(None) };
        let spot = spot.max(self.begin);
        if next.is_some_and(|next| spot >= next.into()) {
            return Ok(None);
        }
        let bytes = read(location, &cid)?;
        self.copies.next();
        Ok(Some((kept_location(location, spot, &cid, &bytes), cid, bytes)))
    }
}

/// Records of voters are read from the index in the order of their places, and never from there.
/// The rows of discard records also keep the position at which the record belongs.
fn kept_location(location: BlockLocation, spot: Spot, cid: &Cid, bytes: &[u8]) -> BlockLocation {
    let keeps_spot = cid.codec() == Codec::DagCbor
        && peek_kind(bytes).is_some_and(|kind| kind.starts_with("raft-") || kind == "discard");
    if keeps_spot {
        BlockLocation { segment: spot.segment, offset: spot.offset, ..location }
    } else {
        location
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(segment: u32, offset: u64, block: Block) -> Stored {
        let bytes = u32::try_from(block.bytes.len()).unwrap();
        (BlockLocation { segment, offset, bytes }, block.cid, block.bytes)
    }

    fn one(name: &str) -> Block {
        Block::raw(name.as_bytes().to_vec())
    }

    fn spot(segment: u32, offset: u64) -> Spot {
        Spot { segment, offset }
    }

    fn names(blocks: &[Stored]) -> Vec<&str> {
        let raw = blocks.iter().filter(|(_, cid, _)| cid.codec() == Codec::Raw);
        raw.map(|(_, _, bytes)| std::str::from_utf8(bytes).unwrap()).collect()
    }

    fn mend(blocks: &[(&str, Spot)]) -> Block {
        let moved = blocks.iter().map(|(name, spot)| Moved { cid: one(name).cid, spot: *spot });
        Mend::new(moved.collect(), Vec::new()).block()
    }

    /// `b` and `c` were damaged at 200 and 300; `c` once more where its copy lay.
    fn segments() -> Vec<Stored> {
        vec![
            stored(1, 100, one("a")),
            stored(1, 400, one("d")),
            stored(2, 100, mend(&[("b", spot(1, 200)), ("c", spot(1, 300))])),
            stored(2, 200, one("b")),
            stored(2, 400, one("e")),
            stored(2, 500, mend(&[("c", spot(2, 300))])),
            stored(2, 600, one("c")),
            stored(2, 700, one("f")),
        ]
    }

    #[test]
    fn copies_are_folded_where_the_damage_is() {
        let arranged = arranged(segments(), spot(0, 0), false);
        assert_eq!(names(&arranged), ["a", "b", "c", "d", "e", "f"]);
        let locations: Vec<u64> = arranged.iter().map(|(location, ..)| location.offset).collect();
        assert_eq!(locations[..4], [100, 200, 600, 400], "they are read where they lie");
    }

    #[test]
    fn what_an_index_knows_is_not_folded_again_and_what_belongs_before_the_start_is_in_front() {
        let behind: Vec<Stored> = segments().split_off(2);
        let known = arranged(behind.clone(), spot(2, 0), true);
        assert_eq!(names(&known), ["e", "f"]);
        assert_eq!(names(&arranged(behind, spot(2, 0), false)), ["b", "c", "e", "f"]);
    }

    #[test]
    fn a_block_that_reads_well_again_is_folded_once() {
        let mut blocks = segments();
        blocks.insert(1, stored(1, 200, one("b")));
        assert_eq!(names(&arranged(blocks, spot(0, 0), false)), ["a", "b", "c", "d", "e", "f"]);
    }

    #[test]
    fn a_block_that_came_again_among_others_stays_there_as_well() {
        let mut blocks = segments();
        blocks.push(stored(3, 100, one("b")));
        let all = ["a", "b", "c", "d", "e", "f", "b"];
        assert_eq!(names(&arranged(blocks.clone(), spot(0, 0), false)), all);
        // A mend that was damaged is written again, behind what it is about.
        let (location, cid, bytes) = blocks.remove(2);
        blocks.push((BlockLocation { segment: 4, ..location }, cid, bytes));
        blocks.retain(|(location, ..)| location.segment != 3);
        assert_eq!(names(&arranged(blocks, spot(0, 0), false)), ["a", "b", "c", "d", "e", "f"]);
    }

    #[test]
    fn a_gap_holds_what_began_in_it() {
        let gap = Gap { at: spot(2, 100), bytes: 50 };
        let held = [spot(1, 120), spot(2, 99), spot(2, 100), spot(2, 149), spot(2, 150)];
        assert_eq!(held.map(|spot| gap.held(spot)), [false, false, true, true, false]);
        let cut = Gap { at: spot(2, 100), bytes: 0 };
        assert!(cut.held(spot(2, u64::MAX)) && !cut.held(spot(3, 0)));
    }
}
