//! Reminders of calendar events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Asks for the reminders that are due now.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RemindersRequest {
    /// The IANA time zone of all-day events and floating times. UTC if it is absent or unknown.
    #[serde(default)]
    pub time_zone: Option<String>,
}

/// The due reminders of the identity and its spaces.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RemindersAnswer {
    /// The latest one of each occurrence, by its start. A reminder stays due until 15 minutes after
    /// the start, or a day for an all-day event, and for at most a week.
    pub reminders: Vec<Reminder>,
}

/// A reminder of one occurrence of an event or task.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Reminder {
    /// The event's UID.
    pub uid: String,
    /// Its title, which may be empty.
    pub title: String,
    /// Its location, which may be empty.
    pub location: String,
    /// When the occurrence starts, in Unix milliseconds.
    pub start_ms: i64,
    /// Whether it has a date without a time.
    pub all_day: bool,
    /// When the reminder became due, in Unix milliseconds.
    pub due_ms: i64,
}
