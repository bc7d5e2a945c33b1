//! Lists notes, and the attachments that their visible text needs.

use super::documents::{self, flag, list, map, text};
use super::{Catalog, Contents, Item, Layout, Lister, Origin, Outgoing, Reader, Withheld};
use crate::files::{Stored, Versions, all_folders, folders};
use crate::space::Spaces;
use crate::{Context, Platform};
use rhizome_api::ApiError;
use rhizome_api::link::LinkedNote;
use rhizome_files::{
    BlobRef, FileId, Folder, NOTES, RECEIVED_TARGETS, RelPath, VersionId, is_hidden,
};
use rhizome_publish::text::{is_markdown, refers_to, visible};
use rhizome_publish::{Anchor, Followed, Policy};
use rhizome_schema::{DocPath, Fields};
use std::sync::Arc;

/// Bounds the memory for the text of one note.
const TEXT_BYTES_MAX: u64 = 64 << 20;

/// Visits the notes that a vault holds, with their paths in it.
pub(super) fn each_in_vault(
    replica: &dyn Platform,
    folder: &Folder,
    visit: &mut dyn FnMut(&DocPath, RelPath, &Fields),
) -> Result<(), ApiError> {
    if !folder.notes {
        return Ok(());
    }
    documents::each(replica, NOTES, &mut |document, fields| {
        let path = text(fields, "path").and_then(|path| RelPath::parse(path).ok());
        if let Some(path) = path.filter(|_| folder.holds_note(document.id(), fields)) {
            visit(document, path, fields);
        }
    })
}

/// Why a vault's note stays behind when its directory is published.
pub(super) fn withheld(policy: Policy, path: &RelPath, fields: &Fields) -> Option<Withheld> {
    let trashed = flag(fields, "trashed").then_some(Withheld::Deleted);
    let trashed = trashed.filter(|why| why.applies(policy.include));
    policy.of_path(path, flag(fields, "private")).next().or(trashed)
}

/// Every reason for which a note that the owner has picked would stay behind.
pub(super) async fn reasons(
    context: &dyn Context,
    replica: &Arc<dyn Platform>,
    (document, fields): (&str, &Fields),
    catalog: &mut Catalog,
) -> Result<Vec<Withheld>, ApiError> {
    let mut reasons = Vec::from_iter(flag(fields, "trashed").then_some(Withheld::Deleted));
    let id = document.rsplit('/').next().unwrap_or_default();
    let vault = folders(&**replica)?.into_iter().find(|folder| folder.holds_note(id, fields));
    if let (Some(vault), Some(Ok(path))) = (vault, text(fields, "path").map(RelPath::parse)) {
        let files = catalog.files(context, replica, &vault.id().to_string()).await?;
        reasons.extend(files.policy(&[], None, true).of_path(&path, flag(fields, "private")));
    }
    Ok(reasons)
}

/// A note as a Markdown file.
pub(super) fn item(
    replica: &Arc<dyn Platform>,
    path: &str,
    document: &str,
    fields: &Fields,
) -> Item {
    let contents = match fields.get("body").map(BlobRef::from_value) {
        Some(Ok(blob)) => Contents::stored(replica, Some(blob)),
        _ => {
            let mark = flag(fields, "byteOrderMark").then_some("\u{feff}");
            let parts = [mark, text(fields, "frontMatter"), text(fields, "body")];
            let text = String::from_iter(parts.into_iter().flatten());
            Contents::Inline(Arc::new(with_checklist(text, fields).into_bytes()))
        }
    };
    // The extension decides whether comments are removed.
    let path = if is_markdown(path) { path.to_owned() } else { format!("{path}.md") };
    Item::new(path, format!("note {document}"), contents)
}

/// Appends the items of a Keep checklist that releases before 0.3.0 did not put into the text.
fn with_checklist(mut note: String, fields: &Fields) -> String {
    for task in list(fields, "items").iter().filter_map(map).filter(|it| !flag(it, "inBody")) {
        let Some(line) = text(task, "text") else { continue };
        if !note.is_empty() && !note.ends_with('\n') {
            note.push('\n');
        }
        note += &format!("- [{}] {line}\n", if flag(task, "checked") { 'x' } else { ' ' });
    }
    note
}

/// The last part of a path that a document names, as a name that any disk can store.
fn file_name(path: &str) -> String {
    let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
    RelPath::parse(name).map_or_else(|_| "file".to_owned(), |name| name.to_string())
}

/// Whether a member of a space named the vault's file that this entry stands for.
fn is_received(fields: &Fields, entry: &Fields) -> bool {
    entry.contains_key("version")
        && entry.get("target").is_some_and(|it| list(fields, RECEIVED_TARGETS).contains(it))
}

