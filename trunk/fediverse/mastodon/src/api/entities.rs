//! Mastodon's JSON entities, as the account's owner sees them.

use crate::uploads;
use rhizome_activity::{Actor, Address, Item, Kind, Media, Mention, Poll, State, Status};
use rhizome_activity::{TimelineItem, Viewer, Visibility, actor_number, hashtag, html};
use rhizome_activity::{may_see, mentions, network, time};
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
        "indexable": is_own.then_some(false),
        "hide_collections": is_own.then_some(true),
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

/// The owner of `theirs`, as the other accounts of its domain see it.
pub(super) fn neighbour(theirs: &State) -> Value {
    let mut body = account(theirs, &theirs.address.actor());
    let posts = theirs.own.keys().filter_map(|id| theirs.post(*id));
    body["acct"] = theirs.address.handle().into();
    body["statuses_count"] = posts.filter(|it| it.visibility.is_open()).count().into();
    body
}

/// A post of `theirs`, as the owner of `state` sees it. Nothing private of `theirs` enters it.
pub(super) fn neighbour_status(state: &State, theirs: &State, own: &Status<'_>) -> Option<Value> {
    let mut post = own.post.clone();
    post.poll = theirs.poll(own);
    post.media.iter_mut().for_each(|it| it.location = theirs.address.media(&it.location));
    let mut body = status(state, &Status { is_own: false, post: &post, ..own.clone() })?;
    let (counts, replies) = (theirs.counts(own), theirs.replies(&own.uri));
    body["account"] = neighbour(theirs);
    body["favourites_count"] = counts.likes.into();
    body["reblogs_count"] = counts.boosts.into();
    body["replies_count"] = replies.iter().filter(|it| it.post.visibility.is_open()).count().into();
    let parent = post.in_reply_to.as_ref().and_then(|uri| theirs.status(uri));
    if let Some(parent) = parent.filter(|it| it.is_own && it.post.visibility == Visibility::Public)
    {
        body["in_reply_to_id"] = parent.id.to_string().into();
        body["in_reply_to_account_id"] = body["account"]["id"].clone();
    }
    if let Some(counted) = &post.poll {
        body["poll"] = poll_with(state, &Status { is_own: false, ..own.clone() }, counted);
    }
    Some(body)
}

pub(super) fn relationship(state: &State, id: &str) -> Value {
    let follow = state.follow(id);
    let accepted = follow.map(|follow| follow.accepted);
    let mute = state.item(Kind::Mute, id);
    json!({
        "id": actor_number(id).to_string(),
        "following": accepted == Some(true),
        "requested": accepted == Some(false),
        "showing_reblogs": follow.is_some_and(|it| !it.hides_boosts),
        "followed_by": state.is_followed_by(id),
        "requested_by": state.follower(id).is_some_and(|follower| !follower.approved),
        "blocking": state.has(Kind::Block, id),
        "muting": mute.is_some(),
        "muting_notifications": matches!(mute, Some(Item::Mute(it)) if !it.keeps_notifications),
        "domain_blocking": network::is_under(id, |domain| state.has(Kind::DomainBlock, domain)),
        "blocked_by": false,
        "notifying": follow.is_some_and(|it| it.notifies),
        "endorsed": false,
        "languages": follow.map(|it| &it.languages).filter(|it| !it.is_empty()),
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
    let tag = |name: &String| json!({ "name": name, "url": hashtag::url(&address.origin, name) });
    Some(json!({
        "id": status.id.to_string(),
        "uri": status.uri,
        "url": status.url,
        "created_at": time::format(post.created_ms),
        "edited_at": post.edited_ms.map(time::format),
        "account": account(state, &status.author),
        "content": html::content(status, &address.origin),
        "visibility": visibility_name(post.visibility),
        "sensitive": post.sensitive,
        "spoiler_text": post.summary,
        "language": post.language,
        "in_reply_to_id": parent.as_ref().map(|it| it.id.to_string()),
        "in_reply_to_account_id": parent.as_ref().map(|it| actor_number(&it.author).to_string()),
        "media_attachments": Value::from_iter(post.media.iter().map(|it| media(address, it))),
        "mentions": Value::from_iter(post.mentions.iter().map(|it| mention(state, status, it))),
        "tags": Value::from_iter(hashtag::of(post).iter().map(tag)),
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
    Some(poll_with(state, status, &state.poll(status)?))
}

fn poll_with(state: &State, status: &Status<'_>, poll: &Poll) -> Value {
    let own = match state.item(Kind::Vote, &status.uri) {
        Some(Item::Vote(vote)) => vote.choices.clone(),
        _ => Vec::new(),
    };
    let is_shown = poll.shows_totals(clock::now_ms());
    let options = poll.options.iter();
    let options =
        options.map(|it| json!({ "title": it.title, "votes_count": is_shown.then_some(it.votes) }));
    json!({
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
    })
}

pub(super) fn media(address: &Address, media: &Media) -> Value {
    let Media { width, height, .. } = *media;
    let kind = ["image", "video", "audio"].into_iter().find(|it| media.media_type.starts_with(*it));
    let meta = (width > 0 && height > 0).then(|| {
        let (size, aspect) = (format!("{width}x{height}"), f64::from(width) / f64::from(height));
        let size = json!({ "width": width, "height": height, "size": size, "aspect": aspect });
        json!({ "original": size, "small": size })
    });
    let mut meta = meta.unwrap_or_else(|| json!({}));
    if let Some([x, y]) = media.focus.map(|point| point.map(|it| f64::from(it) / 100.0)) {
        meta["focus"] = json!({ "x": x, "y": y });
    }
    let url = address.media(&media.location);
    json!({
        "id": uploads::id(media),
        "type": kind.unwrap_or("unknown"),
        "url": url,
        "preview_url": media.preview.as_ref().or((kind == Some("image")).then_some(&url)),
        "remote_url": (url == media.location).then_some(&url),
        "description": (!media.description.is_empty()).then_some(&media.description),
        "blurhash": media.blurhash,
        "meta": meta,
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
