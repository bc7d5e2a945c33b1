//! Finds deleted documents. The caller adds their last contents from the history.

use crate::is_note;
use crate::walk::Walk;
use rhizome_api::data::{Deleted, DeletedAnswer, DeletedRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_log::Index;

/// The default limit. It is low because each document is rebuilt from its changes.
const LIMIT_DEFAULT: u64 = 20;
const LIMIT_MAX: u64 = 200;

/// The paths and times of the latest deletions, newest first.
///
/// # Errors
///
/// Fails if the request is invalid or the index cannot be read.
pub fn deleted(index: &dyn Index, request: &DeletedRequest) -> Result<DeletedAnswer, ApiError> {
    if request.limit == Some(0) {
        return Err(ApiError::new(Problem::INVALID, "the limit must be at least 1"));
    }
    let app = crate::app(request.app.clone())?;
    let collection = request.collection.as_deref().map(crate::collection).transpose()?;
    let limit = request.limit.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX) as usize;
    let mut answer = DeletedAnswer::default();
    Walk::new(index, &app, collection.as_ref(), None).each_record(|path, record| {
        if record.value.is_none() && !is_note(&app, &path) {
            let (deleted_ms, path) = (record.changed_ms(), path.as_str().to_owned());
            let newest = &mut answer.documents;
            let at =
                newest.partition_point(|one| (one.deleted_ms, &one.path) > (deleted_ms, &path));
            newest.insert(at, Deleted { path, deleted_ms, ..Deleted::default() });
            newest.truncate(limit);
            answer.found += 1;
        }
        true
    })?;
    Ok(answer)
}
