//! Creating, restoring, moving and deleting the hosted account. Each can be repeated to resume.

use crate::client::{Client, is_connected, unexpected};
use crate::document::{Document, Name};
use crate::keyring::{self, Link};
use crate::protocol::{Request, Response};
use crate::store::{self, Scan};
use crate::sync::{self, Progress};
use rhizome_activity::{Address, Item, Kind, PROFILE_KEY, Profile};
use rhizome_api::social::{
    SocialAccount, SocialDisableRequest, SocialEnableRequest, SocialProgress, SocialRestoreRequest,
    TRUST,
};
use rhizome_api::{ApiError, Problem, Secret, word};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Caller, Identity, Node};
use rhizome_social::SigningKey;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Sender;

pub(crate) const MOVE_POLL: Duration = Duration::from_millis(500);
pub(crate) const MOVE_POLLS_MAX: u32 = 1_200;

pub(crate) async fn enable(
    caller: &Caller,
    request: SocialEnableRequest,
) -> Result<SocialAccount, ApiError> {
    if !request.accept {
        return Err(ApiError::new(
            Problem::NEEDS_ANSWER,
            format!("set `accept` to agree: {TRUST}"),
        ));
    }
    let identity = &caller.person()?;
    let client = &mut Client::lock(caller.node(), identity).await;
    let link = match Link::read(identity)?.filter(|link| link.enabled) {
        Some(link) => link,
        None => relocate(client, None, false).await?,
    };
    // A profile that the host already has must not be replaced by an empty one.
    sync::run(client, &link, None).await?;
    change_profile(identity, |profile| {
        profile.locked |= request.locked;
        if let Some(name) = request.name {
            profile.display_name = name;
        }
    })
    .await?;
    sync::run(client, &link, None).await
}

pub(crate) async fn restore(
    caller: &Caller,
    request: SocialRestoreRequest,
    progress: Sender<SocialProgress>,
) -> Result<SocialAccount, ApiError> {
    let identity = &caller.person()?;
    let client = &mut Client::lock(caller.node(), identity).await;
    let has_old_host = is_connected(identity, &Link::existing(identity)?.host);
    let link = relocate(client, request.words.as_ref(), has_old_host).await?;
    finish(client, link, Some(&progress)).await
}

/// The account's part of `peer.move`.
pub(crate) async fn leave(
    node: &Node,
    identity: &Arc<Identity>,
    old: DeviceId,
    words: Option<&Secret>,
) -> Result<(), ApiError> {
    let (client, old) = (&mut Client::lock(node, identity).await, old.to_string());
    let link = match Link::read(identity)?.filter(|link| link.enabled) {
        Some(link) if link.host == old => relocate(client, words, true).await?,
        Some(link) if link.leaving == Some(old) => link,
        _ => return Ok(()),
    };
    finish(client, link, None).await.map(drop)
}

pub(crate) async fn disable(
    caller: &Caller,
    request: SocialDisableRequest,
) -> Result<SocialAccount, ApiError> {
    let identity = &caller.person()?;
    let client = &mut Client::lock(caller.node(), identity).await;
    let mut link = Link::enabled(identity)?;
    if request.confirm.trim_start_matches('@') != link.address.handle() {
        let message = format!("the account is {}; nothing was deleted", link.address.handle());
        return Err(ApiError::new(Problem::NAME_DIFFERS, message));
    }
    let is_real = |error: &ApiError| error.id != Problem::NOT_FOUND.id;
    if let Some(error) = drain(client, &link).await.err().filter(|it| is_real(it) && !request.force)
    {
        return Err(error);
    }
    if let Some(error) = client.call(&link.host, Request::Close).await.err().filter(is_real) {
        return Err(error);
    }
    link.enabled = false;
    link.save(identity).await?;
    Ok(sync::describe(&Scan::all(identity)?, &link))
}

/// Creates the account at the identity's handle, and links the documents to it.
async fn relocate(
    client: &mut Client,
    words: Option<&Secret>,
    has_old_host: bool,
) -> Result<Link, ApiError> {
    let identity = &Arc::clone(&client.identity);
    rhizome_node::snapshot::refuse_half_restored(identity)?;
    let old = Link::read(identity)?.filter(|link| link.enabled);
    let host = handle_host(identity, old.as_ref()).await?;
    let (address, account) = create(client, &host, words).await?;
    let (era, leaving, moved_to) = (account.clone(), None, None);
    let mut link = Link { address, host, era, account, enabled: true, leaving, moved_to };
    if let Some(old) = old {
        let is_moving = has_old_host && old.host != link.host;
        if is_moving {
            drain(client, &old).await?;
        }
        if old.address == link.address {
            (link.era, link.leaving, link.moved_to) = (old.era, old.leaving, old.moved_to);
        } else {
            let (former, actor) = (old.address.actor(), link.address.actor());
            change_profile(identity, |profile| {
                profile.also_known_as.retain(|alias| *alias != former && *alias != actor);
                profile.also_known_as.push(former);
            })
            .await?;
            match old.moved_to.filter(|_| is_moving) {
                // The followers belong to that account now, and must not be called back.
                Some(target) => deliver_move(client, &old.host, &target).await?,
                None => link.leaving = is_moving.then_some(old.host),
            }
        }
    }
    link.save(identity).await.map(|()| link)
}

