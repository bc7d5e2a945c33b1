//! A stored event with its separately edited occurrences, and edits of single occurrences. No IO.

use jiff::Timestamp;
use rhizome_dav::groupware::{AgendaEntry, agenda};
use rhizome_import::served::{self, Served, StoredCalendar};
use rhizome_import::{CalendarWriter, Component, Field, LocalTime, Property, TimeZones};
use rhizome_lines::import_fields;
use rhizome_schema::{DocPath, Fields, Value};
use serde_json::{Map, Value as Json, json};
use std::ops::Range;
use std::sync::Arc;

pub(crate) const MICROS: i64 = 1_000_000;

/// The lines that are relative to the start of a series, and that start.
const ANCHORED: [&str; 4] = ["DTSTART", "DUE", "EXDATE", "RDATE"];

/// The fields of a `set`.
pub(crate) type Changes = Map<String, Json>;

#[derive(Clone)]
pub(crate) struct Event {
    pub(crate) path: DocPath,
    pub(crate) fields: Arc<Fields>,
}

/// The documents that DAV serves as one resource, with the main event first.
pub(crate) struct Series {
    uid: String,
    events: Vec<Event>,
}

impl Served for Event {
    fn id(&self) -> &str {
        self.path.id()
    }

    fn fields(&self) -> &Fields {
        &self.fields
    }
}

impl Series {
    pub(crate) fn group(events: Vec<Event>) -> Vec<Self> {
        let mut all = Vec::new();
        for (uid, related) in served::by_uid(events) {
            // A grant for events does not cover `calendars`, but events name their calendars too.
            let calendar = |event: &Event| {
                let text = |name| served::text(&event.fields, name).map(str::to_owned);
                Some(StoredCalendar {
                    created_ms: 0,
                    id: text("calendarId")?,
                    name: text("calendar")?,
                })
            };
            let calendars = Vec::from_iter(related.iter().filter_map(calendar));
            for events in served::by_calendar(related, &calendars).into_values() {
                let resources = served::resources(&uid, events, true);
                all.extend(resources.into_iter().map(|(uid, events)| Self { uid, events }));
            }
        }
        all
    }

    pub(crate) fn events(&self) -> &[Event] {
        &self.events
    }

    pub(crate) fn main(&self) -> Option<&Event> {
        self.events.first().filter(|it| it.recurrence_id().is_none())
    }

    pub(crate) fn exceptions(&self) -> &[Event] {
        &self.events[usize::from(self.main().is_some())..]
    }

    /// `None` if its rule cannot be evaluated.
    pub(crate) fn occurrences(&self, range: Range<i64>, zone: &str) -> Option<Vec<AgendaEntry>> {
        let documents = self.events.iter().map(|it| (it.path.clone(), Arc::clone(&it.fields)));
        agenda(&self.uid, documents.collect(), range, zone)
    }

    /// Whether the main event repeats at `at`, in seconds as documents store a start.
    pub(crate) fn repeats_at(&self, at: i64) -> bool {
        let near = self.occurrences(at - 1..at + 1, "UTC").unwrap_or_default();
        near.iter().any(|it| it.repeats && it.stored_start == at)
    }

    /// The change of the main event that removes an occurrence. `None` if its lines are an
    /// attachment.
    pub(crate) fn without(&self, at: i64) -> Option<Changes> {
        let fields = &self.main()?.fields;
        let is_date = is_set(fields, "allDay");
        let zone = (!is_date && !is_set(fields, "floating")).then_some("UTC");
        let exclusion = Property::at("EXDATE", LocalTime { seconds: at, zone, is_date });
        let lines = unfolded(vec![exclusion]) + lines(fields)?;
        Some(Changes::from_iter([("icalendar".to_owned(), lines.into())]))
    }

    /// The fields of a new document that replaces an occurrence. Attachments stay with the series.
    pub(crate) fn detached(&self, at: i64) -> Option<Fields> {
        let main = &self.main()?.fields;
        let shift = at * MICROS - time(main, "start").or(time(main, "due"))?;
        let mut fields = Fields::clone(main);
        fields.retain(|name, _| {
            !["recurrence", "attachments", "original", "davLayout", "href", "formerStarts"]
                .contains(&&**name)
        });
        let stamp = |micros| Value::Timestamp(rhizome_schema::Timestamp { micros });
        for name in ["start", "end", "due"] {
            fields.extend(time(main, name).map(|it| (name.to_owned(), stamp(it + shift))));
        }
        let lines = without_lines(lines(main).unwrap_or_default(), &["RRULE", "RDATE", "EXDATE"]);
        fields.insert("icalendar".to_owned(), Value::Text(lines));
        fields.insert("uid".to_owned(), Value::Text(self.uid.clone()));
        fields.insert("recurrenceId".to_owned(), stamp(at * MICROS));
        Some(fields)
    }

