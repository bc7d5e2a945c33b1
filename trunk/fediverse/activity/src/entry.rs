//! Entries: the part of an account that the owner's pod keeps as documents.

use crate::{Media, Note, Post};
use serde::{Deserialize, Serialize};

/// The key of the only [`Kind::Profile`] entry.
pub const PROFILE_KEY: &str = "me";

/// A collection of entries.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Keyed by [`PROFILE_KEY`].
    Profile,
    /// Keyed by actor id.
    Block,
    /// Keyed by domain. It covers subdomains.
    DomainBlock,
    /// Keyed by actor id.
    Mute,
    /// Keyed by actor id.
    Follower,
    /// Keyed by actor id.
    Follow,
    /// Keyed by the decimal [`crate::post_id`].
    Post,
    /// Direct messages, mentions and replies, keyed by post URI.
    Received,
    /// Keyed by post URI.
    Like,
    /// Keyed by post URI.
    Boost,
    /// Keyed by post URI.
    Vote,
    /// Keyed by post URI.
    Bookmark,
}

/// The value of an entry of the [`Kind`] with the same name.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    /// The owner's profile.
    Profile(Box<Profile>),
    /// A blocked account.
    Block(Mark),
    /// A blocked domain.
    DomainBlock(Mark),
    /// A muted account.
    Mute(Mute),
    /// A follower, or a follow request.
    Follower(Follower),
    /// A followed account.
    Follow(Follow),
    /// An own post.
    Post(Box<Post>),
    /// A direct message, mention or reply.
    Received(Box<Note>),
    /// A liked post.
    Like(Mark),
    /// A boosted post.
    Boost(Mark),
    /// The owner's choices in a poll.
    Vote(Vote),
    /// A bookmarked post.
    Bookmark(Mark),
}

/// An item or its tombstone.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Entry {
    /// A time-ordered id for pagination. For a post or boost, its id in timelines.
    pub id: u64,
    /// Unique in the account, and greater with each change of any entry.
    pub revision: u64,
    /// The time of the last edit.
    pub updated_ms: u64,
    /// `None` after deletion.
    pub item: Option<Item>,
}

/// How an account presents itself.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Profile {
    /// Plain text.
    pub display_name: String,
    /// The biography: plain text in the owner's entry, sanitized HTML in an [`crate::Actor`].
    pub summary: String,
    /// The profile picture.
    pub avatar: Option<Media>,
    /// The banner.
    pub header: Option<Media>,
    /// The table below the biography.
    pub fields: Vec<Field>,
    /// Whether followers need approval.
    pub locked: bool,
    /// Whether the account is automated.
    pub bot: bool,
    /// Whether directories may list the account.
    pub discoverable: bool,
    /// The ids of actors that may move their followers here.
    pub also_known_as: Vec<String>,
    /// When the account was created.
    pub created_ms: u64,
}

/// A row of a profile's table.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Field {
    /// Plain text.
    pub name: String,
    /// Text or HTML, like [`Profile::summary`].
    pub value: String,
}

/// An entry whose key says nearly everything.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Mark {
    /// Part of the activity's id, so that a restored account can undo it.
    pub created_ms: u64,
    /// For a like or boost, the post's author, who is notified.
    pub author: Option<String>,
}

/// An account that the owner mutes.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Mute {
    /// When it was muted.
    #[serde(flatten)]
    pub mark: Mark,
    /// Whether it still causes notifications.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub keeps_notifications: bool,
}

/// An account that the owner follows.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Follow {
    /// Part of the activity's id.
    pub created_ms: u64,
    /// `NAME@DOMAIN`, for display.
    pub handle: String,
    /// Whether the other account has accepted.
    pub accepted: bool,
    /// Whether the home timeline omits its boosts.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub hides_boosts: bool,
    /// Whether each of its posts causes a notification.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub notifies: bool,
    /// The languages of its posts that the home timeline shows; all if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub languages: Vec<String>,
}

/// An account that follows the owner.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Follower {
    /// The id of its `Follow`.
    pub activity: String,
    /// `NAME@DOMAIN`, for display.
    pub handle: String,
    /// Its server's shared inbox, or else its own.
    pub inbox: String,
    /// False while the request awaits the owner.
    pub approved: bool,
}

/// The owner's vote.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Vote {
    /// When it was cast.
    pub created_ms: u64,
    /// Indexes into the poll's options.
    pub choices: Vec<usize>,
}

impl Item {
    /// The collection that holds such items.
    #[must_use]
    pub fn kind(&self) -> Kind {
        match self {
            Self::Profile(_) => Kind::Profile,
            Self::Block(_) => Kind::Block,
            Self::DomainBlock(_) => Kind::DomainBlock,
            Self::Mute(_) => Kind::Mute,
            Self::Follower(_) => Kind::Follower,
            Self::Follow(_) => Kind::Follow,
            Self::Post(_) => Kind::Post,
            Self::Received(_) => Kind::Received,
            Self::Like(_) => Kind::Like,
            Self::Boost(_) => Kind::Boost,
            Self::Vote(_) => Kind::Vote,
            Self::Bookmark(_) => Kind::Bookmark,
        }
    }

    /// The size of its JSON form, which counts towards the quota.
    #[must_use]
    pub fn bytes(&self) -> usize {
        serde_json::to_vec(self).expect("an item has a JSON form").len()
    }
}
