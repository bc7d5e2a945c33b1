//! What the index vouches for and the segments do not hold whole.
//!
//! Whoever reads the segments from end to end ticks off what lies there ([`Inventory::found`]).
//! What is left was damaged, cut or lost. Some of it the index has itself (signatures,
//! certificates, control records, lists of blocks, seals, what voters wrote), the rest is asked of
//! peers ([`crate::Input::Repair`]).

use crate::access::ReplicaError;
use crate::checkpoints::base::Base;
use crate::checkpoints::base_parts::stored_as;
use crate::damage::mend::Mend;
use crate::discard;
use crate::packed::{PackedRef, base_blocks};
use crate::peers::message::Part;
use crate::pins::manifest::Manifest;
use crate::rows::{self, BlockRow, EntryRow, EventRow, RowError, space};
use rhizome_block::{Block, Cid, Codec, SharedSort};
use rhizome_cluster::Certificate;
use rhizome_identity::ControlRecord;
use rhizome_log::{BlockLocation, Gap, Index, LogId, RunSignature, Spot, scan_prefix};
use rhizome_seal::{BODY_BYTES_MIN, body_bytes};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// Most lost blocks that are told at once: a disk on which more is gone is mended in several turns.
pub const LOST_MAX: usize = 16_384;

/// Something that is not whole on this disk.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Lost {
    /// Only others may have it.
    Part {
        /// What it is.
        part: Part,
        /// Where it should be, or the first of its blocks that is not there.
        spot: Spot,
    },
    /// The index has its bytes.
    Known {
        /// The block.
        block: Block,
        /// Where it belongs, if that can be told.
        spot: Option<Spot>,
    },
}

/// Where the index says that a block lies.
type Placed = (Spot, u32);

/// Everything that should lie whole in the segments.
#[derive(Debug, Default)]
pub struct Inventory {
    /// Blocks that are read by their place.
    placed: Vec<Placed>,
    placed_found: Vec<bool>,
    /// Starts of the names of blocks whose bytes the index has.
    named: Vec<u64>,
    /// From where on each counts. A proof may lie there twice, once behind damage: only behind what
    /// it proves does a fold make use of it.
    named_from: Vec<Spot>,
    /// Where each is whole.
    named_found: Vec<Option<Spot>>,
    /// Where the last whole block of each segment ends.
    ends: BTreeMap<u32, u64>,
}

/// One row, as far as blocks follow from it.
enum Row {
    Part(Part, [Option<BlockLocation>; 2]),
    /// A block, and where it stood.
    Known(Block, Stood),
}

/// Where a block stood whose place no row tells. Folding needs no more than that: behind what it is
/// about, and before what builds on that.
enum Stood {
    At(Spot),
    BehindEvent(LogId, u64),
    BehindEntry(u64),
    /// A control record, which names its parent.
    BehindRecord,
    /// A base without documents: its control record.
    BehindControl(Cid),
    /// The list of a set: its last block.
    BehindBlock(Cid),
    /// The list of a set without blocks.
    Empty,
    /// A base: the list of its checkpoint.
    BehindSet(Cid),
    Anywhere,
}

impl Lost {
    /// The sealed block that it is, if it is one.
    #[must_use]
    pub const fn block(&self) -> Option<Cid> {
        match self {
            Self::Part { part: Part::Block { cid }, .. } => Some(*cid),
            _ => None,
        }
    }

    /// Whether it is of the checkpoint at which the journal begins, and was damaged before the
    /// index was built: its documents are not shown.
    #[must_use]
    pub fn is_unread(&self) -> bool {
        self.block().is_some() && self.spot() == Some(Spot::default())
    }

    /// Where it stood, if that can be told.
    #[must_use]
    pub const fn spot(&self) -> Option<Spot> {
        match self {
            Self::Part { spot, .. } => Some(*spot),
            Self::Known { spot, .. } => *spot,
        }
    }
}

