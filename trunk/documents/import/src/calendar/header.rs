//! The properties of a calendar that apply to its events: name, method and time zones.

use super::PRODUCT;
use super::zones::Zones;
use crate::content_lines::{Line, Lines, escape, folded};
use crate::names::cut;
use crate::path::{file_name, folder, stem};

/// A name with this many hexadecimal digits and nothing else is a generated id.
const GENERATED_DIGITS_MIN: usize = 32;

const COLOR: &str = "X-APPLE-CALENDAR-COLOR";
const ID: &str = "X-WR-RELCALID";

#[derive(Default)]
pub(super) struct Header {
    pub(super) name: Option<String>,
    /// The `METHOD` of a scheduling message, such as an invitation. `PUBLISH` counts only for a
    /// single event in a calendar without a name, such as a ticket.
    pub(super) method: Option<String>,
    /// `X-WR-TIMEZONE`: the zone of times that state none.
    pub(super) zone: Option<String>,
    pub(super) zones: Zones,
    pub(super) color: Option<String>,
    id: Option<String>,
    /// Whether Rhizome wrote it. An export names every calendar but the default one.
    is_export: bool,
}

impl Header {
    /// Looks ahead to the end of the current calendar, since its properties can follow its events.
    pub(super) fn read(lines: &mut Lines) -> Self {
        let (mut header, start, mut depth) = (Self::default(), lines.at, 0_usize);
        let losses = std::mem::take(&mut lines.losses);
        let wanted = [
            "BEGIN",
            "END",
            "X-WR-",
            "NAME",
            "METHOD",
            "PRODID",
            "UID",
            "RECURRENCE-ID",
            COLOR,
            "COLOR",
            "X-OUTLOOK-COLOR",
        ];
        let (mut uid, mut has_several_uids, mut main_events) = (None, false, 0_i64);
        while let Some(line) = lines.next_of(&wanted) {
            let text = || Some(cut(line.text().trim(), 200).to_owned()).filter(|it| !it.is_empty());
            match (line.name.as_str(), line.value.as_str()) {
                ("BEGIN" | "END", "VCALENDAR") => break,
                ("BEGIN", "VTIMEZONE") => {
                    header.zones.add_from_file(lines.component("VTIMEZONE").unwrap_or_default());
                }
                ("BEGIN", _) => {
                    main_events += i64::from(depth == 0);
                    depth += 1;
                }
                ("RECURRENCE-ID", _) => main_events -= 1,
                ("UID", own) if depth == 1 => {
                    has_several_uids |= uid.get_or_insert_with(|| own.to_owned()).as_str() != own;
                }
                ("END", _) => depth = depth.saturating_sub(1),
                _ if depth > 0 => {}
                ("X-WR-CALNAME" | "NAME", _) => header.name = text(),
                ("X-WR-TIMEZONE", _) => header.zone = text(),
                (COLOR | "COLOR" | "X-OUTLOOK-COLOR", color) if is_color(color.trim()) => {
                    header.color = text();
                }
                (ID, _) => header.id = text(),
                ("METHOD", _) => header.method = text().map(|it| it.to_uppercase()),
                ("PRODID", product) => header.is_export = product == PRODUCT,
                _ => {}
            }
        }
        (lines.at, lines.losses) = (start, losses);
        let is_calendar = header.name.is_some() || has_several_uids || main_events > 1;
        header.method.take_if(|method| is_calendar && method.as_str() == "PUBLISH");
        header
    }

    /// The calendar of the event `uid` if the file states none. `None` is the default calendar.
    pub(super) fn default_name<'a>(&self, path: &'a str, uid: &str) -> Option<&'a str> {
        let is_named_by_path = match self.method.as_deref() {
            None if !self.is_export => true,
            None | Some("PUBLISH") => is_id(stem(path), uid),
            Some(_) => false,
        };
        name_from_path(path, uid).filter(|_| is_named_by_path)
    }

    /// The calendar's id in the pod that exported it. Other programs' ids change between exports.
    pub(super) fn exported_id(&self) -> Option<&str> {
        self.id.as_deref().filter(|_| self.is_export)
    }
}

/// The text of a [`super::CalendarWriter`] with the calendar's id, and with its color if that is
/// hexadecimal as in `#FF8800`.
#[must_use]
pub fn with_settings(calendar: &str, id: Option<&str>, color: Option<&str>) -> String {
    let color = color.map(str::trim).filter(|it| is_color(it));
    let lines = [("PRODID", Some(PRODUCT)), (ID, id), (COLOR, color)];
    let lines = lines.into_iter().filter_map(|(name, it)| Some(Line::new(name, escape(it?))));
    let lines = Vec::from_iter(lines);
    calendar.replacen(&folded(&lines[..1]), &folded(&lines), 1)
}

fn is_color(text: &str) -> bool {
    let digits = text.strip_prefix('#').unwrap_or_default();
    [3, 6, 8].contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn is_id(name: &str, uid: &str) -> bool {
    let is_hex = name.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    name == uid || is_hex && name.len() >= GENERATED_DIGITS_MIN
}

/// The calendar name that a path suggests. Programs that keep one file per event name the file
/// after the event's UID, and the folder after the calendar.
fn name_from_path<'a>(path: &'a str, uid: &str) -> Option<&'a str> {
    let name = [stem(path), file_name(folder(path))].into_iter().find(|name| !is_id(name, uid))?;
    // A second download is called `Work (1).ics`.
    let copy = name.strip_suffix(')').and_then(|name| name.rsplit_once('('));
    let copy = copy.filter(|(_, number)| number.parse::<u8>().is_ok());
    Some(cut(copy.map_or(name, |(name, _)| name).trim(), 200)).filter(|name| !name.is_empty())
}
