//! HEIC and AVIF pictures (ISO/IEC 23008-12), whose metadata is stored as items.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Node};
use crate::patches::{Edits, reduced_exif};
use crate::pictures;
use crate::ranges::MediaData;
use crate::source::{File, Source};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The item types that are pictures without metadata, or are assembled from pictures.
const PICTURE_ITEMS: [&[u8]; 9] =
    [b"hvc1", b"av01", b"avc1", b"vvc1", b"unci", b"grid", b"iden", b"iovl", b"tmap"];

/// The properties that hold text or a vendor's data. Decoders need many others.
const TEXT_PROPERTIES: [&[u8; 4]; 5] = [b"udes", b"altt", b"uuid", b"free", b"skip"];

/// An EXIF item starts with the offset of its TIFF header.
const EXIF_PREFIX: &[u8] = b"\0\0\0\x06Exif\0\0";

/// Larger EXIF items are blanked unread.
const EXIF_BYTES_MAX: u64 = 1 << 20;

/// Bounds the memory for a hostile file. A panorama has some hundred tiles.
const EXTENTS_MAX: usize = 1 << 16;

#[derive(Clone, Copy)]
enum Kind {
    Picture,
    Jpeg,
    Exif,
    OtherMetadata,
}

struct Item {
    kind: Kind,
    extents: Vec<Range<u64>>,
}

/// Whether a `meta` box describes pictures.
pub(crate) fn is_picture(meta: &Node) -> bool {
    let is_handler = |it: &Node| &it.header.kind == b"hdlr" && it.body.get(8..12) == Some(b"pict");
    meta.children(4).is_ok_and(|children| children.iter().any(is_handler))
}

pub(crate) async fn clean(
    meta: &Node<'_>,
    file: &mut File<'_, impl Source>,
    media: &mut MediaData,
    edits: &mut Edits,
) -> Result<(), LocationError> {
    // Items that overlap must not make this read the file many times.
    let mut unread = file.length();
    for Item { kind, extents } in clean_index(meta, media, edits)? {
        let bytes = |range: &Range<u64>| range.end - range.start;
        match (kind, &extents[..]) {
            (Kind::Picture, _) => {
                extents.iter().try_for_each(|range| media.keep(range.start, bytes(range)))?;
            }
            (Kind::Jpeg, [range]) => {
                unread = unread.checked_sub(bytes(range)).ok_or(Damaged)?;
                pictures::inner(&file.read(range.start, bytes(range)).await?, range.start, edits)?;
                media.keep(range.start, bytes(range))?;
            }
            (Kind::Jpeg, _) => return Err(Unsupported),
            (Kind::Exif, [range]) if bytes(range) <= EXIF_BYTES_MAX => {
                unread = unread.checked_sub(bytes(range)).ok_or(Damaged)?;
                let old = file.read(range.start, bytes(range)).await?;
                let mut tiff = Fields(&old);
                let is_whole = tiff.number(4).and_then(|skip| tiff.take(skip as usize)).is_ok();
                let new = reduced_exif(EXIF_PREFIX, if is_whole { tiff.0 } else { &[] });
                edits.write(range.clone(), new);
            }
            (Kind::Exif | Kind::OtherMetadata, _) => {
                extents.iter().for_each(|range| edits.blank(range.clone()));
            }
        }
    }
    Ok(())
}

/// Cleans the `meta` box itself, and returns its items.
fn clean_index(
    meta: &Node,
    media: &mut MediaData,
    edits: &mut Edits,
) -> Result<Vec<Item>, LocationError> {
    let children = meta.children(4)?;
    for child in &children {
        match &child.header.kind {
            b"hdlr" | b"dinf" | b"pitm" | b"iinf" | b"iref" | b"iloc" | b"grpl" => {}
            b"idat" => media.add_area(child.header.body.clone()),
            b"iprp" => {
                child.keep(&[b"ipco", b"ipma"], edits)?;
                let properties = child.child(b"ipco")?.children(0)?;
                let texts = properties.iter().filter(|it| it.header.is_any(&TEXT_PROPERTIES));
                texts.for_each(|text| text.header.blank(edits));
            }
            _ => child.header.blank(edits),
        }
    }
    let find = |kind: &[u8; 4]| children.iter().find(|it| it.header.kind == *kind).ok_or(Damaged);
    let inline = find(b"idat").ok().map(|it| it.header.body.start);
    let descriptions = find(b"iref").and_then(descriptions).unwrap_or_default();
    items(find(b"iloc")?, &kinds(find(b"iinf")?, &descriptions)?, inline)
}

