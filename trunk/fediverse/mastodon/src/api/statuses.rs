//! Reading posts and threads, and reacting to them.

use super::accounts::mark;
use super::{Call, entities, number};
use crate::reply::Failure;
use rhizome_activity::{Item, Kind, State, Status, TimelineItem, Viewer, Vote, may_see};
use rhizome_home::clock;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The most ancestors, descendants or reacting accounts in one response.
const RELATED_MAX: usize = 200;

/// A post by its id, or by the id of one of its boosts.
pub(super) fn find<'a>(state: &'a State, id: &str) -> Result<Status<'a>, Failure> {
    let id = number(id)?;
    let found = state.status_by_id(id).or_else(|| state.status(&timeline_item(state, id)?.uri));
    found.filter(|it| may_see(state, it, Viewer::Owner)).ok_or_else(Failure::not_found)
}

fn timeline_item(state: &State, id: u64) -> Option<&TimelineItem> {
    state.own.get(&id).or_else(|| state.feed.home.get(&id))
}

pub(super) fn get(state: &State, id: &str) -> Result<Value, Failure> {
    let rendered = match timeline_item(state, number(id)?) {
        Some(item) => entities::item(state, number(id)?, item),
        None => entities::status(state, &find(state, id)?),
    };
    rendered.ok_or_else(Failure::not_found)
}

pub(super) fn part(state: &State, id: &str, part: &str) -> Result<Value, Failure> {
    let status = find(state, id)?;
    let reactions = state.reactions.get(&status.id);
    let (others, kind) = match part {
        "context" => return Ok(context(state, &status)),
        // The host keeps only the current version.
        "history" => return Ok(entities::status(state, &status).into_iter().collect()),
        "source" if status.is_own => {
            let post = status.post;
            return Ok(json!({ "id": id, "text": post.text, "spoiler_text": post.summary }));
        }
        "favourited_by" => (reactions.map(|it| &it.likes), Kind::Like),
        "reblogged_by" => (reactions.map(|it| &it.boosts), Kind::Boost),
        _ => return Err(Failure::not_found()),
    };
    let own = state.has(kind, &status.uri).then(|| state.address.actor());
    let actors = own.iter().chain(others.into_iter().flat_map(|it| it.keys()));
    Ok(actors.take(RELATED_MAX).map(|actor| entities::account(state, actor)).collect())
}

fn context(state: &State, status: &Status<'_>) -> Value {
    let mut seen = BTreeSet::from([status.id]);
    let (mut ancestors, mut descendants, mut post) = (Vec::new(), Vec::new(), status.post);
    while let Some(parent) = post.in_reply_to.as_ref().and_then(|uri| state.status(uri))
        && ancestors.len() < RELATED_MAX
        && seen.insert(parent.id)
    {
        ancestors.extend(entities::status(state, &parent));
        post = parent.post;
    }
    ancestors.reverse();
    let mut stack = Vec::from_iter(state.replies(&status.uri).into_iter().rev());
    while let Some(reply) = stack.pop().filter(|_| descendants.len() < RELATED_MAX) {
        if seen.insert(reply.id) && !state.hides(&reply.author) {
            descendants.extend(entities::status(state, &reply));
            stack.extend(state.replies(&reply.uri).into_iter().rev());
        }
    }
    json!({ "ancestors": ancestors, "descendants": descendants })
}

pub(super) fn react(call: &Call<'_>, id: &str, action: &str) -> Result<Value, Failure> {
    let (id, uri) = find(&*call.account.state()?, id).map(|it| (it.id, it.uri))?;
    let item = match action {
        "favourite" | "unfavourite" => Item::Like(mark()),
        "reblog" | "unreblog" => Item::Boost(mark()),
        "bookmark" | "unbookmark" => Item::Bookmark(mark()),
        _ => return Err(Failure::not_found()),
    };
    call.toggle(&uri, item, !action.starts_with("un"))?;
    let state = call.account.state()?;
    let boost = state.entry(Kind::Boost, &uri).filter(|_| action == "reblog");
    get(&state, &boost.map_or(id, |entry| entry.id).to_string())
}

pub(super) fn poll(state: &State, id: &str) -> Result<Value, Failure> {
    entities::poll(state, &find(state, id)?).ok_or_else(Failure::not_found)
}

pub(super) fn vote(call: &Call<'_>, id: &str) -> Result<Value, Failure> {
    let uri = find(&*call.account.state()?, id)?.uri;
    let choices: Result<Vec<usize>, _> =
        call.params.list("choices").into_iter().map(str::parse).collect();
    let choices = choices.map_err(|_| Failure::invalid("A choice must be a number"))?;
    call.write(Kind::Vote, &uri, Some(Item::Vote(Vote { created_ms: clock::now_ms(), choices })))?;
    poll(&*call.account.state()?, id)
}
