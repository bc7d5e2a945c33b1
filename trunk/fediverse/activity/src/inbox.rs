//! Turns other servers' activities into changes. An empty plan means: acknowledge, store nothing.

mod follows;
mod posts;
mod refresh;
mod relay;

pub use follows::moved;
pub use posts::{fetched, post};
pub use refresh::refreshed;
pub use relay::{Origin, Relay, gone};

use crate::delivery::{Task, Verb};
use crate::limits::TASKS_MAX;
use crate::parse::{Activity, Body};
use crate::{Actor, Change, Item, Kind, Notification, NotificationKind, State};

/// Why an activity is not acknowledged.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Rejection {
    /// The owner blocks the sender.
    Blocked,
    /// It exceeds a limit.
    Excess,
}

/// The changes for an activity that `sender` signed. Posts go to [`post`] once they are parsed,
/// other accounts' activities go to [`Relay`], and reports go to the operator.
///
/// # Errors
///
/// Fails if the sender is blocked, or the account has too many unfinished tasks.
pub fn plan(
    state: &State,
    sender: &Actor,
    activity: &Activity<'_>,
    now_ms: u64,
) -> Result<Vec<Change>, Rejection> {
    let (actor, own) = (sender.id.as_str(), state.address.actor());
    // A blocked account may still withdraw its posts.
    if state.blocks(actor) && !matches!(activity.body, Body::Delete(_) | Body::DeleteActor) {
        return Err(Rejection::Blocked);
    }
    let changes = match activity.body {
        _ if activity.actor != actor || actor == own => Vec::new(),
        Body::Do(Verb::Follow, object) if object == own => {
            follows::request(state, sender, activity.id, now_ms)
        }
        Body::Do(Verb::Block, object) if object == own => follows::end_both(state, actor, now_ms),
        Body::Do(verb @ (Verb::Like | Verb::Announce), uri) => {
            posts::react(state, activity, verb, uri)
        }
        Body::Respond(accepted, follow) => {
            follows::response(state, actor, accepted, follow, now_ms)
        }
        Body::Undo(undone) => {
            let unfollow = follows::undo(state, actor, undone, now_ms);
            unfollow.or_else(|| posts::undo(state, actor, undone)).into_iter().collect()
        }
        Body::Delete(uri) => posts::delete(state, actor, uri, now_ms),
        Body::UpdateActor if knows(state, actor) => vec![Change::fetch(Task::FetchActor, actor)],
        Body::DeleteActor => return Ok(deleted(state, actor, now_ms)),
        Body::Move(target) if state.has(Kind::Follow, actor) => {
            vec![Change::fetch(Task::FetchMoved(actor.to_owned()), target)]
        }
        _ => Vec::new(),
    };
    finish(state, sender, changes, now_ms)
}

/// Whether the account stores anything about an actor.
#[must_use]
pub fn knows(state: &State, actor: &str) -> bool {
    state.feed.actor(actor).is_some()
        || state.has(Kind::Follower, actor)
        || state.has(Kind::Follow, actor)
}

/// Caches an actor unless a newer copy exists, and updates its inbox if it is a follower.
#[must_use]
pub fn remember(state: &State, actor: &Actor, now_ms: u64) -> Vec<Change> {
    let is_current =
        state.feed.actor(&actor.id).is_some_and(|it| it.fetched_ms >= actor.fetched_ms);
    if is_current || actor.id == state.address.actor() {
        return Vec::new();
    }
    let mut changes = vec![Change::Actor(Box::new(actor.clone()))];
    if let Some(old) = state.follower(&actor.id) {
        let new = follows::follower(actor, &old.activity, old.approved);
        changes.extend(
            (new.inbox != old.inbox).then(|| Change::put(&actor.id, Item::Follower(new), now_ms)),
        );
    }
    changes
}

fn deleted(state: &State, actor: &str, now_ms: u64) -> Vec<Change> {
    let mut changes = follows::end_both(state, actor, now_ms);
    for (uri, entry) in state.live(Kind::Received) {
        if matches!(&entry.item, Some(Item::Received(note)) if note.author == actor) {
            changes.push(Change::delete(Kind::Received, uri, now_ms));
        }
    }
    changes.extend(knows(state, actor).then(|| Change::ForgetActor(actor.to_owned())));
    changes
}

fn finish(
    state: &State,
    sender: &Actor,
    changes: Vec<Change>,
    now_ms: u64,
) -> Result<Vec<Change>, Rejection> {
    if changes.is_empty() {
        return Ok(changes);
    }
    let schedules = changes.iter().any(|change| matches!(change, Change::Schedule { .. }));
    if schedules && state.deliveries.tasks().len() >= TASKS_MAX {
        return Err(Rejection::Excess);
    }
    Ok(remember(state, sender, now_ms).into_iter().chain(changes).collect())
}

fn notify(
    state: &State,
    kind: NotificationKind,
    actor: &str,
    post: Option<&str>,
) -> Option<Change> {
    let new = Notification { kind, actor: actor.to_owned(), post: post.map(str::to_owned) };
    let is_wanted =
        !state.silences(actor) && !state.feed.notifications.values().any(|it| *it == new);
    is_wanted.then_some(Change::Notify(new))
}
