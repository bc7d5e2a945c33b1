//! Stored bytes of version 1 of messages, manifests and bases, read back.

use crate::checkpoints::base_parts::BasePart;
use crate::checkpoints::log_tail::{LogTail, LogTailKind};
use crate::keys::{AdoptedKeys, AdoptedKeysKind};
use crate::order::past_groups::PastGroups;
use crate::seals::call::SealCall;
use crate::{
    Base, BaseKind, BaseLog, ControlHead, Evidence, EvidenceKind, Fork, Hello, Lie, Manifest,
    ManifestError, ManifestNode, Mend, Message, MessageError, Moved, Part, PinPurpose, Proof, Seal,
    SealError, Story,
};
use rhizome_block::{CborError, Cid, Codec, Version, decode, encode, peek_kind};
use rhizome_cluster::{Certificate, EntryBody, Sequencer};
use rhizome_fixture::check;
use rhizome_identity::{EpochId, SigningKeys};
use rhizome_log::{
    ChainPosition, Clock, Event, EventId, Gap, Head, LogId, LogTag, Run, RunSignature, Slot, Spot,
};
use serde_bytes::{ByteArray, ByteBuf};
use std::collections::BTreeSet;
use std::error::Error;

const SEEN: ChainPosition = ChainPosition { g: 1, i: 300, c: [7; 32] };

fn keys() -> SigningKeys {
    SigningKeys::from_secret([1; 32])
}

fn cid(name: &[u8]) -> Cid {
    Cid::of(Codec::DagCbor, name)
}

fn log() -> LogId {
    LogId { author: keys().device_id(), tag: LogTag([8; 16]), incarnation: 0 }
}

fn slot() -> Slot {
    let epoch = EpochId { n: 0, record: cid(b"genesis") };
    Slot { log: log(), seq: 1, prev: None, epoch, seen: SEEN }
}

fn run() -> Run {
    let event = Event::at(&slot(), vec![9; 104]).unwrap();
    let signature = RunSignature::sign(&keys(), log(), Head { seq: 1, id: event.id });
    Run::pack(vec![event], signature)
}

/// One of every message.
fn messages() -> Vec<(&'static str, Message)> {
    let certificate = Certificate::new(SEEN, Vec::new());
    let heads = vec![(log(), 300)];
    let bytes = |text: &[u8]| ByteBuf::from(text.to_vec());
    let control = ControlHead { height: 2, record: cid(b"record") };
    let pins = vec![cid(b"manifest")];
    let (base, manifest) = (bytes(&base().block().bytes), bytes(b"manifest"));
    let checkpoint = Message::Checkpoint {
        manifest: bytes(b"manifest"),
        certificate: certificate.clone(),
        required: true,
    };
    let begin = Message::Begin { base, manifest, certificate: certificate.clone() };
    vec![
        (
            "hello",
            Message::Hello(Hello {
                control,
                order: SEEN,
                heads: heads.clone(),
                pins: pins.clone(),
            }),
        ),
        ("introduce", Message::Introduce),
        ("control", Message::Control { records: vec![bytes(b"record")] }),
        ("order", Message::Order { entries: vec![bytes(b"entry")], certificate }),
        ("order-at", Message::OrderAt { seen: SEEN }),
        ("heads", Message::Heads { heads }),
        ("run", Message::Run { run: run() }),
        ("refused", Message::Refused { log: log(), held: 299 }),
        ("enough", Message::Enough { log: log() }),
        ("want", Message::Want { log: log(), after: 299 }),
        ("offer", Message::Offer { manifest: bytes(b"manifest") }),
        ("want-blocks", Message::WantBlocks { cids: vec![cid(b"block")] }),
        ("blocks", Message::Blocks { blocks: vec![(cid(b"block"), bytes(b"block"))] }),
        (
            "damaged",
            Message::Damaged {
                parts: vec![
                    Part::Event { log: log(), seq: 299 },
                    Part::Entry { i: 300 },
                    Part::Block { cid: cid(b"block") },
                ],
            },
        ),
        ("copies", Message::Copies { blocks: vec![(cid(b"block"), bytes(b"block"))] }),
        ("seals", Message::Seals { seals: vec![bytes(b"seal")] }),
        ("begin", begin),
        ("checkpoint", checkpoint),
        ("releases", Message::Releases { ids: vec![cid(b"release")] }),
        ("want-releases", Message::WantReleases { ids: vec![cid(b"release")] }),
        ("release", Message::Release { block: bytes(b"release") }),
        ("kept", Message::Kept { pins }),
        ("declined", Message::Declined { pins: vec![cid(b"manifest")] }),
        ("lacks", Message::Lacks { cids: vec![cid(b"block")] }),
        ("compare", Message::Compare),
        ("set-digests", Message::Sets(crate::SetMessage::Digests(bytes(&[7; 32])))),
        ("set-split", Message::Sets(crate::SetMessage::Split(vec![crate::SetRange::HELD]))),
        ("set-list", Message::Sets(set_list())),
        ("reach", Message::Reach { devices: vec![keys().device_id()], order: 7 }),
    ]
}

