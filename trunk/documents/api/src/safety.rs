//! Whether the user's data is safe: the one verdict that every interface shows.
//!
//! `pod` and `browser` turn what each kind of device knows into evidence, and `verdict` judges it.

mod browser;
mod files;
mod pod;
mod verdict;

pub use browser::{BrowserStatus, Link, of_browser};
pub use pod::of_pod;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most paths that a [`Risk`] lists.
pub const PATHS_MAX: usize = 100;

/// Whether the user's data is safe.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Safety {
    /// The verdict.
    pub level: SafetyLevel,
    /// The most important reason, such as `confirmed`, `pending`, `only-here`, `kit`, `unsaved`,
    /// `one-copy`, `lost` or `attention`. Later releases may add values.
    pub cause: String,
    /// The reason, as text for the user.
    pub sentence: String,
    /// A suggested command, if neither the state nor a warning or risk has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// The files that are not safe, lost ones first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<Risk>,
}

/// How safe the data is.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SafetyLevel {
    /// Everything is confirmed and survives the loss of any one device.
    Safe,
    /// Nothing is lost, but something is pending or has only one copy.
    #[default]
    Waiting,
    /// Something is lost, or user action is required.
    Alarm,
}

/// Files of one holding that are not safe for the same reason.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Risk {
    /// Why they are not safe.
    pub kind: RiskKind,
    /// The name of the holding.
    pub holding: String,
    /// Number of files.
    pub count: u64,
    /// The first 100 paths in sorted order, relative to the folder.
    pub paths: Vec<String>,
    /// The suggested action: a command or a sentence.
    pub hint: String,
}

impl Risk {
    /// Counts `paths`, and keeps the first [`PATHS_MAX`] in sorted order. `None` without paths.
    #[must_use]
    pub fn of(
        kind: RiskKind,
        holding: &str,
        paths: impl IntoIterator<Item = String>,
        hint: impl Into<String>,
    ) -> Option<Self> {
        let mut paths: Vec<String> = paths.into_iter().collect();
        paths.sort_unstable();
        paths.dedup();
        let count = paths.len() as u64;
        paths.truncate(PATHS_MAX);
        let (holding, hint) = (holding.to_owned(), hint.into());
        (count > 0).then_some(Self { kind, holding, count, paths, hint })
    }
}

/// Why files are not safe.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RiskKind {
    /// They are in a synced directory, but the pod has not stored their current contents.
    #[default]
    Unsaved,
    /// Only one device, host or backup stores them.
    OneCopy,
    /// Every known copy is missing or corrupt.
    Lost,
    /// No device that has answered stores them. An absent one may.
    Unavailable,
    /// No pod has room for them, so they exist only in synced directories. Overwriting or deleting
    /// them cannot be undone.
    DirectoryOnly,
}
