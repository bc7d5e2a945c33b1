//! Manifest trees and bases that exceed a block.

use super::world::World;
use crate::{BaseLog, Effect, Input, Manifest, Message, PinPurpose, PinSet, space};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid};
use rhizome_identity::DeviceKind::{CloudPeer, Laptop, Phone};
use rhizome_log::LogId;
use std::ops::Range;

fn checkpoint(blocks: Range<u32>, root: Vec<u8>) -> PinSet {
    let blocks: Vec<Block> = blocks.map(|n| Block::raw(n.to_be_bytes().to_vec())).collect();
    let cids = blocks.iter().map(|block| block.cid).collect();
    PinSet { purpose: PinPurpose::Snapshot, cut_at: None, root, cids, blocks }
}

fn with_host() -> (World, usize) {
    let mut world = World::new(Laptop);
    let host = world.link(0, CloudPeer);
    world.connect(0, host);
    (world, host)
}

fn set_rows(world: &World, at: usize) -> Vec<Vec<u8>> {
    let keys = world.rows(at).into_iter().map(|(key, _)| key);
    keys.filter(|key| [space::BLOCK, space::MANIFEST_NODE, space::PIN].contains(&key[0])).collect()
}

fn largest_block(world: &World, at: usize) -> usize {
    world.nodes[at].shelf.whole().iter().map(|(_, _, bytes)| bytes.len()).max().unwrap()
}

#[test]
fn a_host_fetches_a_whole_tree_and_then_only_its_changes() {
    let (mut world, host) = with_host();
    world.pin(0, checkpoint(0..2_000, Vec::new()));
    world.settle();
    let before = world.nodes[host].shelf.count();
    world.pin(0, checkpoint(0..2_001, Vec::new()));
    world.settle();
    assert_eq!(world.nodes[host].shelf.count() - before, 4, "a block, two nodes and a manifest");
    world.reopen(host, false);
    assert!(set_rows(&world, host) == set_rows(&world, 0));
}

#[test]
fn a_long_root_is_stored_in_chunks() {
    let (mut world, host) = with_host();
    let root: Vec<u8> = (0..700_000_u32).flat_map(u32::to_be_bytes).collect();
    world.pin(0, checkpoint(0..1, root.clone()));
    world.settle();
    assert!(largest_block(&world, host) <= BLOCK_BYTES_MAX);
    let (stored, (_, (manifest, _))) =
        (world.nodes[host].shelf.whole(), world.pins(host).pop_first().unwrap());
    let find = |cid: &Cid| stored.iter().find(|one| one.1 == *cid).map(|one| one.2.clone());
    assert!(manifest.with_root(&mut |cid| Ok::<_, ()>(find(cid))).unwrap().root == root);
}

#[test]
fn a_tree_that_links_a_record_is_not_stored() {
    let (mut world, host) = with_host();
    let (record, laptop) = (world.base(0).block(), &world.nodes[0].replica);
    let cids = checkpoint(0..600, Vec::new()).cids;
    let mut manifest = Manifest::new(PinPurpose::Snapshot, laptop.applied(), cids, Vec::new());
    manifest.split_if_large();
    manifest.blocks = vec![record.cid];
    let (from, manifest) = (laptop.device(), manifest.sign(laptop.keys().signing()).bytes.into());
    let before = world.nodes[host].shelf.count();
    world.step(host, Input::PeerSaid(from, Message::Offer { manifest }));
    let request = Effect::Send(from, Message::WantBlocks { cids: vec![record.cid] });
    assert!(world.nodes[host].log.contains(&request));
    let blocks = vec![(record.cid, record.bytes.into())];
    world.step(host, Input::PeerSaid(from, Message::Blocks { blocks }));
    assert_eq!(world.nodes[host].shelf.count(), before);
}

#[test]
fn a_base_of_many_logs_is_stored_in_parts_and_replayed() {
    const LOGS: u32 = 6_000;
    let mut world = World::new(Laptop);
    world.write(0, &"a".repeat(250), b"first");
    let phone = world.link(0, Phone);
    let mut base = world.base(0);
    let first = base.logs[0].clone();
    let log = |incarnation| BaseLog { log: LogId { incarnation, ..first.log }, ..first.clone() };
    base.logs = (0..LOGS).map(log).collect();
    assert_eq!(base.journal_blocks().len(), 3);
    world.begin(phone, base);
    assert!(largest_block(&world, phone) <= BLOCK_BYTES_MAX);
    for keep_rows in [true, false] {
        world.reopen(phone, keep_rows);
        assert_eq!(world.nodes[phone].replica.status().logs.len(), LOGS as usize);
    }
}

#[test]
fn a_new_device_starts_from_a_tree() {
    let mut world = World::new(Laptop);
    world.write(0, "notes", b"pruned");
    let pruned = world.link(0, Laptop);
    let (mut base, proof) = (world.base(0), world.certificates(0).pop().map(Box::new));
    let PinSet { purpose, cids, mut blocks, root, .. } = checkpoint(0..600, vec![1; 10]);
    let mut manifest = Manifest::new(purpose, base.seen, cids, root);
    blocks.extend(manifest.split_if_large());
    blocks.push(manifest.sign(&world.nodes[0].keys.signing));
    base.manifest = blocks.last().map(|block| block.cid);
    world.step(pruned, Input::Keep(crate::Ticket(0), blocks));
    world.step(pruned, Input::Begin(crate::Ticket(0), Box::new(base), proof));
    let phone = world.link(0, Phone);
    world.connect(pruned, phone);
    let (_, (manifest, _)) = world.pins(phone).pop_first().unwrap();
    assert!(manifest.is_tree());
}
