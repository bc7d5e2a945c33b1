//! Evernote notebooks (ENEX). Each note becomes Markdown in a folder named after its file.

mod links;
mod xml;

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;

use encoding_rs::Encoding;

use crate::field::{Field, Fields, short_hash};
use crate::html::{self, Token, escape};
use crate::import::{Draft, Origin};
use crate::importer::Importer;
use crate::item::{ItemError, LossKind};
use crate::library::Embedded;
use crate::markdown::{NOTE_BYTES_MAX, link_target, with_front_matter};
use crate::names::{disk_name, field_name};
use crate::path::stem;
use crate::records::{Input, RECORD_BYTES_MAX, Record, Records, until_error};
use crate::text::{base64, declared, decode_owned, within_stream};
use crate::time;
pub(crate) use links::Titles;
use xml::Element;

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (mut reader, path) = (file.stream()?, file.path.clone());
    let encoding = encoding(file, reader.fill_buf()?);
    Ok(until_error(move || {
        let path = path.clone();
        Ok(xml::next_note(&mut reader)?.map(|raw| match raw.len() > RECORD_BYTES_MAX {
            true => Record::too_large(RECORD_BYTES_MAX),
            false => Record::new(raw.len(), move |origin| document(origin, &path, raw, encoding)),
        }))
    }))
}

