//! Members with modified clients.

use super::*;
use rhizome_block::{Block, Version};
use rhizome_cluster::EntryBody;
use rhizome_identity::{ControlBody, EpochId, SpaceChange};
use rhizome_log::{Clock, Head, LogId, Payload, PayloadKind, Run, RunSignature, Slot};

/// A correctly encrypted and signed first event that bypasses its author's replica.
fn forge(world: &mut World, at: usize, app: &str, epoch: Option<EpochId>) -> Run {
    let current = world.state(at).epoch().id;
    let replica = &mut world.nodes[at].replica;
    let log = LogId { author: replica.device(), tag: replica.keys.log_tag(app), incarnation: 0 };
    let payload = Payload {
        k: PayloadKind,
        v: Version,
        app: Some(app.to_owned()),
        after: None,
        deps: Vec::new(),
        hlc: Clock::at_ms(1),
        schema: None,
        body: b"forged".to_vec(),
    };
    let (epoch, seen) = (epoch.unwrap_or(current), replica.applied());
    let key = replica.keys.event_key(&current, &log.tag).unwrap();
    let event =
        Slot { log, seq: 1, prev: None, epoch, seen }.seal(&key, [1; 24], &payload).unwrap();
    let signature = RunSignature::sign(replica.keys.signing(), log, Head { seq: 1, id: event.id });
    Run::pack(vec![event], signature)
}

fn send(world: &mut World, from: usize, to: usize, message: Message) {
    world.step(to, Input::PeerSaid(world.id(from), message));
    world.settle();
}

fn stored(world: &World) -> Vec<usize> {
    world.nodes.iter().map(|node| node.shelf.count()).collect()
}

#[test]
fn a_readers_forged_write_changes_nothing_anywhere() {
    let (mut world, _) = hosted();
    let (reader, writer) = (world.join(Role::Reader).at, world.join(Role::Writer).at);
    world.connect(reader, FOUNDER);
    world.connect(reader, writer);
    let (run, before) = (forge(&mut world, reader, "notes", None), stored(&world));
    for (from, to) in [(reader, HOST), (reader, FOUNDER), (reader, writer), (HOST, FOUNDER)] {
        send(&mut world, from, to, Message::Run { run: run.clone() });
    }
    assert_eq!(stored(&world), before);
    // The same forgery works for a writer, so only the role stopped it.
    let valid = forge(&mut world, writer, "notes", None);
    send(&mut world, writer, HOST, Message::Run { run: valid });
    // A colluding voter cannot give it effect either.
    let range = EntryBody::Range { log: run.log, from: 1, head: run.signature.head };
    world.order(HOST, FOUNDER, range);
    send(&mut world, HOST, FOUNDER, Message::Run { run });
    assert_eq!((world.effective(FOUNDER).len(), world.pending(FOUNDER)), (1, 0));
}

#[test]
fn a_member_cannot_write_control_records() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    let request = world.enrolling(HOST, &ben.key).0;
    let control = world.nodes[HOST].replica.control();
    let by_key = self_signed_record(control, request.clone(), &ben.key, 0);
    let by_device = ControlBody::Space(SpaceChange::Request(Box::new(request)));
    let promotion =
        SpaceChange::SetRole { member: ben.id, role: Role::Owner, serial: 1, last: Vec::new() };
    for (record, rule) in [
        (by_key, SpaceRule::NotVoter),
        (world.signed(ben.at, None, by_device), SpaceRule::NotVoter),
        (world.false_rotation(ben.at), SpaceRule::NotOwner),
        (world.signed(HOST, None, ControlBody::Space(promotion)), SpaceRule::NotOwner),
    ] {
        assert_eq!(world.attempt(FOUNDER, Command::Take(Box::new(record))), Err(rule));
    }
}

#[test]
fn an_invented_epoch_or_order_does_not_stall_the_host() {
    let (mut world, _) = hosted();
    let writer = world.join(Role::Writer).at;
    let epoch = EpochId { n: 7, record: world.state(HOST).record() };
    let run = forge(&mut world, writer, "notes", Some(epoch));
    send(&mut world, writer, HOST, Message::Run { run });
    let replica = &world.nodes[writer].replica;
    let (control, mut order) = (replica.members.control_head(), replica.applied());
    order.i += 1000;
    let hello = Hello { control, order, heads: Vec::new(), pins: Vec::new() };
    send(&mut world, writer, HOST, Message::Hello(hello));
    world.post(FOUNDER, "committed");
    assert_eq!(world.effective(FOUNDER), ["committed"]);
}

