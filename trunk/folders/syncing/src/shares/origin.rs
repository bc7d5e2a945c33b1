//! This pod's directory of a shared folder, which may have changes that are not saved yet.

use crate::folders::Folders;
use crate::list::Entry;
use crate::unsaved;
use rhizome_files::FolderId;
use rhizome_node::{Identity, Node};

/// Like `Node::save_files`, without scanning the identity's other folders.
pub(super) async fn save(node: &Node, identity: &Identity, folder: FolderId) {
    unsaved::save(node, entry(node, identity, folder).as_slice(), None).await;
}

/// Why changes on this disk do not reach the folder, if they do not.
pub(super) fn obstacle(node: &Node, identity: &Identity, folder: FolderId) -> Option<String> {
    let entry = entry(node, identity, folder)?;
    let blocked = Folders::of(node).worker(node, entry.key).view().obstacle(&entry);
    match blocked.filter(|it| !it.is_transient) {
        _ if entry.paused => Some(format!("the folder {} is paused", entry.shown())),
        blocked => Some(format!("the folder {} is paused: {}", entry.shown(), blocked?.reason)),
    }
}

fn entry(node: &Node, identity: &Identity, folder: FolderId) -> Option<Entry> {
    let (id, list) = (identity.id().to_string(), Folders::of(node).list());
    list.folders
        .iter()
        .find(|it| it.identity == id && it.space.is_none() && it.id() == folder)
        .cloned()
}
