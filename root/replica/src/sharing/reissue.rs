//! Restores the effect of a space's records that lost a fork.
//!
//! An owner's device reissues its own records at once. The device on duty also reissues requests
//! and other owners' records, because their authors may be offline or gone.

use super::placeholder;
use crate::control::lost_removal::removed_by;
use crate::control::reissue::lost_epoch;
use crate::keys::seal_carried;
use crate::{Access, CommandError, Replica, RevokeReason, SpaceCommand, Tick};
use rhizome_identity::{
    Author, ControlBody, ControlRecord, ControlState, DeviceId, DeviceKeys, EpochId, Invite,
    Removal, SpaceChange, SpaceRule,
};
use rhizome_seal::EpochSecret;

/// How many more epochs than it has begun a space carries for removed devices. A former owner can
/// sign any number of losing rotations.
const CARRIED_SURPLUS_MAX: usize = 64;

/// Whether a space still has to reissue a losing record or carry its epoch.
pub(crate) fn is_unsettled(state: &ControlState, record: &ControlRecord) -> bool {
    is_owed(state, record) || uncarried_epoch(state, record).is_some()
}

fn uncarried_epoch(state: &ControlState, record: &ControlRecord) -> Option<EpochId> {
    let has_quota = state.space()?.carried().len() < state.epochs().len() + CARRIED_SURPLUS_MAX;
    let is_live = matches!(record.author(), Author::Device(author) if state.is_live(&author));
    let epoch = match record.body() {
        ControlBody::Space(SpaceChange::Carry { epoch, .. }) => Some(*epoch),
        _ => lost_epoch(record),
    };
    epoch.filter(|epoch| (is_live || has_quota) && !state.publishes(epoch))
}

/// Whether a record's change is not in effect, and its signer is still entitled to make it.
fn is_owed(state: &ControlState, record: &ControlRecord) -> bool {
    matches!(record.author(), Author::Device(author) if may_reissue(state, record, &author))
}

/// Whether a record's change is not in effect, and `device` is entitled to make it. Members and
/// invites that are unknown here may be restored by an earlier record of the same branch.
fn may_reissue(state: &ControlState, record: &ControlRecord, device: &DeviceId) -> bool {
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
        ControlBody::AddDevice(add) => state.device(&add.certificate.device()).is_none(),
        _ => {
            let mut live = removed_by(record);
            live.retain(|target| state.device(target).is_none_or(|known| known.revoked.is_none()));
            !live.is_empty() && live.iter().all(|id| id != device && state.may_revoke(device, id))
        }
    }
}

const fn blocks_requests(record: &ControlRecord) -> bool {
    let ControlBody::Space(change) = record.body() else { return false };
    matches!(change, SpaceChange::Remove { .. } | SpaceChange::CloseInvite { .. })
}

impl Replica {
    pub(super) fn reissue_space_records(&mut self, tick: Tick, is_on_duty: bool) {
        // Its own records may build on others' records of the same branch.
        let is_due = |record| self.is_own(record) && is_owed(self.control.state(), record);
        let handles_all = is_on_duty || self.reissues.records().any(is_due);
        // Removals go last. They would block the joins and enrollments of other losing branches,
        // and events that depend on those devices would never take effect.
        let (last, first): (Vec<_>, Vec<_>) =
            self.losing_records_to_handle(handles_all).into_iter().partition(blocks_requests);
        for record in first.into_iter().chain(last) {
            // A reform's removals take one record each.
            while is_owed(self.control.state(), &record)
                && may_reissue(self.control.state(), &record, &self.device())
            {
                if !self.append_record(tick, &|this, tick| this.reissued_body(tick, &record)) {
                    if uncarried_epoch(self.control.state(), &record).is_none() {
                        self.reissues.forget(&record);
                    }
                    break;
                }
            }
            if !is_unsettled(self.control.state(), &record) {
                self.reissues.forget(&record);
            }
        }
    }

