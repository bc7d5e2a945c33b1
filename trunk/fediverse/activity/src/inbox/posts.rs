//! Incoming posts, votes, likes and boosts.

use super::{Rejection, finish, knows, notify, remember};
use crate::conversations;
use crate::delivery::{Task, Verb};
use crate::limits::{REACTIONS_MAX, STRANGER_MENTIONS_MAX};
use crate::network::{host, is_same_origin};
use crate::parse::{Activity, Incoming, Reference};
use crate::time::HOUR_MS;
use crate::{Actor, Booster, Change, Counts, Kind, Note, NotificationKind, Reaction};
use crate::{Reactions, State, Status, TimelineItem, Viewer, Visibility, may_see};
use std::collections::BTreeMap;

/// The ancestors that are fetched beyond a post's parent.
pub(super) const ANCESTORS_MAX: u8 = 3;

/// The changes for a created (`is_new`) or updated post.
///
/// # Errors
///
/// Fails if the author is blocked, or its domain has sent too many mentions.
pub fn post(
    state: &State,
    author: &Actor,
    incoming: &Incoming,
    is_new: bool,
    now_ms: u64,
) -> Result<Vec<Change>, Rejection> {
    let note = &incoming.note;
    let changes = match &incoming.choice {
        _ if state.blocks(&author.id) => return Err(Rejection::Blocked),
        _ if !is_storable(state, note) => Vec::new(),
        Some(choice) => vote(state, note, choice, now_ms).into_iter().collect(),
        None if is_new => create(state, incoming, now_ms)?,
        None if state.feed.note(&note.uri).is_some() => store(state, note, now_ms),
        None => Vec::new(),
    };
    finish(state, author, changes, now_ms)
}

/// The changes for a post that `task` fetched.
#[must_use]
pub fn fetched(
    state: &State,
    task: &Task,
    author: &Actor,
    note: &Note,
    now_ms: u64,
) -> Vec<Change> {
    // A blocked author's post stays hidden. As a parent, it shows whom a reply addresses.
    let is_unwanted = state.blocks(&author.id) && !matches!(task, Task::FetchPost(_));
    if is_unwanted || !is_storable(state, note) {
        return Vec::new();
    }
    let note = &match task {
        Task::FetchBoosted(by) => shared_by(state, note, &by.actor),
        _ => note.clone(),
    };
    let mut changes = [remember(state, author, now_ms), store(state, note, now_ms)].concat();
    changes.extend(match task {
        Task::FetchBoosted(by) if note.post.visibility.is_open() => boost(state, by, &note.uri),
        Task::FetchPost(ancestors @ 1..) => fetch_parent(state, note, ancestors - 1),
        _ => None,
    });
    changes
}

/// A post that `sender` passes on. If that is a group, a post without `audience` belongs to it.
pub(super) fn shared_by(state: &State, note: &Note, sender: &str) -> Note {
    let mut note = note.clone();
    let is_group = state.feed.actor(sender).is_some_and(|actor| actor.is_group);
    if is_group && state.has(Kind::Follow, sender) {
        note.post.group.get_or_insert_with(|| sender.to_owned());
    }
    note
}

fn is_storable(state: &State, note: &Note) -> bool {
    note.author != state.address.actor()
        && !state.feed.is_deleted(&note.uri)
        && state.status(&note.uri).is_none_or(|old| old.author == note.author)
}

