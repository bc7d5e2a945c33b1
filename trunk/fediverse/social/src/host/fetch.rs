//! Fetches remote objects. An object is trusted only if it was served at its own id.

use super::Account;
use super::outbound::{Client, Failure, Reply, header};
use rhizome_activity::inbox::Origin;
use rhizome_activity::parse::{self, Incoming};
use rhizome_activity::time::DAY_MS;
use rhizome_activity::{Actor, network, render};
use rhizome_home::clock;
use serde_json::Value;
use url::Url;

/// The age at which a cached actor is fetched again before it is used.
pub(super) const ACTOR_AGE_MS_MAX: u64 = DAY_MS;

const JRD: &str = "application/jrd+json, application/json";

/// What a URL's own origin serves for it.
pub(super) enum Served {
    Object(Value),
    /// 410, or a `Tombstone`.
    Gone,
    NotFound,
}

impl Served {
    pub(super) fn object(self) -> Result<Value, Failure> {
        match self {
            Self::Object(object) => Ok(object),
            Self::Gone => Err(Failure::permanent("the server responded with 410 Gone")),
            Self::NotFound => Err(Failure::permanent("the server responded with 404 Not Found")),
        }
    }
}

/// An actor by its id, its web page or the id of its key.
pub(super) async fn actor(client: &Client, url: &str) -> Result<Actor, Failure> {
    let mut found = served(client, url).await?.object()?;
    if let Some(owner) = parse::key_owner(&found).map(str::to_owned) {
        found = served(client, &owner).await?.object()?;
    }
    read_actor(client, &found).await
}

pub(super) async fn actor_at_origin(client: &Client, id: &str) -> Result<Origin, Failure> {
    Ok(match served(client, id).await? {
        Served::Object(found) => Origin::Actor(Box::new(read_actor(client, &found).await?)),
        Served::Gone => Origin::Gone,
        Served::NotFound => Origin::NotFound,
    })
}

async fn read_actor(client: &Client, found: &Value) -> Result<Actor, Failure> {
    let actor = parse::actor(found, clock::now_ms());
    let mut actor = actor.ok_or_else(|| Failure::permanent("this is not an account"))?;
    // A server can claim any domain for its handles, so that domain must agree.
    if let Ok((_, Some(canonical))) = webfinger(client, &actor.handle).await
        && canonical != actor.handle
        && webfinger(client, &canonical).await.is_ok_and(|(ids, _)| ids.contains(&actor.id))
    {
        actor.handle = canonical;
    }
    Ok(actor)
}

/// The actor with exactly this id, from the loaded account if its copy is recent.
pub(super) async fn known_actor(
    account: &Account,
    client: &Client,
    id: &str,
) -> Result<Actor, Failure> {
    let cached = account.loaded.log.cached().feed.actor(id).cloned();
    match cached {
        Some(cached) if cached.fetched_ms + ACTOR_AGE_MS_MAX > clock::now_ms() => Ok(cached),
        stale => match actor(client, id).await {
            Ok(actor) if actor.id == id => Ok(actor),
            Ok(_) => stale.ok_or_else(|| Failure::permanent("the account has another id")),
            Err(failure) => stale.ok_or(failure),
        },
    }
}

pub(super) async fn post(
    account: &Account,
    client: &Client,
    url: &str,
) -> Result<(Actor, Incoming), Failure> {
    read_post(account, client, &served(client, url).await?.object()?).await
}

pub(super) async fn post_at_origin(
    account: &Account,
    client: &Client,
    id: &str,
) -> Result<Origin, Failure> {
    Ok(match served(client, id).await? {
        Served::Object(found) => Origin::Post(Box::new(read_post(account, client, &found).await?)),
        Served::Gone => Origin::Gone,
        Served::NotFound => Origin::NotFound,
    })
}

async fn read_post(
    account: &Account,
    client: &Client,
    found: &Value,
) -> Result<(Actor, Incoming), Failure> {
    let author = known_actor(account, client, parse::author(found).ok_or_else(not_a_post)?).await?;
    let incoming = parse::note(found, &author, clock::now_ms()).ok_or_else(not_a_post)?;
    Ok((author, incoming))
}

pub(super) fn not_a_post() -> Failure {
    Failure::permanent("this is not a post")
}

/// A collection or one of its pages. Its id may differ from `url`, but its origin may not.
pub(super) async fn page(client: &Client, url: &str) -> Result<Value, Failure> {
    let (location, reply) = client.get(url, render::MEDIA_TYPE).await?;
    if !network::is_same_origin(url, location.as_str()) {
        return Err(Failure::permanent("the collection redirects to another server"));
    }
    document(&reply)
}

/// A handle's actor ids, and its canonical form. After a 404, the domain's host-meta may name
/// another WebFinger endpoint.
pub(super) async fn webfinger(
    client: &Client,
    handle: &str,
) -> Result<(Vec<String>, Option<String>), Failure> {
    let unknown = || Failure::permanent("the handle is unknown");
    let (name, domain) = network::split_handle(handle).ok_or_else(unknown)?;
    let (base, resource) =
        (format!("https://{domain}/.well-known"), format!("acct:{name}@{domain}"));
    let standard = format!("{base}/webfinger?");
    let (_, mut reply) = client.request(&format!("{standard}resource={resource}"), JRD).await?;
    if reply.status() == 404 {
        let (_, meta) = client.get(&format!("{base}/host-meta"), "application/xrd+xml").await?;
        let url = parse::host_meta(meta.body(), &resource).filter(|it| !it.starts_with(&standard));
        (_, reply) = client.request(&url.ok_or_else(unknown)?, JRD).await?;
    }
    if reply.status() != 200 {
        return Err(Failure::refused(&reply));
    }
    let response = serde_json::from_slice(reply.body()).map_err(Failure::permanent)?;
    parse::webfinger(&response).ok_or_else(unknown)
}

/// The object at `url`, or at the id that it names there.
pub(super) async fn served(client: &Client, url: &str) -> Result<Served, Failure> {
    let mut url = url.to_owned();
    for is_first in [true, false] {
        let (location, reply) = client.request(&url, render::MEDIA_TYPE).await?;
        // No other server, and no other id, can declare the object deleted.
        let is_origin = is_first && network::is_same_origin(&url, location.as_str());
        let found = match reply.status().as_u16() {
            200 => document(&reply)?,
            404 if is_origin => return Ok(Served::NotFound),
            410 if is_origin => return Ok(Served::Gone),
            _ => return Err(Failure::refused(&reply)),
        };
        let id =
            parse::id(&found["id"]).ok_or_else(|| Failure::permanent("the object has no id"))?;
        if is_origin && id == url && parse::is_tombstone(&found) {
            return Ok(Served::Gone);
        }
        let is_at_id =
            id.split('#').next().and_then(|id| Url::parse(id).ok()).as_ref() == Some(&location);
        if is_at_id || (id == url && network::is_same_origin(id, location.as_str())) {
            return Ok(Served::Object(found));
        }
        id.clone_into(&mut url);
    }
    Err(Failure::permanent("the object is not served at its id"))
}

fn document(reply: &Reply) -> Result<Value, Failure> {
    // Otherwise a file that a user uploaded there could pass for an object.
    if !is_activity_type(header(reply.headers(), "content-type")) {
        return Err(Failure::permanent("the response is not an ActivityPub document"));
    }
    serde_json::from_slice(reply.body()).map_err(Failure::permanent)
}

fn is_activity_type(content_type: &str) -> bool {
    content_type.starts_with(render::MEDIA_TYPE)
        || (content_type.starts_with("application/ld+json")
            && content_type.contains("activitystreams"))
}
