//! A pack: many small blocks in one CARv1 object, whose last section is their index.
//! Specified in `docs/format/pins.md`. Callers do the reading and writing.

use rhizome_block::car;
use rhizome_block::{Block, Cid, Codec};
use std::fmt;
use std::ops::Range;

/// Blocks of this size or more are not packed: a request for each costs little.
pub const PACKED_BLOCK_BYTES_MAX: usize = 512 << 10;

/// A pack is full at this size. S3 must receive it within one request timeout, on a slow line too.
pub(crate) const PACK_BYTES: usize = 8 << 20;

/// A pack is also full with this many blocks, so that its index fits a block of 1 MiB.
pub(crate) const PACK_BLOCKS_MAX: usize = 1 << 14;

/// No pack is larger, with its last block and its index.
pub const PACK_BYTES_MAX: usize = PACK_BYTES + (2 << 20);

/// Starts an index. The last byte is the version.
const MAGIC: &[u8; 8] = b"rzindex\x01";

/// A CID and a length.
const ENTRY_BYTES: usize = Cid::BYTES + 4;

/// Bounds the bytes that a scan hashes in vain: a pack may be made to take long.
const SCAN_WASTE_BYTES_MAX: usize = 4 * PACK_BYTES_MAX;

/// The name of a pack. It determines every byte of the pack.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct PackName {
    blocks: usize,
    index: Cid,
}

/// The position of a block in its pack.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PackEntry {
    /// The block's CID.
    pub cid: Cid,
    /// The block's bytes in the pack.
    pub range: Range<usize>,
}

/// The blocks of the next pack.
#[derive(Debug, Default)]
pub struct PackBuilder {
    blocks: Vec<Block>,
    bytes: usize,
}

impl PackName {
    /// Returns `None` unless `text` is a pack's name in its one written form.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (blocks, index) = text.split_once('-')?;
        let name = Self { blocks: blocks.parse().ok()?, index: index.parse().ok()? };
        ((1..=PACK_BLOCKS_MAX).contains(&name.blocks) && name.to_string() == text).then_some(name)
    }

    /// Where a pack of `pack_bytes` has its index, unless it is too short for one.
    #[must_use]
    pub fn index_range(&self, pack_bytes: usize) -> Option<Range<usize>> {
        Some(pack_bytes.checked_sub(MAGIC.len() + self.blocks * ENTRY_BYTES)?..pack_bytes)
    }

    /// Verifies and decodes the bytes at [`Self::index_range`]. Returns `None` if they are corrupt
    /// or do not describe a pack of `pack_bytes`.
    #[must_use]
    pub fn read_index(&self, index: &[u8], pack_bytes: usize) -> Option<Vec<PackEntry>> {
        let (rows, rest) = index.strip_prefix(MAGIC)?.as_chunks::<ENTRY_BYTES>();
        if rows.len() != self.blocks || !rest.is_empty() || !self.index.names(index) {
            return None;
        }
        let (mut entries, mut end) = (Vec::new(), car::header(&[self.index]).len());
        for row in rows {
            let (cid, bytes) = row.split_last_chunk()?;
            let bytes = usize::try_from(u32::from_be_bytes(*bytes)).ok()?;
            if bytes >= PACKED_BLOCK_BYTES_MAX || end > PACK_BYTES_MAX {
                return None;
            }
            end += car::section_bytes(bytes);
            entries.push(PackEntry { cid: Cid::from_bytes(cid).ok()?, range: end - bytes..end });
        }
        let bytes = end + car::section_bytes(index.len());
        (bytes == pack_bytes && bytes <= PACK_BYTES_MAX).then_some(entries)
    }

    /// Finds the intact blocks of a pack without its index, stepping over damage.
    #[must_use]
    pub fn scan(&self, pack: &[u8]) -> Vec<PackEntry> {
        let (mut entries, mut at, mut wasted) = (Vec::new(), 0, 0);
        while at < pack.len() && wasted < SCAN_WASTE_BYTES_MAX {
            let section = car::read_section(pack, at).ok().flatten();
            let is_packed = |it: &car::Section| {
                it.cid != self.index && it.range().len() < PACKED_BLOCK_BYTES_MAX
            };
            match section.filter(is_packed) {
                Some(section) if section.verify(pack).is_ok() => {
                    entries.push(PackEntry { cid: section.cid, range: section.range() });
                    at = section.end;
                }
                other => {
                    wasted += other.map_or(0, |it| it.range().len());
                    at += 1;
                }
            }
        }
        entries
    }
}

impl fmt::Display for PackName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.blocks, self.index)
    }
}

