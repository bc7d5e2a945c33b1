//! What changes of rows make of pages: others in their place, split ones, and fewer.
//!
//! A page that overflows is split; one without rows leaves its range to the next. Writes come in an
//! order in which every key has a page at every moment, with the rows that do not change, so that
//! readers need no lock. Surviving a crash between two of them is left to `intent`.

use super::Change;
use super::page::{Page, Row, name_of, paginate};
use super::pages::{Pages, SledWrite};
use rhizome_log::IndexError;
use std::ops::Bound;

/// What is to be written.
#[derive(Default)]
pub(super) struct Rewrite<'a> {
    /// What is only right all together, such as pages whose ranges change.
    pub physical: Vec<SledWrite>,
    /// Pages that keep their ranges: each is right by itself.
    pub replaced: Vec<SledWrite>,
    /// The changes that lead to `replaced`.
    pub replacing: Vec<Change<'a>>,
}

impl<'a> Rewrite<'a> {
    /// Of ascending changes, one a key; `dropped` hears each value that they replace or remove.
    /// Nobody else may write until it is written.
    pub(super) fn of(
        pages: &Pages,
        mut changes: &[Change<'a>],
        dropped: &mut dyn FnMut(&[u8]),
    ) -> Result<Self, IndexError> {
        let mut rewrite = Self::default();
        let (mut keys, mut emptied) = (Vec::new(), Vec::<Page>::new());
        loop {
            let heir = emptied.last().and_then(Page::end);
            let Some(next) = heir.or(changes.first().map(|(key, _)| *key)) else {
                return Ok(rewrite);
            };
            let page = pages.seek(Bound::Included(next))?;
            let is_here = |(key, _): &&Change<'_>| page.end().is_none_or(|end| *key < end);
            let (here, rest) = changes.split_at(changes.iter().take_while(is_here).count());
            changes = rest;
            let before = page.rows(&mut keys);
            let after = changed(&before, here, dropped);
            if after.is_empty() && page.end().is_some() {
                emptied.push(page);
            } else if after != before || !emptied.is_empty() {
                rewrite.add(&std::mem::take(&mut emptied), &page, &after, here);
            }
        }
    }

    /// `page` is to hold `rows`, and takes over the ranges of the emptied ones before it.
    fn add(&mut self, emptied: &[Page], page: &Page, rows: &[Row<'_>], changes: &[Change<'a>]) {
        let pages = paginate(emptied.first().unwrap_or(page).start(), page.end(), rows);
        let pages = pages.into_iter().map(|(name, bytes)| (name, Some(bytes[..].into())));
        if emptied.is_empty() && pages.len() == 1 {
            self.replaced.extend(pages);
            self.replacing.extend(changes);
        } else {
            // A key is sought in the first page that ends behind it: so new pages come lowest
            // first, and old ones go highest first.
            self.physical.extend(pages);
            self.physical.extend(emptied.iter().rev().map(|page| (name_of(page.end()), None)));
        }
    }

    /// How many keys of sled are written.
    pub(super) fn len(&self) -> usize {
        self.physical.len() + self.replaced.len()
    }

    /// The writes, in their order.
    pub(super) fn into_writes(self) -> impl Iterator<Item = SledWrite> + use<> {
        self.physical.into_iter().chain(self.replaced)
    }
}

fn changed<'a>(
    rows: &[Row<'a>],
    changes: &[Change<'a>],
    dropped: &mut dyn FnMut(&[u8]),
) -> Vec<Row<'a>> {
    let mut after = Vec::with_capacity(rows.len() + changes.len());
    let mut rows = rows.iter().copied().peekable();
    for &(key, value) in changes {
        after.extend(std::iter::from_fn(|| rows.next_if(|(old, _)| *old < key)));
        if let Some((_, old)) = rows.next_if(|(old, _)| *old == key) {
            dropped(old);
        }
        after.extend(value.map(|value| (key, value)));
    }
    after.extend(rows);
    after
}
