//! Pins: incremental encrypted backups in a folder, an S3 bucket or IPFS.

use crate::Secret;
use crate::backup::BackupFailure;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// While the pod's folder has this file, the pod dials no peer. A restore by date creates it.
pub const ISOLATED_FILE: &str = "isolated";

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
    /// Number of backups to keep, from 1 to 1,000. Defaults to the current setting. For a new pin,
    /// it defaults to the number that this device already has at the target, or 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<u32>,
}

/// Adds or changes a pin whose target is a folder.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinScheduleRequest {
    /// Up to 40 letters, digits and hyphens.
    pub name: String,
    /// The absolute folder path. Its parent must exist.
    pub folder: String,
    /// Time between runs in milliseconds, at least a minute.
    pub interval_ms: u64,
    /// Number of backups to keep, from 1 to 1,000.
    pub keep: u32,
}

/// Removes a pin, and keeps its backups.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinUnscheduleRequest {
    /// The pin.
    pub name: String,
}

/// Lists the backups at a target. Give either `name`, or `location` and `words`.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinHistoryRequest {
    /// A pin of the current identity.
    #[serde(default)]
    pub name: Option<String>,
    /// Any target.
    #[serde(default)]
    pub location: Option<PinLocation>,
    /// The recovery words, which identify the backups at `location`.
    #[serde(default)]
    pub words: Option<Secret>,
}

/// The backups of all of an identity's devices at one target.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinHistoryAnswer {
    /// Newest first.
    pub backups: Vec<DatedBackup>,
}

/// An entry in a target's history.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct DatedBackup {
    /// The CID that links the whole backup.
    pub root: String,
    /// The short id of the device that uploaded it.
    pub device: String,
    /// Creation time, in Unix milliseconds. Absent if the root block is unreadable.
    #[serde(default)]
    pub created_ms: Option<u64>,
    /// Number of attachments and spaces that it omits.
    pub left_out: u64,
    /// Whether its root block is unreadable, or the pin's last run could not repair it.
    pub damaged: bool,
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
    /// Number of backups to keep. Absent means 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<u32>,
    /// Whether the pod's disk is too full to save changes to pins, so a restart would lose them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unsaved: bool,
    /// The last successful run.
    #[serde(default)]
    pub last: Option<PinRun>,
    /// Present if the last run failed.
    #[serde(default)]
    pub failure: Option<BackupFailure>,
    /// Whether it is only read, because a restore left files there that did not fit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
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
    /// Number of blocks that the target had lost or corrupted. This backup is whole again.
    pub blocks_damaged: u64,
    /// Number of bytes uploaded.
    pub bytes_uploaded: u64,
    /// Number of attachments and spaces omitted because they are damaged or missing on this device.
    pub left_out: u64,
    /// Number of backups that this device has at the target, including this one.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub backups: u64,
    /// Creation time of the oldest of them, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oldest_ms: Option<u64>,
    /// The roots of earlier backups with damage that this device cannot repair.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub backups_damaged: Vec<String>,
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
    /// Ignores backups created after this time, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<u64>,
    /// Whether to leave the piece CIDs empty. Computing them takes most of an export's CPU time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_pieces: bool,
    /// The absolute path of a new file.
    pub to: String,
    /// Whether to skip missing and corrupt blocks instead of failing.
    #[serde(default)]
    pub incomplete: bool,
    /// The file is for a restore into this pod. Synced files that do not fit on its disk stay at
    /// the target, which becomes a read-only pin of the identity.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_restore: bool,
}

/// A downloaded backup.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PinExportAnswer {
    /// The backup that was downloaded.
    pub backup: PinnedBackup,
    /// The other recent backups at the target, in order of preference.
    pub others: Vec<PinnedBackup>,
    /// The identity's file, then one for each space.
    pub files: Vec<PinCar>,
    /// Number of blocks skipped.
    pub blocks_damaged: u64,
    /// The size of the synced files that `for_restore` left at the target.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub bytes_left: u64,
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