impl Lister<'_> {
    /// The note and its attachments. Notes that it links to or embeds are not included.
    pub(super) async fn note(&mut self, document: &str) -> Result<Outgoing, ApiError> {
        let Some(fields) = documents::get(&*self.replica, document)? else {
            return self.former_note(document).await;
        };
        if text(&fields, "path").is_some_and(is_hidden) {
            return Ok(Outgoing::default());
        }
        let title = text(&fields, "title").unwrap_or("Untitled").to_owned();
        let reasons =
            reasons(self.context, &self.replica, (document, &fields), self.catalog).await?;
        if let Some(why) = reasons.into_iter().find(|why| why.applies(self.include)) {
            return Ok(Outgoing { withheld: vec![(title, why)], ..Outgoing::default() });
        }
        let titled = format!("{}.md", title.replace(['/', '\\'], "-"));
        let name = file_name(text(&fields, "path").unwrap_or(&titled));
        let mut note = item(&self.replica, &name, document, &fields);
        let length = note.contents.bytes().min(TEXT_BYTES_MAX);
        let whole = Reader::new(self.context).read(&note.contents, 0, length as usize).await?;
        let (whole, mut outgoing) = (Arc::new(whole), Outgoing::default());
        if length == note.contents.bytes() {
            note.contents = Contents::Inline(Arc::clone(&whole));
        }
        let shown = visible(&whole, self.include);
        (outgoing.layout, outgoing.title, outgoing.items) = (Layout::Note, title, vec![note]);
        for entry in list(&fields, "attachments").iter().filter_map(map) {
            let Some((item, why)) = self.attachment(entry).await? else { continue };
            // A vault adds an entry for every embed, in whichever spelling.
            let is_commented = item.target.as_deref().is_some_and(|target| {
                shown != *whole
                    && !refers_to(&shown, target)
                    && (entry.contains_key("version") || refers_to(&whole, target))
            });
            let received = is_received(&fields, entry).then_some(Withheld::Received);
            outgoing.add(item, received.or(why).or(is_commented.then_some(Withheld::Commented)));
        }
        Ok(outgoing)
    }

    /// The file that a note became when its vault was turned off, while no other has its name.
    async fn former_note(&mut self, document: &str) -> Result<Outgoing, ApiError> {
        let file = FileId::of_note(document.rsplit('/').next().unwrap_or_default());
        let mut outgoing = Outgoing { layout: Layout::Note, ..Outgoing::default() };
        for folder in folders(&*self.replica)?.iter().filter(|it| it.is_former_vault()) {
            let id = folder.id().to_string();
            let files = self.catalog.files(self.context, &self.replica, &id).await?;
            let Some(now) = files.current().rfind(|it| it.file == file) else { continue };
            // No version has this id, so the file's whole history counts.
            let anchor =
                Anchor { file: Some((file, VersionId([0; 16]))), ..Anchor::new(0, Some(now)) };
            if matches!(anchor.follow(0, &files.versions), Followed::At(_)) {
                let item = files.item(&self.replica, now.path.name(), now);
                let why = files.policy(self.include, None, true).of_version(now);
                outgoing.title.clone_from(&item.path);
                let identity = format!("note {document}");
                outgoing.add(Item { identity, ..item }, why);
            }
        }
        Ok(outgoing)
    }

    /// Several notes with their attachments, which may be in different spaces.
    pub(super) async fn notes(
        &mut self,
        notes: &[LinkedNote],
        title: &str,
    ) -> Result<Outgoing, ApiError> {
        let mut all = Outgoing { title: title.to_owned(), ..Outgoing::default() };
        for LinkedNote { note, space } in notes {
            self.replica = match space {
                Some(space) => {
                    Spaces::new(self.context.spaces()?, None).usable(space)?.when_opened().await?
                }
                None => self.context.person()?,
            };
            let Outgoing { items, withheld, .. } = self.note(note).await?;
            for item in items {
                if all.items.iter().all(|it| it.identity != item.identity) {
                    all.items.push(item);
                }
            }
            all.withheld.extend(withheld);
        }
        Ok(all)
    }

    /// The item of an entry of `attachments`. `None` if it is invalid, or its file was deleted.
    async fn attachment(
        &mut self,
        entry: &Fields,
    ) -> Result<Option<(Item, Option<Withheld>)>, ApiError> {
        let Some(Ok(blob)) = entry.get("content").map(BlobRef::from_value) else { return Ok(None) };
        let path = text(entry, "path");
        let name = file_name(blob.name.as_deref().or(path).unwrap_or_default());
        let identity = format!("attachment {}", blob.link);
        let mut item = Item::new(name, identity, Contents::stored(&self.replica, Some(blob)));
        item.target = text(entry, "target").map(str::to_owned);
        let hidden = path.is_some_and(is_hidden).then_some(Withheld::Hidden);
        let Some(Ok(id)) = text(entry, "version").map(str::parse) else {
            return Ok(Some((item, hidden)));
        };
        for vault in all_folders(&*self.replica)?.into_iter().filter(|folder| folder.notes) {
            let linked = match Versions::new(&*self.replica, vault.id()).get(id)? {
                Stored::Version(version) => version,
                Stored::Tombstone => return Ok(None),
                Stored::Rejected(_) | Stored::Absent => continue,
            };
            let folder = vault.id().to_string();
            let files = self.catalog.files(self.context, &self.replica, &folder).await?;
            let Some(now) = files.current().rfind(|it| it.file == linked.file) else {
                return Ok(None);
            };
            // The owner did not pick the file: a name in the text resolved to it.
            let why = files.policy(self.include, None, false).of_version(now);
            let why = why.filter(|why| *why != Withheld::Archived);
            item.identity = format!("file {}", linked.file);
            item.origin = Some(Origin { folder: vault.id(), version: linked });
            return Ok(Some((item, why)));
        }
        Ok(Some((item, hidden)))
    }
}