fn set_list() -> crate::SetMessage {
    let (held, known) = (vec![cid(b"manifest")], vec![cid(b"listed")]);
    crate::SetMessage::List { ranges: vec![crate::SetRange::KNOWN], held, known }
}

#[test]
fn every_checkpoint_sync_frame_of_version_1_reads_back() {
    use crate::checkpoint_sync::{CertifiedCheckpoint, Offer, Request, Response};
    let (certificate, items) = (Certificate::new(SEEN, Vec::new()), vec![b"item".to_vec().into()]);
    let manifest = b"manifest".to_vec().into();
    let checkpoint = CertifiedCheckpoint { manifest, certificate: certificate.clone() };
    let offer = Offer { origin: Some(checkpoint.clone()), checkpoint };
    let order = Response::Order { records: items.clone(), entries: items.clone(), certificate };
    let requests = [
        ("offer", Request::Offer),
        ("control", Request::Control { after: 2 }),
        ("blocks", Request::Blocks { cids: vec![cid(b"block")] }),
        ("order", Request::Order { after: 3 }),
        ("run", Request::Run { log: log(), after: 4, until: 9 }),
        ("origin", Request::Origin { from: 5 }),
    ];
    for (name, request) in requests {
        let name = format!("checkpoint-sync-request-{name}-v1.cbor");
        let bytes = check(&name, &request.to_bytes().unwrap());
        assert_eq!(Request::from_bytes(&bytes).unwrap(), request);
        let newer = Request::from_bytes(&version_2(&bytes, 1));
        assert!(matches!(newer, Err(MessageError::Version { version: 2 })), "{newer:?}");
    }
    let responses = [
        ("unavailable", Response::Unavailable),
        ("offer", Response::Offer(Box::new(offer))),
        ("control", Response::Control { records: items.clone() }),
        ("blocks", Response::Blocks { blocks: items }),
        ("order", order),
        ("run", Response::Run(Box::new(run()))),
    ];
    for (name, response) in responses {
        let name = format!("checkpoint-sync-response-{name}-v1.cbor");
        let bytes = check(&name, &response.to_bytes().unwrap());
        assert_eq!(Response::from_bytes(&bytes).unwrap(), response);
    }
}

#[test]
fn every_message_of_version_1_reads_back() {
    for (name, message) in messages() {
        let bytes = message.to_bytes().unwrap();
        let bytes = check(&format!("message-{name}-v1.cbor"), &bytes);
        assert_eq!(peek_kind(&bytes), Some("message"));
        assert_eq!(Message::from_bytes(&bytes).unwrap(), message, "{name}");
    }
}

#[test]
fn other_versions_are_refused_by_their_number() {
    let mut bytes = Message::Introduce.to_bytes().unwrap();
    bytes = version_2(&bytes, 1);
    let error = Message::from_bytes(&bytes).unwrap_err();
    assert!(matches!(error, MessageError::Version { version: 2 }), "{error}");
    let base = Base::read(&version_2(&base().block().bytes, 1)).unwrap_err();
    assert!(matches!(base, CborError::Version { version: 2 }), "{base}");
    let manifest = Manifest::new(PinPurpose::Snapshot, SEEN, Vec::new(), Vec::new()).sign(&keys());
    let outer = Manifest::read(&with_version(&manifest.bytes, 1, 3)).unwrap_err();
    assert!(matches!(outer, ManifestError::Version { version: 3 }), "{outer}");
    let inner = Manifest::read(&with_version(&manifest.bytes, 2, 3)).unwrap_err();
    assert!(
        inner.source().unwrap().to_string().contains("unsupported format version 3"),
        "{inner:?}"
    );
}

/// `bytes` with the version of its `nth` format made 2.
fn version_2(bytes: &[u8], nth: usize) -> Vec<u8> {
    with_version(bytes, nth, 2)
}

fn with_version(bytes: &[u8], nth: usize, version: u8) -> Vec<u8> {
    let places = bytes.windows(3).enumerate().filter(|(_, three)| three == b"\x61v\x01");
    let (at, _) = places.into_iter().nth(nth - 1).unwrap();
    let mut bytes = bytes.to_vec();
    bytes[at + 2] = version;
    bytes
}

