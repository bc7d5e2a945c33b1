//! Who can make a replica delete data, and when a host serves a checkpoint.

use super::reform::{LAPTOP, three};
use super::seal::derive;
use super::world::World;
use crate::{
    Access, Base, Command, Effect, ExpiredFiles, Garbage, Input, Message, PinPurpose, PinSet,
    Release, RevokeReason, Survivors,
};
use rhizome_block::{Block, Cid, encode};
use rhizome_identity::DeviceKind::{Browser, CloudPeer, Laptop};
use rhizome_log::Overlay;
use std::collections::BTreeMap;

/// Creates and attests a checkpoint on the laptop, and returns a release of all earlier sets.
pub(super) fn checkpoint(world: &mut World) -> Release {
    world.write(LAPTOP, "notes", b"change");
    world.settle();
    let sets: Vec<Cid> = world.pins(LAPTOP).into_keys().collect();
    let base: Base = world.base(LAPTOP);
    let root = encode(&BTreeMap::from([("base", &base)])).unwrap();
    let root = world.nodes[LAPTOP].replica.keys().seal_root(&root, [1; 24]).unwrap();
    let empty = PinSet::attachment(Vec::new(), Vec::new());
    world.pin(LAPTOP, PinSet { purpose: PinPurpose::Snapshot, root, ..empty });
    world.command(LAPTOP, Command::Seal);
    derive(world, None);
    let checkpoint = world.pins(LAPTOP).into_keys().find(|cid| !sets.contains(cid));
    let (seen, certificate) = (base.seen, world.certificates(LAPTOP).pop().unwrap());
    Release {
        checkpoint,
        seen,
        sets,
        forgets: true,
        base: Some((base.blinded(), certificate)),
        files: None,
    }
}

/// A release of one attachment and one checkpoint.
fn release(world: &mut World) -> Release {
    let block = Block::raw(vec![1; 10]);
    world.pin(LAPTOP, PinSet::attachment(vec![block.cid], vec![block]));
    checkpoint(world);
    checkpoint(world)
}

fn sign(world: &mut World, release: Release) {
    world.command(LAPTOP, Command::Release(Box::new(release)));
    world.settle();
}

/// How many sets a node may delete, and whether it may prune.
fn garbage(world: &World, at: usize) -> (usize, bool) {
    let node = &world.nodes[at];
    let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
    let due = node.replica.release_ids().into_iter().collect();
    let Garbage { sets, start, .. } = node.replica.garbage(&access, &due).unwrap();
    (sets.len(), start.is_some())
}

pub(super) fn has_begun(world: &World, at: usize) -> bool {
    world.nodes[at].log.iter().any(|effect| matches!(effect, Effect::Begin(_)))
}

#[test]
fn a_release_waits_for_every_device_survives_a_rebuild_and_ends_with_its_author() {
    let (mut world, phone, cloud) = three();
    world.disconnect(phone, cloud);
    let release = release(&mut world);
    sign(&mut world, release);
    assert_eq!(garbage(&world, cloud), (0, false));
    world.connect(phone, cloud);
    derive(&mut world, None);
    assert_eq!(garbage(&world, cloud), (2, true));
    world.reopen(LAPTOP, false);
    assert_eq!(garbage(&world, LAPTOP), (2, false));
    let has_attachment = |world: &World| {
        world.pins(phone).values().any(|(set, _)| set.purpose == PinPurpose::Attachment)
    };
    assert!(!has_attachment(&world), "released sets are not offered");

    world.wait_a_day();
    let device = world.nodes[LAPTOP].replica.device();
    world.command(phone, Command::Revoke { device, reason: RevokeReason::Lost });
    world.settle();
    assert_eq!(garbage(&world, cloud), (0, false));
    assert!(has_attachment(&world));
}

#[test]
fn a_cancelled_release_restores_the_acknowledgements_of_its_sets() {
    let (mut world, phone, cloud) = three();
    let release = release(&mut world);
    sign(&mut world, release);
    world.wait_a_day();
    let (device, host) =
        (world.nodes[LAPTOP].replica.device(), world.nodes[cloud].replica.device());
    world.command(phone, Command::Revoke { device, reason: RevokeReason::Lost });
    world.settle();
    let mut pins = world.pins(phone).into_values();
    let (_, holders) = pins.find(|(set, _)| set.purpose == PinPurpose::Attachment).unwrap();
    assert!(holders.contains(&host));
}

#[test]
fn an_absent_browser_holds_up_no_release() {
    let (mut world, _, cloud) = three();
    let browser = world.link(LAPTOP, Browser);
    world.connect(browser, cloud);
    world.settle();
    world.disconnect(browser, cloud);
    let release = release(&mut world);
    sign(&mut world, release);
    assert_eq!(garbage(&world, cloud), (2, true));
}

#[test]
fn a_host_keeps_history_and_checkpoints_until_it_has_the_retained_one() {
    let (mut world, _, cloud) = three();
    let release = release(&mut world);
    sign(&mut world, Release { checkpoint: Some(Block::raw(vec![2]).cid), ..release });
    assert_eq!(garbage(&world, cloud), (1, false));
}

#[test]
fn a_release_that_keeps_history_deletes_only_checkpoints() {
    let (mut world, _, cloud) = three();
    let release = release(&mut world);
    sign(&mut world, Release { forgets: false, base: None, ..release });
    assert_eq!(garbage(&world, cloud), (1, false));
}

