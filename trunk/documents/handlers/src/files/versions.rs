//! Reads the version documents of one folder: all of them, by id, or in path order.
//!
//! Reads by path use a field index, which the first such read starts to build: on `until` and
//! `path` for current versions, and on `path` for earlier ones.

use crate::{Platform, Rows};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Cursor, Direction, Doc, Documents, Operator, Query, Record};
use rhizome_files::{APP, DecodeError, FolderId, Kind, RelPath, Version, VersionId};
use rhizome_request::api_error;
use rhizome_request::walk::Walk;
use rhizome_schema::{DocPath, FieldPath, Fields, Value};
use std::sync::Arc;

/// Documents in the first query of a scan, and after a skip: the rest may be skipped, too.
const PAGE_DOCUMENTS_MIN: usize = 16;

/// The most documents per query. It bounds memory.
const PAGE_DOCUMENTS_MAX: usize = 1_024;

/// The versions of one folder in one replica. All reads block.
#[derive(Clone, Copy)]
pub struct Versions<'a> {
    replica: &'a dyn Platform,
    folder: FolderId,
}

/// What a replica holds under a version id.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Stored {
    /// A version, current or ended.
    Version(Box<Version>),
    /// A document that is not a valid version.
    Rejected(Rejected),
    /// The document was deleted.
    Tombstone,
    /// Nothing.
    Absent,
}

/// A document that is not a valid version.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Rejected {
    /// The document's id.
    pub id: String,
    /// What is wrong with it.
    pub error: DecodeError,
}

/// How a scan continues after a version.
pub(super) enum Next {
    Continue,
    /// Skips the paths that sort before this text.
    SkipTo(String),
    Stop,
}

impl<'a> Versions<'a> {
    /// The versions of `folder`, which need not exist. It checks no grant.
    #[must_use]
    pub fn new(replica: &'a dyn Platform, folder: FolderId) -> Self {
        Self { replica, folder }
    }

    /// Decodes a document of a `versions` collection.
    ///
    /// # Errors
    ///
    /// Fails if it is not a valid version.
    pub fn decode(path: &DocPath, fields: &Fields) -> Result<Version, Rejected> {
        Version::from_fields(path.id(), fields)
            .map_err(|error| Rejected { id: path.id().to_owned(), error })
    }

    /// Whether a document has only times, because a device ended a version that had expired
    /// elsewhere. It counts as deleted.
    #[must_use]
    pub fn is_remnant(fields: &Fields) -> bool {
        fields.contains_key("until") && fields.keys().all(|name| name == "from" || name == "until")
    }

