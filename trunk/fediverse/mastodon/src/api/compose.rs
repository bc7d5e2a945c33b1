//! Creating, editing and deleting the owner's posts.

use super::{Call, adopt, entities, media, number, settings, statuses};
use crate::params::{Params, header_text};
use crate::picture::{self, Picture};
use crate::reply::Failure;
use crate::uploads;
use rhizome_activity::limits::MEDIA_MAX;
use rhizome_activity::{Item, Kind, Media, Poll, PollOption, Post, Visibility};
use rhizome_activity::{actor_number, post_id};
use rhizome_api::ApiError;
use rhizome_home::clock;
use serde_json::Value;
use std::ops::RangeInclusive;

/// How long a poll may run.
pub(super) const POLL_SECONDS: RangeInclusive<u64> = 1..=31 * 24 * 3_600;

/// The length that RFC 5646 asks implementations to support.
const LANGUAGE_BYTES_MAX: usize = 35;

pub(super) async fn create(call: &Call<'_>) -> Result<Value, Failure> {
    let (params, created_ms) = (&call.params, clock::now_ms());
    let fresh = post_id(created_ms, u16::from_be_bytes(clock::random()));
    let id = match header_text(&call.parts.headers, "idempotency-key") {
        "" => fresh,
        key => settings::reserve_id(call, key, fresh)?,
    };
    let key = id.to_string();
    if call.account.state()?.entry(Kind::Post, &key).is_some() {
        return statuses::get(&*call.account.state()?, &key);
    }
    let defaults = settings::read(call)?.defaults();
    let visibility = params.filled("visibility").map_or(Ok(defaults.visibility), visibility)?;
    let mut post = Post { visibility, created_ms: id >> 16, ..defaults };
    let Some(parent) = params.filled("in_reply_to_id") else { return save(call, &key, post).await };
    let parent = adopt::post(call, parent).await?;
    post.in_reply_to = Some(statuses::find(&*call.account.state()?, parent.stored())?.uri);
    Ok(parent.restore(save(call, &key, post).await?))
}

pub(super) async fn edit(call: &Call<'_>, id: &str) -> Result<Value, Failure> {
    let (key, mut post) = own(call, id)?;
    // The planner refuses a change.
    post.visibility = call.params.filled("visibility").map_or(Ok(post.visibility), visibility)?;
    save(call, &key, post).await
}

/// Responds with the source, from which a client can draft the post again.
pub(super) fn delete(call: &Call<'_>, id: &str) -> Result<Value, Failure> {
    let (key, post) = own(call, id)?;
    let mut body = statuses::get(&*call.account.state()?, &key)?;
    let mut copies = Vec::new();
    for media in post.media.iter().filter(|_| !call.params.is_set("delete_media")) {
        match copy(call, media) {
            Ok(copy) => copies.extend(copy.map(|it| entities::media(&call.account.address, &it))),
            // A full quota must not prevent a deletion.
            Err(error) => tracing::debug!(%error, "cannot keep a picture for a new draft"),
        }
    }
    call.write(Kind::Post, &key, None)?;
    body["text"] = post.text.into();
    body["media_attachments"] = copies.into();
    Ok(body)
}

/// A pending upload under a new name, so that the published URL can stop working at once.
fn copy(call: &Call<'_>, media: &Media) -> Result<Option<Media>, ApiError> {
    let Some(bytes) = uploads::read(&call.account, &media.location)? else { return Ok(None) };
    let location = picture::new_name(media.media_type == "image/png");
    let media = Media { location, ..media.clone() };
    uploads::add(&call.account, Picture { media, bytes }).map(Some)
}

fn own(call: &Call<'_>, id: &str) -> Result<(String, Post), Failure> {
    let (id, state) = (number(id)?, call.account.state()?);
    Ok((id.to_string(), state.post(id).ok_or_else(Failure::not_found)?.clone()))
}

