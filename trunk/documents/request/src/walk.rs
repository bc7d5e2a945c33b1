//! Walking over documents page by page, so that a slow reader holds nothing of the index.
//!
//! Views lie in the index in the order of paths (`docs/format/index.md`); what is in them is read
//! by `trunk/documents/doc`.

use crate::api_error;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Documents, Record};
use rhizome_log::{Index, prefix_end};
use rhizome_schema::{CollectionPath, DocPath};
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};

/// Space of views, as documents are seen here.
const VIEW: u8 = 0x10;

/// Documents read at once.
const PAGE: usize = 256;

/// A page ends once it has so many stored bytes: read, they may take a hundred times as many.
const PAGE_BYTES: usize = 1 << 20;

/// A walk over the documents of an app, or of one collection, in the order of their paths.
pub struct Walk<'a> {
    index: &'a dyn Index,
    space: usize,
    from: Vec<u8>,
    skip_first: bool,
    end: Option<Vec<u8>>,
    done: bool,
}

impl<'a> Walk<'a> {
    /// Begins a walk, after a document or from the first.
    pub fn new(
        index: &'a dyn Index,
        app: &str,
        collection: Option<&CollectionPath>,
        after: Option<&DocPath>,
    ) -> Self {
        let (space, prefix) = (prefix(app, None).len(), prefix(app, collection));
        let end = prefix_end(&prefix);
        let from = after.map_or(prefix, |after| key(VIEW, app, &after.key()));
        Self { index, space, from, skip_first: after.is_some(), end, done: false }
    }

    /// The next records, removed documents among them; none at the end.
    pub fn page(&mut self) -> Result<Vec<(DocPath, Record)>, ApiError> {
        if self.done {
            return Ok(Vec::new());
        }
        let mut rows: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
        let from = match self.skip_first {
            true => Bound::Excluded(self.from.as_slice()),
            false => Bound::Included(self.from.as_slice()),
        };
        let to = self.end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let (mut bytes, mut is_full) = (0, false);
        let rules = DocPath::write_rules().key();
        let scanned = self.index.scan(from, to, false, &mut |key, value| {
            if key[self.space..] == rules[..] {
                return ControlFlow::Continue(());
            }
            rows.push((key.to_vec(), value.to_vec()));
            bytes += value.len();
            is_full = rows.len() == PAGE || bytes >= PAGE_BYTES;
            if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        scanned.map_err(|error| api_error::index(&error))?;
        self.done = !is_full;
        if let Some((last, _)) = rows.last() {
            self.from.clone_from(last);
            self.skip_first = true;
        }
        rows.iter().map(|(key, value)| read(&key[self.space..], value)).collect()
    }

    /// Visits what exists until `visit` has seen enough (`false`).
    pub fn each(self, mut visit: impl FnMut(DocPath, Record) -> bool) -> Result<(), ApiError> {
        self.each_record(|path, record| record.value.is_none() || visit(path, record))
    }

    /// Visits removed documents, too.
    pub fn each_record(
        mut self,
        mut visit: impl FnMut(DocPath, Record) -> bool,
    ) -> Result<(), ApiError> {
        loop {
            let page = self.page()?;
            if page.is_empty() {
                return Ok(());
            }
            for (path, record) in page {
                if !visit(path, record) {
                    return Ok(());
                }
            }
        }
    }
}

/// How all keys begin that a walk over the documents of an app, or of one collection, reads.
#[must_use]
pub fn prefix(app: &str, collection: Option<&CollectionPath>) -> Vec<u8> {
    key(VIEW, app, &collection.map(CollectionPath::key).unwrap_or_default())
}

fn key(space: u8, app: &str, rest: &[u8]) -> Vec<u8> {
    [&[space], app.as_bytes(), &[0], rest].concat()
}

fn read(path_key: &[u8], value: &[u8]) -> Result<(DocPath, Record), ApiError> {
    let damaged = || {
        ApiError::new(Problem::DAMAGED, "index contains a damaged document")
            .hint("rhizome doctor --rebuild")
    };
    let path = DocPath::from_key(path_key).ok_or_else(damaged)?;
    let record = Record::from_bytes(value).map_err(|error| damaged().caused_by(&error))?;
    Ok((path, record))
}

/// The apps that have documents, or had some.
pub fn apps(index: &dyn Index) -> Result<Vec<String>, ApiError> {
    let (mut found, mut from, end) = (Vec::new(), vec![VIEW], [VIEW + 1]);
    loop {
        let mut next = None;
        let bounds = (Bound::Included(from.as_slice()), Bound::Excluded(end.as_slice()));
        let scanned = index.scan(bounds.0, bounds.1, false, &mut |key, _| {
            let app = key[1..].split(|byte| *byte == 0).next().unwrap_or_default();
            next = Some(app.to_vec());
            ControlFlow::Break(())
        });
        scanned.map_err(|error| api_error::index(&error))?;
        let Some(app) = next else { return Ok(found) };
        // No name of an app holds a byte below 2: what follows is the next app's.
        from = [&[VIEW], app.as_slice(), &[1]].concat();
        found.push(String::from_utf8_lossy_owned(app));
    }
}

/// How many documents each collection holds.
pub fn collections(index: &dyn Index, app: &str) -> Result<BTreeMap<String, u64>, ApiError> {
    let mut found = BTreeMap::new();
    let read = Documents::new(app).each_collection(index, &mut |path, count| {
        *found.entry(path.to_owned()).or_default() += count;
    });
    read.map_err(|error| api_error::documents(&error))?;
    Ok(found)
}
