//! vCard dates without a year, which a field holds as `--MM-DD`.

use crate::line::{Line, escape};

/// Names the placeholder year in Apple's notation.
const OMIT_YEAR: &str = "X-APPLE-OMIT-YEAR";

/// Ways to write a missing year. Apple's 1604 often arrives without its parameter.
const NO_YEAR: [&str; 4] = ["--", "1604", "0000", "0001"];

pub(crate) fn read(line: &Line) -> String {
    let text = line.text().trim().to_owned();
    let mut years = NO_YEAR.into_iter().chain(line.parameter(OMIT_YEAR));
    let date = years.find_map(|year| month_and_day(text.strip_prefix(year)?));
    date.map_or(text, |date| format!("--{date}"))
}

/// Sets the date, in the line's own notation for a missing year.
pub(crate) fn set(line: &mut Line, date: &str) {
    // Earlier releases stored the placeholder year in the field.
    if line.text().trim() == date {
        return;
    }
    let is_compact = !line.value.is_empty() && !line.value.trim_start_matches('-').contains('-');
    line.value = match (date.strip_prefix("--").and_then(month_and_day), line.parameter(OMIT_YEAR))
    {
        (Some(date), Some(year)) => format!("{year}-{date}"),
        (Some(date), None) if is_compact => format!("--{}", date.replace('-', "")),
        _ => {
            line.set_parameter(OMIT_YEAR, None);
            escape(date)
        }
    };
}

/// Gives an edited date without a year Apple's notation, unless the card has version 4.0. Version
/// 3.0 has none of its own.
pub(crate) fn fit_version(lines: &mut [Line], property: &str) {
    let is_4 = lines.iter().any(|line| line.name == "VERSION" && line.value.trim() == "4.0");
    if let Some(line) = lines.iter_mut().find(|line| line.name == property && !is_4)
        && let Some(date) = line.value.strip_prefix("--").and_then(month_and_day)
    {
        line.value = format!("1604-{date}");
        line.set_parameter(OMIT_YEAR, ["1604"]);
    }
}

fn month_and_day(text: &str) -> Option<String> {
    let digits = text.split(['T', ' ']).next()?.replace('-', "");
    let is_valid = digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_valid.then(|| format!("{}-{}", &digits[..2], &digits[2..]))
}
