//! Adds the `VTIMEZONE` components that a calendar lacks (RFC 5545, 3.2.19), from the IANA
//! database. Without one, many programs read a time as floating.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use jiff::Timestamp;
use jiff::civil::{DateTime, date};
use jiff::tz::{Offset, TimeZone};

use super::notation::{LOCAL, UTC};
use super::zone_names::{fixed_offset_s, from_windows};
use super::zones::{GENERATED, WEEKDAYS, civil, iana, offset_text};
use crate::content_lines::{Line, Lines, component_text, escape};

/// The database lists single transitions up to 2087. A rule that holds in this year has no end.
const LAST_YEAR: i16 = 2100;

/// Fewer transitions are listed by date.
const RULE_YEARS_MIN: usize = 3;

/// The database has about 600 zones, but prefixes make the number of their names unlimited.
const ZONES_MAX: usize = 1_000;

/// What a transition changes.
#[derive(Clone, PartialEq)]
struct Change {
    from: Offset,
    to: Offset,
    is_daylight: bool,
    name: String,
}

/// Transitions in consecutive years that one yearly rule describes.
struct Run {
    change: Change,
    /// On the clock before the change. Never empty.
    onsets: Vec<DateTime>,
    /// The days of the month on which a week can start that contains every onset.
    week_starts: RangeInclusive<i8>,
    is_in_last_week: bool,
}

/// The calendar with a definition of each known zone that it uses, or `None` if it lacks none. All
/// other bytes stay.
#[must_use]
pub fn define_zones(calendar: &str) -> Option<String> {
    let zones = undefined_zones(calendar).into_iter().take(ZONES_MAX);
    let definitions: String = zones.filter_map(|(id, year)| definition(&id, year)).collect();
    if definitions.is_empty() {
        return None;
    }
    let is_begin = |line: &str| line.get(..6).is_some_and(|it| it.eq_ignore_ascii_case("BEGIN:"));
    let mut line_starts = calendar.match_indices('\n').map(|(at, _)| at + 1);
    let at = line_starts.find(|at| {
        is_begin(&calendar[*at..])
            && !calendar[..*at].trim_start_matches('\u{feff}').trim().is_empty()
    })?;
    let (head, rest) = calendar.split_at(at);
    let definitions =
        if head.ends_with("\r\n") { definitions } else { definitions.replace('\r', "") };
    Some([head, &definitions, rest].concat())
}

/// The ids without a definition, each with the first year in which it is used.
fn undefined_zones(calendar: &str) -> BTreeMap<String, i16> {
    let (mut used, mut defined) = (BTreeMap::<String, i16>::new(), Vec::new());
    let mut lines = Lines::of(calendar);
    while let Some(line) = lines.next_of(&["TZID", "DT", "DUE", "RECURRENCE", "EXDATE", "RDATE"]) {
        if line.name == "TZID" {
            defined.push(line.text().trim().to_owned());
        } else if let Some(id) = line.parameter("TZID") {
            let years = line.value.split([',', '/']).filter_map(civil).map(DateTime::year);
            let first = used.entry(id.trim().to_owned()).or_insert(LAST_YEAR);
            *first = years.fold(*first, i16::min);
        }
    }
    for id in defined {
        used.remove(&id);
    }
    used
}

