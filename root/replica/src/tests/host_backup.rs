//! A cloud peer that orders alone and is put back from a backup: what it has placed since comes
//! back to it piece by piece, and the control records first.

use super::reform::{LAPTOP, agree, meet, part, three};
use crate::Input;
use rhizome_identity::DeviceKind::Phone;
use std::collections::VecDeque;

#[test]
fn a_host_that_was_put_back_places_no_record_before_the_order_that_has_it() {
    for is_newcomer in [false, true] {
        let (mut world, phone, cloud) = three();
        let before = world.fork(cloud);
        world.write(LAPTOP, "notes", b"late");
        world.settle();
        let tablet = world.link(LAPTOP, Phone);
        let all = [LAPTOP, phone, tablet, cloud];
        world.connect(tablet, cloud);
        world.settle();
        part(&mut world, &all);
        world.restore(cloud, before);

        world.connect(if is_newcomer { tablet } else { LAPTOP }, cloud);
        world.settle();
        part(&mut world, &all);
        meet(&mut world, &all);
        world.write(LAPTOP, "notes", b"more");
        world.settle();
        agree(&world, &all, &["begin", "late", "more"]);
    }
}

#[test]
fn a_restored_host_sequences_nothing_when_its_sync_is_interrupted() {
    let (mut world, phone, cloud) = three();
    let backup = world.fork(cloud);
    world.write(LAPTOP, "notes", b"late");
    world.settle();
    let tablet = world.link(LAPTOP, Phone);
    let all = [LAPTOP, phone, tablet, cloud];
    world.settle();
    part(&mut world, &all);
    world.restore(cloud, backup);
    let restored_end = world.nodes[cloud].replica.status().end;

    world.stalled.insert((LAPTOP, cloud), VecDeque::new());
    world.connect(LAPTOP, cloud);
    let mut in_flight = world.stalled.remove(&(LAPTOP, cloud)).unwrap().into_iter().flatten();
    let laptop = world.nodes[LAPTOP].replica.device();
    let head = world.nodes[LAPTOP].replica.control().head();
    while world.nodes[cloud].replica.control().head() != head {
        let message = in_flight.next().expect("the laptop sends its control records");
        world.step(cloud, Input::PeerSaid(laptop, message));
    }
    world.disconnect(LAPTOP, cloud);
    world.settle();
    assert_eq!(world.nodes[cloud].replica.status().end, restored_end);

    meet(&mut world, &all);
    world.write(LAPTOP, "notes", b"more");
    world.settle();
    agree(&world, &all, &["begin", "late", "more"]);
}
