//! Repairs times that are declared as dates, such as `DTSTART;VALUE=DATE:20260801T000000Z`.

use super::normalize::TIME_PROPERTIES;
use super::zones::civil;
use crate::content_lines::{Line, find};
use crate::item::LossKind;

/// Makes the values and their declared type agree. A component that starts at midnight lasts all
/// day. Any other keeps its times, and gets the returned warning.
pub(super) fn repair_dates(lines: &mut [Line]) -> Option<LossKind> {
    let start = find(lines, "DTSTART").or(find(lines, "DUE"));
    let is_all_day = start.is_some_and(|start| {
        !has_time(start) || is_mistyped(start) && midnight_date(&start.value).is_some()
    });
    let mut warning = None;
    for line in lines.iter_mut().filter(|line| is_mistyped(line)) {
        let date = |value: &str| {
            let day = civil(value.split(['T', 't']).next()?)?.date();
            let is_partial = line.name == "DTEND" && midnight_date(value).is_none();
            Some(if is_partial { day.tomorrow().ok()? } else { day }.strftime("%Y%m%d").to_string())
        };
        match line.value.split(',').map(date).collect::<Option<Vec<_>>>() {
            Some(dates) if is_all_day => {
                line.value = dates.join(",");
                line.set_parameter("TZID", None);
            }
            _ => {
                line.set_parameter("VALUE", None);
                let guess = format!("{} is declared as a date, but keeps its time", line.name);
                warning.get_or_insert(LossKind::Assumed(guess));
            }
        }
    }
    warning
}

/// The date of a value such as `20260801T000000Z`.
pub(super) fn midnight_date(value: &str) -> Option<&str> {
    let (date, time) = value.split_once(['T', 't'])?;
    let clock = time.split(['Z', 'z', '+', '-']).next()?;
    clock.trim().chars().all(|it| "0:.".contains(it)).then_some(date)
}

fn is_mistyped(line: &Line) -> bool {
    let is_date = line.parameter("VALUE").is_some_and(|it| it.eq_ignore_ascii_case("DATE"));
    is_date && has_time(line) && TIME_PROPERTIES.contains(&line.name.as_str())
}

fn has_time(line: &Line) -> bool {
    line.value.contains(['T', 't'])
}
