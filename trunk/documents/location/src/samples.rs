//! Where the sample table of an MP4 track says that its data is: in chunks of consecutive samples.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::boxes::{Fields, Node};
use crate::ranges::MediaData;

/// Keeps the chunks of a track.
pub(crate) fn keep(
    table: &Node,
    is_sound: bool,
    media: &mut MediaData,
) -> Result<(), LocationError> {
    let (mut offsets, width) = match table.fields(b"stco") {
        Ok(offsets) => (offsets, 4),
        Err(_) => (table.fields(b"co64")?, 8),
    };
    let (mut runs, mut sizes) = (table.fields(b"stsc")?, Sizes::of(table, is_sound)?);
    let run_count = runs.number(4)? as usize;
    let mut runs = Fields(runs.take(run_count.saturating_mul(12))?);
    let mut samples = 0;
    for chunk in 1..=offsets.number(4)? {
        // A run is its first chunk, its samples per chunk, and a description.
        while Fields(runs.0).number(4).is_ok_and(|first| first <= chunk) {
            samples = Fields(&runs.take(12)?[4..]).number(4)?;
        }
        media.keep(offsets.number(width)?, sizes.take(samples)?)?;
    }
    Ok(())
}

/// The sizes of the samples that are left.
enum Sizes<'a> {
    /// Each packet of so many samples has so many bytes.
    Fixed { samples: u64, bytes: u64 },
    /// A number of `width` bytes for each sample.
    Listed { list: Fields<'a>, width: usize },
}

impl<'a> Sizes<'a> {
    fn of(table: &Node<'a>, is_sound: bool) -> Result<Self, LocationError> {
        let (mut fields, width) = match table.fields(b"stsz") {
            Ok(mut fields) => match fields.number(4)? {
                0 => (fields, 4),
                1 if is_sound => return Self::of_sound(table),
                bytes => return Ok(Self::Fixed { samples: 1, bytes }),
            },
            Err(_) => {
                let mut fields = table.fields(b"stz2")?;
                match fields.number(4)? {
                    bits @ (8 | 16) => (fields, bits as usize / 8),
                    _ => return Err(Unsupported),
                }
            }
        };
        let count = fields.number(4)? as usize;
        Ok(Self::Listed { list: Fields(fields.take(count.saturating_mul(width))?), width })
    }

    /// QuickTime lists sound of a constant rate with a size of 1. Its description has the real one.
    fn of_sound(table: &Node) -> Result<Self, LocationError> {
        let descriptions = table.child(b"stsd")?.children(8)?;
        let [description] = &descriptions[..] else { return Err(Unsupported) };
        let number = |at, width| Fields(description.body.get(at..).ok_or(Damaged)?).number(width);
        let (channels, bits) = (number(16, 2)?, number(18, 2)?);
        let (samples, bytes) = match (number(8, 2)?, &description.header.kind) {
            (2, _) => (number(60, 4)?, number(56, 4)?),
            (_, b"raw " | b"twos" | b"sowt" | b"NONE") => (1, channels * bits.div_ceil(8)),
            (_, b"ulaw" | b"alaw") => (1, channels),
            (_, b"in24") => (1, channels * 3),
            (_, b"in32" | b"fl32") => (1, channels * 4),
            (_, b"fl64") => (1, channels * 8),
            (_, b"ima4") => (64, channels * 34),
            (1, _) => (number(28, 4)?, number(36, 4)?),
            _ => return Err(Unsupported),
        };
        if samples == 0 || bytes == 0 {
            Err(Unsupported)
        } else {
            Ok(Self::Fixed { samples, bytes })
        }
    }

    /// The bytes of the next `count` samples. A last chunk may claim more than the track has.
    fn take(&mut self, count: u64) -> Result<u64, LocationError> {
        match self {
            Self::Fixed { samples, bytes } => Ok(count.div_ceil(*samples) * *bytes),
            Self::Listed { list, width } => {
                let count = count.min((list.0.len() / *width) as u64);
                (0..count).map(|_| list.number(*width)).sum()
            }
        }
    }
}
