//! Fragmented MP4 (ISO/IEC 14496-12, 8.8), in which each part of the media data has its own index.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Node};
use crate::movie::is_encrypted;
use crate::patches::Edits;
use crate::ranges::MediaData;
use std::collections::{BTreeMap, BTreeSet};

// The flags of `tfhd`. Each but the last announces a field.
const BASE_OFFSET: u64 = 0x1;
const DESCRIPTION: u64 = 0x2;
const DEFAULT_DURATION: u64 = 0x8;
const DEFAULT_SIZE: u64 = 0x10;
const BASE_IS_FRAGMENT: u64 = 0x2_0000;

// The flags of `trun`. The last four announce fields of each sample.
const DATA_OFFSET: u64 = 0x1;
const FIRST_FLAGS: u64 = 0x4;
const DURATION: u64 = 0x100;
const SIZE: u64 = 0x200;
const FLAGS: u64 = 0x400;
const TIME_OFFSET: u64 = 0x800;

/// The default sample size of each track that stays, by its id.
pub(crate) struct Fragments(BTreeMap<u64, u64>);

impl Fragments {
    /// Reads the defaults of the `kept` tracks, and blanks those of the others.
    pub(crate) fn of(
        movie: &Node,
        kept: BTreeSet<u64>,
        edits: &mut Edits,
    ) -> Result<Self, LocationError> {
        let mut sizes: BTreeMap<_, _> = kept.into_iter().map(|id| (id, 0)).collect();
        let Ok(extends) = movie.child(b"mvex") else { return Ok(Self(sizes)) };
        for child in extends.children(0)? {
            let number = |at| Fields(child.body.get(at..).ok_or(Damaged)?).number(4);
            if &child.header.kind == b"trex"
                && let Some(size) = sizes.get_mut(&number(4)?)
            {
                *size = number(16)?;
            } else if &child.header.kind != b"mehd" {
                child.header.blank(edits);
            }
        }
        Ok(Self(sizes))
    }

    /// Cleans a `moof` box, and keeps the samples of the tracks that stay.
    pub(crate) fn clean(
        &self,
        fragment: &Node,
        media: &mut MediaData,
        edits: &mut Edits,
    ) -> Result<(), LocationError> {
        fragment.keep(&[b"mfhd", b"traf"], edits)?;
        // Where the data of the previous track ends. Players cannot know that of a blanked one.
        let mut end = Some(fragment.header.start);
        for track in fragment.children(0)?.iter().filter(|it| &it.header.kind == b"traf") {
            let mut fields = Fields(track.child(b"tfhd")?.body);
            let (flags, id) = (fields.number(4)?, fields.number(4)?);
            let Some(&default_size) = self.0.get(&id) else {
                track.header.blank(edits);
                end = None;
                continue;
            };
            if is_encrypted(track) {
                return Err(Unsupported);
            }
            track.keep(&[b"tfhd", b"tfdt", b"trun", b"sdtp", b"sbgp", b"sgpd", b"subs"], edits)?;
            let base = match flags {
                _ if flags & BASE_OFFSET != 0 => fields.number(8)?,
                _ if flags & BASE_IS_FRAGMENT != 0 => fragment.header.start,
                _ => end.ok_or(Unsupported)?,
            };
            fields.take(field_bytes(flags, DESCRIPTION | DEFAULT_DURATION))?;
            let size = if flags & DEFAULT_SIZE == 0 { default_size } else { fields.number(4)? };
            end = Some(keep_runs(track, base, size, media)?);
        }
        Ok(())
    }
}

/// Returns where the last run of samples ends.
fn keep_runs(
    track: &Node,
    base: u64,
    default_size: u64,
    media: &mut MediaData,
) -> Result<u64, LocationError> {
    let mut at = base;
    for run in track.children(0)?.iter().filter(|it| &it.header.kind == b"trun") {
        let mut fields = Fields(run.body);
        let (flags, count) = (fields.number(4)?, fields.number(4)?);
        if flags & DATA_OFFSET != 0 {
            at = base.checked_add_signed(i64::from(fields.number(4)? as i32)).ok_or(Damaged)?;
        }
        fields.take(field_bytes(flags, FIRST_FLAGS))?;
        let width = field_bytes(flags, DURATION | SIZE | FLAGS | TIME_OFFSET);
        let size = |_| Fields(&fields.take(width)?[field_bytes(flags, DURATION)..]).number(4);
        let bytes = match flags & SIZE {
            0 => count * default_size,
            _ => (0..count).map(size).sum::<Result<_, _>>()?,
        };
        media.keep(at, bytes)?;
        at += bytes;
    }
    Ok(at)
}

/// The length of those of the 32-bit `fields` that `flags` announces.
fn field_bytes(flags: u64, fields: u64) -> usize {
    4 * (flags & fields).count_ones() as usize
}
