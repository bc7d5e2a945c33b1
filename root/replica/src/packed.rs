//! The journal's references to blocks in packs. See `docs/format/pack.md`.
//!
//! The engine writes a reference in place of each block of a set, if the driver has packs. A replay
//! therefore reads no pack, and the index rows say which packed blocks are live.

use crate::rows::{self, BlockRow, space};
use crate::{LOST_MAX, Lost, Manifest, Part, ReplicaError, Result};
use rhizome_block::{Block, Cid, Codec, Version, decode, kind};
use rhizome_log::{BlockLocation, Index, Spot, scan_prefix};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

kind! {
    /// Kind of a reference to a packed block.
    pub PackedKind = "packed"
}

/// Where a driver with packs stores a block of [`crate::Effect::Append`].
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Placement {
    /// In the journal.
    Journal,
    /// In a pack, with a [`PackedRef`] in the journal.
    Pack,
    /// In this pack, where it is corrupt. The journal already has its reference.
    Repair(u32),
}

/// A journal block that says which pack holds a block.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct PackedRef {
    k: PackedKind,
    v: Version<1>,
    cid: Cid,
    at: (u32, u64, u32),
}

impl PackedRef {
    /// The reference to a block, or `None` if the location is in the journal.
    #[must_use]
    pub fn block(cid: Cid, location: BlockLocation) -> Option<Block> {
        let at = (location.pack()?, location.offset, location.bytes);
        let reference = Self { k: PackedKind, v: Version, cid, at };
        Some(Block::encode(&reference).expect("a reference has a DAG-CBOR form"))
    }

    /// Decodes a reference to the block's CID and location.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<(Cid, BlockLocation)> {
        // Browsers have no packs, and should not download the decoder.
        if cfg!(target_family = "wasm") {
            return None;
        }
        let Self { cid, at: (pack, offset, bytes), .. } = decode(bytes).ok()?;
        (cid.codec() == Codec::Raw).then(|| (cid, BlockLocation::in_pack(pack, offset, bytes)))
    }
}

/// The indexed location of a block of a set.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn block_location(index: &dyn Index, cid: &Cid) -> Result<Option<BlockLocation>> {
    let row = index.get(&rows::block_key(cid))?;
    Ok(row.map(|row| rows::parse::<BlockRow>(&row)).transpose()?.map(|row| row.location))
}

/// Visits every indexed block of a set, in the journal or in a pack.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn visit_blocks(index: &dyn Index, visit: &mut dyn FnMut(Cid, BlockLocation)) -> Result<()> {
    let mut result = Ok(());
    scan_prefix(index, &[space::BLOCK], false, &mut |key, row| {
        result = rows::parse::<BlockRow>(row).map(|row| {
            if let Ok(cid) = Cid::from_bytes(&key[1..]) {
                visit(cid, row.location);
            }
        });
        if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(result?)
}

/// Those of `cids` that are live in `pack`. Call it between two batches.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn live_in_pack(access: &crate::Access, pack: u32, cids: Vec<Cid>) -> Result<Vec<Cid>> {
    let mut live = Vec::new();
    for cid in cids {
        let row: Option<BlockRow> = rows::get(access.index, &rows::block_key(&cid))?;
        live.extend(row.filter(|row| row.location.pack() == Some(pack)).map(|_| cid));
    }
    Ok(live)
}

/// The live blocks that the `selected` packs lack, at most [`LOST_MAX`]. `intact` verifies one pack
/// and returns its blocks.
///
/// # Errors
///
/// The outer error is that of the index, the inner one that of `intact`.
pub fn lost_in_packs<E>(
    index: &dyn Index,
    selected: &dyn Fn(u32) -> bool,
    intact: &mut dyn FnMut(u32) -> Result<BTreeSet<Cid>, E>,
) -> Result<Result<Vec<Lost>, E>, ReplicaError> {
    let mut packs: BTreeMap<u32, Vec<Cid>> = BTreeMap::new();
    visit_blocks(index, &mut |cid, location| {
        if let Some(pack) = location.pack().filter(|pack| selected(*pack)) {
            packs.entry(pack).or_default().push(cid);
        }
    })?;
    let is_unread = index.get(&rows::unread_key())?.is_some();
    let unread = if is_unread { base_blocks(index)? } else { BTreeSet::new() };
    let mut lost = Vec::new();
    for (pack, cids) in packs {
        let intact = match intact(pack) {
            Ok(intact) => intact,
            Err(error) => return Ok(Err(error)),
        };
        for cid in cids.into_iter().filter(|cid| !intact.contains(cid)) {
            // It may have been discarded meanwhile.
            let location = block_location(index, &cid)?.filter(|it| it.pack() == Some(pack));
            if let Some(location) = location.filter(|_| lost.len() < LOST_MAX) {
                let spot = if unread.contains(&cid) { Spot::default() } else { location.into() };
                lost.push(Lost::Part { part: Part::Block { cid }, spot });
            }
        }
    }
    Ok(Ok(lost))
}

/// The blocks of the checkpoint at which the journal starts.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn base_blocks(index: &dyn Index) -> Result<BTreeSet<Cid>> {
    let base = index.get(&rows::base_key())?.and_then(|row| crate::Base::read(&row).ok());
    let mut blocks = BTreeSet::new();
    if let Some(cid) = base.and_then(|base| base.manifest)
        && let Some(manifest) =
            index.get(&rows::pin_key(&cid))?.and_then(|it| Manifest::of_row(&it))
    {
        blocks.extend(manifest.all_blocks_in(index)?.blocks);
    }
    Ok(blocks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_matches_its_fixture() {
        let (cid, location) = (Cid::of(Codec::Raw, b"block"), BlockLocation::in_pack(7, 55, 5));
        let block = PackedRef::block(cid, location).unwrap();
        let stored = rhizome_fixture::check("packed-v1.cbor", &block.bytes);
        assert_eq!(PackedRef::read(&stored), Some((cid, location)));
        assert_eq!(rhizome_block::peek_kind(&stored), Some("packed"));
    }
}
