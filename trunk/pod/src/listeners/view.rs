//! The result of one target, shared by all who listen to it.
//!
//! It takes what the index holds now, never what a change said a moment ago: that may be older than
//! what was read since.

use super::lock;
use crate::blocking::block_in_place;
use rhizome_doc::{AnswerError, Change, Doc, Documents, Listener, Target};
use rhizome_log::Index;
use rhizome_schema::DocPath;
use std::collections::HashSet;
use std::sync::{Arc, Mutex, Weak};
use tokio::sync::watch;

/// Most paths that are noted for somebody who does not look; beyond, everything is read again.
pub(super) const DIRTY_MAX: usize = 4096;

/// Which documents may have changed.
pub(super) enum Dirty {
    Paths(HashSet<DocPath>),
    All,
}

impl Dirty {
    pub(super) fn add(&mut self, path: &DocPath) {
        match self {
            Self::Paths(paths) if paths.len() < DIRTY_MAX => drop(paths.insert(path.clone())),
            _ => *self = Self::All,
        }
    }

    pub(super) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::Paths(HashSet::new()))
    }

    fn is_empty(&self) -> bool {
        matches!(self, Self::Paths(paths) if paths.is_empty())
    }
}

/// One target of one app.
pub(super) struct View {
    pub(super) documents: Documents,
    pub(super) target: Target,
    /// Ticks when the result may have changed.
    pub(super) changed: watch::Sender<()>,
    /// Ticks when an echo that concerns it comes or goes.
    pub(super) echoed: watch::Sender<()>,
    /// What changed in the index since it was read.
    dirty: Mutex<Dirty>,
    /// Locked while the index is read, which may wait for the actor: so never by the actor.
    result: Mutex<Option<Listener>>,
    /// For each listener, what changed in the result since it looked.
    unseen: Mutex<Vec<Weak<Mutex<Dirty>>>>,
}

impl View {
    pub(super) fn new(app: &str, target: Target) -> Self {
        Self {
            documents: Documents::new(app),
            target,
            changed: watch::Sender::default(),
            echoed: watch::Sender::default(),
            dirty: Mutex::new(Dirty::All),
            result: Mutex::default(),
            unseen: Mutex::default(),
        }
    }

    /// Where changes of the result are noted for one more listener, for as long as it is held.
    pub(super) fn join(&self) -> Arc<Mutex<Dirty>> {
        let (own, mut all) = (Arc::new(Mutex::new(Dirty::All)), lock(&self.unseen));
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&own));
        own
    }

    /// Whether a document is in the result, limit aside.
    pub(super) fn matches(&self, doc: &Doc) -> bool {
        match &self.target {
            Target::Document(path) => *path == doc.path,
            Target::Query(query) => query.matches(doc),
        }
    }

    /// Notes the documents of a batch, all at once, and wakes the listeners.
    pub(super) fn invalidate(&self, paths: &[&DocPath]) {
        let mut dirty = lock(&self.dirty);
        paths.iter().for_each(|path| dirty.add(path));
        drop(dirty);
        self.changed.send_replace(());
    }

    /// The same where anything may be different.
    pub(super) fn invalidate_all(&self) {
        *lock(&self.dirty) = Dirty::All;
        self.changed.send_replace(());
    }

    /// Looks at the result as it is now.
    pub(super) fn read<T>(
        &self,
        index: &dyn Index,
        look: impl FnOnce(&Listener) -> T,
    ) -> Result<T, AnswerError> {
        let free = self.result.try_lock().ok();
        let mut result = free.unwrap_or_else(|| block_in_place(|| lock(&self.result)));
        let dirty = lock(&self.dirty).take();
        // After an error there is no result, and the next who looks reads everything.
        let listener = match (result.take(), dirty) {
            (Some(listener), dirty) if dirty.is_empty() => listener,
            (Some(listener), Dirty::Paths(paths)) => {
                block_in_place(|| self.update(index, listener, paths))?
            }
            _ => block_in_place(|| self.load(index))?,
        };
        Ok(look(result.insert(listener)))
    }

    fn load(&self, index: &dyn Index) -> Result<Listener, AnswerError> {
        let (listener, _) = Listener::open(&self.documents, index, self.target.clone())?;
        self.note(|unseen| *unseen = Dirty::All);
        Ok(listener)
    }

    fn update(
        &self,
        index: &dyn Index,
        mut listener: Listener,
        paths: HashSet<DocPath>,
    ) -> Result<Listener, AnswerError> {
        let now = |path: DocPath| {
            let after = self.documents.get(index, &path)?;
            Ok(Change { path, before: None, after })
        };
        let changes = paths.into_iter().map(now).collect::<Result<Vec<_>, AnswerError>>()?;
        if let Some(snapshot) = listener.update(&self.documents, index, &changes)? {
            self.note(|unseen| snapshot.changes.iter().for_each(|one| unseen.add(&one.doc.path)));
        }
        Ok(listener)
    }

    fn note(&self, note: impl Fn(&mut Dirty)) {
        let all = lock(&self.unseen);
        all.iter().filter_map(Weak::upgrade).for_each(|unseen| note(&mut lock(&unseen)));
    }
}
