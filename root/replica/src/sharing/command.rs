//! Turns space commands into control record bodies.

use crate::{CommandError, Replica, Tick};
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

impl Replica {
    /// The record body for a command, or `None` if the change is already in effect.
    pub(crate) fn space_body(
        &self,
        tick: Tick,
        command: SpaceCommand,
    ) -> Result<Option<ControlBody>, CommandError> {
        let state = self.control.state();
        let space = state.space().ok_or(SpaceRule::NotASpace)?;
        let change = match command {
            SpaceCommand::Submit(request) if space.has_applied(&request) => return Ok(None),
            SpaceCommand::Submit(request) if request.is_stale(state.epoch().id) => {
                space.check_key(&request.key(), tick.now_ms)?;
                return Err(SpaceRule::StaleEpoch.into());
            }
            SpaceCommand::Submit(request) => SpaceChange::Request(request),
            _ if !state.is_custodian(&self.device()) => return Err(SpaceRule::NotOwner.into()),
            SpaceCommand::Invite { key, role, uses, expires_ms } => {
                let wraps = self.keys.wrap(&self.current(None)?, Some(key.sealing), &tick.entropy);
                let wraps = wraps.ok_or(SpaceRule::Malformed)?;
                SpaceChange::Invite { key, role, uses, expires_ms, wraps }
            }
            SpaceCommand::CloseInvite { key } => match space.invite(&key) {
                Some(invite) if !invite.is_open() => return Ok(None),
                _ => SpaceChange::CloseInvite { key },
            },
            SpaceCommand::SetRole { member, role } => {
                let known = space.member(&member).filter(|known| !known.removed);
                let known = known.ok_or(SpaceRule::NotMember)?;
                if role == known.role {
                    return Ok(None);
                }
                let last = if role < known.role { self.member_heads(member) } else { Vec::new() };
                let serial = known.role_serial.saturating_add(1);
                SpaceChange::SetRole { member, role, serial, last }
            }
            SpaceCommand::Remove { member } => {
                self.member_removal(tick, member, self.member_heads(member))?
            }
            SpaceCommand::SetVoter { device } => return Ok(self.handover(device)),
        };
        Ok(Some(ControlBody::Space(change)))
    }

    pub(super) fn member_removal(
        &self,
        tick: Tick,
        member: MemberId,
        last: Vec<LogHead>,
    ) -> Result<SpaceChange, CommandError> {
        let recipients = self.control.state().recipients_without(member);
        let epoch = self.epoch_change_for(None, tick, recipients, &[])?;
        Ok(SpaceChange::Remove { member, last, epoch })
    }

    fn member_heads(&self, member: MemberId) -> Vec<LogHead> {
        let devices = self.control.state().space().into_iter().flat_map(|it| it.devices_of(member));
        devices.flat_map(|device| self.heads_of(&device)).take(LOG_HEADS_MAX).collect()
    }

    /// Prefers a host with free quota as the voter. The vote leaves a host only when it is full.
    pub(crate) fn plan_space_voter(
        &self,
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
        let host =
            present.iter().copied().find(|id| is_usable_host(id) && !self.is_left_behind(id));
        self.handover(host.or(full.contains(voter).then(|| self.device()))?)
    }

    fn handover(&self, voter: DeviceId) -> Option<ControlBody> {
        let state = self.control.state();
        let (generation, base) = (state.generation() + 1, self.order.applied);
        let change = ChangeVoters { generation, voters: vec![voter], base };
        (state.voters() != [voter]).then_some(ControlBody::ChangeVoters(change))
    }
}
