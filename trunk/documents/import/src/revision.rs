//! Decides which of two copies of an event or contact is the one to keep.

use std::collections::{BTreeMap, BTreeSet};

use crate::calendar::Component;
use crate::contacts::{UNIQUE_ID_BYTES_MIN, vcard_text};
use crate::field::{ContentHash, Field, Fields, short_hash};
use crate::item::SkipReason;
use crate::mbox::MailKey;

/// Fields that a partial copy of an event lacks.
const DETAILS: [&str; 8] =
    ["title", "start", "end", "description", "location", "recurrence", "organizers", "attendees"];

/// The bits of `title` and `start`.
const ESSENTIAL: u8 = 0b11;

/// The contacts, events and mail in the collections that an import writes to.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Existing {
    /// Imported events, by their names in [`crate::Earlier::items`].
    pub events: BTreeMap<String, Revision>,
    /// Imported mail, by the same names.
    pub mail: BTreeMap<String, MailKey>,
    /// Events whose UID did not come from an import.
    pub other_events: Vec<Revision>,
    /// The UIDs of contacts that did not come from an import.
    pub other_contacts: BTreeSet<String>,
    /// The UIDs of imported contacts. An export gives a card without one its document id.
    pub imported_contacts: BTreeSet<String>,
    /// The [`served_key`] of each document under the UIDs that an export can give it.
    pub(crate) served: BTreeSet<String>,
}

impl Existing {
    /// Notes that an export can give a stored contact or event this UID.
    pub fn add_served(&mut self, uid: &str, stored: &rhizome_schema::Fields) {
        let mut fields = rhizome_lines::import_fields(stored);
        // A card without a name is exported with its company, email address or number as one.
        if !["name", "title", "start"].iter().any(|name| fields.contains_key(*name))
            && let Some(card) = vcard_text(&fields, &|_| None).as_deref().and_then(Component::parse)
        {
            fields.extend(card.first("FN").map(|it| ("name".to_owned(), Field::Text(it.text()))));
        }
        self.served.insert(served_key(uid, &fields));
    }
}

/// Recognizes an exported contact or event, even if its UID is too short to be unique.
pub(crate) fn served_key(uid: &str, fields: &Fields) -> String {
    let part = |name: &str| match fields.get(name) {
        Some(Field::TimestampMicros(micros)) => (micros / 1_000_000).to_string(),
        other => other.and_then(Field::as_text).unwrap_or_default().trim().to_owned(),
    };
    let parts = ["name", "title", "start", "recurrenceId"].map(part);
    short_hash(parts.iter().map(String::as_str).chain([uid.trim()]))
}

/// How recent and how complete a copy of an item is. Times are microseconds since 1970.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Revision {
    /// Its UID, if it is long enough to be unique.
    pub(crate) uid: Option<String>,
    /// Its `RECURRENCE-ID`, independent of the notation.
    pub(crate) occurrence: Option<i64>,
    pub(crate) calendar: Option<String>,
    /// Set if the file states `calendar`: the content hash without that field.
    pub(crate) unnamed_hash: Option<ContentHash>,
    /// The id of its calendar, if an export states one.
    pub(crate) calendar_id: Option<String>,
    /// The color of its calendar.
    pub(crate) color: Option<String>,
    /// Its [`served_key`], if it has a UID.
    pub(crate) served: Option<String>,
    /// The `METHOD` of a scheduling message.
    pub(crate) method: Option<String>,
    pub(crate) sequence: Option<i64>,
    pub(crate) modified: Option<i64>,
    pub(crate) stamped: Option<i64>,
    /// One bit for each of [`DETAILS`].
    pub(crate) details: u8,
    pub(crate) attendees: usize,
    pub(crate) is_cancelled: bool,
    pub(crate) mail: Option<MailKey>,
}

