//! iCalendar: each event, task and journal entry becomes a document. Recurrence rules are kept, not
//! expanded.

mod all_day;
mod header;
mod normalize;
mod notation;
mod series;
mod tree;
mod write;
mod zone_names;
mod zone_output;
mod zones;

use std::collections::BTreeSet;
use std::rc::Rc;

use rhizome_lines::reminders::{self, REMINDERS};
use rhizome_lines::{EVENT_FIELDS, parsed, standardized};

use crate::contacts::UNIQUE_ID_BYTES_MIN;
use crate::content_lines::{self, Line, Lines, find, mapped_fields, split_nested};
use crate::field::{Field, Fields, content_hash, short_hash};
use crate::import::{Draft, Origin};
use crate::importer::Importer;
use crate::item::{ItemError, LossKind, SkipReason};
use crate::names::cut;
use crate::records::{Input, Record, Records};
use crate::revision::Revision;
use header::Header;
pub use header::with_settings;
pub use tree::{Component, LocalTime, Property, TimeZones};
pub use write::CalendarWriter;
pub use zone_output::define_zones;
use zones::{Moment, Zones};

/// The `PRODID` of the files that Rhizome writes.
const PRODUCT: &str = "-//Rhizome//Export//EN";

/// Components, and the value of the field `type` for each.
const TYPES: [(&str, &str); 3] = [("VEVENT", "event"), ("VTODO", "task"), ("VJOURNAL", "journal")];

/// Fields that hold a time, and their properties.
const TIMES: [(&str, &str); 4] =
    [("start", "DTSTART"), ("end", "DTEND"), ("due", "DUE"), ("recurrenceId", "RECURRENCE-ID")];

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (mut lines, path) = (Lines::open(file)?, file.path.clone());
    if !lines.any(|line| {
        line.is("BEGIN", "VCALENDAR") || TYPES.iter().any(|(name, _)| line.is("BEGIN", name))
    }) {
        return Err(ItemError::invalid("not an iCalendar file: BEGIN:VCALENDAR is missing"));
    }
    lines.at = 0;
    let mut header = Rc::new(Header::read(&mut lines));
    Ok(Box::new(std::iter::from_fn(move || {
        loop {
            let start = lines.at;
            let line = lines.next()?;
            match (line.name.as_str(), line.value.as_str()) {
                ("BEGIN" | "END", "VCALENDAR") => header = Rc::new(Header::read(&mut lines)),
                ("END", name) => {
                    return Some(Record::failed(ItemError::invalid(format!(
                        "BEGIN:{} is missing",
                        cut(name, 40)
                    ))));
                }
                ("BEGIN", name) => {
                    let component = match lines.component(name) {
                        Ok(_) if name == "VTIMEZONE" => continue,
                        Ok(component) => component,
                        Err(error) => return Some(Record::failed(error)),
                    };
                    let Some((_, kind)) = TYPES.into_iter().find(|(known, _)| *known == name)
                    else {
                        let reason = SkipReason::Unsupported("not an event, task or journal entry");
                        return Some(Record::failed(ItemError::Skipped(reason)));
                    };
                    let (path, header) = (path.clone(), Rc::clone(&header));
                    let losses = std::mem::take(&mut lines.losses);
                    return Some(Record::new(lines.at - start, move |origin| {
                        let mut draft = document(origin, &path, component, &header);
                        draft.text("type", kind);
                        name_calendar(&mut draft, &path, &header);
                        draft.losses.extend(losses);
                        Ok(draft)
                    }));
                }
                _ => {}
            }
        }
    })))
}

