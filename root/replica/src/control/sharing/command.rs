//! Turns space commands into control record bodies.

use crate::control::genesis::FOLD_VERSION_RULES;
use crate::{CommandError, Forks, Logs, Membership, Order, Peers, ReplicaKeys, Tick};
use rhizome_identity::{
    ChangeVoters, ControlBody, ControlError, DeviceId, LOG_HEADS_MAX, LogHead, MemberId,
    PublicKeys, Role, SpaceChange, SpaceRequest, SpaceRule,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A change to a space. All except [`Self::Submit`] need an owner's device, which may be offline.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum SpaceCommand {
    /// Records a request, on the voter or an owner's device. Repeating it has no effect.
    Submit(Box<SpaceRequest>),
    /// Opens an invite.
    Invite {
        /// The invite key.
        key: PublicKeys,
        /// The role of new members: reader or writer.
        role: Role,
        /// How many members can join with it.
        uses: u32,
        /// Expiry time, in milliseconds since 1970.
        expires_ms: u64,
    },
    /// Revokes an invite.
    CloseInvite {
        /// The invite's signing key.
        key: DeviceId,
    },
    /// Changes a role. After a demotion, the member's devices must enroll again with new keys.
    SetRole {
        /// The member.
        member: MemberId,
        /// The new role.
        role: Role,
    },
    /// Removes a member, closes all invites and rotates the keys.
    Remove {
        /// The member.
        member: MemberId,
    },
    /// Hands the order over. The current voter must commit this.
    SetVoter {
        /// A host or an owner's device.
        device: DeviceId,
    },
    /// Switches to the fold version with write rules.
    EnableWriteRules,
}

impl CommandError {
    /// The space rule that refused the command, if any.
    #[must_use]
    pub fn space_rule(&self) -> Option<SpaceRule> {
        let Self::Control { source } = self else { return None };
        if let ControlError::Space { source } = **source { Some(source) } else { None }
    }
}

impl From<SpaceRule> for CommandError {
    fn from(rule: SpaceRule) -> Self {
        Self::Control { source: Arc::new(rule.into()) }
    }
}

impl Membership {
    pub(crate) fn member_removal(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        member: MemberId,
        last: Vec<LogHead>,
    ) -> Result<SpaceChange, CommandError> {
        let recipients = self.control.state().recipients_without(member);
        let epoch = self.epoch_change_for(keys, None, tick, recipients, &[])?;
        Ok(SpaceChange::Remove { member, last, epoch })
    }

    pub(crate) fn member_heads(
        &self,
        logs: &Logs,
        forks: &Forks,
        member: MemberId,
    ) -> Vec<LogHead> {
        let devices = self.control.state().space().into_iter().flat_map(|it| it.devices_of(member));
        devices.flat_map(|device| logs.heads_of(forks, &device)).take(LOG_HEADS_MAX).collect()
    }

    /// Whether this is a space whose switch to write rules is committed.
    pub(crate) fn has_write_rules(&self) -> bool {
        let state = self.control.committed_state();
        state.fold() >= FOLD_VERSION_RULES && state.is_space()
    }

    /// Prefers a host with free quota as the voter. The vote leaves a host only when it is full.
    pub(crate) fn plan_space_voter(
        &self,
        order: &Order,
        peers: &Peers,
        present: &BTreeSet<DeviceId>,
        full: &BTreeSet<DeviceId>,
    ) -> Option<ControlBody> {
        let state = self.control.state();
        let voter = state.voters().first()?;
        let is_usable_host =
            |id: &DeviceId| state.is_live(id) && self.is_cloud_peer(id) && !full.contains(id);
        if is_usable_host(voter) || !self.may_change_voters(&BTreeSet::from([*voter]), present) {
            return None;
        }
        let host = present
            .iter()
            .copied()
            .find(|id| is_usable_host(id) && !peers.is_left_behind(self, id));
        self.handover(order, host.or(full.contains(voter).then(|| self.device()))?)
    }

    pub(crate) fn handover(&self, order: &Order, voter: DeviceId) -> Option<ControlBody> {
        let state = self.control.state();
        let (generation, base) = (state.generation() + 1, order.applied());
        let change = ChangeVoters { generation, voters: vec![voter], base };
        (state.voters() != [voter]).then_some(ControlBody::ChangeVoters(change))
    }
}
