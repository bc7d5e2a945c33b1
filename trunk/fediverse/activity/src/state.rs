//! An account's state, and the queries on it.

mod fold;

use crate::delivery::{Deliveries, Failures};
use crate::{Actor, Address, Entry, Feed, Follow, Follower, Item, Kind, PROFILE_KEY, Poll, Post};
use crate::{Profile, TimelineItem, html, network};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The fold of an account's log. Only [`State::apply`] and [`State::expire`] change it.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct State {
    /// Where the account lives.
    pub address: Address,
    /// The greatest [`Entry::revision`].
    pub revision: u64,
    /// The entries and tombstones, by kind and key.
    pub entries: BTreeMap<Kind, BTreeMap<String, Entry>>,
    /// The owner's posts and boosts, by id.
    pub own: BTreeMap<u64, TimelineItem>,
    /// Other accounts' reactions, by own post.
    pub reactions: BTreeMap<u64, Reactions>,
    /// What the account has received.
    pub feed: Feed,
    /// What remains to be sent or fetched.
    pub deliveries: Deliveries,
    #[serde(default)]
    pub(crate) failures: Failures,
    /// The actor that replaces this one.
    pub moved_to: Option<String>,
    /// Whether the owner has deleted the account.
    pub is_closed: bool,
    /// The closing times of own polls whose results are unannounced.
    pub(crate) open_polls: BTreeMap<u64, u64>,
    /// Post ids by the parent's URI.
    replies: BTreeMap<String, BTreeSet<u64>>,
    counts: BTreeMap<Kind, usize>,
    follow_requests: usize,
    /// The sum of [`Item::bytes`].
    pub entry_bytes: u64,
    media_bytes: u64,
    last_id: u64,
}

/// The reactions to one post, by actor id.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Reactions {
    /// With the activity's id.
    pub likes: BTreeMap<String, String>,
    /// With the activity's id.
    pub boosts: BTreeMap<String, String>,
    /// With the chosen options.
    pub votes: BTreeMap<String, BTreeSet<usize>>,
}

/// An own or received post. Check [`crate::may_see`] before showing it.
#[derive(Clone, Debug)]
pub struct Status<'a> {
    /// Its time-ordered id in this account.
    pub id: u64,
    /// Its ActivityPub id.
    pub uri: String,
    /// Its web page.
    pub url: String,
    /// The author's actor id.
    pub author: String,
    /// Whether the owner wrote it.
    pub is_own: bool,
    /// The content.
    pub post: &'a Post,
}

impl State {
    /// An empty account.
    #[must_use]
    pub fn new(address: Address) -> Self {
        Self { address, ..Self::default() }
    }

    /// An entry or tombstone.
    #[must_use]
    pub fn entry(&self, kind: Kind, key: &str) -> Option<&Entry> {
        self.entries.get(&kind)?.get(key)
    }

    /// An entry's item, unless it is deleted.
    #[must_use]
    pub fn item(&self, kind: Kind, key: &str) -> Option<&Item> {
        self.entry(kind, key)?.item.as_ref()
    }

    /// Whether an entry exists and is not deleted.
    #[must_use]
    pub fn has(&self, kind: Kind, key: &str) -> bool {
        self.item(kind, key).is_some()
    }

    /// The keys and entries of a kind, without tombstones.
    pub fn live(&self, kind: Kind) -> impl Iterator<Item = (&str, &Entry)> {
        let entries = self.entries.get(&kind).into_iter().flatten();
        entries.filter(|(_, entry)| entry.item.is_some()).map(|(key, entry)| (key.as_str(), entry))
    }

    /// The length of [`State::live`], in constant time.
    #[must_use]
    pub fn count(&self, kind: Kind) -> usize {
        self.counts.get(&kind).copied().unwrap_or(0)
    }

    /// The number of approved followers.
    #[must_use]
    pub fn follower_count(&self) -> usize {
        self.count(Kind::Follower).saturating_sub(self.follow_requests)
    }

    pub(crate) fn entry_count(&self) -> usize {
        self.counts.values().sum()
    }

    /// What the entries and uploads take of the tenant's quota.
    #[must_use]
    pub fn charged_bytes(&self) -> u64 {
        self.entry_bytes + self.media_bytes
    }

    /// The owner's profile, with plain text.
    #[must_use]
    pub fn profile(&self) -> Profile {
        match self.item(Kind::Profile, PROFILE_KEY) {
            Some(Item::Profile(profile)) => (**profile).clone(),
            _ => Profile::default(),
        }
    }

