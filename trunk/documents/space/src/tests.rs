//! Formats, reconciliation and presence, against a space with one owner.

mod contact;

use crate::keyring::{Entry, Secrets};
use crate::*;
use rhizome_api::Problem;
use rhizome_api::presence::SetRequest;
use rhizome_engine::Engine;
use rhizome_identity::{ControlLog, DeviceId, DeviceKind, PublicKeys, RecoveryKit, SpaceRule};
use rhizome_log::MemoryIndex;
use rhizome_replica::{NewMember, ReplicaKeys, Tick, found_space, self_signed_record};
use serde_json::{Value, json};

const NOW_MS: u64 = 1_700_000_000_000;

const fn tick(n: u8) -> Tick {
    Tick { now_ms: NOW_MS, entropy: [n; 32] }
}

fn device(name: &str) -> Device {
    Device { keys: derive_keys(&[1; 32], name), kind: DeviceKind::Laptop }
}

fn id(name: &str) -> DeviceId {
    device(name).keys.device_id()
}

fn secrets() -> Secrets {
    Secrets::new(&[2; 32])
}

/// The identity as its device `own` sees it. Each set of live devices has its own epoch.
fn person(own: &str, live: &[&str]) -> Person {
    Person {
        signing: device(own).keys.signing,
        kind: DeviceKind::Laptop,
        hosts: Vec::new(),
        devices: live.iter().map(|name| id(name)).collect(),
        recovery: RecoveryKit::from_entropy([3; 32]).sealing_public(),
        epoch: live.concat(),
        signed_out_epochs: Vec::new(),
        defers_rekey: false,
    }
}

fn space(seed: u8) -> ControlLog {
    let Secrets { member, rescue } = secrets();
    let owner = NewMember { keys: &member, rescue: PublicKeys::of(&rescue), name: "Ana" };
    ControlLog::new(found_space("Trip", &owner, &device("first").as_new(), tick(seed)).unwrap())
}

fn engine() -> Engine {
    let genesis = space(0).genesis().clone();
    let keys = ReplicaKeys::trusted(genesis.root(), device("first").keys);
    Engine::open(keys, genesis, &MemoryIndex::default()).unwrap()
}

fn entry(person: &Person) -> Entry {
    let mut entry =
        Entry::new(person, space(0).state().identity(), "Trip".into(), &secrets(), tick(4));
    entry.register(person, id("first"));
    entry.note_voter(id("first"), &["192.0.2.7:7733".into()]);
    entry
}

fn link() -> InviteLink {
    let voter = (id("first"), vec!["192.0.2.7:7733".into(), "wss://example.org".into()]);
    InviteLink::new(space(0).state().identity(), "Trip", voter, [5; 32])
}

fn apply(log: &mut ControlLog, key: &DeviceKeys, intent: &Intent) {
    let request = intent.sign(log.state(), key, tick(6)).unwrap();
    log.insert(self_signed_record(log, request, key, NOW_MS)).unwrap();
}

fn cursor(session: usize, value: Value) -> SetRequest {
    let (app, session) = (Some("notes".into()), Some(session.to_string()));
    SetRequest { app, path: "notes/plan".into(), session, value }
}

pub(crate) fn fixture(name: &str, current: &[u8]) -> Vec<u8> {
    rhizome_fixture::read(name, || current.to_vec())
}

