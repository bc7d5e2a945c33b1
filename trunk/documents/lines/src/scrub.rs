//! Takes the values that a record's fields no longer have out of its lines and its upload.

use rhizome_block::SharedSort;
use rhizome_schema::{BLOB_KEY, Fields, Value};

use crate::convert::import_fields;
use crate::edit::apply_edits;
use crate::field::{self, Field};
use crate::kind::{ADDRESS, Kind};
use crate::line::{Line, parsed, split_nested, stored};
use crate::mapping::{self, Mapping, Shape, has_value};
use crate::original::{self, LAYOUT, ORIGINAL};
use crate::{group, single};

/// Exceptions refer to the stored lines of their series, so these stay, like its times.
const STRUCTURAL: [&str; 2] = ["UID", "RRULE"];

/// Parameters that repeat the value of their line.
const DERIVED_PARAMETERS: [&str; 4] = ["LABEL", "GEO", "EMAIL", "SORT-AS"];

/// Prepares a record for a reader who must not see its history. The upload stays only if it
/// describes exactly this document.
pub fn scrub(kind: Kind, fields: &mut Fields) {
    let is_outdated = original::upload(fields) != original::rehashed(fields).as_ref();
    if let Some(lines) = scrubbed_lines(kind, None, fields) {
        fields.insert(kind.lines_field().to_owned(), Value::Text(lines));
        fields.remove(LAYOUT);
    }
    single::drop_outdated(kind, fields);
    if is_outdated {
        fields.remove(ORIGINAL);
    } else if let Some(upload) = original::rehashed(fields) {
        fields.insert(ORIGINAL.to_owned(), Value::Map(upload));
    }
}

/// Whether an edit removes or replaces content, instead of only adding some.
pub fn removes_value(before: &Fields, after: &Fields) -> bool {
    let (before, after) = (import_fields(before), import_fields(after));
    let mut content = before.iter().filter(|it| original::is_content(it.0) && it.0 != "modifiedAt");
    content.any(|(name, old)| !is_retained(old, after.get(name)))
}

/// The lines without removed values, or `None` if they have none or are an attachment. `before` is
/// the document before the current edit.
pub fn scrubbed_lines(kind: Kind, before: Option<&Fields>, document: &Fields) -> Option<String> {
    let (fields, before) = (import_fields(document), before.map(import_fields));
    let given = split_nested(parsed(fields.get(kind.lines_field())?.as_text()?));
    let (mut own, mut nested) = given.clone();
    single::drop_losers(&fields, &mut own);
    for &mapping in kind.mappings() {
        let (name, property, shape) = mapping;
        let new = fields.get(name);
        if STRUCTURAL.contains(&property) || new.is_some_and(|it| it.get(BLOB_KEY).is_some()) {
            continue;
        }
        let old = mapping::field(&own, property, shape).filter(|old| !is_retained(old, new));
        if let Some(old) = &old {
            own = without_old_value(mapping, &fields, &own);
            own.retain(|line| !is_derived(line, property, old, new));
            blank_alarm_copies(&mut nested, old);
        }
        // The lines may lack the previous value, and an extended value outdates its copies too.
        if let Some(before) = before.as_ref().filter(|it| it.get(name) != new) {
            let previous = before.get(name).unwrap_or(&Field::Null);
            let earlier = before.get(kind.lines_field()).and_then(Field::as_text).unwrap_or("");
            let is_stale = |line: &Line| is_derived(line, property, previous, new);
            own.retain(|line| !is_stale(line) || !earlier.contains(&line.written()));
            blank_alarm_copies(&mut nested, previous);
        }
        let is_cleared = new.is_none_or(|it| it.items().is_empty() || it.as_text() == Some(""));
        if is_cleared && (old.is_some() || before.as_ref().is_some_and(|it| it.contains_key(name)))
        {
            own.retain(|line| line.name != property);
        }
    }
    if kind == Kind::Contact {
        let mut edited = own.clone();
        group::apply_edits(&fields, &mut edited);
        own.retain(|line| group::member(line).is_none() || edited.contains(line));
    }
    (own != given.0 || nested != given.1).then(|| stored(&[own, nested].concat()))
}

pub(crate) fn is_retained(old: &Field, new: Option<&Field>) -> bool {
    match (old, new) {
        _ if Some(old) == new => true,
        (Field::Text(old), Some(Field::Text(new))) => new.contains(old.as_str()),
        (Field::List(old), Some(new)) => old.iter().all(|item| new.items().contains(item)),
        (Field::Map(old), Some(new)) => old.iter().all(|it| is_retained(it.1, new.get(it.0))),
        _ => false,
    }
}

