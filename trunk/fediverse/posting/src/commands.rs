//! The everyday methods. Each change is saved in the pod first, and then synced if possible.

use crate::client::{Client, is_responding, unexpected};
use crate::document::Document;
use crate::import::list::is_domain;
use crate::keyring::Link;
use crate::protocol::{Request, Response};
use crate::store::{self, Scan};
use crate::sync;
use rhizome_activity::time::DAY_MS;
use rhizome_activity::{Follow, Item, Mark, Poll, PollOption, Post, edit, post_id};
use rhizome_api::social::{
    Relation, SocialAccount, SocialCode, SocialPostRequest, SocialProgress, SocialRelateRequest,
    SocialSaved, SocialSignedOut, SocialSyncRequest,
};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_mastodon::picture::Picture;
use rhizome_mastodon::sessions::CODE_LIFETIME_MS;
use rhizome_node::{Caller, Identity};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, timeout};

/// How long a command that also works offline waits for a connection, and then for the host.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) async fn status(caller: &Caller) -> Result<SocialAccount, ApiError> {
    let identity = &caller.person()?;
    let (link, mut host_error) = (Link::existing(identity)?, None);
    if link.enabled {
        let compare = async {
            let (mut client, link) = open(caller).await?;
            sync::compare(&mut client, &link).await
        };
        match if_online(identity, &link, compare).await {
            Ok(account) => return Ok(account),
            Err(reason) => host_error = Some(reason),
        }
    }
    Ok(SocialAccount { host_error, ..sync::describe(&Scan::all(identity)?, &link) })
}

pub(crate) async fn sync_now(
    caller: &Caller,
    request: SocialSyncRequest,
    progress: Sender<SocialProgress>,
) -> Result<SocialAccount, ApiError> {
    let (mut client, link) = open(caller).await?;
    sync::run_with(&mut client, &link, &request, Some(&progress)).await
}

pub(crate) async fn post(
    caller: &Caller,
    request: SocialPostRequest,
) -> Result<SocialSaved, ApiError> {
    let (identity, created_ms) = (&caller.person()?, clock::now_ms());
    let link = Link::enabled(identity)?;
    if let Some(target) = &link.moved_to {
        let moved =
            ApiError::new(Problem::PRECONDITION, format!("the account has moved to {target}"));
        return Err(moved.hint("post there, or run: rhizome social move --undo"));
    }
    let usage = |message: &str| ApiError::new(Problem::USAGE, message);
    let visibility = serde_json::from_value(request.visibility.into())
        .map_err(|_| usage("visibility must be public, unlisted, followers or direct"))?;
    if request.text.trim().is_empty() && request.images.is_empty() {
        return Err(usage("a post needs text or a picture"));
    }
    if request.descriptions.len() > request.images.len() {
        return Err(usage("there are more descriptions than pictures"));
    }
    let mut pictures = Vec::new();
    for (index, path) in request.images.iter().enumerate() {
        let description = request.descriptions.get(index).map_or("", String::as_str);
        let file = store::read_file(path)?;
        let picture = block_in_place(|| Picture::new(&file, description));
        let named = |it: ApiError| ApiError { message: format!("{path}: {}", it.message), ..it };
        pictures.push(picture.map_err(named)?);
    }
    let options = request.choices.into_iter().map(|title| PollOption { title, votes: 0 }).collect();
    let poll = Poll { options, ends_ms: Some(created_ms + DAY_MS), ..Poll::default() };
    let post = Post {
        text: request.text,
        sensitive: request.warning.is_some(),
        summary: request.warning.unwrap_or_default(),
        visibility,
        in_reply_to: request.reply_to,
        poll: Some(poll).filter(|poll| !poll.options.is_empty()),
        created_ms,
        ..Post::default()
    };
    let id = post_id(created_ms, u16::from_be_bytes(clock::random()));
    let mut document = post_document(id, post, &pictures)?;
    attach(identity, &mut document, &pictures)?;
    store::write(identity, vec![document.write()?]).await?;
    publish(caller, &link, &document, link.address.post_page(id)).await
}

/// A checked post, still without its attachments.
pub(crate) fn post_document(
    id: u64,
    post: Post,
    pictures: &[Picture],
) -> Result<Document, ApiError> {
    let media = pictures.iter().map(|picture| picture.media.clone()).collect();
    checked(&id.to_string(), Item::Post(Box::new(Post { media, ..post })))
}

pub(crate) fn attach(
    identity: &Arc<Identity>,
    document: &mut Document,
    pictures: &[Picture],
) -> Result<(), ApiError> {
    for Picture { media, bytes } in pictures {
        document.images.push(store::attach(identity, &media.location, bytes)?);
    }
    Ok(())
}

