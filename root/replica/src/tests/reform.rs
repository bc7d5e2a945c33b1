//! The quorum is lost for good: a reform goes on without it, everybody follows the same one, and
//! nothing that was acknowledged is lost.

use super::world::World;
use crate::control::command::{Command, CommandError, RevokeReason};
use crate::order::ENTRIES_MAX;
use crate::{Alarm, Effect, Message};
use rhizome_identity::DeviceKind::{CloudPeer, Laptop, Phone};
use rhizome_identity::{Capability, ControlError, DeviceId, DeviceKind};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const LAPTOP: usize = 0;

/// A laptop and a phone, both admins, and a cloud peer that alone orders; all hold "begin".
pub(super) fn three() -> (World, usize, usize) {
    let mut world = World::new(Laptop);
    let phone = world.link(LAPTOP, Phone);
    let cloud = world.link(LAPTOP, CloudPeer);
    for device in [LAPTOP, phone] {
        world.connect(device, cloud);
    }
    world.plan(LAPTOP);
    world.write(LAPTOP, "notes", b"begin");
    world.settle();
    world.wait_a_day();
    assert!(world.nodes[cloud].replica.status().sequencer);
    assert_eq!(world.effective(phone), ["begin"]);
    (world, phone, cloud)
}

pub(super) fn part(world: &mut World, devices: &[usize]) {
    for (n, a) in devices.iter().enumerate() {
        for b in &devices[n + 1..] {
            world.disconnect(*a, *b);
        }
    }
}

/// Connects everybody until nobody hangs up any more.
pub(super) fn meet(world: &mut World, devices: &[usize]) {
    for _ in 0..6 {
        for (n, a) in devices.iter().enumerate() {
            for b in &devices[n + 1..] {
                if !world.is_connected(*a, *b) {
                    world.connect(*a, *b);
                }
            }
        }
        world.settle();
    }
}

/// That all of them follow one control log and one order, in which exactly these took effect.
#[track_caller]
pub(super) fn agree(world: &World, devices: &[usize], bodies: &[&str]) {
    let first = &world.nodes[devices[0]].replica;
    let (head, applied) = (first.control().committed_head(), first.applied());
    for at in devices {
        let replica = &world.nodes[*at].replica;
        assert_eq!(replica.control().head(), head, "device {at} follows another log");
        assert_eq!(replica.control().committed_head(), head, "device {at} waits for the log");
        assert_eq!(replica.applied(), applied, "device {at} follows another order");
        assert!(replica.all_committed(), "device {at} waits");
        if replica.keys().can_read() {
            let mut found = world.effective(*at);
            found.sort();
            assert_eq!(found, bodies, "device {at}");
        }
    }
    assert_eq!(alarms(world), Vec::<&Alarm>::new());
}

fn alarms(world: &World) -> Vec<&Alarm> {
    let all = world.nodes.iter().flat_map(|node| &node.log);
    all.filter_map(|effect| match effect {
        Effect::Alarm(alarm) => Some(alarm),
        _ => None,
    })
    .collect()
}

fn generation(world: &World, at: usize) -> u64 {
    world.nodes[at].replica.applied().g
}

#[test]
fn without_its_only_voter_nothing_is_confirmed_until_an_admin_reforms() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.connect(LAPTOP, phone);
    world.write(phone, "notes", b"waits");
    world.settle();
    assert_eq!(world.effective(LAPTOP), ["begin"]);
    assert_eq!(world.pending_bodies(LAPTOP), ["waits"]);
    let before = generation(&world, LAPTOP);
    world.reform(LAPTOP, LAPTOP, &[cloud]);
    world.settle();
    world.write(phone, "notes", b"yet");
    world.settle();
    agree(&world, &[LAPTOP, phone], &["begin", "waits", "yet"]);
    assert_eq!(generation(&world, phone), before + 1);
    assert!(world.nodes[LAPTOP].replica.status().sequencer);
    let gone = world.nodes[cloud].replica.device();
    assert!(!world.nodes[phone].replica.control().state().is_live(&gone));
}

