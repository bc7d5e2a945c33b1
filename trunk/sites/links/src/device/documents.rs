//! The sources of links that are documents: notes and albums. All calls block.

use super::contents::Contents;
use super::select::{Item, Scans, Selection};
use crate::listing::Layout;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{
    BlobRef, FileId, Folder, NOTES, NoteScope, RECEIVED_TARGETS, RelPath, is_hidden,
};
use rhizome_node::Identity;
use rhizome_request::walk::Walk;
use rhizome_request::{DEFAULT_APP, api_error};
use rhizome_schema::{DocPath, Fields, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const ALBUMS: &str = "photo-albums";
const DETAILS: &str = "photo-details";

fn text<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    let Value::Text(text) = fields.get(name)? else { return None };
    Some(text.as_str()).filter(|text| !text.is_empty())
}

fn map(value: &Value) -> Option<&Fields> {
    if let Value::Map(fields) = value { Some(fields) } else { None }
}

fn list<'a>(fields: &'a Fields, name: &str) -> &'a [Value] {
    if let Some(Value::Array(items)) = fields.get(name) { items } else { &[] }
}

fn get(replica: &Identity, path: &str) -> Result<Option<Fields>, ApiError> {
    let (handle, path) = (&replica.handle, rhizome_request::document(path)?);
    let found = handle.documents(DEFAULT_APP).get(handle.index(), &path);
    Ok(found.map_err(|error| api_error::documents(&error))?.map(|it| Fields::clone(&it.fields)))
}

fn each(
    replica: &Identity,
    collection: &str,
    mut visit: impl FnMut(&DocPath, &Fields),
) -> Result<(), ApiError> {
    let collection = rhizome_request::collection(collection)?;
    Walk::new(replica.handle.index(), DEFAULT_APP, Some(&collection), None).each(|path, record| {
        record.value.iter().for_each(|fields| visit(&path, fields));
        true
    })
}

/// The last part of a path that a document names, as a name that any disk can store.
fn file_name(path: &str) -> String {
    let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
    RelPath::parse(name).map_or_else(|_| "file".to_owned(), |name| name.to_string())
}

/// A note as a Markdown file.
fn markdown(fields: &Fields) -> Contents {
    if let Some(Ok(blob)) = fields.get("body").map(BlobRef::from_value) {
        return Contents::attachment(blob);
    }
    let mark = (fields.get("byteOrderMark") == Some(&Value::Bool(true))).then_some("\u{feff}");
    let parts = [mark, text(fields, "frontMatter"), text(fields, "body")];
    Contents::Inline(Arc::new(String::from_iter(parts.into_iter().flatten()).into_bytes()))
}

/// The document path and contents of each note in a vault, by its path in the folder.
pub(super) fn vault_notes(
    replica: &Identity,
    folder: &Folder,
) -> Result<BTreeMap<String, (String, Contents)>, ApiError> {
    let mut notes = BTreeMap::new();
    let Some(scope) = folder.note_scope() else { return Ok(notes) };
    each(replica, NOTES, |document, fields| {
        let path = text(fields, "path").and_then(|path| RelPath::parse(path).ok());
        if let Some(path) = path.filter(|_| NoteScope::of(document.id()) == scope) {
            notes.insert(path.to_string(), (document.to_string(), markdown(fields)));
        }
    })?;
    Ok(notes)
}

/// The note and its attachments. Notes that it links to or embeds are not included.
pub(super) fn note(replica: &Identity, path: &str) -> Result<Selection, ApiError> {
    let fields = get(replica, path)?.filter(|it| !text(it, "path").is_some_and(is_hidden));
    let Some(fields) = fields else { return Ok(Selection::empty()) };
    let title = text(&fields, "title").unwrap_or("Untitled");
    let titled = format!("{}.md", title.replace(['/', '\\'], "-"));
    let name = file_name(text(&fields, "path").unwrap_or(&titled));
    let (mut items, mut hidden) = (vec![Item::new(name, markdown(&fields))], 0);
    // Otherwise the members of a space could publish any file of the vault by naming it.
    let is_received = |entry: &Fields| {
        entry.contains_key("version")
            && entry.get("target").is_some_and(|it| list(&fields, RECEIVED_TARGETS).contains(it))
    };
    for entry in list(&fields, "attachments").iter().filter_map(map).filter(|it| !is_received(it)) {
        let Some(Ok(blob)) = entry.get("content").map(BlobRef::from_value) else { continue };
        let path = text(entry, "path");
        if path.is_some_and(is_hidden) {
            hidden += 1;
            continue;
        }
        let name = file_name(blob.name.as_deref().or(path).unwrap_or_default());
        let target = text(entry, "target").map(str::to_owned);
        items.push(Item { target, ..Item::new(name, Contents::attachment(blob)) });
    }
    Ok(Selection { hidden, ..Selection::new(Layout::Note, title.to_owned(), items) })
}

