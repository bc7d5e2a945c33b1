//! Authenticates and routes the client API. A token writes only its own account's state, and reads
//! that and the public posts of its domain.

mod accounts;
mod adopt;
mod compose;
mod conversations;
mod entities;
mod instance;
mod lists;
mod media;
mod paging;
mod reader;
mod search;
mod settings;
mod statuses;
mod timelines;
mod unsupported;

use crate::local::Local;
use crate::oauth::{Client, covers};
use crate::params::{FORM_BYTES_MAX, Params, header_text};
use crate::reply::{Failure, Reply, respond};
use crate::sessions::{self, Stage};
use crate::{picture, uploads};
use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use rhizome_activity::{Edit, Item, Kind};
use rhizome_home::clock;
use rhizome_node::Node;
use rhizome_social::host::Account;
use serde_json::{Value, json};

/// An authenticated request.
struct Call<'a> {
    account: Account,
    parts: &'a Parts,
    params: Params,
}

impl Call<'_> {
    async fn local(&self) -> Result<Local, Failure> {
        Local::of(&self.account.node, &self.account.address.domain).await
    }

    /// Writes or deletes an entry, and deletes the pictures that it no longer shows.
    fn write(&self, kind: Kind, key: &str, item: Option<Item>) -> Result<(), Failure> {
        let before = self.account.state()?.item(kind, key).map(uploads::files_of);
        let after = item.as_ref().map(uploads::files_of).unwrap_or_default();
        let (key, updated_ms) = (key.to_owned(), clock::now_ms());
        self.account.edit(&[Edit { kind, key, item, updated_ms, announce: true }])?;
        uploads::release(&self.account, before.unwrap_or_default())?;
        Ok(uploads::unlist(&self.account, &after)?)
    }

    /// Adds or removes an entry. Repeating either changes nothing.
    fn toggle(&self, key: &str, item: Item, is_on: bool) -> Result<(), Failure> {
        if self.account.state()?.has(item.kind(), key) == is_on {
            return Ok(());
        }
        self.write(item.kind(), key, is_on.then_some(item))
    }
}

pub(crate) async fn serve(State(node): State<Node>, parts: Parts, body: Body) -> Reply {
    let domain = crate::domain(&node, &parts.headers)?;
    let segments: Vec<&str> = parts.uri.path().split('/').filter(|it| !it.is_empty()).collect();
    let ["api", version @ ("v1" | "v2"), path @ ..] = &segments[..] else {
        return Err(Failure::not_found());
    };
    let (method, is_v2) = (parts.method.as_str(), *version == "v2");
    let token = header_text(&parts.headers, "authorization").rsplit(' ').next().unwrap_or_default();
    let is_app_check = path == ["apps", "verify_credentials"];
    match (method, path) {
        ("GET", ["instance"]) => return instance::describe(&node, &domain, is_v2),
        ("POST", ["apps"]) => {
            let params = Params::read(&parts, body, FORM_BYTES_MAX).await?;
            return Ok(respond(&Client::register(&params)?));
        }
        ("GET", _) if is_omitted_list(path) => return Ok(respond(&json!([]))),
        ("GET", ["timelines", "public"] | ["timelines", "tag", _])
            if token.is_empty() || Client::from_id(token).is_some() =>
        {
            return timelines::public((&node, &domain), None, &parts, path.get(2).copied()).await;
        }
        (_, ["streaming" | "push", ..]) => return Err(Failure::not_found()),
        (_, ["notifications", ..]) if is_v2 => return Err(Failure::not_found()),
        _ => {}
    }
    if is_app_check && let Some(client) = Client::from_id(token) {
        return Ok(respond(&client.describe()));
    }
    let (account, session) = sessions::find(&node, &domain, Stage::Access, token)?
        .ok_or_else(|| Failure::new(StatusCode::UNAUTHORIZED, "The access token is invalid"))?;
    if is_app_check {
        let scopes = Vec::from_iter(session.consent.scopes.split(' '));
        return Ok(respond(&json!({ "name": session.consent.app, "scopes": scopes })));
    }
    if !covers(&session.consent.scopes, &scope(method, path)) {
        let message = "This action is outside the authorized scopes";
        return Err(Failure::new(StatusCode::FORBIDDEN, message));
    }
    let pictures = match path {
        ["media"] => 1,
        ["accounts", "update_credentials"] => 2,
        _ => 0,
    };
    let bytes_max = FORM_BYTES_MAX + pictures * picture::INPUT_BYTES_MAX;
    let params = Params::read(&parts, body, bytes_max).await?;
    let call = Call { account, parts: &parts, params };
    dispatch(&call, method, path).await
}

async fn dispatch(call: &Call<'_>, method: &str, path: &[&str]) -> Reply {
    if method != "GET" {
        unsupported::check(path, &call.params)?;
    }
    if let ["accounts", id, ..] = path {
        adopt::account(call, id).await?;
    }
    let body = match (method, path) {
        (_, [noun @ ("statuses" | "polls"), id, rest @ ..]) => {
            let id = adopt::post(call, id).await?;
            id.restore(on_post(call, method, noun, id.stored(), rest).await?)
        }
        ("GET", _) => return read(call, path).await,
        _ => write(call, method, path).await?,
    };
    Ok(respond(&body))
}

