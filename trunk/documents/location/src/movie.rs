//! MP4 and QuickTime files, and the outer boxes of HEIF pictures. Media data is not read: the
//! indexes tell which of it stays. An iPhone leaves an earlier index, with its position, in there.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Header, Node};
use crate::fragments::Fragments;
use crate::patches::Edits;
use crate::ranges::MediaData;
use crate::source::{File, Source};
use crate::{heif, samples, tags};
use std::collections::BTreeSet;

/// Bounds the reads for a file of tiny boxes. A day of two-second fragments has fewer.
const BOXES_MAX: usize = 100_000;

/// The handlers of picture, sound and time code tracks. Cameras record positions in others.
const MEDIA_HANDLERS: [&[u8]; 5] = [b"vide", b"soun", b"pict", b"auxv", b"tmcd"];

/// The boxes of a sample table that decoding and seeking need.
const TABLES: [&[u8; 4]; 18] = [
    b"stsd", b"stts", b"ctts", b"cslg", b"stss", b"stps", b"sdtp", b"stsc", b"stsz", b"stz2",
    b"stco", b"co64", b"sgpd", b"sbgp", b"csgp", b"subs", b"padb", b"stsh",
];

/// Whether a file starts with a box. QuickTime files from before 2004 have no `ftyp`.
pub(crate) fn is_movie(start: &[u8]) -> bool {
    let is_first = |it: Header| it.is_any(&[b"ftyp", b"moov", b"mdat", b"wide", b"pnot"]);
    start.first() == Some(&0) && Header::parse(start, 0, u64::MAX).is_ok_and(is_first)
}

/// With `is_audio`, the titles, cover and chapters stay.
pub(crate) async fn clean(
    file: &mut File<'_, impl Source>,
    is_audio: bool,
    edits: &mut Edits,
) -> Result<(), LocationError> {
    let (mut at, length) = (0, file.length());
    let (mut media, mut fragments, mut has_pictures) = (MediaData::default(), None, false);
    for _ in 0..BOXES_MAX {
        let header = Header::parse(&file.read_up_to(at, 16).await?, at, length).ok();
        // Some phones append data that is no box.
        let Some(header) = header.filter(|it| it.body.end <= length || &it.kind == b"mdat") else {
            edits.blank(at..length);
            let has_index = fragments.is_some() || has_pictures;
            return if has_index { media.blank_rest(length, edits) } else { Err(Damaged) };
        };
        at = header.body.end.min(length);
        let body = match header.is_any(&[b"moov", b"meta", b"moof", b"mfra"]) {
            true => file.read(header.body.start, at - header.body.start).await?,
            false => Vec::new(),
        };
        let node = Node { header, body: &body };
        // Players use the first index of each kind.
        match &node.header.kind {
            b"ftyp" | b"styp" | b"sidx" => {}
            b"mdat" => media.add_area(node.header.body.start..at),
            b"moov" if fragments.is_none() => {
                let kept = clean_movie(&node, is_audio, &mut media, edits)?;
                fragments = Some(Fragments::of(&node, kept, edits)?);
            }
            b"moof" => fragments.as_ref().ok_or(Damaged)?.clean(&node, &mut media, edits)?,
            b"mfra" => node.keep(&[b"tfra", b"mfro"], edits)?,
            b"meta" if !has_pictures && heif::is_picture(&node) => {
                heif::clean(&node, file, &mut media, edits).await?;
                has_pictures = true;
            }
            _ => node.header.blank(edits),
        }
    }
    Err(Unsupported)
}

/// Returns the ids of the tracks that stay.
fn clean_movie(
    movie: &Node,
    is_audio: bool,
    media: &mut MediaData,
    edits: &mut Edits,
) -> Result<BTreeSet<u64>, LocationError> {
    movie.child(b"mvhd")?;
    let (children, mut kept) = (movie.children(0)?, BTreeSet::new());
    let chapters = if is_audio { chapter_tracks(&children) } else { BTreeSet::new() };
    for child in &children {
        match &child.header.kind {
            b"mvhd" | b"mvex" | b"iods" => {}
            b"udta" if is_audio => tags::clean(child, edits),
            b"trak" => {
                let (id, handler) = (track_id(child)?, handler(child)?);
                if MEDIA_HANDLERS.contains(&handler) || handler == b"text" && chapters.contains(&id)
                {
                    samples::keep(&clean_track(child, edits)?, handler == b"soun", media)?;
                    kept.insert(id);
                } else {
                    child.header.blank(edits);
                }
            }
            _ => child.header.blank(edits),
        }
    }
    Ok(kept)
}

/// Returns the track's sample table.
fn clean_track<'a>(track: &Node<'a>, edits: &mut Edits) -> Result<Node<'a>, LocationError> {
    let media = track.child(b"mdia")?;
    let information = media.child(b"minf")?;
    let table = information.child(b"stbl")?;
    // The offsets of a reference movie are those of other files.
    let references = information.child(b"dinf").and_then(|it| it.child(b"dref")?.children(8));
    let is_external = |it: &Node| it.body.get(3).is_some_and(|flags| flags & 1 == 0);
    if references.is_ok_and(|all| all.iter().any(is_external)) || is_encrypted(&table) {
        return Err(Unsupported);
    }
    track.keep(&[b"tkhd", b"edts", b"mdia", b"tref", b"tapt", b"trgr"], edits)?;
    media.keep(&[b"mdhd", b"hdlr", b"minf", b"elng"], edits)?;
    information.keep(&[b"vmhd", b"smhd", b"gmhd", b"nmhd", b"hdlr", b"dinf", b"stbl"], edits)?;
    table.keep(&TABLES, edits)?;
    Ok(table)
}

/// Whether samples come with initialization vectors, which can be anywhere in the file.
pub(crate) fn is_encrypted(table: &Node) -> bool {
    table.child(b"saio").is_ok() || table.child(b"senc").is_ok()
}

fn track_id(track: &Node) -> Result<u64, LocationError> {
    let mut fields = Fields(track.child(b"tkhd")?.body);
    let times = if fields.version()? == 0 { 8 } else { 16 };
    fields.take(times)?;
    fields.number(4)
}

fn handler<'a>(track: &Node<'a>) -> Result<&'a [u8], LocationError> {
    track.child(b"mdia")?.child(b"hdlr")?.body.get(8..12).ok_or(Damaged)
}

/// The ids of the tracks that others name as their lists of chapters.
fn chapter_tracks(tracks: &[Node]) -> BTreeSet<u64> {
    let lists = tracks.iter().filter_map(|track| track.child(b"tref").ok()?.child(b"chap").ok());
    let ids = lists.flat_map(|list| list.body.as_chunks().0);
    ids.map(|id| u64::from(u32::from_be_bytes(*id))).collect()
}
