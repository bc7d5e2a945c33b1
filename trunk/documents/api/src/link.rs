//! Encrypted links, which people without an account open in a browser.

use crate::Secret;
use crate::import::Item;
use crate::outgoing::{Include, OutgoingAnswer};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a link shows. `folder` is a folder's name or id.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum LinkSource {
    /// A file, a directory, or a vault's note.
    Path {
        /// The folder.
        folder: String,
        /// The path. Empty for the whole folder.
        #[serde(default)]
        path: String,
    },
    /// Selected files.
    Files {
        /// At most 2,000.
        files: Vec<LinkedFile>,
    },
    /// A note with its attachments.
    Note {
        /// Its document path, such as `notes/ID`.
        note: String,
    },
    /// Several notes with their attachments.
    Notes {
        /// At most 2,000.
        notes: Vec<LinkedNote>,
        /// What visitors see them as.
        title: String,
    },
    /// An album with its captions.
    Album {
        /// Its id or title.
        album: String,
    },
}

/// A file of a selection.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkedFile {
    /// The folder.
    pub folder: String,
    /// The `file` id of its versions.
    pub file: String,
}

/// A note of a selection.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkedNote {
    /// Its document path.
    pub note: String,
    /// The id of its space, unless it is private.
    #[serde(default)]
    pub space: Option<String>,
}

/// Creates a link, or resumes an incomplete one to the same source.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkCreateRequest {
    /// What it shows.
    pub source: LinkSource,
    /// Seconds until it expires. Default 30 days, maximum ten years.
    #[serde(default)]
    pub expires_in_s: Option<u64>,
    /// A password that visitors must also enter.
    #[serde(default)]
    pub password: Option<Secret>,
    /// Share photos and videos unchanged, with their locations.
    #[serde(default)]
    pub originals: bool,
    /// Keep the present contents, even if they are deleted later.
    #[serde(default)]
    pub snapshot: bool,
    /// Publish later edits of files and notes. Directories and albums always follow.
    #[serde(default)]
    pub follow: bool,
    /// What to include that is withheld by default.
    #[serde(default)]
    pub include: Vec<Include>,
    /// The digest of the list that the owner saw. Another list is refused.
    #[serde(default)]
    pub digest: Option<String>,
    /// The most bytes that the host serves. Default: 20 times its size, and at least 10 GiB.
    #[serde(default)]
    pub traffic_bytes_max: Option<u64>,
    /// The cloud peer's name or id. Required if there are several.
    #[serde(default)]
    pub peer: Option<String>,
    /// Only report the files.
    #[serde(default)]
    pub dry_run: bool,
}

/// Progress of creating or updating a link.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[schemars(rename = "LinkCreateEvent")]
pub enum LinkEvent {
    /// Blocks are being encrypted and uploaded.
    Uploading {
        /// The files that are finished.
        files: u64,
        /// All files.
        total: u64,
        /// The bytes that were sent.
        bytes: u64,
    },
}

/// A new link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkCreated {
    /// The link. Null in a dry run.
    #[serde(default)]
    pub link: Option<Link>,
    /// The number of its files.
    pub files: u64,
    /// Their total size.
    pub bytes: u64,
    /// The first 100 of their paths, as visitors see them.
    pub paths: Vec<String>,
    /// Selected files that the link lacks. A dry run does not find all of them.
    pub omitted: Vec<Item>,
    /// The number of hidden files and symbolic links, which are never shared.
    pub hidden: u64,
    /// The approved list, with what is withheld and the digest.
    #[serde(default)]
    pub list: OutgoingAnswer,
    /// Whether later changes are published without approval.
    #[serde(default)]
    pub follow: bool,
}

/// Approves a link's source as it is now.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkUpdateRequest {
    /// Its id, or a unique prefix.
    pub id: String,
    /// A new source, in the request's `space` if it names one.
    #[serde(default)]
    pub source: Option<LinkSource>,
    /// What to include besides the link's earlier choices.
    #[serde(default)]
    pub include: Vec<Include>,
    /// The digest from a dry run. Another list is refused.
    #[serde(default)]
    pub digest: Option<String>,
    /// Required if a link with a password gets a new address, because passwords are not stored.
    #[serde(default)]
    pub password: Option<Secret>,
    /// Only report the difference.
    #[serde(default)]
    pub dry_run: bool,
}

