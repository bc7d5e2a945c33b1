//! Answering queries from the index: choosing a plan, reading a range.

use crate::change::Doc;
use crate::condition::Branch;
use crate::documents::{DocumentError, Documents, damaged};
use crate::field_index::{self, FieldIndex, Part};
use crate::keys;
use crate::plan::{Keys, Plan, Step, bounds, index_parts};
use crate::query::{Direction, Query, QueryError};
use crate::record::Record;
use crate::scope::Scope;
use rhizome_block::SharedSort;
use rhizome_log::{Index, prefix_end};
use rhizome_schema::{Code, DocPath};
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

/// What is said to be damaged where a field index is, and no document.
const INDEX_ENTRY: &str = "index entry";

/// Why a query has no answer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AnswerError {
    /// It cannot be asked.
    #[error("query cannot be asked")]
    Query(#[from] QueryError),
    /// The documents could not be read.
    #[error("documents could not be read")]
    Document(#[from] DocumentError),
}

impl AnswerError {
    /// The code an application is told.
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            Self::Query(error) => error.code(),
            Self::Document(error) => error.code(),
        }
    }
}

impl Documents {
    /// How `query` would be answered now.
    pub fn plan(&self, index: &dyn Index, query: &Query) -> Result<Plan, AnswerError> {
        query.validate()?;
        let known = self.indexes(index, &query.scope)?;
        let mut steps = Vec::new();
        for branch in query.branches() {
            match step(query, &branch, &known) {
                Ok(step) => steps.push(step),
                Err(wanted) => return Ok(Plan::Scan { wanted }),
            }
        }
        Ok(Plan::Read(steps))
    }

    /// The indexes of a scope; none if their list is damaged.
    pub fn indexes(
        &self,
        index: &dyn Index,
        scope: &Scope,
    ) -> Result<Vec<FieldIndex>, DocumentError> {
        let key = field_index::registry_key(&self.keys, scope);
        Ok(field_index::usable(index.get(&key)?.as_deref()))
    }

    /// How the keys begin that queries of a scope read in `index`: whoever keeps these rows as they
    /// are, keeps the answers. Indexes that are still being built are not among them.
    pub fn footprint(
        &self,
        index: &dyn Index,
        scope: &Scope,
    ) -> Result<Vec<Vec<u8>>, DocumentError> {
        let complete = self.indexes(index, scope)?.into_iter().filter(|one| one.complete);
        let entries = complete.map(|one| field_index::entry_prefix(&self.keys, scope, one.number));
        let list = field_index::registry_key(&self.keys, scope);
        Ok(entries.chain([list, self.views(scope)]).collect())
    }

    pub(crate) fn read_view(
        &self,
        key: &[u8],
        value: &[u8],
    ) -> Result<(DocPath, Record), DocumentError> {
        let space = self.keys.space(keys::VIEW).len();
        let wrong = || damaged("document")(rhizome_schema::binary::BinaryError { what: "path" });
        let path = keys::path_of(key, space).ok_or_else(wrong)?;
        Ok((path, Record::from_bytes(value).map_err(damaged("document"))?))
    }

    /// What begins the keys of all documents that may be in a scope.
    pub(crate) fn views(&self, scope: &Scope) -> Vec<u8> {
        match scope {
            Scope::Collection(collection) => self.keys.with(keys::VIEW, &collection.key()),
            Scope::Group(_) => self.keys.space(keys::VIEW),
        }
    }

    /// The documents of the result, in order. A damaged field index costs a scan, and is reported
    /// ([`Documents::on_damaged_index`]).
    pub fn query(&self, index: &dyn Index, query: &Query) -> Result<Vec<Arc<Doc>>, AnswerError> {
        query.validate()?;
        if query.last {
            let mut docs = self.query(index, &query.reversed())?;
            docs.reverse();
            return Ok(docs);
        }
        let Plan::Read(steps) = self.plan(index, query)? else { return self.scan(index, query) };
        let (mut docs, many) = (Vec::new(), steps.len() > 1);
        for (branch, step) in query.branches().iter().zip(&steps) {
            let read = self.read(index, query, branch, step);
            if let Err(AnswerError::Document(DocumentError::Damaged { what, .. })) = &read
                && let (INDEX_ENTRY, Step::Range { number, parts, .. }) = (*what, step)
            {
                self.report_damage(&query.scope, parts, *number);
                return self.scan(index, query);
            }
            docs.append(&mut read?);
        }
        Ok(if many { merged(query, docs) } else { docs })
    }

