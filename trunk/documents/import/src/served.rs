//! Which calendar and UID a stored contact or event has for other programs.
//!
//! DAV, exports and the agenda of assistants share these rules, so that they agree.
//! `docs/format/contacts-calendars.md` specifies them.

use std::collections::{BTreeMap, BTreeSet};

use rhizome_lines::original::{CALENDAR, CALENDAR_ID, HREF, digest};
use rhizome_schema::{Fields, Value};

/// The id of the address book, and of the calendar for events that name none.
pub const DEFAULT: &str = "default";

/// The collection with the names and colors of calendars.
pub const CALENDARS: &str = "calendars";

/// Clients name resources after UIDs, and Exchange's have several hundred bytes.
const SEGMENT_BYTES_MAX: usize = 1_000;

/// A document of `calendars`. Of several with one name, the oldest gets the events that name it.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct StoredCalendar {
    /// When it was created.
    pub created_ms: u64,
    /// Its document id.
    pub id: String,
    /// Its name, or empty.
    pub name: String,
}

/// A stored contact or event.
pub trait Served {
    /// Its document id.
    fn id(&self) -> &str;

    /// Its fields.
    fn fields(&self) -> &Fields;

    /// Its UID, unless [`resources`] finds a collision.
    fn wanted_uid(&self) -> &str {
        text(self.fields(), "uid").unwrap_or(self.id()).trim()
    }

    /// The start that it replaces in a series, in microseconds.
    fn recurrence_id(&self) -> Option<i64> {
        match self.fields().get("recurrenceId")? {
            Value::Timestamp(at) => Some(at.micros),
            _ => None,
        }
    }
}

/// Whether `text` can be the name of a calendar or resource in a URL.
#[must_use]
pub fn is_segment(text: &str) -> bool {
    !["", ".", ".."].contains(&text)
        && text.len() <= SEGMENT_BYTES_MAX
        && !text.contains(char::is_control)
}

/// The id of the calendar that an event names. `calendars` must be sorted.
#[must_use]
pub fn calendar_id(event: &Fields, calendars: &[StoredCalendar]) -> String {
    match text(event, CALENDAR_ID).filter(|id| is_segment(id)) {
        Some(id) => id.to_owned(),
        None => calendar_named(text(event, CALENDAR), calendars),
    }
}

/// The id of the calendar for events that have only this name.
#[must_use]
pub fn calendar_named(name: Option<&str>, calendars: &[StoredCalendar]) -> String {
    let Some(name) = name else { return DEFAULT.to_owned() };
    let derived = digest(name);
    let own = calendars.iter().find(|it| it.id == derived);
    let found = own.or_else(|| calendars.iter().find(|it| it.name == name));
    found.map_or(derived, |it| it.id.clone())
}

/// Groups documents by the UID that they want.
#[must_use]
pub fn by_uid<T: Served>(documents: Vec<T>) -> BTreeMap<String, Vec<T>> {
    let mut groups = BTreeMap::<String, Vec<T>>::new();
    for document in documents {
        groups.entry(document.wanted_uid().to_owned()).or_default().push(document);
    }
    groups
}

/// Splits the events of a UID by calendar id. An imported exception, such as one from an
/// invitation, joins its series in another calendar.
#[must_use]
pub fn by_calendar<T: Served>(
    events: Vec<T>,
    calendars: &[StoredCalendar],
) -> BTreeMap<String, Vec<T>> {
    let calendar = |event: &T| calendar_id(event.fields(), calendars);
    let series = events.iter().filter(|it| it.recurrence_id().is_none());
    let with_series = BTreeSet::from_iter(series.map(calendar));
    let mut split = BTreeMap::<String, Vec<T>>::new();
    for event in events {
        let own = calendar(&event);
        let is_stray = text(event.fields(), CALENDAR_ID).is_none() && !with_series.contains(&own);
        let id = with_series.first().filter(|_| is_stray).cloned().unwrap_or(own);
        split.entry(id).or_default().push(event);
    }
    split
}

/// The resources of one UID in one collection, each with its UID and with the series first.
///
/// Unrelated imported items can share a UID such as `1`. A resource has one document per
/// occurrence, so each further document becomes its own resource, with its id as the UID.
#[must_use]
pub fn resources<T: Served>(
    uid: &str,
    mut documents: Vec<T>,
    are_events: bool,
) -> Vec<(String, Vec<T>)> {
    documents.sort_by_cached_key(|it| {
        (it.id() != uid, text(it.fields(), HREF).is_none(), it.id().to_owned())
    });
    let mut seen = BTreeSet::new();
    let (mut own, others): (Vec<_>, Vec<_>) = documents
        .into_iter()
        .partition(|it| seen.insert(it.recurrence_id().filter(|_| are_events)));
    own.sort_by_key(Served::recurrence_id);
    let others = others.into_iter().map(|it| (it.id().to_owned(), vec![it]));
    [(uid.to_owned(), own)].into_iter().chain(others).collect()
}

/// A text field that is not blank.
#[must_use]
pub fn text<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    match fields.get(name)? {
        Value::Text(text) if !text.trim().is_empty() => Some(text),
        _ => None,
    }
}