impl PackBuilder {
    /// Adds a block. Returns the pack if that fills it.
    ///
    /// # Panics
    ///
    /// If the block has [`PACKED_BLOCK_BYTES_MAX`] or more bytes.
    #[must_use]
    pub fn push(&mut self, block: Block) -> Option<(PackName, Vec<u8>)> {
        assert!(block.bytes.len() < PACKED_BLOCK_BYTES_MAX, "large blocks are not packed");
        self.bytes += car::section_bytes(block.bytes.len());
        self.blocks.push(block);
        let is_full = self.bytes >= PACK_BYTES || self.blocks.len() >= PACK_BLOCKS_MAX;
        if is_full { self.finish() } else { None }
    }

    /// Removes the blocks, and returns their pack if there are any.
    pub fn finish(&mut self) -> Option<(PackName, Vec<u8>)> {
        let Self { blocks, bytes } = std::mem::take(self);
        blocks.first()?;
        let mut index = MAGIC.to_vec();
        for block in &blocks {
            index.extend(block.cid.to_bytes());
            index.extend((block.bytes.len() as u32).to_be_bytes());
        }
        let name = PackName { blocks: blocks.len(), index: Cid::of(Codec::Raw, &index) };
        let mut pack = car::header(&[name.index]);
        pack.reserve_exact(bytes + car::section_bytes(index.len()) + car::SECTION_OVERHEAD_MAX);
        for block in blocks {
            car::write_section(&mut pack, &block.cid, &block.bytes);
        }
        car::write_section(&mut pack, &name.index, &index);
        Some((name, pack))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIXTURE: &[u8] = include_bytes!("../fixtures/pack-v1.car");

    fn blocks() -> [Block; 3] {
        [b"first".to_vec(), Vec::new(), vec![7; 300]].map(Block::raw)
    }

    fn pack() -> (PackName, Vec<u8>) {
        let mut builder = PackBuilder::default();
        assert!(blocks().into_iter().all(|block| builder.push(block).is_none()));
        builder.finish().unwrap()
    }

    fn entries(name: PackName, pack: &[u8]) -> Option<Vec<PackEntry>> {
        name.read_index(&pack[name.index_range(pack.len())?], pack.len())
    }

    #[test]
    fn version_1_is_a_car_whose_index_and_scan_agree() {
        let (name, pack) = pack();
        assert_eq!(pack, FIXTURE);
        assert_eq!(PackName::parse(&name.to_string()), Some(name));
        let entries = entries(name, FIXTURE).unwrap();
        let block = |it: &PackEntry| Block { cid: it.cid, bytes: pack[it.range.clone()].to_vec() };
        assert_eq!(Vec::from_iter(entries.iter().map(block)), blocks());
        assert_eq!(name.scan(FIXTURE), entries);
        let (roots, start) = car::read_header(FIXTURE).unwrap();
        assert_eq!(roots, [name.index]);
        assert!(car::sections(FIXTURE, start).all(|it| it.unwrap().verify(FIXTURE).is_ok()));
    }

    #[test]
    fn a_name_has_one_form_and_a_bounded_count() {
        for blocks in ["0", "03", "+3", "16385", ""] {
            assert_eq!(PackName::parse(&format!("{blocks}-{}", pack().0.index)), None);
        }
    }

    #[test]
    fn a_full_pack_is_bounded_and_readable() {
        for bytes in [0, 475, PACKED_BLOCK_BYTES_MAX - 1] {
            let (mut builder, block) = (PackBuilder::default(), Block::raw(vec![1; bytes]));
            let (name, pack) = (0..).find_map(|_| builder.push(block.clone())).unwrap();
            assert!(pack.len() <= PACK_BYTES_MAX && entries(name, &pack).is_some());
            assert_eq!(builder.finish(), None);
        }
    }

    #[test]
    fn one_damaged_byte_costs_at_most_one_block() {
        let (name, mut pack) = pack();
        for at in 0..pack.len() {
            pack[at] ^= 0x21;
            assert!(name.scan(&pack).len() >= 2, "byte {at}");
            pack[at] ^= 0x21;
        }
    }

    #[test]
    fn no_mutated_index_panics_or_points_outside_its_pack() {
        let (name, pack) = pack();
        let original = &pack[name.index_range(pack.len()).unwrap()];
        let mut accepted = 0;
        for seed in 0..5000_u32 {
            let random = *Cid::of(Codec::Raw, &seed.to_be_bytes()).digest();
            let mut index = original.to_vec();
            for pair in random[2..].chunks(2).take(1 + usize::from(random[0] % 3)) {
                index[usize::from(pair[0]) % original.len()] = pair[1];
            }
            index.truncate(usize::from(random[1]).max(1) * 4);
            let is_original = index == original;
            assert_eq!(name.read_index(&index, pack.len()).is_some(), is_original, "seed {seed}");
            // Anyone who can write to the target can also name the pack.
            let renamed = PackName { index: Cid::of(Codec::Raw, &index), ..name };
            for entry in renamed.read_index(&index, pack.len()).unwrap_or_default() {
                assert!(pack.get(entry.range).is_some(), "seed {seed}");
                accepted += 1;
            }
        }
        assert!(accepted > 1000, "{accepted}");
    }
}
