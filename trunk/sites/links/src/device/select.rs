//! Finds the files that a link's source has now. A source that was deleted has none.

use super::contents::Contents;
use super::documents;
use crate::listing::Layout;
use rhizome_api::link::{LinkSource, LinkedFile};
use rhizome_api::{ApiError, Problem};
use rhizome_files::pack::{Pack, PackKind, Slice, State};
use rhizome_files::{Digest, Folder, FolderId, Kind, Version, is_hidden};
use rhizome_handlers::files::{Versions, find_folder, parse_scope, stored_folder};
use rhizome_identity::IdentityId;
use rhizome_node::Identity;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// Keeps the record of a selection within the size of a document.
const FILES_MAX: usize = 2_000;

const DIRECTORY_GONE: &str = "its directory was renamed, moved or deleted; create a new link";

/// A file as visitors get it.
pub(super) struct Item {
    pub(super) path: String,
    pub(super) contents: Contents,
    pub(super) caption: Option<String>,
    pub(super) target: Option<String>,
    pub(super) thumbnail: Option<Contents>,
    pub(super) preview: Option<Contents>,
}

impl Item {
    pub(super) fn new(path: String, contents: Contents) -> Self {
        Self { path, contents, caption: None, target: None, thumbnail: None, preview: None }
    }
}

pub(super) struct Selection {
    pub(super) layout: Layout,
    pub(super) title: String,
    pub(super) items: Vec<Item>,
    /// The number of hidden files and symbolic links that were left out.
    pub(super) hidden: u64,
    /// The `file` ids of the selected directory: none if it has no version, and several while
    /// concurrent ones are not resolved.
    pub(super) directories: Vec<String>,
    /// Why it is empty, if the source is known to be gone.
    pub(super) absence: Option<&'static str>,
}

impl Selection {
    pub(super) fn empty() -> Self {
        Self::new(Layout::Folder, String::new(), Vec::new())
    }

    pub(super) fn absent(reason: &'static str) -> Self {
        Self { absence: Some(reason), ..Self::empty() }
    }

    /// Numbers the items that have the path of an earlier one.
    pub(super) fn new(layout: Layout, title: String, mut items: Vec<Item>) -> Self {
        let (mut taken, mut numbers) = (BTreeSet::new(), BTreeMap::new());
        for item in &mut items {
            let wanted = item.path.clone();
            let dot = wanted.rfind('.').filter(|at| !wanted[*at..].contains('/'));
            let (stem, extension) = wanted.split_at(dot.unwrap_or(wanted.len()));
            while !taken.insert(item.path.clone()) {
                let number = numbers.entry(wanted.clone()).and_modify(|it| *it += 1).or_insert(2);
                item.path = format!("{stem} ({number}){extension}");
            }
        }
        Self { layout, title, items, hidden: 0, directories: Vec::new(), absence: None }
    }

    /// Empty unless the directory with this `file` id still has the selected path.
    pub(super) fn of_directory(self, id: Option<&String>) -> Self {
        if id.is_none_or(|id| self.directories.contains(id)) {
            self
        } else {
            Self::absent(DIRECTORY_GONE)
        }
    }

    /// Reads the index, which blocks. `source` must come from [`pin`].
    pub(super) fn of(
        replica: &Identity,
        source: &LinkSource,
        scans: &mut Scans,
    ) -> Result<Self, ApiError> {
        match source {
            LinkSource::Path { folder, path } => {
                directory(replica, scans.of(replica, folder)?, path)
            }
            LinkSource::Files { files } => chosen(replica, files, scans),
            LinkSource::Note { note } => documents::note(replica, note),
            LinkSource::Album { album } => documents::album(replica, album, scans),
        }
    }
}

