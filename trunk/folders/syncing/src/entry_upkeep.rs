//! Keeps an entry in line with its folder's document, and cleans up after a removed entry.

use crate::folders::Folders;
use crate::list::{Entry, Key};
use rhizome_api::ApiError;
use rhizome_directory::{read_marker, remove_marker_keeping};
use rhizome_files::VersionId;
use rhizome_folder::Marker;
use rhizome_handlers::files::{Stored, Versions, stored_folder};
use rhizome_home::blocking::block_in_place;
use rhizome_node::file_cache::{Holders, Placement};
use rhizome_node::{Identity, Node};
use std::cell::OnceCell;
use std::io::ErrorKind;
use tokio::runtime::Handle;

/// Records a new name, or removes the entry of a deleted folder. Returns whether the entry remains.
/// Its worker calls this between rounds.
pub(crate) fn follow(node: &Node, replica: &Identity, entry: &Entry) -> Result<bool, ApiError> {
    let Some(folder) = stored_folder(replica, entry.id())? else { return Ok(true) };
    let folders = Folders::of(node);
    if folder.is_deleted() {
        folders.change(|entries| entries.retain(|other| other.key != entry.key))?;
        clear(node, entry, Some(replica));
        return Ok(false);
    }
    if entry.shown() != folder.name.as_str()
        && let Err(error) = folders.update(entry.key, |stored| stored.set_folder(&folder))
    {
        tracing::warn!(%error, "cannot record the new name of a folder");
    }
    if entry.notes
        && folder.is_former_vault()
        && let Err(error) = folders.update(entry.key, |stored| stored.notes = false)
    {
        tracing::warn!(%error, "cannot record that a folder is no vault any more");
    }
    Ok(true)
}

/// Deletes the marker and the state files of an entry for which no round runs any more.
pub(crate) fn clear(node: &Node, entry: &Entry, replica: Option<&Identity>) {
    let is_ours = |marker: Marker| marker.folder == entry.id();
    let placement = OnceCell::new();
    // A displaced file is the last copy of a version that has expired, or that no device stores.
    let is_last_copy = |id: VersionId| {
        let Some(replica) = replica else { return false };
        match Versions::new(replica, entry.id()).get(id) {
            Ok(Stored::Tombstone) => true,
            Ok(Stored::Version(version)) => version.content.is_some_and(|content| {
                let read = || Handle::current().block_on(Placement::of_remote(replica)).ok();
                let holders =
                    placement.get_or_init(read).as_ref().map(|it| it.holders(&content.link));
                holders.is_none_or(|it| it == Some(Holders::Nobody))
            }),
            _ => false,
        }
    };
    let unmark = || match read_marker(&entry.dir)? {
        Some(marker) if is_ours(marker) && !entry.read_only => {
            remove_marker_keeping(&entry.dir, &is_last_copy)
        }
        _ => Ok(()),
    };
    if let Err(error) = block_in_place(unmark) {
        tracing::warn!(%error, "cannot delete the marker of a removed folder");
    }
    for path in
        [Key::tree_file, Key::notes_file, Key::marker_file].map(|it| it(entry.key, node.dir()))
    {
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                tracing::warn!(%error, path = %path.display(), "cannot delete a folder's state");
            }
            _ => {}
        }
    }
}