    /// Publishes the epochs of losing branches, once no key that they excluded can decrypt them.
    pub(super) fn carry_lost_epochs(&mut self, tick: Tick, is_on_duty: bool) {
        if !self.may_carry() {
            return;
        }
        for record in self.losing_records_to_handle(is_on_duty) {
            if let Some(epoch) = uncarried_epoch(self.control.state(), &record)
                && let Some(secret) = self.keys.secret_of(&epoch).cloned()
            {
                self.append_record(tick, &|this, tick| this.carry(tick, epoch, &secret));
            }
        }
    }

    /// A record that publishes a losing epoch which only this owner's member keys decrypt, because
    /// the losing branch did not know this device, as after a restore. The driver calls this after
    /// each change of the control log, and passes the record to [`crate::Command::Take`].
    #[must_use]
    pub fn carry_with_member_keys(
        &self,
        tick: Tick,
        access: &Access<'_, '_>,
        keys: &[DeviceKeys],
    ) -> Option<ControlRecord> {
        let is_idle = self.control.head() == self.control.committed_head() && !self.is_rewinding();
        if !is_idle || self.may_decide(access).is_err() || !self.may_carry() {
            return None;
        }
        self.reissues.records().find_map(|record| {
            let epoch = uncarried_epoch(self.control.state(), record)?;
            let change = record.body().epoch().filter(|_| !self.keys.has_epoch(&epoch))?;
            let secret = keys.iter().find_map(|key| self.keys.open_epoch(change, key))?;
            Some(self.signed(tick, self.carry(tick, epoch, &secret).ok()?))
        })
    }

    /// Whether all lost removals are reissued, and only valid keys hold the current secret.
    fn may_carry(&self) -> bool {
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
        !self.is_rotation_due() && !self.reissues.records().any(awaits_removal)
    }

    /// Whether a `carry` can still lose, because it is tentative or depends on this device's
    /// reform. Peers then need the losing records: they take no secret from a losing `carry`.
    pub(crate) fn may_lose_carries(&self) -> bool {
        let carried = |state: &ControlState| state.space().map_or(0, |it| it.carried().len());
        let count = carried(self.control.state());
        count > carried(self.control.committed_state())
            || count > 0 && self.newest_reform().is_some_and(|reform| self.is_own(reform))
    }

    fn carry(
        &self,
        tick: Tick,
        epoch: EpochId,
        secret: &EpochSecret,
    ) -> Result<ControlBody, CommandError> {
        let secret = seal_carried(&self.current(None)?, &epoch, secret, &tick.entropy);
        Ok(ControlBody::Space(SpaceChange::Carry { epoch, secret }))
    }

    fn losing_records_to_handle(&self, all: bool) -> Vec<ControlRecord> {
        self.reissues.records().filter(|record| all || self.is_own(record)).cloned().collect()
    }

    fn reissued_body(&self, tick: Tick, lost: &ControlRecord) -> Result<ControlBody, CommandError> {
        let state = self.control.state();
        let mut body = lost.body().clone();
        if let ControlBody::Space(
            SpaceChange::Remove { member, last, .. } | SpaceChange::SetRole { member, last, .. },
        ) = &mut body
        {
            // A device's enrollment may have lost too.
            last.retain(|head| state.member_of(&head.author) == Some(*member));
        }
        let body = match body {
            ControlBody::Space(SpaceChange::Invite { key, role, uses, expires_ms, .. }) => {
                self.space_body(tick, SpaceCommand::Invite { key, role, uses, expires_ms })?
            }
            ControlBody::Space(SpaceChange::Remove { member, last, .. }) => {
                Some(ControlBody::Space(self.member_removal(tick, member, last)?))
            }
            ControlBody::AddDevice(add) => self.admitted_again(tick, &add),
            ControlBody::RevokeDevice(revoke) => {
                let removal = Removal { device: revoke.device, last: revoke.last };
                self.removed_again(tick, &removal, revoke.reason)
            }
            ControlBody::Reform(reform) => {
                let next = reform.revoked.iter().find(|removal| state.is_live(&removal.device));
                next.and_then(|removal| self.removed_again(tick, removal, RevokeReason::Lost))
            }
            body => Some(body),
        };
        Ok(body.ok_or(SpaceRule::Unchanged)?)
    }
}
