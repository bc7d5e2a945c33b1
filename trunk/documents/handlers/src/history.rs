//! The history of a document: listing its changes, and reading or restoring an earlier version.

use crate::context::Context;
use crate::files::Versions;
use crate::platform::Platform;
use crate::quarantine;
use crate::write::{self, Wait};
use rhizome_api::data::{
    HistoryAnswer, HistoryEntry, HistoryRequest, RestoreRequest, VersionAnswer, VersionRequest,
    WriteAnswer,
};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Documents, HistoryEntry as Change, Record};
use rhizome_engine::{HistoryReader, Opened, record_at_start};
use rhizome_log::{LogId, OpenEvent};
use rhizome_replica::{Access, Replica};
use rhizome_request::{Past, api_error};

/// Maximum number of events read in one query of the replica, which blocks writers.
pub(crate) const LOOK_EVENTS: usize = 16;

/// Before the `event` of a [`VersionRequest`], selects the version that the event's author saw.
const SEEN_PREFIX: &str = "seen:";

pub(crate) async fn list(
    context: &dyn Context,
    request: HistoryRequest,
) -> Result<HistoryAnswer, ApiError> {
    list_in(&*context.replica()?, request).await
}

/// Lists who changed a document, when, and on which device.
///
/// # Errors
///
/// Fails if the request is invalid, or the document never existed.
pub async fn list_in(
    replica: &dyn Platform,
    request: HistoryRequest,
) -> Result<HistoryAnswer, ApiError> {
    if request.limit == Some(0) {
        return Err(ApiError::new(Problem::INVALID, "the limit must be at least 1"));
    }
    let progress = replica.progress().await?;
    let past = past(replica, request.app.clone(), &request.path)?;
    let mut entries = Vec::new();
    for changes in past.asked(&request)?.chunks(LOOK_EVENTS) {
        let events: Vec<_> = changes.iter().map(|change| (change.log, change.seq)).collect();
        let open = move |replica: &Replica, access: &Access<'_, '_>| {
            let read = |(log, seq): &(LogId, u64)| Opened::read(replica, access, log, *seq)?.batch;
            events.iter().map(read).collect::<Vec<_>>()
        };
        for (change, batch) in changes.iter().zip(replica.look(open).await?) {
            let first_by = batch.as_ref().and_then(quarantine::first_by);
            entries.push(HistoryEntry {
                device: progress.name(&change.log.author),
                first_by: first_by.map(|device| progress.name(&device)),
                durability: match change.at {
                    Some(at) => progress.durability_at(at),
                    None => progress.pending_event(&change.log, change.seq),
                },
                ..past.told(change, batch.as_ref())
            });
        }
    }
    Ok(HistoryAnswer { path: request.path, entries, earlier: past.earlier() })
}

pub(crate) async fn restore(
    context: &dyn Context,
    request: RestoreRequest,
) -> Result<WriteAnswer, ApiError> {
    restore_in(&*context.replica()?, request).await
}

/// Writes a document as it was after one of its changes.
///
/// # Errors
///
/// As for [`version_in`], or if the write is refused.
pub async fn restore_in(
    replica: &dyn Platform,
    request: RestoreRequest,
) -> Result<WriteAnswer, ApiError> {
    let (past, events) = up_to(replica, &request).await?;
    let (app, wait) =
        (rhizome_request::app(request.app)?, Wait::of(request.wait, request.timeout_ms));
    let batch = Batch::new(vec![past.restoring(&events)?]);
    crate::files::check_direct_write(replica.index(), &app, &batch)?;
    write::write_own(replica, &app, &batch, wait).await
}

pub(crate) async fn version(
    context: &dyn Context,
    request: VersionRequest,
) -> Result<VersionAnswer, ApiError> {
    version_in(&*context.replica()?, request).await
}

