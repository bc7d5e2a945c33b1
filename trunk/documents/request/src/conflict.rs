//! Values that lost against others whose writers did not know them: telling them, and settling it.

use crate::api_error::{self, command_for, missing};
use crate::{Left, fields_json, value_json};
use rhizome_api::conflict::{Contested, ListAnswer, ListRequest, Lost, ResolveRequest};
use rhizome_api::data::RestoreRequest;
use rhizome_api::{ApiError, Problem, word};
use rhizome_doc::{Conflict, Documents, Mutation, Record, Why};
use rhizome_log::{Index, LogId};
use rhizome_schema::{DocPath, FieldPath, Value};
use sha2::{Digest, Sha256};

/// Most documents of one answer, and how many without being asked.
const MAX: u64 = 10_000;
const DEFAULT: u64 = 100;

/// Lists documents with values that lost, and what is `left` of changes that did not count; `name`
/// says what the author of a log is called.
pub fn conflicts(
    index: &dyn Index,
    request: ListRequest,
    left: Vec<Left>,
    name: impl Fn(&LogId) -> String,
) -> Result<ListAnswer, ApiError> {
    let app = crate::app(request.app)?;
    let limit = request.limit.unwrap_or(DEFAULT).clamp(1, MAX) as usize;
    if let Some(path) = request.path.as_deref().and_then(|path| DocPath::parse(path).ok()) {
        let record = Documents::new(&app).record(index, &path);
        let record = record.map_err(|error| api_error::documents(&error))?;
        let left: Vec<Left> = left.into_iter().filter(|one| one.path == path).collect();
        if record.is_none() && left.is_empty() {
            return Err(missing(&app, &path));
        }
        let found = record.and_then(|record| contested(&path, &record, &name));
        let mut documents = found.into_iter().collect();
        add(index, &app, &mut documents, left)?;
        return Ok(ListAnswer { documents, more: false });
    }
    let collection = request.path.as_deref().map(crate::collection).transpose()?;
    let (store, failed) = (Documents::new(&app), |error| api_error::documents(&error));
    let paths = store.conflicted(index, collection.as_ref(), limit + 1).map_err(failed)?;
    let (mut documents, more) = (Vec::new(), paths.len() > limit);
    for path in paths.iter().take(limit) {
        let record = store.record(index, path).map_err(failed)?;
        documents.extend(record.and_then(|record| contested(path, &record, &name)));
    }
    let of = |one: &Left| collection.as_ref().is_none_or(|of| one.path.collection() == *of);
    add(index, &app, &mut documents, left.into_iter().filter(of).collect())?;
    Ok(ListAnswer { documents, more })
}

/// Adds what is left of changes that did not count to the documents that it was about.
fn add(
    index: &dyn Index,
    app: &str,
    documents: &mut Vec<Contested>,
    left: Vec<Left>,
) -> Result<(), ApiError> {
    for Left { path, lost, .. } in left {
        let place = documents.binary_search_by(|one| one.path.as_str().cmp(path.as_str()));
        let place = match place {
            Ok(place) => place,
            Err(place) => {
                let now = Documents::new(app).get(index, &path);
                let now = now.map_err(|error| api_error::documents(&error))?;
                let fields = now.map(|now| fields_json(&now.fields));
                let path = path.as_str().to_owned();
                documents.insert(place, Contested { path, fields, lost: Vec::new() });
                place
            }
        };
        documents[place].lost.push(lost);
    }
    Ok(())
}

fn contested(
    path: &DocPath,
    record: &Record,
    name: &impl Fn(&LogId) -> String,
) -> Option<Contested> {
    let lost = Vec::from_iter(record.reported_conflicts(path).map(|it| lost(it, name)));
    (!lost.is_empty()).then(|| Contested {
        path: path.as_str().to_owned(),
        fields: record.value.as_deref().map(fields_json),
        lost,
    })
}

fn lost(conflict: &Conflict, name: &impl Fn(&LogId) -> String) -> Lost {
    let field = FieldPath::new(conflict.field.clone()).ok().map(|field| field.to_string());
    Lost {
        id: id_of(conflict),
        field,
        value: conflict.lost.as_ref().map(value_json),
        device: name(&conflict.stamp.log),
        at_ms: conflict.stamp.clock.ms(),
        overwritten: conflict.why == Why::Overwritten,
    }
}

/// Names a value by who wrote it, where in which log, and the field. Four bytes of the hash do: a
/// document has a few dozen such values at most.
#[must_use]
pub fn id_of(conflict: &Conflict) -> String {
    id_of_change(&conflict.stamp.log, conflict.stamp.seq, &conflict.field)
}

