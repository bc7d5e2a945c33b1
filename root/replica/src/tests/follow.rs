//! A page drops the history that a device has dropped.

use super::overtaken::checkpoint;
use super::world::World;
use crate::{Effect, Input, Message};
use rhizome_identity::DeviceKind::{Browser, Laptop};

/// Whether a page begins at a checkpoint of the order that it holds.
fn follows(has_seen_another_order: bool) -> bool {
    let mut world = World::new(Laptop);
    let page = world.link(0, Browser);
    world.connect(0, page);
    world.settle();
    let laptop = world.nodes[0].replica.device();
    let before = world.fork(0);
    world.write(0, "notes", b"one");
    let (.., begin) = checkpoint(&mut world);
    world.settle();
    if has_seen_another_order {
        world.restore(0, before);
        world.write(0, "tasks", b"two");
        let certificate = world.certificates(0).pop().unwrap();
        let other = Message::Order { entries: Vec::new(), certificate };
        world.step(page, Input::PeerUp(laptop));
        world.step(page, Input::PeerSaid(laptop, other));
    }
    world.nodes[page].replica.prune_with_peers(true);
    world.step(page, Input::PeerSaid(laptop, begin));
    world.nodes[page].log.iter().any(|effect| matches!(effect, Effect::Begin(_)))
}

#[test]
fn a_page_keeps_its_history_while_two_orders_are_proven() {
    assert!(follows(false));
    assert!(!follows(true));
}
