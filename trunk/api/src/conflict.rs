//! Values that lost against others whose writers did not know them: seeing them, and settling it.

use crate::data::Durability;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Asks for documents with values that lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListRequest {
    /// The app; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// Only of this collection, or this document.
    #[serde(default)]
    pub path: Option<String>,
    /// How many documents at most.
    #[serde(default)]
    pub limit: Option<u64>,
}

/// Documents with values that lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// By path.
    pub documents: Vec<Contested>,
    /// Whether there are more.
    #[serde(default)]
    pub more: bool,
}

/// A document with values that lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Contested {
    /// Its path.
    pub path: String,
    /// What it holds now; nothing if it is gone.
    #[serde(default)]
    pub fields: Option<Value>,
    /// What lost, oldest first.
    pub lost: Vec<Lost>,
}

/// A value that lost.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Lost {
    /// What `conflict.resolve` calls it.
    pub id: String,
    /// The field; nothing for the whole document.
    #[serde(default)]
    pub field: Option<String>,
    /// The value, which may be null; left out if a removal lost.
    #[serde(default, deserialize_with = "given", skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// The name of the device that wrote it.
    pub device: String,
    /// When, by its clock, in milliseconds since 1970.
    pub at_ms: u64,
    /// Whether a later writer wrote over it; otherwise it came late, and was written earlier.
    pub overwritten: bool,
}

/// Reads a value that is there, also null.
fn given<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(from).map(Some)
}

/// Settles the conflicts of a document.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ResolveRequest {
    /// The app; the pod's own if not given.
    #[serde(default)]
    pub app: Option<String>,
    /// The path of the document.
    pub path: String,
    /// The value that comes back; without it the document stays as it is, and all is settled.
    #[serde(default)]
    pub take: Option<String>,
    /// How far to wait; the disk of this device if not given.
    #[serde(default)]
    pub wait: Option<Durability>,
    /// How long to wait.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
}
