//! Cloud peers and other addresses.

use crate::device::Device;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Adds a cloud peer.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AddRequest {
    /// The invitation, `rhizome-peer://host:port#key.code`. `host:port` is enough if the peer
    /// already hosts the identity. A `wss://` address for networks that block UDP may follow,
    /// after a space.
    pub address: String,
}

/// The peer is one of the identity's devices now.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AddAnswer {
    /// The peer.
    pub peer: Peer,
    /// Descriptions of the data visible to the peer.
    #[serde(default)]
    pub sees: Vec<String>,
    /// Descriptions of the data hidden from the peer.
    #[serde(default)]
    pub cannot_see: Vec<String>,
    /// Whether it was already a cloud peer of this identity, in which case no invitation was
    /// consumed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub known: bool,
}

/// One peer.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Peer {
    /// The peer's device record.
    pub device: Device,
    /// The peer's network addresses.
    pub addresses: Vec<String>,
    /// Bytes of local data that the peer has acknowledged, if known.
    #[serde(default)]
    pub holds_bytes: Option<u64>,
    /// The storage quota in bytes, if reported.
    #[serde(default)]
    pub quota_bytes: Option<u64>,
    /// The last connection error.
    #[serde(default)]
    pub last_error: Option<String>,
}

/// The peers.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// Sorted by name.
    pub peers: Vec<Peer>,
}

/// Tests the connection to a peer and reports each step.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestRequest {
    /// The peer's name, id, id prefix or address.
    pub peer: String,
}

/// The connection test result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestAnswer {
    /// The peer, as given in the request.
    pub peer: String,
    /// Whether every step worked.
    pub reachable: bool,
    /// Round-trip time, if the peer responded.
    #[serde(default)]
    pub round_trip_ms: Option<u64>,
    /// The steps in order, up to the first failure.
    pub steps: Vec<TestStep>,
}

/// One step.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestStep {
    /// The name of the check.
    pub what: String,
    /// Whether it worked.
    pub ok: bool,
    /// Details of the result.
    #[serde(default)]
    pub detail: String,
}
