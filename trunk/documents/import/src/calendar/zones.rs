//! Converts calendar times to UTC: by the IANA database, or by the file's own `VTIMEZONE` for other
//! names, such as Outlook's.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::civil::{Date, DateTime, Weekday};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span};

use super::series::rule_part;
use crate::content_lines::{self, Line, escape, find};
use crate::field::short_hash;
use crate::time::from_utc;

/// Each event stores the definitions of its zones. Larger ones are dropped if the name is in the
/// IANA database: some programs write a zone's entire history.
const STORED_BYTES_MAX: usize = 2_000;

/// Marks a definition that was generated for output. It is not stored, so that importing an export
/// changes no event.
pub(super) const GENERATED: &str = "X-RHIZOME-GENERATED";

/// Line limit of a zone definition, which is evaluated for every event.
const LINES_MAX: usize = 4_000;

pub(super) const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/// A time as a property states it.
pub(super) struct Moment<'a> {
    local: DateTime,
    /// Exact time to add after the conversion to UTC.
    later: SignedDuration,
    pub(super) zone: Option<&'a str>,
    pub(super) is_date: bool,
}

impl<'a> Moment<'a> {
    pub(super) fn parse(line: &'a Line) -> Option<Self> {
        let value = line.value.trim();
        let is_date = !value.contains(['T', 't']);
        let zone = if value.ends_with(['Z', 'z']) { Some("UTC") } else { line.parameter("TZID") };
        Some(Self {
            local: civil(value)?,
            later: SignedDuration::ZERO,
            zone: zone.filter(|_| !is_date),
            is_date,
        })
    }

    pub(super) fn zoned(local: DateTime, zone: &'a str) -> Self {
        Self { local, later: SignedDuration::ZERO, zone: Some(zone), is_date: false }
    }

    /// Adds a `DURATION`. Days follow the calendar; hours are exact (RFC 5545, 3.3.6).
    pub(super) fn plus(self, duration: &str) -> Option<Self> {
        let span: Span = duration.trim().parse().ok()?;
        let days = span.hours(0).minutes(0).seconds(0);
        let later = span.weeks(0).days(0).try_into().ok()?;
        Some(Self { local: self.local.checked_add(days).ok()?, later, ..self })
    }
}

/// An offset as `+0530`.
pub(super) fn offset_text(offset_s: i64) -> String {
    let (sign, minutes) = (if offset_s < 0 { '-' } else { '+' }, offset_s.abs() / 60);
    format!("{sign}{:02}{:02}", minutes / 60, minutes % 60)
}

pub(super) fn civil(text: &str) -> Option<DateTime> {
    text.trim().trim_end_matches(['Z', 'z']).parse().ok()
}

/// The zone definitions of a calendar, by `TZID`.
#[derive(Default)]
pub(super) struct Zones {
    defined: BTreeMap<String, Arc<Definition>>,
    custom_names: BTreeMap<String, String>,
}

struct Definition {
    lines: Vec<Line>,
    stored: Option<String>,
    iana: Option<TimeZone>,
}

impl Zones {
    /// Adds the content of a `VTIMEZONE`, unless its id is already defined.
    pub(super) fn add(&mut self, lines: Vec<Line>) {
        let Some(id) = find(&lines, "TZID").filter(|_| lines.len() <= LINES_MAX) else { return };
        self.defined.entry(id.text().trim().to_owned()).or_insert_with_key(|id| {
            let text = format!("BEGIN:VTIMEZONE\n{}END:VTIMEZONE\n", content_lines::stored(&lines));
            let iana = iana(id);
            let is_worth = text.len() <= STORED_BYTES_MAX && find(&lines, GENERATED).is_none();
            let stored = (iana.is_none() || is_worth).then_some(text);
            Arc::new(Definition { lines, stored, iana })
        });
    }

    /// Like [`Self::add`], and also under a [`Self::custom_name`] if it needs one.
    pub(super) fn add_from_file(&mut self, lines: Vec<Line>) {
        let id = find(&lines, "TZID").map(|it| it.text().trim().to_owned()).unwrap_or_default();
        let is_new = lines.len() <= LINES_MAX && !self.defined.contains_key(&id);
        if is_new && iana(&id).is_some_and(|zone| redefines(&id, &zone, &lines)) {
            let (name, mut copy) = (format!("{id} (custom)"), lines.clone());
            copy.retain(|line| line.name != "TZID");
            copy.insert(0, Line::new("TZID", escape(&name)));
            self.add(copy);
            self.custom_names.insert(id, name);
        }
        self.add(lines);
    }

