//! Dropping history because a peer has: a page holds all that it keeps in memory, and has no person
//! who prunes it.
//!
//! A device that has pruned shows every page that it meets where its journal begins. It has checked
//! that nobody needs what lies below, and the person chose that or a cloud peer keeps it. So a page
//! that holds the same order begins there, too, in the way of one that lacks it (`bootstrap`).

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::pins::manifest::Manifest;
use crate::replica::Replica;
use crate::rows;
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_log::ChainPosition;

impl Replica {
    /// Says whether this replica drops the history that a peer shows to have dropped. A driver that
    /// asks for it is to compare the outcome first: the checkpoint is only another's word.
    pub const fn prune_with_peers(&mut self, prunes: bool) {
        self.prunes_with_peers = prunes;
    }

    /// Shows a page that said hello where this journal begins, if this device pruned it. One that
    /// began at another's checkpoint, in a recovery say, has checked nothing.
    pub(crate) fn show_base_to_page(
        &mut self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let kind = self.control.state().device(&device).map(|one| one.certificate.body().kind);
        if kind != Some(DeviceKind::Browser) {
            return Ok(());
        }
        match self.base_author(access)? == Some(self.device()) {
            true => self.show_base(access, device, effects),
            false => Ok(()),
        }
    }

    /// The device that created the checkpoint at which this journal starts.
    pub(crate) fn base_author(
        &self,
        access: &Access<'_, '_>,
    ) -> Result<Option<DeviceId>, ReplicaError> {
        let manifest = self.standing(access)?.and_then(|base| base.manifest);
        let row = manifest.map(|cid| access.index.get(&rows::pin_key(&cid))).transpose()?;
        Ok(row.flatten().and_then(|bytes| Manifest::of_row(&bytes)).map(|list| list.author))
    }

    /// Whether this replica begins at a checkpoint that was cut at `seen`, though it has gone
    /// further.
    pub(crate) fn follows_pruning(
        &self,
        access: &Access<'_, '_>,
        seen: &ChainPosition,
    ) -> Result<bool, ReplicaError> {
        Ok(self.prunes_with_peers
            && self.is_certain_above(seen.i)
            && !self.has_two_orders()
            && self.standing(access)?.map_or(0, |base| base.seen.i) < seen.i
            && self.place(access, seen.i)? == Some(*seen))
    }
}
