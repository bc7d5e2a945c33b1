//! A base that exceeds a block, stored as several parts. See `docs/format/base.md`.
//!
//! The parts may be replayed in any order, because a repair can move them. The base takes effect
//! with the last one, so a crash between two parts leaves the replica without a base.

use crate::{Access, Base, Result, rows};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Codec, Version, decode, kind};
use rhizome_log::{Index, scan_prefix};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::ops::ControlFlow;

/// Leaves space in a block for the other fields of a part.
const PART_BYTES: usize = BLOCK_BYTES_MAX - 1024;

kind! {
    /// Kind of one part of a large base.
    pub BasePartKind = "base-part"
}

/// One chunk of an encoded base.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct BasePart {
    k: BasePartKind,
    v: Version<1>,
    base: Cid,
    index: u32,
    bytes: ByteBuf,
}

impl BasePart {
    pub(crate) fn split(base: &Block, part_bytes: usize) -> Vec<Block> {
        let part = |(bytes, index): (&[u8], u32)| {
            let bytes = ByteBuf::from(bytes);
            let part = Self { k: BasePartKind, v: Version, base: base.cid, index, bytes };
            Block::encode(&part).expect("a part has a DAG-CBOR form")
        };
        base.bytes.chunks(part_bytes).zip(0..).map(part).collect()
    }
}

impl Base {
    /// The blocks that store it in a journal: itself, or its parts.
    pub(crate) fn journal_blocks(&self) -> Vec<Block> {
        match self.block() {
            block if block.bytes.len() <= BLOCK_BYTES_MAX => vec![block],
            block => BasePart::split(&block, PART_BYTES),
        }
    }
}

/// Stores a part, and returns the base once all its parts are stored.
pub(crate) fn add_base_part(access: &mut Access, bytes: Vec<u8>) -> Result<Option<Base>> {
    let Ok(BasePart { base: cid, index, .. }) = decode(&bytes) else { return Ok(None) };
    access.index.put([&parts_prefix(&cid)[..], &index.to_be_bytes()].concat(), bytes);
    let parts: Vec<(_, BasePart)> = rows::scan(access.index, &parts_prefix(&cid))?;
    let bytes: Vec<u8> = parts.into_iter().flat_map(|(_, part)| part.bytes).collect();
    Ok(cid.names(&bytes).then(|| Base::read(&bytes).ok()).flatten())
}

/// The contents of the journal blocks that hold the encoded `base`.
pub(crate) fn stored_as(index: &dyn Index, base: Vec<u8>) -> Result<Vec<Vec<u8>>> {
    let mut parts = Vec::new();
    scan_prefix(index, &parts_prefix(&Cid::of(Codec::DagCbor, &base)), false, &mut |_, bytes| {
        parts.push(bytes.to_vec());
        ControlFlow::Continue(())
    })?;
    Ok(if parts.is_empty() { vec![base] } else { parts })
}

fn parts_prefix(base: &Cid) -> Vec<u8> {
    [&rows::base_key()[..], base.digest()].concat()
}
