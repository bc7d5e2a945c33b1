//! `folder.rename`, `folder.delete`, `folder.purge` and `folder.undelete`.

use super::{forget, replica_of};
use crate::catalog::{self, Known};
use crate::folders::Folders;
use rhizome_api::folder::{
    DeleteAnswer, DeleteRequest, FolderRequest, FolderStatus, RenameRequest,
};
use rhizome_api::{ApiError, Problem, word};
use rhizome_files::{Folder, FolderName, Kind, Version};
use rhizome_handlers::files::{
    Expiry, FolderChange, Versions, change_folder, check_vault, folder_name, folders, stored_folder,
};
use rhizome_home::blocking::block_in_place;
use rhizome_node::collection::deleted_folders::check_owner;
use rhizome_node::collection::expiry::expire_now;
use rhizome_node::{Caller, Identity, Node};
use std::sync::Arc;

pub(crate) async fn rename(
    caller: &Caller,
    request: RenameRequest,
) -> Result<FolderStatus, ApiError> {
    let (node, name) = (caller.node(), folder_name(&request.name)?);
    let _editing = Folders::of(node).lock().await;
    let known = catalog::find(caller, &request.folder)?;
    let replica = documented(node, &known)?;
    let renamed = Known { folder: Folder { name, ..known.folder.clone() }, ..known };
    check_name_free(&replica, &renamed)?;
    let Folder { name, .. } = &renamed.folder;
    change_folder(&*replica, renamed.folder.id(), FolderChange::Rename(name)).await?;
    if let Some(entry) = &renamed.entry {
        Folders::of(node).update(entry.key, |entry| entry.set_folder(&renamed.folder))?;
    }
    renamed.status(node)
}

pub(crate) async fn delete(
    caller: &Caller,
    request: DeleteRequest,
) -> Result<DeleteAnswer, ApiError> {
    let _editing = Folders::of(caller.node()).lock().await;
    mark(caller.node(), &catalog::find(caller, &request.folder)?, request.dry_run).await
}

pub(crate) async fn purge(
    caller: &Caller,
    DeleteRequest { folder, dry_run }: DeleteRequest,
) -> Result<DeleteAnswer, ApiError> {
    let editing = Folders::of(caller.node()).lock().await;
    let known = find_any(caller, &folder)?;
    let answer = mark(caller.node(), &known, dry_run).await?;
    drop(editing);
    let replica = documented(caller.node(), &known)?;
    let versions = Versions::new(&*replica, known.folder.id());
    let expiry = Expiry { whole_folder: true, ..Expiry::default() };
    let expired = expire_now(&replica, versions, expiry, dry_run).await?;
    Ok(DeleteAnswer { expired: Some(expired), ..answer })
}

/// Marks a folder as deleted, and stops syncing it on this device.
async fn mark(node: &Node, known: &Known, dry_run: bool) -> Result<DeleteAnswer, ApiError> {
    let replica = documented(node, known)?;
    check_owner(&replica).await?;
    let (folder, files_not_here) = (known.status(node)?, count_not_here(&replica, known)?);
    if !dry_run && !known.folder.is_deleted() {
        toggle(&replica, &known.folder).await?;
        if let Some(entry) = &known.entry {
            forget(node, entry).await?;
        }
    }
    Ok(DeleteAnswer { folder, files_not_here, expired: None, dry_run })
}

