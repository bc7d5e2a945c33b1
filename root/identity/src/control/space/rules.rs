//! Validates a space's control record against the state at its parent.
//!
//! These checks replace an identity's signature rules. Bodies that identities also have then pass
//! through the shared checks.

use super::{
    Member, MemberId, PublicKeys, RequestBody, Role, SpaceChange, SpaceRequest, SpaceRule,
    SpaceState,
};
use crate::control::rules::{check_epoch_for, check_heads, check_wraps};
use crate::{
    Author, ControlBody, ControlError, ControlRecord, ControlState, DeviceCertificate, DeviceId,
    DeviceKind, LogHead, NAME_SEALED_BYTES_MAX, PREVIOUS_BYTES_MAX, Wrap,
};
use rhizome_block::Gather;

/// Maximum number of current members. Every rotation wraps the secret to each of their keys.
pub const MEMBERS_MAX: usize = 32;

/// Maximum number of live devices of all members.
pub const SPACE_DEVICES_MAX: usize = 128;

/// Maximum number of live devices of one member, so that it cannot fill the space.
pub const MEMBER_DEVICES_MAX: usize = 16;

/// Maximum number of open invites.
pub const INVITES_MAX: usize = 16;

/// Number of requests per UTC day after which a member enrolls no more devices.
pub const REQUESTS_MAX: u32 = 128;

/// Extra requests for rekeys, and again for the rescue key, so a thief cannot use up the remedy.
const REQUESTS_RESERVED: u32 = 4;

type Checked = Result<(), ControlError>;

pub(in crate::control) fn check(
    state: &ControlState,
    space: &SpaceState,
    record: &ControlRecord,
) -> Checked {
    let (Author::Device(author), [signed]) = (record.author(), record.signatures()) else {
        return Err(ControlError::SignatureList);
    };
    if signed.by != record.author() {
        return Err(ControlError::SignatureList);
    }
    record.verify(signed, &author.0).map_err(|source| ControlError::Signature { source })?;
    Rules { state, space, author, now_ms: record.clock() >> 16 }.body(record.body())
}

impl SpaceState {
    /// Fails if the member has used up [`REQUESTS_MAX`], and the reserve for rekeys.
    fn check_rate(&self, request: &SpaceRequest, now_ms: u64) -> Result<(), SpaceRule> {
        let Ok((id, member)) = self.signer(&request.key()) else { return Ok(()) };
        let reserves = match request.body() {
            RequestBody::Join { .. } | RequestBody::Leave => return Ok(()),
            RequestBody::Enroll { .. } => 0,
            RequestBody::Rekey { .. } => 1 + u32::from(request.key() == id.0),
        };
        let is_within = member.requests_on(now_ms) < REQUESTS_MAX + reserves * REQUESTS_RESERVED;
        is_within.then_some(()).ok_or(SpaceRule::TooManyRequests)
    }
}

fn require(holds: bool, rule: SpaceRule) -> Checked {
    if holds { Ok(()) } else { Err(rule.into()) }
}

/// The context in which one record is checked.
struct Rules<'a> {
    state: &'a ControlState,
    space: &'a SpaceState,
    author: DeviceId,
    now_ms: u64,
}