#[test]
fn version_1_of_each_format_reads_back() {
    let text = String::from_utf8(fixture("space-link-v1.txt", link().to_url(None).as_bytes()));
    let stored: InviteLink = text.unwrap().parse().unwrap();
    assert_eq!(
        (stored.keys().device_id(), stored.addresses),
        (link().keys().device_id(), link().addresses)
    );

    let fetch = Request::Fetch { from: 7 };
    assert_eq!(Request::from_bytes(&fixture("space-call-v1.cbor", &fetch.to_bytes())), Ok(fetch));
    let page = fixture("space-call-log-v1.cbor", &Response::log(&space(0), 1).to_bytes());
    let mut petition = Petition::new(stored.space, link().keys(), Intent::Read);
    assert_eq!(petition.step(tick(0), Response::from_bytes(&page).unwrap()), Ok(None));

    let ana = person("laptop", &["laptop"]);
    let stored = fixture("membership-v1.json", json!(entry(&ana)).to_string().as_bytes());
    let stored = Entry::from_json(serde_json::from_slice(&stored).unwrap()).unwrap();
    assert_eq!(stored.trusted_devices(&ana), [id("first")]);
    assert!(stored.key(&secrets().member.device_id()).is_some());
    assert!(stored.rescue_key(&RecoveryKit::from_entropy([3; 32])).is_some());
    assert!(stored.rescue_key(&RecoveryKit::from_entropy([4; 32])).is_none());
}

#[test]
fn a_link_survives_line_wrapping_but_no_truncation_or_typo() {
    let url = link().to_url(Some("https://example.org/notes#old"));
    assert!(format!("{}\n {}", &url[..72], &url[72..]).parse() == Ok(link()));
    for at in url.find('#').unwrap()..url.len() {
        let other = if &url[at..=at] == "A" { "B" } else { "A" };
        for bad in [url[..at].to_owned(), [&url[..at], other, &url[at + 1..]].concat()] {
            assert_eq!(bad.parse::<InviteLink>().err().unwrap().id, Problem::INVALID.id);
        }
    }
}

#[test]
fn a_petition_believes_only_the_control_log() {
    let log = space(0);
    let start = || {
        Petition::new(log.state().identity(), secrets().member, Intent::Enroll(device("second")))
    };
    assert!(start().step(tick(0), Response::log(&space(1), 1)).is_err(), "another space");

    let mut petition = start();
    petition.step(tick(0), Response::log(&log, 1)).unwrap();
    let again = petition.step(tick(0), Response::Refused(SpaceRule::StaleEpoch));
    assert_eq!(again, Ok(Some(Request::Fetch { from: 1 })));
    let submit = petition.step(tick(0), Response::log(&log, 1)).unwrap();
    let Some(Request::Submit { request, from }) = submit else { panic!("{submit:?}") };
    assert!(petition.step(tick(0), Response::log(&log, u64::MAX)).is_err(), "not applied");
    let full = petition.step(tick(0), Response::Refused(SpaceRule::TooManyMembers));
    assert_eq!(full.unwrap_err().id, Problem::TOO_LARGE.id);
    let mut after = log.clone();
    after.insert(self_signed_record(&log, *request, &secrets().member, NOW_MS)).unwrap();
    assert_eq!(petition.step(tick(0), Response::log(&after, from)), Ok(None));
}

#[test]
fn losing_a_device_cuts_off_its_keys_even_if_it_registered_them_as_another_device() {
    let both = ["laptop", "phone"];
    let (mut log, mut entry) = (space(0), entry(&person("laptop", &both)));
    for name in ["second", "disguised"] {
        apply(&mut log, &secrets().member, &Intent::Enroll(device(name)));
        entry.register(&person("phone", &both), id(name));
    }
    let mut forged = json!(entry);
    forged["devices"][id("disguised").to_string()]["device"] = json!(id("laptop").to_string());
    let entry = Entry::from_json(forged).unwrap();
    let next = |live, entry: &Entry, log: &ControlLog| {
        plan(&person("laptop", live), entry, Some((log.state(), id("first"))), tick(7))
    };
    assert!(next(&both, &entry, &log).is_none());

    let Some(Step::Save(entry)) = next(&both[..1], &entry, &log) else { panic!("no new key") };
    let Some(Step::Rekey(rekey)) = next(&both[..1], &entry, &log) else { panic!("no rekey") };
    assert!(matches!(&rekey.1, Intent::Rekey { keep, .. } if *keep == [id("first")]));
    assert_eq!(rekey.0.device_id(), secrets().member.device_id());
}

