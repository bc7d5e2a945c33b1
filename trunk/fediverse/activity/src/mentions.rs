//! Names mentioned accounts by their actor ids. Apps address replies with these handles.
//!
//! The label of a received mention never decides the domain: Mastodon and Misskey omit it for their
//! own users, and any server can state a wrong one.

use crate::network::{host, is_name, is_same_origin};
use crate::{Actor, Mention, State, Status};

/// The `NAME@DOMAIN` of an account that `status` mentions.
#[must_use]
pub fn handle(state: &State, status: &Status<'_>, mention: &Mention) -> String {
    if status.is_own && mention.handle.contains('@') {
        return mention.handle.clone();
    }
    known_handle(state, &mention.actor).unwrap_or_else(|| derived(&mention.actor, &mention.handle))
}

/// The `NAME@DOMAIN` of any actor.
#[must_use]
pub fn actor_handle(state: &State, id: &str) -> String {
    known_handle(state, id).unwrap_or_else(|| derived(id, ""))
}

/// The URL by which the text of `status` links to a mentioned account, or else its page or id.
#[must_use]
pub fn url(state: &State, status: &Status<'_>, mention: &Mention) -> String {
    let (id, handle) = (mention.actor.as_str(), handle(state, status, mention));
    let page = match id == state.address.actor() {
        true => Some(state.address.page()),
        false => state.feed.actor(id).map(|actor| actor.url.clone()),
    };
    let is_page = |link: &str| match &page {
        Some(page) => link == page,
        None => is_same_origin(link, id) && last_segment(link).eq_ignore_ascii_case(name(&handle)),
    };
    let mut links = status.post.html.split("href=\"").skip(1).filter_map(|it| it.split('"').next());
    let linked = links.find(|link| *link == id || is_page(link));
    linked.or(page.as_deref()).unwrap_or(id).to_owned()
}

/// The id of the account in the received post `parent` that apps were given as `handle`, if that
/// handle was only derived from the id. Looking it up by name could find another account.
#[must_use]
pub fn unverified_participant(state: &State, parent: &str, handle: &str) -> Option<String> {
    let parent = state.status(parent).filter(|it| !it.is_own)?;
    let mentioned = parent.post.mentions.iter().map(|it| (it.actor.as_str(), it.handle.as_str()));
    let mut all = [(parent.author.as_str(), "")].into_iter().chain(mentioned);
    if all
        .clone()
        .filter_map(|it| known_handle(state, it.0))
        .any(|it| it.eq_ignore_ascii_case(handle))
    {
        return None;
    }
    all.find(|(id, label)| derived(id, label).eq_ignore_ascii_case(handle))
        .map(|it| it.0.to_owned())
}

/// The id of the cached account with `handle` that takes part in the received post `parent`. A user
/// and a group can share a handle, so looking it up by name could find the other.
#[must_use]
pub fn known_participant(state: &State, parent: &str, handle: &str) -> Option<String> {
    let parent = state.status(parent).filter(|it| !it.is_own)?;
    let mentioned = parent.post.mentions.iter().map(|it| &it.actor);
    let mut all = [&parent.author].into_iter().chain(mentioned).chain(&parent.post.group);
    all.find(|id| state.feed.actor(id).is_some_and(|it| it.handle.eq_ignore_ascii_case(handle)))
        .cloned()
}

/// Whether a fetched actor confirms the name in a handle that was derived from its id.
#[must_use]
pub fn confirms(actor: &Actor, handle: &str) -> bool {
    [name(&actor.handle), last_segment(&actor.id)]
        .iter()
        .any(|it| it.eq_ignore_ascii_case(name(handle)))
}

fn known_handle(state: &State, id: &str) -> Option<String> {
    let address = &state.address;
    if let Some(local) =
        id.strip_prefix(&format!("{}/users/", address.origin)).filter(|it| is_name(it))
    {
        return Some(format!("{local}@{}", address.domain));
    }
    let known = [
        state.feed.actor(id).map(|it| &it.handle),
        state.follow(id).map(|it| &it.handle),
        state.follower(id).map(|it| &it.handle),
    ];
    known.into_iter().flatten().find(|it| it.contains('@')).cloned()
}

/// The label supplies the name only if the id may be opaque, as Misskey's are.
fn derived(id: &str, label: &str) -> String {
    let last = last_segment(id);
    let is_named = ["/users/", "/u/", "/@"].iter().any(|it| id.ends_with(&format!("{it}{last}")))
        && !last.contains(|it: char| it.is_ascii_digit());
    let names = if is_named { [last, name(label)] } else { [name(label), last] };
    let name = names.into_iter().find(|it| is_name(it)).unwrap_or("_");
    format!("{name}@{}", host(id).unwrap_or_default())
}

fn name(handle: &str) -> &str {
    handle.split('@').next().unwrap_or_default()
}

fn last_segment(url: &str) -> &str {
    url.trim_end_matches('/').rsplit(['/', '@']).next().unwrap_or_default()
}
