//! The recovery kit: showing, confirming, rehearsing and using it.

use crate::device::{Device, DeviceKind};
use crate::identity::Identity;
use crate::secret::Secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What an identity is called that was restored without a checkpoint: its name stands nowhere else.
pub const UNNAMED: &str = "recovered";

/// The kit. Anyone who reads it can read everything.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct KitAnswer {
    /// The name of the identity, for the sheet.
    pub identity: String,
    /// 24 words with one space between.
    pub words: Secret,
    /// The same in 52 characters.
    pub code: Secret,
    /// The short name of the kit, such as `K-7F3A`.
    pub key_id: String,
    /// Which words to ask for, counted from one.
    pub check_positions: Vec<u64>,
    /// Where the cloud peers are, for the sheet.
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
    /// Which one, counted from one.
    pub position: u64,
    /// The word.
    pub word: Secret,
}

/// The kit is confirmed and its seed wiped.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ConfirmAnswer {
    /// The short name of the kit.
    pub key_id: String,
    /// When, in milliseconds since 1970.
    pub confirmed_ms: u64,
}

/// Rehearses a recovery.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestRequest {
    /// The words; needed once the kit was confirmed.
    #[serde(default)]
    pub words: Option<Secret>,
}

/// How the rehearsal goes on.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum TestEvent {
    /// Documents arrive in the temporary folder.
    Progress(RestoreProgress),
}

/// What the rehearsal showed.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestAnswer {
    /// Whether everything that the newest checkpoint holds came back, byte for byte.
    pub complete: bool,
    /// How many documents came back.
    pub documents: u64,
    /// How many there are here now, also those that came after the checkpoint.
    pub documents_here: u64,
    /// Who gave them.
    pub from: String,
    /// How long it took.
    pub took_ms: u64,
    /// How many places of the order came after the checkpoint; one may stand for many changes. A
    /// restore gets them from the peer, as far as they have reached it.
    #[serde(default)]
    pub newer_here: u64,
    /// How many changes that are here the peer has not acknowledged: a restore from it would lack
    /// them.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub lacking: u64,
    /// The attachments, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attachments: Option<TestedAttachments>,
    /// The other peers, where there are several. All above is about the one that did worst.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<TestedPeer>,
}

/// What a rehearsal showed of a further peer.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestedPeer {
    /// Where it was asked.
    pub from: String,
    /// Whether a restore from it would bring everything back.
    pub whole: bool,
    /// Why nothing was read from it, if nothing was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<String>,
}

/// What a rehearsal showed of attachments. It reads 256 MiB of them, each time others.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TestedAttachments {
    /// How many the peer keeps.
    pub kept: u64,
    /// How many were asked for.
    pub asked: u64,
    /// How many of those lack a part there.
    pub damaged: u64,
    /// How many that documents refer to the peer does not keep.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub lacking: u64,
}

/// Brings everything back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreRequest {
    /// The 24 words or the code.
    pub words: Secret,
    /// Who has the ciphertext: `rhizome-peer://host:port#key` or `host:port`.
    #[serde(default)]
    pub peer: Option<String>,
    /// Or the path of a file that `snapshot.export` wrote, absolute.
    #[serde(default)]
    pub file: Option<String>,
    /// Whether to read the file alone, and not to call the cloud peers that it names, now or
    /// later.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
    /// Whether to bring back what there is from a file that was cut off so early that attachments
    /// may be missing, or from a cloud peer that was removed or full and lacks what came since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// What this device will be called; the computer's name if not given.
    #[serde(default)]
    pub name: Option<String>,
    /// What this device is; guessed if not given.
    #[serde(default)]
    pub kind: Option<DeviceKind>,
    /// Names or ids of the devices that are gone.
    #[serde(default)]
    pub retire: Vec<String>,
    /// Only looks what is there.
    #[serde(default)]
    pub dry_run: bool,
    /// Whether a dry run reads all documents and attachments of the file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub check: bool,
}

/// How the recovery goes on.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum RestoreEvent {
    /// The peer has the identity.
    Found {
        /// Its name.
        name: String,
        /// Its devices.
        devices: Vec<Device>,
        /// When it was last changed, in milliseconds since 1970.
        #[serde(default)]
        last_change_ms: Option<u64>,
    },
    /// Documents arrive, newest first.
    Progress(RestoreProgress),
    /// The peer is waited for.
    Waiting {
        /// Its address.
        device: String,
        /// How many changes it has that are not here; 0 while it has not said so.
        changes: u64,
    },
    /// The documents are back, and their attachments arrive from the peer.
    Attachments {
        /// How many are here.
        here: u64,
        /// How many the documents refer to.
        total: u64,
    },
}

/// How far it is.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreProgress {
    /// How many documents are here.
    pub documents: u64,
    /// How many there will be, once that is known.
    #[serde(default)]
    pub documents_total: Option<u64>,
    /// How many bytes came.
    pub bytes: u64,
    /// How many bytes there will be, once that is known.
    #[serde(default)]
    pub bytes_total: Option<u64>,
    /// The newest change that is here, in milliseconds since 1970.
    #[serde(default)]
    pub newest_ms: Option<u64>,
}

/// Everything is back.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RestoreAnswer {
    /// The identity.
    pub identity: Identity,
    /// This device in it; nothing after a dry run.
    #[serde(default)]
    pub device: Option<Device>,
    /// How many documents came back.
    pub documents: u64,
    /// How many attachments did not come: the copy has no good one, or went out of reach.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub attachments_missing: u64,
    /// Whether the file is cut off or damaged. Its documents are whole: they lie there twice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub file_damaged: bool,
    /// How many bytes of a checkpoint came; changes behind it and attachments are not counted.
    pub bytes: u64,
    /// The devices that were removed.
    pub retired: Vec<String>,
    /// How many changes came and are set aside: a removed device wrote them.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub set_aside: u64,
    /// Addresses of the cloud peers that the file names, where it was read alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts_not_asked: Vec<String>,
    /// The id of another identity that was in use here until now. It keeps its documents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_use_before: Option<String>,
    /// Devices that order and cannot be reached: without them nothing is confirmed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting_for: Vec<String>,
    /// The newest change that is here, in milliseconds since 1970.
    #[serde(default)]
    pub newest_ms: Option<u64>,
    /// How long it took.
    pub took_ms: u64,
}
