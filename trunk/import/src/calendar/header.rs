//! The properties of a calendar that apply to its events: name, method and time zones.

use super::zones::Zones;
use crate::content_lines::Lines;
use crate::names::cut;
use crate::path::{file_name, folder, stem};

/// A name with this many hexadecimal digits and nothing else is a generated id.
const GENERATED_DIGITS_MIN: usize = 32;

#[derive(Default)]
pub(super) struct Header {
    pub(super) name: Option<String>,
    /// The `METHOD` of a scheduling message, such as an invitation. `PUBLISH` does not count.
    pub(super) method: Option<String>,
    /// `X-WR-TIMEZONE`: the zone of times that state none.
    pub(super) zone: Option<String>,
    pub(super) zones: Zones,
}

impl Header {
    /// Looks ahead to the end of the current calendar, since its properties can follow its events.
    pub(super) fn read(lines: &mut Lines) -> Self {
        let (mut header, start, mut depth) = (Self::default(), lines.at, 0_usize);
        let losses = std::mem::take(&mut lines.losses);
        while let Some(line) = lines.next_of(&["BEGIN", "END", "X-WR-", "NAME", "METHOD"]) {
            let text = || Some(cut(line.text().trim(), 200).to_owned()).filter(|it| !it.is_empty());
            match (line.name.as_str(), line.value.as_str()) {
                ("BEGIN" | "END", "VCALENDAR") => break,
                ("BEGIN", "VTIMEZONE") => {
                    header.zones.add(lines.component("VTIMEZONE").unwrap_or_default());
                }
                ("BEGIN", _) => depth += 1,
                ("END", _) => depth = depth.saturating_sub(1),
                _ if depth > 0 => {}
                ("X-WR-CALNAME" | "NAME", _) => header.name = text(),
                ("X-WR-TIMEZONE", _) => header.zone = text(),
                ("METHOD", _) => {
                    header.method = text().map(|it| it.to_uppercase()).filter(|it| it != "PUBLISH");
                }
                _ => {}
            }
        }
        (lines.at, lines.losses) = (start, losses);
        header
    }
}

/// The calendar name that a path suggests. Programs that keep one file per event name the file
/// after the event's UID, and the folder after the calendar.
pub(super) fn name_from_path<'a>(path: &'a str, uid: &str) -> Option<&'a str> {
    let is_id = |name: &str| {
        let is_hex = name.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        name == uid || is_hex && name.len() >= GENERATED_DIGITS_MIN
    };
    let name = [stem(path), file_name(folder(path))].into_iter().find(|name| !is_id(name))?;
    // A second download is called `Work (1).ics`.
    let copy = name.strip_suffix(')').and_then(|name| name.rsplit_once('('));
    let copy = copy.filter(|(_, number)| number.parse::<u8>().is_ok());
    Some(cut(copy.map_or(name, |(name, _)| name).trim(), 200)).filter(|name| !name.is_empty())
}
