//! Conflicts that are not reported, because the user has nothing to decide.
//!
//! A contact or event has fields that follow from its content, such as the time of the last edit.
//! Any two concurrent edits disagree on them. The record keeps those conflicts all the same, so
//! that every release folds to the same state.

use crate::record::{Conflict, Record, Why};
use rhizome_schema::{DocPath, Value};

const LAYOUT: &str = "davLayout";

const FIELDS: [&str; 7] =
    ["original", LAYOUT, "createdAt", "modifiedAt", "stampedAt", "vtimezone", "reminders"];

/// The lines that every edit rewrites.
const LINES: [&str; 4] = ["SEQUENCE:", "LAST-MODIFIED:", "REV:", "X-MOZ-GENERATION:"];

impl Record {
    /// The conflicts that the user can resolve, given that this is the record at `path`.
    pub fn reported_conflicts(&self, path: &DocPath) -> impl Iterator<Item = &Conflict> {
        let lines = match path.as_str().rsplit_once('/') {
            Some(("contacts", _)) => Some("vcard"),
            Some(("events", _)) => Some("icalendar"),
            _ => None,
        };
        // Another app's collection can have the same name.
        let lines = lines.and_then(|name| match self.value.as_deref() {
            Some(fields) => Some((name, fields.get(name)?)),
            None => {
                let is_own = |it: &Conflict| it.field.iter().any(|it| it == name || it == LAYOUT);
                self.conflicts.iter().any(is_own).then_some((name, &Value::Null))
            }
        });
        self.conflicts.iter().filter(move |it| !lines.is_some_and(|lines| is_derived(it, lines)))
    }
}

fn is_derived(conflict: &Conflict, (lines_field, lines): (&str, &Value)) -> bool {
    let Some(name) = conflict.field.first() else { return false };
    match (&conflict.lost, lines) {
        // An earlier release replaced the lines, and the edit that lost added no content to them.
        (Some(Value::Text(lost)), Value::Text(lines)) if name == lines_field => {
            let is_revision = |line: &str| LINES.iter().any(|name| line.starts_with(name));
            let mut added = lost.lines().filter(|line| !lines.lines().any(|it| it == *line));
            conflict.why != Why::Yielded && added.all(|it| it.ends_with(':') || is_revision(it))
        }
        _ => FIELDS.contains(&name.as_str()),
    }
}