/// A definition that is right from the start of `year` on.
fn definition(id: &str, year: i16) -> Option<String> {
    let fixed = || Offset::from_seconds(fixed_offset_s(id)?.try_into().ok()?).ok();
    let zone = iana(id).or_else(|| fixed().map(TimeZone::fixed));
    let zone = zone.or_else(|| iana(from_windows(id)?))?;
    let first_use = date(year.max(1602), 1, 1).at(0, 0, 0, 0);
    let since = Offset::UTC.to_timestamp(date(first_use.year().min(1970) - 1, 1, 1).into()).ok()?;
    let mut runs = runs(&zone, since);
    let mut lines = vec![Line::new("TZID", escape(id)), Line::new(GENERATED, "TRUE")];
    match runs.iter().flat_map(|run| &run.onsets).filter(|it| **it < first_use).max().copied() {
        Some(in_effect) => runs.retain(|run| run.last() >= in_effect),
        None => {
            let initial = Change::at(&zone, since, zone.to_offset(since));
            lines.extend(initial.observance(date(1601, 1, 1).into(), Vec::new()));
        }
    }
    let mut listed: Vec<(&Change, Vec<DateTime>)> = Vec::new();
    for run in &runs {
        if run.onsets.len() >= RULE_YEARS_MIN {
            lines.extend(
                run.change.observance(run.onsets[0], vec![Line::new("RRULE", run.rule()?)]),
            );
        } else if let Some((_, onsets)) = listed.iter_mut().find(|it| *it.0 == run.change) {
            onsets.extend(&run.onsets);
        } else {
            listed.push((&run.change, run.onsets.clone()));
        }
    }
    for (change, onsets) in listed {
        // ical.js reads one date per line, and then ignores `DTSTART`.
        let dates = onsets.iter().map(|it| Line::new("RDATE", it.strftime(LOCAL).to_string()));
        lines.extend(change.observance(onsets[0], dates.filter(|_| onsets.len() > 1).collect()));
    }
    Some(component_text("VTIMEZONE", &lines))
}

fn runs(zone: &TimeZone, since: Timestamp) -> Vec<Run> {
    let (mut runs, mut from) = (Vec::<Run>::new(), zone.to_offset(since));
    for transition in zone.following(since) {
        let onset = from.to_datetime(transition.timestamp());
        if onset.year() > LAST_YEAR {
            break;
        }
        let change = Change::at(zone, transition.timestamp(), from);
        from = change.to;
        if !runs.iter_mut().rev().any(|run| run.change == change && run.extend(onset)) {
            let (week_starts, is_in_last_week) = weeks_of(onset);
            runs.push(Run { change, onsets: vec![onset], week_starts, is_in_last_week });
        }
    }
    runs
}

fn weeks_of(onset: DateTime) -> (RangeInclusive<i8>, bool) {
    ((onset.day() - 6).max(1)..=onset.day(), onset.day() + 7 > onset.days_in_month())
}

impl Change {
    fn at(zone: &TimeZone, time: Timestamp, from: Offset) -> Self {
        let info = zone.to_offset_info(time);
        let name = info.abbreviation().to_owned();
        Self { from, to: info.offset(), is_daylight: info.dst().is_dst(), name }
    }

    fn observance(&self, start: DateTime, repetitions: Vec<Line>) -> Vec<Line> {
        let kind = if self.is_daylight { "DAYLIGHT" } else { "STANDARD" };
        let offset = |offset: Offset| match (offset_text(offset.seconds().into()), offset.seconds())
        {
            (text, seconds) if seconds % 60 == 0 => text,
            (text, seconds) => format!("{text}{:02}", seconds.abs() % 60),
        };
        let mut lines = vec![
            Line::new("BEGIN", kind),
            Line::new("DTSTART", start.strftime(LOCAL).to_string()),
            Line::new("TZOFFSETFROM", offset(self.from)),
            Line::new("TZOFFSETTO", offset(self.to)),
            Line::new("TZNAME", escape(&self.name)),
        ];
        lines.extend(repetitions);
        lines.push(Line::new("END", kind));
        lines
    }
}

impl Run {
    fn last(&self) -> DateTime {
        self.onsets[self.onsets.len() - 1]
    }

    /// Adds the onset of the next year, if the rule can describe it.
    fn extend(&mut self, onset: DateTime) -> bool {
        let (last, (starts, is_in_last_week)) = (self.last(), weeks_of(onset));
        let pattern = |it: DateTime| (it.month(), it.weekday(), it.time());
        let own = &self.week_starts;
        let starts = *starts.start().max(own.start())..=*starts.end().min(own.end());
        let is_in_last_week = is_in_last_week && self.is_in_last_week;
        let fits = onset.year() == last.year() + 1
            && pattern(onset) == pattern(last)
            && (is_in_last_week || !starts.is_empty());
        if fits {
            self.onsets.push(onset);
            (self.week_starts, self.is_in_last_week) = (starts, is_in_last_week);
        }
        fits
    }

