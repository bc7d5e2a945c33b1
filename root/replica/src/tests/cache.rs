//! Declining, evicting and fetching file sets on demand.

use super::world::World;
use crate::rows::block_key;
use crate::{CacheChange, CachePolicy, Command, Effect, Input, Message, PinSet};
use rhizome_block::{Block, Cid};
use rhizome_identity::DeviceKind::{self, CloudPeer, Desktop, HomeServer, Laptop};
use rhizome_log::Index;

const POD: usize = 0;
const HOST: usize = 1;
const DESK: usize = 2;

fn block(n: u8) -> Block {
    Block::raw(vec![n; 1000])
}

fn cids(blocks: &[u8]) -> Vec<Cid> {
    blocks.iter().map(|n| block(*n).cid).collect()
}

fn save(world: &mut World, at: usize, blocks: &[u8]) {
    world.pin(at, PinSet::files(cids(blocks), blocks.iter().copied().map(block).collect()));
    world.settle();
}

/// A pod that is connected to a host and a desktop, which are also connected.
fn household(kind: DeviceKind) -> World {
    let mut world = World::new(kind);
    assert_eq!([world.link(POD, CloudPeer), world.link(POD, Desktop)], [HOST, DESK]);
    for (a, b) in [(POD, HOST), (POD, DESK), (DESK, HOST)] {
        world.connect(a, b);
    }
    world
}

fn limit(bytes: u64) -> CachePolicy {
    CachePolicy { limit_bytes: Some(bytes), ..CachePolicy::default() }
}

fn plan(world: &World, policy: &CachePolicy) -> Option<CacheChange> {
    let pod = &world.nodes[POD];
    pod.replica.cache_view().plan(&pod.index, policy).unwrap().change
}

/// Applies the policy, and returns the blocks that the pod then stores.
fn trim(world: &mut World, policy: &CachePolicy) -> Vec<u8> {
    if let Some(change) = plan(world, policy) {
        world.command(POD, Command::Cache(Box::new(change)));
        world.settle();
    }
    stored(world, POD)
}

fn stored(world: &World, at: usize) -> Vec<u8> {
    let row = |n: u8| world.nodes[at].index.get(&block_key(&block(n).cid)).unwrap();
    (0..10).filter(|n| row(*n).is_some()).collect()
}

/// How many sets `at` believes `holder` to hold.
fn credited(world: &World, at: usize, holder: usize) -> usize {
    let holder = world.nodes[holder].replica.device();
    world.pins(at).values().filter(|(_, holders)| holders.contains(&holder)).count()
}

#[test]
fn the_oldest_sets_go_first_and_shared_or_spared_blocks_stay() {
    let mut world = household(Laptop);
    for blocks in [&[0, 1][..], &[2], &[1, 3], &[4, 5]] {
        save(&mut world, POD, blocks);
    }
    world.pin(POD, PinSet::attachment(cids(&[9]), vec![block(9)]));
    world.settle();
    assert_eq!(plan(&world, &limit(6000)), None);
    assert_eq!(trim(&mut world, &limit(5000)), [1, 3, 4, 5, 9]);
    let (spared_blocks, spared_files) = ([block(3).cid].into(), [block(4).cid].into());
    let policy = CachePolicy { spared_blocks, spared_files, ..limit(0) };
    assert_eq!(trim(&mut world, &policy), [3, 4, 5, 9]);
    assert_eq!(plan(&world, &policy), None);
    assert_eq!(trim(&mut world, &limit(0)), [9]);
    assert_eq!((world.pins(POD).len(), credited(&world, DESK, POD)), (5, 1));
    assert_eq!(trim(&mut world, &CachePolicy::default()), [0, 1, 2, 3, 4, 5, 9]);
    assert_eq!(credited(&world, DESK, POD), 5);
}

