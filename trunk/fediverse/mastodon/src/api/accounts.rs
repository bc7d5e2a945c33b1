//! Finding other accounts, and the owner's relations to them.

use super::{Call, adopt, entities, number, statuses};
use crate::params::Params;
use crate::reply::Failure;
use rhizome_activity::{
    Follow, Follower, Item, Kind, Mark, Mute, State, actor_number, network, time,
};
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

/// The accounts with a handle or URL: a user and a group can share a handle.
pub(super) async fn resolve_all(call: &Call<'_>, query: &str) -> Result<Vec<Value>, Failure> {
    let found = call.account.resolve_actors(query).await?;
    let state = call.account.state()?;
    Ok(found.iter().map(|actor| entities::account(&state, &actor.id)).collect())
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

pub(super) async fn relationships(call: &Call<'_>) -> Result<Value, Failure> {
    let ids = call.params.list("id");
    for id in ids.iter().take(RESULTS_MAX) {
        adopt::account(call, id).await?;
    }
    let state = call.account.state()?;
    let actors = ids.iter().take(RESULTS_MAX).filter_map(|id| find(&state, id).ok());
    Ok(actors.map(|actor| entities::relationship(&state, &actor)).collect())
}

pub(super) fn relate(call: &Call<'_>, id: &str, verb: &str) -> Result<Value, Failure> {
    let state = call.account.state()?;
    let actor = &find(&state, id)?;
    let handle = entities::actor(&state, actor).handle.clone();
    let (follow, follower) = (state.follow(actor).cloned(), state.follower(actor).cloned());
    let muted = match state.item(Kind::Mute, actor) {
        Some(Item::Mute(mute)) => mute.mark.clone(),
        _ => mark(),
    };
    drop(state);
    match verb {
        "follow" => {
            let new = Follow { created_ms: clock::now_ms(), handle, ..Follow::default() };
            let follow = with_settings(follow.unwrap_or(new), &call.params)?;
            call.write(Kind::Follow, actor, Some(Item::Follow(follow)))?;
        }
        "mute" => {
            let keeps_notifications = call.params.flag("notifications") == Some(false);
            let mute = Mute { mark: muted, keeps_notifications };
            call.write(Kind::Mute, actor, Some(Item::Mute(mute)))?;
        }
        "unfollow" => call.write(Kind::Follow, actor, None)?,
        "unmute" => call.write(Kind::Mute, actor, None)?,
        "block" | "unblock" => call.toggle(actor, Item::Block(mark()), verb == "block")?,
        "authorize" => {
            let approved = Follower { approved: true, ..follower.ok_or_else(Failure::not_found)? };
            call.write(Kind::Follower, actor, Some(Item::Follower(approved)))?;
        }
        "reject" | "remove_from_followers" => call.write(Kind::Follower, actor, None)?,
        _ => return Err(Failure::not_found()),
    }
    Ok(entities::relationship(&*call.account.state()?, actor))
}

/// Following again changes only the settings that the request names.
fn with_settings(mut follow: Follow, params: &Params) -> Result<Follow, Failure> {
    follow.hides_boosts = params.flag("reblogs").map_or(follow.hides_boosts, |shown| !shown);
    follow.notifies = params.flag("notify").unwrap_or(follow.notifies);
    if params.has("languages") {
        let languages = params.list("languages").into_iter().map(super::compose::language);
        follow.languages = languages.collect::<Result<_, _>>()?;
    }
    Ok(follow)
}

pub(super) fn block_domain(call: &Call<'_>, is_on: bool) -> Result<Value, Failure> {
    let domain = url::Host::parse(call.params.text("domain").trim());
    let domain = domain.map_err(|_| Failure::invalid("The domain is invalid"))?;
    call.toggle(&domain.to_string(), Item::DomainBlock(mark()), is_on).map(|()| json!({}))
}

pub(super) async fn report(call: &Call<'_>) -> Result<Value, Failure> {
    let (params, mut posts) = (&call.params, Vec::new());
    let (category, ids) = (params.filled("category").unwrap_or("other"), params.list("status_ids"));
    if !["spam", "legal", "violation", "other"].contains(&category) {
        return Err(Failure::invalid("The category must be spam, legal, violation or other"));
    }
    adopt::account(call, params.text("account_id")).await?;
    // More than this many are refused anyway.
    for id in ids.iter().take(RESULTS_MAX) {
        let id = adopt::post(call, id).await?;
        posts.push(statuses::find(&*call.account.state()?, id.stored())?.uri);
    }
    let state = call.account.state()?;
    let actor = find(&state, params.text("account_id"))?;
    let (comment, forward) = (params.text("comment"), params.is_set("forward"));
    let is_elsewhere = |domain: &&str| !network::is_under(&actor, |it| it == *domain);
    if forward && params.list("forward_to_domains").iter().any(is_elsewhere) {
        return Err(Failure::invalid("A report can be forwarded only to the account's server"));
    }
    // Neither the operator's list nor a `Flag` has a field for the category.
    let text = match category {
        "other" => comment.to_owned(),
        _ => format!("[{category}] {comment}"),
    };
    let id = call.account.report(&actor, &posts, &text, forward)?;
    Ok(json!({
        "id": id.to_string(),
        "action_taken": false,
        "category": category,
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
