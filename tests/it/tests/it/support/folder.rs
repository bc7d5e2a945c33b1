//! Folders of pods that stand still: copying, comparing, finding what is in them.

use super::Node;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Every file below `dir`, by its path from there. What a running pod leaves in `run` is left out.
pub fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    let mut todo = vec![dir.to_owned()];
    while let Some(folder) = todo.pop() {
        for entry in fs::read_dir(&folder).unwrap().flatten() {
            let path = entry.path();
            if entry.file_type().unwrap().is_dir() {
                if path != dir.join("run") {
                    todo.push(path);
                }
            } else if entry.file_type().unwrap().is_file() {
                let bytes = fs::read(&path).unwrap();
                found.insert(path.strip_prefix(dir).unwrap().to_owned(), bytes);
            }
        }
    }
    found
}

/// Like [`files`], for plaintext searches: each value log file is followed by its decompressed
/// frames.
pub fn searchable(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = files(dir);
    for (path, bytes) in &mut found {
        if path.extension().is_some_and(|extension| extension == "values") {
            let mut rest = &bytes[..];
            let frames: Vec<_> = std::iter::from_fn(|| next_frame(&mut rest)).collect();
            bytes.extend(frames.concat());
        }
    }
    found
}

fn next_frame(records: &mut &[u8]) -> Option<Vec<u8>> {
    assert_eq!(records.split_off_first()?, &0, "a frame has an empty key");
    let length = leb128::read::unsigned(records).ok()? as usize;
    let (block, _checksum) = (records.split_off(..length)?, records.split_off(..4)?);
    Some(lz4_flex::block::decompress_size_prepended(block).unwrap())
}

/// What stands below `dir` while its pod runs, without what is read: the number of each file on its
/// disk, which is another one for one that was replaced, its length, and when it was written: what
/// is appended among preallocated zeros changes nothing else. The index is left out.
pub fn outline(dir: &Path) -> BTreeMap<PathBuf, (u64, u64, i64)> {
    let mut found = BTreeMap::new();
    let mut todo = vec![dir.to_owned()];
    while let Some(folder) = todo.pop() {
        // Whatever is looked at may go away meanwhile.
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if name == "index" || name == "run" {
                continue;
            }
            let Ok(about) = entry.metadata() else { continue };
            if about.is_dir() {
                todo.push(entry.path());
            }
            let (length, written) =
                if about.is_dir() { (0, 0) } else { (about.len(), about.mtime_nsec()) };
            found.insert(entry.path(), (about.ino(), length, written));
        }
    }
    found
}

/// Writes `files` below `dir`.
pub fn lay_out(dir: &Path, files: &BTreeMap<PathBuf, Vec<u8>>) {
    for (path, bytes) in files {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
}

/// The store folder of the only identity of a pod.
pub fn store(dir: &Path) -> PathBuf {
    let mut identities = fs::read_dir(dir.join("identities")).unwrap().flatten();
    let one = identities.next().unwrap().path().join("store");
    assert!(identities.next().is_none(), "there are several identities in {}", dir.display());
    one
}

/// Where the header and each section of a segment end, as far as it is whole.
pub fn ends_of_sections(segment: &[u8]) -> Vec<usize> {
    let mut ends = Vec::new();
    let mut at = 0;
    // Each begins with its length, seven bits a byte.
    while let Some(bytes) = segment[at..].iter().position(|byte| byte & 0x80 == 0) {
        let digits = segment[at..=at + bytes].iter().rev();
        let length = digits.fold(0, |length, byte| (length << 7) | usize::from(byte & 0x7f));
        at += bytes + 1 + length;
        if at > segment.len() {
            break;
        }
        ends.push(at);
    }
    ends
}

/// The segment that a stopped pod writes to.
pub fn segment(node: &Node) -> PathBuf {
    let [one] = store_files(node, "car").try_into().expect("the pod has one segment");
    one
}

/// The segments (`car`) or the packs (`pack`) of a pod, in order.
pub fn store_files(node: &Node, extension: &str) -> Vec<PathBuf> {
    let all = fs::read_dir(store(&node.dir).join("segments")).unwrap().flatten();
    let mut paths = Vec::from_iter(all.map(|file| file.path()));
    paths.retain(|path| path.extension().is_some_and(|it| it == extension));
    paths.sort();
    paths
}

/// Flips a bit in the largest packed block of a pod.
pub fn corrupt_largest_block(node: &Node) {
    corrupt_largest_block_in(store_files(node, "pack"));
}

/// Flips a bit in the largest block of `packs`. Of a repaired block, it picks the new copy.
pub fn corrupt_largest_block_in(packs: impl IntoIterator<Item = PathBuf>) {
    let sections = packs.into_iter().flat_map(|path| {
        let ends = ends_of_sections(&fs::read(&path).unwrap());
        Vec::from_iter(ends.windows(2).map(|pair| (pair[1] - pair[0], pair[1], path.clone())))
    });
    let (_, end, path) = sections.max().expect("the pod has a packed block");
    let mut bytes = fs::read(&path).unwrap();
    bytes[end - 10] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// Flips a bit in every frame of a stopped pod's value log that contains `needle`.
pub fn corrupt_index_value(node: &Node, needle: &[u8]) {
    let (folder, mut flipped) = (store(&node.dir).join("index/values"), 0);
    for (name, intact) in files(&folder) {
        let (mut bytes, mut rest) = (intact.clone(), &intact[..]);
        while !rest.is_empty() {
            if contains(&next_frame(&mut rest).unwrap(), needle) {
                bytes[intact.len() - rest.len() - 10] ^= 1;
                flipped += 1;
            }
        }
        fs::write(folder.join(name), bytes).unwrap();
    }
    assert!(flipped > 0, "the value log contains the needle");
}

/// Whether `needle` is in `hay`.
pub fn contains(hay: &[u8], needle: &[u8]) -> bool {
    hay.windows(needle.len()).any(|window| window == needle)
}

/// Makes the folder of a pod that stands still what it was, as an image of the disk would: the
/// folders stay the same ones, so the pod cannot tell.
pub fn put_back(node: &Node, copy: &BTreeMap<PathBuf, Vec<u8>>) {
    files(&node.dir).keys().for_each(|path| std::fs::remove_file(node.dir.join(path)).unwrap());
    lay_out(&node.dir, copy);
}