#[test]
fn seals_of_both_versions_read_back_signed_and_no_changed_byte_does() {
    let good = check("seal-v2.cbor", &Seal::sign(&keys(), SEEN, [5; 32]).bytes);
    assert_eq!(peek_kind(&good), Some("seal"));
    let read = Seal::read(&good).unwrap();
    assert_eq!((read.seen, read.state, read.author), (SEEN, [5; 32], keys().device_id()));
    let [first, third] = [1, 3].map(|v| Seal { v, ..read.clone() });
    assert_eq!(
        Seal::read(&check("seal-v1.cbor", &first.clone().signed(&keys()).bytes)).unwrap(),
        first
    );
    let newer = Seal::read(&third.signed(&keys()).bytes).unwrap_err();
    assert!(matches!(newer, SealError::Version { version: 3 }), "{newer}");
    for at in 0..good.len() {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        assert!(Seal::read(&bytes).is_err(), "byte {at}");
    }
}

#[test]
fn a_call_for_seals_reads_back_signed_and_is_a_newer_seal_to_who_knows_no_calls() {
    let good = check("seal-call-v3.cbor", &SealCall::sign(&keys(), SEEN));
    let read = SealCall::read(&good).unwrap();
    assert!(SealCall::is_one(&good));
    assert_eq!((read.seen, read.author), (SEEN, keys().device_id()));
    assert!(matches!(Seal::read(&good), Err(SealError::Version { version: 3 })));
    for at in 0..good.len() {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        assert!(SealCall::read(&bytes).is_err(), "byte {at}");
    }
}

#[test]
fn no_changed_byte_of_a_stored_manifest_reads_as_signed() {
    let blocks = vec![Cid::of(Codec::Raw, b"one")];
    let good = Manifest::new(PinPurpose::Snapshot, SEEN, blocks, b"sealed root".to_vec());
    let good = good.sign(&keys()).bytes;
    for at in 0..good.len() {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        assert!(Manifest::read(&bytes).is_err(), "byte {at}");
    }
}

#[test]
fn a_manifest_of_version_1_reads_back_signed() {
    for (name, purpose) in
        [("attachment", PinPurpose::Attachment), ("snapshot", PinPurpose::Snapshot)]
    {
        let blocks = vec![Cid::of(Codec::Raw, b"one"), Cid::of(Codec::Raw, b"two")];
        let block = Manifest::new(purpose, SEEN, blocks.clone(), b"sealed root".to_vec());
        let block = block.sign(&keys());
        let bytes = check(&format!("manifest-{name}-v1.cbor"), &block.bytes);
        assert_eq!(peek_kind(&bytes), Some("manifest"));
        let read = Manifest::read(&bytes).unwrap();
        assert_eq!((read.purpose, read.blocks, read.seen), (purpose, blocks, SEEN));
        assert_eq!(read.author, keys().device_id());
    }
}

#[test]
fn a_release_of_version_1_reads_back_and_no_byte_of_it_can_be_changed() {
    let certificate = rhizome_cluster::Sequencer::new(SEEN, SEEN.g).certify(&keys());
    let release = crate::Release {
        checkpoint: Some(cid(b"checkpoint")),
        seen: SEEN,
        sets: vec![cid(b"attachment")],
        forgets: true,
        base: Some((base().blinded(), certificate)),
        files: None,
    };
    check_release("release-v1.cbor", release);
}

#[test]
fn a_release_of_version_2_reads_back_and_no_byte_of_it_can_be_changed() {
    let (set, kept) = (cid(b"file set"), cid(b"kept"));
    let files = crate::PinSet::small_files(vec![cid(b"expired"), kept], Vec::new());
    let old = Manifest::new(files.purpose, SEEN, files.cids, files.root);
    let survivors = crate::Survivors::sign(&keys(), SEEN, (set, &old), false, |it| *it == kept);
    assert!(rhizome_block::encode(&survivors).unwrap().len() <= survivors.bytes_max());
    let release = crate::Release {
        checkpoint: None,
        seen: SEEN,
        sets: vec![set],
        forgets: false,
        base: None,
        files: Some(crate::ExpiredFiles { urgent: true, survivors: vec![survivors] }),
    };
    check_release("release-v2.cbor", release);
}

#[test]
fn a_release_of_version_3_reads_back_and_no_byte_of_it_can_be_changed() {
    let (checkpoint, base, files) = (None, None, None);
    let sets = vec![cid(b"attachment")];
    let release = crate::Release { checkpoint, seen: SEEN, sets, forgets: true, base, files };
    check_release("release-v3.cbor", release);
}

