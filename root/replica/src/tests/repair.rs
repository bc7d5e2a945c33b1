//! Damaged blocks, and who has good copies of them.

use super::world::{Node, World};
use crate::{Effect, Input, Inventory, Lost, Message, Outcome, PinSet, Repair, Source, Ticket};
use rhizome_block::Block;
use rhizome_identity::DeviceKind::{CloudPeer, Laptop, Phone};
use std::collections::BTreeMap;

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// What is not whole on the disk of a node.
fn lost(node: &Node) -> Vec<Lost> {
    let mut inventory = Inventory::of(&node.index).unwrap();
    node.shelf.whole().iter().for_each(|(place, cid, _)| inventory.found(*place, cid));
    inventory.lost(&node.index).unwrap()
}

fn begin(world: &mut World, at: usize) {
    let node = &world.nodes[at];
    let repair = Repair { lost: lost(node), gaps: node.shelf.gaps() };
    world.step(at, Input::Repair(Ticket(5), Box::new(repair)));
}

/// Who had good copies, once a repair has ended.
fn outcome(node: &Node) -> Option<Vec<Option<Source>>> {
    node.log.iter().rev().find_map(|effect| match effect {
        Effect::Done(Ticket(5), Outcome::Repaired { from }) => Some(from.clone()),
        _ => None,
    })
}

/// Rows that follow from blocks: what others keep, they say again.
fn rows(world: &World, at: usize) -> Rows {
    let rows = world.rows(at).into_iter();
    rows.filter(|(key, _)| key[0] != crate::space::KEPT).collect()
}

/// Opens a node from its blocks alone: it is what it was.
#[track_caller]
fn is_the_same_anew(world: &mut World, at: usize, what: &str) {
    let (before, effective) = (rows(world, at), world.effective(at));
    world.reopen(at, false);
    let after = rows(world, at);
    let other = |(key, row): &(&Vec<u8>, &Vec<u8>)| after.get(*key) != Some(*row);
    let lost: Vec<u8> = before.iter().filter(other).map(|(key, _)| key[0]).collect();
    assert!(lost.is_empty(), "{what}: rows of these spaces are others: {lost:?}");
    assert_eq!((after.len(), world.effective(at)), (before.len(), effective));
}

/// A laptop, a phone and a cloud peer that hold the same, sealed blocks included.
fn household() -> World {
    let mut world = World::new(Laptop);
    world.write(0, "notes", b"before");
    let (phone, cloud) = (world.link(0, Phone), world.link(0, CloudPeer));
    world.connect(0, phone);
    world.connect(0, cloud);
    for n in 0..10 {
        world.write(0, "notes", format!("laptop {n}").as_bytes());
        world.write(phone, "tasks", format!("phone {n}").as_bytes());
    }
    let blocks: Vec<Block> = (0..5u32).map(|n| Block::raw(vec![n as u8; 100])).collect();
    let cids = blocks.iter().map(|block| block.cid).collect();
    let set = PinSet::attachment(cids, blocks);
    world.pin(0, set);
    world.settle();
    world
}

#[test]
fn whatever_is_damaged_is_repaired_and_an_index_built_anew_is_the_same() {
    let mut asked = 0;
    // Single blocks, and several in a row.
    for (at, (page, every)) in [0, 1, 2].into_iter().flat_map(|at| {
        [(1, 2), (1, 3), (1, 5), (3, 2), (4, 3), (7, 3), (20, 2)].map(|pages| (at, pages))
    }) {
        for first in 0..every {
            let mut world = household();
            let count = world.nodes[at].shelf.count();
            let effective = world.effective(at);
            world.nodes[at].shelf.damage(|block| block / page % every == first);
            let gone = lost(&world.nodes[at]);
            begin(&mut world, at);
            world.settle();
            let from = outcome(&world.nodes[at]).expect("a repair ends");
            assert_eq!(from.len(), gone.len());
            let what = format!("{first} of {every} pages of {page} among {count} at {at}");
            assert!(from.iter().all(Option::is_some), "{what}: {from:?}");
            assert_eq!(lost(&world.nodes[at]), [], "{what}");
            asked += from.iter().filter(|from| matches!(from, Some(Source::Peer(_)))).count();
            let gaps = crate::Mends::of(&world.nodes[at].shelf.whole()).gaps;
            assert!(world.nodes[at].shelf.gaps().iter().all(|gap| gaps.contains(gap)));

            assert_eq!(world.effective(at), effective);
            is_the_same_anew(&mut world, at, &what);
        }
    }
    assert!(asked > 100, "peers had {asked} parts");
}

