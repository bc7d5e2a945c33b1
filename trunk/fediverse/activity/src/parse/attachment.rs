//! Attachments: media, and the links of link posts.

use super::{NAME_CHARS_MAX, TEXT_CHARS_MAX, all, first, has_type, id, owned_id, string, text};
use crate::{Media, html};
use serde_json::Value;

/// Other servers allow more than we do.
const ATTACHMENTS_MAX: usize = 16;

/// The links that are added to a post's text.
const LINKS_MAX: usize = 4;

/// Each kind of media, with its object type and its usual file extensions.
const KINDS: [(&str, &str, &[&str]); 3] = [
    ("image/", "Image", &["avif", "gif", "jpeg", "jpg", "png", "webp"]),
    ("video/", "Video", &["m4v", "mov", "mp4", "webm"]),
    ("audio/", "Audio", &["flac", "m4a", "mp3", "oga", "ogg", "opus", "wav"]),
];

pub(super) fn attachments(post: &Value) -> Vec<Media> {
    let files = all(&post["attachment"]).iter().filter(|it| !is_page_link(it));
    files.filter_map(media).take(ATTACHMENTS_MAX).collect()
}

/// A paragraph for each attached link that `content` does not have yet.
pub(super) fn links(post: &Value, content: &str) -> String {
    let links = all(&post["attachment"]).iter().filter(|it| is_page_link(it));
    let urls = links.filter_map(|link| id(file(link))).take(LINKS_MAX).map(html::escape);
    urls.filter(|url| !content.contains(&format!(r#"href="{url}""#)))
        .map(|url| {
            format!(r#"<p><a href="{url}" rel="nofollow noopener noreferrer">{url}</a></p>"#)
        })
        .collect()
}

pub(super) fn media(object: &Value) -> Option<Media> {
    let pixels = |name: &str| object[name].as_u64().and_then(|it| it.try_into().ok()).unwrap_or(0);
    // GoToSocial puts the alternative text in `summary`, and Mastodon in `name`.
    let texts = ["summary", "name"].map(|name| text(object, name, TEXT_CHARS_MAX));
    let thumbnail = |name| owned_id(file(first(&object[name])));
    Some(Media {
        location: owned_id(file(object))?,
        media_type: media_type(object),
        description: texts.into_iter().find(|it| !it.trim().is_empty()).unwrap_or_default(),
        preview: ["icon", "preview"].into_iter().find_map(thumbnail),
        blurhash: Some(text(object, "blurhash", NAME_CHARS_MAX)).filter(|it| !it.is_empty()),
        width: pixels("width"),
        height: pixels("height"),
        focus: None,
    })
}

fn is_page_link(object: &Value) -> bool {
    let is_link = has_type(object, &["Link"]) || object["href"].is_string();
    is_link && !is_media_type(&media_type(object))
}

/// The URL or `Link` of an attachment's file. Its `url` may also list a web page.
fn file(object: &Value) -> &Value {
    if object.is_string() {
        return object;
    }
    let links = all(&object["url"]);
    let file = links.iter().find(|link| string(link, "mediaType") != "text/html");
    file.or(links.first()).unwrap_or(&object["href"])
}

/// The stated type, or else the kind that the object's type or the file's name implies.
fn media_type(object: &Value) -> String {
    let link = file(object);
    let typed = if link["mediaType"].is_string() { link } else { object };
    let stated = text(typed, "mediaType", NAME_CHARS_MAX).trim().to_ascii_lowercase();
    if !matches!(stated.as_str(), "" | "application/octet-stream") {
        return stated;
    }
    let path = id(link).and_then(|url| url.split(['?', '#']).next()?.splitn(4, '/').nth(3));
    let extension = path.and_then(|it| it.rsplit_once('.')).map(|it| it.1.to_ascii_lowercase());
    let by_name = || KINDS.iter().find(|it| it.2.contains(&extension.as_deref().unwrap_or("")));
    let kind = KINDS.iter().find(|it| has_type(object, &[it.1])).or_else(by_name);
    kind.map_or(stated, |(prefix, ..)| format!("{prefix}*"))
}

fn is_media_type(media_type: &str) -> bool {
    KINDS.iter().any(|(prefix, ..)| media_type.starts_with(prefix))
}
