//! Rows of the index that belong to the replica.
//!
//! A key is a space byte and what it names; a value is the DAG-CBOR of a small struct. All of it
//! can be rebuilt by reading the segments from their start. What each holds is listed in
//! `docs/format/index-root.md`.

use crate::access::Access;
use rhizome_block::{CborError, Cid, Gather, decode_own, encode};
use rhizome_cluster::EntryBody;
use rhizome_log::{
    BlockLocation, ChainPosition, Clock, Dep, EventId, Head, IndexError, Knowledge, LogId, Overlay,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// First bytes of keys: 0x01 to 0x0f and 0x18 to 0x1f belong to `root`, those between to the
/// documents (`docs/format/index.md`). Stored indexes may have obsolete rows under 0x1f.
pub mod space {
    /// How far the segments are folded into the index (kept by the driver).
    pub const MARK: u8 = 0x01;
    /// State of one log.
    pub const LOG: u8 = 0x02;
    /// Position of one event.
    pub const EVENT: u8 = 0x03;
    /// Signature over a head.
    pub const SIGNATURE: u8 = 0x04;
    /// One entry of the order.
    pub const ENTRY: u8 = 0x05;
    /// A certificate.
    pub const CERTIFICATE: u8 = 0x06;
    /// State of the order.
    pub const ORDER: u8 = 0x07;
    /// A control record.
    pub const CONTROL: u8 = 0x08;
    /// A sealed block.
    pub const BLOCK: u8 = 0x09;
    /// A set of blocks kept together.
    pub const PIN: u8 = 0x0a;
    /// An inner node of a manifest.
    pub const MANIFEST_NODE: u8 = 0x1c;
    /// A set that a peer holds.
    pub const KEPT: u8 = 0x0b;
    /// Raft log and votes (kept by the driver).
    pub const RAFT: u8 = 0x0c;
    /// The last event of each log that a checkpoint stands for.
    pub const FLOOR: u8 = 0x0d;
    /// Devices known from elsewhere while the disk may lack a tail of what this one signed.
    pub const MISSING_TAIL: u8 = 0x0e;
    /// The list of a set that a cloud peer keeps and this device does not.
    pub const LISTED: u8 = 0x0f;
    /// What a device says the state is at one place.
    pub const SEAL: u8 = 0x18;
    /// Where good copies of damaged blocks belong.
    pub const MEND: u8 = 0x19;
    /// A control record of a later version, as it came.
    pub const NEWER_RECORD: u8 = 0x1a;
    /// Where something signed lies that nothing leads to, because of damage before it.
    pub const BEHIND_GAP: u8 = 0x1b;
    /// A signed release.
    pub const RELEASE: u8 = 0x1e;
}

/// Second bytes of keys in [`space::ORDER`]. The state of the order itself has none.
pub mod order_rows {
    /// Places that a reform made void; no block of the segments tells it.
    pub const VOID_PLACES: u8 = 1;
    /// The index is being emptied (kept by the driver).
    pub const REWINDING: u8 = 2;
    /// The base that this replica began at: nobody else has the block.
    pub const BASE: u8 = 3;
    /// Logs of this device that must not go on where they are, as long as one was not renewed.
    pub const NEXT_INCARNATIONS: u8 = 4;
    /// Events that others stand in the place of; no block of the segments tells it.
    pub const DROPPED: u8 = 5;
    /// What proves that logs were forked.
    pub const FORKED: u8 = 6;
    /// Quarantined writes from the losing branch of a forked log.
    pub const LOST_BRANCH: u8 = 20;
    /// The checkpoint at which the journal begins, while its documents are not in the index.
    pub const UNREAD: u8 = 7;
    /// How far branches of this device went that fell to a checkpoint; no block tells it.
    pub const OVERTAKEN: u8 = 8;
    /// Raft groups that this device may have joined on an order that it has left.
    pub const PAST_GROUPS: u8 = 9;
    /// Where the local order ended when another one was proven.
    pub const TWO_ORDERS: u8 = 10;
    /// The discard records of the journal, with their positions.
    pub const DISCARD: u8 = 21;
    /// This device's confirmed transactions, while they are sequenced again.
    pub const CONFIRMED: u8 = 22;
}

/// A row is not what we wrote: the index is damaged and must be rebuilt.
#[derive(Debug, thiserror::Error)]
#[error("index row is malformed; rebuild the index")]
pub struct RowError {
    #[from]
    source: CborError,
}

/// What is known of one log.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct LogRow {
    /// Last event held.
    pub held: Option<Head>,
    /// Last signed head.
    pub signed: u64,
    /// Last event whose dependencies are held too, so that it was delivered.
    pub opened: u64,
    /// Last event placed in the order.
    pub placed: u64,
    /// Last event that took effect.
    pub effective: u64,
    /// Effective clock of the last opened event.
    pub clock: Clock,
    /// What the author knew of other logs when it wrote the last opened event.
    pub knows: Vec<(LogId, u64)>,
    /// Name of the app.
    pub app: Option<String>,
    /// Events up to here are not on this disk: a snapshot stands for them.
    pub floor: u64,
    /// The last event that takes effect, of a device whose removal has its place in the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allowed: Option<Head>,
    /// The last opened event that the layer above was shown, where it was not shown all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shown: Option<u64>,
    /// Bytes of the events on this disk; not known of a log that an earlier version counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

impl LogRow {
    /// A log of which nothing is known.
    pub(crate) fn empty() -> Self {
        Self {
            held: None,
            signed: 0,
            opened: 0,
            placed: 0,
            effective: 0,
            clock: Clock::default(),
            knows: Vec::new(),
            app: None,
            floor: 0,
            allowed: None,
            shown: None,
            bytes: Some(0),
        }
    }

    /// Last event held, or 0.
    pub(crate) fn held_seq(&self) -> u64 {
        self.held.map_or(0, |head| head.seq)
    }

    /// What the author knew, as a map.
    pub(crate) fn knowledge(&self) -> Knowledge {
        self.knows.iter().copied().gather()
    }
}

/// Where an event lies and what placing it needs.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
#[serde(from = "EventTuple", into = "EventTuple")]
pub(crate) struct EventRow {
    /// The event.
    pub id: EventId,
    /// Its header block.
    pub header: BlockLocation,
    /// Its body block.
    pub body: BlockLocation,
    /// Its dependencies; empty where the replica holds no keys.
    pub deps: Vec<Dep>,
    /// Its effective clock, once opened.
    pub clock: Clock,
    /// The secret that it is sealed under was not known: what it depends on is not known either.
    pub lacks_secret: bool,
    /// Bytes of the log's events on this disk up to this one, so that nobody has to add them up.
    pub upto: Option<u64>,
}

/// An [`EventRow`] as it is stored. Each event has one, and names of fields would double it.
type EventTuple = (EventId, [(u32, u64, u32); 2], Vec<Dep>, Clock, bool, Option<u64>);

impl From<EventRow> for EventTuple {
    fn from(row: EventRow) -> Self {
        let blocks = [row.header, row.body].map(|at| (at.segment, at.offset, at.bytes));
        (row.id, blocks, row.deps, row.clock, row.lacks_secret, row.upto)
    }
}

impl From<EventTuple> for EventRow {
    fn from((id, blocks, deps, clock, lacks_secret, upto): EventTuple) -> Self {
        let [header, body] =
            blocks.map(|(segment, offset, bytes)| BlockLocation { segment, offset, bytes });
        Self { id, header, body, deps, clock, lacks_secret, upto }
    }
}

/// The last event of a log that a checkpoint stands for.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct FloorRow {
    /// The event.
    pub head: Option<Head>,
    /// Its effective clock.
    pub clock: Clock,
    /// What its author knew of other logs then.
    pub knows: Vec<(LogId, u64)>,
}

