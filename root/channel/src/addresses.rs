//! Where devices say that they are reached (`docs/format/conversations.md`).

use rhizome_block::{Version, kind};
use rhizome_identity::DeviceId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Version of the message.
const VERSION: u8 = 1;

kind! {
    /// Kind of the message.
    pub AddressesKind = "addresses"
}

/// Where a device, and others that it knows, can be reached.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize, Deserialize)]
pub struct Addresses {
    k: AddressesKind,
    v: Version<VERSION>,
    /// Where the sender is reached.
    pub addresses: Vec<String>,
    /// Where it knows other devices of the identity; not told to cloud peers.
    pub others: BTreeMap<String, Vec<String>>,
    /// How many bytes the sender keeps for this identity, if there is a limit; said by hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
    /// Hardly anything fits into that any more: others should order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
    /// The devices of the identity that the sender has refused, because they need an update.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outdated: Vec<DeviceId>,
}

impl Addresses {
    /// A message.
    #[must_use]
    pub fn new(addresses: Vec<String>, others: BTreeMap<String, Vec<String>>) -> Self {
        Self { addresses, others, ..Self::default() }
    }
}
