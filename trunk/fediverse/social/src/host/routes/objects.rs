//! Actors, posts and collections. A signature identifies the reader; without one, only what
//! anyone may read is served.

use super::{Refusal, Reply, account, admission, blocked, domain, not_found};
use super::{open_account, respond};
use crate::host::directory::{self, Stage};
use crate::host::outbound::header;
use crate::host::{Account, keys, wants_activity};
use axum::extract::{self, Path};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use rhizome_activity::delivery::Verb;
use rhizome_activity::{Kind, State, Viewer, render};
use rhizome_home::clock;
use rhizome_node::Node;
use serde_json::Value;

type Host = extract::State<Node>;

pub(super) async fn instance(node: Host, headers: HeaderMap) -> Reply {
    let domain = domain(&node, &headers)?;
    let (origin, name) = (directory::origin(&node, &domain), directory::host_name(&domain));
    Ok(document(render::instance(&origin, &name, keys::instance(&node)?.public_pem())))
}

pub(super) async fn instance_outbox(node: Host, headers: HeaderMap) -> Reply {
    let actor = render::instance_id(&directory::origin(&node, &domain(&node, &headers)?));
    Ok(document(render::collection(&format!("{actor}/outbox"), 0)))
}

/// Needs no signature, or two servers would each wait for the other's key.
pub(super) async fn actor(node: Host, Path(name): Path<String>, headers: HeaderMap) -> Reply {
    let account = account(&node, &headers, &name)?;
    if is_browser(&headers) && account.stage == Stage::Open {
        return Ok(Redirect::to(&account.address.page()).into_response());
    }
    let _turn = admission::turn(&account).await;
    Ok(document(render::actor(&*account.state()?, account.signing_key()?.public_pem())))
}

pub(super) async fn below_actor(
    node: Host,
    Path((name, rest)): Path<(String, String)>,
    parts: Parts,
) -> Reply {
    let account = open_account(&node, &parts.headers, &name)?;
    if is_browser(&parts.headers)
        && let Some(Ok(id)) = rest.strip_prefix("posts/").map(str::parse::<u64>)
    {
        return Ok(Redirect::to(&account.address.post_page(id)).into_response());
    }
    serve(&account, &rest, &parts).await
}

/// The actor, or the post `id`, at the URL of its web page. A redirect would not do: servers follow
/// it with the first request's signature, which covers the path.
pub async fn serve_page_object(
    node: Node,
    name: String,
    id: Option<u64>,
    parts: Parts,
) -> Response {
    let node = extract::State(node);
    match id {
        Some(id) => below_actor(node, Path((name, format!("posts/{id}"))), parts).await,
        None => actor(node, Path(name), parts.headers).await,
    }
    .into_response()
}

async fn serve(account: &Account, path: &str, parts: &Parts) -> Reply {
    admission::check_rate(account, parts)?;
    let is_required = account.node.settings().social_signed_fetch;
    let is_signed =
        ["signature", "signature-input"].iter().any(|it| parts.headers.contains_key(*it));
    let signer = match is_signed || is_required {
        true => signer(account, parts).await.map(Some),
        false => Ok(None),
    };
    // An open post reads the same for everyone, so a signature that fails does not withhold it.
    let is_optional = !is_required && path.starts_with("posts/");
    let (signer, unverified) = match signer {
        Ok(signer) => (signer, None),
        Err(refusal) if is_optional && refusal.0 != StatusCode::FORBIDDEN => (None, Some(refusal)),
        Err(refusal) => return Err(refusal),
    };
    let _turn = admission::turn(account).await;
    let state = account.state()?;
    if signer.as_ref().is_some_and(|it| state.blocks(it)) {
        return Err(blocked());
    }
    let viewer = signer.as_deref().map_or(Viewer::Anonymous, Viewer::Actor);
    find(&state, path, viewer).map(document).ok_or_else(|| unverified.unwrap_or_else(not_found))
}

async fn signer(account: &Account, parts: &Parts) -> Result<String, Refusal> {
    let claim = admission::claim(account, parts, None)?;
    Ok(admission::signer(account, &claim, None).await?.id)
}

fn find(state: &State, path: &str, viewer: Viewer<'_>) -> Option<Value> {
    let (id, now_ms) = (format!("{}/{path}", state.address.actor()), clock::now_ms());
    let note = |post: &str| render::note(state, post.parse().ok()?, viewer, now_ms);
    match path.split('/').collect::<Vec<_>>()[..] {
        ["followers"] => Some(render::collection(&id, state.follower_count())),
        ["following"] => Some(render::collection(&id, state.count(Kind::Follow))),
        ["outbox"] => {
            let posts = state.own.keys().filter_map(|id| state.post(*id));
            let mut outbox =
                render::collection(&id, posts.filter(|it| it.visibility.is_open()).count());
            outbox["first"] = format!("{id}/{}", u64::MAX).into();
            Some(outbox)
        }
        ["outbox", before] => {
            Some(render::outbox_page(state, viewer, before.parse().ok()?, now_ms))
        }
        ["posts", post] => note(post),
        ["posts", post, "activity"] => note(post).as_ref().map(render::create),
        ["posts", post, "replies"] => render::replies(state, post.parse().ok()?, viewer),
        ["posts", post, "replies", after] => {
            render::replies_page(state, post.parse().ok()?, after.parse().ok()?, viewer)
        }
        ["posts", post, name @ ("likes" | "shares")] => {
            let verb = if name == "likes" { Verb::Like } else { Verb::Announce };
            render::reactions(state, post.parse().ok()?, verb, viewer)
        }
        _ => None,
    }
}

fn is_browser(headers: &HeaderMap) -> bool {
    header(headers, "accept").contains("text/html") && !wants_activity(headers)
}

fn document(object: Value) -> Response {
    respond(render::MEDIA_TYPE, render::document(object))
}
