//! What a stolen device can do with keys, records and events, before and after its removal.

use super::removed::{four, remove};
use super::world::World;
use crate::access::Access;
use crate::control::command::Command;
use crate::control::rivals::LOSING_RECORDS_MAX;
use crate::input::Input;
use crate::peers::message::Message;
use rhizome_block::{Cid, Codec, Version};
use rhizome_identity::DeviceKind::{Laptop, Phone};
use rhizome_identity::{
    Acceptance, AddDevice, Author, ControlBody, ControlLog, ControlRecord, DeviceCertificate,
    DeviceId, DeviceKeys, Dormant, EpochChange, EpochId, SealingPublic, TENTATIVE_MAX, Wrap,
};
use rhizome_log::{
    Clock, Dep, EventId, Head, Index, LogId, Overlay, Payload, PayloadKind, Run, RunSignature,
    WriteBatch,
};
use rhizome_seal::EpochSecret;
use serde_bytes::ByteBuf;

const LAPTOP: usize = 0;

fn epoch(world: &World, at: usize) -> EpochId {
    world.nodes[at].replica.control().state().epoch().id
}

fn secret(world: &World, at: usize) -> [u8; 32] {
    *world.nodes[at].replica.keys().newest_secret().unwrap().as_bytes()
}

fn show(world: &mut World, by: usize, to: usize, record: &ControlRecord) {
    let from = world.nodes[by].replica.device();
    let records = vec![ByteBuf::from(record.to_bytes())];
    world.step(to, Input::PeerSaid(from, Message::Control { records }));
}

#[test]
fn it_does_not_say_what_the_secret_is_of_the_epoch_that_removes_it() {
    let (mut world, thief, away, cloud) = four();
    world.disconnect(thief, cloud);
    world.disconnect(away, cloud);
    world.link(LAPTOP, Phone);
    remove(&mut world, LAPTOP, thief);
    world.write(LAPTOP, "notes", b"after");
    world.settle();
    let (tick, true_one) = (world.tick(), secret(&world, LAPTOP));
    let along = [(epoch(&world, LAPTOP), EpochSecret::from_bytes([7; 32]))];
    let crate::Replica { keys, members, .. } = &world.nodes[thief].replica;
    let change = members.epoch_change_with(keys, None, tick, &[], &along).unwrap();
    let lie = world.signed(thief, None, ControlBody::RotateEpoch(change));
    // One hears it behind the removal, and the other before.
    show(&mut world, cloud, LAPTOP, &lie);
    world.connect(thief, away);
    show(&mut world, thief, away, &lie);
    world.disconnect(thief, away);
    world.connect(away, cloud);
    world.settle();
    assert_eq!(world.effective(away), ["begin", "after"]);
    for (device, keep_rows) in [(LAPTOP, true), (away, true), (LAPTOP, false), (away, false)] {
        world.reopen(device, keep_rows);
        assert_eq!(secret(&world, device), true_one, "{device} {keep_rows}");
    }
}

#[test]
fn it_does_not_give_two_devices_two_secrets_for_one_epoch() {
    let (mut world, thief, other, _) = four();
    let mut change = || {
        let tick = world.tick();
        let replica = &world.nodes[thief].replica;
        replica.members.epoch_change(&replica.keys, tick, &[]).unwrap()
    };
    let (mut split, second) = (change(), change());
    let is_other = |wrap: &&Wrap| wrap.recipient == world.nodes[other].keys.sealing_public();
    let at = split.wraps.iter().position(|wrap| is_other(&wrap)).unwrap();
    split.wraps[at] = second.wraps.iter().find(is_other).unwrap().clone();
    let record = world.signed(thief, None, ControlBody::RotateEpoch(split));
    world.command(LAPTOP, Command::Take(Box::new(record)));
    world.settle();
    for device in [LAPTOP, other] {
        world.write(device, "notes", b"written");
        world.settle();
    }
    remove(&mut world, LAPTOP, thief);
    world.settle();
    for device in [LAPTOP, other] {
        assert_eq!(world.effective(device), ["begin", "written", "written"]);
    }
}

#[test]
fn keys_that_open_for_nobody_do_not_keep_the_kit_out() {
    for rotations in [0, 1] {
        let (mut world, thief, other, cloud) = four();
        if rotations == 1 {
            remove(&mut world, LAPTOP, other);
            world.settle();
        }
        let record = world.false_rotation(thief);
        world.command(LAPTOP, Command::Take(Box::new(record)));
        world.settle();
        let restored = world.link_by_kit(cloud, Laptop);
        world.connect(restored, cloud);
        world.remove_by_kit(restored, thief);
        world.write(restored, "notes", b"after");
        world.settle();
        for device in [restored, LAPTOP] {
            assert_eq!(world.effective(device), ["begin", "after"]);
        }
    }
}

