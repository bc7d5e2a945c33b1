//! Edits that merge: collaborative texts and lists, and the three-way save of a document.
//!
//! Each edit must see the result of the previous one, so all of them hold the replica's edit lock.

use crate::context::Context;
use crate::merging::Operations;
use crate::platform::{EditGuard, Platform};
use crate::write::{self, Wait};
use rhizome_api::data::WriteAnswer;
use rhizome_api::draft::{DraftAnswer, DraftRequest};
use rhizome_api::text::{EditAnswer, ReadRequest};
use rhizome_api::{ApiError, list, text};
use rhizome_doc::{Batch, Documents, Record};
use rhizome_request::{Edited, ListEdit, TextEdit, api_error};
use rhizome_schema::{DocPath, FieldPath};
use std::sync::Arc;

pub(crate) async fn read_text(
    context: &dyn Context,
    request: ReadRequest,
) -> Result<text::ReadAnswer, ApiError> {
    let target = Target::of(context, request.app, &request.path, &request.field)?;
    let since = request.since.as_deref();
    target.replica.blocking(|| rhizome_request::read_text(&target.record()?, &target.field, since))
}

pub(crate) async fn edit_text(
    context: &dyn Context,
    mut request: text::EditRequest,
) -> Result<EditAnswer, ApiError> {
    let target = Target::of(context, request.app.take(), &request.path, &request.field)?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let edit = TextEdit::of(request)?;
    target.edit(wait, Box::new(|record, field, actor| edit.edit(record, field, actor))).await
}

pub(crate) async fn read_list(
    context: &dyn Context,
    request: ReadRequest,
) -> Result<list::ReadAnswer, ApiError> {
    let target = Target::of(context, request.app, &request.path, &request.field)?;
    let since = request.since.as_deref();
    target.replica.blocking(|| rhizome_request::read_list(&target.record()?, &target.field, since))
}

pub(crate) async fn edit_list(
    context: &dyn Context,
    request: list::EditRequest,
) -> Result<EditAnswer, ApiError> {
    let target = Target::of(context, request.app.clone(), &request.path, &request.field)?;
    let wait = Wait::of(request.wait, request.timeout_ms);
    let edit = ListEdit::of(&request)?;
    target.edit(wait, Box::new(|record, field, actor| edit.edit(record, field, actor))).await
}

/// Merges the edited fields into the document, or reports collisions without writing.
pub(crate) async fn save(
    context: &dyn Context,
    request: DraftRequest,
) -> Result<DraftAnswer, ApiError> {
    let (replica, app) = (&*context.replica()?, rhizome_request::app(request.app.clone())?);
    let guard = replica.lock_edits().await?;
    let (documents, actor) = (replica.documents(&app), replica.random_actor());
    replica.refold_for(&documents, &|_| true).await;
    let (batch, mut answer) = replica
        .blocking(|| rhizome_space::plan_save(replica.index(), &documents, &request, actor))?;
    if let Some(batch) = batch {
        let (operations, wait) = (Operations::Replaceable, Wait::of(None, None));
        answer.written = Some(commit(replica, guard, &app, &batch, operations, wait).await?);
    }
    Ok(answer)
}

/// Computes an edit from the document, the field and the Automerge actor.
type Editor<'a> = Box<dyn FnOnce(&Record, &FieldPath, [u8; 16]) -> Edited + Send + 'a>;

/// A text or list field of a document.
struct Target {
    replica: Arc<dyn Platform>,
    app: String,
    path: DocPath,
    field: FieldPath,
}

impl Target {
    fn of(
        context: &dyn Context,
        app: Option<String>,
        path: &str,
        field: &str,
    ) -> Result<Self, ApiError> {
        let (path, field) = (rhizome_request::document(path)?, rhizome_request::field(field)?);
        Ok(Self { replica: context.replica()?, app: rhizome_request::app(app)?, path, field })
    }

    /// The document, which must exist.
    fn record(&self) -> Result<Record, ApiError> {
        let Self { replica, app, path, .. } = self;
        let record = Documents::new(app).record(replica.index(), path);
        let record = record.map_err(|error| api_error::documents(&error))?;
        record.filter(|record| record.value.is_some()).ok_or_else(|| api_error::missing(app, path))
    }

    async fn edit(&self, wait: Wait, editor: Editor<'_>) -> Result<EditAnswer, ApiError> {
        let guard = self.replica.lock_edits().await?;
        let (seen, edit) = self.replica.blocking(|| {
            let (record, actor) = (self.record()?, guard.actor());
            let edited = editor(&record, &self.field, actor);
            let (seen, edit) = edited.map_err(|error| api_error::shared(&error))?;
            let mutations = |edit| record.edit_mutations((&self.path, &self.field), actor, edit);
            Ok::<_, ApiError>((seen, edit.map(mutations)))
        })?;
        let Some((ops, version)) = edit else {
            return Ok(EditAnswer { version: seen.to_string(), written: None });
        };
        // That may have taken long. An app that was revoked meanwhile must not write.
        self.replica.yield_now().await;
        let (replica, batch) = (&*self.replica, Batch::new(ops));
        let written = commit(replica, guard, &self.app, &batch, Operations::Fixed, wait).await?;
        Ok(EditAnswer { version: version.to_string(), written: Some(written) })
    }
}

/// Writes an edit. All apps share the lock, so it is released before other devices are awaited.
async fn commit(
    replica: &dyn Platform,
    mut guard: Box<dyn EditGuard + '_>,
    app: &str,
    batch: &Batch,
    operations: Operations,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    write::admit(replica, app, batch)?;
    guard.set_writing(true);
    let done = write::save_scrubbed(replica, app, batch, operations).await;
    guard.set_writing(false);
    drop(guard);
    write::confirm(replica, app, batch, done?, wait).await
}