impl Inventory {
    /// Reads what an index vouches for now.
    pub fn of(index: &dyn Index) -> Result<Self, ReplicaError> {
        let mut inventory = Self::default();
        let (mut bodies, mut named) = (BTreeMap::new(), Vec::new());
        each(index, &mut |row| {
            match row {
                Row::Part(Part::Block { cid }, [Some(location), _])
                    if cid.codec() == Codec::Raw && is_body_size(location.bytes as usize) =>
                {
                    bodies.insert(cid, placed(&location));
                }
                Row::Part(_, locations) => {
                    inventory.placed.extend(locations.iter().flatten().map(placed));
                }
                Row::Known(block, stood) => named.push((start_of(&block.cid), stood)),
            }
            ControlFlow::Continue(())
        })?;
        inventory.placed.extend(listed(index, bodies)?);
        inventory.placed.shared_sort();
        let spots = Spots { inventory: &inventory, index, moved: moved(index)? };
        let from = |(name, stood)| Ok((name, spots.of_proof(&stood)?.unwrap_or_default()));
        let mut named = named.into_iter().map(from).collect::<Result<Vec<_>, ReplicaError>>()?;
        named.shared_sort();
        (inventory.named, inventory.named_from) = named.into_iter().unzip();
        inventory.placed_found = vec![false; inventory.placed.len()];
        inventory.named_found = vec![None; inventory.named.len()];
        Ok(inventory)
    }

    /// A block is whole there.
    pub fn found(&mut self, location: BlockLocation, cid: &Cid) {
        self.ends.insert(location.segment, location.offset + u64::from(location.bytes));
        if let Ok(at) = self.placed.binary_search(&placed(&location)) {
            self.placed_found[at] = true;
        }
        if cid.codec() == Codec::DagCbor
            && let Ok(at) = self.named.binary_search(&start_of(cid))
            && Spot::from(location) >= self.named_from[at]
        {
            self.named_found[at] = Some(location.into());
        }
    }

