//! The two kinds of record, and the properties that have a field of their own.

use rhizome_schema::DocPath;

use crate::mapping::{Mapping, Shape};

const VALUES: Shape = Shape::Entries(&["value"]);

pub(crate) const ADDRESS: [&str; 7] =
    ["poBox", "extended", "street", "city", "region", "postalCode", "country"];

/// The fields that say when an event is. They are written together, and so merge as one value.
pub const TIME_FIELDS: [&str; 6] = ["start", "end", "due", "allDay", "timeZone", "floating"];

/// The field with the starts that a series had before it was moved, the oldest first.
pub const FORMER_STARTS: &str = "formerStarts";

/// The field with the properties of the `VCALENDAR` in which a client uploaded an event.
pub const CALENDAR_LINES: &str = "vcalendar";

/// How concurrent edits of a field combine.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Merging {
    /// As a text, by whole lines.
    Lines,
    /// As a list, by entry.
    List,
    /// As a set.
    Set,
}

/// The fields of a contact.
pub const CONTACT_FIELDS: [Mapping; 13] = [
    ("name", "FN", Shape::Text),
    ("nameParts", "N", Shape::Parts(&["family", "given", "middle", "prefix", "suffix"])),
    ("nicknames", "NICKNAME", Shape::List(',')),
    ("emails", "EMAIL", VALUES),
    ("phones", "TEL", VALUES),
    ("urls", "URL", VALUES),
    ("addresses", "ADR", Shape::Entries(&ADDRESS)),
    ("organization", "ORG", Shape::List(';')),
    ("jobTitle", "TITLE", Shape::Text),
    ("birthday", "BDAY", Shape::Date),
    ("note", "NOTE", Shape::Text),
    ("tags", "CATEGORIES", Shape::List(',')),
    ("uid", "UID", Shape::Text),
];

/// The fields of an event, task or journal entry, without its times.
pub const EVENT_FIELDS: [Mapping; 10] = [
    ("title", "SUMMARY", Shape::Text),
    ("description", "DESCRIPTION", Shape::Text),
    ("location", "LOCATION", Shape::Text),
    ("status", "STATUS", Shape::Text),
    ("url", "URL", Shape::Verbatim),
    ("recurrence", "RRULE", Shape::Verbatim),
    ("tags", "CATEGORIES", Shape::List(',')),
    ("organizers", "ORGANIZER", Shape::People),
    ("attendees", "ATTENDEE", Shape::People),
    ("uid", "UID", Shape::Text),
];

/// A kind of document that keeps its lines.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Kind {
    /// A person or a group.
    Contact,
    /// An event, task or journal entry.
    Event,
}

impl Kind {
    /// The kind of a document of the pod's own app.
    pub fn of(path: &DocPath) -> Option<Self> {
        match path.as_str().rsplit_once('/')?.0 {
            "contacts" => Some(Self::Contact),
            "events" => Some(Self::Event),
            _ => None,
        }
    }

    /// The field that holds the lines.
    pub const fn lines_field(self) -> &'static str {
        match self {
            Self::Contact => "vcard",
            Self::Event => "icalendar",
        }
    }

    /// How a field merges. `None` if the later assignment wins.
    pub fn merging(self, field: &str) -> Option<Merging> {
        match (self, field) {
            _ if field == self.lines_field() => Some(Merging::Lines),
            (_, "attachments") | (Self::Event, CALENDAR_LINES | FORMER_STARTS) => {
                Some(Merging::Set)
            }
            (Self::Contact, "members") | (Self::Event, "reminders") => Some(Merging::List),
            // Its items are the levels of one name.
            (_, "organization") => None,
            _ => {
                let is_list = self.mappings().iter().any(|it| it.0 == field && it.2.is_list());
                is_list.then_some(Merging::List)
            }
        }
    }

    pub(crate) const fn mappings(self) -> &'static [Mapping] {
        match self {
            Self::Contact => &CONTACT_FIELDS,
            Self::Event => &EVENT_FIELDS,
        }
    }
}