fn check_release(name: &str, release: crate::Release) {
    let good = check(name, &release.clone().sign(&keys()).bytes);
    assert_eq!(peek_kind(&good), Some("release"));
    assert_eq!(crate::Release::read(&good).unwrap(), (release, keys().device_id()));
    for at in 0..good.len() {
        let mut bytes = good.clone();
        bytes[at] ^= 1;
        assert!(crate::Release::read(&bytes).is_err(), "byte {at}");
    }
}

fn base() -> Base {
    Base {
        k: BaseKind,
        v: Version,
        seen: SEEN,
        control: cid(b"record"),
        generations: vec![(1, ChainPosition { g: 0, i: 0, c: [1; 32] })],
        logs: vec![BaseLog {
            log: log(),
            head: Some(Head { seq: 300, id: EventId(cid(b"event")) }),
            placed: 302,
            allowed: Some(Head { seq: 300, id: EventId(cid(b"event")) }),
            clock: Clock::at_ms(1_700_000_000_000),
            knows: vec![(LogId { incarnation: 1, ..log() }, 4)],
            knows_whole: Vec::new(),
            app: Some("org.rhizome.pod".to_owned()),
        }],
        manifest: Some(cid(b"manifest")),
    }
}

#[test]
fn a_host_is_shown_of_a_base_neither_apps_nor_clocks_nor_who_knew_what() {
    // Each field is named, so that a new one is thought about.
    let Base { k: _, v: _, seen: _, control: _, generations: _, logs, manifest } = base().blinded();
    let BaseLog { log: _, head: _, placed: _, allowed: _, clock, knows, knows_whole, app } =
        &logs[0];
    assert!(knows_whole.is_empty());
    assert_eq!((*clock, knows.len(), app, manifest), (Clock::default(), 0, &None, None));
}

#[test]
fn a_manifest_tree_reads_back() {
    let blocks = (0..100_u8).map(|n| Cid::of(Codec::Raw, &[n])).collect();
    let mut manifest = Manifest::new(PinPurpose::Snapshot, SEEN, blocks, vec![7; 600_000]);
    let node = manifest.split_if_large().pop().unwrap();
    let read = Manifest::read(&check("manifest-snapshot-v2.cbor", &manifest.sign(&keys()).bytes));
    let read = read.unwrap();
    assert_eq!((read.is_tree(), read.root_chunks.len()), (true, 2));
    assert_eq!(read.blocks.last(), Some(&node.cid));
    let node = ManifestNode::read(&check("manifest-node-v1.cbor", &node.bytes)).unwrap();
    assert!(node.blocks.iter().all(|cid| cid.digest()[0] >> 4 == 0xf));
}

#[test]
fn a_base_part_reads_back() {
    let bytes = check("base-part-v1.cbor", &BasePart::split(&base().block(), 100)[1].bytes);
    assert_eq!(encode(&decode::<BasePart>(&bytes).unwrap()).unwrap(), bytes);
    assert!(decode::<BasePart>(&version_2(&bytes, 1)).is_err());
}

#[test]
fn a_base_of_version_1_reads_back() {
    let base = base();
    let bytes = check("base-v1.cbor", &base.block().bytes);
    assert_eq!(peek_kind(&bytes), Some("base"));
    assert_eq!(Base::read(&bytes).unwrap(), base);
}

#[test]
fn a_log_tail_of_version_1_reads_back_and_is_shown_only_to_its_author() {
    let (horizon, fingerprints) = (Some(Clock::at_ms(1_699_999_400_000)), b"headprev".to_vec());
    let tail = LogTail { k: LogTailKind, v: Version, seq: 300, horizon, fingerprints };
    let bytes = check("log-tail-v1.cbor", &encode(&tail).unwrap());
    assert_eq!([301, 299, 298].map(|seq| tail.get(seq)), [None, Some(&b"prev"[..]), None]);

    let mut base = base();
    assert_eq!(base.logs[0].tail(1), None);
    base.logs[0].knows_whole = [&[1], &bytes[..]].concat();
    assert_eq!(Base::read(&base.block().bytes).unwrap().logs[0].tail(1), Some(tail));
    assert_eq!(base.shown_with(|_| true).logs[0].knows_whole, [&[0], &bytes[..]].concat());
    assert!(base.shown_with(|_| false).logs[0].knows_whole.is_empty());
    base.logs[0].knows_whole = [vec![1], version_2(&bytes, 1)].concat();
    assert_eq!(base.logs[0].tail(1), None);
}

