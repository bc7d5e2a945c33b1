//! Incoming follows, their responses, and moves.

use super::{notify, remember};
use crate::delivery::{Task, Verb};
use crate::parse::Reference;
use crate::render::action_id;
use crate::{Actor, Change, Edit, Follow, Follower, Item, Kind, NotificationKind, State, edit};

pub(super) fn follower(actor: &Actor, activity: &str, approved: bool) -> Follower {
    let inbox = actor.shared_inbox.as_ref().unwrap_or(&actor.inbox).clone();
    Follower { activity: activity.to_owned(), handle: actor.handle.clone(), inbox, approved }
}

/// A repeated `Follow` is accepted again: its server may have lost the first response.
pub(super) fn request(state: &State, sender: &Actor, activity: &str, now_ms: u64) -> Vec<Change> {
    let (actor, old) = (sender.id.as_str(), state.follower(&sender.id));
    let respond = |accepted| {
        let task = Task::Respond { accepted, activity: activity.to_owned() };
        Change::send(task, actor)
    };
    let is_full = old.is_none() && edit::check_capacity(state, Kind::Follower).is_err();
    if is_full || state.moved_to.is_some() {
        return vec![respond(false)];
    }
    let approved = state.is_followed_by(actor) || !state.profile().locked;
    let (new, mut changes) = (follower(sender, activity, approved), Vec::new());
    if old != Some(&new) {
        changes.push(Change::put(actor, Item::Follower(new), now_ms));
    }
    if old.is_none() {
        let kind =
            if approved { NotificationKind::Follow } else { NotificationKind::FollowRequest };
        changes.extend(notify(state, kind, actor, None));
    }
    changes.extend(approved.then(|| respond(true)));
    changes
}

pub(super) fn response(
    state: &State,
    actor: &str,
    accepted: bool,
    request: Reference<'_>,
    now_ms: u64,
) -> Vec<Change> {
    let is_meant = |follow: &&Follow| {
        request.verb == Some(Verb::Follow)
            || request.id == action_id(&state.address, Verb::Follow, actor, follow.created_ms)
    };
    match state.follow(actor).filter(is_meant) {
        Some(_) if !accepted => vec![Change::delete(Kind::Follow, actor, now_ms)],
        Some(follow) if !follow.accepted => {
            vec![Change::put(actor, Item::Follow(Follow { accepted, ..follow.clone() }), now_ms)]
        }
        _ => Vec::new(),
    }
}

pub(super) fn undo(
    state: &State,
    actor: &str,
    undone: Reference<'_>,
    now_ms: u64,
) -> Option<Change> {
    let has_id = state.follower(actor)?.activity == undone.id && !undone.id.is_empty();
    let is_ours = undone.object.is_some_and(|object| object == state.address.actor());
    let is_meant = has_id || (undone.verb == Some(Verb::Follow) && is_ours);
    is_meant.then(|| Change::delete(Kind::Follower, actor, now_ms))
}

pub(super) fn end_both(state: &State, actor: &str, now_ms: u64) -> Vec<Change> {
    let kinds = [Kind::Follow, Kind::Follower].into_iter().filter(|kind| state.has(*kind, actor));
    kinds.map(|kind| Change::delete(kind, actor, now_ms)).collect()
}

/// Follows the freshly fetched `target` instead of `from`, if it lists `from` as an alias.
#[must_use]
pub fn moved(state: &State, from: &str, target: &Actor, now_ms: u64) -> Vec<Change> {
    let is_alias = target.id != from && target.profile.also_known_as.iter().any(|it| it == from);
    if !is_alias || !state.has(Kind::Follow, from) {
        return Vec::new();
    }
    let (old, handle) = (state.follow(from).cloned().unwrap_or_default(), target.handle.clone());
    let follow = Follow { created_ms: now_ms, handle, accepted: false, ..old };
    let mut edits = vec![
        Edit::put(&target.id, Item::Follow(follow), now_ms),
        Edit::delete(Kind::Follow, from, now_ms),
    ];
    edits.extend(state.item(Kind::Mute, from).map(|it| Edit::put(&target.id, it.clone(), now_ms)));
    let plans: Result<Vec<_>, _> = edits.iter().map(|it| edit::plan(state, it, now_ms)).collect();
    [remember(state, target, now_ms), plans.unwrap_or_default().concat()].concat()
}
