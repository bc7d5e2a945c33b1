//! Documents that were deleted, as they were before: for whoever wants one back.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_api::data::{
    CHECKPOINT, Deleted, DeletedAnswer, DeletedRequest, HistoryRequest, RestoreRequest,
};
use rhizome_doc::{Mutation, Op, Summary};
use rhizome_home::blocking::block_in_place;
use rhizome_request::fields_json;

impl Identity {
    /// Lists documents that were deleted, the newest first.
    pub async fn deleted(&self, request: DeletedRequest) -> Result<DeletedAnswer, ApiError> {
        let mut answer =
            block_in_place(|| rhizome_request::deleted(self.handle.index(), &request))?;
        let app = rhizome_request::app(request.app)?;
        for Deleted { path, deleted_ms, .. } in std::mem::take(&mut answer.documents) {
            answer.documents.push(self.before_deletion(&app, path, deleted_ms).await?);
        }
        Ok(answer)
    }

    /// One of them, without its fields where it was gone already in the checkpoint.
    async fn before_deletion(
        &self,
        app: &str,
        path: String,
        deleted_ms: u64,
    ) -> Result<Deleted, ApiError> {
        let mut deleted = Deleted { path, deleted_ms, ..Deleted::default() };
        let past = self.past(Some(app.to_owned()), &deleted.path)?;
        let newest = past.asked(&HistoryRequest::default())?.into_iter();
        // The deletion may lie in a checkpoint, and an older change have come since.
        let mut changes = newest.skip_while(|change| change.summary != Summary::Delete);
        let Some(last) = changes.next() else { return Ok(deleted) };
        deleted.by = Facts::of(self).await?.name(&last.log.author);
        let checkpoint = (past.earlier() > 0).then(|| CHECKPOINT.to_owned());
        for event in changes.map(|change| change.id.to_string()).chain(checkpoint) {
            let request = RestoreRequest {
                app: Some(app.to_owned()),
                path: deleted.path.clone(),
                event,
                ..RestoreRequest::default()
            };
            let Ok((past, changes)) = self.until(&request).await else { break };
            if let Ok(Mutation { op: Op::Set { value, .. }, .. }) = past.restoring(&changes) {
                (deleted.change, deleted.fields) = (Some(request.event), fields_json(&value));
                break;
            }
        }
        Ok(deleted)
    }
}
