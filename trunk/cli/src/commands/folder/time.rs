//! Parses the times that `--at` accepts.

use crate::format::read_span;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use rhizome_api::{ApiError, Problem};

const EXAMPLES: &str = "use a time such as `2h`, `3 days ago`, `14:30`, `yesterday 18:00`, \
                        `2026-03-01 14:30` or `2026-03-01T14:30:00Z`";

/// Parses a past time into milliseconds since 1970. A day without a time means its start.
pub(super) fn parse(text: &str, now_ms: u64) -> Result<u64, ApiError> {
    parse_in(text, now_ms, local_zone().as_ref())
        .map_err(|reason| ApiError::new(Problem::USAGE, format!("invalid time `{text}`: {reason}")))
}

/// Like [`parse`], but a day without a time means its end, so that it includes that day's backups.
pub(crate) fn parse_inclusive(text: &str, now_ms: u64) -> Result<u64, ApiError> {
    let start_ms = parse(text, now_ms)?;
    Ok(local_zone().and_then(|zone| end_of_day(text, now_ms, &zone)).unwrap_or(start_ms))
}

fn end_of_day(text: &str, now_ms: u64, zone: &TimeZone) -> Option<u64> {
    let day = Some(text.trim()).filter(|day| day.len() <= "YYYY-MM-DD".len())?;
    local(&format!("{day} 23:59:59.999"), now_ms, zone)?.as_millisecond().try_into().ok()
}

fn parse_in(text: &str, now_ms: u64, zone: Option<&TimeZone>) -> Result<u64, &'static str> {
    let text = text.trim();
    if let Some(age_ms) = age_ms(&text.to_lowercase()) {
        return now_ms.checked_sub(age_ms).ok_or("it is before 1970");
    }
    let timestamp = match text.parse::<Timestamp>() {
        Ok(timestamp) => timestamp,
        Err(_) => {
            let zone = zone.ok_or("the local time zone is unknown; add `Z` or an offset")?;
            local(text, now_ms, zone).ok_or(EXAMPLES)?
        }
    };
    let at_ms = u64::try_from(timestamp.as_millisecond()).map_err(|_| "it is before 1970")?;
    // `history` rounds its times up to the second.
    if at_ms > now_ms + 1_000 { Err("it is in the future") } else { Ok(at_ms) }
}

/// Parses `2h`, `2h ago` or `3 days ago`. A bare number could be a year, so it needs a unit.
fn age_ms(text: &str) -> Option<u64> {
    let text = text.strip_suffix("ago").unwrap_or(text).trim_end();
    let age = read_span(text).ok().filter(|_| text.ends_with(char::is_alphabetic))?;
    u64::try_from(age.as_millis()).ok()
}

/// Parses `[DAY] [TIME]` in `zone`.
fn local(text: &str, now_ms: u64, zone: &TimeZone) -> Option<Timestamp> {
    if let Ok(moment) = text.parse::<DateTime>() {
        return zone.to_timestamp(moment).ok();
    }
    let now = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?).ok()?;
    let today = zone.to_datetime(now).date();
    let (day, time) = match text.split_once(' ') {
        Some(parts) => parts,
        None if text.contains(':') => ("today", text),
        None => (text, "00:00"),
    };
    let day = match day.to_lowercase().as_str() {
        "today" => today,
        "yesterday" => today.yesterday().ok()?,
        date => date.parse::<Date>().ok()?,
    };
    let (hour, rest) = time.trim().split_once(':')?;
    // `Time` would accept an offset and ignore it.
    if rest.contains(['+', '-']) {
        return None;
    }
    let time = format!("{hour:0>2}:{rest}").parse::<Time>().ok()?;
    zone.to_timestamp(day.to_datetime(time)).ok()
}

/// The zone named by `TZ`, else the system's. Without either, Unix uses UTC.
fn local_zone() -> Option<TimeZone> {
    let is_utc = || cfg!(unix) && std::env::var_os("TZ").is_none();
    TimeZone::try_system().ok().or_else(|| is_utc().then_some(TimeZone::UTC))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::moment;

    /// 2026-03-01T14:02:10Z, which is 15:02:10 in Berlin.
    const NOW_MS: u64 = 1_772_373_730_000;

    fn in_berlin(text: &str) -> Result<String, &'static str> {
        parse_in(text, NOW_MS, TimeZone::get("Europe/Berlin").ok().as_ref()).map(moment)
    }

    #[test]
    fn times_are_relative_local_or_absolute() {
        for (text, expected) in [
            ("2h", "2026-03-01T12:02:10Z"),
            ("90 minutes ago", "2026-03-01T12:32:10Z"),
            ("3 Days ago", "2026-02-26T14:02:10Z"),
            ("1 week ago", "2026-02-22T14:02:10Z"),
            ("9:30", "2026-03-01T08:30:00Z"),
            ("9:30:05", "2026-03-01T08:30:05Z"),
            ("1h 30m ago", "2026-03-01T12:32:10Z"),
            ("yesterday", "2026-02-27T23:00:00Z"),
            ("yesterday 18:00", "2026-02-28T17:00:00Z"),
            ("2025-07-01", "2025-06-30T22:00:00Z"),
            ("2026-02-01 14:30", "2026-02-01T13:30:00Z"),
            ("2026-02-01 9:30:05", "2026-02-01T08:30:05Z"),
            ("2026-02-01T14:30:00Z", "2026-02-01T14:30:00Z"),
            ("2026-02-01T14:30:00-05:00", "2026-02-01T19:30:00Z"),
        ] {
            assert_eq!(in_berlin(text).as_deref(), Ok(expected), "{text}");
        }
        assert_eq!(parse_in("2026-03-01T14:02:09.123Z", NOW_MS, None), Ok(NOW_MS - 877));
    }

    #[test]
    fn only_a_day_without_a_time_has_an_end() {
        let end = |text| end_of_day(text, NOW_MS, &TimeZone::UTC).map(|ms| moment(ms + 1));
        for day in ["yesterday", "2026-02-28"] {
            assert_eq!(end(day).as_deref(), Some("2026-03-01T00:00:00Z"));
        }
        for time in ["2h", "9:30", "today 9:30", "2026-02-01T14:30:00Z"] {
            assert_eq!(end(time), None, "{time}");
        }
    }

    #[test]
    fn unclear_and_future_times_are_refused() {
        for text in ["", "2026", "ago", "soon", "25:00", "2026-02-30", "01/02/2026", "9:00+05"] {
            assert_eq!(in_berlin(text), Err(EXAMPLES), "{text}");
        }
        assert_eq!(in_berlin("16:00"), Err("it is in the future"));
        assert_eq!(in_berlin("99999 days ago"), Err("it is before 1970"));
        assert!(parse_in("14:30", NOW_MS, None).unwrap_err().contains("time zone"));
    }
}
