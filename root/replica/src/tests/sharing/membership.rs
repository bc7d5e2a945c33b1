//! Invites, roles, removal and limits.

use super::*;
use rhizome_identity::{INVITES_MAX, MEMBER_DEVICES_MAX, MEMBERS_MAX, REQUESTS_MAX};

#[test]
fn a_member_joins_while_the_inviter_is_offline_and_the_used_link_is_rotated_out() {
    let (mut world, _) = hosted();
    world.post(FOUNDER, "before");
    let invite = world.invite(Role::Writer, 1);
    world.disconnect(FOUNDER, HOST);
    let ben = world.join_with(&invite);
    assert_eq!(world.effective(ben.at), ["before"]);
    assert!(world.state(HOST).space().unwrap().is_rotation_due());
    world.connect(FOUNDER, HOST);
    let phone = world.enroll(HOST, &ben.key);
    world.post(phone, "after");
    assert_eq!(world.effective(FOUNDER), ["before", "after"]);
    assert_eq!(world.readable(&invite), ["before"]);
    assert_eq!(world.state(FOUNDER).member_of(&world.id(phone)), Some(ben.id));
    let name = &world.state(FOUNDER).space().unwrap().member(&ben.id).unwrap().name_sealed;
    assert_eq!(world.nodes[FOUNDER].replica.keys().open_name(name).unwrap(), "Ben");
}

#[test]
fn used_revoked_expired_and_stale_joins_are_refused_and_a_repeated_one_is_ignored() {
    let (mut world, _) = hosted();
    let [once, revoked, expiring] = [(); 3].map(|()| world.invite(Role::Reader, 1));
    let [first, second, third, stale] =
        [&once, &once, &revoked, &expiring].map(|invite| world.joining(invite).0);
    world.submit(HOST, first.clone()).unwrap();
    world.change(FOUNDER, SpaceCommand::CloseInvite { key: revoked.device_id() }).unwrap();
    let before = world.state(HOST).clone();
    assert_eq!(world.submit(HOST, first), Ok(()));
    assert_eq!(world.submit(HOST, second), Err(SpaceRule::InviteUsed));
    assert_eq!(world.submit(HOST, third), Err(SpaceRule::InviteClosed));
    assert_eq!(world.submit(HOST, stale), Err(SpaceRule::StaleEpoch));
    let late = world.joining(&expiring).0;
    world.wait_a_day();
    assert_eq!(world.submit(HOST, late), Err(SpaceRule::InviteExpired));
    assert_eq!(*world.state(HOST), before);
    world.step(FOUNDER, Input::Flush);
    world.post(FOUNDER, "secret");
    assert!(world.readable(&expiring).is_empty());
}

#[test]
fn a_removed_member_reads_nothing_after_the_rotation_even_if_the_removal_loses_a_fork() {
    for races in [false, true] {
        let (mut world, _) = hosted();
        let invite = world.invite(Role::Writer, 5);
        let ben = world.join_with(&invite);
        world.post(ben.at, "before");
        world.disconnect(FOUNDER, HOST);
        world.change(FOUNDER, SpaceCommand::Remove { member: ben.id }).unwrap();
        world.post(FOUNDER, "offline");
        let last = if races { world.enroll(HOST, &ben.key) } else { ben.at };
        world.connect(FOUNDER, HOST);
        world.post(FOUNDER, "online");
        for keys in [&invite, &ben.key, &ben.rescue, &world.nodes[last].keys] {
            assert_eq!(world.readable(keys), ["before"]);
        }
        assert!(!world.is_connected(last, HOST));
        let cy = world.join(Role::Reader);
        world.reopen(cy.at, false);
        assert_eq!(world.effective(cy.at), ["before", "offline", "online"]);
    }
}

