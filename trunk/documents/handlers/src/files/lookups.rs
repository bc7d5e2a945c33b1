//! Finds versions of a large folder by other fields than their path.
//!
//! The first lookup starts to build the field index that it needs. A query without its index reads
//! the whole folder, so until then the caller makes one pass instead of many lookups.

use super::Versions;
use rhizome_api::ApiError;
use rhizome_doc::{Cursor, Direction, Documents, Operator, Query};
use rhizome_files::{APP, UNTIL_MAX, Version};
use rhizome_request::api_error;
use rhizome_schema::{FieldPath, Value};

/// A pass over fewer versions takes milliseconds, which is not worth an index.
const INDEXED_VERSIONS_MIN: u64 = 500;

/// A lookup costs about as much as reading this many versions in a pass.
const VERSIONS_PER_LOOKUP: u64 = 4;

/// The most documents per query. It bounds memory.
const PAGE_DOCUMENTS: usize = 256;

impl Versions<'_> {
    /// Visits the valid versions whose contents have one of `sizes`, which must be sorted and
    /// distinct. With few sizes it reads no others.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each_of_size(
        self,
        sizes: &[u64],
        visit: &mut dyn FnMut(Version),
    ) -> Result<(), ApiError> {
        let query = |size: &u64| self.with("size", Operator::Equal, Value::Int(size.cast_signed()));
        let Some(first) = sizes.first() else { return Ok(()) };
        if self.prefers_lookups(sizes.len())? && self.is_indexed(&query(first)?)? {
            return sizes.iter().try_for_each(|size| self.each_result(query(size)?, visit));
        }
        self.each(&mut |version| {
            let version = version.ok().filter(|it| sizes.binary_search(&it.size).is_ok());
            version.into_iter().for_each(&mut *visit);
        })
    }

    /// Visits the valid ended versions, unless a pass is needed. Returns whether it did.
    pub(super) fn try_each_ended(self, visit: &mut dyn FnMut(Version)) -> Result<bool, ApiError> {
        let query = self.by_until(Operator::Less)?;
        let is_indexed = self.prefers_lookups(1)? && self.is_indexed(&query)?;
        if is_indexed {
            self.each_result(query, visit)?;
        }
        Ok(is_indexed)
    }

    /// Keeps the `ended` versions that have no child, and whose file and path are not in use.
    /// Returns `None` if a pass is needed.
    pub(super) fn try_keep_deleted(
        self,
        ended: Vec<Version>,
    ) -> Result<Option<Vec<Version>>, ApiError> {
        if !self.prefers_lookups(ended.len())? {
            return Ok(None);
        }
        let mut deleted = Vec::new();
        for version in ended {
            if !self.live_at(&version.path, None)?.is_empty() {
                continue;
            }
            let (id, file) = (version.id.to_string().into(), version.file.to_string().into());
            let children = self.with("parents", Operator::ArrayContains, id)?;
            let same_file = self.with("file", Operator::Equal, file)?;
            if !(self.is_indexed(&children)? & self.is_indexed(&same_file)?) {
                return Ok(None);
            }
            let mut is_continued = false;
            self.each_result(children, &mut |_| is_continued = true)?;
            if !is_continued {
                self.each_result(same_file, &mut |other| is_continued |= other.is_current())?;
            }
            deleted.extend((!is_continued).then_some(version));
        }
        Ok(Some(deleted))
    }

    /// The documents whose `until` compares so with that of a current version, by `until` and path.
    pub(super) fn by_until(self, operator: Operator) -> Result<Query, ApiError> {
        let mut query = self.with("until", operator, Value::Int(UNTIL_MAX.cast_signed()))?;
        query.order.insert(0, (rhizome_request::field("path")?, Direction::Ascending));
        if operator != Operator::Equal {
            query.order.insert(0, (rhizome_request::field("until")?, Direction::Ascending));
        }
        Ok(query)
    }

    /// The documents that meet one condition, by id.
    fn with(self, field: &str, operator: Operator, value: Value) -> Result<Query, ApiError> {
        let filter = rhizome_doc::Filter { field: rhizome_request::field(field)?, operator, value };
        Ok(Query {
            conditions: vec![rhizome_doc::Condition::Is(filter)],
            order: vec![(FieldPath::document_id(), Direction::Ascending)],
            ..Query::of(self.folder().versions())
        })
    }

    /// Whether `count` lookups are faster than a pass.
    fn prefers_lookups(self, count: usize) -> Result<bool, ApiError> {
        let (collection, mut versions) = (self.folder().versions(), 0);
        let counted =
            Documents::new(APP).each_collection(self.replica().index(), &mut |name, it| {
                versions += if name == collection.as_str() { it } else { 0 };
            });
        counted.map_err(|error| api_error::documents(&error))?;
        Ok(versions >= INDEXED_VERSIONS_MIN.max(count as u64 * VERSIONS_PER_LOOKUP))
    }

    /// Whether a field index answers `query`. If none does, this starts to build one.
    pub(super) fn is_indexed(self, query: &Query) -> Result<bool, ApiError> {
        let (replica, documents) = (self.replica(), self.replica().documents(APP));
        let plan = replica.blocking(|| replica.prepare_query(&documents, query).map(|it| it.1));
        Ok(plan.map_err(|error| api_error::query(&error))?.is_indexed())
    }

    /// Visits the valid versions among the results of a query, which are ordered by id last.
    fn each_result(self, mut query: Query, visit: &mut dyn FnMut(Version)) -> Result<(), ApiError> {
        query.limit = Some(PAGE_DOCUMENTS);
        loop {
            let (page, _) = self.query(&query)?;
            let versions = page.iter().filter_map(|it| Self::decode(&it.path, &it.fields).ok());
            versions.for_each(&mut *visit);
            let Some(last) = page.get(PAGE_DOCUMENTS - 1) else { return Ok(()) };
            let fields = query.order.iter().filter(|(field, _)| !field.is_document_id());
            let values =
                fields.filter_map(|(field, _)| last.fields.get(&field.names()[0]).cloned());
            let values = values.chain([Value::Reference(last.path.clone())]).collect();
            query.start = Some(Cursor { values, inclusive: false });
        }
    }
}
