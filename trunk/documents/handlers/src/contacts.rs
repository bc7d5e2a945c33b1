//! Handles, invites by handle, and friends. A pod's apps cannot call these methods.

mod book;
mod directory;

use crate::Context;
use crate::space::{Freshness, SpacePlatform, Spaces};
use book::Book;
use rhizome_api::contact::{
    AcceptRequest, DismissRequest, Friend, FriendRequest, FriendsAnswer, HandleAnswer,
    HandleRequest, InboxAnswer, InboxItem, SendRequest,
};
use rhizome_api::space::{
    CreateRequest, InviteAnswer, InviteRequest, JoinRequest, SpaceInfo, SpaceRequest, SpaceState,
    UninviteRequest,
};
use rhizome_api::{ApiError, Empty, Problem, Secret};
use rhizome_identity::DeviceId;
use rhizome_space::contact::{Card, Handle, Letter};
use rhizome_space::error::select;
use rhizome_space::inbox::{InboxRequest, Item};
use rhizome_space::keyring::free_name;
use rhizome_space::{Request, Response};
use std::sync::Arc;

/// As long as an inbox keeps the request.
const FRIEND_REQUEST_S: u64 = 30 * 24 * 60 * 60;

/// Shows, claims or gives up the identity's handle.
///
/// # Errors
///
/// Fails if the name is invalid or taken, or the cloud peer is unreachable or has no HTTPS address.
pub async fn handle(
    context: &dyn Context,
    request: HandleRequest,
) -> Result<HandleAnswer, ApiError> {
    let mut book = Book::open(context.spaces()?)?;
    if request.remove {
        match book.connect().await?.call(&Request::Inbox(InboxRequest::Unclaim)).await? {
            Response::Done => book.profile.handle = None,
            other => return Err(other.into_error()),
        }
        book.save_profile().await?;
    } else if let Some(name) = request.name {
        claim(&mut book, Handle::checked_name(&name)?, request.new_key).await?;
    } else if request.new_key {
        let name = own_handle(&book)?.name;
        claim(&mut book, name, true).await?;
    }
    let key = book.profile.keys().next().map(|keys| Card::of(&keys).fingerprint());
    Ok(HandleAnswer { handle: book.profile.handle, key })
}

/// Claims the same name on the new cloud peer if the old one serves the handle, and returns the
/// handle there. The old name stays reserved, so that nobody else receives its invites.
///
/// # Errors
///
/// Fails if the new peer refuses the name, or if the inbox is not empty and `force` is off.
pub async fn move_handle(
    platform: Arc<dyn SpacePlatform>,
    (old, new): (DeviceId, DeviceId),
    force: bool,
) -> Result<Option<String>, ApiError> {
    let (mut book, new) = (Book::open(platform)?, Some(new.to_string()));
    if book.profile.handle.is_some() && book.profile.host == Some(old.to_string()) {
        if !force && !letters(&book).await?.is_empty() {
            let message = "its inbox has invites to accept or dismiss; see rhizome space inbox";
            return Err(ApiError::new(Problem::MOVE_INCOMPLETE, message));
        }
        let name = own_handle(&book)?.name;
        book.profile.host.clone_from(&new);
        let claimed = claim(&mut book, name, false).await;
        if claimed.is_err() && force {
            book.profile.handle = None;
            book.save_profile().await?;
        }
        claimed?;
    }
    Ok(book.profile.handle.filter(|_| book.profile.host == new))
}

/// Creates an invite and delivers it to a handle's inbox.
///
/// # Errors
///
/// Fails if the handle is unknown or has a new key, or its inbox is full. No invite stays open.
pub async fn send(context: &dyn Context, request: SendRequest) -> Result<InviteAnswer, ApiError> {
    let (book, to) = (Book::open(context.spaces()?)?, request.to.parse()?);
    let card = book.resolve(&to, request.trust_new_key).await?;
    post(context, &book, (&to, &card), request.invite, false).await
}

/// Lists the inbox. Senders are not contacted, so they do not learn that it was read.
///
/// # Errors
///
/// Fails if the identity has no handle or its cloud peer is unreachable.
pub async fn inbox(context: &dyn Context) -> Result<InboxAnswer, ApiError> {
    let letters = letters(&Book::open(context.spaces()?)?).await?;
    Ok(InboxAnswer { items: letters.into_iter().map(|(item, _)| item).collect() })
}

