//! How the pod is: every number backed by an acknowledgement, never by the absence of an error.

use crate::backup::Schedule;
use crate::device::Device;
use crate::identity::Identity;
use crate::snapshot::Snapshot;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The pod status.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct StatusAnswer {
    /// The version of the pod.
    pub version: String,
    /// The data folder.
    pub dir: String,
    /// The pod's current time in Unix milliseconds: the reference for all other times in the
    /// response.
    pub now_ms: u64,
    /// The identity in use, if there is one yet.
    #[serde(default)]
    pub identity: Option<Identity>,
    /// The overall state.
    pub state: State,
    /// Whether the data is safe.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub safety: Option<crate::safety::Safety>,
    /// The devices, this one first.
    pub devices: Vec<Device>,
    /// Recently linked devices, newest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub linked: Vec<Linked>,
    /// Consensus status.
    pub order: Order,
    /// Local storage usage.
    pub storage: Storage,
    /// Event counts by durability level.
    pub durability: DurabilitySummary,
    /// Quarantined changes awaiting review.
    #[serde(default)]
    pub quarantine: Quarantine,
    /// The newest checkpoint.
    #[serde(default)]
    pub snapshot: Option<Snapshot>,
    /// The backup schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Schedule>,
    /// This device's pins.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pins: Vec<crate::pin::PinStatus>,
    /// The identity's private data, then its spaces and sites.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holdings: Vec<crate::holding::HoldingStatus>,
    /// Number of documents with unresolved conflicts, in all apps and spaces.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub conflicts: u64,
    /// Conflicts, approaching limits, and failed automatic checkpoints or backups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Finding>,
    /// The pod's listen addresses.
    #[serde(default)]
    pub listening: Vec<String>,
    /// Hosting statistics.
    #[serde(default)]
    pub hosting: Option<Hosting>,
    /// Identities other than the current one that need attention.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub troubled: Vec<Troubled>,
    /// The effective configuration.
    #[serde(default)]
    pub config: Value,
}

/// A device linked after this one. It is listed for a week after it is first reported.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Linked {
    /// The device name.
    pub name: String,
    /// The name of the device that enrolled it. Absent if the recovery kit was used.
    #[serde(default)]
    pub by: Option<String>,
    /// Enrollment time by the enrolling device's clock, in Unix milliseconds.
    pub at_ms: u64,
    /// Whether it was removed since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
    /// The name of its identity, if that is not the one in use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
}

/// The possible pod states. No further values will be added.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StateWord {
    /// Everything written here is confirmed.
    UpToDate,
    /// A write is being saved to disk.
    #[default]
    SavingHere,
    /// Events are being sent to a device.
    Copying,
    /// A device that should hold a copy cannot be reached.
    WaitingForDevice,
    /// The peer that sequences events is unreachable.
    OrderPending,
    /// User action is required.
    NeedsAttention,
    /// The user paused syncing.
    Paused,
    /// The disk is nearly full; writes are failing or soon will.
    LowDisk,
    /// The recovery kit is needed.
    Locked,
}

/// The overall state, with its cause and the suggested action.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct State {
    /// The state name.
    pub is: StateWord,
    /// The device or peer being waited for.
    #[serde(default)]
    pub who: Option<String>,
    /// Start time, in Unix milliseconds.
    #[serde(default)]
    pub since_ms: Option<u64>,
    /// How many events are left to copy.
    #[serde(default)]
    pub left: Option<u64>,
    /// Why attention is needed, or which recovery kit unlocks the identity.
    #[serde(default)]
    pub reason: Option<String>,
    /// The suggested action: a command or a sentence.
    #[serde(default)]
    pub action: Option<String>,
}

/// Consensus status.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Order {
    /// The generation.
    pub generation: u64,
    /// The highest index that is certified.
    pub index: u64,
    /// The highest index whose events have taken effect here.
    pub applied: u64,
    /// The names of the voters.
    pub voters: Vec<String>,
    /// The name of the leader, if known.
    #[serde(default)]
    pub leader: Option<String>,
    /// Whether every event known here is certified.
    pub committed_all: bool,
    /// Pending work, oldest first.
    pub waiting: Vec<Waiting>,
}