/// The ids of the items that describe others, and so are metadata of whatever type.
fn descriptions(references: &Node) -> Result<BTreeSet<u64>, LocationError> {
    let width = if Fields(references.body).version()? == 0 { 2 } else { 4 };
    let all = references.children(4)?.into_iter().filter(|it| &it.header.kind == b"cdsc");
    all.map(|reference| Fields(reference.body).number(width)).collect()
}

/// The kind of each item, by its id.
fn kinds(list: &Node, descriptions: &BTreeSet<u64>) -> Result<BTreeMap<u64, Kind>, LocationError> {
    let mut kinds = BTreeMap::new();
    for entry in list.children(if Fields(list.body).version()? == 0 { 6 } else { 8 })? {
        let mut fields = Fields(entry.body);
        let id = match fields.version()? {
            2 => fields.number(2)?,
            3 => fields.number(4)?,
            _ => return Err(Unsupported),
        };
        let kind = match &fields.take(6)?[2..] {
            b"jpeg" => Kind::Jpeg,
            b"Exif" => Kind::Exif,
            b"mime" | b"uri " => Kind::OtherMetadata,
            kind if PICTURE_ITEMS.contains(&kind) => Kind::Picture,
            _ if descriptions.contains(&id) => Kind::OtherMetadata,
            _ => return Err(Unsupported),
        };
        kinds.insert(id, kind);
    }
    Ok(kinds)
}

/// Where the items are in the file. `inline` is the offset of the data inside the `meta` box.
fn items(
    locations: &Node,
    kinds: &BTreeMap<u64, Kind>,
    inline: Option<u64>,
) -> Result<Vec<Item>, LocationError> {
    let mut fields = Fields(locations.body);
    let (version, widths) = (fields.version()?, fields.number(2)? as usize);
    let [offset_width, length_width, base_width] = [12, 8, 4].map(|shift| (widths >> shift) & 15);
    let index_width = if version == 0 { 0 } else { widths & 15 };
    let (id_width, mut items, mut total) = (if version < 2 { 2 } else { 4 }, Vec::new(), 0);
    for _ in 0..fields.number(id_width)? {
        let id = fields.number(id_width)?;
        let method = if version == 0 { 0 } else { fields.number(2)? & 15 };
        let (other_file, base) = (fields.number(2)?, fields.number(base_width)?);
        let count = fields.number(2)? as usize;
        let mut list = Fields(fields.take(count * (index_width + offset_width + length_width))?);
        let Some(&kind) = kinds.get(&id).filter(|_| count > 0) else { continue };
        let origin = [Some(0), inline].get(method as usize).copied().flatten();
        total += count;
        let origin =
            origin.filter(|_| other_file == 0 && total <= EXTENTS_MAX).ok_or(Unsupported)?;
        let mut extents: Vec<Range<u64>> = Vec::new();
        for _ in 0..count {
            list.take(index_width)?;
            let (offset, length) = (list.number(offset_width)?, list.number(length_width)?);
            let start = origin.saturating_add(base).saturating_add(offset);
            let end = start.checked_add(length).ok_or(Damaged)?;
            match extents.last_mut() {
                // A length of zero stands for the whole file.
                _ if length == 0 => return Err(Unsupported),
                Some(last) if last.end == start => last.end = end,
                _ => extents.push(start..end),
            }
        }
        items.push(Item { kind, extents });
    }
    Ok(items)
}
