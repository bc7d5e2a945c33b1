//! Attachments: files that documents refer to.

use crate::import::Item;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Writes attachments into a folder on the pod's computer, where they were when they were imported,
/// else under their own names. A file that a document shows twice is written once.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SaveRequest {
    /// The app whose documents refer to them; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// A document, or a collection; all documents if not given.
    #[serde(default)]
    pub path: Option<String>,
    /// The absolute path of the folder, which is made if it is missing. What is in it stays.
    pub to: String,
}

/// How saving goes on.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum SaveEvent {
    /// A file is written.
    Saved {
        /// The document that refers to it.
        document: String,
        /// Where it is in the folder, with `/` between the parts.
        file: String,
        /// How many bytes it has.
        bytes: u64,
        /// Where the document refers to it: `attachments.0.content`.
        #[serde(default)]
        field: String,
        /// Where it was when it was imported, if the document knows. Another file may have been
        /// there already.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        path: Option<String>,
        /// What it holds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        contents: Option<Contents>,
    },
}

/// The contents of an attachment. They are the end of its file: a note has its front matter before.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Contents {
    /// The CID by which documents refer to them.
    pub link: String,
    /// Their SHA-256, in small hex.
    pub sha256: String,
}

/// What was written.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SaveAnswer {
    /// How many files.
    pub files: u64,
    /// How many bytes they have.
    pub bytes: u64,
    /// The documents whose files are not here and came from nobody, and why.
    pub missing: Vec<Item>,
}

/// Stores the end of a file on the pod's computer as an attachment, if it has this hash.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct StoreRequest {
    /// The absolute path of the file.
    pub from: String,
    /// How many bytes at its end are the contents.
    pub bytes: u64,
    /// Their SHA-256, in small hex.
    pub sha256: String,
    /// What they are, such as `image/png`.
    pub media_type: String,
    /// What the file was called where it came from.
    #[serde(default)]
    pub name: Option<String>,
}

/// An attachment that is stored.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct StoreAnswer {
    /// The value by which a document refers to it.
    pub reference: serde_json::Value,
}

/// Looks among files on the pod's computer for attachments that documents refer to and the pod
/// lacks. Other files are not kept, and no document changes.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct MendRequest {
    /// The files. One that cannot be read is passed over.
    pub files: Vec<FileEnd>,
}

/// The end of a file.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FileEnd {
    /// The absolute path of the file.
    pub from: String,
    /// How many bytes at its end are meant.
    pub bytes: u64,
}

/// What came of looking for attachments that were missing.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct MendAnswer {
    /// How many are back.
    pub mended: u64,
    /// How many the pod still lacks.
    pub missing: u64,
}