#[test]
fn a_flood_of_logs_stops_at_the_members_quota() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    let devices = [ben.at, world.enroll(HOST, &ben.key)];
    for n in 0..MEMBER_LOGS_MAX + 10 {
        let run = forge(&mut world, devices[n % 2], &format!("app{n}"), None);
        send(&mut world, devices[n % 2], HOST, Message::Run { run });
    }
    world.post(FOUNDER, "committed");
    assert_eq!(world.nodes[HOST].replica.logs.ids().count(), MEMBER_LOGS_MAX + 1);
    assert_eq!(world.effective(FOUNDER).len(), MEMBER_LOGS_MAX + 1);
    let honest = world.enroll(HOST, &ben.key);
    assert_eq!(world.refused_write(honest), "the space refused the change");
}

#[test]
fn only_writers_store_attachments_and_only_owners_checkpoints() {
    let (mut world, _) = hosted();
    for role in [Role::Reader, Role::Writer, Role::Owner] {
        let at = world.join(role).at;
        for (purpose, needed) in
            [(PinPurpose::Attachment, Role::Writer), (PinPurpose::Snapshot, Role::Owner)]
        {
            let manifest = manifest(&world, at, purpose);
            send(&mut world, at, HOST, Message::Offer { manifest: manifest.bytes.into() });
            assert_eq!(world.pins(HOST).contains_key(&manifest.cid), role >= needed, "{role}");
        }
        assert_eq!(world.state(HOST).attests(&world.id(at)), role == Role::Owner);
    }
}

fn manifest(world: &World, at: usize, purpose: PinPurpose) -> Block {
    let replica = &world.nodes[at].replica;
    Manifest::new(purpose, replica.applied(), Vec::new(), Vec::new()).sign(replica.keys.signing())
}

#[test]
fn a_lagging_member_starts_only_from_an_owners_checkpoint() {
    let (mut world, _) = hosted();
    let (writer, lagging) = (world.join(Role::Writer).at, world.join(Role::Reader).at);
    world.disconnect(lagging, HOST);
    world.post(writer, "missed");
    for (author, sender) in [(writer, writer), (writer, FOUNDER), (FOUNDER, FOUNDER)] {
        let begin = Message::Begin {
            base: world.base(author).block().bytes.into(),
            manifest: manifest(&world, author, PinPurpose::Snapshot).bytes.into(),
            certificate: world.certificates(HOST).pop().unwrap(),
        };
        world.step(lagging, Input::PeerUp(world.id(sender)));
        send(&mut world, sender, lagging, begin);
        assert_eq!(world.pins(lagging).len(), usize::from(author == FOUNDER));
    }
}

#[test]
fn a_former_owners_reform_affects_neither_members_nor_newcomers() {
    let (mut world, ana) = hosted();
    let ben = world.join(Role::Owner);
    world.disconnect(ben.at, HOST);
    world.set_role(&ben, Role::Writer);
    // The member key is still valid, and enrolls an unknown owner's device on the old branch.
    let unknown = world.enroll(ben.at, &ben.key);
    world.reform(unknown, unknown, &[]);
    let records = world.chain(unknown).iter().map(|it| it.to_bytes().into()).collect();
    let attack = Message::Control { records };
    let (request, keys) = world.enrolling(HOST, &ana.key);
    world.submit(HOST, request).unwrap();
    let newcomer = world.start(HOST, keys);
    for at in [HOST, FOUNDER, newcomer] {
        world.step(at, Input::PeerUp(world.id(unknown)));
        send(&mut world, unknown, at, attack.clone());
    }
    world.connect(newcomer, HOST);
    world.post(newcomer, "committed");
    for at in [FOUNDER, newcomer] {
        world.reopen(at, false);
        assert_eq!(world.state(at).voters(), [world.id(HOST)]);
        assert_eq!(world.effective(at), ["committed"]);
    }
}
