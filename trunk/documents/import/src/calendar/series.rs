//! Keeps the exceptions of a recurring event attached when its `start` field is edited.
//!
//! Exceptions are relative to the stored `DTSTART` line. An editor that moves them itself, as the
//! console does, also updates that line.

use jiff::Span;
use jiff::civil::{Date, DateTime};

use super::notation::{Notation, UTC};
use super::zones::{Moment, WEEKDAYS, Zones, civil};
use crate::content_lines::{Line, find};
use crate::time::to_utc;

/// The start and the rule of a series.
#[derive(Clone)]
pub(super) struct Pattern {
    pub(super) notation: Notation,
    /// In local time.
    start: DateTime,
    rule: String,
}

impl Pattern {
    /// `None` if the component does not repeat.
    pub(super) fn of(lines: &[Line], zones: &Zones) -> Option<Self> {
        let rule = find(lines, "RRULE");
        rule.or(find(lines, "RDATE")).or(find(lines, "EXDATE"))?;
        let start = find(lines, "DTSTART").or(find(lines, "DUE"))?;
        Some(Self {
            notation: Notation::of_line(start, zones)?,
            start: civil(&start.value)?,
            rule: rule.map(|line| line.value.trim().to_uppercase()).unwrap_or_default(),
        })
    }

    fn part(&self, name: &str) -> Option<&str> {
        rule_part(&self.rule, name)
    }

    /// False if the time of day or the weekday rules out an occurrence at `utc`.
    pub(super) fn may_include(&self, utc: DateTime, zones: &Zones) -> bool {
        let local = self.notation.local(utc, zones);
        let has_weekday = match (self.part("BYDAY"), self.part("FREQ")) {
            (Some(days), _) => days.contains(weekday(local.date())),
            (None, Some("WEEKLY")) => local.weekday() == self.start.weekday(),
            _ => true,
        };
        has_weekday && (local.time() == self.start.time() || self.is_subdaily())
    }

    /// Like [`Self::may_include`], and also checks the day of a plain monthly or yearly rule.
    fn fits(&self, utc: DateTime, zones: &Zones) -> bool {
        let is_by_date = matches!(self.part("FREQ"), Some("MONTHLY" | "YEARLY"))
            && self.part("BYDAY").is_none()
            && !self.has_fixed_days();
        let has_day = self.notation.local(utc, zones).day() == self.start.day();
        self.may_include(utc, zones) && (has_day || !is_by_date)
    }

    fn is_subdaily(&self) -> bool {
        matches!(self.part("FREQ"), Some("HOURLY" | "MINUTELY" | "SECONDLY"))
    }

    /// Whether the rule states its days instead of taking them from the start.
    fn has_fixed_days(&self) -> bool {
        let parts = day_parts(self.start.date());
        let follows = |name, value| parts.iter().any(|it| it.0 == name && it.1 == value);
        ["BYDAY", "BYMONTHDAY", "BYYEARDAY", "BYSETPOS"]
            .into_iter()
            .any(|name| self.part(name).is_some_and(|value| !follows(name, value)))
    }

    /// The UTC time of an exception. A missing zone or time of day is that of the start.
    fn read(&self, line: &Line, zones: &Zones) -> Option<DateTime> {
        let local = civil(&line.value)?;
        match (Notation::of_line(line, zones)?, &self.notation) {
            (Notation::Zoned(_), Notation::Zoned(_)) => {
                zones.utc(&Moment::parse(line)?).map(to_utc)
            }
            (Notation::Date, own) => own.utc(local.date().to_datetime(self.start.time()), zones),
            (_, own) => own.utc(local, zones),
        }
    }
}

/// A series as it was stored, and with its edits.
pub(super) struct Series {
    pub(super) before: Pattern,
    pub(super) after: Pattern,
    /// The starts that it had earlier, in UTC, the oldest first.
    pub(super) former_starts: Vec<DateTime>,
}

impl Series {
    fn between(before: Pattern, after: Pattern) -> Self {
        Self { before, after, former_starts: Vec::new() }
    }

