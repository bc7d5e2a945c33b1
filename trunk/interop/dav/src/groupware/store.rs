//! The contacts or events of one replica. Every method blocks its thread.

mod attachments;
mod cache;

pub(super) use attachments::Writer;
pub(crate) use cache::State;
pub(super) use cache::keep_while_open;

use super::calendar::Calendar;
use super::catalog::{Catalog, Entry};
use super::change_log::ChangeLog;
use super::failure::Result;
use super::resource::{Document, Resource, Version};
use super::target::{DEFAULT, Kind, Realm};
use crate::Session;
use cache::Cache;
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Mutation};
use rhizome_handlers::write::{Wait, mergeable, write_own};
use rhizome_handlers::{EditGuard, Platform};
use rhizome_identity::Role;
use rhizome_node::Identity;
use rhizome_request::DEFAULT_APP;
use rhizome_schema::DocPath;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::runtime;

pub(super) struct Store {
    pub kind: Kind,
    pub realm: Realm,
    /// Whether both the grant and the member's role allow writes.
    pub is_writable: bool,
    replica: Arc<Identity>,
    runtime: runtime::Handle,
    cache: Arc<Mutex<Cache>>,
}

/// An up-to-date view, which excludes other DAV requests.
pub(super) struct Locked<'a> {
    store: &'a Store,
    cache: MutexGuard<'a, Cache>,
    _edits: Option<Box<dyn EditGuard + 'a>>,
}

impl Store {
    /// Opens the session's replica, or the space to which the collection is bound.
    pub fn open(state: &State, session: &Session, kind: Kind) -> Result<Self> {
        let (runtime, node) = (runtime::Handle::current(), session.node());
        let paths = [kind.documents()];
        let holder =
            rhizome_sharing::binding::holder(node, session.identity(), DEFAULT_APP, &paths);
        let replica = runtime.block_on(holder)?;
        if !Arc::ptr_eq(&replica, session.identity()) {
            runtime.block_on(crate::session::check_complete(&replica))?;
        }
        let mut is_writable = kind.is_granted(session, true);
        if is_writable && replica.home.is_space() {
            let role = replica.handle.look(|it, _| it.control().state().role_of(&it.device()));
            is_writable = runtime.block_on(role).map_err(ApiError::from)? != Some(Role::Reader);
        }
        let (realm, cache) = (Realm::of(session.identity()), state.cache(node, &replica, kind)?);
        Ok(Self { kind, realm, is_writable, cache, replica, runtime })
    }

    pub fn lock(&self) -> Result<Locked<'_>> {
        self.locked(None)
    }

    /// Also excludes the console's saves, so that none comes between a precondition and its write.
    pub fn lock_for_write(&self) -> Result<Locked<'_>> {
        self.locked(Some(self.runtime.block_on(self.replica.lock_edits())?))
    }

    /// Those of the documents that exist.
    pub fn read(&self, paths: &[DocPath]) -> Result<Vec<Document>> {
        let (handle, mut found) = (&self.replica.handle, Vec::new());
        for path in paths {
            if let Some(fields) = handle.current_record(DEFAULT_APP, path)?.and_then(|it| it.value)
            {
                found.push(Document { path: path.clone(), fields });
            }
        }
        Ok(found)
    }

    /// The resource as it is now, which may be newer than `entry`. `None` if it was deleted.
    pub fn resource(&self, entry: &Entry) -> Result<Option<(Resource, Version)>> {
        let resource = Resource::new(self.kind, &entry.uid, self.read(&entry.paths)?);
        Ok(resource.version().map(|version| (resource, version)))
    }

    /// Like [`Self::resource`], as text. Fails if an attachment is unavailable: a client would
    /// write an incomplete card back.
    pub fn content(&self, entry: &Entry) -> Result<Option<(String, Version)>> {
        let Some((resource, version)) = self.resource(entry)? else { return Ok(None) };
        let text = resource.content(&|blob| attachments::load(self, blob))?;
        Ok(text.map(|text| (Resource::completed(self.kind, &text).unwrap_or(text), version)))
    }

    fn locked<'a>(&'a self, edits: Option<Box<dyn EditGuard + 'a>>) -> Result<Locked<'a>> {
        let mut cache = rhizome_home::blocking::lock(&self.cache);
        cache.refresh(self)?;
        Ok(Locked { store: self, cache, _edits: edits })
    }
}

impl Locked<'_> {
    pub fn catalog(&self) -> &Catalog {
        &self.cache.catalog
    }

    pub fn log(&self) -> &ChangeLog {
        &self.cache.log
    }

    /// A calendar exists while it has a document or an event, so no event is ever hidden.
    pub fn calendar(&self, id: &str) -> Result<Option<Calendar>> {
        let path = self.store.kind.pick(None, Calendar::path(id));
        let stored = self.store.read(path.as_slice())?.pop().map(|it| it.fields);
        let first = self.catalog().list(id).next().map(|(_, entry)| entry);
        let exists = id == DEFAULT || stored.is_some() || first.is_some();
        let name = first.as_ref().and_then(|entry| entry.calendar_name.as_deref());
        Ok(exists.then(|| Calendar::new(id, stored, name)))
    }

    /// All calendars, the default one first.
    pub fn calendars(&self) -> Result<Vec<Calendar>> {
        let others = self.catalog().collections().into_iter().filter(|id| *id != DEFAULT);
        [DEFAULT].into_iter().chain(others).filter_map(|id| self.calendar(id).transpose()).collect()
    }

    /// Writes one durable batch.
    pub fn write(&mut self, mutations: Vec<Mutation>) -> Result<()> {
        if !mutations.is_empty() {
            let (Store { replica, runtime, .. }, batch) = (self.store, Batch::new(mutations));
            let batch = mergeable(replica.handle.index(), batch)?;
            runtime.block_on(write_own(&**replica, DEFAULT_APP, &batch, Wait::of(None, None)))?;
        }
        // The log must have this state even if it is undone before the next request.
        self.cache.refresh(self.store)
    }
}