/// Replaces names with ids. A link to a file then follows it through renames, and never shows
/// another file that takes its path.
pub(super) fn pin(
    replica: &Identity,
    source: &LinkSource,
    scans: &mut Scans,
) -> Result<LinkSource, ApiError> {
    let find = |name: &str| {
        let error = ApiError::new(Problem::FILE_NOT_FOUND, format!("no folder is named `{name}`"));
        find_folder(replica, name)?.ok_or_else(|| error.hint("rhizome folder list"))
    };
    Ok(match source {
        LinkSource::Path { folder, path } => {
            let (folder, path) = (find(folder)?, parse_scope(path)?);
            let (id, path) = (folder.id().to_string(), path.map(|it| it.to_string()));
            let path = path.unwrap_or_default();
            let files = scans.of(replica, &id)?;
            let file = files.versions.iter().find(|it| it.path.as_str() == path);
            let mut notes = documents::vault_notes(replica, &folder)?;
            match (notes.remove(&path), file) {
                (Some((note, _)), _) => LinkSource::Note { note },
                (None, Some(version)) => {
                    let file = LinkedFile { folder: id, file: version.file.to_string() };
                    LinkSource::Files { files: vec![file] }
                }
                (None, None) => LinkSource::Path { folder: id, path },
            }
        }
        LinkSource::Files { files } if files.len() > FILES_MAX => {
            let message = format!("a link can name {FILES_MAX} files");
            return Err(ApiError::new(Problem::TOO_LARGE, message).hint("share an album instead"));
        }
        LinkSource::Files { files } => {
            let pin = |LinkedFile { folder, file }: &LinkedFile| {
                Ok(LinkedFile { folder: find(folder)?.id().to_string(), file: file.clone() })
            };
            LinkSource::Files { files: files.iter().map(pin).collect::<Result<_, ApiError>>()? }
        }
        LinkSource::Note { .. } => source.clone(),
        LinkSource::Album { album } => {
            LinkSource::Album { album: documents::album_id(replica, album)? }
        }
    })
}

/// The folders that were read, so that several links into one folder read it once.
#[derive(Default)]
pub(super) struct Scans(BTreeMap<(IdentityId, String), Files>);

impl Scans {
    pub(super) fn of(&mut self, replica: &Identity, folder: &str) -> Result<&Files, ApiError> {
        Ok(match self.0.entry((replica.id(), folder.to_owned())) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => free.insert(Files::of(replica, folder)?),
        })
    }
}

/// The current files and symbolic links of a folder, the newest version first.
pub(super) struct Files {
    id: FolderId,
    folder: Option<Folder>,
    versions: Vec<Version>,
    directories: Vec<Version>,
    derived: BTreeMap<Digest, Derived>,
}

/// What a device has derived from a photo or video. A link copies only these ranges of a pack.
struct Derived {
    thumbnail: Option<Contents>,
    preview: Option<Contents>,
    taken: Option<String>,
}

impl Files {
    fn of(replica: &Identity, id: &str) -> Result<Self, ApiError> {
        let invalid = || ApiError::new(Problem::INVALID, format!("`{id}` is not a folder id"));
        let id = id.parse().map_err(|_| invalid())?;
        let folder = stored_folder(replica, id)?.filter(|folder| !folder.is_deleted());
        let mut versions = Vec::new();
        if folder.is_some() {
            Versions::new(replica, id).each(&mut |version| {
                versions.extend(version.ok().filter(Version::is_current));
            })?;
        }
        versions.sort_by_key(|version| std::cmp::Reverse((version.from_ms, version.id)));
        let (directories, versions) =
            versions.into_iter().partition(|it| it.kind == Kind::Directory);
        let mut derived = BTreeMap::new();
        Versions::new(replica, id).each_pack(&mut |Pack { kind, entries, parts, .. }| {
            let range = |Slice(part, offset, bytes)| {
                let blob = parts.get(part as usize)?.clone();
                Some(Contents::Attachment { blob, offset: offset.into(), bytes: bytes.into() })
            };
            for entry in entries {
                let [thumbnail, preview] = [entry.thumbnail, entry.preview].map(|it| range(it?));
                if kind == PackKind::Media && entry.state == State::Ok {
                    derived
                        .insert(entry.sha256, Derived { thumbnail, preview, taken: entry.taken });
                }
            }
        })?;
        Ok(Self { id, folder, versions, directories, derived })
    }

