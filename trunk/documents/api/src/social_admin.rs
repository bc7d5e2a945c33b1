//! An operator's control over a host's fediverse accounts.

use crate::social::FailingServer;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Names one of the host's domains.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialDomainRequest {
    /// The DNS name.
    pub domain: String,
}

/// Names remote domains. A block also covers their subdomains.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(default)]
pub struct DomainBlockRequest {
    /// DNS names.
    pub domains: Vec<String>,
    /// A blocklist in Mastodon's CSV format, or with one domain per line.
    pub csv: Option<String>,
    /// A note for operators.
    pub reason: Option<String>,
}

/// Names an account of this host.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SuspensionRequest {
    /// `NAME@DOMAIN`.
    pub handle: String,
    /// The reason for a suspension, which the owner sees.
    #[serde(default)]
    pub reason: Option<String>,
}

/// Names a report.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DismissReportRequest {
    /// Its number.
    pub id: u64,
}

/// The effect of an operator's request.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ModerationAnswer {
    /// The domains, accounts or reports that changed.
    pub changed: u32,
    /// Blocklist rows with an invalid domain, or a severity other than `suspend`.
    pub skipped: u32,
}

/// A host's part in the fediverse.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialOverview {
    /// The domains whose tenants may have accounts.
    pub domains: Vec<String>,
    /// The accounts, by handle.
    pub accounts: Vec<HostedAccount>,
    /// The blocked remote domains.
    pub blocks: Vec<DomainBlock>,
    /// The open reports, newest first.
    pub reports: Vec<AbuseReport>,
}

/// A tenant's fediverse account.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct HostedAccount {
    /// `NAME@DOMAIN`.
    pub handle: String,
    /// The profile's web page.
    pub url: String,
    /// The tenant's id.
    pub tenant: String,
    /// The reason, possibly empty, if it is suspended.
    pub suspended: Option<String>,
    /// Whether it has unfinished deliveries or open polls.
    pub pending: bool,
    /// Up to 100 servers to which its deliveries fail.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing_servers: Vec<FailingServer>,
}

/// A blocked remote domain.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DomainBlock {
    /// The DNS name.
    pub domain: String,
    /// The operator's note.
    pub reason: String,
}

/// A complaint about an account, from a tenant or another server.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AbuseReport {
    /// Its number.
    pub id: u64,
    /// When it arrived, in Unix milliseconds.
    pub at_ms: u64,
    /// The sender's actor id.
    pub reporter: String,
    /// The reported account's actor id.
    pub account: String,
    /// The reported posts' ids.
    pub posts: Vec<String>,
    /// The sender's text.
    pub comment: String,
}
