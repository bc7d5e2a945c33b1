//! Keeps the text index of each searched folder in step with its files.

use crate::catalog::{Catalog, Counts, Listing, Text};
use crate::plan::{self, SEGMENT_BYTES, SEGMENT_MEMBERS};
use crate::reader::{Failures, Reader};
use crate::segment::{Member, Segment};
use rhizome_api::ApiError;
use rhizome_api::file_search::UnsearchedReason as Reason;
use rhizome_doc::Documents;
use rhizome_files::pack::Pack;
use rhizome_files::{APP, FolderId, Version};
use rhizome_handlers::{Context, Platform};
use rhizome_node::listeners::changes::Changes;
use rhizome_node::{Identity, Node};
use rhizome_request::api_error;
use rhizome_request::walk::Walk;
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// Unavailable texts are not requested again for this long, unless another device connects.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// The folders that were searched. A search holds the lock, so no other one replaces its segments.
#[derive(Default)]
pub(crate) struct Folders(pub(crate) Mutex<Vec<Slot>>);

pub(crate) struct Slot {
    replica: Weak<Identity>,
    folder: FolderId,
    index: Weak<Mutex<FolderIndex>>,
}

pub(crate) struct FolderIndex {
    folder: FolderId,
    versions: Changes,
    packs: Changes,
    catalog: Catalog,
    listing: Listing,
    segments: Vec<Segment>,
    /// Whether the catalog changed since the segments were planned.
    is_changed: bool,
    /// Whether each text is either in a segment or unavailable.
    is_complete: bool,
    unavailable: BTreeSet<Member>,
    failures: Failures,
    /// When `unavailable` was cleared, and how many devices were connected.
    retried: (Instant, usize),
}

/// The index of a folder. A task owns it, so that it does not outlive its replica.
pub(crate) fn open(
    slots: &mut Vec<Slot>,
    node: &Node,
    replica: &Arc<Identity>,
    folder: FolderId,
) -> Arc<Mutex<FolderIndex>> {
    let weak = Arc::downgrade(replica);
    slots.retain(|slot| slot.index.strong_count() > 0);
    let slot = slots.iter().find(|slot| slot.folder == folder && slot.replica.ptr_eq(&weak));
    slot.and_then(|slot| slot.index.upgrade()).unwrap_or_else(|| {
        let index = Arc::new(Mutex::new(FolderIndex::new(replica, folder)));
        slots.push(Slot { replica: weak, folder, index: Arc::downgrade(&index) });
        let (handle, owned) = (replica.handle.clone(), Arc::clone(&index));
        node.tasks().spawn(async move {
            let _closed = handle.while_open(std::future::pending::<()>()).await;
            drop(owned);
        });
        index
    })
}

impl FolderIndex {
    fn new(replica: &Identity, folder: FolderId) -> Self {
        let changes = |collection| Changes::open(replica, APP, collection, Arc::default());
        Self {
            folder,
            versions: changes(folder.versions()),
            packs: changes(pack_list(folder)),
            catalog: Catalog::default(),
            listing: Listing::default(),
            segments: Vec::new(),
            is_changed: false,
            is_complete: false,
            unavailable: BTreeSet::new(),
            failures: Failures::default(),
            retried: (Instant::now(), 0),
        }
    }

    pub(crate) fn segments(&self) -> &[Segment] {
        &self.segments
    }

    pub(crate) fn text(&self, member: Member) -> Option<Text> {
        self.listing.texts.get(&member).copied()
    }

    pub(crate) fn reader<'a>(&'a self, context: &'a dyn Context) -> Reader<'a> {
        Reader::new(context, self.folder, &self.failures)
    }

    pub(crate) fn count_unsearched(&self, counts: &mut Counts) {
        let indexed: usize = self.segments.iter().map(|it| it.manifest.members.len()).sum();
        let missing = self.listing.texts.len().saturating_sub(indexed);
        let unavailable = self.unavailable.len().min(missing);
        let own = [(Reason::Unavailable, unavailable), (Reason::Indexing, missing - unavailable)];
        let listed = self.listing.unsearched.iter().map(|(reason, files)| (*reason, *files));
        for (reason, files) in listed.chain(own.map(|(reason, files)| (reason, files as u64))) {
            *counts.entry(reason).or_default() += files;
        }
    }

    /// Removes the text of deleted files, and indexes new ones until `deadline`. It can be
    /// cancelled: the stored manifests are the state that the next call starts from.
    pub(crate) async fn update(
        &mut self,
        context: &dyn Context,
        identity: &Identity,
        deadline: Instant,
    ) -> Result<(), ApiError> {
        let replica: &dyn Platform = identity;
        replica.blocking(|| self.refresh(replica)).inspect_err(|_| self.versions.reset())?;
        let connected = identity.connections().ready_devices().len();
        let is_due = self.is_complete && self.retried.0.elapsed() > RETRY_INTERVAL;
        if is_due || connected > self.retried.1 {
            self.failures = Failures::default();
            self.is_complete &= self.unavailable.is_empty();
            self.unavailable.clear();
            self.retried.0 = Instant::now();
        }
        self.retried.1 = connected;
        if self.is_complete {
            return Ok(());
        }
        let stored = replica.blocking(|| Segment::stored(replica.index(), self.folder))?;
        let manifests = Vec::from_iter(stored.iter().map(|segment| &segment.manifest));
        let is_wanted = |member: &Member| self.listing.texts.contains_key(member);
        let kept = plan::keep(&manifests, &is_wanted, self.is_changed);
        self.segments.clear();
        for (segment, stays) in stored.into_iter().zip(kept) {
            match stays {
                true => self.segments.push(segment),
                false => remove(replica, segment).await?,
            }
        }
        self.is_changed = false;
        self.is_complete = self.add_missing(context, replica, deadline).await?;
        Ok(())
    }

