//! The rules for events, tasks and journal entries.

use super::{Edit, invalid, items, rule};
use crate::series::{MICROS, is_set, time, timestamp};
use jiff::tz::TimeZone;
use rhizome_api::ApiError;
use rhizome_schema::Value;

const DAY_MICROS: i64 = 86_400 * MICROS;

/// Each type with its statuses (RFC 5545, 3.8.1.11).
const TYPES: [(&str, &[&str]); 3] = [
    ("event", &["TENTATIVE", "CONFIRMED", "CANCELLED"]),
    ("task", &["NEEDS-ACTION", "IN-PROCESS", "COMPLETED", "CANCELLED"]),
    ("journal", &["DRAFT", "FINAL", "CANCELLED"]),
];

const SCHEDULE: [&str; 5] = ["type", "start", "end", "due", "allDay"];

pub(super) fn complete(edit: &mut Edit<'_>, zone: &str) -> Result<(), ApiError> {
    if edit.before.is_none() && edit.text("type").is_none() && time(&edit.after, "due").is_some() {
        edit.set("type", "task".into());
    }
    let stated = edit.text("type").unwrap_or("event");
    let (kind, statuses) = match TYPES.into_iter().find(|it| it.0 == stated) {
        None if edit.changes("type") => {
            return Err(invalid("`type` must be event, task or journal"));
        }
        found => found.unwrap_or(TYPES[0]),
    };
    if let Some(status) = edit.text("status").filter(|_| edit.changes("status")) {
        let status = status.to_uppercase().replace(['_', ' '], "-");
        if !statuses.contains(&&*status) {
            return Err(invalid(format!(
                "`status` of this {kind} must be one of {}",
                statuses.join(", ")
            )));
        }
        edit.set("status", status.into());
    }
    for name in ["organizers", "attendees"] {
        edit.check_entries(name, &["address"], &["name", "status", "role"])?;
    }
    let is_minutes = |it: &Value| matches!(it, Value::Int(_));
    let reminders = edit.after.get("reminders").filter(|_| edit.changes("reminders"));
    if reminders
        .is_some_and(|it| !matches!(it, Value::Array(_)) || !items(Some(it)).iter().all(is_minutes))
    {
        return Err(invalid("`reminders` must be a list of whole minutes before the start"));
    }
    if edit.changes("recurrenceId")
        && edit.after.contains_key("recurrenceId")
        && edit.text("uid").is_none()
    {
        return Err(invalid(
            "to change one occurrence, pass the series as `path`, and `occurrence`",
        ));
    }
    // The id would keep the event in its old calendar.
    if edit.changes("calendar") && !edit.has_stated("calendarId") {
        edit.remove("calendarId");
    }
    if edit.affects(&SCHEDULE) {
        complete_times(edit, kind)?;
    }
    complete_zone(edit, zone)?;
    complete_rule(edit)
}

fn complete_times(edit: &mut Edit<'_>, kind: &str) -> Result<(), ApiError> {
    let (end_name, other) = if kind == "task" { ("due", "end") } else { ("end", "due") };
    let start = time(&edit.after, "start");
    if kind == "event" && start.is_none() {
        return Err(invalid("an event needs `start`; for a task, set `type` to task"));
    }
    for name in [other].into_iter().chain((kind == "journal").then_some("end")) {
        if time(&edit.after, name).is_some() && edit.affects(&["type", name]) {
            return Err(invalid(format!("the type {kind} has no `{name}`; remove that field")));
        }
    }
    // The end moves along, so that the length stays.
    if let Some(before) = edit.before.filter(|_| !edit.has_stated(end_name))
        && let (Some(new), Some(old), Some(end)) =
            (start, time(before, "start"), time(before, end_name))
        && new != old
        && (kind != "task" || new > end)
    {
        edit.set(end_name, timestamp(end.saturating_add(new.saturating_sub(old))));
    }
    let end = time(&edit.after, end_name);
    if start.zip(end).is_some_and(|(start, end)| end < start) {
        return Err(invalid(format!("`{end_name}` must not be before `start`")));
    }
    if is_set(&edit.after, "allDay") {
        if start.into_iter().chain(end).any(|it| it % DAY_MICROS != 0) {
            return Err(invalid(format!(
                "with `allDay`, `start` and `{end_name}` must be midnights in UTC; set them too, \
                 or set `allDay` to false"
            )));
        }
        if let Some(start) = start.filter(|_| kind == "event" && end == start) {
            edit.set("end", timestamp(start + DAY_MICROS));
        }
    }
    Ok(())
}

fn complete_zone(edit: &mut Edit<'_>, local: &str) -> Result<(), ApiError> {
    let is_local = is_set(&edit.after, "allDay") || is_set(&edit.after, "floating");
    match edit.text("timeZone") {
        Some(name)
            if edit.changes("timeZone")
                && edit.text("vtimezone").is_none_or(|it| !it.contains(name)) =>
        {
            let known = TimeZone::get(name).ok().and_then(|it| Some(it.iana_name()?.to_owned()));
            let cause = || invalid("`timeZone` must be an IANA name such as Europe/Berlin");
            edit.set("timeZone", known.ok_or_else(cause)?.into());
        }
        // A series in UTC would move by an hour when the clocks change.
        None if !is_local
            && local != "UTC"
            && edit.changes("recurrence")
            && edit.text("recurrence").is_some() =>
        {
            edit.set("timeZone", local.into());
        }
        _ => {}
    }
    Ok(())
}

fn complete_rule(edit: &mut Edit<'_>) -> Result<(), ApiError> {
    let Some(stated) = edit.text("recurrence").filter(|_| edit.changes("recurrence")) else {
        return Ok(());
    };
    if edit.after.contains_key("recurrenceId") {
        return Err(invalid("one occurrence cannot have `recurrence`; set it on the series"));
    }
    let start = time(&edit.after, "start").or(time(&edit.after, "due"));
    let start = start.ok_or_else(|| invalid("`recurrence` needs `start` or `due`"))?;
    let zone = edit.text("timeZone").and_then(|it| TimeZone::get(it).ok());
    let clock = match (is_set(&edit.after, "allDay"), is_set(&edit.after, "floating")) {
        (true, _) => rule::Clock::Date,
        (_, true) => rule::Clock::Floating,
        _ => rule::Clock::Zoned(zone.unwrap_or(TimeZone::UTC)),
    };
    let rule = rule::normalized(stated, &clock, start).map_err(|cause| {
        invalid(format!(
            "invalid `recurrence`: {cause}; write a rule such as FREQ=WEEKLY;BYDAY=MO,TH"
        ))
    })?;
    edit.set("recurrence", rule.into());
    Ok(())
}
