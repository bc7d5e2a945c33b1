//! JPEG, PNG, WebP and GIF, which are sequences of segments. Each is read whole.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::patches::{Edits, reduced_exif};
use std::ops::Range;

pub(crate) const EXIF: &[u8] = b"Exif\0\0";

/// The marker of the segment that compressed data follows.
const JPEG_SCAN: u8 = 0xda;

const PNG_KEPT: [&[u8]; 16] = [
    b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"gAMA", b"cHRM", b"sRGB", b"iCCP", b"cICP",
    b"sBIT", b"bKGD", b"pHYs", b"acTL", b"fcTL", b"fdAT",
];

/// A private chunk type, which decoders skip.
const PNG_BLANK: &[u8] = b"blNk";

const WEBP_KEPT: [&[u8]; 7] = [b"VP8 ", b"VP8L", b"VP8X", b"ALPH", b"ANIM", b"ANMF", b"ICCP"];

/// The application extensions for looping and for the colour profile.
const GIF_KEPT: [&[u8]; 3] = [b"\x0bNETSCAPE2.0", b"\x0bANIMEXTS1.0", b"\x0bICCRGBG1012"];

fn span(range: Range<usize>) -> Range<u64> {
    range.start as u64..range.end as u64
}

fn array<const N: usize>(file: &[u8], at: usize) -> Result<[u8; N], LocationError> {
    file.get(at..).and_then(|rest| rest.first_chunk().copied()).ok_or(Damaged)
}

/// The range of `length` bytes from `start`, which must be inside the file.
fn within(file: &[u8], start: usize, length: usize) -> Result<Range<usize>, LocationError> {
    let end = start.checked_add(length).filter(|end| *end <= file.len());
    Ok(start..end.ok_or(Damaged)?)
}

/// Whatever follows the picture is blanked too: phones append videos and further pictures.
pub(crate) fn jpeg(file: &[u8], edits: &mut Edits) -> Result<(), LocationError> {
    let (mut at, mut is_in_scan) = (2, false);
    // Inside compressed data, 0xff is followed only by 0, a restart marker or padding.
    let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 1 | 0xd0..=0xd8 | 0xff);
    loop {
        let found = file[at..].windows(2).position(is_marker);
        let gap = at..found.map_or(file.len(), |skipped| at + skipped);
        // An editor that shortens a segment can leave its old end behind.
        if !is_in_scan && file[gap.clone()].iter().any(|byte| *byte != 0xff) {
            edits.blank(span(gap.clone()));
        }
        let Some(&marker) = file.get(gap.end + 1) else { return Ok(()) };
        at = gap.end + 2;
        if marker == 0xd9 {
            edits.blank(span(at..file.len()));
            return Ok(());
        }
        let length = usize::from(u16::from_be_bytes(array(file, at)?));
        let range = within(file, at + 2, length.checked_sub(2).ok_or(Damaged)?)?;
        let body = &file[range.clone()];
        (at, is_in_scan) = (range.end, marker == JPEG_SCAN);
        match marker {
            0xe0 if body.starts_with(b"JFIF\0") => {}
            0xe2 if body.starts_with(b"ICC_PROFILE\0") => {}
            0xee if body.starts_with(b"Adobe") => {}
            0xe1 if body.starts_with(EXIF) => {
                edits.write(span(range), reduced_exif(EXIF, &body[EXIF.len()..]));
            }
            0xe0..=0xfe => edits.blank(span(range)),
            _ => {}
        }
    }
}

/// The whole segments at the start of a JPEG picture that precede its compressed data.
pub(crate) fn jpeg_header(file: &[u8]) -> &[u8] {
    let mut at = 2;
    while let Ok([0xff, marker @ 0xc0..=0xfe, high, low]) = array(file, at)
        && marker != JPEG_SCAN
        && let Ok(segment) = within(file, at + 2, usize::from(u16::from_be_bytes([high, low])))
    {
        at = segment.end;
    }
    &file[..at.min(file.len())]
}

