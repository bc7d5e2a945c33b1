//! The process itself: is it there, let it end.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Information about the running pod.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PingAnswer {
    /// The version of the pod.
    pub version: String,
    /// The process id.
    pub pid: u32,
    /// The data folder.
    #[serde(default)]
    pub dir: String,
    /// Start time, in Unix milliseconds.
    #[serde(default)]
    pub started_ms: u64,
    /// Whether the data folder was moved or deleted. If so, the pod must be stopped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moved: bool,
    /// Whether the executable was replaced since the pod started, for example by an update.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaced: bool,
}

/// What the current identity and its spaces still have to exchange with connected devices.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct BacklogAnswer {
    /// Those that another pod or a cloud peer also stores.
    pub replicas: Vec<Backlog>,
}

/// The backlog of an identity or space.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Backlog {
    /// Its kind and name.
    pub name: String,
    /// The names of the connected devices that have announced what they store.
    pub peers: Vec<String>,
    /// Changes, confirmations and attachments still to be received.
    pub incoming: u64,
    /// Changes and attachments still to be sent.
    pub outgoing: u64,
}