impl Revision {
    /// The revision of an event's document.
    #[must_use]
    pub fn of_event(fields: &Fields) -> Self {
        let text = |name: &str| fields.get(name).and_then(Field::as_text);
        let time = |name: &str| match fields.get(name) {
            Some(Field::TimestampMicros(micros)) => Some(*micros),
            _ => None,
        };
        let sequence =
            |line: &str| line.strip_prefix("SEQUENCE")?.rsplit(':').next()?.trim().parse().ok();
        let bit = |(at, name): (usize, &str)| u8::from(fields.contains_key(name)) << at;
        Self {
            uid: text("uid").filter(|uid| uid.len() >= UNIQUE_ID_BYTES_MIN).map(str::to_owned),
            served: text("uid").map(|uid| served_key(uid, fields)),
            occurrence: time("recurrenceId"),
            calendar: text("calendar").map(str::to_owned),
            sequence: text("icalendar").and_then(|lines| lines.lines().find_map(sequence)),
            modified: time("modifiedAt"),
            stamped: time("stampedAt"),
            details: DETAILS.into_iter().enumerate().map(bit).sum(),
            attendees: fields.get("attendees").map_or(0, |list| list.items().len()),
            is_cancelled: text("status").is_some_and(|it| it.eq_ignore_ascii_case("CANCELLED")),
            ..Self::default()
        }
    }

    /// Identifies an event, or one occurrence of it.
    pub(crate) fn key(&self) -> Option<(&str, Option<i64>)> {
        Some((self.uid.as_deref()?, self.occurrence))
    }

    /// Whether this is a message about an event, such as a reply, and not the event (RFC 5546).
    pub(crate) fn is_response(&self) -> bool {
        let method = self.method.as_deref().unwrap_or_default();
        ["REPLY", "COUNTER", "DECLINECOUNTER", "REFRESH", "ADD"].contains(&method)
    }

    /// Whether this is a `CANCEL` message.
    pub(crate) fn is_cancellation(&self) -> bool {
        self.method.as_deref() == Some("CANCEL")
    }

    /// Whether this copy is cancelled, and `other` is neither cancelled nor more recent.
    pub(crate) fn cancels(&self, other: &Self) -> bool {
        let is_current = self.is_newer(other)
            || !(other.is_newer(self) || is_before(self.stamped, other.stamped));
        self.is_cancelled && !other.is_cancelled && is_current
    }

    /// Whether this copy has every detail of `other`, and a title or start that `other` lacks.
    pub(crate) fn completes(&self, other: &Self) -> bool {
        other.details & !self.details == 0 && self.details & !other.details & ESSENTIAL != 0
    }

    /// Whether `SEQUENCE`, or else the edit time, shows that this copy is the newer one.
    pub(crate) fn is_newer(&self, other: &Self) -> bool {
        match (self.sequence.zip(other.sequence), self.modified.zip(other.modified)) {
            (Some((own, other)), _) if own != other => own > other,
            (_, Some((own, other))) if own != other => own > other,
            _ => self.sequence.unwrap_or(0) > other.sequence.unwrap_or(0),
        }
    }

    /// Why this copy must not replace `other`, if it must not.
    pub(crate) fn objection(&self, other: &Self) -> Option<SkipReason> {
        if self.is_response() {
            return Some(SkipReason::Partial);
        }
        if other.is_response() {
            return None;
        }
        if other.is_newer(self) || self.method.is_some() && other.cancels(self) {
            return Some(SkipReason::Older);
        }
        if self.is_part_of(other) {
            return Some(SkipReason::Partial);
        }
        // A stored reply has one attendee, and a later stamp than the event that it answers.
        let has_more = self.attendees > 1 || self.details & !other.details != 0;
        let completes =
            other.attendees == 1 && other.modified.is_none() && has_more || other.is_part_of(self);
        let is_older = is_before(self.stamped, other.stamped) && !self.is_newer(other);
        (is_older && !completes).then_some(SkipReason::Older)
    }

    /// Whether this copy lacks details of `other`, with no sign that an edit removed them.
    fn is_part_of(&self, other: &Self) -> bool {
        let missing = other.details & !self.details;
        if self.is_cancellation() {
            return missing != 0 || self.attendees < other.attendees;
        }
        if missing & ESSENTIAL != 0 {
            return !is_before(other.modified, self.modified);
        }
        // Feeds state no revision, so a later download may drop a single detail.
        let tolerated = u32::from(is_before(other.stamped, self.stamped));
        let adds = self.details & !other.details != 0;
        missing.count_ones() > tolerated && !adds && !self.is_newer(other)
    }
}

fn is_before(one: Option<i64>, other: Option<i64>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one < other)
}
