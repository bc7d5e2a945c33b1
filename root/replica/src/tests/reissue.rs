//! Two admins decide while they do not hear each other: one branch of the control log wins, and
//! what the other one decided holds all the same.

use super::world::World;
use crate::control::command::{Command, RevokeReason};
use crate::{Effect, Input, OrderCommand, OrderNews};
use rhizome_block::{Cid, Codec};
use rhizome_identity::ControlBody;
use rhizome_identity::DeviceKind::{CloudPeer, Desktop, Laptop, Phone};

const LAPTOP: usize = 0;

/// A laptop that orders and a phone that administers, too; both hold "begin".
fn two() -> (World, usize) {
    let mut world = World::new(Laptop);
    let phone = world.link(LAPTOP, Phone);
    world.connect(LAPTOP, phone);
    world.write(LAPTOP, "notes", b"begin");
    world.settle();
    world.wait_a_day();
    (world, phone)
}

fn remove(world: &mut World, by: usize, gone: usize) {
    let device = world.nodes[gone].replica.device();
    world.command(by, Command::Revoke { device, reason: RevokeReason::Lost });
}

fn belongs(world: &World, at: usize, device: usize) -> bool {
    let id = world.nodes[device].replica.device();
    world.nodes[at].replica.control().committed_state().is_live(&id)
}

fn sorted(mut bodies: Vec<String>) -> Vec<String> {
    bodies.sort();
    bodies
}

/// Connects everybody, again where a stranger was turned away before somebody told of it.
fn meet(world: &mut World, devices: &[usize]) {
    for _ in 0..3 {
        for (n, a) in devices.iter().enumerate() {
            for b in &devices[n + 1..] {
                if !world.is_connected(*a, *b) {
                    world.connect(*a, *b);
                }
            }
        }
    }
}

/// That all of them follow one control log and one order, and hold exactly these.
fn agree(world: &World, devices: &[usize], bodies: &[&str]) {
    let head = world.nodes[devices[0]].replica.control().committed_head();
    for at in devices {
        let replica = &world.nodes[*at].replica;
        assert_eq!(replica.control().committed_head(), head, "device {at} follows another log");
        assert!(replica.all_committed(), "device {at} waits");
        assert_eq!(sorted(world.effective(*at)), bodies, "device {at}");
    }
}

#[test]
fn devices_that_two_admins_let_in_at_once_all_belong() {
    let (mut world, phone) = two();
    world.disconnect(LAPTOP, phone);
    let tablet = world.link(LAPTOP, Phone);
    let reader = world.link(phone, Phone);
    world.connect(LAPTOP, tablet);
    world.connect(phone, reader);
    world.write(tablet, "notes", b"by the tablet");
    world.write(reader, "notes", b"by the reader");
    world.settle();
    // The laptop orders alone, so the phone's branch loses, and the reader is let in again.
    assert!(belongs(&world, LAPTOP, tablet) && !belongs(&world, LAPTOP, reader));
    let all = [LAPTOP, phone, tablet, reader];
    meet(&mut world, &all);
    for at in all {
        assert!(all.iter().all(|device| belongs(&world, at, *device)), "device {at}");
    }
    agree(&world, &all, &["begin", "by the reader", "by the tablet"]);
    let name = |at: usize| {
        let replica = &world.nodes[at].replica;
        let state = replica.control().state();
        let reader = state.device(&world.nodes[reader].replica.device()).unwrap();
        replica.keys().open_name(&reader.certificate.body().name_sealed)
    };
    assert_eq!(name(tablet).as_deref(), Some("Phone"));
}

#[test]
fn an_admission_that_lost_is_repeated_though_the_device_was_off_meanwhile() {
    for keep_rows in [true, false] {
        let (mut world, phone) = two();
        world.disconnect(LAPTOP, phone);
        let tablet = world.link(LAPTOP, Phone);
        let reader = world.link(phone, Phone);
        world.reopen(phone, keep_rows);
        world.step(phone, crate::Input::Opened);
        let all = [LAPTOP, phone, tablet, reader];
        meet(&mut world, &all);
        for at in all {
            assert!(all.iter().all(|device| belongs(&world, at, *device)), "device {at}");
        }
    }
}