/// Verifies the sender of an inbox item and joins its space.
///
/// # Errors
///
/// Fails if the sender's key does not match, or as joining does.
pub async fn accept(context: &dyn Context, request: AcceptRequest) -> Result<SpaceInfo, ApiError> {
    let book = Book::open(context.spaces()?)?;
    let letters = letters(&book).await?;
    let (item, letter) = find(&letters, &request.id)?;
    let sender = letter.sender();
    if let Some(sender) = &sender
        && !letter.is_from(&book.resolve(sender, request.trust_new_key).await?)
    {
        let message = format!("the invite was not signed with the current key of {sender}");
        return Err(ApiError::new(Problem::NOT_PERMITTED, message));
    }
    let friend = sender.filter(|_| letter.friend);
    let (link, name) = (Secret(letter.link.to_url(None)), friend.as_ref().map(Handle::to_string));
    let member_name = request.member_name.or_else(|| book.member_name());
    let space = Spaces::of(context)?.join(JoinRequest { link, member_name, name }).await?;
    // Posts for one friend must not go to a larger group that the sender named instead.
    if let Some(friend) = friend.filter(|_| space.members.len() == 2) {
        book.befriend(&friend, &space.id).await?;
    }
    read(&book, vec![item.id.clone()]).await?;
    Ok(space)
}

/// Deletes an inbox item.
///
/// # Errors
///
/// Fails if no item matches or the cloud peer is unreachable.
pub async fn dismiss(context: &dyn Context, request: DismissRequest) -> Result<Empty, ApiError> {
    let book = Book::open(context.spaces()?)?;
    let id = find(&letters(&book).await?, &request.id)?.0.id.clone();
    read(&book, vec![id]).await.map(|_| Empty {})
}

/// Accepts a person's friend request, or sends one. Repeating it replaces an unanswered request.
///
/// # Errors
///
/// Fails if the identity has no handle, or as [`send`] and [`accept`] do.
pub async fn friend(context: &dyn Context, request: FriendRequest) -> Result<Friend, ApiError> {
    let (book, to): (_, Handle) = (Book::open(context.spaces()?)?, request.handle.parse()?);
    if own_handle(&book)? == to {
        return Err(ApiError::new(Problem::INVALID, format!("{to} is your own handle")));
    }
    let (card, handle) = (book.resolve(&to, request.trust_new_key).await?, to.to_string());
    let known = friends(context).await?.friends.into_iter().find(|friend| friend.handle == handle);
    if let Some(friend) = known.clone().filter(|friend| friend.accepted) {
        return Ok(friend);
    }
    let is_theirs =
        |item: &InboxItem| item.friend && item.verified && item.from == Some(to.to_string());
    if let Some(InboxItem { id, .. }) = inbox(context).await?.items.into_iter().rfind(is_theirs) {
        let space = accept(context, AcceptRequest { id, ..AcceptRequest::default() }).await?;
        return Ok(Friend { handle, accepted: space.members.len() == 2, space: space.id });
    }
    let SpaceInfo { id: space, invites, .. } = match known {
        Some(Friend { space, .. }) => Spaces::of(context)?.show(SpaceRequest { space }).await?,
        None => {
            let name = free_name(&book.platform.entries(Freshness::Current)?, &handle)?;
            let request =
                CreateRequest { name, member_name: book.member_name(), ..Default::default() };
            Spaces::of(context)?.create(request).await?
        }
    };
    book.befriend(&to, &space).await?;
    for earlier in invites {
        Spaces::of(context)?
            .uninvite(UninviteRequest { space: space.clone(), invite: earlier.id })
            .await?;
    }
    let expires_in_s = Some(FRIEND_REQUEST_S);
    let invite = InviteRequest { space: space.clone(), expires_in_s, ..InviteRequest::default() };
    post(context, &book, (&to, &card), invite, true).await?;
    Ok(Friend { handle, space, accepted: false })
}

