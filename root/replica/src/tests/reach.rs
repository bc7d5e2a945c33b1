//! Those that decide count as reached through a peer, for as long as that peer reaches them.

use super::world::World;
use crate::{Effect, Input, Message};
use rhizome_identity::DeviceKind::{Browser, CloudPeer, HomeServer, Laptop};

/// Home server 0, which decides, then a cloud peer, a laptop and a browser: each meets the next.
fn chain() -> (World, [usize; 3]) {
    let mut world = World::new(HomeServer);
    let others = [CloudPeer, Laptop, Browser].map(|kind| world.link(0, kind));
    let [cloud, laptop, browser] = others;
    // Each hears of the others first.
    others.iter().for_each(|other| world.connect(0, *other));
    world.disconnect(0, laptop);
    world.disconnect(0, browser);
    world.connect(cloud, laptop);
    world.connect(laptop, browser);
    world.settle();
    (world, others)
}

fn may_order(world: &World, nodes: [usize; 3]) -> [bool; 3] {
    nodes.map(|at| world.nodes[at].replica.may_order())
}

#[test]
fn a_voter_is_reached_through_a_laptop_and_a_cloud_peer_until_a_link_ends() {
    let (mut world, all @ [cloud, laptop, browser]) = chain();
    assert_eq!(may_order(&world, all), [true; 3]);
    assert!(world.nodes[browser].replica.is_current());
    let device = |at: usize| world.nodes[at].replica.device();
    let relayed = [(device(0), device(laptop)), (device(cloud), device(laptop))];
    assert_eq!(world.nodes[browser].replica.relayed(), relayed.into());

    world.disconnect(cloud, laptop);
    world.settle();
    assert_eq!(may_order(&world, all), [true, false, false]);
    world.connect(cloud, laptop);
    assert_eq!(may_order(&world, all), [true; 3]);
}

#[test]
fn no_word_of_a_voter_that_left_goes_in_a_circle() {
    let (mut world, all @ [cloud, _, browser]) = chain();
    world.connect(cloud, browser);
    assert_eq!(may_order(&world, all), [true; 3]);
    world.disconnect(0, cloud);
    world.settle();
    assert_eq!(may_order(&world, all), [false; 3]);
}

#[test]
fn a_cloud_peer_is_not_told_who_meets_whom() {
    let (world, [cloud, ..]) = chain();
    let host = world.nodes[cloud].replica.device();
    let is_told =
        |effect: &Effect| matches!(effect, Effect::Send(to, Message::Reach { .. }) if *to == host);
    assert!(!world.nodes.iter().any(|node| node.log.iter().any(is_told)));
}

#[test]
fn nobody_is_current_through_a_peer_that_has_yet_to_catch_up() {
    let (mut world, [cloud, laptop, _]) = chain();
    world.disconnect(0, cloud);
    world.write(0, "notes", b"meanwhile");
    world.settle();
    let [home, host] = [0, cloud].map(|at| world.nodes[at].replica.device());
    // The cloud peer hears the hello of the home server, which does not hear its answer yet.
    world.stall(cloud, 0);
    world.connect(0, cloud);
    assert!(world.nodes[cloud].replica.may_order());
    assert!(!world.nodes[laptop].replica.is_current());
    world.go_on(cloud, 0);
    assert!(world.nodes[laptop].replica.is_current());
    assert_eq!(world.effective(laptop).len(), 1);

    world.step(laptop, Input::PeerSaid(host, Message::Reach { devices: vec![host], order: 0 }));
    assert!(!world.nodes[laptop].replica.reaches_voter(&home), "the last word counts");
}

#[test]
fn nobody_is_current_by_a_word_that_overtook_the_order() {
    let (mut world, [cloud, laptop, browser]) = chain();
    world.disconnect(0, cloud);
    world.settle();
    let [home, host] = [0, cloud].map(|at| world.nodes[at].replica.device());
    let order = world.nodes[0].replica.applied().i + 1;
    world.step(laptop, Input::PeerSaid(host, Message::Reach { devices: vec![home], order }));
    world.settle();
    let is_current =
        |world: &World| [laptop, browser].map(|at| world.nodes[at].replica.is_current());
    assert_eq!(may_order(&world, [0, laptop, browser]), [true; 3]);
    assert_eq!(is_current(&world), [false; 2]);

    world.write(0, "notes", b"overtaken");
    world.connect(0, cloud);
    assert_eq!(is_current(&world), [true; 2]);
}

#[test]
fn nobody_is_reached_through_a_host_without_room() {
    let (mut world, all @ [cloud, ..]) = chain();
    world.step(cloud, Input::NoRoom);
    world.settle();
    assert_eq!(may_order(&world, all), [true, false, false]);
}

#[test]
fn an_order_that_a_host_made_up_is_not_waited_for_once_it_says_otherwise() {
    let (mut world, [cloud, laptop, browser]) = chain();
    let [home, host] = [0, cloud].map(|at| world.nodes[at].replica.device());
    let mut say = |devices, order| {
        world.step(laptop, Input::PeerSaid(host, Message::Reach { devices, order }));
        world.settle();
        world.nodes[browser].replica.is_current()
    };
    assert!(!say(vec![], 0));
    assert!(!say(vec![home], u64::MAX));
    assert!(say(vec![home], 0));
}

#[test]
fn a_voter_that_is_cut_off_from_the_others_is_not_enough_for_who_meets_only_it() {
    let mut world = World::new(HomeServer);
    let [second, third, browser] =
        [HomeServer, HomeServer, Browser].map(|kind| world.link(0, kind));
    [second, third, browser].iter().for_each(|other| world.connect(0, *other));
    world.plan(0);
    world.settle();
    assert_eq!(world.nodes[browser].replica.control().committed_state().voters().len(), 3);
    world.disconnect(0, second);
    world.settle();
    assert!(world.nodes[browser].replica.may_order(), "two of three");
    world.disconnect(0, third);
    world.settle();
    assert!(!world.nodes[browser].replica.may_order());
}
