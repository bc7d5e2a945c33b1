//! Times as people write them in front matter, turned into microseconds since 1970.

mod informal;
mod zones;

pub(crate) use informal::{DateError, from_epoch, parse_informal};
pub(crate) use zones::zone_offset;

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, Time};
use jiff::fmt::strtime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// Microseconds in a second.
const SECOND: i64 = 1_000_000;

/// Reads `2026-01-14`, `2026-01-14 09:30`, `2026-01-14T09:30:15.5Z` or with an offset such as
/// `+02:00`. A time without an offset counts as UTC, because no file says where it was written.
pub(crate) fn parse(text: &str) -> Option<i64> {
    // YAML allows a space before the offset.
    let text = text.trim().replacen(" +", "+", 1).replacen(" -", "-", 1).replacen(" Z", "Z", 1);
    // Digits without hyphens can be a Unix time, and a named zone would be ignored.
    let is_plain = text.as_bytes().get(4) == Some(&b'-') && !text.contains('[');
    let pieces = Pieces::parse(&text).ok().filter(|_| is_plain)?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    let offset = pieces.to_numeric_offset().unwrap_or(Offset::UTC);
    from_utc(local.checked_sub(offset.duration_since(Offset::UTC)).ok()?)
}

/// Microseconds of a calendar day's start, for years 1 to 9999.
pub(crate) fn from_civil(year: i64, month: i64, day: i64) -> Option<i64> {
    let date = Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?);
    from_utc(date.ok()?.into())
}

/// Microseconds since 1970 of a UTC time; `None` before year 1, which documents cannot store.
pub(crate) fn from_utc(time: DateTime) -> Option<i64> {
    time.duration_since(EPOCH).as_micros().try_into().ok().filter(|_| time.year() >= 1)
}

/// The inverse of [`from_utc`].
pub(crate) fn to_utc(micros: i64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_micros(micros))
}

/// Formats a time as RFC 3339: `2024-02-29T12:30:15.25Z`.
pub(crate) fn written(micros: i64) -> String {
    format!("{}Z", to_utc(micros))
}

fn clock_micros(clock: &str) -> Option<i64> {
    clock.parse::<Time>().ok()?.duration_since(Time::midnight()).as_micros().try_into().ok()
}

/// Reads `+02`, `+0200` or `+02:00`. No offset is UTC.
fn offset_micros(offset: &str) -> Option<i64> {
    if offset.is_empty() {
        return Some(0);
    }
    let format = if offset.len() == "+0200".len() { "%z" } else { "%:::z" };
    Some(i64::from(strtime::parse(format, offset).ok()?.offset()?.seconds()) * SECOND)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn usual_spellings_of_a_time_are_understood() {
        assert_eq!(parse("1970-01-01"), Some(0));
        assert_eq!(parse("2026-01-14"), Some(1_768_348_800 * SECOND));
        assert_eq!(parse("2024-02-29 12:30"), Some(1_709_209_800 * SECOND));
        assert_eq!(parse("2024-02-29T12:30:15.25Z"), Some(1_709_209_815 * SECOND + 250_000));
        assert_eq!(parse("2024-02-29T12:30:00+02:00"), Some(1_709_202_600 * SECOND));
        assert_eq!(parse("2024-02-29T12:30:00 -0130"), Some(1_709_215_200 * SECOND));
    }

    #[test]
    fn what_is_no_time_is_none() {
        for text in ["", "2024", "2023-02-29", "2024-13-01", "2024-01-01x", "2024-01-01T25:00"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_time_that_was_written_is_read_as_it_was(
            micros in from_civil(1, 1, 1).unwrap()..from_civil(9_999, 12, 31).unwrap(),
        ) {
            prop_assert_eq!(parse(&written(micros)), Some(micros));
        }

        #[test]
        fn any_text_is_a_time_or_none(text in "\\PC{0,40}") {
            let _ = parse(&text);
        }
    }

    #[test]
    fn an_offset_that_leads_out_of_the_calendar_makes_no_time() {
        assert_eq!(parse("0001-01-01T00:00:00+01:00"), None);
        assert_eq!(parse("9999-12-31T23:30:00-01:00"), None);
        assert!(parse("0001-01-01T00:00:00Z").and(parse("9999-12-31T23:59:59Z")).is_some());
    }
}
