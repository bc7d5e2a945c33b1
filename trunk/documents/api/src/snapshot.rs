//! Checkpoints: sealed states as trees of encrypted blocks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One checkpoint.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Snapshot {
    /// The Cid of its manifest.
    pub id: String,
    /// The generation of the checkpoint's position in the order.
    pub generation: u64,
    /// The index of the checkpoint's position in the order.
    pub index: u64,
    /// Creation time, in Unix milliseconds.
    pub created_ms: u64,
    /// Number of records: documents, tombstones and internal pod records.
    pub documents: u64,
    /// Total block size, in bytes.
    pub bytes: u64,
    /// Bytes not shared with the previous checkpoint.
    #[serde(default)]
    pub new_bytes: u64,
    /// Whether a majority of the trusted devices signed it.
    pub sealed: bool,
    /// The holders that acknowledged a complete copy.
    pub pinned_by: Vec<String>,
}

/// The new checkpoint.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CreateAnswer {
    /// The checkpoint.
    pub snapshot: Snapshot,
    /// Pin targets that have not acknowledged it yet.
    #[serde(default)]
    pub waiting_for: Vec<String>,
    /// Devices that have not yet attested to the same state.
    #[serde(default)]
    pub unsealed_by: Vec<String>,
}

/// The checkpoints.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// Oldest first.
    pub snapshots: Vec<Snapshot>,
}

/// Checks a checkpoint.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct VerifyRequest {
    /// The checkpoint id or a prefix of it. Defaults to the latest.
    #[serde(default)]
    pub id: Option<String>,
}

/// The verification result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct VerifyAnswer {
    /// The checkpoint.
    pub snapshot: Snapshot,
    /// Whether all blocks are present and match the checkpoint's state hash.
    pub root_matches: bool,
    /// Number of blocks whose hashes were verified.
    pub blocks: u64,
    /// Blocks that are missing or damaged on this device.
    pub missing: Vec<String>,
    /// Number of blocks not expected on this device, because another device created the checkpoint
    /// or it was pruned. Only holders are checked in that case.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub elsewhere: u64,
    /// Results of requesting random blocks from each connected holder.
    #[serde(default)]
    pub holders: Vec<Audit>,
}

/// The audit result for one holder.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Audit {
    /// Its name.
    pub holder: String,
    /// Number of blocks requested.
    pub asked: u64,
    /// Number of blocks returned.
    pub had: u64,
}

/// Writes a checkpoint and its attachments to a backup file. The file and the recovery kit are
/// enough to restore the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportRequest {
    /// The absolute file path.
    pub to: String,
    /// The checkpoint id. Defaults to the current state, including unconfirmed changes.
    #[serde(default)]
    pub id: Option<String>,
}

/// The exported file.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportAnswer {
    /// The path of the file.
    pub path: String,
    /// The root CID of the CAR file.
    pub root: String,
    /// How many blocks it holds.
    pub blocks: u64,
    /// File size, in bytes.
    pub bytes: u64,
    /// Number of unconfirmed changes stored in addition to the checkpoint.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub unconfirmed: u64,
    /// Number of attachments omitted because they are damaged or missing on this device.
    #[serde(default)]
    pub left_out: u64,
    /// Number of quarantined changes, which the backup does not include.
    #[serde(default, skip_serializing_if = "crate::data::is_none")]
    pub set_aside: u64,
    /// The backup files of the spaces that the identity owns or has bound documents in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spaces: Vec<String>,
    /// An error message for each space that could not be backed up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spaces_failed: Vec<String>,
    /// The result for each space, and anything else that is not in the file itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holdings: Vec<crate::backup::HoldingReport>,
    /// Whether the recovery kit that decrypts the backup has not been written down yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kit_unwritten: bool,
}

/// Deletes this device's history older than a checkpoint.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PruneRequest {
    /// Permanently deletes earlier document versions and the attachments that only they refer to,
    /// also on cloud peers.
    #[serde(default)]
    pub forget: bool,
}

/// The prune result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PruneAnswer {
    /// Number of bytes freed.
    pub freed_bytes: u64,
    /// Remaining segment size, in bytes.
    pub bytes: u64,
    /// The reason, if the history is still needed and nothing was pruned.
    #[serde(default)]
    pub needed: Option<String>,
    /// Devices that must sync first.
    #[serde(default)]
    pub waiting_for: Vec<String>,
    /// Whether cloud peers and other devices were allowed to delete the forgotten data, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub released: bool,
    /// The reason, if `forget` was set but attachments and the cloud peers' history were kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreleased: Option<String>,
}

/// The retention of an identity that a pod creates, in days.
pub const RETENTION_DAYS_DEFAULT: u32 = 365;

/// The valid retentions, in days. Changes can always be undone for 30 days.
pub const RETENTION_DAYS: std::ops::RangeInclusive<u32> = 30..=36_500;

/// Reads how long history is kept, or changes it if a field is set.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RetentionRequest {
    /// Deletes earlier document versions and deleted attachments after 30 to 36,500 days.
    #[serde(default)]
    pub days: Option<u32>,
    /// Keeps all history.
    #[serde(default)]
    pub forever: bool,
}

/// How long history is kept.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RetentionAnswer {
    /// The retention. Absent if this identity's devices delete no history automatically.
    #[serde(default)]
    pub days: Option<u32>,
    /// Whether all history is kept only because the owner has not chosen yet.
    pub undecided: bool,
    /// Whether this device may change the setting: it is an admin's, or a space owner's.
    pub may_change: bool,
    /// Whether a space has another owner, whose setting applies if it is shorter.
    pub other_owners: bool,
    /// Why this device's last attempt to delete expired history did not finish.
    #[serde(default)]
    pub waiting: Option<String>,
}
