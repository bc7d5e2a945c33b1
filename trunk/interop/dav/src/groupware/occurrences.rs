//! Time ranges (RFC 4791, 9.9) and the expansion of recurrences (9.6.5).
//!
//! `calcard` only evaluates rules, on a clock without a zone. Its own expansion ignores custom zone
//! definitions, and doubles an occurrence whose exception has another `SEQUENCE`.

pub(super) mod agenda;
pub(super) mod alarms;
mod period;

use super::xml::Element;
use calcard::common::timezone::Tz;
use calcard::icalendar::ICalendar;
use period::Period;
use rhizome_import::{Component, LocalTime, Property, TimeZones};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

/// The most occurrences of a series in one range.
const OCCURRENCES_MAX: usize = 10_000;

/// The most starts that the rules of a component may yield. A rule with `COUNT` and `BY` parts is
/// evaluated from its beginning.
const STARTS_MAX: usize = 100_000;

/// The largest expanded resource: each occurrence repeats all its properties.
const EXPANDED_BYTES_MAX: usize = 2 * super::RESOURCE_BYTES_MAX;

/// `calcard` generates a whole period at once, such as a year, so times per day need a limit.
const TIMES_PER_DAY_MAX: usize = 1_440;

const DAY_S: i64 = 86_400;

/// Stands for the open end of a range: the start of the year 9999.
const FAR_S: i64 = 253_370_764_800;

/// Seconds since 1970 in UTC. The end is excluded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Range {
    start: i64,
    end: i64,
}

/// The times of one calendar object.
pub(super) struct Schedule<'a> {
    pub object: &'a Component,
    zones: TimeZones,
    floating_zone: Option<String>,
    /// The starts that have an exception component.
    overridden: OnceCell<Exceptions>,
    /// The start of the main component.
    series_start: Option<LocalTime<'a>>,
}

/// Starts that a series omits.
#[derive(Default)]
struct Exceptions {
    /// Days since 1970, on the clock of the series.
    days: BTreeSet<i64>,
    /// In UTC.
    times: BTreeSet<i64>,
}

struct Occurrence<'a> {
    local: LocalTime<'a>,
    start: i64,
    end: i64,
}

impl Range {
    /// Reads the attributes `start` and `end`, of which one may be absent.
    pub fn of(element: &Element) -> Option<Self> {
        let (start, end) = (element.attribute("start"), element.attribute("end"));
        let read = |value: Option<&str>, open| {
            value.map_or(Some(open), |it| Some(LocalTime::parse(it, None)?.seconds))
        };
        start.or(end)?;
        Some(Self { start: read(start, -FAR_S)?, end: read(end, FAR_S)? })
    }

    pub fn contains(self, time: i64) -> bool {
        (self.start..self.end).contains(&time)
    }

    fn overlaps(self, component: &Component, start: i64, end: i64) -> bool {
        let has = |name| component.first(name).is_some();
        let reaches = self.end > start || self.end >= end;
        match component.name.as_str() {
            "VTODO" if !has("DTSTART") => self.start < end && reaches,
            "VTODO" if has("DUE") => (self.start < end || self.start <= start) && reaches,
            "VTODO" if has("DURATION") => self.start <= end && reaches,
            _ if end > start => self.start < end && self.end > start,
            _ => self.contains(start),
        }
    }
}

impl<'a> Schedule<'a> {
    /// `zone` defines the zone of dates and floating times. The default is UTC.
    pub fn new(object: &'a Component, zone: Option<&Component>) -> Self {
        let mut zones = TimeZones::default();
        [object].into_iter().chain(zone).for_each(|calendar| zones.add(calendar));
        let floating_zone = zone.and_then(|it| Some(it.children.first()?.first("TZID")?.text()));
        let is_main =
            |it: &&Component| it.name != "VTIMEZONE" && it.first("RECURRENCE-ID").is_none();
        let series_start = object.children.iter().filter(is_main).find_map(anchor);
        Self { object, zones, floating_zone, overridden: OnceCell::new(), series_start }
    }