/// Work that is waiting for a device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Waiting {
    /// The pending work, such as `3 changes`.
    pub what: String,
    /// The device or peer being waited for.
    pub for_whom: String,
    /// Start time, in Unix milliseconds.
    pub since_ms: u64,
    /// The suggested action: a command or a sentence.
    pub action: String,
}

/// Local storage usage.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Storage {
    /// Size of the segments (the primary data), in bytes.
    pub segment_bytes: u64,
    /// Size of the rebuildable index, in bytes.
    pub index_bytes: u64,
    /// Number of events.
    pub events: u64,
    /// Number of documents.
    pub documents: u64,
    /// Number of referenced attachments stored on this device.
    pub attachments: u64,
    /// Number of referenced attachments missing from this device.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_missing: u64,
    /// Free disk space in bytes, if known.
    #[serde(default)]
    pub free_bytes: Option<u64>,
    /// Whether segments are known to be damaged, so that documents may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub damaged: bool,
    /// Whether a restore is unfinished, so that documents may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restoring: bool,
}

/// Event counts by durability level. Each event is counted once, at its highest level.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DurabilitySummary {
    /// Not acknowledged by any other device.
    pub local_only: u64,
    /// Acknowledged by another device but not yet committed.
    pub copied: u64,
    /// Committed by a majority of voters.
    pub committed: u64,
    /// In a checkpoint that a pin target acknowledged holding.
    pub pinned: u64,
    /// How many other devices or peers acknowledged holding everything.
    pub full_copies: u64,
    /// Quarantined: written by removed devices and stored but not applied.
    #[serde(default)]
    pub aside: u64,
}

/// A quarantine summary. See `quarantine.list` for details.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Quarantine {
    /// Number of changes awaiting review.
    pub waiting: u64,
    /// The names of the devices that wrote them.
    pub devices: Vec<String>,
}

/// An identity other than the current one that needs attention.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Troubled {
    /// The identity name, or its folder name if unreadable.
    pub name: String,
    /// A description of the problem.
    pub reason: String,
    /// The suggested fix.
    pub action: String,
}

/// Hosting statistics.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Hosting {
    /// Number of tenants.
    pub identities: u64,
    /// Total tenant storage, in bytes.
    pub bytes: u64,
    /// Number of tenants not being served. See `admin.tenant.list` for reasons.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub unserved: u64,
}

/// Requests a health check.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DoctorRequest {
    /// Whether to rebuild the index from the segments.
    #[serde(default)]
    pub rebuild: bool,
}

/// The health check result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DoctorAnswer {
    /// In the order they were checked.
    pub findings: Vec<Finding>,
    /// Whether the index was rebuilt.
    pub rebuilt: bool,
    /// Duration, in milliseconds.
    pub took_ms: u64,
}

/// The severity of a finding.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    Deserialize,
    Eq,
    Hash,
    JsonSchema,
    Ord,
    PartialEq,
    PartialOrd,
    Serialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum FindingLevel {
    /// The check passed.
    #[default]
    Ok,
    /// A problem is likely to develop.
    Warning,
    /// The check failed.
    Problem,
}

/// One finding.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Finding {
    /// The severity of a finding.
    pub level: FindingLevel,
    /// The name of the check.
    pub what: String,
    /// Details of the result.
    #[serde(default)]
    pub detail: String,
    /// The suggested action: a command or a sentence.
    #[serde(default)]
    pub action: Option<String>,
}

impl Finding {
    /// The name of the check for a second computer that uses this device's key.
    pub const SHARED_KEY: &str = "shared key";

    /// A failure of the check `what`, which needs the user's action.
    pub fn problem(what: &str, detail: String, action: impl Into<String>) -> Self {
        Self { level: FindingLevel::Problem, ..Self::warning(what, detail, action) }
    }

    /// A warning from the check `what`.
    pub fn warning(what: &str, detail: String, action: impl Into<String>) -> Self {
        let (what, action) = (what.to_owned(), Some(action.into()));
        Self { level: FindingLevel::Warning, what, detail, action }
    }
}
