//! Counters over the views: documents per collection, conflicted paths and attachment references.
//!
//! They change in the same batch as the views and derive from them alone, so they are not hashed
//! and not part of checkpoints. A counter of zero has no row (`docs/format/index.md`).

use crate::documents::{DocumentError, Documents, damaged};
use crate::keys::{self, Keys};
use crate::record::Record;
use rhizome_block::Cid;
use rhizome_log::{Index, Overlay, scan_prefix};
use rhizome_schema::binary::{self, BinaryError, Reader};
use rhizome_schema::{BlobRef, CollectionPath, DocPath, Fields};
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

/// The prefix of the rows that count attachment references. They have an empty app name.
pub const ATTACHMENT_COUNTERS: [u8; 3] = [keys::COUNTERS, 0, 0];

/// Documents in a top-level collection.
const TOP_LEVEL: u8 = 1;
/// Documents in a subcollection.
const NESTED: u8 = 2;
/// Documents in all subcollections of a top-level collection.
const DESCENDANTS: u8 = 3;
/// Records without a value.
const TOMBSTONES: u8 = 4;
/// One row for each record with conflicts.
const CONFLICTED: u8 = 5;
/// The rows of [`crate::search`].
pub(crate) const SEARCH: u8 = 6;

/// Bytes of views that [`recount`] reads between two writes, which bounds its memory.
const RECOUNT_BYTES: usize = 2 << 20;

/// What one view contributes to the counters. The default stands for a missing view.
#[derive(Default)]
pub(crate) struct Contribution {
    fields: Option<Arc<Fields>>,
    is_tombstone: bool,
    is_conflicted: bool,
}

impl Contribution {
    pub(crate) fn of(path: &DocPath, view: &Record) -> Self {
        Self {
            fields: view.value.clone(),
            is_tombstone: view.value.is_none() && *view != Record::default(),
            is_conflicted: view.reported_conflicts(path).next().is_some(),
        }
    }

    /// Replaces this contribution with that of `view`. Most edits touch no row.
    pub(crate) fn replace(
        self,
        keys: &Keys,
        overlay: &mut Overlay<'_>,
        path: &DocPath,
        view: &Record,
    ) -> Result<(), DocumentError> {
        if path.is_write_rules() {
            return Ok(());
        }
        let new = Self::of(path, view);
        let exists = new.fields.is_some();
        if self.fields.is_some() != exists {
            let (collection, _) = path.as_str().rsplit_once('/').expect("a path has two segments");
            step(overlay, collection_key(keys, collection), exists)?;
            if let Some((top, _)) = collection.split_once('/') {
                step(overlay, key(keys, DESCENDANTS, top.as_bytes()), exists)?;
            }
        }
        if self.is_tombstone != new.is_tombstone {
            step(overlay, key(keys, TOMBSTONES, &[]), new.is_tombstone)?;
        }
        if self.is_conflicted != new.is_conflicted {
            step(overlay, key(keys, CONFLICTED, &path.key()), new.is_conflicted)?;
        }
        if self.fields.as_ref().map(Arc::as_ptr) == new.fields.as_ref().map(Arc::as_ptr) {
            return Ok(());
        }
        let (removed, added) = (self.attachments(), new.attachments());
        if removed != added {
            for (blobs, is_added) in [(removed, false), (added, true)] {
                blobs.iter().try_for_each(|blob| step(overlay, attachment_key(blob), is_added))?;
            }
        }
        Ok(())
    }

    fn attachments(&self) -> Vec<BlobRef> {
        let mut found = Vec::new();
        for value in self.fields.iter().flat_map(|fields| fields.values()) {
            BlobRef::gather(value, &mut found);
        }
        found
    }
}

impl Documents {
    /// Visits each collection that has documents, with their number. The order is unspecified.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable or corrupt.
    pub fn each_collection(
        &self,
        index: &dyn Index,
        visit: &mut dyn FnMut(&str, u64),
    ) -> Result<(), DocumentError> {
        self.each_named(index, [TOP_LEVEL, NESTED], visit)
    }

    /// The number of documents in and below the top-level collections that `includes` selects.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable or corrupt.
    pub fn count_documents(
        &self,
        index: &dyn Index,
        includes: &dyn Fn(&str) -> bool,
    ) -> Result<u64, DocumentError> {
        let mut total = 0;
        self.each_named(index, [TOP_LEVEL, DESCENDANTS], &mut |name, count| {
            total += if includes(name) { count } else { 0 };
        })?;
        Ok(total)
    }

