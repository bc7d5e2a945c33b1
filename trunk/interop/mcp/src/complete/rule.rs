//! Checks a recurrence rule against RFC 5545, 3.3.10. Parsers skip the parts that they do not know.

use jiff::Timestamp;
use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use std::ops::RangeInclusive;

const FREQUENCIES: [&str; 7] =
    ["SECONDLY", "MINUTELY", "HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY"];

const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/// The lists of numbers. A range with negative numbers excludes zero.
const LISTS: [(&str, RangeInclusive<i32>); 8] = [
    ("BYSECOND", 0..=60),
    ("BYMINUTE", 0..=59),
    ("BYHOUR", 0..=23),
    ("BYMONTHDAY", -31..=31),
    ("BYYEARDAY", -366..=366),
    ("BYWEEKNO", -53..=53),
    ("BYMONTH", 1..=12),
    ("BYSETPOS", -366..=366),
];

/// How the event states its times, which `UNTIL` must follow.
pub(crate) enum Clock {
    Date,
    Floating,
    Zoned(TimeZone),
}

/// The rule in its standard notation, or what is wrong with it. `start` is in microseconds.
pub(crate) fn normalized(rule: &str, clock: &Clock, start: i64) -> Result<String, String> {
    let rule = rule.to_uppercase().replace(' ', "");
    let rule = rule.strip_prefix("RRULE:").unwrap_or(&rule);
    let mut parts = Vec::<(&str, &str)>::new();
    for part in rule.split(';').filter(|part| !part.is_empty()) {
        let (name, value) = part.split_once('=').unwrap_or(("FREQ", part));
        if parts.iter().any(|it| it.0 == name) {
            return Err(format!("{name} occurs twice"));
        }
        parts.push((name, value));
    }
    parts.sort_by_key(|it| it.0 != "FREQ");
    let Some(&("FREQ", frequency)) = parts.first() else {
        return Err("FREQ is missing".to_owned());
    };
    let has = |name: &str| parts.iter().any(|it| it.0 == name);
    if has("COUNT") && has("UNTIL") {
        return Err("it has both COUNT and UNTIL".to_owned());
    }
    if has("BYSETPOS") && parts.iter().filter(|it| it.0.starts_with("BY")).count() == 1 {
        return Err("BYSETPOS needs another BY part".to_owned());
    }
    let write = |&(name, value): &(&str, &str)| match name {
        "UNTIL" => Ok(format!("UNTIL={}", until(value, clock, start)?)),
        _ if is_valid(name, value, frequency, clock) => Ok(format!("{name}={value}")),
        _ => Err(format!("{name}={value} is not valid here")),
    };
    Ok(parts.iter().map(write).collect::<Result<Vec<_>, String>>()?.join(";"))
}

fn is_valid(name: &str, value: &str, frequency: &str, clock: &Clock) -> bool {
    let is_in = |text: &str, range: &RangeInclusive<i32>| {
        text.parse().is_ok_and(|it: i32| range.contains(&it) && (it != 0 || *range.start() == 0))
    };
    let is_day = |day: &str| match WEEKDAYS.iter().find_map(|it| day.strip_suffix(it)) {
        Some("") => true,
        Some(nth) if frequency == "MONTHLY" => is_in(nth, &(-5..=5)),
        Some(nth) => frequency == "YEARLY" && is_in(nth, &(-53..=53)),
        None => false,
    };
    let is_date = matches!(clock, Clock::Date);
    match (name, frequency) {
        ("FREQ", _) => FREQUENCIES[if is_date { 3 } else { 0 }..].contains(&value),
        ("COUNT" | "INTERVAL", _) => is_in(value, &(1..=i32::from(u16::MAX))),
        ("WKST", _) => WEEKDAYS.contains(&value),
        ("BYDAY", _) => value.split(',').all(is_day),
        ("BYMONTHDAY", "WEEKLY") | ("BYYEARDAY", "DAILY" | "WEEKLY" | "MONTHLY") => false,
        ("BYWEEKNO", _) if frequency != "YEARLY" => false,
        ("BYSECOND" | "BYMINUTE" | "BYHOUR", _) if is_date => false,
        _ => LISTS
            .iter()
            .any(|(list, range)| *list == name && value.split(',').all(|it| is_in(it, range))),
    }
}

/// A date means the end of that day.
fn until(value: &str, clock: &Clock, start: i64) -> Result<String, String> {
    let invalid = |_| format!("UNTIL={value} is not a date or time");
    let mut local: DateTime = value.trim_end_matches('Z').parse().map_err(invalid)?;
    if !value.contains('T') {
        local = local.date().to_datetime(Time::constant(23, 59, 59, 0));
    }
    let (zone, format) = match clock {
        Clock::Date => (TimeZone::UTC, "%Y%m%d"),
        Clock::Floating => (TimeZone::UTC, "%Y%m%dT%H%M%S"),
        Clock::Zoned(zone) => (zone.clone(), "%Y%m%dT%H%M%SZ"),
    };
    let last = value.parse::<Timestamp>().or_else(|_| zone.to_timestamp(local)).map_err(invalid)?;
    match last.as_microsecond() < start {
        true => Err("UNTIL is before the start".to_owned()),
        false => Ok(last.strftime(format).to_string()),
    }
}