/// The record by which `by` lets in an admin with these keys, and this sealing key.
fn admission(
    log: &ControlLog,
    by: &DeviceKeys,
    (new, sealing): (&DeviceKeys, SealingPublic),
) -> ControlRecord {
    let (state, author) = (log.state(), Author::Device(by.signing.device_id()));
    let acceptance = Acceptance::of(new, state.root(), Phone);
    let acceptance = Acceptance { sealing: Some(sealing), ..acceptance };
    let mut body = state.device(&by.signing.device_id()).unwrap().certificate.body().clone();
    (body.signing, body.sealing) = (acceptance.signing, acceptance.sealing);
    let accepted = acceptance.sign(&new.signing);
    let certificate = DeviceCertificate::issue(body, accepted, author, &by.signing).unwrap();
    let wraps = vec![Wrap { recipient: sealing, bytes: Vec::new() }];
    let body = ControlBody::AddDevice(AddDevice { certificate, wraps });
    log.draft(author, 0, None, body).sign(&by.signing)
}

fn made_up(number: u8) -> DeviceKeys {
    DeviceKeys::from_bytes(&[200 + number; DeviceKeys::BYTES])
}

#[test]
fn a_key_for_which_nothing_can_be_sealed_does_not_protect_it() {
    let (mut world, thief, _, _) = four();
    let node = &world.nodes[thief];
    let of_small_order = SealingPublic([0; 32]);
    let record = admission(node.replica.control(), &node.keys, (&made_up(0), of_small_order));
    world.command(LAPTOP, Command::Take(Box::new(record)));
    world.settle();
    world.remove_by_kit(LAPTOP, thief);
    world.write(LAPTOP, "notes", b"after");
    world.settle();
    assert_eq!(world.effective(LAPTOP), ["begin", "after"]);
}

#[test]
fn admins_that_it_makes_up_on_an_old_fork_share_its_room() {
    let (mut world, thief, _, cloud) = four();
    world.disconnect(thief, cloud);
    remove(&mut world, LAPTOP, thief);
    world.settle();
    let (node, puppet) = (&world.nodes[thief], made_up(0));
    let mut log = node.replica.control().clone();
    let admitted = admission(&log, &node.keys, (&puppet, puppet.sealing_public()));
    log.insert(admitted.clone()).unwrap();
    let mut records = vec![admitted];
    for by in [&node.keys, &puppet] {
        let id = by.signing.device_id();
        let body = ControlBody::Dormant(Dormant { device: id, dormant: true });
        let draft = |clock| log.draft(Author::Device(id), clock, None, body.clone());
        let clocks = 0..LOSING_RECORDS_MAX as u64 * 2 / 3;
        records.extend(clocks.map(|clock| draft(clock).sign(&by.signing)));
    }
    records.iter().for_each(|record| show(&mut world, cloud, LAPTOP, record));
    assert_eq!(world.nodes[LAPTOP].replica.members.lost().count(), LOSING_RECORDS_MAX);
}

#[test]
fn what_it_says_of_earlier_secrets_is_put_right_by_its_removal() {
    let (mut world, thief, _, cloud) = four();
    let (tick, replica) = (world.tick(), &world.nodes[thief].replica);
    let (recipients, false_one) = (replica.control().state().recipients(&[]), [7; 32]);
    let before = EpochSecret::from_bytes(false_one);
    let (wraps, previous) = replica.keys().rotate(&before, recipients, &tick.entropy, &[]).unwrap();
    let change = EpochChange { n: 1, wraps, previous };
    let record = world.signed(thief, None, ControlBody::RotateEpoch(change));
    world.command(LAPTOP, Command::Take(Box::new(record)));
    world.settle();
    remove(&mut world, LAPTOP, thief);
    let newcomer = world.link(LAPTOP, Phone);
    world.connect(newcomer, cloud);
    world.settle();
    assert_eq!(world.effective(newcomer), ["begin"]);
}

#[test]
fn it_fills_the_control_log_in_vain_for_whoever_opens_again() {
    let (mut world, thief, _, _) = four();
    let node = &world.nodes[thief];
    let mut old = ControlLog::new(node.replica.control().genesis().clone());
    let chain = node.replica.control().chain_from(1);
    old.insert(chain[0].clone()).unwrap();
    let id = node.replica.device();
    let body = ControlBody::Dormant(Dormant { device: id, dormant: true });
    let mut batch = WriteBatch::default();
    for clock in 0..TENTATIVE_MAX as u64 + 2 {
        let record =
            old.draft(Author::Device(id), clock, None, body.clone()).sign(&node.keys.signing);
        batch.put(crate::rows::control_key(record.height(), &record.cid()), record.to_bytes());
    }
    let head = world.nodes[LAPTOP].replica.control().head();
    world.nodes[LAPTOP].index.write(batch).unwrap();
    world.reopen(LAPTOP, true);
    assert_eq!(world.nodes[LAPTOP].replica.control().head(), head);
}

