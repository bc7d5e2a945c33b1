//! Waiting until one write, or all, have travelled far enough.

use super::Durability;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::Not;

/// Waits for one write.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct WaitRequest {
    /// The app; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// Which write.
    pub receipt: String,
    /// How far.
    pub level: Durability,
    /// How long; then the error `RZ-0107`.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
}

/// It has travelled that far. If it took no effect, that is the error `RZ-0108` instead.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct WaitAnswer {
    /// How far it is at least.
    pub level: Durability,
}

/// Waits until everything written here has travelled far enough.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SettleRequest {
    /// Only what this app wrote; everything if not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<String>,
    /// Only what was written on this device, not what it got from others.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub own: bool,
    /// How far: copied, committed or pinned.
    pub level: Durability,
    /// How long to wait; then the error `RZ-0107`.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
}

/// It has.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SettleAnswer {
    /// How far everything is at least.
    pub level: Durability,
    /// How many events that is.
    pub events: u64,
    /// How long it took.
    pub waited_ms: u64,
    /// Whether too few of the devices that decide can be reached to confirm more.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_cut_off: bool,
}
