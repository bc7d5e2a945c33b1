//! The history methods of the public [`Identity`]. Each delegates to its handler.

use crate::documents::totals::DocumentCounts;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_api::changes::{ChangesAnswer, ChangesRequest};
use rhizome_api::conflict::{ListAnswer, ListRequest, ResolveRequest};
use rhizome_api::data::{
    DeletedAnswer, DeletedRequest, HistoryAnswer, HistoryRequest, RestoreRequest, VersionAnswer,
    VersionRequest, WriteAnswer,
};
use rhizome_handlers::{conflict, data, deleted, history};
use rhizome_home::blocking::block_in_place;

impl Identity {
    /// Reads one page of a collection's changes, in commit order.
    ///
    /// # Errors
    ///
    /// If the request is invalid, the identity is closed or its index is unreadable.
    pub async fn changes(&self, request: ChangesRequest) -> Result<ChangesAnswer, ApiError> {
        data::changes_in(self, request).await
    }

    /// Lists who changed a document, when, and on which device.
    pub async fn history(&self, request: HistoryRequest) -> Result<HistoryAnswer, ApiError> {
        history::list_in(self, request).await
    }

    /// Writes a document as it was after one of its changes.
    pub async fn restore(&self, request: RestoreRequest) -> Result<WriteAnswer, ApiError> {
        history::restore_in(self, request).await
    }

    /// Reads a document as it was after one of its changes.
    ///
    /// # Errors
    ///
    /// Fails if the document has no such change, or the version depends on pruned history.
    pub async fn version(&self, request: VersionRequest) -> Result<VersionAnswer, ApiError> {
        history::version_in(self, request).await
    }

    /// Lists deleted documents, newest first.
    pub async fn deleted(&self, request: DeletedRequest) -> Result<DeletedAnswer, ApiError> {
        deleted::deleted_in(self, request).await
    }

    /// Lists the documents that have conflicts.
    pub async fn conflicts(&self, request: ListRequest) -> Result<ListAnswer, ApiError> {
        conflict::list_in(self, request).await
    }

    /// Resolves a document's conflicts: restores one losing value, or keeps the current ones.
    pub async fn resolve(&self, request: ResolveRequest) -> Result<WriteAnswer, ApiError> {
        conflict::resolve_in(self, request).await
    }

    /// The number of documents that [`Self::conflicts`] lists, for each app that has any.
    #[doc(hidden)]
    pub async fn conflict_counts(&self, facts: &Facts) -> Result<Vec<(String, u64)>, ApiError> {
        let totals = block_in_place(|| DocumentCounts::of(self, facts))?;
        let mut counts = Vec::new();
        for app in facts.apps().into_iter().filter(|app| app != rhizome_request::KEYRING_APP) {
            let mut paths = totals.conflicted.get(&app).cloned().unwrap_or_default();
            let refused = conflict::rejected(self, facts, Some(app.clone()), None).await?;
            paths.extend(refused.iter().map(|change| change.path().clone()));
            if !paths.is_empty() {
                counts.push((app, paths.len() as u64));
            }
        }
        Ok(counts)
    }
}
