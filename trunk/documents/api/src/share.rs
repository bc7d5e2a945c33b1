//! Shares: copies in a space that follow a private folder, directory, file or note.

use crate::link::LinkSource;
use crate::outgoing::{Include, WithheldFile};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Shares a private folder, directory or file. Repeating it for the same source approves the
/// source as it is now, with these choices, and so answers a question.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ShareCreateRequest {
    /// The space's name or id.
    pub space: String,
    /// A `path`, or `files` with one file.
    pub source: LinkSource,
    /// What to include that is withheld by default.
    #[serde(default)]
    pub include: Vec<Include>,
    /// The digest from `files.outgoing`. The request fails if the list has changed since.
    #[serde(default)]
    pub digest: Option<String>,
}

/// A running share. The pod copies its files in the background.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ShareCreated {
    /// The share's id.
    pub id: String,
    /// The id of its folder in the space.
    pub target: String,
    /// The name of that folder.
    pub name: String,
}

/// Stops a share, or withdraws the copies of one that has stopped.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ShareStopRequest {
    /// Its id, or a unique prefix.
    pub id: String,
    /// Also delete its copies of files from the space, and wait until the space confirms that.
    #[serde(default)]
    pub withdraw: bool,
}

/// What a share copies.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum ShareSource {
    /// A folder, directory or file.
    Files {
        /// The private folder's id.
        folder: String,
        /// The last known path. Empty for the whole folder.
        path: String,
        /// The id of the folder in the space.
        target: String,
    },
    /// A vault's note.
    Note {
        /// The private document path.
        note: String,
        /// The document path in the space.
        copy: String,
    },
}

/// Whether a share's copy is up to date.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ShareState {
    /// No pod has started it, or this pod cannot check the copy now.
    #[default]
    Waiting,
    /// The copy lacks changes, or the space has not confirmed them.
    Copying,
    /// The space has confirmed a copy that equals the original on this pod.
    Active,
    /// It cannot continue; see `problem`.
    Stalled,
    /// It has stopped, and the space has not confirmed that its copies are deleted.
    Withdrawing,
    /// It has stopped.
    Ended,
}

/// A share.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "SpaceShare")]
pub struct Share {
    /// Its id.
    pub id: String,
    /// The name of its source.
    pub title: String,
    /// The space's id.
    pub space: String,
    /// What it copies.
    pub source: ShareSource,
    /// What it includes that is withheld by default.
    pub include: Vec<Include>,
    /// Whether the copy is up to date.
    pub state: ShareState,
    /// Why it is not, or why a pod has ended the share.
    #[serde(default)]
    pub problem: Option<String>,
    /// Why it copies nothing new until the owner shares the path again.
    #[serde(default)]
    pub question: Option<String>,
    /// Whether it has stopped.
    pub stopped: bool,
    /// Why a pod has ended it.
    #[serde(default)]
    pub reason: Option<String>,
    /// The first 100 approved files that it does not copy, such as those that cannot be cleaned.
    pub left_out: Vec<WithheldFile>,
    /// The number of its copies in the space. Null if this pod cannot read the space.
    #[serde(default)]
    pub copies: Option<u64>,
    /// The number of copies that members have edited, renamed or restored. They are the members'.
    pub edited: u64,
    /// The names of the other members, who can read the copies.
    pub readers: Vec<String>,
    /// For a share that has stopped: what stays visible and to whom, as a sentence for people.
    #[serde(default)]
    pub remains: Option<String>,
}

/// The identity's shares.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SharesAnswer {
    /// The running ones, those that a pod has ended, and those whose files stay in a space.
    pub shares: Vec<Share>,
}