#[test]
fn a_device_that_doubts_its_disk_orders_what_its_own_reform_begins() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.reopen_in_doubt(LAPTOP, &[]);
    world.connect(LAPTOP, phone);
    let lost = world.nodes[cloud].replica.device();
    assert_eq!(world.nodes[LAPTOP].replica.tail_witnesses(), BTreeSet::from([lost]));
    // The lost one is not removed: it may come back, and it is never met meanwhile.
    world.reform(LAPTOP, LAPTOP, &[]);
    world.write(phone, "notes", b"on");
    world.settle();
    agree(&world, &[LAPTOP, phone], &["begin", "on"]);
    world.reopen(LAPTOP, true);
    world.write(LAPTOP, "notes", b"still");
    assert_eq!(world.effective(LAPTOP), ["begin", "on", "still"]);
    assert!(world.nodes[LAPTOP].replica.tail_witnesses().contains(&lost));
}

#[test]
fn a_generation_may_begin_and_go_on_in_one_batch() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.connect(LAPTOP, phone);
    world.stall(LAPTOP, phone);
    world.reform(LAPTOP, LAPTOP, &[cloud]);
    world.write(LAPTOP, "notes", b"new");
    world.settle();
    world.go_on(LAPTOP, phone);
    agree(&world, &[LAPTOP, phone], &["begin", "new"]);
}

#[test]
fn whoever_had_gone_further_than_the_base_goes_back_and_loses_nothing() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, cloud]);
    world.write(phone, "notes", b"far one");
    world.write(phone, "tasks", b"far two");
    world.settle();
    world.write(LAPTOP, "notes", b"apart");
    part(&mut world, &[phone, cloud]);
    assert_eq!(world.effective(phone), ["begin", "far one", "far two"]);
    let ahead = world.nodes[phone].replica.applied();
    world.reform(LAPTOP, LAPTOP, &[]);
    assert!(world.nodes[LAPTOP].replica.applied().i < ahead.i + 3);
    meet(&mut world, &[LAPTOP, phone]);
    agree(&world, &[LAPTOP, phone], &["apart", "begin", "far one", "far two"]);
    // The voter that was thought lost comes back: it had gone on, too, and follows now.
    meet(&mut world, &[LAPTOP, phone, cloud]);
    world.write(phone, "notes", b"late");
    world.settle();
    agree(&world, &[LAPTOP, phone, cloud], &["apart", "begin", "far one", "far two", "late"]);
    assert!(!world.nodes[cloud].replica.status().sequencer);
}

#[test]
fn what_the_old_voter_places_behind_the_base_is_not_taken_and_it_is_shown_why() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.reform(LAPTOP, LAPTOP, &[]);
    world.connect(LAPTOP, phone);
    let head = world.nodes[phone].replica.applied();
    assert_eq!(head.g, generation(&world, LAPTOP));
    // The old voter goes on in its generation, alone with a device that knows no better.
    let tablet = world.link(phone, Phone);
    world.connect(tablet, cloud);
    world.write(tablet, "notes", b"by the tablet");
    world.settle();
    meet(&mut world, &[LAPTOP, phone, tablet, cloud]);
    agree(&world, &[LAPTOP, phone, tablet, cloud], &["begin", "by the tablet"]);
}

#[test]
fn records_that_were_confirmed_behind_the_base_are_said_again() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, cloud]);
    let tablet = world.link(phone, Phone);
    world.connect(tablet, cloud);
    world.write(tablet, "notes", b"by the tablet");
    world.settle();
    let device = world.nodes[tablet].replica.device();
    assert!(world.nodes[cloud].replica.control().committed_state().is_live(&device));
    part(&mut world, &[phone, tablet, cloud]);
    world.reform(LAPTOP, LAPTOP, &[cloud]);
    world.write(LAPTOP, "notes", b"after");
    assert!(!world.nodes[LAPTOP].replica.control().state().is_live(&device));
    meet(&mut world, &[LAPTOP, phone, tablet]);
    agree(&world, &[LAPTOP, phone, tablet], &["after", "begin", "by the tablet"]);
    assert!(world.nodes[LAPTOP].replica.control().committed_state().is_live(&device));
}

