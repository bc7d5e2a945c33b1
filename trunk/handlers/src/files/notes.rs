//! What the `files.*` methods and bindings must know about a vault: a folder whose Markdown files
//! are the documents of `notes`. A note has no current version, only ended ones with earlier texts.

use super::{Versions, folders};
use crate::Platform;
use rhizome_api::binding::Binding;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{FileId, FolderName, NOTES, RelPath};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::Value;
use rhizome_space::binding::{self, is_within};

/// A note that exists.
pub(super) struct Note {
    pub file: FileId,
    pub path: Option<RelPath>,
}

/// Checks that the folder `name` may become the replica's vault.
///
/// # Errors
///
/// Fails with `PRECONDITION` if another folder is the vault, or notes are bound to a space.
pub fn check_vault(replica: &dyn Platform, name: &FolderName) -> Result<(), ApiError> {
    if let Some(other) = vault(replica)?.filter(|other| other != name) {
        let message = format!("cannot sync `{name}` with the notes: folder `{other}` holds them");
        let hint = format!("to join that folder, add --name {}", rhizome_api::word(other.as_str()));
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    if !replica.is_space() && binding::all(replica.index())?.iter().any(binds_notes) {
        let message = format!("cannot sync `{name}` with the notes: they are bound to a space");
        let hint = "add the folder with --space, or see rhizome space bindings";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    Ok(())
}

/// Refuses to bind an identity's notes beside a vault, which would keep syncing the private copy.
pub(crate) fn check_bindable(identity: &dyn Platform, binding: &Binding) -> Result<(), ApiError> {
    let Some(name) = vault(identity)?.filter(|_| binds_notes(binding)) else { return Ok(()) };
    let message = format!("cannot bind `{}`: folder `{name}` holds the notes", binding.path);
    let hint = "rhizome folder add DIR --notes --space SPACE";
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Visits the notes, if the folder holds them.
pub(super) fn each(versions: Versions<'_>, visit: &mut dyn FnMut(Note)) -> Result<(), ApiError> {
    let replica = versions.replica();
    if !folders::read(replica.index(), versions.folder())?.is_some_and(|folder| folder.notes) {
        return Ok(());
    }
    let notes = rhizome_request::collection(NOTES)?;
    replica.blocking(|| {
        Walk::new(replica.index(), DEFAULT_APP, Some(&notes), None).each(|document, record| {
            let path = match record.value.as_deref().and_then(|fields| fields.get("path")) {
                Some(Value::Text(path)) => RelPath::parse(path).ok(),
                _ => None,
            };
            visit(Note { file: FileId::of_note(document.id()), path });
            true
        })
    })
}

/// The note at a path.
pub(super) fn at(versions: Versions<'_>, path: &RelPath) -> Result<Option<Note>, ApiError> {
    let mut found = None;
    each(versions, &mut |note| {
        if note.path.as_ref() == Some(path) {
            found = Some(note);
        }
    })?;
    Ok(found)
}

fn vault(replica: &dyn Platform) -> Result<Option<FolderName>, ApiError> {
    Ok(folders(replica)?.into_iter().find(|folder| folder.notes).map(|folder| folder.name))
}

fn binds_notes(binding: &Binding) -> bool {
    binding.app == DEFAULT_APP && is_within(&binding.path, NOTES)
}
