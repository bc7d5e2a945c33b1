//! The searchable parts of a document.

use rhizome_schema::{BLOB_KEY, Fields, Value};

/// The first of these fields that has text is the title.
const TITLES: [&str; 3] = ["title", "name", "subject"];

/// Excerpts prefer these fields.
const BODIES: [&str; 3] = ["body", "text", "description"];

/// Source formats that repeat other fields.
const SKIPPED: [&str; 6] = ["vcard", "icalendar", "original", "davLayout", "html", "headers"];

/// Selects a document's content, or `None` to hide it. Always use the same one for a collection.
pub type Extract = fn(&Fields) -> Option<Content<'_>>;

/// The searchable parts of a document.
#[derive(Debug, Default)]
pub struct Content<'a> {
    /// The title, or an empty string.
    pub title: &'a str,
    /// The other texts, in order of preference for the excerpt.
    pub texts: Vec<&'a str>,
    /// The tags.
    pub tags: Vec<&'a str>,
}

impl<'a> Content<'a> {
    /// The content of an ordinary document.
    #[must_use]
    pub fn of(fields: &'a Fields) -> Self {
        let text = |name: &str| match fields.get(name) {
            Some(Value::Text(text)) if !text.is_empty() => Some(text.as_str()),
            _ => None,
        };
        let title = TITLES.into_iter().find(|name| text(name).is_some());
        let mut content = Self { title: title.and_then(text).unwrap_or(""), ..Self::default() };
        let is_other =
            |name: &&str| Some(*name) != title && !BODIES.contains(name) && !SKIPPED.contains(name);
        for name in BODIES.into_iter().chain(fields.keys().map(String::as_str).filter(is_other)) {
            gather(fields.get(name), &mut content.texts);
        }
        gather(fields.get("tags"), &mut content.tags);
        // The even parts are outside code spans and fences.
        for prose in text("body").unwrap_or("").split('`').step_by(2) {
            content.tags.extend(prose.match_indices('#').filter_map(|(at, _)| tag_at(prose, at)));
        }
        content
    }
}

fn gather<'a>(value: Option<&'a Value>, texts: &mut Vec<&'a str>) {
    match value {
        Some(Value::Text(text)) if !text.starts_with("data:image/") => texts.push(text),
        Some(Value::Array(items)) => items.iter().for_each(|item| gather(Some(item), texts)),
        Some(Value::Map(fields)) => match fields.get(BLOB_KEY) {
            Some(Value::Map(attachment)) => gather(attachment.get("name"), texts),
            _ => fields.values().for_each(|value| gather(Some(value), texts)),
        },
        _ => {}
    }
}

/// The inline tag whose `#` is at this byte. A number is not a tag.
fn tag_at(text: &str, at: usize) -> Option<&str> {
    let starts_word = text[..at].chars().next_back().is_none_or(char::is_whitespace);
    let tag =
        text[at + 1..].split(|it: char| !it.is_alphanumeric() && !"_-/".contains(it)).next()?;
    (starts_word && tag.contains(char::is_alphabetic)).then_some(tag)
}
