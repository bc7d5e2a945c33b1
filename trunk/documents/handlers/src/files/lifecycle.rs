//! Renames and deletes folders. Each change writes one field, so concurrent changes all apply.
//! The caller checks who may make them.

use crate::Platform;
use crate::write::{self, Wait};
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents, FieldOp, Merge, Mutation, Op};
use rhizome_files::{APP, FolderId, FolderName};
use rhizome_log::Position;
use rhizome_request::api_error;
use rhizome_schema::{Fields, Number, Value};

/// A change to a folder's document.
#[derive(Clone, Copy, Debug)]
pub enum FolderChange<'a> {
    /// Sets the name that users see.
    Rename(&'a FolderName),
    /// Raises [`rhizome_files::Folder::deletions`], which deletes or undeletes the folder.
    Deletions(u32),
    /// Raises [`rhizome_files::Folder::notes_toggles`], which turns a vault off or on again.
    NotesToggles(u32),
    /// Deletes it permanently.
    Purge,
}

/// Changes an existing folder.
///
/// # Errors
///
/// Fails if the replica refuses the write.
pub async fn change_folder(
    replica: &dyn Platform,
    folder: FolderId,
    change: FolderChange<'_>,
) -> Result<(), ApiError> {
    let (mut fields, mut ops) = (Fields::new(), Vec::new());
    match change {
        FolderChange::Rename(name) => fields.extend([("label".to_owned(), name.as_str().into())]),
        FolderChange::Deletions(count) => {
            let raise = FieldOp::Maximum(Number::Int(count.into()));
            ops.push((rhizome_request::field("deletions")?, raise));
        }
        FolderChange::NotesToggles(count) => {
            let raise = FieldOp::Maximum(Number::Int(count.into()));
            ops.push((rhizome_request::field("notes_toggles")?, raise));
        }
        FolderChange::Purge => fields.extend([("purged".to_owned(), Value::Bool(true))]),
    }
    let op = Op::Set { value: fields.into(), merge: Merge::All, ops };
    let batch = Batch::new(vec![Mutation::new(folder.document(), op)]);
    write::write_own(replica, APP, &batch, Wait::of(None, None)).await.map(drop)
}

/// Whether the last change to a folder's document was confirmed at or before `position`.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn is_unchanged_since(
    replica: &dyn Platform,
    folder: FolderId,
    position: Position,
) -> Result<bool, ApiError> {
    let record = Documents::new(APP).record(replica.index(), &folder.document());
    let record = record.map_err(|error| api_error::documents(&error))?;
    Ok(record.is_some_and(|it| it.pending == 0 && it.at.is_some_and(|at| at <= position)))
}
