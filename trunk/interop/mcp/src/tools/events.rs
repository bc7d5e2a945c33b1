//! Plans the writes that keep a series and its separately edited occurrences together.

use super::{invalid, read};
use crate::complete::{Edit, deletion};
use crate::connection::{Connection, malformed};
use crate::series::{Changes, Event, MICROS, Series};
use crate::zone;
use data_encoding::HEXLOWER;
use jiff::Timestamp;
use rhizome_api::data::{CompareOp, Document, Filter, Merge, Write};
use rhizome_api::{ApiError, Problem};
use rhizome_import::served::{Served, text};
use rhizome_lines::original::digest;
use rhizome_schema::json::{fields_from_tree, fields_to_json};
use std::sync::Arc;

/// The fields to which exceptions are relative.
const ANCHORS: [&str; 5] = ["start", "due", "allDay", "floating", "timeZone"];

/// The fields that all documents of a series share.
const SHARED: [&str; 3] = ["uid", "calendar", "calendarId"];

/// A document, and the series that it belongs to.
pub(super) struct Found {
    event: Event,
    series: Series,
}

pub(super) fn parse(document: &Document) -> Result<Event, ApiError> {
    let fields = fields_from_tree(&document.fields).map_err(|error| malformed(&error))?;
    Ok(Event { path: rhizome_request::document(&document.path)?, fields: Arc::new(fields) })
}

pub(super) fn merge(path: &str, changes: Changes) -> Write {
    Write::Set { path: path.to_owned(), fields: changes.into(), merge: Merge::All(true) }
}

impl Found {
    pub(super) async fn read(pod: &mut Connection, document: &Document) -> Result<Self, ApiError> {
        let event = parse(document)?;
        let (uid, mut related) = (event.wanted_uid(), Vec::new());
        let filter = Filter { field: "uid".to_owned(), op: CompareOp::Equal, value: uid.into() };
        read::each(pod, "events", &[filter], |it| related.extend(parse(&it).ok())).await?;
        // A series from the console has no `uid`. Its exceptions name its id.
        let main = format!("events/{uid}");
        if event.recurrence_id().is_some()
            && related.iter().all(|it| it.recurrence_id().is_some())
            && rhizome_request::document(&main).is_ok()
            && let Some(main) = read::find(pod, &main).await?
        {
            related.push(parse(&main)?);
        }
        related.retain(|it| it.path != event.path);
        related.push(event.clone());
        let mut all = Series::group(related).into_iter();
        let series = all.find(|series| series.events().iter().any(|it| it.path == event.path));
        Ok(Self { event, series: series.expect("every event is in a series") })
    }

    /// Replaces the series with one of its occurrences. Returns the write that creates the
    /// occurrence's document, unless it has one.
    pub(super) fn select(&mut self, occurrence: &str) -> Result<Option<Write>, ApiError> {
        let at = occurrence.parse::<Timestamp>().ok().map(Timestamp::as_second);
        let is_edited = |it: &&Event| it.recurrence_id().map(|micros| micros / MICROS) == at;
        if let Some(exception) = self.series.exceptions().iter().find(is_edited) {
            self.event = exception.clone();
            return Ok(None);
        }
        let at = at.filter(|at| self.series.repeats_at(*at));
        let Some(fields) = at.and_then(|at| self.series.detached(at)) else {
            let message = "the event has no such `occurrence`; take it from `agenda`";
            return Err(ApiError::new(Problem::NOT_FOUND, message));
        };
        // Two devices that edit this occurrence write one document, so that it does not show twice.
        let main = self.series.main().map_or("", |it| it.path.id());
        let mut id = digest(format!("{main}@{}", at.unwrap_or_default() * 1000));
        if self.series.events().iter().any(|it| it.path.id() == id) {
            id = HEXLOWER.encode(&rhizome_home::clock::random::<16>());
        }
        let path = format!("events/{id}");
        let json = serde_json::from_str(&fields_to_json(&fields)).map_err(|it| malformed(&it))?;
        self.event = Event { path: rhizome_request::document(&path)?, fields: Arc::new(fields) };
        Ok(Some(Write::Create { path, fields: json }))
    }

    /// The writes of a `set`. The first one is to the document itself.
    pub(super) fn set(&self, changes: Changes) -> Result<Vec<Write>, ApiError> {
        let Self { event, series } = self;
        let edit = Edit::complete("events", Some(&event.fields), changes, &zone::local())?;
        let is_main = event.recurrence_id().is_none();
        let has_moved = is_main && ANCHORS.iter().any(|name| edit.changes(name));
        let followed = has_moved.then(|| series.follow(edit.after())).flatten();
        let (own, mut moved) = followed.unwrap_or_default();
        let ends_series = edit.changes("recurrence") && text(edit.after(), "recurrence").is_none();
        let shared = Vec::from_iter(SHARED.into_iter().filter(|name| edit.changes(name)));
        if !is_main && !shared.is_empty() && series.main().is_some() {
            return Err(invalid("set `uid` and `calendar` on the series, not on one occurrence"));
        }
        let mut changes = edit.into_changes();
        changes.extend(own);
        let exceptions = if is_main { series.exceptions() } else { &[] };
        moved.resize(exceptions.len(), Changes::new());
        let mut writes = Vec::new();
        for (exception, mut own) in exceptions.iter().zip(moved) {
            own.extend(shared.iter().map(|name| ((*name).to_owned(), changes[*name].clone())));
            if own.contains_key("calendar") {
                own.entry("calendarId").or_insert_with(deletion);
            }
            if ends_series {
                writes.push(delete(exception));
            } else if !own.is_empty() {
                writes.push(merge(exception.path.as_str(), own));
            }
        }
        writes.insert(0, merge(event.path.as_str(), changes));
        Ok(writes)
    }

    /// The writes of a `delete`. `is_stored` is false for an occurrence without a document.
    pub(super) fn delete(&self, is_stored: bool) -> Result<Vec<Write>, ApiError> {
        let Self { event, series } = self;
        let Some(micros) = event.recurrence_id() else {
            return Ok(series.events().iter().map(delete).collect());
        };
        let mut writes = Vec::from_iter(is_stored.then(|| delete(event)));
        // Otherwise the original occurrence would return.
        if let Some(main) = series.main() {
            let changes = series.without(micros / MICROS);
            let cause = "this series is too large to change here; use a calendar program";
            writes.push(merge(main.path.as_str(), changes.ok_or_else(|| invalid(cause))?));
        }
        Ok(writes)
    }
}

fn delete(event: &Event) -> Write {
    Write::Delete { path: event.path.as_str().to_owned() }
}
