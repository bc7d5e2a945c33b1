//! Many sets of blocks on their way to another device.

use super::world::World;
use crate::peers::backlogs::IDLE_TICKS_MAX;
use crate::peers::offers::NAMES_MAX;
use crate::pins::KEPT_MAX;
use crate::rows::pin_key;
use crate::{Effect, Input, Manifest, Message, PinPurpose, PinSet};
use rhizome_block::Block;
use rhizome_identity::DeviceId;
use rhizome_identity::DeviceKind::{Browser, CloudPeer, Desktop, Laptop};
use rhizome_log::{Index, WriteBatch};

/// A set of so many blocks, which nothing else has.
fn picture(n: u16, blocks: u8) -> PinSet {
    let block = |m| Block::raw([&n.to_be_bytes()[..], &[m]].concat());
    let blocks: Vec<Block> = (0..blocks).map(block).collect();
    let cids = blocks.iter().map(|block| block.cid).collect();
    PinSet::attachment(cids, blocks)
}

fn said(world: &World, at: usize) -> impl Iterator<Item = &Message> {
    world.nodes[at].log.iter().filter_map(|effect| match effect {
        Effect::Send(_, message) => Some(message),
        _ => None,
    })
}

fn offers(world: &World, at: usize) -> usize {
    said(world, at).filter(|message| matches!(message, Message::Offer { .. })).count()
}

#[test]
fn each_of_many_sets_is_offered_once() {
    let mut world = World::new(Laptop);
    let other = world.link(0, Desktop);
    world.disconnect(0, other);
    (0..12).for_each(|n| world.pin(0, picture(n, 40)));
    (12..24).for_each(|n| world.pin(0, picture(n, 1)));
    world.connect(0, other);
    assert_eq!((world.pins(other).len(), offers(&world, 0), offers(&world, other)), (24, 24, 0));
}

/// How many blocks each message of a node had that had any.
fn blocks_sent(world: &World, at: usize) -> Vec<usize> {
    let counts = said(world, at).filter_map(|message| match message {
        Message::Blocks { blocks } => Some(blocks.len()),
        _ => None,
    });
    counts.filter(|count| *count > 0).collect()
}

#[test]
fn blocks_come_in_messages_that_a_slow_line_carries_in_seconds() {
    let mut world = World::new(Laptop);
    let other = world.link(0, Desktop);
    world.connect(0, other);
    let blocks: Vec<Block> = (0..7).map(|n| Block::raw(vec![n; 50_000])).collect();
    world.pin(0, PinSet::attachment(blocks.iter().map(|block| block.cid).collect(), blocks));
    world.settle();
    assert_eq!(blocks_sent(&world, 0), [3, 3, 1]);
}

/// A laptop, a desktop and a third device, all connected; only the desktop is heard by the laptop.
fn triangle() -> (World, usize, usize) {
    let mut world = World::new(Laptop);
    let (desk, third) = (world.link(0, Desktop), world.link(0, Desktop));
    for (a, b) in [(0, third), (0, desk), (desk, third)] {
        world.connect(a, b);
    }
    world.stall(third, 0);
    (world, desk, third)
}

#[test]
fn a_quick_holder_brings_what_a_slow_one_was_asked_for() {
    let (mut world, _, third) = triangle();
    (0..4).for_each(|n| world.pin(0, picture(n, 3)));
    world.settle();
    assert_eq!(world.pins(third).len(), 4);
}

#[test]
fn with_a_timer_a_second_holder_waits_until_the_first_is_overdue() {
    let (mut world, desk, third) = triangle();
    world.step(third, Input::TimerStarted);
    (0..4).for_each(|n| world.pin(0, picture(n, 3)));
    for _ in 0..IDLE_TICKS_MAX {
        world.settle();
        assert!(blocks_sent(&world, desk).is_empty() && world.nodes[third].replica.needs_timer());
        world.step(third, Input::TimerFired);
    }
    world.settle();
    assert_eq!((world.pins(third).len(), world.nodes[third].replica.needs_timer()), (4, false));
}

/// The laptop keeps a set, though blocks of it may be missing, as after a restore or damage.
fn pin_as_it_is(world: &mut World, PinSet { purpose, cids, mut blocks, .. }: PinSet) {
    let laptop = &world.nodes[0];
    let manifest = crate::Manifest::new(purpose, laptop.replica.applied(), cids, Vec::new());
    blocks.push(manifest.sign(&laptop.keys.signing));
    world.step(0, Input::Keep(crate::Ticket(0), blocks));
}

/// The desktop has lost a race for one picture. Now the third device has asked the laptop for all
/// of `set`, of which the desktop has every block; the laptop has not heard the question yet.
fn asked_of_the_laptop(set: PinSet) -> (World, usize, usize) {
    let (mut world, desk, third) = triangle();
    world.stall(third, desk);
    world.pin(0, picture(1, 3));
    for holder in [0, desk] {
        world.settle();
        world.go_on(third, holder);
    }
    world.settle();
    world.nodes[desk].log.clear();

    world.stall(third, 0);
    world.step(desk, Input::Keep(crate::Ticket(0), picture(0, 3).blocks));
    pin_as_it_is(&mut world, set);
    world.settle();
    assert_eq!((world.pins(desk).len(), world.pins(third).len()), (2, 1));
    (world, desk, third)
}

#[test]
fn a_set_that_two_equally_quick_peers_have_is_downloaded_once() {
    let (mut world, desk, third) = asked_of_the_laptop(picture(0, 3));
    world.go_on(third, 0);
    world.settle();
    assert_eq!((world.pins(third).len(), blocks_sent(&world, desk)), (2, vec![]));
}