#[test]
fn of_two_reforms_at_once_one_wins_everywhere() {
    for removed in [true, false] {
        let (mut world, phone, cloud) = three();
        let tablet = world.link(LAPTOP, Phone);
        meet(&mut world, &[LAPTOP, phone, tablet, cloud]);
        world.write(phone, "notes", b"far");
        world.settle();
        part(&mut world, &[LAPTOP, phone, tablet, cloud]);
        let gone = if removed { vec![cloud] } else { Vec::new() };
        world.reform(LAPTOP, LAPTOP, &gone);
        world.write(LAPTOP, "notes", b"by the laptop");
        world.reform(phone, phone, &[]);
        world.write(phone, "notes", b"by the phone");
        world.connect(phone, tablet);
        world.write(tablet, "notes", b"by the tablet");
        world.settle();
        assert_eq!(world.nodes[tablet].replica.applied(), world.nodes[phone].replica.applied());
        meet(&mut world, &[LAPTOP, tablet]);
        meet(&mut world, &[LAPTOP, phone, tablet]);
        let all = ["begin", "by the laptop", "by the phone", "by the tablet", "far"];
        agree(&world, &[LAPTOP, phone, tablet], &all);
        if removed {
            assert!(world.nodes[LAPTOP].replica.status().sequencer, "it removed more");
        }
        for at in [LAPTOP, phone, tablet] {
            world.reopen(at, false);
            world.step(at, crate::Input::Opened);
        }
        agree(&world, &[LAPTOP, phone, tablet], &all);
    }
}

/// Lets a device hear the records and the order of another, and none of its events.
fn hear_all_but_events(world: &mut World, from: usize, to: usize) {
    world.stall(from, to);
    world.connect(from, to);
    let is_run = |said: &Option<Message>| matches!(said, Some(Message::Run { .. }));
    while let Some(held) = world.stalled.get_mut(&(from, to)).filter(|held| !held.is_empty()) {
        held.retain(|said| !is_run(said));
        let device = world.nodes[from].replica.device();
        for message in std::mem::take(held).into_iter().flatten() {
            world.step(to, crate::Input::PeerSaid(device, message));
        }
        world.settle();
    }
    world.stalled.clear();
    world.disconnect(from, to);
}

#[test]
fn places_of_a_reform_that_lost_are_void_also_where_they_never_took_effect() {
    let (mut world, phone, cloud) = three();
    let tablet = world.link(LAPTOP, Phone);
    meet(&mut world, &[LAPTOP, phone, tablet, cloud]);
    part(&mut world, &[LAPTOP, phone, tablet, cloud]);
    world.connect(phone, cloud);
    world.write(phone, "notes", b"lost with the phone");
    world.settle();
    world.reform(phone, phone, &[]);
    hear_all_but_events(&mut world, phone, tablet);
    let status = world.nodes[tablet].replica.status();
    assert!(status.applied.g < status.end.g, "it waits for an event before the reform");
    world.reform_by_kit(LAPTOP, LAPTOP, &[]);
    world.write(LAPTOP, "notes", b"on");
    meet(&mut world, &[LAPTOP, tablet]);
    agree(&world, &[LAPTOP, tablet], &["begin", "on"]);
    world.reopen(tablet, false);
    world.step(tablet, crate::Input::Opened);
    agree(&world, &[LAPTOP, tablet], &["begin", "on"]);
}

#[test]
fn a_voter_that_both_reforms_name_signs_no_place_twice() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.reform(LAPTOP, LAPTOP, &[]);
    for body in [b"one", b"two", b"six"] {
        world.write(LAPTOP, "notes", body);
    }
    world.reform(phone, LAPTOP, &[cloud]);
    meet(&mut world, &[LAPTOP, phone]);
    world.write(phone, "notes", b"ten");
    world.settle();
    agree(&world, &[LAPTOP, phone], &["begin", "one", "six", "ten", "two"]);
    let mut signed = BTreeMap::new();
    for certificate in world.certificates(LAPTOP) {
        let seen = certificate.seen;
        let known = *signed.entry((seen.g, seen.i)).or_insert(seen.c);
        assert_eq!(known, seen.c, "{:?} was signed twice", (seen.g, seen.i));
    }
}

#[test]
fn records_that_two_reforms_follow_have_the_same_places_whoever_places_them() {
    let (mut world, phone, cloud) = three();
    let tablet = world.link(LAPTOP, Phone);
    meet(&mut world, &[LAPTOP, phone, tablet, cloud]);
    part(&mut world, &[LAPTOP, phone, tablet, cloud]);
    // Two reforms name a voter that never places them.
    for _ in 0..2 {
        world.reform(LAPTOP, cloud, &[]);
    }
    meet(&mut world, &[LAPTOP, phone, tablet]);
    part(&mut world, &[LAPTOP, phone, tablet]);
    // The phone hears at once all that the tablet places, and keeps none of it when it goes back.
    world.reform_by_kit(tablet, tablet, &[]);
    world.write(tablet, "notes", b"lost");
    world.connect(phone, tablet);
    world.reform_by_kit(LAPTOP, phone, &[cloud]);
    part(&mut world, &[phone, tablet]);
    meet(&mut world, &[LAPTOP, phone]);
    meet(&mut world, &[LAPTOP, phone, tablet]);
    agree(&world, &[LAPTOP, phone, tablet], &["begin", "lost"]);
}

