//! Finding other accounts, and the owner's relations to them.

use super::{Call, entities, number, statuses};
use crate::reply::Failure;
use rhizome_activity::{Follow, Follower, Item, Kind, Mark, State, actor_number, time};
use rhizome_home::clock;
use serde_json::{Value, json};

const RESULTS_MAX: usize = 80;

/// The actor id behind an account id.
pub(super) fn find(state: &State, id: &str) -> Result<String, Failure> {
    let (id, own) = (number(id)?, state.address.actor());
    let cached = state.feed.actors.get(&id).map(|actor| actor.id.as_str());
    let kinds = [Kind::Follow, Kind::Block, Kind::Mute, Kind::Follower];
    let related = kinds.into_iter().flat_map(|kind| state.live(kind)).map(|(key, _)| key);
    let named = state.feed.notes.values().flat_map(|note| {
        note.post.mentions.iter().map(|it| it.actor.as_str()).chain([note.author.as_str()])
    });
    let mut known = cached.into_iter().chain([own.as_str()]).chain(related).chain(named);
    known.find(|actor| actor_number(actor) == id).map(str::to_owned).ok_or_else(Failure::not_found)
}

pub(super) fn get(state: &State, id: &str) -> Result<Value, Failure> {
    Ok(entities::account(state, &find(state, id)?))
}

pub(super) async fn lookup(call: &Call<'_>) -> Result<Value, Failure> {
    resolve(call, call.params.text("acct")).await?.ok_or_else(Failure::not_found)
}

/// Searches the known accounts. With `resolve`, a full handle or URL is also fetched.
pub(super) async fn search(call: &Call<'_>) -> Result<Vec<Value>, Failure> {
    let query = call.params.text("q").trim().trim_start_matches('@');
    if query.is_empty() || call.params.number("offset") > Some(0) {
        return Ok(Vec::new());
    }
    if call.params.is_set("resolve")
        && query.contains(['@', '/'])
        && let Some(found) = resolve(call, query).await?
    {
        return Ok(vec![found]);
    }
    let (state, query) = (call.account.state()?, query.to_lowercase());
    let own = state.own_actor();
    let others = state.feed.actors.values().filter(|actor| actor.id != own.id);
    let found = [&own].into_iter().chain(others).filter(|actor| {
        let names = [&actor.handle, &actor.profile.display_name];
        names.iter().any(|name| name.to_lowercase().contains(&query))
            && (!call.params.is_set("following") || state.has(Kind::Follow, &actor.id))
    });
    let limit = call.params.number("limit").map_or(RESULTS_MAX, |it| RESULTS_MAX.min(it as usize));
    Ok(found.take(limit).map(|actor| entities::account(&state, &actor.id)).collect())
}

async fn resolve(call: &Call<'_>, name: &str) -> Result<Option<Value>, Failure> {
    let (address, mut name) = (&call.account.address, name.trim_start_matches('@').to_owned());
    if !name.contains(['@', '/']) {
        name = format!("{name}@{}", address.domain);
    }
    let id = match name.eq_ignore_ascii_case(&address.handle()) {
        true => Some(address.actor()),
        false => call.account.resolve_actor(&name).await?.map(|actor| actor.id),
    };
    let state = call.account.state()?;
    Ok(id.map(|id| entities::account(&state, &id)))
}

pub(super) fn relationships(call: &Call<'_>) -> Result<Value, Failure> {
    let (state, ids) = (call.account.state()?, call.params.list("id"));
    let actors = ids.iter().take(RESULTS_MAX).filter_map(|id| find(&state, id).ok());
    Ok(actors.map(|actor| entities::relationship(&state, &actor)).collect())
}

pub(super) fn relate(call: &Call<'_>, id: &str, verb: &str) -> Result<Value, Failure> {
    let state = call.account.state()?;
    let actor = &find(&state, id)?;
    let handle = entities::actor(&state, actor).handle.clone();
    let follower = state.follower(actor).cloned();
    drop(state);
    let (created_ms, is_on) = (clock::now_ms(), !verb.starts_with("un"));
    match verb {
        "follow" | "unfollow" => {
            let follow = Follow { created_ms, handle, ..Follow::default() };
            call.toggle(actor, Item::Follow(follow), is_on)?;
        }
        "mute" if call.params.number("duration") > Some(0) => {
            return Err(Failure::invalid("This server does not support timed mutes"));
        }
        "block" | "unblock" => call.toggle(actor, Item::Block(mark()), is_on)?,
        "mute" | "unmute" => call.toggle(actor, Item::Mute(Default::default()), is_on)?,
        "authorize" => {
            let approved = Follower { approved: true, ..follower.ok_or_else(Failure::not_found)? };
            call.write(Kind::Follower, actor, Some(Item::Follower(approved)))?;
        }
        "reject" | "remove_from_followers" => call.write(Kind::Follower, actor, None)?,
        _ => return Err(Failure::not_found()),
    }
    Ok(entities::relationship(&*call.account.state()?, actor))
}

pub(super) fn block_domain(call: &Call<'_>, is_on: bool) -> Result<Value, Failure> {
    let domain = url::Host::parse(call.params.text("domain").trim());
    let domain = domain.map_err(|_| Failure::invalid("The domain is invalid"))?;
    call.toggle(&domain.to_string(), Item::DomainBlock(mark()), is_on).map(|()| json!({}))
}

pub(super) fn report(call: &Call<'_>) -> Result<Value, Failure> {
    let (state, params) = (call.account.state()?, &call.params);
    let (actor, ids) = (find(&state, params.text("account_id"))?, params.list("status_ids"));
    let posts = ids.iter().map(|id| statuses::find(&state, id).map(|status| status.uri));
    let posts = posts.collect::<Result<Vec<_>, _>>()?;
    let (comment, forward) = (params.text("comment"), params.is_set("forward"));
    let id = call.account.report(&actor, &posts, comment, forward)?;
    Ok(json!({
        "id": id.to_string(),
        "action_taken": false,
        "category": "other",
        "comment": comment,
        "forwarded": forward,
        "created_at": time::format(clock::now_ms()),
        "status_ids": ids,
        "target_account": entities::account(&state, &actor),
    }))
}

pub(super) fn mark() -> Mark {
    Mark { created_ms: clock::now_ms(), author: None }
}
