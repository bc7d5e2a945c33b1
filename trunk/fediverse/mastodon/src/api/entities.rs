//! Mastodon's JSON entities, as the account's owner sees them.

use crate::uploads;
use rhizome_activity::{Actor, Address, Item, Kind, Media, Mention, State, Status, TimelineItem};
use rhizome_activity::{Viewer, Visibility, actor_number, may_see, mentions, network, time};
use rhizome_home::clock;
use serde_json::{Value, json};
use std::borrow::Cow;

/// The owner, a cached actor, or what the entries know of an actor that is not cached.
pub(super) fn actor<'a>(state: &'a State, id: &str) -> Cow<'a, Actor> {
    if id == state.address.actor() {
        return Cow::Owned(state.own_actor());
    }
    if let Some(cached) = state.feed.actor(id) {
        return Cow::Borrowed(cached);
    }
    let handle = mentions::actor_handle(state, id);
    Cow::Owned(Actor { id: id.to_owned(), url: id.to_owned(), handle, ..Actor::default() })
}

pub(super) fn account(state: &State, id: &str) -> Value {
    let (actor, address) = (actor(state, id), &state.address);
    let (profile, is_own) = (&actor.profile, id == address.actor());
    let [avatar, header] = [&profile.avatar, &profile.header].map(|media| match media {
        Some(media) => address.media(&media.location),
        None => format!("{}/blank.png", address.origin),
    });
    let fields = profile.fields.iter();
    let fields =
        fields.map(|it| json!({ "name": it.name, "value": it.value, "verified_at": null }));
    let own = |count: usize| if is_own { count } else { 0 };
    json!({
        "id": actor_number(id).to_string(),
        "username": actor.handle.split('@').next(),
        "acct": if is_own { &address.name } else { &actor.handle },
        "display_name": profile.display_name,
        "locked": profile.locked,
        "bot": profile.bot,
        "discoverable": profile.discoverable,
        "group": actor.is_group,
        "created_at": time::format(profile.created_ms),
        "note": profile.summary,
        "url": actor.url,
        "uri": id,
        "avatar": avatar,
        "avatar_static": avatar,
        "header": header,
        "header_static": header,
        "followers_count": own(state.follower_count()),
        "following_count": own(state.count(Kind::Follow)),
        "statuses_count": own(state.count(Kind::Post)),
        "last_status_at": null,
        "emojis": [],
        "fields": Value::from_iter(fields),
    })
}

pub(super) fn relationship(state: &State, id: &str) -> Value {
    let accepted = state.follow(id).map(|follow| follow.accepted);
    json!({
        "id": actor_number(id).to_string(),
        "following": accepted == Some(true),
        "requested": accepted == Some(false),
        "showing_reblogs": accepted.is_some(),
        "followed_by": state.is_followed_by(id),
        "requested_by": state.follower(id).is_some_and(|follower| !follower.approved),
        "blocking": state.has(Kind::Block, id),
        "muting": state.has(Kind::Mute, id),
        "muting_notifications": state.has(Kind::Mute, id),
        "domain_blocking": network::is_under(id, |domain| state.has(Kind::DomainBlock, domain)),
        "blocked_by": false,
        "notifying": false,
        "endorsed": false,
        "languages": null,
        "note": "",
    })
}

