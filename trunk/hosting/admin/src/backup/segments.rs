//! Reads a journal while another process appends to it or compacts it. The result is a state that
//! a crash could have left, which the store knows how to open.

use super::names;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

/// Every backup reads at least this much of each unchanged file.
const CHUNK_BYTES: u64 = 4 << 10;

/// The files of a journal at one moment. A single listing can miss a marker that is being renamed.
///
/// Returns `NotFound` if they changed, as opening a segment does after a compaction.
pub(super) fn list(folder: &Path) -> io::Result<Vec<String>> {
    let first = names(folder)?;
    if first == names(folder)? { Ok(first) } else { Err(io::ErrorKind::NotFound.into()) }
}

/// The names and sizes of the packs beside a journal.
pub(super) fn packs(folder: &Path) -> io::Result<Vec<(String, u64)>> {
    let packs =
        names(folder)?.into_iter().filter(|name| rhizome_store::pack_number(name).is_some());
    packs.map(|name| folder.join(&name).metadata().map(|file| (name, file.len()))).collect()
}

/// The content that a segment has now, whatever is appended while it is read, and its length
/// without trailing zeros.
///
/// Appends overwrite preallocated zeros, so a plain copy could see zeros followed by newer data,
/// which means corruption. This finds the last non-zero byte first, and pads instead of reading
/// further. The padding keeps a block intact that ends in zeros.
pub(super) fn freeze(mut file: File) -> io::Result<(impl Read, u64)> {
    let length = file.metadata()?.len();
    let (mut end, mut chunk) = (length, Vec::new());
    while end > 0 {
        let start = end.saturating_sub(CHUNK_BYTES);
        chunk.clear();
        file.seek(SeekFrom::Start(start))?;
        (&file).take(end - start).read_to_end(&mut chunk)?;
        end = start;
        if let Some(last) = chunk.iter().rposition(|byte| *byte != 0) {
            end += last as u64 + 1;
            break;
        }
    }
    file.rewind()?;
    Ok((file.take(end).chain(io::repeat(0).take(length - end)), end))
}
