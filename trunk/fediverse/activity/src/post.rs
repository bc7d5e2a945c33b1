//! Posts, both the owner's and remote ones.

use crate::Counts;
use serde::{Deserialize, Serialize};

/// A post's audience. Mentioned accounts always belong to it.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Visibility {
    /// Anyone.
    Public,
    /// Anyone, but servers omit it from public timelines.
    Unlisted,
    /// Approved followers.
    Followers,
    /// Only the mentioned accounts.
    #[default]
    Direct,
}

/// The content of a post.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Post {
    /// The plain text that the owner typed. Empty in remote posts.
    pub text: String,
    /// Sanitized HTML.
    pub html: String,
    /// The content warning, as plain text.
    pub summary: String,
    /// Whether clients hide the media at first.
    pub sensitive: bool,
    /// A BCP 47 tag.
    pub language: Option<String>,
    /// The audience.
    pub visibility: Visibility,
    /// The parent's URI.
    pub in_reply_to: Option<String>,
    /// The actor id of the group that the post belongs to: its `audience`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The mentioned accounts.
    pub mentions: Vec<Mention>,
    /// Hashtags, without `#`.
    pub tags: Vec<String>,
    /// The attachments.
    pub media: Vec<Media>,
    /// The poll. [`crate::State::poll`] adds the counts to an own one.
    pub poll: Option<Poll>,
    /// When it was written.
    pub created_ms: u64,
    /// When it was last edited.
    pub edited_ms: Option<u64>,
}

/// A mentioned account.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Mention {
    /// The actor's id.
    pub actor: String,
    /// `NAME@DOMAIN` in an own post. In a received one, it is the author's unverified label, which
    /// may lack the domain: use [`crate::mentions::handle`].
    pub handle: String,
}

/// A picture, or another remote attachment.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Media {
    /// A remote URL, or the file name of an upload; see [`crate::Address::media`].
    pub location: String,
    /// Such as `image/png`, or `image/*` if only the kind is known. Empty if unknown.
    pub media_type: String,
    /// The alternative text.
    pub description: String,
    /// The URL of a remote attachment's thumbnail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preview: Option<String>,
    /// A blurred placeholder.
    pub blurhash: Option<String>,
    /// In pixels; 0 if unknown.
    pub width: u32,
    /// In pixels; 0 if unknown.
    pub height: u32,
    /// The point that previews keep in view: x and y from -100 to 100, with 0 at the center.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub focus: Option<[i8; 2]>,
}

/// A poll.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Poll {
    /// The options, with distinct titles.
    pub options: Vec<PollOption>,
    /// Whether a voter may choose several.
    pub multiple: bool,
    /// When it closes.
    pub ends_ms: Option<u64>,
    /// The number of voters.
    pub voters: u64,
    /// Whether the options' counts are secret until it closes.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub hides_totals: bool,
}

/// One option of a poll.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct PollOption {
    /// Plain text.
    pub title: String,
    /// The number of votes.
    pub votes: u64,
}

/// Another account's post.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Note {
    /// Its ActivityPub id.
    pub uri: String,
    /// Its web page.
    pub url: String,
    /// The author's actor id.
    pub author: String,
    /// The content.
    pub post: Post,
    /// What its server last reported. [`crate::State::counts`] adds the owner's reactions.
    #[serde(default, skip_serializing_if = "Counts::is_empty")]
    pub counts: Counts,
}

impl Visibility {
    /// Whether anyone may read and boost the post.
    #[must_use]
    pub fn is_open(self) -> bool {
        matches!(self, Self::Public | Self::Unlisted)
    }
}

impl Post {
    /// Whether the post mentions an actor.
    #[must_use]
    pub fn is_mentioning(&self, actor: &str) -> bool {
        self.mentions.iter().any(|mention| mention.actor == actor)
    }
}

impl Poll {
    /// Whether voting has ended.
    #[must_use]
    pub fn is_closed(&self, now_ms: u64) -> bool {
        self.ends_ms.is_some_and(|end| end <= now_ms)
    }

    /// Whether the options' counts may be shown.
    #[must_use]
    pub fn shows_totals(&self, now_ms: u64) -> bool {
        !self.hides_totals || self.is_closed(now_ms)
    }

    pub(crate) fn has_options_of(&self, other: &Self) -> bool {
        let titles = self.options.iter().map(|option| &option.title);
        self.multiple == other.multiple && titles.eq(other.options.iter().map(|it| &it.title))
    }
}

/// A time-ordered id for a new own post. It is odd, and the ids that a host assigns are even.
#[must_use]
pub fn post_id(created_ms: u64, random: u16) -> u64 {
    created_ms << 16 | u64::from(random) | 1
}