    /// The owner as an actor, with HTML and without keys.
    #[must_use]
    pub fn own_actor(&self) -> Actor {
        let (id, mut profile) = (self.address.actor(), self.profile());
        let origin = &self.address.origin;
        profile.summary = html::from_biography(&profile.summary, origin);
        profile.fields.iter_mut().for_each(|it| it.value = html::from_field(&it.value, origin));
        Actor {
            handle: self.address.handle(),
            url: self.address.page(),
            inbox: format!("{id}/inbox"),
            followers: Some(format!("{id}/followers")),
            moved_to: self.moved_to.clone(),
            profile,
            id,
            ..Actor::default()
        }
    }

    /// The owner's follow of an actor, accepted or not.
    #[must_use]
    pub fn follow(&self, actor: &str) -> Option<&Follow> {
        let Item::Follow(follow) = self.item(Kind::Follow, actor)? else { return None };
        Some(follow)
    }

    /// An actor's follow of the owner, approved or not.
    #[must_use]
    pub fn follower(&self, actor: &str) -> Option<&Follower> {
        let Item::Follower(follower) = self.item(Kind::Follower, actor)? else { return None };
        Some(follower)
    }

    /// Whether an actor is an approved follower.
    #[must_use]
    pub fn is_followed_by(&self, actor: &str) -> bool {
        self.follower(actor).is_some_and(|follower| follower.approved)
    }

    /// Whether the owner blocks an actor or its domain.
    #[must_use]
    pub fn blocks(&self, actor: &str) -> bool {
        self.has(Kind::Block, actor)
            || (self.count(Kind::DomainBlock) > 0
                && network::is_under(actor, |domain| self.has(Kind::DomainBlock, domain)))
    }

    /// Whether the owner blocks or mutes an actor.
    #[must_use]
    pub fn hides(&self, actor: &str) -> bool {
        self.blocks(actor) || self.has(Kind::Mute, actor)
    }

    /// Whether an actor causes no notifications.
    #[must_use]
    pub fn silences(&self, actor: &str) -> bool {
        let mute = self.item(Kind::Mute, actor);
        self.blocks(actor) || matches!(mute, Some(Item::Mute(mute)) if !mute.keeps_notifications)
    }

    /// An own post.
    #[must_use]
    pub fn post(&self, id: u64) -> Option<&Post> {
        let Item::Post(post) = self.item(Kind::Post, &id.to_string())? else { return None };
        Some(post)
    }

    /// The id in an own post's URI, also at an address from which the account has moved.
    #[must_use]
    pub fn own_post_id(&self, uri: &str) -> Option<u64> {
        let (actor, id) = uri.rsplit_once("/posts/")?;
        let was_own = matches!(self.item(Kind::Profile, PROFILE_KEY),
            Some(Item::Profile(profile)) if profile.also_known_as.iter().any(|it| it == actor));
        id.parse().ok().filter(|_| was_own || actor == self.address.actor())
    }

    /// A post by its URI.
    #[must_use]
    pub fn status(&self, uri: &str) -> Option<Status<'_>> {
        let own = self.own_post_id(uri).filter(|id| self.post(*id).is_some());
        self.status_by_id(own.or_else(|| self.feed.note_ids.get(uri).copied())?)
    }

    /// A post by its id. The ids of boosts are in [`State::own`] and [`Feed::home`].
    #[must_use]
    pub fn status_by_id(&self, id: u64) -> Option<Status<'_>> {
        if let Some(post) = self.post(id) {
            let (uri, url) = (self.address.post(id), self.address.post_page(id));
            return Some(Status { id, uri, url, author: self.address.actor(), is_own: true, post });
        }
        let note = self.feed.notes.get(&id)?;
        let (uri, url, author) = (note.uri.clone(), note.url.clone(), note.author.clone());
        Some(Status { id, uri, url, author, is_own: false, post: &note.post })
    }

    /// The known direct replies to a post, oldest first. Remote posts can form cycles.
    #[must_use]
    pub fn replies(&self, uri: &str) -> Vec<Status<'_>> {
        let ids = self.replies.get(uri).into_iter().flatten();
        let mut replies: Vec<_> = ids.filter_map(|id| self.status_by_id(*id)).collect();
        // Ids follow the order of arrival, and a thread is fetched in any order.
        replies.sort_by_key(|reply| reply.post.created_ms);
        replies
    }

    /// A post's poll with its current counts.
    #[must_use]
    pub fn poll(&self, status: &Status<'_>) -> Option<Poll> {
        let mut poll = status.post.poll.clone()?;
        let votes = self.reactions.get(&status.id).map(|reactions| &reactions.votes);
        if let Some(votes) = votes.filter(|votes| !votes.is_empty()) {
            poll.voters = votes.len() as u64;
            for (index, option) in poll.options.iter_mut().enumerate() {
                option.votes = votes.values().filter(|it| it.contains(&index)).count() as u64;
            }
        }
        self.add_own_vote(status, &mut poll);
        Some(poll)
    }
}
