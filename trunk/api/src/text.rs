//! Texts that several people write at once: reading one with its version, and editing it.

use crate::data::{Durability, WriteAnswer};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Reads a text or a list.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ReadRequest {
    /// The app; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// The path of the document.
    pub path: String,
    /// The field with it.
    pub field: String,
    /// A version that is known already: what changed since is told, too.
    #[serde(default)]
    pub since: Option<String>,
}

/// A text.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema, PartialEq, Serialize)]
pub struct ReadAnswer {
    /// All of it.
    pub text: String,
    /// What is marked in it.
    #[serde(default)]
    pub marks: Vec<Mark>,
    /// Names this text, for edits that are made to it.
    pub version: String,
    /// What changed since the version that was asked about, each after the one before.
    #[serde(default)]
    pub changes: Vec<Splice>,
}

/// One place of a text that changes. Positions count Unicode code points.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Splice {
    /// Where.
    pub at: u64,
    /// How much goes.
    #[serde(default)]
    pub delete: u64,
    /// What comes in its place.
    #[serde(default)]
    pub insert: String,
}

/// A part of a text that somebody marked: as bold, as a link, with a remark.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema, PartialEq, Serialize)]
pub struct Mark {
    /// Where it begins, in code points.
    pub at: u64,
    /// How many it covers.
    pub length: u64,
    /// What it says, such as `bold` or `link`.
    pub name: String,
    /// And what of it: `true`, an address, a number. Null takes marks of that name away.
    pub value: Value,
}

/// Edits a text; what others write meanwhile stays. One of `changes`, `marks` and `text` is given.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema, PartialEq, Serialize)]
pub struct EditRequest {
    /// The app; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// The path of the document, which must exist.
    pub path: String,
    /// The field with the text.
    pub field: String,
    /// The version that is edited; the newest if not given.
    #[serde(default)]
    pub version: Option<String>,
    /// What changes, each after the one before.
    #[serde(default)]
    pub changes: Vec<Splice>,
    /// What is marked, or no more; 1,000 at most.
    #[serde(default)]
    pub marks: Vec<Mark>,
    /// Marks grow where somebody types at their end, as bold should and a link should not. This
    /// keeps them as they are.
    #[serde(default)]
    pub marks_stay: bool,
    /// What the text shall be: where it differs from that version is the edit.
    #[serde(default)]
    pub text: Option<String>,
    /// How far to wait; the disk of this device if not given.
    #[serde(default)]
    pub wait: Option<Durability>,
    /// How long to wait.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
}

/// What became of an edit.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct EditAnswer {
    /// Names the version that was edited with this edit in it, and nothing else.
    pub version: String,
    /// The write; nothing if nothing changed.
    #[serde(default)]
    pub written: Option<WriteAnswer>,
}