fn create(state: &State, incoming: &Incoming, now_ms: u64) -> Result<Vec<Change>, Rejection> {
    let (note, own) = (&incoming.note, state.address.actor());
    let Note { uri, author, post, .. } = note;
    let is_direct = post.visibility == Visibility::Direct;
    let parent = post.in_reply_to.as_ref().and_then(|uri| visible(state, uri, author));
    let is_mention = post.is_mentioning(&own)
        || if is_direct { incoming.audience.contains(&own) } else { parent.is_some() };
    let is_followed = state.has(Kind::Follow, author);
    if !is_mention && (is_direct || !is_followed) {
        return Ok(Vec::new());
    }
    let (known, mut changes) = (state.feed.note_ids.get(uri), Vec::new());
    if known.is_none() {
        if is_stranger(state, author)
            && recent_from_strangers(state, author, now_ms) >= STRANGER_MENTIONS_MAX
        {
            return Err(Rejection::Excess);
        }
        changes.push(Change::Note(Box::new(note.clone())));
        changes.extend(fetch_parent(state, note, ANCESTORS_MAX));
    }
    if is_followed && !known.is_some_and(|id| state.feed.home.contains_key(id)) {
        changes.push(Change::Home(TimelineItem { uri: uri.clone(), booster: None }));
    }
    if is_mention {
        changes.extend(notify(state, NotificationKind::Mention, author, Some(uri)));
    } else if crate::timeline::is_subscribed(state, note) {
        changes.extend(notify(state, NotificationKind::Status, author, Some(uri)));
    }
    if is_mention && !state.has(Kind::Received, uri) {
        changes.extend(conversations::keep(state, state.feed.note(uri).unwrap_or(note), now_ms));
    }
    Ok(changes)
}

fn recent_from_strangers(state: &State, author: &str, now_ms: u64) -> usize {
    let (domain, since) = (host(author), now_ms.saturating_sub(HOUR_MS) << 16);
    let recent = state.feed.notifications.range(since..).map(|(_, notification)| notification);
    let mentions = recent.filter(|it| it.kind == NotificationKind::Mention);
    mentions.filter(|it| is_stranger(state, &it.actor) && host(&it.actor) == domain).count()
}

fn is_stranger(state: &State, actor: &str) -> bool {
    !state.has(Kind::Follow, actor) && !state.is_followed_by(actor)
}

/// Stores a post unless the cached copy is newer. An edit cannot change its audience or thread.
fn store(state: &State, note: &Note, now_ms: u64) -> Vec<Change> {
    let (mut new, mut is_edited) = (Box::new(note.clone()), true);
    if let Some(old) = state.feed.note(&note.uri) {
        (new.post.visibility, new.post.created_ms) = (old.post.visibility, old.post.created_ms);
        new.post.in_reply_to.clone_from(&old.post.in_reply_to);
        new.post.group = old.post.group.clone().or(new.post.group);
        let counts = Counts { changed_ms: old.counts.changed_ms, ..new.counts };
        if counts == old.counts && new.post.poll == old.post.poll {
            new.counts = counts;
        }
        if *new == *old || new.post.edited_ms < old.post.edited_ms {
            return Vec::new();
        }
        // New counts alone are not worth a write to the pod.
        is_edited = new.post != old.post || new.url != old.url;
    }
    let is_kept = is_edited && state.has(Kind::Received, &note.uri);
    let kept = is_kept.then(|| conversations::keep(state, &new, now_ms)).flatten();
    [Change::Note(new)].into_iter().chain(kept).collect()
}

fn fetch_parent(state: &State, note: &Note, ancestors: u8) -> Option<Change> {
    let uri = note.post.in_reply_to.as_ref()?;
    let is_missing = state.status(uri).is_none() && state.own_post_id(uri).is_none();
    is_missing.then(|| Change::fetch(Task::FetchPost(ancestors), uri))
}

/// An own post that `actor` may read.
fn visible<'a>(state: &'a State, uri: &str, actor: &str) -> Option<Status<'a>> {
    state.status(uri).filter(|status| may_see(state, status, Viewer::Actor(actor)))
}

fn vote(state: &State, note: &Note, choice: &str, now_ms: u64) -> Option<Change> {
    let status = visible(state, note.post.in_reply_to.as_ref()?, &note.author)?;
    let poll = status.post.poll.as_ref().filter(|poll| !poll.is_closed(now_ms))?;
    let option = poll.options.iter().position(|option| option.title.trim() == choice.trim())?;
    let counts =
        state.reactions.get(&status.id).is_none_or(|all| match all.votes.get(&note.author) {
            Some(earlier) => poll.multiple && !earlier.contains(&option),
            None => all.votes.len() < REACTIONS_MAX,
        });
    let (actor, reaction) = (note.author.clone(), Reaction::Vote(option));
    counts.then_some(Change::React { post: status.id, actor, reaction })
}