#[test]
fn a_copy_that_is_damaged_as_well_is_repaired_again() {
    let mut world = household();
    for _ in 0..3 {
        let before = world.nodes[1].shelf.whole().len();
        world.nodes[1].shelf.damage(|block| block % 2 == 0 && block + 40 > before);
        begin(&mut world, 1);
        world.settle();
        assert_eq!(lost(&world.nodes[1]), []);
    }
    is_the_same_anew(&mut world, 1, "three times");
}

#[test]
fn damage_that_comes_again_and_again_changes_no_index_that_is_built_anew() {
    for seed in 0..30u64 {
        let mut dice = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) + 1;
        let mut below = |end: usize| {
            dice ^= dice << 13;
            dice ^= dice >> 7;
            dice ^= dice << 17;
            (dice % end as u64) as usize
        };
        let (mut world, at) = (household(), below(3));
        for round in 0..8 {
            let count = world.nodes[at].shelf.count();
            let (page, bits) = (below(count), [below(count), below(count)]);
            let hit = |block| (page..page + 8).contains(&block) || bits.contains(&block);
            world.nodes[at].shelf.damage(hit);
            (0..3).filter(|other| *other != at).for_each(|other| world.connect(at, other));
            begin(&mut world, at);
            world.settle();
            assert_eq!(lost(&world.nodes[at]), []);
            is_the_same_anew(&mut world, at, &format!("seed {seed}, round {round}"));
        }
    }
}

#[test]
fn what_lies_behind_damage_goes_on_once_others_brought_what_is_missing() {
    let mut world = household();
    let (laptop, phone, cloud) = (0, 1, 2);
    [phone, cloud].into_iter().for_each(|other| world.disconnect(laptop, other));
    for n in 0..5 {
        world.write(laptop, "notes", format!("only here {n}").as_bytes());
    }
    let before = world.effective(laptop);
    let me = world.nodes[laptop].replica.device();
    let is_old = |bytes: &[u8]| {
        let read = rhizome_log::read_header(bytes);
        read.is_ok_and(|header| header.log.author == me && header.seq == 3)
    };
    let old = world.nodes[laptop].shelf.whole().iter().position(|(.., bytes)| is_old(bytes));
    world.nodes[laptop].shelf.damage(|block| Some(block) == old);

    // The index is gone as well: nothing behind the damage follows on anything.
    world.reopen_in_doubt(laptop, &[]);
    assert!(world.effective(laptop).len() < before.len());
    [phone, cloud].into_iter().for_each(|other| world.connect(laptop, other));
    for at in [laptop, phone] {
        assert_eq!(world.effective(at), before, "device {at}");
    }
    assert!(world.nodes[laptop].replica.all_committed());
    world.reopen(laptop, false);
    [phone, cloud].into_iter().for_each(|other| world.connect(laptop, other));
    assert_eq!(world.effective(laptop), before, "it lies there for good");
}

#[test]
fn nobody_is_waited_for_who_is_gone_or_has_nothing() {
    let mut world = household();
    let (laptop, phone, cloud) = (0, 1, 2);
    world.nodes[phone].shelf.damage(|block| block % 3 == 0);
    // The one that the phone is connected to has lost the same, and more.
    world.nodes[laptop].shelf.damage(|_| true);
    begin(&mut world, phone);
    assert_eq!(outcome(&world.nodes[phone]), None, "the laptop is asked");
    let asking = world.nodes[phone].replica.repairing().unwrap().asking;
    assert_eq!(asking, Some(world.nodes[laptop].replica.device()));
    world.settle();
    let from = outcome(&world.nodes[phone]).unwrap();
    assert!(from.contains(&None) && from.contains(&Some(Source::Here)), "{from:?}");
    let left = lost(&world.nodes[phone]).len();
    assert_eq!(left, from.iter().filter(|from| from.is_none()).count());

    begin(&mut world, phone);
    world.disconnect(laptop, phone);
    assert_eq!(outcome(&world.nodes[phone]).unwrap(), vec![None; left]);

    world.connect(phone, cloud);
    begin(&mut world, phone);
    world.settle();
    assert_eq!(lost(&world.nodes[phone]), [], "the cloud peer has it all");
}

