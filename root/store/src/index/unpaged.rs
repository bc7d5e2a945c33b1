//! Rows that share no page: each is a key of sled, before all pages of the same tree.
//!
//! sled's time goes by bytes as well as by keys. Large rows that are written here and there, as
//! documents are, take more than twice as long in pages (`docs/decision/rows-in-pages.md`).

use super::pages::SledWrite;
use super::sled::index_error;
use super::{Change, Range, keys};
use rhizome_log::{IndexError, Visit};
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::RangeBounds;

/// The first byte of their keys in sled.
const UNPAGED: u8 = 0;

/// The rows whose keys begin with one byte.
pub(super) struct Unpaged {
    tree: sled::Tree,
    /// Their lowest key, and the lowest behind them. Equal if there are no such rows.
    start: [u8; 1],
    end: [u8; 1],
}

impl Unpaged {
    pub(super) fn new(tree: sled::Tree, space: Option<u8>) -> Self {
        let (start, end) = space.map_or((0, 0), |space| (space, space.saturating_add(1)));
        Self { tree, start: [start], end: [end] }
    }

    /// Whether the row of this key is one of them.
    pub(super) fn holds(&self, key: &[u8]) -> bool {
        key.first().is_some_and(|first| (self.start[0]..self.end[0]).contains(first))
    }

    /// The parts of a range before them, among them, and behind them. Any may be empty.
    pub(super) fn split<'a>(&'a self, (from, to): Range<'a>) -> [Range<'a>; 3] {
        let at_least = |key: &'a [u8]| -> Bound<&'a [u8]> {
            if (from, Unbounded).contains(&key) { Included(key) } else { from }
        };
        let below = |key: &'a [u8]| -> Bound<&'a [u8]> {
            if (Unbounded, to).contains(&key) { Excluded(key) } else { to }
        };
        let (start, end) = (&self.start, &self.end);
        [(from, below(start)), (at_least(start), below(end)), (at_least(end), to)]
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        let value = self.tree.get(name_of(key)).map_err(|error| index_error(&error))?;
        Ok(value.map(|value| value.to_vec()))
    }

    /// Visits a range among them that is not empty.
    pub(super) fn scan(
        &self,
        (from, to): Range<'_>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        let mut range = self.tree.range((from.map(name_of), to.map(name_of)));
        loop {
            let next = if reverse { range.next_back() } else { range.next() };
            let Some(next) = next else { return Ok(()) };
            let (name, value) = next.map_err(|error| index_error(&error))?;
            if visit(&keys::plain(&name[1..]), &value).is_break() {
                return Ok(());
            }
        }
    }
}

/// What the change of such a row is in sled.
pub(super) fn write_of((key, value): Change<'_>) -> SledWrite {
    (name_of(key), value.map(sled::IVec::from))
}

fn name_of(key: &[u8]) -> Vec<u8> {
    [&[UNPAGED], &*keys::stored(key)].concat()
}