/// The difference between what a link served and its source.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkUpdated {
    /// The link. It is unchanged in a dry run.
    pub link: Link,
    /// The new paths, as visitors see them.
    pub added: Vec<String>,
    /// The paths with other contents or captions.
    pub changed: Vec<String>,
    /// The paths that it no longer shows.
    pub removed: Vec<String>,
    /// The digest of the new list.
    pub digest: String,
    /// The new list, with what is withheld.
    pub list: OutgoingAnswer,
    /// Why the source may not be the one that was approved before.
    #[serde(default)]
    pub question: Option<String>,
    /// Whether the link gets a new id and address, because a removed device knows its keys. The old
    /// address is revoked.
    pub new_address: bool,
    /// Listed files that the link lacks. A dry run does not find all of them.
    pub omitted: Vec<Item>,
}

/// Whether a link works.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LinkState {
    /// The host serves it.
    Active,
    /// Its first upload has not finished.
    Incomplete,
    /// It has expired.
    Expired,
    /// It has reached its traffic cap.
    Exhausted,
    /// The host's operator has disabled it.
    Disabled,
    /// It is revoked, but the host has not confirmed that, and may still serve it.
    Revoking,
    /// The host has stopped serving it.
    Revoked,
    /// Its host no longer has it. The owner's pod uploads it again.
    Lost,
    /// Its host did not respond, or was removed.
    #[default]
    Unknown,
}

/// A link. The operator sees no title, address or options.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[schemars(rename = "PublicLink")]
pub struct Link {
    /// The id, which is part of its address.
    pub id: String,
    /// Whether it works.
    pub state: LinkState,
    /// More about its state, or why it lacks recent changes.
    #[serde(default)]
    pub reason: Option<String>,
    /// The name of its source. Empty if this device has no record of the link.
    pub title: String,
    /// The address, with the key.
    #[serde(default)]
    pub url: Option<Secret>,
    /// Whether it has a password.
    pub has_password: bool,
    /// Whether photos and videos keep their locations.
    pub originals: bool,
    /// Whether it ignores later changes, including deletions.
    pub snapshot: bool,
    /// Whether later changes are published without approval.
    #[serde(default)]
    pub follow: bool,
    /// What it shows, by ids.
    #[serde(default)]
    pub source: Option<LinkSource>,
    /// The id of the space that holds the source.
    #[serde(default)]
    pub space: Option<String>,
    /// What it includes that is withheld by default.
    #[serde(default)]
    pub include: Vec<Include>,
    /// Whether changes of its source wait for `link.update`.
    #[serde(default)]
    pub has_changes: bool,
    /// Why it has stopped following. `link.update` resumes it.
    #[serde(default)]
    pub question: Option<String>,
    /// Whether a removed device knows its keys, so that `link.update` gives it a new address.
    #[serde(default)]
    pub needs_new_address: bool,
    /// The number of its blocks that the host has found damaged. The owner's pod repairs them.
    #[serde(default)]
    pub damaged: u64,
    /// Creation time, in Unix milliseconds.
    pub created_ms: u64,
    /// Expiry time, in Unix milliseconds.
    pub expires_ms: u64,
    /// What it counts against the quota.
    pub stored_bytes: u64,
    /// What visitors have downloaded.
    pub served_bytes: u64,
    /// The cap on `served_bytes`.
    pub traffic_bytes_max: u64,
    /// For the operator: the tenant's id.
    #[serde(default)]
    pub tenant: Option<String>,
}

/// A list of links.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinksAnswer {
    /// Newest first.
    pub links: Vec<Link>,
    /// The cloud peers that could not be asked.
    pub unreachable: Vec<String>,
}

/// Names a link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkIdRequest {
    /// Its id. For `link.revoke`, a unique prefix is enough.
    pub id: String,
}

/// Disables a link.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct LinkDisableRequest {
    /// Its id.
    pub id: String,
    /// A reason, which the tenant sees.
    #[serde(default)]
    pub reason: Option<String>,
}
