//! The recovery kit: showing, confirming, rehearsing and using it.

use crate::device::{Device, DeviceKind};
use crate::identity::Identity;
use crate::secret::Secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What an identity is called that was restored from a copy without its name.
pub const UNNAMED: &str = "recovered";

/// The recovery kit. Anyone who has it can decrypt all of the identity's data.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KitAnswer {
    /// The identity name, for the printed kit.
    pub identity: String,
    /// 24 space-separated words.
    pub words: Secret,
    /// The same secret as a 52-character code.
    pub code: Secret,
    /// The recovery kit id, such as `K-7F3A`.
    pub key_id: String,
    /// Positions of the words to confirm, starting at 1.
    pub check_positions: Vec<u64>,
    /// Cloud peer addresses, for the printed kit.
    #[serde(default)]
    pub peers: Vec<String>,
}

/// Proves that the kit was written down.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ConfirmRequest {
    /// The words that were asked for.
    pub answers: Vec<KitWord>,
}

/// One word of the kit.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KitWord {
    /// The word's position, starting at 1.
    pub position: u64,
    /// The word.
    pub word: Secret,
}

/// The kit is confirmed and its seed wiped.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ConfirmAnswer {
    /// The recovery kit id, such as `K-7F3A`.
    pub key_id: String,
    /// Confirmation time, in Unix milliseconds.
    pub confirmed_ms: u64,
}

/// Tests recovery by restoring into a temporary folder.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestRequest {
    /// The words; needed once the kit was confirmed.
    #[serde(default)]
    pub words: Option<Secret>,
    /// Tests only the pin with this name. By default, the newest pin is tested if there is neither
    /// a cloud peer nor a scheduled backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pin: Option<String>,
}

/// Recovery test progress.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum TestEvent {
    /// Documents are being restored into the temporary folder.
    Progress(RestoreProgress),
}

/// The recovery test result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestAnswer {
    /// Whether the latest checkpoint was restored byte for byte.
    pub complete: bool,
    /// Number of documents restored.
    pub documents: u64,
    /// Number of documents on this device, including those newer than the checkpoint.
    pub documents_here: u64,
    /// The source of the restored data: a peer or pin address, or the absolute path of a backup.
    pub from: String,
    /// The name of the pin, if the source is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pin: Option<String>,
    /// Duration, in milliseconds.
    pub took_ms: u64,
    /// Number of order entries after the checkpoint; an entry can cover many changes. A restore
    /// fetches those that the peer has.
    #[serde(default)]
    pub newer_here: u64,
    /// Number of local changes that the source lacks and that a restore would miss.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub lacking: u64,
    /// The attachments, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attachments: Option<TestedAttachments>,
    /// Results for any other peers. The fields above describe the peer with the worst result.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<TestedPeer>,
    /// Whether a restore would bring back each space.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holdings: Vec<crate::backup::HoldingReport>,
}

/// The recovery test result for an additional peer.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestedPeer {
    /// The peer's address.
    pub from: String,
    /// Whether a restore from this peer would be complete.
    pub whole: bool,
    /// The reason, if the peer could not be tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<String>,
}

/// The recovery test result for attachments. Each test reads a different sample of 256 MiB.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestedAttachments {
    /// Number of attachments that the peer stores.
    pub kept: u64,
    /// Number of attachments sampled.
    pub asked: u64,
    /// Number of sampled attachments that are incomplete on the peer.
    pub damaged: u64,
    /// Number of referenced attachments that the peer does not store.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub lacking: u64,
}

/// Restores an identity from the recovery kit and a cloud peer or backup file.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreRequest {
    /// The 24 words or the code.
    pub words: Secret,
    /// The cloud peer to restore from: `rhizome-peer://host:port#key` or `host:port`.
    #[serde(default)]
    pub peer: Option<String>,
    /// Alternatively, the absolute path of a backup written by `snapshot.export`.
    #[serde(default)]
    pub file: Option<String>,
    /// Use only the file, and do not contact the cloud peers listed in it, now or later.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
    /// Allow a partial restore: from a truncated or damaged file, or from a removed or
    /// full cloud peer that lacks recent changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// A name for this device. Defaults to the hostname.
    #[serde(default)]
    pub name: Option<String>,
    /// The device type. Detected if omitted.
    #[serde(default)]
    pub kind: Option<DeviceKind>,
    /// Names or ids of lost devices to remove.
    #[serde(default)]
    pub retire: Vec<String>,
    /// Inspect the source without restoring.
    #[serde(default)]
    pub dry_run: bool,
    /// Whether a dry run reads all documents and attachments of the file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub check: bool,
    /// Keep the pod from dialing any peer, which would send later changes, until the file
    /// `isolated` in its folder is deleted. The pod must have no identity.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub isolate: bool,
    /// Names or ids of devices and cloud peers that are permanently lost. They are removed and not
    /// contacted, and this device takes over the identity's own spaces that they ordered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<String>,
    /// Treat every device and cloud peer as `lost`, except `peer`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_lost: bool,
    /// An absolute path. Each folder is synced with a new subdirectory of it, and the restore waits
    /// for the files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folders_to: Option<String>,
}

