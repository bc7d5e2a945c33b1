//! The tool that lists the occurrences of events.

use super::events::parse;
use super::{Outcome, Tool, file, invalid, read};
use crate::access::Authorizer;
use crate::series::{Event, MICROS, Series, is_set, time};
use crate::{output, zone};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};
use rhizome_api::ApiError;
use rhizome_dav::groupware::AgendaEntry;
use rhizome_import::served::text;
use rhizome_schema::{Fields, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use std::ops::Range;
use std::sync::Arc;

const DAY_S: i64 = 86_400;

/// Bounds the occurrences in memory.
const DAYS_MAX: i64 = 400;

const TEXT_BYTES_MAX: usize = 300;

/// How many paths of unreadable events a result names.
const UNREADABLE_MAX: usize = 10;

/// Lists what is on in a period, in order: events and dated tasks, with every occurrence of the
/// repeating ones. Use it for any question about days or free time. The `end` of an `allDay` entry
/// is exclusive. Pass an entry's `path` and `occurrence` to `set` or `delete` to change only it.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Agenda {
    /// The first day, as 2026-03-02, or a time. Defaults to today.
    from: Option<String>,
    /// The last day, which is included, or a time. Defaults to seven days in all.
    to: Option<String>,
    /// An IANA zone such as Europe/Berlin, for the period and the result. Defaults to the user's.
    time_zone: Option<String>,
    /// A shared space. Omit it for the user's own data.
    space: Option<String>,
    /// The `next_offset` of the previous page.
    #[serde(default)]
    offset: usize,
}

impl Tool for Agenda {
    async fn run(self, authorizer: Arc<Authorizer>) -> Outcome {
        let name = self.time_zone.clone().unwrap_or_else(zone::local);
        let zone = TimeZone::get(&name)
            .map_err(|_| invalid("`time_zone` must be an IANA name such as Europe/Berlin"))?;
        let range = self.range(&zone)?;
        let (mut pod, mut events) = (authorizer.connect(self.space).await?, Vec::<Event>::new());
        let mut unreadable = Vec::new();
        read::each(&mut pod, "events", &[], |document| match parse(&document) {
            Ok(event) => events.extend(may_overlap(&event.fields, &range).then_some(event)),
            Err(_) => unreadable.push(document.path),
        })
        .await?;
        // Very long lines are an attachment, and list the deleted occurrences.
        for event in &mut events {
            if !matches!(event.fields.get("icalendar"), Some(Value::Map(_))) {
                continue;
            }
            match file::text(&mut pod, event.path.as_str(), "/icalendar").await {
                Ok(lines) => drop(
                    Arc::make_mut(&mut event.fields)
                        .insert("icalendar".to_owned(), Value::Text(lines)),
                ),
                Err(_) => unreadable.push(event.path.as_str().to_owned()),
            }
        }
        let (all, mut entries) = (Series::group(events), Vec::<(AgendaEntry, &Event)>::new());
        for series in &all {
            let found = series.occurrences(range.clone(), zone.iana_name().unwrap_or(&name));
            if found.is_none() {
                unreadable.extend(series.events().first().map(|it| it.path.as_str().to_owned()));
            }
            for entry in found.unwrap_or_default() {
                let event = series.events().iter().find(|it| it.path == entry.path);
                entries.extend(event.map(|event| (entry, event)));
            }
        }
        entries.sort_by_key(|(entry, event)| (entry.start, entry.end, event.path.as_str()));
        let rest = entries.iter().skip(self.offset);
        let page = output::fitting(rest.map(|(entry, event)| show(entry, event, &zone)));
        let next = Some(self.offset + page.len()).filter(|next| *next < entries.len());
        unreadable.truncate(UNREADABLE_MAX);
        Ok(json!({
            "from": local(range.start, &zone, false), "to": local(range.end, &zone, false),
            "time_zone": name, "entries": page, "unreadable": unreadable, "next_offset": next,
        }))
    }
}

impl Agenda {
    fn range(&self, zone: &TimeZone) -> Result<Range<i64>, ApiError> {
        let read = |text: &str, days: i32| {
            text.parse::<Timestamp>().or_else(|_| {
                let days = if text.trim().contains(['T', 't', ' ']) { 0 } else { days };
                zone.to_timestamp(text.trim().parse::<DateTime>()?.checked_add(days.days())?)
            })
        };
        let now =
            Timestamp::from_millisecond(rhizome_home::clock::now_ms() as i64).unwrap_or_default();
        let today = || zone.to_datetime(now).date().to_string();
        let bounds = read(&self.from.clone().unwrap_or_else(today), 0).and_then(|from| {
            let week = || zone.to_timestamp(zone.to_datetime(from).checked_add(7.days())?);
            let to = self.to.as_deref().map_or_else(week, |to| read(to, 1))?;
            Ok(from.as_second()..to.as_second())
        });
        let range = bounds.map_err(|_| {
            invalid("`from` and `to` must be like 2026-03-02 or 2026-03-02T09:00:00+01:00")
        })?;
        if range.is_empty() || range.end - range.start > DAYS_MAX * DAY_S {
            return Err(invalid(format!("`to` must be after `from`, by at most {DAYS_MAX} days")));
        }
        Ok(range)
    }
}

/// Rules out most events without generating their text. No zone is a day away from UTC.
fn may_overlap(fields: &Fields, range: &Range<i64>) -> bool {
    let Some(start) = time(fields, "start").or(time(fields, "due")) else {
        return fields.contains_key("recurrenceId");
    };
    let may_repeat = match fields.get("icalendar") {
        Some(Value::Text(lines)) => lines.to_ascii_uppercase().contains("RDATE"),
        other => other.is_some(),
    };
    let end = time(fields, "end").or(time(fields, "due")).unwrap_or(start).max(start);
    may_repeat
        || ["recurrence", "recurrenceId"].iter().any(|name| fields.contains_key(*name))
        || start / MICROS < range.end + DAY_S && end / MICROS > range.start - 2 * DAY_S
}

fn show(entry: &AgendaEntry, event: &Event, zone: &TimeZone) -> Json {
    let is_day = is_set(&event.fields, "allDay");
    let [start, end] = [entry.start, entry.end].map(|it| local(it, zone, is_day));
    let mut shown =
        json!({ "path": event.path.as_str(), "start": start, "end": end, "allDay": is_day });
    for name in ["title", "location", "calendar", "status", "type"] {
        if let Some(text) = text(&event.fields, name) {
            shown[name] = output::prefix(text, TEXT_BYTES_MAX).into();
        }
    }
    if entry.repeats {
        shown["occurrence"] =
            json!(Timestamp::from_second(entry.stored_start).ok().map(|it| it.to_string()));
    }
    shown
}

fn local(seconds: i64, zone: &TimeZone, is_day: bool) -> Option<String> {
    let format = if is_day { "%F" } else { "%FT%T%:z" };
    Some(
        Timestamp::from_second(seconds)
            .ok()?
            .to_zoned_datetime(zone.clone())
            .strftime(format)
            .to_string(),
    )
}
