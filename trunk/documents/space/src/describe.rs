//! Describes a space for the API.

use crate::keyring::Entry;
use rhizome_api::space::{self as api, SpaceInfo, SpaceState};
use rhizome_engine::member_name;
use rhizome_identity::{Invite, MemberId, Role};
use rhizome_replica::Replica;

const ROTATION_DUE: &str = "key rotation is due; it happens when an owner is next online";

/// The warning for a keyring without the current member key, which new devices need to enroll.
pub const KEY_UNKNOWN: &str = "your member key was replaced, and this device lacks the new one; \
    if it does not arrive from your other devices, run: rhizome space rescue";

/// Describes a membership, with this device's replica if it has one. The caller sets `connected`.
#[must_use]
pub fn describe(entry: &Entry, replica: Option<&Replica>, now_ms: u64) -> SpaceInfo {
    let mut info = SpaceInfo {
        id: entry.space().to_string(),
        name: entry.name.clone(),
        member: entry.member().to_string(),
        app: entry.app.clone(),
        ..SpaceInfo::default()
    };
    let Some(replica) = replica else { return info };
    let state = replica.control().state();
    let Some(space) = state.space() else { return info };
    let Some(own) = space.member(&entry.member()) else { return info };
    info.hosted = state.voters().iter().any(|id| state.is_live(id) && state.role_of(id).is_none());
    info.members = members(replica, entry.member());
    if own.removed {
        return SpaceInfo { state: SpaceState::Removed, ..info };
    }
    if state.is_live(&replica.device()) {
        info.state = SpaceState::Active;
    }
    info.role = Some(role(own.role));
    let open = space.invites().filter(|one| one.is_open() && one.expires_ms > now_ms);
    info.invites = open.map(invite).collect();
    info.warnings.extend(space.is_rotation_due().then(|| ROTATION_DUE.to_owned()));
    info.warnings.extend(entry.key(&own.key.signing).is_none().then(|| KEY_UNKNOWN.to_owned()));
    info
}

fn members(replica: &Replica, own: MemberId) -> Vec<api::Member> {
    let Some(space) = replica.control().state().space() else { return Vec::new() };
    let mut current: Vec<_> = space.members().filter(|(_, member)| !member.removed).collect();
    current.sort_by_key(|(_, member)| member.joined_ms);
    let described = current.into_iter().map(|(id, member)| api::Member {
        id: id.to_string(),
        name: member_name(replica, id),
        role: role(member.role),
        devices: space.devices_of(id).count() as u32,
        me: id == own,
    });
    described.collect()
}

fn invite(invite: &Invite) -> api::Invite {
    api::Invite {
        id: invite.key.signing.to_string(),
        role: role(invite.role),
        uses_left: invite.uses_left,
        expires_ms: invite.expires_ms,
    }
}

const fn role(role: Role) -> api::Role {
    match role {
        Role::Reader => api::Role::Reader,
        Role::Writer => api::Role::Writer,
        Role::Owner => api::Role::Owner,
    }
}
