//! The members and invites of a space after a control record.

use super::{RequestBody, SpaceRequest, SpaceRule};
use crate::{DeviceId, DeviceIdError, DeviceKeys, EpochId, SealingPublic};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// A member's permissions. Each role includes the ones before it.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Reads all documents and history.
    Reader,
    /// Also writes documents.
    Writer,
    /// Also manages members, hosts and keys.
    Owner,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Reader => "reader",
            Self::Writer => "writer",
            Self::Owner => "owner",
        })
    }
}

/// Identifies a member by the signing half of its rescue key, which never changes.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MemberId(pub DeviceId);

impl fmt::Display for MemberId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl FromStr for MemberId {
    type Err = DeviceIdError;

    fn from_str(text: &str) -> Result<Self, DeviceIdError> {
        text.parse().map(Self)
    }
}

/// The public halves of a member, rescue or invite key.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct PublicKeys {
    /// Verifies requests.
    pub signing: DeviceId,
    /// Receives epoch secrets.
    pub sealing: SealingPublic,
}

impl PublicKeys {
    /// The public halves of `keys`.
    #[must_use]
    pub fn of(keys: &DeviceKeys) -> Self {
        Self { signing: keys.device_id(), sealing: keys.sealing_public() }
    }
}

/// A current or former member.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Member {
    /// The latest role.
    pub role: Role,
    /// How many times the role has changed.
    pub role_serial: u32,
    /// The current member key.
    pub key: PublicKeys,
    /// The rescue key.
    pub rescue: PublicKeys,
    /// The self-chosen name, encrypted like a device name.
    pub name_sealed: Vec<u8>,
    /// Join time, in milliseconds since 1970.
    pub joined_ms: u64,
    /// The invite that it used; `None` for the founder.
    pub invite: Option<DeviceId>,
    /// Whether it has left or was removed.
    pub removed: bool,
    /// Height of the record that set the role. A lower one makes an owner more senior.
    pub(super) role_height: u64,
    /// The UTC day of the latest request, and the number of requests on that day.
    pub(super) requests: (u64, u32),
}

impl Member {
    /// Whether it is a current owner.
    #[must_use]
    pub fn is_owner(&self) -> bool {
        !self.removed && self.role == Role::Owner
    }

    /// How many requests it has made on the UTC day of `now_ms`.
    #[must_use]
    pub const fn requests_on(&self, now_ms: u64) -> u32 {
        self.requests_after(now_ms).1 - 1
    }

    /// The value of `requests` after one more request.
    pub(super) const fn requests_after(&self, now_ms: u64) -> (u64, u32) {
        let day = now_ms / (24 * 60 * 60 * 1000);
        (day, if self.requests.0 == day { self.requests.1 + 1 } else { 1 })
    }
}

/// An open or ended invite.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Invite {
    /// The invite key.
    pub key: PublicKeys,
    /// The role of new members.
    pub role: Role,
    /// How many more members can join with it.
    pub uses_left: u32,
    /// Expiry time, in milliseconds since 1970.
    pub expires_ms: u64,
    /// The owner that created it.
    pub by: MemberId,
    /// Whether it was revoked, or closed after expiring.
    pub closed: bool,
}

impl Invite {
    /// Whether it is neither closed nor used up. It may still have expired.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        !self.closed && self.uses_left > 0
    }
}

/// A device key or member key, and the member that holds it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Holder {
    pub member: MemberId,
    pub is_live_device: bool,
    /// For a device, the member's role while the device was live. Demotions cut devices off, so
    /// this never falls and the device's past events stay valid.
    pub role: Option<Role>,
}

/// The part of a control state that only spaces have.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SpaceState {
    pub(super) members: BTreeMap<MemberId, Member>,
    /// Every device, member and rescue key that was ever valid.
    pub(super) holders: BTreeMap<DeviceId, Holder>,
    pub(super) invites: BTreeMap<DeviceId, Invite>,
    pub(super) carried: BTreeMap<EpochId, Vec<u8>>,
    pub(super) is_rotation_due: bool,
}

impl SpaceState {
    /// All current and former members.
    pub fn members(&self) -> impl Iterator<Item = (MemberId, &Member)> {
        self.members.iter().map(|(id, member)| (*id, member))
    }

    /// A current or former member.
    #[must_use]
    pub fn member(&self, id: &MemberId) -> Option<&Member> {
        self.members.get(id)
    }

