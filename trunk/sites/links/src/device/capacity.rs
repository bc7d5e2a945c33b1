//! Chooses the files that a link leaves out once its source has outgrown it.

use crate::cipher::{CHUNK_BYTES, Object};
use crate::listing::Listed;
use crate::protocol::BLOCKS_MAX;
use std::collections::BTreeSet;

pub(super) const LIMIT: &str = "a link can hold about 65,000 small files, 10,000 photos or 63 GiB";

/// Of [`BLOCKS_MAX`], this many are left for the listing.
const LISTING_BLOCKS: u64 = 64;

/// One chunk of the listing is left for its title and other fields.
const ENTRY_BYTES_MAX: u64 = (LISTING_BLOCKS - 1) * CHUNK_BYTES as u64;

/// The positions of the files that do not fit: the largest, and of equal ones the last. The choice
/// depends only on the files, so all of the owner's pods publish the same listing.
pub(super) fn excess(files: &[Listed]) -> BTreeSet<usize> {
    let blocks_of =
        |file: &Listed| file.objects().map(Object::block_count).fold(0, u64::saturating_add);
    let mut by_size = Vec::from_iter(files.iter().map(blocks_of).zip(0..));
    by_size.sort_unstable();
    let (mut blocks, mut entry_bytes) = (LISTING_BLOCKS, 0);
    let fits = |&(count, at): &(u64, usize)| {
        let entry = serde_json::to_vec(&files[at]).expect("a listed file has a JSON form");
        blocks = blocks.saturating_add(count);
        entry_bytes += entry.len() as u64 + 1;
        blocks <= BLOCKS_MAX && entry_bytes <= ENTRY_BYTES_MAX
    };
    by_size.into_iter().skip_while(fits).map(|(_, at)| at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cipher::Key;

    const FREE: u64 = BLOCKS_MAX - LISTING_BLOCKS;

    fn file(blocks: u64) -> Listed {
        let object = Object { key: Key([1; 32]), bytes: blocks * CHUNK_BYTES as u64 };
        Listed::new("a".to_owned(), object)
    }

    #[test]
    fn the_largest_files_are_left_out() {
        assert_eq!(excess(&[FREE - 1, 0, 1].map(file)), BTreeSet::new());
        assert_eq!(excess(&[FREE, 0, 1].map(file)), [0].into());
        assert_eq!(excess(&[FREE / 2, 1, FREE / 2, 1 << 40].map(file)), [2, 3].into());
        assert_eq!(excess(&[Listed { preview: Some(file(1).object), ..file(FREE) }]), [0].into());
    }

    #[test]
    fn the_listing_is_limited_too() {
        let long = Listed { caption: Some("a".repeat(CHUNK_BYTES)), ..file(0) };
        assert_eq!(excess(&vec![long; 64]), [62, 63].into());
    }
}
