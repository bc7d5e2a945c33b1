//! CARv1 framing for published content. Unlike `rhizome_block::car`, it admits `dag-pb` blocks.

use crate::Cid;
use crate::error::{Error, at_most, malformed};
use crate::node::check_size;
use rhizome_block::car::HEADER_BYTES_MAX;
use serde::{Deserialize, Serialize};

/// A verified block inside a CAR.
pub type Section<'a> = (Cid, &'a [u8]);

#[derive(Deserialize, Serialize)]
struct Header {
    roots: Vec<Cid>,
    version: u64,
}

/// The start of a CAR with these roots.
#[must_use]
pub fn header(roots: &[Cid]) -> Vec<u8> {
    let header = rhizome_block::encode(&Header { roots: roots.to_vec(), version: 1 })
        .expect("links and integers are valid DAG-CBOR");
    prefixed(header.len(), &header)
}

/// The bytes that precede a block of `length` bytes.
#[must_use]
pub fn section_prefix(cid: &Cid, length: usize) -> Vec<u8> {
    prefixed(Cid::BYTES + length, &cid.to_bytes())
}

/// Returns the roots and the blocks of a CAR.
///
/// # Errors
/// If it is truncated or malformed, or a block is oversized or does not match its CID.
pub fn read(mut bytes: &[u8]) -> Result<(Vec<Cid>, Vec<Section<'_>>), Error> {
    let header = take_frame(&mut bytes)?;
    at_most("CAR header size", header.len() as u64, HEADER_BYTES_MAX as u64)?;
    let Ok(Header { roots, version: 1 }) = rhizome_block::decode(header) else {
        return Err(malformed("CAR", "expected a version 1 header"));
    };
    let mut sections = Vec::new();
    while !bytes.is_empty() {
        let frame = take_frame(&mut bytes)?;
        let (cid, content) = frame.split_at(Cid::BYTES.min(frame.len()));
        let cid = Cid::from_bytes(cid)?;
        check_size(content)?;
        if !cid.names(content) {
            return Err(malformed("CAR", "a block does not match its CID"));
        }
        sections.push((cid, content));
    }
    Ok((roots, sections))
}

fn prefixed(length: usize, bytes: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(bytes.len() + 4);
    prost::encode_length_delimiter(length, &mut frame).expect("a vector grows as needed");
    frame.extend_from_slice(bytes);
    frame
}

fn take_frame<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Error> {
    prost::decode_length_delimiter(&mut *bytes)
        .ok()
        .and_then(|length| bytes.split_off(..length))
        .ok_or(malformed("CAR", "it is truncated"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Codec;

    #[test]
    fn a_car_round_trips_and_damage_is_rejected() {
        let cid = Cid::of(Codec::Raw, b"hello");
        let replicated = rhizome_block::Block::raw(b"hello".to_vec()).cid;
        assert_eq!(header(&[cid]), rhizome_block::car::header(&[replicated]));
        let mut car = [header(&[cid]), section_prefix(&cid, 5), b"hello".to_vec()].concat();
        assert_eq!(read(&car), Ok((vec![cid], vec![(cid, &b"hello"[..])])));
        for length in (0..car.len()).filter(|length| *length != header(&[cid]).len()) {
            assert_eq!(read(&car[..length]), Err(malformed("CAR", "it is truncated")));
        }
        *car.last_mut().unwrap() ^= 1;
        assert_eq!(read(&car), Err(malformed("CAR", "a block does not match its CID")));
    }
}
