//! The process itself: is it there, let it end.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The pod is there.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PingAnswer {
    /// The version of the pod.
    pub version: String,
    /// Its process id, for people who look for it.
    pub pid: u32,
    /// The folder it serves.
    #[serde(default)]
    pub dir: String,
    /// When it started, in milliseconds since 1970.
    #[serde(default)]
    pub started_ms: u64,
    /// Its folder is not there any more: it must be stopped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moved: bool,
    /// Its program was replaced since it started, as by an update.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaced: bool,
}
