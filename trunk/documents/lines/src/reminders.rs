//! The field `reminders`: the alarms that ring a number of minutes before the start.
//!
//! The `VALARM` lines are authoritative, because earlier releases edit only those. A write to the
//! field is translated into lines. Alarms at a fixed time or relative to the end are left alone.

use rhizome_schema::{Fields, Value};

use crate::kind::Kind;
use crate::line::{Line, find, inner, units};
use crate::revise::lines_of;

/// The name of the field.
pub const REMINDERS: &str = "reminders";

/// The value that the field has according to the lines of an event.
pub fn derived(event: &Fields) -> Vec<Value> {
    let minutes = read(&lines_of(Kind::Event, event), event.contains_key("start"));
    minutes.into_iter().map(Value::Int).collect()
}

/// The distinct minutes of the alarms. A task without a start counts from its due time.
pub fn read(lines: &[Line], has_start: bool) -> Vec<i64> {
    let mut all = Vec::new();
    for minutes in units(lines).into_iter().filter_map(|unit| minutes(unit, has_start)) {
        all.extend(Some(minutes).filter(|it| !all.contains(it)));
    }
    all
}

/// Adds and removes alarms, so that [`read`] gives `wanted`.
pub(crate) fn write(lines: &[Line], wanted: &[i64], has_start: bool) -> Vec<Line> {
    let is_wanted = |unit: &&[Line]| minutes(unit, has_start).is_none_or(|it| wanted.contains(&it));
    let mut lines = units(lines).into_iter().filter(is_wanted).collect::<Vec<_>>().concat();
    let mut present = read(&lines, has_start);
    for &minutes in wanted {
        if present.contains(&minutes) {
            continue;
        }
        present.push(minutes);
        let sign = if minutes > 0 { "-" } else { "" };
        let trigger = Line::new("TRIGGER", format!("{sign}PT{}M", minutes.unsigned_abs()));
        lines.extend([
            Line::new("BEGIN", "VALARM"),
            Line::new("ACTION", "DISPLAY"),
            Line::new("DESCRIPTION", "Reminder"),
            if has_start { trigger } else { trigger.with("RELATED", "END") },
            Line::new("END", "VALARM"),
        ]);
    }
    lines
}

fn minutes(unit: &[Line], has_start: bool) -> Option<i64> {
    let alarm = inner(unit).filter(|_| unit[0].value == "VALARM")?;
    let trigger = find(alarm, "TRIGGER")?;
    let from_end = trigger.parameter("RELATED").is_some_and(|it| it.eq_ignore_ascii_case("END"));
    let is_silent = alarm.iter().any(|line| line.is("ACTION", "NONE"));
    if is_silent || from_end && has_start {
        return None;
    }
    Some(-(seconds(&trigger.value.trim().to_uppercase())? / 60))
}

/// Reads a duration such as `-P1DT15M`.
fn seconds(text: &str) -> Option<i64> {
    let parts = text.trim_start_matches(['+', '-']).strip_prefix('P')?.replace('T', "");
    let mut total = 0_i64;
    for part in parts.split_inclusive(char::is_alphabetic) {
        let units = [('W', 604_800), ('D', 86_400), ('H', 3_600), ('M', 60), ('S', 1)];
        let (count, length) = units.iter().find_map(|it| Some((part.strip_suffix(it.0)?, it.1)))?;
        total = total.checked_add(i64::from(count.parse::<u32>().ok()?) * length)?;
    }
    Some(if text.starts_with('-') { -total } else { total })
}
