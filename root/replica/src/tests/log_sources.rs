//! News that several peers know comes from one of them, and from another once that one is gone.

use super::world::World;
use crate::{Effect, Input, Message};
use rhizome_identity::DeviceKind::{Laptop, Phone};

/// Laptop 0, which writes, and two phones; all are connected.
fn triangle() -> (World, usize, usize) {
    let mut world = World::new(Laptop);
    let (one, two) = (world.link(0, Phone), world.link(0, Phone));
    for (a, b) in [(0, one), (0, two), (one, two)] {
        world.connect(a, b);
    }
    world.settle();
    (world, one, two)
}

/// Runs that a node was sent by another so far.
fn runs(world: &World, from: usize, to: usize) -> usize {
    let to = world.nodes[to].replica.device();
    let is = |effect: &&Effect| match effect {
        Effect::Send(device, Message::Run { .. }) => *device == to,
        _ => false,
    };
    world.nodes[from].log.iter().filter(is).count()
}

fn write(world: &mut World, count: usize) {
    for n in 0..count {
        world.write(0, "notes", format!("note {n}").as_bytes());
        world.settle();
    }
}

#[test]
fn news_of_several_peers_comes_from_one_of_them() {
    let (mut world, one, two) = triangle();
    write(&mut world, 3);
    let before = (runs(&world, one, two), runs(&world, two, one), runs(&world, 0, one));
    write(&mut world, 10);
    let after = (runs(&world, one, two), runs(&world, two, one), runs(&world, 0, one));
    assert_eq!(after, (before.0, before.1, before.2 + 10));
    assert_eq!(runs(&world, one, 0) + runs(&world, two, 0), 0, "nobody is sent its own events");
}

#[test]
fn a_backlog_comes_in_runs_that_a_slow_line_carries_in_seconds() {
    let mut world = World::new(Laptop);
    let phone = world.link(0, Phone);
    world.disconnect(0, phone);
    for _ in 0..30 {
        world.write(0, "notes", &vec![7; 50_000]);
    }
    world.connect(0, phone);
    assert_eq!((runs(&world, 0, phone), world.effective(phone).len()), (10, 30));
}

/// Writes events of which each is a run by itself.
fn write_long(world: &mut World, count: usize) {
    for _ in 0..count {
        world.write(0, "notes", &vec![7; 150_000]);
        world.settle();
    }
}

/// Connects a node to two others over equal lines, of which the first is just ahead.
fn catch_up(world: &mut World, node: usize, holders: [usize; 2]) {
    for holder in holders {
        world.stall(holder, node);
        world.connect(holder, node);
    }
    while world.stalled.values().any(|line| !line.is_empty()) {
        for holder in holders {
            let line = world.stalled.get_mut(&(holder, node)).unwrap();
            let is_run = |said: &Option<Message>| matches!(said, Some(Message::Run { .. }));
            let one_run = line.iter().position(is_run).map_or(line.len(), |at| at + 1);
            let said: Vec<Message> = line.drain(..one_run).flatten().collect();
            let from = world.nodes[holder].replica.device();
            said.into_iter().for_each(|message| world.step(node, Input::PeerSaid(from, message)));
            world.settle();
        }
    }
}

/// More runs than may be under way at once.
const LONG_BACKLOG: usize = 80;

#[test]
fn what_an_author_that_was_put_back_lacks_of_its_log_comes_from_another() {
    let (mut world, one, two) = triangle();
    [0, one].into_iter().for_each(|holder| world.disconnect(holder, two));
    write_long(&mut world, 4);
    let backup = world.fork(0);
    write_long(&mut world, LONG_BACKLOG - 4);
    world.disconnect(0, one);
    world.restore(0, backup);
    catch_up(&mut world, two, [0, one]);
    assert_eq!(world.effective(two).len(), LONG_BACKLOG);
}

#[test]
fn a_quick_peer_that_is_behind_keeps_no_other_from_sending_the_rest() {
    let (mut world, behind, two) = triangle();
    let ahead = world.link(0, Phone);
    world.connect(0, ahead);
    [0, behind].into_iter().for_each(|holder| world.disconnect(holder, two));
    write_long(&mut world, LONG_BACKLOG);
    world.disconnect(0, behind);
    write_long(&mut world, 2 * LONG_BACKLOG);
    catch_up(&mut world, two, [behind, ahead]);
    assert_eq!(world.effective(two).len(), 3 * LONG_BACKLOG);
}

#[test]
fn a_newcomer_knows_that_a_peer_is_behind_whoever_let_it_in() {
    let (mut world, one, two) = triangle();
    [one, two].into_iter().for_each(|phone| world.disconnect(0, phone));
    write(&mut world, 3);
    let newcomer = world.link(0, Phone);
    let has_all = |world: &World| world.nodes[newcomer].replica.is_as_far_as_its_admission();
    world.connect(one, newcomer);
    assert!(!has_all(&world));
    world.connect(0, newcomer);
    assert!(has_all(&world) && world.nodes[0].replica.is_as_far_as_its_admission());
}

#[test]
fn a_log_is_wanted_from_another_peer_once_who_brought_it_is_gone() {
    let (mut world, one, two) = triangle();
    write(&mut world, 3);
    world.disconnect(0, two);
    write(&mut world, 5);
    assert_eq!(world.effective(two), world.effective(0));
    assert_eq!(world.effective(two).len(), 8);
    assert!(runs(&world, one, two) > 0);
}

#[test]
fn a_log_is_wanted_from_another_peer_while_the_connection_to_its_author_has_stalled() {
    let (mut world, _, two) = triangle();
    write(&mut world, 3);
    world.cut(0, two);
    write(&mut world, 1);
    assert_eq!(world.effective(two).len(), 3);
    world.step(two, Input::PeerStalled(world.nodes[0].replica.device()));
    world.settle();
    assert_eq!(world.effective(two).len(), 4);
}

#[test]
fn what_was_told_before_its_bringer_left_is_wanted_at_once() {
    let (mut world, one, two) = triangle();
    write(&mut world, 3);
    // The laptop's next run to the second phone is lost with the link; the first phone's word of
    // it is not.
    world.cut(0, two);
    write(&mut world, 1);
    assert_eq!(world.effective(two).len(), 3);
    let gone = world.nodes[0].replica.device();
    world.step(two, Input::PeerDown(gone));
    world.settle();
    assert_eq!(world.effective(two).len(), 4);
    assert!(runs(&world, one, two) > 0);
}

/// Phones one and two each have an event from the other before the hub, which knows both, sends it.
fn crossing(mut world: World, hub: usize, one: usize, two: usize) {
    // Phone two has the first event from phone one, and tells the hub so, slowly.
    world.stall(hub, two);
    world.stall(two, hub);
    write(&mut world, 1);
    world.go_on(hub, two);
    // Phone one has the second event from phone two.
    world.stall(hub, one);
    write(&mut world, 1);
    world.go_on(hub, one);
    world.go_on(two, hub);
    write(&mut world, 1);
    assert_eq!(world.effective(one).len(), 3);
    assert_eq!(world.effective(two).len(), 3);
}

#[test]
fn two_replicas_never_wait_for_each_other() {
    let (world, one, two) = triangle();
    crossing(world, 0, one, two);
}

#[test]
fn two_replicas_far_from_the_author_never_wait_for_each_other() {
    let (mut world, one, two) = triangle();
    let hub = world.link(0, Laptop);
    world.disconnect(0, one);
    world.disconnect(0, two);
    for other in [0, one, two] {
        world.connect(hub, other);
    }
    crossing(world, hub, one, two);
}