async fn on_post(
    call: &Call<'_>,
    method: &str,
    noun: &str,
    id: &str,
    rest: &[&str],
) -> Result<Value, Failure> {
    let state = || call.account.state();
    if let ("GET", [] | ["context"]) = (method, rest) {
        let post = statuses::find(&*state()?, id)?.id;
        match rest {
            [] => call.account.refresh_post(post).await?,
            _ => call.account.refresh_thread(post).await?,
        }
    }
    match (method, noun, rest) {
        ("GET", "statuses", []) => statuses::get(&*state()?, id),
        ("GET", "statuses", [part]) => statuses::part(&*state()?, id, part),
        ("GET", "polls", []) => statuses::poll(&*state()?, id),
        ("PUT", "statuses", []) => compose::edit(call, id).await,
        ("DELETE", "statuses", []) => compose::delete(call, id),
        ("POST", "statuses", [action]) => statuses::react(call, id, action),
        ("POST", "polls", ["votes"]) => statuses::vote(call, id),
        _ => Err(Failure::not_found()),
    }
}

async fn read(call: &Call<'_>, path: &[&str]) -> Reply {
    let state = || call.account.state();
    let body = match path {
        ["timelines", "home"] => return lists::home(call),
        ["timelines", "public"] | ["timelines", "tag", _] => {
            let (account, tag) = (&call.account, path.get(2).copied());
            let server = (&account.node, account.address.domain.as_str());
            return timelines::public(server, Some(account), call.parts, tag).await;
        }
        ["conversations"] => return conversations::list(call),
        ["notifications"] => return lists::notifications(call),
        ["favourites"] => return lists::marked(call, Kind::Like),
        ["bookmarks"] => return lists::marked(call, Kind::Bookmark),
        ["blocks"] => return lists::accounts(call, Kind::Block, |_, _| true),
        ["mutes"] => return lists::accounts(call, Kind::Mute, |_, _| true),
        ["domain_blocks"] => return lists::domain_blocks(call),
        ["follow_requests"] => {
            return lists::accounts(call, Kind::Follower, |state, it| !state.is_followed_by(it));
        }
        ["accounts", id, "statuses"] => return lists::statuses(call, id).await,
        ["accounts", id, "followers"] => return lists::graph(call, id, Kind::Follower),
        ["accounts", id, "following"] => return lists::graph(call, id, Kind::Follow),
        ["accounts", "verify_credentials"] => settings::credentials(call)?,
        ["accounts", "relationships"] => accounts::relationships(call).await?,
        ["accounts", "lookup"] => accounts::lookup(call).await?,
        ["accounts", "search"] => search::accounts(call).await?.into(),
        ["accounts", id] => accounts::get(&*state()?, id)?,
        ["tags", name] => timelines::tag(&call.account.address.origin, name)?,
        ["notifications", id] => lists::notification(&*state()?, id)?,
        ["media", id] => media::get(call, id)?,
        ["preferences"] => settings::preferences(call)?,
        ["markers"] => settings::markers(call)?,
        ["search"] => search::all(call).await?,
        _ => return Err(Failure::not_found()),
    };
    Ok(respond(&body))
}

async fn write(call: &Call<'_>, method: &str, path: &[&str]) -> Result<Value, Failure> {
    match (method, path) {
        ("POST", ["statuses"]) => compose::create(call).await,
        ("POST", ["conversations", id, action @ ("read" | "unread")]) => {
            conversations::mark(call, id, Some(action))
        }
        ("DELETE", ["conversations", id]) => conversations::mark(call, id, None),
        ("POST", ["media"]) => media::create(call).await,
        ("PUT", ["media", id]) => media::describe(call, id),
        ("PATCH", ["accounts", "update_credentials"]) => settings::update_profile(call).await,
        ("POST", ["accounts" | "follow_requests", id, verb]) => accounts::relate(call, id, verb),
        ("POST" | "DELETE", ["domain_blocks"]) => accounts::block_domain(call, method == "POST"),
        ("POST", ["notifications", "clear"]) => lists::dismiss(call, None),
        ("POST", ["notifications", id, "dismiss"]) => lists::dismiss(call, Some(number(id)?)),
        ("POST", ["markers"]) => settings::set_markers(call),
        ("POST", ["reports"]) => accounts::report(call).await,
        _ => Err(Failure::not_found()),
    }
}

/// The OAuth scope that a route needs.
fn scope(method: &str, path: &[&str]) -> String {
    let noun = match path {
        ["accounts", "verify_credentials"] => return "profile".to_owned(),
        ["timelines", ..] => return "read:statuses".to_owned(),
        [_, _, "favourite" | "unfavourite"] => "favourites",
        [_, _, "bookmark" | "unbookmark"] => "bookmarks",
        [_, _, "block" | "unblock"] | ["domain_blocks"] => "blocks",
        [_, _, "mute" | "unmute"] => "mutes",
        ["accounts", _, _] if method != "GET" => "follows",
        ["follow_requests", ..] | ["accounts", "relationships"] => "follows",
        ["polls" | "markers" | "tags", ..] | [_, _, "statuses"] | ["conversations"] => "statuses",
        ["preferences"] => "accounts",
        ["media", ..] => return "write:media".to_owned(),
        _ => path.first().copied().unwrap_or_default(),
    };
    format!("{}:{noun}", if method == "GET" { "read" } else { "write" })
}

/// Lists of features that Rhizome omits. Clients fail to start unless these exist.
fn is_omitted_list(path: &[&str]) -> bool {
    matches!(
        path,
        ["lists" | "filters" | "custom_emojis" | "announcements" | "followed_tags"]
            | ["suggestions" | "scheduled_statuses" | "featured_tags"]
            | ["trends" | "endorsements" | "directory", ..]
            | ["timelines", "list", ..]
            | ["instance", "peers" | "rules"]
            | ["accounts", "familiar_followers"]
            | ["accounts", _, "featured_tags" | "lists"]
    )
}

fn number(id: &str) -> Result<u64, Failure> {
    id.parse().map_err(|_| Failure::not_found())
}
