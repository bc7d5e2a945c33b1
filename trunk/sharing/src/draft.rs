//! Saves an edited document, with the three-way merge that bindings and proposals also use.

use rhizome_api::ApiError;
use rhizome_api::draft::{DraftAnswer, DraftRequest};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::Caller;
use rhizome_node::documents::writes::{self, Wait};
use rhizome_space::plan_save;

/// Merges the edited fields into the document, or reports collisions without writing.
///
/// # Errors
///
/// Fails if the document does not exist, a value is invalid, or the write is refused.
pub async fn save(caller: &Caller, request: DraftRequest) -> Result<DraftAnswer, ApiError> {
    let (identity, app) = (caller.identity()?, rhizome_request::app(request.app.clone())?);
    // Each of two simultaneous saves must see the other's result.
    let turn = identity.handle.edit_shared().await?;
    let (index, documents) = (identity.handle.index(), identity.handle.documents(&app));
    let (batch, mut answer) =
        block_in_place(|| plan_save(index, &documents, &request, clock::random()))?;
    if let Some(batch) = batch {
        let write = writes::write(&identity, &app, &batch, Wait::of(None, None));
        answer.written = Some(turn.write(write).await?);
    }
    Ok(answer)
}
