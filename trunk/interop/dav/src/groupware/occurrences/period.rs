//! Skips the past of a recurrence rule, so that a query costs the same at any age of a series.
//! Times are seconds since 1970 on the clock of the series.

use super::DAY_S;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{Span, Timestamp};
use std::collections::BTreeMap;

/// February 29 can be missing for eight years, or 96 months.
const ATTEMPTS_MAX: usize = 100;

/// `FREQ` times `INTERVAL`.
#[derive(Clone, Copy)]
pub(super) enum Period {
    Seconds(i64),
    Months(i64),
}

impl Period {
    /// `None` if the rule is invalid.
    pub fn of(rule: &BTreeMap<&str, &str>) -> Option<Self> {
        let interval = rule.get("INTERVAL").map_or(Some(1), |it| it.trim().parse::<u16>().ok())?;
        let interval = i64::from(interval.max(1));
        Some(match *rule.get("FREQ")? {
            "SECONDLY" => Self::Seconds(interval),
            "MINUTELY" => Self::Seconds(interval * 60),
            "HOURLY" => Self::Seconds(interval * 3_600),
            "DAILY" => Self::Seconds(interval * DAY_S),
            "WEEKLY" => Self::Seconds(interval * 7 * DAY_S),
            "MONTHLY" => Self::Months(interval),
            "YEARLY" => Self::Months(interval * 12),
            _ => return None,
        })
    }

    /// The last of `count` starts, if every period has exactly one.
    pub fn last_start(self, rule: &BTreeMap<&str, &str>, first: i64, count: usize) -> Option<i64> {
        let Self::Seconds(period) = self else { return None };
        let length = period.saturating_mul(i64::try_from(count).ok()? - 1);
        rule.keys().all(|name| !name.starts_with("BY")).then(|| first.saturating_add(length))
    }

    /// A start that gives the same occurrences as `first` from `begin` on. It is a whole period
    /// earlier, because a rule's first period can be incomplete.
    pub fn skip(self, first: i64, begin: i64) -> i64 {
        match self {
            Self::Seconds(period) => first + ((begin - first) / period - 1).max(0) * period,
            Self::Months(period) => skip_months(first, begin, period).unwrap_or(first),
        }
    }
}

/// The rule may take its day from the start, so a month without that day will not do.
fn skip_months(first: i64, begin: i64, period: i64) -> Option<i64> {
    let clock = |seconds| Some(Offset::UTC.to_datetime(Timestamp::from_second(seconds).ok()?));
    let index = |time: DateTime| i64::from(time.year()) * 12 + i64::from(time.month());
    let first = clock(first)?;
    let periods = (index(clock(begin)?) - index(first)) / period - 1;
    let later = |periods| first.checked_add(Span::new().try_months(periods * period).ok()?).ok();
    let mut candidates = (1..=periods).rev().take(ATTEMPTS_MAX).filter_map(later);
    let start = candidates.find(|it| it.day() == first.day())?;
    Some(Offset::UTC.to_timestamp(start).ok()?.as_second())
}