#[test]
fn promotion_keeps_the_devices_and_demotion_keeps_the_past_writes() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Reader);
    world.set_role(&ben, Role::Writer);
    world.post(ben.at, "kept");
    world.set_role(&ben, Role::Reader);
    assert!(!world.state(HOST).is_live(&world.id(ben.at)));
    let again = world.enroll(HOST, &ben.key);
    assert_eq!(world.effective(again), ["kept"]);
    assert_eq!(world.refused_write(again), CommandError::ReadOnly.to_string());
}

#[test]
fn seniority_protects_owners() {
    let (mut world, ana) = hosted();
    let leave = |world: &mut World, keys| {
        world.submit(HOST, leave_request(world.state(HOST), keys).unwrap())
    };
    assert_eq!(leave(&mut world, &ana.rescue), Err(SpaceRule::LastOwner));
    let ben = world.join(Role::Owner);
    let (device, reason) = (world.id(FOUNDER), RevokeReason::Lost);
    for command in [
        Command::Space(SpaceCommand::Remove { member: ana.id }),
        Command::Space(SpaceCommand::SetRole { member: ana.id, role: Role::Writer }),
        Command::Revoke { device, reason },
        Command::Reform(ReformPlan { voter: world.id(ben.at), revoked: [device].into(), reason }),
    ] {
        assert_eq!(world.attempt(ben.at, command), Err(SpaceRule::Seniority));
    }
    assert_eq!(leave(&mut world, &ana.key), Err(SpaceRule::RescueKeyNeeded));
    leave(&mut world, &ana.rescue).unwrap();
    assert_eq!(world.state(HOST).space().unwrap().senior_owner(), Some(ben.id));
    world.post(ben.at, "secret");
    assert!(world.readable(&ana.rescue).is_empty());
}

#[test]
fn members_and_invites_are_limited() {
    let (mut world, _) = hosted();
    let invites = [(); INVITES_MAX].map(|()| world.invite(Role::Reader, 100));
    let (key, role) = (PublicKeys::of(&world.fresh_keys()), Role::Reader);
    let more = SpaceCommand::Invite { key, role, uses: 1, expires_ms: u64::MAX };
    assert_eq!(world.change(FOUNDER, more), Err(SpaceRule::TooManyInvites));
    world.disconnect(FOUNDER, HOST);
    for members in 1..=MEMBERS_MAX {
        let request = world.joining(&invites[0]).0;
        let expected = (members == MEMBERS_MAX).then_some(SpaceRule::TooManyMembers);
        assert_eq!(world.submit(HOST, request).err(), expected);
    }
}

#[test]
fn a_thief_that_exhausts_the_limits_cannot_block_the_rescue_key() {
    let (mut world, _) = hosted();
    let mut ben = world.join(Role::Reader);
    world.disconnect(FOUNDER, HOST);
    for devices in 1..=MEMBER_DEVICES_MAX {
        let request = world.enrolling(HOST, &ben.key).0;
        let expected = (devices == MEMBER_DEVICES_MAX).then_some(SpaceRule::TooManyDevices);
        assert_eq!(world.submit(HOST, request).err(), expected);
    }
    let flood = (0..REQUESTS_MAX).try_for_each(|_| {
        let (request, key) = world.rekeying(HOST, &ben.key, &[]);
        world.submit(HOST, request).map(|()| ben.key = key)
    });
    assert_eq!(flood, Err(SpaceRule::TooManyRequests));
    let (request, key) = world.rekeying(HOST, &ben.rescue, &[]);
    world.submit(HOST, request).unwrap();
    world.wait_a_day();
    world.enroll(HOST, &key);
}

#[test]
fn an_identity_refuses_the_records_of_a_space() {
    let mut world = World::new(Laptop);
    let change = rhizome_identity::SpaceChange::CloseInvite { key: world.id(0) };
    let record = world.signed(0, None, rhizome_identity::ControlBody::Space(change));
    assert_eq!(world.attempt(0, Command::Take(Box::new(record))), Err(SpaceRule::NotASpace));
}