#[test]
fn a_device_notices_a_cut_off_on_a_losing_branch() {
    let (mut log, member) = (space(0), secrets().member);
    apply(&mut log, &member, &Intent::Enroll(device("second")));
    log.commit(log.head()).unwrap();
    let rivals = ["first", "second"].map(|kept| {
        let new = PublicKeys::of(&derive_keys(&[7; 32], kept));
        let rekey = Intent::Rekey { new, keep: vec![id(kept)] };
        let request = rekey.sign(log.state(), &member, tick(6)).unwrap();
        self_signed_record(&log, request, &member, NOW_MS)
    });
    let suspects = |log: &ControlLog| ["first", "second"].map(|it| may_be_cut_off(log, &id(it)));
    let [first, second] = rivals;
    log.insert(first).unwrap();
    assert_eq!(suspects(&log), [false; 2]);

    log.insert(second).unwrap();
    let kept = ["first", "second"].map(|name| !is_cut_off(log.state(), &id(name)));
    assert_ne!(kept[0], kept[1]);
    assert_eq!(suspects(&log), kept);
    log.commit(log.head()).unwrap();
    assert_eq!(suspects(&log), [false; 2]);
}

#[test]
fn a_browser_replaces_the_member_key_only_while_it_reaches_its_identity() {
    let (log, before) = (space(0), person("phone", &["phone", "laptop"]));
    let rekeys = |kind, peer| {
        let moved = Person { kind, hosts: vec![id("new")], epoch: "next".into(), ..before.clone() };
        let moved = moved.with_connections(&[id(peer)]);
        plan(&moved, &entry(&before), Some((log.state(), id("first"))), tick(7)).is_some()
    };
    assert!(!rekeys(DeviceKind::Browser, "old"));
    assert!(rekeys(DeviceKind::Browser, "new") && rekeys(DeviceKind::Browser, "laptop"));
    assert!(rekeys(DeviceKind::Laptop, "old"));
}

#[test]
fn presence_is_authenticated_and_expires_without_replay() {
    let (engine, mut own, mut other) = (engine(), Presence::default(), Presence::default());
    let (replica, from) = (engine.replica(), id("first"));
    let state = replica.control().state();
    own.set(replica, tick(8), cursor(0, json!(12))).unwrap();
    let frame = fixture("presence-v1.cbor", &own.frames_for(&id("host"), &mut 0, NOW_MS)[0]);
    assert!(!frame.windows(5).any(|part| part == b"notes"));
    for at in 0..frame.len() {
        let mut forged = frame.clone();
        forged[at] ^= 1;
        assert!(!other.receive(state, from, &forged, NOW_MS), "byte {at}");
    }
    assert!(!other.receive(state, id("stranger"), &frame, NOW_MS));
    assert!(other.receive(state, from, &frame, NOW_MS));
    let peers = other.peers(replica, "notes", "notes/plan", NOW_MS);
    assert_eq!((&*peers[0].name, &peers[0].value), ("Ana", &json!(12)));
    assert_eq!(other.peers(replica, "another app", "notes/plan", NOW_MS), []);
    let expiry = other.deadline(NOW_MS).unwrap();
    assert!(!other.receive(state, from, &frame, expiry));
    assert_eq!(other.peers(replica, "notes", "notes/plan", expiry), []);
}

#[test]
fn presence_sends_only_the_newest_of_a_bounded_number_of_values() {
    let (engine, mut own, mut sent) = (engine(), Presence::default(), 0);
    for (sessions, frames) in [(1, 1), (40, 32)] {
        for n in 0..40 {
            own.set(engine.replica(), tick(n as u8), cursor(n % sessions, json!(n))).unwrap();
        }
        assert_eq!(own.frames_for(&id("host"), &mut sent, NOW_MS).len(), frames);
        assert!(own.frames_for(&id("host"), &mut sent, NOW_MS).is_empty());
    }
}
