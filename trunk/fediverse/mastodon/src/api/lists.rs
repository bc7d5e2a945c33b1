//! Timelines, notifications and the other paginated lists.

use super::paging::page;
use super::reader::Reader;
use super::{Call, accounts, entities, number};
use crate::reply::{Failure, Reply};
use rhizome_activity::{Change, Kind, Notification, Post, State, hashtag, network, time, timeline};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) fn home(call: &Call<'_>) -> Reply {
    let state = &*call.account.state()?;
    Ok(page(call, &state.feed.home, |id, item| {
        timeline::home(state, id).and_then(|_| entities::item(state, id, item))
    }))
}

/// The owner's posts, or those of another account that have reached this one or are public here.
pub(super) async fn statuses(call: &Call<'_>, id: &str) -> Reply {
    let (author, address) = (accounts::find(&*call.account.state()?, id)?, &call.account.address);
    let is_neighbour =
        author != address.actor() && network::is_same_origin(&author, &address.origin);
    let local = if is_neighbour { Some(call.local().await?) } else { None };
    let (state, params) = (&*call.account.state()?, &call.params);
    let [pinned, only_media, no_replies, no_boosts] =
        ["pinned", "only_media", "exclude_replies", "exclude_reblogs"].map(|it| params.is_set(it));
    let is_excluded = |post: &Post| {
        let lacks = |tag: &str| !hashtag::is_in(post, &hashtag::fold(tag));
        pinned
            || (only_media && post.media.is_empty())
            || (no_replies && post.in_reply_to.is_some())
            || params.filled("tagged").is_some_and(lacks)
    };
    if author == state.address.actor() {
        return Ok(page(call, &state.own, |id, item| {
            if is_excluded(state.status(&item.uri)?.post) || (no_boosts && item.booster.is_some()) {
                return None;
            }
            entities::item(state, id, item)
        }));
    }
    if let Some(local) = &local {
        let reader = Reader { state, local };
        let mut posts = reader.local_posts(|by, _| by.address.actor() == author);
        let notes = state.feed.notes.iter().filter(|(_, it)| it.author == author);
        posts.extend(notes.filter(|(_, it)| !reader.is_copy(it)).map(|(id, _)| (*id, None)));
        return local.finish(page(call, &posts, |id, source| {
            reader.render(id, *source, |it| !is_excluded(it.post))
        }));
    }
    Ok(page(call, &state.feed.notes, |id, note| {
        if note.author != author || is_excluded(&note.post) {
            return None;
        }
        entities::status(state, &state.status_by_id(id)?)
    }))
}

pub(super) fn notifications(call: &Call<'_>) -> Reply {
    let state = &*call.account.state()?;
    let (included, excluded) = (call.params.list("types"), call.params.list("exclude_types"));
    let from = call.params.number("account_id");
    Ok(page(call, &state.feed.notifications, |id, event| {
        let kind = json!(event.kind);
        let kind = kind.as_str()?;
        let is_wanted = (included.is_empty() || included.contains(&kind))
            && !excluded.contains(&kind)
            && from.is_none_or(|it| it == rhizome_activity::actor_number(&event.actor));
        if is_wanted { render_notification(state, id, event) } else { None }
    }))
}

pub(super) fn notification(state: &State, id: &str) -> Result<Value, Failure> {
    let id = number(id)?;
    let found = state.feed.notifications.get(&id);
    found.and_then(|it| render_notification(state, id, it)).ok_or_else(Failure::not_found)
}

fn render_notification(state: &State, id: u64, event: &Notification) -> Option<Value> {
    let mut body = json!({
        "id": id.to_string(),
        "type": event.kind,
        "created_at": time::format(id >> 16),
        "account": entities::account(state, &event.actor),
    });
    if let Some(uri) = &event.post {
        body["status"] = entities::status(state, &state.status(uri)?)?;
    }
    (!state.silences(&event.actor)).then_some(body)
}

pub(super) fn dismiss(call: &Call<'_>, id: Option<u64>) -> Result<Value, Failure> {
    Ok(call.account.commit(|_, _| Ok((vec![Change::Dismiss(id)], json!({}))))?)
}

/// Liked or bookmarked posts.
pub(super) fn marked(call: &Call<'_>, kind: Kind) -> Reply {
    entries(call, kind, &|state, uri| entities::status(state, &state.status(uri)?))
}

/// Followers or followed accounts. Only the owner's are known.
pub(super) fn graph(call: &Call<'_>, id: &str, kind: Kind) -> Reply {
    let is_own = accounts::find(&*call.account.state()?, id)? == call.account.address.actor();
    accounts(call, kind, |state, actor| match kind {
        Kind::Follower => is_own && state.is_followed_by(actor),
        _ => is_own && state.follow(actor).is_some_and(|follow| follow.accepted),
    })
}

pub(super) fn accounts(call: &Call<'_>, kind: Kind, keep: impl Fn(&State, &str) -> bool) -> Reply {
    entries(call, kind, &|state, id| keep(state, id).then(|| entities::account(state, id)))
}

pub(super) fn domain_blocks(call: &Call<'_>) -> Reply {
    entries(call, Kind::DomainBlock, &|_, domain| Some(domain.into()))
}

fn entries(call: &Call<'_>, kind: Kind, render: &dyn Fn(&State, &str) -> Option<Value>) -> Reply {
    let state = &*call.account.state()?;
    let keys: BTreeMap<u64, &str> = state.live(kind).map(|(key, entry)| (entry.id, key)).collect();
    Ok(page(call, &keys, |_, key| render(state, key)))
}
