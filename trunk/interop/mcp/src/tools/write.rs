//! The tools that change documents. Each result has the command that undoes the change.

use super::events::{self, Found};
use super::{Outcome, Tool, invalid, own_app, read};
use crate::access::Authorizer;
use crate::complete::{self, Edit};
use crate::connection::Connection;
use crate::{field_types, zone};
use rhizome_api::data::{
    BatchRequest, CHECKPOINT, DeleteRequest, HistoryAnswer, HistoryRequest, SetRequest, Write,
};
use rhizome_api::text::{EditRequest, ReadRequest, Splice};
use rhizome_api::{
    ApiError, DataBatch, DataDelete, DataHistory, DataSet, TextEdit, TextRead, word,
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Keeps the result for a series with many edited occurrences within a page.
const UNDO_COMMANDS_MAX: usize = 200;

/// Creates a document, or sets fields of an existing one and keeps its other fields. A note has
/// `title` and a Markdown `body`; use `edit_text` to change part of it. An event needs `title`,
/// `start` and `end`, with times as `{"$timestamp": "2026-03-01T09:00:00Z"}`; with `allDay`, they
/// are UTC midnights and `end` is exclusive. A new `start` moves the end along. It may have
/// `recurrence` such as `FREQ=WEEKLY;BYDAY=MO`, `timeZone`, and `reminders` in minutes before it. A
/// task is in `events` too, with `type` task and an optional `due`. A contact has `name`, and
/// `emails` and `phones` as `[{"value": "…"}]`. A bookmark has `url` and `title`. Leave `vcard`,
/// `icalendar` and `original` alone. Needs write access. The result's `undo` is a command for the
/// user.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Set {
    /// The document, as COLLECTION/ID. Choose an unused id for a new one.
    path: String,
    /// The new values. `{"$delete": true}` removes a field, and `{"$arrayUnion": [1]}` adds items.
    fields: Map<String, Value>,
    /// An `occurrence` from `agenda`, to change only it and not the whole series.
    occurrence: Option<String>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
}

/// Replaces one passage of a text field, and merges with concurrent edits. Needs write access. The
/// result's `undo` is a command for the user.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EditText {
    /// The document, as COLLECTION/ID.
    path: String,
    /// The field. Defaults to `body`.
    field: Option<String>,
    /// The exact passage, which must occur once. Empty to append.
    old_text: String,
    /// Its replacement.
    new_text: String,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
}

/// Deletes a document, or a repeating event with all its occurrences. Needs write access. The
/// result's `undo` is a command for the user.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Delete {
    /// The document, as COLLECTION/ID.
    path: String,
    /// An `occurrence` from `agenda`, to delete only it and not the whole series.
    occurrence: Option<String>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
}

impl Tool for Set {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let collection = rhizome_request::document(&self.path)?.collection();
        for (field, value) in &self.fields {
            field_types::check(collection.as_str(), field, value)?;
        }
        let mut pod = authorizer.connect(self.space).await?;
        let (collection, mut changes) = (collection.as_str(), self.fields);
        let is_record = complete::COLLECTIONS.contains(&collection);
        let stored = if is_record { read::find(&mut pod, &self.path).await? } else { None };
        if let Some(stored) = stored.as_ref().filter(|_| collection == "events") {
            let mut found = Found::read(&mut pod, stored).await?;
            let creation = self.occurrence.map(|at| found.select(&at)).transpose()?.flatten();
            let writes = found.set(changes)?;
            let Some(creation) = creation else { return save(&mut pod, writes).await };
            // A separate update makes the pod drop the replaced values from the copied lines.
            let receipt = save(&mut pod, vec![creation]).await?;
            return save(&mut pod, writes).await.map(|_| receipt);
        }
        check_no_occurrence(self.occurrence.as_deref())?;
        if is_record {
            let before = stored.as_ref().map(events::parse).transpose()?.map(|it| it.fields);
            changes = Edit::complete(collection, before.as_deref(), changes, &zone::local())?
                .into_changes();
        }
        save(&mut pod, vec![events::merge(&self.path, changes)]).await
    }
}

impl Tool for EditText {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let mut pod = authorizer.connect(self.space).await?;
        let field = self.field.unwrap_or_else(|| "body".to_owned());
        let read = ReadRequest { app: own_app(), path: self.path.clone(), field, since: None };
        let current = pod.call::<TextRead>(read.clone()).await?;
        let collection = rhizome_request::document(&self.path)?.collection();
        if complete::CHECKED_TEXTS.contains(&(collection.as_str(), read.field.as_str())) {
            let Splice { at, delete, insert } =
                splice(&current.text, &self.old_text, self.new_text)?;
            let characters = || current.text.chars();
            let (head, tail) =
                (characters().take(at as usize), characters().skip((at + delete) as usize));
            let text = String::from_iter(head.chain(insert.chars()).chain(tail));
            let (fields, space) =
                (Map::from_iter([(read.field, text.into())]), pod.space().map(str::to_owned));
            return Set { path: self.path, fields, occurrence: None, space }.run(authorizer).await;
        }
        let request = EditRequest {
            app: read.app,
            path: read.path,
            field: read.field,
            changes: vec![splice(&current.text, &self.old_text, self.new_text)?],
            version: Some(current.version),
            ..EditRequest::default()
        };
        Ok(match pod.call::<TextEdit>(request).await?.written {
            Some(written) => receipt(&mut pod, &[self.path], &written.event).await,
            None => json!({ "path": self.path, "change": null }),
        })
    }
}

