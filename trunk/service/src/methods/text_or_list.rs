//! What texts and lists have in common: where they stand, and that each edit is made to what the
//! one before left.

use rhizome_api::ApiError;
use rhizome_api::text::EditAnswer;
use rhizome_doc::{Batch, Record};
use rhizome_node::Caller;
use rhizome_node::api_error;
use rhizome_node::documents::writes::{self, Wait};
use rhizome_node::identity::Identity;
use rhizome_request::Edited;
use rhizome_schema::{DocPath, FieldPath};
use std::sync::Arc;
use tokio::task::block_in_place;

/// A field that merges.
pub struct Place {
    identity: Arc<Identity>,
    app: String,
    path: DocPath,
    /// The field.
    pub field: FieldPath,
}

impl Place {
    /// Finds it.
    pub fn of(
        caller: &Caller,
        app: Option<String>,
        path: &str,
        field: &str,
    ) -> Result<Self, ApiError> {
        let (path, field) = (rhizome_request::document(path)?, rhizome_request::field(field)?);
        Ok(Self { identity: caller.identity()?, app: rhizome_request::app(app)?, path, field })
    }

    /// The document, which must exist.
    pub fn record(&self) -> Result<Record, ApiError> {
        let Self { identity, app, path, .. } = self;
        let record = identity.handle.documents(app).record(identity.handle.index(), path);
        let record = record.map_err(|error| api_error::documents(&error))?;
        record.filter(|record| record.value.is_some()).ok_or_else(|| api_error::missing(app, path))
    }

    /// Writes an edit of it. `edit` is given the document and who edits, and says also what was
    /// edited.
    pub async fn edit(
        self,
        wait: Wait,
        edit: impl FnOnce(&Record, &FieldPath, [u8; 16]) -> Edited,
    ) -> Result<EditAnswer, ApiError> {
        let turn = self.identity.handle.edit_shared().await?;
        let (seen, edit) = block_in_place(|| {
            let (record, actor) = (self.record()?, turn.actor());
            let edited = edit(&record, &self.field, actor);
            let (seen, edit) =
                edited.map_err(|error| rhizome_request::api_error::shared(&error))?;
            let mutations = |edit| record.edit_mutations((&self.path, &self.field), actor, edit);
            Ok::<_, ApiError>((seen, edit.map(mutations)))
        })?;
        let Some((ops, version)) = edit else {
            return Ok(EditAnswer { version: seen.to_string(), written: None });
        };
        // That may have taken long: whoever was sent away meanwhile gets no further.
        tokio::task::yield_now().await;
        let batch = Batch::new(ops);
        let (identity, app) = (&self.identity, &self.app);
        identity.handle.admit(&identity.handle.documents(app), &batch)?;
        // Edits of all apps wait for this turn, so it ends before other devices are waited for.
        let done = turn.write(writes::save(identity, app, &batch)).await?;
        let written = writes::see_off(identity, app, &batch, done, wait).await?;
        Ok(EditAnswer { version: version.to_string(), written: Some(written) })
    }
}