#[test]
fn past_groups_of_version_1_read_back() {
    let groups = PastGroups::default().with(vec![(9, base().seen)]);
    let bytes = check("past-groups-v1.cbor", &encode(&groups).unwrap());
    assert_eq!(peek_kind(&bytes), Some("past-groups"));
    assert_eq!(decode::<PastGroups>(&bytes).unwrap(), groups);
    assert!(decode::<PastGroups>(&version_2(&bytes, 1)).is_err());
}

#[test]
fn a_mend_of_version_1_reads_back() {
    let at = Spot { segment: 3, offset: 4_096 };
    let moved = Moved { cid: cid(b"block"), spot: at };
    let mend = Mend::new(vec![moved], vec![Gap { at, bytes: 512 }]);
    let bytes = check("mend-v1.cbor", &mend.block().bytes);
    assert_eq!(peek_kind(&bytes), Some("mend"));
    assert_eq!(Mend::read(&bytes).unwrap(), mend);
    let newer = Mend::read(&version_2(&bytes, 1)).unwrap_err();
    assert!(matches!(newer, CborError::Version { version: 2 }), "{newer}");
}

#[test]
fn keys_of_an_adopted_identity_of_version_1_read_back() {
    let keys = AdoptedKeys {
        k: AdoptedKeysKind,
        v: Version,
        fixed: ByteArray::new([1; 32]),
        epochs: vec![(EpochId { n: 0, record: cid(b"genesis") }, ByteArray::new([2; 32]))],
        tags: vec![LogTag([8; 16])],
    };
    let bytes = check("adopted-keys-v1.cbor", &encode(&keys).unwrap());
    assert_eq!(peek_kind(&bytes), Some("adopted-keys"));
    assert_eq!(decode::<AdoptedKeys>(&bytes).unwrap(), keys);
    let newer = decode::<AdoptedKeys>(&version_2(&bytes, 1)).unwrap_err();
    assert!(matches!(newer, CborError::Version { version: 2 }), "{newer}");
}

#[test]
fn cut_messages_and_messages_with_one_byte_too_many_are_refused() {
    for (name, message) in messages() {
        let good = message.to_bytes().unwrap();
        for length in 0..good.len() {
            assert!(Message::from_bytes(&good[..length]).is_err(), "{name} cut to {length}");
        }
        let longer = [good.as_slice(), &[0]].concat();
        assert!(Message::from_bytes(&longer).is_err(), "{name}");
        let value: Message = Message::from_bytes(&good).unwrap();
        assert_eq!(encode(&decode::<Whole>(&good).unwrap()).unwrap(), good, "{name}");
        assert_eq!(value, message);
    }
}

/// The envelope around a message, as `docs/format/session.md` draws it.
#[derive(serde::Serialize, serde::Deserialize)]
struct Whole {
    k: String,
    v: u8,
    body: Message,
}

/// What a device signed that lies about the order, and about its own log.
fn evidence() -> [(&'static str, Lie); 2] {
    let story = |body: &[u8]| {
        let body = EntryBody::Control { record: cid(body) };
        let mut sequencer = Sequencer::new(SEEN, SEEN.g);
        let entries = vec![sequencer.place(body).entry];
        Story { after: SEEN, entries, certificate: sequencer.certify(&keys()) }
    };
    let order = Proof { ours: story(b"one"), theirs: story(b"another") };
    let other = Event::at(&slot(), vec![8; 104]).unwrap();
    let signature = RunSignature::sign(&keys(), log(), Head { seq: 1, id: other.id });
    let fork = Fork { ours: run(), theirs: Run::pack(vec![other], signature) };
    [("order", Lie::Order(Box::new(order))), ("log", Lie::Log(Box::new(fork)))]
}

#[test]
fn evidence_of_version_1_reads_back_and_proves_who_lied() {
    for (name, lie) in evidence() {
        let evidence = Evidence { k: EvidenceKind, v: Version, lie };
        let bytes = check(&format!("evidence-{name}-v1.cbor"), &evidence.block().bytes);
        assert_eq!(peek_kind(&bytes), Some("evidence"));
        assert_eq!(Evidence::read(&bytes).unwrap(), evidence);
        assert_eq!(evidence.liars(), BTreeSet::from([keys().device_id()]), "{name}");
        let newer = Evidence::read(&version_2(&bytes, 1)).unwrap_err();
        assert!(matches!(newer, CborError::Version { version: 2 }), "{newer}");
        // Whatever is changed in it, nobody else is accused.
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            let liars = Evidence::read(&changed).map(|one| one.liars()).unwrap_or_default();
            assert!(liars.is_subset(&evidence.liars()), "{name}, byte {at}: {liars:?}");
        }
    }
}
