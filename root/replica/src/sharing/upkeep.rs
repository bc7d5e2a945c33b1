//! Records that owners' devices write without a command.

use crate::{Access, CommandError, Effect, ReformPlan, Replica, ReplicaError, RevokeReason, Tick};
use rhizome_identity::{Author, ControlBody, DeviceId, SpaceChange, SpaceState};
use std::collections::BTreeSet;

impl Replica {
    /// Reissues lost records, replaces a removed voter, removes stranded devices, closes expired
    /// invites and rotates keys.
    pub(crate) fn maintain_space(
        &mut self,
        tick: Tick,
        access: &Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.is_rewinding() || self.may_decide(access).is_err() {
            return Ok(());
        }
        let (head, is_on_duty) = (self.control.head(), self.is_on_duty());
        self.reissue_space_records(tick, is_on_duty);
        self.remove_placeholders(tick, is_on_duty);
        if self.has_removed_voter() {
            let (voter, revoked) = (self.device(), BTreeSet::new());
            let plan = ReformPlan { voter, revoked, reason: RevokeReason::Retired };
            self.append_record(tick, &|this, tick| this.reform_body(tick, access, &plan, None));
        }
        if is_on_duty {
            self.remove_stranded(tick, access)?;
            for key in self.expired_invites(tick.now_ms) {
                let body = ControlBody::Space(SpaceChange::CloseInvite { key });
                self.append_record(tick, &|_, _| Ok(body.clone()));
            }
            if self.is_rotation_due() {
                self.append_record(tick, &|this, tick| {
                    this.epoch_change(tick, &[]).map(ControlBody::RotateEpoch)
                });
            }
        }
        self.carry_lost_epochs(tick, is_on_duty);
        if self.control.head() != head {
            self.control_changed(effects);
        }
        Ok(())
    }

    /// Signs and stages a record at the head, and returns whether the rules accepted it.
    pub(super) fn append_record(
        &mut self,
        tick: Tick,
        body: &dyn Fn(&Self, Tick) -> Result<ControlBody, CommandError>,
    ) -> bool {
        // Records of one step must not share epoch secrets or nonces.
        let head = self.control.head();
        let entropy = rhizome_seal::keyed_hash(&tick.entropy, "rhizome upkeep v1", head.digest());
        let tick = Tick { entropy, ..tick };
        let record = body(self, tick).map(|body| self.signed(tick, body));
        let staged = record.and_then(|record| self.stage_control(record, None));
        self.keys.learn(self.control.state());
        staged.inspect_err(|error| tracing::debug!(%error, "skipped an automatic record")).is_ok()
    }

    pub(super) fn is_rotation_due(&self) -> bool {
        self.control.state().space().is_some_and(SpaceState::is_rotation_due)
    }

    /// Whether this device is up to date and is the most senior owner's device at the voter.
    /// Choosing one avoids most concurrent rotations; safety does not depend on it.
    fn is_on_duty(&self) -> bool {
        let (me, state) = (self.device(), self.control.state());
        let Some(voter) = state.voters().first() else { return false };
        if self.control.head() != self.control.committed_head() {
            return false;
        }
        if state.is_custodian(voter) {
            return *voter == me;
        }
        let Some(host) = self.peers.get(voter).filter(|peer| peer.greeted) else { return false };
        let rank = |device: &DeviceId| Some((state.seniority_of(device)?, *device));
        self.order.applied.i >= host.order_end.i
            && host.reaches.iter().chain([&me]).filter_map(rank).min() == rank(&me)
    }

    /// Whether this device, or its member's key, cut off the voter. No device could commit that.
    fn has_removed_voter(&self) -> bool {
        let (me, state) = (self.device(), self.control.state());
        let removal = state.voters().first().and_then(|id| state.device(id)?.revoked.as_ref());
        let record = removal.and_then(|removal| self.control.record(&removal.record));
        let Some(Author::Device(author)) = record.map(rhizome_identity::ControlRecord::author)
        else {
            return false;
        };
        author == me || !state.is_live(&author) && state.member_of(&author) == state.member_of(&me)
    }

    fn expired_invites(&self, now_ms: u64) -> Vec<DeviceId> {
        let invites = self.control.state().space().into_iter().flat_map(SpaceState::invites);
        let expired = invites.filter(|invite| invite.is_open() && invite.expires_ms <= now_ms);
        expired.map(|invite| invite.key.signing).collect()
    }
}
