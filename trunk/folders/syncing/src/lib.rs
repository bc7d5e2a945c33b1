//! Synced folders in a pod.
//!
//! `rhizome-folder` decides what to sync and `rhizome-directory` accesses the disk. This crate
//! stores versions in an identity or a space, runs one worker per folder, and serves the
//! `folder.*` methods. One more task per identity or space derives thumbnails and text.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns tasks, timers and the folder list")]

mod catalog;
mod conflicts;
mod deriving;
mod entry_upkeep;
mod folders;
mod holdings;
mod list;
mod methods;
mod mode;
mod notes;
mod platform;
mod restored;
mod sent;
mod shares;
mod store;
mod unsaved;
mod worker;

use folders::Folders;
use rhizome_api::ApiError;
use rhizome_api::recovery::{RestoreEvent, RestoredFolder};
use rhizome_api::status::Finding;
use rhizome_identity::IdentityId;
use rhizome_node::{Features, Identity, IdentityHook, Node, PodOptions, add_methods};
use std::sync::Arc;

/// Registers the `folder.*` methods, the holdings, the hook and the source of blocks.
pub fn register(features: &mut Features, options: &PodOptions) {
    let folders = Folders::open(&options.dir);
    let list = folders.file();
    features.add_state(folders);
    features.set_block_source(move || store::DirectoryBlocks::new(Arc::clone(&list)));
    let kind = rhizome_node::holdings::FOLDER;
    features.add_holdings(kind, |node, it| Box::pin(holdings::list(node, it)));
    features.add_hook(Hook);
    deriving::register(features, options);
    shares::register(features);
    add_methods! { features;
        plain FolderAdd => methods::add;
        bare FolderList => methods::list;
        plain FolderStatus => methods::status;
        stream FolderWait => methods::wait;
        plain FolderPause => methods::pause;
        plain FolderResume => methods::resume;
        plain FolderConfirm => methods::confirm;
        plain FolderRestore => methods::restore;
        plain FolderRemove => methods::remove;
        plain FolderCache => methods::cache;
        plain FolderOnly => methods::only;
        plain FolderRename => methods::rename;
        plain FolderDelete => methods::delete;
        plain FolderPurge => methods::purge;
        plain FolderUndelete => methods::undelete;
        plain FolderNotes => methods::notes;
        plain FolderKeep => methods::keep;
        plain FolderExpire => methods::expire;
    }
}

/// Starts to sync the folders of this device.
pub fn start(node: &Node) {
    let folders = Folders::of(node);
    for entry in &folders.list().folders {
        folders.worker(node, entry.key);
    }
}

struct Hook;

#[async_trait::async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            Folders::of(node).wake_all();
        }
    }

    async fn control_changed(&self, node: &Node, identity: &Arc<Identity>) {
        self.opened(node, identity);
    }

    fn space_changed(&self, node: &Node, _: &Arc<Identity>) {
        Folders::of(node).wake_all();
    }

    /// Folders do not follow a removed device back to its earlier identity. They pause instead,
    /// because that identity's versions are outdated.
    fn documents_moved(
        &self,
        node: &Node,
        from: &IdentityId,
        to: &IdentityId,
    ) -> Result<(), ApiError> {
        let (folders, from) = (Folders::of(node), from.to_string());
        if folders.list().folders.iter().all(|entry| entry.identity != from) {
            return Ok(());
        }
        folders.change(|entries| {
            let moved = entries.iter_mut().filter(|entry| entry.identity == from);
            moved.for_each(|entry| entry.identity = to.to_string());
        })
    }

    async fn save_files(&self, node: &Node, replica: IdentityId) {
        let (id, mut entries) = (replica.to_string(), Folders::of(node).list().folders.clone());
        entries.retain(|entry| entry.identity == id || entry.space.as_ref() == Some(&id));
        unsaved::save(node, &entries, None).await;
    }

    fn unsaved_files(
        &self,
        node: &Node,
        identity: &Arc<Identity>,
        space: &str,
    ) -> Result<Vec<String>, ApiError> {
        let mut known = catalog::all(node, identity)?;
        known.retain(|it| it.entry.is_some() && it.space_id() == Some(space));
        let describe = |it: &catalog::Known| {
            let unsaved = unsaved::Unsaved::of(node, it, |_| true)?;
            Some(format!("the folder {} is incomplete: {}", it.label(), unsaved.reason()))
        };
        Ok(known.iter().filter_map(describe).collect())
    }

    async fn restore_folders(
        &self,
        caller: &rhizome_node::Caller,
        parent: &std::path::Path,
        events: &tokio::sync::mpsc::Sender<RestoreEvent>,
    ) -> Result<Vec<RestoredFolder>, ApiError> {
        restored::write_all(caller, parent, events).await
    }

    fn warnings(&self, node: &Node, identity: &Identity) -> Vec<Finding> {
        holdings::other_findings(node, identity)
    }
}