pub(super) fn react(state: &State, activity: &Activity<'_>, verb: Verb, uri: &str) -> Vec<Change> {
    let (actor, id, mut changes) = (activity.actor, activity.id.to_owned(), Vec::new());
    if verb == Verb::Announce {
        let booster = Booster { actor: actor.to_owned(), activity: id.clone() };
        changes.extend(match state.status(uri) {
            Some(status) if !status.post.visibility.is_open() => return changes,
            _ if !state.has(Kind::Follow, actor) => None,
            Some(status) => boost(state, &booster, &status.uri),
            None => Some(Change::fetch(Task::FetchBoosted(booster), uri)),
        });
    }
    let Some(status) = visible(state, uri, actor) else { return changes };
    let earlier = state.reactions.get(&status.id).map(|all| by_verb(all, verb));
    if earlier.is_none_or(|all| all.get(actor) != Some(&id) && all.len() < REACTIONS_MAX) {
        let (reaction, kind) = match verb {
            Verb::Like => (Reaction::Like(id), NotificationKind::Favourite),
            _ => (Reaction::Boost(id), NotificationKind::Reblog),
        };
        changes.push(Change::React { post: status.id, actor: actor.to_owned(), reaction });
        changes.extend(notify(state, kind, actor, Some(&status.uri)));
    }
    changes
}

fn by_verb(reactions: &Reactions, verb: Verb) -> &BTreeMap<String, String> {
    if verb == Verb::Like { &reactions.likes } else { &reactions.boosts }
}

fn boost(state: &State, booster: &Booster, uri: &str) -> Option<Change> {
    let item = TimelineItem { uri: uri.to_owned(), booster: Some(booster.clone()) };
    boosts(state, &booster.actor).all(|(shown, _)| shown != uri).then_some(Change::Home(item))
}

/// The posts and activity ids of an actor's boosts in the home timeline.
fn boosts<'a>(state: &'a State, actor: &'a str) -> impl Iterator<Item = (&'a str, &'a String)> {
    state.feed.home.values().filter_map(move |item| {
        let booster = item.booster.as_ref().filter(|booster| booster.actor == actor)?;
        Some((item.uri.as_str(), &booster.activity))
    })
}

/// Some servers embed the undone activity under a new id, so its object is tried first.
pub(super) fn undo(state: &State, actor: &str, undone: Reference<'_>) -> Option<Change> {
    let verb = undone.verb.filter(|verb| matches!(verb, Verb::Like | Verb::Announce));
    let by_object = verb.zip(undone.object).and_then(|(verb, uri)| match state.own_post_id(uri) {
        Some(id) => by_verb(state.reactions.get(&id)?, verb).get(actor),
        None => Some(boosts(state, actor).find(|it| verb == Verb::Announce && it.0 == uri)?.1),
    });
    let all = state.reactions.values().flat_map(|all| [&all.likes, &all.boosts]);
    let unfetched = state.deliveries.tasks().filter_map(|task| match task {
        Task::FetchBoosted(booster) if booster.actor == actor => Some(&booster.activity),
        _ => None,
    });
    let shown = boosts(state, actor).map(|(_, id)| id);
    let mut ids = all.filter_map(|it| it.get(actor)).chain(shown).chain(unfetched);
    let activity = by_object.or_else(|| ids.find(|id| id.as_str() == undone.id))?.clone();
    Some(Change::Undo { actor: actor.to_owned(), activity })
}

pub(super) fn delete(state: &State, actor: &str, uri: &str, now_ms: u64) -> Vec<Change> {
    let is_allowed = match state.status(uri) {
        Some(status) => status.author == actor,
        None => knows(state, actor) && is_same_origin(actor, uri) && !state.feed.is_deleted(uri),
    };
    if !is_allowed {
        return Vec::new();
    }
    let kept = state.has(Kind::Received, uri).then(|| Change::delete(Kind::Received, uri, now_ms));
    kept.into_iter().chain([Change::ForgetNote(uri.to_owned())]).collect()
}
