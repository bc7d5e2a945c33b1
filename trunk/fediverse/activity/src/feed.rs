//! The disposable part of an account: remote actors and posts, the timeline and notifications.

use crate::limits::{FEED_AGE_MS_MAX, FEED_ITEMS_MAX};
use crate::time::DAY_MS;
use crate::{Note, Profile, actor_number};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An account as other servers describe it.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Actor {
    /// Its ActivityPub id.
    pub id: String,
    /// `NAME@DOMAIN`. The domain is the id's host, unless WebFinger confirmed another.
    pub handle: String,
    /// Whether it is a `Group`, which relays its members' posts. A user can have the same handle.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_group: bool,
    /// Its web page.
    pub url: String,
    /// Its own inbox.
    pub inbox: String,
    /// Its server's inbox.
    pub shared_inbox: Option<String>,
    /// The id of its followers collection.
    pub followers: Option<String>,
    /// The keys that may sign for it.
    pub keys: Vec<PublicKey>,
    /// With sanitized HTML.
    pub profile: Profile,
    /// The actor that replaces it.
    pub moved_to: Option<String>,
    /// When this copy was made.
    pub fetched_ms: u64,
}

/// An actor's RSA key.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PublicKey {
    /// The `keyId` of signatures.
    pub id: String,
    /// SPKI or PKCS #1.
    pub pem: String,
}

/// A post or boost in a timeline. The post may have been deleted since.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct TimelineItem {
    /// The post's URI.
    pub uri: String,
    /// Present for a boost.
    pub booster: Option<Booster>,
}

/// The origin of a boost.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Booster {
    /// The actor's id.
    pub actor: String,
    /// The id of the `Announce`. Empty for the owner's.
    pub activity: String,
}

/// An event for the owner.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Notification {
    /// What happened.
    pub kind: NotificationKind,
    /// The id of the actor that caused it.
    pub actor: String,
    /// The URI of the post concerned.
    pub post: Option<String>,
}

/// Serializes as Mastodon's notification type.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum NotificationKind {
    /// A post mentions or answers the owner.
    Mention,
    /// A new follower.
    Follow,
    /// A follower awaits approval.
    FollowRequest,
    /// A like.
    Favourite,
    /// A boost.
    Reblog,
    /// An own poll has closed.
    Poll,
    /// A new post of an account that the owner follows with notifications.
    Status,
}

/// What the account has received. An id shifted right by 16 bits is the time of arrival.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Feed {
    /// By [`actor_number`].
    pub actors: BTreeMap<u64, Actor>,
    /// By id.
    pub notes: BTreeMap<u64, Note>,
    /// The home timeline by id, with own posts. [`crate::timeline::home`] applies mutes and blocks.
    pub home: BTreeMap<u64, TimelineItem>,
    /// By id.
    pub notifications: BTreeMap<u64, Notification>,
    pub(crate) note_ids: BTreeMap<String, u64>,
    /// The URIs of deleted posts, so that late copies are ignored.
    pub(crate) tombstones: BTreeMap<u64, String>,
}

impl Feed {
    /// A cached actor.
    #[must_use]
    pub fn actor(&self, id: &str) -> Option<&Actor> {
        self.actors.get(&actor_number(id)).filter(|actor| actor.id == id)
    }

    /// A cached post.
    #[must_use]
    pub fn note(&self, uri: &str) -> Option<&Note> {
        self.notes.get(self.note_ids.get(uri)?)
    }

    pub(crate) fn is_deleted(&self, uri: &str) -> bool {
        self.tombstones.values().any(|deleted| deleted == uri)
    }

    pub(crate) fn trim(&mut self) {
        fn trim<T>(items: &mut BTreeMap<u64, T>) {
            while items.len() > FEED_ITEMS_MAX {
                items.pop_first();
            }
        }
        trim(&mut self.home);
        trim(&mut self.notifications);
        trim(&mut self.tombstones);
    }

    /// Drops old items, and the posts and actors that neither an item nor `kept` refers to.
    pub(crate) fn expire(&mut self, now_ms: u64, mut kept: BTreeSet<String>) {
        let oldest = now_ms.saturating_sub(FEED_AGE_MS_MAX) << 16;
        self.home = self.home.split_off(&oldest);
        self.notifications = self.notifications.split_off(&oldest);
        for item in self.home.values() {
            kept.insert(item.uri.clone());
            kept.extend(item.booster.iter().map(|booster| booster.actor.clone()));
        }
        for notification in self.notifications.values() {
            kept.insert(notification.actor.clone());
            kept.extend(notification.post.clone());
        }
        // Parents and search results are in no timeline.
        let recent = self.notes.range(oldest..).rev().take(FEED_ITEMS_MAX);
        kept.extend(recent.map(|(_, note)| note.uri.clone()));
        self.notes.retain(|_, note| kept.contains(&note.uri));
        self.note_ids.retain(|uri, _| kept.contains(uri));
        kept.extend(self.notes.values().map(|note| note.author.clone()));
        let recent = self.actors.values().filter(|actor| actor.fetched_ms + DAY_MS > now_ms);
        kept.extend(recent.take(FEED_ITEMS_MAX).map(|actor| actor.id.clone()));
        self.actors.retain(|_, actor| kept.contains(&actor.id));
    }
}
