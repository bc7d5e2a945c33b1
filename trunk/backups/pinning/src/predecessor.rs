//! Starts a replacement computer's pin from the blocks that its predecessor uploaded.
//!
//! They are copied at the target. Writing in the predecessor's namespace instead would expire
//! backups that may have its last changes, and two successors would delete each other's blocks.

use crate::audit::fetch_head;
use crate::schedule::Entry;
use crate::targets::{self, Namespace, Target};
use rhizome_api::ApiError;
use rhizome_node::Identity;
use std::collections::BTreeSet;

/// Copies from the removed device with the newest backup, unless this device has a backup. The run
/// then audits the blocks like its own, and deletes those that it does not need.
pub(crate) async fn copy_blocks(
    identity: &Identity,
    entry: &Entry,
    namespace: &Namespace,
    target: &dyn Target,
) -> Result<(), ApiError> {
    let removed = identity.handle.look(|replica, _| {
        let removed = replica.control().state().devices().filter(|(_, it)| !it.is_live());
        BTreeSet::from_iter(removed.map(|(id, _)| id.short()))
    });
    let removed = removed.await?;
    if removed.is_empty() || !target.has_packs() {
        return Ok(());
    }
    let backups = target.backups().await?;
    if backups.iter().any(|backup| backup.device == namespace.device) {
        return Ok(());
    }
    let mut newest: Option<(u64, String)> = None;
    for device in removed {
        let theirs = Namespace { device: device.clone(), ..namespace.clone() };
        let source = targets::open(&entry.location, theirs)?;
        let roots =
            Vec::from_iter(backups.iter().filter(|it| it.device == device).map(|it| it.root));
        for root in roots {
            let head = fetch_head(&*source, root).await?;
            newest = newest.max(head.map(|head| (head.created_ms, device.clone())));
        }
    }
    match newest {
        Some((_, device)) => target.copy_from(&device).await,
        None => Ok(()),
    }
}
