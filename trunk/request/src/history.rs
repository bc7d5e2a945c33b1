//! What happened to a document: telling it, and going back to an earlier state.

use crate::api_error::{self, command_for, missing};
use crate::conflict::id_of;
use crate::{fields_json, operation_json, position, value_json};
use rhizome_api::data::{
    CHECKPOINT, HISTORY_DEFAULT, HISTORY_MAX, HistoryEntry as Told, HistoryRequest, RestoreRequest,
};
use rhizome_api::{ApiError, Problem, word};
use rhizome_doc::{Batch, Conflict, Documents, HistoryEntry, Merge, Mutation, Op, Record, find};
use rhizome_log::{Index, OpenEvent};
use rhizome_schema::{DocPath, Fields};
use serde_json::{Map, Value as Json, json};
use std::sync::Arc;

/// The shortest end of a name that is taken for a change.
const NAME_MIN: usize = 6;

/// The past of one document.
pub struct Past {
    app: String,
    path: DocPath,
    record: Record,
    /// What it was before the changes that are here.
    start: Record,
    /// Oldest first.
    changes: Vec<HistoryEntry>,
}

impl Past {
    /// Looks it up.
    pub fn of(index: &dyn Index, app: Option<String>, path: &str) -> Result<Self, ApiError> {
        let app = crate::app(app)?;
        let documents = Documents::new(&app);
        let path = crate::document(path)?;
        let changes = documents.history(index, &path);
        let changes = changes.map_err(|error| api_error::documents(&error))?;
        let record =
            documents.record(index, &path).map_err(|error| api_error::documents(&error))?;
        let record = record.ok_or_else(|| missing(&app, &path))?;
        Ok(Self { app, path, record, start: Record::default(), changes })
    }

    /// Its path.
    #[must_use]
    pub const fn path(&self) -> &DocPath {
        &self.path
    }

    /// Goes on from what the document was in the checkpoint at which this device begins.
    #[must_use]
    pub fn starting_with(self, start: Option<Record>) -> Self {
        Self { start: start.unwrap_or_default(), ..self }
    }

    /// The changes that a request asks for, newest first.
    pub fn asked(&self, request: &HistoryRequest) -> impl Iterator<Item = &HistoryEntry> {
        let limit = request.limit.unwrap_or(HISTORY_DEFAULT).clamp(1, HISTORY_MAX);
        self.changes.iter().rev().take(usize::try_from(limit).unwrap_or(usize::MAX))
    }

    /// A change as it is told, given what its event says. Who wrote it, and how far it has
    /// travelled, is for whoever knows.
    #[must_use]
    pub fn told(&self, change: &HistoryEntry, batch: Option<&Batch>) -> Told {
        let is_it = |conflict: &rhizome_doc::Conflict| {
            conflict.stamp.log == change.log && conflict.stamp.seq == change.seq
        };
        Told {
            event: change.id.to_string(),
            at_ms: change.hlc.ms(),
            kind: change.summary.as_str().to_owned(),
            fields: batch.map(|batch| assigned(batch, &self.path)).unwrap_or_default(),
            position: change.at.map(position),
            yielded: self.record.conflicts.iter().any(is_it),
            ..Told::default()
        }
    }

    /// How many changes came before those that are here.
    #[must_use]
    pub fn earlier(&self) -> u64 {
        let committed = self.changes.iter().filter(|change| change.at.is_some()).count() as u64;
        self.record.changes.saturating_sub(committed)
    }

    /// The changes up to the one that a request names by its event, oldest first.
    pub fn until(&self, request: &RestoreRequest) -> Result<&[HistoryEntry], ApiError> {
        if request.event == CHECKPOINT && self.earlier() > 0 {
            return Ok(&[]);
        }
        let is_meant = |change: &HistoryEntry| {
            request.event.len() >= NAME_MIN && change.id.to_string().ends_with(&request.event)
        };
        let at = self.changes.iter().position(is_meant).ok_or_else(|| {
            let path = self.path.as_str();
            let message = format!("`{path}` has no change `{}`", request.event);
            let hint = command_for(&self.app, &format!("rhizome data history {}", word(path)));
            ApiError::new(Problem::NOT_FOUND, message).hint(hint)
        })?;
        Ok(&self.changes[..=at])
    }

