//! Permission queries. In an identity every device with keys is trusted; in a space, trust follows
//! the member's role.

use super::{MemberId, RequestBody, Role, SpaceChange, SpaceState};
use crate::{
    Author, Capability, ControlBody, ControlRecord, ControlState, Device, DeviceId, DeviceKind,
    EpochId, KIT_WEIGHT, SealingPublic,
};
use std::collections::BTreeSet;

impl ControlState {
    /// The members and invites, if this is a space.
    #[must_use]
    pub fn space(&self) -> Option<&SpaceState> {
        self.space.as_deref()
    }

    /// Whether this is a space rather than an identity.
    #[must_use]
    pub const fn is_space(&self) -> bool {
        self.space.is_some()
    }

    /// The member that holds, or held, a device key, member key or rescue key.
    #[must_use]
    pub fn member_of(&self, key: &DeviceId) -> Option<MemberId> {
        Some(self.space()?.holders.get(key)?.member)
    }

    /// The role of a live device in a space. Hosts have none.
    #[must_use]
    pub fn role_of(&self, device: &DeviceId) -> Option<Role> {
        self.space()?.holders.get(device).filter(|holder| holder.is_live_device)?.role
    }

    /// Whether replicas store the logs and attachments of a live or removed device.
    #[must_use]
    pub fn is_author(&self, device: &DeviceId) -> bool {
        self.had_role(device, Role::Writer)
    }

    /// Whether a device is live and trusted with claims that replicas cannot verify, such as
    /// checkpoints.
    #[must_use]
    pub fn is_custodian(&self, device: &DeviceId) -> bool {
        self.is_live(device) && self.was_custodian(device)
    }

    /// Whether a device is a custodian, or was one until its removal.
    #[must_use]
    pub fn was_custodian(&self, device: &DeviceId) -> bool {
        self.had_role(device, Role::Owner)
    }

    /// Whether a device's attestations count, and pruning waits for it.
    #[must_use]
    pub fn attests(&self, device: &DeviceId) -> bool {
        let is_exempt = |known: &Device| {
            known.dormant || self.is_space() && known.certificate.body().kind == DeviceKind::Browser
        };
        self.is_custodian(device) && !self.device(device).is_some_and(is_exempt)
    }

    /// Whether a device may remove `member` or change its role.
    #[must_use]
    pub fn outranks(&self, device: &DeviceId, member: &MemberId) -> bool {
        let theirs = self.space().and_then(|space| space.seniority(member));
        self.seniority_of(device).is_some_and(|ours| theirs.is_none_or(|theirs| ours < theirs))
    }

    /// Whether a device of a space may remove the device `target`.
    #[must_use]
    pub fn may_revoke(&self, device: &DeviceId, target: &DeviceId) -> bool {
        let theirs = self.seniority_of(target);
        self.seniority_of(device).is_some_and(|ours| theirs.is_none_or(|theirs| ours <= theirs))
    }

    /// The [rank](SpaceState::seniority) of an owner's live device.
    #[must_use]
    pub fn seniority_of(&self, device: &DeviceId) -> Option<u64> {
        self.space()?.seniority(&self.member_of(device).filter(|_| self.is_live(device))?)
    }

    /// Whether this chain begins or carries an epoch, so that every member can decrypt it.
    #[must_use]
    pub fn publishes(&self, epoch: &EpochId) -> bool {
        self.epochs().rev().any(|known| known.id == *epoch)
            || self.space().is_some_and(|space| space.carried.contains_key(epoch))
    }

    /// The recipients of the epoch that begins when `member` is removed and all invites close.
    #[must_use]
    pub fn recipients_without(&self, member: MemberId) -> BTreeSet<SealingPublic> {
        let Some(space) = self.space() else { return self.recipients(&[]) };
        let mut recipients = self.recipients(&space.devices_of(member).collect::<Vec<_>>());
        let own = space.member(&member).into_iter().flat_map(|member| [member.key, member.rescue]);
        for key in own.chain(space.invites().filter(|it| it.is_open()).map(|invite| invite.key)) {
            recipients.remove(&key.sealing);
        }
        recipients
    }

    /// The member that a record rekeys, if the rescue key signed the record itself.
    #[must_use]
    pub fn rescued_by(&self, record: &ControlRecord) -> Option<MemberId> {
        let ControlBody::Space(SpaceChange::Request(request)) = record.body() else { return None };
        let member = self.member_of(&request.key())?;
        let is_rekey = matches!(request.body(), RequestBody::Rekey { .. });
        (is_rekey && record.author() == Author::Device(member.0)).then_some(member)
    }

    /// A record's weight at a fork. The senior owner takes the place of the recovery kit: its
    /// reform beats any other owner's branch, and its rescue key beats a thief of its devices.
    pub(in crate::control) fn space_weight(&self, record: &ControlRecord) -> Option<u32> {
        let senior = self.space()?.senior_owner();
        let Author::Device(author) = record.author() else { return Some(0) };
        let is_senior = self.member_of(&author) == senior;
        Some(match record.body() {
            _ if is_senior && self.rescued_by(record).is_some() => 2 * KIT_WEIGHT,
            ControlBody::Reform(_) if is_senior => KIT_WEIGHT,
            // The voter is about to commit its own record.
            _ => 1 + u32::from(self.voters.contains(&author)),
        })
    }

    fn had_role(&self, device: &DeviceId, role: Role) -> bool {
        match self.space() {
            Some(space) => space.holders.get(device).is_some_and(|it| it.role >= Some(role)),
            None => self.device(device).is_some_and(Device::holds_keys),
        }
    }
}

impl Role {
    pub(in crate::control) fn grants(self, capability: Capability) -> bool {
        self >= match capability {
            Capability::Reader => Self::Reader,
            Capability::Writer => Self::Writer,
            Capability::Admin | Capability::Sequencer => Self::Owner,
        }
    }
}