/// A post, unless the owner may not see it.
pub(super) fn status(state: &State, status: &Status<'_>) -> Option<Value> {
    if !may_see(state, status, Viewer::Owner) {
        return None;
    }
    let (post, address) = (status.post, &state.address);
    let parent = post.in_reply_to.as_ref().and_then(|uri| state.status(uri));
    let [liked, boosted, bookmarked] =
        [Kind::Like, Kind::Boost, Kind::Bookmark].map(|kind| state.has(kind, &status.uri));
    let counts = state.counts(status);
    let tag = |name| json!({ "name": name, "url": format!("{}/tags/{name}", address.origin) });
    Some(json!({
        "id": status.id.to_string(),
        "uri": status.uri,
        "url": status.url,
        "created_at": time::format(post.created_ms),
        "edited_at": post.edited_ms.map(time::format),
        "account": account(state, &status.author),
        "content": post.html,
        "visibility": visibility_name(post.visibility),
        "sensitive": post.sensitive,
        "spoiler_text": post.summary,
        "language": post.language,
        "in_reply_to_id": parent.as_ref().map(|it| it.id.to_string()),
        "in_reply_to_account_id": parent.as_ref().map(|it| actor_number(&it.author).to_string()),
        "media_attachments": Value::from_iter(post.media.iter().map(|it| media(address, it))),
        "mentions": Value::from_iter(post.mentions.iter().map(|it| mention(state, status, it))),
        "tags": Value::from_iter(post.tags.iter().map(tag)),
        "poll": poll(state, status),
        "replies_count": counts.replies,
        "reblogs_count": counts.boosts,
        "favourites_count": counts.likes,
        "favourited": liked,
        "reblogged": boosted,
        "bookmarked": bookmarked,
        "muted": false,
        "pinned": false,
        "emojis": [],
        "reblog": null,
        "card": null,
    }))
}

/// A timeline's post, or its boost with the id `id`.
pub(super) fn item(state: &State, id: u64, item: &TimelineItem) -> Option<Value> {
    let inner = status(state, &state.status(&item.uri)?)?;
    let Some(booster) = &item.booster else { return Some(inner) };
    let mut boost = inner.clone();
    boost["id"] = id.to_string().into();
    boost["created_at"] = time::format(id >> 16).into();
    boost["account"] = account(state, &booster.actor);
    boost["reblog"] = inner;
    Some(boost)
}

pub(super) fn poll(state: &State, status: &Status<'_>) -> Option<Value> {
    let poll = state.poll(status)?;
    let own = match state.item(Kind::Vote, &status.uri) {
        Some(Item::Vote(vote)) => vote.choices.clone(),
        _ => Vec::new(),
    };
    let options =
        poll.options.iter().map(|it| json!({ "title": it.title, "votes_count": it.votes }));
    Some(json!({
        "id": status.id.to_string(),
        "expires_at": poll.ends_ms.map(time::format),
        "expired": poll.is_closed(clock::now_ms()),
        "multiple": poll.multiple,
        "votes_count": poll.options.iter().map(|it| it.votes).fold(0, u64::saturating_add),
        "voters_count": poll.voters,
        "voted": status.is_own || !own.is_empty(),
        "own_votes": own,
        "options": Value::from_iter(options),
        "emojis": [],
    }))
}

pub(super) fn media(address: &Address, media: &Media) -> Value {
    let Media { width, height, .. } = *media;
    let kind = ["image", "video", "audio"].into_iter().find(|it| media.media_type.starts_with(*it));
    let meta = (width > 0 && height > 0).then(|| {
        let (size, aspect) = (format!("{width}x{height}"), f64::from(width) / f64::from(height));
        let size = json!({ "width": width, "height": height, "size": size, "aspect": aspect });
        json!({ "original": size, "small": size })
    });
    let url = address.media(&media.location);
    json!({
        "id": uploads::id(media),
        "type": kind.unwrap_or("unknown"),
        "url": url,
        "preview_url": media.preview.as_ref().or((kind == Some("image")).then_some(&url)),
        "remote_url": (url == media.location).then_some(&url),
        "description": (!media.description.is_empty()).then_some(&media.description),
        "blurhash": media.blurhash,
        "meta": meta.unwrap_or_else(|| json!({})),
    })
}

fn mention(state: &State, status: &Status<'_>, mention: &Mention) -> Value {
    let (address, handle) = (&state.address, mentions::handle(state, status, mention));
    json!({
        "id": actor_number(&mention.actor).to_string(),
        "username": handle.split('@').next(),
        "acct": if mention.actor == address.actor() { &address.name } else { &handle },
        "url": mentions::url(state, status, mention),
    })
}

pub(super) const fn visibility_name(visibility: Visibility) -> &'static str {
    match visibility {
        Visibility::Public => "public",
        Visibility::Unlisted => "unlisted",
        Visibility::Followers => "private",
        Visibility::Direct => "direct",
    }
}