    /// The id under which to use the file's definition of `id`, if that gives an IANA abbreviation
    /// such as `GMT` other offsets. Under its own id, most readers would ignore the definition.
    pub(super) fn custom_name(&self, id: &str) -> Option<&str> {
        self.custom_names.get(id).map(String::as_str)
    }

    /// Whether the file and the IANA database disagree about a time that is not in a transition.
    pub(super) fn is_disputed(&self, moment: &Moment<'_>) -> bool {
        let Some(definition) = moment.zone.and_then(|id| self.defined.get(id)) else {
            return false;
        };
        let times = [moment.local, moment.local.saturating_add(SignedDuration::from_hours(3))];
        let differs = |zone| times.iter().all(|it| disagree(zone, &definition.lines, *it));
        definition.iana.as_ref().is_some_and(differs)
    }

    /// Adds a definition, under a new id if its own already has another meaning. Returns the old
    /// and the new id in that case.
    pub(super) fn add_distinct(&mut self, lines: &[Line]) -> Option<(String, String)> {
        let id = find(lines, "TZID")?.text().trim().to_owned();
        let (text, mut lines) = (content_lines::stored(lines), lines.to_vec());
        let other = self.defined.get(&id).filter(|other| other.iana.is_none());
        if other.is_none_or(|other| content_lines::stored(&other.lines) == text) {
            self.add(lines);
            return None;
        }
        let name = format!("{id} {}", &short_hash([text.as_str()])[..8]);
        lines.iter_mut().find(|line| line.name == "TZID")?.value = escape(&name);
        self.add(lines);
        Some((id, name))
    }

    /// Defines a zone without daylight saving time.
    pub(super) fn add_fixed(&mut self, id: &str, offset_s: i64) {
        self.add(vec![
            Line::new("TZID", escape(id)),
            Line::new("BEGIN", "STANDARD"),
            Line::new("DTSTART", "16010101T000000"),
            Line::new("TZOFFSETFROM", offset_text(offset_s)),
            Line::new("TZOFFSETTO", offset_text(offset_s)),
            Line::new("END", "STANDARD"),
        ]);
    }

    /// Takes the definition of `id` from `other`, if it has one.
    pub(super) fn share(&mut self, other: &Self, id: &str) {
        self.defined.extend(other.defined.get(id).map(|zone| (id.to_owned(), Arc::clone(zone))));
    }

    /// Whether times in this zone can be converted.
    pub(super) fn knows(&self, id: &str) -> bool {
        self.offset_s(&Moment::zoned(DateTime::constant(2000, 1, 1, 0, 0, 0, 0), id)).is_some()
    }

    pub(super) fn stored(&self, id: &str) -> Option<&str> {
        self.defined.get(id)?.stored.as_deref()
    }

    pub(super) fn definitions(&self) -> impl Iterator<Item = &[Line]> {
        self.defined.values().map(|zone| zone.lines.as_slice())
    }

    /// Microseconds since 1970. A time without a known zone is read as UTC.
    pub(super) fn utc(&self, moment: &Moment<'_>) -> Option<i64> {
        let offset = SignedDuration::from_secs(self.offset_s(moment).unwrap_or(0));
        from_utc(moment.local.checked_add(moment.later - offset).ok()?)
    }

    /// The local time in `zone` at the time `utc`.
    pub(super) fn local(&self, utc: DateTime, zone: &str) -> Option<DateTime> {
        let shifted = |local| {
            let offset = self.offset_s(&Moment::zoned(local, zone))?;
            utc.checked_add(SignedDuration::from_secs(offset)).ok()
        };
        // The first estimate can be on the wrong side of a transition.
        shifted(shifted(utc)?).filter(|local| shifted(*local) == Some(*local))
    }

    pub(super) fn offset_s(&self, moment: &Moment<'_>) -> Option<i64> {
        let (id, local) = (moment.zone?, moment.local);
        let defined = self.defined.get(id);
        if let Some(zone) = defined.map_or_else(|| iana(id), |it| it.iana.clone()) {
            return iana_offset_s(&zone, local);
        }
        defined_offset_s(&defined?.lines, local)
    }
}