    /// The write that brings the document back as the last of these changes had left it. One that
    /// lost against another left nothing where both met: then it is as its author saw it.
    /// Where that is gone with a checkpoint, it is what was left, if a part of the change is in it.
    pub fn restoring(self, changes: &[OpenEvent]) -> Result<Mutation, ApiError> {
        let left = |gone| {
            let before = self.after(&changes[..changes.len().saturating_sub(1)])?.value;
            let left = self.after(changes)?.value;
            if left.is_some() && left != before { Ok(left) } else { Err(gone) }
        };
        let was = self.seen_after(changes).or_else(left)?;
        Ok(self.writing(was))
    }

    fn writing(self, was: Option<Arc<Fields>>) -> Mutation {
        match was {
            Some(fields) => Mutation::set(self.path, Arc::unwrap_or_clone(fields)),
            None => Mutation::delete(self.path),
        }
    }

    /// The write that brings back a value, named by its id, that lost by the last of these changes:
    /// as its author saw it, and of a document that is deleted all there was.
    pub fn taking(self, changes: &[OpenEvent], id: &str) -> Result<Mutation, ApiError> {
        let seen = self.seen_after(changes)?;
        let wanted = self.record.conflicts.iter().find(|conflict| id_of(conflict) == id);
        let Some(conflict) = wanted.filter(|_| self.record.value.is_some()) else {
            return Ok(self.writing(seen));
        };
        let lost = seen.as_deref().and_then(|seen| find(seen, &conflict.field)).cloned();
        let whole = Conflict { lost, ..conflict.clone() }.taken(&self.path);
        let odd = || ApiError::new(Problem::DAMAGED, "a value that lost is no part of a document");
        whole.ok_or_else(odd)
    }

    /// What these changes left.
    fn after(&self, changes: &[OpenEvent]) -> Result<Record, ApiError> {
        if self.start.changes != self.earlier() {
            return Err(gone());
        }
        let record = self.start.clone().after(&self.path, changes);
        record.map_err(|error| api_error::write(&error.into()))
    }

    /// The document as the author of the last of these changes saw it then.
    fn seen_after(&self, changes: &[OpenEvent]) -> Result<Option<Arc<Fields>>, ApiError> {
        let was = self.after(changes)?;
        let Some(last) = changes.last().filter(|last| lost(last, &was)) else {
            return Ok(was.value);
        };
        let seen = changes.iter().filter(|one| one.id == last.id || knows(last, one));
        let was = self.after(&seen.cloned().collect::<Vec<_>>())?;
        // It lost against something in the checkpoint, which cannot be left out.
        if self.earlier() > 0 && lost(last, &was) { Err(gone()) } else { Ok(was.value) }
    }
}

fn gone() -> ApiError {
    let message = "what that change was made to is only left as a checkpoint";
    ApiError::new(Problem::PRECONDITION, message)
}

/// Whether something that a change wrote lost in a document.
fn lost(change: &OpenEvent, record: &Record) -> bool {
    record.conflicts.iter().any(|one| (one.stamp.log, one.stamp.seq) == (change.log, change.seq))
}

/// Whether the author of a change had seen another.
fn knows(change: &OpenEvent, other: &OpenEvent) -> bool {
    let known = change.knows.get(&other.log).copied().unwrap_or_default();
    known >= other.seq || (other.log == change.log && other.seq < change.seq)
}

/// What a batch assigned in one document, as a request would have it.
#[must_use]
pub fn assigned(batch: &Batch, path: &DocPath) -> Json {
    let mut fields = Map::new();
    for mutation in batch.ops.iter().filter(|mutation| mutation.path == *path) {
        let ops = match &mutation.op {
            Op::Delete => {
                fields.clear();
                continue;
            }
            Op::Set { value, ops, merge: Merge::Fields(paths) } => {
                for path in paths {
                    let written = find(value, path.names())
                        .map_or_else(|| json!({ "$delete": true }), value_json);
                    fields.insert(path.to_string(), written);
                }
                ops
            }
            Op::Set { value, ops, .. } => {
                if let Json::Object(assigned) = fields_json(value) {
                    fields.extend(assigned);
                }
                ops
            }
            Op::Update(ops) => ops,
        };
        fields.extend(ops.iter().map(|(field, op)| (field.to_string(), operation_json(op))));
    }
    Json::Object(fields)
}
