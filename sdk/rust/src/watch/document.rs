//! Following one document.

use super::goes_on;
use super::listener::Listener;
use crate::database::Database;
use crate::error::Error;
use crate::reference::Document;
use futures_util::Stream;
use futures_util::stream::unfold;
use rhizome_doc::Target;
use rhizome_runtime::Entry;
use rhizome_schema::DocPath;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;

/// Follows one document.
pub struct DocumentWatch<T> {
    listener: Listener,
    told: Option<Entry>,
    from_cache: bool,
    form: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> DocumentWatch<T> {
    pub(crate) async fn open(db: &Database, path: DocPath) -> Result<Self, Error> {
        let listener = Listener::open(db, Target::Document(path)).await?;
        let from_cache = listener.result.is_from_cache();
        Ok(Self { listener, told: None, from_cache, form: PhantomData })
    }

    /// As [`crate::Watch::include_metadata_changes`].
    #[must_use]
    pub fn include_metadata_changes(mut self) -> Self {
        self.listener.metadata = true;
        self
    }

    /// As [`crate::Watch::include_local_echo`].
    #[must_use]
    pub fn include_local_echo(mut self) -> Self {
        self.listener.following.include_echo();
        self
    }

    /// Whether something newer than what was told last may be confirmed elsewhere
    /// ([`crate::Snapshot::from_cache`]).
    #[must_use]
    pub const fn from_cache(&self) -> bool {
        self.from_cache
    }

    /// The document as it is, the first time; then waits until it changes. Dropping the future
    /// loses nothing that a later call would not tell.
    pub async fn next(&mut self) -> Result<Option<Document<T>>, Error> {
        self.listener.due().await?;
        self.from_cache = self.listener.result.is_from_cache();
        if let Some((step, durability)) = self.listener.result.advance().pop() {
            self.told = step.new_index.map(|_| Entry { doc: step.doc, durability });
        }
        self.told.as_ref().map(Document::of_entry).transpose()
    }

    /// The same as a stream, which ends as that of [`crate::Watch::into_stream`] does.
    pub fn into_stream(self) -> impl Stream<Item = Result<Option<Document<T>>, Error>> {
        unfold(Some(self), |watch| async move {
            let mut watch = watch?;
            let told = watch.next().await;
            let watch = goes_on(&told).then_some(watch);
            Some((told, watch))
        })
    }
}
