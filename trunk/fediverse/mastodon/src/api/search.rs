//! Searches the accounts, posts and hashtags that the viewer has or that its domain has published.

use super::reader::{Reader, Source};
use super::{Call, accounts, entities, timelines};
use crate::params::Params;
use crate::reply::Failure;
use rhizome_activity::search::{Query, fold};
use rhizome_activity::{Kind, Status, Visibility, actor_number, hashtag, network};
use rhizome_home::blocking::block_in_place;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const RESULTS_MAX: usize = 80;
const POSTS_DEFAULT: usize = 20;

/// Searching a neighbour's posts loads its account, so only those that posted last are searched.
const NEIGHBOURS_MAX: usize = 50;

pub(super) async fn all(call: &Call<'_>) -> Result<Value, Failure> {
    let (params, query) = (&call.params, call.params.text("q").trim());
    let kind = params.filled("type");
    if kind.is_some_and(|it| !["accounts", "hashtags", "statuses"].contains(&it)) {
        return Err(Failure::invalid("The type must be accounts, hashtags or statuses"));
    }
    let (wants, is_url) = (|it| kind.is_none_or(|kind| kind == it), network::is_web_url(query));
    let mut statuses = Vec::new();
    if wants("statuses")
        && is_url
        && params.number("offset") <= Some(0)
        && let Some(id) = call.account.resolve_post(query).await?
    {
        let state = call.account.state()?;
        statuses.extend(state.status_by_id(id).and_then(|it| entities::status(&state, &it)));
    }
    let accounts = match wants("accounts") && statuses.is_empty() {
        true => accounts(call).await?,
        false => Vec::new(),
    };
    let mut hashtags = Vec::new();
    if !is_url && kind != Some("accounts") {
        let local = call.local().await?;
        let reader = Reader { state: &*call.account.state()?, local: &local };
        if let Some(query) = Query::parse(query).filter(|_| wants("statuses")) {
            statuses = local.finish(block_in_place(|| posts(&reader, params, &query)))?;
        }
        if wants("hashtags") {
            let entity = |name: String| match call.parts.uri.path().contains("/v1/") {
                true => name.into(),
                false => timelines::tag_entity(&call.account.address.origin, &name),
            };
            hashtags = window(params, POSTS_DEFAULT, tags(&reader, query).map(entity));
        }
    }
    Ok(json!({ "accounts": accounts, "statuses": statuses, "hashtags": hashtags }))
}

/// Searches the known accounts and the neighbours. With `resolve`, a handle or URL is also fetched.
pub(super) async fn accounts(call: &Call<'_>) -> Result<Vec<Value>, Failure> {
    let (params, query) = (&call.params, call.params.text("q").trim().trim_start_matches('@'));
    if query.is_empty() {
        return Ok(Vec::new());
    }
    if params.is_set("resolve") && !params.is_set("following") && query.contains(['@', '/']) {
        let found = accounts::resolve_all(call, query).await?;
        if !found.is_empty() {
            return Ok(window(params, RESULTS_MAX, found.into_iter()));
        }
    }
    let (local, query) = (call.local().await?, fold(query));
    let state = &*call.account.state()?;
    let is_match = |id: &str, names: [&str; 2]| {
        names.iter().any(|name| fold(name).contains(&query))
            && (!params.is_set("following") || state.has(Kind::Follow, id))
    };
    let own = state.own_actor();
    let known = [&own].into_iter().chain(state.feed.actors.values().filter(|it| it.id != own.id));
    let known = known.filter(|it| is_match(&it.id, [&it.handle, &it.profile.display_name]));
    let neighbours = local.neighbours().filter(|it| {
        let (id, handle) = (it.address.actor(), it.address.handle());
        (it.is_listed || query == it.address.name || query == handle)
            && id != own.id
            && state.feed.actor(&id).is_none()
            && is_match(&id, [&handle, &it.display_name])
    });
    let neighbours = neighbours.filter_map(|it| Some(entities::neighbour(&*local.state(it)?)));
    let found = known.map(|it| entities::account(state, &it.id)).chain(neighbours);
    local.finish(window(params, RESULTS_MAX, found))
}

/// Newest first.
fn posts(reader: &Reader<'_>, params: &Params, query: &Query) -> Vec<Value> {
    let (state, from) = (reader.state, params.number("account_id"));
    let is_from = |author: &str| from.is_none_or(|it| it == actor_number(author));
    let mut all: BTreeMap<u64, Source<'_>> = BTreeMap::new();
    let mut loaded = BTreeSet::new();
    let local = reader.local_posts(|by, _| from.is_none() || is_from(&by.address.actor()));
    for (id, author) in local.into_iter().rev().filter_map(|(id, it)| Some((id, it?))) {
        if loaded.len() < NEIGHBOURS_MAX {
            loaded.insert(&author.address.name);
        }
        all.extend(loaded.contains(&author.address.name).then_some((id, Some(author))));
    }
    let notes = state.feed.notes.iter().filter(|(_, note)| !reader.is_copy(note));
    all.extend(notes.map(|(id, _)| id).chain(state.own.keys()).map(|id| (*id, None)));
    let is_in_range = |id: u64| {
        params.number("min_id").is_none_or(|it| it < id)
            && params.number("max_id").is_none_or(|it| id < it)
    };
    let select =
        |it: &Status<'_>| query.matches(it.post) && is_from(&it.author) && !state.hides(&it.author);
    let all = all.into_iter().rev().filter(|(id, _)| is_in_range(*id));
    window(params, POSTS_DEFAULT, all.filter_map(|(id, source)| reader.render(id, source, select)))
}

/// The hashtags of public posts that start with `query`, in alphabetical order.
fn tags(reader: &Reader<'_>, query: &str) -> impl Iterator<Item = String> {
    let (state, start) = (reader.state, hashtag::fold(query));
    let neighbours = reader.local.neighbours().filter(|it| !state.hides(&it.address.actor()));
    let local = neighbours.flat_map(|it| &it.posts).flat_map(|post| &post.tags).cloned();
    let notes = state.feed.notes.values().filter(|it| {
        it.post.visibility == Visibility::Public && !reader.is_copy(it) && !state.hides(&it.author)
    });
    let received = notes.flat_map(|note| &note.post.tags).map(|name| hashtag::fold(name));
    let found = local.chain(received).filter(|name| !start.is_empty() && name.starts_with(&start));
    BTreeSet::from_iter(found).into_iter()
}

/// Applies `offset` and `limit`.
fn window(params: &Params, default: usize, all: impl Iterator<Item = Value>) -> Vec<Value> {
    let number = |name| params.number(name).map(|it| usize::try_from(it).unwrap_or(usize::MAX));
    let limit = number("limit").unwrap_or(default).min(RESULTS_MAX);
    all.skip(number("offset").unwrap_or(0)).take(limit).collect()
}