    /// The changes that keep the rule and the exceptions attached when the main event becomes
    /// `after`: first its own, then one per exception. The iCalendar writer decides them.
    /// `None` if the event does not repeat.
    pub(crate) fn follow(&self, after: &Fields) -> Option<(Changes, Vec<Changes>)> {
        let (main, mut after) = (&self.main()?.fields, after.clone());
        let stored = lines(&after)?.to_owned();
        let others = without_lines(&stored, &[&ANCHORED[..], &["DTEND", "DURATION"]].concat());
        let anchored = |event: &Component| {
            unfolded(ANCHORED.iter().flat_map(|name| event.all(name)).cloned().collect())
        };
        // The stored lines may lack the old start or the rule, from which the writer moves them.
        let (old, _) = self.written(main)?;
        old.first()?.first("RRULE").or(old.first()?.first("RDATE"))?;
        let rule = unfolded(old.first()?.all("RRULE").cloned().collect());
        let before = anchored(old.first()?) + &rule + &without_lines(&others, &["RRULE"]);
        after.insert("icalendar".to_owned(), Value::Text(before));
        let (new, zones) = self.written(&after)?;
        let ((event, exceptions), mut own) = (new.split_first()?, Changes::new());
        own.extend(event.first("RRULE").map(|it| ("recurrence".to_owned(), it.text().into())));
        if others != stored {
            own.insert("icalendar".to_owned(), (anchored(event) + &others).into());
        }
        let moved = |(exception, old): (&Component, &Event)| {
            let micros = zones.utc(exception.first("RECURRENCE-ID")?.times().next()?) * MICROS;
            let has_moved = Some(micros) != old.recurrence_id();
            Some(Changes::from_iter(
                has_moved.then(|| ("recurrenceId".to_owned(), timestamp(micros))),
            ))
        };
        Some((own, exceptions.iter().zip(self.exceptions()).map(moved).collect::<Option<_>>()?))
    }

    /// One component per document, with `main` in place of the main event.
    fn written(&self, main: &Fields) -> Option<(Vec<Component>, TimeZones)> {
        let (mut writer, mut zones) = (CalendarWriter::default(), TimeZones::default());
        for stored in [main].into_iter().chain(self.exceptions().iter().map(|it| &*it.fields)) {
            let mut fields = import_fields(stored);
            fields.insert("uid".to_owned(), Field::text(&*self.uid));
            writer.add(&self.uid, &fields, &|_| None).then_some(())?;
        }
        let object = Component::parse(&writer.finish(None))?;
        zones.add(&object);
        Some((object.children.into_iter().filter(|it| it.name != "VTIMEZONE").collect(), zones))
    }
}

/// A timestamp field, in microseconds.
pub(crate) fn time(fields: &Fields, name: &str) -> Option<i64> {
    match fields.get(name)? {
        Value::Timestamp(at) => Some(at.micros),
        _ => None,
    }
}

pub(crate) fn is_set(fields: &Fields, flag: &str) -> bool {
    fields.get(flag) == Some(&Value::Bool(true))
}

/// The JSON form of a time. The pod refuses it if the time is out of range.
pub(crate) fn timestamp(micros: i64) -> Json {
    json!({ "$timestamp": Timestamp::from_microsecond(micros).ok().map(|it| it.to_string()) })
}

/// `None` if they are so long that they are an attachment.
fn lines(fields: &Fields) -> Option<&str> {
    match fields.get("icalendar") {
        Some(Value::Text(lines)) => Some(lines),
        Some(Value::Map(_)) => None,
        _ => Some(""),
    }
}

/// Removes properties of the event, but not those of its alarms.
fn without_lines(lines: &str, names: &[&str]) -> String {
    let mut depth = 0;
    let stays = |line: &&str| {
        let name = line.split([';', ':']).next().unwrap_or_default().to_ascii_uppercase();
        depth += i32::from(name == "BEGIN") - i32::from(name == "END");
        depth > 0 || !names.contains(&&*name)
    };
    lines.split_inclusive('\n').filter(stays).collect()
}

/// Properties as a document stores them.
fn unfolded(properties: Vec<Property>) -> String {
    let text = Component { properties, ..Component::default() }.to_text().replace("\r\n ", "");
    let own = text.lines().filter(|line| !["BEGIN:", "END:"].contains(line));
    own.flat_map(|line| [line, "\n"]).collect()
}