    /// The result, by looking at every document.
    fn scan(&self, index: &dyn Index, query: &Query) -> Result<Vec<Arc<Doc>>, AnswerError> {
        let views = self.views(&query.scope);
        let keys = Keys { to: prefix_end(&views), from: views };
        Ok(merged(query, self.read_views(index, query, &keys, None)?))
    }

    /// The first documents of one branch.
    fn read(
        &self,
        index: &dyn Index,
        query: &Query,
        branch: &Branch,
        step: &Step,
    ) -> Result<Vec<Arc<Doc>>, AnswerError> {
        match step {
            Step::Document(path) => {
                let doc = self.get(index, path)?.filter(|doc| query.matches(doc));
                Ok(doc.into_iter().collect())
            }
            Step::Names => {
                let keys = bounds(query, branch, &[], self.views(&query.scope));
                self.read_views(index, query, &keys, query.limit)
            }
            Step::Range { number, parts, .. } => {
                let prefix = field_index::entry_prefix(&self.keys, &query.scope, *number);
                let mut docs = self.read_entries(index, query, &Keys::overflow(&prefix), None)?;
                let range = bounds(query, branch, parts, prefix);
                docs.extend(self.read_entries(index, query, &range, query.limit)?);
                // One that is written meanwhile is newer than its entry, and may be met twice.
                Ok(merged(query, docs))
            }
        }
    }

    fn read_views(
        &self,
        index: &dyn Index,
        query: &Query,
        keys: &Keys,
        limit: Option<usize>,
    ) -> Result<Vec<Arc<Doc>>, AnswerError> {
        let found = |key: &[u8], value: &[u8]| {
            let (path, record) = self.read_view(key, value)?;
            Ok(Doc::of(&path, &record))
        };
        collect(index, query, keys, limit, &found)
    }

    fn read_entries(
        &self,
        index: &dyn Index,
        query: &Query,
        keys: &Keys,
        limit: Option<usize>,
    ) -> Result<Vec<Arc<Doc>>, AnswerError> {
        let wrong = || damaged(INDEX_ENTRY)(rhizome_schema::binary::BinaryError { what: "id" });
        let found = |key: &[u8], entry: &[u8]| {
            let path = query.scope.document(key, entry).ok_or_else(wrong)?;
            self.get(index, &path)
        };
        collect(index, query, keys, limit, &found)
    }
}

/// What answers a branch; `Err` is the index that it lacks.
fn step(query: &Query, branch: &Branch, known: &[FieldIndex]) -> Result<Step, Vec<Part>> {
    if let Some(path) = branch.name() {
        return Ok(Step::Document(path.clone()));
    }
    let Some(parts) = index_parts(query, branch) else { return Ok(Step::Names) };
    match known.iter().find(|one| one.complete && one.parts == parts) {
        Some(one) => Ok(Step::Range { number: one.number, parts, used_day: one.used_day }),
        None => Err(parts),
    }
}

/// Sorts documents. One sort for all orders: each of its own would be loaded by every page.
pub(crate) fn sort(docs: &mut [Arc<Doc>], compare: &dyn Fn(&Doc, &Doc) -> std::cmp::Ordering) {
    docs.shared_sort_by(|a, b| compare(a, b));
}

/// Documents that were found, each once, as one result.
fn merged(query: &Query, mut docs: Vec<Arc<Doc>>) -> Vec<Arc<Doc>> {
    let mut paths = FxHashSet::with_capacity_and_hasher(docs.len(), FxBuildHasher);
    docs.retain(|doc| paths.insert(doc.path.clone()));
    sort(&mut docs, &|a, b| query.compare(a, b));
    docs.truncate(query.limit.unwrap_or(usize::MAX));
    docs
}

/// What a row of the index stands for, if it still exists.
type Found<'a> = dyn Fn(&[u8], &[u8]) -> Result<Option<Arc<Doc>>, DocumentError> + 'a;

/// The first matching documents between keys, in the direction of the query.
fn collect(
    index: &dyn Index,
    query: &Query,
    keys: &Keys,
    limit: Option<usize>,
    found: &Found<'_>,
) -> Result<Vec<Arc<Doc>>, AnswerError> {
    let reverse = query.name_direction() == Direction::Descending;
    let mut docs = Vec::new();
    let mut wrong = Ok(());
    let to = keys.to.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
    index
        .scan(Bound::Included(&keys.from), to, reverse, &mut |key, value| {
            match found(key, value) {
                Ok(doc) => docs.extend(doc.filter(|doc| query.matches(doc))),
                Err(error) => wrong = Err(error),
            }
            if wrong.is_err() || limit.is_some_and(|limit| docs.len() >= limit) {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })
        .map_err(DocumentError::from)?;
    wrong?;
    Ok(docs)
}

#[cfg(test)]
mod tests;
