//! Devices of an identity: seeing, linking, naming and losing them.

use crate::identity::Identity;
use crate::secret::Secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a device is, which says how steady it is.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeviceKind {
    /// Stands on a desk, mostly on.
    Desktop,
    /// Sleeps in a bag.
    #[default]
    Laptop,
    /// Sleeps in a pocket.
    Phone,
    /// A tab, whose storage the browser may delete.
    Browser,
    /// A server or storage box at home, always on.
    HomeServer,
    /// A hosted peer, always on, not trusted with contents.
    CloudPeer,
}

/// What a device does about the order.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Leads: it places what the others write.
    Orders,
    /// Follows: it takes the order over.
    #[default]
    Follows,
    /// Votes: a change is confirmed by a majority of those.
    Votes,
}

/// One device as this one knows it.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Device {
    /// Its public key.
    pub id: String,
    /// What people call it.
    pub name: String,
    /// What it is.
    pub kind: DeviceKind,
    /// Whether it is the one that answers.
    pub this: bool,
    /// Whether it holds keys; a cloud peer does not.
    pub trusted: bool,
    /// What it does about the order.
    pub role: Role,
    /// Whether there is a connection now.
    pub connected: bool,
    /// When it was last heard over a connection, in milliseconds since 1970.
    #[serde(default)]
    pub last_heard_ms: Option<u64>,
    /// What another device said of it since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heard_of: Option<HeardOf>,
    /// How many events it has not acknowledged; nothing if it never said.
    #[serde(default)]
    pub behind: Option<u64>,
    /// How many attachments that are here it has not acknowledged.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_behind: u64,
    /// Whether it acknowledged everything this device holds.
    pub holds_all: bool,
    /// Whether it counts as away for long: nobody waits for what it has not seen.
    #[serde(default)]
    pub away: bool,
}

/// The word of another device that it reaches one. It proves nothing.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct HeardOf {
    /// The name of that other device.
    pub by: String,
    /// Whether it says so now.
    pub connected: bool,
    /// When it did last, in milliseconds since 1970.
    pub at_ms: u64,
}

/// The devices of the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// This device first, then by name.
    pub devices: Vec<Device>,
}

/// Asks for a linking code.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkRequest {}

/// How linking goes on, on the device that admits.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum LinkEvent {
    /// The code to type or to scan. Whoever has it may ask to be admitted.
    Code {
        /// For typing.
        words: Secret,
        /// For a QR code.
        qr_text: Secret,
        /// When it stops working, in milliseconds since 1970.
        expires_ms: u64,
        /// Where the newcomer finds this device, for `--at`.
        #[serde(default)]
        addresses: Vec<String>,
        /// Where a web page on this computer finds it; not given if no port could be opened.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        page: Option<String>,
    },
    /// A device knows the code and wants to join; it shows six digits now.
    Asking {
        /// What `device.link.confirm` must name.
        session: String,
        /// What the newcomer calls itself.
        name: String,
        /// What the newcomer says it is.
        kind: DeviceKind,
        /// Where it speaks from.
        address: String,
    },
    /// The newcomer is a device of the identity.
    Linked {
        /// The new device.
        device: Device,
    },
}

/// Linking is finished.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkAnswer {
    /// The new device.
    pub device: Device,
}

/// The digits the person reads on the newcomer.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkConfirmRequest {
    /// From the event `asking`; empty for whoever asks now.
    pub session: String,
    /// Six digits; spaces do not count.
    pub digits: String,
}

/// Joins the identity of another device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct JoinRequest {
    /// The words or the text of the QR code.
    pub code: Secret,
    /// What this device will be called; the computer's name if not given.
    #[serde(default)]
    pub name: Option<String>,
    /// What this device is; guessed if not given.
    #[serde(default)]
    pub kind: Option<DeviceKind>,
    /// Where to look for the other device besides the local network: `host:port`.
    #[serde(default)]
    pub at: Vec<String>,
    /// Whether the documents that are here stay out of the identity that it joins. They stay in one
    /// of their own in any case if that has other devices.
    #[serde(default)]
    pub apart: bool,
    /// The person was not asked about them, for there were none, or other devices had them. They
    /// stay apart even if that changes before this device has joined.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unasked: bool,
}

/// How joining goes on, on the newcomer.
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
    /// What the other devices hold arrives.
    Progress {
        /// How many changes are here.
        changes: u64,
        /// How many there will be.
        total: u64,
    },
}

/// Joining is finished.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct JoinAnswer {
    /// The identity.
    pub identity: Identity,
    /// This device in it.
    pub device: Device,
    /// How many documents came.
    pub documents: u64,
    /// Whether more is to come, when another device is there again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// How many attachments are still to come.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_missing: u64,
    /// How many documents that were here before came along.
    pub adopted: u64,
    /// The identity in which others stay, if any do: other devices use it, or have documents of the
    /// same names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apart: Option<String>,
    /// The identity that keeps earlier versions, conflicts and marks of those that came, where they
    /// were written anew.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_in: Option<String>,
    /// Why what was here before does not come along yet; it is tried again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<String>,
    /// Hosts that keep an encrypted copy of what was here before, and none of this identity.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<String>,
    /// The recovery kit whose words a person wrote down for what was here before: they bring back
    /// nothing that is written from now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated_kit: Option<String>,
    /// Changes of removed devices that wait for a decision: if this one was removed before, it
    /// brought along what it wrote since.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub quarantined: u64,
}

/// Gives a device another name, on every device of the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RenameRequest {
    /// Its name, its id, or the start of its id.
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

/// Counts a device as away for long, or as back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AwayRequest {
    /// Its name, its id, or the start of its id.
    pub device: String,
    /// Whether it is back.
    #[serde(default)]
    pub back: bool,
}

/// The device as it counts now.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct AwayAnswer {
    /// The device.
    pub device: Device,
}

/// Says that a device is to stay whose removal did not hold.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KeepRequest {
    /// Its name, its id, or the start of its id.
    pub device: String,
}

/// The device that stays.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KeepAnswer {
    /// The device.
    pub device: Device,
}

/// Removes a device that is lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LostRequest {
    /// Its name, its id, or the start of its id.
    pub device: String,
    /// Its name, typed by the person; not looked at with `dry_run`.
    #[serde(default)]
    pub confirm: Option<String>,
    /// The words or the code of the recovery kit, where this device may not do it alone.
    #[serde(default)]
    pub words: Option<Secret>,
    /// Only says what would happen.
    #[serde(default)]
    pub dry_run: bool,
}

/// What losing a device does.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LostAnswer {
    /// The device.
    pub device: Device,
    /// Whether it was done, or only planned.
    pub done: bool,
    /// What will happen, or happened, a sentence each.
    pub steps: Vec<String>,
    /// What to look at first, a sentence each: whom it let in, who had its name before, and
    /// what may be there alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cautions: Vec<String>,
    /// Why it takes the words of the recovery kit, if it does.
    #[serde(default)]
    pub needs_kit: Option<String>,
    /// How many documents it may still hold.
    pub may_hold_documents: u64,
    /// The short name of the keys in use before.
    #[serde(default)]
    pub key_before: Option<String>,
    /// The short name of the keys in use after, once done.
    #[serde(default)]
    pub key_after: Option<String>,
    /// Whether the removal has its place in the order yet.
    #[serde(default)]
    pub committed: bool,
}
