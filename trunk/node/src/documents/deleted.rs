//! Documents that were deleted, as they were before: for whoever wants one back.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_api::data::{Deleted, DeletedAnswer, DeletedRequest};
use rhizome_engine::HistoryReader;
use rhizome_home::blocking::block_in_place;
use rhizome_request::TrashPage;

impl Identity {
    /// Lists documents that were deleted, the newest first.
    pub async fn deleted(&self, request: DeletedRequest) -> Result<DeletedAnswer, ApiError> {
        let app = rhizome_request::app(request.app.clone())?;
        let mut page = TrashPage::new(&request.into())?;
        block_in_place(|| page.scan(self.handle.index(), &|_| true))?;
        let mut answer = page.finish();
        describe(self, &app, answer.documents.iter_mut().collect()).await?;
        Ok(answer.into())
    }
}

/// Adds the deleting device and the last version to list entries, if the history here has them.
///
/// # Errors
///
/// Fails if the replica is closed or its index cannot be read.
pub async fn describe(
    replica: &Identity,
    app: &str,
    entries: Vec<&mut Deleted>,
) -> Result<(), ApiError> {
    let (facts, mut reader) = (Facts::of(replica).await?, HistoryReader::default());
    for entry in entries {
        let past = replica.past(Some(app.to_owned()), &entry.path)?;
        let Some(deletion) = past.deletion() else { continue };
        entry.by = facts.name(&deletion.log.author);
        let changes = past.before_deletion().to_vec();
        // One damaged document must not hide the others.
        match replica.read_changes(app.to_owned(), past, changes, &mut reader).await {
            Ok((past, events)) => block_in_place(|| past.describe_deleted(&events, entry)),
            Err(error) => tracing::warn!(%error, "cannot read a deleted document"),
        }
    }
    Ok(())
}
