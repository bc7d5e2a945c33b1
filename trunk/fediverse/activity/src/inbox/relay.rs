//! Activities that arrive from another account than the one they concern: forwarded ones, and
//! those that a group wraps in `Announce`.
//!
//! The sender proves nothing about them. They only name an object, and what its origin then serves
//! is applied.

use super::{Rejection, deleted, knows, posts, remember};
use crate::delivery::Task;
use crate::limits::TASKS_MAX;
use crate::parse::{self, Activity, Body, Claim, Incoming};
use crate::{Actor, Booster, Change, Kind, State};
use serde::{Deserialize, Serialize};

/// Unfinished tasks at which relays add no more, so that follows still find capacity.
const RELAY_TASKS_MAX: usize = TASKS_MAX / 2;

/// An unverified change to an object.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Relay {
    /// The actor that signed the request.
    by: String,
    /// The id of the outermost activity.
    activity: String,
    claim: Claim,
}

/// What an object's own server serves at its id.
#[derive(Clone, Debug)]
pub enum Origin {
    /// A post, with its author.
    Post(Box<(Actor, Incoming)>),
    /// An actor.
    Actor(Box<Actor>),
    /// 410, or a `Tombstone`.
    Gone,
    /// 404: the object is deleted, private, or was never served.
    NotFound,
    /// The server was not asked, refused the request, or served something invalid.
    Unknown,
}

impl Relay {
    /// The relay and its object's id, unless the signature of `sender` suffices for the activity.
    #[must_use]
    pub fn of<'a>(state: &State, sender: &str, activity: &Activity<'a>) -> Option<(Self, &'a str)> {
        let is_own = activity.actor == sender;
        let is_proven = match activity.body {
            Body::Post { object, .. } => parse::author(object) == Some(sender),
            // A moderator deletes other accounts' posts.
            Body::Delete(uri) => {
                is_own && state.feed.note(uri).is_none_or(|it| it.author == sender)
            }
            Body::Wrapped(..) => false,
            _ => is_own,
        };
        let (claim, url) = activity.claim().filter(|_| !is_proven)?;
        Some((Self { by: sender.to_owned(), activity: activity.id.to_owned(), claim }, url))
    }

    /// Whether the object is an actor rather than a post.
    #[must_use]
    pub fn is_about_actor(&self) -> bool {
        self.claim == Claim::Actor
    }

    /// Whether the origin's response could change the account.
    #[must_use]
    pub fn needs_origin(&self, state: &State, url: &str) -> bool {
        let is_storable = || state.own_post_id(url).is_none() && !state.feed.is_deleted(url);
        match self.claim {
            _ if state.blocks(&self.by) || state.blocks(url) => false,
            Claim::Created => is_storable(),
            Claim::Announced => self.is_followed(state) && is_storable(),
            Claim::Updated | Claim::Deleted => state.feed.note(url).is_some(),
            Claim::Actor => knows(state, url),
        }
    }

    /// The changes for what the origin serves at `url`.
    ///
    /// # Errors
    ///
    /// Fails if a stranger relays a mention that exceeds a limit.
    pub fn apply(
        &self,
        state: &State,
        url: &str,
        origin: &Origin,
        now_ms: u64,
    ) -> Result<Vec<Change>, Rejection> {
        Ok(match origin {
            Origin::Post(post) => self.post(state, &post.0, &post.1, now_ms)?,
            Origin::Actor(actor) if actor.id == url => remember(state, actor, now_ms),
            Origin::Gone if self.is_about_actor() => deleted(state, url, now_ms),
            Origin::Gone => forget(state, url, now_ms),
            Origin::NotFound if self.is_confirmed_by_404(state, url) => forget(state, url, now_ms),
            _ => Vec::new(),
        })
    }

    /// Repeats the check later, because the origin is down. `None` if the sender must retry.
    ///
    /// A refusal would delay a group's other activities, since servers deliver in order.
    #[must_use]
    pub fn postpone(&self, state: &State, url: &str) -> Option<Change> {
        let is_allowed = self.is_followed(state) && has_capacity(state);
        is_allowed.then(|| Change::fetch(Task::CheckRelayed(self.clone()), url))
    }

    fn is_followed(&self, state: &State) -> bool {
        state.has(Kind::Follow, &self.by)
    }

    /// Servers also respond with 404 for private posts, and some for all posts. Otherwise any
    /// stranger could delete those.
    fn is_confirmed_by_404(&self, state: &State, url: &str) -> bool {
        let is_open = state.feed.note(url).is_some_and(|note| note.post.visibility.is_open());
        self.claim == Claim::Deleted && is_open && self.is_followed(state)
    }

    fn post(
        &self,
        state: &State,
        author: &Actor,
        incoming: &Incoming,
        now_ms: u64,
    ) -> Result<Vec<Change>, Rejection> {
        if state.blocks(&author.id) {
            return Ok(Vec::new());
        }
        let note = posts::shared_by(state, &incoming.note, &self.by);
        let incoming = Incoming { note, ..incoming.clone() };
        let is_new = matches!(self.claim, Claim::Created | Claim::Announced);
        let direct = posts::post(state, author, &incoming, is_new, now_ms);
        let (note, is_reply) = (&incoming.note, incoming.note.post.in_reply_to.is_some());
        let is_shared = is_new
            && (is_reply || self.claim == Claim::Announced)
            && self.is_followed(state)
            && note.post.visibility.is_open()
            && incoming.choice.is_none();
        if !is_shared {
            return direct;
        }
        // Over the limit for strangers, a mention still belongs to its thread.
        let mut changes = direct.unwrap_or_default();
        let task = match is_reply {
            true if changes.iter().any(|it| matches!(it, Change::Note(_))) => return Ok(changes),
            true if has_capacity(state) => Task::FetchPost(posts::ANCESTORS_MAX + 1),
            true => Task::FetchPost(0),
            false => Task::FetchBoosted(Booster {
                actor: self.by.clone(),
                activity: self.activity.clone(),
            }),
        };
        let shared = posts::fetched(state, &task, author, note, now_ms);
        let added: Vec<_> = shared.into_iter().filter(|it| !changes.contains(it)).collect();
        changes.extend(added);
        Ok(changes)
    }
}

/// The changes for a post whose origin reports it as gone during a refresh. A post that the pod
/// keeps stays: only a `Delete` removes the owner's data.
#[must_use]
pub fn gone(state: &State, uri: &str, now_ms: u64) -> Vec<Change> {
    if state.has(Kind::Received, uri) { Vec::new() } else { forget(state, uri, now_ms) }
}

fn forget(state: &State, uri: &str, now_ms: u64) -> Vec<Change> {
    let note = state.feed.note(uri);
    note.map_or_else(Vec::new, |note| posts::delete(state, &note.author, uri, now_ms))
}

fn has_capacity(state: &State) -> bool {
    state.deliveries.tasks().len() < RELAY_TASKS_MAX
}