async fn handle_host(identity: &Identity, old: Option<&Link>) -> Result<String, ApiError> {
    let (facts, host) = (Facts::of(identity).await?, keyring::handle_host(identity)?);
    let is_member = |host: &String| facts.others().any(|it| it.id.to_string() == *host);
    host.filter(is_member).ok_or_else(|| {
        let name = word(old.map_or("NAME", |link| link.address.name.as_str()));
        ApiError::new(Problem::PRECONDITION, "a Fediverse account needs a handle on a cloud peer")
            .hint(format!("rhizome space handle {name}"))
    })
}

/// The address and id of the account on `host`. A new key is saved before the host can use it.
async fn create(
    client: &Client,
    host: &str,
    words: Option<&Secret>,
) -> Result<(Address, String), ApiError> {
    let identity = &client.identity;
    let address = match client.call(host, Request::Locate).await? {
        Response::Located { address, account: Some(id) } => return Ok((address, id)),
        Response::Located { address, account: None } => address,
        _ => return Err(unexpected()),
    };
    let (key, added) = match keyring::open_key(identity, &address, words)? {
        Some(key) => (key, None),
        None => {
            let key = block_in_place(SigningKey::generate)?;
            let path = keyring::add_key(identity, address.actor(), &key).await?;
            (key, Some(path))
        }
    };
    let refusals = [Problem::PRECONDITION, Problem::EXISTS, Problem::TOO_LARGE, Problem::QUOTA];
    match (client.call(host, Request::Create(key.into())).await, added) {
        (Ok(Response::Located { address, account: Some(id) }), _) => Ok((address, id)),
        (Ok(_), _) => Err(unexpected()),
        (Err(error), Some(unused)) if refusals.iter().any(|it| it.id == error.id) => {
            keyring::remove_key(identity, &unused).await.and(Err(error))
        }
        (Err(error), _) => Err(error),
    }
}

/// Saves everything from a host that is about to go. Apps are signed out first, so that they add
/// nothing afterwards.
async fn drain(client: &mut Client, link: &Link) -> Result<(), ApiError> {
    check_messages(client, link).await?;
    client.call(&link.host, Request::Logout).await?;
    let account = sync::run(client, link, None).await?;
    if account.only_on_host + account.held_deletions == 0 {
        return Ok(());
    }
    let message = "the host has posts or changes that the pod lacks";
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome social sync"))
}

/// Fails while the host has received messages that a limit keeps out of the pod. Apps must still be
/// signed in then, so that the owner can read them.
async fn check_messages(client: &mut Client, link: &Link) -> Result<(), ApiError> {
    if client.health(link).await?.unkept == 0 {
        return Ok(());
    }
    let count = sync::run(client, link, None).await?.unkept_messages;
    if count == 0 {
        return Ok(());
    }
    let message = format!("{count} received messages exceed a limit, and exist only on the host");
    let hint = "to keep them, free some quota or follow their authors; to drop them, block these";
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Uploads the account, and has the previous host tell the followers.
async fn finish(
    client: &mut Client,
    mut link: Link,
    progress: Progress<'_>,
) -> Result<SocialAccount, ApiError> {
    let mut account = sync::run(client, &link, progress).await?;
    if let Some(target) = &link.moved_to {
        client.call(&link.host, Request::Move(target.clone())).await?;
        account.moved_to = Some(target.clone());
    }
    let Some(old) = link.leaving.take() else { return Ok(account) };
    deliver_move(client, &old, &link.address.actor()).await?;
    link.save(&client.identity).await.map(|()| account)
}

/// Has a host that is about to go send `Move`, and waits until it has nothing left to deliver.
async fn deliver_move(client: &Client, host: &str, target: &str) -> Result<(), ApiError> {
    let mut waiting = 0;
    for _ in 0..MOVE_POLLS_MAX {
        let failing;
        (waiting, failing) = match client.call(host, Request::Move(target.to_owned())).await {
            Ok(Response::Deliveries { pending, failing }) => (pending, failing),
            Err(error) if error.id == Problem::NOT_FOUND.id => (0, 0),
            Err(error) => return Err(error),
            Ok(_) => return Err(unexpected()),
        };
        if waiting <= failing {
            break;
        }
        tokio::time::sleep(MOVE_POLL).await;
    }
    if waiting > 0 {
        let message = format!("the old host is still retrying deliveries ({waiting} left)");
        return Err(ApiError::new(Problem::MOVE_INCOMPLETE, message).hint("repeat this later"));
    }
    Ok(())
}

async fn change_profile(
    identity: &Identity,
    change: impl FnOnce(&mut Profile) + Send,
) -> Result<(), ApiError> {
    let new =
        Item::Profile(Box::new(Profile { created_ms: clock::now_ms(), ..Profile::default() }));
    let stored = store::read(identity, &Name::of(Kind::Profile, PROFILE_KEY))?;
    let mut document = stored.unwrap_or_else(|| Document::new(PROFILE_KEY, new));
    if let Item::Profile(profile) = &mut document.item {
        change(profile);
    }
    store::write(identity, vec![document.write()?]).await
}
