//! Backs up the spaces that an identity owns, each to `FILE.spaces/ID.car`.
//!
//! They have the format of an identity's backup. The keyring in `FILE` holds their keys.

use super::write::write_error;
use super::{Events, back_up};
use rhizome_api::ApiError;
use rhizome_api::snapshot::ExportAnswer;
use rhizome_identity::Role;
use rhizome_node::api_error::with_causes;
use rhizome_node::{Identity, Node};
use rhizome_space::keyring::{Entry, entries};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Backs up the identity, then its spaces. A space that fails is reported in the answer.
pub(super) async fn back_up_all(
    node: &Node,
    identity: &Identity,
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    let mut answer = back_up(identity, path, events).await?;
    for entry in entries(identity.handle.index())?.into_iter().filter(Entry::is_listed) {
        match back_up_space(node, &entry, &folder(path), events).await {
            Ok(None) => {}
            Ok(Some(written)) => {
                answer.left_out += written.left_out;
                answer.spaces.push(written.path);
            }
            Err(error) => {
                let (name, cause) = (&entry.name, with_causes(&error));
                answer.spaces_failed.push(format!("cannot back up space {name}: {cause}"));
            }
        }
    }
    Ok(answer)
}

async fn back_up_space(
    node: &Node,
    entry: &Entry,
    folder: &Path,
    events: &Events,
) -> Result<Option<ExportAnswer>, ApiError> {
    let Some(space) = open_owned(node, entry).await? else { return Ok(None) };
    std::fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))?;
    back_up(&space, &folder.join(format!("{}.car", entry.id())), events).await.map(Some)
}

/// Opens a space if this device has it and the identity owns it.
pub(super) async fn open_owned(
    node: &Node,
    entry: &Entry,
) -> Result<Option<Arc<Identity>>, ApiError> {
    let (home, member) = (node.home().space(&entry.space()), entry.member());
    if !home.store_dir().exists() {
        return Ok(None);
    }
    let space = node.open(&home)?;
    let is_owner = space.handle.look(move |replica, _| {
        let (state, device) = (replica.control().state(), replica.device());
        state.member_of(&device) == Some(member) && state.role_of(&device) == Some(Role::Owner)
    });
    let is_owner = is_owner.await?;
    Ok(is_owner.then_some(space))
}

/// Deletes the spaces of an expired backup, except those that `newest` lacks.
pub(super) fn expire(expired: &Path, newest: &ExportAnswer) {
    for name in newest.spaces.iter().filter_map(|path| Path::new(path).file_name()) {
        // The space may be newer than the expired backup.
        let _ = std::fs::remove_file(folder(expired).join(name));
    }
    let _ = std::fs::remove_dir(folder(expired));
}

fn folder(backup: &Path) -> PathBuf {
    backup.with_added_extension("spaces")
}