pub(crate) fn id_of_change(log: &LogId, seq: u64, field: &[String]) -> String {
    let mut hasher = Sha256::new();
    hasher.update(log.to_bytes());
    hasher.update(seq.to_be_bytes());
    field.iter().for_each(|name| {
        hasher.update((name.len() as u64).to_be_bytes());
        hasher.update(name);
    });
    let [a, b, c, d, ..] = <[u8; 32]>::from(hasher.finalize());
    format!("{:08x}", u32::from_be_bytes([a, b, c, d]))
}

/// The newest change of a document, if what is to be taken back needs its past: all of a document
/// that is deleted, or a text or a list of which edits lost. `None`: the value says it all.
pub fn reviving(
    index: &dyn Index,
    request: &ResolveRequest,
) -> Result<Option<RestoreRequest>, ApiError> {
    let documents = Documents::new(&crate::app(request.app.clone())?);
    let path = crate::document(&request.path)?;
    let record = documents.record(index, &path).map_err(|error| api_error::documents(&error))?;
    let Some(record) = record else { return Ok(None) };
    let wanted = |conflict: &&Conflict| request.take.as_ref() == Some(&id_of(conflict));
    let knows_more = |conflict: &&Conflict| record.value.is_none() || may_be_edit(conflict);
    let Some(taken) = record.conflicts.iter().find(wanted).filter(knows_more) else {
        return Ok(None);
    };
    let taken = last_like(&record, taken);
    let changes = documents.history(index, &path).map_err(|error| api_error::documents(&error))?;
    let by = (taken.stamp.log, taken.stamp.seq);
    let is_here = changes.iter().any(|change| (change.log, change.seq) == by);
    Ok(changes.last().filter(|_| is_here).map(|change| RestoreRequest {
        app: request.app.clone(),
        path: request.path.clone(),
        event: change.id.to_string(),
        wait: request.wait,
        timeout_ms: request.timeout_ms,
    }))
}

/// Records of earlier versions say of an edit that it yielded.
fn may_be_edit(conflict: &Conflict) -> bool {
    conflict.why != Why::Overwritten
        && matches!(conflict.lost, Some(Value::Text(_) | Value::Array(_)))
}

/// Each letter that was typed loses by itself, and taking one settles all: so the last is taken.
pub(crate) fn last_like<'r>(record: &'r Record, taken: &'r Conflict) -> &'r Conflict {
    let goes_on = |later: &&Conflict| {
        may_be_edit(later) && (later.stamp.log, &later.field) == (taken.stamp.log, &taken.field)
    };
    record.conflicts.iter().rfind(goes_on).filter(|_| may_be_edit(taken)).unwrap_or(taken)
}

/// Why an edit is not taken whose text is nowhere: a few letters would replace a whole one.
pub(crate) fn adrift(app: &str, path: &DocPath) -> ApiError {
    let message = "cannot restore the edit: the text it was based on is quarantined or no longer \
                   stored; copy the edit from the conflict list";
    let list = format!("rhizome conflict list {}", word(path.as_str()));
    ApiError::new(Problem::PRECONDITION, message).hint(command_for(app, &list))
}

/// The write that settles the conflicts of a document: one value comes back, or all stays as it is.
/// That may be what is `left` of a change that did not count.
pub fn settling(
    index: &dyn Index,
    request: &ResolveRequest,
    left: &[Left],
) -> Result<Mutation, ApiError> {
    let app = crate::app(request.app.clone())?;
    let documents = Documents::new(&app);
    let path = crate::document(&request.path)?;
    let record = documents.record(index, &path).map_err(|error| api_error::documents(&error))?;
    let exists = record.as_ref().is_some_and(|record| record.value.is_some());
    let kept = record.as_ref().and_then(|record| record.kept(&path));
    let mut left = left.iter().filter(|one| one.path == path);
    let meant = left.find(|one| request.take.as_ref().is_none_or(|id| one.lost.id == *id));
    match (meant, &request.take) {
        (Some(one), Some(_)) => return Ok(one.again.clone()),
        (Some(one), None) if kept.is_none() => return Ok(one.kept(exists)),
        _ => {}
    }
    let record = record.ok_or_else(|| missing(&app, &path))?;
    let settled = match &request.take {
        None => kept,
        Some(id) => {
            let wanted = record.conflicts.iter().find(|conflict| id_of(conflict) == *id);
            if wanted.is_some_and(|conflict| conflict.why == Why::Adrift) {
                return Err(adrift(&app, &path));
            }
            wanted.and_then(|conflict| conflict.taken(&path))
        }
    };
    settled.ok_or_else(|| {
        let message = match &request.take {
            None => format!("`{}` has no conflicts", path.as_str()),
            Some(id) => format!("`{}` has no conflicting value {id}", path.as_str()),
        };
        let hint = format!("rhizome conflict list {}", word(path.as_str()));
        let hint = command_for(&app, &hint);
        ApiError::new(Problem::NOT_FOUND, message).hint(hint)
    })
}