#[test]
fn others_follow_a_voter_that_passes_more_void_places_than_a_message_usually_holds() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    world.reform(LAPTOP, LAPTOP, &[]);
    for _ in 0..=ENTRIES_MAX {
        world.write(LAPTOP, "notes", b"again");
    }
    world.reform(phone, LAPTOP, &[cloud]);
    meet(&mut world, &[LAPTOP, phone]);
    let mut all = vec!["again"; ENTRIES_MAX + 1];
    all.push("begin");
    agree(&world, &[LAPTOP, phone], &all);
}

#[test]
fn what_was_ordered_before_keeps_its_order_where_its_bytes_are() {
    let (mut world, phone, cloud) = three();
    // The cloud peer orders the tasks first, although the log of notes comes before.
    let (first, second) = (["tasks", "notes"], ["notes", "tasks"]);
    for apps in [first, second] {
        part(&mut world, &[LAPTOP, cloud]);
        let before = world.effective(phone).len();
        for app in apps {
            world.write(phone, app, app.as_bytes());
            world.settle();
        }
        assert_eq!(world.effective(phone)[before..], apps);
        part(&mut world, &[phone, cloud]);
        // The laptop names the phone, which knows more than the reform does.
        world.reform(LAPTOP, phone, &[]);
        meet(&mut world, &[LAPTOP, phone]);
        assert_eq!(world.effective(phone)[before..], apps);
        assert_eq!(world.effective(LAPTOP), world.effective(phone));
        // The cloud peer votes again, for the next round.
        meet(&mut world, &[LAPTOP, phone, cloud]);
        world.plan(LAPTOP);
        world.settle();
        assert!(world.nodes[cloud].replica.status().sequencer);
    }
}

#[test]
fn a_device_that_the_reform_removes_is_heard_up_to_what_was_known_of_it() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, cloud]);
    world.write(phone, "notes", b"ordered, and unknown to the reform");
    world.settle();
    part(&mut world, &[phone, cloud]);
    world.reform(LAPTOP, LAPTOP, &[phone]);
    // The phone reached the cloud peer, which brings what it wrote.
    meet(&mut world, &[LAPTOP, cloud]);
    meet(&mut world, &[LAPTOP, phone]);
    agree_but_for(&world, &[LAPTOP, cloud], &["begin"]);
    let device = world.nodes[phone].replica.device();
    let logs = world.nodes[LAPTOP].replica.status().logs;
    let quarantined: u64 =
        logs.iter().filter(|log| log.log.author == device).map(|log| log.quarantined).sum();
    assert_eq!(quarantined, 1, "it is kept, and does not count");
}

#[track_caller]
fn agree_but_for(world: &World, devices: &[usize], bodies: &[&str]) {
    let applied = world.nodes[devices[0]].replica.applied();
    for at in devices {
        assert_eq!(world.nodes[*at].replica.applied(), applied);
        assert!(!world.nodes[*at].replica.keys().can_read() || world.effective(*at) == bodies);
    }
}

#[test]
fn who_was_let_in_today_may_not_reform_and_who_is_no_admin_cannot() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    let tablet = world.link(LAPTOP, Phone);
    assert_eq!(world.may_reform(tablet, tablet), Err(CommandError::NoAdmin));
    assert_eq!(world.may_reform(phone, phone), Ok(()));
    let mut young = World::new(Laptop);
    let phone = young.link(LAPTOP, Phone);
    let refused = young.may_reform(phone, phone).unwrap_err();
    let CommandError::Control { source } = refused else { panic!("{refused}") };
    assert!(matches!(*source, ControlError::Newcomer { .. }), "{source}");
}

