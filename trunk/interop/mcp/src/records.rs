//! Keeps the removed values of contacts and events from the model. No IO.
//!
//! A DAV client or an earlier release can leave them in the stored lines and in the upload.

use rhizome_lines::original::{LAYOUT, ORIGINAL, upload};
use rhizome_lines::{EDITED_FIELDS, Kind, scrubbed_lines};
use rhizome_schema::json::fields_from_tree;
use serde_json::Value;

/// Scrubs the lines of a contact or event, and omits its upload.
pub(crate) fn hide_removed(path: &str, json: &mut Value) {
    let Some(kind) = kind(path) else { return };
    let (parsed, Value::Object(shown)) = (fields_from_tree(json), json) else { return };
    shown.retain(|name, _| name != LAYOUT && EDITED_FIELDS.iter().all(|it| it.1 != name));
    let Ok(fields) = parsed else {
        shown.retain(|name, _| name != ORIGINAL && name != kind.lines_field());
        return;
    };
    if upload(&fields).is_some() {
        shown.remove(ORIGINAL);
    }
    if let Some(lines) = scrubbed_lines(kind, None, &fields) {
        shown.insert(kind.lines_field().to_owned(), lines.into());
    }
}

/// Whether an attachment holds the lines or the upload of a contact or event.
pub(crate) fn is_raw_copy(path: &str, pointer: &str) -> bool {
    let field = pointer.split('/').nth(1).unwrap_or_default();
    kind(path).is_some_and(|kind| [ORIGINAL, LAYOUT, kind.lines_field()].contains(&field))
}

fn kind(path: &str) -> Option<Kind> {
    Kind::of(&rhizome_request::document(path).ok()?)
}