#[test]
fn what_was_written_under_keys_that_lost_is_read_by_all_and_by_those_who_come_later() {
    let (mut world, phone) = two();
    let (one, other) = (world.link(LAPTOP, Phone), world.link(LAPTOP, Phone));
    meet(&mut world, &[LAPTOP, phone, one, other]);
    world.disconnect(LAPTOP, phone);
    world.disconnect(LAPTOP, one);
    world.disconnect(LAPTOP, other);
    world.disconnect(phone, one);
    world.disconnect(phone, other);
    remove(&mut world, LAPTOP, one);
    remove(&mut world, phone, other);
    world.write(LAPTOP, "notes", b"by the laptop");
    world.write(phone, "notes", b"by the phone");
    world.settle();
    meet(&mut world, &[LAPTOP, phone]);
    agree(&world, &[LAPTOP, phone], &["begin", "by the laptop", "by the phone"]);
    for at in [LAPTOP, phone] {
        assert!(!belongs(&world, at, one) && !belongs(&world, at, other), "device {at}");
    }
    let late = world.link(LAPTOP, Phone);
    let cloud = world.link(LAPTOP, CloudPeer);
    meet(&mut world, &[LAPTOP, phone, late, cloud]);
    agree(&world, &[LAPTOP, phone, late], &["begin", "by the laptop", "by the phone"]);
    // The phone said it once, and not again after it was off.
    let count = |world: &World| {
        let chain = world.nodes[LAPTOP].replica.control().chain_from(1);
        let removals =
            chain.iter().filter(|one| matches!(one.body(), ControlBody::RevokeDevice(_)));
        (chain.len(), removals.count())
    };
    let before = count(&world);
    assert_eq!(before.1, 2);
    world.reopen(phone, false);
    world.step(phone, crate::Input::Opened);
    meet(&mut world, &[LAPTOP, phone]);
    assert_eq!(count(&world), before);
}

#[test]
fn a_removal_by_the_kit_that_lost_is_said_again() {
    let (mut world, phone) = two();
    let stolen = world.link(LAPTOP, Phone);
    world.settle();
    world.disconnect(phone, LAPTOP);
    world.remove_by_kit(phone, stolen);
    // The laptop orders, so that what it decides meanwhile is final.
    world.link(LAPTOP, CloudPeer);
    meet(&mut world, &[LAPTOP, phone]);
    assert!(!belongs(&world, LAPTOP, stolen) && !belongs(&world, phone, stolen));
    assert_eq!(world.nodes[phone].replica.removal_undone(), None);
}

#[test]
fn a_removal_by_the_kit_that_lost_and_takes_the_words_is_told_until_it_holds() {
    let mut world = World::new(Laptop);
    let (stolen, cloud) = (LAPTOP, world.link(LAPTOP, CloudPeer));
    let newcomer = world.link(stolen, Phone);
    meet(&mut world, &[stolen, cloud, newcomer]);
    world.plan(stolen);
    world.settle();
    world.disconnect(newcomer, stolen);
    world.disconnect(newcomer, cloud);
    world.remove_by_kit(newcomer, stolen);
    world.link(stolen, CloudPeer);
    world.settle();
    meet(&mut world, &[cloud, newcomer]);
    let undone = Some(world.nodes[stolen].replica.device());
    assert_eq!(world.nodes[newcomer].replica.removal_undone(), undone);
    for keep_rows in [true, false] {
        world.reopen(newcomer, keep_rows);
        world.step(newcomer, crate::Input::Opened);
        assert_eq!(world.nodes[newcomer].replica.removal_undone(), undone);
    }
    world.remove_by_kit(newcomer, stolen);
    assert_eq!(world.nodes[newcomer].replica.removal_undone(), None);
}

#[test]
fn whom_a_device_let_in_while_its_removal_lost_goes_with_it() {
    for by_kit in [false, true] {
        let (mut world, phone) = two();
        let (stolen, honest) = (LAPTOP, world.link(LAPTOP, Phone));
        let cloud = world.link(stolen, CloudPeer);
        meet(&mut world, &[stolen, phone, honest, cloud]);
        world.plan(stolen);
        world.settle();
        for other in [stolen, honest, cloud] {
            world.disconnect(phone, other);
        }
        if by_kit {
            world.remove_by_kit(phone, stolen);
        } else {
            remove(&mut world, phone, stolen);
        }
        let planted = world.link(stolen, Phone);
        world.settle();
        assert!(belongs(&world, cloud, planted));
        meet(&mut world, &[cloud, phone]);
        let stay = [stolen, planted, honest].map(|device| belongs(&world, cloud, device));
        assert_eq!(stay, [false, false, true], "by the kit: {by_kit}");
    }
}