    pub fn utc(&self, time: LocalTime<'_>) -> i64 {
        self.zones.utc(LocalTime { zone: time.zone.or(self.floating_zone.as_deref()), ..time })
    }

    /// A series that cannot be evaluated counts as overlapping, so that the client still gets it.
    pub fn overlaps(&self, component: &Component, parent: &Component, range: Range) -> bool {
        let time = |name| time_of(component, name).map(|it| self.utc(it));
        match component.name.as_str() {
            "VCALENDAR" => component.children.iter().any(|it| self.overlaps(it, component, range)),
            "VALARM" => self.triggers(component, parent, range),
            "VTODO" if anchor(component).is_none() => match (time("CREATED"), time("COMPLETED")) {
                (created, Some(done)) => {
                    let created = created.unwrap_or(done);
                    range.start <= created.max(done) && range.end >= created.min(done)
                }
                (created, None) => created.is_none_or(|created| range.end > created),
            },
            _ => self.occurrences(component, range).is_none_or(|all| !all.is_empty()),
        }
    }

    /// The object with one component per occurrence in `range`, or `None` if there are too many.
    pub fn expand(&self, range: Range) -> Option<String> {
        let (mut instances, mut bytes) = (Vec::new(), 0);
        for component in self.object.children.iter().filter(|it| it.name != "VTIMEZONE") {
            if anchor(component).is_none() {
                instances.push((0, component.clone()));
            }
            let all = self.occurrences(component, range)?;
            bytes += all.len() * component.to_text().len();
            if bytes > EXPANDED_BYTES_MAX {
                return None;
            }
            instances.extend(all.iter().map(|it| (it.start, self.instance(component, it))));
        }
        instances.sort_by_key(|(start, _)| *start);
        let children = instances.into_iter().map(|(_, instance)| instance).collect();
        let (name, properties) = (self.object.name.clone(), self.object.properties.clone());
        Some(Component { name, properties, children }.to_text())
    }