#[test]
fn the_kit_reforms_where_no_admin_is_left_and_nothing_outweighs_it() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[LAPTOP, phone, cloud]);
    // The thief of the laptop reforms, and removes the phone.
    world.reform(LAPTOP, LAPTOP, &[phone, cloud]);
    world.write(LAPTOP, "notes", b"stolen");
    world.reform_by_kit(phone, phone, &[LAPTOP]);
    world.write(phone, "notes", b"mine");
    world.settle();
    assert_eq!(world.effective(phone), ["begin", "mine"]);
    meet(&mut world, &[phone, cloud]);
    meet(&mut world, &[LAPTOP, cloud]);
    meet(&mut world, &[LAPTOP, phone]);
    assert_eq!(world.effective(phone), ["begin", "mine"]);
    let device = world.nodes[LAPTOP].replica.device();
    for at in [phone, cloud] {
        assert!(!world.nodes[at].replica.control().committed_state().is_live(&device), "{at}");
    }
    assert_eq!(world.nodes[phone].replica.applied(), world.nodes[cloud].replica.applied());
}

#[test]
fn a_removed_device_does_not_come_back_by_a_reform() {
    let (mut world, phone, cloud) = three();
    part(&mut world, &[phone, cloud]);
    let device = world.nodes[phone].replica.device();
    world.command(LAPTOP, Command::Revoke { device, reason: RevokeReason::Lost });
    world.write(LAPTOP, "notes", b"after");
    world.settle();
    world.reform(phone, phone, &[LAPTOP]);
    world.write(phone, "notes", b"stolen");
    for other in [LAPTOP, cloud] {
        meet(&mut world, &[phone, other]);
    }
    meet(&mut world, &[LAPTOP, cloud]);
    agree(&world, &[LAPTOP, cloud], &["after", "begin"]);
    assert!(world.nodes[cloud].replica.status().sequencer);
}

#[test]
fn a_removed_device_does_not_come_back_by_the_reform_of_one_that_it_made_an_admin() {
    let (mut world, phone, cloud) = three();
    let tablet = world.link(LAPTOP, Phone);
    let admin = Capability::Admin;
    let devices = [phone, tablet].map(|at| world.nodes[at].replica.device());
    let state = world.nodes[LAPTOP].replica.control().state();
    assert_eq!(devices.map(|device| state.may(&device, admin)), [true, false]);
    meet(&mut world, &[LAPTOP, phone, tablet, cloud]);
    world.wait_a_day();
    part(&mut world, &[LAPTOP, phone, tablet, cloud]);
    world.connect(LAPTOP, cloud);
    let promotion = world.promotion(phone, tablet);
    let reason = RevokeReason::Lost;
    world.command(LAPTOP, Command::Revoke { device: devices[0], reason });
    world.write(LAPTOP, "notes", b"after");
    world.settle();
    world.command(tablet, Command::Take(Box::new(promotion)));
    world.reform(tablet, tablet, &[]);
    for other in [LAPTOP, cloud] {
        meet(&mut world, &[tablet, other]);
    }
    meet(&mut world, &[LAPTOP, cloud]);
    for at in [LAPTOP, cloud] {
        let state = world.nodes[at].replica.control().committed_state();
        assert!(!state.is_live(&devices[0]), "device {at} takes the removed one back");
    }
    agree(&world, &[LAPTOP, cloud], &["after", "begin"]);
}

#[test]
fn a_reform_that_forgets_what_lies_before_its_base_is_refused() {
    let (mut world, phone, cloud) = three();
    // A copy of the laptop from before the tablet was let in signs for an order behind it.
    let old = world.nodes[LAPTOP].replica.control().clone();
    world.link(LAPTOP, Phone);
    world.settle();
    let end = world.nodes[LAPTOP].replica.applied();
    let forged = world.forge_reform(LAPTOP, &old, end);
    let before = world.nodes[phone].replica.applied();
    world.step(phone, crate::Input::Command(crate::Ticket(3), Command::Take(Box::new(forged))));
    meet(&mut world, &[phone, cloud]);
    assert_eq!(world.nodes[phone].replica.applied(), before);
    assert!(!world.nodes[phone].replica.rewinds());
}

/// The phone was away, and goes on from before the checkpoint at which another device begins.
#[test]
fn a_reform_from_before_where_a_journal_begins_is_not_followed() {
    for decided_since in [false, true] {
        let (mut world, phone, cloud) = three();
        let late = world.link_by_kit(cloud, Laptop);
        world.settle();
        world.disconnect(phone, cloud);
        world.write(LAPTOP, "notes", b"late");
        if decided_since {
            world.link(LAPTOP, Phone);
        }
        world.settle();
        let chain = world.nodes[LAPTOP].replica.control().chain_from(1);
        for record in chain.into_iter().cloned().collect::<Vec<_>>() {
            world.command(late, Command::Take(Box::new(record)));
        }
        let base = world.base(LAPTOP);
        world.begin(late, base.clone());
        world.reform(phone, phone, &[cloud]);
        meet(&mut world, &[phone, late]);
        assert!(world.nodes[late].replica.is_overruled(), "{decided_since}");
        world.reopen(late, false);
        let replica = &world.nodes[late].replica;
        assert!(!replica.rewinds() && replica.applied() == base.seen, "{decided_since}");
    }
}

