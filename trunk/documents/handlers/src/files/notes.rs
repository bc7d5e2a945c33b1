//! What the `files.*` methods and bindings must know about a vault: a folder whose Markdown files
//! are the documents of `notes`. A note has no current version, only ended ones with earlier texts.

use super::{Versions, folders};
use crate::{Platform, history};
use rhizome_api::binding::Binding;
use rhizome_api::data::RestoreRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::{Documents, Mutation, Record};
use rhizome_files::{FileId, Folder, FolderName, NOTES, RelPath};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::{DocPath, Fields, Value};
use rhizome_space::binding::{self, is_within};
use std::sync::Arc;

/// The fields that determine a note's file.
const FILE_FIELDS: [&str; 4] = ["path", "byteOrderMark", "frontMatter", "body"];

/// A note that exists.
pub(super) struct Note {
    pub file: FileId,
    pub path: Option<RelPath>,
}

/// What restoring the notes to a time does. Their documents' history has every text, whereas the
/// folder keeps only some.
#[derive(Default)]
pub(super) struct Rewind {
    /// The notes that differ, each with the path that it had.
    pub changes: Vec<(RelPath, Mutation)>,
    pub unchanged: u64,
    /// The files of the notes whose state at that time is known, sorted.
    pub files: Vec<FileId>,
}

/// Checks that `folder` may become a vault of the replica.
///
/// # Errors
///
/// Fails with `PRECONDITION` if another folder holds the same notes, or notes are bound to a space.
pub fn check_vault(replica: &dyn Platform, folder: &Folder) -> Result<(), ApiError> {
    let name = &folder.name;
    check_only_holder(replica, folder)?;
    if !replica.is_space() && binding::all(replica.index())?.iter().any(binds_notes) {
        let message = format!("cannot sync `{name}` with the notes: they are bound to a space");
        let hint = "add the folder with --space, or see rhizome space bindings";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    Ok(())
}

/// Checks that no other folder holds the notes of `folder`, as two first vaults of 0.2.0 can.
///
/// # Errors
///
/// Fails with `PRECONDITION` if one does.
pub fn check_only_holder(replica: &dyn Platform, folder: &Folder) -> Result<(), ApiError> {
    let is_rival = |it: &Folder| it.note_scope() == folder.note_scope() && it.id() != folder.id();
    let Some(Folder { name: other, .. }) = folders(replica)?.into_iter().find(is_rival) else {
        return Ok(());
    };
    let message = format!("cannot change `{}`: folder `{other}` holds its notes", folder.name);
    let hint = format!("first: rhizome folder delete {}", rhizome_api::word(other.as_str()));
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Refuses to bind an identity's notes beside a vault, which would keep syncing the private copy.
pub(crate) fn check_bindable(identity: &dyn Platform, binding: &Binding) -> Result<(), ApiError> {
    let Some(name) = vault(identity)?.filter(|_| binds_notes(binding)) else { return Ok(()) };
    let message = format!("cannot bind `{}`: folder `{name}` holds the notes", binding.path);
    let hint = "rhizome folder add DIR --notes --space SPACE";
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Visits the existing notes, if the folder holds them.
pub(super) fn each(versions: Versions<'_>, visit: &mut dyn FnMut(Note)) -> Result<(), ApiError> {
    each_record(versions, &mut |_, document, record| {
        if let Some(fields) = &record.value {
            visit(Note { file: FileId::of_note(document.id()), path: path_of(fields) });
        }
    })
}

/// Plans to restore the notes that are or were within `scope`. A note whose history is not on this
/// device is left to its ended versions.
pub(super) async fn rewind(
    versions: Versions<'_>,
    scope: Option<&RelPath>,
    at_ms: u64,
) -> Result<Rewind, ApiError> {
    let is_within = |path: &RelPath| scope.is_none_or(|scope| path.starts_with(scope));
    let (mut rewind, mut changed) = (Rewind::default(), Vec::new());
    let mut vault = None;
    each_record(versions, &mut |folder, document, record| {
        if record.changed_ms() > at_ms {
            vault.get_or_insert_with(|| folder.clone());
            changed.push((document, record.value));
        } else if record.value.as_deref().and_then(path_of).is_some_and(|it| is_within(&it)) {
            rewind.unchanged += 1;
        }
    })?;
    for (document, now) in changed {
        let Some(then) = fields_at(versions.replica(), &document, at_ms).await else { continue };
        // A restore moves no note into the vault or out of it.
        let is_held =
            |it: &Fields| vault.as_ref().is_some_and(|of| of.holds_note(document.id(), it));
        if then.as_deref().is_some_and(|then| !is_held(then)) {
            continue;
        }
        rewind.files.push(FileId::of_note(document.id()));
        let path_now = now.as_deref().and_then(path_of);
        let path = then.as_deref().and_then(path_of).or_else(|| path_now.clone());
        let Some((path, then)) = path.zip(then) else { continue };
        let is_named = scope.is_some() && path_now.as_ref() == scope;
        if !is_within(&path) && !is_named {
            continue;
        }
        let mut then = Arc::unwrap_or_clone(then);
        // Like a file, it returns under the name that the request gives it.
        let path = scope.filter(|_| is_named).cloned().unwrap_or(path);
        then.insert("path".to_owned(), path.as_str().into());
        if now.is_some_and(|now| FILE_FIELDS.iter().all(|&it| now.get(it) == then.get(it))) {
            rewind.unchanged += 1;
        } else {
            rewind.changes.push((path, Mutation::set(document, then)));
        }
    }
    rewind.files.shared_sort_by(Ord::cmp);
    Ok(rewind)
}

/// A document at a time: `Some(None)` if it was deleted, `None` if its history does not tell.
async fn fields_at(
    replica: &dyn Platform,
    document: &DocPath,
    at_ms: u64,
) -> Option<Option<Arc<Fields>>> {
    let changes = Documents::new(DEFAULT_APP).history(replica.index(), document).ok()?;
    let event = changes.iter().rfind(|change| change.hlc.ms() <= at_ms)?.id.to_string();
    let path = document.as_str().to_owned();
    let request = RestoreRequest { app: None, path, event, wait: None, timeout_ms: None };
    let (past, events) = history::up_to(replica, &request).await.ok()?;
    replica.blocking(|| past.version(&events)).ok()
}

/// Visits the notes that a vault holds, and all deleted notes.
fn each_record(
    versions: Versions<'_>,
    visit: &mut dyn FnMut(&Folder, DocPath, Record),
) -> Result<(), ApiError> {
    let replica = versions.replica();
    let folder = folders::read(replica.index(), versions.folder())?;
    let Some(folder) = folder.filter(|folder| folder.notes) else { return Ok(()) };
    let notes = rhizome_request::collection(NOTES)?;
    replica.blocking(|| {
        Walk::new(replica.index(), DEFAULT_APP, Some(&notes), None).each_record(|path, record| {
            if record.value.as_deref().is_none_or(|fields| folder.holds_note(path.id(), fields)) {
                visit(&folder, path, record);
            }
            true
        })
    })
}

fn path_of(fields: &Fields) -> Option<RelPath> {
    match fields.get("path") {
        Some(Value::Text(path)) => RelPath::parse(path).ok(),
        _ => None,
    }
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
