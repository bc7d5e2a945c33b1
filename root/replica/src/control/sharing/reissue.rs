//! Restores the effect of a space's records that lost a fork.
//!
//! An owner's device reissues its own records at once. The device on duty also reissues requests
//! and other owners' records, because their authors may be offline or gone.

use crate::control::genesis::FOLD_VERSION_RULES;
use crate::control::lost_removal::removed_by;
use crate::control::reissue::lost_epoch;
use crate::control::sharing::placeholder;
use crate::keys::seal_carried;
use crate::{Batch, CommandError, Membership, Order, ReplicaKeys, Tick};
use rhizome_identity::{
    Author, ControlBody, ControlRecord, ControlState, DeviceId, EpochId, Invite, SpaceChange,
    SpaceRule,
};
use rhizome_seal::EpochSecret;

/// How many more epochs than it has begun a space carries for removed devices. A former owner can
/// sign any number of losing rotations.
const CARRIED_SURPLUS_MAX: usize = 64;

/// Whether a space still has to reissue a losing record or carry its epoch.
pub(crate) fn is_unsettled(state: &ControlState, record: &ControlRecord) -> bool {
    is_owed(state, record) || uncarried_epoch(state, record).is_some()
}

pub(crate) fn uncarried_epoch(state: &ControlState, record: &ControlRecord) -> Option<EpochId> {
    let has_quota = state.space()?.carried().len() < state.epochs().len() + CARRIED_SURPLUS_MAX;
    let is_live = matches!(record.author(), Author::Device(author) if state.is_live(&author));
    let epoch = match record.body() {
        ControlBody::Space(SpaceChange::Carry { epoch, .. }) => Some(*epoch),
        _ => lost_epoch(record),
    };
    epoch.filter(|epoch| (is_live || has_quota) && !state.publishes(epoch))
}

/// Whether a record's change is not in effect, and its signer is still entitled to make it.
pub(crate) fn is_owed(state: &ControlState, record: &ControlRecord) -> bool {
    matches!(record.author(), Author::Device(author) if may_reissue(state, record, &author))
}

/// Whether a record's change is not in effect, and `device` is entitled to make it. Members and
/// invites that are unknown here may be restored by an earlier record of the same branch.
pub(crate) fn may_reissue(state: &ControlState, record: &ControlRecord, device: &DeviceId) -> bool {
    let Some(space) = state.space() else { return false };
    match record.body() {
        ControlBody::Space(SpaceChange::Request(request)) => {
            let key = space.check_key(&request.key(), 0);
            !space.has_applied(request) && matches!(key, Ok(()) | Err(SpaceRule::UnknownKey))
        }
        _ if !state.is_custodian(device) => false,
        ControlBody::Space(SpaceChange::Invite { key, .. }) => {
            space.invite(&key.signing).is_none() && !placeholder::is_invite(key)
        }
        ControlBody::Space(SpaceChange::CloseInvite { key }) => {
            space.invite(key).is_none_or(Invite::is_open)
        }
        ControlBody::Space(SpaceChange::SetRole { member, serial, .. }) => {
            state.outranks(device, member)
                && space.member(member).is_none_or(|it| !it.removed && it.role_serial < *serial)
        }
        ControlBody::Space(SpaceChange::Remove { member, .. }) => {
            state.outranks(device, member) && space.member(member).is_none_or(|it| !it.removed)
        }
        ControlBody::SetPolicy(policy) => {
            policy.fold == Some(FOLD_VERSION_RULES) && state.fold() < FOLD_VERSION_RULES
        }
        ControlBody::AddDevice(add) => state.device(&add.certificate.device()).is_none(),
        _ => {
            let mut live = removed_by(record);
            live.retain(|target| state.device(target).is_none_or(|known| known.revoked.is_none()));
            !live.is_empty() && live.iter().all(|id| id != device && state.may_revoke(device, id))
        }
    }
}

impl Membership {
    /// Publishes the epochs of losing branches, once no key that they excluded can decrypt them.
    pub(crate) fn carry_lost_epochs(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        is_on_duty: bool,
    ) {
        if !self.may_carry() {
            return;
        }
        for record in self.losing_records_to_handle(is_on_duty) {
            if let Some(epoch) = uncarried_epoch(self.control.state(), &record)
                && let Some(secret) = keys.secret_of(&epoch).cloned()
            {
                let body = self.carry(keys, self.next_tick(tick), epoch, &secret);
                self.append_record(keys, order, batch, tick, body);
            }
        }
    }

    /// Whether all lost removals are reissued, and only valid keys hold the current secret.
    pub(crate) fn may_carry(&self) -> bool {
        let state = self.control.state();
        let awaits_removal = |record: &ControlRecord| {
            let is_back = match record.body() {
                ControlBody::Space(SpaceChange::Remove { member, .. }) => {
                    state.member_of(&member.0).is_some()
                }
                ControlBody::Space(SpaceChange::Request(request)) => request.device().is_none(),
                _ => removed_by(record).iter().any(|device| state.role_of(device).is_some()),
            };
            is_back && is_owed(state, record)
        };
        !self.is_rotation_due() && !self.reissues().any(awaits_removal)
    }

    /// Whether a `carry` can still lose, because it is tentative or depends on this device's
    /// reform. Peers then need the losing records: they take no secret from a losing `carry`.
    pub(crate) fn may_lose_carries(&self) -> bool {
        let carried = |state: &ControlState| state.space().map_or(0, |it| it.carried().len());
        let count = carried(self.control.state());
        count > carried(self.control.committed_state())
            || count > 0 && self.newest_reform().is_some_and(|reform| self.is_own(reform))
    }

    pub(crate) fn carry(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        epoch: EpochId,
        secret: &EpochSecret,
    ) -> Result<ControlBody, CommandError> {
        let secret = seal_carried(&self.current_secret(keys, None)?, &epoch, secret, &tick.entropy);
        Ok(ControlBody::Space(SpaceChange::Carry { epoch, secret }))
    }

    pub(crate) fn losing_records_to_handle(&self, all: bool) -> Vec<ControlRecord> {
        self.reissues().filter(|record| all || self.is_own(record)).cloned().collect()
    }
}
