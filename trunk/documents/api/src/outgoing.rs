//! What leaves through a link, a share or a copy into a space.

use crate::files::{Entry, FolderInfo};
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

/// Copies files of a list to another place, without what the list's choices remove. Copying a file
/// again adds nothing. The request's `space` is that of the source.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CopyRequest {
    /// What the owner has chosen.
    pub source: LinkSource,
    /// What to include that is withheld by default.
    #[serde(default)]
    pub include: Vec<Include>,
    /// The digest from `files.outgoing`. The request fails if the list has changed since.
    #[serde(default)]
    pub digest: Option<String>,
    /// The name or id of the space that gets the copies. Without it, they are private.
    #[serde(default)]
    pub to_space: Option<String>,
    /// The folder there that gets them. Without it, they are stored as attachments.
    #[serde(default)]
    pub to_folder: Option<String>,
    /// Create a folder that merges with no other. It is named `to_folder`, with a number if that
    /// name is taken. Pass its id in further requests.
    #[serde(default)]
    pub new_folder: bool,
    /// The files to copy.
    pub items: Vec<CopyItem>,
}

/// A file of a list, named by `path` or by `sha256`.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CopyItem {
    /// Its path in the list.
    #[serde(default)]
    pub path: Option<String>,
    /// The hash of its version in a folder.
    #[serde(default)]
    pub sha256: Option<String>,
    /// Its path in `to_folder`, which defaults to that in the list. It gets a number if another
    /// file has that path.
    #[serde(default)]
    pub to: Option<String>,
    /// Return a note's cleaned Markdown in `text`, and store nothing.
    #[serde(default)]
    pub as_text: bool,
}

/// The result of a copy.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct CopyAnswer {
    /// One for each item, in order.
    pub copies: Vec<Copied>,
    /// The folder that `new_folder` has created.
    #[serde(default)]
    pub folder: Option<FolderInfo>,
}

/// A copy, or why there is none.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Copied {
    /// Its version, if it is a file.
    #[serde(default)]
    pub entry: Option<Entry>,
    /// The value to write into a document, if it is an attachment.
    #[serde(default)]
    pub reference: Option<serde_json::Value>,
    /// Its size.
    pub bytes: u64,
    /// Its SHA-256, which differs from the original's if anything was removed.
    pub sha256: String,
    /// Whether anything was removed.
    #[serde(default)]
    pub is_cleaned: bool,
    /// The Markdown, if the item has `as_text`.
    #[serde(default)]
    pub text: Option<String>,
    /// Why it stays behind, as a phrase for people: the list lacks it, or it cannot be cleaned.
    #[serde(default)]
    pub refused: Option<String>,
}

/// Deletes copies from a space's folder, so that its trash does not hold them.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct WithdrawRequest {
    /// The folder.
    pub folder: String,
    /// A version of each file. The files' earlier versions and thumbnails are deleted too.
    pub versions: Vec<String>,
}

/// The result of a withdrawal.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct WithdrawAnswer {
    /// The paths that only moved to the trash, because another member wrote one of their versions
    /// and the caller does not own the space.
    pub trashed: Vec<String>,
}
