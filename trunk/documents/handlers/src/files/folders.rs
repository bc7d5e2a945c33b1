//! Folder documents, and the check of an app's grant.

use super::protected::is_protected;
use super::{Versions, invalid};
use crate::write::{self, Wait};
use crate::{Context, Platform};
use rhizome_api::files::{CreateRequest, FolderInfo, FoldersAnswer};
use rhizome_api::{ApiError, Empty, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::{Batch, Documents, Mutation};
use rhizome_files::{APP, FOLDERS, Folder, FolderId, FolderName, KEEP_DAYS_DEFAULT, RelPath};
use rhizome_log::Index;
use rhizome_request::api_error;
use rhizome_request::walk::Walk;

/// What a request does with a folder.
#[derive(Clone, Copy)]
pub(crate) enum Use {
    Read,
    Write,
}

/// The valid folders of a replica that are not deleted, sorted by their unique names.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn folders(replica: &dyn Platform) -> Result<Vec<Folder>, ApiError> {
    let mut found = all_folders(replica)?;
    found.retain(|folder| !folder.is_deleted());
    Ok(found)
}

/// Like [`folders`], with the deleted ones. Their names may repeat.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn all_folders(replica: &dyn Platform) -> Result<Vec<Folder>, ApiError> {
    let (collection, index) = (rhizome_request::collection(FOLDERS)?, replica.index());
    let mut found = Vec::new();
    Walk::new(index, APP, Some(&collection), None).each(|path, record| {
        found.extend(record.value.and_then(|fields| Folder::from_fields(path.id(), &fields).ok()));
        true
    })?;
    rhizome_files::distinguish(&mut found);
    found.shared_sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// The folder with this id, or else with this name, unless it is deleted.
///
/// # Errors
///
/// Fails if the name is invalid, or the index is unreadable.
pub fn find_folder(replica: &dyn Platform, name_or_id: &str) -> Result<Option<Folder>, ApiError> {
    let (all, name) = (folders(replica)?, folder_name(name_or_id)?);
    let by_id = all.iter().find(|it| name_or_id.parse() == Ok(it.id()));
    Ok(by_id.or_else(|| all.iter().find(|it| it.name == name)).cloned())
}

/// The document of a folder, also of a deleted one.
///
/// # Errors
///
/// Fails if it is unreadable.
pub fn stored_folder(replica: &dyn Platform, id: FolderId) -> Result<Option<Folder>, ApiError> {
    read(replica.index(), id)
}

/// The folder with this name, or else an unsaved one with the first id that was never used. Devices
/// that know the same folders choose the same id.
///
/// # Errors
///
/// Fails if a folder's document is unreadable.
pub fn folder_named(replica: &dyn Platform, name: &FolderName) -> Result<Folder, ApiError> {
    if let Some(existing) = folders(replica)?.into_iter().find(|it| it.name == *name) {
        return Ok(existing);
    }
    let (mut folder, mut number) = (Folder::new(name.clone()), 1_u32);
    while read(replica.index(), folder.id())?.is_some() {
        number += 1;
        folder.origin = name.with_suffix(&number.to_string());
    }
    Ok(folder)
}

/// The id of the folder that a request means by `name`, which need not exist. For an app, a renamed
/// folder also keeps its first name, and folders outside the grant do not count.
///
/// # Errors
///
/// Fails if the name is invalid, or a folder's document is unreadable.
pub fn folder_id(
    context: &dyn Context,
    replica: &dyn Platform,
    name: &str,
) -> Result<FolderId, ApiError> {
    let (mut granted, name) = (folders(replica)?, folder_name(name)?);
    granted.retain(|folder| check(context, folder.id(), Use::Read).is_ok());
    let by_origin = || granted.iter().find(|it| it.origin == name && context.grant().is_some());
    match granted.iter().find(|it| it.name == name).or_else(by_origin) {
        Some(folder) => Ok(folder.id()),
        None => Ok(folder_named(replica, &name)?.id()),
    }
}

/// Creates a folder, or merges the settings that `folder` has into it.
///
/// # Errors
///
/// Fails if the replica refuses the write.
pub async fn save_folder(replica: &dyn Platform, folder: &Folder) -> Result<(), ApiError> {
    let is_new = read(replica.index(), folder.id())?.is_none();
    let fields = if is_new { folder.to_fields() } else { folder.settings() };
    let batch = Batch::new(vec![Mutation::merge(folder.id().document(), fields)]);
    write::write_own(replica, APP, &batch, Wait::of(None, None)).await.map(drop)
}