impl Rules<'_> {
    fn body(&self, body: &ControlBody) -> Checked {
        let is_request = matches!(body, ControlBody::Space(SpaceChange::Request(_)));
        require(is_request || self.state.is_custodian(&self.author), SpaceRule::NotOwner)?;
        let revoke =
            |device| require(self.state.may_revoke(&self.author, device), SpaceRule::Seniority);
        match body {
            ControlBody::Space(change) => self.change(change),
            ControlBody::AddDevice(add) => {
                let is_host = add.certificate.body().kind == DeviceKind::CloudPeer;
                require(is_host, SpaceRule::Unsupported)?;
                match self.is_member_or_invite(&add.certificate.device()) {
                    true => Err(ControlError::KeysInUse),
                    false => Ok(()),
                }
            }
            ControlBody::RevokeDevice(removal) => revoke(&removal.device),
            ControlBody::Reform(reform) => {
                reform.revoked.iter().try_for_each(|removal| revoke(&removal.device))
            }
            ControlBody::ChangeVoters(change) => {
                let is_handover = change.generation != self.state.generation();
                require(change.voters.len() == 1 && is_handover, SpaceRule::Unsupported)
            }
            ControlBody::Adopt(_) => Err(SpaceRule::Unsupported.into()),
            ControlBody::RotateEpoch(_) | ControlBody::SetPolicy(_) | ControlBody::Dormant(_) => {
                Ok(())
            }
        }
    }

    fn change(&self, change: &SpaceChange) -> Checked {
        match change {
            SpaceChange::Request(request) => self.request(request),
            SpaceChange::Invite { key, role, uses, expires_ms, wraps } => {
                require(*role < Role::Owner && *uses > 0, SpaceRule::Malformed)?;
                require(*expires_ms > self.now_ms, SpaceRule::InviteExpired)?;
                let open = self.space.invites().filter(|invite| invite.is_open()).count();
                require(open < INVITES_MAX, SpaceRule::TooManyInvites)?;
                self.new_keys(&[*key], wraps)
            }
            SpaceChange::CloseInvite { key } => {
                let invite = self.space.invite(key).ok_or(SpaceRule::UnknownKey)?;
                require(invite.is_open(), SpaceRule::Unchanged)
            }
            SpaceChange::SetRole { member, role, serial, last } => {
                let known = self.target(member, last)?;
                let is_next = known.role_serial.checked_add(1) == Some(*serial);
                require(is_next && *role != known.role, SpaceRule::Unchanged)
            }
            SpaceChange::Remove { member, last, epoch } => {
                self.target(member, last)?;
                check_epoch_for(self.state, epoch, &self.state.recipients_without(*member))
            }
            SpaceChange::Carry { epoch, secret } => {
                require(epoch.n > 0 && secret.len() <= PREVIOUS_BYTES_MAX, SpaceRule::Malformed)?;
                require(!self.state.publishes(epoch), SpaceRule::Unchanged)
            }
        }
    }

    /// Checks the target of a removal or role change.
    fn target(&self, id: &MemberId, last: &[LogHead]) -> Result<&Member, ControlError> {
        let member = self.space.current(id)?;
        require(self.state.outranks(&self.author, id), SpaceRule::Seniority)?;
        check_heads(last, |device| self.state.member_of(device) == Some(*id))?;
        Ok(member)
    }

    fn request(&self, request: &SpaceRequest) -> Checked {
        let (state, signer) = (self.state, request.key());
        request.verify(state.identity()).map_err(|source| ControlError::Signature { source })?;
        self.space.check_key(&signer, self.now_ms)?;
        let by_owner = state.is_custodian(&self.author);
        let by_voter = state.voters().contains(&self.author) && state.is_live(&self.author);
        let by_owner_key = self.author == signer
            && self.space.signer(&signer).is_ok_and(|(_, member)| member.is_owner());
        require(by_owner || by_voter || by_owner_key, SpaceRule::NotVoter)?;
        // An owner that reissues an old request follows it with a rotation.
        require(by_owner || !request.is_stale(state.epoch().id), SpaceRule::StaleEpoch)?;
        let new_keys = match request.body() {
            RequestBody::Join { key, rescue, name_sealed, device } => {
                require(self.space.invite(&signer).is_some(), SpaceRule::UnknownKey)?;
                require(name_sealed.len() <= NAME_SEALED_BYTES_MAX, SpaceRule::Malformed)?;
                let members = self.space.members().filter(|(_, member)| !member.removed).count();
                require(members < MEMBERS_MAX, SpaceRule::TooManyMembers)?;
                vec![*key, *rescue, self.new_device(device, key.signing)?]
            }
            RequestBody::Enroll { device } => {
                let (id, member) = self.space.signer(&signer)?;
                self.space.check_rate(request, self.now_ms)?;
                let devices = self.space.devices_of(id).count();
                require(devices < MEMBER_DEVICES_MAX, SpaceRule::TooManyDevices)?;
                vec![self.new_device(device, member.key.signing)?]
            }
            RequestBody::Rekey { key, keep } => {
                let (id, _) = self.space.signer(&signer)?;
                require(keep.len() <= SPACE_DEVICES_MAX, SpaceRule::Malformed)?;
                self.space.check_rate(request, self.now_ms)?;
                self.cut_off(id, keep, by_owner_key)?;
                vec![*key]
            }
            RequestBody::Leave => {
                let (id, _) = self.space.signer(&signer)?;
                let has_owner =
                    self.space.members().any(|(other, it)| other != id && it.is_owner());
                require(has_owner, SpaceRule::LastOwner)?;
                let is_senior = self.space.senior_owner() == Some(id);
                require(!is_senior || signer == id.0, SpaceRule::RescueKeyNeeded)?;
                self.cut_off(id, &[], false)?;
                Vec::new()
            }
        };
        self.new_keys(&new_keys, request.wraps().1)
    }

    /// A request may cut off the voter only if the record's author can then start a reform.
    fn cut_off(&self, member: MemberId, keep: &[DeviceId], by_owner_key: bool) -> Checked {
        let stays = |id: &DeviceId| self.state.member_of(id) != Some(member) || keep.contains(id);
        let can_reform = by_owner_key || stays(&self.author);
        require(can_reform || self.state.voters().iter().all(stays), SpaceRule::RemovesVoter)
    }

    fn new_device(
        &self,
        certificate: &DeviceCertificate,
        issuer: DeviceId,
    ) -> Result<PublicKeys, ControlError> {
        if certificate.by() != Author::Device(issuer) {
            return Err(ControlError::Issuer);
        }
        certificate
            .verify(&self.state.root(), &issuer.0)
            .map_err(|source| ControlError::Certificate { source })?;
        let devices = self.space.holders.values().filter(|holder| holder.is_live_device).count();
        require(devices < SPACE_DEVICES_MAX, SpaceRule::TooManyDevices)?;
        let sealing = certificate.body().sealing.ok_or(SpaceRule::Malformed)?;
        Ok(PublicKeys { signing: certificate.device(), sealing })
    }

    /// Checks that keys are distinct and unused, and that `wraps` are for exactly these keys.
    fn new_keys(&self, keys: &[PublicKeys], wraps: &[Wrap]) -> Checked {
        let mut recipients = self.state.recipients(&[]);
        for (at, key) in keys.iter().enumerate() {
            if self.is_member_or_invite(&key.signing)
                || self.state.device(&key.signing).is_some()
                || keys[..at].iter().any(|other| other.signing == key.signing)
                || !recipients.insert(key.sealing)
                || self.state.epochs().any(|epoch| epoch.wraps.contains_key(&key.sealing))
            {
                return Err(ControlError::KeysInUse);
            }
        }
        check_wraps(wraps, &keys.iter().map(|key| key.sealing).gather())
    }

    fn is_member_or_invite(&self, key: &DeviceId) -> bool {
        self.space.holders.contains_key(key) || self.space.invite(key).is_some()
    }
}
