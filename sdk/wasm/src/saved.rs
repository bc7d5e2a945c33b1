//! The index, saved beside the log: with it, opening reads only what was written since.
//!
//! It can always be built anew. So nothing that is wrong with it is an error: bytes that changed,
//! another release that wrote it, a log that is not the one it was made of.

use crate::index::{IndexSnapshot, SavedIndex, put_part, take_part};
use crate::opening::SEGMENT_BYTES_MAX;
use rhizome_log::Index;
use rhizome_replica::space;
use rhizome_store::{Disk, Mark};

/// How much the log grows before the index is saved again: by so many bytes, and by such a part of
/// itself. While much is written, and once the host rests.
const GROWTH: (u64, u64) = (256 << 10, 2);
const GROWTH_RESTING: (u64, u64) = (64 << 10, 64);

/// The same for an index in a file, of which a save writes only the changed pages.
const GROWTH_PAGED: (u64, u64) = (256 << 10, 8);
const GROWTH_PAGED_RESTING: (u64, u64) = (64 << 10, u64::MAX);

/// What was saved last.
#[derive(Clone, Copy, Debug, Default)]
pub struct Saving {
    /// Where the log ended.
    pub end: Mark,
    /// Whether the index gained rows that the log does not hold, such as field indexes.
    pub lacks_fields: bool,
}

impl Saving {
    /// After opening with what was saved; an index that does not fit is empty by now.
    pub fn since(index: &SavedIndex) -> Self {
        Self { end: mark(index).unwrap_or_default(), lacks_fields: index.is_converted }
    }

    /// Whether opening would have much to read beside it. While much is written, all that is ever
    /// saved is a small multiple of the index.
    pub fn is_due(&self, index: &SavedIndex, end: Mark, rests: bool) -> bool {
        let full = |mark: Mark| u64::from(mark.segment.saturating_sub(1));
        let at = |mark: Mark| full(mark) * SEGMENT_BYTES_MAX + mark.offset;
        let (least, part) = match (index.is_paged(), rests) {
            (false, false) => GROWTH,
            (false, true) => GROWTH_RESTING,
            (true, false) => GROWTH_PAGED,
            (true, true) => GROWTH_PAGED_RESTING,
        };
        let grown = at(end).saturating_sub(at(self.end));
        end.generation != self.end.generation
            || grown >= least.max(at(self.end) / part)
            || (rests && self.lacks_fields)
    }
}

/// Another release may keep other rows; the number counts their versions within one.
const RELEASE: &[u8] = concat!("saved index 4 of ", env!("CARGO_PKG_VERSION")).as_bytes();

/// Its pages, behind what tells the log that they were made of from any other. The host seals them.
pub fn pack(index: &SavedIndex, disk: &dyn Disk) -> Option<IndexSnapshot> {
    let mut header = Vec::new();
    put_part(&mut header, RELEASE);
    put_part(&mut header, &trace(index, disk)?);
    index.snapshot(header).ok()
}

/// Reads what [`pack`] made into `empty`, if it fits the log on the disk, of which it reads the
/// end alone. Where the log has lost that end, an empty index says so.
pub fn open(
    empty: SavedIndex,
    mut chunks: impl Iterator<Item = Vec<u8>>,
    disk: &dyn Disk,
) -> Option<SavedIndex> {
    let first = chunks.next()?;
    let mut packed = first.as_slice();
    take_part(&mut packed).filter(|release| *release == RELEASE)?;
    let made_of = take_part(&mut packed)?;
    let index = empty.read(packed, chunks)?;
    let end = mark(&index)?;
    if end.offset > 0 && !end.is_reached(disk).ok()? {
        let mut empty = index.empty();
        empty.knew_more = true;
        return Some(empty);
    }
    (trace(&index, disk)? == made_of).then_some(index)
}

/// The end of the log that an index was made of.
fn trace(index: &SavedIndex, disk: &dyn Disk) -> Option<Vec<u8>> {
    mark(index)?.or_previous_end(disk).ok()?.trace(disk).ok()?
}

fn mark(index: &SavedIndex) -> Option<Mark> {
    Mark::from_bytes(&index.get(&[space::MARK]).ok()??)
}
