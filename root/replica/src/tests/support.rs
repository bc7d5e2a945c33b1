//! Support levels reach every device, and cannot be forged.

use super::world::World;
use crate::peers::support::Statement;
use crate::{Feature, Input, Message, SUPPORT_LEVEL, space};
use rhizome_identity::DeviceKind::{Browser, CloudPeer, Laptop, Phone};
use rhizome_identity::SigningKeys;

fn all_support(world: &World) -> Vec<bool> {
    world.nodes.iter().map(|node| node.replica.all_support(Feature::ManifestTree)).collect()
}

#[test]
fn levels_travel_through_a_host_once_it_is_upgraded_and_survive_a_restart() {
    let mut world = World::new(Laptop);
    let (host, page) = (world.link(0, CloudPeer), world.link(0, Browser));
    world.nodes[host].replica.set_support_level(0);
    world.connect(0, host);
    world.connect(page, host);
    assert_eq!(all_support(&world), [false; 3]);

    world.nodes[host].replica.set_support_level(SUPPORT_LEVEL);
    for device in [0, page] {
        world.disconnect(device, host);
        world.connect(device, host);
    }
    assert_eq!(all_support(&world), [true; 3]);
    world.disconnect(0, host);
    world.reopen(0, true);
    assert_eq!(all_support(&world), [true; 3]);
    world.reopen(0, false);
    assert_eq!(all_support(&world), [false, true, true]);
    world.connect(0, host);
    assert_eq!(all_support(&world), [true; 3]);
}

#[test]
fn an_older_device_counts_until_it_is_removed_and_a_host_cannot_sign_for_it() {
    let mut world = World::new(Laptop);
    let (host, old) = (world.link(0, CloudPeer), world.link(0, Phone));
    world.connect(0, host);
    let (host_id, old_id) = (world.nodes[host].replica.device(), world.nodes[old].replica.device());
    let mut forged = Statement::sign(world.nodes[host].replica.keys().signing(), 1);
    forged.author = old_id;
    world.step(0, Input::PeerSaid(host_id, Message::Seals { seals: vec![forged.to_bytes()] }));
    assert_eq!(world.nodes[0].replica.lacking(Feature::Release), [old_id]);
    world.remove_by_kit(0, old);
    assert!(all_support(&world)[0]);
}

#[test]
fn statements_of_unknown_devices_are_bounded() {
    let mut world = World::new(Laptop);
    let host = world.link(0, CloudPeer);
    world.connect(0, host);
    let unknown = |n| Statement::sign(&SigningKeys::from_secret([n; 32]), 1).to_bytes();
    let seals = (100..200).map(unknown).collect();
    world.step(0, Input::PeerSaid(world.nodes[host].replica.device(), Message::Seals { seals }));
    assert_eq!(world.rows(0).iter().filter(|(key, _)| key[0] == space::SUPPORT).count(), 65);
}
