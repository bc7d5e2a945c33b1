//! The packs of a pin: their index, and the scan that replaces a damaged one.
//!
//! Fixed up: the pack is named after the bytes that its last section has.

use rhizome_block::{Cid, Codec, car};
use rhizome_pin::PackName;

/// The number of intact blocks, and one more if the index is valid.
pub fn run(bytes: &[u8]) -> u32 {
    let start = car::read_header(bytes).map_or(0, |(_, start)| start);
    let sections: Vec<_> = car::sections(bytes, start).flatten().collect();
    let index = sections.last().map_or(bytes, |last| last.data(bytes));
    let name = format!("{}-{}", (index.len() / 40).max(1), Cid::of(Codec::Raw, index));
    let Some(name) = PackName::parse(&name) else { return 0 };
    let scanned = name.scan(bytes);
    assert!(scanned.iter().all(|it| it.cid.names(&bytes[it.range.clone()])), "a scan verifies");
    let indexed =
        name.index_range(bytes.len()).and_then(|range| name.read_index(&bytes[range], bytes.len()));
    for entry in indexed.iter().flatten() {
        assert!(bytes.get(entry.range.clone()).is_some(), "an index points into its pack");
    }
    scanned.len() as u32 + u32::from(indexed.is_some())
}
