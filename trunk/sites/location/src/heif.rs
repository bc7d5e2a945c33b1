//! HEIC and AVIF pictures (ISO/IEC 23008-12), whose metadata is stored as items.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Node};
use crate::patches::reduced_exif;
use crate::{File, Patches};
use std::collections::BTreeMap;
use std::ops::Range;

/// The item types that are pictures, or are assembled from pictures.
const PICTURE_ITEMS: [&[u8]; 7] = [b"hvc1", b"av01", b"avc1", b"grid", b"iden", b"iovl", b"tmap"];

/// An EXIF item starts with the offset of its TIFF header.
const EXIF_PREFIX: &[u8] = b"\0\0\0\x06Exif\0\0";

/// Larger EXIF items are blanked unread.
const EXIF_BYTES_MAX: u64 = 1 << 20;

/// Bounds the work for a hostile file. A photo has two to four items of metadata.
const EXTENTS_MAX: u64 = 256;

/// Whether a `meta` box describes pictures.
pub(crate) fn is_picture(meta: &Node) -> bool {
    let is_handler = |it: &Node| &it.header.kind == b"hdlr" && it.body.get(8..12) == Some(b"pict");
    meta.children(4).is_ok_and(|children| children.iter().any(is_handler))
}

pub(crate) fn clean(
    meta: &Node,
    file: &mut File,
    patches: &mut Patches,
) -> Result<(), LocationError> {
    let children = meta.children(4)?;
    let find = |kind: &[u8; 4]| children.iter().find(|it| it.header.kind == *kind).ok_or(Damaged);
    let kept = [b"hdlr", b"dinf", b"pitm", b"iinf", b"iref", b"iprp", b"idat", b"iloc", b"grpl"];
    children.iter().filter(|it| !it.header.is_any(&kept)).for_each(|it| it.header.blank(patches));
    let items = metadata_items(find(b"iinf")?)?;
    let inline = find(b"idat").ok().map(|it| it.header.body.start);
    for (item, range) in extents(find(b"iloc")?, &items, inline)? {
        let bytes = range.end - range.start;
        if items[&item] == b"Exif" && bytes <= EXIF_BYTES_MAX {
            let old = file.read(range.start, bytes)?;
            let mut tiff = Fields(&old);
            let is_whole = tiff.number(4).and_then(|skip| tiff.take(skip as usize)).is_ok();
            patches.write(range, reduced_exif(EXIF_PREFIX, if is_whole { tiff.0 } else { &[] }));
        } else {
            patches.blank(range);
        }
    }
    Ok(())
}

/// The type of each item that is no picture, by its id.
fn metadata_items<'a>(list: &Node<'a>) -> Result<BTreeMap<u64, &'a [u8]>, LocationError> {
    let mut items = BTreeMap::new();
    for entry in list.children(if Fields(list.body).version()? == 0 { 6 } else { 8 })? {
        let mut fields = Fields(entry.body);
        let id = match fields.version()? {
            2 => fields.number(2)?,
            3 => fields.number(4)?,
            _ => return Err(Unsupported),
        };
        match &fields.take(6)?[2..] {
            kind @ (b"Exif" | b"mime" | b"uri ") => drop(items.insert(id, kind)),
            kind if PICTURE_ITEMS.contains(&kind) => {}
            _ => return Err(Unsupported),
        }
    }
    Ok(items)
}

/// Where `items` are in the file. `inline` is the offset of the data inside the `meta` box.
fn extents(
    locations: &Node,
    items: &BTreeMap<u64, &[u8]>,
    inline: Option<u64>,
) -> Result<Vec<(u64, Range<u64>)>, LocationError> {
    let mut fields = Fields(locations.body);
    let (version, widths) = (fields.version()?, fields.number(2)? as usize);
    let [offset_width, length_width, base_width] = [12, 8, 4].map(|shift| (widths >> shift) & 15);
    let index_width = if version == 0 { 0 } else { widths & 15 };
    let (id_width, mut found) = (if version < 2 { 2 } else { 4 }, Vec::new());
    for _ in 0..fields.number(id_width)? {
        let id = fields.number(id_width)?;
        let method = if version == 0 { 0 } else { fields.number(2)? & 15 };
        let (_, base, count) = (fields.number(2)?, fields.number(base_width)?, fields.number(2)?);
        let width = index_width + offset_width + length_width;
        let mut list = Fields(fields.take(count as usize * width)?);
        if !items.contains_key(&id) {
            continue;
        }
        let origin =
            [Some(0), inline].get(method as usize).copied().flatten().ok_or(Unsupported)?;
        for _ in 0..count {
            list.take(index_width)?;
            let (offset, length) = (list.number(offset_width)?, list.number(length_width)?);
            // A length of zero stands for the whole file.
            if length == 0 || found.len() as u64 == EXTENTS_MAX {
                return Err(Unsupported);
            }
            let start = origin.saturating_add(base).saturating_add(offset);
            found.push((id, start..start.saturating_add(length)));
        }
    }
    Ok(found)
}
