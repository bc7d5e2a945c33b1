//! Posts and polls.

use super::attachment::{attachments, links};
use super::{NAME_CHARS_MAX, TEXT_CHARS_MAX};
use super::{all, count, has_type, id, instant, owned_id, page, string, text};
use crate::limits::{MENTIONS_MAX, POLL_OPTIONS_MAX};
use crate::network::is_same_origin;
use crate::render::PUBLIC;
use crate::{Actor, Counts, Mention, Note, Poll, PollOption, Post, Visibility, html};
use serde_json::Value;

const NOTE_TYPES: [&str; 3] = ["Note", "Question", "ChatMessage"];

/// Shown with their title and a link.
const LINKED_TYPES: [&str; 6] = ["Article", "Page", "Image", "Audio", "Video", "Event"];

/// A post, with the properties that matter only on arrival.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Incoming {
    /// The post.
    pub note: Note,
    /// The ids in `to` and `cc`.
    pub audience: Vec<String>,
    /// The option, if this is a vote: a reply with a name and no content.
    pub choice: Option<String>,
}

/// A post's author, who must share the origin of its id. `None` for other objects.
#[must_use]
pub fn author(object: &Value) -> Option<&str> {
    let own = id(&object["id"]).filter(|_| is_post(object))?;
    id(&object["attributedTo"]).filter(|author| is_same_origin(author, own))
}

/// Whether an object stands for a deleted one.
#[must_use]
pub fn is_tombstone(object: &Value) -> bool {
    has_type(object, &["Tombstone"])
}

pub(super) fn is_post(object: &Value) -> bool {
    has_type(object, &NOTE_TYPES) || has_type(object, &LINKED_TYPES)
}

/// Parses a post that `by` signed, or that was fetched from its id. `None` unless `by` wrote it.
#[must_use]
pub fn note(object: &Value, by: &Actor, now_ms: u64) -> Option<Incoming> {
    let uri = owned_id(&object["id"]).filter(|_| author(object) == Some(by.id.as_str()))?;
    let (url, name) = (page(object, &uri), text(object, "name", NAME_CHARS_MAX));
    let (mut content, is_note) =
        (html::sanitize(string(object, "content")), has_type(object, &NOTE_TYPES));
    if !is_note {
        content = html::from_text(&format!("{name}\n{url}"), &[]) + &content;
    }
    content += &links(object, &content);
    let tags = |kind: &'static str| {
        all(&object["tag"]).iter().filter(move |tag| has_type(tag, &[kind])).take(MENTIONS_MAX)
    };
    let label =
        |tag: &Value| text(tag, "name", NAME_CHARS_MAX).trim_start_matches(['@', '#']).to_owned();
    let mention =
        |tag: &Value| Some(Mention { actor: owned_id(&tag["href"])?, handle: label(tag) });
    let language = object["contentMap"].as_object().and_then(|map| map.keys().next());
    let post = Post {
        text: String::new(),
        html: content,
        summary: if is_note { text(object, "summary", TEXT_CHARS_MAX) } else { String::new() },
        sensitive: object["sensitive"] == true,
        language: language.filter(|tag| crate::network::is_name(tag)).cloned(),
        visibility: visibility(object, by.followers.as_deref()),
        in_reply_to: owned_id(&object["inReplyTo"]).filter(|parent| *parent != uri),
        group: owned_id(&object["audience"]).filter(|it| it != PUBLIC && *it != by.id),
        mentions: tags("Mention").filter_map(mention).collect(),
        tags: tags("Hashtag").map(label).filter(|tag| !tag.is_empty()).collect(),
        media: attachments(object),
        poll: poll(object),
        created_ms: instant(&object["published"]).unwrap_or(now_ms).min(now_ms),
        edited_ms: instant(&object["updated"]),
    };
    let is_vote = !name.is_empty() && post.html.is_empty() && post.in_reply_to.is_some();
    Some(Incoming {
        audience: all(&object["to"])
            .iter()
            .chain(all(&object["cc"]))
            .filter_map(owned_id)
            .collect(),
        choice: is_vote.then_some(name),
        note: Note { uri, url, author: by.id.clone(), counts: counts(object, &post, now_ms), post },
    })
}

fn counts(object: &Value, post: &Post, now_ms: u64) -> Counts {
    let [likes, boosts, replies] =
        ["likes", "shares", "replies"].map(|name| count(&object[name]["totalItems"]).unwrap_or(0));
    let has_any = likes + boosts + replies > 0 || post.poll.is_some();
    Counts { likes, boosts, replies, changed_ms: if has_any { now_ms } else { 0 } }
}

fn visibility(object: &Value, followers: Option<&str>) -> Visibility {
    let names = |property: &str, ids: &[&str]| {
        let mut listed =
            all(&object[property]).iter().filter_map(|it| it.as_str().or_else(|| id(it)));
        listed.any(|it| ids.contains(&it))
    };
    let public = [PUBLIC, "as:Public", "Public"];
    if has_type(object, &["ChatMessage"]) {
        Visibility::Direct
    } else if names("to", &public) {
        Visibility::Public
    } else if names("cc", &public) {
        Visibility::Unlisted
    } else if names("to", followers.as_slice()) || names("cc", followers.as_slice()) {
        Visibility::Followers
    } else {
        Visibility::Direct
    }
}

fn poll(object: &Value) -> Option<Poll> {
    let multiple = !all(&object["anyOf"]).is_empty();
    let option = |option: &Value| PollOption {
        title: text(option, "name", NAME_CHARS_MAX),
        votes: count(&option["replies"]["totalItems"]).unwrap_or(0),
    };
    let options = all(&object[if multiple { "anyOf" } else { "oneOf" }]);
    let options: Vec<_> = options.iter().take(POLL_OPTIONS_MAX).map(option).collect();
    let voters = count(&object["votersCount"]).unwrap_or(options.iter().map(|it| it.votes).sum());
    let closed = instant(&object["closed"]).or((object["closed"] == true).then_some(0));
    let ends_ms = closed.or(instant(&object["endTime"]));
    (!options.is_empty()).then_some(Poll {
        options,
        multiple,
        ends_ms,
        voters,
        hides_totals: false,
    })
}