/// Lists the friends whose space the identity is still in.
///
/// # Errors
///
/// Fails if the keyring cannot be read.
pub async fn friends(context: &dyn Context) -> Result<FriendsAnswer, ApiError> {
    let spaces = Spaces::of(context)?.list(Empty {}).await?.spaces;
    let friends =
        Book::open(context.spaces()?)?.friends()?.into_iter().filter_map(|(handle, space)| {
            let info =
                spaces.iter().find(|it| it.id == space && it.state != SpaceState::Removed)?;
            Some(Friend { handle, space, accepted: info.members.len() > 1 })
        });
    Ok(FriendsAnswer { friends: friends.collect() })
}

async fn claim(book: &mut Book, name: String, new_key: bool) -> Result<(), ApiError> {
    let mut host = book.connect().await?;
    if new_key || book.profile.keys().next().is_none() {
        // Stored before it is published, so that every letter can be opened.
        let entropy = book.entropy();
        book.profile.add_key(&entropy);
        book.save_profile().await?;
    }
    let card = Card::of(&book.profile.keys().next().expect("a key was just added"));
    let response = host.call(&Request::Inbox(InboxRequest::Claim(name, card))).await?;
    let Response::Handle(handle) = response else { return Err(response.into_error()) };
    book.profile.handle = Some(handle.parse::<Handle>()?.to_string());
    book.profile.host = Some(host.peer().to_string());
    book.save_profile().await
}

fn own_handle(book: &Book) -> Result<Handle, ApiError> {
    let missing = || {
        ApiError::new(Problem::PRECONDITION, "you have no handle").hint("rhizome space handle NAME")
    };
    book.profile.handle.as_ref().ok_or_else(missing)?.parse()
}

async fn post(
    context: &dyn Context,
    book: &Book,
    (to, card): (&Handle, &Card),
    request: InviteRequest,
    friend: bool,
) -> Result<InviteAnswer, ApiError> {
    let space = request.space.clone();
    let answer = Spaces::of(context)?.invite(request).await?;
    let link = answer.link.expose().parse()?;
    let delivered = match Letter::seal(link, friend, &book.profile, card, &book.entropy()) {
        Some(letter) => directory::deliver(&*book.platform, to, letter).await,
        None => Err(directory::invalid(to)),
    };
    if delivered.is_err() {
        Spaces::of(context)?
            .uninvite(UninviteRequest { space, invite: answer.invite.id.clone() })
            .await?;
    }
    delivered.map(|()| answer)
}

/// The letters in the inbox. Items that do not decrypt are deleted.
async fn letters(book: &Book) -> Result<Vec<(InboxItem, Letter)>, ApiError> {
    own_handle(book)?;
    let (mut letters, mut junk) = (Vec::new(), Vec::new());
    for item in read(book, Vec::new()).await? {
        let Some(letter) = Letter::open(&item.bytes, &book.profile) else {
            junk.push(item.id());
            continue;
        };
        let sender = letter.sender();
        let pinned = sender.as_ref().map(|handle| book.pinned(handle)).transpose()?.flatten();
        let listed = InboxItem {
            id: item.id(),
            from: sender.as_ref().map(Handle::to_string),
            verified: pinned.is_some_and(|card| letter.is_from(&card)),
            name: letter.link.name.clone(),
            friend: letter.friend,
            received_ms: item.received_ms,
        };
        letters.push((listed, letter));
    }
    // If the published key is unknown here, this device's keyring is behind.
    if !junk.is_empty()
        && let Ok(published) = directory::resolve(&*book.platform, &own_handle(book)?).await
        && book.profile.keys().any(|keys| Card::of(&keys) == published)
    {
        read(book, junk).await?;
    }
    Ok(letters)
}

fn find<'a>(all: &'a [(InboxItem, Letter)], id: &str) -> Result<&'a (InboxItem, Letter), ApiError> {
    select(all, "inbox item", id, |(item, _)| (&item.id, &item.id))
        .map_err(|error| error.hint("rhizome space inbox"))
}

async fn read(book: &Book, delete: Vec<String>) -> Result<Vec<Item>, ApiError> {
    match book.connect().await?.call(&Request::Inbox(InboxRequest::Read(delete))).await? {
        Response::Items(items) => Ok(items),
        other => Err(other.into_error()),
    }
}
