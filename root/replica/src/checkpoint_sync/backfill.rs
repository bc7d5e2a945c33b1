//! Downloads the history between two positions: first the order, then the events that it names.
//!
//! The source is not trusted. The order must hash to the certified position of the checkpoint, and
//! each log must be signed by its author and reach the head that the checkpoint records.

use super::{Request, Response};
use crate::checkpoints::base::BaseLog;
use rhizome_block::{Block, Cid, Codec, Gather};
use rhizome_cluster::{Certificate, Chain, Entry, EntryBody};
use rhizome_identity::ControlRecord;
use rhizome_log::{ChainPosition, Head, LogId, Run, RunError};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, VecDeque};

/// Why a response was rejected. The [`Backfill`] is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BackfillError {
    /// The response does not match the request.
    #[error("peer sent another part of the history than was requested")]
    Unexpected,
    /// The entries are malformed, or do not match their certificate.
    #[error("peer sent invalid order entries")]
    Order,
    /// The events are malformed, or their author did not sign them.
    #[error("peer sent invalid events")]
    Run(#[from] RunError),
    /// The data is signed, but belongs to another branch. So may the earlier responses.
    #[error("the history does not lead to the checkpoint")]
    Diverged,
}

/// The progress of one download.
#[derive(Clone, Debug)]
pub struct Backfill {
    chain: Chain,
    /// Covers the last entry to download.
    end: Certificate,
    /// The incomplete logs.
    logs: BTreeMap<LogId, LogProgress>,
    /// The ends of the sequenced ranges, in order. Requesting logs in this order lets a replay
    /// apply each event at once.
    ranges: VecDeque<(LogId, u64)>,
    events: u64,
}

#[derive(Clone, Copy, Debug)]
struct LogProgress {
    held: Option<Head>,
    end: Head,
}

impl LogProgress {
    fn held_seq(&self) -> u64 {
        self.held.map_or(0, |head| head.seq)
    }

    fn remaining(&self) -> u64 {
        self.end.seq.saturating_sub(self.held_seq())
    }
}

impl Backfill {
    pub(super) fn new(
        (start, start_logs): (ChainPosition, &[BaseLog]),
        end_logs: &[BaseLog],
        end: Certificate,
    ) -> Self {
        let held: BTreeMap<LogId, Head> =
            start_logs.iter().filter_map(|one| Some((one.log, one.head?))).gather();
        let progress = |one: &BaseLog| {
            let log = LogProgress { held: held.get(&one.log).copied(), end: one.head? };
            (log.remaining() > 0).then_some((one.log, log))
        };
        let logs = end_logs.iter().filter_map(progress).gather();
        let chain = Chain::from(start);
        let backfill = Self { chain, end, logs, ranges: VecDeque::new(), events: 0 };
        Self { events: backfill.remaining(), ..backfill }
    }

    /// The next request, or `None` once the history is complete.
    #[must_use]
    pub fn request(&self) -> Option<Request> {
        let after = self.chain.end().i;
        if after < self.end.seen.i {
            return Some(Request::Order { after });
        }
        // A removed device's events can take effect without being sequenced.
        let log = self.ranges.front().map(|(log, _)| log).or(self.logs.keys().next())?;
        let progress = self.logs.get(log)?;
        Some(Request::Run { log: *log, after: progress.held_seq(), until: progress.end.seq })
    }