/// Restore progress.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum RestoreEvent {
    /// The peer has the identity.
    Found {
        /// The identity name.
        name: String,
        /// Its devices.
        devices: Vec<Device>,
        /// When it was last changed, in milliseconds since 1970.
        #[serde(default)]
        last_change_ms: Option<u64>,
    },
    /// Documents arrive, newest first.
    Progress(RestoreProgress),
    /// Waiting for the peer.
    Waiting {
        /// The peer's address.
        device: String,
        /// Number of changes still to fetch. 0 until the peer reports it.
        changes: u64,
    },
    /// The documents are restored and attachments are being downloaded.
    Attachments {
        /// Number of attachments received.
        here: u64,
        /// Total number of referenced attachments.
        total: u64,
    },
    /// A folder is being written. Sent only if the request has `folders_to`.
    Files {
        /// The folder's name.
        folder: String,
        /// How far it is.
        progress: crate::folder::Progress,
    },
}

/// Restore progress.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreProgress {
    /// Number of documents received.
    pub documents: u64,
    /// Total number of documents, once known.
    #[serde(default)]
    pub documents_total: Option<u64>,
    /// Number of bytes received.
    pub bytes: u64,
    /// Total number of bytes, once known.
    #[serde(default)]
    pub bytes_total: Option<u64>,
    /// Time of the latest restored change, in Unix milliseconds.
    #[serde(default)]
    pub newest_ms: Option<u64>,
}

/// The restore result.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreAnswer {
    /// The identity.
    pub identity: Identity,
    /// This device. Absent after a dry run.
    #[serde(default)]
    pub device: Option<Device>,
    /// Number of documents restored.
    pub documents: u64,
    /// Number of unconfirmed changes in the file. A dry run's `documents` does not reflect them.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub unconfirmed: u64,
    /// Number of attachments not restored, because the source has no intact copy or became
    /// unreachable.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_missing: u64,
    /// Number of unreadable documents that `incomplete` skipped. It may include deleted ones.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub documents_missing: u64,
    /// Number of other unreadable records that it skipped, such as runs of unconfirmed changes.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub records_missing: u64,
    /// Present if later changes deleted most of the file's documents, or all of a peer's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<MassDeletion>,
    /// The result for each space, and anything else that is stored outside the identity.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holdings: Vec<crate::backup::HoldingReport>,
    /// Whether the file is truncated or damaged. It stores its documents twice, so they are intact
    /// unless `documents_missing` is set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub file_damaged: bool,
    /// Checkpoint bytes received, excluding later changes and attachments.
    pub bytes: u64,
    /// The devices that were removed.
    pub retired: Vec<String>,
    /// Number of received changes that are quarantined because a removed device wrote them.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub set_aside: u64,
    /// Addresses of the cloud peers that an offline restore did not contact.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts_not_asked: Vec<String>,
    /// The id of the previously current identity, if any. Its documents are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_use_before: Option<String>,
    /// Unreachable voters that are needed to confirm changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting_for: Vec<String>,
    /// Time of the latest restored change, in Unix milliseconds.
    #[serde(default)]
    pub newest_ms: Option<u64>,
    /// Duration, in milliseconds.
    pub took_ms: u64,
    /// Present if the request had `lost`, `all_lost` or `folders_to`, except after a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guided: Option<GuidedRestore>,
}

/// The additional results of a guided restore.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct GuidedRestore {
    /// The result for each folder, if the request had `folders_to`.
    pub folders: Vec<RestoredFolder>,
    /// Number of cloud peers that the identity still has.
    pub cloud_peers: u64,
}

/// The result of writing one folder to its directory.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoredFolder {
    /// `NAME`, or `SPACE/NAME`. `SPACE/*` stands for the folders of a space that is absent.
    pub name: String,
    /// Its directory. Null if it got none.
    #[serde(default)]
    pub dir: Option<String>,
    /// Number of files in the directory.
    pub files: u64,
    /// Whether its space is a read-only copy, so that changes in the directory are not saved yet.
    pub read_only: bool,
    /// Why files are missing from the directory, if any are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// The first 100 of those files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<crate::folder::Skipped>,
    /// The next step, if there is a problem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// Deletions that a restore replayed. `data.undelete` reverts them.
#[derive(Clone, Copy, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct MassDeletion {
    /// Number of deleted documents.
    pub documents: u64,
    /// Time of the first deletion, in Unix milliseconds.
    pub since_ms: u64,
}

impl MassDeletion {
    /// The command that reverts it.
    #[must_use]
    pub fn command(&self) -> String {
        format!("rhizome data undelete --since {}", crate::format::moment(self.since_ms))
    }
}
