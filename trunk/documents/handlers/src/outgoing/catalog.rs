//! The folders that were read, so that several lists from one folder read it once.

use super::documents::{self, DETAILS, flag};
use super::{Contents, Include, Item, Origin, Reader};
use crate::files::{Versions, stored_folder};
use crate::{Context, Platform};
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_files::pack::{Pack, PackKind, Slice, State};
use rhizome_files::{Digest, FileId, Folder, FolderId, Kind, RelPath, Version};
use rhizome_identity::IdentityId;
use rhizome_publish::{Marks, Policy};
use std::collections::BTreeMap;
use std::sync::Arc;

const IGNORE_FILE: &str = ".rhizomeignore";

/// Folder sync reads no longer rules either.
const IGNORE_BYTES_MAX: u64 = 1 << 20;

/// A snapshot of the folders that lists have needed. Replace it to see later changes. It holds the
/// replicas that it has read.
#[derive(Default)]
pub struct Catalog {
    folders: BTreeMap<(IdentityId, FolderId), Arc<Files>>,
    has_previews: bool,
}

/// The versions of one folder.
pub(super) struct Files {
    pub id: FolderId,
    /// `None` if it is deleted or missing. It has no versions then.
    pub folder: Option<Folder>,
    /// Current and ended, the oldest first.
    pub versions: Vec<Version>,
    marks: Marks,
    derived: BTreeMap<Digest, Derived>,
}

/// What a device has derived from a photo or video. Only these ranges of a pack leave.
struct Derived {
    thumbnail: Option<Contents>,
    preview: Option<Contents>,
    taken: Option<String>,
}

impl Catalog {
    /// A catalog whose items have their thumbnails and previews, and whose albums are sorted by
    /// the photos' own dates.
    #[must_use]
    pub fn with_previews() -> Self {
        Self { has_previews: true, ..Self::default() }
    }

    /// The item of a version that may have ended since its approval, unless it has expired or its
    /// folder is deleted.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be read.
    pub async fn item(
        &mut self,
        context: &dyn Context,
        (folder, version): (&str, &str),
        path: &str,
    ) -> Result<Option<Item>, ApiError> {
        let replica = context.replica()?;
        let (files, id) = (self.files(context, &replica, folder).await?, version.parse().ok());
        let found = files.versions.iter().find(|version| Some(version.id) == id);
        Ok(found.map(|version| files.item(&replica, path, version)))
    }

    /// Passes a folder's versions to `read`: current and ended, the oldest first.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be read.
    pub async fn inspect<T>(
        &mut self,
        context: &dyn Context,
        folder: &str,
        read: impl FnOnce(Option<&Folder>, &[Version]) -> T,
    ) -> Result<T, ApiError> {
        let files = self.files(context, &context.replica()?, folder).await?;
        Ok(read(files.folder.as_ref(), &files.versions))
    }

    pub(super) async fn files(
        &mut self,
        context: &dyn Context,
        replica: &Arc<dyn Platform>,
        folder: &str,
    ) -> Result<Arc<Files>, ApiError> {
        let invalid = || ApiError::new(Problem::INVALID, format!("`{folder}` is not a folder id"));
        let key = (replica.id(), folder.parse().map_err(|_| invalid())?);
        if let Some(files) = self.folders.get(&key) {
            return Ok(Arc::clone(files));
        }
        let mut files = Files::read(replica, key.1, self.has_previews)?;
        files.marks.ignored = files.ignore_rules(context, replica).await?;
        Ok(Arc::clone(self.folders.entry(key).or_insert(Arc::new(files))))
    }

    /// Forgets a folder that the caller has changed.
    pub(super) fn forget(&mut self, replica: &dyn Platform, folder: FolderId) {
        self.folders.remove(&(replica.id(), folder));
    }
}

