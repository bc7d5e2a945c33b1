//! The documents of one app: where references come from, and the one way that writes take.

use crate::app::{App, Verb};
use crate::batch::Batch;
use crate::collection::Collection;
use crate::error::Error;
use crate::query::Query;
use crate::reference::DocumentRef;
use crate::turns::Turns;
use crate::viewed::Viewed;
use crate::watch::SyncBarrier;
use crate::written::Written;
use rhizome_doc::{Mutation, Scope};
use rhizome_schema::{Code, CollectionPath};
use std::sync::Arc;

/// The documents of one app. Cloning shares it.
#[derive(Clone)]
pub struct Database {
    shared: Arc<Shared>,
}

struct Shared {
    source: Viewed,
    app: App,
    turns: Arc<Turns>,
    sync_barrier: SyncBarrier,
}

impl Database {
    pub(crate) fn new(source: Viewed, app: App, turns: Arc<Turns>) -> Self {
        let sync_barrier = SyncBarrier::default();
        Self { shared: Arc::new(Shared { source, app, turns, sync_barrier }) }
    }

    /// The same, for steps that belong together ([`Viewed::staying`]).
    pub(crate) async fn staying(&self) -> Result<Self, Error> {
        let Shared { source, app, turns, .. } = &*self.shared;
        Ok(Self::new(source.staying().await?, app.clone(), Arc::clone(turns)))
    }

    pub(crate) fn with_source(&self, source: Viewed) -> Self {
        Self::new(source, self.shared.app.clone(), Arc::clone(&self.shared.turns))
    }

    /// A collection whose documents have the form of `T`.
    pub fn collection<T>(&self, path: &str) -> Result<Collection<T>, Error> {
        let path = CollectionPath::parse(path)?;
        self.check(&path, Verb::Read)?;
        Ok(Collection::new(self.clone(), path))
    }

    /// All documents of every collection of this name, wherever it lies; for an app that asks for
    /// all of its own.
    pub fn collection_group<T>(&self, name: &str) -> Result<Query<T>, Error> {
        let path = CollectionPath::parse(name)?;
        if path.parent().is_some() {
            let message =
                format!("a collection group needs a collection id, but `{name}` is a path");
            return Err(Error::new(Code::InvalidArgument, message));
        }
        self.shared.app.check_group(name)?;
        Ok(Query::new(self.clone(), Scope::Group(name.to_owned())))
    }

    /// Writes that apply together or not at all.
    pub fn batch(&self) -> Batch {
        Batch::new(self.clone())
    }

    pub(crate) fn app(&self) -> &str {
        self.shared.app.name()
    }

    pub(crate) fn source(&self) -> &Viewed {
        &self.shared.source
    }

    /// Whose turn it is among the transactions of this program.
    pub(crate) fn turns(&self) -> &Turns {
        &self.shared.turns
    }

    pub(crate) fn sync_barrier(&self) -> &SyncBarrier {
        &self.shared.sync_barrier
    }

    pub(crate) fn check(&self, collection: &CollectionPath, verb: Verb) -> Result<(), Error> {
        self.shared.app.check(collection, verb)
    }

    /// Refuses a reference to a document of another app or folder: its path means another one here.
    pub(crate) fn check_own<T>(&self, document: &DocumentRef<T>) -> Result<(), Error> {
        let other = document.database();
        let view = |db: &Self| db.source().view.as_ref().map(Arc::as_ptr);
        if view(self) == view(other)
            && self.app() == other.app()
            && Arc::ptr_eq(&self.shared.turns, &other.shared.turns)
        {
            return Ok(());
        }
        let message = format!("document {} belongs to another database", document.doc_path());
        Err(Error::new(Code::InvalidArgument, message))
    }

    /// Writes one event; resolves once it is durable here.
    pub(crate) async fn write(&self, ops: Vec<Mutation>) -> Result<Written, Error> {
        for mutation in &ops {
            self.check(&mutation.path.collection(), Verb::Write)?;
        }
        self.shared.source.write(ops).await
    }
}