    /// The regular files, by a key. Of several, the newest counts. Hidden ones are left out, also
    /// because editors and file managers delete a file by moving it to a directory like `.trash`.
    pub(super) fn by(&self, key: impl Fn(&Version) -> String) -> BTreeMap<String, &Version> {
        let files = self.versions.iter().rev().filter(|version| version.kind == Kind::File);
        let files = files.filter(|version| !is_hidden(version.path.as_str()));
        files.map(|version| (key(version), version)).collect()
    }

    pub(super) fn item(&self, path: &str, version: &Version) -> Item {
        let stored = |blob| Contents::Version { folder: self.id, version: version.id, blob };
        let contents = version.content.clone().map_or(Contents::Inline(Default::default()), stored);
        let derived = self.derived.get(&version.sha256);
        Item {
            thumbnail: derived.and_then(|it| it.thumbnail.clone()),
            preview: derived.and_then(|it| it.preview.clone()),
            ..Item::new(path.to_owned(), contents)
        }
    }

    /// When a photo was taken, or else modified, as text that sorts by time.
    pub(super) fn taken(&self, version: &Version) -> String {
        let taken = self.derived.get(&version.sha256).and_then(|it| it.taken.clone());
        taken.unwrap_or_else(|| rhizome_api::format::moment(version.mtime_ms.max(0) as u64))
    }
}

fn directory(replica: &Identity, files: &Files, path: &str) -> Result<Selection, ApiError> {
    let Some(folder) = &files.folder else { return Ok(Selection::empty()) };
    let prefix = if path.is_empty() { String::new() } else { format!("{path}/") };
    let mut items = BTreeMap::new();
    for (path, version) in files.by(|version| version.path.to_string()) {
        items.extend(path.strip_prefix(&prefix).map(|it| (it.to_owned(), files.item(it, version))));
    }
    for (path, (_, contents)) in documents::vault_notes(replica, folder)? {
        let Some(path) = path.strip_prefix(&prefix).filter(|_| !is_hidden(&path)) else { continue };
        items.insert(path.to_owned(), Item::new(path.to_owned(), contents));
    }
    let inside = files.versions.iter().filter(|it| it.path.as_str().starts_with(&prefix));
    let hidden = inside.filter(|it| it.kind == Kind::Symlink || is_hidden(it.path.as_str()));
    let (hidden, items) = (hidden.count() as u64, items.into_values().collect());
    let directories = files.directories.iter().filter(|it| it.path.as_str() == path);
    let directories = directories.map(|it| it.file.to_string()).collect();
    let title = path.rsplit('/').next().filter(|it| !it.is_empty()).unwrap_or(folder.name.as_str());
    Ok(Selection { hidden, directories, ..Selection::new(Layout::Folder, title.to_owned(), items) })
}

fn chosen(
    replica: &Identity,
    chosen: &[LinkedFile],
    scans: &mut Scans,
) -> Result<Selection, ApiError> {
    let mut items = Vec::new();
    for folder in BTreeSet::from_iter(chosen.iter().map(|it| &it.folder)) {
        let files = scans.of(replica, folder)?;
        let mut by_id = files.by(|version| version.file.to_string());
        for file in chosen.iter().filter(|it| it.folder == *folder) {
            items.extend(by_id.remove(&file.file).map(|it| files.item(it.path.name(), it)));
        }
    }
    Ok(match (chosen.len(), items.first()) {
        (1, Some(item)) => Selection::new(Layout::File, item.path.clone(), items),
        _ => Selection::new(Layout::Folder, "Shared files".to_owned(), items),
    })
}