    /// The number of records, including those of deleted documents.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable or corrupt.
    pub fn count_records(&self, index: &dyn Index) -> Result<u64, DocumentError> {
        let tombstones = decode(index.get(&key(&self.keys, TOMBSTONES, &[]))?.as_deref())?;
        Ok(tombstones + self.count_documents(index, &|_| true)?)
    }

    /// The first `limit` paths whose records have conflicts, in the app or in one collection.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable or corrupt.
    pub fn conflicted(
        &self,
        index: &dyn Index,
        collection: Option<&CollectionPath>,
        limit: usize,
    ) -> Result<Vec<DocPath>, DocumentError> {
        let (within, mut paths) = (collection.map(CollectionPath::key).unwrap_or_default(), vec![]);
        scan(index, &key(&self.keys, CONFLICTED, &within), limit, &mut |rest, _| {
            DocPath::from_key(&[&within[..], rest].concat()).map(|path| paths.push(path))
        })?;
        Ok(paths)
    }

    pub(crate) fn count_collection(
        &self,
        index: &dyn Index,
        collection: &CollectionPath,
    ) -> Result<u64, DocumentError> {
        decode(index.get(&collection_key(&self.keys, collection.as_str()))?.as_deref())
    }

    fn each_named(
        &self,
        index: &dyn Index,
        kinds: [u8; 2],
        visit: &mut dyn FnMut(&str, u64),
    ) -> Result<(), DocumentError> {
        kinds.into_iter().try_for_each(|kind| {
            scan(index, &key(&self.keys, kind, &[]), usize::MAX, &mut |name, count| {
                str::from_utf8(name).ok().map(|name| visit(name, count))
            })
        })
    }
}

/// The root block and content size of each attachment that a document of any app refers to.
/// Conflicts and earlier versions do not count, so garbage collection must not rely on this.
///
/// # Errors
///
/// Fails if the index is unreadable or corrupt.
pub fn referenced_attachments(index: &dyn Index) -> Result<Vec<(Cid, u64)>, DocumentError> {
    let mut found = Vec::new();
    scan(index, &ATTACHMENT_COUNTERS, usize::MAX, &mut |rest, _| {
        let (link, bytes) = rest.split_last_chunk()?;
        found.push((Cid::from_bytes(link).ok()?, u64::from_be_bytes(*bytes)));
        Some(())
    })?;
    Ok(found)
}

/// Builds the counters of all apps from their views. The caller must first remove all counters.
///
/// # Errors
///
/// Fails if the index is inaccessible or corrupt.
pub fn recount(index: &dyn Index) -> Result<(), DocumentError> {
    let mut resume = Some(vec![keys::VIEW]);
    while let Some(after) = resume.take() {
        let (mut overlay, mut bytes, mut counted) = (Overlay::new(index), 0, Ok(()));
        let (from, to) = (Bound::Excluded(&after[..]), Bound::Excluded(&[keys::VIEW + 1][..]));
        index.scan(from, to, false, &mut |key, value| {
            counted = count_view(&mut overlay, key, value);
            bytes += value.len();
            if counted.is_ok() && bytes < RECOUNT_BYTES {
                return ControlFlow::Continue(());
            }
            resume = Some(key.to_vec());
            ControlFlow::Break(())
        })?;
        counted?;
        if !overlay.is_empty() {
            index.write(overlay.into_batch())?;
        }
    }
    Ok(())
}

fn count_view(overlay: &mut Overlay<'_>, key: &[u8], value: &[u8]) -> Result<(), DocumentError> {
    let app = key[1..].split(|byte| *byte == 0).next().unwrap_or_default();
    let documents = Documents::new(&String::from_utf8_lossy(app));
    let (path, view) = documents.read_view(key, value)?;
    Contribution::default().replace(&documents.keys, overlay, &path, &view)
}

fn key(keys: &Keys, kind: u8, rest: &[u8]) -> Vec<u8> {
    let mut key = keys.with(keys::COUNTERS, &[kind]);
    key.extend_from_slice(rest);
    key
}