#[test]
fn a_host_cannot_sign_a_release() {
    let (mut world, phone, cloud) = three();
    let block = release(&mut world).sign(&world.nodes[cloud].keys.signing).bytes.into();
    let host = world.nodes[cloud].replica.device();
    world.step(phone, Input::PeerSaid(host, Message::Release { block }));
    assert_eq!(world.nodes[phone].replica.release_ids(), []);
}

#[test]
fn a_pod_replaces_its_history_with_a_hosts_checkpoint_only_after_a_release() {
    let (mut world, phone, cloud) = three();
    checkpoint(&mut world);
    world.disconnect(phone, cloud);
    let release = checkpoint(&mut world);
    let manifest =
        world.fork(cloud).blocks.into_iter().find(|it| Some(it.cid) == release.checkpoint);
    let message = Message::Checkpoint {
        manifest: manifest.unwrap().bytes.into(),
        certificate: release.base.clone().unwrap().1,
        required: true,
    };
    let host = world.nodes[cloud].replica.device();
    world.step(phone, Input::PeerUp(host));
    world.step(phone, Input::PeerSaid(host, message.clone()));
    assert!(!has_begun(&world, phone));
    let block = release.sign(&world.nodes[LAPTOP].keys.signing).bytes.into();
    world.step(phone, Input::PeerSaid(host, Message::Release { block }));
    world.step(phone, Input::PeerSaid(host, message));
    assert!(has_begun(&world, phone));
}

#[test]
fn a_host_that_catches_up_past_a_checkpoint_gets_its_certificate() {
    for restarts in [false, true] {
        let mut world = World::new(Laptop);
        let cloud = world.link(LAPTOP, CloudPeer);
        world.connect(LAPTOP, cloud);
        world.settle();
        world.disconnect(LAPTOP, cloud);
        let positions = [checkpoint(&mut world).seen, checkpoint(&mut world).seen];
        world.write(LAPTOP, "notes", b"later");
        world.settle();
        if restarts {
            world.reopen(LAPTOP, true);
        }
        world.connect(LAPTOP, cloud);
        world.settle();
        let certified = Vec::from_iter(world.certificates(cloud).into_iter().map(|it| it.seen));
        assert!(positions.iter().all(|seen| certified.contains(seen)), "{certified:?}");
    }
}

#[test]
fn a_new_browser_that_only_reaches_the_host_starts_from_a_checkpoint() {
    let (mut world, _, cloud) = three();
    checkpoint(&mut world);
    let browser = world.link(LAPTOP, Browser);
    world.nodes[browser].replica.prune_with_peers(true);
    world.connect(browser, cloud);
    world.settle();
    assert!(has_begun(&world, browser));
}

/// A release of the laptop's only unreleased set, without its first block.
fn expire_first_file(world: &mut World) -> Release {
    world.write(LAPTOP, "notes", b"change");
    world.settle();
    world.command(LAPTOP, Command::Seal);
    derive(world, None);
    let (mut sets, node) = (world.pins(LAPTOP).into_iter(), &world.nodes[LAPTOP]);
    let (set, (old, _)) = sets.find(|(set, _)| !node.replica.is_released(set)).unwrap();
    let (seen, survives) = (node.replica.applied(), |it: &Cid| *it != old.blocks[0]);
    let survivors = vec![Survivors::sign(&node.keys.signing, seen, (set, &old), false, survives)];
    let files = Some(ExpiredFiles { urgent: false, survivors });
    Release { checkpoint: None, seen, sets: vec![set], forgets: false, base: None, files }
}

fn pin_small_files(world: &mut World) {
    let blocks = Vec::from_iter((1..=3).map(|byte| Block::raw(vec![byte; 10])));
    world.pin(LAPTOP, PinSet::small_files(blocks.iter().map(|it| it.cid).collect(), blocks));
    world.settle();
}

#[test]
fn a_host_relists_survivors_from_the_releases_alone_in_any_order() {
    let (mut world, _, cloud) = three();
    pin_small_files(&mut world);
    let mut blocks = Vec::new();
    let first = expire_first_file(&mut world);
    world.disconnect(LAPTOP, cloud);
    blocks.push(first.clone().sign(&world.nodes[LAPTOP].keys.signing));
    sign(&mut world, first);
    blocks.push(expire_first_file(&mut world).sign(&world.nodes[LAPTOP].keys.signing));
    assert_eq!(world.pins(cloud).len(), 1);

    let laptop = world.nodes[LAPTOP].replica.device();
    world.step(cloud, Input::PeerUp(laptop));
    for block in blocks.into_iter().rev() {
        world.step(cloud, Input::PeerSaid(laptop, Message::Release { block: block.bytes.into() }));
    }
    let mut sets = world.pins(cloud);
    sets.retain(|set, _| !world.nodes[cloud].replica.is_released(set));
    let listed = Vec::from_iter(sets.into_values().map(|(manifest, _)| manifest.blocks));
    assert_eq!(listed, [[Block::raw(vec![3; 10]).cid]]);
}

#[test]
fn a_file_set_stays_if_the_manifest_of_its_survivors_is_invalid() {
    for (is_valid, expected) in [(true, 1), (false, 0)] {
        let (mut world, phone, cloud) = three();
        pin_small_files(&mut world);
        let release = expire_first_file(&mut world);
        // The laptop has signed the survivors.
        world.command(if is_valid { LAPTOP } else { phone }, Command::Release(Box::new(release)));
        world.settle();
        assert_eq!(world.nodes[cloud].replica.release_ids().len(), 1);
        assert_eq!(garbage(&world, cloud), (expected, false));
    }
}
