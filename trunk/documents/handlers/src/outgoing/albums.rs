//! Lists albums. See `docs/format/photos.md`.

use super::catalog::Files;
use super::documents::{self, ALBUMS, DETAILS, map, text};
use super::{Item, Layout, Lister, Outgoing, Withheld};
use crate::Platform;
use crate::files::folders;
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_files::{Digest, FileId, Version, is_hidden};
use rhizome_schema::Value;
use std::collections::{BTreeMap, BTreeSet};

/// An album's reference to a photo.
struct Member {
    folder: String,
    file: Option<FileId>,
    sha256: Option<Digest>,
}

/// The id of the album with this id or title.
pub(super) fn id(replica: &dyn Platform, name: &str) -> Result<String, ApiError> {
    let mut ids = Vec::new();
    documents::each(replica, ALBUMS, &mut |path, fields| {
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

/// The title and the members, unless the album was deleted.
fn members(replica: &dyn Platform, id: &str) -> Result<Option<(String, Vec<Member>)>, ApiError> {
    let (first, mut title, mut members) = (format!("{ALBUMS}/{id}"), None, Vec::new());
    documents::each(replica, ALBUMS, &mut |path, fields| {
        let is_part = path.id() == id || text(fields, "continues") == Some(&first);
        if !is_part || fields.get("v") != Some(&Value::Int(1)) {
            return;
        }
        if path.id() == id {
            title = Some(text(fields, "title").unwrap_or("Album").to_owned());
        }
        for (file, reference) in fields.get("photos").and_then(map).into_iter().flatten() {
            let Some(reference) = map(reference) else { continue };
            let folder = text(reference, "folder").or(text(fields, "folder")).unwrap_or_default();
            let sha256 = text(reference, "sha256").and_then(|hash| hash.parse().ok());
            members.push(Member { folder: folder.to_owned(), file: file.parse().ok(), sha256 });
        }
    })?;
    Ok(title.map(|title| (title, members)))
}

/// Takes the members that are in a folder, each with its version.
///
/// The contents that were added count first, because another file can take a photo's name and with
/// it its id. Only a photo whose contents are gone was edited.
fn take<'a>(files: &'a Files, members: &mut Vec<Member>) -> Vec<(Option<FileId>, &'a Version)> {
    let (by_id, mut by_hash) = (files.by_id(), BTreeMap::new());
    let shown = by_id.values().filter(|version| !is_hidden(version.path.as_str()));
    by_hash.extend(shown.map(|version| (version.sha256, *version)));
    let mut found = Vec::new();
    members.retain(|Member { file, sha256, .. }| {
        let same_id = file.and_then(|file| by_id.get(&file));
        let same = same_id.filter(|version| Some(version.sha256) == *sha256);
        let version = same.or_else(|| by_hash.get(sha256.as_ref()?)).or(same_id);
        found.extend(version.map(|version| (*file, *version)));
        version.is_none()
    });
    found
}

impl Lister<'_> {
    /// The album's photos with their captions, oldest first.
    pub(super) async fn album(&mut self, id: &str) -> Result<Outgoing, ApiError> {
        let Some((title, mut members)) = members(&*self.replica, id)? else {
            return Ok(Outgoing::default());
        };
        // A photo may have moved to any other folder.
        let all = folders(&*self.replica)?.into_iter().map(|folder| folder.id().to_string());
        let (named, others): (Vec<_>, Vec<_>) =
            all.partition(|folder| members.iter().any(|member| member.folder == *folder));
        let (mut dated, mut seen) = (Vec::new(), BTreeSet::new());
        for folder in [named, others].concat() {
            if members.is_empty() {
                break;
            }
            let files = self.catalog.files(self.context, &self.replica, &folder).await?;
            for (file, version) in take(&files, &mut members) {
                if seen.insert(version.sha256) {
                    dated.push(self.photo(&files, file, version)?);
                }
            }
        }
        dated.shared_sort_by(|a, b| (&a.0, &a.1.path).cmp(&(&b.0, &b.1.path)));
        let mut outgoing = Outgoing { layout: Layout::Album, title, ..Outgoing::default() };
        dated.into_iter().for_each(|(_, item, why)| outgoing.add(item, why));
        Ok(outgoing)
    }

    /// A photo with its date, and the reason for which it stays behind.
    fn photo(
        &self,
        files: &Files,
        member: Option<FileId>,
        version: &Version,
    ) -> Result<(String, Item, Option<Withheld>), ApiError> {
        let get = |file: FileId| documents::get(&*self.replica, &format!("{DETAILS}/{file}"));
        // A restored or moved file has a new id, and its details keep the old one.
        let details = match (get(version.file)?, member) {
            (None, Some(file)) if file != version.file => get(file)?,
            (details, _) => details,
        };
        let field = |name| details.as_ref().and_then(|it| text(it, name)).map(str::to_owned);
        let item = files.item(&self.replica, version.path.name(), version);
        let item = Item { caption: field("caption"), taken: field("taken"), ..item };
        let date = item.taken.clone().unwrap_or_else(|| files.taken(version));
        Ok((date, item, files.policy(self.include, None, true).of_version(version)))
    }
}
