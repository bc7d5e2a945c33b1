//! Listeners: each hears what changed in its result, in the order in which it changed.

use crate::durability::Here;
use rhizome_api::data::{WatchEvent, WatchRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Change, Documents, Listener, Snapshot, Target};
use rhizome_request::{api_error, change_json, target_of};
use rhizome_schema::DocPath;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Names a listener.
pub type WatchId = u32;

struct Watching {
    documents: Documents,
    target: Target,
    listener: Listener,
    /// Whether it wants to hear of metadata alone.
    metadata: bool,
    /// What it was told last.
    from_cache: bool,
}

impl Watching {
    /// What there is to tell after a batch.
    fn hear(
        &mut self,
        here: Here<'_>,
        changes: &[(Arc<str>, Change)],
        from_cache: bool,
    ) -> Result<Option<WatchEvent>, ApiError> {
        let ours = changes.iter().filter(|(app, _)| **app == *self.documents.app());
        let ours = ours.filter(|(_, change)| self.listener.concerns(&change.path));
        let ours: Vec<Change> = ours.map(|(_, change)| change.clone()).collect();
        let snapshot = match ours.is_empty() {
            true => None,
            false => self
                .listener
                .update(&self.documents, here.index, &ours)
                .map_err(|error| api_error::query(&error))?
                .filter(|one| self.metadata || !one.is_metadata_only()),
        };
        let turned = self.metadata && from_cache != self.from_cache;
        let event = match snapshot {
            Some(snapshot) => event(here, &self.documents, &snapshot, from_cache),
            None if turned => {
                let pending = self.listener.has_pending_writes();
                WatchEvent::Snapshot { changes: Vec::new(), pending, from_cache }
            }
            None => return Ok(None),
        };
        self.from_cache = from_cache;
        Ok(Some(event))
    }
}

/// The last change of each document of each app.
type Changed = BTreeMap<(Arc<str>, DocPath), Change>;

/// All listeners, and what they have not been told yet. The host fetches that after each request.
#[derive(Default)]
pub struct Watches {
    open: BTreeMap<WatchId, Watching>,
    last: WatchId,
    news: Vec<(WatchId, WatchEvent)>,
    /// Whether they are told nothing for now, and what became of documents meanwhile.
    pub is_paused: bool,
    untold: Changed,
}

impl Watches {
    /// Begins to listen; the first news has everything as added.
    pub fn begin(
        &mut self,
        here: Here<'_>,
        documents: Documents,
        request: &WatchRequest,
    ) -> Result<WatchId, ApiError> {
        let target = target_of(&request.path, &request.selection)?;
        let opened = Listener::open(&documents, here.index, target.clone());
        let (listener, first) = opened.map_err(|error| api_error::query(&error))?;
        self.next_id()?;
        let (metadata, from_cache) = (request.metadata, !here.replica.is_current());
        self.news.push((self.last, event(here, &documents, &first, from_cache)));
        let watching = Watching { documents, target, listener, metadata, from_cache };
        self.open.insert(self.last, watching);
        Ok(self.last)
    }

    /// Allocates a listener id.
    pub fn next_id(&mut self) -> Result<WatchId, ApiError> {
        self.last = self.last.checked_add(1).ok_or_else(|| {
            ApiError::new(Problem::INTERNAL, "cannot add a listener: listener ids are exhausted")
        })?;
        Ok(self.last)
    }

    /// Ends it: nothing more is told.
    pub fn end(&mut self, id: WatchId) {
        self.open.remove(&id);
        self.news.retain(|(other, _)| *other != id);
    }

    /// Takes what changed in one batch.
    pub fn tell(&mut self, here: Here<'_>, changes: &[(Arc<str>, Change)]) -> Result<(), ApiError> {
        if self.is_paused {
            for (app, change) in changes {
                self.untold.insert((Arc::clone(app), change.path.clone()), change.clone());
            }
            return Ok(());
        }
        let from_cache = !here.replica.is_current();
        for (id, watching) in &mut self.open {
            if let Some(event) = watching.hear(here, changes, from_cache)? {
                self.news.push((*id, event));
            }
        }
        Ok(())
    }

    /// Tells what changed unheard: documents that were folded from the disk.
    pub fn look_again(&mut self, here: Here<'_>) -> Result<(), ApiError> {
        let mut changed = BTreeMap::new();
        for watching in self.open.values() {
            let Watching { documents, target, listener, .. } = watching;
            let fresh = Listener::open(documents, here.index, target.clone());
            let (fresh, _) = fresh.map_err(|error| api_error::query(&error))?;
            let app: Arc<str> = documents.app().into();
            for doc in listener.docs().iter().chain(fresh.docs()) {
                let after = documents.get(here.index, &doc.path);
                let after = after.map_err(|error| api_error::documents(&error))?;
                let (path, before) = (doc.path.clone(), None);
                changed.insert((Arc::clone(&app), path.clone()), Change::new(path, before, after));
            }
        }
        self.tell_all(here, changed)
    }

    /// Ends a pause, and tells what has come of all that was missed.
    pub fn resume(&mut self, here: Here<'_>) -> Result<(), ApiError> {
        let untold = std::mem::take(&mut self.untold);
        if std::mem::take(&mut self.is_paused) { self.tell_all(here, untold) } else { Ok(()) }
    }

    fn tell_all(&mut self, here: Here<'_>, changed: Changed) -> Result<(), ApiError> {
        let changed: Vec<_> = changed.into_iter().map(|((app, _), change)| (app, change)).collect();
        self.tell(here, &changed)
    }

    /// Everything since this was asked last.
    pub fn take_news(&mut self) -> Vec<(WatchId, WatchEvent)> {
        std::mem::take(&mut self.news)
    }
}

fn event(
    here: Here<'_>,
    documents: &Documents,
    snapshot: &Snapshot,
    from_cache: bool,
) -> WatchEvent {
    let changes = snapshot.changes.iter();
    let changes = changes
        .map(|change| change_json(change, here.durability(documents, &change.doc)))
        .collect();
    WatchEvent::Snapshot { changes, pending: snapshot.has_pending_writes, from_cache }
}