impl Files {
    fn read(
        replica: &Arc<dyn Platform>,
        id: FolderId,
        has_previews: bool,
    ) -> Result<Self, ApiError> {
        let mut versions = Vec::new();
        Versions::new(&**replica, id).each(&mut |version| versions.extend(version))?;
        // Read afterwards, because the mark precedes the tombstones of a purge.
        let folder = stored_folder(&**replica, id)?.filter(|folder| !folder.is_deleted());
        versions.retain(|_| folder.is_some());
        versions.shared_sort_by(|a, b| (a.from_ms, a.id).cmp(&(b.from_ms, b.id)));
        let mut marks = Marks::default();
        let private = versions.iter().filter(|it| it.private && it.kind == Kind::Directory);
        let private = private.filter(|version| version.is_current());
        marks.private_directories.extend(private.map(|version| version.path.clone()));
        documents::each(&**replica, DETAILS, &mut |path, fields| {
            let file = path.id().parse::<FileId>().ok();
            marks.archived.extend(file.filter(|_| flag(fields, "archived")));
        })?;
        let derived = if has_previews { derived(replica, id)? } else { BTreeMap::new() };
        Ok(Self { id, folder, versions, marks, derived })
    }

    /// Rules that cannot be read are an error, or ignored files would leave.
    async fn ignore_rules(
        &self,
        context: &dyn Context,
        replica: &Arc<dyn Platform>,
    ) -> Result<Option<super::IgnoreRules>, ApiError> {
        let is_rules = |it: &&Version| it.path.as_str() == IGNORE_FILE && it.kind == Kind::File;
        let Some(version) = self.current().rfind(is_rules).filter(|it| it.size > 0) else {
            return Ok(None);
        };
        let contents = Contents::stored(replica, version.content.clone());
        let length = version.size.min(IGNORE_BYTES_MAX) as usize;
        context.ignore_rules(&Reader::new(context).read(&contents, 0, length).await?).map(Some)
    }

    /// The oldest first.
    pub fn current(&self) -> impl DoubleEndedIterator<Item = &Version> {
        self.versions.iter().filter(|version| version.is_current())
    }

    /// The current files and symbolic links. Of concurrent versions, the newest counts.
    pub fn by_id(&self) -> BTreeMap<FileId, &Version> {
        let mut by_id = BTreeMap::new();
        by_id
            .extend(self.current().filter(|it| it.kind != Kind::Directory).map(|it| (it.file, it)));
        by_id
    }

    pub const fn policy<'a>(
        &'a self,
        include: &'a [Include],
        root: Option<&'a RelPath>,
        is_picked: bool,
    ) -> Policy<'a> {
        Policy { marks: &self.marks, include, root, is_picked }
    }

    pub fn item(&self, replica: &Arc<dyn Platform>, path: &str, version: &Version) -> Item {
        let contents = Contents::stored(replica, version.content.clone());
        let derived = self.derived.get(&version.sha256);
        Item {
            origin: Some(Origin { folder: self.id, version: Box::new(version.clone()) }),
            thumbnail: derived.and_then(|it| it.thumbnail.clone()),
            preview: derived.and_then(|it| it.preview.clone()),
            ..Item::new(path.to_owned(), format!("file {}", version.file), contents)
        }
    }

    /// When a photo was taken, or else modified, as text that sorts by time.
    pub fn taken(&self, version: &Version) -> String {
        let taken = self.derived.get(&version.sha256).and_then(|it| it.taken.clone());
        taken.unwrap_or_else(|| rhizome_api::format::moment(version.mtime_ms.max(0) as u64))
    }
}

fn derived(
    replica: &Arc<dyn Platform>,
    folder: FolderId,
) -> Result<BTreeMap<Digest, Derived>, ApiError> {
    let mut derived = BTreeMap::new();
    Versions::new(&**replica, folder).each_pack(&mut |Pack { kind, entries, parts, .. }| {
        let range = |Slice(part, offset, bytes)| {
            let (replica, blob) = (Arc::clone(replica), parts.get(part as usize)?.clone());
            Some(Contents::Stored { replica, blob, offset: offset.into(), bytes: bytes.into() })
        };
        for entry in entries {
            let [thumbnail, preview] = [entry.thumbnail, entry.preview].map(|it| range(it?));
            if kind == PackKind::Media && entry.state == State::Ok {
                derived.insert(entry.sha256, Derived { thumbnail, preview, taken: entry.taken });
            }
        }
    })?;
    Ok(derived)
}
