//! Completes an edit of a record's fields: everything that depends on them follows or goes.

use rhizome_schema::{Fields, Timestamp, Value};

use crate::convert::import_fields;
use crate::kind::{FORMER_STARTS, Kind, TIME_FIELDS};
use crate::line::{Line, parsed, stored};
use crate::original::{self, LAYOUT, ORIGINAL};
use crate::reminders::{self, REMINDERS};
use crate::scrub::scrubbed_lines;
use crate::settle::settled;
use crate::single;

/// How many moves of a series an offline edit of one occurrence can miss and still find its place.
const FORMER_STARTS_MAX: usize = 4;

/// The fields whose edits leave `SEQUENCE` alone, because attendees need not respond again.
const MINOR: [&str; 3] = ["description", "tags", "attendees"];

/// The record to store when a write turns `old` into `new`. `old` is empty for a new record.
/// `sets_reminders` says whether the write names that field.
pub fn edited(
    kind: Kind,
    old: &Fields,
    new: &Fields,
    sets_reminders: bool,
    now: Timestamp,
) -> Fields {
    let (name, mut next) = (kind.lines_field(), new.clone());
    single::reconcile(kind, old, &mut next);
    let new = &next.clone();
    let keeps = |field: &str| old.get(field) == new.get(field);
    let is_edited = old.keys().chain(new.keys()).any(|it| original::is_content(it) && !keeps(it));
    let has_own_upload = !keeps(ORIGINAL) && new.contains_key(ORIGINAL);
    if is_edited && !has_own_upload && original::upload(old).is_some() {
        next.insert(ORIGINAL.to_owned(), old[ORIGINAL].clone());
        let respelled = original::respelled(kind, &next);
        next.extend(respelled.map(|text| (name.to_owned(), Value::Text(text))));
        next.remove(ORIGINAL);
    }
    if kind == Kind::Event {
        update_reminders(old, &mut next, sets_reminders);
        note_move(old, &mut next);
    }
    if old.is_empty() {
        return next;
    }
    let mut served = kind.mappings().iter().map(|it| it.0).chain(TIME_FIELDS).chain(["members"]);
    let is_major = served.clone().any(|it| !keeps(it) && !MINOR.contains(&it));
    let is_revised = served.any(|it| !keeps(it))
        || !keeps(name)
        || old.get(REMINDERS) != next.get(REMINDERS) && sets_reminders;
    if is_revised && let Some(Value::Text(text)) = next.get(name) {
        let (before, given) = (lines_of(kind, old), parsed(text));
        let mut lines = given.clone();
        if keeps(name) {
            lines = settled(lines, &import_fields(new));
        }
        let dates = |lines: &[Line]| lines.iter().filter(|it| it.name == "EXDATE").count();
        let is_major = is_major || dates(&before) != dates(&lines);
        lines.retain(|line| keeps("allDay") || !line.name.ends_with("-ALLDAYEVENT"));
        let is_stamped = stamp(&before, &mut lines, is_major, now);
        for (field, follows) in [("modifiedAt", is_stamped), ("stampedAt", true)] {
            let time = next.get_mut(field).filter(|_| follows && keeps(field));
            time.into_iter().for_each(|time| *time = Value::Timestamp(now));
        }
        next.extend((lines != given).then(|| (name.to_owned(), Value::Text(stored(&lines)))));
    }
    let scrubbed = scrubbed_lines(kind, Some(old), &next);
    if is_revised && keeps(LAYOUT) || scrubbed.is_some() {
        next.remove(LAYOUT);
    }
    if let Some(text) = scrubbed {
        next.insert(name.to_owned(), Value::Text(text));
        next.retain(|field, _| field != ORIGINAL || original::upload(new).is_none());
    }
    next
}

pub(crate) fn lines_of(kind: Kind, fields: &Fields) -> Vec<Line> {
    match fields.get(kind.lines_field()) {
        Some(Value::Text(text)) => parsed(text),
        _ => Vec::new(),
    }
}

