//! Finds, corrupts and removes single blocks of a folder pin, whether they are loose or packed.

use super::folder::files;
use rhizome_block::{Block, Cid};
use rhizome_pin::{PackBuilder, PackName};
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// One copy of a block.
pub struct Stored {
    pub block: Block,
    pub path: PathBuf,
    range: Range<usize>,
}

pub fn pack_name(path: &Path) -> Option<PackName> {
    PackName::parse(path.file_name()?.to_str()?)
}

/// Every copy of every block, largest first. The indexes of packs must be intact.
pub fn stored(disk: impl AsRef<Path>) -> Vec<Stored> {
    let mut all = Vec::new();
    for (path, bytes) in files(disk.as_ref()) {
        let path = disk.as_ref().join(path);
        let mut add = |cid, range: Range<usize>| {
            let block = Block { cid, bytes: bytes[range.clone()].to_vec() };
            all.push(Stored { block, path: path.clone(), range });
        };
        if let Some(name) = pack_name(&path) {
            let index = &bytes[name.index_range(bytes.len()).unwrap()];
            for entry in name.read_index(index, bytes.len()).unwrap() {
                add(entry.cid, entry.range);
            }
        } else if let Ok(cid) = path.file_name().unwrap().to_str().unwrap().parse() {
            add(cid, 0..bytes.len());
        }
    }
    all.sort_by_key(|it| std::cmp::Reverse(it.range.len()));
    all
}

/// Flips a bit in the middle of a block.
pub fn corrupt(Stored { path, range, .. }: &Stored) {
    let mut bytes = fs::read(path).unwrap();
    bytes[range.start.midpoint(range.end)] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// Removes a block, and no other: its pack is written again without it.
pub fn remove(disk: impl AsRef<Path>, cid: Cid) {
    let all = stored(disk);
    let path = all.iter().find(|it| it.block.cid == cid).unwrap().path.clone();
    fs::remove_file(&path).unwrap();
    let mut builder = PackBuilder::default();
    for other in all.into_iter().filter(|it| it.path == path && it.block.cid != cid) {
        assert_eq!(builder.push(other.block), None, "the pack is not full");
    }
    if let Some((name, pack)) = builder.finish() {
        fs::write(path.with_file_name(name.to_string()), pack).unwrap();
    }
}
