//! Control records of a later version of this program: kept and sent on, not applied.
//!
//! What cannot be read cannot be judged, nor can what builds on it. So both are stored as they came
//! and shown to whoever says hello, for devices that understand them; this one goes on with what it
//! knows. Once the order names such a record, or a policy raises the version of the rules by which
//! events are folded beyond ours, nothing behind that takes effect here
//! ([`crate::Replica::is_outdated`]): other devices fold by other rules from there on. A newer
//! program reads the records again when it opens the replica.

use crate::batch::Staged;
use crate::peers::in_messages;
use crate::rows::{self, EntryRow, space};
use crate::{
    Access, Batch, Effect, FOLD_VERSION_MAX, Membership, Message, Order, ReplicaKeys, Result,
};
use rhizome_block::{Block, Cid, Codec};
use rhizome_cluster::EntryBody;
use rhizome_identity::{ControlRecord, DeviceId, RecordError};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Most records that are kept unread, and most bytes of them: years of what devices write, and
/// little for whoever makes some up. What has no room is shown again at the next hello.
pub(crate) const NEWER_RECORDS_MAX: usize = 256;

const NEWER_RECORDS_BYTES_MAX: usize = 8 << 20;

/// Records that this program does not understand, in the order in which they came.
#[derive(Clone, Debug, Default)]
pub(crate) struct NewerRecords {
    records: BTreeMap<u64, Vec<u8>>,
    names: BTreeSet<Cid>,
    bytes: usize,
}

/// What became of the bytes of a record.
pub(crate) enum ParsedRecord {
    /// It can be judged.
    Record(Box<ControlRecord>),
    /// It is kept as it is, or was before.
    NewerVersion,
    /// It is none.
    Malformed(RecordError),
}

impl NewerRecords {
    /// Loads the stored records.
    pub(crate) fn open(access: &Access) -> Result<Self> {
        let mut newer = Self::default();
        access.index.scan_prefix(&[space::NEWER_RECORD], &mut |_, bytes| {
            newer.keep(bytes.to_vec());
            ControlFlow::Continue(())
        })?;
        Ok(newer)
    }

    /// Keeps a record if it is new and within the limits, and returns its staged form.
    pub(crate) fn stage(&mut self, bytes: &[u8]) -> Option<Staged> {
        let has_room = self.records.len() < NEWER_RECORDS_MAX
            && self.bytes + bytes.len() <= NEWER_RECORDS_BYTES_MAX;
        let is_news = !self.names.contains(&named(bytes));
        (is_news && has_room)
            .then(|| Staged::NewerRecord { n: self.keep(bytes.to_vec()), bytes: bytes.to_vec() })
    }

    /// Keeps a record under the next number.
    fn keep(&mut self, bytes: Vec<u8>) -> u64 {
        let n = self.records.last_key_value().map_or(0, |(last, _)| last + 1);
        self.names.insert(named(&bytes));
        self.bytes += bytes.len();
        self.records.insert(n, bytes);
        n
    }
}

impl Membership {
    pub(crate) fn newer_record_count(&self) -> usize {
        self.newer_records.records.len()
    }

    /// Keeps a record of a newer version, if it is new and within the limits.
    pub(crate) fn keep_newer_record(&mut self, bytes: &[u8]) -> Option<Staged> {
        self.newer_records.stage(bytes)
    }

    /// Parses a control record from a peer or the disk.
    pub(crate) fn parse_record(&self, bytes: &[u8]) -> ParsedRecord {
        match ControlRecord::from_bytes(bytes) {
            Ok(record) if self.newer_records.names.contains(&record.prev()) => {
                ParsedRecord::NewerVersion
            }
            Ok(record) => ParsedRecord::Record(Box::new(record)),
            Err(RecordError::Unknown { .. }) => ParsedRecord::NewerVersion,
            Err(error) => ParsedRecord::Malformed(error),
        }
    }

    /// Stages a record that this version cannot evaluate.
    pub(crate) fn stage_newer_record(&mut self, batch: &mut Batch, bytes: Vec<u8>) {
        let Some(staged) = self.newer_records.stage(&bytes) else { return };
        let cid = named(&bytes);
        tracing::warn!(%cid, "control record was written by a newer version of Rhizome");
        batch.push(staged, Block { cid, bytes });
    }

    /// Sends all such records to a peer that has just connected.
    pub(crate) fn send_all_newer_records(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let records: Vec<Vec<u8>> = self.newer_records.records.values().cloned().collect();
        send_newer_records(&[device], &records, effects);
    }

    /// Inserts the stored records that an earlier version of this program could not read.
    pub(crate) fn read_newer_records(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        access: &mut Access,
    ) {
        let before = std::mem::take(&mut self.newer_records);
        for (n, bytes) in before.records {
            match self.parse_record(&bytes) {
                ParsedRecord::Record(record) => {
                    access.index.remove(rows::newer_record_key(n));
                    if let Err(error) = self.stage_control(keys, order, batch, *record, None) {
                        tracing::info!(%error, "ignored a stored control record");
                    }
                }
                ParsedRecord::NewerVersion | ParsedRecord::Malformed(_) => {
                    self.newer_records.names.insert(named(&bytes));
                    self.newer_records.bytes += bytes.len();
                    self.newer_records.records.insert(n, bytes);
                }
            }
        }
    }

    /// Whether an unreadable record is committed. A record by this device would then build on an
    /// earlier one, and lose everywhere.
    pub(crate) fn is_overtaken(&self, order: &Order, access: &Access) -> Result<bool> {
        if self.newer_records.names.is_empty() || order.applied().i >= order.end().i {
            return Ok(false);
        }
        let next = rows::entry_key(order.applied().i + 1);
        let next: Option<EntryRow> = rows::get(access.index, &next)?;
        Ok(next.is_some_and(|row| match row.body {
            EntryBody::Control { record } => self.newer_records.names.contains(&record),
            EntryBody::Range { .. } => false,
        }))
    }

    /// Whether the identity uses newer merge rules than this version.
    pub(crate) fn folds_otherwise(&self) -> bool {
        self.control.committed_state().fold() > FOLD_VERSION_MAX
    }
}

/// Sends records to devices that may understand them.
pub(crate) fn send_newer_records(
    devices: &[DeviceId],
    records: &[Vec<u8>],
    effects: &mut Vec<Effect>,
) {
    let messages: Vec<Message> =
        in_messages(records.iter().map(|record| ByteBuf::from(record.clone()))).collect();
    for device in devices {
        let sent = messages.iter().cloned().map(|message| Effect::Send(*device, message));
        effects.extend(sent);
    }
}

fn named(bytes: &[u8]) -> Cid {
    Cid::of(Codec::DagCbor, bytes)
}
