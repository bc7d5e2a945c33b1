//! The text formats of the API crate, and durations, whose parser stays out of browser builds.

use jiff::{Span, SpanRelativeTo};
pub(crate) use rhizome_api::format::*;
use std::time::Duration;

/// Reads `500ms`, `2m`, `1h 30m`, `7 days`, or a bare number of seconds.
pub(crate) fn read_span(text: &str) -> Result<Duration, String> {
    let unit = if text.bytes().all(|byte| byte.is_ascii_digit()) { "s" } else { "" };
    // jiff reads `14:30:00` as a duration, but a user means a time of day.
    let span = format!("{text}{unit}").parse::<Span>().ok().filter(|_| !text.contains(':'));
    let signed = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    signed.and_then(|signed| signed.try_into().ok()).ok_or_else(|| {
        format!("invalid duration `{text}`; use a value such as `500ms`, `30s`, `2m`, `1h` or `7d`")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_read_and_refused() {
        for (text, ms) in [
            ("0", 0),
            ("30", 30_000),
            ("500ms", 500),
            ("30s", 30_000),
            ("2m", 120_000),
            ("2min", 120_000),
            ("1.5h", 5_400_000),
            ("1h 30m", 5_400_000),
            ("3 days", 259_200_000),
            ("1w", 604_800_000),
        ] {
            assert_eq!(read_span(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for wrong in ["", "s", "-1", "-1h", "1h ago", "1M", "1 month", "14:30:00"] {
            assert!(read_span(wrong).is_err(), "{wrong}");
        }
        assert!(read_span("99999999999999999999").is_err());
        assert!(read_span("18446744073709551615h").is_err());
    }
}
