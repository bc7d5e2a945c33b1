//! Checkpoints: sealed states as trees of encrypted blocks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One checkpoint.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Snapshot {
    /// The Cid of its manifest.
    pub id: String,
    /// The generation of the order it was cut at.
    pub generation: u64,
    /// The index in the order it was cut at.
    pub index: u64,
    /// When it was cut, in milliseconds since 1970.
    pub created_ms: u64,
    /// How many records it holds: documents, traces of deleted ones, and notes of the pod.
    pub documents: u64,
    /// How many bytes its blocks take.
    pub bytes: u64,
    /// How many of those bytes the checkpoint before it did not have.
    #[serde(default)]
    pub new_bytes: u64,
    /// Whether a majority of the trusted devices signed it.
    pub sealed: bool,
    /// Who acknowledged holding all of it.
    pub pinned_by: Vec<String>,
}

/// The checkpoint that was cut.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CreateAnswer {
    /// The checkpoint.
    pub snapshot: Snapshot,
    /// Who was asked to hold it and did not answer yet.
    #[serde(default)]
    pub waiting_for: Vec<String>,
    /// Devices that have not said yet that they come to the same documents.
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
    /// Its id or the start of it; the newest if not given.
    #[serde(default)]
    pub id: Option<String>,
}

/// What the check found.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct VerifyAnswer {
    /// The checkpoint.
    pub snapshot: Snapshot,
    /// Whether its blocks are all here, and hold the documents that it was cut of.
    pub root_matches: bool,
    /// How many blocks were read and hashed again.
    pub blocks: u64,
    /// Blocks of it that should be here and are not, or are damaged.
    pub missing: Vec<String>,
    /// How many of its blocks are not to be here: another device cut it, or it was dropped with
    /// the history. Then only holders are asked.
    #[serde(default, skip_serializing_if = "crate::log::is_zero")]
    pub elsewhere: u64,
    /// What each holder that is connected answered when asked for random blocks.
    #[serde(default)]
    pub holders: Vec<Audit>,
}

/// What a holder answered.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Audit {
    /// Its name.
    pub holder: String,
    /// How many blocks it was asked for.
    pub asked: u64,
    /// How many it had.
    pub had: u64,
}

/// Writes a checkpoint, and what documents refer to, into a file: with the words of the recovery
/// kit all that it takes to begin again.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportRequest {
    /// The path of the file, absolute.
    pub to: String,
    /// Which one; if not given the newest, or a new one if something changed since.
    #[serde(default)]
    pub id: Option<String>,
}

/// The file is there.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ExportAnswer {
    /// The path of the file.
    pub path: String,
    /// The root that the CAR file names.
    pub root: String,
    /// How many blocks it holds.
    pub blocks: u64,
    /// How large it is.
    pub bytes: u64,
    /// How many attachments are damaged or missing here, and not in it.
    #[serde(default)]
    pub left_out: u64,
    /// How many changes are set aside and wait for a decision: they are not in it.
    #[serde(default, skip_serializing_if = "crate::data::is_none")]
    pub set_aside: u64,
    /// The words that open it are on this device, and nobody has written them down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kit_unwritten: bool,
}

/// Drops the history below a checkpoint from this device.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PruneRequest {
    /// That history need not be kept anywhere: earlier versions of documents are gone for good.
    #[serde(default)]
    pub forget: bool,
}

/// What came of it.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct PruneAnswer {
    /// How many bytes came back.
    pub freed_bytes: u64,
    /// How many the segments take now.
    pub bytes: u64,
    /// Why the history is still needed, if it is; nothing was dropped then.
    #[serde(default)]
    pub needed: Option<String>,
    /// Devices that must be heard from first.
    #[serde(default)]
    pub waiting_for: Vec<String>,
}
