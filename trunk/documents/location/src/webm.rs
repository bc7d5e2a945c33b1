//! WebM videos, which are trees of EBML elements (RFC 8794, RFC 9559). The blocks of picture and
//! sound tracks stay, with the elements that playing needs. All others become padding.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::Fields;
use crate::patches::Edits;
use crate::source::{File, Source};
use std::collections::BTreeSet;
use std::ops::Range;

const SEGMENT: u64 = 0x1853_8067;
const INFO: u64 = 0x1549_a966;
const TRACKS: u64 = 0x1654_ae6b;
const TRACK: u64 = 0xae;
const TRACK_NUMBER: u64 = 0xd7;
const TRACK_TYPE: u64 = 0x83;
const CLUSTER: u64 = 0x1f43_b675;
const SIMPLE_BLOCK: u64 = 0xa3;
const BLOCK_GROUP: u64 = 0xa0;
const BLOCK: u64 = 0xa1;
const VOID: u8 = 0xec;

/// The file's header, the two indexes, the time scale, duration and date, the names of the writing
/// programs, and a cluster's time, position and predecessor.
const KEPT: [u64; 11] = [
    0x1a45_dfa3,
    0x114d_9b74,
    0x1c53_bb6b,
    0x2a_d7b1,
    0x4489,
    0x4461,
    0x4d80,
    0x5741,
    0xe7,
    0xa7,
    0xab,
];

/// Tags, attachments and chapters. They stay without contents, because the index points to them.
const EMPTIED: [u64; 3] = [0x1254_c367, 0x1941_a469, 0x1043_a770];

/// The longest id and size.
const HEADER_BYTES_MAX: u64 = 12;

/// Bounds the work. Each frame is an element, and two days of video have fewer.
const ELEMENTS_MAX: usize = 20_000_000;

/// Bounds the memory.
const EDITS_MAX: usize = 1_000_000;

pub(crate) async fn clean(
    file: &mut File<'_, impl Source>,
    edits: &mut Edits,
) -> Result<(), LocationError> {
    let (mut at, mut end, mut tracks) = (0, file.length(), BTreeSet::new());
    for _ in 0..ELEMENTS_MAX {
        let header = file.read(at, (end - at).min(HEADER_BYTES_MAX)).await?;
        let mut fields = Fields(&header);
        let (id, size) = match element(&mut fields) {
            Ok(element) => element,
            // A recording can end inside a header.
            Err(_) if end - at < HEADER_BYTES_MAX && !tracks.is_empty() => {
                edits.blank(at..file.length());
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        let start = at + (header.len() - fields.0.len()) as u64;
        let body = start..size.map_or(end, |size| end.min(start + size));
        if matches!(id, SEGMENT | INFO | TRACKS | CLUSTER) {
            (at, end) = (start, if id == SEGMENT { body.end } else { end });
            continue;
        }
        if size.is_none() || edits.count() > EDITS_MAX {
            return Err(Unsupported);
        }
        if EMPTIED.contains(&id) {
            pad(body.clone(), edits);
        } else if !is_kept(id, &body, file, &mut tracks).await? {
            pad(at..body.end, edits);
        }
        at = body.end;
    }
    Err(Unsupported)
}

/// `tracks` collects the numbers of the picture and sound tracks.
async fn is_kept(
    id: u64,
    body: &Range<u64>,
    file: &mut File<'_, impl Source>,
    tracks: &mut BTreeSet<u64>,
) -> Result<bool, LocationError> {
    let bytes = body.end - body.start;
    let is_media = |block: &[u8]| {
        let track = number(&mut Fields(block)).map(|(number, width)| number & mask(width));
        track.is_ok_and(|track| tracks.contains(&track))
    };
    Ok(match id {
        SIMPLE_BLOCK | BLOCK_GROUP if tracks.is_empty() => return Err(Unsupported),
        SIMPLE_BLOCK => is_media(&file.read(body.start, bytes.min(8)).await?),
        BLOCK_GROUP => child(&file.read(body.start, bytes).await?, BLOCK).is_ok_and(is_media),
        TRACK => {
            let entry = file.read(body.start, bytes).await?;
            let value = |id| child(&entry, id).and_then(|it| Fields(it).number(it.len()));
            let is_media = matches!(value(TRACK_TYPE)?, 1 | 2);
            tracks.extend(is_media.then_some(value(TRACK_NUMBER)?));
            is_media
        }
        _ => KEPT.contains(&id),
    })
}

/// The body of the first child with this id.
fn child(parent: &[u8], wanted: u64) -> Result<&[u8], LocationError> {
    let mut fields = Fields(parent);
    loop {
        let (id, size) = element(&mut fields)?;
        let body = fields.take(size.and_then(|it| it.try_into().ok()).ok_or(Damaged)?)?;
        if id == wanted {
            return Ok(body);
        }
    }
}

/// An element's id, and its size unless that is unknown, as in a live recording.
fn element(fields: &mut Fields) -> Result<(u64, Option<u64>), LocationError> {
    let ((id, _), (size, width)) = (number(fields)?, number(fields)?);
    Ok((id, Some(size & mask(width)).filter(|size| *size != mask(width))))
}

/// A number with its length marker, and its width in bytes.
fn number(fields: &mut Fields) -> Result<(u64, usize), LocationError> {
    let first = fields.0.first().filter(|it| **it != 0).ok_or(Damaged)?;
    let width = first.leading_zeros() as usize + 1;
    Ok((fields.number(width)?, width))
}

/// The bits of a number without its length marker.
fn mask(width: usize) -> u64 {
    (1 << (7 * width)) - 1
}

/// Replaces `range` with a padding element.
fn pad(range: Range<u64>, edits: &mut Edits) {
    let padding = match range.end - range.start {
        0..2 => Vec::new(),
        bytes @ 2..9 => vec![VOID, 0x80 | (bytes - 2) as u8],
        bytes => [&[VOID][..], &((1_u64 << 56) | (bytes - 9)).to_be_bytes()].concat(),
    };
    edits.write(range, padding);
}
