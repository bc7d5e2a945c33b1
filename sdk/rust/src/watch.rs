//! Following a query or a document.

mod document;
mod in_sync;
mod listener;

pub use document::DocumentWatch;
pub(crate) use in_sync::SyncBarrier;
pub(crate) use listener::Following;

use crate::database::Database;
use crate::error::Error;
use crate::reference::Document;
use futures_util::Stream;
use futures_util::stream::unfold;
use listener::Listener;
use rhizome_doc::{DocChange, Kind, Target};
use rhizome_runtime::Entry;
use serde::de::DeserializeOwned;
use std::collections::HashMap;
use std::ops::Deref;
use std::sync::Arc;

/// What happened to one document of a result.
#[derive(Clone, Debug, PartialEq)]
pub struct Change<T> {
    /// What happened.
    pub kind: Kind,
    /// The document; as it was, if it left.
    pub document: Arc<Document<T>>,
    /// Its place before this step; `None` if it came.
    pub old_index: Option<usize>,
    /// Its place after this step; `None` if it left.
    pub new_index: Option<usize>,
}

/// A result, and how it came from the one before.
#[derive(Clone, Debug, PartialEq)]
pub struct Snapshot<T> {
    /// All documents, in order. Those that did not change are shared with the result before, and
    /// not read again.
    pub docs: Docs<T>,
    /// The steps from the result before.
    pub changes: Vec<Change<T>>,
    /// Whether any document is pending, by a write of this device or of another one.
    pub has_pending_writes: bool,
    /// Whether newer documents may be confirmed elsewhere: this device has not caught up, or
    /// reaches none of the devices that decide.
    pub from_cache: bool,
}

/// The documents of a result, as a slice. The watch changes it in place for the next snapshot, and
/// copies it first only if this one is still held.
#[derive(Debug, PartialEq)]
pub struct Docs<T>(Arc<Vec<Arc<Document<T>>>>);

impl<T> Docs<T> {
    /// Takes one step; `now` is its document, unless that leaves.
    fn step(&mut self, step: &DocChange, now: Option<Arc<Document<T>>>) -> Change<T> {
        let DocChange { kind, old_index, new_index, .. } = *step;
        let docs = Arc::make_mut(&mut self.0);
        let was = old_index.map(|at| docs.remove(at));
        let document = now.or(was).expect("a document that does not come was there");
        if let Some(at) = new_index {
            docs.insert(at, Arc::clone(&document));
        }
        Change { kind, document, old_index, new_index }
    }
}

impl<T> Clone for Docs<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Deref for Docs<T> {
    type Target = [Arc<Document<T>>];

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> IntoIterator for Docs<T> {
    type Item = Arc<Document<T>>;
    type IntoIter = std::vec::IntoIter<Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).into_iter()
    }
}

impl<'a, T> IntoIterator for &'a Docs<T> {
    type Item = &'a Arc<Document<T>>;
    type IntoIter = std::slice::Iter<'a, Arc<Document<T>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// Follows the result of a query.
pub struct Watch<T> {
    listener: Listener,
    /// The last result whose documents all had the form of their type.
    docs: Docs<T>,
}

impl<T: DeserializeOwned> Watch<T> {
    pub(crate) async fn open(db: &Database, target: Target) -> Result<Self, Error> {
        Ok(Self { listener: Listener::open(db, target).await?, docs: Docs(Arc::default()) })
    }

    /// Also tells changes of metadata alone: `pending`, `durability`, `conflicts` and
    /// `from_cache`.
    #[must_use]
    pub fn include_metadata_changes(mut self) -> Self {
        self.listener.metadata = true;
        self
    }

    /// Also tells writes of this program at once, before they are durable: `pending`, and without
    /// a `durability`. One that fails, or whose future is dropped before it was sent, is taken
    /// back; that one became durable is a change of metadata.
    ///
    /// Transactions, edits of texts and lists, and writes to the pod of another process have no
    /// echo, and in a flood some others may not: they are told once they are durable.
    #[must_use]
    pub fn include_local_echo(mut self) -> Self {
        self.listener.following.include_echo();
        self
    }

    /// The result as it is, the first time; then waits until it changes. Dropping the future
    /// loses nothing that a later call would not tell. After a document that has not the form of
    /// its type, which is an error, the steps lead on from the last result that was told.
    pub async fn next(&mut self) -> Result<Snapshot<T>, Error> {
        self.listener.due().await?;
        let Listener { result, metadata, .. } = &mut self.listener;
        let read = |one: &Entry| Ok((one.doc.path.clone(), Arc::new(Document::of_entry(one)?)));
        let mut typed = result.staged().map(read).collect::<Result<HashMap<_, _>, Error>>()?;
        let steps = result.advance().into_iter();
        let changes = steps.map(|(step, _)| self.docs.step(&step, typed.remove(&step.doc.path)));
        let changes = changes.filter(|one| *metadata || one.kind != Kind::Metadata).collect();
        Ok(Snapshot {
            docs: self.docs.clone(),
            changes,
            has_pending_writes: result.has_pending_writes(),
            from_cache: result.is_from_cache(),
        })
    }

    /// The same as a stream. It goes on after a document that has not the form of its type, which
    /// somebody may mend, and ends after any other error.
    pub fn into_stream(self) -> impl Stream<Item = Result<Snapshot<T>, Error>> {
        unfold(Some(self), |watch| async move {
            let mut watch = watch?;
            let told = watch.next().await;
            let watch = goes_on(&told).then_some(watch);
            Some((told, watch))
        })
    }
}

/// Whether a stream goes on after it has told this.
fn goes_on<T>(told: &Result<T, Error>) -> bool {
    told.as_ref().err().is_none_or(Error::is_of_form)
}
