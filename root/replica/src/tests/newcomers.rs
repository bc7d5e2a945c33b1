//! A removed phone that has not heard lets a tablet in, and an honest one builds on what that
//! writes.

use super::removed::{four, remove};
use super::world::World;
use crate::Command;
use rhizome_identity::ControlBody;
use rhizome_identity::DeviceKind::{CloudPeer, Laptop, Phone};

const LAPTOP: usize = 0;

/// The laptop orders, and removes a phone. Returns the honest one, and the tablet that the removed
/// one let in.
fn built(remove: fn(&mut World, by: usize, gone: usize)) -> (World, usize, usize) {
    let mut world = World::new(Laptop);
    let (removed, honest) = (world.link(LAPTOP, Phone), world.link(LAPTOP, Phone));
    for phone in [removed, honest] {
        world.connect(LAPTOP, phone);
        world.disconnect(LAPTOP, phone);
    }
    world.write(LAPTOP, "notes", b"begin");
    world.wait_a_day();
    remove(&mut world, LAPTOP, removed);
    let tablet = world.link(removed, Phone);
    world.connect(removed, honest);
    world.connect(tablet, honest);
    world.write(tablet, "notes", b"by the tablet");
    world.settle();
    world.write(honest, "notes", b"built on it");
    world.disconnect(removed, honest);
    world.disconnect(tablet, honest);
    world.write(tablet, "notes", b"built on by nobody");
    (world, honest, tablet)
}

/// Whether a device is known everywhere as one that was removed, and reads nothing of now.
fn is_out(world: &World, devices: &[usize], tablet: usize) {
    let id = world.nodes[tablet].replica.device();
    for at in devices {
        let state = world.nodes[*at].replica.control().state();
        let known = state.device(&id).unwrap_or_else(|| panic!("device {at} does not know it"));
        assert!(!known.is_live(), "device {at}");
        let newest = state.epoch().id;
        assert!(!world.nodes[tablet].replica.keys().has_epoch(&newest), "it was given keys");
    }
}

#[test]
fn what_an_honest_device_built_on_counts_whoever_let_its_author_in() {
    let (mut world, honest, tablet) = built(remove);
    world.connect(LAPTOP, honest);
    let all = ["begin", "by the tablet", "built on it"];
    for at in [LAPTOP, honest] {
        assert_eq!(world.effective(at), all, "device {at}");
        assert!(world.nodes[at].replica.all_committed(), "device {at}");
    }
    is_out(&world, &[LAPTOP, honest], tablet);
    // It is told so, and what else it wrote stays with it.
    world.connect(LAPTOP, tablet);
    assert!(!world.is_connected(LAPTOP, tablet));
    is_out(&world, &[LAPTOP, honest, tablet], tablet);
    let chain = |world: &World| world.nodes[LAPTOP].replica.control().chain_from(1).len();
    let before = chain(&world);
    for keep_rows in [true, false] {
        world.reopen(LAPTOP, keep_rows);
        world.step(LAPTOP, crate::Input::Opened);
        world.connect(LAPTOP, honest);
        assert_eq!(world.effective(LAPTOP), all);
        assert_eq!(chain(&world), before, "it is settled once");
    }
}

#[test]
fn the_same_holds_where_a_reform_removed_who_let_it_in() {
    let reform = |world: &mut World, by: usize, gone: usize| world.reform(by, by, &[gone]);
    let (mut world, honest, tablet) = built(reform);
    world.connect(LAPTOP, honest);
    for _ in 0..2 {
        // The honest phone folds its blocks anew, and is met again.
        if !world.is_connected(LAPTOP, honest) {
            world.connect(LAPTOP, honest);
        }
    }
    for at in [LAPTOP, honest] {
        assert_eq!(world.effective(at), ["begin", "by the tablet", "built on it"], "device {at}");
    }
    is_out(&world, &[LAPTOP, honest], tablet);
}

#[test]
fn the_record_that_let_it_in_comes_by_a_cloud_peer_that_reads_nothing() {
    let (mut world, honest, tablet) = built(remove);
    let cloud = world.link(LAPTOP, CloudPeer);
    world.connect(cloud, honest);
    world.disconnect(cloud, honest);
    world.connect(LAPTOP, cloud);
    world.connect(cloud, honest);
    world.settle();
    for at in [LAPTOP, honest] {
        assert_eq!(world.effective(at), ["begin", "by the tablet", "built on it"], "device {at}");
    }
    is_out(&world, &[LAPTOP, honest, cloud], tablet);
}

#[test]
fn a_stranger_that_was_let_in_to_be_removed_is_removed_after_a_power_cut_in_between() {
    let (mut world, honest, tablet) = built(remove);
    world.connect(LAPTOP, honest);
    is_out(&world, &[LAPTOP], tablet);
    let id = world.nodes[tablet].replica.device();
    let removes = |body: &ControlBody| match body {
        ControlBody::RevokeDevice(revoke) => revoke.device == id,
        _ => false,
    };
    let chain = world.nodes[LAPTOP].replica.control().chain_from(1);
    let removal = chain.iter().find(|record| removes(record.body())).unwrap().cid();
    world.cut_from(LAPTOP, removal);
    world.reopen(LAPTOP, false);
    world.step(LAPTOP, crate::Input::Opened);
    is_out(&world, &[LAPTOP], tablet);
}

#[test]
fn whom_a_device_let_in_that_administered_on_a_lost_branch_only_is_not_waited_for_either() {
    let (mut world, admin, other, cloud) = four();
    for device in [LAPTOP, other] {
        world.disconnect(device, cloud);
    }
    world.connect(LAPTOP, other);
    let promotion = world.promotion(LAPTOP, other);
    world.command(LAPTOP, Command::Take(Box::new(promotion)));
    world.settle();
    let tablet = world.link(other, Phone);
    world.connect(tablet, other);
    world.write(tablet, "notes", b"by the tablet");
    world.settle();
    world.disconnect(tablet, other);
    world.command(admin, Command::Rotate);
    world.settle();
    for device in [LAPTOP, other] {
        world.connect(device, cloud);
    }
    let set_aside = world.nodes[other].replica.quarantined();
    assert_eq!(set_aside.len(), 1, "a person can bring it back");
    assert_eq!(set_aside[0].log.author, world.nodes[tablet].replica.device());
}
