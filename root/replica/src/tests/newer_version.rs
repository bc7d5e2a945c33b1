//! Control records that this version of the program does not know.

use super::world::World;
use crate::{CommandError, Effect, FOLD_VERSION_MAX, Input, Message};
use rhizome_block::{Cid, Codec};
use rhizome_cluster::EntryBody;
use rhizome_identity::DeviceKind::{CloudPeer, Laptop, Phone};
use rhizome_identity::{ControlBody, ControlRecord, Dormant, Policy};
use serde_bytes::ByteBuf;

/// A record of version 2 behind the head, and one that builds on it.
fn of_newer_version(world: &mut World) -> [Vec<u8>; 2] {
    let device = world.nodes[1].replica.device();
    let body = ControlBody::Dormant(Dormant { device, dormant: true });
    let mut first = world.signed(0, None, body.clone()).to_bytes();
    let version = first.windows(3).position(|three| three == b"\x61v\x01").unwrap();
    first[version + 2] = 2;
    let parent = Cid::of(Codec::DagCbor, &first);
    [first, world.signed(0, Some(parent), body).to_bytes()]
}

fn say(world: &mut World, to: usize, from: usize, records: &[Vec<u8>]) {
    let from = world.nodes[from].replica.device();
    let records = records.iter().cloned().map(ByteBuf::from).collect();
    world.step(to, Input::PeerSaid(from, Message::Control { records }));
    world.settle();
}

/// How many of these records a node has sent anywhere.
fn sent(world: &World, at: usize, records: &[Vec<u8>]) -> usize {
    let said = world.nodes[at].log.iter().filter_map(|effect| match effect {
        Effect::Send(_, Message::Control { records }) => Some(records),
        _ => None,
    });
    let said: Vec<&ByteBuf> = said.flatten().collect();
    records.iter().filter(|one| said.iter().any(|said| said.as_slice() == *one)).count()
}

#[test]
fn what_is_not_understood_is_stored_and_sent_on_and_ends_no_connection() {
    let mut world = World::new(Laptop);
    let (phone, cloud) = (world.link(0, Phone), world.link(0, CloudPeer));
    world.connect(0, cloud);
    let records = of_newer_version(&mut world);
    say(&mut world, cloud, 0, &records);
    assert!(world.is_connected(0, cloud), "whoever runs a newer program does nothing wrong");
    for keep_rows in [true, false] {
        world.reopen(cloud, keep_rows);
        world.nodes[cloud].log.clear();
        world.nodes[phone].log.clear();
        world.connect(phone, cloud);
        assert_eq!(sent(&world, cloud, &records), 2, "rows: {keep_rows}");
        assert!(world.is_connected(phone, cloud));
    }
    // The phone has them from the cloud peer now, and everything else goes on.
    world.connect(0, cloud);
    world.nodes[phone].log.clear();
    world.write(0, "notes", b"goes on");
    world.settle();
    assert_eq!(world.effective(phone), ["goes on"]);
    world.reopen(phone, false);
    world.connect(0, phone);
    assert_eq!(sent(&world, phone, &records), 2);

    // A stranger is not listened to.
    let mut other = World::new(Phone);
    let made_up = of_later_alone(&mut other);
    let stranger = world.adopt_node(other);
    world.nodes[0].log.clear();
    world.connect(0, stranger);
    say(&mut world, 0, stranger, std::slice::from_ref(&made_up));
    world.reopen(0, true);
    world.connect(0, phone);
    assert_eq!(sent(&world, 0, &[made_up]), 0);
}

fn of_later_alone(world: &mut World) -> Vec<u8> {
    let body = ControlBody::SetPolicy(Policy { fold: Some(9) });
    let mut bytes = world.signed(0, None, body).to_bytes();
    let version = bytes.windows(3).position(|three| three == b"\x61v\x01").unwrap();
    bytes[version + 2] = 3;
    bytes
}

#[test]
fn behind_a_record_that_is_not_understood_nothing_takes_effect() {
    let mut world = World::new(Laptop);
    let phone = world.link(0, Phone);
    world.connect(0, phone);
    world.write(0, "notes", b"before");
    world.settle();
    let records = of_newer_version(&mut world);
    say(&mut world, phone, 0, &records);
    // A newer program on the laptop orders it, and what follows.
    let record = Cid::of(Codec::DagCbor, &records[0]);
    world.order(0, phone, EntryBody::Control { record });
    assert!(world.is_outdated(phone));
    assert!(world.is_connected(0, phone));
    let end = world.nodes[phone].replica.status();
    assert_eq!(end.end.i, end.applied.i + 1, "it is stored all the same");
    world.write(phone, "notes", b"mine");
    assert_eq!((world.effective(phone), world.pending(phone)), (vec!["before".to_owned()], 1));
    let device = world.nodes[0].replica.device();
    let refused = world.refused(phone, crate::Command::Rename { device, name: "new".to_owned() });
    assert_eq!(refused, Some(CommandError::Outdated.to_string()));
    world.reopen(phone, false);
    assert!(world.is_outdated(phone));
}

#[test]
fn rules_of_a_later_version_end_folding_and_nothing_else() {
    let mut world = World::new(Laptop);
    let phone = world.link(0, Phone);
    world.connect(0, phone);
    world.write(0, "notes", b"before");
    world.settle();
    assert!(!world.is_outdated(0));
    let fold = Some(FOLD_VERSION_MAX + 1);
    let record: ControlRecord = world.signed(0, None, ControlBody::SetPolicy(Policy { fold }));
    world.command(0, crate::Command::Take(Box::new(record)));
    world.settle();
    world.write(0, "notes", b"after");
    world.settle();
    for at in [0, phone] {
        assert!(world.is_outdated(at));
        assert_eq!((world.effective(at), world.pending(at)), (vec!["before".to_owned()], 1));
        let status = world.nodes[at].replica.status();
        assert!(status.end.i > status.applied.i, "the order goes on");
    }
}