    /// The new UTC time of an exception that a device wrote before it learned of a move.
    pub(super) fn reattached(&self, utc: DateTime, zones: &Zones) -> Option<DateTime> {
        let Self { before, after, former_starts } = self;
        let is_attached = || before.fits(utc, zones) || after.fits(utc, zones);
        if former_starts.is_empty() || is_attached() {
            return None;
        }
        former_starts.iter().rev().find_map(|start| {
            let former = Pattern { start: after.notation.local(*start, zones), ..after.clone() };
            let mut back = Self::between(after.clone(), former);
            back.follow_rule(zones);
            let forth = Some(Self::between(back.after, back.before));
            let forth = forth.filter(|it| it.before.fits(utc, zones))?;
            after.notation.utc(forth.shifted(after.notation.local(utc, zones))?, zones)
        })
    }

    pub(super) fn has_moved(&self) -> bool {
        self.before.start != self.after.start || self.before.notation != self.after.notation
    }

    /// Whether a device wrote an exception before the series became all-day, or stopped being so.
    /// Most programs do not match a date with a time.
    pub(super) fn has_changed_type(&self, exception: &Line) -> bool {
        !self.former_starts.is_empty()
            && exception.value.contains('T') == (self.after.notation == Notation::Date)
    }

    /// The day that an exception of an all-day series names, whatever its zone.
    pub(super) fn stated_day(&self, line: &Line, zones: &Zones) -> Option<DateTime> {
        self.before.read(line, zones).filter(|_| self.before.notation == Notation::Date)
    }

    /// Moves the rule, `EXDATE` and `RDATE` in the lines of the main component.
    pub(super) fn follow(&mut self, lines: &mut Vec<Line>, zones: &Zones) {
        if self.has_moved()
            && let Some(rule) = lines.iter_mut().find(|line| line.name == "RRULE")
        {
            self.follow_rule(zones);
            rule.value.clone_from(&self.after.rule);
        }
        for mut line in std::mem::take(lines) {
            let is_detached = |value: &str| {
                let one = Line { parameters: line.parameters.clone(), ..Line::new("", value) };
                self.before.read(&one, zones).and_then(|utc| self.reattached(utc, zones)).is_some()
            };
            let moves = match line.name.as_str() {
                "EXDATE" if self.has_changed_type(&line) => true,
                "EXDATE" => self.has_moved() || line.value.split(',').any(is_detached),
                name => name == "RDATE" && self.has_moved(),
            };
            if !moves {
                lines.push(line);
                continue;
            }
            for value in std::mem::take(&mut line.value).split(',') {
                let mut one = Line { value: value.to_owned(), ..line.clone() };
                if let Some(utc) = self.before.read(&one, zones) {
                    self.after.notation.write(&mut one, self.occurrence(utc, zones), zones);
                }
                match lines.last_mut() {
                    Some(last) if last.name == one.name && last.parameters == one.parameters => {
                        last.value.extend([",", one.value.as_str()]);
                    }
                    _ => lines.push(one),
                }
            }
        }
    }

    /// Updates the unedited parts of the rule that name the day of the start, and its end.
    fn follow_rule(&mut self, zones: &Zones) {
        let [from, to] = [&self.before, &self.after].map(|it| day_parts(it.start.date()));
        for ((name, old), (_, new)) in from.into_iter().zip(to) {
            let is_old = [&self.before, &self.after].map(|it| it.part(name)) == [Some(&*old); 2];
            if is_old && !self.before.has_fixed_days() {
                set_rule_part(&mut self.after.rule, name, &new);
            }
        }
        if let Some(until) = self.moved_until(zones) {
            set_rule_part(&mut self.after.rule, "UNTIL", &until);
        }
    }