fn iana_offset_s(zone: &TimeZone, local: DateTime) -> Option<i64> {
    let utc = TimeZone::UTC.to_datetime(zone.to_timestamp(local).ok()?);
    Some(local.duration_since(utc).as_secs())
}

fn defined_offset_s(definition: &[Line], local: DateTime) -> Option<i64> {
    let observances = definition.split(|line| line.name == "BEGIN").skip(1);
    let latest = observances
        .clone()
        .filter_map(|lines| Some((last_onset(lines, local)?, lines)))
        .max_by_key(|(onset, _)| *onset);
    let offset = match latest {
        Some((_, lines)) => find(lines, "TZOFFSETTO"),
        None => find(
            observances.min_by_key(|lines| find(lines, "DTSTART").map(|it| &it.value))?,
            "TZOFFSETFROM",
        ),
    };
    let digits: i64 = offset?.value.trim().get(..5)?.parse().ok()?;
    Some(digits / 100 * 3_600 + digits % 100 * 60)
}

/// A definition's offsets are read without their seconds.
fn disagree(zone: &TimeZone, definition: &[Line], local: DateTime) -> bool {
    let offsets = iana_offset_s(zone, local).zip(defined_offset_s(definition, local));
    offsets.is_some_and(|(known, defined)| (known - defined).abs() >= 60)
}

/// Whether a definition gives `id` another meaning. The name of a place has only one: a definition
/// that differs is out of date. `UTC` also stands for the suffix `Z`.
fn redefines(id: &str, zone: &TimeZone, definition: &[Line]) -> bool {
    let is_place = zone.iana_name().is_some_and(|it| it.contains('/') && !it.starts_with("Etc/"));
    let seasons = [1, 7].map(|month| DateTime::constant(2025, month, 15, 12, 0, 0, 0));
    !is_place && id != "UTC" && seasons.into_iter().any(|it| disagree(zone, definition, it))
}

/// Looks up `Europe/Berlin`, also behind a prefix such as `/mozilla.org/20050126_1/`.
pub(super) fn iana(id: &str) -> Option<TimeZone> {
    if id == "UTC" {
        return Some(TimeZone::UTC);
    }
    let suffixes = id.rmatch_indices('/').take(3).map(|(at, _)| &id[at + 1..]);
    [id].into_iter().chain(suffixes).find_map(|name| TimeZone::get(name).ok())
}

/// When a `STANDARD` or `DAYLIGHT` observance last began, at or before `time`.
fn last_onset(lines: &[Line], time: DateTime) -> Option<DateTime> {
    let start = civil(&find(lines, "DTSTART")?.value)?;
    let rule =
        find(lines, "RRULE").map(|line| line.value.trim().to_uppercase()).unwrap_or_default();
    let part = |name: &str| rule_part(&rule, name);
    let until = part("UNTIL")
        .and_then(civil)
        .and_then(|it| it.tomorrow().ok())
        .map_or(time, |until| until.min(time));
    let in_year = |year| {
        let month = part("BYMONTH")?.parse().ok()?;
        let first_day = part("BYMONTHDAY").and_then(|days| days.split(',').next()?.parse().ok());
        let Some(by_day) = part("BYDAY") else {
            return Date::new(year, month, first_day.unwrap_or(start.day())).ok();
        };
        let (nth, name) = by_day.split_at_checked(by_day.len().checked_sub(2)?)?;
        let weekday = WEEKDAYS.iter().position(|day| *day == name)?;
        let weekday = Weekday::from_monday_zero_offset(weekday as i8).ok()?;
        let first = Date::new(year, month, first_day.unwrap_or(1)).ok()?;
        match part("BYSETPOS").unwrap_or(nth).parse() {
            Ok(nth) => first.nth_weekday_of_month(nth, weekday).ok(),
            Err(_) => first.yesterday().ok()?.nth_weekday(1, weekday).ok(),
        }
    };
    let yearly = [until.year(), until.year() - 1]
        .into_iter()
        .filter_map(in_year)
        .map(|day| day.to_datetime(start.time()));
    let listed = lines
        .iter()
        .filter(|line| line.name == "RDATE")
        .flat_map(|line| line.value.split(','))
        .filter_map(civil);
    yearly
        .filter(|onset| (start..=until).contains(onset))
        .chain(listed)
        .chain([start])
        .filter(|onset| *onset <= time)
        .max()
}
