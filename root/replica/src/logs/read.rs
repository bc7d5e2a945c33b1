//! Reading stored events and entries, and packing them for a peer.

use crate::order::{ENTRIES_MAX, changes_voters};
use crate::rows::{self, EntryRow, EventRow, space};
use crate::{Access, Forks, Logs, Membership, Result};
use rhizome_block::{Cid, decode_own};
use rhizome_cluster::{Certificate, EntryBody};
use rhizome_log::{
    BlockLocation, Event, Head, LogId, RUN_BYTES_MAX, RUN_EVENTS_MAX, ReadError, Run, RunSignature,
};
use serde_bytes::ByteBuf;
use std::ops::{ControlFlow, RangeInclusive};

/// A run ends at the first signature after this many events, so that its receiver processes one
/// while the next is read.
const EVENTS_PACKED: u64 = 1024;

/// A session's run also ends at the first signature after this many bytes, and a message of blocks
/// at the first block. A partial message is useless, and a connection that breaks every half minute
/// must make progress.
pub(crate) const BYTES_SHIPPED: usize = 128 << 10;

/// The result of reading a range of a log.
enum Stored {
    Whole(Vec<Event>),
    Damaged,
    Nowhere,
}

impl Logs {
    pub(crate) fn pack_run(&self, access: &Access, log: &LogId, after: u64) -> Result<Option<Run>> {
        self.pack_run_limited(access, log, after, (RUN_BYTES_MAX, u64::MAX))
    }

    /// The next run of a session. For a forked log it is long, because only its end may show its
    /// branch.
    pub(crate) fn pack_shipment(
        &self,
        forks: &Forks,
        access: &Access,
        log: &LogId,
        after: u64,
    ) -> Result<Option<Run>> {
        let enough = if forks.is_known(log) { RUN_BYTES_MAX } else { BYTES_SHIPPED };
        self.pack_run_limited(access, log, after, (enough, u64::MAX))
    }

    /// A run that ends at the first signature after `enough` bytes or after the event `until`.
    pub(crate) fn pack_run_limited(
        &self,
        access: &Access,
        log: &LogId,
        after: u64,
        (enough, until): (usize, u64),
    ) -> Result<Option<Run>> {
        let floor = self.floor(log);
        if after < floor {
            return Ok(None);
        }
        let signatures = signatures_after(access, log, after)?;
        let mut events = Vec::new();
        let mut bytes = 0;
        let mut packed = None;
        for signature in signatures {
            let next = after + events.len() as u64 + 1;
            let mut range = match self.read_range(access, log, next..=signature.head.seq)? {
                Stored::Whole(range) => range,
                Stored::Damaged => break,
                Stored::Nowhere => return Ok(None),
            };
            bytes += range.iter().map(|event| event.body.len()).sum::<usize>();
            let count = events.len() + range.len();
            if packed.is_some() && (bytes > RUN_BYTES_MAX || count > RUN_EVENTS_MAX) {
                break;
            }
            events.append(&mut range);
            let is_enough = bytes >= enough || signature.head.seq >= until;
            packed = Some(signature);
            if is_enough {
                break;
            }
        }
        Ok(finish(events, packed))
    }

    pub(crate) fn event(&self, access: &Access, log: &LogId, seq: u64) -> Result<Option<Event>> {
        if self.logs.get(log).is_some_and(|state| seq <= state.row.floor) {
            return Ok(None);
        }
        Ok(match self.read_range(access, log, seq..=seq)? {
            Stored::Whole(mut events) => events.pop(),
            Stored::Damaged | Stored::Nowhere => None,
        })
    }

    fn read_range(
        &self,
        access: &Access,
        log: &LogId,
        seqs: RangeInclusive<u64>,
    ) -> Result<Stored> {
        let recent = seqs.clone().map(|seq| self.recent.get(&(*log, seq)).cloned());
        if let Some(events) = recent.collect() {
            return Ok(Stored::Whole(events));
        }
        let (mut rows, mut has_gap) = (Vec::<EventRow>::new(), false);
        for seq in seqs {
            let Some(row) = rows::get(access.index, &rows::event_key(log, seq))? else {
                has_gap = true;
                break;
            };
            rows.push(row);
        }
        Ok(match read_events(access, &rows)? {
            None => Stored::Damaged,
            Some(_) if has_gap => Stored::Nowhere,
            Some(events) => Stored::Whole(events),
        })
    }

    /// Whether a log ends at `head`, and damage has destroyed the signature for it.
    pub(crate) fn lacks_signature(&self, log: &LogId, head: Head) -> bool {
        let row = self.logs.get(log).map(|state| &state.row);
        row.is_some_and(|row| row.held == Some(head) && row.signed < head.seq)
            && !self.unsigned.contains_key(log)
    }
}

/// Reads an event from disk; a damaged one is reported and not returned.
pub(crate) fn read_event(access: &Access, row: &EventRow) -> Result<Option<Event>> {
    Ok(read_events(access, std::slice::from_ref(row))?.and_then(|mut events| events.pop()))
}

pub(crate) fn pack_order(
    access: &Access,
    from: u64,
) -> Result<Option<(Vec<ByteBuf>, Certificate)>> {
    pack_order_until(access, from, |_, _| false)
}