#[test]
fn what_it_writes_under_a_name_that_no_app_can_have_counts_as_nothing() {
    let (mut world, thief, _, _) = four();
    for app in ["a\0b", "", &"a".repeat(256)] {
        world.write(thief, app, b"forged");
    }
    world.settle();
    assert_eq!(world.effective(LAPTOP), ["begin"]);
    assert!(world.nodes[LAPTOP].replica.is_settled());
}

/// The first event of a log of notes, sealed by the `thief` and signed by `author`.
fn forged(
    world: &mut World,
    (thief, author): (usize, usize),
    incarnation: u32,
    (body, deps): (&str, Vec<Dep>),
) -> Run {
    forged_at(world, (thief, author), incarnation, (body, deps), Clock(1))
}

fn forged_at(
    world: &mut World,
    (thief, author): (usize, usize),
    incarnation: u32,
    (body, deps): (&str, Vec<Dep>),
    hlc: Clock,
) -> Run {
    let (tick, signing) = (world.tick(), world.nodes[author].keys.signing.clone());
    let replica = &mut world.nodes[thief].replica;
    let log =
        LogId { author: signing.device_id(), tag: replica.keys().log_tag("notes"), incarnation };
    let (k, v, app, body) = (PayloadKind, Version, Some("notes".to_owned()), body.into());
    let payload = Payload { k, v, app, after: None, deps, hlc, schema: None, body };
    let event =
        replica.logs.encrypt_event(&mut replica.keys, &replica.order, tick, log, &payload).unwrap();
    let signature = RunSignature::sign(&signing, log, Head { seq: 1, id: event.id });
    Run::pack(vec![event], signature)
}

/// The removed devices that a node would give up.
pub(super) fn holding_up(world: &World, at: usize) -> Vec<DeviceId> {
    let node = &world.nodes[at];
    let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
    node.replica.holding_up(&access).unwrap().into_iter().map(|(device, _)| device).collect()
}

fn bring(world: &mut World, by: usize, to: usize, run: Run) {
    let from = world.nodes[by].replica.device();
    world.step(to, Input::PeerSaid(from, Message::Run { run }));
    world.settle();
}

#[test]
fn a_host_to_which_it_gave_a_secret_writes_nothing() {
    let (mut world, thief, _, cloud) = four();
    let run = forged(&mut world, (thief, cloud), 0, ("of the host", Vec::new()));
    bring(&mut world, cloud, LAPTOP, run);
    assert_eq!((world.effective(LAPTOP).len(), world.pending(LAPTOP)), (1, 0));
}

#[test]
fn it_keeps_no_place_open_for_what_it_writes_after_its_removal() {
    let (mut world, thief, other, cloud) = four();
    let Run { log, signature, .. } = forged(&mut world, (thief, thief), 9, ("planned", Vec::new()));
    let place = Dep { log, seq: 1, id: signature.head.id };
    let door = forged(&mut world, (thief, thief), 8, ("door", vec![place]));
    bring(&mut world, thief, cloud, door);
    remove(&mut world, LAPTOP, thief);
    world.settle();
    let never = Dep { log: LogId { incarnation: 7, ..log }, ..place };
    let late = forged(&mut world, (thief, thief), 9, ("late", vec![never]));
    bring(&mut world, other, cloud, late.clone());
    bring(&mut world, cloud, other, late);
    for device in [LAPTOP, other] {
        assert_eq!(world.effective(device), ["begin", "door"]);
        assert_eq!(world.pending(device), 0);
    }
}

#[test]
fn what_it_depends_on_in_vain_holds_nothing_up_once_it_is_given_up() {
    for case in ["a log that never was", "the end of time", "itself"] {
        let (mut world, thief, other, cloud) = four();
        let own = forged(&mut world, (thief, thief), 8, ("", Vec::new())).log;
        let laptop = LogId { author: world.nodes[LAPTOP].replica.device(), incarnation: 0, ..own };
        let (log, seq) = match case {
            "a log that never was" => (LogId { incarnation: 7, ..own }, 1),
            "the end of time" => (laptop, u64::MAX),
            _ => (own, 1),
        };
        let never = Dep { log, seq, id: EventId(Cid::of(Codec::DagCbor, b"never")) };
        let run = forged(&mut world, (thief, thief), 8, ("forged", vec![never]));
        bring(&mut world, thief, cloud, run);
        world.write(other, "notes", b"honest");
        world.settle();
        assert_eq!(holding_up(&world, LAPTOP), [], "it still belongs");
        remove(&mut world, LAPTOP, thief);
        world.settle();
        assert!(!world.nodes[LAPTOP].replica.has_applied_all(), "{case}");
        let device = own.author;
        assert_eq!(holding_up(&world, LAPTOP).first(), Some(&device), "{case}");
        world.command(LAPTOP, Command::Dormant { device, dormant: true });
        world.write(LAPTOP, "notes", b"after");
        world.settle();
        let all = world.effective(LAPTOP);
        assert_eq!((all.len(), world.pending(LAPTOP)), (4, 0), "{case}: {all:?}");
        assert_eq!(holding_up(&world, LAPTOP), []);
        let newcomer = world.link(LAPTOP, Phone);
        world.connect(newcomer, cloud);
        world.settle();
        world.reopen(other, false);
        for device in [other, newcomer] {
            assert_eq!((&world.effective(device), world.pending(device)), (&all, 0), "{case}");
            assert_eq!(world.base(device).logs, world.base(LAPTOP).logs);
        }
    }
}