#[test]
fn who_lost_a_race_long_ago_races_again() {
    let (mut world, _, third) = asked_of_the_laptop(picture(0, 3));
    world.wait_a_day();
    world.pin(0, picture(2, 3));
    world.settle();
    assert_eq!(world.pins(third).len(), 3);
}

#[test]
fn what_one_peer_lacks_is_asked_of_another() {
    let mut lacking = picture(0, 3);
    lacking.blocks.pop();
    let (mut world, desk, third) = asked_of_the_laptop(lacking);
    world.go_on(third, 0);
    world.settle();
    assert_eq!((world.pins(third).len(), blocks_sent(&world, desk)), (2, vec![1]));
}

#[test]
fn what_a_peer_owes_is_asked_of_another_once_it_has_stalled_or_was_silent_for_long() {
    for has_stalled in [true, false] {
        let (mut world, _, third) = asked_of_the_laptop(picture(0, 3));
        if has_stalled {
            world.step(third, Input::PeerStalled(world.nodes[0].replica.device()));
        } else {
            world.wait_a_day();
            world.step_all(third, Vec::new());
        }
        world.settle();
        assert_eq!(world.pins(third).len(), 2);
    }
}

#[test]
fn a_browser_is_offered_none() {
    let mut world = World::new(Laptop);
    let browser = world.link(0, Browser);
    world.connect(0, browser);
    world.pin(0, picture(0, 1));
    world.settle();
    assert_eq!(offers(&world, 0), 0);
}

#[test]
fn a_peer_that_does_not_answer_is_offered_few() {
    let mut world = World::new(Laptop);
    let other = world.link(0, Desktop);
    world.connect(0, other);
    world.stall(other, 0);
    (0..100).for_each(|n| world.pin(0, picture(n, 2)));
    world.settle();
    assert_eq!(offers(&world, 0), 32);
    world.go_on(other, 0);
    world.settle();
    assert_eq!(world.pins(other).len(), 100);
}

#[test]
fn sets_that_are_not_whole_here_keep_no_others_waiting() {
    let mut world = World::new(Laptop);
    let other = world.link(0, Desktop);
    world.connect(0, other);
    for n in 0..5 {
        let mut lacking = picture(n, 40);
        lacking.blocks.pop();
        pin_as_it_is(&mut world, lacking);
    }
    world.pin(0, picture(5, 40));
    world.settle();
    assert_eq!(world.pins(other).len(), 1);
}

#[test]
fn sets_that_a_hello_has_no_room_for_are_named_behind_it() {
    let mut world = World::new(Laptop);
    let other = world.link(0, Desktop);
    world.disconnect(0, other);
    // Checkpoints, which this peer is not offered. Rows need no signature that holds.
    let replica = &world.nodes[0].replica;
    let list = Manifest::new(PinPurpose::Snapshot, replica.applied(), Vec::new(), Vec::new());
    let bytes = list.sign(replica.keys().signing()).bytes;
    let mut rows = WriteBatch::default();
    for n in 0..=NAMES_MAX {
        rows.put(pin_key(&Block::raw(n.to_be_bytes().to_vec()).cid), bytes.clone());
    }
    world.nodes[0].index.write(rows).unwrap();
    world.connect(0, other);
    let named = said(&world, 0).filter_map(|message| match message {
        Message::Hello(hello) => Some(hello.pins.len()),
        Message::Kept { pins } => Some(pins.len()),
        _ => None,
    });
    assert_eq!(named.filter(|count| *count > 0).collect::<Vec<_>>(), [NAMES_MAX, 1]);
}

/// A laptop, the first node, that is connected to its host.
fn hosted() -> (World, usize, DeviceId) {
    let mut world = World::new(Laptop);
    let host = world.link(0, CloudPeer);
    world.connect(0, host);
    let laptop = world.nodes[0].replica.device();
    (world, host, laptop)
}

#[test]
fn sets_that_a_tenant_makes_up_fill_nothing_on_a_host() {
    let (mut world, host, laptop) = hosted();
    let rows = world.rows(host).len();
    let pins = (0..KEPT_MAX + 9).map(|n| Block::raw(n.to_be_bytes().to_vec()).cid).collect();
    world.step(host, Input::PeerSaid(laptop, Message::Kept { pins }));
    assert_eq!(world.rows(host).len(), rows);
    assert_eq!(world.nodes[host].replica.peers.get(&laptop).unwrap().kept.len(), KEPT_MAX);
    (0..9).for_each(|n| world.pin(0, picture(n, 40)));
    world.settle();
    assert_eq!(world.pins(host).len(), 9);
}

#[test]
fn offers_that_no_blocks_follow_give_way_on_a_host() {
    let (mut world, host, laptop) = hosted();
    for n in 0..40 {
        let node = &world.nodes[0];
        let (seen, cids) = (node.replica.applied(), picture(n, 1).cids);
        let list = Manifest::new(PinPurpose::Attachment, seen, cids, vec![0; 1 << 20]);
        let manifest = list.sign(&node.keys.signing).bytes.into();
        world.step(host, Input::PeerSaid(laptop, Message::Offer { manifest }));
    }
    assert_eq!(world.nodes[host].replica.transfers.set_count(), 32);
    world.pin(0, picture(99, 3));
    world.settle();
    assert_eq!(world.pins(host).len(), 1);
}