    fn rule(&self) -> Option<String> {
        let last = self.last();
        let weekday = WEEKDAYS[last.weekday().to_monday_zero_offset() as usize];
        let days = match (1..=4).find(|nth| self.week_starts.contains(&(nth * 7 - 6))) {
            _ if self.is_in_last_week => format!("-1{weekday}"),
            Some(nth) => format!("{nth}{weekday}"),
            None => {
                let week = (*self.week_starts.start()..=31).take(7).map(|day| day.to_string());
                format!("{weekday};BYMONTHDAY={}", Vec::from_iter(week).join(","))
            }
        };
        let mut rule = format!("FREQ=YEARLY;BYMONTH={};BYDAY={days}", last.month());
        if last.year() < LAST_YEAR {
            let until = Offset::UTC.to_datetime(self.change.from.to_timestamp(last).ok()?);
            rule += &format!(";UNTIL={}", until.strftime(UTC));
        }
        Some(rule)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Component, LocalTime, TimeZones};

    fn calendar(zone: &str, year: i16) -> String {
        let start = format!("DTSTART;TZID={zone}:{year}0104T090000");
        format!("BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\n{start}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n")
    }

    #[test]
    fn a_missing_definition_is_added_once() {
        let defined = define_zones(&calendar("Europe/Berlin", 2027)).unwrap();
        expect_test::expect![[r#"
            BEGIN:VCALENDAR
            BEGIN:VTIMEZONE
            TZID:Europe/Berlin
            X-RHIZOME-GENERATED:TRUE
            BEGIN:DAYLIGHT
            DTSTART:19810329T020000
            TZOFFSETFROM:+0100
            TZOFFSETTO:+0200
            TZNAME:CEST
            RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU
            END:DAYLIGHT
            BEGIN:STANDARD
            DTSTART:19961027T030000
            TZOFFSETFROM:+0200
            TZOFFSETTO:+0100
            TZNAME:CET
            RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU
            END:STANDARD
            END:VTIMEZONE
            BEGIN:VEVENT
            DTSTART;TZID=Europe/Berlin:20270104T090000
            END:VEVENT
            END:VCALENDAR
        "#]]
        .assert_eq(&defined.replace('\r', ""));
        assert_eq!(define_zones(&defined), None);
        assert_eq!(define_zones(&calendar("Nowhere", 2027)), None);
        for name in ["W. Europe Standard Time", "/mozilla.org/1/Europe/Berlin", "GMT+2"] {
            assert!(define_zones(&calendar(name, 2027)).unwrap().contains("TZOFFSETTO:+0200"));
        }
    }

    #[test]
    fn definitions_give_the_offsets_of_the_database() {
        let names = "America/New_York Australia/Lord_Howe Africa/Cairo Africa/Casablanca UTC \
            Asia/Jerusalem America/Santiago America/Nuuk Asia/Kolkata Asia/Tehran Europe/Dublin";
        for (name, year) in names.split(' ').flat_map(|it| [(it, 1965), (it, 2026)]) {
            // Under another name, only the definition can give the offsets.
            let text = define_zones(&calendar(name, year)).unwrap();
            let text = text.replace(&format!("TZID:{name}"), "TZID:Own");
            let mut zones = TimeZones::default();
            zones.add(&Component::parse(&text).unwrap());
            let start = Offset::UTC.to_timestamp(date(year, 1, 1).into()).unwrap();
            let zone = iana(name).unwrap();
            let changes = zone.following(start).map(|it| it.timestamp().as_second()).take(120);
            let around = changes.flat_map(|at| [at - 86_400, at + 86_400]);
            for seconds in around.chain([start.as_second()]) {
                let utc = |zone| zones.utc(LocalTime { seconds, zone: Some(zone), is_date: false });
                assert_eq!(utc("Own"), utc(name), "{name} at {seconds}:\n{text}");
            }
        }
    }
}
