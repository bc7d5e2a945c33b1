//! Keeps a catalog and its change log in step with a replica.

use super::Store;
use crate::groupware::calendar::CALENDARS;
use crate::groupware::catalog::Catalog;
use crate::groupware::change_log::ChangeLog;
use crate::groupware::failure::Result;
use crate::groupware::resource::{Document, StoredCalendar, text};
use crate::groupware::target::{Kind, is_segment};
use rhizome_handlers::Platform;
use rhizome_home::blocking::lock;
use rhizome_node::listeners::changes::Changes;
use rhizome_node::{Identity, Node};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::CollectionPath;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, Weak};

/// The caches of a pod.
#[derive(Default)]
pub(crate) struct State(Mutex<Vec<Slot>>);

struct Slot {
    replica: Weak<Identity>,
    kind: Kind,
    cache: Weak<Mutex<Cache>>,
}

pub(super) struct Cache {
    pub catalog: Catalog,
    pub log: ChangeLog,
    log_file: PathBuf,
    collection: CollectionPath,
    changes: Changes,
    calendars: Vec<StoredCalendar>,
    /// False after a refresh failed halfway.
    is_intact: bool,
}

impl State {
    pub(super) fn cache(
        &self,
        node: &Node,
        replica: &Arc<Identity>,
        kind: Kind,
    ) -> Result<Arc<Mutex<Cache>>> {
        let (mut slots, weak) = (lock(&self.0), Arc::downgrade(replica));
        slots.retain(|slot| slot.cache.strong_count() > 0);
        let slot = slots.iter().find(|slot| slot.kind == kind && slot.replica.ptr_eq(&weak));
        if let Some(cache) = slot.and_then(|slot| slot.cache.upgrade()) {
            return Ok(cache);
        }
        let cache = Arc::new(Mutex::new(Cache::open(replica, kind)?));
        slots.push(Slot { replica: weak, kind, cache: Arc::downgrade(&cache) });
        keep_while_open(node, replica, Arc::clone(&cache));
        Ok(cache)
    }
}

/// Gives a cache to a task that drops it in time: it must not keep a closed replica's index open.
pub(crate) fn keep_while_open(node: &Node, replica: &Identity, cache: impl Send + 'static) {
    let handle = replica.handle.clone();
    node.tasks().spawn(async move {
        let _closed = handle.while_open(std::future::pending::<()>()).await;
        drop(cache);
    });
}

impl Cache {
    fn open(replica: &Identity, kind: Kind) -> Result<Self> {
        let collection = rhizome_request::collection(kind.documents())?;
        let log_file = replica.home.dir().join(format!("dav-{}.log", kind.documents()));
        // Without the log, clients only have to list the collection again.
        let stored = std::fs::read(&log_file).unwrap_or_default();
        let log = ChangeLog::load(&String::from_utf8_lossy(&stored)).unwrap_or_else(|| {
            let _ = std::fs::remove_file(&log_file);
            ChangeLog::new(&replica.tick().entropy)
        });
        let changes = Changes::open(replica, DEFAULT_APP, collection.clone(), Arc::default());
        let (catalog, calendars) = (Catalog::new(kind, Vec::new()), Vec::new());
        Ok(Self { catalog, log, log_file, collection, changes, calendars, is_intact: false })
    }

    /// Applies the changes since the last call. It scans the collection at first, and after a
    /// calendar was added, renamed or deleted.
    pub fn refresh(&mut self, store: &Store) -> Result<()> {
        let (was_intact, mut touched) = (std::mem::take(&mut self.is_intact), BTreeSet::new());
        let before = std::mem::replace(&mut self.calendars, stored_calendars(store)?);
        if let Some(changed) =
            self.changes.take().filter(|_| was_intact && before == self.calendars)
        {
            for (path, now) in changed {
                let fields = now.map(|it| Arc::clone(&it.fields));
                let document = fields.map(|fields| Document { path: path.clone(), fields });
                self.catalog.note(&path, document.as_ref());
            }
        } else {
            self.catalog = Catalog::new(store.kind, self.calendars.clone());
            let snapshot = self.changes.snapshot();
            Walk::new(&snapshot, DEFAULT_APP, Some(&self.collection), None).each(|path, it| {
                let document = it.value.map(|fields| Document { path: path.clone(), fields });
                self.catalog.note(&path, document.as_ref());
                true
            })?;
            touched.extend(self.log.existing().cloned());
        }
        touched.append(&mut self.catalog.settle(&|paths| store.read(paths))?);
        for at in touched {
            let entry = self.catalog.get(&at);
            self.log.record(at, entry.as_ref().map_or("", |entry| &entry.version.etag));
        }
        self.is_intact = true;
        if let Err(error) = self.save_log() {
            tracing::warn!(%error, "cannot save DAV sync tokens; they expire when the pod stops");
        }
        Ok(())
    }

    fn save_log(&mut self) -> std::io::Result<()> {
        let lines = self.log.take_unsaved();
        if lines.is_empty() {
            return Ok(());
        }
        let file = std::fs::OpenOptions::new().create(true).append(true).open(&self.log_file);
        file?.write_all(lines.as_bytes())
    }
}

fn stored_calendars(store: &Store) -> Result<Vec<StoredCalendar>> {
    let mut calendars = Vec::new();
    if store.kind == Kind::Events {
        let (index, all) = (store.replica.handle.index(), rhizome_request::collection(CALENDARS)?);
        Walk::new(index, DEFAULT_APP, Some(&all), None).each(|path, record| {
            let name = record.value.as_deref().and_then(|it| text(it, "name")).unwrap_or_default();
            let (id, name) = (path.id().to_owned(), name.to_owned());
            calendars.push(StoredCalendar { created_ms: record.created_ms, id, name });
            true
        })?;
    }
    calendars.retain(|it| is_segment(&it.id));
    calendars.sort_unstable();
    Ok(calendars)
}
