//! Checksummed frames, of which a folder's local state files consist.

use rhizome_files::Digest;
use std::io::{self, Read};

/// Appends the length of `body`, its SHA-256, and `body`.
pub fn append(bytes: &mut Vec<u8>, body: &[u8]) {
    bytes.extend((body.len() as u64).to_be_bytes());
    bytes.extend(Digest::of(body).0);
    bytes.extend(body);
}

/// Reads as many bytes as the next frame claims to have, or fewer at the end of the file.
pub(crate) fn read(file: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(8 + 32).read_to_end(&mut bytes)?;
    let length = bytes.first_chunk().map_or(0, |length| u64::from_be_bytes(*length));
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The body of the first frame and the bytes after it, unless that frame is damaged or incomplete.
#[must_use]
pub fn split(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (checksum, rest) = rest.split_first_chunk()?;
    let (body, rest) = rest.split_at_checked(usize::try_from(u64::from_be_bytes(*length)).ok()?)?;
    (Digest::of(body) == Digest(*checksum)).then_some((body, rest))
}
