//! Checkpoints between devices whose orders or control logs have diverged.

use super::overtaken::{checkpoint_on, rewrite_journal};
use super::reform::{LAPTOP, meet, part};
use super::world::World;
use crate::{Access, Command, Effect, Input, OrderCommand, PruneObstacle};
use rhizome_identity::DeviceKind::{Desktop, Laptop, Phone};
use rhizome_identity::{ChangeVoters, ControlBody};
use rhizome_log::Overlay;

/// The second admin.
const OTHER: usize = 1;

/// A laptop that is the sole voter and two desktops, in sync and disconnected.
fn synced() -> World {
    let mut world = World::new(Laptop);
    let all = [LAPTOP, world.link(LAPTOP, Desktop), world.link(LAPTOP, Desktop)];
    meet(&mut world, &all);
    part(&mut world, &all);
    world.wait_a_day();
    world
}

fn sync(world: &mut World) {
    meet(world, &[LAPTOP, OTHER]);
    world.disconnect(LAPTOP, OTHER);
}

/// Commits writes of the second admin, one entry each.
fn advance(world: &mut World, entries: usize) {
    for _ in 0..entries {
        world.write(OTHER, "notes", b"original");
        sync(world);
    }
}

/// The laptop is restored to its state before five entries.
fn restored() -> World {
    let mut world = synced();
    let image = world.fork(LAPTOP);
    advance(&mut world, 5);
    world.restore(LAPTOP, image);
    world
}

fn prune(world: &mut World, at: usize) {
    let (base, certificate, _) = checkpoint_on(world, at);
    rewrite_journal(world, at, &base, &certificate);
}

/// Sends a node another's control records and checkpoint. Returns whether it starts from that.
fn offer_checkpoint(world: &mut World, from: usize, to: usize) -> bool {
    let (base, certificate, begin) = checkpoint_on(world, from);
    let sender = &world.nodes[from].replica;
    let records = sender.control().iter_from(1).map(|record| record.to_bytes().into()).collect();
    let peer = sender.device();
    world.nodes[to].log.clear();
    world.step(to, Input::PeerUp(peer));
    world.step(to, Input::PeerSaid(peer, crate::Message::Control { records }));
    world.step(to, Input::PeerSaid(peer, begin));
    world.step(to, Input::PeerDown(peer));
    world.settle();
    let starts = world.nodes[to].log.iter().any(|effect| matches!(effect, Effect::Begin(_)));
    if starts {
        rewrite_journal(world, to, &base, &certificate);
        world.step(to, Input::Opened);
    }
    starts
}

/// The generation of the Raft group that a node runs.
fn group(world: &World, at: usize) -> Option<u64> {
    match world.nodes[at].replica.group()? {
        OrderCommand::Run { generation, .. } => Some(generation),
        _ => None,
    }
}

#[test]
fn a_voter_that_starts_from_a_checkpoint_joins_no_second_group_of_a_generation() {
    for is_change_pruned in [true, false] {
        let mut world = synced();
        let image = world.fork(LAPTOP);
        advance(&mut world, 3);
        let early = (!is_change_pruned).then(|| checkpoint_on(&mut world, OTHER));
        world.plan(LAPTOP);
        sync(&mut world);
        let (base, certificate, begin) = early.unwrap_or_else(|| checkpoint_on(&mut world, OTHER));

        // The restored laptop sequences the same change of voters at an earlier position.
        world.restore(LAPTOP, image);
        let other = &world.nodes[OTHER].replica;
        let (peer, control) = (other.device(), other.control());
        let change = control.record(&control.head()).unwrap().clone();
        world.command(LAPTOP, Command::Take(Box::new(change)));
        assert_eq!(group(&world, LAPTOP), Some(2));
        world.step_all(LAPTOP, vec![Input::PeerUp(peer), Input::PeerSaid(peer, begin)]);
        world.settle();
        rewrite_journal(&mut world, LAPTOP, &base, &certificate);
        sync(&mut world);

        assert_eq!(world.nodes[LAPTOP].replica.applied(), world.nodes[OTHER].replica.applied());
        assert_eq!((group(&world, LAPTOP), group(&world, OTHER)), (None, Some(2)));
        for keeps_index in [true, false] {
            world.reopen(LAPTOP, keeps_index);
            assert_eq!(group(&world, LAPTOP), None);
        }
        world.plan(LAPTOP);
        assert_eq!(world.nodes[LAPTOP].replica.control().state().generation(), 3);
    }
}

#[test]
fn a_voter_that_was_only_behind_joins_its_group_from_a_checkpoint() {
    let mut world = synced();
    world.write(LAPTOP, "notes", b"pruned");
    world.plan(LAPTOP);
    assert!(offer_checkpoint(&mut world, LAPTOP, OTHER));
    assert_eq!(group(&world, OTHER), Some(2));
}

/// The laptop starts the next generation with a sole voter.
fn hand_over(world: &mut World, to: usize) {
    let replica = &world.nodes[LAPTOP].replica;
    let (generation, base) = (replica.control().state().generation() + 1, replica.applied());
    let change = ChangeVoters { generation, voters: vec![world.nodes[to].replica.device()], base };
    let record = world.signed(LAPTOP, None, ControlBody::ChangeVoters(change));
    world.command(LAPTOP, Command::Take(Box::new(record)));
}

