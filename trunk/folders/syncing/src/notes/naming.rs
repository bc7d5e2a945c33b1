//! Gives a file to notes that were written in the console or by an app. No IO.

use super::attachments::own_attachments;
use super::edit::Target;
use super::note::{self, BODY, Note, PATH, TEXTS, TITLE, VAULT, assign, is_note_path, items};
use rhizome_doc::Mutation;
use rhizome_files::RelPath;
use rhizome_import::{Field, ITEM_IN_BODY, note_name, note_text};
use rhizome_schema::{Fields, Value};

/// The checklist of a note from Google Keep.
const ITEMS: &str = "items";

/// The mount's name for a note, numbered until it is not taken.
pub(super) fn free_path(
    fields: &Fields,
    id: &str,
    is_taken: impl FnMut(&RelPath) -> bool,
) -> Option<RelPath> {
    let title = note::text(fields, TITLE).unwrap_or_default();
    // The console creates a note before the user types.
    let is_blank = title.is_empty() && note::text(fields, BODY).is_none_or(str::is_empty);
    if is_blank && items(fields, ITEMS).is_empty() {
        return None;
    }
    numbered(&stem(title, id), is_taken)
}

/// The first of `STEM.md`, `STEM (2).md` and so on that is not taken.
pub(super) fn numbered(stem: &str, mut is_taken: impl FnMut(&RelPath) -> bool) -> Option<RelPath> {
    let numbered = (2_u64..).map(|number| format!("{stem} ({number}).md"));
    let names = std::iter::once(format!("{stem}.md")).chain(numbered);
    names.map_while(|name| RelPath::parse(&name).ok()).find(|path| !is_taken(path))
}

/// The path for the conflict copies of a note that has none.
pub(super) fn fallback_path(id: &str) -> RelPath {
    RelPath::parse(&format!("{}.md", stem("", id))).expect("a stem makes a valid path")
}

/// Orders the notes on one path: the lowest rank keeps it, and then the lowest id. A blank note
/// never displaces text, and importing a vault again does not replace its notes.
pub(super) fn rank(id: &str, fields: Option<&Fields>) -> (bool, bool) {
    let texts = TEXTS.map(|name| fields.and_then(|it| note::text(it, name)).unwrap_or_default());
    (texts.iter().all(|text| text.trim().is_empty()), has_import_id(id))
}

/// Whether the note's file is named after a title that has changed since.
pub(super) fn is_retitled(fields: &Fields, id: &str, path: &RelPath) -> bool {
    note::text(fields, VAULT).is_some_and(|named| {
        named != note::text(fields, TITLE).unwrap_or_default()
            && RelPath::parse(&stem(named, id))
                .is_ok_and(|it| path.as_str().starts_with(it.as_str()))
    })
}

/// Stores the path of a note that is named after its title.
pub(super) fn name(target: Target<'_>, fields: &Fields, path: &RelPath) -> Mutation {
    let title = note::text(fields, TITLE).unwrap_or_default();
    let ops = vec![assign(PATH, Some(path.as_str().into())), assign(VAULT, Some(title.into()))];
    Mutation::update(target.document.clone(), ops)
}

/// Writes into the text what the file would otherwise lack: tags, the checklist, and links to
/// attachments. Devices that do this concurrently make the same edit.
pub(super) fn complete(target: Target<'_>, fields: &Fields) -> Vec<Mutation> {
    let [front_matter, body] = &target.current.texts;
    let mut shown = rhizome_import::Fields::from([(BODY.to_owned(), Field::text(body))]);
    for name in [ITEMS, "tags"] {
        let list: Vec<_> = items(fields, name).iter().filter_map(list_item).collect();
        if !list.is_empty() && (name == ITEMS || front_matter.is_empty() && !has_rule(body)) {
            shown.insert(name.to_owned(), Field::List(list));
        }
    }
    let attached = own_attachments(target.document, fields).into_iter();
    let unlinked = attached.filter(|it| !body.contains(it.path.name()));
    let text = note_text(&shown, &Vec::from_iter(unlinked.map(|it| it.path.to_string())));
    let text = match text.strip_prefix("---\n---\n") {
        Some(rest) => format!("{front_matter}{rest}"),
        None => text,
    };
    let new = Note::parse(&target.current.path, text.as_bytes());
    let Some(new) = new.filter(|_| text != target.current.text()) else { return Vec::new() };
    let mut mutations = target.replace_text(&new);
    if shown.contains_key(ITEMS) && !mutations.is_empty() {
        mutations.push(Mutation::update(target.document.clone(), vec![assign(ITEMS, None)]));
    }
    mutations
}

/// Whether the body may start with front matter of its own.
fn has_rule(body: &str) -> bool {
    body.starts_with("---") || body.starts_with("+++")
}

/// A tag or an entry of a checklist that the text lacks.
fn list_item(item: &Value) -> Option<Field> {
    match item {
        Value::Text(text) => Some(Field::text(text)),
        Value::Map(entry) if !entry.contains_key(ITEM_IN_BODY) => {
            let text = ("text".to_owned(), Field::text(note::text(entry, "text")?));
            let is_checked = entry.get("checked") == Some(&Value::Bool(true));
            Some(Field::Map([text, ("checked".to_owned(), Field::Bool(is_checked))].into()))
        }
        _ => None,
    }
}

fn stem(title: &str, id: &str) -> String {
    let name = note_name(Some(title), id);
    let is_safe = RelPath::parse(&name).is_ok_and(|path| is_note_path(&path));
    name.strip_suffix(".md").filter(|_| is_safe).unwrap_or("unnamed").to_owned()
}

/// Whether an id has the form that importers produce: 20 characters of base32.
fn has_import_id(id: &str) -> bool {
    id.len() == 20 && id.bytes().all(|it| matches!(it, b'a'..=b'z' | b'2'..=b'7'))
}