    /// Removes a corrupt segment, so that the next update builds it again.
    pub(crate) async fn discard(
        &mut self,
        replica: &dyn Platform,
        at: usize,
    ) -> Result<(), ApiError> {
        self.is_complete = false;
        remove(replica, self.segments.remove(at)).await
    }

    /// Removes the index of a deleted folder.
    pub(crate) async fn erase(&mut self, replica: &dyn Platform) -> Result<(), ApiError> {
        self.is_complete = false;
        for segment in replica.blocking(|| Segment::stored(replica.index(), self.folder))? {
            remove(replica, segment).await?;
        }
        Ok(())
    }

    /// Returns whether it finished.
    async fn add_missing(
        &mut self,
        context: &dyn Context,
        replica: &dyn Platform,
        deadline: Instant,
    ) -> Result<bool, ApiError> {
        let indexed = BTreeSet::from_iter(self.segments.iter().flat_map(|it| &it.manifest.members));
        let is_missing = |it: &Member| !indexed.contains(it) && !self.unavailable.contains(it);
        let missing = self.listing.texts.iter().filter(|(member, _)| is_missing(member));
        let mut missing = Vec::from_iter(missing.map(|(member, text)| (*member, text.location)));
        missing.sort_by_cached_key(|(_, location)| location.block());
        let mut reader = Reader::new(context, self.folder, &self.failures);
        let (mut texts, mut bytes) = (Vec::new(), 0);
        // A search that is already late leaves the folder to the next one.
        let mut is_late = Instant::now() >= deadline;
        while !is_late && let Some((member, location)) = missing.pop() {
            if let Some(text) = reader.text(location).await? {
                bytes += text.len();
                texts.push((member, text));
            } else {
                self.unavailable.insert(member);
            }
            is_late = Instant::now() >= deadline;
            let is_full = bytes >= SEGMENT_BYTES || texts.len() >= SEGMENT_MEMBERS;
            if !texts.is_empty() && (is_full || is_late || missing.is_empty()) {
                self.segments.push(store(replica, self.folder, std::mem::take(&mut texts)).await?);
                bytes = 0;
            }
        }
        Ok(missing.is_empty())
    }

    /// Applies the changes since the last call. The first one reads all of the folder's versions.
    fn refresh(&mut self, replica: &dyn Platform) -> Result<(), ApiError> {
        let (folder, catalog, mut is_changed) = (self.folder, &mut self.catalog, false);
        let mut note = |catalog: &mut Catalog, path: &DocPath, fields: Option<&Fields>| {
            is_changed |= note(catalog, replica, folder, path, fields)?;
            Ok::<_, ApiError>(())
        };
        let changed = self.versions.take().zip(self.packs.take());
        let is_new = changed.is_none();
        if let Some((versions, packs)) = changed {
            for (path, document) in versions.into_iter().chain(packs) {
                note(catalog, &path, document.as_ref().map(|it| &*it.fields))?;
            }
        } else {
            *catalog = Catalog::default();
            let sources = [(&self.versions, folder.versions()), (&self.packs, pack_list(folder))];
            for (changes, collection) in sources {
                let (snapshot, mut noted) = (changes.snapshot(), Ok(()));
                Walk::new(&snapshot, APP, Some(&collection), None).each(|path, record| {
                    noted = note(catalog, &path, record.value.as_deref());
                    noted.is_ok()
                })?;
                noted?;
            }
        }
        if is_changed || is_new {
            self.listing = self.catalog.listing();
            self.unavailable.retain(|member| self.listing.texts.contains_key(member));
            (self.is_changed, self.is_complete) = (true, false);
        }
        Ok(())
    }
}

/// Passes a document of `versions` or `packs` to the catalog. Returns whether that concerns search.
fn note(
    catalog: &mut Catalog,
    replica: &dyn Platform,
    folder: FolderId,
    path: &DocPath,
    fields: Option<&Fields>,
) -> Result<bool, ApiError> {
    let id = path.id();
    if path.segments().nth(2) == Some("versions") {
        let version = fields.and_then(|fields| Version::from_fields(id, fields).ok());
        return Ok(id.parse().is_ok_and(|id| catalog.note_version(id, version.as_ref())));
    }
    let is_text = fields.and_then(|it| it.get("kind")) == Some(&Value::from("text"));
    let Some(results) = Pack::collection(folder).doc(id).ok().filter(|_| is_text) else {
        return Ok(catalog.note_pack(id, None));
    };
    let found = Documents::new(APP).get(replica.index(), &results);
    let found = found.map_err(|error| api_error::documents(&error))?;
    let pack = found.and_then(|document| Pack::from_fields(id, &document.fields).ok());
    Ok(catalog.note_pack(id, pack.as_ref()))
}

/// The small documents that list a folder's packs.
fn pack_list(folder: FolderId) -> CollectionPath {
    folder.document().collection_below("packs").expect("the name is valid")
}

async fn store(
    replica: &dyn Platform,
    folder: FolderId,
    texts: Vec<(Member, String)>,
) -> Result<Segment, ApiError> {
    let (segment, rows) = replica.blocking(|| Segment::build(folder, texts))?;
    let written = replica.edit_index(move |overlay| {
        for (key, value) in rows.changes {
            match value {
                Some(value) => overlay.put(key, value),
                None => overlay.remove(key),
            }
        }
        Ok(())
    });
    written.await.map(|()| segment)
}

async fn remove(replica: &dyn Platform, segment: Segment) -> Result<(), ApiError> {
    replica.edit_index(move |overlay| segment.remove(overlay)).await
}
