//! Sign-up links, with which browsers create accounts at a host.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Creates a sign-up link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(default)]
pub struct CreateSignupRequest {
    /// A label, visible only to the host's operator.
    pub label: Option<String>,
    /// Storage quota per account, in bytes. Default 100 MiB.
    pub quota_bytes: Option<u64>,
    /// Number of accounts. Default 100, maximum 100,000.
    pub count: Option<u32>,
    /// New accounts per hour. Default 60, maximum 10,000.
    pub per_hour: Option<u32>,
    /// New accounts per hour from one network address. Default 5, maximum 10,000.
    pub per_address: Option<u32>,
    /// Seconds until it expires. Never expires by default.
    pub expires_in_s: Option<u32>,
    /// The domain of its tenants. The advertised name by default.
    pub domain: Option<String>,
    /// Whether its accounts may claim handles under that domain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub handles: bool,
}

/// A sign-up link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Signup {
    /// The link's id.
    pub id: String,
    /// The link, which opens the phone app if there is one. Empty while browsers have no address.
    pub url: String,
    /// The operator's label.
    #[serde(default)]
    pub label: Option<String>,
    /// Storage quota per account, in bytes.
    pub quota_bytes: u64,
    /// Total number of uses.
    pub count: u32,
    /// Number of remaining uses.
    pub left: u32,
    /// New accounts per hour.
    pub per_hour: u32,
    /// New accounts per hour from one network address.
    pub per_address: u32,
    /// Creation time, in Unix milliseconds.
    pub created_ms: u64,
    /// Expiry time in Unix milliseconds, if any.
    #[serde(default)]
    pub expires_ms: Option<u64>,
    /// Whether its accounts may claim handles.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub handles: bool,
}

/// The sign-up links, including expired and exhausted ones.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SignupsAnswer {
    /// The oldest first.
    pub links: Vec<Signup>,
}

/// Revokes a sign-up link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RevokeSignupRequest {
    /// The link's id or label.
    pub link: String,
}
