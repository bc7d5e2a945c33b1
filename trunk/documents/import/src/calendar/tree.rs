//! A vCard or iCalendar object as a tree, for queries that look at any of its properties.

use super::all_day::midnight_date;
use super::zone_names::from_windows;
use super::zones::{Moment, Zones};
use crate::content_lines::{Line, Lines, component_text};
use crate::time::to_utc;

/// Real objects have up to four levels. The limit keeps recursion shallow.
const DEPTH_MAX: usize = 16;

const MICROS: i64 = 1_000_000;

/// A component, such as `VCARD`, `VCALENDAR` or `VALARM`.
#[derive(Clone, Debug, Default)]
pub struct Component {
    /// Its name, in upper case.
    pub name: String,
    /// Its own properties.
    pub properties: Vec<Property>,
    /// Its subcomponents.
    pub children: Vec<Component>,
}

/// A content line.
#[derive(Clone, Debug)]
pub struct Property(Line);

/// A date, or a time on the clock of a zone.
#[derive(Clone, Copy, Debug)]
pub struct LocalTime<'a> {
    /// Seconds since 1970 on that clock.
    pub seconds: i64,
    /// `UTC` or a `TZID`; `None` for a date or a floating time.
    pub zone: Option<&'a str>,
    /// Whether it has no time of day.
    pub is_date: bool,
}

/// Converts times to UTC as an import does.
#[derive(Default)]
pub struct TimeZones(Zones);

impl Component {
    /// The first object in `text`, or `None` if it is incomplete or nested too deeply.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut open: Vec<Self> = Vec::new();
        for line in Lines::of(text) {
            match line.name.as_str() {
                "BEGIN" if open.len() == DEPTH_MAX => return None,
                "BEGIN" => open.push(Self { name: line.value, ..Self::default() }),
                "END" => {
                    let ended = open.pop().filter(|it| it.name == line.value)?;
                    let Some(parent) = open.last_mut() else { return Some(ended) };
                    parent.children.push(ended);
                }
                "" if open.is_empty() => {}
                _ => open.last_mut()?.properties.push(Property(line)),
            }
        }
        None
    }

    /// The properties called `name`, which is in upper case and may start with a group.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Property> {
        self.properties.iter().filter(move |Property(line)| match name.split_once('.') {
            Some((group, name)) => line.group.as_deref() == Some(group) && line.name == name,
            None => line.name == name,
        })
    }

    /// The first property called `name`.
    #[must_use]
    pub fn first<'a>(&'a self, name: &'a str) -> Option<&'a Property> {
        self.all(name).next()
    }

    /// The component as it appears in a file.
    #[must_use]
    pub fn to_text(&self) -> String {
        component_text(&self.name, &self.lines())
    }

    fn lines(&self) -> Vec<Line> {
        let mut lines = Vec::from_iter(self.properties.iter().map(|it| it.0.clone()));
        for child in &self.children {
            lines.push(Line::new("BEGIN", &*child.name));
            lines.extend(child.lines());
            lines.push(Line::new("END", &*child.name));
        }
        lines
    }
}

impl Property {
    /// A property whose value is `time`.
    #[must_use]
    pub fn at(name: &str, time: LocalTime<'_>) -> Self {
        let clock = to_utc(time.seconds.saturating_mul(MICROS));
        let line = |format: &str| Line::new(name, clock.strftime(format).to_string());
        Self(match time.zone {
            _ if time.is_date => line("%Y%m%d").with("VALUE", "DATE"),
            Some("UTC") => line("%Y%m%dT%H%M%SZ"),
            Some(zone) => line("%Y%m%dT%H%M%S").with("TZID", zone),
            None => line("%Y%m%dT%H%M%S"),
        })
    }

    /// Its name, in upper case and without a group.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The unescaped value.
    #[must_use]
    pub fn text(&self) -> String {
        self.0.text()
    }

    /// The values of a parameter, whose `name` is in upper case.
    pub fn parameter<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let named = self.0.parameters.iter().filter(move |(it, _)| it == name);
        named.flat_map(|(_, values)| values).map(String::as_str)
    }

    /// The valid times in its value. A period counts as its start.
    pub fn times(&self) -> impl Iterator<Item = LocalTime<'_>> {
        let starts = self.0.value.split(',').filter_map(|value| value.split('/').next());
        let is_date = self.0.parameter("VALUE") == Some("DATE");
        let starts = starts.map(move |it| midnight_date(it).filter(|_| is_date).unwrap_or(it));
        starts.filter_map(|start| LocalTime::parse(start, self.0.parameter("TZID")))
    }

    /// The value as a duration in seconds, with days of 24 hours.
    #[must_use]
    pub fn duration_s(&self) -> Option<i64> {
        let epoch = Line::new("DTSTART", "19700101T000000Z");
        Some(Zones::default().utc(&Moment::parse(&epoch)?.plus(&self.0.value)?)? / MICROS)
    }
}

impl<'a> LocalTime<'a> {
    /// Reads a value such as `20270104T090000`. A final `Z` overrides `zone`.
    #[must_use]
    pub fn parse(value: &str, zone: Option<&'a str>) -> Option<Self> {
        let line = Line::new("DTSTART", value);
        let moment = Moment::parse(&line)?;
        let zone = moment.zone.map_or(zone, |_| Some("UTC")).filter(|_| !moment.is_date);
        let seconds = Zones::default().utc(&moment)? / MICROS;
        Some(Self { seconds, zone, is_date: moment.is_date })
    }
}

impl TimeZones {
    /// Adds the zones that a `VCALENDAR` defines.
    pub fn add(&mut self, calendar: &Component) {
        for zone in calendar.children.iter().filter(|it| it.name == "VTIMEZONE") {
            self.0.add_from_file(zone.lines());
        }
    }

    /// Seconds since 1970 in UTC. A time without a known zone is read as UTC.
    #[must_use]
    pub fn utc(&self, time: LocalTime<'_>) -> i64 {
        let zone = time.zone.map(|id| self.0.custom_name(id).unwrap_or(id));
        let zone = zone.and_then(|id| if self.0.knows(id) { Some(id) } else { from_windows(id) });
        let Property(line) = Property::at("DTSTART", LocalTime { zone, is_date: false, ..time });
        let micros = Moment::parse(&line).and_then(|moment| self.0.utc(&moment));
        micros.map_or(time.seconds, |micros| micros / MICROS)
    }
}