    /// The number of events downloaded, and the total.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        (self.events - self.remaining(), self.events)
    }

    /// Verifies the response to [`Self::request`], and returns its blocks in journal order. The
    /// caller must check the certificate of an order with [`crate::Replica::is_certified`].
    ///
    /// # Errors
    ///
    /// Fails if the response is not the next part of the checkpoint's history.
    pub fn take(&mut self, response: Response) -> Result<Vec<Block>, BackfillError> {
        let blocks = match (self.request(), response) {
            (Some(Request::Order { .. }), Response::Order { records, entries, certificate }) => {
                self.take_order(records, &entries, &certificate)?
            }
            (Some(Request::Run { log, .. }), Response::Run(run)) if run.log == log => {
                self.take_run(*run)?
            }
            _ => return Err(BackfillError::Unexpected),
        };
        let logs = &self.logs;
        let is_held = |(log, seq): &mut (LogId, u64)| {
            logs.get(log).is_none_or(|progress| progress.held_seq() >= *seq)
        };
        while self.ranges.pop_front_if(is_held).is_some() {}
        Ok(blocks)
    }

    fn remaining(&self) -> u64 {
        self.logs.values().map(LogProgress::remaining).fold(0, u64::saturating_add)
    }

    fn take_order(
        &mut self,
        records: Vec<ByteBuf>,
        entries: &[ByteBuf],
        certificate: &Certificate,
    ) -> Result<Vec<Block>, BackfillError> {
        let mut blocks = Vec::new();
        let (mut chain, mut ranges, mut named) = (self.chain, Vec::new(), Vec::new());
        // The source may have no certificate exactly at the checkpoint.
        let wanted = usize::try_from(self.end.seen.i - chain.end().i).unwrap_or(usize::MAX);
        for bytes in entries.iter().take(wanted) {
            let ordered = Entry::read(bytes).and_then(|entry| chain.extend(entry));
            let ordered = ordered.map_err(|_| BackfillError::Order)?;
            match ordered.entry.body {
                EntryBody::Range { log, head, .. } => ranges.push((log, head.seq)),
                EntryBody::Control { record } => named.push(record),
            }
            blocks.push(ordered.block);
        }
        let is_last = entries.len() >= wanted;
        if is_last && chain.end() != self.end.seen {
            return Err(BackfillError::Diverged);
        }
        if !is_last && (entries.is_empty() || chain.end() != certificate.seen) {
            return Err(BackfillError::Order);
        }
        blocks.push(if is_last { &self.end } else { certificate }.block());
        self.chain = chain;
        self.ranges.extend(ranges);
        Ok(named_records(records, named).into_iter().chain(blocks).collect())
    }

    fn take_run(&mut self, run: Run) -> Result<Vec<Block>, BackfillError> {
        let log = run.log;
        let Some(progress) = self.logs.get_mut(&log).filter(|it| run.first == it.held_seq() + 1)
        else {
            return Err(BackfillError::Unexpected);
        };
        let follows = run.prev == progress.held.map(|head| head.id);
        let (events, signature) = run.unpack()?;
        let last = events.iter().find(|event| event.header.seq == progress.end.seq);
        if !follows || last.is_some_and(|event| event.id != progress.end.id) {
            return Err(BackfillError::Diverged);
        }
        progress.held = Some(signature.head);
        if last.is_some() {
            self.logs.remove(&log);
        }
        let mut blocks = Vec::with_capacity(2 * events.len() + 1);
        for event in events {
            let body_cid = event.body_cid();
            blocks.push(Block { cid: event.id.0, bytes: event.header_bytes });
            blocks.push(Block { cid: body_cid, bytes: event.body });
        }
        blocks.push(signature.block());
        Ok(blocks)
    }
}

/// The `records` that entries name, and their ancestors, oldest first. The order's hash
/// authenticates these. Any other could be forged, and a replica trusts the records in its journal.
fn named_records(records: Vec<ByteBuf>, mut named: Vec<Cid>) -> Vec<Block> {
    let with_cid = |bytes: ByteBuf| (Cid::of(Codec::DagCbor, &bytes), bytes.into_vec());
    let mut unnamed: BTreeMap<Cid, Vec<u8>> = records.into_iter().map(with_cid).gather();
    let mut found = BTreeMap::new();
    while let Some(cid) = named.pop() {
        if let Some(bytes) = unnamed.remove(&cid)
            && let Ok(record) = ControlRecord::from_bytes(&bytes)
        {
            named.push(record.prev());
            found.insert((record.height(), cid), Block { cid, bytes });
        }
    }
    found.into_values().collect()
}
