//! The checks of an entry that need no state, so that a device can run them offline.

use super::{Refusal, require, within};
use crate::limits::{ENTRY_BYTES_MAX, MEDIA_MAX, MENTIONS_MAX, POLL_OPTIONS_MAX, POST_CHARS_MAX};
use crate::network::{host, is_web_url};
use crate::{Item, PROFILE_KEY, Post, Profile};
use std::collections::BTreeSet;

const NAME_CHARS_MAX: usize = 100;
const FIELDS_MAX: usize = 16;

/// Checks an item and its key.
///
/// # Errors
///
/// Fails if either is malformed or exceeds a limit.
pub fn check(key: &str, item: &Item) -> Result<(), Refusal> {
    match item {
        Item::Profile(profile) => check_profile(key, profile),
        Item::Post(post) => check_post(key, post),
        Item::DomainBlock(_) => {
            let is_domain = host(&format!("https://{key}")).is_some_and(|host| host == key);
            require(is_domain, "a domain is a lower-case name such as example.org")
        }
        Item::Follower(follower) => check_urls([key, follower.inbox.as_str()]),
        Item::Received(note) => {
            require(note.uri == key, "the key is not the post's address")?;
            check_urls([key, note.url.as_str(), note.author.as_str()])
        }
        _ => check_urls([key]),
    }?;
    within(item.bytes(), ENTRY_BYTES_MAX, "bytes in an entry")
}

fn check_urls<'a>(urls: impl IntoIterator<Item = &'a str>) -> Result<(), Refusal> {
    require(urls.into_iter().all(is_web_url), "the address of an account or post is invalid")
}

fn check_profile(key: &str, profile: &Profile) -> Result<(), Refusal> {
    require(key == PROFILE_KEY, "an account has only one profile")?;
    within(profile.display_name.chars().count(), NAME_CHARS_MAX, "characters in a name")?;
    within(profile.summary.chars().count(), POST_CHARS_MAX, "characters in a biography")?;
    within(profile.fields.len(), FIELDS_MAX, "profile fields")?;
    check_urls(profile.also_known_as.iter().map(String::as_str))
}

fn check_post(key: &str, post: &Post) -> Result<(), Refusal> {
    require(key.parse::<u64>().is_ok_and(|id| id.to_string() == key), "a post's id is a number")?;
    let has_text = !post.text.trim().is_empty() || !post.html.is_empty();
    require(has_text || !post.media.is_empty(), "a post needs text or a picture")?;
    let length = post.text.chars().count() + post.summary.chars().count();
    within(length, POST_CHARS_MAX, "characters in a post")?;
    within(post.media.len(), MEDIA_MAX, "pictures in a post")?;
    within(post.mentions.len(), MENTIONS_MAX, "mentions in a post")?;
    let mentioned = post.mentions.iter().map(|it| &it.actor);
    check_urls(mentioned.chain(&post.in_reply_to).chain(&post.group).map(String::as_str))?;
    let Some(poll) = &post.poll else { return Ok(()) };
    within(poll.options.len(), POLL_OPTIONS_MAX, "options in a poll")?;
    let titles: BTreeSet<_> = poll.options.iter().map(|option| option.title.trim()).collect();
    let are_distinct = titles.len() == poll.options.len() && !titles.contains("");
    require(are_distinct && titles.len() > 1, "a poll needs two or more different options")?;
    let longest = titles.iter().map(|title| title.chars().count()).max();
    within(longest.unwrap_or(0), NAME_CHARS_MAX, "characters in a poll option")
}
