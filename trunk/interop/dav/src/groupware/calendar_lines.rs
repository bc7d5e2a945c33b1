//! The field `vcalendar`: the properties that an upload has outside its events.

use rhizome_import::Component;
use rhizome_lines::{CALENDAR_LINES, Line};
use rhizome_schema::{Fields, Value};

/// Generated text has its own, or would change its meaning with them.
const OMITTED: [&str; 7] = ["VERSION", "PRODID", "METHOD", "X-WR-TIMEZONE", "BEGIN", "END", ""];

/// Sets the field. Lines that it already has keep their order, so that it merges as a set.
pub(super) fn store(calendar: &Component, fields: &mut Fields) {
    let own = Component { properties: calendar.properties.clone(), ..Component::default() };
    let own = own.to_text().replace("\r\n ", "");
    let sent = Vec::from_iter(own.lines().filter(|it| is_kept(it)).map(Value::from));
    let mut lines = Vec::from_iter(stored(fields).iter().filter(|it| sent.contains(it)).cloned());
    for line in sent {
        lines.extend((!lines.contains(&line)).then_some(line));
    }
    if lines != stored(fields) {
        fields.insert(CALENDAR_LINES.to_owned(), Value::Array(lines));
    }
}

/// The generated `calendar` with the lines of the field.
pub(super) fn restore(mut calendar: String, fields: &Fields) -> String {
    let mut text = "BEGIN:A\n".to_owned();
    for line in stored(fields) {
        match line {
            Value::Text(line) if is_kept(line) => text += &(Line::read(line).written() + "\n"),
            _ => {}
        }
    }
    let folded = Component::parse(&(text + "END:A")).unwrap_or_default().to_text();
    let lines = folded.strip_prefix("BEGIN:A").and_then(|it| it.strip_suffix("\r\nEND:A\r\n"));
    if let Some((lines, at)) = lines.zip(calendar.find("\r\nBEGIN:")) {
        calendar.insert_str(at, lines);
    }
    calendar
}

fn is_kept(line: &str) -> bool {
    !OMITTED.contains(&Line::read(line).name.as_str())
}

fn stored(fields: &Fields) -> &[Value] {
    match fields.get(CALENDAR_LINES) {
        Some(Value::Array(lines)) => lines,
        _ => &[],
    }
}
