//! Forgets sets and blocks on this replica with a journal record, instead of a journal rewrite.
//!
//! The caller decides what may go. The driver later returns the space in the packs. See
//! `docs/format/pack.md`.

use crate::batch::Staged;
use crate::rows::{self, RowError, order_rows, space};
use crate::{Access, Batch, Listing, Manifest, ManifestNode, Result, Transfers, has_block};
use rhizome_block::{Block, Cid, Codec, Gather, Version, decode, kind};
use rhizome_log::Spot;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The most sets, and the most blocks, in one record. Together they stay below 1 MiB.
pub const DISCARD_SETS_MAX: usize = 12_000;

/// The prefix of the index rows from which a corrupt record is repaired.
pub(crate) const ROWS: [u8; 2] = [space::ORDER, order_rows::DISCARD];

kind! {
    /// Kind of a discard record.
    pub DiscardKind = "discard"
}

/// Sets and blocks that this replica no longer stores.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Discard {
    /// Manifests. Those beyond [`DISCARD_SETS_MAX`] stay.
    pub sets: Vec<Cid>,
    /// Blocks. Those that a remaining or incoming set lists stay.
    pub blocks: Vec<Cid>,
}

impl Discard {
    /// Decodes a journal record.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        decode(bytes).ok().map(|Record { sets, blocks, .. }| Self { sets, blocks })
    }
}

#[derive(Serialize, Deserialize)]
struct Record {
    k: DiscardKind,
    v: Version<1>,
    /// Counts the records of a journal, so that each has its own CID.
    n: u64,
    sets: Vec<Cid>,
    blocks: Vec<Cid>,
}

/// Stages the records. The rows go at once, so that no later input of the batch relies on them.
pub(crate) fn stage(
    transfers: &Transfers,
    batch: &mut Batch,
    access: &mut Access,
    Discard { mut sets, blocks }: Discard,
) -> Result<()> {
    // Browsers have no packs, and free space by pruning.
    if cfg!(target_family = "wasm") {
        return Ok(());
    }
    // A manifest that this batch stores again is acknowledged as stored.
    sets.retain(|set| batch.blocks().iter().all(|block| block.cid != *set));
    sets.truncate(DISCARD_SETS_MAX);
    remove_rows(access, &sets, &[]);
    sets.iter().try_for_each(|set| crate::pins::cache::unlist(access, set))?;
    let given_up = if sets.is_empty() { without_rows(batch, access, &blocks)? } else { Vec::new() };
    let blocks = [unlisted(transfers, batch, access, blocks.gather())?, given_up].concat();
    remove_rows(access, &[], &blocks);
    let only_sets = (blocks.is_empty() && !sets.is_empty()).then_some(&[][..]);
    let chunks = blocks.chunks(DISCARD_SETS_MAX).chain(only_sets);
    for (n, blocks) in (next_number(batch, access)?..).zip(chunks) {
        // Each record repeats the sets, because a power loss can keep any subset of the records.
        let (sets, blocks) = (sets.clone(), blocks.to_vec());
        let record = Record { k: DiscardKind, v: Version, n, sets, blocks };
        let block = Block::encode(&record).expect("a discard record has a DAG-CBOR form");
        batch.push(Staged::Discard(block.bytes.clone()), block);
    }
    Ok(())
}

/// Applies a durable record.
pub(crate) fn note(access: &mut Access, bytes: Vec<u8>, spot: Spot) {
    if cfg!(target_family = "wasm") {
        return;
    }
    let Ok(Record { n, sets, blocks, .. }) = decode(&bytes) else { return };
    remove_rows(access, &sets, &blocks);
    rows::put(access, [&ROWS[..], &n.to_be_bytes()].concat(), &(spot, ByteBuf::from(bytes)));
}

/// The position and the bytes of the record that an index row describes.
pub(crate) fn parse_row(row: &[u8]) -> Result<(Spot, Vec<u8>), RowError> {
    rows::parse::<(Spot, ByteBuf)>(row).map(|(spot, bytes)| (spot, bytes.into_vec()))
}

fn remove_rows(access: &mut Access, sets: &[Cid], blocks: &[Cid]) {
    for set in sets {
        access.index.remove(rows::pin_key(set));
    }
    for cid in blocks {
        access.index.remove(rows::block_key(cid));
        if cid.codec() == Codec::DagCbor {
            access.index.remove(rows::node_key(cid));
        }
    }
}

fn next_number(batch: &Batch, access: &Access) -> Result<u64> {
    let mut next = 0;
    access.index.scan_prefix(&ROWS, &mut |key, _| {
        next = key.last_chunk().map_or(next, |n| u64::from_be_bytes(*n) + 1);
        ControlFlow::Continue(())
    })?;
    Ok(next + batch.staged().iter().filter(|it| matches!(it, Staged::Discard(_))).count() as u64)
}

/// Recording blocks that were [given up](crate::give_up_block) keeps them out of a rebuilt index.
fn without_rows(batch: &Batch, access: &Access, blocks: &[Cid]) -> Result<Vec<Cid>> {
    let staged: BTreeSet<Cid> = batch.blocks().iter().map(|block| block.cid).gather();
    let mut absent = Vec::new();
    for cid in blocks.iter().filter(|cid| !staged.contains(cid)) {
        absent.extend((!has_block(access, cid)?).then_some(*cid));
    }
    Ok(absent)
}

/// The stored `blocks` that no stored, staged or incoming set lists. There are none if a stored set
/// cannot be listed.
fn unlisted(
    transfers: &Transfers,
    batch: &Batch,
    access: &Access,
    mut blocks: BTreeSet<Cid>,
) -> Result<Vec<Cid>> {
    let (mut nodes, mut is_complete) = (Vec::new(), true);
    access.index.scan_prefix(&[space::PIN], &mut |_, row| {
        let links = Manifest::of_row(row).map(|manifest| manifest.links());
        is_complete &= links.is_some();
        for link in links.unwrap_or_default() {
            blocks.remove(&link);
            nodes.extend((link.codec() == Codec::DagCbor).then_some(link));
        }
        ControlFlow::Continue(())
    })?;
    let staged = batch.blocks().iter().filter(|block| block.cid.codec() == Codec::DagCbor);
    let mut incoming = Vec::new();
    for bytes in staged.map(|block| &block.bytes[..]).chain(transfers.incoming_manifests()) {
        let links = Manifest::of_row(bytes).map(|manifest| manifest.links());
        incoming
            .extend(links.or_else(|| Some(ManifestNode::read(bytes)?.blocks)).unwrap_or_default());
    }
    let (mut listed, mut stored) = (BTreeSet::new(), Vec::new());
    let read_node = &mut |cid: &Cid| access.index.get(&rows::node_key(cid));
    is_complete &= Listing::below(&nodes, &mut listed, read_node)?.unread.is_empty();
    Listing::below(&incoming, &mut listed, read_node)?;
    for cid in blocks.difference(&listed).filter(|_| is_complete) {
        stored.extend(has_block(access, cid)?.then_some(*cid));
    }
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_matches_its_fixture() {
        let (sets, blocks) = (vec![Cid::of(Codec::DagCbor, b"a")], vec![Cid::of(Codec::Raw, b"b")]);
        let record = Record { k: DiscardKind, v: Version, n: 3, sets, blocks };
        let bytes = Block::encode(&record).unwrap().bytes;
        let stored = rhizome_fixture::check("discard-v1.cbor", &bytes);
        assert_eq!(decode::<Record>(&stored).unwrap().blocks, record.blocks);
        assert_eq!(rhizome_block::peek_kind(&stored), Some("discard"));
    }
}
