//! Applies validated records to the state of a space.

use super::state::Holder;
use super::{
    Invite, Member, MemberId, PublicKeys, RequestBody, Role, SpaceChange, SpaceRequest, SpaceState,
};
use crate::{
    AddDevice, Author, ControlBody, ControlRecord, ControlState, DeviceId, EpochId, Genesis,
    LogHead, RevokeReason, Wrap,
};
use std::sync::Arc;

impl Member {
    fn new(role: Role, key: PublicKeys, rescue: PublicKeys, name: &[u8], joined_ms: u64) -> Self {
        Self {
            role,
            role_serial: 0,
            key,
            rescue,
            name_sealed: name.to_vec(),
            joined_ms,
            invite: None,
            removed: false,
            role_height: 0,
            requests: (0, 0),
        }
    }
}

impl SpaceState {
    /// The state after a genesis, if it founds a space.
    pub(in crate::control) fn founded(genesis: &Genesis) -> Option<Self> {
        let (key, rescue, name) = genesis.founder()?;
        let mut space = Self::default();
        let made_ms = genesis.device().body().made_ms;
        let founder = space.add_member(Member::new(Role::Owner, key, rescue, name, made_ms));
        space.add_device(founder, genesis.device().device());
        Some(space)
    }

    fn add_member(&mut self, member: Member) -> MemberId {
        let id = MemberId(member.rescue.signing);
        self.add_key(id, id.0);
        self.add_key(id, member.key.signing);
        self.members.insert(id, member);
        id
    }

    fn add_key(&mut self, member: MemberId, key: DeviceId) {
        self.holders.insert(key, Holder { member, is_live_device: false, role: None });
    }

    fn add_device(&mut self, member: MemberId, device: DeviceId) {
        let role = Some(self.members[&member].role);
        self.holders.insert(device, Holder { member, is_live_device: true, role });
    }

    fn member_mut(&mut self, id: MemberId) -> &mut Member {
        self.members.get_mut(&id).expect("the rules checked the member")
    }

    fn close_invites(&mut self, closes: &dyn Fn(&Invite) -> bool) {
        for invite in self.invites.values_mut().filter(|invite| invite.is_open()) {
            invite.closed = closes(invite);
        }
    }

    /// Closes the invites whose secrets a member's devices may hold.
    fn close_invites_of(&mut self, member: MemberId) {
        let used = self.members[&member].invite;
        self.close_invites(&|invite| invite.by == member || Some(invite.key.signing) == used);
    }
}

impl ControlState {
    pub(in crate::control) fn apply_space(&mut self, change: &SpaceChange, record: &ControlRecord) {
        match *change {
            SpaceChange::Request(ref request) => self.apply_request(request, record),
            SpaceChange::Invite { key, role, uses, expires_ms, ref wraps } => {
                let Author::Device(author) = record.author() else { return };
                let by = self.member_of(&author).expect("the rules checked the author");
                let invite = Invite { key, role, uses_left: uses, expires_ms, by, closed: false };
                self.space_mut().invites.insert(key.signing, invite);
                self.add_wraps((self.epoch().id, wraps));
            }
            SpaceChange::CloseInvite { key } => {
                self.space_mut().close_invites(&|invite| invite.key.signing == key);
            }
            SpaceChange::SetRole { member, role, serial, ref last } => {
                let known = self.space_mut().member_mut(member);
                let is_demotion = role < known.role;
                (known.role, known.role_serial, known.role_height) =
                    (role, serial, record.height());
                if is_demotion {
                    self.cut_off(member, &[], last, RevokeReason::Retired);
                } else {
                    for device in self.space_mut().devices_of(member).collect::<Vec<_>>() {
                        self.space_mut().add_device(member, device);
                    }
                }
            }
            SpaceChange::Remove { member, ref last, .. } => {
                self.cut_off(member, &[], last, RevokeReason::Retired);
                self.space_mut().member_mut(member).removed = true;
                self.space_mut().close_invites(&|_| true);
            }
            SpaceChange::Carry { epoch, ref secret } => {
                self.space_mut().carried.insert(epoch, secret.clone());
            }
        }
    }

    /// Updates the fields that are derived from the devices and the current epoch.
    pub(in crate::control) fn refresh_space(&mut self, body: &ControlBody) {
        if !self.is_space() || body.epoch().is_none() && !matches!(body, ControlBody::Space(_)) {
            return;
        }
        let is_rotation_due = !self.epoch().wraps.keys().eq(&self.recipients(&[]));
        let Some(space) = self.space.as_mut().map(Arc::make_mut) else { return };
        space.is_rotation_due = is_rotation_due;
        for (id, holder) in space.holders.iter_mut().filter(|(_, holder)| holder.is_live_device) {
            holder.is_live_device = self.devices[id].is_live();
        }
    }

    fn apply_request(&mut self, request: &SpaceRequest, record: &ControlRecord) {
        let (space, now_ms) = (self.space_mut(), record.clock() >> 16);
        let id = if let RequestBody::Join { key, rescue, name_sealed, .. } = request.body() {
            let invite = space.invites.get_mut(&request.key()).expect("the rules checked the key");
            invite.uses_left -= 1;
            let member = Member::new(invite.role, *key, *rescue, name_sealed, now_ms);
            space.add_member(Member { invite: Some(request.key()), ..member })
        } else {
            space.holders[&request.key()].member
        };
        let member = space.member_mut(id);
        member.requests = member.requests_after(now_ms);
        match request.body() {
            RequestBody::Join { device, .. } | RequestBody::Enroll { device } => {
                space.add_device(id, device.device());
                let add = AddDevice { certificate: device.clone(), wraps: Vec::new() };
                self.add(&add, record, self.record);
            }
            RequestBody::Rekey { key, keep } => {
                member.key = *key;
                space.add_key(id, key.signing);
                self.cut_off(id, keep, &[], RevokeReason::Lost);
            }
            RequestBody::Leave => {
                member.removed = true;
                self.cut_off(id, &[], &[], RevokeReason::Retired);
            }
        }
        self.add_wraps(request.wraps());
    }

    /// Revokes a member's devices, except `keep`, and closes the invites that they knew.
    fn cut_off(&mut self, id: MemberId, keep: &[DeviceId], last: &[LogHead], reason: RevokeReason) {
        let space = self.space_mut();
        space.close_invites_of(id);
        let devices: Vec<_> = space.devices_of(id).filter(|id| !keep.contains(id)).collect();
        for device in devices {
            let own: Vec<_> = last.iter().filter(|head| head.author == device).copied().collect();
            self.revoke(device, &own, reason, self.record);
        }
    }

    fn add_wraps(&mut self, (id, wraps): (EpochId, &[Wrap])) {
        if let Some(epoch) = self.epochs.iter_mut().rfind(|epoch| epoch.id == id) {
            let known = &mut Arc::make_mut(epoch).wraps;
            for wrap in wraps {
                known.entry(wrap.recipient).or_insert_with(|| wrap.bytes.clone());
            }
        }
    }

    fn space_mut(&mut self) -> &mut SpaceState {
        Arc::make_mut(self.space.as_mut().expect("the rules refuse this record in an identity"))
    }
}
