//! Decides who may delete a folder, and when its versions expire.

use crate::identity::Identity;
use crate::snapshot::retention::explain;
use rhizome_api::{ApiError, Problem};
use rhizome_files::Folder;
use rhizome_handlers::files::is_unchanged_since;
use rhizome_identity::Device;
use rhizome_log::Position;
use rhizome_replica::{Feature, ReleaseObstacle, Replica};

/// Checks that this device may delete and undelete the replica's folders.
///
/// # Errors
///
/// Fails with `NOT_PERMITTED` unless it is an admin, or in a space an owner's.
pub async fn check_owner(identity: &Identity) -> Result<(), ApiError> {
    if obstacle(identity).await? != Some(ReleaseObstacle::NotAdmin) {
        return Ok(());
    }
    let who = if identity.is_space() { "an owner of the space" } else { "an admin device" };
    let message = format!("only {who} can delete or undelete a folder");
    let hint = "to stop syncing it on this device: rhizome folder remove NAME";
    Err(ApiError::new(Problem::NOT_PERMITTED, message).hint(hint))
}

/// Like [`check_owner`], and checks that every device understands deleted folders.
///
/// # Errors
///
/// Fails with `PRECONDITION` and the names of the devices that do not.
pub async fn check_deletable(identity: &Identity) -> Result<(), ApiError> {
    check_owner(identity).await?;
    let Some(obstacle) = obstacle(identity).await? else { return Ok(()) };
    let message = format!("cannot delete the folder: {}", explain(identity, &obstacle).await);
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome device list"))
}

/// Whether a folder was deleted by `position`, at which its retention starts, and may be purged.
///
/// A purged folder waits as well: any writer of a space could set that flag. The devices are
/// checked again, because an older one may have joined since the deletion.
pub(super) async fn is_due(
    identity: &Identity,
    folder: &Folder,
    position: Position,
) -> Result<bool, ApiError> {
    Ok(folder.is_deleted()
        && is_unchanged_since(identity, folder.id(), position)?
        && obstacle(identity).await?.is_none())
}

/// An older pod would take the tombstones for deletions of its files. Hosts read no documents.
async fn obstacle(identity: &Identity) -> Result<Option<ReleaseObstacle>, ApiError> {
    let look = |replica: &Replica| match replica.may_sign_release(Feature::FolderDeletion) {
        Err(ReleaseObstacle::Unsupported(mut devices)) => {
            let state = replica.control().state();
            devices.retain(|id| state.device(id).is_some_and(Device::holds_keys));
            (!devices.is_empty()).then_some(ReleaseObstacle::Unsupported(devices))
        }
        other => other.err(),
    };
    Ok(identity.handle.look(move |replica, _| look(replica)).await?)
}
