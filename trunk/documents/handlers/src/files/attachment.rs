//! `file.read`: reads an attachment through the document that refers to it.
//!
//! A request names no content id, so access to the document decides access to the contents.

use super::content::{Blocks, encode};
use super::{APP, all_folders};
use crate::Context;
use rhizome_api::file::AttachmentRequest;
use rhizome_api::files::ReadAnswer;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Documents;
use rhizome_files::{BlobRef, NOTES};
use rhizome_request::{DEFAULT_APP, api_error, fields_json};

/// Reads a range of an attachment. The dispatcher checks the grant for the document.
///
/// # Errors
///
/// Fails if the document has no such attachment, or no connected device has its contents.
pub async fn read_attachment(
    context: &dyn Context,
    request: AttachmentRequest,
) -> Result<ReadAnswer, ApiError> {
    let AttachmentRequest { app, path, pointer, offset, length } = request;
    let (app, path) = (rhizome_request::app(app)?, rhizome_request::document(&path)?);
    if context.check_write(&app, &path.collection()).is_ok() {
        check_vault_links(context)?;
    }
    let replica = &*context.replica()?;
    let found = Documents::new(&app).get(replica.index(), &path);
    let found = found.map_err(|error| api_error::documents(&error))?;
    let fields = fields_json(&found.ok_or_else(|| api_error::missing(&app, &path))?.fields);
    let value = fields.pointer(&pointer).map(rhizome_request::value).transpose()?;
    let content = value.and_then(|value| BlobRef::from_value(&value).ok()).ok_or_else(|| {
        ApiError::new(Problem::FILE_NOT_FOUND, format!("`{path}` has no attachment at `{pointer}`"))
    })?;
    let blocks = Blocks::of(context, replica)?;
    blocks.range(&pointer, Some(&content), content.bytes, (offset, length)).await.map(encode)
}

/// A link in a note turns any file of a vault into an attachment. An app that can write notes could
/// read the whole folder that way, also by copying the reference to another document.
fn check_vault_links(context: &dyn Context) -> Result<(), ApiError> {
    if context.check_write(DEFAULT_APP, &rhizome_request::collection(NOTES)?).is_err() {
        return Ok(());
    }
    let all =
        all_folders(&*context.replica()?)?.into_iter().chain(all_folders(&*context.person()?)?);
    let mut vaults = all.filter(|folder| folder.note_scope().is_some() && !folder.purged);
    vaults.try_for_each(|vault| context.check_read(APP, &vault.id().versions())).map_err(|_| {
        let message = "cannot read the attachment: the notes are in a synced folder, so this \
            needs read-only access to notes, or access to that folder";
        ApiError::new(Problem::NOT_PERMITTED, message)
    })
}
