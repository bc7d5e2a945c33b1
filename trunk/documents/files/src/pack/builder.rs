//! Lays results out in parts, so that a screen of thumbnails needs few and small blocks.

use super::{Entry, Pack, PackKind, Slice};
use crate::BlobRef;
use std::collections::BTreeMap;

/// The size at which a part of thumbnails, of previews and of text ends, unless it is empty. A
/// device downloads a whole part for any of its results.
const PART_BYTES: [usize; 3] = [256 << 10, 512 << 10, 256 << 10];

/// The results of one file, before they are in a pack.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Output {
    /// The kind of its pack.
    pub kind: PackKind,
    /// The entry. Its slices are ignored.
    pub entry: Entry,
    /// The thumbnail, the preview and the text. Each may be empty.
    pub results: [Vec<u8>; 3],
}

/// A part of a pack that is not written yet.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Part {
    /// Bytes to encrypt.
    New(Vec<u8>),
    /// A part of an earlier pack.
    Stored(BlobRef),
}

/// A pack whose parts are not all stored yet.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Draft {
    /// The kind.
    pub kind: PackKind,
    /// The month.
    pub month: String,
    /// The entries, newest first.
    pub entries: Vec<Entry>,
    /// The parts.
    pub parts: Vec<Part>,
}

/// Collects the entries of one kind and month.
#[derive(Debug, Default)]
pub struct Builder {
    entries: Vec<Entry>,
    parts: Vec<Part>,
    /// The parts that take the next thumbnail, preview and text.
    open: [Option<usize>; 3],
}

impl Builder {
    /// One draft for each kind and month among at most [`super::ENTRIES_MAX`] outputs.
    #[must_use]
    pub fn drafts(mut outputs: Vec<Output>) -> Vec<Draft> {
        outputs.sort_by(|one, other| other.entry.taken.cmp(&one.entry.taken));
        let mut builders = BTreeMap::<_, Self>::new();
        for Output { kind, mut entry, results } in outputs {
            let builder = builders.entry((kind, entry.month().to_owned())).or_default();
            [entry.thumbnail, entry.preview, entry.text] =
                [0, 1, 2].map(|role| builder.append(role, &results[role]));
            builder.entries.push(entry);
        }
        builders.into_iter().map(|((kind, month), builder)| builder.finish(kind, month)).collect()
    }

    /// Takes over one entry of `pack`. Its results are copied out of the parts in `opened`, and
    /// stay in the other parts, which the new pack then shares.
    pub fn carry(&mut self, pack: &Pack, entry: &Entry, opened: &BTreeMap<u32, Vec<u8>>) {
        let (mut entry, old) = (entry.clone(), [entry.thumbnail, entry.preview, entry.text]);
        [entry.thumbnail, entry.preview, entry.text] = [0, 1, 2].map(|role| {
            let slice = old[role]?;
            match opened.get(&slice.0) {
                Some(bytes) => self.append(role, slice.of(bytes)?),
                None => {
                    Some(Slice(self.share(pack.parts.get(slice.0 as usize)?), slice.1, slice.2))
                }
            }
        });
        self.entries.push(entry);
    }

    /// The pack of all entries so far.
    #[must_use]
    pub fn finish(mut self, kind: PackKind, month: String) -> Draft {
        self.entries.sort_by(|one, other| other.taken.cmp(&one.taken));
        Draft { kind, month, entries: self.entries, parts: self.parts }
    }

    fn append(&mut self, role: usize, bytes: &[u8]) -> Option<Slice> {
        let length = u32::try_from(bytes.len()).ok().filter(|length| *length > 0)?;
        if let Some(at) = self.open[role]
            && let Part::New(part) = &mut self.parts[at]
            && part.len() + bytes.len() <= PART_BYTES[role]
        {
            let offset = part.len() as u32;
            part.extend_from_slice(bytes);
            return Some(Slice(at as u32, offset, length));
        }
        self.open[role] = Some(self.parts.len());
        self.parts.push(Part::New(bytes.to_vec()));
        Some(Slice(self.parts.len() as u32 - 1, 0, length))
    }

    fn share(&mut self, blob: &BlobRef) -> u32 {
        let known = self.parts.iter().position(|it| matches!(it, Part::Stored(it) if it == blob));
        known.unwrap_or_else(|| {
            self.parts.push(Part::Stored(blob.clone()));
            self.parts.len() - 1
        }) as u32
    }
}