pub(crate) async fn relate(
    caller: &Caller,
    request: SocialRelateRequest,
) -> Result<SocialSaved, ApiError> {
    let (mut client, link) = open(caller).await?;
    // An app may have changed the same relation.
    sync::run(&mut client, &link, None).await?;
    let document = write_relation(&client, &link, &request).await?;
    drop(client);
    publish(caller, &link, &document, document.key.clone()).await
}

/// Writes or deletes a relation's document, unless it is in that state already.
pub(crate) async fn write_relation(
    client: &Client,
    link: &Link,
    request: &SocialRelateRequest,
) -> Result<Document, ApiError> {
    let (target, created_ms) = (request.target.trim().trim_start_matches('@'), clock::now_ms());
    let mark = Mark { created_ms, author: None };
    let document = if request.relation == Relation::Block && is_domain(target) {
        checked(&target.to_lowercase(), Item::DomainBlock(mark))?
    } else if target.contains(['@', '/']) {
        let found = client.call(&link.host, Request::Resolve(target.to_owned())).await?;
        let Response::Actor { id, handle } = found else { return Err(unexpected()) };
        let item = match request.relation {
            _ if id == link.address.actor() => {
                return Err(ApiError::new(Problem::INVALID, "that is your own account"));
            }
            Relation::Follow => Item::Follow(Follow { created_ms, handle, ..Follow::default() }),
            Relation::Block => Item::Block(mark),
            Relation::Mute => Item::Mute(rhizome_activity::Mute { mark, ..Default::default() }),
        };
        checked(&id, item)?
    } else {
        let message = format!("`{target}` is not an account; use NAME@DOMAIN or a profile URL");
        return Err(ApiError::new(Problem::USAGE, message));
    };
    let changes = match (store::read(&client.identity, &document.name())?, request.undo) {
        (Some(_), true) => vec![rhizome_request::delete(&document.name().path())?],
        (None, false) => vec![document.write()?],
        _ => Vec::new(),
    };
    store::write(&client.identity, changes).await.map(|()| document)
}

pub(crate) async fn login(caller: &Caller) -> Result<SocialCode, ApiError> {
    let (client, link) = open(caller).await?;
    let Response::Code(code) = client.call(&link.host, Request::Login).await? else {
        return Err(unexpected());
    };
    let server = link.address.origin.trim_start_matches("https://").to_owned();
    Ok(SocialCode { server, code: Secret(code), expires_ms: clock::now_ms() + CODE_LIFETIME_MS })
}

pub(crate) async fn logout(caller: &Caller) -> Result<SocialSignedOut, ApiError> {
    let (client, link) = open(caller).await?;
    let Response::Apps(apps) = client.call(&link.host, Request::Logout).await? else {
        return Err(unexpected());
    };
    Ok(SocialSignedOut { apps })
}

/// The link is read under the lock, because a move changes it.
pub(crate) async fn open(caller: &Caller) -> Result<(Client, Link), ApiError> {
    let client = Client::lock(caller.node(), &caller.person()?).await;
    Link::enabled(&client.identity).map(|link| (client, link))
}

fn checked(key: &str, item: Item) -> Result<Document, ApiError> {
    edit::check(key, &item).map_err(|refusal| rhizome_social::refused(&refusal))?;
    Ok(Document::new(key, item))
}

/// Tries to sync a saved change. The background sync takes over if that fails.
async fn publish(
    caller: &Caller,
    link: &Link,
    document: &Document,
    url: String,
) -> Result<SocialSaved, ApiError> {
    let (identity, path) = (caller.person()?, document.name().path());
    let syncing = async {
        let (mut client, link) = open(caller).await?;
        sync::run(&mut client, &link, None).await
    };
    let pending = match if_online(&identity, link, syncing).await {
        Ok(account) => account.refused.into_iter().find(|it| it.path == path).map(|it| it.reason),
        Err(reason) => Some(reason),
    };
    Ok(SocialSaved { path, url, pending })
}

/// Runs `work`, and gives up soon if the connection is missing or has stalled.
async fn if_online(
    identity: &Identity,
    link: &Link,
    work: impl Future<Output = Result<SocialAccount, ApiError>>,
) -> Result<SocialAccount, String> {
    let mut work = Box::pin(work);
    let mut result = timeout(CONNECT_TIMEOUT, &mut work).await;
    let deadline = Instant::now() + SYNC_TIMEOUT;
    while result.is_err() && is_responding(identity, &link.host) && Instant::now() < deadline {
        result = timeout(CHECK_INTERVAL, &mut work).await;
    }
    let result = result.map_err(|_| "the cloud peer is not responding".to_owned())?;
    result.map_err(|error| error.message)
}
