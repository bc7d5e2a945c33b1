//! Records that owners' devices write without a command.

use crate::{Batch, CommandError, Membership, Order, Peers, ReplicaKeys, Tick};
use rhizome_identity::{Author, ControlBody, DeviceId, SpaceState};

impl Membership {
    /// Signs and stages a record at the head, and returns whether the rules accepted it. The caller
    /// builds `body` with [`Self::next_tick`].
    pub(crate) fn append_record(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        body: Result<ControlBody, CommandError>,
    ) -> bool {
        let staged = body.and_then(|body| self.append_signed(keys, order, batch, tick, body));
        keys.learn(self.control.state());
        staged.inspect_err(|error| tracing::debug!(%error, "skipped an automatic record")).is_ok()
    }

    pub(crate) fn is_rotation_due(&self) -> bool {
        self.control.state().space().is_some_and(SpaceState::is_rotation_due)
    }

    /// Whether this device is up to date and is the most senior owner's device at the voter.
    /// Choosing one avoids most concurrent rotations; safety does not depend on it.
    pub(crate) fn is_on_duty(&self, order: &Order, peers: &Peers) -> bool {
        let (me, state) = (self.device(), self.control.state());
        let Some(voter) = state.voters().first() else { return false };
        if self.control.head() != self.control.committed_head() {
            return false;
        }
        if state.is_custodian(voter) {
            return *voter == me;
        }
        let Some(host) = peers.get(voter).filter(|peer| peer.greeted) else { return false };
        let rank = |device: &DeviceId| Some((state.seniority_of(device)?, *device));
        order.applied().i >= host.order_end.i
            && host.reaches.iter().chain([&me]).filter_map(rank).min() == rank(&me)
    }

    /// Whether this device, or its member's key, cut off the voter. No device could commit that.
    pub(crate) fn has_removed_voter(&self) -> bool {
        let (me, state) = (self.device(), self.control.state());
        let removal = state.voters().first().and_then(|id| state.device(id)?.revoked.as_ref());
        let record = removal.and_then(|removal| self.control.record(&removal.record));
        let Some(Author::Device(author)) = record.map(rhizome_identity::ControlRecord::author)
        else {
            return false;
        };
        author == me || !state.is_live(&author) && state.member_of(&author) == state.member_of(&me)
    }

    pub(crate) fn expired_invites(&self, now_ms: u64) -> Vec<DeviceId> {
        let invites = self.control.state().space().into_iter().flat_map(SpaceState::invites);
        let expired = invites.filter(|invite| invite.is_open() && invite.expires_ms <= now_ms);
        expired.map(|invite| invite.key.signing).collect()
    }

    /// A tick for building the next automatic record. Its entropy depends on the control head,
    /// because the records of one step must not share epoch secrets or nonces.
    pub(crate) fn next_tick(&self, tick: Tick) -> Tick {
        let head = self.control.head();
        let entropy = rhizome_seal::keyed_hash(&tick.entropy, "rhizome upkeep v1", head.digest());
        Tick { entropy, ..tick }
    }
}
