//! Writes that a rolled-back device cannot reissue are quarantined.

use super::overtaken::begin_at_checkpoint;
use super::world::World;
use crate::checkpoints::log_tail::TAIL_EVENTS_MAX;
use crate::{Access, Input, LostBranch, Ticket, Write};
use rhizome_identity::DeviceKind::{self, CloudPeer, Laptop, Phone};
use rhizome_log::Overlay;

const LAPTOP: usize = 0;
const PHONE: usize = 1;
const HOLDER: usize = 2;

fn branches(world: &World, at: usize) -> Vec<LostBranch> {
    let node = &world.nodes[at];
    let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
    node.replica.lost_branches(&access).unwrap()
}

fn lost(world: &World, at: usize) -> Vec<String> {
    let writes = branches(world, at).into_iter().flat_map(|branch| branch.writes);
    writes.map(|write| String::from_utf8(write.payload.body).unwrap()).collect()
}

/// Only the holder has two writes of the phone, which then commits `count` others in their place.
fn rolled_back(holder: DeviceKind, count: usize) -> World {
    let mut world = World::new(Laptop);
    world.link(LAPTOP, Phone);
    world.link(LAPTOP, holder);
    world.write(PHONE, "notes", b"shared");
    for other in [PHONE, HOLDER] {
        world.connect(LAPTOP, other);
        world.settle();
        world.disconnect(LAPTOP, other);
    }
    let image = world.fork(PHONE);
    world.connect(PHONE, HOLDER);
    world.write(PHONE, "notes", b"one");
    world.write(PHONE, "notes", b"two");
    world.settle();
    world.restore(PHONE, image);
    world.connect(LAPTOP, PHONE);
    (0..count).for_each(|_| world.write(PHONE, "notes", b"new"));
    world.settle();
    world
}

#[test]
fn a_branch_that_only_a_peer_or_a_host_held_can_be_restored_on_any_device() {
    for (holder, count) in
        [Phone, CloudPeer].into_iter().flat_map(|kind| [1, 2, 3].map(|n| (kind, n)))
    {
        let mut world = rolled_back(holder, count);
        // Dropping the branch ends the holder's first connection.
        for _ in 0..2 {
            world.connect(LAPTOP, HOLDER);
            world.settle();
            world.disconnect(LAPTOP, HOLDER);
        }
        world.reopen(PHONE, false);
        for at in [LAPTOP, PHONE].into_iter().chain((holder == Phone).then_some(HOLDER)) {
            assert_eq!(lost(&world, at), ["one", "two"], "{holder:?}, {count} writes, device {at}");
        }
        let alias = branches(&world, PHONE)[0].alias();
        world.bring_back(LAPTOP, alias, &[(2, "one"), (3, "two")], None).unwrap();
        assert!(world.effective(LAPTOP).ends_with(&["one".to_owned(), "two".to_owned()]));
    }
}

#[test]
fn a_branch_that_a_checkpoint_contradicts_outlasts_pruning() {
    for count in 1..=3 {
        let mut world = rolled_back(Phone, count);
        begin_at_checkpoint(&mut world, HOLDER);
        assert_eq!(lost(&world, HOLDER), ["one", "two"], "{count} writes");
    }
}

#[test]
fn a_sole_voter_whose_clock_was_set_back_keeps_the_writes_that_it_cannot_verify() {
    let mut world = World::new(Phone);
    let voter = world.link(0, Laptop);
    world.connect(0, voter);
    world.plan(0);
    world.settle();
    world.write(voter, "notes", b"shared");
    world.settle();
    let (image, then_ms) = (world.fork(voter), world.clock_ms);
    world.wait_a_day();
    let write = |_| {
        Input::Write(Write { ticket: Ticket(1), app: "notes".into(), schema: None, body: vec![1] })
    };
    for _ in 0..9 {
        world.step_all(voter, (0..TAIL_EVENTS_MAX / 8).map(write).collect());
    }
    world.settle();
    world.restore(voter, image);
    world.clock_ms = then_ms;
    world.write(voter, "notes", b"new");
    begin_at_checkpoint(&mut world, voter);
    assert_eq!(lost(&world, voter), ["shared", "new"]);
    assert!(!branches(&world, voter)[0].is_certain);
}
