//! A page: the rows of one range of keys as they were saved, and what changed since on top of them.
//!
//! What was saved is compressed, and stays so until somebody asks for one of its rows. A page of
//! small rows then stays decompressed, because decompressing it costs far more than using one row.
//! A page of large rows, and any page of an index with a file, stays only while it is in the
//! [`Cache`].

use super::body::Body;
use super::cache::Cache;
use super::rows::Rows;
use rhizome_log::{IndexError, Visit};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

/// Bytes of rows in a page that is split off; one with twice as many is split. Smaller ones
/// compress worse, and the first reader of a larger one waits for more that it does not need.
pub const PAGE_BYTES: usize = 24 << 10;

/// The size from which a row counts as large.
const LARGE_ROW_BYTES: usize = 512;

/// A page is rewritten once this many large rows have changed, without waiting for a save.
const LARGE_CHANGES_MAX: usize = 128;

/// The memory that a pending change takes besides its key and its value.
const CHANGE_BYTES: usize = 64;

/// The rows from a key on, up to where the next page begins.
#[derive(Debug)]
pub struct Page {
    /// The lowest key of its range.
    pub start: Vec<u8>,
    /// Its saved rows.
    pub body: Body,
    resident: OnceLock<Arc<Rows>>,
    cached: Mutex<Weak<Rows>>,
    /// New values of keys; none: it was removed.
    changes: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    large_changes: usize,
    changed_bytes: usize,
}

impl Page {
    /// One as it was saved.
    pub fn read(start: &[u8], body: Body) -> Self {
        Self {
            start: start.to_vec(),
            body,
            resident: OnceLock::new(),
            cached: Mutex::default(),
            changes: BTreeMap::new(),
            large_changes: 0,
            changed_bytes: 0,
        }
    }

    /// One of these rows.
    pub fn of(cache: &Cache, start: &[u8], mut rows: Rows) -> Self {
        let compressed = lz4_flex::block::compress_prepend_size(rows.bytes());
        let mut page = Self::read(start, Body::new(&compressed, cache.file()));
        if stays_decompressed(cache, &rows) {
            rows.shrink_to_fit();
            page.resident = OnceLock::from(Arc::new(rows));
        }
        page
    }

    /// The memory that its pending changes take.
    pub const fn changed_bytes(&self) -> usize {
        self.changed_bytes
    }

    /// Whether its saved rows are decompressed.
    #[cfg(test)]
    pub fn is_open(&self) -> bool {
        self.resident.get().is_some() || self.cached.lock().unwrap().strong_count() > 0
    }

    /// Whether its pending changes are worth compressing now.
    pub const fn is_overfull(&self) -> bool {
        self.large_changes >= LARGE_CHANGES_MAX
    }

    /// Whether anything changed since it was saved.
    pub fn is_changed(&self) -> bool {
        !self.changes.is_empty()
    }

    fn saved(&self, cache: &Cache) -> Result<Arc<Rows>, IndexError> {
        if let Some(rows) = self.resident.get() {
            return Ok(Arc::clone(rows));
        }
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(rows) = cached.upgrade() {
            return Ok(rows);
        }
        let malformed = || IndexError { what: "a saved index page is malformed".to_owned() };
        let bytes = lz4_flex::block::decompress_size_prepended(&self.body.bytes()?).ok();
        let rows = Arc::new(bytes.and_then(Rows::read).ok_or_else(malformed)?);
        if stays_decompressed(cache, &rows) {
            self.resident.get_or_init(|| Arc::clone(&rows));
        } else {
            *cached = Arc::downgrade(&rows);
            cache.insert(Arc::clone(&rows));
        }
        Ok(rows)
    }

    /// The value of a key of its range.
    pub fn get(&self, cache: &Cache, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        match self.changes.get(key) {
            Some(changed) => Ok(changed.clone()),
            None => Ok(self.saved(cache)?.get(key).map(<[u8]>::to_vec)),
        }
    }

    /// Sets or removes a key of its range.
    pub fn change(&mut self, cache: &Cache, key: Vec<u8>, value: Option<Vec<u8>>) {
        let large = |value: &Option<Vec<u8>>| {
            usize::from(value.as_ref().is_some_and(|value| value.len() >= LARGE_ROW_BYTES))
        };
        self.large_changes += large(&value);
        // There is nothing to remember of a key that was never saved.
        let is_void = value.is_none() && self.saved(cache).is_ok_and(|it| it.get(&key).is_none());
        let fixed = CHANGE_BYTES + key.len();
        let bytes = |value: &Option<Vec<u8>>| fixed + value.as_ref().map_or(0, Vec::len);
        self.changed_bytes += if is_void { 0 } else { bytes(&value) };
        let old = if is_void { self.changes.remove(&key) } else { self.changes.insert(key, value) };
        self.changed_bytes -= old.as_ref().map_or(0, bytes);
        self.large_changes -= large(&old.flatten());
    }

    /// Visits its rows between two bounds, of which the first is not behind the second.
    pub fn scan(
        &self,
        cache: &Cache,
        (from, to): (Bound<&[u8]>, Bound<&[u8]>),
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<ControlFlow<()>, IndexError> {
        let mut changed = self.changes.range::<[u8], _>((from, to));
        let rows = self.saved(cache)?;
        let mut saved = rows.range(from, to);
        let mut next_changed = || if reverse { changed.next_back() } else { changed.next() };
        let mut next_saved = || if reverse { saved.next_back() } else { saved.next() };
        let (mut new, mut old) = (next_changed(), next_saved());
        loop {
            let first = match (new, old) {
                (None, None) => return Ok(ControlFlow::Continue(())),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some((one, _)), Some((other, _))) if reverse => other.cmp(one.as_slice()),
                (Some((one, _)), Some((other, _))) => one.as_slice().cmp(other),
            };
            // What changed counts where both have a key.
            let row = match first {
                Ordering::Greater => old,
                _ => new.and_then(|(key, value)| Some((key.as_slice(), value.as_deref()?))),
            };
            if row.is_some_and(|(key, value)| visit(key, value).is_break()) {
                return Ok(ControlFlow::Break(()));
            }
            if first.is_le() {
                new = next_changed();
            }
            if first.is_ge() {
                old = next_saved();
            }
        }
    }

    /// Pages without changes that hold what this one does; none if it holds nothing.
    pub fn rewritten(&self, cache: &Cache) -> Result<Vec<Self>, IndexError> {
        let all = (Bound::Unbounded, Bound::Unbounded);
        let mut bytes = 0;
        let _ = self.scan(cache, all, false, &mut |key, value| {
            bytes += Rows::bytes_of(key, value);
            ControlFlow::Continue(())
        })?;
        // In equal shares: a full page that grew by a row would shed that row at every saving.
        let share = bytes / (bytes / PAGE_BYTES).max(1);
        let mut pages = Vec::new();
        let (mut start, mut rows) = (self.start.clone(), Rows::default());
        let _ = self.scan(cache, all, false, &mut |key, value| {
            if rows.bytes().len() >= share {
                let start = std::mem::replace(&mut start, key.to_vec());
                pages.push(Self::of(cache, &start, std::mem::take(&mut rows)));
            }
            rows.push(key, value);
            ControlFlow::Continue(())
        })?;
        if bytes > 0 {
            pages.push(Self::of(cache, &start, rows));
        }
        Ok(pages)
    }
}

fn stays_decompressed(cache: &Cache, rows: &Rows) -> bool {
    cache.file().is_none() && rows.mean_bytes() < LARGE_ROW_BYTES
}
