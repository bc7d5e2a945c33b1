//! Events and segments as they are.

use crate::data::{Durability, Position};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Asks for the newest events.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TailRequest {
    /// Whether to go on with those that follow.
    #[serde(default)]
    pub follow: bool,
    /// How many of the newest to begin with.
    #[serde(default)]
    pub limit: Option<u64>,
}

/// What happens in the logs.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum TailEvent {
    /// One event.
    Entry(Entry),
}

/// One event in short.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Entry {
    /// Its Cid.
    pub id: String,
    /// When its author wrote it, by the author's clock, in milliseconds since 1970; 0 for an event
    /// that cannot be opened here.
    pub at_ms: u64,
    /// The name of the device that wrote it.
    pub device: String,
    /// The app it belongs to; nothing for a control record, or where that cannot be read.
    #[serde(default)]
    pub app: Option<String>,
    /// Its place in its author's log.
    pub seq: u64,
    /// What it did, in a few words.
    pub summary: String,
    /// How far it has travelled.
    pub durability: Durability,
    /// Its place in the order, once it has one.
    #[serde(default)]
    pub position: Option<Position>,
    /// Its size on disk.
    pub bytes: u64,
}

/// What reading everything again found.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct VerifyAnswer {
    /// How many segment files.
    pub segments: u64,
    /// How many blocks whose hash was computed again.
    pub blocks: u64,
    /// How many of them are events.
    pub events: u64,
    /// How many signatures were checked.
    pub signatures: u64,
    /// How many bytes were read.
    pub bytes: u64,
    /// How long it took.
    pub took_ms: u64,
    /// What is damaged.
    pub damage: Vec<Damage>,
    /// How many damaged places were repaired before.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub mended: u64,
    /// Devices that may have what is missing, and could not be asked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub away: Vec<String>,
}

pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// One damaged place.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Damage {
    /// The segment file.
    pub segment: String,
    /// Where in it.
    pub offset: u64,
    /// What is wrong.
    pub what: String,
    /// Whether a good copy of all that was there was put back.
    pub repaired: bool,
    /// Who had good copies; nobody where this device had them itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub from: Vec<String>,
    /// Whether changes are not shown by it: the index was built from what was damaged already.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_changes: bool,
}

/// What was salvaged.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SalvageAnswer {
    /// Damaged places that hid changes, and of which nothing is waited for any more.
    pub given_up: u64,
    /// Changes behind them that were written again.
    pub salvaged: u64,
    /// Changes that are known to be lost: damaged, or to a document that is. There may be more.
    pub lost: u64,
    /// Changes of apps whose name was in the damage. They wait, and nothing is given up.
    pub unnamed: u64,
    /// Blocks of attachments that were given up.
    pub blocks: u64,
}

/// How a repair goes on.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum RepairEvent {
    /// Segments are read.
    Reading {
        /// How many bytes were read.
        bytes: u64,
        /// How many there are.
        total: u64,
    },
    /// Something is damaged, and devices are waited for that may have good copies.
    Waiting {
        /// Their names.
        devices: Vec<String>,
    },
    /// A device is asked for good copies.
    Asking {
        /// Its name.
        device: String,
        /// How many parts were found.
        found: u64,
        /// Of how many.
        lost: u64,
    },
}
