//! What removed devices wrote after their removal: seeing it, and deciding about it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Asks what is set aside.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListRequest {
    /// Whether to tell also what was decided already.
    #[serde(default)]
    pub all: bool,
}

/// What is set aside.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// Newest first.
    pub entries: Vec<Entry>,
}

/// What one device wrote in one app and counts nowhere.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "QuarantineEntry")]
pub struct Entry {
    /// What the other methods call it.
    pub id: String,
    /// The name of the device that wrote it.
    pub device: String,
    /// Its public key.
    pub device_id: String,
    /// The app; nothing where this device cannot read it.
    #[serde(default)]
    pub app: Option<String>,
    /// Why it does not count, in a sentence.
    pub why: String,
    /// How many changes wait for a decision.
    pub waiting: u64,
    /// How many of them this device cannot open, so that it cannot bring them back.
    pub closed: u64,
    /// How many documents they are about.
    pub documents: u64,
    /// When the first of them was written, by the clock of who wrote, in milliseconds since 1970.
    #[serde(default)]
    pub first_ms: Option<u64>,
    /// When the last of them was written.
    #[serde(default)]
    pub last_ms: Option<u64>,
    /// How many changes were brought back already.
    pub accepted: u64,
    /// How many were hidden for good.
    pub discarded: u64,
    /// The place of the last change, which `quarantine.discard` takes, so that it hides no more
    /// than was seen.
    pub up_to: u64,
}

/// Asks what an entry holds.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ShowRequest {
    /// Its id, or the start of it.
    pub id: String,
    /// How many changes at most.
    #[serde(default)]
    pub limit: Option<u64>,
}

/// What an entry holds.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ShowAnswer {
    /// The entry.
    pub entry: Entry,
    /// What waits for a decision and opens here, oldest first, a line per document.
    pub changes: Vec<Change>,
    /// Whether there are more than were asked for.
    pub more: bool,
}

/// What one change does to one document.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "QuarantineChange")]
pub struct Change {
    /// The place of the change among those of its device and app.
    pub at: u64,
    /// When it was written, by the clock of who wrote, in milliseconds since 1970.
    pub at_ms: u64,
    /// The path of the document.
    pub path: String,
    /// What it is: `set`, `merge`, `update` or `delete`.
    pub kind: String,
    /// Whether it is part of a transaction, which may have failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub transaction: bool,
    /// What it assigns, by field path; operations as in `data.update`.
    #[serde(default)]
    pub fields: Value,
}

/// Brings back what waits in an entry, as changes of this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AcceptRequest {
    /// Its id, or the start of it.
    pub id: String,
    /// The places of the transactions that come back. Others stay: they may have failed, and have
    /// been tried again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub transactions: Vec<u64>,
    /// Whether those others failed. Otherwise later changes of their documents stay, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub others_failed: bool,
}

/// What was brought back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AcceptAnswer {
    /// The entry as it is now.
    pub entry: Entry,
    /// How many changes were brought back.
    pub accepted: u64,
    /// The documents they are about.
    pub paths: Vec<String>,
    /// Those of them that have values that lost, now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contested: Vec<String>,
    /// What still waits, and why.
    pub left: Vec<Left>,
}

/// A change that could not be brought back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Left {
    /// The place of the change among those of its device and app.
    pub at: u64,
    /// Why.
    pub reason: String,
}

/// Hides what waits in an entry for good, on every device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DiscardRequest {
    /// Its id, or the start of it.
    pub id: String,
    /// The last change that the person has seen; all that are here if not given.
    #[serde(default)]
    pub up_to: Option<u64>,
    /// Only says what would be hidden.
    #[serde(default)]
    pub dry_run: bool,
}

/// What was hidden.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DiscardAnswer {
    /// The entry as it was before.
    pub entry: Entry,
    /// How many changes are hidden, or would be.
    pub discarded: u64,
    /// Whether it was done, or only planned.
    pub done: bool,
}
