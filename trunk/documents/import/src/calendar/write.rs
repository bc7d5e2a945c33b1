//! Writes documents as an iCalendar file.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use rhizome_lines::{FORMER_STARTS, parsed};

use super::notation::{Notation, UTC};
use super::series::{Pattern, Series};
use super::zones::{Moment, Zones};
use super::{EVENT_FIELDS, PRODUCT, TIMES, TYPES, time_fields};
use crate::content_lines::{
    Line, apply_edits, component_text, escape, find, folded, restored, split_nested,
};
use crate::field::{Field, Fields};
use crate::time::to_utc;

/// Collects the events of one calendar.
#[derive(Default)]
pub struct CalendarWriter {
    zones: Zones,
    components: String,
    /// By UID.
    series: BTreeMap<String, Series>,
    overrides: Vec<Override>,
}

/// A `RECURRENCE-ID` line. It is written last, because it depends on the main event.
struct Override {
    /// Its position in `components`.
    offset: usize,
    uid: String,
    line: Line,
    /// The field `recurrenceId`.
    time: DateTime,
    notation: Notation,
}

impl CalendarWriter {
    /// Adds the document `id`. Returns false if it is not an event, task or journal entry.
    /// `file(n)` returns the content of the document's attachment number `n`.
    pub fn add(
        &mut self,
        id: &str,
        fields: &Fields,
        file: &dyn Fn(usize) -> Option<Vec<u8>>,
    ) -> bool {
        let time = |name: &str| time_of(fields, name);
        let may_lack_time =
            matches!(fields.get("type").and_then(Field::as_text), Some("task" | "journal"));
        if !may_lack_time
            && !fields.contains_key("icalendar")
            && time("start").or(time("due")).is_none()
        {
            return false;
        }
        let (mut own, nested) = split_nested(restored(fields, "icalendar", file));
        let notation = self.add_zones(fields, &mut own);
        let before = Pattern::of(&own, &self.zones);
        edit_texts(fields, &mut own);
        self.edit_times(fields, &notation, &mut own);
        if find(&own, "UID").is_none() {
            own.push(Line::new("UID", escape(id)));
        }
        let stamp = ["stampedAt", "modifiedAt", "createdAt", "start"].into_iter().find_map(time);
        own.push(Line::new("DTSTAMP", stamp.unwrap_or(to_utc(0)).strftime(UTC).to_string()));
        let kind = fields.get("type").and_then(Field::as_text);
        let name = TYPES.iter().find(|it| Some(it.1) == kind).map_or("VEVENT", |it| it.0);
        self.components += &format!("BEGIN:{name}\r\n");
        let uid = find(&own, "UID").map(Line::text).unwrap_or_default();
        if let Some(time) = time("recurrenceId") {
            let at = position(&mut own, "RECURRENCE-ID");
            self.components += &folded(&own[..at]);
            let (offset, line) = (self.components.len(), own[at].clone());
            self.overrides.push(Override { offset, uid, line, time, notation });
            own.drain(..=at);
        } else if let Some(after) = Pattern::of(&own, &self.zones) {
            let starts = fields.get(FORMER_STARTS).into_iter().flat_map(Field::items);
            let former_starts = starts.filter_map(as_time).collect();
            let before = before.unwrap_or_else(|| after.clone());
            let mut series = Series { before, after, former_starts };
            series.follow(&mut own, &self.zones);
            self.series.insert(uid, series);
        }
        self.components += &format!("{}{}END:{name}\r\n", folded(&own), folded(&nested));
        true
    }

    /// The file, for a calendar called `name`.
    #[must_use]
    pub fn finish(self, name: Option<&str>) -> String {
        let mut head = vec![Line::new("VERSION", "2.0"), Line::new("PRODID", PRODUCT)];
        head.extend(name.map(|name| Line::new("X-WR-CALNAME", escape(name))));
        let mut text = format!("BEGIN:VCALENDAR\r\n{}", folded(&head));
        text.extend(self.zones.definitions().map(|zone| component_text("VTIMEZONE", zone)));
        let mut written = 0;
        for one in &self.overrides {
            text += &self.components[written..one.offset];
            text += &folded(&[self.recurrence_id(one)]);
            written = one.offset;
        }
        text.extend([&self.components[written..], "END:VCALENDAR\r\n"]);
        super::define_zones(&text).unwrap_or(text)
    }