#[test]
fn a_plan_evicts_nothing_once_the_host_is_gone() {
    let mut world = household(Laptop);
    save(&mut world, POD, &[0]);
    let change = plan(&world, &limit(0)).unwrap();
    world.disconnect(POD, HOST);
    world.command(POD, Command::Cache(Box::new(change)));
    assert_eq!(trim(&mut world, &limit(0)), [0]);

    // The desktop is away during the eviction, and learns of it from the next hello.
    world.disconnect(POD, DESK);
    world.connect(POD, HOST);
    assert!(trim(&mut world, &limit(0)).is_empty());
    world.connect(POD, DESK);
    assert_eq!((credited(&world, DESK, POD), stored(&world, POD)), (0, vec![]));
}

#[test]
fn a_rolled_back_host_no_longer_counts_as_a_holder() {
    let mut world = household(Laptop);
    world.disconnect(DESK, HOST);
    let earlier = world.fork(HOST);
    save(&mut world, POD, &[0]);
    trim(&mut world, &limit(0));
    world.disconnect(POD, HOST);
    world.restore(HOST, earlier);
    world.connect(POD, HOST);
    assert_eq!(credited(&world, POD, HOST), 0);

    // The desktop is asked second. The set is then complete again, and returns to the host.
    world.step(POD, Input::Want(cids(&[0])));
    world.settle();
    assert_eq!((trim(&mut world, &limit(0)), stored(&world, HOST)), (vec![0], vec![0]));
}

#[test]
fn home_servers_and_hostless_pods_keep_everything() {
    for mut world in [household(HomeServer), World::new(Laptop)] {
        save(&mut world, POD, &[0]);
        assert_eq!(plan(&world, &CachePolicy { has_selection: true, ..limit(0) }), None);
    }
}

#[test]
fn a_hostless_pod_without_room_evicts_nothing_and_declines_sets_until_they_fit() {
    let mut world = World::new(Laptop);
    let desk = world.link(POD, Desktop);
    world.connect(POD, desk);
    let room = |bytes| CachePolicy { room_bytes: Some(bytes), ..limit(0) };
    save(&mut world, desk, &[0]);
    assert_eq!(plan(&world, &room(-5_000)), None);
    world.command(POD, Command::Cache(Box::new(CacheChange::without_room(Vec::new()))));
    save(&mut world, desk, &[1]);
    assert_eq!((trim(&mut world, &room(999)), world.pins(POD).len()), (vec![0], 2));
    assert_eq!(trim(&mut world, &room(1 << 30)), [0, 1]);
}

#[test]
fn a_pod_that_takes_too_much_of_its_disk_evicts_within_its_cache_size() {
    let mut world = household(Laptop);
    (0..4).for_each(|n| save(&mut world, POD, &[n]));
    let policy = CachePolicy { room_bytes: Some(-1_500), ..limit(1 << 30) };
    assert_eq!(trim(&mut world, &policy), [2, 3]);
}

#[test]
fn a_selective_pod_lists_offers_and_asks_one_peer_for_a_block() {
    let mut world = household(Laptop);
    trim(&mut world, &CachePolicy { has_selection: true, ..limit(1 << 20) });
    (0..9).for_each(|n| save(&mut world, DESK, &[n]));
    assert_eq!((world.pins(POD).len(), stored(&world, POD)), (9, vec![]));
    world.nodes[POD].log.clear();
    world.step(POD, Input::Want(cids(&[3])));
    world.settle();
    let is_request = |it: &&Effect| matches!(it, Effect::Send(_, Message::WantBlocks { .. }));
    assert_eq!(world.nodes[POD].log.iter().filter(is_request).count(), 1);

    // A block that no peer has yet arrives once its set is offered.
    world.step(POD, Input::Want(cids(&[9])));
    world.settle();
    assert!(!world.nodes[POD].replica.is_requested(&block(9).cid));
    save(&mut world, DESK, &[9]);
    assert_eq!(stored(&world, POD), [3, 9]);
}