pub(crate) fn items<'a>(fields: &'a Fields, name: &str) -> &'a [Value] {
    match fields.get(name) {
        Some(Value::Array(items)) => items,
        _ => &[],
    }
}

/// Advances the revision lines that the writer left alone. Returns whether one was an edit time.
fn stamp(before: &[Line], lines: &mut [Line], is_major: bool, now: Timestamp) -> bool {
    let extended = Timestamp { micros: now.micros - now.micros % 1_000_000 }.to_string();
    let mut is_stamped = false;
    for line in lines.iter_mut().take_while(|line| line.name != "BEGIN") {
        let value = match line.name.as_str() {
            "SEQUENCE" if is_major => match line.value.trim().parse::<u32>() {
                Ok(number) => number.saturating_add(1).to_string(),
                Err(_) => continue,
            },
            "REV" if line.value.contains('-') => extended.clone(),
            "REV" | "LAST-MODIFIED" => extended.replace(['-', ':'], ""),
            _ => continue,
        };
        if before.contains(line) {
            is_stamped |= line.name != "SEQUENCE";
            line.value = value;
        }
    }
    is_stamped
}

/// Writes the field to the lines if `is_set`, and then derives it from them.
pub(crate) fn update_reminders(old: &Fields, next: &mut Fields, is_set: bool) {
    let (name, has_start) = (Kind::Event.lines_field(), next.contains_key("start"));
    let has_lines = match next.get(name) {
        Some(Value::Text(_)) => true,
        None if has_start || next.contains_key("due") => false,
        _ => return,
    };
    // An earlier release changes the alarms without the field, and leaves its upload behind.
    let is_outdated = old.is_empty() && original::upload(next).is_some();
    if is_set && !is_outdated || !has_lines {
        let minutes = |value: &Value| match *value {
            Value::Int(minutes) => i32::try_from(minutes).ok().map(i64::from),
            _ => None,
        };
        let wanted = Vec::from_iter(items(next, REMINDERS).iter().filter_map(minutes));
        let lines = lines_of(Kind::Event, next);
        let written = reminders::write(&lines, &wanted, has_start);
        next.extend((written != lines).then(|| (name.to_owned(), Value::Text(stored(&written)))));
    } else if old.is_empty() {
        return;
    }
    let (before, derived) = (reminders::derived(old), reminders::derived(next));
    if !before.is_empty() || !derived.is_empty() || next.contains_key(REMINDERS) {
        let order = if is_set { items(next, REMINDERS) } else { items(old, REMINDERS) };
        let ordered = as_set(order, &derived);
        next.insert(REMINDERS.to_owned(), Value::Array(ordered));
    }
}

/// The items of `new` in the order that removing from `old` and appending to it gives.
pub(crate) fn as_set(old: &[Value], new: &[Value]) -> Vec<Value> {
    let mut items = Vec::from_iter(old.iter().filter(|it| new.contains(it)).cloned());
    for item in new {
        items.extend((!items.contains(item)).then(|| item.clone()));
    }
    items
}

/// Records the start that a series leaves. Another device may be writing exceptions for it.
pub(crate) fn note_move(old: &Fields, next: &mut Fields) {
    let start = |fields: &Fields| fields.get("start").or(fields.get("due")).cloned();
    let repeats =
        |it: &Fields| matches!(it.get("recurrence"), Some(Value::Text(it)) if !it.is_empty());
    let (Some(from), Some(to)) = (start(old), start(next)) else { return };
    if from != to && repeats(old) && repeats(next) {
        let mut starts = items(old, FORMER_STARTS).to_vec();
        starts.retain(|it| *it != to);
        starts.extend((!starts.contains(&from)).then_some(from));
        starts.drain(..starts.len().saturating_sub(FORMER_STARTS_MAX));
        next.insert(FORMER_STARTS.to_owned(), Value::Array(starts));
    }
}

#[cfg(test)]
mod tests;
