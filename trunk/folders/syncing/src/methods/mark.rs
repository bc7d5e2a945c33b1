//! Gives an added directory its marker: in `.rhizome`, or in the pod's folder if it is read-only.

use super::add::unusable;
use crate::list::{Entry, STATE_DIRECTORY};
use rhizome_api::ApiError;
use rhizome_api::folder::Mode;
use rhizome_directory::read_marker;
use rhizome_folder::{Disk, DiskError, Marker};
use rhizome_node::Node;
use rhizome_store::create_private_folder;
use std::path::Path;

/// Creates the directory and its marker, and sets [`Entry::read_only`].
pub(super) fn mark(node: &Node, entry: &mut Entry) -> Result<(), ApiError> {
    let (pod, only_sends) = (node.dir(), entry.mode.only_sends());
    // A read-only source may be unmounted, and its mount point must then stay empty.
    if !(entry.read_only && only_sends) {
        entry.read_only = false;
        // Permissions do not sync, so a new directory must not expose files that were private.
        create_private_folder(&entry.dir).map_err(|error| unusable(&entry.dir, &error))?;
        match mark_directory(pod, entry) {
            Ok(()) => return Ok(()),
            Err(_) if only_sends => entry.read_only = true,
            Err(error) => {
                let command = entry.mode_command(Mode::SendOnly);
                let hint = format!("make it writable, or only send its files: {command}");
                return Err(unusable(&entry.dir, &error).hint(hint));
            }
        }
    } else if matches!(entry.directory(pod).marker(), Ok(Some(_))) {
        return Ok(());
    }
    let states = pod.join(STATE_DIRECTORY);
    create_private_folder(&states).map_err(|error| unusable(&states, &error))?;
    let marked = entry.directory(pod).set_marker(Marker::new(entry.id()));
    marked.map_err(|error| unusable(&entry.dir, &error))
}

/// A marker of this folder stays, as evidence that the directory has synced. A new entry has no
/// state to match it, so the directory still joins afresh.
fn mark_directory(pod: &Path, entry: &Entry) -> Result<(), DiskError> {
    let found = read_marker(&entry.dir).ok().flatten();
    if found.is_none_or(|marker| marker.folder != entry.id()) {
        return entry.directory(pod).set_marker(Marker::new(entry.id()));
    }
    // Writing the marker again could undo a running round's update of it.
    match tempfile::tempfile_in(entry.dir.join(rhizome_files::STATE_DIRECTORY)) {
        Err(error) if is_read_only(&error) => {
            Err(DiskError::Other(format!("cannot write to `.rhizome`: {}", error.kind())))
        }
        _ => Ok(()),
    }
}

fn is_read_only(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem)
}