    fn instance(&self, component: &Component, occurrence: &Occurrence<'_>) -> Component {
        let fixed = |time: LocalTime<'_>| {
            let (zone, is_date) = (time.zone.map(|_| "UTC"), time.is_date);
            LocalTime { seconds: zone.map_or(time.seconds, |_| self.utc(time)), zone, is_date }
        };
        let start = fixed(occurrence.local);
        let shift = anchor(component).map_or(0, |first| start.seconds - fixed(first).seconds);
        let mut properties = Vec::new();
        for property in &component.properties {
            match (property.name(), property.times().next()) {
                ("RRULE" | "RDATE" | "EXRULE" | "EXDATE", _) => {}
                ("RECURRENCE-ID", Some(time)) => {
                    let time = self.series_start.map_or(time, |first| in_series(time, first));
                    properties.push(Property::at("RECURRENCE-ID", fixed(time)));
                }
                (name @ ("DTSTART" | "DTEND" | "DUE"), Some(time)) => {
                    let mut time = fixed(time);
                    time.seconds += shift;
                    properties.push(Property::at(name, time));
                }
                _ => properties.push(property.clone()),
            }
        }
        if is_series(component) {
            properties.push(Property::at("RECURRENCE-ID", start));
        }
        Component { name: component.name.clone(), properties, children: component.children.clone() }
    }

    fn triggers(&self, alarm: &Component, parent: &Component, range: Range) -> bool {
        let Some(trigger) = alarm.first("TRIGGER") else { return false };
        let repeats = alarm.first("REPEAT").and_then(|it| it.text().parse::<u16>().ok());
        let interval = alarm.first("DURATION").and_then(Property::duration_s).unwrap_or(0).max(1);
        let span = i64::from(repeats.unwrap_or(0)) * interval;
        let fires = |first: i64| {
            let next = first.max(range.start + (first - range.start).rem_euclid(interval));
            next <= first + span && next < range.end
        };
        let Some(offset) = trigger.duration_s() else {
            return trigger.times().any(|time| fires(self.utc(time)));
        };
        let from_end = trigger.parameter("RELATED").any(|it| it.eq_ignore_ascii_case("END"));
        let near = Range { start: range.start - offset - span - 1, end: range.end - offset + 1 };
        self.occurrences(parent, near).is_none_or(|all| {
            all.iter().any(|it| fires(offset + if from_end { it.end } else { it.start }))
        })
    }

    /// The occurrences that overlap `range`. `None` if a rule is invalid or yields too many.
    fn occurrences<'c>(&self, of: &'c Component, range: Range) -> Option<Vec<Occurrence<'c>>> {
        let Some(first) = anchor(of) else { return Some(Vec::new()) };
        let length = match time_of(of, "DTEND").or(time_of(of, "DUE")) {
            Some(end) => Some(self.utc(end) - self.utc(first)),
            None => of.first("DURATION").and_then(Property::duration_s),
        };
        let length = length.unwrap_or(if first.is_date { DAY_S } else { 0 }).max(0);
        // No zone is a day away from UTC, so most starts need no conversion.
        let near = Range { start: range.start - length - DAY_S, end: range.end + DAY_S };
        let (mut starts, mut deleted) = (vec![first], Exceptions::default());
        if is_series(of) {
            for rule in of.all("RRULE") {
                let limit = STARTS_MAX.saturating_sub(starts.len());
                starts.extend(self.rule_starts(
                    &rule.text(),
                    first,
                    near.start,
                    range.end,
                    limit,
                )?);
            }
            starts.extend(of.all("RDATE").flat_map(Property::times));
            deleted = self.exceptions(first, of.all("EXDATE").flat_map(Property::times));
        }
        let overridden = of.first("RECURRENCE-ID").is_none().then(|| {
            let ids = self.object.children.iter().filter_map(|it| time_of(it, "RECURRENCE-ID"));
            self.overridden.get_or_init(|| self.exceptions(first, ids))
        });
        let skipped = || overridden.into_iter().chain([&deleted]);
        starts.retain(|it| near.contains(it.seconds));
        starts.retain(|it| skipped().all(|all| !all.days.contains(&it.seconds.div_euclid(DAY_S))));
        let mut starts = BTreeMap::from_iter(starts.into_iter().map(|it| (self.utc(it), it)));
        starts.retain(|at, _| skipped().all(|all| !all.times.contains(at)));
        starts.retain(|at, _| range.overlaps(of, *at, at + length));
        let occurrence = |(start, local)| Occurrence { local, start, end: start + length };
        (starts.len() <= OCCURRENCES_MAX).then(|| starts.into_iter().map(occurrence).collect())
    }

    fn exceptions<'c>(
        &self,
        first: LocalTime<'c>,
        stated: impl Iterator<Item = LocalTime<'c>>,
    ) -> Exceptions {
        let mut exceptions = Exceptions::default();
        for time in stated {
            let own = in_series(time, first);
            if own.is_date || time.is_date {
                exceptions.days.insert(own.seconds.div_euclid(DAY_S));
            } else {
                exceptions.times.insert(self.utc(own));
            }
        }
        exceptions
    }

    /// The starts of a rule from the local time `begin` or earlier, up to `end` in UTC. `None` if
    /// that takes `limit` starts.
    fn rule_starts<'c>(
        &self,
        rule: &str,
        first: LocalTime<'c>,
        begin: i64,
        end: i64,
        limit: usize,
    ) -> Option<Vec<LocalTime<'c>>> {
        let rule = rule.trim().to_uppercase();
        let mut parts = BTreeMap::from_iter(rule.split(';').filter_map(|it| it.split_once('=')));
        let until = parts.remove("UNTIL").and_then(|it| LocalTime::parse(it, None)).map(|it| {
            let seconds = it.seconds + if it.is_date { DAY_S - 1 } else { 0 };
            self.utc(LocalTime { seconds, zone: it.zone.or(first.zone), is_date: false })
        });
        let mut count = parts.remove("COUNT").and_then(|it| it.parse::<usize>().ok());
        let period = Period::of(&parts)?;
        let counted_end = count.and_then(|count| period.last_start(&parts, first.seconds, count));
        count = count.filter(|_| counted_end.is_none());
        let last = until.unwrap_or(FAR_S).min(end).min(FAR_S);
        let local_end = counted_end.unwrap_or(i64::MAX).min(last + DAY_S);
        if local_end < first.seconds.max(begin) {
            return Some(Vec::new());
        }
        if local_end >= FAR_S && count.is_none() || is_too_dense(&parts) {
            return None;
        }
        let from = if count.is_some() { first.seconds } else { period.skip(first.seconds, begin) };
        let [from, to] = [from, local_end].map(|seconds| {
            Property::at("DTSTART", LocalTime { seconds, zone: None, is_date: false }).text()
        });
        let rule = Vec::from_iter(parts.iter().map(|(name, value)| format!("{name}={value};")));
        let event = format!("DTSTART:{from}\r\nRRULE:{}UNTIL={to}", rule.concat());
        let text = format!("BEGIN:VCALENDAR\nBEGIN:VEVENT\n{event}\nEND:VEVENT\nEND:VCALENDAR\n");
        let wanted = count.unwrap_or(usize::MAX).min(limit);
        let expanded = ICalendar::parse(text).ok()?.expand_dates(Tz::Floating, wanted);
        let all = expanded.events.iter().map(|it| it.start.timestamp());
        let all = all.map(|seconds| LocalTime { seconds, ..first });
        let starts = all.filter(|it| it.seconds < last - DAY_S || self.utc(*it) <= last);
        (expanded.errors.is_empty() && expanded.events.len() < limit).then(|| starts.collect())
    }
}