/// Where an entry lies, and the chain hash after it.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct EntryRow {
    /// Its block.
    #[serde(rename = "place")]
    pub location: BlockLocation,
    /// Name of the block.
    pub cid: Cid,
    /// Position and hash.
    pub seen: ChainPosition,
    /// What it places.
    pub body: EntryBody,
}

/// How far the order is held, and how far it took effect.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct OrderRow {
    /// Last certified entry held.
    pub end: ChainPosition,
    /// Last entry applied.
    pub applied: ChainPosition,
    /// The control record that is final, or the genesis.
    pub control: Cid,
    /// The last entry before each generation.
    pub bases: Vec<(u64, ChainPosition)>,
}

impl OrderRow {
    /// Nothing is ordered yet.
    pub(crate) fn at(start: ChainPosition, control: Cid) -> Self {
        let bases = vec![(rhizome_identity::GENERATION_FIRST, start)];
        Self { end: start, applied: start, control, bases }
    }
}

/// Where a block lies.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct BlockRow {
    /// Its place.
    #[serde(rename = "place")]
    pub location: BlockLocation,
}

pub(crate) fn log_key(log: &LogId) -> Vec<u8> {
    key(space::LOG, &log.to_bytes(), None)
}

pub(crate) fn event_key(log: &LogId, seq: u64) -> Vec<u8> {
    key(space::EVENT, &log.to_bytes(), Some(seq))
}

pub(crate) fn signature_key(log: &LogId, seq: u64) -> Vec<u8> {
    key(space::SIGNATURE, &log.to_bytes(), Some(seq))
}

pub(crate) fn entry_key(i: u64) -> Vec<u8> {
    key(space::ENTRY, &[], Some(i))
}

