//! MP4 and QuickTime files, and the outer boxes of HEIF pictures. Media data is not read.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Header, Node};
use crate::{File, Patches, heif};

/// Bounds the reads for a file of tiny boxes. A day of two-second fragments has fewer.
const BOXES_MAX: usize = 100_000;

/// The handlers of picture, sound and time code tracks. Cameras record positions in others.
const MEDIA_HANDLERS: [&[u8]; 5] = [b"vide", b"soun", b"pict", b"auxv", b"tmcd"];

pub(crate) fn clean(file: &mut File, patches: &mut Patches) -> Result<(), LocationError> {
    let (mut at, mut has_index) = (0, false);
    for _ in 0..BOXES_MAX {
        let bytes = file.read(at, (file.length - at).min(16))?;
        let header = Header::parse(&bytes, at, file.length).ok();
        // Some phones append data that is no box.
        let Some(header) = header.filter(|it| it.body.end <= file.length || &it.kind == b"mdat")
        else {
            patches.blank(at..file.length);
            return if has_index { Ok(()) } else { Err(Damaged) };
        };
        at = header.body.end.min(file.length);
        if header.is_any(&[b"moov", b"meta"]) {
            let body = file.read(header.body.start, at - header.body.start)?;
            let node = Node { header, body: &body };
            if &node.header.kind == b"moov" {
                clean_movie(&node, patches)?;
            } else if heif::is_picture(&node) {
                heif::clean(&node, file, patches)?;
            } else {
                node.header.blank(patches);
                continue;
            }
            has_index = true;
        } else if !header.is_any(&[b"ftyp", b"styp", b"mdat", b"moof", b"mfra", b"sidx"]) {
            header.blank(patches);
        }
    }
    Err(Unsupported)
}

fn clean_movie(movie: &Node, patches: &mut Patches) -> Result<(), LocationError> {
    movie.child(b"mvhd")?;
    movie.keep(&[b"mvhd", b"mvex", b"iods", b"trak"], patches)?;
    let is_fragmented = movie.child(b"mvex").is_ok();
    for track in movie.children(0)?.iter().filter(|it| &it.header.kind == b"trak") {
        let media = track.child(b"mdia")?;
        let handler = media.child(b"hdlr")?.body.get(8..12).ok_or(Damaged)?;
        if MEDIA_HANDLERS.contains(&handler) {
            track.keep(&[b"tkhd", b"edts", b"mdia", b"tref", b"tapt", b"trgr"], patches)?;
            media.keep(&[b"mdhd", b"hdlr", b"minf", b"elng"], patches)?;
        } else if is_fragmented {
            return Err(Unsupported);
        } else {
            blank_samples(&media.child(b"minf")?.child(b"stbl")?, patches)?;
            track.header.blank(patches);
        }
    }
    Ok(())
}

/// Blanks the data of a track, which is stored as chunks of consecutive samples.
fn blank_samples(table: &Node, patches: &mut Patches) -> Result<(), LocationError> {
    let open =
        |kind| Ok::<_, LocationError>(Fields(table.child(kind)?.body.get(4..).ok_or(Damaged)?));
    let wide = || open(b"co64").map(|offsets| (offsets, 8));
    let (mut offsets, width) = open(b"stco").map(|offsets| (offsets, 4)).or_else(|_| wide())?;
    let (mut runs, mut sizes) = (open(b"stsc")?, open(b"stsz")?);
    let (fixed_size, _) = (sizes.number(4)?, sizes.number(4)?);
    runs.number(4)?;
    let mut samples = 0;
    for chunk in 1..=offsets.number(4)? {
        // A run is its first chunk, its samples per chunk, and a description.
        while Fields(runs.0).number(4).is_ok_and(|first| first <= chunk) {
            samples = Fields(&runs.take(12)?[4..]).number(4)?;
        }
        let bytes = match fixed_size {
            0 => (0..samples).map(|_| sizes.number(4)).sum::<Result<u64, _>>()?,
            size => size * samples,
        };
        let start = offsets.number(width)?;
        patches.blank(start..start.saturating_add(bytes));
    }
    Ok(())
}
