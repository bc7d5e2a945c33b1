//! Identities that a browser founded: who becomes an admin, and whose checkpoints count.

use super::collection::{checkpoint, has_begun};
use super::overtaken::rewrite_journal;
use super::world::World;
use crate::{Access, Command, Input, Message, PinPurpose, PinSet};
use rhizome_identity::DeviceKind::{Browser, CloudPeer, Laptop};
use rhizome_identity::{Capability, RecoveryKit};
use rhizome_log::Overlay;

const FOUNDER: usize = 0;
const HOST: usize = 1;

fn hosted() -> World {
    let mut world = World::new(Browser);
    world.link(FOUNDER, CloudPeer);
    world.connect(FOUNDER, HOST);
    world.plan(FOUNDER);
    world.settle();
    world
}

fn is_admin(world: &World, at: usize) -> bool {
    let replica = &world.nodes[at].replica;
    assert!(replica.control().state().is_live(&replica.device()));
    replica.control().state().may(&replica.device(), Capability::Admin)
}

fn starts_from_checkpoint(world: &mut World, at: usize) -> bool {
    world.settle();
    world.nodes[at].replica.prune_with_peers(true);
    world.connect(at, HOST);
    world.settle();
    has_begun(world, at)
}

#[test]
fn only_the_kit_promotes_a_browser_and_a_later_pod_becomes_an_admin() {
    let mut world = World::new(Browser);
    let second = world.link(FOUNDER, Browser);
    assert!(!is_admin(&world, second));
    let (tick, kit) = (world.tick(), RecoveryKit::from_entropy(world.kit));
    let record = world.nodes[second].replica.promotion_by_kit(tick, &kit).unwrap();
    world.command(second, Command::Take(Box::new(record)));
    assert!(is_admin(&world, second));
    let pods = [Laptop; 2].map(|kind| world.link(second, kind));
    assert_eq!(pods.map(|pod| is_admin(&world, pod)), [true, false]);
}

#[test]
fn a_host_serves_an_admin_browsers_checkpoint() {
    let mut world = hosted();
    checkpoint(&mut world);
    let new = world.link(FOUNDER, Browser);
    assert!(starts_from_checkpoint(&mut world, new));
}

#[test]
fn a_checkpoint_of_a_browser_that_is_no_admin_is_refused() {
    let mut world = hosted();
    let other = world.link(FOUNDER, Browser);
    world.connect(other, HOST);
    let release = checkpoint(&mut world);
    let root = world.pins(FOUNDER)[&release.checkpoint.unwrap()].0.root.to_vec();
    let empty = PinSet::attachment(Vec::new(), Vec::new());
    world.pin(other, PinSet { purpose: PinPurpose::Snapshot, root, ..empty });
    let (new, host) = (world.link_by_kit(FOUNDER, Browser), world.nodes[HOST].replica.device());
    world.step(new, Input::PeerUp(host));
    for author in [other, FOUNDER] {
        let (device, sets) = (world.nodes[author].replica.device(), world.pins(author));
        let mut blocks = world.fork(author).blocks.into_iter();
        let manifest = blocks.find(|it| sets.get(&it.cid).is_some_and(|it| it.0.author == device));
        let message = Message::Checkpoint {
            manifest: manifest.unwrap().bytes.into(),
            certificate: release.base.clone().unwrap().1,
            required: true,
        };
        world.step(new, Input::PeerSaid(host, message));
        assert_eq!(has_begun(&world, new), author == FOUNDER);
    }
}

#[test]
fn only_the_kit_recovers_from_the_checkpoint_of_a_removed_browser() {
    let mut world = hosted();
    let second = world.link_by_kit(FOUNDER, Browser);
    world.connect(second, HOST);
    let (base, certificate) = checkpoint(&mut world).base.unwrap();
    for device in [FOUNDER, second] {
        world.disconnect(device, HOST);
    }
    rewrite_journal(&mut world, HOST, &base, &certificate);
    world.connect(second, HOST);
    let lacks_checkpoint = |world: &World| {
        let node = &world.nodes[second];
        let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
        node.replica.lacks_trusted_checkpoint(&access).unwrap()
    };
    assert!(!lacks_checkpoint(&world));
    world.remove_by_kit(second, FOUNDER);
    world.settle();
    assert!(lacks_checkpoint(&world));

    let linked = world.link(second, Browser);
    assert!(!starts_from_checkpoint(&mut world, linked));
    let recovered = world.link_by_kit(second, Browser);
    assert!(starts_from_checkpoint(&mut world, recovered));
}