fn collection_key(keys: &Keys, collection: &str) -> Vec<u8> {
    key(keys, if collection.contains('/') { NESTED } else { TOP_LEVEL }, collection.as_bytes())
}

fn attachment_key(blob: &BlobRef) -> Vec<u8> {
    [&ATTACHMENT_COUNTERS[..], &blob.link.to_bytes(), &blob.bytes.to_be_bytes()].concat()
}

/// Increments or decrements a counter.
fn step(overlay: &mut Overlay<'_>, key: Vec<u8>, is_up: bool) -> Result<(), DocumentError> {
    match decode(overlay.get(&key)?.as_deref())?.saturating_add_signed(if is_up { 1 } else { -1 }) {
        0 => overlay.remove(key),
        count => {
            let mut row = Vec::new();
            binary::put_number(&mut row, count);
            overlay.put(key, row);
        }
    }
    Ok(())
}

fn decode(row: Option<&[u8]>) -> Result<u64, DocumentError> {
    row.map_or(Ok(0), |row| Reader::new(row).number().map_err(damaged("counter")))
}

/// Receives a key without its prefix, and the count. Returns `None` if the key is malformed.
type VisitCounter<'a> = dyn FnMut(&[u8], u64) -> Option<()> + 'a;

fn scan(
    index: &dyn Index,
    prefix: &[u8],
    mut limit: usize,
    visit: &mut VisitCounter<'_>,
) -> Result<(), DocumentError> {
    let mut read = Some(());
    scan_prefix(index, prefix, false, &mut |key, row| {
        if limit == 0 || read.is_none() {
            return ControlFlow::Break(());
        }
        limit -= 1;
        read = decode(Some(row)).ok().and_then(|count| visit(&key[prefix.len()..], count));
        ControlFlow::Continue(())
    })?;
    read.ok_or(BinaryError { what: "row" }).map_err(damaged("counter"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Mutation;
    use crate::fixture::*;
    use rhizome_block::Codec;
    use rhizome_log::MemoryIndex;

    #[test]
    fn every_kind_of_counter_matches_the_fixture() {
        let (link, media_type) = (Cid::of(Codec::Raw, b"file"), "text/plain".to_owned());
        let blob = BlobRef { link, key: [7; 32], bytes: 4, depth: 0, media_type, name: None };
        let attach = Mutation::set(path("n/a/c/1"), Fields::from([("f".into(), blob.to_value())]));
        let mut replica = Replica::default();
        let ops = [set("n/a", r#"{"t":1}"#), set("n/b", "{}"), attach];
        replica.commit(&event(1, 1, 5, &[], body(&ops)));
        replica.commit(&event(1, 2, 6, &[], body(&[delete("n/b")])));
        replica.pend(&event(2, 1, 7, &[], body(&[set("n/a", r#"{"t":2}"#)])));
        let (mut rows, mut bytes) = (replica.dump(), Vec::new());
        rows.retain(|(key, _)| key[0] == keys::COUNTERS);
        assert_eq!(rows.len(), 6);
        for (key, value) in rows {
            binary::put_bytes(&mut bytes, &key);
            binary::put_bytes(&mut bytes, &value);
        }
        assert_eq!(rhizome_fixture::read("counters-v1.bin", || bytes.clone()), bytes);

        let conflicted = |collection: &str, limit| {
            let collection = CollectionPath::parse(collection).unwrap();
            documents().conflicted(&replica.index, Some(&collection), limit).unwrap()
        };
        assert_eq!(conflicted("n", 1), [path("n/a")]);
        assert!(conflicted("n", 0).is_empty() && conflicted("n/a/c", 1).is_empty());
    }

    #[test]
    fn a_recount_in_several_writes_counts_each_document_once() {
        let mut replica = Replica::default();
        let large = format!(r#"{{"t":"{}"}}"#, "x".repeat(RECOUNT_BYTES / 4));
        for seq in 1..=9 {
            replica.commit(&event(1, seq, seq, &[], body(&[set(&format!("n/{seq}"), &large)])));
        }
        let rows = replica.dump().into_iter();
        let index: MemoryIndex = rows.filter(|(key, _)| key[0] != keys::COUNTERS).collect();
        recount(&index).unwrap();
        assert_eq!(documents().count_records(&index).unwrap(), 9);
    }
}