    /// Reads one document.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn get(self, id: VersionId) -> Result<Stored, ApiError> {
        let record = self.record(id)?;
        let is_written = record.value.is_some() || record.stamps.own.is_some();
        let value = record.value.filter(|fields| !Self::is_remnant(fields));
        Ok(match value.map(|fields| Self::decode(&self.folder.version(id), &fields)) {
            Some(Ok(version)) => Stored::Version(Box::new(version)),
            Some(Err(rejected)) => Stored::Rejected(rejected),
            None if is_written => Stored::Tombstone,
            None => Stored::Absent,
        })
    }

    /// Visits every document, current or ended, in id order and from one snapshot.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each(self, visit: &mut dyn FnMut(Result<Version, Rejected>)) -> Result<(), ApiError> {
        self.replica.blocking(|| {
            let index = self.replica.snapshot(Rows::Documents);
            Walk::new(&*index, APP, Some(&self.folder.versions()), None).each(|path, record| {
                if let Some(fields) = record.value.filter(|it| !Self::is_remnant(it)) {
                    visit(Self::decode(&path, &fields));
                }
                true
            })
        })
    }

    /// The current and ended versions with exactly this path, in id order.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn at(self, path: &RelPath) -> Result<Vec<Version>, ApiError> {
        self.collect(path.as_str(), &format!("{path}\0"), false)
    }

    pub(super) fn replica(self) -> &'a dyn Platform {
        self.replica
    }

    /// The id of the folder.
    #[must_use]
    pub fn folder(self) -> FolderId {
        self.folder
    }

    pub(super) fn record(self, id: VersionId) -> Result<Record, ApiError> {
        let record = Documents::new(APP).record(self.replica.index(), &self.folder.version(id));
        Ok(record.map_err(|error| api_error::documents(&error))?.unwrap_or_default())
    }

    /// The version that a request names by its full id.
    pub(super) fn named(self, id: &str) -> Result<Version, ApiError> {
        match id.parse().ok().map(|id| self.get(id)).transpose()? {
            Some(Stored::Version(version)) => Ok(*version),
            _ => Err(no_such_version(id)),
        }
    }

    /// The versions with exactly this path that are current, or were at `at_ms`.
    pub(super) fn live_at(
        self,
        path: &RelPath,
        at_ms: Option<u64>,
    ) -> Result<Vec<Version>, ApiError> {
        let mut found = self.collect(path.as_str(), &format!("{path}\0"), at_ms.is_none())?;
        found.retain(|version| is_live(version, at_ms));
        Ok(found)
    }

    /// The current versions at or below `path`, in path order.
    pub(super) fn current_within(self, path: &RelPath) -> Result<Vec<Version>, ApiError> {
        let mut found = self.live_at(path, None)?;
        found.extend(self.collect(&format!("{path}/"), &end_of(path.as_str()), true)?);
        Ok(found)
    }

    /// Whether anything below `path` is current, or was at `at_ms`.
    pub(super) fn has_children(self, path: &RelPath, at_ms: Option<u64>) -> Result<bool, ApiError> {
        let mut is_found = false;
        let (from, to) = (format!("{path}/"), end_of(path.as_str()));
        self.scan(&from, Some(&to), at_ms.is_none(), &mut |version| {
            is_found = is_live(&version, at_ms);
            Ok(if is_found { Next::Stop } else { Next::Continue })
        })?;
        Ok(is_found)
    }

    /// Fails if a file or a link is where `path` needs a directory.
    pub(super) fn check_ancestors(self, path: &RelPath) -> Result<(), ApiError> {
        for ancestor in path.ancestors() {
            if self.live_at(&ancestor, None)?.iter().any(|it| it.kind != Kind::Directory) {
                let message = format!("cannot create `{path}`: `{ancestor}` is not a directory");
                return Err(ApiError::new(Problem::PRECONDITION, message));
            }
        }
        Ok(())
    }

    fn collect(self, from: &str, to: &str, only_current: bool) -> Result<Vec<Version>, ApiError> {
        let mut found = Vec::new();
        self.scan(from, Some(to), only_current, &mut |version| {
            found.push(version);
            Ok(Next::Continue)
        })?;
        Ok(found)
    }

    /// Visits the valid versions with `from <= path < to`, by path and then by id.
    pub(super) fn scan(
        self,
        from: &str,
        to: Option<&str>,
        only_current: bool,
        visit: &mut dyn FnMut(Version) -> Result<Next, ApiError>,
    ) -> Result<(), ApiError> {
        let cursor = |text: &str, inclusive| Cursor { values: vec![text.into()], inclusive };
        let mut query = Query {
            start: Some(cursor(from, true)),
            end: to.map(|to| cursor(to, false)),
            ..self.by_path(only_current)?
        };
        let (mut floor, mut limit) = (String::new(), PAGE_DOCUMENTS_MIN);
        loop {
            query.limit = Some(limit);
            let (page, is_indexed) = self.query(&query)?;
            for document in &page {
                match Self::decode(&document.path, &document.fields) {
                    Ok(version) if only_current && !version.is_current() => {}
                    Ok(version) if version.path.as_str() >= floor.as_str() => {
                        match visit(version)? {
                            Next::Continue => {}
                            Next::SkipTo(text) => floor = text,
                            Next::Stop => return Ok(()),
                        }
                    }
                    _ => {}
                }
            }
            let Some(last) = page.get(limit - 1) else { return Ok(()) };
            // Without the index, every query reads the whole collection.
            limit = if is_indexed { PAGE_DOCUMENTS_MAX.min(4 * limit) } else { PAGE_DOCUMENTS_MAX };
            query.start = Some(match last.fields.get("path") {
                Some(Value::Text(path)) if *path < floor => {
                    limit = if is_indexed { PAGE_DOCUMENTS_MIN } else { limit };
                    cursor(&floor, true)
                }
                Some(path @ Value::Text(_)) => {
                    let values = vec![path.clone(), Value::Reference(last.path.clone())];
                    Cursor { values, inclusive: false }
                }
                // Values of other types sort after all paths.
                _ => return Ok(()),
            });
        }
    }

    /// The query for all documents in path order. With `only_current`, it may omit ended versions.
    fn by_path(self, only_current: bool) -> Result<Query, ApiError> {
        // No release writes a greater `until`, but such a version would be current too.
        let greater = Query { limit: Some(1), ..self.by_until(Operator::Greater)? };
        let order = [rhizome_request::field("path")?, FieldPath::document_id()];
        let order = order.map(|field| (field, Direction::Ascending)).into();
        let all = Query { order, ..Query::of(self.folder.versions()) };
        // The index of an earlier release serves until the one with `until` is built.
        let has_path_index = || {
            let plan = || self.replica.documents(APP).plan(self.replica.index(), &all);
            self.replica.blocking(plan).is_ok_and(|plan| plan.is_indexed())
        };
        if only_current
            && (self.is_indexed(&greater)? || !has_path_index())
            && self.query(&greater)?.0.is_empty()
        {
            return self.by_until(Operator::Equal);
        }
        Ok(all)
    }

    /// The results of a query, and whether a field index answered it.
    pub(super) fn query(self, query: &Query) -> Result<(Vec<Arc<Doc>>, bool), ApiError> {
        let documents = self.replica.documents(APP);
        let found = self.replica.blocking(|| {
            let (index, plan) = self.replica.prepare_query(&documents, query)?;
            documents.query(&*index, query).map(|page| (page, plan.is_indexed()))
        });
        found.map_err(|error| api_error::query(&error))
    }
}

/// Whether a version is current, or was at `at_ms`.
pub(super) fn is_live(version: &Version, at_ms: Option<u64>) -> bool {
    at_ms.map_or(version.is_current(), |at_ms| version.was_current_at(at_ms))
}

/// The first text that sorts after every path below `directory`: `0` follows `/` in ASCII.
pub(super) fn end_of(directory: &str) -> String {
    format!("{directory}0")
}

pub(super) fn no_such_version(id: &str) -> ApiError {
    ApiError::new(Problem::FILE_NOT_FOUND, format!("there is no version `{id}`"))
        .hint("rhizome folder history PATH")
}