/// The id of the album with this id or title.
pub(super) fn album_id(replica: &Identity, name: &str) -> Result<String, ApiError> {
    let mut ids = Vec::new();
    each(replica, ALBUMS, |path, fields| {
        let is_named = path.id() == name || text(fields, "title") == Some(name);
        ids.extend((is_named && text(fields, "continues").is_none()).then(|| path.id().to_owned()));
    })?;
    let (problem, message) = match ids.len() {
        1 => return Ok(ids.remove(0)),
        0 => (Problem::UNKNOWN_NAME, format!("no album is named `{name}`")),
        _ => (Problem::USAGE, format!("several albums are named `{name}`; use its id")),
    };
    Err(ApiError::new(problem, message).hint(format!("rhizome data query {ALBUMS}")))
}

/// The album's photos with their captions, oldest first.
pub(super) fn album(
    replica: &Identity,
    id: &str,
    scans: &mut Scans,
) -> Result<Selection, ApiError> {
    let (first, mut title) = (format!("{ALBUMS}/{id}"), None);
    // The file ids and hashes of the members, by folder.
    let mut members = BTreeMap::<String, Vec<(String, String)>>::new();
    each(replica, ALBUMS, |path, fields| {
        let is_part = path.id() == id || text(fields, "continues") == Some(&first);
        if !is_part || fields.get("v") != Some(&Value::Int(1)) {
            return;
        }
        if path.id() == id {
            title = Some(text(fields, "title").unwrap_or("Album").to_owned());
        }
        for (file, reference) in fields.get("photos").and_then(map).into_iter().flatten() {
            let Some(reference) = map(reference) else { continue };
            let Some(folder) = text(reference, "folder").or(text(fields, "folder")) else {
                continue;
            };
            let sha256 = text(reference, "sha256").unwrap_or_default().to_owned();
            members.entry(folder.to_owned()).or_default().push((file.clone(), sha256));
        }
    })?;
    let Some(title) = title else { return Ok(Selection::empty()) };
    let (mut dated, mut seen) = (Vec::new(), BTreeSet::new());
    for (folder, members) in members {
        let files = scans.of(replica, &folder)?;
        let (by_id, by_hash) =
            (files.by(|it| it.file.to_string()), files.by(|it| it.sha256.to_string()));
        for (file, sha256) in members {
            let found = by_id.get(&file).or_else(|| by_hash.get(&sha256));
            let Some(version) = found.filter(|it| seen.insert(it.sha256)) else { continue };
            let mut details = get(replica, &format!("{DETAILS}/{}", version.file))?;
            // A restored file has a new id, and its details keep the old one.
            if details.is_none() && file.parse::<FileId>().is_ok() {
                details = get(replica, &format!("{DETAILS}/{file}"))?;
            }
            let caption = details.as_ref().and_then(|it| text(it, "caption")).map(str::to_owned);
            let item = Item { caption, ..files.item(version.path.name(), version) };
            let corrected = details.as_ref().and_then(|it| text(it, "taken")).map(str::to_owned);
            dated.push((corrected.unwrap_or_else(|| files.taken(version)), item));
        }
    }
    dated.sort_by(|a, b| (&a.0, &a.1.path).cmp(&(&b.0, &b.1.path)));
    Ok(Selection::new(Layout::Album, title, dated.into_iter().map(|(_, item)| item).collect()))
}
