//! Markdown notes: one file, one document, its text kept byte for byte.
//!
//! Front matter becomes properties; title, tags, links, times and attachments are read out of the
//! note into fields of their own, while `frontMatter` and `body` together remain the file.

mod front_matter;
mod page_properties;
pub(crate) mod plain;
mod scan;
mod vault;
mod write;

use crate::earlier::body_hash;
use crate::field::{Field, Fields};
use crate::import::{Draft, Former, Origin};
use crate::item::{ItemError, LossKind};
use crate::library::{Library, Reference};
use crate::media::is_attachment;
use crate::names::cut;
use crate::path::{extension, percent_decode, stem};
use crate::plan::NOTES;
use crate::text::decode;
use crate::time;

pub use vault::{Embeds, VaultFiles, note_fields};
pub(crate) use write::{append_tasks, link_target, with_front_matter};
pub use write::{note_name, note_path, note_text};

use front_matter::Split;
use scan::{Embed, EmbedKind};

/// Longest note that is read. Longer "notes" are data dumps and belong in attachments.
pub const NOTE_BYTES_MAX: u64 = 16 << 20;

/// Extensions of Markdown files.
pub(crate) const EXTENSIONS: [&str; 5] = ["md", "markdown", "mdown", "mkd", "mdx"];

/// Names under which note takers keep the time of creation, in order of trust.
const CREATED: [&str; 10] = [
    "created",
    "createdat",
    "datecreated",
    "creationdate",
    "date",
    "createdtime",
    "createddate",
    "createdon",
    "creationtime",
    "ctime",
];

/// Names under which note takers keep the time of the last change.
const MODIFIED: [&str; 15] = [
    "modified",
    "updated",
    "modifiedat",
    "updatedat",
    "lastmodified",
    "lastmod",
    "datemodified",
    "dateupdated",
    "modifieddate",
    "modificationdate",
    "lastupdated",
    "lastmodifiedat",
    "lasteditedtime",
    "updatedtime",
    "mtime",
];

/// Which level-one heading is a note's title.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum TitleHeading {
    /// Only one that opens the note.
    Opening,
    /// The first one, for exports that put a cover or an icon above it.
    First,
}

/// Reads the note at `path`.
pub(crate) fn read(origin: &mut Origin<'_>, path: &str) -> Result<Draft, ItemError> {
    let bytes = origin.source.read(path, NOTE_BYTES_MAX)?;
    let decoded = decode(&bytes, origin.encoding)?;
    let mut draft = from_text(origin, path, &decoded.text, TitleHeading::Opening);
    draft.losses.splice(..0, decoded.loss);
    let body = draft.fields.get("body").and_then(Field::as_text).unwrap_or_default();
    // Release 0.1.0 left TOML front matter in the body.
    let body = if decoded.text.starts_with("+++") { &decoded.text } else { body };
    draft.former =
        Some(Box::new(Former { name: origin.source.former_path(path), hash: body_hash(body) }));
    Ok(draft)
}

/// The document for the Markdown `text` of a note at `path`.
pub(crate) fn from_text(
    origin: &mut Origin<'_>,
    path: &str,
    text: &str,
    heading: TitleHeading,
) -> Draft {
    let mut draft = Draft::new(NOTES, path.to_owned());
    let Split { front, mut properties, body, loss } = front_matter::split(text);
    draft.losses.extend(loss);
    for (name, value) in page_properties::read(body) {
        properties.entry(name).or_insert(value);
    }
    let mut scan = scan::scan(body);
    scan.add_front_matter(front, &properties);
    draft.losses.extend(scan.cut);

    let heading = scan.title.filter(|_| heading == TitleHeading::First || !scan.has_preamble);
    let title = named(&properties, &["title"]).find_map(|(_, title)| plain(title)).or(heading);
    draft.text("title", title.unwrap_or_else(|| stem(path).to_owned()));
    draft.text("body", body);
    draft.text("path", path);
    if !front.is_empty() {
        draft.text("frontMatter", front);
    }
    let mut tags = front_tags(&properties);
    tags.extend(scan.tags);
    draft.texts("tags", tags);
    let mut links = scan.links;
    attach(origin, path, &scan.embeds, &mut links, &mut draft);
    draft.texts("links", links);
    times(origin, path, &properties, &mut draft);
    if !properties.is_empty() {
        draft.fields.insert("properties".to_owned(), Field::Map(properties));
    }
    draft
}

