//! Write rules: who may create, update and delete an app's documents in a space.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Reads an app's write rules.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct GetRulesRequest {
    /// The name or id of the space.
    pub space: String,
    /// The app. Defaults to the caller's.
    #[serde(default)]
    pub app: Option<String>,
}

/// Replaces an app's write rules.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SetRulesRequest {
    /// The name or id of the space.
    pub space: String,
    /// The app. Defaults to the caller's.
    #[serde(default)]
    pub app: Option<String>,
    /// The rules by collection pattern, as in `docs/format/write-rules.md`. `{}` removes them.
    pub rules: Value,
    /// Has no effect.
    #[serde(default)]
    pub force: bool,
}

/// An app's committed write rules.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RulesAnswer {
    /// The rules by collection pattern.
    pub rules: Value,
}