/// An exception's time in the notation of its series, which starts at `first`.
///
/// Exchange states the exceptions of an all-day series as midnight in the organizer's zone. In UTC,
/// that is the nearest midnight.
fn in_series<'a>(time: LocalTime<'a>, first: LocalTime<'a>) -> LocalTime<'a> {
    let rounding = if time.zone == Some("UTC") { DAY_S / 2 - 1 } else { 0 };
    let day = (time.seconds + rounding).div_euclid(DAY_S) * DAY_S;
    if first.is_date || time.is_date {
        return LocalTime { seconds: day + first.seconds.rem_euclid(DAY_S), ..first };
    }
    LocalTime { zone: time.zone.or(first.zone), ..time }
}

/// Whether evaluating a rule could take long, or much memory, before it reaches any limit.
fn is_too_dense(rule: &BTreeMap<&str, &str>) -> bool {
    let lists = ["BYHOUR", "BYMINUTE", "BYSECOND"].into_iter().filter_map(|name| rule.get(name));
    let times = lists.map(|list| list.split(',').count()).fold(1, usize::saturating_mul);
    let is_fine = matches!(rule.get("FREQ"), Some(&("SECONDLY" | "MINUTELY" | "HOURLY")));
    times > TIMES_PER_DAY_MAX || is_fine && rule.keys().any(|name| name.starts_with("BY"))
}

fn is_series(component: &Component) -> bool {
    let has = |name| component.first(name).is_some();
    (has("RRULE") || has("RDATE")) && !has("RECURRENCE-ID")
}

/// The time from which a component's recurrences count.
fn anchor(component: &Component) -> Option<LocalTime<'_>> {
    ["DTSTART", "DUE", "RECURRENCE-ID"].into_iter().find_map(|name| time_of(component, name))
}

fn time_of<'a>(component: &'a Component, name: &'static str) -> Option<LocalTime<'a>> {
    component.first(name)?.times().next()
}