pub(crate) async fn undelete(
    caller: &Caller,
    request: FolderRequest,
) -> Result<FolderStatus, ApiError> {
    let node = caller.node();
    let _editing = Folders::of(node).lock().await;
    let known = find_deleted(caller, &request.folder)?;
    if known.folder.purged {
        let message = format!("cannot undelete {}: it was deleted permanently", known.label());
        let hint = "the files are still in the directories that synced it, and in older backups";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    let replica = documented(node, &known)?;
    check_owner(&replica).await?;
    check_name_free(&replica, &known)?;
    if known.folder.notes {
        block_in_place(|| check_vault(&*replica, &known.folder))?;
    }
    if let Some(entry) = &known.entry {
        forget(node, entry).await?;
    }
    toggle(&replica, &known.folder).await?;
    Known { entry: None, ..known }.status(node)
}

/// Removes the entries of deleted folders whose workers have not done so yet.
pub(super) async fn forget_deleted(caller: &Caller) -> Result<(), ApiError> {
    let mut known = catalog::with_deleted(caller.node(), &caller.person()?)?;
    known.retain(|it| it.folder.is_deleted());
    for entry in Vec::from_iter(known.into_iter().filter_map(|it| it.entry)) {
        forget(caller.node(), &entry).await?;
    }
    Ok(())
}

/// Like [`catalog::find`], but falls back to the deleted folders.
pub(super) fn find_any(caller: &Caller, wanted: &str) -> Result<Known, ApiError> {
    let is_absent = |error: &ApiError| error.id == Problem::FILE_NOT_FOUND.id;
    match catalog::find(caller, wanted) {
        Err(first) if is_absent(&first) => find_deleted(caller, wanted)
            .map_err(|error| if is_absent(&error) { first } else { error }),
        found => found,
    }
}

/// The deleted folder with this name or id. One that can be restored takes precedence.
fn find_deleted(caller: &Caller, wanted: &str) -> Result<Known, ApiError> {
    let (mut known, name) =
        (catalog::covered(caller, Folder::is_deleted)?, FolderName::parse(wanted));
    known.retain(|it| Ok(&it.folder.name) == name.as_ref() || it.folder.id().to_string() == wanted);
    known.sort_by_key(|it| (it.folder.purged, it.space.is_some()));
    match &known[..] {
        [] => {
            let message = format!("there is no deleted folder `{wanted}`");
            Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint("rhizome folder list"))
        }
        [first, second, ..]
            if !second.folder.purged && first.space.is_some() == second.space.is_some() =>
        {
            let message = format!("several deleted folders are named `{wanted}`");
            let hint = "use the id that rhizome folder list shows, or add --space";
            Err(ApiError::new(Problem::USAGE, message).hint(hint))
        }
        [first, ..] => Ok(first.clone()),
    }
}

/// The replica of a folder that has a document. A change to a missing one would leave it invalid.
fn documented(node: &Node, known: &Known) -> Result<Arc<Identity>, ApiError> {
    let replica = replica_of(node, known)?;
    known.replica.is_some().then_some(replica).ok_or_else(|| {
        let message = format!("cannot change {}: it has not reached this device", known.label());
        ApiError::new(Problem::PRECONDITION, message).hint("rhizome folder status")
    })
}

/// Deletes an existing folder, or undeletes a deleted one.
async fn toggle(replica: &Identity, folder: &Folder) -> Result<(), ApiError> {
    let change = FolderChange::Deletions(folder.deletions.saturating_add(1));
    change_folder(replica, folder.id(), change).await?;
    if stored_folder(replica, folder.id())?
        .is_some_and(|now| now.is_deleted() != folder.is_deleted())
    {
        return Ok(());
    }
    let message = format!("cannot change {}: another device's change overrides it", folder.name);
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome folder list"))
}

fn check_name_free(replica: &Identity, known: &Known) -> Result<(), ApiError> {
    let Folder { name, origin, .. } = &known.folder;
    let existing = block_in_place(|| folders(replica))?;
    if existing.iter().all(|other| other.name != *name || other.origin == *origin) {
        return Ok(());
    }
    let space = known.space_id().map(|id| format!(" --space {id}")).unwrap_or_default();
    let hint = format!("to rename it: rhizome folder rename {} NEW{space}", word(name.as_str()));
    Err(ApiError::new(Problem::EXISTS, format!("another folder is named `{name}`")).hint(hint))
}

/// Counts the current files that this device's directory lacks.
fn count_not_here(replica: &Identity, known: &Known) -> Result<u64, ApiError> {
    let is_here = |version: &Version| {
        let path = known.entry.as_ref().map(|entry| entry.dir.join(version.path.as_str()));
        path.is_some_and(|path| path.symlink_metadata().is_ok_and(|it| !it.is_dir()))
    };
    let mut count = 0;
    Versions::new(replica, known.folder.id()).each(&mut |version| {
        let is_file = |it: &Version| it.is_current() && it.kind != Kind::Directory;
        count += u64::from(version.is_ok_and(|it| is_file(&it) && !is_here(&it)));
    })?;
    Ok(count)
}