/// A leader may have placed the record that is behind by now, and commits nothing until it is held.
#[test]
fn a_voter_is_shown_both_branches_though_it_follows_the_same() {
    [false, true].into_iter().for_each(voter_is_shown_both_branches);
}

/// A laptop, a desktop and a cloud peer that are to vote, and do not hear each other.
fn three_voters() -> (World, usize, usize) {
    let mut world = World::new(Laptop);
    let (desk, cloud) = (world.link(LAPTOP, Desktop), world.link(LAPTOP, CloudPeer));
    world.connect(LAPTOP, desk);
    world.connect(LAPTOP, cloud);
    world.plan(LAPTOP);
    world.settle();
    world.disconnect(LAPTOP, desk);
    world.disconnect(LAPTOP, cloud);
    (world, desk, cloud)
}

fn voter_is_shown_both_branches(is_connected_before: bool) {
    let (mut world, desk, cloud) = three_voters();
    let heads = [LAPTOP, desk].map(|at| {
        world.command(at, Command::Rotate);
        world.nodes[at].replica.control().head()
    });
    let records = [(LAPTOP, heads[0]), (desk, heads[1])]
        .map(|(at, head)| world.nodes[at].replica.control().record(&head).unwrap().clone());
    let mut control = world.nodes[LAPTOP].replica.control().clone();
    control.insert(records[1].clone()).unwrap();
    let winner = usize::from(control.head() == heads[1]);
    let holder = [LAPTOP, desk][winner];
    let take = |which: usize| Command::Take(Box::new(records[which].clone()));
    world.command(cloud, take(winner));
    if is_connected_before {
        world.connect(holder, cloud);
    }
    world.command(holder, take(1 - winner));
    if !is_connected_before {
        world.connect(holder, cloud);
    }
    world.settle();
    assert_eq!(heads.map(|head| world.nodes[cloud].replica.members.knows_record(&head)), [true; 2]);
}

#[test]
fn a_leader_proposes_what_travels_unless_that_may_take_long() {
    let (mut world, desk, cloud) = three_voters();
    for other in [desk, cloud] {
        world.connect(LAPTOP, other);
        world.stall(LAPTOP, other);
    }
    world.step(LAPTOP, Input::Order(OrderNews::Leading(true)));
    let proposals = |world: &mut World| {
        world.settle();
        let is_proposal = |effect: &_| matches!(effect, Effect::Order(OrderCommand::Propose(_)));
        world.nodes[LAPTOP].log.drain(..).filter(is_proposal).count()
    };
    world.write(LAPTOP, "notes", b"short");
    assert_eq!(proposals(&mut world), 1);
    world.write(LAPTOP, "notes", &vec![7; 300_000]);
    world.write(LAPTOP, "lists", b"behind it");
    assert_eq!(proposals(&mut world), 0);
    world.write(desk, "lists", b"of another voter");
    assert_eq!(proposals(&mut world), 1);
    world.go_on(LAPTOP, cloud);
    assert_ne!(proposals(&mut world), 0);
}

/// That record may end the generation.
#[test]
fn a_leader_places_nothing_behind_an_open_record_of_another_branch() {
    for (is_ours, is_open, proposes) in
        [(false, true, false), (true, true, true), (false, false, true)]
    {
        let (mut world, ..) = three_voters();
        world.command(LAPTOP, Command::Rotate);
        let replica = &world.nodes[LAPTOP].replica;
        let record = if is_ours { replica.control().head() } else { Cid::of(Codec::DagCbor, b"") };
        let inherited =
            OrderNews::Inherited(Some((replica.applied().i + u64::from(is_open), record)));
        world.step_all(LAPTOP, [inherited, OrderNews::Leading(true)].map(Input::Order).into());
        let is_proposal = |effect| matches!(effect, &Effect::Order(OrderCommand::Propose(_)));
        assert_eq!(world.nodes[LAPTOP].log.iter().any(is_proposal), proposes);
    }
}
