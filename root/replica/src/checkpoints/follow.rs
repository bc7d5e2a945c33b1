//! Dropping history because a peer has: a page holds all that it keeps in memory, and has no person
//! who prunes it.
//!
//! A device that has pruned shows every page that it meets where its journal begins. It has checked
//! that nobody needs what lies below, and the person chose that or a cloud peer keeps it. So a page
//! that holds the same order begins there, too, in the way of one that lacks it (`bootstrap`).

use crate::checkpoints::prune::stored_base;
use crate::{Access, Checkpoints, Manifest, Result, rows};
use rhizome_identity::DeviceId;

impl Checkpoints {
    pub(crate) const fn prune_with_peers(&mut self, prunes: bool) {
        self.prunes_with_peers = prunes;
    }
}

/// The device that created the checkpoint at which this journal starts.
pub(crate) fn base_author(access: &Access) -> Result<Option<DeviceId>> {
    let manifest = stored_base(access)?.and_then(|base| base.manifest);
    let row = manifest.map(|cid| access.index.get(&rows::pin_key(&cid))).transpose()?;
    Ok(row.flatten().and_then(|bytes| Manifest::of_row(&bytes)).map(|list| list.author))
}
