//! Detects that a followed note of a vault may have become another note.
//!
//! A vault records any new text at a path as an edit. If the text that the link serves is now
//! another note's, the file was probably renamed, and a new one took its name.

use super::client::Client;
use super::legacy::empty_if_damaged;
use super::record::Record;
use super::rows::{contents_tag, identity_tag, is_note, legacy_object};
use super::served::Served;
use super::source::Current;
use crate::listing::Listed;
use rhizome_api::ApiError;
use rhizome_api::link::LinkSource;
use rhizome_handlers::Context;
use rhizome_handlers::outgoing::{Catalog, Include, Item, Outgoing};

/// The ids of the vaults in the source's replica.
pub(super) fn vaults(current: &Current) -> Result<Vec<String>, ApiError> {
    let folders = rhizome_handlers::files::folders(&*current.holders.context.replica()?)?;
    Ok(folders.iter().filter(|it| it.notes).map(|it| it.id().to_string()).collect())
}

/// The question to ask before the new text of a note is published.
pub(super) async fn question(
    client: &Client,
    record: &Record,
    current: &Current,
    catalog: &mut Catalog,
) -> Result<Option<String>, ApiError> {
    let served = Served::list(client, record).await.or_else(empty_if_damaged)?;
    let served: Vec<Listed> = served.files.into_iter().map(|entry| entry.file).collect();
    let include = [Include::Private, Include::Ignored, Include::Archived];
    for folder in vaults(current)? {
        let source = LinkSource::Path { folder, path: String::new() };
        let vault = Outgoing::of(&current.holders.context, &source, &include, catalog).await?;
        if let Some(question) = find(record, &served, &current.outgoing.items, &vault.items) {
            return Ok(Some(question));
        }
    }
    Ok(None)
}

fn find(record: &Record, served: &[Listed], linked: &[Item], vault: &[Item]) -> Option<String> {
    let has_text = |file: &Listed, item: &Item| match file.contents.is_empty() {
        true => {
            let (id, bytes) = (item.contents.id(), item.contents.bytes());
            file.object == legacy_object(record, &file.path, &id, bytes)
        }
        false => file.contents == contents_tag(record.secret, item),
    };
    linked.iter().filter(|item| is_note(item)).find_map(|note| {
        let tag = identity_tag(record.secret, note);
        // In a listing without tags, the note is the first file.
        let file = served.iter().find(|file| file.identity == tag || file.identity.is_empty())?;
        if file.object.bytes == 0 || has_text(file, note) {
            return None;
        }
        let own = vault.iter().find(|item| item.identity == note.identity)?;
        let other = vault.iter().find(|item| is_note(item) && has_text(file, item))?;
        Some(format!("{} has a new text, and its earlier one is now in {}", own.path, other.path))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_handlers::outgoing::Contents;
    use std::sync::Arc;

    fn note(name: &str, text: &str) -> Item {
        let contents = Contents::Inline(Arc::new(text.into()));
        Item::new(format!("{name}.md"), format!("note {name}"), contents)
    }

    #[test]
    fn a_served_text_in_another_note_raises_a_question() {
        let record = Record::from_json(serde_json::from_str(Record::FIXTURE).unwrap()).unwrap();
        let old = note("Plan", "Ferry");
        let object = legacy_object(&record, &old.path, &old.contents.id(), 5);
        let untagged = Listed::new(old.path.clone(), object);
        let (identity, contents) =
            (identity_tag(record.secret, &old), contents_tag(record.secret, &old));
        for file in [Listed { identity, contents, ..untagged.clone() }, untagged] {
            let asks = |text, other| {
                let vault = [note("Plan", text), note("Old", other)];
                find(&record, std::slice::from_ref(&file), &vault[..1], &vault).is_some()
            };
            assert!(asks("Secret", "Ferry"));
            assert!(!asks("Train", "Other"));
            assert!(!asks("Ferry", "Ferry"));
        }
    }
}
