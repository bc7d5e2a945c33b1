//! Stores the colors of imported calendars. `imports/<batch>/calendars/<id>` marks the calendar
//! documents that a batch created, for undo.

use super::ledger::{self, BatchRow};
use super::{Job, fields_of, fingerprint, undo};
use rhizome_api::ApiError;
use rhizome_doc::Mutation;
use rhizome_import::Plan;
use rhizome_import::served::{self, CALENDARS, StoredCalendar};
use rhizome_node::Identity;
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};
use std::sync::Arc;

/// Gives the calendars of `plan` their colors. A color that a calendar already has stays.
pub fn record(job: &Job, batch: &BatchRow, plan: &Plan) -> Result<(), ApiError> {
    if plan.colors().is_empty() || job.collection_of("events") != "events" {
        return Ok(());
    }
    let identity = &*job.identity;
    let named = |(path, fields): (DocPath, Arc<Fields>)| {
        let name = served::text(&fields, "name").unwrap_or_default().to_owned();
        StoredCalendar { created_ms: 0, id: path.id().to_owned(), name }
    };
    let stored = documents(identity, &rhizome_request::collection(CALENDARS)?)?;
    let stored = Vec::from_iter(stored.into_iter().map(named));
    // An import that changed no document has no stored batch.
    let is_stored = ledger::batch(identity, &batch.id)?.is_some();
    for ((id, name), color) in plan.colors() {
        let id = id.clone().unwrap_or_else(|| served::calendar_named(name.as_deref(), &stored));
        let Some(path) = path(&id) else { continue };
        let old = fields_of(identity, &path)?;
        if old.as_ref().is_some_and(|it| it.contains_key("color")) {
            continue;
        }
        let color = ("color".to_owned(), Value::Text(color.clone()));
        let mut ops = Vec::new();
        if old.is_some() {
            let assign = rhizome_doc::FieldOp::Assign(color.1);
            ops.push(Mutation::update(path, vec![(rhizome_request::field("color")?, assign)]));
        } else {
            let name = name.clone().map(|name| ("name".to_owned(), Value::Text(name)));
            let fields = Fields::from_iter(name.into_iter().chain([color]));
            let mark = Fields::from([
                ("v".to_owned(), Value::Int(1)),
                ("fingerprint".to_owned(), Value::Text(fingerprint(&fields))),
            ]);
            if let (true, Ok(marker)) = (is_stored, markers(batch)?.doc(&id)) {
                ops.push(Mutation::set(marker, mark));
            }
            ops.push(Mutation::set(path, fields));
        }
        undo::write(identity, ops)?;
    }
    Ok(())
}

/// Deletes the calendar documents that `batch` created, unless they were edited since.
pub fn delete(identity: &Identity, batch: &BatchRow) -> Result<(), ApiError> {
    for (marker, mark) in documents(identity, &markers(batch)?)? {
        let mut ops = Vec::new();
        if let Some(path) = path(marker.id())
            && let Some(now) = fields_of(identity, &path)?
            && served::text(&mark, "fingerprint") == Some(fingerprint(&now).as_str())
        {
            ops.push(Mutation::delete(path));
        }
        ops.push(Mutation::delete(marker));
        undo::write(identity, ops)?;
    }
    Ok(())
}

fn path(id: &str) -> Option<DocPath> {
    DocPath::parse(&format!("{CALENDARS}/{id}")).ok().filter(|path| path.id() == id)
}

fn markers(batch: &BatchRow) -> Result<CollectionPath, ApiError> {
    rhizome_request::collection(&format!("{}/{CALENDARS}", batch.document()?.as_str()))
}

pub fn documents(
    identity: &Identity,
    collection: &CollectionPath,
) -> Result<Vec<(DocPath, Arc<Fields>)>, ApiError> {
    let mut found = Vec::new();
    Walk::new(identity.handle.index(), DEFAULT_APP, Some(collection), None).each(|path, it| {
        found.push((path, it.value.unwrap_or_default()));
        true
    })?;
    Ok(found)
}