    /// What is left, [`LOST_MAX`] at most. Rows that are newer than this list are none of its
    /// business.
    pub fn lost(&self, index: &dyn Index) -> Result<Vec<Lost>, ReplicaError> {
        let mut lost = unread(index)?;
        let whole = self.named_found.iter().all(Option::is_some);
        if whole && self.placed_found.iter().all(|found| *found) {
            return Ok(lost);
        }
        let gone = |location: &&BlockLocation| {
            self.placed.binary_search(&placed(location)).is_ok_and(|at| !self.placed_found[at])
        };
        let mut known = Vec::new();
        each(index, &mut |row| {
            match row {
                Row::Part(part, locations) => {
                    if let Some(location) = locations.iter().flatten().find(gone) {
                        lost.push(Lost::Part { part, spot: (*location).into() });
                    }
                }
                Row::Known(block, stood) => {
                    let at = self.named.binary_search(&start_of(&block.cid));
                    if at.is_ok_and(|at| self.named_found[at].is_none()) {
                        known.push((block, stood));
                    }
                }
            }
            match lost.len() + known.len() < LOST_MAX {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })?;
        let mut spots = Spots { inventory: self, index, moved: moved(index)? };
        let base = base_blocks(index)?;
        for (block, stood) in known {
            // A replay reads the base's checkpoint, so the references to its blocks come first.
            let is_first = PackedRef::read(&block.bytes).is_some_and(|it| base.contains(&it.0));
            let spot = if is_first { Some(Spot::default()) } else { spots.of(&block, &stood)? };
            if let Some(spot) = spot {
                spots.moved.insert(block.cid, (spot, None));
            }
            lost.push(Lost::Known { block, spot });
        }
        Ok(lost)
    }

    /// Gaps that no bytes tell of, beside those that were found: a segment ends before parts that
    /// it had. Without a gap their copies would not be folded where they belong.
    #[must_use]
    pub fn cut_off(&self, lost: &[Lost], found: &[Gap]) -> Vec<Gap> {
        let mut cut: BTreeMap<u32, Gap> = BTreeMap::new();
        for one in lost.iter().filter(|one| !one.is_unread()) {
            let Lost::Part { spot, .. } = *one else { continue };
            if spot.pack().is_some() {
                continue;
            }
            let end = self.ends.get(&spot.segment).copied().unwrap_or(0);
            if spot.offset >= end && !found.iter().any(|gap| gap.held(spot)) {
                let at = Spot { offset: end, ..spot };
                let gap = cut.entry(spot.segment).or_insert(Gap { at, bytes: 0 });
                gap.bytes = gap.bytes.max(spot.offset + 1 - end);
            }
        }
        cut.into_values().collect()
    }
}

/// Those of these blocks that a set lists. The others are bodies of events whose header was in a
/// hole: a fold takes them for blocks of a set, but nothing reads them, and where a power cut made
/// the hole nobody else has them. An event that counts is vouched for by its own row.
fn listed(
    index: &dyn Index,
    mut bodies: BTreeMap<Cid, Placed>,
) -> Result<Vec<Placed>, ReplicaError> {
    let mut found = Vec::new();
    scan_prefix(index, &[space::PIN], false, &mut |_, bytes| {
        if bodies.is_empty() {
            return ControlFlow::Break(());
        }
        let blocks = Manifest::of_row(bytes).map(|list| list.links()).unwrap_or_default();
        found.extend(blocks.iter().filter_map(|cid| bodies.remove(cid)));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Whether the body of an event can have so many bytes. No sealed block has: both are padded alike,
/// and framed differently.
fn is_body_size(bytes: usize) -> bool {
    bytes.checked_sub(BODY_BYTES_MIN).is_some_and(|more| body_bytes(more) == bytes)
}

/// What is missing of the checkpoint at which the journal begins, where an index that was built
/// anew could not read it: no row tells of a block that was damaged by then.
fn unread(index: &dyn Index) -> Result<Vec<Lost>, ReplicaError> {
    let Some(manifest) = index.get(&rows::unread_key())? else { return Ok(Vec::new()) };
    let manifest: Cid = rows::parse(&manifest)?;
    let list = index.get(&rows::pin_key(&manifest))?;
    let list = list.and_then(|list| Manifest::read(&list).ok());
    let list = list.map(|list| list.all_blocks_in(index)).transpose()?;
    let mut lost = Vec::new();
    for cid in list.map_or_else(|| vec![manifest], |list| list.blocks) {
        if index.get(&rows::block_key(&cid))?.is_none() {
            // In front of everything, for the journal begins with it.
            lost.push(Lost::Part { part: Part::Block { cid }, spot: Spot::default() });
        }
    }
    Ok(lost)
}

/// Tells where blocks stood.
struct Spots<'a> {
    inventory: &'a Inventory,
    index: &'a dyn Index,
    /// Where blocks belong that lie elsewhere as copies, and where what followed them does.
    moved: BTreeMap<Cid, (Spot, Option<Spot>)>,
}

impl Spots<'_> {
    fn of(&mut self, block: &Block, stood: &Stood) -> Result<Option<Spot>, ReplicaError> {
        Ok(match stood {
            Stood::At(spot) => Some(*spot),
            Stood::Anywhere => None,
            Stood::BehindEvent(..) | Stood::BehindEntry(_) => self.of_proof(stood)?,
            Stood::BehindBlock(cid) => self.behind_block(cid)?,
            Stood::Empty if self.is_ground(&block.cid)? => self.behind_front(),
            Stood::Empty => None,
            Stood::BehindSet(list) => self.named(list),
            Stood::BehindControl(record) => Some(self.named(record).unwrap_or_default()),
            Stood::BehindRecord => {
                let parent = ControlRecord::from_bytes(&block.bytes).ok().map(|one| one.prev());
                // The first one stands in front of everything, behind the genesis.
                Some(parent.and_then(|parent| self.named(&parent)).unwrap_or_default())
            }
        })
    }

    /// Behind what it proves stands a signature or a certificate. `None` for all else.
    fn of_proof(&self, stood: &Stood) -> Result<Option<Spot>, ReplicaError> {
        Ok(match stood {
            Stood::BehindEvent(log, seq) => {
                let row = self.index.get(&rows::event_key(log, *seq))?;
                let Some(row) = row else { return Ok(None) };
                let row: EventRow = rows::parse(&row)?;
                let moved = self.moved.get(&row.id.0).and_then(|(_, body)| *body);
                Some(behind(moved.unwrap_or_else(|| row.body.into())))
            }
            Stood::BehindEntry(i) => {
                let Some(row) = self.index.get(&rows::entry_key(*i))? else {
                    // Behind the base stands the proof of its place.
                    let base = self.index.get(&rows::base_key())?;
                    let stored = base.map(|base| stored_as(self.index, base)).transpose()?;
                    let spot = |bytes: Vec<u8>| self.named(&named(bytes).cid);
                    return Ok(stored.into_iter().flatten().filter_map(spot).max());
                };
                let row: EntryRow = rows::parse(&row)?;
                let moved = self.moved.get(&row.cid).map(|(entry, _)| *entry);
                Some(behind(moved.unwrap_or_else(|| row.location.into())))
            }
            _ => None,
        })
    }

    /// Behind the last block of a set stands its list.
    fn behind_block(&self, cid: &Cid) -> Result<Option<Spot>, ReplicaError> {
        let Some(row) = self.index.get(&rows::block_key(cid))? else { return Ok(None) };
        let row: BlockRow = rows::parse(&row)?;
        if let Some(reference) = PackedRef::block(*cid, row.location) {
            return Ok(self.named(&reference.cid));
        }
        let moved = self.moved.get(cid).map(|(spot, _)| *spot);
        Ok(Some(behind(moved.unwrap_or_else(|| row.location.into()))))
    }

    /// Whether the journal begins at the checkpoint of this list.
    fn is_ground(&self, list: &Cid) -> Result<bool, ReplicaError> {
        let base = self.index.get(&rows::base_key())?;
        let base = base.and_then(|base| Base::read(&base).ok());
        Ok(base.is_some_and(|base| base.manifest == Some(*list)))
    }

    /// Behind the control records in front of a journal that begins at a checkpoint: before the
    /// first block that is read by its place. `None`: there is no such block.
    fn behind_front(&self) -> Option<Spot> {
        let lies = self.inventory.placed.first().map(|(spot, _)| *spot);
        let is_named = |cid: &Cid| self.inventory.named.binary_search(&start_of(cid)).is_ok();
        let moved = self.moved.iter().filter(|(cid, _)| !is_named(cid)).map(|(_, (spot, _))| *spot);
        let first = moved.chain(lies).min()?;
        Some(Spot { offset: first.offset.saturating_sub(1), ..first })
    }

    /// What stands behind a block that is known by its name: of several lost ones each follows the
    /// one before.
    fn named(&self, cid: &Cid) -> Option<Spot> {
        if let Some((spot, _)) = self.moved.get(cid) {
            return Some(*spot);
        }
        let at = self.inventory.named.binary_search(&start_of(cid)).ok()?;
        self.inventory.named_found[at].map(behind)
    }
}

/// Where copies belong, by the mends so far.
fn moved(index: &dyn Index) -> Result<BTreeMap<Cid, (Spot, Option<Spot>)>, ReplicaError> {
    let mut found: BTreeMap<Cid, (Spot, Option<Spot>)> = BTreeMap::new();
    scan_prefix(index, &[space::MEND], false, &mut |_, bytes| {
        let blocks = Mend::read(bytes).map(|mend| mend.blocks).unwrap_or_default();
        for (at, one) in blocks.iter().enumerate() {
            let here = (one.spot, blocks.get(at + 1).map(|next| next.spot));
            let first = found.entry(one.cid).or_insert(here);
            *first = (*first).min(here);
        }
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// No two blocks begin so close to each other.
const fn behind(spot: Spot) -> Spot {
    Spot { offset: spot.offset + 1, ..spot }
}

fn placed(location: &BlockLocation) -> Placed {
    (Spot::from(*location), location.bytes)
}

fn start_of(cid: &Cid) -> u64 {
    u64::from_be_bytes(*cid.digest().first_chunk().expect("a digest has 32 bytes"))
}

/// Spaces with rows that blocks follow from, and that a base stands behind.
const GROUND: [u8; 3] = [space::CONTROL, space::BLOCK, space::PIN];

/// The others.
const SPACES: [u8; 10] = [
    space::ORDER,
    space::EVENT,
    space::SIGNATURE,
    space::ENTRY,
    space::CERTIFICATE,
    space::SEAL,
    space::RELEASE,
    space::MEND,
    space::NEWER_RECORD,
    space::RAFT,
];

/// Shows every block that the rows of an index stand for, what stood behind another one after it.
fn each(
    index: &dyn Index,
    visit: &mut dyn FnMut(Row) -> ControlFlow<()>,
) -> Result<(), ReplicaError> {
    let base = index.get(&rows::base_key())?.map(|bytes| base(index, bytes)).transpose()?;
    if each_of(index, &GROUND, visit)?.is_break()
        || base.into_iter().flatten().any(|row| visit(row).is_break())
    {
        return Ok(());
    }
    each_of(index, &SPACES, visit).map(drop)
}

/// Shows the blocks of these spaces.
fn each_of(
    index: &dyn Index,
    spaces: &[u8],
    visit: &mut dyn FnMut(Row) -> ControlFlow<()>,
) -> Result<ControlFlow<()>, ReplicaError> {
    for space in spaces {
        let mut broken = None;
        let mut ended = false;
        scan_prefix(index, &[*space], false, &mut |key, value| {
            let flow = match row(*space, &key[1..], value) {
                Ok(Some(row)) => visit(row),
                Ok(None) => ControlFlow::Continue(()),
                Err(error) => {
                    broken = Some(error);
                    ControlFlow::Break(())
                }
            };
            ended = flow.is_break();
            flow
        })?;
        if let Some(error) = broken {
            return Err(error.into());
        }
        if ended {
            return Ok(ControlFlow::Break(()));
        }
    }
    Ok(ControlFlow::Continue(()))
}

/// The base at which the journal begins.
fn base(index: &dyn Index, bytes: Vec<u8>) -> Result<Vec<Row>, ReplicaError> {
    let base = Base::read(&bytes).ok();
    let stood = || match &base {
        Some(base) => base.manifest.map_or(Stood::BehindControl(base.control), Stood::BehindSet),
        None => Stood::BehindRecord,
    };
    Ok(stored_as(index, bytes)?.into_iter().map(|one| Row::Known(named(one), stood())).collect())
}

/// Reads one row; `key` is what follows its space.
fn row(space: u8, key: &[u8], value: &[u8]) -> Result<Option<Row>, RowError> {
    Ok(match space {
        space::EVENT => {
            let Some((log, seq)) = event_of(key) else { return Ok(None) };
            let row: EventRow = rows::parse(value)?;
            Some(Row::Part(Part::Event { log, seq }, [Some(row.header), Some(row.body)]))
        }
        space::ENTRY => {
            let row: EntryRow = rows::parse(value)?;
            Some(Row::Part(Part::Entry { i: row.seen.i }, [Some(row.location), None]))
        }
        space::BLOCK => {
            let row: BlockRow = rows::parse(value)?;
            let cid = Cid::from_bytes(key).ok();
            cid.map(|cid| match PackedRef::block(cid, row.location) {
                Some(reference) => Row::Known(reference, Stood::Anywhere),
                None => Row::Part(Part::Block { cid }, [Some(row.location), None]),
            })
        }
        space::ORDER if key.first() == discard::ROWS.last() => {
            let (spot, bytes) = discard::parse_row(value)?;
            Some(Row::Known(named(bytes), Stood::At(spot)))
        }
        space::ORDER => None,
        space::SIGNATURE => {
            let row: RunSignature = rows::parse(value)?;
            let stood = Stood::BehindEvent(row.log, row.head.seq);
            Some(Row::Known(row.block(), stood))
        }
        space::CERTIFICATE => {
            let row: Certificate = rows::parse(value)?;
            Some(Row::Known(row.block(), Stood::BehindEntry(row.seen.i)))
        }
        space::RAFT => {
            let stood = raft_spot(key).map_or(Stood::Anywhere, Stood::At);
            Some(Row::Known(named(value.to_vec()), stood))
        }
        space::PIN => {
            let last = Manifest::of_row(value).and_then(|list| list.links().pop());
            let stood = last.map_or(Stood::Empty, Stood::BehindBlock);
            Some(Row::Known(named(value.to_vec()), stood))
        }
        space::CONTROL => Some(Row::Known(named(value.to_vec()), Stood::BehindRecord)),
        _ => Some(Row::Known(named(value.to_vec()), Stood::Anywhere)),
    })
}

fn named(bytes: Vec<u8>) -> Block {
    Block { cid: Cid::of(Codec::DagCbor, &bytes), bytes }
}

fn event_of(key: &[u8]) -> Option<(LogId, u64)> {
    let (log, seq) = key.split_first_chunk::<{ LogId::BYTES }>()?;
    Some((LogId::from_bytes(log), u64::from_be_bytes(seq.try_into().ok()?)))
}

/// Rows of voters are named by generation and place.
fn raft_spot(key: &[u8]) -> Option<Spot> {
    let (_, location) = key.split_first_chunk::<8>()?;
    let (segment, offset) = location.split_first_chunk::<4>()?;
    let offset = u64::from_be_bytes(offset.try_into().ok()?);
    Some(Spot { segment: u32::from_be_bytes(*segment), offset })
}