pub(crate) fn certificate_key(i: u64) -> Vec<u8> {
    key(space::CERTIFICATE, &[], Some(i))
}

pub(crate) fn floor_key(log: &LogId) -> Vec<u8> {
    key(space::FLOOR, &log.to_bytes(), None)
}

pub(crate) fn order_key() -> Vec<u8> {
    vec![space::ORDER]
}

pub(crate) fn next_incarnations_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::NEXT_INCARNATIONS]
}

pub(crate) fn void_places_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::VOID_PLACES]
}

pub(crate) fn past_groups_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::PAST_GROUPS]
}

pub(crate) fn dropped_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::DROPPED]
}

pub(crate) fn overtaken_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::OVERTAKEN]
}

pub(crate) fn two_orders_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::TWO_ORDERS]
}

pub(crate) fn unread_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::UNREAD]
}

/// Rows of what proves that logs were forked.
pub(crate) const FORKED: [u8; 2] = [space::ORDER, order_rows::FORKED];

pub(crate) fn forked_key(log: &LogId) -> Vec<u8> {
    [FORKED.as_slice(), &log.to_bytes()].concat()
}

pub(crate) fn base_key() -> Vec<u8> {
    vec![space::ORDER, order_rows::BASE]
}

pub(crate) fn control_key(height: u64, cid: &Cid) -> Vec<u8> {
    let mut key = key(space::CONTROL, &[], Some(height));
    key.extend_from_slice(cid.digest());
    key
}

pub(crate) fn block_key(cid: &Cid) -> Vec<u8> {
    key(space::BLOCK, &cid.to_bytes(), None)
}

pub(crate) fn node_key(cid: &Cid) -> Vec<u8> {
    key(space::MANIFEST_NODE, &cid.to_bytes(), None)
}

pub(crate) fn pin_key(root: &Cid) -> Vec<u8> {
    key(space::PIN, &root.to_bytes(), None)
}

pub(crate) fn seal_key(i: u64, author: &rhizome_identity::DeviceId) -> Vec<u8> {
    key(space::SEAL, &i.to_be_bytes(), None).into_iter().chain(author.0).collect()
}

pub(crate) fn newer_record_key(n: u64) -> Vec<u8> {
    key(space::NEWER_RECORD, &[], Some(n))
}

pub(crate) fn event_behind_gap_key(log: &LogId, seq: u64) -> Vec<u8> {
    key(space::BEHIND_GAP, &log.to_bytes(), Some(seq))
}

pub(crate) fn entry_behind_gap_key(i: u64) -> Vec<u8> {
    key(space::BEHIND_GAP, &[], Some(i))
}

pub(crate) fn mend_key(cid: &Cid) -> Vec<u8> {
    key(space::MEND, &cid.to_bytes(), None)
}

pub(crate) fn listed_key(root: &Cid) -> Vec<u8> {
    key(space::LISTED, &root.to_bytes(), None)
}

pub(crate) fn kept_key(device: &rhizome_identity::DeviceId, root: &Cid) -> Vec<u8> {
    let mut key = key(space::KEPT, &device.0, None);
    key.extend_from_slice(&root.to_bytes());
    key
}

fn key(space: u8, name: &[u8], number: Option<u64>) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + name.len() + 8);
    key.push(space);
    key.extend_from_slice(name);
    if let Some(number) = number {
        key.extend_from_slice(&number.to_be_bytes());
    }
    key
}

/// Reads one row.
pub(crate) fn get<T: DeserializeOwned>(
    index: &Overlay<'_>,
    key: &[u8],
) -> Result<Option<T>, crate::ReplicaError> {
    match index.get(key)? {
        Some(bytes) => Ok(Some(parse(&bytes)?)),
        None => Ok(None),
    }
}

/// Decodes a row.
pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, RowError> {
    Ok(decode_own(bytes)?)
}

/// Writes one row.
pub(crate) fn put<T: Serialize>(access: &mut Access<'_, '_>, key: Vec<u8>, row: &T) {
    access.index.put(key, encode(row).expect("rows have a DAG-CBOR form"));
}

/// Reads every row whose key starts with `prefix`.
pub(crate) fn scan<T: DeserializeOwned>(
    index: &Overlay<'_>,
    prefix: &[u8],
) -> Result<Vec<(Vec<u8>, T)>, crate::ReplicaError> {
    let mut found: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
    index
        .scan_prefix(prefix, &mut |key, value| {
            found.push((key.to_vec(), value.to_vec()));
            std::ops::ControlFlow::Continue(())
        })
        .map_err(|error: IndexError| error)?;
    let row = |(key, value): (Vec<u8>, Vec<u8>)| Ok((key, parse(&value)?));
    found.into_iter().map(row).collect()
}
