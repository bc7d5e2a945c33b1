//! Devices of an identity: seeing, linking, naming and losing them.

use crate::identity::Identity;
use crate::secret::Secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The device type, which indicates its expected availability.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeviceKind {
    /// A desktop computer, usually on.
    Desktop,
    /// A laptop, often asleep.
    #[default]
    Laptop,
    /// A phone, often asleep.
    Phone,
    /// A browser, which may evict its storage.
    Browser,
    /// A server or storage box at home, always on.
    HomeServer,
    /// A hosted peer, always on, not trusted with contents.
    CloudPeer,
}

/// The device's role in consensus.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Leader: sequences all devices' writes.
    Orders,
    /// Non-voter: replicates the order.
    #[default]
    Follows,
    /// Voter: a majority of voters confirms each change.
    Votes,
}

/// A device, as known to this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Device {
    /// Its public key.
    pub id: String,
    /// The device name.
    pub name: String,
    /// The device type.
    pub kind: DeviceKind,
    /// Whether this is the responding device.
    pub this: bool,
    /// Whether it holds keys; a cloud peer does not.
    pub trusted: bool,
    /// The device's role in consensus.
    pub role: Role,
    /// Whether there is a connection now.
    pub connected: bool,
    /// The network path in use. Absent for this device and for offline devices.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<crate::net::NetPath>,
    /// Time of the last direct contact, in Unix milliseconds.
    #[serde(default)]
    pub last_heard_ms: Option<u64>,
    /// More recent contact reported by another device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heard_of: Option<HeardOf>,
    /// Number of events it has not acknowledged. Absent if unknown.
    #[serde(default)]
    pub behind: Option<u64>,
    /// Number of local attachments it has not acknowledged.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_behind: u64,
    /// Whether it acknowledged everything this device holds.
    pub holds_all: bool,
    /// Whether it is marked as away, so that other devices do not wait for it.
    #[serde(default)]
    pub away: bool,
    /// Whether it runs an older version of Rhizome, and cannot sync until it is updated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_update: bool,
}

/// Another device's unverified report of contact with a device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct HeardOf {
    /// The name of the reporting device.
    pub by: String,
    /// Whether it reports a current connection.
    pub connected: bool,
    /// Time of the last report, in Unix milliseconds.
    pub at_ms: u64,
}

/// The devices of the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// This device first, then by name.
    pub devices: Vec<Device>,
}

/// Requests a linking code.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkRequest {}

/// Linking progress on the existing device.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum LinkEvent {
    /// The code to type or scan. Anyone with the code can request to join.
    Code {
        /// For typing.
        words: Secret,
        /// For a QR code.
        qr_text: Secret,
        /// Expiry time, in Unix milliseconds.
        expires_ms: u64,
        /// This device's addresses, for `--at` on the new device.
        #[serde(default)]
        addresses: Vec<String>,
        /// The address for a web page on this computer. Absent if no port could be opened.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        page: Option<String>,
        /// Cloud peers that relay this code. They also work for `--at`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        relays: Vec<String>,
        /// How a phone can use this code.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        phone: Option<PhoneLink>,
    },
    /// A device presented the code and is now showing six digits.
    Asking {
        /// The session id for `device.link.confirm`.
        session: String,
        /// The new device's self-reported name.
        name: String,
        /// The new device's self-reported type.
        kind: DeviceKind,
        /// The new device's network address.
        address: String,
    },
    /// The new device is enrolled.
    Linked {
        /// The new device.
        device: Device,
    },
}

/// Whether a phone can be linked.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum PhoneLink {
    /// Show `url` as the QR code, instead of `qr_text`.
    Ready {
        /// A web link that opens the phone app with the code. `device.join` accepts it too.
        url: Secret,
        /// The app's address. Tell the user that its server must be trusted with the data.
        app: String,
    },
    /// Neither this pod nor a connected cloud peer has an HTTPS address that relays linking.
    NoHttps,
    /// The phone app's files are not installed there, and `console_url` is not set.
    NoApp,
}

/// Linking is finished.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkAnswer {
    /// The new device.
    pub device: Device,
    /// Absent devices of the same name or type, which the new one may replace. Namesakes are first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub may_replace: Vec<Device>,
}

/// Confirms the digits shown on the new device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkConfirmRequest {
    /// The session id from the `asking` event, or empty for the current request.
    pub session: String,
    /// Six digits. Spaces are ignored.
    pub digits: String,
}

/// Joins the identity of another device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct JoinRequest {
    /// The words or the text of the QR code.
    pub code: Secret,
    /// A name for this device. Defaults to the hostname.
    #[serde(default)]
    pub name: Option<String>,
    /// The device type. Detected if omitted.
    #[serde(default)]
    pub kind: Option<DeviceKind>,
    /// Addresses (`host:port`) to try in addition to local network discovery.
    #[serde(default)]
    pub at: Vec<String>,
    /// Keep existing documents in a separate identity. They always stay separate if their identity
    /// has other devices.
    #[serde(default)]
    pub apart: bool,
    /// The user was not asked about existing documents, because there were none or other devices
    /// had them. They stay separate even if that changes during the join.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unasked: bool,
}

