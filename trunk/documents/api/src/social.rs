//! The identity's Fediverse account.

use crate::Secret;
use crate::import::Item;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The app whose documents are the account. Writing them publishes, so only the owner may.
pub const APP: &str = "org.rhizome.social";

/// The statement that the user accepts before the account is created.
pub const TRUST: &str = "Your host can read everything in this account, including direct messages, \
    and can post as you. Other servers may keep what you delete. Your other documents stay \
    encrypted.";

/// Makes the identity's handle a public account.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialEnableRequest {
    /// Whether the user accepts that the host can read the account and post from it.
    pub accept: bool,
    /// The display name.
    #[serde(default)]
    pub name: Option<String>,
    /// Whether new followers need approval.
    #[serde(default)]
    pub locked: bool,
}

/// The state of the account.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialAccount {
    /// The address, as `NAME@DOMAIN`.
    pub handle: String,
    /// The profile page.
    pub url: String,
    /// Whether the account is published.
    pub enabled: bool,
    /// Number of posts in the pod.
    pub posts: u64,
    /// Number of followers that the pod knows.
    pub followers: u64,
    /// Number of followed accounts.
    pub follows: u64,
    /// Number of changes that the host lacks.
    pub only_here: u64,
    /// Number of changes that exist only on the host.
    pub only_on_host: u64,
    /// Number of post deletions that await confirmation.
    pub held_deletions: u64,
    /// Documents that could not be synced.
    pub refused: Vec<Item>,
    /// Why the host's copy could not be read. `only_on_host` is then unknown.
    #[serde(default)]
    pub host_error: Option<String>,
    /// Up to 100 servers to which deliveries fail.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing_servers: Vec<FailingServer>,
    /// Number of received messages that exceed a limit. The host drops them after 30 days.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unkept_messages: u64,
    /// The id of the account to which the followers were moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_to: Option<String>,
}

/// A server that did not accept an account's activities.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FailingServer {
    /// Its DNS name.
    pub server: String,
    /// The latest HTTP status or connection error.
    pub reason: String,
    /// When it first failed, in Unix milliseconds.
    pub since_ms: u64,
    /// Number of activities that wait for it.
    pub waiting: u64,
    /// When the next attempt is due, in Unix milliseconds.
    pub retry_ms: Option<u64>,
    /// Whether its inbox has responded with 410, so that nothing more is sent there.
    pub gone: bool,
}

/// Moves the followers to another account, or cancels that.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialMoveRequest {
    /// `NAME@DOMAIN` or a profile URL. That account must list this one as an alias.
    #[serde(default)]
    pub target: Option<String>,
    /// Whether to end the redirect instead. Followers that have moved do not return.
    #[serde(default)]
    pub undo: bool,
}

/// The result of a move.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialMoved {
    /// The account afterwards.
    pub account: SocialAccount,
    /// Number of followers whose servers have not been reached yet. The host keeps trying.
    pub waiting: u64,
}

/// Syncs the account with its host now.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialSyncRequest {
    /// Whether to apply held deletions.
    #[serde(default)]
    pub confirm_deletions: bool,
    /// Whether to undo held deletions, from the side that still has the posts.
    #[serde(default)]
    pub undo_deletions: bool,
}

/// Progress of a sync or an import.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum SocialProgress {
    /// Documents are being imported or synced.
    Progress {
        /// Number of documents done.
        done: u64,
        /// Number of documents in all.
        total: u64,
    },
}

/// Writes a post.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialPostRequest {
    /// Plain text. Links, hashtags and `@NAME@DOMAIN` mentions are recognized.
    pub text: String,
    /// `public`, `unlisted`, `followers` or `direct`.
    pub visibility: String,
    /// A content warning.
    #[serde(default)]
    pub warning: Option<String>,
    /// The URL of the post that this one replies to.
    #[serde(default)]
    pub reply_to: Option<String>,
    /// Absolute paths of JPEG, PNG or WebP files.
    #[serde(default)]
    pub images: Vec<String>,
    /// Descriptions of the images, in the same order.
    #[serde(default)]
    pub descriptions: Vec<String>,
    /// The choices of a poll that runs for a day.
    #[serde(default)]
    pub choices: Vec<String>,
}

/// A change that is saved in the pod.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialSaved {
    /// The document.
    pub path: String,
    /// The URL of the post or the other account.
    pub url: String,
    /// Why the host does not have the change yet. The pod keeps trying.
    #[serde(default)]
    pub pending: Option<String>,
}

/// A relation to another account.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Relation {
    /// Receives its posts.
    #[default]
    Follow,
    /// Refuses its activities, and ends follows in both directions.
    Block,
    /// Hides its posts and notifications.
    Mute,
}

/// Starts or ends a relation.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialRelateRequest {
    /// `NAME@DOMAIN` or a profile URL. A block also takes a domain.
    pub target: String,
    /// The relation.
    pub relation: Relation,
    /// Whether to end it.
    #[serde(default)]
    pub undo: bool,
}

/// A single-use code that signs a Mastodon app in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialCode {
    /// The server name to enter in the app.
    pub server: String,
    /// The code to enter on the sign-in page.
    pub code: Secret,
    /// When it expires, in Unix milliseconds.
    pub expires_ms: u64,
}

/// The result of signing out.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialSignedOut {
    /// The names of the apps that lost access.
    pub apps: Vec<String>,
}

/// Imports an export of Mastodon.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialImportRequest {
    /// The absolute path of an archive, its unpacked folder, or a CSV list.
    pub path: String,
    /// What a CSV file lists. By default its file name decides.
    #[serde(default)]
    pub list: Option<Relation>,
    /// Whether to only count.
    #[serde(default)]
    pub dry_run: bool,
}

/// The result of an import.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialImported {
    /// Number of new posts.
    pub posts: u64,
    /// Number of posts that an earlier import added.
    pub existing: u64,
    /// The accounts and domains that were followed, blocked or muted.
    pub accounts: Vec<String>,
    /// What was left out, and why.
    pub skipped: Vec<Item>,
    /// Why the host does not have the posts yet. The pod keeps trying.
    #[serde(default)]
    pub pending: Option<String>,
}

/// Publishes the pod's copy of the account at the identity's current handle.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialRestoreRequest {
    /// The recovery words. They decrypt the signing key of an address that was used before.
    #[serde(default)]
    pub words: Option<Secret>,
}

/// Deletes the account from its host. Its documents stay in the pod.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct SocialDisableRequest {
    /// The account's handle, as confirmation.
    pub confirm: String,
    /// Whether to continue although changes that exist only on the host cannot be saved.
    #[serde(default)]
    pub force: bool,
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}