/// Validates a folder name.
///
/// # Errors
///
/// Fails with `INVALID`.
pub fn folder_name(text: &str) -> Result<FolderName, ApiError> {
    FolderName::parse(text).map_err(|error| invalid(error.to_string()))
}

/// The API form of a folder.
#[must_use]
pub fn folder_info(folder: &Folder) -> FolderInfo {
    FolderInfo {
        id: folder.id().to_string(),
        name: folder.name.to_string(),
        notes: folder.notes,
        keep_days: folder.keep_days.unwrap_or(KEEP_DAYS_DEFAULT),
    }
}

pub(crate) async fn list(context: &dyn Context, _: Empty) -> Result<FoldersAnswer, ApiError> {
    let mut found = folders(&*context.replica()?)?;
    found.retain(|folder| check(context, folder.id(), Use::Read).is_ok());
    Ok(FoldersAnswer { folders: found.iter().map(folder_info).collect() })
}

pub(crate) async fn create(
    context: &dyn Context,
    request: CreateRequest,
) -> Result<FolderInfo, ApiError> {
    let replica = &*context.replica()?;
    let id = folder_id(context, replica, &request.name)?;
    check(context, id, Use::Write)?;
    if let Some(existing) = read(replica.index(), id)? {
        return Ok(folder_info(&existing));
    }
    let folder = folder_named(replica, &folder_name(&request.name)?)?;
    save_folder(replica, &folder).await?;
    Ok(folder_info(&folder))
}

/// Creates a folder with a free name and a random id, which no other device can derive.
pub(crate) async fn create_distinct(
    replica: &dyn Platform,
    name: &str,
) -> Result<FolderInfo, ApiError> {
    let (wanted, existing, entropy) =
        (folder_name(name)?, folders(replica)?, replica.tick().entropy);
    let random = FolderId(std::array::from_fn(|at| entropy[at])).to_string();
    let (mut folder, mut number) = (Folder::new(wanted.with_suffix(&random[..16])), 1_u32);
    folder.name = wanted.clone();
    while existing.iter().any(|it| it.name == folder.name) {
        number += 1;
        folder.name = wanted.with_suffix(&number.to_string());
    }
    save_folder(replica, &folder).await.map(|()| folder_info(&folder))
}

/// The versions of the folder that a request names. An app without a grant cannot tell whether
/// the folder exists.
pub(crate) fn open<'a>(
    context: &dyn Context,
    replica: &'a dyn Platform,
    name_or_id: &str,
    usage: Use,
) -> Result<Versions<'a>, ApiError> {
    let id = match name_or_id.parse() {
        Ok(id) if read(replica.index(), id)?.is_some() => id,
        _ => folder_id(context, replica, name_or_id)?,
    };
    check(context, id, usage)?;
    if read(replica.index(), id)?.is_none_or(|folder| folder.is_deleted()) {
        let message = format!("there is no folder `{name_or_id}`");
        return Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint("rhizome folder list"));
    }
    Ok(Versions::new(replica, id))
}

/// Keeps apps from changing the paths that configure sync or run commands.
pub(super) fn check_changeable(context: &dyn Context, path: &RelPath) -> Result<(), ApiError> {
    context.grant().filter(|_| is_protected(path.as_str())).map_or(Ok(()), |grant| {
        let reason = "such hidden files configure sync or run commands";
        let message = format!("app {} cannot change `{path}`: {reason}", grant.app);
        Err(ApiError::new(Problem::NOT_PERMITTED, message))
    })
}

pub(super) fn read(index: &dyn Index, id: FolderId) -> Result<Option<Folder>, ApiError> {
    let found = Documents::new(APP).get(index, &id.document());
    let Some(document) = found.map_err(|error| api_error::documents(&error))? else {
        return Ok(None);
    };
    Folder::from_fields(document.path.id(), &document.fields).map(Some).map_err(|error| {
        ApiError::new(Problem::FORMAT, format!("cannot read folder {id}: {error}"))
    })
}

fn check(context: &dyn Context, id: FolderId, usage: Use) -> Result<(), ApiError> {
    match usage {
        Use::Read => context.check_read(APP, &id.versions()),
        Use::Write => context.check_write(APP, &id.versions()),
    }
}
