//! Sharded directories: a hash array mapped trie (HAMT) over the Murmur3 hashes of entry names.
//!
//! A link's name is its slot in hexadecimal, followed by the entry name unless it is a subshard.

use super::Link;
use super::entity::{Metadata, SHARD, invalid};
use crate::error::{Error, malformed};
use crate::{Block, Cid};
use std::collections::BTreeMap;

/// Multihash code of the first 64 bits of `murmur3-x64-128`.
const MURMUR3: u64 = 0x22;
/// Hash bits per level in the shards that we write: a fanout of 256.
const LEVEL_BITS: u32 = 8;

/// One node of a sharded directory.
pub struct Shard {
    /// Hash bits that this level consumes.
    pub bits: u32,
    /// Entry name and link by slot. A subshard has an empty name.
    pub slots: BTreeMap<u64, (String, Link)>,
}

/// The result of a lookup in one shard.
pub enum Lookup {
    Entry(Cid),
    Subshard(Cid),
    Absent,
}

impl Shard {
    pub fn new(metadata: &Metadata, links: Vec<(String, Link)>) -> Result<Self, Error> {
        let fanout = metadata.fanout.unwrap_or(0);
        let supported = fanout.is_power_of_two() && (2..=1024).contains(&fanout);
        if !supported || metadata.hash_type != Some(MURMUR3) {
            return Err(invalid("unsupported HAMT fanout or hash function"));
        }
        let bits = fanout.ilog2();
        let mut slots = BTreeMap::new();
        for (label, link) in links {
            let (slot, name) = label
                .split_at_checked(bits.div_ceil(4) as usize)
                .and_then(|(slot, name)| Some((u64::from_str_radix(slot, 16).ok()?, name)))
                .filter(|(slot, _)| *slot < fanout && slots.range(slot..).next().is_none())
                .ok_or(invalid("HAMT slots are malformed or out of order"))?;
            slots.insert(slot, (name.to_owned(), link));
        }
        Ok(Self { bits, slots })
    }

    /// Looks up `name`, of whose hash the levels above consumed `used_bits`.
    pub fn lookup(&self, name: &str, used_bits: u32) -> Result<Lookup, Error> {
        Ok(match self.slots.get(&slot(name, used_bits, self.bits)?) {
            Some((entry, link)) if entry.is_empty() => Lookup::Subshard(link.cid),
            Some((entry, link)) if entry == name => Lookup::Entry(link.cid),
            _ => Lookup::Absent,
        })
    }

    pub fn subshards(&self) -> impl Iterator<Item = Cid> {
        self.slots.values().filter(|(name, _)| name.is_empty()).map(|(_, link)| link.cid)
    }
}

/// Appends the shards for `entries` to `blocks`, children first.
pub fn build(
    entries: &[(&String, &Link)],
    used_bits: u32,
    blocks: &mut Vec<Block>,
) -> Result<Link, Error> {
    let mut slots = BTreeMap::<u64, Vec<_>>::new();
    for &entry in entries {
        slots.entry(slot(entry.0, used_bits, LEVEL_BITS)?).or_default().push(entry);
    }
    // The bitmap of occupied slots is a big-endian number without leading zeros.
    let mut bitmap = [0_u8; 32];
    let mut links = Vec::new();
    for (slot, entries) in slots {
        bitmap[31 - slot as usize / 8] |= 1 << (slot % 8);
        links.push(match entries[..] {
            [(name, link)] => (format!("{slot:02X}{name}"), *link),
            _ => (format!("{slot:02X}"), build(&entries, used_bits + LEVEL_BITS, blocks)?),
        });
    }
    let metadata = Metadata {
        data: Some(bitmap.into_iter().skip_while(|byte| *byte == 0).collect()),
        hash_type: Some(MURMUR3),
        fanout: Some(1 << LEVEL_BITS),
        ..Metadata::of(SHARD)
    };
    let (link, block) = metadata.with_links(links);
    blocks.push(block);
    Ok(link)
}

fn slot(name: &str, used_bits: u32, bits: u32) -> Result<u64, Error> {
    if used_bits + bits > u64::BITS {
        return Err(malformed("sharded directory", "it is too deep, or two names share a hash"));
    }
    let hash = murmur3::murmur3_x64_128_of_slice(name.as_bytes(), 0) as u64;
    Ok(hash << used_bits >> (u64::BITS - bits))
}
