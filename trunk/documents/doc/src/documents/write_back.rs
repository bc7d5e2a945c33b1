//! The documents that one call works on: a write-back cache in front of the index.
//!
//! Each is decoded when it is first asked for, and encoded, indexed and told once, when the call
//! ends. A thousand small edits of a large document would otherwise do all that a thousand times.

use super::{DocumentError, Work, load};
use crate::change::{Change, Doc};
use crate::commit_order;
use crate::counters::Contribution;
use crate::field_index::{self, FieldIndex};
use crate::record::Record;
use crate::scope::Scope;
use crate::{search, shared};
use rhizome_schema::{CollectionPath, DocPath, Fields};
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// Documents in the order in which they were first asked for.
#[derive(Default)]
pub(super) struct Cache {
    all: Vec<Cached>,
    places: FxHashMap<DocPath, usize>,
    /// The last collection written, and whether it has a search index.
    searched: Option<(CollectionPath, bool)>,
}

struct Cached {
    path: DocPath,
    /// What readers see until the call ends.
    shown: Option<Arc<Doc>>,
    /// What the counters include until then.
    counted: Contribution,
    view: Record,
    /// What is to be stored beneath the view, if the index has something else.
    committed: Option<Box<Record>>,
    is_dirty: bool,
}

impl Cache {
    /// Lets go of those that were asked for last and have not changed. Batches that are refused may
    /// name any number of large documents.
    pub(super) fn evict_clean(&mut self) {
        while let Some(clean) = self.all.pop_if(|cached| !cached.is_dirty) {
            self.places.remove(&clean.path);
        }
    }
}

impl Work<'_, '_> {
    /// The view of a document that may be about to change.
    pub(crate) fn view(&mut self, path: &DocPath) -> Result<Record, DocumentError> {
        Ok(self.cached(path)?.view.clone())
    }

    /// The committed record of a document.
    pub(crate) fn committed(&self, path: &DocPath) -> Result<Record, DocumentError> {
        if let Some(Some(moved)) = self.stale.get(path) {
            return Ok(moved.clone());
        }
        match self.cache.places.get(path).map(|place| &self.cache.all[*place]) {
            Some(Cached { view, .. }) if view.pending == 0 => Ok(view.clone()),
            Some(Cached { committed: Some(committed), .. }) => Ok(Record::clone(committed)),
            Some(_) => load(self.overlay, &self.keys.committed(path)),
            // What transactions merely read is not kept: that may be all there is.
            None => super::load_committed(self.overlay, self.keys, path),
        }
    }

    /// Gives a document another view, and another `committed` record if that changed, too.
    pub(crate) fn store(
        &mut self,
        path: &DocPath,
        view: Record,
        committed: Option<Record>,
    ) -> Result<(), DocumentError> {
        let cached = self.cached(path)?;
        let before = std::mem::replace(&mut cached.view, view);
        // While nothing is pending the view is the committed record, too, and none lies beneath.
        let beneath = match (before.pending > 0, cached.view.pending > 0) {
            (false, false) => None,
            (true, false) => Some(Record::default()),
            (false, true) => committed.or(Some(before)).filter(|record| !is_nothing(record)),
            (true, true) => committed.filter(|record| !is_nothing(record)),
        };
        cached.committed = beneath.map(Box::new).or(cached.committed.take());
        cached.is_dirty = true;
        Ok(())
    }

    /// Stores the committed `record` of a document that has no row, bypassing the cache. `bytes`
    /// is its encoding. Returns `false`, and changes nothing, if there is a row.
    pub(crate) fn insert_new(
        &mut self,
        path: &DocPath,
        record: &Record,
        bytes: &[u8],
    ) -> Result<bool, DocumentError> {
        let key = self.keys.view(path);
        if is_nothing(record) || path.is_write_rules() || self.overlay.get(&key)?.is_some() {
            return Ok(false);
        }
        commit_order::set_listed(self.keys, self.overlay, path, false)?;
        self.overlay.put(key, bytes);
        commit_order::set_listed(self.keys, self.overlay, path, true)?;
        self.index(path, None, record.value.as_deref())?;
        Contribution::default().replace(self.keys, self.overlay, path, record)?;
        Ok(true)
    }

    fn cached(&mut self, path: &DocPath) -> Result<&mut Cached, DocumentError> {
        let Cache { all, places, .. } = &mut self.cache;
        if let Some(place) = places.get(path) {
            return Ok(&mut all[*place]);
        }
        let view = load(self.overlay, &self.keys.view(path))?;
        let (path, shown) = (path.clone(), Doc::of(path, &view));
        places.insert(path.clone(), all.len());
        let counted = Contribution::of(&path, &view);
        Ok(all.push_mut(Cached { path, shown, counted, view, committed: None, is_dirty: false }))
    }

