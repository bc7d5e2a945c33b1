//! Resolves the handles and URLs that the owner types.

use super::outbound::{Client, Failure};
use super::{Account, fetch, refused};
use futures_util::future::join_all;
use rhizome_activity::delivery::Task;
use rhizome_activity::limits::MENTIONS_MAX;
use rhizome_activity::{Actor, Mention, Post, Refusal, Visibility, html, inbox, mentions, network};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use std::cmp::Reverse;

/// Which of the actors with one handle a caller needs.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Wanted {
    First,
    All,
}

pub(super) async fn compose(account: &Account, post: &mut Post) -> Result<(), ApiError> {
    let handles: Vec<_> =
        html::handles(&post.text).into_iter().map(|it| qualify(account, it)).collect();
    if handles.len() > MENTIONS_MAX {
        return Err(refused(&Refusal::Limit(MENTIONS_MAX, "mentions in a post")));
    }
    let required = handles.first().filter(|_| post.visibility == Visibility::Direct).cloned();
    let lookups: Vec<_> = handles.into_iter().map(|it| mention(account, post, it)).collect();
    let mut mentions = Vec::new();
    for found in join_all(lookups).await {
        mentions.extend(found?);
    }
    if let Some(handle) = required.filter(|_| mentions.is_empty()) {
        let message = format!("cannot send the direct post: there is no account {handle}");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    // A bare `@name` links to the first mention with that name, which must be the local one.
    let local = format!("@{}", account.address.domain);
    mentions.sort_by_key(|mention: &Mention| !mention.handle.ends_with(&local));
    (post.html, post.tags) = (html::from_text(&post.text, &mentions), html::tags(&post.text));
    post.mentions = mentions;
    Ok(())
}

async fn mention(
    account: &Account,
    post: &Post,
    handle: String,
) -> Result<Option<Mention>, ApiError> {
    if let Some(known) = post.mentions.iter().find(|it| it.handle.eq_ignore_ascii_case(&handle)) {
        return Ok(Some(known.clone()));
    }
    let is_optional = post.visibility != Visibility::Direct;
    let (participant, known) = match &post.in_reply_to {
        Some(parent) => {
            let state = account.state()?;
            let known = mentions::known_participant(&state, parent, &handle);
            (mentions::unverified_participant(&state, parent, &handle), known)
        }
        None => (None, None),
    };
    let found = match actor(account, participant.as_ref().or(known.as_ref()).unwrap_or(&handle))
        .await
    {
        Err(error) if is_optional && error.id == Problem::PEER_UNREACHABLE.id => None,
        found => found?.filter(|actor| participant.is_none() || mentions::confirms(actor, &handle)),
    };
    if let Some(id) = participant.filter(|_| found.is_none() && !is_optional) {
        let message = format!("cannot send the direct post: cannot confirm that {id} is {handle}");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    Ok(found.map(|actor| Mention { actor: actor.id, handle }))
}

fn qualify(account: &Account, query: &str) -> String {
    let query = query.trim().trim_start_matches("acct:").trim_start_matches('@');
    if query.contains(['@', '/']) {
        query.to_owned()
    } else {
        format!("{query}@{}", account.address.domain)
    }
}

pub(super) async fn actor(account: &Account, query: &str) -> Result<Option<Actor>, ApiError> {
    Ok(actors(account, query, Wanted::First).await?.into_iter().next())
}

/// The actors that a handle or URL names, a user before a group. A leading `!` selects the group.
pub(super) async fn actors(
    account: &Account,
    query: &str,
    wanted: Wanted,
) -> Result<Vec<Actor>, ApiError> {
    let group = query.trim().strip_prefix('!');
    let (query, state) = (qualify(account, group.unwrap_or(query)), account.state()?);
    let has_kind = |actor: &Actor| actor.is_group || group.is_none();
    let is_meant = |actor: &&Actor| {
        has_kind(actor) && (actor.id == query || actor.handle.eq_ignore_ascii_case(&query))
    };
    let own = state.own_actor();
    if is_meant(&&own) {
        return Ok(vec![own]);
    }
    let mut cached: Vec<_> = state.feed.actors.values().filter(is_meant).cloned().collect();
    drop(state);
    // A handle can pass to a new account.
    cached.sort_by_key(|actor| (actor.is_group, Reverse(actor.fetched_ms)));
    cached.dedup_by_key(|actor| actor.is_group);
    // Only WebFinger knows whether a cached actor has a namesake.
    let is_complete = |first: &Actor| {
        group.is_some() || first.id == query || (wanted == Wanted::First && !first.is_group)
    };
    if cached.first().is_some_and(|first| is_recent(first) && is_complete(first)) {
        return unblocked(account, cached);
    }
    let found = match fetch_actors(account, &Client::of(account)?, &query).await {
        Err(Failure::Transient(_)) if !cached.is_empty() => return unblocked(account, cached),
        fetched => optional(fetched, &query)?,
    };
    let Some(mut found) = found else {
        return unblocked(account, cached.into_iter().filter(is_recent).collect());
    };
    account.append(&mut |state, now_ms| {
        Ok(found.iter().flat_map(|actor| inbox::remember(state, actor, now_ms)).collect())
    })?;
    found.retain(has_kind);
    found.sort_by_key(|actor| actor.is_group);
    found.dedup_by_key(|actor| actor.is_group);
    unblocked(account, found)
}

fn is_recent(actor: &Actor) -> bool {
    actor.fetched_ms + fetch::ACTOR_AGE_MS_MAX > clock::now_ms()
}

fn unblocked(account: &Account, actors: Vec<Actor>) -> Result<Vec<Actor>, ApiError> {
    let mut allowed = Vec::new();
    for actor in actors {
        if !super::is_blocked(&account.node, &actor.id)? {
            allowed.push(actor);
        }
    }
    Ok(allowed)
}

async fn fetch_actors(
    account: &Account,
    client: &Client,
    query: &str,
) -> Result<Vec<Actor>, Failure> {
    if network::is_web_url(query) {
        return Ok(vec![fetch::actor(client, query).await?]);
    }
    let (mut found, mut absent) = (Vec::new(), None);
    for id in fetch::webfinger(client, query).await?.0 {
        let cached = account.loaded.log.cached().feed.actor(&id).cloned();
        let cached = cached.filter(|it| is_recent(it) && it.handle.eq_ignore_ascii_case(query));
        let fetched = match cached {
            Some(actor) => Ok(actor),
            None => fetch::actor(client, &id).await,
        };
        match fetched {
            Err(failure @ Failure::Permanent(_)) => absent = Some(failure),
            // The namesake must not stand in for an actor that is only unreachable.
            other => found.push(other?),
        }
    }
    absent.filter(|_| found.is_empty()).map_or(Ok(found), Err)
}

pub(super) async fn post(account: &Account, url: &str) -> Result<Option<u64>, ApiError> {
    let id_of = |uri: &str| account.state().map(|state| state.status(uri).map(|status| status.id));
    if let Some(id) = id_of(url)? {
        return Ok(Some(id));
    }
    let fetched = fetch::post(account, &Client::of(account)?, url).await;
    let Some((author, incoming)) = optional(fetched, url)? else { return Ok(None) };
    let (task, note) = (Task::FetchPost(1), incoming.note);
    account
        .append(&mut |state, now_ms| Ok(inbox::fetched(state, &task, &author, &note, now_ms)))?;
    id_of(&note.uri)
}

fn optional<T>(fetched: Result<T, Failure>, subject: &str) -> Result<Option<T>, ApiError> {
    match fetched {
        Err(Failure::Permanent(reason)) => {
            tracing::debug!(subject, reason, "fediverse lookup found nothing");
            Ok(None)
        }
        other => other.map(Some).map_err(|failure| failure.explain(subject)),
    }
}
