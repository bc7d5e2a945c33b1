//! Many sets of blocks on their way to another device.

use super::world::World;
use crate::pins::offers::NAMES_MAX;
use crate::rows::pin_key;
use crate::{Effect, Manifest, Message, PinPurpose, PinSet};
use rhizome_block::Block;
use rhizome_identity::DeviceKind::{Browser, Desktop, Laptop};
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
        world.pin(0, lacking);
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