#[test]
fn a_voter_that_a_reform_rolled_back_joins_no_second_group_of_a_generation() {
    let mut world = synced();
    hand_over(&mut world, LAPTOP);
    world.plan(LAPTOP);
    assert_eq!(group(&world, LAPTOP), Some(3));
    world.reform(OTHER, OTHER, &[]);
    sync(&mut world);
    advance(&mut world, 3);
    world.plan(OTHER);
    sync(&mut world);
    assert_eq!(world.nodes[LAPTOP].replica.applied(), world.nodes[OTHER].replica.applied());
    assert_eq!((group(&world, LAPTOP), group(&world, OTHER)), (None, Some(3)));
    world.reopen(LAPTOP, false);
    assert_eq!(group(&world, LAPTOP), None);
    prune(&mut world, LAPTOP);
    assert_eq!(group(&world, LAPTOP), None);
}

#[test]
fn a_checkpoint_overrides_a_record_written_offline_which_is_then_reissued() {
    for changes_voters in [false, true] {
        let mut world = synced();
        let device = world.nodes[2].replica.device();
        // A removal outranks an enrollment at a fork.
        world.command(OTHER, Command::Revoke { device, reason: crate::RevokeReason::Lost });
        let phone = world.link(LAPTOP, Phone);
        if changes_voters {
            hand_over(&mut world, LAPTOP);
        }
        world.write(LAPTOP, "notes", b"pruned");
        assert!(offer_checkpoint(&mut world, LAPTOP, OTHER));
        sync(&mut world);
        for at in [LAPTOP, OTHER] {
            let state = world.nodes[at].replica.control().committed_state();
            assert!(state.is_live(&world.nodes[phone].replica.device()) && !state.is_live(&device));
        }
    }
}

#[test]
fn a_checkpoint_does_not_override_a_reform() {
    let mut world = synced();
    world.reform(OTHER, 2, &[]);
    hand_over(&mut world, LAPTOP);
    world.write(LAPTOP, "notes", b"void");
    assert!(!offer_checkpoint(&mut world, LAPTOP, OTHER));
}

#[test]
fn a_restored_sole_voter_fetches_the_entries_after_a_checkpoint_before_it_sequences() {
    let mut world = synced();
    let image = world.fork(LAPTOP);
    advance(&mut world, 2);
    meet(&mut world, &[LAPTOP, 2]);
    world.disconnect(LAPTOP, 2);
    advance(&mut world, 2);
    world.restore(LAPTOP, image);
    assert!(offer_checkpoint(&mut world, 2, LAPTOP));
    world.write(LAPTOP, "notes", b"new");
    assert_eq!(world.nodes[LAPTOP].replica.applied(), world.nodes[2].replica.applied());
    sync(&mut world);
    assert_eq!(world.effective(OTHER).last().unwrap(), "new");
    assert_eq!(world.nodes[OTHER].replica.applied().g, 1, "no reform was needed");
}

#[test]
fn a_sole_voter_does_not_prune_while_a_peer_has_a_longer_order() {
    let mut world = restored();
    world.write(LAPTOP, "notes", b"forked");
    let (base, ..) = checkpoint_on(&mut world, LAPTOP);
    world.stall(LAPTOP, OTHER);
    world.connect(LAPTOP, OTHER);
    let node = &world.nodes[LAPTOP];
    let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
    let verdict = node.replica.may_prune(&access, &base, true).unwrap();
    assert_eq!(verdict, Err(PruneObstacle::Uncertain));
}

#[test]
fn a_device_that_knows_of_two_orders_does_not_prune_after_a_restart() {
    let mut world = restored();
    world.write(LAPTOP, "notes", b"forked");
    meet(&mut world, &[LAPTOP, 2]);
    world.disconnect(LAPTOP, 2);
    let (base, ..) = checkpoint_on(&mut world, 2);
    meet(&mut world, &[OTHER, 2]);
    world.reopen(2, true);
    let node = &world.nodes[2];
    let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
    let verdict = node.replica.may_prune(&access, &base, true).unwrap();
    assert_eq!(verdict, Err(PruneObstacle::TwoOrders));
}

#[test]
fn a_device_that_pruned_on_an_abandoned_order_reports_it() {
    let mut world = restored();
    world.write(LAPTOP, "notes", b"forked");
    prune(&mut world, LAPTOP);
    world.reform(OTHER, OTHER, &[]);
    sync(&mut world);
    assert!(world.nodes[LAPTOP].replica.is_overruled());
}

#[test]
fn a_checkpoint_of_another_order_does_not_replace_the_only_copy_of_pruned_writes() {
    let mut world = restored();
    world.write(LAPTOP, "notes", b"forked");
    prune(&mut world, LAPTOP);
    assert!(!offer_checkpoint(&mut world, OTHER, LAPTOP));
    assert!(world.nodes[LAPTOP].replica.is_overruled());
}