    fn moved_until(&self, zones: &Zones) -> Option<String> {
        let Self { before, after, .. } = self;
        let until = before.part("UNTIL").filter(|it| Some(*it) == after.part("UNTIL"))?;
        let mut line = Line::new("", until);
        let mut last = before.notation.local(before.read(&line, zones)?, zones);
        if !before.is_subdaily() {
            let day = if last.time() < before.start.time() { last.yesterday().ok()? } else { last };
            last = day.date().to_datetime(before.start.time());
        }
        let utc = after.notation.utc(self.shifted(last)?, zones)?;
        if matches!(after.notation, Notation::Zoned(_)) {
            return Some(utc.strftime(UTC).to_string());
        }
        after.notation.write(&mut line, utc, zones);
        Some(line.value)
    }

    /// The new UTC time of an occurrence. One that fits only the new pattern has already moved.
    pub(super) fn occurrence(&self, utc: DateTime, zones: &Zones) -> DateTime {
        let Self { before, after, .. } = self;
        if let Some(reattached) = self.reattached(utc, zones) {
            return reattached;
        }
        if !self.has_moved() || !before.may_include(utc, zones) && after.may_include(utc, zones) {
            return utc;
        }
        let local = self.shifted(before.notation.local(utc, zones));
        local.and_then(|local| after.notation.utc(local, zones)).unwrap_or(utc)
    }

    /// Works in local time, so that changes of the UTC offset have no effect.
    fn shifted(&self, local: DateTime) -> Option<DateTime> {
        let Self { before, after, .. } = self;
        let (from, to, day) = (before.start.date(), after.start.date(), local.date());
        let has_same_days =
            ["BYDAY", "BYMONTHDAY"].iter().all(|it| before.part(it) == after.part(it));
        let day = if from == to || after.has_fixed_days() && has_same_days {
            day
        } else if matches!(after.part("FREQ"), Some("MONTHLY" | "YEARLY")) {
            let index = |date: Date| i32::from(date.year()) * 12 + i32::from(date.month());
            // The end of a rule can lie before the occurrence of its month.
            let is_early = day_in_month(before, day).is_some_and(|own| day < own);
            let months = Span::new().try_months(index(to) - index(from) - i32::from(is_early));
            let month = day.checked_add(months.ok()?).ok()?;
            day_in_month(after, month).unwrap_or(month)
        } else {
            day.checked_add(to.duration_since(from)).ok()?
        };
        let later = after.start.time().duration_since(before.start.time());
        day.to_datetime(local.time()).checked_add(later).ok()
    }
}

/// The day of a monthly or yearly series in the month of `date`.
fn day_in_month(pattern: &Pattern, date: Date) -> Option<Date> {
    let Some(day) = pattern.part("BYDAY") else {
        return Date::new(date.year(), date.month(), pattern.start.day()).ok();
    };
    let nth = pattern.part("BYSETPOS").unwrap_or(day.trim_end_matches(char::is_alphabetic));
    date.nth_weekday_of_month(nth.parse().ok()?, pattern.start.weekday()).ok()
}

fn weekday(date: Date) -> &'static str {
    WEEKDAYS[date.weekday().to_monday_zero_offset() as usize]
}

/// The rule parts that only restate a start on `date`.
fn day_parts(date: Date) -> [(&'static str, String); 6] {
    let (nth, from_end) = ((date.day() + 6) / 7, (date.days_in_month() - date.day()) / 7 + 1);
    [
        ("BYDAY", weekday(date).to_owned()),
        ("BYDAY", format!("{nth}{}", weekday(date))),
        ("BYDAY", format!("-{from_end}{}", weekday(date))),
        ("BYSETPOS", nth.to_string()),
        ("BYMONTHDAY", date.day().to_string()),
        ("BYMONTH", date.month().to_string()),
    ]
}

pub(super) fn rule_part<'a>(rule: &'a str, name: &str) -> Option<&'a str> {
    rule.split(';').find_map(|part| part.strip_prefix(name)?.strip_prefix('='))
}

/// Changes a part that the rule has.
pub(super) fn set_rule_part(rule: &mut String, name: &str, value: &str) {
    let new = format!("{name}={value}");
    let parts = rule.split(';').map(|part| rule_part(part, name).map_or(part, |_| new.as_str()));
    *rule = parts.collect::<Vec<_>>().join(";");
}
