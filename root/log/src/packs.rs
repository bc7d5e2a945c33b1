//! How a pure machine stores blocks outside the journal. See `docs/format/pack.md`.

use crate::{BlockLocation, Spot};
use rhizome_block::Block;

/// Marks the segment number of a [`BlockLocation`] as a pack number.
const PACK_BIT: u32 = 1 << 31;

impl BlockLocation {
    /// A location in a pack. The offset is only a hint, because a rewrite moves blocks within
    /// their pack.
    #[must_use]
    pub const fn in_pack(pack: u32, offset: u64, bytes: u32) -> Self {
        Self { segment: pack | PACK_BIT, offset, bytes }
    }

    /// The number of the pack, or `None` for a location in the journal.
    #[must_use]
    pub const fn pack(&self) -> Option<u32> {
        Spot { segment: self.segment, offset: self.offset }.pack()
    }
}

impl Spot {
    /// The number of the pack, or `None` for a position in the journal.
    #[must_use]
    pub const fn pack(&self) -> Option<u32> {
        // Browsers have no packs; the constant result keeps that code out of their download.
        let is_packed = !cfg!(target_family = "wasm") && self.segment & PACK_BIT != 0;
        if is_packed { Some(self.segment & !PACK_BIT) } else { None }
    }
}

/// Why a pack could not be changed.
pub type PackError = Box<dyn std::error::Error + Send + Sync>;

/// Writes packs, which [`crate::Blocks`] reads. Each change is durable when its method returns,
/// except that a disk may defer an append until the journal's next sync.
///
/// # Errors
///
/// Methods fail if the disk does. The blocks that were stored before stay readable.
pub trait PackWriter {
    /// Stores blocks and returns their locations.
    fn append(&self, blocks: &[&Block]) -> Result<Vec<BlockLocation>, PackError>;

    /// Adds an intact copy of a corrupt or missing block to its pack.
    fn repair(&self, pack: u32, block: &Block) -> Result<(), PackError>;

    /// Makes a journal segment readable as the pack of the same number, and keeps it as that pack
    /// when a compaction drops it.
    fn adopt(&self, segment: u32) -> Result<(), PackError>;
}