    /// Adds the document's zones, and renames those that another document defines differently.
    /// Returns the notation of its times.
    fn add_zones(&mut self, fields: &Fields, lines: &mut [Line]) -> Notation {
        let definitions = parsed(fields.get("vtimezone").and_then(Field::as_text).unwrap_or(""));
        let names: BTreeMap<String, String> = definitions
            .split(|line| line.value == "VTIMEZONE")
            .filter_map(|zone| self.zones.add_distinct(zone))
            .collect();
        for line in lines {
            if let Some(name) = line.parameter("TZID").and_then(|id| names.get(id)) {
                line.set_parameter("TZID", Some(name.as_str()));
            }
        }
        match Notation::of_fields(fields) {
            Notation::Zoned(id) => Notation::Zoned(names.get(&id).cloned().unwrap_or(id)),
            other => other,
        }
    }

    /// Rewrites the times that differ from their fields, except for a `RECURRENCE-ID`.
    fn edit_times(&self, fields: &Fields, notation: &Notation, lines: &mut Vec<Line>) {
        let read = |lines: &[Line]| time_fields(lines, &self.zones, &mut Vec::new());
        let mut stored = read(lines);
        let has_same_notation = Notation::of_fields(&stored) == *notation;
        for (name, property) in TIMES {
            let time = time_of(fields, name);
            if time == time_of(&stored, name) && (has_same_notation || time.is_none()) {
                continue;
            }
            if matches!(name, "end" | "due") {
                lines.retain(|line| line.name != "DURATION");
            }
            match time {
                None => lines.retain(|line| line.name != property),
                Some(_) if name == "recurrenceId" => {}
                Some(time) => {
                    let at = position(lines, property);
                    // A flight ends in another zone than it starts.
                    let own = Notation::of_line(&lines[at], &self.zones).filter(|own| {
                        let zoned =
                            matches!((own, notation), (Notation::Zoned(_), Notation::Zoned(_)));
                        zoned && has_same_notation
                    });
                    own.as_ref().unwrap_or(notation).write(&mut lines[at], time, &self.zones);
                }
            }
            // With a DURATION, the end follows the start.
            stored = read(lines);
        }
    }

    fn recurrence_id(&self, one: &Override) -> Line {
        let (zones, mut line) = (&self.zones, one.line.clone());
        let stored = Moment::parse(&line).and_then(|moment| zones.utc(&moment)).map(to_utc);
        let is_edited = stored != Some(one.time);
        let is_detached = |series: &Series| {
            series.has_changed_type(&one.line) || series.reattached(one.time, zones).is_some()
        };
        match self.series.get(&one.uid) {
            Some(series) if is_edited || series.has_moved() || is_detached(series) => {
                let is_final =
                    stored.is_some() && is_edited && series.after.may_include(one.time, zones);
                let stated = series.stated_day(&line, zones).filter(|_| !is_edited);
                let time = stated.unwrap_or(one.time);
                let time = if is_final { time } else { series.occurrence(time, zones) };
                series.after.notation.write(&mut line, time, zones);
            }
            None if is_edited => one.notation.write(&mut line, one.time, zones),
            _ => {}
        }
        line
    }
}

fn edit_texts(fields: &Fields, lines: &mut Vec<Line>) {
    let description = |lines: &[Line]| find(lines, "DESCRIPTION").map(Line::text);
    let before = description(lines);
    apply_edits(&EVENT_FIELDS, fields, lines);
    // Outlook would show this formatted copy of the old text.
    if description(lines) != before {
        lines.retain(|line| line.name != "X-ALT-DESC");
    }
}

fn time_of(fields: &Fields, name: &str) -> Option<DateTime> {
    as_time(fields.get(name)?)
}

fn as_time(field: &Field) -> Option<DateTime> {
    match field {
        Field::TimestampMicros(micros) => Some(to_utc(*micros)),
        _ => None,
    }
}

/// The index of a property, which is appended if it is missing.
fn position(lines: &mut Vec<Line>, property: &str) -> usize {
    lines.iter().position(|line| line.name == property).unwrap_or_else(|| {
        lines.push(Line::new(property, ""));
        lines.len() - 1
    })
}
