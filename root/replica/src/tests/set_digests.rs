//! Handshakes that compare digests of the sets.

use super::world::World;
use crate::{CachePolicy, Command, Effect, Input, Message, PinSet};
use rhizome_block::Block;
use rhizome_identity::DeviceKind::{CloudPeer, Desktop, Laptop};
use std::ops::Range;

const POD: usize = 0;
const HOST: usize = 1;

fn save(world: &mut World, at: usize, numbers: Range<u32>) {
    for n in numbers {
        let block = Block::raw(n.to_be_bytes().to_vec());
        world.pin(at, PinSet::files(vec![block.cid], vec![block]));
    }
    world.settle();
}

fn hosted(sets: u32) -> World {
    let mut world = World::new(Laptop);
    assert_eq!(world.link(POD, CloudPeer), HOST);
    world.connect(POD, HOST);
    save(&mut world, POD, 0..sets);
    world
}

fn evict_all(world: &mut World) {
    let (pod, limit_bytes) = (&world.nodes[POD], Some(0));
    let policy = CachePolicy { limit_bytes, ..CachePolicy::default() };
    let change = pod.replica.cache_view().plan(&pod.index, &policy).unwrap().change.unwrap();
    world.command(POD, Command::Cache(Box::new(change)));
    world.settle();
}

/// Connects two devices again, and returns all messages.
fn reconnect(world: &mut World, a: usize, b: usize) -> Vec<Message> {
    world.disconnect(a, b);
    world.nodes.iter_mut().for_each(|node| node.log.clear());
    world.connect(a, b);
    let effects = world.nodes.iter().flat_map(|node| &node.log);
    effects
        .filter_map(|it| if let Effect::Send(_, it) = it { Some(it.clone()) } else { None })
        .collect()
}

fn bytes(messages: &[Message]) -> usize {
    messages.iter().map(|message| message.to_bytes().unwrap().len()).sum()
}

fn has_digests(messages: &[Message]) -> bool {
    messages.iter().any(|message| matches!(message, Message::Sets(_)))
}

fn offers(messages: &[Message]) -> usize {
    messages.iter().filter(|message| matches!(message, Message::Offer { .. })).count()
}

/// How many sets `at` believes `holder` to hold.
fn credited(world: &World, at: usize, holder: usize) -> usize {
    let holder = world.nodes[holder].replica.device();
    world.pins(at).values().filter(|(_, holders)| holders.contains(&holder)).count()
}

#[test]
fn ten_times_the_sets_at_most_double_the_traffic_of_a_reconnection() {
    let traffic = |sets| {
        let mut world = hosted(sets);
        let unchanged = bytes(&reconnect(&mut world, POD, HOST));
        world.disconnect(POD, HOST);
        save(&mut world, POD, sets..sets + 1);
        let changed = reconnect(&mut world, POD, HOST);
        assert_eq!((offers(&changed), credited(&world, POD, HOST)), (1, sets as usize + 1));
        evict_all(&mut world);
        let evicted = reconnect(&mut world, POD, HOST);
        assert!(evicted.iter().any(|message| matches!(message, Message::Declined { .. })));
        assert_eq!(offers(&evicted), 0);
        [unchanged, bytes(&changed), bytes(&evicted)]
    };
    let (few, many) = (traffic(70), traffic(700));
    println!("bytes with 70 and 700 sets: {few:?}, {many:?}");
    assert!(few.iter().zip(many).all(|(few, many)| many <= 2 * few), "{few:?}, {many:?}");
}

#[test]
fn a_restored_host_loses_its_acknowledgements_and_gets_what_the_pod_still_has() {
    let mut world = hosted(100);
    let earlier = world.fork(HOST);
    save(&mut world, POD, 100..103);
    evict_all(&mut world);
    save(&mut world, POD, 103..105);
    assert_eq!(credited(&world, POD, HOST), 105);
    world.disconnect(POD, HOST);
    world.restore(HOST, earlier);
    let messages = reconnect(&mut world, POD, HOST);
    assert!(has_digests(&messages));
    assert_eq!((offers(&messages), credited(&world, POD, HOST)), (2, 102));
    let host = world.nodes[HOST].replica.device();
    assert_eq!(world.nodes[POD].replica.sets_of(&host).count(), 102);
}

#[test]
fn a_pod_learns_which_sets_another_has_evicted_and_offers_none_of_them() {
    let mut world = hosted(80);
    let desk = world.link(POD, Desktop);
    world.connect(POD, desk);
    world.connect(desk, HOST);
    world.disconnect(POD, desk);
    assert_eq!(credited(&world, desk, POD), 80);
    evict_all(&mut world);
    save(&mut world, POD, 80..81);
    let messages = reconnect(&mut world, POD, desk);
    assert!(has_digests(&messages));
    assert_eq!((offers(&messages), credited(&world, desk, POD)), (0, 1));
    assert_eq!(credited(&world, POD, desk), 81);
    assert!(world.nodes[desk].replica.status().peers.iter().any(|peer| peer.is_rest_declined));
}

#[test]
fn a_peer_that_proposes_nothing_gets_the_list() {
    for silent in [POD, HOST] {
        let mut world = hosted(70);
        world.nodes[silent].replica.set_compared_sets_min(usize::MAX);
        let messages = reconnect(&mut world, POD, HOST);
        let lists =
            messages.iter().filter(|it| matches!(it, Message::Hello(it) if it.pins.len() == 70));
        assert_eq!((lists.count(), has_digests(&messages), offers(&messages)), (2, false, 0));
    }
}

#[test]
fn a_set_that_is_saved_during_the_comparison_is_offered() {
    for carried in 0..8 {
        let mut world = hosted(70);
        // Both sides start a new session on the same link.
        for (at, peer) in [(POD, HOST), (HOST, POD)] {
            let peer = world.nodes[peer].replica.device();
            world.step(at, Input::PeerUp(peer));
        }
        (0..carried).for_each(|_| _ = world.carry_one());
        save(&mut world, POD, 70..71);
        assert_eq!((world.pins(HOST).len(), credited(&world, POD, HOST)), (71, 71), "{carried}");
    }
}

#[test]
fn a_device_that_does_not_know_the_proposer_asks_for_its_records() {
    let mut world = hosted(70);
    world.disconnect(POD, HOST);
    let desk = world.link(POD, Desktop);
    world.connect(POD, desk);
    let messages = reconnect(&mut world, desk, HOST);
    assert!(messages.contains(&Message::Introduce));
    assert_eq!(credited(&world, desk, HOST), 70);
}