/// The encoding that the user states, or else the XML declaration in `head`.
fn encoding(file: &Input<'_>, head: &[u8]) -> Option<&'static Encoding> {
    within_stream(file.encoding).or(declared(head, "<?xml", "encoding="))
}

fn document(
    origin: &mut Origin<'_>,
    path: &str,
    raw: Vec<u8>,
    encoding: Option<&'static Encoding>,
) -> Result<Draft, ItemError> {
    let decoded = decode_owned(raw, encoding)?;
    let note = xml::parse(&decoded.text)?;
    drop(decoded.text);
    if note.get("content").is_some_and(|content| content.len() as u64 > NOTE_BYTES_MAX) {
        return Err(ItemError::invalid(format!("note text is over {} MiB", NOTE_BYTES_MAX >> 20)));
    }
    let (title, notebook) = (note.get("title").unwrap_or("Untitled"), notebook(path));
    // ENEX has no note ids. The creation time survives edits and renames.
    let mut draft = Draft::record(
        Importer::Evernote,
        path,
        &short_hash([note.get("created").unwrap_or(title)]),
    );
    draft.has_weak_id = true;
    draft.losses.extend(decoded.loss);
    draft.text("title", title);
    let (created, modified) = (draft.date(note.get("created")), draft.date(note.get("updated")));
    draft.times(created, modified);
    draft.texts("tags", note.all("tag").map(|tag| tag.text.trim().to_owned()).collect());
    let attributes = note.all("note-attributes").flat_map(|it| &it.children);
    let properties: Fields =
        attributes.map(|it| (field_name(&it.name), Field::text(it.text.trim()))).collect();
    if !properties.is_empty() {
        draft.set("properties", Field::Map(properties));
    }
    draft.text("frontMatter", with_front_matter(&draft.fields, ""));
    draft.text("path", format!("{notebook}/{}", note_file(title)));
    let resources = resources(origin, &note, &notebook, &mut draft);
    let content = content(&note, &resources, &mut draft);
    let content = link_notes(origin, &notebook, content, &mut draft);
    let body = html::to_markdown(content, &mut draft.losses);
    draft.text("body", body);
    Ok(draft)
}

fn notebook(path: &str) -> String {
    disk_name(stem(path))
}

fn note_file(title: &str) -> String {
    disk_name(&format!("{}.md", title.trim().trim_start_matches('.')))
}

/// Attaches the note's files. Returns the HTML that shows each, by the MD5 that ENML refers to.
fn resources(
    origin: &Origin<'_>,
    note: &Element,
    notebook: &str,
    draft: &mut Draft,
) -> BTreeMap<String, String> {
    let mut shown = BTreeMap::new();
    for resource in note.all("resource") {
        let name = resource.all("resource-attributes").find_map(|it| it.get("file-name"));
        let (label, media_type) = (name.unwrap_or("attachment"), resource.get("mime"));
        let Some(content) = resource.get("data").and_then(base64) else {
            draft.losses.push(LossKind::AttachmentLeftOut {
                target: label.to_owned(),
                reason: "missing or invalid base64".to_owned(),
            });
            continue;
        };
        let hash = HEXLOWER.encode(&md5::compute(&content).0);
        let file = Embedded { name, media_type, content, folder: Some(notebook) };
        let (target, label) =
            (draft.embed(origin.options, file).map(|it| escape(&link_target(&it))), escape(label));
        let is_image = media_type.is_some_and(|it| it.starts_with("image/"));
        shown.insert(
            hash,
            match target {
                Some(target) if is_image => format!("<img src=\"{target}\" alt=\"{label}\">"),
                Some(target) => format!("<a href=\"{target}\">{label}</a>"),
                None => label,
            },
        );
    }
    shown
}

/// The note's ENML with resources and tasks resolved.
fn content(note: &Element, resources: &BTreeMap<String, String>, draft: &mut Draft) -> Vec<Token> {
    let (mut out, mut unused) = (Vec::new(), resources.clone());
    let mut groups = tasks(note, draft);
    let mut tokens = html::tokens(note.get("content").unwrap_or_default());
    while let Some(token) = tokens.next() {
        let Token::Start(tag) = &token else {
            out.push(token);
            continue;
        };
        let style = tag.attribute("style").replace(' ', "");
        let replacement = match tag.name.as_str() {
            "en-media" => {
                let hash = tag.attribute("hash").to_lowercase();
                unused.remove(&hash);
                resources.get(&hash).cloned().unwrap_or_else(|| {
                    draft.losses.push(LossKind::AttachmentMissing { target: hash });
                    String::new()
                })
            }
            "en-crypt" => {
                let message = "an encrypted section stays encrypted; decrypt it in Evernote first";
                draft.losses.push(LossKind::Assumed(message.to_owned()));
                format!("<pre>{}</pre>", escape(&html::plain_text(html::content(tag, &mut tokens))))
            }
            "div" if style.contains("-en-task-group:true") => {
                html::content(tag, &mut tokens);
                let id = style.split("-en-id:").nth(1).and_then(|rest| rest.split(';').next());
                groups.remove(id.unwrap_or_default()).unwrap_or_default()
            }
            _ => {
                out.push(token);
                continue;
            }
        };
        out.extend(html::tokens(&replacement));
    }
    for rest in groups.values().chain(unused.values()) {
        out.extend(html::tokens(&format!("<div>{rest}</div>")));
    }
    out
}

/// Points links to other notes at their Markdown files, and sets `links`.
fn link_notes(
    origin: &mut Origin<'_>,
    notebook: &str,
    content: Vec<Token>,
    draft: &mut Draft,
) -> Vec<Token> {
    let (mut out, mut targets, mut tokens) = (Vec::new(), Vec::new(), content.into_iter());
    while let Some(token) = tokens.next() {
        match token {
            Token::Start(mut tag)
                if tag.name == "a" && links::is_note_link(tag.attribute("href")) =>
            {
                let label = html::content(&tag, &mut tokens);
                let title = html::plain_text(label.clone());
                let found = links::resolve(origin, notebook, &title, &mut draft.losses);
                // A web link still works. Otherwise a later import may bring the note.
                let is_internal = tag.attribute("href").starts_with("evernote:");
                if let Some(target) = found.or_else(|| is_internal.then(|| note_file(&title))) {
                    tag.attributes.insert("href".to_owned(), link_target(&target));
                    targets.push(target);
                }
                out.push(Token::Start(tag));
                out.extend(label);
                out.push(Token::End("a".to_owned()));
            }
            other => out.push(other),
        }
    }
    draft.texts("links", targets);
    out
}

/// The note's tasks as checkboxes, by task group.
fn tasks<'a>(note: &'a Element, draft: &mut Draft) -> BTreeMap<&'a str, String> {
    let mut tasks: Vec<_> = note.all("task").collect();
    tasks.sort_by_key(|task| task.get("sortweight"));
    let mut groups = BTreeMap::<_, String>::new();
    for task in tasks {
        if task.all("reminder").chain(task.all("recurrence")).next().is_some() {
            draft.losses.push(LossKind::Omitted("a task's reminder or recurrence".to_owned()));
        }
        let (done, title) = (
            task.get("taskstatus") == Some("completed"),
            escape(task.get("title").unwrap_or_default()),
        );
        let due = draft
            .date(task.get("duedate"))
            .map(|due| format!(" (due {})", time::written(due)))
            .unwrap_or_default();
        *groups.entry(task.get("taskgroupnotelevelid").unwrap_or_default()).or_default() +=
            &format!("<div><en-todo checked=\"{done}\"/>{title}{due}</div>");
    }
    groups
}