/// Like [`pack_order`], but ends at the first certificate that covers a change of voters. A peer on
/// another control branch learns the new voters only by applying that change. It also ends at the
/// first certificate that covers index `stop`.
pub(crate) fn pack_order_of_one_set(
    members: &Membership,
    access: &Access,
    from: u64,
    stop: Option<u64>,
) -> Result<Option<(Vec<ByteBuf>, Certificate)>> {
    let is_change = |record| members.control().record(&record).is_some_and(changes_voters);
    pack_order_until(access, from, |i, body| {
        stop == Some(i) || matches!(body, EntryBody::Control { record } if is_change(*record))
    })
}

fn pack_order_until(
    access: &Access,
    from: u64,
    is_last: impl Fn(u64, &EntryBody) -> bool,
) -> Result<Option<(Vec<ByteBuf>, Certificate)>> {
    let within = last_certificate(access, from, from + ENTRIES_MAX as u64)?;
    let Some(mut certificate) = within else { return Ok(None) };
    let (mut entries, mut i) = (Vec::new(), from);
    while i < certificate.seen.i {
        i += 1;
        let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
        let Some(row) = row else { return Ok(None) };
        let Some(bytes) = read_or_report(access, row.location, &row.cid)? else {
            return Ok(None);
        };
        entries.push(ByteBuf::from(bytes));
        if is_last(i, &row.body) {
            certificate = last_certificate(access, i - 1, i)?.unwrap_or(certificate);
        }
    }
    Ok(Some((entries, certificate)))
}

fn finish(mut events: Vec<Event>, signature: Option<RunSignature>) -> Option<Run> {
    let signature = signature?;
    events.retain(|event| event.header.seq <= signature.head.seq);
    (!events.is_empty()).then(|| Run::pack(events, signature))
}

/// The signatures at which the next run may end.
fn signatures_after(access: &Access, log: &LogId, after: u64) -> Result<Vec<RunSignature>> {
    let from = rows::signature_key(log, after + 1);
    let to = rows::signature_key(log, after + RUN_EVENTS_MAX as u64 + 1);
    let enough = after + EVENTS_PACKED;
    let mut found = Vec::new();
    let mut broken = None;
    access.index.scan(&from, Some(&to), &mut |_, value| match rows::parse(value) {
        Ok(signature @ RunSignature { head, .. }) => {
            found.push(signature);
            if head.seq >= enough { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }
        Err(error) => {
            broken = Some(error);
            ControlFlow::Break(())
        }
    })?;
    broken.map_or(Ok(found), |error| Err(error.into()))
}

/// The last certificate of one generation after `from` and up to `to`, or else the first beyond.
fn last_certificate(access: &Access, from: u64, to: u64) -> Result<Option<Certificate>> {
    let mut last: Option<Certificate> = None;
    let mut broken = None;
    access.index.scan(
        &rows::certificate_key(from + 1),
        Some(&[space::CERTIFICATE + 1]),
        &mut |_, value| match rows::parse::<Certificate>(value) {
            Ok(certificate) => {
                let far = certificate.seen.i > to;
                let other = last.as_ref().is_some_and(|last| last.seen.g != certificate.seen.g);
                if last.is_some() && (far || other) {
                    return ControlFlow::Break(());
                }
                last = Some(certificate);
                ControlFlow::Continue(())
            }
            Err(error) => {
                broken = Some(error);
                ControlFlow::Break(())
            }
        },
    )?;
    broken.map_or(Ok(last), |error| Err(error.into()))
}

/// Reads the events' headers, then their bodies. `None` if a block is damaged.
fn read_events(access: &Access, rows: &[EventRow]) -> Result<Option<Vec<Event>>> {
    let mut blocks: Vec<_> = rows.iter().map(|row| (row.header, row.id.0)).collect();
    let mut events = Vec::with_capacity(rows.len());
    for (row, read) in rows.iter().zip(access.blocks.read_each(&blocks)) {
        let Some(header_bytes) = reported(read)? else { return Ok(None) };
        // Its CID is unchanged since it was verified to be canonical.
        let Ok(header) = decode_own(&header_bytes) else { return Ok(None) };
        events.push(Event { id: row.id, header, header_bytes, body: Vec::new() });
    }
    blocks.clear();
    blocks.extend(rows.iter().zip(&events).map(|(row, event)| (row.body, event.body_cid())));
    for (event, read) in events.iter_mut().zip(access.blocks.read_each(&blocks)) {
        let Some(body) = reported(read)? else { return Ok(None) };
        event.body = body;
    }
    Ok(Some(events))
}

/// Reads a block. A damaged one is logged and yields `None`, so that a peer's copy can replace it.
pub(crate) fn read_or_report(
    access: &Access,
    location: BlockLocation,
    cid: &Cid,
) -> Result<Option<Vec<u8>>> {
    reported(access.blocks.read(location, cid))
}

fn reported(read: Result<Vec<u8>, ReadError>) -> Result<Option<Vec<u8>>> {
    match read {
        Ok(bytes) => Ok(Some(bytes)),
        Err(ReadError::Damaged { cid }) => {
            tracing::error!(%cid, "a block on this disk is damaged");
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}
