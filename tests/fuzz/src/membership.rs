//! Requests and control records of a space, as part of the `control` target.
//!
//! Each record is moved to the head and signed by the founder's device. Each request is
//! signed by an open invite and by a member, so that mutations reach the rules.

use rhizome_block::decode;
use rhizome_identity::{
    Author, ControlBody, ControlLog, ControlRecord, DeviceKeys, DeviceKind, Genesis, PublicKeys,
    RequestBody, Role, SpaceChange, SpaceRequest, Wrap,
};
use rhizome_replica::{NewDevice, NewMember, Tick, found_space};
use serde_bytes::ByteBuf;

const GENESIS: &[u8] = include_bytes!("../../../root/replica/fixtures/space-genesis-v2.cbor");
const FOUNDER: &[u8; 64] = include_bytes!("../../../root/replica/fixtures/space-device-v1.bin");
const RECORDS_MAX: usize = 32;

/// Returns the number of validation stages that the input passes.
pub fn run(bytes: &[u8]) -> u32 {
    request(bytes) + records(bytes)
}

fn records(bytes: &[u8]) -> u32 {
    let listed = decode::<Vec<ByteBuf>>(bytes).unwrap_or_default();
    let listed = listed.iter().take(RECORDS_MAX);
    let records: Vec<_> = listed.filter_map(|it| ControlRecord::from_bytes(it).ok()).collect();
    if !records.iter().any(|record| matches!(record.body(), ControlBody::Space(_))) {
        return 0;
    }
    let mut log = ControlLog::new(Genesis::from_bytes(GENESIS).expect("the fixture is valid"));
    let founder = DeviceKeys::from_bytes(FOUNDER);
    records.iter().map(|record| append(&mut log, &founder, record.body().clone())).sum()
}

fn request(bytes: &[u8]) -> u32 {
    let Ok(request) = SpaceRequest::from_bytes(bytes) else { return 0 };
    assert_eq!(request.to_bytes(), bytes, "a request has one encoding");
    let [member, rescue, founder, invite] = [1, 2, 3, 4].map(|n| DeviceKeys::from_bytes(&[n; 64]));
    let owner = NewMember { keys: &member, rescue: PublicKeys::of(&rescue), name: "" };
    let device = NewDevice { keys: &founder, kind: DeviceKind::Laptop, name: "" };
    let genesis = found_space("", &owner, &device, Tick { now_ms: 0, entropy: [0; 32] });
    let mut log = ControlLog::new(genesis.expect("the keys are distinct"));
    let wrap = |recipient| Wrap { recipient, bytes: Vec::new() };
    let (key, wraps) = (PublicKeys::of(&invite), vec![wrap(invite.sealing_public())]);
    let open = SpaceChange::Invite { key, role: Role::Writer, uses: 1, expires_ms: 1, wraps };
    append(&mut log, &founder, ControlBody::Space(open));
    let wraps = match request.body() {
        RequestBody::Rekey { key, .. } => vec![wrap(key.sealing)],
        _ => Vec::new(),
    };
    let (space, epoch) = (log.state().identity(), log.state().epoch().id);
    let accepted = [invite, member, rescue].map(|keys| {
        let body = request.body().clone();
        let signed = SpaceRequest::sign(space, body, epoch, wraps.clone(), &keys.signing);
        let body = ControlBody::Space(SpaceChange::Request(signed.into()));
        append(&mut log, &founder, body.clone()) + append(&mut log, &keys, body)
    });
    1 + accepted.iter().sum::<u32>()
}

fn append(log: &mut ControlLog, keys: &DeviceKeys, body: ControlBody) -> u32 {
    let record = log.draft(Author::Device(keys.device_id()), 0, None, body).sign(&keys.signing);
    let is_accepted = log.insert(record).is_ok();
    let space = log.state().space().expect("it was founded as a space");
    assert!(space.senior_owner().is_some(), "a space keeps an owner");
    for (id, _) in space.members().filter(|(_, member)| member.removed) {
        assert_eq!(space.devices_of(id).count(), 0, "a removed member has no live device");
    }
    u32::from(is_accepted)
}

#[test]
fn the_fixtures_reach_the_rules() {
    assert_eq!(run(include_bytes!("../../../root/replica/fixtures/space-request-v1.cbor")), 2);
    assert!(run(include_bytes!("../../../root/replica/fixtures/space-log-v1.cbor")) >= 15);
}
