//! Bindings: private paths whose documents live in a space.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The default of the top-level `allow_stale` field, if `method` takes it. It lets the owner read
/// the private copy of bound documents, with a warning, while their space is unavailable.
#[must_use]
pub fn allows_stale(method: &str) -> Option<bool> {
    crate::policy::of(method).allows_stale()
}

/// Shares a document or collection, and everything below it, with a space. If the space already has
/// documents there, the member's own stay private unless the request has their `digest`.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct BindRequest {
    /// The space's name or id.
    pub space: String,
    /// The app name. Defaults to the pod's own app.
    #[serde(default)]
    pub app: Option<String>,
    /// The path of a document or collection.
    pub path: String,
    /// Only lists the member's documents that would be shared.
    #[serde(default)]
    pub dry_run: bool,
    /// Approves the list that an earlier answer had. The request fails if it has changed since.
    #[serde(default)]
    pub digest: Option<String>,
    /// Shares none of the member's present documents. They return after unbinding.
    #[serde(default)]
    pub keep_private: bool,
}

/// Makes a bound path private again.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UnbindRequest {
    /// The space's name or id.
    pub space: String,
    /// The app name. Defaults to the pod's own app.
    #[serde(default)]
    pub app: Option<String>,
    /// The bound path.
    pub path: String,
    /// Returns to the private copy without merging the space's changes.
    #[serde(default)]
    pub no_merge: bool,
}

/// The result of merging one side of a binding into the other.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct TransferAnswer {
    /// Number of documents that were created, changed or deleted.
    pub changed: u64,
    /// Documents with incompatible changes on the two sides. Both versions are kept.
    pub collisions: Vec<String>,
    /// The member's documents at the path that were not shared. A dry run shares none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<String>,
    /// Names that list, for a request that approves it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
}

/// One binding.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Binding {
    /// The space's id.
    pub space: String,
    /// The app name.
    pub app: String,
    /// The bound document or collection.
    pub path: String,
    /// Whether `space.unbind` was interrupted and must be repeated.
    #[serde(default)]
    pub unbinding: bool,
}

/// The bindings of the identity.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct BindingsAnswer {
    /// Sorted by app and path.
    pub bindings: Vec<Binding>,
}
