//! Running a host for others: who may come, who is there, and how much each may store.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How long what a removed tenant stored is kept while the host runs, in milliseconds.
pub const REMOVED_KEPT_MS: u64 = 14 * 24 * 60 * 60 * 1000;

/// Makes an invitation to be hosted here.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct InviteRequest {
    /// Whom it is for, as whoever runs the host calls them; nobody else is told.
    #[serde(default)]
    pub label: Option<String>,
    /// How many identities it lets in; one if not given, 10,000 at most.
    #[serde(default)]
    pub count: Option<u32>,
    /// How many bytes each may store; all there is room for if not given.
    #[serde(default)]
    pub quota_bytes: Option<u64>,
    /// After how many days it ends; never if not given.
    #[serde(default)]
    pub days: Option<u32>,
}

/// An invitation that still lets somebody in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Invitation {
    /// Names it here.
    pub id: String,
    /// What the other person hands to `rhizome peer add`.
    pub url: String,
    /// Whom it is for.
    #[serde(default)]
    pub label: Option<String>,
    /// How many more identities it lets in.
    pub left: u32,
    /// How many bytes each may store.
    #[serde(default)]
    pub quota_bytes: Option<u64>,
    /// When it was made, in milliseconds since 1970.
    pub created_ms: u64,
    /// When it ends, if it does.
    #[serde(default)]
    pub expires_ms: Option<u64>,
}

/// The invitations that still let somebody in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct InvitationsAnswer {
    /// The oldest first.
    pub invitations: Vec<Invitation>,
}

/// Ends an invitation. Whom it let in stays.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UninviteRequest {
    /// Its id, or whom it is for.
    pub invitation: String,
}

/// Somebody whose encrypted copy is kept here.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Tenant {
    /// Names them here: the end of the identity's id.
    pub id: String,
    /// What whoever runs the host calls them.
    #[serde(default)]
    pub label: Option<String>,
    /// Since when they are hosted here, if that was noted.
    #[serde(default)]
    pub since_ms: Option<u64>,
    /// When one of their devices was heard last; now while one is connected.
    #[serde(default)]
    pub heard_ms: Option<u64>,
    /// How many of their devices are connected.
    #[serde(default)]
    pub connected: u32,
    /// How many bytes they store.
    pub bytes: u64,
    /// How many they may.
    #[serde(default)]
    pub quota_bytes: Option<u64>,
    /// When they were removed: what they stored goes once the host ran for two weeks more.
    #[serde(default)]
    pub removed_ms: Option<u64>,
    /// Why they are not served, if they are not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unserved: Option<String>,
    /// What to do about that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
    /// Whether some of what they store is damaged, and none of their devices has brought it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub damaged: bool,
}

/// Everybody who is hosted here, and who was until lately.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TenantsAnswer {
    /// Whoever stores most first; those that were removed last.
    pub tenants: Vec<Tenant>,
}

/// Sets how much somebody may store.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct QuotaRequest {
    /// Their id, the start of it, or what they are called here.
    pub tenant: String,
    /// How many bytes; all there is room for if not given.
    #[serde(default)]
    pub quota_bytes: Option<u64>,
}

/// Calls a tenant otherwise.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RenameTenantRequest {
    /// Their id, the start of it, or what they are called here.
    pub tenant: String,
    /// What they are called here from now on; nobody else is told.
    pub name: String,
}

/// Hosts somebody no more.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RemoveTenantRequest {
    /// Their id, the start of it, or what they are called here.
    pub tenant: String,
    /// Whether what they stored goes at once, and not two weeks later.
    #[serde(default)]
    pub now: bool,
}

/// Names a tenant.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TenantRequest {
    /// Their id, the start of it, or what they are called here.
    pub tenant: String,
}
