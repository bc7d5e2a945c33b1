//! WebM videos, which are trees of EBML elements (RFC 8794). Converters copy a location to a tag.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::Fields;
use crate::{File, Patches};
use std::ops::Range;

const SEGMENT: u64 = 0x1853_8067;
const CLUSTER: u64 = 0x1f43_b675;
const TAGS: u64 = 0x1254_c367;
const ATTACHMENTS: u64 = 0x1941_a469;
const VOID: u8 = 0xec;

/// Bounds the reads. In a live recording, each frame is an element.
const ELEMENTS_MAX: usize = 2_000_000;

pub(crate) fn clean(file: &mut File, patches: &mut Patches) -> Result<(), LocationError> {
    let mut at = 0_u64;
    for _ in 0..ELEMENTS_MAX {
        if at == file.length {
            return Ok(());
        }
        let header = file.read(at, (file.length - at).min(16))?;
        let mut fields = Fields(&header);
        let ((id, _), (size, width)) = (number(&mut fields)?, number(&mut fields)?);
        let (start, unknown) =
            (at + (header.len() - fields.0.len()) as u64, (1_u64 << (7 * width)) - 1);
        let size = Some(size & unknown).filter(|size| *size != unknown);
        at = match (id, size) {
            (SEGMENT, _) | (CLUSTER, None) => start,
            (_, None) => return Err(Unsupported),
            (_, Some(size)) => file.length.min(start + size),
        };
        if matches!(id, TAGS | ATTACHMENTS) {
            empty(start..at, patches);
        }
    }
    Err(Unsupported)
}

/// A number with its length marker, and its width in bytes.
fn number(fields: &mut Fields) -> Result<(u64, usize), LocationError> {
    let first = fields.0.first().filter(|it| **it != 0).ok_or(Damaged)?;
    let width = first.leading_zeros() as usize + 1;
    Ok((fields.number(width)?, width))
}

/// Fills an element with padding. The element itself stays, because the index points to it.
fn empty(body: Range<u64>, patches: &mut Patches) {
    let padding = match body.end - body.start {
        0..2 => Vec::new(),
        bytes @ 2..9 => vec![VOID, 0x80 | (bytes - 2) as u8],
        bytes => [&[VOID][..], &((1_u64 << 56) | (bytes - 9)).to_be_bytes()].concat(),
    };
    patches.write(body, padding);
}