    /// The live devices of a member.
    pub fn devices_of(&self, member: MemberId) -> impl Iterator<Item = DeviceId> {
        let live = self.holders.iter().filter(|(_, holder)| holder.is_live_device);
        live.filter(move |(_, holder)| holder.member == member).map(|(id, _)| *id)
    }

    /// All open and ended invites.
    pub fn invites(&self) -> impl Iterator<Item = &Invite> {
        self.invites.values()
    }

    /// The invite with this signing key.
    #[must_use]
    pub fn invite(&self, key: &DeviceId) -> Option<&Invite> {
        self.invites.get(key)
    }

    /// The encrypted secrets of epochs from losing branches.
    #[must_use]
    pub const fn carried(&self) -> &BTreeMap<EpochId, Vec<u8>> {
        &self.carried
    }

    /// Whether the keys that hold the current epoch secret differ from the valid keys.
    #[must_use]
    pub const fn is_rotation_due(&self) -> bool {
        self.is_rotation_due
    }

    /// The rank of a current owner; lower is more senior.
    #[must_use]
    pub fn seniority(&self, member: &MemberId) -> Option<u64> {
        self.member(member).filter(|member| member.is_owner()).map(|owner| owner.role_height)
    }

    /// The longest-serving owner.
    #[must_use]
    pub fn senior_owner(&self) -> Option<MemberId> {
        let ranked = self.members.keys().filter_map(|id| Some((self.seniority(id)?, *id)));
        ranked.min().map(|(_, id)| id)
    }

    /// Whether a device, member or rescue key was valid once and no longer is.
    #[must_use]
    pub fn is_retired(&self, key: &DeviceId) -> bool {
        self.holders.get(key).is_some_and(|holder| !holder.is_live_device)
            && self.signer(key).is_err()
    }

    /// Checks that an invite, member or rescue key may sign requests.
    ///
    /// # Errors
    ///
    /// Returns the reason why the key is not valid at `now_ms`.
    pub fn check_key(&self, key: &DeviceId, now_ms: u64) -> Result<(), SpaceRule> {
        match self.invite(key) {
            Some(invite) if invite.uses_left == 0 => Err(SpaceRule::InviteUsed),
            Some(invite) if invite.expires_ms <= now_ms => Err(SpaceRule::InviteExpired),
            Some(invite) if invite.closed => Err(SpaceRule::InviteClosed),
            Some(_) => Ok(()),
            None => self.signer(key).map(drop),
        }
    }

    /// Whether a request has taken effect. This does not verify its signature.
    #[must_use]
    pub fn has_applied(&self, request: &SpaceRequest) -> bool {
        let holder = |key: &DeviceId| self.holders.get(key).map(|holder| holder.member);
        let signer = holder(&request.key());
        match request.body() {
            RequestBody::Join { rescue, device, .. } => {
                holder(&device.device()) == Some(MemberId(rescue.signing))
            }
            RequestBody::Enroll { device } => {
                signer.is_some() && holder(&device.device()) == signer
            }
            RequestBody::Rekey { key, .. } => signer.is_some() && holder(&key.signing) == signer,
            RequestBody::Leave => signer.is_some_and(|id| self.members[&id].removed),
        }
    }

    /// The current member whose member key or rescue key this is.
    pub(super) fn signer(&self, key: &DeviceId) -> Result<(MemberId, &Member), SpaceRule> {
        let holder = self.holders.get(key).filter(|holder| holder.role.is_none());
        let id = holder.ok_or(SpaceRule::UnknownKey)?.member;
        let member = self.current(&id)?;
        let is_valid = *key == member.key.signing || *key == id.0;
        if is_valid { Ok((id, member)) } else { Err(SpaceRule::RetiredKey) }
    }

    pub(super) fn current(&self, id: &MemberId) -> Result<&Member, SpaceRule> {
        self.member(id).filter(|member| !member.removed).ok_or(SpaceRule::NotMember)
    }

    /// The member, rescue and invite keys that receive new epochs.
    pub(in crate::control) fn recipients(&self) -> impl Iterator<Item = SealingPublic> {
        let members = self.members.values().filter(|member| !member.removed);
        let invites = self.invites().filter(|invite| invite.is_open()).map(|invite| invite.key);
        members.flat_map(|member| [member.key, member.rescue]).chain(invites).map(|key| key.sealing)
    }
}