    /// Ends the call: folds what is stale, writes what changed, and returns what readers notice.
    pub(crate) fn finish(mut self) -> Result<Vec<Change>, DocumentError> {
        self.refold()?;
        let mut changes = Vec::with_capacity(self.cache.all.len());
        let all = std::mem::take(&mut self.cache.all).into_iter();
        for Cached { path, shown, counted, view, committed, .. } in all.filter(|it| it.is_dirty) {
            commit_order::set_listed(self.keys, self.overlay, &path, false)?;
            self.write_record(self.keys.view(&path), &view);
            if let Some(committed) = committed {
                self.write_record(self.keys.committed(&path), &committed);
            }
            commit_order::set_listed(self.keys, self.overlay, &path, true)?;
            self.index(&path, shown.as_ref().map(|doc| &*doc.fields), view.value.as_deref())?;
            counted.replace(self.keys, self.overlay, &path, &view)?;
            let (before, after) = (shown, Doc::of(&path, &view));
            if before != after && !path.is_write_rules() {
                let is_compactable = view.shared.values().any(|stored| shared::is_loose(stored));
                changes.push(Change { path, before, after, is_compactable });
            }
        }
        Ok(changes)
    }

    fn write_record(&mut self, key: Vec<u8>, record: &Record) {
        match is_nothing(record) {
            true => self.overlay.remove(key),
            false => self.overlay.put(key, record.to_bytes()),
        }
    }

    /// Moves the entries of a document in all field indexes, and marks it for the search index.
    fn index(
        &mut self,
        path: &DocPath,
        old: Option<&Fields>,
        new: Option<&Fields>,
    ) -> Result<(), DocumentError> {
        for scope in Scope::both(path) {
            let indexes = self.indexes_of(&scope)?;
            field_index::update(self.keys, self.overlay, (&scope, &indexes), path, old, new);
            if let Scope::Collection(collection) = scope
                && self.has_search_index(collection)?
                && old != new
            {
                search::mark_dirty(self.keys, self.overlay, path);
            }
        }
        Ok(())
    }

    fn has_search_index(&mut self, collection: CollectionPath) -> Result<bool, DocumentError> {
        let is_indexed = match &self.cache.searched {
            Some((last, is_indexed)) if *last == collection => *is_indexed,
            _ => search::is_indexed(self.keys, self.overlay, &collection)?,
        };
        self.cache.searched = Some((collection, is_indexed));
        Ok(is_indexed)
    }

    fn indexes_of(&mut self, scope: &Scope) -> Result<Arc<Vec<FieldIndex>>, DocumentError> {
        if let Some(known) = self.indexes.get(scope) {
            return Ok(Arc::clone(known));
        }
        let bytes = self.overlay.get(&field_index::registry_key(self.keys, scope))?;
        let indexes = Arc::new(field_index::read_registry(bytes.as_deref())?);
        self.indexes.insert(scope.clone(), Arc::clone(&indexes));
        Ok(indexes)
    }
}

/// Whether it is the record of a document that never was, which has no row.
fn is_nothing(record: &Record) -> bool {
    *record == Record::default()
}

#[cfg(test)]
mod tests {
    use super::Work;
    use crate::fixture::*;
    use rhizome_log::{Overlay, Position};

    #[test]
    fn a_call_keeps_what_changed_until_it_ends_and_nothing_of_a_refused_batch() {
        let mut replica = Replica::default();
        replica.commit(&event(1, 1, 10, &[], body(&[set("n/a", "{}"), set("n/b", "{}")])));
        let (documents, mut overlay) = (documents(), Overlay::new(&replica.index));
        let mut work = Work::new(&documents.keys, &mut overlay);
        let batches = [
            vec![assign("n/a", "x", "1")],
            vec![assign("n/a", "x", "2"), assign("n/b", "x", "2"), assign("n/missing", "x", "2")],
            vec![assign("n/a", "y", "3")],
        ];
        for (seq, ops) in (2..).zip(batches) {
            let at = Position { g: 1, i: seq };
            work.commit(&event(1, seq, 10 + seq, &[], body(&ops)), at).unwrap();
        }
        let kept: Vec<_> = work.cache.all.iter().map(|cached| cached.path.as_str()).collect();
        assert_eq!(kept, ["n/a"]);
        let changes = work.finish().unwrap();
        assert_eq!(changes.len(), 1);
        assert_eq!(*changes[0].after.as_ref().unwrap().fields, fields(r#"{"x":1,"y":3}"#));
    }
}
