//! Alarms: devices that lied, and what proves it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The alarms raised on this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// The newest first.
    pub alarms: Vec<Alarm>,
}

/// One alarm with its evidence.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Alarm {
    /// The alarm id. Methods also accept a prefix.
    pub id: String,
    /// When this device detected it.
    pub at_ms: u64,
    /// The kind of equivocation.
    pub lie: LieKind,
    /// The devices responsible.
    pub devices: Vec<String>,
    /// Whether all of those devices have since been removed.
    pub removed: bool,
    /// Whether the fork was repaired, so that the alarm is only a notice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub repaired: bool,
    /// The name of the space, unless the alarm is about the identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub space: Option<String>,
    /// The id of that space.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub space_id: Option<String>,
    /// The next step for an unresolved alarm in a space: a command or a sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
}

/// Dismisses the notices about repaired forks. The evidence stays.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DismissRequest {
    /// An alarm id or id prefix. Defaults to all notices.
    #[serde(default)]
    pub id: Option<String>,
}

/// The kind of equivocation.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LieKind {
    /// The device signed two different events with the same sequence number.
    #[default]
    Log,
    /// The device confirmed two different orders at the same position.
    Order,
}

/// Writes an alarm's evidence to a file for independent verification.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportRequest {
    /// The alarm id or a prefix of it.
    pub id: String,
    /// The absolute file path.
    pub to: String,
}

/// The exported file.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportAnswer {
    /// The path of the file.
    pub path: String,
    /// File size, in bytes.
    pub bytes: u64,
}

/// Verifies exported evidence. Does not require an identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CheckRequest {
    /// The absolute file path.
    pub from: String,
}

/// The result of verifying the evidence.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CheckAnswer {
    /// The kind of equivocation.
    pub lie: LieKind,
    /// Ids of the devices that signed both statements. Empty if the evidence proves nothing.
    pub devices: Vec<String>,
}
