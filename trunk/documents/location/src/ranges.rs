//! Sets of byte ranges.

use crate::LocationError::{self, Damaged, Unsupported};
use crate::patches::Edits;
use std::ops::Range;

/// Bounds the memory for a hostile file. Ten hours of video, interleaved by frame, have fewer.
const RANGES_MAX: usize = 4 << 20;

/// The areas of a file that hold media data, and the bytes that kept tracks and pictures refer to.
#[derive(Default)]
pub(crate) struct MediaData {
    areas: Vec<Range<u64>>,
    kept: Vec<Range<u64>>,
}

impl MediaData {
    pub(crate) fn add_area(&mut self, area: Range<u64>) {
        self.areas.push(area);
    }

    pub(crate) fn keep(&mut self, start: u64, bytes: u64) -> Result<(), LocationError> {
        let (end, count) = (start.checked_add(bytes).ok_or(Damaged)?, self.kept.len());
        match self.kept.last_mut() {
            Some(last) if last.end == start => last.end = end,
            _ if count == RANGES_MAX => return Err(Unsupported),
            _ => self.kept.push(start..end),
        }
        Ok(())
    }

    /// Blanks all that nothing refers to, in a file of `length` bytes, which may be truncated.
    pub(crate) fn blank_rest(self, length: u64, edits: &mut Edits) -> Result<(), LocationError> {
        let mut kept = merged(self.kept).into_iter().take_while(|it| it.start < length).peekable();
        for area in merged(self.areas) {
            let mut at = area.start;
            let is_inside =
                |it: &Range<u64>| it.start >= area.start && it.end.min(length) <= area.end;
            while let Some(range) = kept.next_if(is_inside) {
                edits.blank(at..range.start);
                at = range.end;
            }
            edits.blank(at..area.end);
        }
        // Media data in any other place has been blanked, so the copy would be broken.
        kept.next().map_or(Ok(()), |_| Err(Damaged))
    }
}

/// The same bytes as sorted ranges, none of which is empty or touches another.
pub(crate) fn merged(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.retain(|range| !range.is_empty());
    ranges.sort_unstable_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        if touches {
            last.end = last.end.max(next.end);
        }
        touches
    });
    ranges
}