/// Cleans a JPEG or PNG picture that is stored at `offset` inside another file.
pub(crate) fn inner(picture: &[u8], offset: u64, edits: &mut Edits) -> Result<(), LocationError> {
    let mut own = Edits::default();
    match picture {
        [0xff, 0xd8, 0xff, ..] => jpeg(picture, &mut own),
        [0x89, b'P', b'N', b'G', ..] => png(picture, &mut own),
        _ => Err(Unsupported),
    }?;
    edits.embed(offset, own);
    Ok(())
}

pub(crate) fn png(file: &[u8], edits: &mut Edits) -> Result<(), LocationError> {
    let mut at = 8;
    loop {
        let length = u32::from_be_bytes(array(file, at)?) as usize;
        // The type, the data and their checksum.
        let range = within(file, at + 4, length.saturating_add(8))?;
        let (kind, data) = file[range.clone()].split_at(4);
        at = range.end;
        if kind == b"IEND" {
            edits.blank(span(at..file.len()));
            return Ok(());
        }
        if !PNG_KEPT.contains(&kind) {
            let exif = (kind == b"eXIf").then(|| reduced_exif(kind, &data[..length]));
            let exif = exif.filter(|it| (4..=length + 4).contains(&it.len()));
            let mut chunk = exif.unwrap_or_else(|| PNG_BLANK.to_vec());
            chunk.resize(length + 4, 0);
            chunk.extend(crc32fast::hash(&chunk).to_be_bytes());
            edits.write(span(range), chunk);
        }
    }
}

pub(crate) fn webp(file: &[u8], edits: &mut Edits) -> Result<(), LocationError> {
    let end = within(file, 8, u32::from_le_bytes(array(file, 4)?) as usize)?.end;
    edits.blank(span(end..file.len()));
    let mut at = 12;
    while at < end {
        let kind = array::<4>(file, at)?;
        let range = within(file, at + 8, u32::from_le_bytes(array(file, at + 4)?) as usize)?;
        let data = &file[range.clone()];
        at = range.end.next_multiple_of(2);
        if &kind == b"EXIF" {
            edits.write(span(range), reduced_exif(b"", data.strip_prefix(EXIF).unwrap_or(data)));
        } else if !WEBP_KEPT.contains(&&kind[..]) {
            edits.blank(span(range));
        }
    }
    Ok(())
}

pub(crate) fn gif(file: &[u8], edits: &mut Edits) -> Result<(), LocationError> {
    let palette = |flags: u8| if flags & 0x80 == 0 { 0_usize } else { 6 << (flags & 7) };
    let mut at = 13 + palette(array::<13>(file, 0)?[10]);
    // Some encoders omit the trailer.
    while at != file.len() {
        let start = at;
        at += match array::<1>(file, at)? {
            [0x21] => 2,
            [0x2c] => 11 + palette(array::<10>(file, at)?[9]),
            [0x3b] => break,
            _ => return Err(Damaged),
        };
        while let [length @ 1..=255] = array::<1>(file, at)? {
            at += 1 + usize::from(length);
        }
        at += 1;
        match &file[start..at] {
            [0x2c, ..] | [0x21, 0xf9, ..] => {}
            [0x21, 0xff, body @ ..] if GIF_KEPT.iter().any(|it| body.starts_with(it)) => {}
            _ => edits.write(span(start..at), gif_comment(at - start)),
        }
    }
    edits.blank(span(file.len().min(at + 1)..file.len()));
    Ok(())
}

/// A comment of zeros. XMP is not split into sub-blocks, so its lengths are text and cannot stay.
fn gif_comment(bytes: usize) -> Vec<u8> {
    let mut comment = vec![0x21, 0xfe];
    while let left @ 2.. = bytes - 1 - comment.len() {
        // No sub-block has a single byte.
        let block = if left == 257 { 255 } else { left.min(256) };
        comment.push((block - 1) as u8);
        comment.resize(comment.len() + block - 1, 0);
    }
    comment
}
