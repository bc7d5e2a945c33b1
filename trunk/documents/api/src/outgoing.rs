//! What leaves through a link, a share or a copy into a space.

use crate::link::LinkSource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What leaves only if the owner chooses it.
#[derive(
    Clone, Copy, Debug, Deserialize, Eq, JsonSchema, Ord, PartialEq, PartialOrd, Serialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Include {
    /// Files that only their owner may access, as with mode 0600.
    Private,
    /// Files that the folder's `.rhizomeignore` matches.
    Ignored,
    /// Files below a directory `Locked` or `Deleted`, archived photos, and trashed notes.
    Archived,
    /// The comments in Markdown, and the files that only they embed.
    Comments,
    /// The front matter of Markdown.
    Properties,
    /// The locations and other metadata of photos and videos.
    Locations,
}

/// Asks what would leave.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct OutgoingRequest {
    /// What the owner has chosen.
    pub source: LinkSource,
    /// What to include that is withheld by default.
    #[serde(default)]
    pub include: Vec<Include>,
}

/// The list that the owner approves.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct OutgoingAnswer {
    /// The name of the source.
    pub title: String,
    /// The first 2,000 files that would leave.
    pub files: Vec<OutgoingFile>,
    /// The number of all of them.
    pub count: u64,
    /// Their total size, before comments and front matter are removed.
    pub bytes: u64,
    /// The first 2,000 files that stay behind.
    pub withheld: Vec<WithheldFile>,
    /// The number of all of them.
    pub withheld_count: u64,
    /// What applies: the request's choices, and those implied by choosing the source by name.
    pub include: Vec<Include>,
    /// What is removed from the text of the listed notes: `comments`, `properties` or both.
    pub removed: Vec<Include>,
    /// Changes with the list. Pass it on, so that only this list is approved.
    pub digest: String,
}

/// A file that would leave.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct OutgoingFile {
    /// Its path, as recipients see it.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// The id of its folder, unless it is a note or stored in one.
    #[serde(default)]
    pub folder: Option<String>,
    /// Its version in that folder.
    #[serde(default)]
    pub version: Option<String>,
    /// Its path in that folder.
    #[serde(default)]
    pub source_path: Option<String>,
    /// What a note's text calls it.
    #[serde(default)]
    pub target: Option<String>,
}

/// A file that stays behind.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct WithheldFile {
    /// Its path.
    pub path: String,
    /// Why, as a phrase for people.
    pub reason: String,
    /// The choice that would include it, if there is one.
    #[serde(default)]
    pub include: Option<Include>,
}