/// A single value is blanked if the output stays the same. Two devices then make the same
/// deletion, which merges, and later edits of the field leave the lines alone.
pub(crate) fn without_old_value(
    mapping: Mapping,
    fields: &field::Fields,
    old: &[Line],
) -> Vec<Line> {
    let (_, property, shape) = mapping;
    let output = |lines: &[Line]| {
        let mut lines = lines.to_vec();
        apply_edits(&[mapping], fields, &mut lines);
        lines
    };
    let mut edited = output(old);
    for line in edited.iter_mut().filter(|line| line.name == property) {
        if !old.iter().any(|it| it.name == property && it.value == line.value) {
            line.parameters.retain(|it| !DERIVED_PARAMETERS.contains(&it.0.as_str()));
        }
    }
    if edited == old || matches!(shape, Shape::Entries(_) | Shape::People) {
        return edited;
    }
    let mut blanked = edited.clone();
    if shape.is_list() {
        // Output does not reuse the empty line of a list.
        blanked.retain(|line| line.name != property);
    } else if let Some(line) = blanked.iter_mut().find(|line| has_value(line, property)) {
        line.value.clear();
    }
    if sorted(&output(&blanked)) == sorted(&edited) { blanked } else { edited }
}

/// The written lines, regardless of their order.
pub(crate) fn sorted(lines: &[Line]) -> Vec<String> {
    let mut written = Vec::from_iter(lines.iter().map(Line::written));
    written.shared_sort();
    written
}

/// Whether `line` repeats a removed value of `property` in another form.
fn is_derived(line: &Line, property: &str, old: &Field, new: Option<&Field>) -> bool {
    let has_changed =
        |part: &str| old.get(part).is_some_and(|it| Some(it) != new.and_then(|new| new.get(part)));
    let is_completed =
        new.and_then(Field::as_text).is_some_and(|it| it.eq_ignore_ascii_case("COMPLETED"));
    match (property, line.name.as_str()) {
        ("DESCRIPTION", "X-ALT-DESC" | "STYLED-DESCRIPTION")
        | ("LOCATION", "GEO" | "X-APPLE-STRUCTURED-LOCATION")
        | ("LOCATION", "X-MICROSOFT-LOCATIONS" | "X-MICROSOFT-LOCATIONDISPLAYNAME")
        | ("LOCATION", "X-APPLE-TRAVEL-DURATION")
        | ("FN", "SORT-STRING" | "X-EVOLUTION-FILE-AS")
        | ("ORG", "X-PHONETIC-ORG")
        | ("BDAY", "X-ALTBDAY") => true,
        ("N", "X-PHONETIC-FIRST-NAME") => has_changed("given"),
        ("N", "X-PHONETIC-LAST-NAME") => has_changed("family"),
        ("STATUS", "COMPLETED") => !is_completed,
        ("STATUS", "PERCENT-COMPLETE") => is_completed != (line.value == "100"),
        ("ADR", "GEO") => !old.items().is_empty() && unchanged_streets(old, new).next().is_none(),
        ("ADR", "LABEL") => {
            let text = line.text();
            let is_labeled = |street: &str| text.lines().any(|it| it.trim() == street);
            let is_replaced = !old.items().iter().all(|it| has_place(new, it));
            is_replaced && !unchanged_streets(old, new).any(is_labeled)
        }
        _ => false,
    }
}

fn unchanged_streets<'a>(old: &'a Field, new: Option<&'a Field>) -> impl Iterator<Item = &'a str> {
    let unchanged = old.items().iter().filter(move |it| has_place(new, it));
    unchanged.map(|it| mapping::text(it, "street").unwrap_or_default())
}

/// Whether one of the addresses differs from `address` at most in its types and label.
fn has_place(addresses: Option<&Field>, address: &Field) -> bool {
    let is_same = |other: &Field| ADDRESS.iter().all(|it| other.get(it) == address.get(it));
    addresses.into_iter().flat_map(Field::items).any(is_same)
}

/// Many programs copy the title or description into each alarm, where the property is required.
fn blank_alarm_copies(nested: &mut [Line], old: &Field) {
    for line in nested.iter_mut().filter(|it| matches!(&*it.name, "SUMMARY" | "DESCRIPTION")) {
        if old.as_text() == Some(line.text().trim()) {
            line.value.clear();
        }
    }
}

#[cfg(test)]
mod tests;
