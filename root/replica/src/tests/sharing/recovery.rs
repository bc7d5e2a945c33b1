//! Lost and stolen devices, and lost voters.

use super::*;

#[test]
fn a_rekey_locks_out_the_old_key_and_the_lost_device() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    let lost = world.enroll(HOST, &ben.key);
    world.disconnect(FOUNDER, HOST);
    let thiefs = [world.enrolling(HOST, &ben.key).0, world.rekeying(HOST, &ben.key, &[lost]).0];
    let (request, key) = world.rekeying(HOST, &ben.key, &[ben.at]);
    world.submit(HOST, request).unwrap();
    for request in thiefs {
        assert_eq!(world.submit(HOST, request), Err(SpaceRule::RetiredKey));
    }
    world.connect(FOUNDER, HOST);
    world.post(ben.at, "secret");
    assert_eq!(world.readable(&key), ["secret"]);
    assert!(world.readable(&ben.key).is_empty());
    assert!(world.readable(&world.nodes[lost].keys).is_empty());
}

#[test]
fn an_owner_that_cuts_off_the_voter_takes_over() {
    let (mut world, ana) = unhosted();
    let second = world.enroll(FOUNDER, &ana.key);
    world.post(FOUNDER, "before");
    world.disconnect(FOUNDER, second);
    let request = world.rekeying(second, &ana.key, &[second]).0;
    assert_eq!(world.submit(FOUNDER, request.clone()), Err(SpaceRule::RemovesVoter));
    world.submit(second, request).unwrap();
    world.post(second, "after");
    assert_eq!(world.effective(second), ["before", "after"]);
}

#[test]
fn the_rescue_key_overrules_a_thief_that_became_the_voter() {
    let (mut world, ana) = hosted();
    let ben = world.join(Role::Writer);
    let keys = world.fresh_keys();
    let rescuer = world.start(HOST, keys.clone());
    let request = world.rekeying(HOST, &ana.key, &[FOUNDER]).0;
    world.submit(HOST, request).unwrap();
    for _ in 0..3 {
        world.reform(FOUNDER, FOUNDER, &[]);
    }
    world.settle();
    let record = |world: &mut World, request, keys: &DeviceKeys| {
        let record = self_signed_record(world.nodes[rescuer].replica.control(), request, keys, 0);
        world.command(rescuer, Command::Take(Box::new(record)));
    };
    let (request, key) = world.rekeying(rescuer, &ana.rescue, &[]);
    record(&mut world, request, &ana.rescue);
    let tick = world.tick();
    let request = enroll_request(world.state(rescuer), &key, &device(&keys), tick).unwrap();
    record(&mut world, request, &key);
    world.reform(rescuer, rescuer, &[]);
    world.sync(rescuer, HOST);
    world.sync(ben.at, HOST);
    world.post(ben.at, "secret");
    assert_eq!(world.effective(rescuer), ["secret"]);
    assert!(world.readable(&world.nodes[FOUNDER].keys).is_empty());
}

#[test]
fn a_member_that_joined_at_a_lost_host_survives_the_reform() {
    let (mut world, _) = hosted();
    let invite = world.invite(Role::Writer, 1);
    world.disconnect(FOUNDER, HOST);
    let ben = world.join_with(&invite);
    world.post(ben.at, "kept");
    world.disconnect(ben.at, HOST);
    world.reform(FOUNDER, FOUNDER, &[HOST]);
    world.sync(ben.at, FOUNDER);
    world.post(FOUNDER, "new");
    assert_eq!(world.effective(ben.at), ["kept", "new"]);
}

#[test]
fn a_full_host_hands_the_vote_to_an_owner() {
    let (mut world, _) = hosted();
    world.join(Role::Writer);
    world.plan_without(FOUNDER, &[HOST]);
    world.settle();
    assert_eq!(world.nodes[HOST].replica.control().committed_state().voters(), [world.id(FOUNDER)]);
}

#[test]
fn a_reform_restores_enrollments_before_the_removal_that_they_raced() {
    let (mut world, _) = hosted();
    let (lagging, ben) = (world.join(Role::Owner).at, world.join(Role::Writer));
    world.disconnect(lagging, HOST);
    world.disconnect(FOUNDER, HOST);
    world.change(FOUNDER, SpaceCommand::Remove { member: ben.id }).unwrap();
    let [_, racer] = [(); 2].map(|()| world.enroll(HOST, &ben.key));
    world.post(racer, "dependency");
    world.connect(FOUNDER, HOST);
    world.post(FOUNDER, "dependent");
    world.reform(lagging, lagging, &[HOST]);
    world.sync(lagging, FOUNDER);
    assert_eq!(world.effective(lagging), ["dependency", "dependent"]);
    assert!(!world.state(lagging).is_live(&world.id(racer)));
}

#[test]
fn a_device_in_doubt_waits_for_the_voter_and_only_the_voter_waits_for_members() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    world.disconnect(FOUNDER, HOST);
    world.reopen_in_doubt(FOUNDER, &[]);
    assert_eq!(world.nodes[FOUNDER].replica.tail_witnesses(), [world.id(HOST)].into());
    world.connect(FOUNDER, HOST);
    world.settle();
    assert_eq!(world.nodes[FOUNDER].replica.missing_tail_row(), None);

    world.disconnect(FOUNDER, HOST);
    world.disconnect(ben.at, HOST);
    world.reopen_in_doubt(HOST, &[]);
    world.connect(FOUNDER, HOST);
    world.settle();
    assert_eq!(world.nodes[HOST].replica.tail_witnesses(), [world.id(ben.at)].into());
}