#[test]
fn who_is_given_up_still_waits_for_what_has_its_place() {
    let (mut world, thief, other, cloud) = four();
    let first = forged(&mut world, (thief, thief), 9, ("first", Vec::new()));
    let never =
        Dep { log: LogId { incarnation: 7, ..first.log }, seq: 1, id: first.signature.head.id };
    let first = forged(&mut world, (thief, thief), 9, ("first", vec![never]));
    let on = |run: &Run| vec![Dep { log: run.log, seq: 1, id: run.signature.head.id }];
    let second = forged(&mut world, (other, other), 9, ("second", on(&first)));
    let third = forged(&mut world, (thief, thief), 8, ("third", on(&second)));
    for run in [first, second, third] {
        bring(&mut world, thief, cloud, run);
    }
    remove(&mut world, LAPTOP, thief);
    world.command(LAPTOP, Command::Dormant { device: never.log.author, dormant: true });
    world.settle();
    assert_eq!(world.effective(LAPTOP), ["begin", "first", "second", "third"]);
}

#[test]
fn nobody_follows_it_to_the_greatest_clock() {
    let (mut world, thief, _, cloud) = four();
    let run = forged_at(&mut world, (thief, thief), 8, ("last", Vec::new()), Clock(u64::MAX));
    let thiefs = run.log;
    bring(&mut world, thief, cloud, run);
    world.write(LAPTOP, "notes", b"honest");
    world.settle();
    assert_eq!(world.effective(LAPTOP), ["begin", "last", "honest"]);
    for one in world.base(LAPTOP).logs {
        assert_eq!(one.clock < Clock::FAR, one.log != thiefs);
    }
}

#[test]
fn a_host_makes_a_device_begin_only_so_many_logs() {
    let (mut world, _, _, cloud) = four();
    let (from, me) = (world.nodes[cloud].replica.device(), world.nodes[LAPTOP].replica.device());
    let own = |world: &World| {
        let logs = world.nodes[LAPTOP].replica.status().logs.into_iter().map(|one| one.log);
        logs.filter(|log| log.author == me).collect::<Vec<_>>()
    };
    for _ in 0..20 {
        world.write(LAPTOP, "notes", b"one more");
        let heads = own(&world).into_iter().map(|log| (log, 1_000)).collect();
        world.step(LAPTOP, Input::PeerSaid(from, Message::Heads { heads }));
    }
    let logs = own(&world);
    assert_eq!(logs.len(), 16);
    // What it did sign and has forgotten, it still does not sign again.
    let forgotten = logs[15].incarnation + 1;
    let run = forged(&mut world, (LAPTOP, LAPTOP), forgotten, ("forgotten", Vec::new()));
    world.step(LAPTOP, Input::PeerSaid(from, Message::Run { run }));
    world.write(LAPTOP, "notes", b"later");
    let logs = own(&world);
    assert!(logs.last().unwrap().incarnation > forgotten);
    // A signature of the host's own proves nothing of the device's logs.
    let mut run = forged(&mut world, (LAPTOP, cloud), 0, ("of the host", Vec::new()));
    run.log = LogId { author: me, incarnation: u32::MAX - 1, ..run.log };
    world.step(LAPTOP, Input::PeerSaid(from, Message::Run { run }));
    world.write(LAPTOP, "notes", b"last");
    assert_eq!(own(&world), logs);
}

#[test]
fn maximal_announced_heads_do_not_overflow_the_status() {
    let (mut world, other, _, cloud) = four();
    world.write(other, "notes", b"one");
    world.write(other, "todos", b"two");
    let logs = world.nodes[other].replica.status().logs;
    let heads = logs.iter().map(|one| (one.log, u64::MAX)).collect();
    let from = world.nodes[cloud].replica.device();
    world.step(LAPTOP, Input::PeerSaid(from, Message::Heads { heads }));
    let peers = world.nodes[LAPTOP].replica.status().peers;
    assert_eq!(peers.iter().find(|peer| peer.device == from).unwrap().ahead, u64::MAX);
}