fn document(origin: &Origin<'_>, path: &str, lines: Vec<Line>, header: &Header) -> Draft {
    let (mut own, nested) = split_nested(lines);
    let value = |name| find(&own, name).map_or("", |line| line.value.trim());
    let names =
        if value("UID").is_empty() { ["SUMMARY", "DTSTART"] } else { ["UID", "RECURRENCE-ID"] };
    let mut draft = Draft::record(Importer::Calendar, path, &short_hash(names.map(value)));
    draft.has_weak_id = value("UID").len() < UNIQUE_ID_BYTES_MIN;
    let zones = &normalize::normalize(&mut own, header, &mut draft.losses);
    if header.method.as_deref() == Some("CANCEL") {
        match own.iter_mut().find(|line| line.name == "STATUS") {
            Some(status) => status.value = "CANCELLED".to_owned(),
            None => own.push(Line::new("STATUS", "CANCELLED")),
        }
    }
    draft.fields = mapped_fields(&EVENT_FIELDS, &own);
    draft.fields.extend(time_fields(&own, zones, &mut draft.losses));
    let time = |name| zones.utc(&Moment::parse(find(&own, name)?)?);
    draft.times(time("CREATED"), time("LAST-MODIFIED"));
    // Many servers set DTSTAMP to the time of the export, so it must not count as a change.
    let stamped = time("DTSTAMP");
    draft.unhashed_time("stampedAt", stamped);
    own.retain(|line| line.name != "DTSTAMP");
    own.extend(nested);
    let used: BTreeSet<&str> = own.iter().filter_map(|line| line.parameter("TZID")).collect();
    let definitions =
        used.into_iter().filter_map(|id| zones.stored(id).or(header.zones.stored(id)));
    draft.optional("vtimezone", Some(&standardized(&parsed(&definitions.collect::<String>()))));
    let minutes = reminders::read(&own, draft.fields.contains_key("start"));
    if !minutes.is_empty() {
        draft.unhashed(REMINDERS, Field::List(minutes.into_iter().map(Field::Int).collect()));
    }
    content_lines::detach(&mut own, origin.options, &mut draft);
    content_lines::store(&mut draft, "icalendar", &own);
    let method = header.method.clone();
    draft.revision =
        Some(Box::new(Revision { stamped, method, ..Revision::of_event(&draft.fields) }));
    draft
}

/// Sets `calendar` if the file states a name. A name from the path is only a default for the plan,
/// so that renaming a file changes nothing.
fn name_calendar(draft: &mut Draft, path: &str, header: &Header) {
    let revision = draft.revision.get_or_insert_default();
    revision.color.clone_from(&header.color);
    if let Some(id) = header.exported_id() {
        revision.calendar_id = Some(id.to_owned());
        draft.fields.insert("calendarId".to_owned(), Field::text(id));
    }
    if let Some(name) = &header.name {
        revision.calendar = Some(name.clone());
        revision.unnamed_hash = Some(content_hash(&draft.collection, &draft.fields));
        draft.text("calendar", name);
    } else {
        let uid = draft.fields.get("uid").and_then(Field::as_text).unwrap_or_default();
        revision.calendar = header.default_name(path, uid).map(str::to_owned);
    }
}

/// The times in UTC, with `allDay`, `timeZone` and `floating`.
fn time_fields(lines: &[Line], zones: &Zones, losses: &mut Vec<LossKind>) -> Fields {
    let mut fields = Fields::new();
    let mut set = |name: &str, field| drop(fields.insert(name.to_owned(), field));
    let mut is_first = true;
    for (name, property) in TIMES {
        let moment =
            match (find(lines, property), find(lines, "DTSTART").zip(find(lines, "DURATION"))) {
                (Some(line), _) => Moment::parse(line),
                (None, Some((start, length))) if name == "end" => {
                    Moment::parse(start).and_then(|start| start.plus(&length.value))
                }
                _ => continue,
            };
        let Some((micros, moment)) = moment.and_then(|moment| Some((zones.utc(&moment)?, moment)))
        else {
            losses.push(LossKind::Omitted(format!("an invalid {name} time")));
            continue;
        };
        set(name, Field::TimestampMicros(micros));
        let unknown = moment.zone.filter(|_| zones.offset_s(&moment).is_none());
        if let Some(zone) = unknown {
            losses.push(LossKind::Assumed(format!(
                "unknown time zone {zone:?}: {name} is local time"
            )));
        }
        if std::mem::take(&mut is_first) {
            set("allDay", Field::Bool(moment.is_date));
            moment.zone.into_iter().for_each(|zone| set("timeZone", Field::text(zone)));
            if unknown.is_some() || moment.zone.is_none() && !moment.is_date {
                set("floating", Field::Bool(true));
            }
        }
    }
    fields
}
