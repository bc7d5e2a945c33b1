//! Network diagnostics.

use crate::device::Device;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How this device exchanges data with another.
#[derive(Clone, Copy, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NetPath {
    /// Directly over UDP.
    Direct,
    /// Over a WebSocket: UDP is blocked, or one side is a browser.
    Websocket,
    /// Through another peer's copy.
    Relayed,
}

/// Checks what this network allows.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct NetCheckRequest {
    /// Invitations or addresses to probe instead of the identity's cloud peers.
    #[serde(default)]
    pub addresses: Vec<String>,
}

/// The result of a network check.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct NetCheckAnswer {
    /// The pod's UDP listen address.
    pub listening: String,
    /// Whether any probe succeeded.
    pub reachable: bool,
    /// The kind of IPv4 address translation.
    pub nat: NatKind,
    /// One probe per address.
    pub probes: Vec<NetProbe>,
    /// The identity's other devices, with the path in use.
    pub devices: Vec<Device>,
    /// What the results mean, and what to do.
    pub advice: Vec<String>,
}

/// How the router maps the pod's UDP port.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NatKind {
    /// No peer reported an IPv4 address.
    #[default]
    Unknown,
    /// Peers see the pod's own address.
    None,
    /// The port is preserved, or is the same for several peers. Hole punching usually works.
    Easy,
    /// The only peer saw another port. A second peer can tell `easy` from `hard`.
    PortChanged,
    /// Peers see different addresses. Hole punching usually fails.
    Hard,
}

/// One connection attempt.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct NetProbe {
    /// The cloud peer's name, or the host that was given.
    pub peer: String,
    /// The UDP or WebSocket address.
    pub address: String,
    /// Whether it used a WebSocket rather than UDP.
    pub websocket: bool,
    /// The round-trip time, if the probe succeeded.
    pub round_trip_ms: Option<u64>,
    /// This pod's UDP address as the peer sees it.
    pub observed: Option<String>,
    /// Why the probe failed.
    pub error: Option<String>,
}
