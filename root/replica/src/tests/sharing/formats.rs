//! The stored control log of a space, with every kind of record.
#![expect(clippy::disallowed_methods, reason = "test: reads and first writes committed fixtures")]

use super::*;
use rhizome_identity::{ControlBody, ControlLog, Genesis, SpaceChange};
use serde_bytes::ByteBuf;

fn path(name: &str) -> String {
    format!("{}/fixtures/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn write_fixtures() {
    let (mut world, _) = hosted();
    let (ben, cy) = (world.join(Role::Owner), world.join(Role::Reader));
    let key = world.invite(Role::Writer, 2).device_id();
    world.change(FOUNDER, SpaceCommand::CloseInvite { key }).unwrap();
    world.disconnect(FOUNDER, HOST);
    world.change(FOUNDER, SpaceCommand::Remove { member: cy.id }).unwrap();
    world.enroll(HOST, &cy.key);
    world.connect(FOUNDER, HOST);
    let (request, key) = world.rekeying(HOST, &ben.key, &[ben.at]);
    world.submit(HOST, request.clone()).unwrap();
    world.submit(HOST, leave_request(world.state(HOST), &key).unwrap()).unwrap();
    let log: Vec<ByteBuf> = world.chain(HOST).iter().map(|it| it.to_bytes().into()).collect();
    for (name, bytes) in [
        ("space-genesis-v2.cbor", world.nodes[HOST].replica.control().genesis().to_bytes()),
        ("space-request-v1.cbor", request.to_bytes()),
        ("space-log-v1.cbor", rhizome_block::encode(&log).unwrap()),
        ("space-device-v1.bin", world.nodes[FOUNDER].keys.to_bytes().to_vec()),
    ] {
        std::fs::write(path(name), bytes).unwrap();
    }
}

#[test]
fn a_stored_space_still_validates_and_decrypts() {
    let is_missing = std::fs::read(path("space-log-v1.cbor")).is_err();
    if is_missing && std::env::var_os("UPDATE_FIXTURES").is_some() {
        write_fixtures();
    }
    let read = |name| std::fs::read(path(name)).unwrap();
    let mut log = ControlLog::new(Genesis::from_bytes(&read("space-genesis-v2.cbor")).unwrap());
    let mut kinds = Vec::new();
    for bytes in rhizome_block::decode::<Vec<ByteBuf>>(&read("space-log-v1.cbor")).unwrap() {
        let record = ControlRecord::from_bytes(&bytes).unwrap();
        match record.body() {
            ControlBody::Space(SpaceChange::Request(it)) => kinds.push(format!("{:?}", it.body())),
            ControlBody::Space(change) => kinds.push(format!("{change:?}")),
            _ => {}
        }
        log.insert(record).unwrap();
    }
    for kind in "Invite CloseInvite SetRole Remove Carry Join Enroll Rekey Leave".split(' ') {
        assert!(kinds.iter().any(|found| found.starts_with(kind)), "{kind}");
    }
    let space = log.state().space().unwrap();
    assert!(space.has_applied(&SpaceRequest::from_bytes(&read("space-request-v1.cbor")).unwrap()));
    let device = DeviceKeys::from_bytes(&read("space-device-v1.bin").try_into().unwrap());
    let mut keys = ReplicaKeys::trusted(log.state().root(), device);
    keys.learn(log.state());
    assert!(space.carried().keys().all(|epoch| keys.has_epoch(epoch)));
    assert_eq!(keys.open_name(log.genesis().space_name_sealed().unwrap()).unwrap(), "Trip");
    let members = space.members().filter(|(_, member)| !member.removed);
    let names: Vec<_> = members.filter_map(|(_, it)| keys.open_name(&it.name_sealed)).collect();
    assert_eq!(names, ["Ana"]);
}
