//! Holdings: the separately stored bodies of an identity's data, as `status` reports them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The kind of the identity's private documents and attachments.
pub const IDENTITY: &str = "identity";

/// The kind of a shared space.
pub const SPACE: &str = "space";

/// The kind of a published site.
pub const SITE: &str = "site";

/// The kind of the links on one cloud peer.
pub const LINK: &str = "link";

/// The kind of a Fediverse account.
pub const SOCIAL: &str = "social";

/// The state of one holding.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct HoldingStatus {
    /// `identity`, `space`, `site` or `social`. Later releases may add kinds.
    pub kind: String,
    /// Unique within the kind.
    pub id: String,
    /// The user's name for it.
    pub name: String,
    /// Whether it survives the loss of this device.
    pub copies: CopyState,
    /// Number of changes that no other device has acknowledged.
    pub changes_only_here: u64,
    /// Number of attachments that no other device has acknowledged.
    pub attachments_only_here: u64,
    /// Number of changes that await confirmation.
    pub unconfirmed: u64,
    /// Number of documents with unresolved conflicts.
    pub conflicts: u64,
    /// Whether backups and pins include it.
    pub backup: BackupCoverage,
    /// Why its copies are unknown, or else why backups omit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Whether a holding survives the loss of this device.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CopyState {
    /// Another device stores everything that this one does.
    Elsewhere,
    /// Some of it exists only on this device.
    Single,
    /// It cannot be determined.
    #[default]
    Unknown,
}

/// Whether backups and pins include a holding.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackupCoverage {
    /// They include it.
    Included,
    /// They omit it on purpose.
    Excluded,
    /// They should include it, but this device cannot read it.
    #[default]
    Missing,
}
