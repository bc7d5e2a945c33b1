//! Queries for identities and spaces that have only browsers and a host.

use crate::checkpoints::prune::stored_base;
use crate::{Access, Feature, PinPurpose, ReleaseObstacle, Replica, Result};
use rhizome_identity::DeviceId;

impl Replica {
    /// Checks that this device may sign a release of attachments only, and that the hosts read it.
    ///
    /// # Errors
    ///
    /// Returns the obstacle.
    pub fn may_release_attachments(&self) -> Result<(), ReleaseObstacle> {
        let mut outdated = self.lacking(Feature::AttachmentRelease);
        outdated.retain(|device| self.members.is_cloud_peer(device));
        if !self.members.may_release_attachments(&self.device()) {
            Err(ReleaseObstacle::NotAdmin)
        } else if !outdated.is_empty() {
            Err(ReleaseObstacle::Unsupported(outdated))
        } else {
            Ok(())
        }
    }

    /// Whether a host may have pruned history for which no trusted checkpoint is known.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn may_strand_new_devices(&self, access: &Access) -> Result<bool> {
        let start = stored_base(access)?.map(|base| base.seen.i);
        let Some(start) = start.max(self.releases.pruned_up_to()) else { return Ok(false) };
        Ok(!self.pins(access)?.iter().any(|(cid, (set, _))| {
            set.purpose == PinPurpose::Snapshot
                && set.seen.i >= start
                && self.members.vouches_for_checkpoints(&set.author)
                && !self.is_released(cid)
        }))
    }

    /// Whether a device of this space may enforce the lower request limit of earlier builds. The
    /// voter has the statement of every device that ever connected.
    pub(super) fn has_earlier_request_limit(&self) -> bool {
        let is_voter = self.members.state().voters().contains(&self.device());
        let counts = |device: &DeviceId| !is_voter || self.peers.support_level(device) > 0;
        self.lacking(Feature::MoreRequests).iter().any(counts)
    }
}
