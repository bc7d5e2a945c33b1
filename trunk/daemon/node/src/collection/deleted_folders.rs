//! Decides who may delete a folder, and when its versions expire.

use crate::identity::Identity;
use rhizome_api::{ApiError, Problem};
use rhizome_files::Folder;
use rhizome_handlers::files::is_unchanged_since;
use rhizome_log::Position;

/// Checks that this device may delete and undelete the replica's folders.
///
/// # Errors
///
/// Fails with `NOT_PERMITTED` unless it is an admin, or in a space an owner's.
pub async fn check_owner(identity: &Identity) -> Result<(), ApiError> {
    if is_owner(identity).await? {
        return Ok(());
    }
    let who = if identity.is_space() { "an owner of the space" } else { "an admin device" };
    let message = format!("only {who} can delete or undelete a folder");
    let hint = "to stop syncing it on this device: rhizome folder remove NAME";
    Err(ApiError::new(Problem::NOT_PERMITTED, message).hint(hint))
}

/// Whether a folder was deleted by `position`, at which its retention starts, and may be purged.
///
/// A purged folder waits as well: any writer of a space could set that flag.
pub(super) async fn is_due(
    identity: &Identity,
    folder: &Folder,
    position: Position,
) -> Result<bool, ApiError> {
    Ok(folder.is_deleted()
        && is_unchanged_since(identity, folder.id(), position)?
        && is_owner(identity).await?)
}

async fn is_owner(identity: &Identity) -> Result<bool, ApiError> {
    Ok(identity.handle.look(|replica, _| replica.may_sign_release().is_ok()).await?)
}
