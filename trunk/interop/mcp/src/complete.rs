//! Completes a write to a contact, event or bookmark as the console would, or refuses one that
//! other programs could not use. No IO.
//!
//! Only the changed fields are checked, so that a flawed imported record can still be edited.

mod contact;
mod event;
pub(crate) mod rule;

use crate::series::Changes;
use rhizome_api::{ApiError, Problem};
use rhizome_import::served::text;
use rhizome_schema::{Fields, Value};
use serde_json::{Value as Json, json};

/// The collections whose records other programs read.
pub(crate) const COLLECTIONS: [&str; 3] = ["contacts", "events", "bookmarks"];

/// The text fields that have rules, which `edit_text` must not bypass.
pub(crate) const CHECKED_TEXTS: [(&str, &str); 11] = [
    ("contacts", "name"),
    ("contacts", "birthday"),
    ("contacts", "uid"),
    ("events", "type"),
    ("events", "status"),
    ("events", "recurrence"),
    ("events", "timeZone"),
    ("events", "calendar"),
    ("events", "uid"),
    ("events", "url"),
    ("bookmarks", "url"),
];

/// The stored lines of a record are only those inside it.
const FILE_STARTS: [&str; 5] =
    ["BEGIN:VCARD", "BEGIN:VCALENDAR", "BEGIN:VEVENT", "BEGIN:VTODO", "BEGIN:VJOURNAL"];

/// A write, with the document before and after it.
pub(crate) struct Edit<'a> {
    before: Option<&'a Fields>,
    after: Fields,
    changes: Changes,
}

impl<'a> Edit<'a> {
    /// `zone` is the user's time zone.
    pub(crate) fn complete(
        collection: &str,
        before: Option<&'a Fields>,
        changes: Changes,
        zone: &str,
    ) -> Result<Self, ApiError> {
        let after = before.cloned().unwrap_or_default();
        let mut edit = Self { before, after, changes: Changes::new() };
        changes.into_iter().for_each(|(name, value)| edit.set(&name, value));
        for name in ["uid", "url"].into_iter().filter(|name| edit.changes(name)) {
            if edit.text(name).is_some_and(|it| it.contains(char::is_control)) {
                return Err(invalid(format!("`{name}` must be one line")));
            }
        }
        for name in ["vcard", "icalendar"].into_iter().filter(|name| edit.changes(name)) {
            let lines = edit.text(name).unwrap_or_default().to_ascii_uppercase();
            if lines.lines().any(|line| FILE_STARTS.contains(&line.trim())) {
                return Err(invalid(format!("`{name}` cannot hold a file; set the other fields")));
            }
        }
        match collection {
            "contacts" => contact::complete(&mut edit)?,
            "events" => event::complete(&mut edit, zone)?,
            "bookmarks" if edit.affects(&["url"]) && edit.text("url").is_none() => {
                return Err(invalid("a bookmark needs a `url`"));
            }
            _ => {}
        }
        Ok(edit)
    }

    pub(crate) const fn after(&self) -> &Fields {
        &self.after
    }

    pub(crate) fn into_changes(self) -> Changes {
        self.changes
    }

    /// Whether the write gives the field another value.
    pub(crate) fn changes(&self, name: &str) -> bool {
        self.old(name) != self.after.get(name)
    }

    /// Whether the document is new, or one of the fields changes.
    fn affects(&self, names: &[&str]) -> bool {
        self.before.is_none() || names.iter().any(|name| self.changes(name))
    }

    fn has_stated(&self, name: &str) -> bool {
        self.changes.contains_key(name)
    }

    fn old(&self, name: &str) -> Option<&'a Value> {
        self.before?.get(name)
    }

    fn text(&self, name: &str) -> Option<&str> {
        text(&self.after, name).map(str::trim)
    }

    fn set(&mut self, name: &str, json: Json) {
        if json.get("$delete").is_some() {
            self.after.remove(name);
        } else if let Ok(value) = rhizome_request::value(&json) {
            self.after.insert(name.to_owned(), value);
        } else if let Some(Ok(Value::Array(added))) =
            json.get("$arrayUnion").map(rhizome_request::value)
        {
            let all = items(self.old(name)).iter().cloned().chain(added);
            self.after.insert(name.to_owned(), Value::Array(all.collect()));
        }
        self.changes.insert(name.to_owned(), json);
    }

    fn remove(&mut self, name: &str) {
        if self.after.contains_key(name) {
            self.set(name, deletion());
        }
    }

    /// Checks the new entries of a list. Each needs one of `main`, and may have `others`.
    fn check_entries(&self, name: &str, main: &[&str], others: &[&str]) -> Result<(), ApiError> {
        let old = items(self.old(name));
        let is_stored =
            |key: &str| old.iter().any(|it| matches!(it, Value::Map(it) if it.contains_key(key)));
        for entry in items(self.after.get(name)).iter().filter(|it| !old.contains(it)) {
            let Value::Map(entry) = entry else { continue };
            let is_valid = |(key, value): (&String, &Value)| match (key.as_str(), value) {
                ("types", Value::Array(types)) => {
                    types.iter().all(|it| matches!(it, Value::Text(_)))
                }
                ("types", _) => false,
                (key, value) if main.contains(&key) || others.contains(&key) => match value {
                    Value::Text(text) => key == "street" || !text.contains(char::is_control),
                    other => *other == Value::Null,
                },
                (key, _) => is_stored(key),
            };
            if !entry.iter().all(is_valid) || main.iter().all(|key| text(entry, key).is_none()) {
                let [main, others] = [main.join("` or `"), others.join("`, `")];
                return Err(invalid(format!(
                    "each entry of `{name}` needs `{main}` as one line of text, and may have only \
                     `{others}` besides"
                )));
            }
        }
        Ok(())
    }
}

pub(crate) fn deletion() -> Json {
    json!({ "$delete": true })
}

fn items(list: Option<&Value>) -> &[Value] {
    match list {
        Some(Value::Array(items)) => items,
        _ => &[],
    }
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(Problem::INVALID, message)
}

#[cfg(test)]
mod tests;
