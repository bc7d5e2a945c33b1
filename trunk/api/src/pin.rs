//! Pins: incremental encrypted backups in a folder, an S3 bucket or IPFS.

use crate::Secret;
use crate::backup::BackupFailure;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The location of a pin target, and its credentials.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinLocation {
    /// An absolute folder path, `s3://BUCKET[/PREFIX]`, `kubo:URL` or `service:URL`.
    pub address: String,
    /// For S3: the server's URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// For S3: the signing region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// For a pinning service: the RPC URL of the kubo node from which it fetches blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kubo: Option<String>,
    /// For a pinning service: the URL of its gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<String>,
    /// A token, or for S3 the access key id and secret key, separated by whitespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials: Option<Secret>,
}

/// Adds a pin, or changes the one with the same name and address.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinAddRequest {
    /// Up to 40 letters, digits and hyphens.
    pub name: String,
    /// The target. When a pin is changed, absent fields keep their values.
    pub location: PinLocation,
    /// Time between runs in milliseconds, at least a minute. Defaults to one day.
    #[serde(default)]
    pub interval_ms: Option<u64>,
}

/// Selects the pins to run.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinRunRequest {
    /// The pin. Defaults to all.
    #[serde(default)]
    pub name: Option<String>,
}

/// Removes a pin.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinRemoveRequest {
    /// The pin.
    pub name: String,
    /// Whether to also delete this device's backup from the target.
    #[serde(default)]
    pub delete: bool,
}

/// Progress of a run or an export.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum PinEvent {
    /// Blocks are being uploaded.
    Uploading {
        /// Number of blocks uploaded.
        blocks: u64,
        /// Number of bytes uploaded.
        bytes: u64,
    },
    /// Blocks are being read from the target and verified.
    Reading {
        /// Number of blocks read.
        blocks: u64,
        /// Number of bytes read.
        bytes: u64,
    },
}

/// Pins and the results of their last runs.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinListAnswer {
    /// Sorted by name.
    pub pins: Vec<PinStatus>,
}

/// A pin. Contains no credentials.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinStatus {
    /// Its name.
    pub name: String,
    /// The target's address.
    pub address: String,
    /// Time between runs, in milliseconds.
    pub interval_ms: u64,
    /// The last successful run.
    #[serde(default)]
    pub last: Option<PinRun>,
    /// Present if the last run failed.
    #[serde(default)]
    pub failure: Option<BackupFailure>,
}

/// One update and audit of a target.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinRun {
    /// Start time, in Unix milliseconds.
    pub at_ms: u64,
    /// The CID that links the whole backup.
    pub root: String,
    /// Number of blocks in the backup.
    pub blocks: u64,
    /// Number of those blocks that were read back and verified.
    pub blocks_audited: u64,
    /// Number of blocks that the target had lost or corrupted. The backup is whole again.
    pub blocks_damaged: u64,
    /// Number of bytes uploaded.
    pub bytes_uploaded: u64,
    /// Number of attachments and spaces omitted because they are damaged or missing on this device.
    pub left_out: u64,
    /// The result for each space, and anything else that is not in the identity's backup.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holdings: Vec<crate::backup::HoldingReport>,
}

/// Downloads a backup. Give either `name`, or `location` and `words`.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinExportRequest {
    /// A pin of the current identity.
    #[serde(default)]
    pub name: Option<String>,
    /// Any target.
    #[serde(default)]
    pub location: Option<PinLocation>,
    /// The recovery words, which identify the backups at `location`.
    #[serde(default)]
    pub words: Option<Secret>,
    /// The backup's root. Defaults to the backup with the newest data.
    #[serde(default)]
    pub root: Option<String>,
    /// The absolute path of a new file.
    pub to: String,
    /// Whether to skip missing and corrupt blocks instead of failing.
    #[serde(default)]
    pub incomplete: bool,
}

/// A downloaded backup.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinExportAnswer {
    /// The backup that was downloaded.
    pub backup: PinnedBackup,
    /// The identity's other backups at the target, in order of preference.
    pub others: Vec<PinnedBackup>,
    /// The identity's file, then one for each space.
    pub files: Vec<PinCar>,
    /// Number of blocks skipped.
    pub blocks_damaged: u64,
}

/// A backup at a target.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinnedBackup {
    /// The CID that links the whole backup.
    pub root: String,
    /// The short id of the device that uploaded it.
    pub device: String,
    /// Creation time, in Unix milliseconds. Absent if the root block is unreadable.
    #[serde(default)]
    pub created_ms: Option<u64>,
    /// Its position in the identity's order. Absent if the backup is unreadable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// Number of unconfirmed changes that it has after that position.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub unconfirmed: u64,
    /// Whether a backup at the target shows that its device was removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
}

/// A CAR file, with the values that a Filecoin deal needs.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinCar {
    /// The absolute file path.
    pub path: String,
    /// The CAR's root, or payload CID.
    pub root: String,
    /// File size, in bytes.
    pub bytes: u64,
    /// The piece CID of FRC-0069.
    pub piece_cid: String,
    /// The version 1 piece CID, or CommP.
    pub piece_cid_v1: String,
    /// The padded piece size, in bytes.
    pub piece_bytes: u64,
}