/// The properties with one of `names`, ignoring case and punctuation, in the order of `names`.
fn named<'a>(
    properties: &'a Fields,
    names: &'a [&str],
) -> impl Iterator<Item = (&'a String, &'a Field)> {
    names.iter().flat_map(|name| {
        properties.iter().rev().filter(|(key, _)| {
            key.chars()
                .filter(|it| it.is_alphanumeric())
                .map(|it| it.to_ascii_lowercase())
                .eq(name.chars())
        })
    })
}

fn attach(
    origin: &mut Origin<'_>,
    path: &str,
    embeds: &[Embed],
    links: &mut Vec<String>,
    draft: &mut Draft,
) {
    for embed in embeds {
        let (wanted, found) = resolved(origin.library, path, embed);
        let wanted = wanted.as_str();
        let ending = extension(found.as_deref().unwrap_or(wanted));
        let note = EXTENSIONS.contains(&ending.as_str());
        let is_named = || origin.library.find(path, &format!("{wanted}.md")).is_some();
        let embedded_note =
            embed.kind == EmbedKind::Wiki && found.is_none() && (ending.is_empty() || is_named());
        if note || embedded_note {
            links.push(wanted.to_owned());
            continue;
        }
        if found.is_none() && embed.kind == EmbedKind::Link && !is_attachment(wanted) {
            continue;
        }
        let reference = Reference { from: path, target: wanted, with_path: true, media_type: None };
        origin.attach(&reference, draft);
    }
}

/// Which way of reading a target is meant, and its file. A path that is there as it is written
/// goes before one with escapes; a guess by the name alone would find another note's picture.
fn resolved(library: &Library, from: &str, embed: &Embed) -> (String, Option<String>) {
    let literal = embed.literal.as_ref().filter(|it| library.find_at(from, it).is_some());
    let written = literal.unwrap_or(&embed.target);
    let decoded = decoded_target(written);
    let find = |target: &str| Some((target.to_owned(), Some(library.find(from, target)?)));
    match library.find_at(from, written) {
        None => find(&decoded).or_else(|| find(written)).unwrap_or((decoded, None)),
        found => (written.clone(), found),
    }
}

fn decoded_target(written: &str) -> String {
    percent_decode(written).replace('\\', "/")
}

fn times(origin: &Origin<'_>, path: &str, properties: &Fields, draft: &mut Draft) {
    let mut stated = |names: &[&str]| {
        named(properties, names).find_map(|(name, value)| {
            let text = plain(value)?;
            let report = |error| format!("not used as a date: {name} {:?} {error}", cut(&text, 60));
            let parsed = time::parse_informal(&text, origin.options.date_order);
            parsed.map_err(|error| draft.losses.push(LossKind::Assumed(report(error)))).ok()
        })
    };
    let (created, modified) = (stated(&CREATED), stated(&MODIFIED));
    let file_time = origin.library.entries.get(path).and_then(|entry| entry.modified_ms);
    let file_time = file_time.and_then(|time_ms| i64::try_from(time_ms).ok()?.checked_mul(1_000));
    draft.time("createdAt", created);
    draft.time("modifiedAt", modified);
    if modified.is_none() {
        // A file's own time changes whenever it is copied, so it says nothing about the content.
        draft.unhashed_time("modifiedAt", file_time);
    }
    draft.changed_ms = modified.map(|micros| micros / 1_000);
    draft.original_time_ms = created.or(modified).or(file_time).map(|micros| micros / 1_000);
}

/// A scalar as the text it would be written as.
fn plain(field: &Field) -> Option<String> {
    match field {
        Field::Text(text) if !text.trim().is_empty() => Some(text.trim().to_owned()),
        Field::Bool(value) => Some(value.to_string()),
        Field::Int(value) => Some(value.to_string()),
        Field::Double(value) => Some(value.to_string()),
        _ => None,
    }
}

/// Tags in front matter: a list, or a text with commas or spaces between them.
fn front_tags(properties: &Fields) -> Vec<String> {
    let mut tags = Vec::new();
    for (_, value) in named(properties, &["tags", "tag"]) {
        match value {
            Field::List(items) => tags.extend(items.iter().filter_map(plain)),
            Field::Text(text) if text.contains(',') => {
                tags.extend(text.split(',').map(|tag| tag.trim().to_owned()));
            }
            Field::Text(text) => tags.extend(text.split_whitespace().map(str::to_owned)),
            other => tags.extend(plain(other)),
        }
    }
    let bare = tags.iter().map(|tag| tag.trim_start_matches('#').to_owned());
    bare.filter(|tag| !tag.is_empty()).collect()
}

/// What was cut off a list, for the report.
fn list_cut(list: &'static str, max: usize) -> LossKind {
    LossKind::ListCut { list, max }
}

#[cfg(test)]
mod tests;