impl Tool for Delete {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let mut pod = authorizer.connect(self.space).await?;
        // The pod accepts the deletion of a missing document, which would hide a mistyped path.
        let stored = read::get(&mut pod, &self.path).await?;
        if rhizome_request::document(&self.path)?.collection().as_str() != "events" {
            check_no_occurrence(self.occurrence.as_deref())?;
            return save(&mut pod, vec![Write::Delete { path: stored.path }]).await;
        }
        let mut found = Found::read(&mut pod, &stored).await?;
        let creation = self.occurrence.map(|at| found.select(&at)).transpose()?.flatten();
        save(&mut pod, found.delete(creation.is_none())?).await
    }
}

fn check_no_occurrence(occurrence: Option<&str>) -> Outcome<()> {
    occurrence.map_or(Ok(()), |_| Err(invalid("`occurrence` needs the `path` of a stored event")))
}

/// Saves the writes together. The audit log shows a single one under its own method.
async fn save(pod: &mut Connection, ops: Vec<Write>) -> Outcome {
    let path = |op: &Write| match op {
        Write::Set { path, .. }
        | Write::Create { path, .. }
        | Write::Update { path, .. }
        | Write::Delete { path } => path.clone(),
    };
    let (app, paths) = (own_app(), Vec::from_iter(ops.iter().map(path)));
    let written = match <[Write; 1]>::try_from(ops) {
        Ok([Write::Set { path, fields, merge }]) => {
            pod.call::<DataSet>(SetRequest { app, path, fields, merge, ..Default::default() })
                .await?
        }
        Ok([Write::Delete { path }]) => {
            pod.call::<DataDelete>(DeleteRequest { app, path, ..Default::default() }).await?
        }
        other => {
            let ops = other.map_or_else(|ops| ops, Vec::from);
            pod.call::<DataBatch>(BatchRequest { app, ops, ..Default::default() }).await?
        }
    };
    Ok(receipt(pod, &paths, &written.event).await)
}

/// The result of a saved write. It cannot fail, or the model would repeat the write.
async fn receipt(pod: &mut Connection, paths: &[String], change: &str) -> Value {
    let mut commands = Vec::new();
    for path in paths.iter().take(UNDO_COMMANDS_MAX) {
        let before = Some(change.to_owned());
        let request = HistoryRequest { app: own_app(), path: path.clone(), limit: Some(1), before };
        let earlier = pod.call::<DataHistory>(request).await;
        let mut undo = undo_command(path, earlier.as_ref().ok());
        undo.extend(pod.space().map(|space| format!(" --space {}", word(space))));
        commands.push(undo);
    }
    commands.extend(
        (paths.len() > UNDO_COMMANDS_MAX).then(|| "rhizome data undelete --help".to_owned()),
    );
    json!({ "path": paths.first(), "change": change, "undo": commands.join(" && ") })
}

/// Falls back to listing the history if the previous version is unknown, or lost a conflict.
fn undo_command(path: &str, history: Option<&HistoryAnswer>) -> String {
    let path = word(path);
    match history.map(|history| (history.entries.first(), history.earlier)) {
        Some((Some(previous), _)) if !previous.yielded => {
            format!("rhizome data restore {path} {}", previous.event)
        }
        Some((None, 0)) => format!("rhizome data delete {path}"),
        Some((None, _)) => format!("rhizome data restore {path} {CHECKPOINT}"),
        _ => format!("rhizome data history {path}"),
    }
}

fn splice(text: &str, old: &str, insert: String) -> Result<Splice, ApiError> {
    let start = text.rfind(old).ok_or_else(|| invalid("`old_text` does not occur in the field"))?;
    if !old.is_empty() && text.find(old) != Some(start) {
        return Err(invalid("`old_text` occurs more than once; include the text around it"));
    }
    let [at, delete] = [&text[..start], old].map(|part| part.chars().count() as u64);
    Ok(Splice { at, delete, insert })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_passage_must_be_unique_and_is_located_in_code_points() {
        let range = |old| splice("🌱 aaa é", old, String::new()).ok().map(|it| (it.at, it.delete));
        assert_eq!(["a é", "", "aa", "b"].map(range), [Some((4, 3)), Some((7, 0)), None, None]);
    }

    #[test]
    fn undo_deletes_only_a_document_that_is_known_to_be_new() {
        let history = |earlier| HistoryAnswer { earlier, ..HistoryAnswer::default() };
        assert_eq!(undo_command("a/b", Some(&history(0))), "rhizome data delete a/b");
        assert_eq!(undo_command("a/b", Some(&history(2))), "rhizome data restore a/b checkpoint");
        assert_eq!(undo_command("a/b", None), "rhizome data history a/b");
    }
}
