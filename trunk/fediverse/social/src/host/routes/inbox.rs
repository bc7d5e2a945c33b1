//! An account's inbox. It responds with 202 only once the activity's effect is stored.

use super::{Refusal, admission, blocked, excess, not_found, open_account, refusal, unavailable};
use crate::host::outbound::Client;
use crate::host::{Account, conversations, is_blocked, relay, reports};
use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::extract::{self, Path, Request};
use axum::http::StatusCode;
use rhizome_activity::inbox::{self, Rejection, Relay};
use rhizome_activity::limits::INBOX_BYTES_MAX;
use rhizome_activity::parse::{self, Activity};
use rhizome_activity::{Actor, Change, Item, State};
use rhizome_api::ApiError;
use rhizome_home::clock;
use rhizome_node::Node;
use serde_json::Value;
use std::time::Duration;

const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// The stored size at which an account takes nothing more from strangers, until its feed expires.
/// The feed and reactions do not count towards the quota, or strangers could fill it.
const UNCHARGED_BYTES_MAX: u64 = 64 << 20;

pub(super) async fn receive(
    extract::State(node): extract::State<Node>,
    Path((name, rest)): Path<(String, String)>,
    request: Request,
) -> Result<StatusCode, Refusal> {
    if rest != "inbox" {
        return Err(not_found());
    }
    let (parts, body) = request.into_parts();
    let account = open_account(&node, &parts.headers, &name)?;
    admission::check_rate(&account, &parts)?;
    let bytes = read(body).await?;
    let claim = admission::claim(&account, &parts, Some(&bytes))?;
    let value: Value =
        serde_json::from_slice(&bytes).map_err(|it| refusal(StatusCode::BAD_REQUEST, it))?;
    let malformed =
        || refusal(StatusCode::BAD_REQUEST, "an activity needs a type, actor and object");
    let activity = parse::activity(&value).ok_or_else(malformed)?;
    if is_blocked(&node, activity.actor)? {
        return Err(blocked());
    }
    // A group relays every vote. Nothing depends on them, so neither key nor state is read.
    if matches!(activity.body, parse::Body::Ignored) {
        return Ok(StatusCode::ACCEPTED);
    }
    let stored = {
        let _turn = admission::turn(&account).await;
        let state = account.state()?;
        // Servers send these to everyone, and the key is gone.
        if matches!(activity.body, parse::Body::DeleteActor)
            && !inbox::knows(&state, activity.actor)
        {
            return Ok(StatusCode::ACCEPTED);
        }
        // A forwarded activity is signed by another account than its actor.
        let has_key = |actor: &&Actor| actor.keys.iter().any(|key| key.id == claim.key_id);
        let presumed = state.feed.actor(activity.actor).filter(has_key);
        presumed.or_else(|| state.feed.actors.values().find(has_key)).cloned()
    };
    let sender = admission::signer(&account, &claim, stored).await?;
    handle(&account, &sender, &activity).await.map(|()| StatusCode::ACCEPTED)
}

async fn read(body: Body) -> Result<Bytes, Refusal> {
    let too_large = || refusal(StatusCode::PAYLOAD_TOO_LARGE, "the activity is too large");
    if body.size_hint().lower() > INBOX_BYTES_MAX as u64 {
        return Err(too_large());
    }
    let read = tokio::time::timeout(BODY_TIMEOUT, to_bytes(body, INBOX_BYTES_MAX)).await;
    read.map_err(|elapsed| refusal(StatusCode::REQUEST_TIMEOUT, elapsed))?.map_err(|_| too_large())
}

async fn handle(account: &Account, sender: &Actor, activity: &Activity<'_>) -> Result<(), Refusal> {
    let can_grow = matches!(activity.body, parse::Body::Post { .. } | parse::Body::Do(..));
    if can_grow && is_closed_to(account, sender) {
        return Err(excess());
    }
    let relayed = Relay::of(&account.loaded.log.cached(), &sender.id, activity);
    if let Some((relayed, url)) = relayed {
        return check(account, sender, &relayed, url).await;
    }
    match &activity.body {
        parse::Body::Post { object, is_new } => {
            let Some(post) = parse::note(object, sender, clock::now_ms()) else { return Ok(()) };
            let _turn = admission::turn(account).await;
            commit(account, &|state, now_ms| inbox::post(state, sender, &post, *is_new, now_ms))
        }
        // An account's own blocks do not keep reports about it from the operator.
        parse::Body::Flag(objects, comment) => {
            Ok(reports::receive(account, &sender.id, objects, comment)?)
        }
        _ => {
            let _turn = admission::turn(account).await;
            commit(account, &|state, now_ms| inbox::plan(state, sender, activity, now_ms))
        }
    }
}

fn is_closed_to(account: &Account, sender: &Actor) -> bool {
    let (bytes, state) = (account.loaded.log.bytes() as u64, account.loaded.log.cached());
    // An entry is in the snapshot, its indexes and possibly a page.
    bytes > UNCHARGED_BYTES_MAX + 3 * state.entry_bytes && state.follow(&sender.id).is_none()
}

/// Applies what the origin serves at `url`, or postpones that while the origin is down.
async fn check(
    account: &Account,
    sender: &Actor,
    relayed: &Relay,
    url: &str,
) -> Result<(), Refusal> {
    if account.loaded.log.cached().blocks(&sender.id) {
        return Err(blocked());
    }
    let origin = relay::origin(account, &Client::of(account)?, url, relayed).await;
    let _turn = admission::turn(account).await;
    if let Ok(origin) = origin {
        return commit(account, &|state, now_ms| relayed.apply(state, url, &origin, now_ms));
    }
    let is_postponed = account.commit(|state, _| {
        let changes = Vec::from_iter(relayed.postpone(state, url));
        let is_postponed = !changes.is_empty();
        Ok((changes, is_postponed))
    })?;
    if is_postponed { Ok(()) } else { Err(unavailable()) }
}

fn commit(
    account: &Account,
    plan: &impl Fn(&State, u64) -> Result<Vec<Change>, Rejection>,
) -> Result<(), Refusal> {
    let rejection = account.commit(|state, now_ms| match plan(state, now_ms) {
        Ok(changes) => Ok((within_quota(account, state, changes)?, None)),
        Err(rejection) => Ok((Vec::new(), Some(rejection))),
    })?;
    match rejection {
        None => Ok(()),
        Some(Rejection::Blocked) => Err(blocked()),
        Some(Rejection::Excess) => Err(excess()),
    }
}

/// With a full quota, a mention stays in the feed only, and a new follower must try again later.
fn within_quota(
    account: &Account,
    state: &State,
    changes: Vec<Change>,
) -> Result<Vec<Change>, ApiError> {
    for change in &changes {
        if let Change::Put { kind, key, item: Some(item), .. } = change
            && !matches!(item, Item::Received(_))
            && !state.has(*kind, key)
        {
            account.check_growth(state, item.bytes() as u64)?;
        }
    }
    conversations::within_quota(account, state, changes)
}