/// Reads a document as it was after one of its changes. `seen:EVENT` leaves out the concurrent
/// changes that the history orders before that one.
///
/// # Errors
///
/// Fails if the document has no such change, or the version depends on pruned history.
pub async fn version_in(
    replica: &dyn Platform,
    VersionRequest { app, path, event }: VersionRequest,
) -> Result<VersionAnswer, ApiError> {
    let seen = event.strip_prefix(SEEN_PREFIX);
    let event = seen.unwrap_or(&event).to_owned();
    let request = RestoreRequest { app, path, event, wait: None, timeout_ms: None };
    let (past, mut events) = up_to(replica, &request).await?;
    if seen.is_some()
        && let Some(last) = events.last().cloned()
    {
        let known = |log: &LogId| last.knows.get(log).copied().unwrap_or_default();
        events.retain(|it| it.log == last.log || it.seq <= known(&it.log));
    }
    let fields = replica.blocking(|| past.version(&events))?;
    Ok(VersionAnswer { fields: fields.as_deref().map(rhizome_request::fields_json).into() })
}

pub(crate) fn past(
    replica: &dyn Platform,
    app: Option<String>,
    path: &str,
) -> Result<Past, ApiError> {
    if is_expired(replica, app.as_deref(), path)? {
        let message = format!("`{path}` has expired, so its history cannot be read");
        return Err(ApiError::new(Problem::PRECONDITION, message));
    }
    replica.blocking(|| Past::of(replica.index(), app, path))
}

/// Whether a space has deleted this version or pack of a folder. Its history has the keys of
/// contents that may have been withdrawn from the members.
pub(crate) fn is_expired(
    replica: &dyn Platform,
    app: Option<&str>,
    path: &str,
) -> Result<bool, ApiError> {
    if !replica.is_space() || app != Some(rhizome_files::APP) {
        return Ok(false);
    }
    let path = rhizome_request::document(path)?;
    let record = Documents::new(rhizome_files::APP).record(replica.index(), &path);
    let record = record.map_err(|error| api_error::documents(&error))?;
    let is_deleted = |it: Record| it.value.is_none_or(|fields| Versions::is_remnant(&fields));
    Ok(path.segments().next() == Some(rhizome_files::FOLDERS) && record.is_some_and(is_deleted))
}

/// A document's history, and its events up to the one that the request names.
pub(crate) async fn up_to(
    replica: &dyn Platform,
    request: &RestoreRequest,
) -> Result<(Past, Vec<OpenEvent>), ApiError> {
    let app = rhizome_request::app(request.app.clone())?;
    let past = past(replica, Some(app.clone()), &request.path)?;
    let changes = past.until(request)?.to_vec();
    read_changes(replica, &app, past, &changes, &mut HistoryReader::default()).await
}

/// Reads the events of a document's changes in short steps, and its version in the base checkpoint.
pub(crate) async fn read_changes(
    replica: &dyn Platform,
    app: &str,
    past: Past,
    changes: &[Change],
    reader: &mut HistoryReader,
) -> Result<(Past, Vec<OpenEvent>), ApiError> {
    let mut events = Vec::new();
    while events.len() < changes.len() {
        let chunk = changes[events.len()..changes.len().min(events.len() + LOOK_EVENTS)].to_vec();
        let (app, path, mut lent) = (app.to_owned(), past.path().clone(), std::mem::take(reader));
        let look = move |replica: &Replica, access: &Access<'_, '_>| {
            let mut read = Vec::new();
            for change in &chunk {
                // A change far into a log takes several steps.
                if !lent.prepare(replica, access, change) {
                    break;
                }
                read.push(lent.read(replica, access, (&app, path.as_str()), change)?);
            }
            Some((read, lent))
        };
        let damaged = || ApiError::new(Problem::DAMAGED, "cannot read a change in the history");
        let (read, lent) =
            replica.look(look).await?.ok_or_else(|| damaged().hint("rhizome doctor"))?;
        events.extend(read);
        *reader = lent;
    }
    if past.earlier() == 0 {
        // The checkpoint does not have the document, and reading it would block writers.
        return Ok((past, events));
    }
    let (app, key) = (app.to_owned(), past.path().key());
    let start = replica.look(move |replica, access| record_at_start(replica, access, &app, key));
    Ok((past.starting_with(start.await?), events))
}
