//! A device that was put back learns from a checkpoint alone that its copy had gone on.

use super::world::World;
use crate::{Access, Base, Input, Message, PinPurpose, PinSet, outlasts_prune};
use rhizome_cluster::Certificate;
use rhizome_identity::DeviceKind::{Laptop, Phone};
use rhizome_log::Overlay;

/// Cuts a checkpoint on node 0, and what that says once it holds nothing below it.
pub(super) fn checkpoint(world: &mut World) -> (Base, Certificate, Message) {
    checkpoint_on(world, 0)
}

/// The same on any node.
pub(super) fn checkpoint_on(world: &mut World, at: usize) -> (Base, Certificate, Message) {
    let (purpose, root) = (PinPurpose::Snapshot, b"documents".to_vec());
    world.pin(at, PinSet { purpose, cut_at: None, root, cids: Vec::new(), blocks: Vec::new() });
    let (cid, _) = world.pins(at).pop_first().unwrap();
    let manifest = world.fork(at).blocks.into_iter().find(|block| block.cid == cid).unwrap();
    let base = Base { manifest: Some(cid), ..world.base(at) };
    let certificate = world.certificates(at).pop().unwrap();
    let begin = Message::Begin {
        base: base.block().bytes.into(),
        manifest: manifest.bytes.into(),
        certificate: certificate.clone(),
    };
    (base, certificate, begin)
}

/// Has a node begin there.
pub(super) fn begin_at_checkpoint(world: &mut World, at: usize) {
    let (base, certificate, begin) = checkpoint(world);
    let laptop = world.nodes[0].replica.device();
    world.step(at, Input::PeerUp(laptop));
    world.step(at, Input::PeerSaid(laptop, begin));
    world.step(at, Input::PeerDown(laptop));
    world.settle();
    rewrite_journal(world, at, &base, &certificate);
}

/// Rewrites a node's journal so that it starts at `base`, as a driver does.
pub(super) fn rewrite_journal(
    world: &mut World,
    at: usize,
    base: &Base,
    certificate: &Certificate,
) {
    let node = &world.nodes[at];
    let mut overlay = Overlay::new(&node.index);
    let access = Access { index: &mut overlay, blocks: &node.shelf };
    let mut pruned = node.replica.pruned(&access, base, Some(certificate)).unwrap().unwrap();
    let mut disk = world.fork(at);
    disk.blocks.retain(|block| pruned.keep.wants(&block.cid, &block.bytes));
    disk.blocks.splice(..0, pruned.first);
    let kept: Vec<_> = disk.rows.iter().filter(|(key, _)| outlasts_prune(key)).cloned().collect();
    world.restore(at, disk);
    world.reopen(at, false);
    let mut disk = world.fork(at);
    disk.rows.extend(kept);
    world.restore(at, disk);
}

#[test]
fn what_was_built_on_a_branch_that_falls_to_a_checkpoint_takes_effect() {
    let mut world = World::new(Laptop);
    let phone = world.link(0, Phone);
    world.connect(0, phone);
    let before = world.fork(phone);
    world.write(phone, "notes", b"one");
    world.settle();
    world.restore(phone, before);
    world.write(phone, "notes", b"ten");
    world.write(phone, "notes", b"six");
    // It goes on in a new incarnation, which follows the second of these.
    world.reopen_in_doubt(phone, &[]);
    world.write(phone, "notes", b"later");

    begin_at_checkpoint(&mut world, phone);
    world.connect(0, phone);
    world.settle();
    let mut effective = world.effective(0);
    effective.sort_unstable();
    assert_eq!(effective, ["", "later", "one", "six", "ten"]);
}

#[test]
fn a_base_of_many_logs_that_know_each_other_is_small_and_says_all_of_that() {
    const LOGS: usize = 80;
    let mut world = World::new(Laptop);
    for _ in 0..LOGS {
        world.nodes[0].replica.start_new_incarnations();
        world.write(0, "notes", b"again");
    }
    let other = world.link(0, Laptop);
    let base = world.base(0);
    assert_eq!(base.logs.len(), LOGS);
    assert!(base.block().bytes.len() < LOGS * 700, "{}", base.block().bytes.len());
    world.begin(other, base);
    let known = |at: usize| -> Vec<_> {
        world.nodes[at].replica.logs.values().map(|log| log.row.knows.clone()).collect()
    };
    assert_eq!(known(other), known(0));
    assert_eq!(known(0).last().unwrap().len(), LOGS - 1);
}