/// Joining progress on the new device.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum JoinEvent {
    /// To be typed on the other device.
    Digits {
        /// Six digits.
        digits: String,
    },
    /// This device belongs to the identity.
    Joined {
        /// The identity.
        identity: Identity,
    },
    /// Initial sync progress.
    Progress {
        /// Number of changes received.
        changes: u64,
        /// Total number of changes.
        total: u64,
    },
}

/// Joining is finished.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct JoinAnswer {
    /// The identity.
    pub identity: Identity,
    /// This device.
    pub device: Device,
    /// Number of documents received.
    pub documents: u64,
    /// Whether the initial sync is incomplete. It resumes when another device connects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// Whether older versions of the documents are still downloading in the background.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub history_pending: bool,
    /// Number of attachments not yet received.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_missing: u64,
    /// Number of existing documents merged into the identity.
    pub adopted: u64,
    /// The identity that keeps any documents that were not merged, because other devices use it or
    /// the paths collide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apart: Option<String>,
    /// The identity that keeps the history, conflicts and marks of documents that were merged by
    /// copying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_in: Option<String>,
    /// Why existing documents have not been merged yet. The merge is retried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<String>,
    /// Hosts that store an encrypted copy of the previous identity but not of this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<String>,
    /// The previous identity's confirmed recovery kit, which cannot restore anything written from
    /// now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated_kit: Option<String>,
    /// Number of quarantined changes. If this device was removed earlier, this includes its writes
    /// since then.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub quarantined: u64,
}

/// Renames a device throughout the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RenameRequest {
    /// The device's name, id or id prefix.
    pub device: String,
    /// The new name.
    pub name: String,
}

/// The device with its new name.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RenameAnswer {
    /// The device.
    pub device: Device,
}

/// Marks a device as away or as back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AwayRequest {
    /// The device's name, id or id prefix.
    pub device: String,
    /// Whether it is back.
    #[serde(default)]
    pub back: bool,
}

/// The updated device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AwayAnswer {
    /// The device.
    pub device: Device,
}

/// Keeps a device whose removal did not take effect, and dismisses the warning on this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KeepRequest {
    /// The device's name, id or id prefix.
    pub device: String,
}

/// The device that was kept.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KeepAnswer {
    /// The device.
    pub device: Device,
}

/// Removes a device that is lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LostRequest {
    /// The device's name, id or id prefix.
    pub device: String,
    /// The device name, typed by the user as confirmation. Ignored with `dry_run`.
    #[serde(default)]
    pub confirm: Option<String>,
    /// The recovery kit's words or code, if this device lacks the authority to act alone.
    #[serde(default)]
    pub words: Option<Secret>,
    /// Report the effects without changing anything.
    #[serde(default)]
    pub dry_run: bool,
}

/// The plan or result of removing a device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LostAnswer {
    /// The device.
    pub device: Device,
    /// False for a dry run.
    pub done: bool,
    /// The planned or completed steps, one sentence each.
    pub steps: Vec<String>,
    /// Warnings to review first: devices it enrolled, earlier devices with its name, and data that
    /// may exist only on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cautions: Vec<String>,
    /// The reason, if the recovery kit is required.
    #[serde(default)]
    pub needs_kit: Option<String>,
    /// How many documents it may still hold.
    pub may_hold_documents: u64,
    /// The key id before rotation.
    #[serde(default)]
    pub key_before: Option<String>,
    /// The key id after rotation, once done.
    #[serde(default)]
    pub key_after: Option<String>,
    /// Whether the removal is committed.
    #[serde(default)]
    pub committed: bool,
}

/// Removes a device or a lost cloud peer, and gives its roles to a successor.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ReplaceRequest {
    /// The old device's name, id or id prefix.
    pub device: String,
    /// The successor. Defaults to this device or, for a cloud peer, to the only other one.
    #[serde(default)]
    pub by: Option<String>,
    /// The recovery kit's words or code, if this device lacks the authority to act alone.
    #[serde(default)]
    pub words: Option<Secret>,
    /// The user has accepted the `risks`.
    #[serde(default)]
    pub accept_risks: bool,
    /// The user gives up the `losses`.
    #[serde(default)]
    pub force: bool,
    /// Report the effects without changing anything. The successor need not exist yet.
    #[serde(default)]
    pub dry_run: bool,
}

/// The plan or result of a replacement.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ReplaceAnswer {
    /// The old device.
    pub device: Device,
    /// False for a dry run.
    pub done: bool,
    /// The planned or completed steps, one sentence each.
    pub steps: Vec<String>,
    /// What may be left out, because the old device cannot be asked. Needs `accept_risks`.
    pub risks: Vec<String>,
    /// Data that this device lacks, and the old one may be the last to store. Needs `force`, unless
    /// it arrives first.
    pub losses: Vec<String>,
    /// Other warnings to review first.
    pub cautions: Vec<String>,
    /// The reason, if the recovery kit is required.
    #[serde(default)]
    pub needs_kit: Option<String>,
    /// Whether the removal is committed.
    pub committed: bool,
    /// The steps after the removal that failed, each with its remedy.
    pub unfinished: Vec<String>,
}

/// Makes this device an admin.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PromoteRequest {
    /// The recovery kit's words or code.
    pub words: Secret,
}

/// Says why this pod's folder is a copy, and dismisses the warnings about that.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CopiedRequest {
    /// The original is still in use, so the next `device.join` gives this pod its own key.
    /// Otherwise this is the only computer with its key.
    #[serde(default)]
    pub new_computer: bool,
}