async fn save(call: &Call<'_>, key: &str, mut post: Post) -> Result<Value, Failure> {
    let params = &call.params;
    post.text = params.get("status").map_or(post.text, |text| text.replace("\r\n", "\n"));
    post.summary = params.get("spoiler_text").map_or(post.summary, str::to_owned);
    post.sensitive = params.flag("sensitive").unwrap_or(post.sensitive) || !post.summary.is_empty();
    post.language = params.filled("language").map(language).transpose()?.or(post.language);
    post.media = attachments(call, post.media)?;
    post.poll = poll(params)?;
    post.html.clear();
    if post.text.trim().is_empty() && post.media.is_empty() {
        return Err(Failure::invalid("A post needs text or a picture"));
    }
    call.account.compose(&mut post).await?;
    check_mentions(params, &post)?;
    call.write(Kind::Post, key, Some(Item::Post(Box::new(post))))?;
    statuses::get(&*call.account.state()?, key)
}

/// An app can list the accounts that it showed as recipients, so that no other gets the post.
fn check_mentions(params: &Params, post: &Post) -> Result<(), Failure> {
    let allowed = params.list("allowed_mentions");
    let is_allowed = |actor: &str| allowed.contains(&actor_number(actor).to_string().as_str());
    match post.mentions.iter().find(|it| params.has("allowed_mentions") && !is_allowed(&it.actor)) {
        Some(it) => Err(Failure::invalid(&format!("The post would also be sent to {}", it.handle))),
        None => Ok(()),
    }
}

fn attachments(call: &Call<'_>, mut media: Vec<Media>) -> Result<Vec<Media>, Failure> {
    if call.params.has("media_ids") {
        let before = std::mem::take(&mut media);
        // One more than the limit is enough for the post to be refused.
        for id in call.params.list("media_ids").into_iter().take(MEDIA_MAX + 1) {
            let kept = before.iter().find(|it| uploads::id(it) == id).cloned();
            let found = kept.or(uploads::find(&call.account, id)?);
            media.push(found.ok_or_else(|| Failure::invalid("A picture is unknown or expired"))?);
        }
    }
    for row in call.params.rows("media_attributes") {
        let changes = media::Changes::parse(|name| row.get(name).copied())?;
        let named = media.iter_mut().filter(|it| row.get("id") == Some(&uploads::id(it).as_str()));
        named.for_each(|it| changes.apply(it));
    }
    Ok(media)
}

fn poll(params: &Params) -> Result<Option<Poll>, Failure> {
    let titles = params.list("poll[options]");
    if titles.is_empty() {
        return Ok(None);
    }
    let seconds = params.number("poll[expires_in]").filter(|it| POLL_SECONDS.contains(it));
    let seconds = seconds.ok_or_else(|| Failure::invalid("A poll must end within 31 days"))?;
    let options = titles.into_iter().map(|title| PollOption { title: title.into(), votes: 0 });
    Ok(Some(Poll {
        options: options.collect(),
        multiple: params.is_set("poll[multiple]"),
        ends_ms: Some(clock::now_ms() + seconds * 1_000),
        voters: 0,
        hides_totals: params.is_set("poll[hide_totals]"),
    }))
}

/// Checks the shape of a BCP 47 tag.
pub(super) fn language(tag: &str) -> Result<String, Failure> {
    let is_subtag =
        |it: &str| (1..=8).contains(&it.len()) && it.bytes().all(|it| it.is_ascii_alphanumeric());
    let is_valid = tag.len() <= LANGUAGE_BYTES_MAX && tag.split(['-', '_']).all(is_subtag);
    let invalid = || Failure::invalid("A language must be a code such as en or pt-BR");
    is_valid.then(|| tag.replace('_', "-")).ok_or_else(invalid)
}

/// An unknown name is refused, because a default could widen the audience.
pub(super) fn visibility(name: &str) -> Result<Visibility, Failure> {
    [Visibility::Public, Visibility::Unlisted, Visibility::Followers, Visibility::Direct]
        .into_iter()
        .find(|it| entities::visibility_name(*it) == name)
        .ok_or_else(|| Failure::invalid("Visibility must be public, unlisted, private or direct"))
}