#[test]
fn places_that_came_while_a_weaker_reform_made_them_void_are_asked_for_again() {
    let (mut world, phone, cloud) = three();
    let tablet = world.link(LAPTOP, Phone);
    meet(&mut world, &[LAPTOP, phone, cloud, tablet]);
    part(&mut world, &[LAPTOP, phone, cloud, tablet]);
    world.connect(LAPTOP, cloud);
    world.connect(LAPTOP, tablet);
    world.stall(LAPTOP, tablet);
    world.stall(tablet, LAPTOP);
    world.write(LAPTOP, "notes", b"two");
    world.settle();
    world.disconnect(LAPTOP, cloud);
    world.reform(phone, cloud, &[]);
    world.connect(phone, tablet);
    world.disconnect(phone, tablet);
    world.go_on(LAPTOP, tablet);
    assert_eq!(world.effective(tablet), ["begin"]);
    world.reform_by_kit(LAPTOP, cloud, &[]);
    world.settle();
    world.go_on(tablet, LAPTOP);
    assert_eq!(world.effective(tablet), ["begin", "two"]);
}

/// The laptop removes a device and is lost; the phone, which had not heard of that, reforms.
fn removal_behind_a_reform(removes_laptop: bool) -> (World, usize, DeviceId) {
    let (mut world, phone, cloud) = three();
    let stolen = world.link(LAPTOP, DeviceKind::Browser);
    meet(&mut world, &[LAPTOP, phone, cloud]);
    part(&mut world, &[LAPTOP, phone, cloud, stolen]);
    world.connect(LAPTOP, cloud);
    let device = world.nodes[stolen].replica.device();
    world.command(LAPTOP, Command::Revoke { device, reason: RevokeReason::Lost });
    world.settle();
    assert!(!world.nodes[cloud].replica.control().committed_state().is_live(&device));
    world.disconnect(LAPTOP, cloud);
    world.reform(phone, phone, if removes_laptop { &[LAPTOP] } else { &[] });
    meet(&mut world, &[phone, cloud]);
    (world, phone, device)
}

#[test]
fn a_removal_that_a_reform_went_back_on_is_said_again_without_its_author() {
    let (world, phone, stolen) = removal_behind_a_reform(false);
    assert!(!world.nodes[phone].replica.control().committed_state().is_live(&stolen));
    assert_eq!(world.nodes[phone].replica.removals_overruled(), []);
}

#[test]
fn a_removal_by_a_device_that_the_reform_removed_is_told_of() {
    let (mut world, phone, stolen) = removal_behind_a_reform(true);
    let told = |world: &World| Some(world.nodes[phone].replica.removals_overruled().pop()?.device);
    assert_eq!(told(&world), Some(stolen));
    world.reopen(phone, true);
    world.step(phone, crate::Input::Opened);
    assert_eq!(told(&world), Some(stolen));
    let newcomer = world.link(phone, Phone);
    meet(&mut world, &[phone, newcomer]);
    assert_eq!(world.nodes[newcomer].replica.removals_overruled().len(), 1);
    world.command(phone, Command::Revoke { device: stolen, reason: RevokeReason::Lost });
    assert_eq!(told(&world), None);
}

#[test]
fn a_removal_by_a_reform_that_lost_is_told_of() {
    let (mut world, phone, cloud) = three();
    let stolen = world.link(LAPTOP, DeviceKind::Browser);
    meet(&mut world, &[LAPTOP, phone, cloud]);
    part(&mut world, &[LAPTOP, phone, cloud, stolen]);
    world.reform(LAPTOP, LAPTOP, &[stolen]);
    meet(&mut world, &[LAPTOP, cloud]);
    world.disconnect(LAPTOP, cloud);
    world.reform_by_kit(phone, phone, &[]);
    meet(&mut world, &[phone, cloud]);
    let told = world.nodes[phone].replica.removals_overruled().pop().map(|one| one.device);
    assert_eq!(told, Some(world.nodes[stolen].replica.device()));
}
