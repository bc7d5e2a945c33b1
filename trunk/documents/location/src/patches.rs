//! The ranges of a file to overwrite.

use crate::ranges::merged;
use exif::experimental::Writer;
use exif::{Context, Field, In, Tag, Value};
use std::io::Cursor;
use std::ops::Range;

/// Changes to a file that keep its length.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Patches {
    /// The ranges to fill with zeros, sorted and disjoint.
    blanks: Vec<Range<u64>>,
    /// The bytes to write over those zeros, by their offsets, sorted and disjoint.
    writes: Vec<(u64, Vec<u8>)>,
}

impl Patches {
    /// Changes `chunk`, which was read at `offset`. It visits only the patches in the chunk.
    pub fn apply(&self, offset: u64, chunk: &mut [u8]) {
        let end = offset + chunk.len() as u64;
        let place = |at: u64| (at.clamp(offset, end) - offset) as usize;
        let first = self.blanks.partition_point(|range| range.end <= offset);
        for range in self.blanks[first..].iter().take_while(|range| range.start < end) {
            chunk[place(range.start)..place(range.end)].fill(0);
        }
        let first = self.writes.partition_point(|(at, bytes)| at + bytes.len() as u64 <= offset);
        for (at, bytes) in self.writes[first..].iter().take_while(|(at, _)| *at < end) {
            let target = &mut chunk[place(*at)..place(at + bytes.len() as u64)];
            target.copy_from_slice(&bytes[offset.saturating_sub(*at) as usize..][..target.len()]);
        }
    }
}

/// Patches that are being collected, in any order.
#[derive(Default)]
pub(crate) struct Edits {
    blanks: Vec<Range<u64>>,
    writes: Vec<(u64, Vec<u8>)>,
}

impl Edits {
    pub(crate) fn blank(&mut self, range: Range<u64>) {
        self.write(range, Vec::new());
    }

    /// Blanks `range`, and starts it with `start` if that fits.
    pub(crate) fn write(&mut self, range: Range<u64>, start: Vec<u8>) {
        if range.is_empty() {
            return;
        }
        if (1..=range.end - range.start).contains(&(start.len() as u64)) {
            self.writes.push((range.start, start));
        }
        self.blanks.push(range);
    }

    /// Fills a part of a text with spaces. `text` starts at `offset` in the file.
    pub(crate) fn erase(&mut self, offset: u64, text: Range<usize>) {
        self.write(offset + text.start as u64..offset + text.end as u64, vec![b' '; text.len()]);
    }

    /// Adds the edits of a file that is embedded at `offset`.
    pub(crate) fn embed(&mut self, offset: u64, inner: Self) {
        self.blanks.extend(inner.blanks.iter().map(|it| offset + it.start..offset + it.end));
        self.writes.extend(inner.writes.into_iter().map(|(at, bytes)| (offset + at, bytes)));
    }

    pub(crate) fn count(&self) -> usize {
        self.blanks.len()
    }

    /// Of writes that overlap, the first stays, and the others only blank.
    pub(crate) fn finish(self) -> Patches {
        let (mut writes, mut end) = (self.writes, 0);
        writes.sort_by_key(|(at, _)| *at);
        writes.retain(|(at, bytes)| {
            let is_free = *at >= end;
            if is_free {
                end = at + bytes.len() as u64;
            }
            is_free
        });
        Patches { blanks: merged(self.blanks), writes }
    }
}

fn read_exif(tiff: &[u8]) -> Option<exif::Exif> {
    let mut reader = exif::Reader::new();
    let read = reader.continue_on_error(true).read_raw(tiff.to_vec());
    read.or_else(|error| error.distill_partial_result(drop)).ok()
}

/// Whether EXIF data has GPS fields. Cameras without a position write only the version.
pub(crate) fn has_gps(tiff: &[u8]) -> bool {
    let is_gps = |field: &Field| field.tag.0 == Context::Gps && field.tag != Tag::GPSVersionID;
    read_exif(tiff).is_some_and(|exif| exif.fields().any(is_gps))
}

/// `prefix`, and then EXIF data with only the orientation and capture time of `tiff`.
pub(crate) fn reduced_exif(prefix: &[u8], tiff: &[u8]) -> Vec<u8> {
    let old = read_exif(tiff);
    let find = |tag| old.as_ref()?.get_field(tag, In::PRIMARY);
    let orientation = find(Tag::Orientation).and_then(|field| field.value.get_uint(0));
    let value = Value::Short(vec![orientation.filter(|it| *it <= 8).unwrap_or(1) as u16]);
    let orientation = Field { tag: Tag::Orientation, ifd_num: In::PRIMARY, value };
    let is_time = |field: &&Field| match &field.value {
        Value::Ascii(texts) => matches!(&texts[..], [text] if text.len() < 20),
        _ => false,
    };
    let times = [Tag::DateTimeOriginal, Tag::OffsetTimeOriginal].map(find);
    let (mut writer, mut new) = (Writer::new(), Cursor::new(Vec::new()));
    writer.push_field(&orientation);
    times.into_iter().flatten().filter(is_time).for_each(|field| writer.push_field(field));
    match writer.write(&mut new, false) {
        Ok(()) => [prefix, new.get_ref()].concat(),
        Err(_) => Vec::new(),
    }
}