#[test]
fn a_peer_that_sends_other_bytes_is_cut_off_and_the_next_is_asked() {
    let mut world = household();
    let (laptop, phone, cloud) = (0, 1, 2);
    world.connect(phone, cloud);
    world.nodes[phone].shelf.damage(|block| block % 3 == 0);
    begin(&mut world, phone);
    let asked = world.nodes[phone].replica.repairing().unwrap().asking.unwrap();
    let liar = [laptop, cloud].into_iter().find(|at| world.nodes[*at].replica.device() == asked);
    let cid = Block::raw(b"right".to_vec()).cid;
    let blocks = vec![(cid, serde_bytes::ByteBuf::from(b"wrong".to_vec()))];
    world.step(phone, Input::PeerSaid(asked, Message::Copies { blocks }));
    let closed = |effect: &Effect| matches!(effect, Effect::Close(device, _) if *device == asked);
    assert!(world.nodes[phone].log.iter().any(closed));
    let next = world.nodes[phone].replica.repairing().unwrap().asking;
    assert!(next.is_some_and(|next| next != asked));
    world.settle();
    assert!(!world.is_connected(phone, liar.unwrap()));
    assert_eq!(lost(&world.nodes[phone]), []);
}

#[test]
fn an_event_that_is_damaged_before_it_opens_holds_the_order_up_until_it_is_whole() {
    let mut world = World::new(Laptop);
    let (phone, tablet) = (world.link(0, Phone), world.link(0, Phone));
    world.connect(0, phone);
    world.connect(0, tablet);
    world.write(0, "notes", b"one");
    world.settle();
    world.disconnect(0, tablet);
    world.write(0, "notes", b"two");
    world.settle();
    world.write(phone, "notes", b"three");
    let run = world.nodes[phone].log.iter().rev().find_map(|effect| match effect {
        Effect::Send(_, Message::Run { run }) => Some(run.clone()),
        _ => None,
    });
    world.settle();
    // The tablet hears the last one first, which waits for what it builds on.
    let (from, before) = (world.nodes[phone].replica.device(), world.nodes[tablet].shelf.count());
    world.step(tablet, Input::PeerUp(from));
    world.step(tablet, Input::PeerSaid(from, Message::Run { run: run.unwrap() }));
    world.step(tablet, Input::PeerDown(from));
    assert_eq!(world.pending(tablet), 0);
    world.nodes[tablet].shelf.damage(|block| block == before + 1);
    world.connect(0, tablet);
    world.settle();
    assert_eq!(world.effective(tablet), ["one"], "nothing goes on without it");
    begin(&mut world, tablet);
    world.settle();
    assert_eq!(world.effective(tablet), ["one", "two", "three"]);
    assert_eq!(world.effective(tablet), world.effective(0));
}

/// Only a body without its header is missed by nobody.
#[test]
fn a_block_is_missed_if_a_set_lists_it_or_may_yet() {
    let mut world = World::new(Laptop);
    let listed = Block::raw(vec![1; rhizome_seal::body_bytes(100)]);
    let (cids, blocks) = (vec![listed.cid], vec![listed]);
    world.pin(0, PinSet::attachment(cids, blocks));
    let secret = rhizome_seal::EpochSecret::from_bytes([7; 32]);
    let sealed = |n: u32| {
        let plain = (0..n * n).flat_map(|at| *Block::raw(at.to_le_bytes().to_vec()).cid.digest());
        Block::raw(rhizome_seal::seal_block(&secret, &plain.collect::<Vec<u8>>()).bytes)
    };
    world.step(0, Input::Keep(Ticket(1), (0..40).map(sealed).collect()));
    let whole = world.nodes[0].shelf.whole();
    world.nodes[0].shelf.damage(|block| whole[block].1.codec() == rhizome_block::Codec::Raw);
    assert_eq!(lost(&world.nodes[0]).len(), 41);
}
