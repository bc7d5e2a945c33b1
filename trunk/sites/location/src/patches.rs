//! The ranges of a file to overwrite.

use exif::experimental::Writer;
use exif::{Field, In, Tag, Value};
use std::io::Cursor;
use std::ops::Range;

/// Changes to a file that keep its length.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Patches(Vec<Patch>);

/// Writes `start` at the beginning of `range`, and zeros in the rest.
#[derive(Clone, Debug, Eq, PartialEq)]
struct Patch {
    range: Range<u64>,
    start: Vec<u8>,
}

impl Patches {
    /// Changes `chunk`, which was read at `offset`.
    pub fn apply(&self, offset: u64, chunk: &mut [u8]) {
        let end = offset + chunk.len() as u64;
        for Patch { range, start } in &self.0 {
            let (from, to) = (range.start.max(offset), range.end.min(end));
            if from < to {
                let target = &mut chunk[(from - offset) as usize..(to - offset) as usize];
                let rest = usize::try_from(from - range.start).ok().and_then(|at| start.get(at..));
                let rest = rest.unwrap_or_default();
                let copied = rest.len().min(target.len());
                target[..copied].copy_from_slice(&rest[..copied]);
                target[copied..].fill(0);
            }
        }
    }

    pub(crate) fn blank(&mut self, range: Range<u64>) {
        self.write(range, Vec::new());
    }

    /// Blanks `range`, and starts it with `start` if that fits.
    pub(crate) fn write(&mut self, range: Range<u64>, mut start: Vec<u8>) {
        if start.len() as u64 > range.end.saturating_sub(range.start) {
            start.clear();
        }
        self.0.push(Patch { range, start });
    }
}

/// `prefix`, and then EXIF data with only the orientation and capture time of `tiff`.
pub(crate) fn reduced_exif(prefix: &[u8], tiff: &[u8]) -> Vec<u8> {
    let mut reader = exif::Reader::new();
    let read = reader.continue_on_error(true).read_raw(tiff.to_vec());
    let old = read.or_else(|error| error.distill_partial_result(drop)).ok();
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
